/* maintenance/migrate/repair.h: lets the jobs of a cluster go on when checkpoint files are gone.
 * One pointer whose file is missing stops a JobManager at its start, even if the
 * checkpoint is old. A repair removes the pointers that cannot be restored, so that
 * each job continues from its newest whole checkpoint, and the cluster starts without
 * the jobs whose plans are gone. For clusters at rest, on Kubernetes or ZooKeeper.
 *
 * An archive has everything first (maintenance/orphans/archive.h, version 3: its "repairs" tell for
 * each job what is removed and what stays). Only pointers are touched, each with its
 * version as precondition. */
#ifndef HF_MAINTENANCE_MIGRATE_REPAIR_H
#define HF_MAINTENANCE_MIGRATE_REPAIR_H

#include "maintenance/orphans/cleanup.h"
#include "gc/orphans/evidence.h"
#include "gc/paths.h"
#include "maintenance/verify/verifier.h"

struct hf_repair {
    /* Its clients, places and store are the caller's; the store has to be open. */
    struct hf_cleanup cleanup;
    /* The plan, by job: `broken` checkpoints are removed, those in `left` stay, and `keep` is the
     * newest of them. `object` is the index of a row of the evidence.
     *
     *   [{job, keep: id, left: [key], broken: [{key, id, why, object}]}]
     *
     * A job whose plan is gone has `plan_gone`, the pointer to the plan as the only broken one,
     * and `newest`, the folder of checkpoint `keep`; 0 and "": none can be read. A job that
     * is dropped has `dropped`, its fault. Its plan, if it has one, is followed by its broken checkpoints.
     * A dropped application has `application` too, and its ID in `job`. */
    json_t *repairs;
    struct hf_verifier *verifier;
    /* The job without an intact checkpoint at which the plan has failed, or "". */
    char lost_job[HF_GC_JOB_SIZE + 1];
};

/* Fills `repairs`, which stay empty if nothing is broken. HF_CONFLICT: a job has no
 * whole checkpoint, so a repair cannot help. HF_UNAVAILABLE: a checkpoint
 * was not checked. Call hf_repair_release in any case. */
HF_MUST_USE enum hf_status hf_repair_plan(struct hf_repair *repair,
                                          const struct hf_evidence *evidence, struct hf_error *err);
/* The same for the removal of one job. HF_CONFLICT: the job is restorable. */
HF_MUST_USE enum hf_status hf_repair_plan_drop(struct hf_repair *repair,
                                               const struct hf_evidence *evidence, const char *job,
                                               struct hf_error *err);
/* The same for an application that is not restorable because of `fault`. The evidence has its
 * pointer, or is NULL in Holdfast. */
HF_MUST_USE enum hf_status hf_repair_plan_drop_application(struct hf_repair *repair,
                                                           const struct hf_evidence *evidence,
                                                           const char *id, const char *fault,
                                                           struct hf_error *err);
/* Archives the pointers and removes them. The archive is at cleanup.archive.path.
 * HF_CONFLICT: an object has changed since it was observed, and was not touched. */
HF_MUST_USE enum hf_status hf_repair_run(struct hf_repair *repair,
                                         const struct hf_evidence *evidence, struct hf_error *err);
/* Brings the pointers of an archive back. HF_CONFLICT: the job has made checkpoints
 * since, which these pointers would mix with. */
HF_MUST_USE enum hf_status hf_repair_undo(struct hf_repair *repair, const char *archive,
                                          struct hf_error *err);
void hf_repair_release(struct hf_repair *repair);

#endif
