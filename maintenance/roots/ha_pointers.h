/* maintenance/roots/ha_pointers.h: finds the snapshot that an HA file points to. The file has the path that the job sees,
 * which a link or a mount can have renamed. Private to this directory. */
#ifndef HF_MAINTENANCE_ROOTS_HA_POINTERS_H
#define HF_MAINTENANCE_ROOTS_HA_POINTERS_H

#include "maintenance/roots/ha_paths.h"

/* Writes the snapshot's directory, or "" for an empty pointer. True: a link on this host has led there, which may have another
 * target on the job's host. */
bool hf_ha_pointer_snapshot(const struct hf_ha_path *ha, const char *pointer,
                            char out[HF_GC_FILES_PATH_MAX]);
/* Whether that result is a local path whose name identifies no snapshot. */
bool hf_ha_pointer_is_unknown(const char *snapshot);
/* Whether such a snapshot exists here, and neither a mount nor a link has put it there. */
bool hf_ha_pointer_is_plain(const char *snapshot);

#endif
