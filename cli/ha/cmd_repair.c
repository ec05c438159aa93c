/* `holdfast repair`: lets the jobs of a cluster that rests go on from their
 * newest checkpoint that is whole (docs/operations/migration.md, "Broken pointers"). One
 * pointer to a file that is gone stops a JobManager at its start, however old
 * that checkpoint is.
 *
 *   $ holdfast repair --from kubernetes --cluster-id flink/orders
 *   job 0a1b… goes on from checkpoint 15; without:
 *     checkpoint 16: s3://…/chk-16/_metadata is gone
 *   Archive and delete: 1 broken pointer in cluster flink/orders on https://…
 *   Continue? [y/N]
 *
 * On Kubernetes and ZooKeeper the broken pointers are archived and removed, and
 * `--undo` brings them back (maintenance/migrate/repair.h). In Holdfast they are
 * quarantined: kept, shown, and not offered for recovery (cli/ha/repair_quarantine.h).
 * After a repair, the job resumes from an older checkpoint and processes the input
 * since that checkpoint again. */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/follow_up.h"
#include "cli/common/output.h"
#include "cli/ha/applications.h"
#include "cli/ha/ha_migration.h"
#include "cli/ha/repair_counter.h"
#include "cli/ha/repair_hint.h"
#include "cli/ha/repair_quarantine.h"
#include "cli/ha/undo.h"
#include "cli/ha/orphans_output.h"
#include "maintenance/migrate/export.h"
#include "maintenance/migrate/repair.h"
#include "maintenance/orphans/recovery.h"
#include "maintenance/verify/stock_flink.h"

#include <inttypes.h>
#include <string.h>

/* One run of the command. */
struct command {
    struct hf_cli *cli;
    struct hf_ha_place place;
    struct hf_repair repair;
    /* The HA metadata of a cluster that is not in Holdfast. */
    const struct hf_evidence *evidence;
    /* Of the jobs and of the applications before the repair. */
    json_t *verdicts;
    json_t *applications;
    /* The ID in the daemon's trash of an application that is dropped in Holdfast, or "". */
    char trash[HF_CLI_JOB_SIZE];
    /* A quarantine in Holdfast does not require a writable --state-dir. */
    bool lacks_archive;
};

static void tell_job(struct hf_cli *cli, const json_t *repair)
{
    const char *job = hf_cli_text(repair, "job", "?");
    const char *newest = hf_cli_text(repair, "newest", "");
    const json_t *broken;
    size_t i;

    if (json_is_true(json_object_get(repair, "application"))) {
        hf_cli_print(cli->out,
                     "the cluster starts without application %s, which is not restorable: %s\n"
                     "  its restorable jobs continue, but its main() does not run again\n",
                     job, hf_cli_text(repair, "dropped", "?"));
        return;
    }
    const bool is_dropped = json_object_get(repair, "dropped") != NULL;
    if (is_dropped || json_is_true(json_object_get(repair, "plan_gone"))) {
        hf_cli_print(cli->out, "the cluster starts without job %s, %s: %s\n", job,
                     is_dropped ? "which is not restorable" : "whose job graph cannot be read",
                     hf_cli_text(json_array_get(json_object_get(repair, "broken"), 0), "why", "?"));
        if (newest[0] != '\0')
            hf_cli_print(cli->out,
                         "  an application resumes from its newest checkpoint automatically; on a "
                         "session cluster, submit the job with -s %s\n",
                         newest);
        else if (is_dropped && json_array_size(json_object_get(repair, "left")) == 0)
            hf_cli_print(cli->out,
                         "  an application submits the job again, from its configured restore path "
                         "or without state\n");
        return;
    }
    hf_cli_print(cli->out,
                 "job %s resumes from checkpoint %" JSON_INTEGER_FORMAT "; broken checkpoints:\n",
                 job, hf_json_int(repair, "keep"));
    json_array_foreach(json_object_get(repair, "broken"), i, broken)
    {
        hf_cli_print(cli->out, "  checkpoint %" JSON_INTEGER_FORMAT ": %s\n",
                     hf_json_int(broken, "id"), hf_cli_text(broken, "why", "?"));
    }
}

/* Prints what is to be done ("planned") or was done. repairs may be NULL when
 * the plan was printed before the question. */
static int print_repairs(const struct command *c, const char *what, uint64_t objects,
                         const json_t *repairs, const char *archive)
{
    struct hf_cli *cli = c->cli;
    const char *trash = c->trash[0] != '\0' && strcmp(what, "planned") != 0 ? c->trash : NULL;
    const json_t *repair;
    size_t i;

    if (cli->output == HF_CLI_JSON)
        return hf_cli_end_json(
            cli, json_pack("{s:s, s:I, s:O, s:s, s:s*, s:O*}", "result", what, "objects",
                           (json_int_t)objects, "repairs", repairs, "archive", archive, "trash",
                           trash, "jobs", c->verdicts));
    if (strcmp(what, "planned") == 0)
        hf_cli_print_verdicts(cli->out, c->verdicts);
    json_array_foreach(repairs, i, repair)
    {
        tell_job(cli, repair);
    }
    if (strcmp(what, "planned") == 0 && json_array_size(repairs) == 0)
        hf_cli_print(cli->out, "nothing to repair: no pointer is broken\n");
    if (strcmp(what, "planned") != 0)
        hf_cli_print(cli->out, "%s: %" PRIu64 " object(s)\n", what, objects);
    if (archive[0] != '\0')
        hf_cli_print(cli->out, "archive: %s\n", archive);
    if (trash != NULL) {
        hf_cli_print(cli->out, "moved to the trash; to undo, run: holdfast undo %s", trash);
        hf_cli_access_print(cli, HF_ACCESS_DAEMON, cli->out);
    }
    return 0;
}

/* ---------------------------------------------------------------------------- Holdfast */

/* Finds the checkpoints of one job that cannot be restored, and the newest that
 * can ("keep"; checkpoints come in ascending order). A storage that does not answer is an
 * error, not a broken checkpoint. HF_CONFLICT: no checkpoint is whole; the job
 * is left alone. */
static enum hf_status plan_daemon_job(struct hf_repair *r, const char *job, const json_t *lists,
                                      struct hf_error *err)
{
    json_auto_t *repair = json_pack("{s:s, s:[]}", "job", job, "broken");
    json_t *broken = json_object_get(repair, "broken");
    const json_t *entry;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(lists, "checkpoints"), i, entry)
    {
        struct hf_job_recovery retained = {.job = job};
        struct hf_verification v;
        if (status != HF_OK || !json_is_null(json_object_get(entry, "quarantined")))
            continue;
        hf_job_recovery_set_entry(&retained, entry, lists);
        hf_verify_job(r->verifier, &retained, &v);
        hf_job_recovery_release(&retained);
        hf_verification_release(&v);
        if (v.verdict == HF_RESTORABLE)
            json_object_set(repair, "keep", json_object_get(entry, "id"));
        else if (v.is_archived)
            status = hf_error_set(err, HF_UNAVAILABLE, "job %s: %s", job, v.reason.text);
        else if (v.verdict == HF_NOT_RESTORABLE)
            json_array_append_new(
                broken,
                json_pack("{s:O, s:s}", "id", json_object_get(entry, "id"), "why", v.reason.text));
        else
            status = hf_error_set(err, v.reason.status, "job %s: %s", job, v.reason.text);
    }
    if (status == HF_OK && json_array_size(broken) > 0) {
        if (json_object_get(repair, "keep") == NULL) {
            snprintf(r->lost_job, sizeof r->lost_job, "%s", job);
            status = hf_error_set(err, HF_CONFLICT, "job %s has no intact checkpoint: %s", job,
                                  hf_cli_text(json_array_get(broken, 0), "why", "?"));
        } else {
            json_array_append(r->repairs, repair);
        }
    }
    return status;
}

static enum hf_status plan_daemon(struct command *c, struct hf_error *err)
{
    json_auto_t *answer = NULL;
    const json_t *job;
    size_t i;

    c->repair.verifier = hf_verifier_new(c->repair.cleanup.places);
    c->repair.repairs = json_array();
    enum hf_status status = hf_cli_get_at(c->cli, &answer, err, "%s/jobs", c->place.path);
    const json_t *jobs = json_object_get(answer, "jobs");
    json_array_foreach(jobs, i, job)
    {
        json_auto_t *lists = NULL;
        const char *id = hf_json_text(job, "id");
        if (status == HF_OK)
            status =
                hf_cli_get_at(c->cli, &lists, err, "%s/jobs/%s/checkpoints", c->place.path, id);
        if (status == HF_OK)
            status = plan_daemon_job(&c->repair, id, lists, err);
    }
    return status;
}

/* ----------------------------------------------------------------------------- all places */

/* Sets c->evidence, unless the cluster is in Holdfast. HF_CONFLICT: the cluster may be running. */
static enum hf_status look_at_stopped(struct command *c, struct hf_error *err)
{
    if (c->place.kind == HF_HA_HOLDFAST)
        return hf_ha_daemon_rests(c->cli, c->place.path, NULL, err);
    enum hf_status status = hf_ha_place_look(c->cli, &c->place, &c->evidence, err);
    if (status == HF_OK && c->evidence == NULL)
        status = hf_error_set(err, HF_NOT_FOUND, "no HA metadata was found for cluster '%s'",
                              c->place.cluster);
    return status;
}

static bool has_verdict(const json_t *entry, enum hf_restorability verdict)
{
    return strcmp(hf_json_text(entry, "verdict"), hf_restorability_name(verdict)) == 0;
}

static enum hf_status plan_drop(struct command *c, const char *id, struct hf_error *err)
{
    json_auto_t *wanted = json_pack("{s:s}", "id", id);
    const json_t *application = hf_json_find_id(c->applications, wanted);
    const char *reason = hf_json_text(application, "reason");
    const bool in_daemon = c->place.kind == HF_HA_HOLDFAST;

    if (has_verdict(application, HF_NOT_RESTORABLE)) {
        const enum hf_status status =
            in_daemon ? hf_application_trash_plan(c->cli, &c->place, id, c->trash, err)
                      : hf_application_check_unneeded(&c->place, id, err);
        return status == HF_OK
                   ? hf_repair_plan_drop_application(&c->repair, c->evidence, id, reason, err)
                   : status;
    }
    if (application == NULL || hf_json_find_id(c->verdicts, wanted) != NULL)
        return in_daemon ? hf_error_set(err, HF_INVALID,
                                        "in Holdfast, --drop-job applies only to an application; "
                                        "for a job, use `holdfast jobs delete`")
                         : hf_repair_plan_drop(&c->repair, c->evidence, id, err);
    if (has_verdict(application, HF_NOT_CHECKED))
        return hf_error_set(err, HF_UNAVAILABLE, "application %s was not checked: %s", id, reason);
    return hf_error_set(err, HF_CONFLICT,
                        "application %s is restorable, so it is not dropped; start the cluster and "
                        "cancel the application",
                        id);
}

static enum hf_status repair_plan(struct command *c, struct hf_error *err)
{
    enum hf_status status = look_at_stopped(c, err);

    if (status == HF_OK)
        status = hf_ha_place_verify(c->cli, &c->place, &c->verdicts, err);
    if (status == HF_OK)
        status = hf_applications_verify(c->cli, &c->place, &c->applications, err);
    if (status != HF_OK)
        return status;
    if (c->cli->opt.drop_job != NULL)
        return plan_drop(c, c->cli->opt.drop_job, err);
    return c->place.kind == HF_HA_HOLDFAST ? plan_daemon(c, err)
                                           : hf_repair_plan(&c->repair, c->evidence, err);
}

/* Each pointer is removed in the version that was looked at: when the cluster has started since,
 * nothing goes. */
static enum hf_status repair_carry_out(struct command *c, struct hf_error *err)
{
    if (c->trash[0] != '\0') {
        c->repair.cleanup.objects = 1;
        return hf_application_trash(c->cli, &c->place, c->cli->opt.drop_job, c->trash, err);
    }
    if (c->place.kind == HF_HA_HOLDFAST)
        return hf_repair_quarantine(c->cli, &c->place, &c->repair, !c->lacks_archive, err);
    enum hf_status status = hf_orphans_store_open(&c->place.sources->orphans, err);
    return status == HF_OK ? hf_repair_run(&c->repair, c->evidence, err) : status;
}

/* Whether the job loses its newest checkpoint. */
static bool falls_back(const json_t *repair)
{
    const json_int_t keep = hf_json_int(repair, "keep");
    const json_t *broken;
    size_t i;

    json_array_foreach(json_object_get(repair, "broken"), i, broken)
    {
        if (keep > 0 && hf_json_int(broken, "id") > keep)
            return true;
    }
    return false;
}

static bool confirm(struct command *c, const char *action, const char *warning, int *out_code)
{
    char scope[HF_HA_SCOPE_SIZE];
    struct hf_cli_change change = {.action = action,
                                   .unit = "broken pointer",
                                   .scope = hf_ha_place_scope(c->cli, &c->place, scope),
                                   .warnings = {warning}};
    const json_t *repair;
    size_t i;

    json_array_foreach(c->repair.repairs, i, repair)
    {
        change.count += json_array_size(json_object_get(repair, "broken"));
        if (falls_back(repair))
            change.warnings[1] =
                "a job that resumes from an older checkpoint repeats its output since then, even "
                "to an exactly-once sink; see docs/guides/restore-a-job.md#start-the-job";
    }
    return hf_cli_confirm(c->cli, &change, out_code);
}

/* No pointer is broken, so the fault is in a JAR, a restore path or a job graph in Holdfast. */
static int refuse_unrepairable(const struct command *c)
{
    const json_t *job;
    size_t i;

    json_array_foreach(c->verdicts, i, job)
    {
        if (!has_verdict(job, HF_NOT_RESTORABLE))
            continue;
        const int code = hf_cli_refuse(
            HF_CORRUPT,
            "a repair cannot make job %s restorable; restore its files, or submit "
            "it again from the checkpoint that `holdfast checkpoints restore-advice` names",
            hf_json_text(job, "id"));
        hf_repair_hint_drop(c->cli, &c->place, HF_HINT_JOBS, c->verdicts);
        return code;
    }
    json_array_foreach(c->applications, i, job)
    {
        if (has_verdict(job, HF_NOT_RESTORABLE))
            return hf_cli_refuse(HF_CORRUPT,
                                 "a repair cannot make application %s restorable: %s; restore its "
                                 "files, or drop it",
                                 hf_json_text(job, "id"), hf_json_text(job, "reason"));
    }
    return 0;
}

/* An application that was not checked does not hold back the repair of the jobs. */
static int refuse_unchecked(const struct command *c)
{
    const json_t *application;
    size_t i;

    json_array_foreach(c->applications, i, application)
    {
        if (has_verdict(application, HF_NOT_CHECKED))
            return hf_cli_refuse(HF_UNAVAILABLE, "application %s was not checked: %s",
                                 hf_json_text(application, "id"),
                                 hf_json_text(application, "reason"));
    }
    return 0;
}

static void offer_counters(struct command *c)
{
    hf_auto_buf struct hf_buf options = HF_BUF(HF_CLI_ACCESS_SIZE);
    json_auto_t *findings = json_array();
    struct hf_error err = {0};

    hf_cli_options_add(c->cli,
                       HF_CLI_DAEMON
                       "holdfast kubernetes kubeconfig context zookeeper zookeeper-root "
                       "namespace cluster-id config flink-conf state-dir",
                       &options);
    hf_cli_option_add(&options, "from",
                      c->cli->opt.from != NULL ? c->cli->opt.from : c->cli->opt.in);
    if (hf_cli_ids_ahead(c->cli, &c->place, c->evidence, findings, &err) != HF_OK)
        hf_cli_warn("%s", err.text);
    hf_cli_ids_ahead_print(c->cli->output == HF_CLI_JSON ? stderr : c->cli->out, findings,
                           hf_buf_append_u8(&options, 0) ? (const char *)options.data : " OPTIONS");
}

static int raise_counters(struct command *c)
{
    struct hf_error err = {0};

    return look_at_stopped(c, &err) == HF_OK
               ? hf_cli_counters_raise(c->cli, &c->place, &c->repair.cleanup, c->evidence)
               : hf_cli_fail(&err);
}

/* The plan fails at the first job without an intact checkpoint. A repair may still help the others. */
static int refuse_plan(struct command *c, const struct hf_error *err)
{
    const int code = hf_cli_fail_with_verdicts(c->cli, c->verdicts, err);
    json_auto_t *lost = json_pack("{s:s}", "id", c->repair.lost_job);
    json_auto_t *jobs = json_pack("[O*]", hf_json_find_id(c->verdicts, lost));

    hf_repair_hint_drop(c->cli, &c->place, HF_HINT_JOBS, jobs);
    return code;
}

/* With -o json there is one answer: the plan when nothing is changed, else what was done. */
static int repair_cluster(struct command *c)
{
    struct hf_cli *cli = c->cli;
    struct hf_error err = {0};
    bool shows = cli->output != HF_CLI_JSON;
    int code = 0;

    if (repair_plan(c, &err) != HF_OK)
        return refuse_plan(c, &err);
    offer_counters(c);
    const json_t *repairs = c->repair.repairs;
    bool changes = json_array_size(repairs) > 0 && !cli->opt.dry_run;
    if (shows || !changes)
        code = print_repairs(c, "planned", 0, repairs, "");
    if (code != 0 || json_array_size(repairs) == 0)
        return code != 0 ? code : refuse_unrepairable(c);
    const char *action = c->place.kind != HF_HA_HOLDFAST ? "Archive and delete"
                         : c->trash[0] != '\0'           ? "Move to the trash"
                                                         : "Quarantine";
    c->lacks_archive = changes && c->place.kind == HF_HA_HOLDFAST && c->trash[0] == '\0' &&
                       !hf_repair_can_archive(&c->repair, &err);
    if (!confirm(c, action, c->lacks_archive ? err.text : NULL, &code))
        return code;
    if (repair_carry_out(c, &err) != HF_OK)
        return hf_cli_fail(&err);
    return print_repairs(c, "repaired", c->repair.cleanup.objects, shows ? NULL : repairs,
                         c->repair.cleanup.archive.path);
}

/* The undo writes to the objects that the archive names, so that must be the cluster that is checked
 * and confirmed. On ZooKeeper, the names of the objects include the root. */
static enum hf_status look_at_repaired(struct command *c, const json_t *manifest,
                                       struct hf_error *err)
{
    const char *archived = hf_cli_text(manifest, "cluster", "");
    const char *store = hf_cli_text(manifest, "store", "");
    bool on_zookeeper = c->place.kind == HF_HA_ZOOKEEPER;
    char name[HF_HA_SCOPE_SIZE];

    snprintf(name, sizeof name, "%s%s%s",
             on_zookeeper ? "" : c->place.sources->orphans.settings.namespace_,
             on_zookeeper ? "" : "/", c->place.cluster);
    /* hf_repair_undo reports an archive of another kind. */
    bool is_repair = hf_json_int(manifest, "version") == HF_ARCHIVE_REPAIR &&
                     strcmp(hf_cli_text(manifest, "backend", ""), hf_ha_kinds[c->place.kind]) == 0;
    bool is_other = is_repair && strcmp(name, archived) != 0;
    enum hf_status status = is_other ? HF_OK
                            : c->place.kind == HF_HA_HOLDFAST
                                ? look_at_stopped(c, err)
                                : hf_ha_place_look(c->cli, &c->place, &c->evidence, err);
    if (status == HF_OK && is_repair && on_zookeeper && !is_other) {
        const char *here = c->evidence != NULL ? c->evidence->cluster.store : NULL;
        if (here == NULL)
            return hf_error_set(err, HF_NOT_FOUND,
                                "there is no HA metadata of %.300s; the repair was in %.300s",
                                hf_ha_place_scope(c->cli, &c->place, name), store);
        is_other = strcmp(here + strcspn(here, "/"), store + strcspn(store, "/")) != 0;
    }
    if (!is_other)
        return status;
    return hf_error_set(
        err, HF_CONFLICT,
        "the repair was of cluster %.200s on %.300s, not of %.300s. Nothing was changed", archived,
        store, hf_ha_place_scope(c->cli, &c->place, name));
}

static void check_released(struct command *c)
{
    json_auto_t *verdicts = NULL;
    struct hf_error why = {0};
    const json_t *job;
    size_t i;

    if (hf_ha_place_verify(c->cli, &c->place, &verdicts, &why) != HF_OK)
        hf_cli_warn("%s", why.text);
    json_array_foreach(verdicts, i, job)
    {
        if (!has_verdict(job, HF_RESTORABLE))
            hf_cli_warn("job %s is %s: %s", hf_json_text(job, "id"), hf_json_text(job, "verdict"),
                        hf_json_text(job, "reason"));
    }
}

static void check_restored(struct command *c)
{
    struct hf_orphans *o = &c->place.sources->orphans;
    const char *namespace_ = c->place.kind == HF_HA_KUBERNETES ? o->settings.namespace_ : "";
    struct hf_error why = {0};

    if (hf_orphans_observe(o, &why) != HF_OK) {
        hf_cli_warn("the restored HA metadata may still be broken; not checked: %s", why.text);
        return;
    }
    c->evidence = hf_observation_find(&o->found, namespace_, c->place.cluster);
    why.status = HF_OK;
    if (c->evidence != NULL)
        hf_recovery_check_broken(&o->places, c->evidence, &why);
    if (why.status != HF_OK)
        hf_cli_warn("%s", why.text);
}

/* The cluster has to rest again: a JobManager reads its pointers at its start
 * only, so one that runs would not see those that come back. */
static int repair_undo(struct command *c, const char *archive)
{
    struct hf_cli *cli = c->cli;
    struct hf_error err = {0};
    bool dry = cli->opt.dry_run;

    json_auto_t *manifest = hf_archive_manifest(archive);
    if (look_at_repaired(c, manifest, &err) != HF_OK)
        return hf_cli_fail(&err);
    char scope[HF_HA_SCOPE_SIZE];
    const struct hf_cli_change change = {
        .action = "Undo the repair",
        .count = json_array_size(json_object_get(manifest, "repairs")),
        .unit = "job",
        .scope = hf_ha_place_scope(cli, &c->place, scope)};
    int code;

    if (!hf_cli_confirm(cli, &change, &code) && !dry)
        return code;
    c->repair.cleanup.look_only = dry;
    const bool in_daemon = c->place.kind == HF_HA_HOLDFAST;
    enum hf_status status =
        dry || in_daemon ? HF_OK : hf_orphans_store_open(&c->place.sources->orphans, &err);
    if (status == HF_OK)
        status = in_daemon ? hf_repair_quarantine_undo(cli, &c->place, &c->repair, archive, &err)
                           : hf_repair_undo(&c->repair, archive, &err);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    if (!dry && in_daemon)
        check_released(c);
    else if (!dry)
        check_restored(c);
    return print_repairs(c, dry ? "would restore" : "restored", c->repair.cleanup.objects,
                         cli->output == HF_CLI_JSON ? c->repair.repairs : NULL, "");
}

/* Connects, and lends the repair the connections of the place. */
static enum hf_status command_open(struct command *c, const struct hf_ha_address *address,
                                   struct hf_error *err)
{
    enum hf_status status = hf_ha_place_open(c->cli, address, &c->place, err);

    if (status != HF_OK)
        return status;
    struct hf_orphans *o = &c->place.sources->orphans;
    c->repair.cleanup.store = &o->store;
    c->repair.cleanup.places = &o->places;
    c->repair.cleanup.kube = c->place.kind == HF_HA_KUBERNETES ? o->kube : NULL;
    c->repair.cleanup.zookeeper = c->place.kind == HF_HA_ZOOKEEPER ? o->zk : NULL;
    return HF_OK;
}

static void command_close(struct command *c)
{
    json_decref(c->verdicts);
    json_decref(c->applications);
    hf_repair_release(&c->repair);
    hf_ha_place_close(&c->place);
}

int hf_cli_repair_undo(struct hf_cli *cli, const struct hf_ha_address *address, const char *path)
{
    struct command c = {.cli = cli};
    struct hf_error err = {0};
    char archive[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_ha_archive_path(path, archive, &err);
    if (status == HF_OK)
        status = command_open(&c, address, &err);
    int code = status == HF_OK ? repair_undo(&c, archive) : hf_cli_fail(&err);
    command_close(&c);
    return code;
}

static int repair_run(struct hf_cli *cli)
{
    struct command c = {.cli = cli};
    struct hf_error err = {0};
    struct hf_ha_address address;

    if (hf_ha_address_of_source(cli, &address, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (cli->opt.drop_job != NULL && !hf_gc_job_is_valid(HF_BYTES_OF_STRING(cli->opt.drop_job)))
        return hf_cli_refuse(HF_INVALID,
                             "--drop-job '%.100s' is not a job ID; use its 32 hex digits",
                             cli->opt.drop_job);
    if (cli->opt.undo)
        return hf_cli_repair_undo(cli, &address, cli->args[0]);
    int code = command_open(&c, &address, &err) != HF_OK ? hf_cli_fail(&err)
               : cli->opt.raise_counter                  ? raise_counters(&c)
                                                         : repair_cluster(&c);
    if (code == 0 && cli->opt.drop_job == NULL && !cli->opt.raise_counter && c.evidence != NULL &&
        hf_evidence_check_dirty_results(c.evidence, &err) != HF_OK)
        code = hf_cli_fail(&err);
    if (code == 0 && cli->opt.drop_job == NULL)
        code = refuse_unchecked(&c);
    if (cli->opt.drop_job == NULL)
        hf_repair_hint_drop(cli, &c.place, HF_HINT_APPLICATIONS, c.applications);
    command_close(&c);
    return code;
}

const struct hf_cli_command hf_command_repair = {
    .name = "repair",
    .args = "[ARCHIVE]",
    .summary = "Remove the broken checkpoint pointers of a stopped cluster",
    .description =
        "A pointer to a missing file prevents a JobManager from starting. After the repair, each "
        "job recovers from its newest intact checkpoint. On Kubernetes HA and ZooKeeper HA the "
        "pointers are archived first, and in Holdfast they are quarantined. `holdfast undo ID` "
        "restores them.",
    .run = repair_run,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE
    "holdfast namespace cluster-id file complete config state-dir wait skew undo raise-counter "
    "drop-job",
    .outputs = "json",
    .ignored = "storage-dir",
    .changes = true,
    .needs_named_access = true,
    .confirms = true,
    .has_ha_source = true,
    .rules = {HF_CLI_HA_SOURCE_RULES,
              {"ARCHIVE", .needs = "undo"},
              {"undo", .needs = "ARCHIVE"},
              {"raise-counter", .excludes = "undo"},
              {"drop-job", .excludes = "undo raise-counter"},
              {"file", .needs = "dry-run", .excludes = "undo"},
              {"complete", .needs = "file"},
              {"kubeconfig", .excludes = "file"},
              {"context", .excludes = "file"},
              {"wait", .excludes = "file"}},
    .examples = {{"repair --from holdfast --cluster-id orders --dry-run",
                  "List the broken pointers"},
                 {"repair --from kubernetes --cluster-id flink/orders",
                  "Repair a cluster on Kubernetes HA"}},
    .exits = {{4, "the cluster or the job to drop does not exist"},
              {5,
               "the cluster may be running, a job has no intact checkpoint, the job to drop is "
               "restorable, or ARCHIVE is of "
               "another cluster"},
              {8, "a checkpoint, an application or the job result store could not be checked"},
              {10,
               "no pointer is broken, but a job or an application is not restorable, or a job "
               "result is corrupt"}},
};
