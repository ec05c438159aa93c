/* The meaning of the JSON API's responses, where the rules of backends/bucket/ do not cover it. */
#include "backends/bucket/bucket_policy.h"
#include "backends/bucket/multipart.h"
#include "backends/common/blob_list_window.h"
#include "backends/common/json_buf.h"
#include "backends/gcs/gcs_documents.h"
#include "backends/gcs/gcs_protocol.h"
#include "base/date.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    RESUME_INCOMPLETE = 308,
    UPLOAD_CANCELED = 499,
    REWRITE_ROUNDS_MAX = 100000, /* requests of one copy */
};

enum hf_object_refusal hf_gcs_parse_error(struct hf_object_op *op)
{
    const char *reason = op->said.code;
    int code = op->http.code;

    hf_gcs_error_parse(hf_buf_bytes(&op->http.response), &op->said);
    /* A violated organization policy is a 412 too. */
    if (code == 412 && op->if_absent &&
        (reason[0] == '\0' || strcmp(reason, "conditionNotMet") == 0))
        return HF_OBJECT_TAKEN;
    if (code == 404 && hf_gcs_is_missing(&op->said))
        return HF_OBJECT_MISSING;
    if (code == 401)
        return HF_OBJECT_BAD_CREDENTIALS;
    if (code == 403 &&
        (strcmp(reason, "rateLimitExceeded") == 0 || strcmp(reason, "userRateLimitExceeded") == 0))
        return HF_OBJECT_THROTTLED;
    return HF_OBJECT_BY_CODE;
}

/* ------------------------------------------------------------------------ lists and batches */

/* timeCreated, because `updated` also changes with the storage class and other metadata. Objects of
 * every storage class can be read without a restore. */
static bool item_add(struct hf_object_page *page, const json_t *item, struct hf_error *err)
{
    const char *name = hf_json_text(item, "name");
    struct hf_blob_req *req = page->op->req;
    const size_t index = req->entry_count;
    uint64_t created_ms = 0;
    uint64_t size;

    if (name[0] == '\0' || !hf_gcs_number(item, "size", &size)) {
        hf_error_set(err, HF_UNAVAILABLE, "the listing has an entry without a name or size");
        return false;
    }
    hf_date_parse(hf_json_text(item, "timeCreated"), &created_ms);
    const bool is_added = hf_object_page_add(page, name, false, size, created_ms, false, err);
    if (index < req->entry_count)
        req->entries[index].md5 = hf_blob_md5_parse(hf_json_text(item, "md5Hash"));
    return is_added;
}

enum hf_status hf_gcs_parse_page(struct hf_object_op *op, struct hf_object_page *page,
                                 struct hf_error *err)
{
    json_auto_t *json = hf_gcs_load(hf_buf_bytes(&op->http.response), err);
    const json_t *items = json_object_get(json, "items");
    const json_t *prefixes = json_object_get(json, "prefixes");
    const char *token = hf_json_text(json, "nextPageToken");

    if (json == NULL)
        return err->status;
    page->is_whole = strcmp(hf_json_text(json, "kind"), "storage#objects") == 0;
    page->is_cut = token[0] != '\0';
    page->repeats_names = true; /* startOffset is inclusive */
    for (size_t i = 0; i < json_array_size(items); i++) {
        if (!item_add(page, json_array_get(items, i), err))
            return HF_UNAVAILABLE;
    }
    /* The caller continues after the last entry. fake-gcs-server also returns the prefixes of later
     * pages, which would make it skip objects, so those are left to the next page. */
    bool ends_at_object = page->is_cut && op->req->entry_count > 0;
    const char *last = hf_json_text(json_array_get(items, json_array_size(items) - 1), "name");
    for (size_t i = 0; i < json_array_size(prefixes); i++) {
        const char *prefix = json_string_value(json_array_get(prefixes, i));
        if (prefix == NULL)
            return hf_error_set(err, HF_UNAVAILABLE, "the listing has a prefix without a name");
        page->has_gap = ends_at_object && strcmp(prefix, last) > 0;
        if (page->has_gap)
            break;
        if (!hf_object_page_add(page, prefix, true, 0, 0, false, err))
            return HF_UNAVAILABLE;
    }
    return hf_object_page_set_token(page, token, err);
}

static void part_take_cb(void *arg, const struct hf_multipart_response *response)
{
    struct hf_object_op *op = hf_object_batch_member(arg, response->id);
    struct hf_s3_error said = {0};

    if (response->code == 404)
        hf_gcs_error_parse(response->body, &said);
    if (op != NULL)
        op->is_removed =
            (response->code >= 200 && response->code < 300) || hf_gcs_is_missing(&said);
}

enum hf_status hf_gcs_parse_batch(struct hf_object_op *batch, struct hf_error *err)
{
    return hf_multipart_parse(hf_buf_bytes(&batch->http.response), part_take_cb, batch, err);
}

/* ---------------------------------------------------------------------------------- uploads */

static void initiate_judge(struct hf_object_op *op)
{
    if (hf_gcs_upload_id((char *)op->form.data, op->upload->id, sizeof op->upload->id))
        hf_object_op_end(op, HF_OK);
    else
        hf_object_op_odd_answer(op, "the response has no upload ID");
}

/* The server may have kept only the beginning of a chunk. It ignores those bytes when the chunk is
 * sent again. */
static void chunk_judge(struct hf_object_op *op)
{
    char expected[64];

    snprintf(expected, sizeof expected, "bytes=0-%" PRIu64, op->upload->bytes + op->body.size - 1);
    if (op->call == HF_OBJECT_COMPLETE || op->http.code != RESUME_INCOMPLETE ||
        strcmp(op->notes[0], expected) != 0) {
        hf_object_op_odd_answer(op, "the server did not confirm the whole chunk");
        return;
    }
    op->upload->checksum = op->checksum;
    hf_object_op_end(op, HF_OK);
}

/* --------------------------------------------------------------- responses with a document */

static void size_judge(struct hf_object_op *op, const json_t *json)
{
    uint64_t size;

    if (hf_gcs_number(json, "size", &size))
        hf_object_op_take_size(op, size);
    else
        hf_object_op_odd_answer(op, "the response has no object size");
}

/* kmsKeyName names a version of the key, which a request must not. */
static void source_judge(struct hf_object_op *op, const json_t *json)
{
    const char *key = hf_json_text(json, "kmsKeyName");
    const char *version = strstr(key, "/cryptoKeyVersions/");
    uint64_t size;

    if (!hf_gcs_number(json, "size", &size))
        hf_object_op_odd_answer(op, "the response does not describe the source");
    else if (hf_buf_append(&op->source, key,
                           version != NULL ? (size_t)(version - key) : strlen(key)) &&
             hf_buf_append_u8(&op->source, 0))
        hf_object_op_try(op);
    else
        hf_object_op_no_memory(op);
}

/* A large copy takes several requests. The target appears with the last one. */
static void copy_judge(struct hf_object_op *op, const json_t *json)
{
    const char *token = hf_json_text(json, "rewriteToken");

    if (!hf_gcs_copy_knows_source(op)) {
        source_judge(op, json);
    } else if (json_is_true(json_object_get(json, "done"))) {
        hf_object_op_end(op, HF_OK);
    } else if (token[0] == '\0' || ++op->rounds > REWRITE_ROUNDS_MAX) {
        hf_object_op_odd_answer(op, "the copy does not complete");
    } else {
        hf_buf_clear(&op->token);
        op->retry = (struct hf_retry){0}; /* progress renews the time for retries */
        if (hf_buf_append_format(&op->token, "%s", token))
            hf_object_op_try(op);
        else
            hf_object_op_no_memory(op);
    }
}

/* Flink's files have no extension. */
static bool may_match_suffix(const json_t *suffixes)
{
    for (size_t i = 0; i < json_array_size(suffixes); i++) {
        const char *suffix = json_string_value(json_array_get(suffixes, i));
        if (suffix == NULL || strchr(suffix, '.') == NULL)
            return true;
    }
    return json_array_size(suffixes) == 0;
}

/* Objects of every storage class are readable, so only deletions matter. Flink sets no custom time,
 * and writes one version of each file. */
static void rule_add(json_t *rules, const json_t *rule)
{
    const json_t *condition = json_object_get(rule, "condition");
    const json_t *prefixes = json_object_get(condition, "matchesPrefix");
    const json_t *suffixes = json_object_get(condition, "matchesSuffix");
    const json_t *days = json_object_get(condition, "daysSinceNoncurrentTime");
    const bool is_noncurrent = json_is_false(json_object_get(condition, "isLive")) ||
                               days != NULL ||
                               json_object_get(condition, "noncurrentTimeBefore") != NULL;
    const bool is_partial = json_array_size(suffixes) > 0 ||
                            json_array_size(json_object_get(condition, "matchesStorageClass")) > 0;
    char when[64] = "by their date or storage class";

    if (strcmp(hf_json_text(json_object_get(rule, "action"), "type"), "Delete") != 0 ||
        hf_json_int(condition, "numNewerVersions") > 0 || !may_match_suffix(suffixes) ||
        json_object_get(condition, "daysSinceCustomTime") != NULL ||
        json_object_get(condition, "customTimeBefore") != NULL)
        return;
    days = days != NULL ? days : json_object_get(condition, "age");
    if (days != NULL)
        snprintf(when, sizeof when, "after %" JSON_INTEGER_FORMAT " day(s)",
                 json_integer_value(days));
    for (size_t i = 0; i == 0 || i < json_array_size(prefixes); i++) {
        const char *prefix = json_string_value(json_array_get(prefixes, i));
        hf_bucket_rule_add(rules, "", prefix != NULL ? prefix : "", NULL,
                           is_noncurrent ? HF_RULE_EXPIRES_VERSIONS : HF_RULE_DELETES, when,
                           is_partial);
    }
}

static void policy_fill(struct hf_object_op *op, const json_t *json)
{
    const json_t *given = json_object_get(json_object_get(json, "lifecycle"), "rule");
    json_t *rules = json_array();

    for (size_t i = 0; i < json_array_size(given); i++)
        rule_add(rules, json_array_get(given, i));
    json_object_set_new(op->policy, "rules", rules);
    json_object_set_new(op->policy, "has_versions", json_boolean(op->store->has_told_versioned));
}

static void bucket_judge(struct hf_object_op *op, const json_t *json)
{
    if (strcmp(hf_json_text(json, "kind"), "storage#bucket") != 0) {
        hf_object_op_odd_answer(op, "the response does not describe a bucket");
        return;
    }
    hf_gcs_number(json_object_get(json, "softDeletePolicy"), "retentionDurationSeconds",
                  &op->req->size);
    if (json_is_true(json_object_get(json_object_get(json, "versioning"), "enabled")))
        op->store->has_told_versioned = true;
    if (op->policy != NULL)
        policy_fill(op, json);
    hf_object_op_end(op, HF_OK);
}

static void document_judge(struct hf_object_op *op,
                           void (*judge)(struct hf_object_op *op, const json_t *json))
{
    struct hf_error error = {0};
    json_auto_t *json = hf_gcs_load(hf_buf_bytes(&op->http.response), &error);

    if (error.status == HF_NO_MEMORY)
        hf_object_op_no_memory(op);
    else
        judge(op, json);
}

bool hf_gcs_judge(struct hf_object_op *op)
{
    bool is_good = hf_object_op_is_good(op);
    int code = op->http.code;

    if (op->call == HF_OBJECT_ABORT && (code == UPLOAD_CANCELED || code == 404 || code == 410))
        hf_object_op_end(op, HF_OK);
    else if (op->call == HF_OBJECT_PART
                 ? is_good || code == RESUME_INCOMPLETE
                 : op->call == HF_OBJECT_COMPLETE && code == RESUME_INCOMPLETE)
        chunk_judge(op);
    else if (is_good && op->call == HF_OBJECT_INITIATE)
        initiate_judge(op);
    else if (is_good && hf_gcs_looks_for_marker(op))
        document_judge(op, hf_gcs_marker_judge);
    else if (is_good && op->call == HF_OBJECT_SIZE)
        document_judge(op, size_judge);
    else if (is_good && op->call == HF_OBJECT_COPY)
        document_judge(op, copy_judge);
    else if (is_good && op->call == HF_OBJECT_SOFT_DELETE)
        document_judge(op, bucket_judge);
    else
        return false;
    return true;
}
