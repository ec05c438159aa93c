/* cli/checkpoints/scope.h: what the arguments and options of a `gc` or `checkpoints` command select. */
#ifndef HF_CLI_CHECKPOINTS_SCOPE_H
#define HF_CLI_CHECKPOINTS_SCOPE_H

#include "cli/common/names.h"
#include "gc/files.h"

/* Members are NULL unless the command line gives them. They may point into the struct. */
struct hf_gc_scope {
    const char *cluster;
    /* A complete job ID. */
    const char *job;
    const char *job_folder;
    /* The checkpoint directory that contains the jobs' directories. */
    const char *folder;
    const char *ha_folder;
    char job_storage[HF_CLI_JOB_SIZE];
    char folder_storage[HF_GC_FILES_PATH_MAX];
};

/* Whether an argument names a directory or file rather than a cluster: a URI, a path that begins
 * with "./" or "../", or an absolute path. "/NAME" is a cluster unless that path exists. */
bool hf_gc_is_location(const char *text);
/* Whether an argument such as "ck/JOB", which could also be a cluster, names an existing directory.
 * A cluster that the daemon knows has precedence. A command that changes something accepts only the
 * directory of a job, and only if the daemon responds. */
bool hf_gc_is_relative_directory(struct hf_cli *cli, const char *text);
/* Copies a URI or an absolute path, and resolves a relative path. HF_NOT_FOUND: the relative path
 * does not exist. */
HF_MUST_USE enum hf_status hf_gc_location(const char *text, char out[HF_GC_FILES_PATH_MAX],
                                          struct hf_error *err);

/* Takes the directory options, and "[CLUSTER|DIR] [JOB]" from the first `arg_count` arguments.
 * DIR counts as --job-folder if its name is a job ID, and otherwise as --folder. DIR JOB is DIR/JOB.
 * HF_NOT_FOUND: JOB is not the ID of a job, or the beginning of one. */
HF_MUST_USE enum hf_status hf_gc_scope_take(struct hf_cli *cli, size_t arg_count,
                                            struct hf_gc_scope *out, struct hf_error *err);
/* The same for a sweep, which also accepts DIR with an HA source: the source provides the roots. */
HF_MUST_USE enum hf_status hf_gc_scope_take_swept(struct hf_cli *cli, struct hf_gc_scope *out,
                                                  struct hf_error *err);
/* Selects the directory of scope->job in `folder`. */
HF_MUST_USE enum hf_status hf_gc_scope_job_in(struct hf_gc_scope *scope, const char *folder,
                                              struct hf_error *err);
bool hf_gc_scope_has_folder(const struct hf_gc_scope *scope);

/* Warns that the daemon's connection options are unused. */
void hf_gc_without_daemon(const struct hf_cli *cli);
/* For a command line that names no cluster: reports -n and the daemon's connection options as
 * unused. Fails as hf_cli_unused does. */
HF_MUST_USE enum hf_status hf_gc_without_cluster(const struct hf_cli *cli, struct hf_error *err);

#endif
