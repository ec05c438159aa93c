/* cli/checkpoints/gc_runs.h: the past GC runs that `gc status`, `gc undo` and `gc purge` work on.
 *
 * Their records are in `.holdfast` next to the jobs' directories (maintenance/executor/work_dir.h). Older
 * versions kept the records for a bucket only in --state-dir. */
#ifndef HF_CLI_CHECKPOINTS_GC_RUNS_H
#define HF_CLI_CHECKPOINTS_GC_RUNS_H

#include "cli/checkpoints/gc.h"
#include "maintenance/executor/history.h"

struct hf_gc_runs {
    /* Its store has the records. The store is not locked. */
    struct hf_gc_target *target;
    /* Only this run, and only the runs of this job; NULL: all. */
    const char *id;
    const char *job;
    /* The selected directory, for messages. */
    char folder[HF_GC_FILES_PATH_MAX];
};

/* Whether the text has the form of a run ID, such as "20261223T171500Z-04d2". */
bool hf_gc_is_run_id(const char *text);

/* The only argument if it names a run: it has that form, or an option gives the directory.
 * Otherwise NULL. */
const char *hf_gc_run_argument(const struct hf_cli *cli);

/* Opens the runs in the scope's directory, or only the run `id`. If the scope has no directory,
 * the run is searched for (gc_folders.h). It may be at any depth below --folder.
 * HF_NOT_FOUND: the run or the directory does not exist, or
 * the run belongs to another job. On HF_OK, free out->target. */
HF_MUST_USE enum hf_status hf_gc_runs_open(struct hf_cli *cli, const struct hf_gc_scope *scope,
                                           const char *id, struct hf_gc_runs *out,
                                           struct hf_error *err);

/* The URIs of the directories at any depth below scope->folder that have their own `.holdfast`. NULL
 * for any other scope. Warns if it cannot list all of them. */
json_t *hf_gc_runs_find_nested(struct hf_cli *cli, const struct hf_gc_scope *scope);
/* Calls `visit` for `runs`, and then for the runs of each of those directories. */
typedef enum hf_status (*hf_gc_runs_visit)(void *arg, const struct hf_gc_runs *runs,
                                           struct hf_error *err);
HF_MUST_USE enum hf_status hf_gc_runs_each(struct hf_cli *cli, const struct hf_gc_runs *runs,
                                           const json_t *nested, hf_gc_runs_visit visit, void *arg,
                                           struct hf_error *err);

/* Appends the runs of all users that can be undone: those that changed the directory of an option, or
 * else those in all known directories. After a failure, the list has the runs that could be read. */
HF_MUST_USE enum hf_status hf_gc_runs_list(struct hf_cli *cli, json_t *list, struct hf_error *err);
/* Opens a run of that list, in any state. On HF_OK, free out->target. */
HF_MUST_USE enum hf_status hf_gc_undo_find(struct hf_cli *cli, const char *id,
                                           struct hf_gc_runs *out, struct hf_error *err);
/* Restores the files of that run from the trash, and returns the exit code. Honours --dry-run, and
 * never asks for confirmation. */
int hf_gc_undo(struct hf_cli *cli, const struct hf_gc_runs *runs);

#endif
