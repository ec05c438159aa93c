/* backends/bucket/s3_terms.h: what a bucket of S3 or OSS requires beyond the protocol: encryption
 * headers, the consent to pay for requests, and writes without conditions.
 *
 * A copy does not inherit the encryption of its source, so the source is inspected first. A copy
 * within a bucket never changes an object's KMS key. */
#ifndef HF_BACKENDS_BUCKET_S3_TERMS_H
#define HF_BACKENDS_BUCKET_S3_TERMS_H

#include "backends/bucket/object_store.h"

/* The headers that describe the encryption of an object. */
enum { HF_S3_ALGORITHM, HF_S3_KMS_KEY, HF_S3_KMS_OPTION, HF_S3_ENCRYPTION_FIELDS };

/* A value of the encryption setting. */
struct hf_s3_algorithm {
    const char *setting;
    const char *header;
    bool takes_key;
};

/* The names that differ between the vendors. */
struct hf_s3_vocabulary {
    const char *encryption_fields[HF_S3_ENCRYPTION_FIELDS];
    const char *payer_field;
    struct hf_s3_algorithm algorithms[3]; /* a key alone selects the first that takes one */
};

/* The state of hf_object_protocol_s3. Zero requires nothing. */
struct hf_s3_terms {
    const char *algorithm; /* for new objects; NULL: the bucket's default */
    char kms_key[256];
    bool requester_pays;
    /* The server may ignore or reject If-None-Match, so a write first checks that its name is free. */
    bool lacks_conditions;
    bool has_rejected_condition;
};

/* Takes the settings of the encryption. HF_INVALID names the setting. */
HF_MUST_USE enum hf_status hf_s3_terms_set_encryption(struct hf_s3_terms *terms,
                                                      const struct hf_object_dialect *dialect,
                                                      const char *algorithm, const char *kms_key,
                                                      struct hf_error *err);

/* The parts of the protocol (object_protocol.h) that apply the terms. */
void hf_s3_terms_start(struct hf_object_op *op);
void hf_s3_terms_add_headers(struct hf_object_op *op);
bool hf_s3_terms_judge(struct hf_object_op *op);
void hf_s3_terms_advise(const struct hf_object_op *op, char *out, size_t size);

#endif
