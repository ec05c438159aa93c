/* maintenance/mirror/twins.h: finds the series that a job directory already has in the directory of a
 * namespace, so that a command does not start a second one unnoticed.
 *
 * A command continues only a series of the cluster and namespace that it was given. Another may be of
 * a second server's job with the same URI, or a team may have forged it to receive the copies. */
#ifndef HF_MAINTENANCE_MIRROR_TWINS_H
#define HF_MAINTENANCE_MIRROR_TWINS_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* Initially zero. */
struct hf_mirror_twins {
    json_t *uris; /* of the series in the mirror */
    uint64_t listed_at;
    json_t *names; /* {uri: the member "job" of its newest record, with "newest_ms"} */
};

/* `name` is that of the new series for the job directory `directory`, in the mirror `to`. Returns the
 * names of the twin, or NULL. Of several, it is one of `cluster`, and then the latest. What cannot be
 * read is ignored. The results are valid until the next call. */
const json_t *hf_mirror_twins_find(struct hf_mirror_twins *twins, struct hf_files_by_uri *places,
                                   const char *to, const char *name, const char *directory,
                                   const char *cluster, const char **out_uri);
void hf_mirror_twins_release(struct hf_mirror_twins *twins);

#endif
