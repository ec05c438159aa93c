/* maintenance/mirror/survey.h: verifies the newest restore point of each job in a mirror. */
#ifndef HF_MAINTENANCE_MIRROR_SURVEY_H
#define HF_MAINTENANCE_MIRROR_SURVEY_H

#include "maintenance/verify/verifier.h"

struct hf_mirror_survey {
    /* [{id, cluster, directory, path, checkpoint, verdict, reason}], and as far as they apply:
     * "source": the job's checkpoint directory.
     * "claimed": a job has claimed one of the restore points, and may have deleted files.
     * "original": the directory whose files the restore point references, if that is another. */
    json_t *jobs;
    /* Why a part of the mirror was not searched. */
    struct hf_error unsearched;
    /* The worst verdict, and its first reason, as in struct hf_verification. */
    enum hf_restorability verdict;
    struct hf_error reason;
};

/* `uri` is a mirror, the directory of a namespace, or a series. The jobs that are left at the
 * monotonic time `until` are "not checked". The caller releases out->jobs. */
void hf_mirror_survey(struct hf_files_by_uri *places, struct hf_verifier *verifier, const char *uri,
                      uint64_t until, struct hf_mirror_survey *out);

#endif
