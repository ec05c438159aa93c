/* maintenance/mirror/choice.h: which checkpoint of a job's directory the mirror copies.
 *
 * Among close times, the shared order prefers the higher ID (gc/newest.h). A lower ID that was written
 * later, or at about the same time, is then either of a job that was started again, or of a directory that is being copied. If their
 * files do not show which, a command also copies that checkpoint, the rival. The daemon knows that the job
 * has written the directory, and uses the time alone. */
#ifndef HF_MAINTENANCE_MIRROR_CHOICE_H
#define HF_MAINTENANCE_MIRROR_CHOICE_H

#include "maintenance/mirror/mirror.h"
#include "maintenance/verify/lineage.h"

/* Set the first four members, and zero the others. */
struct hf_mirror_choice {
    const struct hf_mirror_job *job;
    bool is_daemon;
    /* {identity: true} of the checkpoints that could not be copied, which are skipped. */
    json_t *failed;
    /* An array, which receives the checkpoints that are listed after the chosen one. */
    json_t *others;

    /* Of the last listing. Its URI is "" if there is none. */
    struct hf_mirror_checkpoint rival;
    /* The latest checkpoint with a higher ID than the chosen one, or "". */
    struct hf_mirror_checkpoint higher;
    size_t listed;
    /* When the latest checkpoint was written that one with a time in the future hides. */
    uint64_t hidden_ms;
};

void hf_mirror_identify(const struct hf_mirror_checkpoint *checkpoint, char out[HF_DIGEST_SIZE]);
bool hf_mirror_has_failed(const struct hf_mirror_choice *choice,
                          const struct hf_mirror_checkpoint *checkpoint);

/* `doubt` is as in struct hf_mirror_work. HF_NOT_FOUND: no checkpoint is left. */
HF_MUST_USE enum hf_status hf_mirror_choose(struct hf_mirror_choice *choice,
                                            struct hf_files_by_uri *source,
                                            struct hf_mirror_checkpoint *out,
                                            struct hf_error *doubt, struct hf_error *err);
/* After a slow copy of a directory, the higher ID may be the newest although it is dated much earlier. In
 * that case it replaces `chosen`, which becomes the rival. This reads both, so call it only before a copy. */
void hf_mirror_weigh_higher(struct hf_mirror_choice *choice, struct hf_files_by_uri *source,
                            struct hf_mirror_checkpoint *chosen);
/* Compares the chosen checkpoint with the rival and then with the others. The first that may be newer
 * becomes the rival. This can read them, so call it only before a copy. */
enum hf_newer hf_mirror_weigh_rival(struct hf_mirror_choice *choice, struct hf_files_by_uri *source,
                                    const struct hf_mirror_checkpoint *newest,
                                    struct hf_error *doubt);

#endif
