/* Create-if-absent is `If-None-Match: *` on Put Blob, Put Block List and Copy Blob. The service
 * refuses it with 409 BlobAlreadyExists or with 412. */
#include "backends/azure/protocol.h"

#include "backends/azure/copy.h"
#include "backends/azure/list.h"
#include "backends/bucket/multipart.h"
#include "base/text.h"

#include <string.h>
#include <strings.h>

/* ---------------------------------------------------------------------------- requests */

static bool azure_prepare(struct hf_object_op *op)
{
    if (op->call == HF_OBJECT_COPY)
        return hf_azure_copy_prepare(op);
    return op->call != HF_OBJECT_COMPLETE ||
           hf_azure_block_list_write(op, op->upload->id, op->upload->parts);
}

static void blob_request(struct hf_object_op *op)
{
    hf_object_op_set_path(op);
    op->http.method = op->call == HF_OBJECT_READ     ? "GET"
                      : op->call == HF_OBJECT_SIZE   ? "HEAD"
                      : op->call == HF_OBJECT_REMOVE ? "DELETE"
                                                     : "PUT";
    if (op->range[0] != '\0')
        hf_object_op_header(op, "range", op->range);
    if (op->call == HF_OBJECT_CREATE)
        hf_object_op_header(op, "x-ms-blob-type", "BlockBlob");
    if (op->call == HF_OBJECT_COMPLETE)
        hf_object_op_ask(op, "comp", "blocklist");
    if (op->call == HF_OBJECT_PART) {
        hf_object_op_ask(op, "comp", "block");
        hf_object_op_ask(op, "blockid", hf_azure_block_id(op, op->upload->id, op->upload->parts));
    }
}

static void properties_request(struct hf_object_op *op)
{
    const char *root = op->store->root;

    op->http.method = "GET";
    hf_buf_append(&op->path, root, (size_t)(strrchr(root, '/') - root) + 1);
    hf_object_op_ask(op, "restype", "service");
    hf_object_op_ask(op, "comp", "properties");
}

static bool batch_request(struct hf_object_op *op, const struct hf_s3_keys *keys)
{
    op->http.method = "POST";
    hf_azure_ask_container(op, "batch");
    hf_object_op_header(op, "content-type", HF_MULTIPART_TYPE);
    return hf_azure_batch_write(op, keys);
}

static bool azure_request(struct hf_object_op *op, const struct hf_s3_keys *keys)
{
    const struct hf_azure_task *task = op->arg;
    bool is_built = true;

    if (task != NULL)
        is_built = task->request(op, keys);
    else if (op->call == HF_OBJECT_REMOVE_MANY)
        is_built = batch_request(op, keys);
    else if (op->call == HF_OBJECT_SOFT_DELETE)
        properties_request(op);
    else
        blob_request(op);
    if (op->if_absent)
        hf_object_op_header(op, "if-none-match", "*");
    return is_built && hf_azure_request_finish(op, keys);
}

/* ---------------------------------------------------------------------------- responses */

static const struct {
    const char *said;
    enum hf_object_refusal refusal;
} refusals[] = {
    {"BlobNotFound", HF_OBJECT_MISSING},
    {"BlobAlreadyExists", HF_OBJECT_TAKEN},
    {"PendingCopyOperation", HF_OBJECT_TAKEN},
    {"UnauthorizedBlobOverwrite", HF_OBJECT_TAKEN},
    {"AuthenticationFailed", HF_OBJECT_BAD_CREDENTIALS},
    {"BlobArchived", HF_OBJECT_ARCHIVED},
    {"BlobBeingRehydrated", HF_OBJECT_ARCHIVED},
    {"BlobImmutableDueToLegalHold", HF_OBJECT_FINAL},
    {"BlobImmutableDueToPolicy", HF_OBJECT_FINAL},
    {"SnapshotsPresent", HF_OBJECT_FINAL},
};

static enum hf_object_refusal azure_parse_error(struct hf_object_op *op)
{
    struct hf_s3_error *said = &op->said;
    int code = op->http.code;

    hf_s3_error_parse(hf_buf_bytes(&op->http.response), said);
    if (said->code[0] == '\0') /* a response to HEAD has no body */
        hf_text_copy(said->code, sizeof said->code, op->notes[HF_AZURE_ERROR_CODE]);
    char *repetition = strstr(said->message, "RequestId:");
    if (repetition != NULL && repetition > said->message)
        repetition[-1] = '\0';
    for (size_t i = 0; i < HF_COUNT_OF(refusals); i++) {
        if (strcmp(said->code, refusals[i].said) == 0)
            return refusals[i].refusal;
    }
    if (code == 404 && strcmp(said->code, "CannotVerifyCopySource") == 0)
        return HF_OBJECT_MISSING;
    if (code == 401)
        return HF_OBJECT_BAD_CREDENTIALS;
    return code == 412 ? HF_OBJECT_TAKEN : HF_OBJECT_BY_CODE;
}

static void retention_judge(struct hf_object_op *op)
{
    struct hf_error why = {0};
    uint64_t days = 0;

    if (hf_azure_retention_parse(hf_buf_bytes(&op->http.response), &days, &why) != HF_OK) {
        hf_object_op_odd_answer(op, why.text);
        return;
    }
    op->req->size = days * 24 * 60 * 60;
    hf_object_op_end(op, HF_OK);
}

/* Whether a read has found a directory or a placeholder, which listings do not show either. The
 * service rejects every range of an empty blob with 416. */
static bool read_has_no_file(const struct hf_object_op *op)
{
    bool is_empty = op->http.code == 416
                        ? op->offset == 0
                        : hf_object_op_is_good(op) && strcmp(op->content_length, "0") == 0;

    return is_empty && (hf_azure_is_placeholder(op->store, op->name, 0) ||
                        strcasecmp(op->notes[HF_AZURE_IS_FOLDER], "true") == 0);
}

static bool azure_judge(struct hf_object_op *op)
{
    const struct hf_azure_task *task = op->arg;

    if (task != NULL)
        return task->judge(op);
    if (op->call == HF_OBJECT_SOFT_DELETE && hf_object_op_is_good(op)) {
        retention_judge(op);
        return true;
    }
    /* Azurite sends 206 instead of 416 for a range that starts at the end of the blob. */
    if (op->call == HF_OBJECT_READ && op->http.code == 206 && op->http.response.size == 0)
        op->http.code = 416;
    if ((op->call != HF_OBJECT_READ && op->call != HF_OBJECT_SIZE) || !read_has_no_file(op))
        return false;
    hf_object_op_end(op, hf_error_set(&op->error, HF_NOT_FOUND,
                                      "azure: '%s' is a directory, or a file that was not written "
                                      "completely",
                                      op->name));
    return true;
}

static void part_take_cb(void *arg, const struct hf_multipart_response *response)
{
    static const char missing[] = "BlobNotFound";
    struct hf_object_op *member = hf_object_batch_member(arg, response->id);
    const struct hf_bytes headers = response->headers;

    if (member != NULL)
        member->is_removed = response->code == 202 || (response->code == 404 && headers.size > 0 &&
                                                       memmem(headers.data, headers.size, missing,
                                                              sizeof missing - 1) != NULL);
}

static enum hf_status azure_parse_batch(struct hf_object_op *op, struct hf_error *err)
{
    return hf_multipart_parse(hf_buf_bytes(&op->http.response), part_take_cb, op, err);
}

const struct hf_object_protocol hf_azure_protocol = {
    .state_size = sizeof(struct hf_azure_list_state),
    .prepare = azure_prepare,
    .request = azure_request,
    .parse_error = azure_parse_error,
    .judge = azure_judge,
    .list = hf_azure_list,
    .batch_max = 256,
    .parse_batch = azure_parse_batch,
    .parts_max = 50000,
    .has_no_sessions = true,
    .has_soft_delete = true,
};
