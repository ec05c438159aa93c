/* Lists: one page of names for each call of the port, from ListObjectsV2.
 *
 * A page of the server can hold nothing but names that are not ours. The port's caller continues
 * after the last name it got, so an empty page with more behind it would leave it stuck: such pages
 * are passed over here. The order of names is checked, since a caller that continues after the last
 * name would miss objects on a server that sorts otherwise (SeaweedFS does).
 */
#include "backends/bucket/object_op.h"

#include "backends/common/blob_list_window.h"
#include "backends/cloud/xml.h"
#include "base/date.h"

#include <stdio.h>
#include <string.h>

enum {
    LIST_ROUNDS_MAX = 1000, /* pages without a name of ours: a million foreign objects */
};

/* The parser hands out one element at a time, so this keeps the <Contents> that is being read, and
 * the state of the page around it. */
struct page {
    struct hf_object_op *op;
    /* Of the present entry, with the store's prefix. */
    char key[HF_OBJECT_PREFIX_MAX + HF_BLOB_PATH_MAX + 8];
    uint64_t size;
    uint64_t modified_ms;
    bool has_key;
    bool is_readable; /* else the key cannot be a name of ours, and is passed over */
    bool has_size;
    bool is_cut;
    /* IsTruncated has been seen. Without it the document is no list, and "no more names" would be a
     * guess. */
    bool is_whole;
    bool is_encoded; /* keys are as in a URL */
    /* The key before the present one, foreign or not; and the folder before it. */
    char last[HF_OBJECT_PREFIX_MAX + HF_BLOB_PATH_MAX + 8];
    char last_folder[HF_OBJECT_PREFIX_MAX + HF_BLOB_PATH_MAX + 8];
    bool no_memory;
};

/* Whether `key` comes after `last`, which becomes the key. */
static bool page_is_in_order(char *last, const struct page *page, struct hf_error *err)
{
    if (last[0] != '\0' && strcmp(last, page->key) >= 0) {
        hf_error_set(err, HF_UNAVAILABLE, "the listing is not sorted by name");
        return false;
    }
    memcpy(last, page->key, sizeof page->last);
    return true;
}

/* Adds the present key to what the caller gets. Foreign ones are dropped. False: no memory. */
static bool page_append(struct page *page, bool is_folder)
{
    size_t prefix_size = strlen(page->op->store->prefix);
    char *name = page->key + prefix_size;
    size_t size = strlen(page->key);

    if (strncmp(page->key, page->op->store->prefix, prefix_size) != 0 || size <= prefix_size)
        return true;
    if (is_folder)
        page->key[size - 1] = '\0'; /* names do not end with '/' */
    bool is_ours = hf_blob_takes_name(&page->op->store->base, name);
    if (is_folder)
        page->key[size - 1] = '/';
    page->no_memory = is_ours && !hf_blob_req_add(page->op->req, name, is_folder ? 0 : page->size,
                                                  is_folder ? 0 : page->modified_ms);
    return !page->no_memory;
}

/* The end of an entry, whose elements come in any order. Foreign keys count for the order of names.
 * False: no memory, or it is no list that can be relied on. */
static bool page_add(struct page *page, struct hf_error *err)
{
    bool is_whole = page->has_key && page->has_size;
    bool is_added =
        !page->is_readable || (page_is_in_order(page->last, page, err) && page_append(page, false));

    page->has_key = false;
    page->has_size = false;
    page->modified_ms = 0;
    if (!is_whole)
        hf_error_set(err, HF_UNAVAILABLE, "the listing has an entry without a key or size");
    return is_whole && is_added;
}

/* Copies the key, decoded when the page is URL-encoded. False for a key that is longer than any of
 * ours or has a NUL in it: it is skipped, and does not count for the order. */
static bool page_take_key(struct page *page, const char *text)
{
    size_t size = 0;

    for (; *text != '\0' && size + 1 < sizeof page->key; text++) {
        char c = *text;
        uint8_t byte;
        if (page->is_encoded && c == '+') {
            c = ' ';
        } else if (page->is_encoded && c == '%') {
            if (text[1] == '\0' || !hf_hex_decode(text + 1, 2, &byte, 1) || byte == 0)
                return false;
            c = (char)byte;
            text += 2;
        }
        page->key[size++] = c;
    }
    page->key[size] = '\0';
    return *text == '\0';
}

/* Called for each element at its end. */
static bool page_take_cb(void *arg, const char *path, const char *text, struct hf_error *err)
{
    static const char prefix[] = "ListBucketResult/";
    struct page *page = arg;
    const char *end;

    if (strncmp(path, prefix, sizeof prefix - 1) != 0)
        return true;
    path += sizeof prefix - 1;
    if (strcmp(path, "IsTruncated") == 0) {
        page->is_cut = strcmp(text, "true") == 0;
        page->is_whole = true;
    } else if (strcmp(path, "CommonPrefixes/Prefix") == 0) {
        return !page_take_key(page, text) || page->key[0] == '\0' ||
               page->key[strlen(page->key) - 1] != '/' ||
               (page_is_in_order(page->last_folder, page, err) && page_append(page, true));
    } else if (strcmp(path, "Contents/Key") == 0) {
        page->has_key = true;
        page->is_readable = page_take_key(page, text);
    } else if (strcmp(path, "Contents/LastModified") == 0) {
        hf_date_parse(text, &page->modified_ms);
    } else if (strcmp(path, "Contents/Size") == 0) {
        page->has_size = hf_object_number(text, &end, &page->size) && *end == '\0';
    } else if (strcmp(path, "Contents/") == 0) {
        return page_add(page, err);
    }
    return true;
}

/* max-keys is the port's page (HF_BLOB_LIST_PAGE_MAX) and the most that S3 gives. */
static void list_set_query(struct hf_object_op *op)
{
    op->query_count = 0;
    hf_object_op_ask(op, "list-type", "2");
    hf_object_op_ask(op, "max-keys", "1000");
    hf_object_op_ask(op, "prefix", (char *)op->prefix.data);
    if (op->by_folder)
        hf_object_op_ask(op, "delimiter", "/");
    if (op->store->base.has_foreign_names) /* XML 1.0 cannot carry some characters */
        hf_object_op_ask(op, "encoding-type", "url");
    if (op->after.size > 0)
        hf_object_op_ask(op, "start-after", (char *)op->after.data);
}

/* The next try asks for what is behind all that the page has shown. False: no memory. */
static bool list_go_on(const struct page *page)
{
    struct hf_buf *after = &page->op->after;
    bool is_folder = strcmp(page->last, page->last_folder) < 0;

    hf_buf_clear(after); /* U+10FFFF sorts behind all other characters */
    if (!hf_buf_append_format(after, "%s%s", is_folder ? page->last_folder : page->last,
                              is_folder ? "\U0010FFFF" : ""))
        return false;
    list_set_query(page->op);
    return true;
}

/* Judges the answer 200 to a list: ends the operation, or asks for the next page when this one
 * holds no name of ours. */
static void list_parse(struct hf_object_op *op)
{
    /* Searched in the whole document, since servers may put this element behind the keys. */
    static const char encoded[] = "<EncodingType>url</EncodingType>";
    struct page page = {.op = op};
    struct hf_error error = {0};
    struct hf_bytes document = hf_buf_bytes(&op->http.response);

    hf_blob_req_release(op->req); /* a try before this one may have left some names */
    page.is_encoded = op->store->base.has_foreign_names && document.size > 0 &&
                      memmem(document.data, document.size, encoded, sizeof encoded - 1) != NULL;
    enum hf_status status = hf_s3_xml_parse(document, page_take_cb, &page, &error);
    if (page.no_memory || status == HF_NO_MEMORY) {
        hf_object_op_end(op, hf_error_set(&op->error, HF_NO_MEMORY, "%s: no memory for a list",
                                          op->store->dialect->name));
    } else if (status != HF_OK || !page.is_whole) {
        hf_object_op_odd_answer(
            op, status != HF_OK ? error.text : "the response is not an object listing");
    } else if (!page.is_cut || op->req->entry_count > 0) {
        op->req->more = page.is_cut;
        hf_object_op_end(op, HF_OK);
    } else if (page.last[0] == '\0' && page.last_folder[0] == '\0') {
        hf_object_op_odd_answer(op, "a truncated listing has no continuation key");
    } else if (!list_go_on(&page)) {
        hf_object_op_no_memory(op);
    } else if (++op->rounds <= LIST_ROUNDS_MAX) {
        /* The page held nothing but foreign keys, behind which the caller could not go on. */
        hf_object_op_try(op);
    } else {
        hf_object_op_odd_answer(op,
                                "the listing has too many keys that do not belong to the store");
    }
}

/* Prefix and start are full keys for the server, and names without the store's prefix for the
 * caller. */
static void list_start(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                       const char *after, bool by_folder)
{
    struct hf_object_store *store = hf_object_store_of(blob);
    struct hf_object_op *op = hf_object_op_new(store, HF_OBJECT_LIST, req, "");

    if (op == NULL)
        return;
    hf_buf_append_format(&op->prefix, "%s%s", store->prefix, prefix);
    if (after[0] != '\0')
        hf_buf_append_format(&op->after, "%s%s", store->prefix, after);
    if (op->prefix.failed != HF_OK || op->after.failed != HF_OK) {
        hf_object_op_no_memory(op);
        return;
    }
    op->by_folder = by_folder;
    op->parse = list_parse;
    op->http.response.limit = LIST_ANSWER_MAX;
    list_set_query(op);
    hf_object_op_start(op, (struct hf_bytes){0});
}

void hf_object_list(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                    const char *after)
{
    list_start(blob, req, prefix, after, false);
}

void hf_object_store_list_folder(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                                 const char *after, hf_blob_cb cb)
{
    hf_blob_req_begin(blob, req, HF_BLOB_LIST, 0, cb);
    list_start(blob, req, prefix, after, true);
}
