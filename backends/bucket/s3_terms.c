/* An inspection is a HEAD request whose `arg` is the write that waits for it. An operation keeps the
 * encryption of the inspected object in its notes. */
#include "backends/bucket/s3_terms.h"

#include "backends/bucket/object_op.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

/* notes[0] has the number of a part. */
#define SOURCE(op, field) ((op)->notes[1 + (field)])

enum hf_status hf_s3_terms_set_encryption(struct hf_s3_terms *terms,
                                          const struct hf_object_dialect *dialect,
                                          const char *algorithm, const char *kms_key,
                                          struct hf_error *err)
{
    const struct hf_s3_algorithm *all = dialect->vocabulary->algorithms;
    const char *name = dialect->name;
    bool is_default = algorithm[0] == '\0' || strcmp(algorithm, "none") == 0;

    if (is_default && kms_key[0] == '\0')
        return HF_OK;
    for (const char *at = kms_key; *at != '\0'; at++) {
        if (!isgraph((unsigned char)*at))
            return hf_error_set(err, HF_INVALID,
                                "%s.kms-key: contains a space or another character that the ID of "
                                "a key cannot have",
                                name);
    }
    for (size_t i = 0; i < HF_COUNT_OF(dialect->vocabulary->algorithms); i++) {
        if (is_default ? !all[i].takes_key : strcmp(all[i].setting, algorithm) != 0)
            continue;
        if (kms_key[0] != '\0' && !all[i].takes_key)
            return hf_error_set(err, HF_INVALID,
                                "%s.kms-key: %s.encryption %s takes no key; remove one of the two",
                                name, name, algorithm);
        terms->algorithm = all[i].header;
        snprintf(terms->kms_key, sizeof terms->kms_key, "%s", kms_key);
        return HF_OK;
    }
    return hf_error_set(err, HF_INVALID, "%s.encryption: '%.32s' is not none, %s, %s or %s", name,
                        algorithm, all[0].setting, all[1].setting, all[2].setting);
}

/* ------------------------------------------------------------------------- inspections */

static bool is_inspection(const struct hf_object_op *op)
{
    return op->arg != NULL && (op->call == HF_OBJECT_SIZE || op->call == HF_OBJECT_READ);
}

/* A missing source is left to the copy, whose error document tells a missing object from a missing
 * bucket. */
static void inspection_done_cb(struct hf_object_op *inspection, enum hf_status status)
{
    struct hf_object_op *op = inspection->arg;

    if (status == HF_OK)
        memcpy(op->notes, inspection->notes, sizeof op->notes);
    op->error = inspection->error;
    op->http.code = inspection->http.code;
    hf_object_op_free(inspection);
    if (status != HF_OK && status != HF_NOT_FOUND)
        hf_object_op_end(op, status);
    else if (status == HF_OK && op->call != HF_OBJECT_COPY)
        hf_object_op_exists(op);
    else
        hf_object_op_try(op);
}

/* The caller of a copy checks the target itself (backend.h). */
void hf_s3_terms_start(struct hf_object_op *op)
{
    const struct hf_s3_terms *terms = op->store->state;
    bool is_copy = op->call == HF_OBJECT_COPY;

    if (op->store->dialect->vocabulary == NULL || op->is_across ||
        (!is_copy &&
         !(op->if_absent && (terms->lacks_conditions || op->store->ignores_conditions)))) {
        hf_object_op_try(op);
        return;
    }
    struct hf_object_op *inspection = hf_object_op_new(op->store, HF_OBJECT_SIZE, NULL,
                                                       is_copy ? (char *)op->from.data : op->name);
    if (inspection == NULL) {
        hf_object_op_no_memory(op);
        return;
    }
    inspection->arg = op;
    inspection->done = inspection_done_cb;
    hf_object_op_start(inspection, (struct hf_bytes){0});
}

static bool inspection_judge(struct hf_object_op *op)
{
    if (hf_object_op_is_good(op)) {
        bool is_cut = false;
        for (size_t i = op->http.field_count - HF_S3_ENCRYPTION_FIELDS; i < op->http.field_count;
             i++)
            is_cut = is_cut || op->fields[i].is_cut;
        hf_object_op_end(
            op, is_cut ? hf_error_set(&op->error, HF_UNAVAILABLE,
                                      "%s: the KMS key of '%s' cannot be preserved: its "
                                      "ID is longer than %zu bytes",
                                      op->store->dialect->name, op->name, sizeof op->notes[0] - 1)
                       : HF_OK);
        return true;
    }
    if ((op->http.code != 400 && op->http.code != 403) || op->rounds++ > 0)
        return false;
    /* The response to a HEAD has no error document. That of a GET shows the cause, such as expired
     * credentials. */
    op->call = HF_OBJECT_READ;
    snprintf(op->range, sizeof op->range, "bytes=0-0");
    hf_object_op_try(op);
    return true;
}

/* ------------------------------------------------------------------ requests, refusals */

/* Parts and completions inherit the encryption of their upload, and S3 rejects the headers there. */
static bool takes_encryption(const struct hf_object_op *op)
{
    return op->call == HF_OBJECT_CREATE || op->call == HF_OBJECT_INITIATE ||
           op->call == HF_OBJECT_COPY;
}

static bool keeps_encryption(const struct hf_object_op *op)
{
    return op->call == HF_OBJECT_COPY && SOURCE(op, HF_S3_ALGORITHM)[0] != '\0';
}

void hf_s3_terms_add_headers(struct hf_object_op *op)
{
    const struct hf_s3_vocabulary *vocabulary = op->store->dialect->vocabulary;
    const struct hf_s3_terms *terms = op->store->state;

    if (vocabulary == NULL)
        return;
    const char *const *fields = vocabulary->encryption_fields;
    if (terms->has_rejected_condition)
        op->if_absent = false;
    if (terms->requester_pays)
        hf_object_op_header(op, vocabulary->payer_field, "requester");
    for (size_t i = 0; i < HF_S3_ENCRYPTION_FIELDS; i++) {
        if (is_inspection(op))
            hf_object_op_want(op, fields[i], SOURCE(op, i), sizeof SOURCE(op, i));
        else if (keeps_encryption(op) && SOURCE(op, i)[0] != '\0')
            hf_object_op_header(op, fields[i], SOURCE(op, i));
    }
    if (!takes_encryption(op) || keeps_encryption(op) || terms->algorithm == NULL)
        return;
    hf_object_op_header(op, fields[HF_S3_ALGORITHM], terms->algorithm);
    if (terms->kms_key[0] != '\0')
        hf_object_op_header(op, fields[HF_S3_KMS_KEY], terms->kms_key);
}

bool hf_s3_terms_judge(struct hf_object_op *op)
{
    struct hf_s3_terms *terms = op->store->state;
    int code = op->http.code;

    if (is_inspection(op))
        return inspection_judge(op);
    if (terms->lacks_conditions && op->if_absent &&
        (code == 501 || strcmp(op->said.code, "NotImplemented") == 0)) {
        terms->has_rejected_condition = true;
    } else if (keeps_encryption(op) && SOURCE(op, HF_S3_KMS_KEY)[0] == '\0' &&
               op->refusal == HF_OBJECT_BY_CODE && (code == 400 || code == 403 || code == 501)) {
        /* AWS reports SSE-S3 for every object without a KMS key, also for one that predates a
         * policy that requires a key. */
        SOURCE(op, HF_S3_ALGORITHM)[0] = '\0';
    } else {
        return false;
    }
    hf_object_op_try(op);
    return true;
}

/* AccessDenied does not say which rule of a policy has failed. */
void hf_s3_terms_advise(const struct hf_object_op *op, char *out, size_t size)
{
    const struct hf_s3_terms *terms = op->store->state;
    const char *name = op->store->dialect->name;
    const char *said = op->said.code;
    bool is_denied = strcmp(said, "AccessDenied") == 0;
    bool is_about_key = strncmp(said, "KMS", 3) == 0 || strncmp(said, "Kms", 3) == 0 ||
                        strstr(said, "Encryption") != NULL;

    if (op->store->dialect->vocabulary == NULL)
        return;
    if ((is_denied || is_about_key) && keeps_encryption(op))
        snprintf(out, size, "; the copy keeps the file's KMS key %s, which must be allowed",
                 SOURCE(op, HF_S3_KMS_KEY));
    else if (is_denied && takes_encryption(op))
        snprintf(
            out, size,
            "; if a bucket policy requires encryption, check %s.encryption and %s.kms-key%s%s%s",
            name, name, terms->requester_pays ? "" : "; if the requester pays, set ",
            terms->requester_pays ? "" : name, terms->requester_pays ? "" : ".requester-pays");
    else if (is_about_key)
        snprintf(out, size, "; check %s.encryption, %s.kms-key and the state of the key", name,
                 name);
    else if (is_denied && !terms->requester_pays)
        snprintf(out, size, "; if the requester pays, set %s.requester-pays", name);
    else if (strcmp(said, "InvalidRequest") == 0 && op->body_md5[0] == '\0' &&
             (op->call == HF_OBJECT_CREATE || op->call == HF_OBJECT_PART))
        snprintf(out, size, "; Object Lock requires MD5: load OpenSSL's default provider");
}
