/* maintenance/roots/recorded_sources.h: a directory remembers the HA services and the ResourceManager that
 * the runs for all its jobs have read. Each is a file in `.holdfast/sources` that is named after its kind and contains its
 * identity (services.h). Further files have the scopes that were read on Kubernetes (kubernetes_scope.h).
 * Paths are those of the storage, without a slash at the end. */
#ifndef HF_MAINTENANCE_ROOTS_RECORDED_SOURCES_H
#define HF_MAINTENANCE_ROOTS_RECORDED_SOURCES_H

#include "gc/files.h"
#include "maintenance/roots/services.h"

/* Whether one of the services may have no record in the directory. */
bool hf_recorded_sources_lack(struct hf_gc_files *files, const char *directory,
                              const struct hf_services *services);
/* Without any service, the directory is still recorded as a root. */
HF_MUST_USE enum hf_status hf_recorded_sources_add(struct hf_gc_files *files, const char *directory,
                                                   const struct hf_services *services,
                                                   struct hf_error *err);

/* HF_CONFLICT: the directory, or with `includes_parents` one above it, has a source or scope that
 * `services` lacks. `uri` is any URI on `files`. A parent that may not be read is skipped.
 * HF_UNAVAILABLE, only with `includes_parents`: a partial scope needs the user's confirmation, and no record shows
 * that an earlier retention has run with it. */
HF_MUST_USE enum hf_status hf_recorded_sources_check(struct hf_gc_files *files, const char *uri,
                                                     const char *directory, bool includes_parents,
                                                     const struct hf_services *services,
                                                     struct hf_error *err);

/* The length of the topmost directory in `path` that has a record. SIZE_MAX: there is none. */
size_t hf_recorded_root_size(struct hf_gc_files *files, const char *path);

#endif
