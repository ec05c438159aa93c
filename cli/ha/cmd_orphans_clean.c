/* `holdfast orphans clean`: archives and deletes the HA metadata of one orphaned cluster
 * (maintenance/orphans/orphans.h), or of several as a batch (maintenance/orphans/batch.h). */
#include "backends/kubernetes/kubernetes_names.h"
#include "base/text.h"
#include "cli/common/confirm.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/yarn_check.h"
#include "cli/ha/abandoned_clean.h"
#include "cli/ha/ha_migration.h"
#include "cli/ha/orphans_batch_output.h"
#include "cli/ha/orphans_command.h"
#include "cli/ha/orphans_output.h"

#include <string.h>
#include <unistd.h>

/* Warns about the HA service that was not named, and asks. */
static bool confirm_deletion(struct hf_orphans_command *c, struct hf_cli_change change,
                             int *out_code)
{
    const struct hf_orphans_settings *s = &c->orphans->settings;

    if (change.files > 0 && !s->kubernetes)
        change.warnings[0] =
            "not checked: clusters on Kubernetes HA. If HA metadata was copied there, "
            "it may reference these files; add --kubernetes, or use --keep-files";
    else if (change.files > 0 && s->zookeeper == NULL)
        change.warnings[0] =
            "not checked: clusters on ZooKeeper HA. If HA metadata was copied there, "
            "it may reference these files; use --keep-files in that case";
    if (!hf_cli_confirm(c->cli, &change, out_code))
        return false;
    hf_cli_print_on_interrupt(
        "\nholdfast: interrupted. Repeat the command to finish the clean-up. "
        "To reverse it, `holdfast undo` lists its ID.\n");
    return true;
}

/* -------------------------------------------------------------------------------- one cluster */

/* Shows the plan and asks. With --dry-run and -o json, the plan is the result. */
static bool clean_confirm(struct hf_orphans_command *c, const char *name, const char *store,
                          const struct hf_orphans_done *plan, int *out_code)
{
    char scope[HF_HA_SCOPE_SIZE];
    bool keeps_files = c->orphans->settings.keeps_files;
    const struct hf_cli_change change = {
        .action = plan->resumed ? "Finish the interrupted clean-up" : "Archive and delete",
        .count = plan->objects,
        .unit = "object",
        .files = keeps_files ? 0 : plan->files,
        .bytes = keeps_files ? 0 : plan->bytes,
        .scope = scope};

    snprintf(scope, sizeof scope, "cluster %.400s on %.400s", name, store);
    if (c->cli->output != HF_CLI_JSON && !plan->resumed)
        hf_cli_plan(c->cli->out, plan, keeps_files);
    if (confirm_deletion(c, change, out_code))
        return true;
    if (c->cli->opt.dry_run && c->cli->output == HF_CLI_JSON)
        *out_code = hf_cli_orphans_done(c->cli, c->orphans, plan, "planned");
    return false;
}

static enum hf_status plan_resumption_on(struct hf_orphans_command *c, bool on_zookeeper,
                                         const char *name, struct hf_orphans_batch *out,
                                         struct hf_error *err)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1] = "";
    const struct hf_ev_cluster cluster = {
        .namespace_ = namespace_,
        .id = on_zookeeper ? name : hf_orphans_command_split(c, name, namespace_)};
    char key[HF_ORPHANS_NAME_SIZE];
    json_auto_t *only = json_object();

    hf_orphans_name(&cluster, key);
    hf_orphans_batch_release(out);
    *out = (struct hf_orphans_batch){
        .on_zookeeper = on_zookeeper, .older_than_ms = c->older_than_ms, .only_resumes = true};
    if (json_object_set_new_nocheck(only, key, json_true()) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    c->orphans->settings.only = only;
    enum hf_status status = hf_orphans_batch_plan(c->orphans, out, err);
    c->orphans->settings.only = NULL;
    return status;
}

/* Plans to finish an interrupted clean-up of the cluster, in the HA services that the name can mean. */
static enum hf_status plan_resumption(struct hf_orphans_command *c, const char *name,
                                      struct hf_orphans_batch *out, struct hf_error *err)
{
    enum hf_status status = hf_orphans_command_may_be_on_kubernetes(c)
                                ? plan_resumption_on(c, false, name, out, err)
                                : HF_OK;

    if (status != HF_OK || out->count > 0 || json_array_size(out->unfinished) > 0 ||
        c->orphans->settings.zookeeper == NULL)
        return status;
    return plan_resumption_on(c, true, name, out, err);
}

static int clean_resumed(struct hf_orphans_command *c, struct hf_orphans_batch *batch)
{
    const struct hf_batch_item *item = &batch->items[0];
    struct hf_orphans_done done = {
        .objects = item->objects, .files = item->files, .bytes = item->bytes, .resumed = true};
    struct hf_error err = {0};
    int code;

    if (hf_gc_store_path(&c->orphans->store, "archives", item->archive, "", done.archive, &err) !=
        HF_OK)
        return hf_cli_fail(&err);
    json_auto_t *manifest = hf_archive_manifest(done.archive);
    if (!clean_confirm(c, item->name, hf_json_text(manifest, "store"), &done, &code))
        return code;
    if (hf_orphans_batch_clean(c->orphans, batch, &err) != HF_OK)
        return hf_cli_fail(&err);
    hf_cli_batch_warn_stopped(c->cli, batch);
    if (item->outcome != HF_BATCH_DONE)
        return hf_cli_fail(&item->why);
    done.objects = item->objects;
    done.files = item->files;
    done.bytes = item->bytes;
    done.left = item->left;
    snprintf(done.left_why, sizeof done.left_why, "%s", item->note);
    return hf_cli_orphans_done(c->cli, c->orphans, &done, "removed");
}

/* -A widens only the search for the owner of a cluster on ZooKeeper. With NAMESPACE/CLUSTER it
 * cannot mislead about which cluster is deleted. */
static enum hf_status check_all_namespaces(const struct hf_orphans_command *c, const char *name,
                                           struct hf_error *err)
{
    const bool selects_zookeeper =
        c->cli->opt.zookeeper != NULL &&
        (c->cli->opt.standalone || !c->orphans->settings.may_run_elsewhere);

    if (!c->cli->opt.all_namespaces || selects_zookeeper)
        return HF_OK;
    if (strchr(name, '/') == NULL)
        return hf_cli_unused(c->cli, err,
                             "--all-namespaces to find a cluster; use NAMESPACE/CLUSTER");
    hf_cli_warn("'orphans clean' does not use --all-namespaces for the cluster %s", name);
    return HF_OK;
}

/* Call after the first scan. `is_unfinished`: an interrupted clean-up cannot be finished. */
static int clean_anew(struct hf_orphans_command *c, const char *name, bool is_unfinished)
{
    struct hf_error err = {0};
    char full_name[HF_ORPHANS_NAME_SIZE];
    size_t index;
    int code;

    if (hf_orphans_command_wait(c, &err) != HF_OK)
        return hf_cli_fail(&err);
    enum hf_status status = hf_orphans_command_find(c, name, &index, &err);
    if (status == HF_NOT_FOUND && is_unfinished)
        return hf_cli_refuse(HF_CONFLICT,
                             "the interrupted clean-up cannot be finished. Nothing was changed");
    if (status != HF_OK)
        return hf_cli_fail(&err);
    if (!hf_orphans_is_older(c->orphans, index, c->older_than_ms))
        return hf_cli_refuse(HF_CONFLICT,
                             "the cluster ran or changed more recently than --older-than allows. "
                             "Nothing was changed");
    if (c->cli->output != HF_CLI_JSON)
        hf_cli_explain(c->cli->out, c->orphans, index);
    if (c->orphans->is_yarn_unchecked && !c->orphans->verdicts[index].orphan)
        return hf_orphans_command_end(c, 0);
    if (!c->orphans->verdicts[index].orphan)
        return hf_cli_refuse(HF_CONFLICT, "the cluster is not orphaned (%s). Nothing was changed",
                             hf_verdict_name(c->orphans->verdicts[index].kind));
    if (hf_orphans_check_namespace(c->orphans, index, &err) != HF_OK)
        return hf_cli_refuse(HF_CONFLICT, "the cluster is kept: %s", err.text);
    const struct hf_evidence *evidence = c->orphans->evidences[index];
    struct hf_orphans_done done = hf_cli_plan_count(evidence);
    done.bytes = hf_cli_plan_bytes(evidence);
    hf_orphans_name(&evidence->cluster, full_name);
    if (c->orphans->found.skipped[0] != '\0')
        hf_cli_warn("not checked: %s", c->orphans->found.skipped);
    if (!clean_confirm(c, full_name, evidence->cluster.store, &done, &code))
        return code;
    if (hf_orphans_clean(c->orphans, index, &done, &err) == HF_OK)
        return hf_cli_orphans_done(c->cli, c->orphans, &done, "removed");
    if (done.is_partial)
        hf_cli_warn_half_deleted(c->cli, full_name, strrchr(done.archive, '/') + 1, NULL);
    return hf_cli_fail(&err);
}

/* Finishing an interrupted clean-up needs no --wait, because it has had its two scans. */
static int clean_one(struct hf_orphans_command *c)
{
    struct hf_orphans_batch batch = {0};
    struct hf_error err = {0};
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    const char *name = hf_orphans_command_name(c);

    if (check_all_namespaces(c, name, &err) != HF_OK)
        return hf_cli_fail(&err);
    hf_orphans_command_narrow(c, name, namespace_);
    enum hf_status status = hf_orphans_scan(c->orphans, &err);
    if (status == HF_OK)
        status = plan_resumption(c, name, &batch, &err);
    hf_cli_batch_warn_unfinished(c->cli, &batch);
    int code = status != HF_OK   ? hf_cli_fail(&err)
               : batch.count > 0 ? clean_resumed(c, &batch)
                                 : clean_anew(c, name, json_array_size(batch.unfinished) > 0);
    hf_orphans_batch_release(&batch);
    return code;
}

/* --------------------------------------------------------------------------- several clusters */

/* The clusters that the arguments name, and their namespaces as "a,b". */
struct selection {
    json_t *names;
    struct hf_buf namespaces;
};

static enum hf_status select_name(struct hf_orphans_command *c, const char *argument,
                                  struct selection *out, json_t *namespaces, struct hf_error *err)
{
    const char *name = argument + strspn(argument, "/");
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1] = "";
    char key[HF_ORPHANS_NAME_SIZE];
    struct hf_ev_cluster cluster = {.namespace_ = namespace_, .id = name};

    if (c->cli->opt.zookeeper == NULL) {
        cluster.id = hf_orphans_command_split(c, name, namespace_);
        if (!hf_kube_is_namespace(namespace_))
            return hf_error_set(
                err, HF_INVALID,
                "'%.200s' is not a valid cluster name; use CLUSTER or NAMESPACE/CLUSTER", argument);
        if (hf_cli_namespace_check(c->cli, name, err) != HF_OK ||
            check_all_namespaces(c, name, err) != HF_OK)
            return err->status;
        if (json_object_get(namespaces, namespace_) == NULL)
            hf_buf_append_format(&out->namespaces, "%s%s", out->namespaces.size > 0 ? "," : "",
                                 namespace_);
        json_object_set_new(namespaces, namespace_, json_true());
    }
    hf_orphans_name(&cluster, key);
    return json_object_set_new_nocheck(out->names, key, json_true()) == 0
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

static enum hf_status select_names(struct hf_orphans_command *c, struct selection *out,
                                   struct hf_error *err)
{
    json_auto_t *namespaces = json_object();

    for (size_t i = 0; i < c->cli->all_arg_count; i++) {
        if (select_name(c, c->cli->all_args[i], out, namespaces, err) != HF_OK)
            return err->status;
    }
    c->orphans->settings.only = out->names;
    if (c->cli->opt.zookeeper != NULL)
        return HF_OK;
    if (!hf_buf_append_u8(&out->namespaces, 0))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    c->orphans->settings.namespace_ = (const char *)out->namespaces.data;
    return HF_OK;
}

static void tell_left_out(const struct hf_orphans_command *c, const struct hf_orphans_batch *batch)
{
    if (batch->unconfirmed_count > 0)
        hf_cli_warn(
            "%zu cluster(s) without an owner are kept until a second scan confirms that; "
            "use --wait, or repeat the command after --min-age",
            batch->unconfirmed_count);
    if (batch->young_count > 0)
        hf_cli_warn("%zu orphaned cluster(s) are kept because of --older-than", batch->young_count);
    if (c->orphans->found.skipped[0] != '\0')
        hf_cli_warn("not checked: %s", c->orphans->found.skipped);
}

static void batch_scope(const struct hf_orphans *o, bool on_zookeeper, char out[HF_HA_SCOPE_SIZE])
{
    const struct hf_orphans_settings *s = &o->settings;

    if (on_zookeeper)
        snprintf(out, HF_HA_SCOPE_SIZE, "zookeeper:%s%s", s->zookeeper->hosts, s->zookeeper_root);
    else
        snprintf(out, HF_HA_SCOPE_SIZE, "%s%s on %s",
                 s->namespace_ != NULL ? "namespace " : "all namespaces",
                 hf_text_or(s->namespace_, ""), hf_kube_client_server(hf_orphans_kubernetes(o)));
}

static int clean_planned(struct hf_orphans_command *c, struct hf_orphans_batch *batch)
{
    char scope[HF_HA_SCOPE_SIZE];
    struct hf_cli_change change = {
        .action = "Archive and delete", .unit = "cluster", .scope = scope};
    struct hf_error err = {0};
    int code;

    batch_scope(c->orphans, batch->on_zookeeper, scope);
    tell_left_out(c, batch);
    hf_cli_batch_warn_unfinished(c->cli, batch);
    hf_cli_batch_plan(c->cli, c->orphans, batch, &change);
    if (change.count == 0 && batch->count == 0 && c->cli->output != HF_CLI_JSON)
        hf_cli_print(c->cli->out, "no orphaned cluster to delete among %zu cluster(s) in %s\n",
                     c->orphans->count, scope);
    if (change.count > 0 && !confirm_deletion(c, change, &code) && !c->cli->opt.dry_run)
        return code;
    if (change.count > 0 && !c->cli->opt.dry_run) {
        hf_cli_batch_watch(c->cli, batch);
        enum hf_status status = hf_orphans_batch_clean(c->orphans, batch, &err);
        hf_cli_batch_unwatch(batch);
        if (status != HF_OK)
            return hf_cli_fail(&err);
        hf_cli_batch_warn_stopped(c->cli, batch);
    }
    return hf_cli_batch_cleaned(c->cli, c->orphans, batch);
}

/* With the options of ZooKeeper, Kubernetes is searched only for owners. */
static int clean_several(struct hf_orphans_command *c)
{
    json_auto_t *names = json_object();
    struct selection selection = {names, HF_BUF(SIZE_MAX / 2)};
    struct hf_orphans_batch batch = {.on_zookeeper = c->cli->opt.zookeeper != NULL,
                                     .older_than_ms = c->older_than_ms,
                                     .continues = true};
    struct hf_error err = {0};
    enum hf_status status = HF_OK;

    c->orphans->settings.skips_running_files = true;
    if (batch.on_zookeeper && c->cli->opt.namespace_ != NULL)
        status = hf_cli_unused(c->cli, &err, "--namespace for clusters on ZooKeeper");
    else if (!c->cli->opt.all)
        status = select_names(c, &selection, &err);
    else if (c->cli->opt.all_namespaces && c->cli->opt.namespace_ != NULL)
        status = hf_cli_unused(c->cli, &err, "--namespace together with --all-namespaces");
    if (status == HF_OK)
        status = hf_orphans_command_scan(c, &err);
    if (status == HF_OK)
        status = hf_orphans_batch_plan(c->orphans, &batch, &err);
    int code =
        status == HF_OK ? hf_orphans_command_end(c, clean_planned(c, &batch)) : hf_cli_fail(&err);
    hf_orphans_batch_release(&batch);
    hf_buf_release(&selection.namespaces);
    return code;
}

/* -------------------------------------------------------------------------------- the row */

static int clean_run(struct hf_cli *cli)
{
    if (cli->arg_count == 0 && !cli->opt.all)
        return hf_cli_refuse(HF_INVALID, "too few arguments; name the clusters, or use --all");
    if (cli->opt.holdfast)
        return hf_orphans_command_run(cli, hf_abandoned_clean);
    return hf_orphans_command_run(cli, cli->arg_count == 1 ? clean_one : clean_several);
}

const struct hf_cli_command hf_command_orphans_clean = {
    .name = "orphans clean",
    .args = "[CLUSTER...]",
    .summary = "Archive and delete the HA metadata of orphaned clusters",
    .description =
        "Checkpoints and savepoints are not deleted. `holdfast undo ID` restores the "
        "HA metadata from the archive. Several clusters have one plan, one confirmation and one "
        "ID, and a cluster that is not orphaned is skipped. A dry run does not count as the first "
        "scan. With --holdfast, the orphaned clusters on the plugin move to the daemon's trash "
        "instead, each with an ID of its own.",
    .run = clean_run,
    .options = HF_CLI_DAEMON HF_ORPHANS_SCAN_OPTIONS "all older-than keep-files holdfast unrelated",
    .outputs = "json",
    .changes = true,
    .needs_named_access = true,
    .confirms = true,
    .has_ha_source = true,
    .context_sources = HF_SOURCES_OF_ORPHANS,
    .rules = {HF_ORPHANS_SCAN_RULES,
              {"from", .help = "where the HA metadata is: kubernetes[:CONTEXT] (default), "
                               "zookeeper[:HOSTS[/ROOT]] or holdfast"},
              {"holdfast", .excludes = "zookeeper keep-files storage-dir ha-folder no-rest",
               .help = "delete the daemon's clusters on the plugin; add --kubernetes to search for "
                       "their owners"},
              {"standalone", .needs = "zookeeper holdfast"},
              {"unrelated", .help = "confirm that the YARN application with this ID does not use "
                                    "the cluster ID, or with " HF_OTHER_NAMESPACES
                                    " that no owner is in an unreadable namespace (repeatable)"},
              {"all", .excludes = "CLUSTER",
               .help =
                   "delete every orphaned cluster in the namespace, or below the ZooKeeper root"},
              {"all-namespaces", .help = "with --all, include all namespaces; with ZooKeeper and "
                                         "--kubernetes, search all namespaces for owners"},
              {"older-than",
               .help = "keep a cluster that has changed, or was seen running, within this time"}},
    .examples = {{"orphans clean flink/orders --wait", "Scan twice, ask, archive and delete"},
                 {"orphans clean --all -A --older-than 30d",
                  "Delete all orphans that have not changed for 30 days"},
                 {"orphans clean --all --holdfast",
                  "Retire all ended YARN applications on the plugin"}},
    .exits = {{4, "a cluster has no HA metadata"},
              {5,
               "a cluster is not orphaned, or has changed since the scan; with --holdfast, any "
               "cluster was kept"},
              {8,
               "YARN's ResourceManager, or with --all a service of the context, was not checked, "
               "or the note of an import cannot be written"}},
};
