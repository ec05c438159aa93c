/* maintenance/executor/listings.h: archives and the notes of imports stay on the host that made them,
 * because job graphs can contain passwords. A listing is a small JSON file in `.holdfast` that shows
 * such an operation to other users and hosts (docs/internals/storage-format.md). `root` is the URI of
 * the directory that contains `.holdfast`. */
#ifndef HF_MAINTENANCE_EXECUTOR_LISTINGS_H
#define HF_MAINTENANCE_EXECUTOR_LISTINGS_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

enum hf_listing_kind {
    HF_LISTING_UNDO,   /* in a storage root: the operation can be undone, and where */
    HF_LISTING_IMPORT, /* in high-availability.storageDir: the files that an import needs */
};

/* `listing` is an object with an "id". */
HF_MUST_USE enum hf_status hf_listing_add(struct hf_files_by_uri *storages, const char *root,
                                          enum hf_listing_kind kind, const json_t *listing,
                                          struct hf_error *err);
/* HF_OK also if there is none. */
HF_MUST_USE enum hf_status hf_listing_remove(struct hf_files_by_uri *storages, const char *root,
                                             enum hf_listing_kind kind, const char *id,
                                             struct hf_error *err);
/* Adds the listings to an object, by their IDs. HF_CORRUPT: the listing of an import is corrupt. Other
 * corrupt listings protect no file, and are skipped. */
HF_MUST_USE enum hf_status hf_listings_read(struct hf_files_by_uri *storages, const char *root,
                                            enum hf_listing_kind kind, json_t *listings,
                                            struct hf_error *err);

#endif
