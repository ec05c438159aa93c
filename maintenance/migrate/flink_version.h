/* maintenance/migrate/flink_version.h: the Flink version of exported HA state, which determines the
 * layout in which an import writes it. A version is a text: "1.20.5" as a JobManager registers it,
 * "1.x" or "2.x" if only the layout is known, "1.14" for the layout of 1.12 to 1.14, and "" if it is
 * unknown. */
#ifndef HF_MAINTENANCE_MIGRATE_FLINK_VERSION_H
#define HF_MAINTENANCE_MIGRATE_FLINK_VERSION_H

#include "gc/orphans/evidence.h"

/* The version that wrote a cluster's ConfigMaps or znodes. */
const char *hf_flink_version_of(const struct hf_evidence *evidence);
/* "1", "2", or "" if the version is unknown. */
const char *hf_flink_version_major(const char *version);
/* Whether the version predates Flink 1.15, whose layout is the oldest that an import writes. */
bool hf_flink_version_is_legacy(const char *version);

#endif
