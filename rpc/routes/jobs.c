/* Checkpoints, counters, discards, results and the end of jobs: docs/reference/http-api.md sections 5 to
 * 7.
 *
 * Each handler turns JSON into arguments, has a function of store/catalog.h fill the
 * transaction, and ends in hf_call_commit. The rules (retention, what counts as a repetition,
 * what a refusal is) are all in the catalog.
 */
#include "rpc/routes/handlers.h"

#include "base/memory.h"
#include "rpc/guard.h"
#include "rpc/routes/pages.h"
#include "rpc/routes/run_facts.h"
#include "rpc/rpc_state.h"
#include "rpc/sliced_call.h"
#include "rpc/jobs/leader_state.h"
#include "store/borrowed_files.h"
#include "store/catalog_events.h"
#include "store/discard_times.h"
#include "store/events.h"
#include "store/failsafe.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The checkpoint's id in the path. False: the call has been refused. */
static bool id_of_path(struct hf_call *call, uint64_t *out_id)
{
    const char *text = call->params[3];
    char *end;

    *out_id = strtoull(text, &end, 10);
    if (text[0] >= '0' && text[0] <= '9' && *end == '\0' && strlen(text) <= 19)
        return true;
    return hf_call_refuse(call, HF_INVALID, "'%.40s' is not a checkpoint id", text);
}

/* Copies an array of ids, which the caller frees in any case. False: the call has been refused. */
static bool ids_of(struct hf_call *call, json_t *array, uint64_t **out_ids, size_t *out_count)
{
    size_t i;
    json_t *item;

    *out_count = json_array_size(array);
    *out_ids = hf_calloc(*out_count, sizeof **out_ids);
    if (*out_ids == NULL) {
        hf_call_fail(call, HF_NO_MEMORY);
        return false;
    }
    json_array_foreach(array, i, item)
    {
        if (!json_is_integer(item) || json_integer_value(item) < 0)
            return hf_call_refuse(call, HF_INVALID, "element %zu of the ids is not a number", i);
        (*out_ids)[i] = (uint64_t)json_integer_value(item);
    }
    return true;
}

/* With ?run=, a write is a part of a record of failsafe mode. False: it is an ordinary write.
 * *out_is_new: it changes a job of the cluster itself. */
static bool record_merge(struct hf_call *call, struct hf_record_part part, enum hf_status *status,
                         bool *out_is_new)
{
    char run[HF_RUN_NAME_SIZE];

    if (call->req == NULL || strstr(hf_http_query(call->req), "run=") == NULL)
        return false;
    part.run = run;
    *out_is_new = false;
    if (hf_call_query(call, "run", run, sizeof run))
        *status = hf_failsafe_merge(hf_call_edit(call), call->params[2], &part, out_is_new);
    else
        *status = hf_error_set(&call->error, HF_INVALID, "run must be the name of a job's run");
    *out_is_new = *out_is_new && *status == HF_OK && call->txn.op_count > 0;
    return true;
}

/* ------------------------------------------------------------------------- commit */

/* The body of a commit as it was sent: docs/reference/http-api.md section 5. Everything is borrowed from
 * call->body. */
struct commit_texts {
    json_t *properties;
    json_t *discarded;
    json_t *pointer_value;
    json_t *inline_value;
    const char *pointer;
    const char *inline_;
    const char *object; /* properties.object */
    json_int_t id, started, completed, size, num_retained, reserve;
};

static bool commit_numbers_fit(const struct commit_texts *t)
{
    return t->id >= 0 && t->started >= 0 && t->completed >= 0 && t->size >= 0 &&
           t->num_retained >= 0 && t->reserve >= 0;
}

/* False: the call has been refused. */
static bool commit_parse(struct hf_call *call, struct commit_texts *t)
{
    if (!hf_call_unpack(call, "{s:I, s?:o, s:I, s:I, s:I, s:o, s?:o, s?:I, s?:o, s?:I}", "id",
                        &t->id, "pointer", &t->pointer_value, "started_ms", &t->started,
                        "completed_ms", &t->completed, "size", &t->size, "properties",
                        &t->properties, "inline", &t->inline_value, "num_retained",
                        &t->num_retained, "discarded", &t->discarded, "reserve", &t->reserve))
        return false;
    t->pointer = json_string_value(t->pointer_value);
    t->inline_ = json_string_value(t->inline_value);
    t->object = json_string_value(json_object_get(t->properties, "object"));
    if (!json_is_object(t->properties) ||
        (t->discarded != NULL && !json_is_array(t->discarded) && !json_is_null(t->discarded)))
        return hf_call_refuse(call, HF_INVALID,
                              "properties must be an object, and discarded an array of ids");
    if (!commit_numbers_fit(t))
        return hf_call_refuse(call, HF_INVALID, "no number may be negative");
    if (t->pointer == NULL && t->inline_ == NULL && (t->object == NULL || t->object[0] == '\0'))
        return hf_call_refuse(call, HF_INVALID, "pointer, inline or properties.object is required");
    if (t->inline_ != NULL && strlen(t->inline_) > HF_INLINE_MAX * 4 / 3 + 4)
        return hf_call_refuse(call, HF_TOO_LARGE, "inline is larger than %d bytes", HF_INLINE_MAX);
    return true;
}

static bool text_is(const json_t *object, const char *key, const char *text)
{
    const char *value = json_string_value(json_object_get(object, key));

    return value != NULL && strcmp(value, text) == 0;
}

static bool is_discarded_on(const json_t *properties, const char *event)
{
    size_t i;
    json_t *when;

    json_array_foreach(json_object_get(properties, "discard_on"), i, when)
    {
        const char *text = json_string_value(when);
        if (text != NULL && strcmp(text, event) == 0)
            return true;
    }
    return false;
}

/* Flink's CheckpointProperties, as far as retention depends on them. The whole object is stored
 * as well, and given back as it was. */
static void commit_properties(const json_t *properties, struct hf_checkpoint_info *out)
{
    out->is_savepoint = !text_is(properties, "type", "CHECKPOINT");
    const char *after = json_string_value(json_object_get(properties, "post_action"));
    /* Stop-with-savepoint. CheckpointSubsumeHelper treats it differently from other savepoints. */
    out->is_synchronous = out->is_savepoint && after != NULL && strcmp(after, "NONE") != 0;
    out->discard_on_subsume = is_discarded_on(properties, "subsumed");
}

static struct hf_bytes bytes_of(const char *text)
{
    return text == NULL ? (struct hf_bytes){NULL, 0} : HF_BYTES_OF_STRING(text);
}

/* The ids that retention has removed, for the client to delete their files, and the reserved
 * range of ids. */
static json_t *commit_answer(const struct hf_commit_result *result)
{
    json_t *answer = json_object();
    json_t *subsumed = json_array();

    for (size_t i = 0; i < result->subsumed_count; i++)
        json_array_append_new(subsumed, json_integer((json_int_t)result->subsumed[i]));
    json_object_set_new(answer, "subsumed", subsumed);
    if (result->keep_from != 0)
        json_object_set_new(answer, "keep_from", json_integer((json_int_t)result->keep_from));
    if (result->to != 0) {
        json_object_set_new(answer, "from", json_integer((json_int_t)result->from));
        json_object_set_new(answer, "to", json_integer((json_int_t)result->to));
    }
    return answer;
}

static bool state_is_full(struct hf_call *call, const char *cluster_path)
{
    struct hf_quota_use uses[HF_QUOTA_MAX];

    hf_quota_uses(hf_call_pending(call), &call->service->quotas, cluster_path, uses);
    return uses[HF_QUOTA_STATE].limit != 0 &&
           uses[HF_QUOTA_STATE].used >= uses[HF_QUOTA_STATE].limit;
}

/* A client that does not announce holds deletes what its own retention drops. It announces them in
 * a header, because older daemons reject unknown fields. A hold must not make a quota refuse the
 * commit. */
static void commit_hold(struct hf_call *call, struct hf_commit *commit)
{
    struct hf_service *service = call->service;

    commit->can_hold =
        service->ops->mirror_hold != NULL && call->req != NULL &&
        service->ops->mirror_hold(service, call->ref.path, call->params[2], &commit->held) &&
        hf_http_header(call->req, "holdfast-holds") != NULL;
    if (commit->held != 0 && (state_is_full(call, NULL) || state_is_full(call, call->ref.path)))
        commit->held = 0;
}

static bool commit_may_use(struct hf_call *call, const char *uri)
{
    struct hf_service *service = call->service;

    if (uri != NULL && uri[0] != '\0' && service->access != NULL &&
        service->ops->commit_refused != NULL &&
        !hf_access_allows_folder(service->access, call->params[0], call->params[1], uri))
        service->ops->commit_refused(service, call->ref.path, call->params[2], uri);
    return hf_guard_folder(call, uri);
}

static void commit_record(struct hf_call *call, const struct hf_checkpoint_info *checkpoint,
                          const json_t *properties, bool is_merged)
{
    struct hf_run_facts facts;
    json_t *header = hf_run_facts_read(call, call->params[2], &facts);
    const uint64_t failsafe_ms =
        is_merged ? hf_call_query_number(call, "failsafe_ms", 0, facts.wall_ms - 1) : 0;

    if (!is_merged)
        hf_catalog_commit_events(hf_call_edit(call), facts.job, checkpoint, facts.wall_ms);
    else if (failsafe_ms != 0)
        hf_events_failsafe_checkpoint(hf_call_pending(call), call->ref.path,
                                      (struct hf_event){.time_ms = facts.wall_ms,
                                                        .lost_ms = facts.wall_ms - failsafe_ms,
                                                        .checkpoint = checkpoint->id,
                                                        .subject = HF_BYTES_OF_STRING(facts.job)},
                                      &call->txn);
    hf_catalog_runs_committed(hf_call_edit(call), &facts, checkpoint,
                              !is_discarded_on(properties, "canceled"),
                              !is_discarded_on(properties, "failed"));
    json_decref(header);
}

static enum hf_status commit_apply(struct hf_call *call, const struct hf_commit *commit,
                                   const json_t *properties, struct hf_commit_result *out)
{
    const struct hf_record_part part = {.checkpoint = &commit->checkpoint,
                                        .next_id = commit->checkpoint.id + 1};
    enum hf_status status;
    bool is_new;
    const bool is_merged = record_merge(call, part, &status, &is_new);

    if (is_merged) {
        call->is_commit = is_new;
    } else {
        status = hf_catalog_commit(hf_call_edit(call), call->params[2], commit, out);
        is_new = status == HF_OK && call->txn.op_count > 0;
    }
    if (is_new)
        commit_record(call, &commit->checkpoint, properties, is_merged);
    return status;
}

/* A completed checkpoint: one request and one transaction for the new entry, retention, finished
 * discards and the reservation of ids. */
void hf_handler_checkpoint_commit(struct hf_call *call)
{
    struct commit_texts t = {0};
    struct hf_commit commit = {0};
    hf_auto_free uint64_t *discarded = NULL;

    if (!commit_parse(call, &t))
        return;
    commit.checkpoint = (struct hf_checkpoint_info){
        .id = (uint64_t)t.id,
        .started_ms = (uint64_t)t.started,
        .completed_ms = (uint64_t)t.completed,
        .size = (uint64_t)t.size,
        .pointer = bytes_of(t.pointer),
        .inline_ = bytes_of(t.inline_),
    };
    commit_properties(t.properties, &commit.checkpoint);
    /* Only where the daemon may have to delete the files: a savepoint may lie in a foreign
     * folder. */
    if (commit.checkpoint.discard_on_subsume && !commit_may_use(call, t.pointer))
        return;
    /* The daemon reads the object of every entry, with its own storage permissions. */
    if (!commit_may_use(call, t.object))
        return;
    if (!ids_of(call, t.discarded, &discarded, &commit.discarded_count))
        return;
    hf_auto_free struct hf_commit_result *result = hf_calloc(1, sizeof *result);
    /* Sorted keys: a repeated commit has to produce the same bytes, or it would be refused with
     * EXISTS. */
    hf_auto_free char *properties = hf_json_text(t.properties, JSON_COMPACT | JSON_SORT_KEYS);
    enum hf_status status = HF_NO_MEMORY;
    json_t *answer = NULL;
    if (result != NULL && properties != NULL) {
        commit.discarded = discarded;
        commit.num_retained = (uint64_t)t.num_retained;
        commit.reserve = (uint64_t)t.reserve;
        commit.checkpoint.properties = bytes_of(properties);
        commit_hold(call, &commit);
        call->is_commit = true;
        call->committed =
            (struct hf_recent_checkpoint){.id = commit.checkpoint.id,
                                          .started_ms = commit.checkpoint.started_ms,
                                          .completed_ms = commit.checkpoint.completed_ms,
                                          .size = commit.checkpoint.size,
                                          .is_savepoint = commit.checkpoint.is_savepoint};
        status = commit_apply(call, &commit, t.properties, result);
        answer = commit_answer(result);
    }
    /* The status is still HF_NO_MEMORY if there was none for the result or the properties. */
    hf_call_commit(call, status, answer);
}

/* --------------------------------------------------------------------------- lists */

/* An entry of the list: docs/reference/http-api.md section 5. */
static json_t *checkpoint_json(const struct hf_checkpoint_info *info)
{
    return json_pack("{s:I, s:o, s:I, s:I, s:I, s:o?, s:o, s:o}", "id", (json_int_t)info->id,
                     "pointer", hf_json_bytes(info->pointer), "started_ms",
                     (json_int_t)info->started_ms, "completed_ms", (json_int_t)info->completed_ms,
                     "size", (json_int_t)info->size, "properties", hf_json_stored(info->properties),
                     "inline", hf_json_bytes(info->inline_), "quarantined",
                     hf_json_bytes(info->quarantined));
}

/* Appends the checkpoints of the call's job below `path`, which is a cluster or a quarantine of
 * one. `what` is "checkpoints" or "discards". */
static void checkpoints_below(struct hf_keyspace ks, const char *path, struct hf_call *call,
                              const char *what, json_t *list)
{
    char suffix[128];
    struct hf_walk walk;
    struct hf_checkpoint_info info;

    snprintf(suffix, sizeof suffix, "/jobs/%s/%s/", call->params[2], what);
    hf_walk_init(&walk, ks, path, suffix);
    while (hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &info))
            continue;
        json_t *entry = checkpoint_json(&info);
        if (strcmp(what, "discards") == 0)
            json_object_set_new(entry, "written_by_ms",
                                json_integer((json_int_t)hf_discard_written_by(
                                    ks, &walk, &info, call->service->ops->wall_ms(call->service))));
        json_array_append_new(list, entry);
    }
}

/* Jobs that were started from a checkpoint of this one: its files must stay as long as they may
 * be used. An empty folder says that it is not known where, and `holdfast gc` then refuses. */
static json_t *borrowers_json(struct hf_keyspace ks, const char *job)
{
    struct hf_borrower borrower;
    struct hf_walk walk;
    json_t *list = json_array();

    hf_borrowers_walk(&walk, ks, job);
    while (hf_borrowers_next(&walk, &borrower)) {
        if (borrower.root.size > 0 || borrower.is_unreadable)
            json_array_append_new(list, json_pack("{s:s, s:o}", "job", borrower.job, "folder",
                                                  hf_json_bytes(borrower.root)));
    }
    return list;
}

struct others {
    struct hf_sliced_call sliced;
    struct hf_same_id_search search;
    json_t *found; /* in one step */
};

static bool others_step(struct hf_sliced_call *sliced)
{
    struct others *o = HF_CONTAINER_OF(sliced, struct others, sliced);
    bool has_more = sliced->call->service->ops->gc_others(&o->search, o->found);

    for (size_t i = 0; i < json_array_size(o->found); i++)
        hf_sliced_item(sliced, json_incref(json_array_get(o->found, i)));
    json_array_clear(o->found);
    if (o->search.is_corrupt)
        hf_error_set(&sliced->call->error, HF_CORRUPT,
                     "a checkpoint entry of job %s in another cluster is corrupt", o->search.job);
    return has_more;
}

static void others_release(struct hf_sliced_call *sliced)
{
    json_decref(HF_CONTAINER_OF(sliced, struct others, sliced)->found);
}

/* Responds with `answer`, whose reference it takes over, and with "others" from all clusters. */
static void others_search(struct hf_call *call, json_t *answer)
{
    call->answer = answer;
    struct others *o = hf_sliced_new(call, sizeof *o, others_step);
    if (o == NULL)
        return;
    o->search = (struct hf_same_id_search){.ks = o->sliced.ks,
                                           .clusters = call->who.clusters,
                                           .cluster_path = call->ref.path,
                                           .job = call->params[2]};
    o->found = json_array();
    o->sliced.release = others_release;
    hf_sliced_members(&o->sliced, answer, "others");
    hf_sliced_list(&o->sliced, "others");
    hf_sliced_run(&o->sliced);
}

void hf_handler_checkpoint_list(struct hf_call *call)
{
    uint64_t revision;
    struct hf_keyspace ks = call->service->ops->confirmed(call->service, &revision);
    struct hf_former_walk former = {0};
    struct hf_payload_info graph;
    json_t *checkpoints = json_array();
    json_t *discards = json_array();
    json_t *formers = json_array();
    struct hf_cluster_info cluster;
    char data[HF_KEY_SIZE_MAX + 1];

    checkpoints_below(ks, call->ref.path, call, "checkpoints", checkpoints);
    checkpoints_below(ks, call->ref.path, call, "discards", discards);
    while (hf_former_walk_next(ks, call->ref.path, &former))
        checkpoints_below(ks, former.prefix, call, "checkpoints", formers);
    json_t *answer =
        json_pack("{s:I, s:o, s:o, s:o, s:o, s:I}", "next_id",
                  (json_int_t)hf_counter_get(ks, &call->ref, call->params[2]), "checkpoints",
                  checkpoints, "discards", discards, "of_former_owners", formers, "borrowers",
                  borrowers_json(ks, call->params[2]), "revision", (json_int_t)revision);

    const bool has_graph = hf_payload_get(ks, &call->ref, "graphs", call->params[2], &graph);
    hf_failsafe_json_add(call->service, ks, call->ref.path, has_graph ? &graph : NULL, answer);
    snprintf(data, sizeof data, "%s/jobs/%.32s", call->ref.path, call->params[2]);
    hf_store_json_add(call->service, answer);
    if (json_array_size(formers) > 0)
        json_object_set_new(
            answer, "set_aside_ms",
            json_integer((json_int_t)hf_job_set_aside_ms(ks, &call->ref, call->params[2])));
    json_object_set_new(
        answer, "leader",
        json_string(hf_leader_state_name(hf_leader_state_get(call->service, ks, call->ref.path))));
    if (hf_cluster_get(ks, &call->ref, &cluster))
        hf_origin_json_add(ks, data, cluster.storage_dir, answer);
    if (hf_call_query_true(call, "recent"))
        json_object_set_new(answer, "recent",
                            hf_recent_json(call->rpc->recent, call->ref.path, call->params[2]));
    /* Too much work for a call that each JobManager makes. */
    if (hf_call_query_true(call, "others") && call->who.role != HF_ROLE_JOBMANAGER)
        others_search(call, answer);
    else
        hf_call_answer(call, answer);
}

/* The entry leaves the list and becomes a discard; its files are deleted afterwards. */
void hf_handler_checkpoint_delete(struct hf_call *call)
{
    uint64_t id;
    bool removed = false;

    if (!id_of_path(call, &id))
        return;
    enum hf_status status =
        hf_catalog_checkpoint_delete(hf_call_edit(call), call->params[2], id, &removed);
    hf_call_commit(call, status, json_pack("{s:b}", "removed", removed));
}

/* Removes all entries without discards, for Flink's clearEntries: the files stay. */
void hf_handler_checkpoint_clear(struct hf_call *call)
{
    uint64_t removed = 0;

    enum hf_status status =
        hf_catalog_checkpoints_clear(hf_call_edit(call), call->params[2], &removed);
    hf_call_commit(call, status, json_pack("{s:I}", "removed", (json_int_t)removed));
}

void hf_handler_checkpoint_quarantine(struct hf_call *call)
{
    uint64_t id;
    const char *reason;

    if (id_of_path(call, &id) && hf_call_reason(call, &reason))
        hf_call_commit(
            call, hf_catalog_checkpoint_quarantine(hf_call_edit(call), call->params[2], id, reason),
            json_object());
}

void hf_handler_checkpoint_release(struct hf_call *call)
{
    uint64_t id;

    if (id_of_path(call, &id))
        hf_call_commit(
            call, hf_catalog_checkpoint_quarantine(hf_call_edit(call), call->params[2], id, ""),
            json_object());
}

/* The client has deleted the files of these checkpoints. Unknown ids are skipped, so the call
 * can be repeated. */
void hf_handler_discards_done(struct hf_call *call)
{
    json_t *array;
    hf_auto_free uint64_t *ids = NULL;
    size_t count;
    uint64_t struck = 0;

    if (!hf_call_unpack(call, "{s:o}", "ids", &array))
        return;
    if (!json_is_array(array)) {
        hf_call_refuse(call, HF_INVALID, "ids must be an array of numbers");
        return;
    }
    if (!ids_of(call, array, &ids, &count))
        return;
    enum hf_status status =
        hf_catalog_discards_done(hf_call_edit(call), call->params[2], ids, count, &struck);
    hf_call_commit(call, status, json_pack("{s:I}", "struck", (json_int_t)struck));
}

/* {key: number} with a number of at least 1. False: the call has been refused. */
static bool number_of_body(struct hf_call *call, const char *key, json_int_t *out)
{
    if (!hf_call_unpack(call, "{s:I}", key, out))
        return false;
    return *out >= 1 || hf_call_refuse(call, HF_INVALID, "%s must be at least 1", key);
}

/* Ids for the next checkpoints. A run never gets an ID twice: two checkpoints with one ID
 * would write to the same folder. */
void hf_handler_counter_reserve(struct hf_call *call)
{
    json_int_t count;
    uint64_t from = 0;
    uint64_t to = 0;

    if (!number_of_body(call, "count", &count))
        return;
    enum hf_status status = hf_catalog_counter_reserve(hf_call_edit(call), call->params[2],
                                                       (uint64_t)count, &from, &to);
    if (status == HF_OK) {
        struct hf_run_facts facts;
        json_t *header = hf_run_facts_read(call, call->params[2], &facts);
        hf_catalog_runs_reserved(hf_call_edit(call), &facts, from, (uint64_t)count);
        json_decref(header);
    }
    hf_call_commit(call, status,
                   json_pack("{s:I, s:I}", "from", (json_int_t)from, "to", (json_int_t)to));
}

/* Flink's CheckpointIDCounter.setCount, used when a job starts from a savepoint. The counter
 * never goes down. */
void hf_handler_counter_raise(struct hf_call *call)
{
    json_int_t to;
    enum hf_status status;
    bool is_new;

    if (!number_of_body(call, "to", &to))
        return;
    uint64_t next = (uint64_t)to;
    if (!record_merge(call, (struct hf_record_part){.next_id = next}, &status, &is_new))
        status = hf_catalog_counter_raise(hf_call_edit(call), call->params[2], (uint64_t)to, &next);
    hf_call_commit(call, status, json_pack("{s:I}", "next_id", (json_int_t)next));
}

/* ------------------------------------------------------------------------- results */

static const char *result_state(enum hf_result_state state)
{
    return state == HF_RESULT_DIRTY ? "dirty" : state == HF_RESULT_CLEAN ? "clean" : "tombstone";
}

/* An entry of the list of results. A result that cannot be parsed shows as null. */
static json_t *result_json(const char *id, const struct hf_result_info *info)
{
    return json_pack("{s:s, s:s, s:o?, s:o}", "id", id, "state", result_state(info->state),
                     "result", hf_json_stored(info->json), "quarantined",
                     hf_json_bytes(info->quarantined));
}

/* Records how a job has ended. From then on its graph is not offered for recovery. */
/* A record of failsafe mode has ended a job in a quarantine or in the trash, whose run is still open. */
static bool has_ended_aside(struct hf_call *call)
{
    const struct hf_keyspace ks = hf_call_edit(call).ks;
    struct hf_payload_info graph;
    struct hf_job_run run;

    return call->txn.op_count > 0 &&
           !hf_payload_get(ks, &call->ref, "graphs", call->params[2], &graph) &&
           hf_runs_newest(ks, call->ref.path, call->params[2], &run) && run.status == HF_RUN_OPEN;
}

void hf_handler_result_put(struct hf_call *call)
{
    json_t *result;

    if (!hf_call_unpack(call, "{s:o}", "result", &result))
        return;
    /* Sorted keys, so that a repeated call has the same bytes. */
    hf_auto_free char *text = hf_json_text(result, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
    enum hf_status status = HF_NO_MEMORY;
    const bool is_of_job = strcmp(call->kind, "results") == 0;
    bool is_new = false;
    if (text != NULL &&
        !(is_of_job && record_merge(call, (struct hf_record_part){.result = bytes_of(text)},
                                    &status, &is_new))) {
        status = hf_catalog_result_put(hf_call_edit(call), call->kind, call->params[2],
                                       HF_BYTES_OF_STRING(text));
        is_new = status == HF_OK && call->txn.op_count > 0;
    }
    if (is_of_job && (is_new || (status == HF_OK && has_ended_aside(call)))) {
        char cause[HF_RUNS_TEXT_MAX + 1];
        struct hf_run_facts facts;
        json_t *header = hf_run_facts_read(call, call->params[2], &facts);
        hf_catalog_runs_ended(hf_call_edit(call), &facts, hf_run_result_read(result, cause), cause);
        json_decref(header);
    }
    hf_call_commit(call, status, json_object());
}

/* The JobManager has cleaned up after the job. `keep` false turns the result into a tombstone,
 * which still keeps an old graph from coming back. */
void hf_handler_result_clean(struct hf_call *call)
{
    int keep;

    if (hf_call_unpack(call, "{s:b}", "keep", &keep))
        hf_call_commit(
            call,
            hf_catalog_result_clean(hf_call_edit(call), call->kind, call->params[2], keep != 0),
            json_object());
}

void hf_handler_result_quarantine(struct hf_call *call)
{
    const char *reason;

    if (hf_call_reason(call, &reason))
        hf_call_commit(
            call,
            hf_catalog_result_quarantine(hf_call_edit(call), call->kind, call->params[2], reason),
            json_object());
}

/* Tombstones are not results for Flink, and are left out. */
void hf_handler_result_list(struct hf_call *call)
{
    char suffix[64];
    char wanted[16] = "";
    struct hf_keyspace ks = hf_call_confirmed(call);
    struct hf_walk walk;
    struct hf_result_info info;

    if (!hf_page_text(call, "state", wanted, sizeof wanted))
        return;
    if (wanted[0] != '\0' && strcmp(wanted, "dirty") != 0 && strcmp(wanted, "clean") != 0) {
        hf_call_refuse(call, HF_INVALID, "?state= must be dirty or clean");
        return;
    }
    json_t *list = json_array();
    snprintf(suffix, sizeof suffix, "/%s/", call->kind);
    hf_walk_init(&walk, ks, call->ref.path, suffix);
    while (hf_walk_step(&walk)) {
        if (!hf_result_decode(&walk.entry, &info) || info.state == HF_RESULT_TOMBSTONE)
            continue;
        if (wanted[0] == '\0' || strcmp(wanted, result_state(info.state)) == 0)
            json_array_append_new(list, result_json(walk.rest, &info));
    }
    hf_call_answer(call, json_pack("{s:o}", call->kind, list));
}

void hf_handler_result_get(struct hf_call *call)
{
    struct hf_result_info info;

    if (!hf_result_get(hf_call_confirmed(call), &call->ref, call->kind, call->params[2], &info) ||
        info.state == HF_RESULT_TOMBSTONE)
        hf_call_refuse(call, HF_NOT_FOUND, "no %s for %s", call->kind, call->params[2]);
    else
        hf_call_answer(call, result_json(call->params[2], &info));
}

/* ------------------------------------------------------------------------ clean-up */

/* Removes a job's state; a job whose end is not recorded goes to the trash, where it can be
 * restored. */
void hf_handler_job_clean(struct hf_call *call)
{
    char trash[33];
    bool removed = false;
    bool trashed = false;

    hf_call_trash_id(call, trash);
    enum hf_status status =
        hf_catalog_job_clean(hf_call_edit(call), call->params[2], hf_call_query_true(call, "trash"),
                             trash, call->service->ops->wall_ms(call->service), &removed, &trashed);
    if (status == HF_OK)
        hf_catalog_runs_cleaned(hf_call_edit(call), call->params[2],
                                call->service->ops->wall_ms(call->service));
    hf_call_commit(call, status,
                   json_pack("{s:b, s:s?}", "removed", removed, "trash", trashed ? trash : NULL));
}

/* Removes all HA data of the cluster, after its application has ended or to undo an import. */
void hf_handler_cluster_delete(struct hf_call *call)
{
    char trash[33];
    bool purges = hf_call_query_true(call, "purge");
    bool removed = false;
    uint64_t trashed = 0;

    hf_call_trash_id(call, trash);
    enum hf_status status =
        hf_catalog_cluster_delete(hf_call_edit(call), purges ? NULL : trash,
                                  call->service->ops->wall_ms(call->service), &removed, &trashed);
    hf_call_commit(call, status,
                   json_pack("{s:b, s:I}", "removed", removed, "trashed", (json_int_t)trashed));
}
