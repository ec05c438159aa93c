/* cli/checkpoints/gc.h: what the verbs `gc`, `checkpoints` and `observed` share: finding a
 * job's folders and what is known of the job, as a struct hf_gc_target.
 *
 * Functions that return int are whole commands: they print, and return the exit
 * code. */
#ifndef HF_CLI_CHECKPOINTS_GC_H
#define HF_CLI_CHECKPOINTS_GC_H

#include "cli/common/cli.h"
#include "maintenance/sweep/apply.h"
#include "maintenance/sweep/planning.h"
#include "maintenance/sweep/target.h"
#include "gc/sweep/sweep.h"

/* Finds a job by `CLUSTER JOB` behind the subcommand, or by --job-folder, and makes it
 * ready for a sweep (gc_target.c). NULL: it failed, and err says why.
 * hf_gc_target_free it. */
struct hf_gc_target *hf_gc_find(struct hf_cli *cli, struct hf_error *err);

/* Adds a folder of the job (a path, or s3://, oss://, hdfs://) to the target.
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
 * ends the message of HF_NOT_FOUND, "; give --folder". */
HF_MUST_USE enum hf_status hf_gc_folder_of_cluster(struct hf_cli *cli, const char *cluster,
                                                   const char *remedy,
                                                   char out[HF_GC_FILES_PATH_MAX],
                                                   struct hf_error *err);
/* Where the job's id begins in "…/<job id>/chk-N"; NULL: the path has another form, as that of a
 * savepoint. */
const char *hf_gc_job_in(const char *path);

/* Deletes one checkpoint of the target's job with the files that it alone owns,
 * after a plan and a question, as `gc run` does. Files in shared/ stay: the
 * next `gc run` finds those without a checkpoint that names them. Frees the
 * target. */
int hf_gc_delete_checkpoint(struct hf_cli *cli, struct hf_gc_target *target, uint64_t id);

/* Adds files and bytes of each verdict: "keep": {"files": 3, "bytes": 4096}, … */
void hf_gc_add_sums(json_t *object, const struct hf_gc_planning *plan);

/* `gc plan CLUSTER`: one line for each job folder of a cluster, or of --folder. */
int hf_gc_plan_jobs(struct hf_cli *cli);
/* `gc undo ID`, `gc status` and `gc purge`: the past runs of one store
 * (gc_run.c). */
int hf_gc_undo(struct hf_cli *cli);
int hf_gc_status(struct hf_cli *cli);
/* `gc status` without a folder: what the daemon collects by itself
 * (gc_daemon.c). */
int hf_gc_daemon_status(struct hf_cli *cli);
int hf_gc_purge(struct hf_cli *cli);

#endif
