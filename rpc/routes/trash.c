/* The trash, and the deletion of clusters and jobs by an administrator: docs/reference/http-api.md
 * section 7. GET of a deletion returns its plan, and POST carries out exactly that plan. */
#include "rpc/routes/handlers.h"

#include "base/memory.h"
#include "base/text.h"
#include "gc/recovery_choice.h"
#include "gc/store_age.h"
#include "gc/sweep/storage_dir.h"
#include "rpc/jobs/job_view.h"
#include "rpc/jobs/zookeeper_clusters.h"
#include "rpc/routes/pages.h"
#include "rpc/sliced_call.h"
#include "store/catalog_deletion.h"
#include "store/catalog_runs.h"
#include "store/events.h"
#include "store/failsafe.h"
#include "store/observed.h"
#include "store/trash_payloads.h"
#include "store/yarn_records.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ------------------------------------------------------------------------------ the plan */

/* Each new leader reads a quarantined payload again. */
static bool is_recovered(struct hf_edit e, const char *kind, const char *id)
{
    struct hf_payload_info payload;

    return hf_payload_get(e.ks, e.ref, kind, id, &payload) &&
           !hf_payload_is_ended(e.ks, e.ref, kind, id, &payload);
}

/* The fencing token in the name of a checkpoint's object, or 0. */
static uint64_t token_of(const struct hf_checkpoint_info *checkpoint)
{
    json_auto_t *properties = hf_json_stored(checkpoint->properties);
    const char *slash =
        strrchr(hf_text_or(json_string_value(json_object_get(properties, "object")), ""), '/');
    struct hf_object_name name;

    return slash != NULL && hf_object_name_parse(HF_BYTES_OF_STRING(slash + 1), &name) ? name.token
                                                                                       : 0;
}

/* The checkpoint that the plugin tries first, or null. *out_has_any: the job has checkpoints. */
static json_t *resume_point(struct hf_service *service, struct hf_edit e, const char *job,
                            bool *out_has_any)
{
    struct hf_store_age store = {service->store_made_ms != NULL ? *service->store_made_ms : 0, 0};
    struct hf_checkpoint_info newest = {.id = 0};
    struct hf_checkpoint_info info;
    struct hf_walk walk;
    char suffix[64];
    enum hf_recovery_choice choice = HF_RECOVERS_NOTHING;

    snprintf(suffix, sizeof suffix, "/jobs/%s/checkpoints/", job);
    hf_walk_init(&walk, e.ks, e.ref->path, suffix);
    service->ops->confirmed(service, &store.revision);
    *out_has_any = false;
    while (hf_walk_step(&walk)) {
        *out_has_any = true;
        if (!hf_checkpoint_decode(walk.entry.value, &info))
            continue;
        if (hf_recovery_choice_offer(&choice, info.quarantined))
            newest = info;
    }
    if (choice == HF_RECOVERS_NOTHING)
        return json_null();
    const bool is_from_backup = hf_is_from_backup(store, token_of(&newest), newest.completed_ms);
    return json_pack("{s:I, s:o, s:I, s:o*}", "id", (json_int_t)newest.id, "path",
                     hf_json_bytes(newest.pointer), "completed_ms", (json_int_t)newest.completed_ms,
                     "from_backup", is_from_backup ? json_true() : NULL);
}

static bool has_other_origin(const struct hf_service *service, struct hf_edit e, const char *job)
{
    json_auto_t *facts = hf_store_json_add(service, json_object());
    struct hf_cluster_info cluster;
    char data[HF_KEY_SIZE_MAX + 1];

    snprintf(data, sizeof data, "%s/jobs/%.32s", e.ref->path, job);
    if (hf_cluster_get(e.ks, e.ref, &cluster))
        hf_origin_json_add(e.ks, data, cluster.storage_dir, facts);
    const json_t *store = json_object_get(json_object_get(facts, "origin"), "store_id");
    return store != NULL && !json_equal(store, json_object_get(facts, "store_id"));
}

static json_t *planned_jobs(struct hf_call *call, struct hf_edit e, const char *only)
{
    json_auto_t *all = hf_jobs_json(call, e.ref);
    json_t *list = json_array();
    json_t *job;
    size_t i;

    json_array_foreach(all, i, job)
    {
        const char *id = json_string_value(json_object_get(job, "id"));
        if (id == NULL || (only[0] != '\0' && strcmp(id, only) != 0))
            continue;
        bool has_checkpoints;
        json_t *checkpoint = resume_point(call->service, e, id, &has_checkpoints);
        bool can_start = !has_checkpoints || json_is_object(checkpoint);
        json_object_set_new(job, "recovered",
                            json_boolean(can_start && is_recovered(e, "graphs", id)));
        json_object_set_new(job, "checkpoint", checkpoint);
        if (!has_checkpoints && has_other_origin(call->service, e, id))
            json_object_set_new(job, "from_backup", json_true());
        json_array_append(list, job);
    }
    return list;
}

static json_t *recovered_applications(struct hf_edit e)
{
    json_t *list = json_array();
    struct hf_walk walk;

    hf_walk_init(&walk, e.ks, e.ref->path, "/applications/");
    while (hf_walk_step(&walk)) {
        if (is_recovered(e, "applications", walk.rest))
            json_array_append_new(list, json_string(walk.rest));
    }
    return list;
}

static json_t *quarantine_ids(struct hf_edit e)
{
    struct hf_former_info info;
    json_t *list = json_array();
    char id[33] = "";

    while (hf_former_next(e.ks, e.ref, id, &info))
        json_array_append_new(list, json_string(id));
    return list;
}

/* Returns `out`. Only the routes of an application have a kind. */
static const char *target_of(const struct hf_call *call, char out[HF_DELETION_TARGET_SIZE])
{
    const bool is_application = call->route->kind != NULL;

    snprintf(
        out, HF_DELETION_TARGET_SIZE, "%s%.32s", is_application ? HF_DELETION_APPLICATION : "",
        is_application || strstr(call->route->pattern, "{job}") != NULL ? call->params[2] : "");
    return out;
}

/* A name for the command line. Others are not printed, because they would need quotes. */
static bool is_plain(const char *name)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./";

    return name[0] != '-' && name[strspn(name, plain)] == '\0';
}

/* For a cluster that is not registered: names the command for what the daemon has of that name. A
 * cluster-id on ZooKeeper may contain a slash, which the client takes for a namespace. */
static void other_command_add(struct hf_call *call, struct hf_keyspace ks)
{
    struct hf_service *service = call->service;
    struct hf_observed_cluster observed;
    struct hf_cluster_ref ref;
    char name[2 * HF_CALL_PARAM_SIZE];

    snprintf(name, sizeof name, "%s/%s", call->params[0], call->params[1]);
    const char *id = strcmp(call->params[0], "default") == 0 ? call->params[1] : name;
    const bool has_znodes = hf_clusters_fit(call->who.clusters, "default", id) &&
                            hf_zookeeper_has_znodes(ks, service->config, id);
    if (has_znodes && hf_yarn_is_cluster(id) && is_plain(id)) {
        hf_error_set(&call->error, HF_NOT_FOUND,
                     "cluster %s is in the daemon's ZooKeeper tree. After the end of its YARN "
                     "application, run `holdfast orphans clean %s --from zookeeper:daemon --wait`",
                     id, id);
    } else if (has_znodes) {
        hf_error_set(&call->error, HF_NOT_FOUND,
                     "cluster %s uses the ZooKeeper-compatible endpoint. Stop its JobManagers, and "
                     "run `holdfast orphans clean %s --from zookeeper:daemon "
                     "--standalone --wait`. If it runs on Kubernetes, use --kubernetes instead of "
                     "--standalone",
                     id, is_plain(id) ? id : "CLUSTER");
    } else if (hf_observed_ref_find(&ref, ks, call->params[0], call->params[1]) &&
               hf_observed_cluster_get(ks, &ref, &observed)) {
        hf_error_set(&call->error, HF_NOT_FOUND,
                     "cluster %s is only observed, and its HA metadata is not in Holdfast. To "
                     "delete its history, run `holdfast observed forget %s`",
                     name, is_plain(name) ? name : "CLUSTER");
    }
}

/* The stored sessions are not ordered by cluster, but the leader's table has all of them. */
static bool session_find(struct hf_call *call, struct hf_keyspace ks, struct hf_session_info *out)
{
    struct hf_session_id id;

    for (bool is_first = true;
         hf_sessions_member_next(call->service->sessions, call->ref.path, is_first, &id);
         is_first = false) {
        if (hf_session_get(ks, id, out))
            return true;
    }
    return false;
}

void hf_handler_deletion_plan(struct hf_call *call)
{
    struct hf_edit e = {.ks = hf_call_confirmed(call), .ref = &call->ref, .err = &call->error};
    char target[HF_DELETION_TARGET_SIZE];
    struct hf_deployment_info deployment;
    struct hf_observed_cluster observed;
    struct hf_yarn_election election;
    struct hf_session_info session;
    struct hf_cluster_info info;
    char id[33];

    enum hf_status status = hf_deletion_plan(e, target_of(call, target), id);
    if (status == HF_NOT_FOUND && !hf_cluster_get(e.ks, e.ref, &info))
        other_command_add(call, e.ks);
    if (status != HF_OK) {
        hf_call_fail(call, status);
        return;
    }
    bool has_session = session_find(call, e.ks, &session);
    hf_yarn_election_get(e.ks, e.ref->path, UINT64_MAX, &election);
    hf_call_answer(
        call, json_pack("{s:s, s:s?, s:o, s:o, s:o, s:b, s:b, s:I, s:I, s:I, s:s, s:o*, s:b}",
                        "plan", id, "session", has_session ? session.holder : NULL, "jobs",
                        planned_jobs(call, e, target), "applications", recovered_applications(e),
                        "quarantines", target[0] == '\0' ? quarantine_ids(e) : json_array(),
                        "application", hf_deployment_get(e.ks, e.ref, &deployment), "observed",
                        hf_observed_cluster_get(e.ks, e.ref, &observed), "keep_ms",
                        (json_int_t)call->service->config->trash_keep, "standby_ended_ms",
                        (json_int_t)hf_events_standby_ended_ms(e.ks, e.ref->path), "elected_ms",
                        (json_int_t)election.ms, "elected", election.holder, "yarn",
                        hf_yarn_json(e.ks, e.ref->path), "failsafe_leader",
                        hf_failsafe_may_run(e.ks, e.ref->path)));
}

/* The daemon's record is as old as its last scan, so a client that has asked YARN itself may override it. */
static enum hf_status yarn_check(struct hf_call *call, struct hf_edit e)
{
    struct hf_yarn_record record;
    char id[HF_YARN_ID_SIZE];

    if (hf_yarn_last_application(e.ks, e.ref->path, id)[0] == '\0' ||
        hf_call_query_true(call, "yarn_ended"))
        return HF_OK;
    if (!hf_yarn_record_of_cluster(e.ks, e.ref->path, &record))
        record = (struct hf_yarn_record){0};
    const bool has_ended = hf_yarn_has_ended(record.application.state);
    if (has_ended && !record.flags.is_wanted)
        return HF_OK;
    return hf_error_set(e.err, HF_CONFLICT,
                        "the YARN application %s %s. Use `holdfast clusters delete` or `holdfast "
                        "jobs delete`, which ask the ResourceManager, or add ?yarn_ended=true if "
                        "every application with this cluster ID has ended",
                        id,
                        has_ended ? "has ended, but another one may use its cluster ID"
                        : record.application.state == HF_YARN_ACTIVE
                            ? "has not ended"
                            : "is not known to have ended");
}

/* A JobManager can need its cluster without a session: between two YARN attempts, or in failsafe mode.
 * It reads an application only at its start, and YARN keeps restarting one that fails there. */
static enum hf_status end_check(struct hf_call *call, struct hf_edit e, const char *target,
                                const char *plan)
{
    struct hf_trash_info done;

    if (hf_catalog_trash_get(e.ks, plan, &done) || hf_deletion_application(target) != NULL)
        return HF_OK;
    if (hf_failsafe_may_run(e.ks, e.ref->path) && !hf_call_query_true(call, "failsafe_ended"))
        return hf_error_set(e.err, HF_CONFLICT,
                            "the last leader has no session, but may still be running in failsafe "
                            "mode. If it has stopped, add ?failsafe_ended=true");
    return yarn_check(call, e);
}

/* The client has read them from the storage, where they wait after an outage. */
static enum hf_status savepoints_record(struct hf_edit e, const char *target, json_t *savepoints,
                                        uint64_t now_ms)
{
    const char *job;
    json_t *each;

    if (savepoints != NULL && !json_is_object(savepoints))
        return hf_error_set(e.err, HF_INVALID, "savepoints must be an object");
    json_object_foreach(savepoints, job, each)
    {
        const char *path;
        json_int_t id;
        json_int_t ms;
        if (!hf_job_id_is_valid(job) || (target[0] != '\0' && strcmp(job, target) != 0) ||
            json_unpack(each, "{s:s, s:I, s:I}", "path", &path, "id", &id, "completed_ms", &ms) !=
                0 ||
            id < 0 || ms < 0)
            return hf_error_set(e.err, HF_INVALID,
                                "savepoints must map the IDs of the deleted jobs to a path, an id "
                                "and completed_ms");
        const struct hf_run_facts facts = {
            .job = job,
            .wall_ms = now_ms,
            .name = "",
            .savepoint = {(uint64_t)id, (uint64_t)ms, HF_BYTES_OF_STRING(path)}};
        hf_catalog_runs_savepoint(e, &facts);
    }
    return HF_OK;
}

void hf_handler_deletion(struct hf_call *call)
{
    uint64_t now_ms = call->service->ops->wall_ms(call->service);
    char target[HF_DELETION_TARGET_SIZE];
    json_t *files = NULL;
    json_t *savepoints = NULL;
    const char *id;

    if (!hf_call_unpack(call, "{s:s, s?o, s?o}", "plan", &id, "files", &files, "savepoints",
                        &savepoints))
        return;
    hf_auto_free char *note = json_is_object(files) ? json_dumps(files, JSON_COMPACT) : NULL;
    if (files != NULL && (note == NULL || strlen(note) > HF_DELETION_FILES_BYTES_MAX)) {
        hf_call_refuse(call, HF_INVALID, "files must be an object of at most 64 KiB");
        return;
    }
    if (!hf_job_id_is_valid(id)) {
        hf_call_refuse(call, HF_INVALID,
                       "plan must be the 32 hex digits that GET of this path returns");
        return;
    }
    snprintf(call->note, sizeof call->note, " trash %s", id);
    struct hf_edit e = hf_call_edit(call);
    if (note != NULL)
        hf_deletion_files_put(e.txn, id, HF_BYTES_OF_STRING(note));
    enum hf_status status = savepoints_record(e, target_of(call, target), savepoints, now_ms);
    if (status == HF_OK)
        status = hf_catalog_delete(e, target, id, now_ms);
    hf_call_commit(call, status == HF_OK ? end_check(call, e, target, id) : status,
                   json_pack("{s:s}", "trash", id));
}

/* ----------------------------------------------------------------------------- the trash */

struct entry {
    struct hf_trash_info info; /* with the job of a deletion */
    char application[HF_JOB_ID_SIZE];
    bool is_deletion;
};

static bool entry_get(struct hf_keyspace ks, const char *id, struct entry *out)
{
    char target[HF_DELETION_TARGET_SIZE];

    if (!hf_catalog_trash_get(ks, id, &out->info))
        return false;
    out->application[0] = '\0';
    out->is_deletion = hf_deletion_get(ks, out->info.cluster, id, target);
    if (out->is_deletion) {
        const char *application = hf_deletion_application(target);
        snprintf(application != NULL ? out->application : out->info.job, HF_JOB_ID_SIZE, "%.32s",
                 application != NULL ? application : target);
    }
    return true;
}

static const char *entry_kind(const struct entry *entry)
{
    if (entry->application[0] != '\0')
        return "application";
    return entry->info.job[0] != '\0' ? "job" : entry->is_deletion ? "cluster" : "quarantine";
}

struct page {
    struct hf_sliced_call sliced;
    struct hf_walk walk;
    char after[HF_CALL_PARAM_SIZE];
    uint64_t left;
};

static bool page_step(struct hf_sliced_call *sliced)
{
    struct page *p = HF_CONTAINER_OF(sliced, struct page, sliced);
    const char *id = p->walk.rest;
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    struct entry entry;

    if (!hf_walk_step(&p->walk))
        return false;
    if (strchr(id, '/') != NULL || !entry_get(sliced->ks, id, &entry) ||
        !hf_cluster_ref_names(entry.info.cluster, ns, name, sizeof ns) ||
        !hf_clusters_fit_path(sliced->call->who.clusters, entry.info.cluster))
        return true;
    if (p->left-- == 0) {
        hf_sliced_member(sliced, "next", json_string(p->after));
        return false;
    }
    hf_sliced_item(sliced, json_pack("{s:s, s:s, s:s, s:s, s:s?, s:s*, s:I}", "id", id, "kind",
                                     entry_kind(&entry), "namespace", ns, "cluster", name, "job",
                                     entry.info.job[0] != '\0' ? entry.info.job : NULL,
                                     "application", hf_text_or(entry.application, NULL),
                                     "deleted_ms", (json_int_t)entry.info.deleted_ms));
    snprintf(p->after, sizeof p->after, "%.200s", id);
    return true;
}

/* Trash IDs have no meaningful order. */
void hf_handler_trash(struct hf_call *call)
{
    struct page *p = hf_sliced_new(call, sizeof *p, page_step);
    char from[HF_CALL_PARAM_SIZE + 16];

    if (p == NULL)
        return;
    p->left = hf_page_limit(call);
    if (!hf_page_text(call, "after", p->after, sizeof p->after))
        return;
    snprintf(from, sizeof from, "/trash/%s\x01", p->after);
    hf_walk_init(&p->walk, p->sliced.ks, "/trash/", "");
    hf_keyspace_seek(&p->walk.iter, p->sliced.ks, HF_BYTES_OF_STRING(from));
    hf_sliced_list(&p->sliced, "trash");
    hf_sliced_run(&p->sliced);
}

struct contents {
    struct hf_service *service;
    struct hf_keyspace ks;
    const char *cluster_path;
    const char *storage_dir;
    json_t *jobs;
    json_t *applications;
};

static void contents_add(void *arg, const struct hf_trash_payload *payload)
{
    const struct contents *contents = arg;
    struct hf_checkpoint_info info;
    struct hf_walk walk;

    if (payload->has_ended)
        return;
    if (!payload->is_graph) {
        json_array_append_new(contents->applications, hf_payload_json(payload->id, &payload->info));
        return;
    }
    json_t *checkpoints = json_array();
    hf_walk_init(&walk, contents->ks, payload->data, "/checkpoints/");
    while (hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &info))
            continue;
        json_auto_t *properties = hf_json_stored(info.properties);
        json_array_append_new(
            checkpoints,
            json_pack("{s:I, s:o, s:I, s:O*, s:o}", "id", (json_int_t)info.id, "pointer",
                      hf_json_bytes(info.pointer), "completed_ms", (json_int_t)info.completed_ms,
                      "object", json_object_get(properties, "object"), "quarantined",
                      hf_json_bytes(info.quarantined)));
    }
    const char *reason = payload->info.quarantined;
    json_t *job = json_pack("{s:s, s:s?, s:o}", "id", payload->id, "quarantined",
                            reason[0] != '\0' ? reason : NULL, "checkpoints", checkpoints);
    hf_failsafe_json_add(contents->service, contents->ks, contents->cluster_path, &payload->info,
                         job);
    hf_origin_json_add(contents->ks, payload->data, contents->storage_dir, job);
    json_array_append_new(contents->jobs, job);
}

/* Includes what a client needs to verify the unfinished jobs and applications of the entry. */
static json_t *restore_answer(struct hf_service *service, struct hf_edit e, const char *id,
                              const struct entry *entry, bool quarantined)
{
    struct hf_cluster_info cluster;
    struct contents contents = {service,      e.ks,        e.ref->path, cluster.storage_dir,
                                json_array(), json_array()};
    struct hf_bytes note;
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    if (!hf_cluster_ref_names(e.ref->path, ns, name, sizeof ns))
        ns[0] = name[0] = '\0';
    if (!hf_deletion_registration(e.ks, e.ref, id, &cluster))
        cluster.storage_dir[0] = '\0';
    hf_trash_payloads_visit(e.ks, e.ref->path, id, contents_add, &contents);
    json_t *files = hf_deletion_files_get(e.ks, id, &note)
                        ? json_loadb((const char *)note.data, note.size, 0, NULL)
                        : NULL;
    return json_pack("{s:s, s:s?, s:b, s:s, s:s, s:s, s:o, s:o, s:s*, s:o*}", "kind",
                     entry_kind(entry), "job", entry->info.job[0] != '\0' ? entry->info.job : NULL,
                     "quarantined", quarantined, "namespace", ns, "cluster", name, "storage_dir",
                     cluster.storage_dir, "jobs", contents.jobs, "applications",
                     contents.applications, "application", hf_text_or(entry->application, NULL),
                     "files", files);
}

/* Fills call->txn from `ks`, and *out_answer on success. The path names no cluster, so the caller's
 * access is checked here. */
static enum hf_status restore(struct hf_call *call, struct hf_keyspace ks, json_t **out_answer)
{
    const char *id = call->params[0];
    struct hf_cluster_ref ref;
    struct hf_edit e = {.ks = ks, .ref = &ref, .txn = &call->txn, .err = &call->error};
    struct entry entry;

    if (!hf_job_id_is_valid(id))
        return hf_error_set(e.err, HF_INVALID, "a trash id must be 32 lower-case hex digits");
    if (!entry_get(ks, id, &entry))
        return hf_error_set(e.err, HF_NOT_FOUND, "there is no '%s' in the trash", id);
    if (!hf_clusters_fit_path(call->who.clusters, entry.info.cluster))
        return hf_error_set(e.err, HF_FORBIDDEN,
                            "%s is not allowed to access the cluster that '%s' belongs to",
                            call->who.name, id);
    snprintf(ref.path, sizeof ref.path, "%s", entry.info.cluster);
    bool quarantined = entry.info.job[0] == '\0';
    enum hf_status status =
        entry.is_deletion ? hf_catalog_deletion_undo(
                                e, id, call->service->ops->wall_ms(call->service), &quarantined)
                          : hf_catalog_trash_restore(e, id);
    if (status == HF_OK)
        *out_answer = restore_answer(call->service, e, id, &entry, quarantined);
    return status;
}

/* The transaction is not submitted. */
void hf_handler_trash_restore_plan(struct hf_call *call)
{
    json_t *answer = NULL;
    enum hf_status status = restore(call, hf_call_confirmed(call), &answer);

    if (status == HF_OK)
        hf_call_answer(call, answer);
    else
        hf_call_fail(call, status);
}

void hf_handler_trash_restore(struct hf_call *call)
{
    json_t *answer = NULL;
    enum hf_status status = restore(call, hf_call_pending(call), &answer);

    json_object_set_new(answer, "restored", json_true());
    hf_call_commit(call, status, answer);
}
