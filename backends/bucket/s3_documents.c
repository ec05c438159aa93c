/* The XML documents of ListObjectsV2 and DeleteObjects. */
#include "backends/bucket/s3_documents.h"

#include "backends/common/blob_list_window.h"
#include "base/date.h"
#include "base/text.h"

#include <string.h>

/* The parser hands out one element at a time, so this keeps the <Contents> that is being read. */
struct listing {
    struct hf_object_page *page;
    char token[HF_HTTP_URL_MAX / 4]; /* a longer one might not fit into a URL, and is ignored */
    char key[KEY_MAX];
    uint64_t size;
    uint64_t modified_ms;
    uint64_t md5;
    bool has_key;
    bool is_readable; /* else the key cannot be a name of ours, and is passed over */
    bool has_size;
    bool is_archived;
    bool is_restored;
    bool has_archives; /* in any entry */
    bool is_encoded;   /* keys are as in a URL */
};

/* The end of an entry, whose elements come in any order. False: no memory, or it is no list that
 * can be relied on. */
static bool listing_add(struct listing *listing, struct hf_error *err)
{
    struct hf_blob_req *req = listing->page->op->req;
    const size_t index = req->entry_count;
    bool is_whole = listing->has_key && listing->has_size;
    bool is_added =
        !listing->is_readable ||
        hf_object_page_add(listing->page, listing->key, false, listing->size, listing->modified_ms,
                           listing->is_archived && !listing->is_restored, err);

    if (index < req->entry_count)
        req->entries[index].md5 = listing->md5;
    listing->md5 = 0;
    listing->has_key = false;
    listing->has_size = false;
    listing->has_archives |= listing->is_archived;
    listing->is_archived = false;
    listing->is_restored = false;
    listing->modified_ms = 0;
    if (!is_whole)
        hf_error_set(err, HF_UNAVAILABLE, "the listing has an entry without a key or size");
    return is_whole && is_added;
}

/* Copies the key, decoded when the page is URL-encoded. False for a key that is longer than any of
 * ours or has a NUL in it: it is skipped, and does not count for the order. */
static bool listing_take_key(struct listing *listing, const char *text)
{
    size_t size = 0;

    for (; *text != '\0' && size + 1 < sizeof listing->key; text++) {
        char c = *text;
        uint8_t byte;
        if (listing->is_encoded && c == '+') {
            c = ' ';
        } else if (listing->is_encoded && c == '%') {
            if (text[1] == '\0' || !hf_hex_decode(text + 1, 2, &byte, 1) || byte == 0)
                return false;
            c = (char)byte;
            text += 2;
        }
        listing->key[size++] = c;
    }
    listing->key[size] = '\0';
    return *text == '\0';
}

static bool is_archive_class(const struct hf_object_dialect *dialect, const char *name)
{
    for (const char *const *each = dialect->archive_classes; *each != NULL; each++) {
        if (strcmp(*each, name) == 0)
            return true;
    }
    return false;
}

/* Called for each element at its end. */
static bool listing_take_cb(void *arg, const char *path, const char *text, struct hf_error *err)
{
    static const char prefix[] = "ListBucketResult/";
    struct listing *listing = arg;
    const char *end;

    if (strncmp(path, prefix, sizeof prefix - 1) != 0)
        return true;
    path += sizeof prefix - 1;
    if (strcmp(path, "IsTruncated") == 0) {
        listing->page->is_cut = strcmp(text, "true") == 0;
        listing->page->is_whole = true;
    } else if (strcmp(path, "NextContinuationToken") == 0) {
        if (strlen(text) < sizeof listing->token)
            hf_text_copy(listing->token, sizeof listing->token, text);
    } else if (strcmp(path, "CommonPrefixes/Prefix") == 0) {
        return !listing_take_key(listing, text) ||
               hf_object_page_add(listing->page, listing->key, true, 0, 0, false, err);
    } else if (strcmp(path, "Contents/Key") == 0) {
        listing->has_key = true;
        listing->is_readable = listing_take_key(listing, text);
    } else if (strcmp(path, "Contents/LastModified") == 0) {
        hf_date_parse(text, &listing->modified_ms);
    } else if (strcmp(path, "Contents/ETag") == 0) {
        listing->md5 = hf_blob_md5_parse(text);
    } else if (strcmp(path, "Contents/Size") == 0) {
        listing->has_size = hf_object_number(text, &end, &listing->size) && *end == '\0';
    } else if (strcmp(path, "Contents/StorageClass") == 0) {
        listing->is_archived = is_archive_class(listing->page->op->store->dialect, text);
    } else if (strcmp(path, "Contents/RestoreStatus/IsRestoreInProgress") == 0) { /* S3 */
        listing->is_restored = strcmp(text, "false") == 0;
    } else if (strcmp(path, "Contents/RestoreInfo") == 0) { /* OSS */
        listing->is_restored = strstr(text, "ongoing-request=\"false\"") != NULL;
    } else if (strcmp(path, "Contents/") == 0) {
        return listing_add(listing, err);
    }
    return true;
}

enum hf_status hf_s3_parse_page(struct hf_object_op *op, struct hf_object_page *page,
                                struct hf_error *err)
{
    /* Searched in the whole document, since servers may put this element behind the keys. */
    static const char encoded[] = "<EncodingType>url</EncodingType>";
    struct listing listing = {.page = page};
    struct hf_bytes document = hf_buf_bytes(&op->http.response);

    listing.is_encoded = op->store->base.has_foreign_names && document.size > 0 &&
                         memmem(document.data, document.size, encoded, sizeof encoded - 1) != NULL;
    enum hf_status status = hf_s3_xml_parse(document, listing_take_cb, &listing, err);
    if (status == HF_OK && listing.has_archives && op->store->dialect->attributes_field != NULL &&
        !op->asks_restore_status) {
        op->store->has_archives = true;
        page->lacks_attributes = true;
        return HF_OK;
    }
    if (listing.is_encoded && op->store->dialect->encodes_tokens)
        hf_percent_decode(listing.token, "");
    return status == HF_OK ? hf_object_page_set_token(page, listing.token, err) : status;
}

/* XML 1.0 has no way to write most control characters (section 2.2). A name with one is removed
 * alone, by its URL. */
bool hf_s3_fits_batch(const char *name)
{
    for (const char *at = name; *at != '\0'; at += hf_text_character(at)) {
        unsigned code = hf_text_code(at);
        if ((code < 0x20 && strchr("\t\n\r", *at) == NULL) || code == 0xfffe || code == 0xffff)
            return false;
    }
    return true;
}

bool hf_s3_write_batch(struct hf_object_op *batch)
{
    struct hf_object_op *op;

    hf_buf_append_string(&batch->form, "<Delete><Quiet>false</Quiet>");
    for (op = STAILQ_FIRST(&batch->members); op != NULL; op = STAILQ_NEXT(op, link)) {
        hf_buf_append_format(&batch->form, "<Object><Key>%s", batch->store->prefix);
        hf_s3_xml_append(&batch->form, op->name);
        hf_buf_append_string(&batch->form, "</Key></Object>");
    }
    return hf_buf_append_string(&batch->form, "</Delete>");
}

struct removed {
    struct hf_object_op *batch;
    size_t prefix_size;
};

static bool batch_take_cb(void *arg, const char *path, const char *text, struct hf_error *err)
{
    const struct removed *removed = arg;
    struct hf_object_op *op;

    (void)err;
    if (strcmp(path, "DeleteResult/Deleted/Key") != 0 ||
        strncmp(text, removed->batch->store->prefix, removed->prefix_size) != 0)
        return true;
    for (op = STAILQ_FIRST(&removed->batch->members); op != NULL; op = STAILQ_NEXT(op, link))
        op->is_removed |= strcmp(op->name, text + removed->prefix_size) == 0;
    return true;
}

enum hf_status hf_s3_parse_batch(struct hf_object_op *batch, struct hf_error *err)
{
    struct removed removed = {batch, strlen(batch->store->prefix)};

    return hf_s3_xml_parse(hf_buf_bytes(&batch->http.response), batch_take_cb, &removed, err);
}
