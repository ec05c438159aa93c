/* maintenance/migrate/import_listing.h: imports of the same content share their files, and an import can
 * reference the checkpoints that an earlier one has copied. The other import's note may be in any state
 * directory, so each import also lists what it needs in `<storageDir>/.holdfast/imports`.
 *
 * An import writes its listing and then verifies its files. An undo moves files to the trash and then
 * reads the listings again. If they run at the same time, one of them notices the other. */
#ifndef HF_MAINTENANCE_MIGRATE_IMPORT_LISTING_H
#define HF_MAINTENANCE_MIGRATE_IMPORT_LISTING_H

#include "maintenance/migrate/import.h"

/* Call after the files were written. A failure is a warning in the plan. */
void hf_import_listing_add(struct hf_import *m);
/* Removes the listings of all imports to this target, whose HA metadata has been deleted. A failure is a
 * warning in the plan. */
void hf_import_listing_remove(struct hf_import *m);
/* Adds what the imports to other targets need to m->files. */
HF_MUST_USE enum hf_status hf_import_listings_take(struct hf_import *m, struct hf_error *err);
/* Writes the target's high-availability.storageDir. False: it is unknown. */
bool hf_import_find_storage(const struct hf_import *m, char out[HF_GC_FILES_PATH_MAX]);
/* Whether the file is one of the cluster's in high-availability.storageDir. */
bool hf_import_is_ha_file(const struct hf_import *m, const char *uri);

#endif
