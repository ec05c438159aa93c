/* The retained checkpoints are always read before the directories are listed, so a checkpoint that
 * completes meanwhile references only files that are young or already referenced. With --ha-folder,
 * HA metadata takes the place of checkpoints (gc_leftovers.c). */
#include "cli/checkpoints/gc_plan.h"

#include "base/text.h"
#include "cli/checkpoints/gc_leftovers.h"
#include "cli/checkpoints/gc_tree.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "maintenance/executor/work_dir.h"
#include "maintenance/sweep/claims.h"
#include "maintenance/usage/report.h"
#include "gc/formats/ha_files.h"

#include <inttypes.h>
#include <string.h>

/* In the order of enum hf_gc_verdict. */
static const char *const verdict_names[] = {"keep", "delete", "uncertain"};

/* Called for each file of the job's folders. Prints it at once: a folder may have
 * millions, which are never held in memory. A table leaves out files that stay, unless
 * -o wide; -o name has only those that go. */
static enum hf_status on_judged(void *arg, size_t root, const struct hf_gc_entry *entry,
                                enum hf_gc_reason reason)
{
    struct hf_gc_cli_plan *p = arg;
    FILE *out = p->cli->out;
    enum hf_gc_verdict verdict = hf_gc_reason_verdict(reason);
    const char *name = entry->path[0] != '\0' ? entry->path : ".";
    char shown[HF_GC_FILES_PATH_MAX];
    char bytes[32];
    char age[32];

    if (!p->show)
        return HF_OK;
    if (p->cli->output == HF_CLI_JSON) {
        if (!hf_text_is_utf8(name)) /* which JSON cannot hold */
            name = hf_text_show(name, shown, sizeof shown);
        json_auto_t *line = json_pack(
            "{s:s, s:s, s:s, s:I, s:I, s:s}", "folder", p->plan.target->sweep.roots[root], "path",
            name, "verdict", verdict_names[verdict], "size", (json_int_t)entry->size, "modified_ms",
            (json_int_t)entry->modified_ms, "reason", hf_gc_reason_name(reason));
        if (line != NULL) {
            hf_cli_print(out, p->first ? "\n  " : ",\n  ");
            hf_cli_dump_json(out, line, JSON_COMPACT);
            p->first = false;
        }
    } else if (p->cli->output == HF_CLI_NAME) {
        if (verdict == HF_GC_DELETE)
            hf_cli_print(out, "%s/%s\n", p->plan.target->sweep.roots[root], name);
    } else if (verdict != HF_GC_KEEP || p->cli->output == HF_CLI_WIDE) {
        hf_cli_print(out, "%-9s %10s %6s  %s%s  (%s)\n", verdict_names[verdict],
                     hf_cli_bytes((json_int_t)entry->size, bytes),
                     hf_cli_age((json_int_t)entry->modified_ms, age), name,
                     entry->kind == HF_GC_DIRECTORY ? "/" : "", hf_gc_reason_text(reason));
    }
    return HF_OK;
}

/* Called when all checkpoints have been read, before the first file: the
 * earliest moment at which output is certain to follow. After HF_CONFLICT the
 * marking begins anew, so nothing may be printed before. */
static void on_marked(void *arg)
{
    struct hf_gc_cli_plan *p = arg;

    p->first = true;
    if (p->show && p->cli->output == HF_CLI_JSON)
        fputs("{\"files\": [", p->cli->out);
}

void hf_gc_add_sums(json_t *object, const struct hf_gc_planning *plan)
{
    for (int v = HF_GC_KEEP; v <= HF_GC_UNCERTAIN; v++)
        json_object_set_new(
            object, verdict_names[v],
            json_pack("{s:I, s:I}", "files",
                      (json_int_t)hf_gc_planning_sum(plan->count, (enum hf_gc_verdict)v), "bytes",
                      (json_int_t)hf_gc_planning_sum(plan->bytes, (enum hf_gc_verdict)v)));
}

const char *hf_gc_plan_obstacle(const struct hf_gc_planning *plan, char *out, size_t size)
{
    const struct hf_need unknown = hf_gc_needs_unknown(plan->target->needs);
    char why[2 * HF_ERROR_TEXT_MAX];

    if (plan->target->sweep.unreadable.text[0] != '\0' || unknown.kind == HF_NOT_NEEDED)
        snprintf(out, size, "%s", plan->target->sweep.unreadable.text);
    else if (!plan->discarded && unknown.root != NULL && unknown.root->cluster[0] != '\0' &&
             !unknown.root->is_unrelated && !unknown.root->is_related)
        snprintf(out, size,
                 "shared state is kept; pass --unrelated %s if none of its jobs was restored from "
                 "this job: %s",
                 unknown.root->cluster, hf_need_text(&unknown, why, sizeof why));
    else
        snprintf(out, size, "shared state is kept: %s", hf_need_text(&unknown, why, sizeof why));
    return out;
}

/* The listing has shown each referenced file that exists, so the count costs no request. */
static uint64_t count_unlisted(const struct hf_gc_planning *plan)
{
    if (plan->leftovers != NULL || plan->discarded || plan->marks.unreadable > 0 ||
        plan->marks.names < plan->count[HF_GC_NAMED])
        return 0;
    return plan->marks.names - plan->count[HF_GC_NAMED];
}

json_t *hf_gc_add_extent(json_t *object, const struct hf_stored_extent *extent)
{
    if (extent->root[0] != '\0')
        json_object_set_new(object, "searched", hf_survey_text_json(extent->root));
    if (extent->left_out[0] != '\0')
        json_object_set_new(object, "not_searched", hf_survey_text_json(extent->left_out));
    return object;
}

void hf_gc_warn_of_extent(const struct hf_stored_extent *extent)
{
    if (extent->left_out[0] != '\0')
        hf_cli_warn("not checked: the search for other jobs' checkpoints left out %s",
                    extent->left_out);
}

void hf_gc_print_extent(FILE *out, const struct hf_stored_extent *extent)
{
    if (extent->root[0] == '\0')
        return;
    hf_cli_print(out, "searched for other jobs' checkpoints: %s", extent->root);
    if (extent->further > 0)
        hf_cli_print(out, " and %" PRIu64 " other known director%s", extent->further,
                     extent->further == 1 ? "y" : "ies");
    hf_cli_print(out, "%s%s\n", extent->left_out[0] != '\0' ? ", except " : "", extent->left_out);
}

/* Closes the JSON that on_marked began: it is written piece by piece, as the
 * list of files may not fit into memory. */
static void show_summary_json(struct hf_gc_cli_plan *p)
{
    const struct hf_gc_marks *marks = &p->plan.marks;
    json_t *summary = json_object();
    json_t *reasons = json_object();
    FILE *out = p->cli->out;
    char obstacle[2 * HF_ERROR_TEXT_MAX];

    hf_gc_add_sums(summary, &p->plan);
    for (int r = 0; r < HF_GC_REASON_COUNT; r++) {
        if (p->plan.count[r] > 0)
            json_object_set_new(reasons, hf_gc_reason_name((enum hf_gc_reason)r),
                                json_integer((json_int_t)p->plan.count[r]));
    }
    json_object_set_new(summary, "reasons", reasons);
    if (p->plan.leftovers == NULL)
        json_object_set_new(
            summary, "checkpoints",
            json_pack("{s:I, s:I, s:I, s:I}", "kept", (json_int_t)marks->kept, "discarded",
                      (json_int_t)marks->discarded, "elsewhere", (json_int_t)marks->elsewhere,
                      "unreadable", (json_int_t)marks->unreadable));
    if (hf_gc_plan_obstacle(&p->plan, obstacle, sizeof obstacle)[0] != '\0')
        json_object_set_new(summary, "unreadable", json_string(obstacle));
    if (count_unlisted(&p->plan) > 0)
        json_object_set_new(summary, "referenced_not_found",
                            json_integer((json_int_t)count_unlisted(&p->plan)));
    hf_gc_add_extent(summary, hf_gc_evidence_extent(&p->evidence));
    if (hf_gc_cli_plan_warning(p) != NULL)
        json_object_set_new(summary, "warning", json_string(p->warning));
    fputs("],\n\"summary\": ", out);
    hf_cli_dump_json(out, summary, JSON_INDENT(2));
    fputs("\n}\n", out);
    json_decref(summary);
}

const char *hf_gc_cli_plan_warning(struct hf_gc_cli_plan *p)
{
    const struct hf_gc_planning *plan = &p->plan;
    const struct hf_roots *roots = &p->evidence.roots;
    const char *unchecked = roots->not_checked;
    const char *unread = hf_gc_needs_not_checked(plan->target->needs);
    int used = 0;

    if (hf_gc_planning_sum(plan->count, HF_GC_DELETE) == plan->count[HF_GC_EMPTY] ||
        plan->leftovers != NULL)
        return NULL;
    if (roots->source_count == 0)
        unchecked = "no HA metadata was read";
    else if (unchecked[0] == '\0' && !hf_cli_stock_ha_is_source(p->cli))
        unchecked = "jobs on Kubernetes HA or ZooKeeper HA";
    if (unread[0] != '\0')
        used = snprintf(p->warning, sizeof p->warning, "not checked: %.400s%s", unread,
                        unchecked[0] != '\0' ? "; " : "");
    if (unchecked[0] == '\0')
        return used > 0 ? p->warning : NULL;
    snprintf(p->warning + used, sizeof p->warning - (size_t)used,
             "not checked: %s. A job that was restored from this job in CLAIM mode and writes "
             "outside the "
             "searched directories may still use these files; name its HA service with "
             "%s--kubernetes or --zookeeper%s",
             unchecked, hf_cli_daemon_is_source(p->cli) ? "" : "--endpoint, ",
             plan->discarded ? "" : ", or its directory with --also");
    return p->warning;
}

/* Sums for each reason. A bucket moves nothing, so its requests are counted:
 * they cost money. The last two notes say why less was found, or more could be
 * wrong, than the list shows. */
static void show_summary(struct hf_gc_cli_plan *p)
{
    const struct hf_gc_marks *marks = &p->plan.marks;
    FILE *out = p->cli->out;
    char bytes[32];
    char obstacle[2 * HF_ERROR_TEXT_MAX];

    if (p->cli->output == HF_CLI_NAME)
        return;
    if (p->plan.leftovers == NULL)
        hf_cli_print(out,
                     "checkpoints read: %" PRIu64 " kept, %" PRIu64 " discarded, %" PRIu64
                     " elsewhere; they reference %" PRIu64 " file(s) here\n",
                     marks->kept, marks->discarded, marks->elsewhere, marks->names);
    hf_gc_print_extent(out, hf_gc_evidence_extent(&p->evidence));
    if (count_unlisted(&p->plan) > 0)
        hf_cli_print(
            out,
            "%" PRIu64
            " referenced file(s) were not found. Unless they are in a changelog directory or were "
            "just subsumed, a checkpoint is not restorable; run `holdfast checkpoints verify`\n",
            count_unlisted(&p->plan));
    for (int r = 0; r < HF_GC_REASON_COUNT; r++) {
        if (p->plan.count[r] > 0)
            hf_cli_print(out, "%-9s %10s in %8" PRIu64 "  %s\n",
                         verdict_names[hf_gc_reason_verdict((enum hf_gc_reason)r)],
                         hf_cli_bytes((json_int_t)p->plan.bytes[r], bytes), p->plan.count[r],
                         hf_gc_reason_text((enum hf_gc_reason)r));
    }
    uint64_t going = p->plan.count[HF_GC_EMPTY];
    going = hf_gc_planning_sum(p->plan.count, HF_GC_DELETE) - going;
    if (going > 0 && p->plan.target->sweep.files->ops->flat)
        hf_cli_print(out,
                     "requests: %" PRIu64 " to delete; moving to the trash also takes %" PRIu64
                     " copies within the bucket, and the trash is billed until it is purged\n",
                     (going + HF_GC_BATCH_MAX - 1) / HF_GC_BATCH_MAX, going);
    /* A command that deletes prints the warning with its confirmation. */
    if (!p->cli->command->changes && hf_gc_cli_plan_warning(p) != NULL)
        hf_cli_print(out, "%s\n", hf_gc_cli_plan_warning(p));
    if (hf_gc_plan_obstacle(&p->plan, obstacle, sizeof obstacle)[0] != '\0')
        hf_cli_print(out, "%s%s\n", marks->unreadable > 0 ? "NOTHING IS DELETED: " : "", obstacle);
}

/* Gives the planning a fresh target, when the daemon's list of checkpoints was
 * overtaken by the job while files were read. The store with its lock and audit
 * file moves to the new target; the old one must not close them. */
static struct hf_gc_target *ask_again(void *arg, struct hf_error *err)
{
    struct hf_gc_cli_plan *p = arg;

    p->evidence.is_loaded = false;
    struct hf_gc_target *target = hf_gc_find(p->cli, p->scope, &p->evidence, err);
    if (target == NULL)
        return NULL;
    target->store = p->plan.target->store;
    target->store.files = target->sweep.files;
    p->plan.target->store.lock = -1;
    p->plan.target->store.target_lock = NULL;
    p->plan.target->store.audit = NULL;
    hf_gc_target_free(p->plan.target);
    return target;
}

void hf_gc_cli_plan_init(struct hf_gc_cli_plan *p, struct hf_cli *cli, struct hf_gc_target *target)
{
    *p = (struct hf_gc_cli_plan){.cli = cli};
    p->plan = (struct hf_gc_planning){
        .target = target,
        .marked = on_marked,
        .judged = on_judged,
        .arg = p,
    };
}

void hf_gc_warn_of_fallbacks(const struct hf_gc_cli_plan *p)
{
    const struct hf_leftover_fallbacks *fallbacks = &p->plan.fallbacks;
    const uint64_t *count = p->plan.count;

    if (count[HF_GC_HA_NO_FALLBACK] > 0)
        hf_cli_warn("%" PRIu64
                    " HA file(s) are kept because another daemon may have recorded their jobs in "
                    "%s. Make it "
                    "readable here. If no other HA service uses %s, you can instead run `holdfast "
                    "gc run --ha-folder %s --holdfast --sole`",
                    count[HF_GC_HA_NO_FALLBACK], fallbacks->keeping, p->cli->opt.ha_folder,
                    p->cli->opt.ha_folder);
    if (fallbacks->not_checked[0] != '\0' && count[HF_GC_HA_LEFT] + count[HF_GC_HA_ENDED] > 0)
        hf_cli_warn("not checked: " HF_FALLBACK_UNREAD, fallbacks->not_checked);
}

static void warn_of_leftovers(const struct hf_gc_cli_plan *p)
{
    const uint64_t *count = p->plan.count;
    const char *ended_store = p->cli->opt.ended_store;
    const bool has_declaration = p->cli->opt.sole || p->cli->opt.ended_cluster != NULL;
    const struct hf_other_store *store;
    char encoded[HF_GC_FILES_PATH_MAX];

    for (size_t i = 0; (store = hf_storage_dir_other_store(p->plan.leftovers, i)) != NULL; i++)
        hf_cli_warn("HA files are kept: cluster %s " HF_OTHER_STORE_ADVICE
                    ", which applies to all clusters there",
                    store->cluster, store->id,
                    store->fallback[0] != '\0' ? store->fallback : p->cli->opt.ha_folder,
                    store->id);
    hf_gc_warn_of_fallbacks(p);
    if (count[HF_GC_HA_OTHER_JOB] > 0 && hf_storage_dir_has_other_job(p->plan.leftovers))
        hf_cli_warn("%" PRIu64
                    " file(s) are kept because their directory has the job graph of a job that no "
                    "named HA service lists. Name that job's service. If its HA metadata was "
                    "deleted, and no other HA service uses the directory, pass --sole",
                    count[HF_GC_HA_OTHER_JOB]);
    if (ended_store != NULL &&
        hf_ha_encoded_storage(p->plan.target->uri, encoded, sizeof encoded) &&
        strchr(p->plan.target->uri, '%') == NULL)
        hf_cli_warn(
            "Flink keeps JARs and submission records below the percent-encoded path. Repeat the "
            "command with --ha-folder %s",
            encoded);
    else if (ended_store != NULL && count[HF_GC_HA_ENDED_STORE] == 0 &&
             count[HF_GC_HA_LACKING] == 0)
        hf_cli_warn("the directory has no submission record of the store %s", ended_store);
    if (count[HF_GC_HA_LACKING] > 0)
        hf_cli_warn(
            "%" PRIu64
            " file(s) are kept because that store may have had a later run or checkpoint of their "
            "jobs "
            "(HA_LACKING). Start those "
            "jobs from their latest checkpoints, and repeat the command; a deleted job counts "
            "while it is in the daemon's trash. To give them up, add "
            "--ended-cluster ID for a cluster that has ended. If no other HA service uses the "
            "directory, --sole gives up all of them, at the latest 30 days after a restore",
            count[HF_GC_HA_LACKING]);
    if (count[HF_GC_HA_GAP] > 0 && has_declaration)
        hf_cli_warn(
            "%" PRIu64
            " file(s) are kept because they may belong to jobs that the daemon's store lacks, as "
            "after a restore. For a cluster that has ended, add --ended-cluster ID",
            count[HF_GC_HA_GAP]);
    if (count[HF_GC_HA_YOUNG] > 0 && has_declaration)
        hf_cli_warn("%" PRIu64 " file(s) are kept because they are younger than --min-age",
                    count[HF_GC_HA_YOUNG]);
    if (count[HF_GC_HA_LATER] > 0)
        hf_cli_warn("%" PRIu64
                    " file(s) are kept because they are newer than the last activity of "
                    "their cluster, which may have moved to another daemon. If it has not, and no "
                    "other HA service uses the directory, "
                    "run `holdfast gc run --ha-folder DIR` with your HA sources and --sole",
                    count[HF_GC_HA_LATER]);
}

void hf_gc_cli_plan_summary(struct hf_gc_cli_plan *p)
{
    if (p->show && p->cli->output == HF_CLI_JSON)
        show_summary_json(p);
    else if (p->show)
        show_summary(p);
    if (!p->show || p->cli->output == HF_CLI_JSON || p->cli->output == HF_CLI_NAME)
        hf_gc_warn_of_extent(hf_gc_evidence_extent(&p->evidence));
    if (p->plan.leftovers != NULL)
        warn_of_leftovers(p);
    if (p->plan.count[HF_GC_MAYBE_CLAIMED] > 0)
        hf_cli_warn("%" PRIu64 " file(s) are kept: " HF_CLAIM_NOTE,
                    p->plan.count[HF_GC_MAYBE_CLAIMED]);
}

bool hf_gc_cli_plan_find(struct hf_gc_cli_plan *p, struct hf_cli *cli,
                         const struct hf_gc_scope *scope, struct hf_error *err)
{
    hf_gc_cli_plan_init(p, cli, NULL);
    p->scope = scope;
    p->plan.target = scope->ha_folder != NULL
                         ? hf_gc_find_leftovers(cli, &p->plan.leftovers, &p->known_fallbacks, err)
                         : hf_gc_find(cli, scope, &p->evidence, err);
    if (p->known_fallbacks != NULL && !hf_storage_dir_settings_of(p->plan.leftovers)->is_fallback)
        p->plan.fallbacks = (struct hf_leftover_fallbacks){.known = &p->known_fallbacks->is,
                                                           .uri = p->plan.target->uri};
    if (p->plan.target == NULL)
        hf_gc_evidence_release(&p->evidence);
    else if (p->evidence.roots.source_count > 0)
        p->plan.again = ask_again;
    return p->plan.target != NULL;
}

void hf_gc_cli_plan_release(struct hf_gc_cli_plan *p)
{
    hf_known_fallbacks_free(p->known_fallbacks);
    hf_storage_dir_free(p->plan.leftovers);
    hf_gc_target_free(p->plan.target);
    hf_gc_evidence_release(&p->evidence);
}

enum hf_status hf_gc_check_namespace(const struct hf_cli *cli, bool has_cluster,
                                     struct hf_error *err)
{
    const struct hf_cli_options *opt = &cli->opt;
    bool on_kubernetes = opt->kubernetes || opt->kubeconfig != NULL || opt->context != NULL;

    if (opt->namespace_ == NULL || on_kubernetes || (has_cluster && !hf_ha_sources_given(cli)))
        return HF_OK;
    if (hf_ha_sources_given(cli) || opt->holdfast)
        return hf_cli_unused(cli, err, "--namespace with this source of HA metadata");
    return hf_cli_unused(cli, err, "--namespace without a cluster");
}

enum hf_status hf_gc_plan_scope(struct hf_cli *cli, struct hf_gc_scope *out, struct hf_error *err)
{
    enum hf_status status = hf_gc_scope_take_swept(cli, out, err);

    if (status == HF_OK && out->job != NULL && out->job_folder == NULL && out->folder != NULL)
        status = hf_gc_scope_job_in(out, out->folder, err);
    if (status == HF_OK && !hf_gc_is_tree(cli, out) &&
        (cli->opt.keep.given || cli->opt.savepoints_older_than.given || cli->opt.no_ha))
        status = hf_cli_unused(cli, err,
                               "--keep, --savepoints-older-than or --no-ha unless it covers all "
                               "jobs below a directory");
    if (status != HF_OK || (out->cluster == NULL && !hf_gc_scope_has_folder(out)))
        return status; /* hf_gc_find says what is missing */
    return hf_gc_check_namespace(cli, out->cluster != NULL, err);
}
