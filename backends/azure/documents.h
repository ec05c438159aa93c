/* backends/azure/documents.h: parses the XML responses of the Blob service. Pure. */
#ifndef HF_BACKENDS_AZURE_DOCUMENTS_H
#define HF_BACKENDS_AZURE_DOCUMENTS_H

#include "base/bytes.h"
#include "base/error.h"

enum hf_azure_kind {
    HF_AZURE_BLOB,
    HF_AZURE_PREFIX,    /* the name ends with '/' */
    HF_AZURE_DIRECTORY, /* of a hierarchical namespace */
    HF_AZURE_MARKER,    /* an empty blob that stands for a directory, as wasb writes it */
};

struct hf_azure_entry {
    const char *name; /* valid during the callback */
    enum hf_azure_kind kind;
    uint64_t size;
    uint64_t modified_ms; /* 0: unknown */
    bool is_archived;     /* also while it is being rehydrated */
    uint64_t md5;         /* as in struct hf_blob_entry */
};

/* The service limits a name to 1,024 UTF-16 characters. */
enum { HF_AZURE_BLOB_NAME_SIZE = 3 * 1024 + 2, HF_AZURE_MARKER_SIZE = 4608 };

struct hf_azure_listing {
    /* False: no memory. */
    bool (*visit)(void *arg, const struct hf_azure_entry *entry);
    void *arg;
    /* Results. */
    char next_marker[HF_AZURE_MARKER_SIZE]; /* "": this is the last page */
    bool is_hierarchical;                   /* the account has a hierarchical namespace */
};

/* Parses a response to List Blobs. The visited entries count only after HF_OK. HF_CORRUPT.
 * HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_azure_listing_parse(struct hf_bytes document,
                                                  struct hf_azure_listing *listing,
                                                  struct hf_error *err);

/* Parses a response to Get Blob Service Properties. *out_days is 0 if soft delete is disabled. */
HF_MUST_USE enum hf_status hf_azure_retention_parse(struct hf_bytes document, uint64_t *out_days,
                                                    struct hf_error *err);

#endif
