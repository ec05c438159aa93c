#include "cli/ha/orphans_command.h"

#include "cli/common/installation.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/ha/import_notes.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

/* SESSION_MS: the session timeout asked of ZooKeeper. WAIT_STEP_MS: between two
 * lines of progress. */
enum { SESSION_MS = 15 * 1000, WAIT_STEP_MS = 1000 };

/* A scan has room for one ZooKeeper, so the daemon's tree gets its own beside that of the context. */
static enum hf_status tree_open(struct hf_orphans_command *c, struct hf_error *err)
{
    enum hf_status status = hf_ha_sources_new(c->cli, &c->tree, err);

    if (status != HF_OK)
        return status;
    c->tree->settings = c->sources->settings;
    c->tree->settings.may_run_elsewhere = false;
    status = hf_ha_sources_set_zookeeper(c->cli, c->tree, HF_DAEMON_TREE, NULL, err);
    return status == HF_OK ? hf_orphans_open(&c->tree->orphans, &c->tree->settings, err) : status;
}

/* Takes all options, then connects. Kubernetes is looked at unless only
 * --zookeeper is given; with --kubernetes or --kubeconfig beside it both are, since pods on
 * Kubernetes may use ZooKeeper's HA. */
static enum hf_status command_open(struct hf_orphans_command *c, struct hf_error *err)
{
    struct hf_cli *cli = c->cli;
    const char *hosts = cli->opt.zookeeper;
    const bool is_of_context = cli->installation != NULL && cli->installation->selects_zookeeper;

    enum hf_status status = hf_ha_sources_new(cli, &c->sources, err);
    if (status != HF_OK)
        return status;
    struct hf_orphans_settings *s = &c->sources->settings;
    c->orphans = &c->sources->orphans;
    s->min_age_ms = hf_cli_number_or(cli->opt.min_age, s->min_age_ms);
    c->older_than_ms = cli->opt.older_than.value;
    s->kubernetes = (hosts == NULL && !cli->opt.holdfast) || s->kubeconfig != NULL ||
                    cli->opt.kubernetes || (cli->opt.holdfast && cli->opt.context != NULL);
    c->scans_daemon = cli->command->changes ? cli->opt.holdfast : hf_abandoned_is_wanted(cli);
    s->look_only = cli->opt.dry_run;
    /* --ha-folder is the older name of --storage-dir. */
    s->storage = cli->opt.storage_dir;
    if (s->storage == NULL)
        s->storage = cli->opt.ha_folder;
    s->standalone = cli->opt.standalone;
    /* Unlike --kubernetes beside --zookeeper, a context does not state where the JobManagers run. */
    s->may_run_elsewhere = is_of_context;
    s->are_named = cli->arg_count > 0;
    s->owner_namespaces = "";
    s->owner_kinds = cli->command->changes ? HF_OWNERS_FOR_DELETION : HF_OWNERS_FOR_REPORT;
    s->excludes_other_namespaces = hf_cli_excludes_other_namespaces(cli);
    s->unrelated = cli->opt.unrelated.at;
    s->unrelated_count = cli->opt.unrelated.count;
    hf_cli_check_unrelated(cli, &(struct hf_roots){0});
    s->keeps_files = cli->opt.keep_files;
    s->needed = hf_import_files_needed;
    s->more_roots = hf_cli_other_sources_loader(cli);
    s->skips_rest = s->file_count > 0 || cli->opt.no_rest;
    s->call_ms = 0; /* the default: a scan of all clusters has long answers */
    const bool lists_tree = c->scans_daemon && !cli->command->changes && cli->arg_count == 0 &&
                            (hosts == NULL || is_of_context) && hf_daemon_tree_has_clusters(cli);
    c->adds_tree = lists_tree && hosts == NULL;
    if (c->adds_tree &&
        hf_ha_sources_set_zookeeper(cli, c->sources, HF_DAEMON_TREE, NULL, err) != HF_OK)
        return err->status;
    c->sources->login.timeout_ms = SESSION_MS;
    if (s->file_count > 0 && (hosts != NULL || cli->opt.wait))
        return hf_error_set(err, HF_INVALID,
                            hosts != NULL
                                ? "-f replaces the Kubernetes API server; scan ZooKeeper separately"
                                : "the files of -f do not change; omit --wait");
    const char *unused = cli->opt.namespace_ != NULL ? "namespace"
                         : cli->opt.all_namespaces   ? "all-namespaces"
                         : cli->opt.context != NULL  ? "context"
                                                     : NULL;
    if (!s->kubernetes && !cli->opt.holdfast && unused != NULL)
        status = hf_cli_unused(cli, err, "--%s for ZooKeeper without --kubernetes", unused);
    if (status == HF_OK)
        status = hf_orphans_open(c->orphans, s, err);
    if (status == HF_OK && lists_tree && !c->adds_tree)
        status = tree_open(c, err);
    if (status != HF_OK && c->scans_daemon && !cli->opt.holdfast)
        hf_cli_warn("to scan only the daemon's clusters, use --holdfast");
    return status == HF_OK && c->scans_daemon ? hf_abandoned_open(&c->daemon, cli, c->orphans, err)
                                              : status;
}

int hf_orphans_command_run(struct hf_cli *cli, int (*run)(struct hf_orphans_command *c))
{
    struct hf_orphans_command command = {.cli = cli};
    struct hf_error err = {0};
    int code = command_open(&command, &err) == HF_OK ? run(&command) : hf_cli_fail(&err);

    hf_orphans_close(&command.daemon.orphans);
    hf_ha_sources_close(command.tree);
    hf_ha_sources_close(command.sources);
    return code;
}

int hf_orphans_command_end(const struct hf_orphans_command *c, int code)
{
    const struct hf_ev_failure *unlisted = code == 0 ? hf_orphans_unlisted_kind(c->orphans) : NULL;

    if ((!c->orphans->is_yarn_unchecked && unlisted == NULL) ||
        (code != 0 && code != hf_status_exit(HF_CONFLICT)))
        return code;
    fflush(c->cli->out);
    if (unlisted != NULL)
        return hf_cli_refuse(
            HF_UNAVAILABLE,
            "not checked: %s, so the clusters without a known owner were kept. Use credentials "
            "that may list all kinds of workloads. The cause: %.300s",
            unlisted->what, unlisted->why);
    return hf_cli_refuse(HF_UNAVAILABLE,
                         "not checked: YARN's ResourceManager, so the clusters on YARN were kept. "
                         "`holdfast orphans list` with the same source shows the cause");
}

/* ------------------------------------------------------------------------------- looking */

/* When the last of the verdicts that are waiting for a second look can be made
 * (milliseconds since 1970); 0: waiting would change none. */
static uint64_t again_ms(const struct hf_orphans_command *c)
{
    uint64_t latest = 0;

    for (size_t i = 0; i < c->orphans->count; i++) {
        uint64_t at = c->orphans->verdicts[i].again_ms;
        latest = at > latest ? at : latest;
    }
    return latest;
}

/* Sleeps in steps by the wall clock, so that a machine that was suspended
 * meanwhile does not wait longer than needed. */
static void sleep_until(uint64_t wall_ms)
{
    uint64_t began_ms = hf_clock_wall_ms();
    struct hf_cli_progress progress = {.what = "waiting, seconds"};

    while (hf_clock_wall_ms() < wall_ms) {
        hf_cli_progress(&progress, (hf_clock_wall_ms() - began_ms) / 1000,
                        (wall_ms - began_ms) / 1000);
        uint64_t left = wall_ms - hf_clock_wall_ms();
        uint64_t step = left < WAIT_STEP_MS ? left + 1 : WAIT_STEP_MS;
        nanosleep(&(struct timespec){(time_t)(step / 1000), (long)(step % 1000) * 1000000L}, NULL);
    }
    hf_cli_progress_end(&progress);
}

enum hf_status hf_orphans_command_scan(struct hf_orphans_command *c, struct hf_error *err)
{
    enum hf_status status = hf_orphans_scan(c->orphans, err);

    return status == HF_OK ? hf_orphans_command_wait(c, err) : status;
}

enum hf_status hf_orphans_command_wait(struct hf_orphans_command *c, struct hf_error *err)
{
    enum hf_status status = HF_OK;
    bool waits = c->cli->opt.wait;

    /* A verdict is dated at the start of its scan, so a slow scan can end after the wait has. */
    while (status == HF_OK && waits && again_ms(c) != 0) {
        const uint64_t now_ms = hf_clock_wall_ms();
        const uint64_t left_s = again_ms(c) > now_ms ? (again_ms(c) - now_ms + 999) / 1000 : 0;
        hf_cli_print(stderr, "holdfast: first scan complete; scanning again in %" PRIu64 " s\n",
                     left_s);
        sleep_until(again_ms(c));
        status = hf_orphans_scan(c->orphans, err);
    }
    return status;
}

/* ---------------------------------------------------------------------------- one cluster */

const char *hf_orphans_command_split(const struct hf_orphans_command *c, const char *name,
                                     char out_namespace[HF_KUBE_NAMESPACE_MAX + 1])
{
    const char *slash = strchr(name, '/');
    const char *here = c->orphans->settings.namespace_;

    if (slash == NULL)
        here = here != NULL ? here : c->cli->namespace_;
    snprintf(out_namespace, HF_KUBE_NAMESPACE_MAX + 1, "%.*s",
             slash != NULL ? (int)(slash - name) : HF_KUBE_NAMESPACE_MAX,
             slash != NULL ? name : here);
    return slash != NULL ? slash + 1 : name;
}

enum hf_status hf_orphans_command_find_anywhere(const struct hf_orphans_command *c, const char *id,
                                                size_t *out_index, struct hf_error *err)
{
    const char *found = NULL;

    for (size_t i = 0; i < c->orphans->count; i++) {
        const struct hf_ev_cluster *cluster = &c->orphans->evidences[i]->cluster;
        if (strcmp(cluster->id, id) != 0)
            continue;
        if (found != NULL)
            return hf_error_set(
                err, HF_CONFLICT,
                "more than one namespace has a cluster '%.200s', such as %s and %s; "
                "use NAMESPACE/CLUSTER",
                id, found, cluster->namespace_);
        found = cluster->namespace_;
        *out_index = i;
    }
    return found != NULL ? HF_OK : HF_NOT_FOUND;
}

bool hf_orphans_command_may_be_on_kubernetes(const struct hf_orphans_command *c)
{
    const struct hf_orphans_settings *s = &c->orphans->settings;

    return s->kubernetes && (s->zookeeper == NULL || c->cli->args[0][0] != '/');
}

static enum hf_status find_on_kubernetes(const struct hf_orphans_command *c, const char *name,
                                         size_t *out_index, struct hf_error *err)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    const char *id = hf_orphans_command_split(c, name, namespace_);

    if (!hf_orphans_command_may_be_on_kubernetes(c))
        return HF_NOT_FOUND;
    if (hf_orphans_find(c->orphans, namespace_, id, out_index))
        return HF_OK;
    return c->cli->opt.all_namespaces && !c->cli->command->changes
               ? hf_orphans_command_find_anywhere(c, name, out_index, err)
               : HF_NOT_FOUND;
}

enum hf_status hf_orphans_command_find(struct hf_orphans_command *c, const char *name,
                                       size_t *out_index, struct hf_error *err)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    enum hf_status status = find_on_kubernetes(c, name, out_index, err);
    size_t on_zookeeper;

    if (hf_orphans_find(c->orphans, NULL, name, &on_zookeeper)) {
        if (status != HF_NOT_FOUND)
            return hf_error_set(
                err, HF_CONFLICT,
                "the name '%.200s' is ambiguous: both ZooKeeper and Kubernetes have "
                "such a cluster. Use /%.200s for ZooKeeper, or name only Kubernetes "
                "with --from kubernetes",
                name, name);
        *out_index = on_zookeeper;
        return HF_OK;
    }
    if (status != HF_NOT_FOUND)
        return status;
    (void)hf_orphans_command_split(c, name, namespace_);
    const char *skipped = c->orphans->found.skipped;
    if (c->cli->command->changes && c->cli->endpoints_are_given &&
        (c->cli->opt.zookeeper == NULL || c->orphans->settings.may_run_elsewhere) &&
        hf_daemon_tree_find(c->cli, name) != NULL)
        return hf_error_set(err, HF_NOT_FOUND,
                            "the cluster '%.200s' is in the daemon's ZooKeeper tree; add --from "
                            "zookeeper:" HF_DAEMON_TREE " --kubernetes",
                            name);
    return hf_error_set(err, HF_NOT_FOUND, "no HA metadata was found for cluster '%s'%s%s%s%s%s",
                        name, hf_orphans_command_may_be_on_kubernetes(c) ? " in namespace " : "",
                        hf_orphans_command_may_be_on_kubernetes(c) ? namespace_ : "",
                        skipped[0] != '\0' ? "; not checked: " : "", skipped,
                        c->cli->command->changes ? "" : HF_HA_RESTORE_HINT);
}

void hf_orphans_command_narrow(struct hf_orphans_command *c, const char *name,
                               char namespace_[HF_KUBE_NAMESPACE_MAX + 1])
{
    struct hf_orphans_settings *s = &c->orphans->settings;
    bool has_slash = strchr(name, '/') != NULL;

    if (has_slash && s->kubernetes && s->zookeeper != NULL)
        return;
    s->cluster = name;
    if (!has_slash || !s->kubernetes)
        return;
    s->cluster = hf_orphans_command_split(c, name, namespace_);
    s->namespace_ = namespace_;
}

const char *hf_orphans_command_name(const struct hf_orphans_command *c)
{
    return c->cli->args[0] + strspn(c->cli->args[0], "/");
}
