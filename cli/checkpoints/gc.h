/* cli/checkpoints/gc.h: finds a job's directories and retained checkpoints for the `gc` and
 * `checkpoints` commands, as a struct hf_gc_target. */
#ifndef HF_CLI_CHECKPOINTS_GC_H
#define HF_CLI_CHECKPOINTS_GC_H

#include "cli/checkpoints/scope.h"
#include "maintenance/executor/apply.h"
#include "maintenance/request/request.h"
#include "maintenance/sweep/planning.h"
#include "maintenance/sweep/review.h"
#include "gc/sweep/sweep.h"

/* hf_gc_evidence_prepare with the command's settings. */
HF_MUST_USE enum hf_status hf_gc_evidence_open(struct hf_cli *cli, const char *directory,
                                               struct hf_gc_evidence *evidence,
                                               struct hf_error *err);
/* The same, and loads the roots of the sources that the command names. */
HF_MUST_USE enum hf_status hf_gc_evidence_load(struct hf_cli *cli, const char *directory,
                                               struct hf_gc_evidence *evidence,
                                               struct hf_error *err);

/* Finds the job that the scope selects by cluster and job, or by job_folder, and prepares it for a
 * sweep. Loads the evidence unless it is loaded. NULL: err has the cause. Free the result with hf_gc_target_free. */
struct hf_gc_target *hf_gc_find(struct hf_cli *cli, const struct hf_gc_scope *scope,
                                struct hf_gc_evidence *evidence, struct hf_error *err);

/* The daemon's clusters, if the daemon is a source, and the installation's storage roots. */
struct hf_registrations hf_gc_registrations(struct hf_cli *cli);

/* The larger of --min-age and --older-than, or `fallback_ms` if neither is given. */
uint64_t hf_gc_min_age(const struct hf_cli *cli, uint64_t fallback_ms);

/* Adds a folder of the job (a path or a URI) to the target.
 * The first one is the folder of its checkpoints, and decides which storage is
 * opened: --config has the keys of a bucket, --state-dir is where its plans are
 * kept. */
HF_MUST_USE enum hf_status hf_gc_add_root(struct hf_cli *cli, struct hf_gc_target *target,
                                          const char *uri, struct hf_error *err);

/* The same for one checkpoint or savepoint, by its folder or the _metadata in it: the root is the
 * folder above, since plans, pins and the lock are beside a job's folder. out_folder: the
 * checkpoint's own, as a path of the storage. */
HF_MUST_USE enum hf_status hf_gc_add_checkpoint(struct hf_cli *cli, struct hf_gc_target *target,
                                                const char *uri,
                                                char out_folder[HF_GC_FILES_PATH_MAX],
                                                struct hf_error *err);

/* The folder that all jobs of a cluster have their checkpoints in, as it has registered it. remedy:
 * ends the message of HF_NOT_FOUND, "; use --folder". */
HF_MUST_USE enum hf_status hf_gc_folder_of_cluster(struct hf_cli *cli, const char *cluster,
                                                   const char *remedy,
                                                   char out[HF_GC_FILES_PATH_MAX],
                                                   struct hf_error *err);
/* The directory of a job of the daemon: that of its newest own checkpoint, or else the one that the
 * cluster has registered. HF_INVALID: the job shares its directory. HF_NOT_FOUND. */
HF_MUST_USE enum hf_status hf_gc_folder_of_job(struct hf_cli *cli, const char *cluster,
                                               const char *job, char out[HF_GC_FILES_PATH_MAX],
                                               struct hf_error *err);

#endif
