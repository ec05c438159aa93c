/* cli/checkpoints/gc_plan.h: makes and prints the GC plan that `gc plan`, `gc run` and
 * `checkpoints delete` share. */
#ifndef HF_CLI_CHECKPOINTS_GC_PLAN_H
#define HF_CLI_CHECKPOINTS_GC_PLAN_H

#include "cli/checkpoints/gc.h"
#include "cli/checkpoints/gc_retention.h"
#include "cli/common/command.h"
#include "cli/common/ha_sources.h"

/* The options that select a plan's files, and their rules. */
#define HF_GC_PLAN_OPTIONS                                                                   \
    HF_CLI_DAEMON HF_CLI_HA_SOURCE HF_GC_RETENTION_OPTIONS                                   \
        "holdfast namespace all-namespaces config job-folder folder changelog-folder "       \
        "also storage unrelated unclaimed min-age older-than ended unlisted ha-folder sole " \
        "ended-cluster ended-store "
/* clang-format off */
#define HF_GC_PLAN_RULES \
    HF_CLI_HA_SOURCE_RULES, \
    HF_GC_RETENTION_RULES, \
    {"all-namespaces", .needs = "kubernetes kubeconfig context holdfast"}, \
    {"folder", .excludes = "job-folder ha-folder", .help = "a directory or bucket with the directories of jobs, at any depth; with CLUSTER, its checkpoint directory"}, \
    {"changelog-folder", .excludes = "ha-folder"}, \
    {"also", .excludes = "ha-folder"}, \
    {"storage", .excludes = "ha-folder"}, \
    {"unrelated", .excludes = "ha-folder"}, \
    {"unclaimed", .excludes = "ha-folder"}, \
    {"ended", .excludes = "ha-folder"}, \
    {"unlisted", .excludes = "ha-folder"}, \
    {"sole", .needs = "ha-folder"}, \
    {"ended-cluster", .needs = "ha-folder"}, \
    {"ended-store", .needs = "ha-folder"}, \
    {"min-age", .help = "keep files that are younger than this (default: 1h if the job's state is known, otherwise 24h)"}, \
    {"older-than", .help = "for all jobs below --folder, also delete the checkpoints of ended jobs that have not written for this long; otherwise the same as --min-age"}
/* clang-format on */

struct hf_gc_cli_plan {
    struct hf_cli *cli;
    const struct hf_gc_scope *scope;
    struct hf_gc_planning plan;
    struct hf_gc_evidence evidence;
    struct hf_known_fallbacks *known_fallbacks;
    char warning[3 * HF_ERROR_TEXT_MAX];
    /* The command deletes a complete checkpoint, so an empty plan is a failure. */
    bool deletes_metadata;
    /* Print each file, and the summary. */
    bool show;
    /* The next file is the first of the JSON list. */
    bool first;
};

/* Reports --namespace if it selects neither a cluster nor a part of Kubernetes. */
HF_MUST_USE enum hf_status hf_gc_check_namespace(const struct hf_cli *cli, bool has_cluster,
                                                 struct hf_error *err);
/* hf_gc_scope_take for a command with HF_GC_PLAN_OPTIONS. Reports options that the scope leaves
 * unused. */
HF_MUST_USE enum hf_status hf_gc_plan_scope(struct hf_cli *cli, struct hf_gc_scope *out,
                                            struct hf_error *err);

/* Takes ownership of the target, which may be NULL. */
void hf_gc_cli_plan_init(struct hf_gc_cli_plan *p, struct hf_cli *cli, struct hf_gc_target *target);
/* The same with the job or --ha-folder of the scope, which must outlive the plan. False: err has
 * the cause, and there is nothing to release. */
bool hf_gc_cli_plan_find(struct hf_gc_cli_plan *p, struct hf_cli *cli,
                         const struct hf_gc_scope *scope, struct hf_error *err);
void hf_gc_cli_plan_release(struct hf_gc_cli_plan *p);

/* Prints what follows the list of files, if p->show is set. */
void hf_gc_cli_plan_summary(struct hf_gc_cli_plan *p);
/* The warning about the jobs that were not checked. NULL: it does not apply. */
const char *hf_gc_cli_plan_warning(struct hf_gc_cli_plan *p);
/* Why the plan keeps files that may be garbage: a checkpoint could not be read. "" if all were. */
const char *hf_gc_plan_obstacle(const struct hf_gc_planning *plan, char *out, size_t size);

/* Prints how wide the search of the storage was, if there was one. */
void hf_gc_print_extent(FILE *out, const struct hf_stored_extent *extent);
/* For output without that line: warns if the search has left something out. */
void hf_gc_warn_of_extent(const struct hf_stored_extent *extent);
/* Adds "searched" and "not_searched" if they apply. Returns `object`. */
json_t *hf_gc_add_extent(json_t *object, const struct hf_stored_extent *extent);
/* After a plan with --ha-folder: reports fallback records that were not read. */
void hf_gc_warn_of_fallbacks(const struct hf_gc_cli_plan *p);

/* Adds files and bytes of each verdict: "keep": {"files": 3, "bytes": 4096}, … */
void hf_gc_add_sums(json_t *object, const struct hf_gc_planning *plan);

/* Prints one line for each job directory of a cluster or of scope->folder (gc_jobs.c). Returns the
 * exit code. */
int hf_gc_plan_jobs(struct hf_cli *cli, const struct hf_gc_scope *scope);

#endif
