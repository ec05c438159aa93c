/* maintenance/sources/ha_roots.h: turns the HA metadata of Kubernetes HA and ZooKeeper HA into
 * roots (maintenance/roots/roots.h). hf_orphans_add_roots reads the sources and calls this. */
#ifndef HF_MAINTENANCE_SOURCES_HA_ROOTS_H
#define HF_MAINTENANCE_SOURCES_HA_ROOTS_H

#include "maintenance/roots/roots.h"
#include "maintenance/sources/observation.h"

/* Adds, for each cluster, its checkpoint handles, job graphs and JAR directories, and the checkpoint
 * directories of its running jobs. HA metadata that was not read or not understood makes the roots
 * incomplete. What the observation skipped is added to not_checked. It does no I/O. */
void hf_observation_add_roots(const struct hf_observation *observation, struct hf_roots *roots);

/* Reduces roots to those that can need a file in high-availability.storageDir. A checkpoint never
 * references a handle file or a JAR, so a deletion of those does not have to read any _metadata,
 * and does not need access to the checkpoint storage. */
void hf_roots_reduce_to_ha_files(struct hf_roots *roots);

#endif
