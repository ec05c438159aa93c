/* `holdfast orphans`: HA metadata that Flink clusters left behind, and that the
 * next cluster of the same id would take up (docs/orphans.md). Works without a
 * daemon: a kubeconfig, or the hosts of ZooKeeper, is enough.
 *
 *   $ holdfast orphans list -n flink
 *   NAMESPACE   CLUSTER   VERDICT                 JOBS   CHANGED   WHY
 *   flink       orders    leftover-would-revive   1      3d        …
 *
 * One look proves nothing: a JobManager that crashes and is started again is
 * away for a while too. So a cluster is left over only when two looks,
 * --min-age apart, saw the same. The first look is kept in --state-dir and
 * found by the next call; --wait makes both in one call.
 *
 * `clean` archives everything before it removes anything, looks once more in
 * between, and can be undone (maintenance/orphans/orphans.h). */
#include "cli/checkpoints/gc.h"
#include "cli/common/command.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"
#include "cli/ha/import_notes.h"
#include "cli/ha/orphans_output.h"
#include "maintenance/orphans/orphans.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

/* SESSION_MS: the session timeout asked of ZooKeeper. WAIT_STEP_MS: between two
 * lines of progress. */
enum { SESSION_MS = 15 * 1000, WAIT_STEP_MS = 1000 };

struct command {
    struct hf_cli *cli;
    struct hf_ha_sources *sources;
    struct hf_orphans *orphans; /* of the sources */
    /* Of --older-than: only clusters whose metadata has not changed for so
     * long; 0: all. */
    uint64_t older_than_ms;
};

/* Takes all options, then connects. Kubernetes is looked at unless only
 * --zookeeper is given; with --kubeconfig beside it both are, since pods on
 * Kubernetes may use ZooKeeper's HA. */
static enum hf_status command_open(struct command *c, struct hf_error *err)
{
    struct hf_cli *cli = c->cli;
    const char *hosts = cli->opt.zookeeper;

    enum hf_status status = hf_ha_sources_new(cli, &c->sources, err);
    if (status != HF_OK)
        return status;
    struct hf_orphans_settings *s = &c->sources->settings;
    c->orphans = &c->sources->orphans;
    s->min_age_ms = hf_cli_number_or(cli->opt.min_age, s->min_age_ms);
    c->older_than_ms = cli->opt.older_than.value;
    s->kubernetes = hosts == NULL || s->kubeconfig != NULL;
    /* --ha-folder is the older name of --storage-dir. */
    s->storage = cli->opt.storage_dir;
    if (s->storage == NULL)
        s->storage = cli->opt.ha_folder;
    s->standalone = cli->opt.standalone;
    s->keeps_files = cli->opt.keep_files;
    s->needed = hf_import_files_needed;
    s->skips_rest = s->file_count > 0 || cli->opt.no_rest;
    s->call_ms = 0; /* the default: a scan of all clusters has long answers */
    c->sources->login.timeout_ms = SESSION_MS;
    if (s->file_count > 0 && (hosts != NULL || cli->opt.wait))
        return hf_error_set(err, HF_INVALID,
                            hosts != NULL
                                ? "-f has what Kubernetes shows: look at ZooKeeper alone"
                                : "files do not change while one waits: leave out --wait");
    return hf_orphans_open(c->orphans, s, err);
}

/* ------------------------------------------------------------------------------- looking */

/* When the last of the verdicts that are waiting for a second look can be made
 * (milliseconds since 1970); 0: waiting would change none. */
static uint64_t again_ms(const struct command *c)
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

/* Looks once; with --wait again until no verdict depends on time. */
static enum hf_status clusters_look(struct command *c, struct hf_error *err)
{
    enum hf_status status = hf_orphans_scan(c->orphans, err);
    bool waits = c->cli->opt.wait;

    while (status == HF_OK && waits && again_ms(c) > hf_clock_wall_ms()) {
        uint64_t left_s = (again_ms(c) - hf_clock_wall_ms() + 999) / 1000;
        hf_cli_print(stderr, "holdfast: seen once; looks again in %" PRIu64 " s\n", left_s);
        sleep_until(again_ms(c));
        status = hf_orphans_scan(c->orphans, err);
    }
    return status;
}

/* Whether the cluster passes --older-than. A cluster whose last change is not
 * known does not: it may be young. */
static bool is_old_enough(const struct command *c, const struct hf_evidence *evidence)
{
    uint64_t changed = hf_evidence_changed_ms(evidence);

    return c->older_than_ms == 0 ||
           (changed != 0 && changed + c->older_than_ms <= hf_clock_wall_ms());
}

/* Clusters that live, start or rest on purpose are left out, unless --all or -o
 * wide asks for them. */
static bool is_listed(const struct command *c, size_t i)
{
    enum hf_verdict_kind kind = c->orphans->verdicts[i].kind;
    bool fine = kind == HF_VERDICT_LIVE || kind == HF_VERDICT_STARTING ||
                kind == HF_VERDICT_SUSPENDED || kind == HF_VERDICT_NOTHING;

    return (!fine || c->cli->output == HF_CLI_WIDE || c->cli->opt.all) &&
           is_old_enough(c, c->orphans->evidences[i]);
}

/* The job whose fate matters most, for the column WHY: enum hf_verdict_next is
 * in the order of harm. */
static const struct hf_verdict_job *worst_job(const struct hf_verdict *verdict)
{
    const struct hf_verdict_job *worst = NULL;

    for (size_t i = 0; i < verdict->job_count; i++) {
        if (worst == NULL || verdict->jobs[i].next > worst->next)
            worst = &verdict->jobs[i];
    }
    return worst;
}

/* WHY has the harm that the next start would do; for what is not left over the
 * first reason of the verdict. */
static void list_row(const struct command *c, size_t i, struct hf_cli_table *table)
{
    const struct hf_evidence *evidence = c->orphans->evidences[i];
    const struct hf_verdict *verdict = &c->orphans->verdicts[i];
    const struct hf_verdict_job *job = worst_job(verdict);
    const char *namespace_ = evidence->cluster.namespace_;
    char jobs[32];
    char age[32];
    const char *why = job != NULL && verdict->orphan ? job->text
                      : verdict->reason_count > 0    ? verdict->reasons[0].text
                                                     : hf_verdict_sentence(verdict->kind);

    if (c->cli->output == HF_CLI_NAME)
        hf_cli_print(c->cli->out, "%s%s%s\n", namespace_, namespace_[0] != '\0' ? "/" : "",
                     evidence->cluster.id);
    const char *cells[] = {
        namespace_[0] != '\0' ? namespace_ : "-",
        evidence->cluster.id,
        hf_verdict_name(verdict->kind),
        hf_cli_number((json_int_t)verdict->job_count, jobs),
        hf_cli_age((json_int_t)hf_evidence_changed_ms(evidence), age),
        why,
    };
    hf_cli_table_row(table, cells);
}

/* Says where was looked and what else could be. An empty list looks as if all
 * were well, also when it is of the wrong namespace. */
static void tell_empty(const struct command *c)
{
    const struct hf_orphans_settings *s = &c->orphans->settings;
    size_t count = c->orphans->count;
    bool in_one = s->kubernetes && s->namespace_ != NULL;
    const char *more = "";

    if (count == 0 && in_one)
        more = "; -A looks at all namespaces";
    else if (count > 0 && !c->cli->opt.all)
        more = "; --all lists those that live or rest as well";
    hf_cli_print(stderr, "holdfast: ");
    if (count == 0)
        hf_cli_print(stderr, "no HA metadata");
    else
        hf_cli_print(stderr, "nothing to list of %zu cluster(s)", count);
    if (s->kubernetes)
        hf_cli_print(stderr, " in %s%s", in_one ? "namespace " : "all namespaces",
                     in_one ? s->namespace_ : "");
    if (s->zookeeper != NULL)
        hf_cli_print(stderr, "%s below %s of ZooKeeper", s->kubernetes ? " and" : "",
                     s->zookeeper_root);
    hf_cli_print(stderr, "%s\n", more);
}

/* Pairs are clusters that run twice: they are listed behind the others, in JSON
 * as sentences. `scan` in the JSON says how much was read, and where. */
static int orphans_list(struct command *c)
{
    static const char *const headers[] = {"NAMESPACE", "CLUSTER", "VERDICT",
                                          "JOBS",      "CHANGED", "WHY"};
    struct hf_error err = {0};

    if (clusters_look(c, &err) != HF_OK)
        return hf_cli_fail(&err);
    const struct hf_orphans *seen = c->orphans;
    bool in_one = seen->settings.kubernetes && seen->settings.namespace_ != NULL;
    json_t *answer = json_pack(
        "{s:[], s:[], s:{s:I, s:I, s:I, s:s?}}", "clusters", "pairs", "scan", "clusters",
        (json_int_t)seen->count, "objects", (json_int_t)seen->found.items, "requests",
        (json_int_t)seen->found.requests, "namespace", in_one ? seen->settings.namespace_ : NULL);
    size_t listed = seen->pair_count;
    struct hf_cli_table *table = hf_cli_table_new(headers, HF_COUNT_OF(headers));
    hf_cli_table_spare(table, "CHANGED");
    for (size_t i = 0; i < c->orphans->count; i++) {
        if (!is_listed(c, i))
            continue;
        listed++;
        if (c->cli->output == HF_CLI_JSON)
            json_array_append_new(json_object_get(answer, "clusters"),
                                  hf_orphans_json(c->orphans, i));
        else
            list_row(c, i, table);
    }
    for (size_t i = 0; i < c->orphans->pair_count; i++) {
        const struct hf_verdict_pair *pair = &c->orphans->pairs[i];
        const struct hf_ev_cluster *first = &c->orphans->evidences[pair->first]->cluster;
        const char *cells[] = {
            first->namespace_, first->id, hf_verdict_name(HF_VERDICT_ZOMBIE_PAIR), "-", "-",
            pair->text};
        hf_cli_table_row(table, cells);
        json_array_append_new(json_object_get(answer, "pairs"), json_string(pair->text));
    }
    if (listed == 0 && c->cli->output != HF_CLI_JSON)
        tell_empty(c);
    hf_ha_files_tell(c->orphans);
    return hf_cli_list_end(c->cli, table, answer);
}

/* ---------------------------------------------------------------------------- one cluster */

/* Splits "ns/cluster" and returns the cluster. For "cluster" alone the namespace is the one that
 * was looked at. */
static const char *name_split(const struct command *c, const char *name,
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

/* Finds a cluster by "ns/cluster" or "cluster". An id on ZooKeeper has no
 * namespace and may have slashes in it, so the whole name is tried there
 * second. */
static enum hf_status cluster_find(struct command *c, const char *name, size_t *out_index,
                                   struct hf_error *err)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    const char *id = name_split(c, name, namespace_);

    if (hf_orphans_find(c->orphans, namespace_, id, out_index) ||
        hf_orphans_find(c->orphans, NULL, name, out_index))
        return HF_OK;
    return hf_error_set(err, HF_NOT_FOUND, "no HA metadata of a cluster '%s'%s%s", name,
                        c->orphans->settings.kubernetes ? " in namespace " : "",
                        c->orphans->settings.kubernetes ? namespace_ : "");
}

/* Narrows the next look to one cluster: a namespace may have thousands. With
 * both stores a slash may belong to an id on ZooKeeper or stand behind a
 * namespace, so that all are looked at. namespace_ has to live as long as the
 * settings. */
static void look_at_one(struct command *c, const char *name,
                        char namespace_[HF_KUBE_NAMESPACE_MAX + 1])
{
    struct hf_orphans_settings *s = &c->orphans->settings;
    bool has_slash = strchr(name, '/') != NULL;

    if (has_slash && s->kubernetes && s->zookeeper != NULL)
        return;
    s->cluster = name;
    if (!has_slash || !s->kubernetes)
        return;
    s->cluster = name_split(c, name, namespace_);
    s->namespace_ = namespace_;
}

/* The verdict with everything that it rests on; -o json has the evidence too. */
static int orphans_explain(struct command *c)
{
    struct hf_error err = {0};
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    size_t index;

    look_at_one(c, c->cli->args[1], namespace_);
    if (clusters_look(c, &err) != HF_OK || cluster_find(c, c->cli->args[1], &index, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (c->cli->output == HF_CLI_JSON) {
        json_t *answer = hf_orphans_json(c->orphans, index);
        json_object_set_new(answer, "evidence", hf_cli_evidence_json(c->orphans->evidences[index]));
        return hf_cli_end_json(c->cli, answer);
    }
    hf_cli_explain(c->cli->out, c->orphans, index);
    hf_ha_files_tell(c->orphans);
    return 0;
}

/* The outcome of a clean-up or an undo, with the command that takes a clean-up
 * back. */
static void tell_done(const struct command *c, const struct hf_orphans_done *done, const char *what)
{
    FILE *out = c->cli->out;
    char word[2 * HF_GC_FILES_PATH_MAX];

    if (c->cli->output == HF_CLI_JSON) {
        hf_cli_end_json(c->cli, json_pack("{s:s, s:I, s:I, s:I, s:s, s:b, s:s}", "result", what,
                                          "objects", (json_int_t)done->objects, "files",
                                          (json_int_t)done->files, "files_left",
                                          (json_int_t)done->left, "files_left_why", done->left_why,
                                          "completed", done->resumed, "archive", done->archive));
        return;
    }
    hf_cli_print(out, "%s %" PRIu64 " object(s) and %" PRIu64 " file(s)%s\narchive: %s\n", what,
                 done->objects, done->files,
                 done->resumed ? ", the rest of a clean-up that was cut short" : "", done->archive);
    if (done->left > 0)
        hf_cli_print(out,
                     "%" PRIu64
                     " file(s) stay: %s\n"
                     "with the right to read all HA metadata, remove those that no cluster needs: "
                     "holdfast gc run --ha-folder DIR --kubernetes -A --ended-cluster ID\n",
                     done->left, done->left_why);
    if (strcmp(what, "removed") == 0 && hf_cli_shell_word(done->archive, word, sizeof word))
        hf_cli_print(out, "bring them back with: holdfast undo %s\n", word);
}

/* Completes a clean-up that was cut short after its archive was complete: a
 * person has agreed to that plan already. HF_NOT_FOUND: there is none. */
static enum hf_status clean_resume(struct command *c, const char *name,
                                   struct hf_orphans_done *done, struct hf_error *err)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];

    if (!c->orphans->settings.kubernetes)
        return hf_orphans_resume(c->orphans, NULL, name, done, err);
    const char *id = name_split(c, name, namespace_);
    return hf_orphans_resume(c->orphans, namespace_, id, done, err);
}

/* Steps: complete an earlier clean-up, if there is one (with --yes at once,
 * else after the question); look; refuse what is too young or not left over;
 * show the plan; ask; archive and remove. Exit codes: 4 when there is no such
 * metadata, 5 when it is not left over or has changed. */
static int orphans_clean(struct command *c)
{
    struct hf_error err = {0};
    struct hf_orphans_done done = {0};
    bool dry = c->cli->opt.dry_run;
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    size_t index;

    if (hf_ha_files_refuse(c->cli, "orphans clean", &err) != HF_OK)
        return hf_cli_fail(&err);
    const char *name = c->cli->args[1];
    if (!dry && c->cli->opt.yes) {
        enum hf_status status = clean_resume(c, name, &done, &err);
        if (status == HF_OK)
            tell_done(c, &done, "removed");
        if (status != HF_NOT_FOUND)
            return status == HF_OK ? 0 : hf_cli_fail(&err);
    }
    look_at_one(c, name, namespace_);
    if (clusters_look(c, &err) != HF_OK || cluster_find(c, name, &index, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (!is_old_enough(c, c->orphans->evidences[index]))
        return hf_cli_refuse(HF_CONFLICT, "it was changed less than --older-than ago");
    bool shows = c->cli->output != HF_CLI_JSON;
    if (shows)
        hf_cli_explain(c->cli->out, c->orphans, index);
    if (!c->orphans->verdicts[index].orphan)
        return hf_cli_refuse(HF_CONFLICT, "it is not left over (%s): nothing was touched",
                             hf_verdict_name(c->orphans->verdicts[index].kind));
    if (shows)
        hf_cli_plan(c->cli->out, c->orphans->evidences[index], c->orphans->settings.keeps_files);
    if (dry)
        return 0;
    if (!hf_cli_ask(c->cli, "Archive and remove the HA metadata of %.150s?", name))
        return hf_status_exit(HF_INVALID);
    enum hf_status status = c->cli->opt.yes ? HF_NOT_FOUND : clean_resume(c, name, &done, &err);
    if (status != HF_NOT_FOUND && status != HF_OK)
        return hf_cli_fail(&err);
    if (status == HF_NOT_FOUND && hf_orphans_clean(c->orphans, index, &done, &err) != HF_OK)
        return hf_cli_fail(&err);
    tell_done(c, &done, "removed");
    return 0;
}

/* Lists the folders that files would be written to, for the question that
 * follows. An archive may come from elsewhere, and its paths with it. False: no
 * memory, so nothing was shown and nothing counts as agreed to. */
static bool show_places(const json_t *manifest)
{
    json_auto_t *folders = hf_manifest_folders(manifest);
    const char *folder;
    json_t *count;

    json_object_foreach(folders, folder, count)
    {
        hf_cli_print(stderr, "%" JSON_INTEGER_FORMAT " file(s) go to %s\n",
                     json_integer_value(count), folder);
    }
    return folders != NULL;
}

/* Brings back what an archive holds. Refuses when a name is in use again: a new
 * cluster must not be given old jobs. */
static int orphans_undo(struct command *c)
{
    struct hf_error err = {0};
    struct hf_orphans_done done = {0};
    struct hf_archive archive = {0};

    if (hf_orphans_archive(c->sources->state_dir, c->cli->args[1], &archive, &err) != HF_OK)
        return hf_cli_fail(&err);
    bool dry = c->cli->opt.dry_run;
    bool shown = !c->cli->opt.yes && show_places(archive.manifest);
    bool agreed = dry || hf_cli_ask(c->cli, "Bring back %zu object(s) of %.150s in %.150s?",
                                    json_array_size(json_object_get(archive.manifest, "objects")),
                                    hf_cli_text(archive.manifest, "cluster", "?"),
                                    hf_cli_text(archive.manifest, "store", "?"));
    hf_archive_release(&archive);
    if (!agreed)
        return hf_status_exit(HF_INVALID);
    c->orphans->settings.agreed = shown;
    c->orphans->settings.look_only = dry;
    if (hf_orphans_undo(c->orphans, c->cli->args[1], &done, &err) != HF_OK)
        return hf_cli_fail(&err);
    tell_done(c, &done, dry ? "would restore" : "restored");
    return 0;
}

int hf_cmd_orphans(struct hf_cli *cli)
{
    static const struct {
        const char *name;
        int (*run)(struct command *command);
        const char *of; /* what has to be named; NULL: nothing */
    } verbs[] = {{"list", orphans_list, NULL},
                 {"explain", orphans_explain, "CLUSTER"},
                 {"clean", orphans_clean, "CLUSTER"},
                 {"undo", orphans_undo, "ARCHIVE"}};
    struct hf_error err = {0};

    for (size_t i = 0; i < HF_COUNT_OF(verbs); i++) {
        if (strcmp(verbs[i].name, cli->args[0]) != 0)
            continue;
        if (verbs[i].of != NULL && cli->arg_count < 2)
            return hf_cli_refuse(HF_INVALID, "orphans %s: say which %s", verbs[i].name,
                                 verbs[i].of);
        struct command command = {.cli = cli};
        /* Flink's documentation writes high-availability.cluster-id as a path. */
        if (cli->arg_count == 2 && strcmp(cli->args[0], "undo") != 0)
            cli->args[1] += strspn(cli->args[1], "/");
        int code =
            command_open(&command, &err) == HF_OK ? verbs[i].run(&command) : hf_cli_fail(&err);
        hf_ha_sources_close(command.sources);
        return code;
    }
    return hf_cli_refuse(
        HF_INVALID, "'orphans %s': there are orphans list, explain, clean and undo", cli->args[0]);
}

const struct hf_cli_command hf_command_orphans = {
    .name = "orphans",
    .args = "list|explain|clean|undo [CLUSTER|ARCHIVE]",
    .summary =
        "finds HA metadata of Flink clusters that are gone, tells which jobs it would start again, "
        "removes it, and can undo that",
    .run = hf_cmd_orphans,
    .options = HF_CLI_DAEMON
    "namespace all-namespaces no-headers yes file complete kubeconfig context zookeeper "
    "zookeeper-root standalone config ha-folder state-dir min-age older-than wait all no-rest "
    "keep-files storage-dir dry-run",
    .outputs = "wide json name",
    .examples = {{"orphans list -A", "leftovers in all namespaces"},
                 {"orphans clean flink/orders", "asks, archives and removes one"}},
};
