/* maintenance/mirror/twins.h: keeps a run without a cluster name from starting a second series for a
 * job that has one in the directory of a namespace.
 *
 * That series is never continued instead. It may be of another server's job with the same URI, and a
 * team that can write to its namespace could have another team's state copied there. */
#ifndef HF_MAINTENANCE_MIRROR_TWINS_H
#define HF_MAINTENANCE_MIRROR_TWINS_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* Initially zero. */
struct hf_mirror_twins {
    json_t *uris; /* of the series in the mirror */
    uint64_t listed_at;
    json_t *names; /* {uri: the member "job" of its newest record} */
};

/* `name` is that of the new series for the job directory `directory`, in the mirror `to`. Fails with
 * HF_INVALID and the remedy. What cannot be read is ignored. */
HF_MUST_USE enum hf_status hf_mirror_twins_refuse(struct hf_mirror_twins *twins,
                                                  struct hf_files_by_uri *places, const char *to,
                                                  const char *name, const char *directory,
                                                  struct hf_error *err);
void hf_mirror_twins_release(struct hf_mirror_twins *twins);

#endif
