/* maintenance/executor/archive_listings.h: an archive stays on the host that made it, because job graphs
 * can contain passwords. Its listing in `.holdfast/undo` of a storage root shows other users that the
 * operation can be undone, and where (docs/internals/storage-format.md). `root` is a URI. */
#ifndef HF_MAINTENANCE_EXECUTOR_ARCHIVE_LISTINGS_H
#define HF_MAINTENANCE_EXECUTOR_ARCHIVE_LISTINGS_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* `listing` is an object with an "id". */
HF_MUST_USE enum hf_status hf_archive_listing_add(struct hf_files_by_uri *storages,
                                                  const char *root, const json_t *listing,
                                                  struct hf_error *err);
/* HF_OK also if there is none. */
HF_MUST_USE enum hf_status hf_archive_listing_remove(struct hf_files_by_uri *storages,
                                                     const char *root, const char *id,
                                                     struct hf_error *err);
/* Adds the listings to an object, by their IDs. */
HF_MUST_USE enum hf_status hf_archive_listings_read(struct hf_files_by_uri *storages,
                                                    const char *root, json_t *listings,
                                                    struct hf_error *err);

#endif
