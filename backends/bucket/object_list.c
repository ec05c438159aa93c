/* Lists: one page of names for each call of the port.
 *
 * A page of the server can be empty although more follow, for example after a run of delete markers,
 * or hold nothing but names that are not ours. Such pages are passed over here with the server's
 * token, which also becomes the caller's cursor. The order of names is checked, since a caller that
 * continues after the last name would miss objects on a server that sorts otherwise (SeaweedFS does).
 */
#include "backends/bucket/object_op.h"

#include "backends/common/blob_list_window.h"
#include "base/memory.h"
#include "base/text.h"

#include <stdio.h>
#include <string.h>

enum {
    LIST_ROUNDS_MAX = 100 * 1000, /* consecutive pages without a name of ours */
};

/* The parameters of the next request, as in struct hf_object_op. */
struct cursor {
    struct hf_blob_cursor base;
    struct hf_buf prefix, after, seen, token;
    bool by_folder;
};

/* Whether the server has returned an entry that the caller has seen already. */
static bool page_is_repeated(const struct hf_object_page *page, const char *key, bool is_folder)
{
    const struct hf_object_op *op = page->op;
    const struct hf_buf *bound = op->seen.size > 0 ? &op->seen : &op->after;
    char end[KEY_MAX + 8];

    if (op->seen.size == 0 && (!page->repeats_names || op->after.size == 0))
        return false;
    snprintf(end, sizeof end, "%s%s", key, is_folder ? "\U0010FFFF" : "");
    return strcmp(end, (char *)bound->data) <= 0;
}

/* Foreign keys count for the order of names, unless they are longer than any of ours. */
bool hf_object_page_add(struct hf_object_page *page, const char *key, bool is_folder, uint64_t size,
                        uint64_t modified_ms, bool is_archived, struct hf_error *err)
{
    struct hf_object_store *store = page->op->store;
    char *last = is_folder ? page->last_folder : page->last;
    size_t prefix_size = strlen(store->prefix);
    size_t key_size = strlen(key);
    char name[KEY_MAX];

    if (key_size >= KEY_MAX || (is_folder && (key_size == 0 || key[key_size - 1] != '/')))
        return true;
    if (last[0] != '\0' && strcmp(last, key) >= 0) {
        hf_error_set(err, HF_UNAVAILABLE, "the listing is not sorted by name");
        return false;
    }
    memcpy(last, key, key_size + 1);
    if (strncmp(key, store->prefix, prefix_size) != 0 || key_size <= prefix_size ||
        page_is_repeated(page, key, is_folder))
        return true;
    /* Names do not end with '/'. */
    snprintf(name, sizeof name, "%.*s", (int)(key_size - prefix_size - is_folder),
             key + prefix_size);
    if (hf_blob_takes_name(&store->base, name)) {
        page->no_memory = !hf_blob_req_add(page->op->req, key + prefix_size, size, modified_ms);
        if (!page->no_memory)
            hf_blob_req_mark(page->op->req, is_archived);
    } else if (is_folder || key[key_size - 1] != '/' || size > 0) { /* not a directory marker */
        hf_text_copy(store->base.omitted, sizeof store->base.omitted, key + prefix_size);
    }
    return !page->no_memory;
}

enum hf_status hf_object_page_set_token(struct hf_object_page *page, const char *token,
                                        struct hf_error *err)
{
    struct hf_buf *own = &page->op->token;

    if (!page->is_whole || !page->is_cut)
        return HF_OK;
    if (own->size > 0 && strcmp((char *)own->data, token) == 0)
        return hf_error_set(err, HF_UNAVAILABLE, "the listing does not advance");
    hf_buf_clear(own);
    if (token[0] == '\0' || hf_buf_append_format(own, "%s", token))
        return HF_OK;
    return hf_error_set(err, own->failed, "the continuation token is too long");
}

/* Advances op->seen behind all that the page has shown. False: no memory. */
static bool list_pass(const struct hf_object_page *page)
{
    struct hf_object_op *op = page->op;
    const struct hf_buf *bound = op->seen.size > 0 ? &op->seen : &op->after;
    bool is_folder = strcmp(page->last, page->last_folder) < 0;
    char end[KEY_MAX + 8];

    /* U+10FFFF sorts behind all other characters. */
    snprintf(end, sizeof end, "%s%s", is_folder ? page->last_folder : page->last,
             is_folder ? "\U0010FFFF" : "");
    if (strcmp(end, bound->size > 0 ? (char *)bound->data : "") <= 0)
        return true;
    hf_buf_clear(&op->seen);
    return hf_buf_append_format(&op->seen, "%s", end);
}

static void buf_swap(struct hf_buf *a, struct hf_buf *b)
{
    struct hf_buf first = *a;

    *a = *b;
    *b = first;
}

void hf_object_list_without_token(struct hf_object_op *op)
{
    buf_swap(&op->after, &op->seen);
    hf_buf_clear(&op->seen);
    hf_buf_clear(&op->token);
    hf_object_op_try(op);
}

static void cursor_swap(struct cursor *cursor, struct hf_object_op *op)
{
    buf_swap(&cursor->prefix, &op->prefix);
    buf_swap(&cursor->after, &op->after);
    buf_swap(&cursor->seen, &op->seen);
    buf_swap(&cursor->token, &op->token);
}

static void cursor_release(struct hf_blob_cursor *base)
{
    struct cursor *cursor = HF_CONTAINER_OF(base, struct cursor, base);

    hf_buf_release(&cursor->prefix);
    hf_buf_release(&cursor->after);
    hf_buf_release(&cursor->seen);
    hf_buf_release(&cursor->token);
    hf_free(cursor);
}

static void cursor_resume(struct hf_blob *blob, struct hf_blob_req *req,
                          struct hf_blob_cursor *base)
{
    struct cursor *cursor = HF_CONTAINER_OF(base, struct cursor, base);
    struct hf_object_op *op = hf_object_op_new(hf_object_store_of(blob), HF_OBJECT_LIST, req, "");

    if (op != NULL) {
        cursor_swap(cursor, op);
        op->by_folder = cursor->by_folder;
        op->http.response.limit = LIST_ANSWER_MAX;
        hf_object_op_start(op, (struct hf_bytes){0});
    }
    cursor_release(base);
}

/* Without memory for a cursor, the caller continues by name. */
static void cursor_give(struct hf_object_op *op)
{
    struct cursor *cursor = hf_calloc(1, sizeof *cursor);

    if (cursor == NULL)
        return;
    cursor->base = (struct hf_blob_cursor){cursor_resume, cursor_release};
    cursor->by_folder = op->by_folder;
    cursor_swap(cursor, op);
    op->req->cursor = &cursor->base;
}

/* Ends the operation, or asks for the next page when this one holds no name of ours: with the
 * server's token if there is one, otherwise from the last key. */
void hf_object_list_judge(struct hf_object_op *op)
{
    struct hf_object_page page = {.op = op};
    struct hf_error error = {0};

    hf_blob_req_release(op->req); /* a try before this one may have left some names */
    enum hf_status status = op->store->protocol->parse_page(op, &page, &error);
    bool has_token = op->token.size > 0;
    if (page.lacks_attributes) {
        hf_object_op_try(op);
        return;
    }
    if (page.no_memory || status == HF_NO_MEMORY ||
        (status == HF_OK && page.is_whole && page.is_cut && !list_pass(&page))) {
        hf_object_op_end(op, hf_error_set(&op->error, HF_NO_MEMORY, "%s: no memory for a list",
                                          op->store->dialect->name));
    } else if (status != HF_OK || !page.is_whole) {
        hf_object_op_odd_answer(
            op, status != HF_OK ? error.text : "the response is not an object listing");
    } else if (!page.is_cut || op->req->entry_count > 0) {
        op->req->more = page.is_cut;
        if (page.is_cut && has_token && !page.has_gap)
            cursor_give(op);
        hf_object_op_end(op, HF_OK);
    } else if (!has_token && op->seen.size == 0) {
        hf_object_op_odd_answer(op, "a truncated listing has no continuation token");
    } else if (++op->rounds > LIST_ROUNDS_MAX) {
        hf_object_op_odd_answer(op, "the listing has too many pages without an object");
    } else {
        op->retry = (struct hf_retry){0}; /* progress renews the time for retries */
        if (has_token)
            hf_object_op_try(op);
        else
            hf_object_list_without_token(op);
    }
}

/* Prefix and start are full keys for the server, and names without the store's prefix for the
 * caller. */
void hf_object_list_start(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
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
    op->http.response.limit = LIST_ANSWER_MAX;
    hf_object_op_start(op, (struct hf_bytes){0});
}

static void list_start(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                       const char *after, bool by_folder)
{
    const struct hf_object_protocol *protocol = hf_object_store_of(blob)->protocol;

    (protocol->list != NULL ? protocol->list : hf_object_list_start)(blob, req, prefix, after,
                                                                     by_folder);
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
