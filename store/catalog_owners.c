/* Owners of a cluster. When another owner comes, what the former one left is set aside, so that
 * the new JobManager does not start the other's jobs. A person adopts or discards the set
 * later.
 *
 * The way of the data, each step one transaction that moves whole prefixes:
 *
 *   <c>/graphs/… and so on           the present owner's
 *   <c>/former/<id>/graphs/…         set aside; store/catalog_adoption.c moves it back
 *   /trash/<id>/former/graphs/…      discarded, or the oldest of too many sets
 *
 * "<c>/trashed/<id>" marks a set in the trash. Its checkpoints can still be restored, so
 * hf_former_walk_next finds them there when their files are judged.
 *
 * What an earlier deployment of an application left is quarantined in the same way. Such a set
 * has the same ID in `owner` and `next`. It goes to the trash at once if the Flink Kubernetes
 * Operator has deleted the deployment's marker ConfigMap. */
#include "store/catalog_deletion.h"
#include "store/catalog_parts.h"
#include "store/events.h"
#include "store/failsafe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct hf_field hf_owner_fields[] = {HF_FIELD(TEXT, struct hf_cluster_owner, id),
                                           HF_FIELD(TEXT, struct hf_cluster_owner, name),
                                           HF_FIELD(U64, struct hf_cluster_owner, since_ms),
                                           {0}};

const struct hf_field hf_former_fields[] = {HF_FIELD(TEXT, struct hf_former_info, owner.id),
                                            HF_FIELD(TEXT, struct hf_former_info, owner.name),
                                            HF_FIELD(U64, struct hf_former_info, owner.since_ms),
                                            HF_FIELD(TEXT, struct hf_former_info, next.id),
                                            HF_FIELD(TEXT, struct hf_former_info, next.name),
                                            HF_FIELD(U64, struct hf_former_info, next.since_ms),
                                            {0}};

const struct hf_field hf_deployment_fields[] = {
    HF_FIELD(TEXT, struct hf_deployment_info, job),
    HF_FIELD(TEXT, struct hf_deployment_info, id),
    HF_FIELD(U64, struct hf_deployment_info, fence),
    HF_FIELD(TEXT, struct hf_deployment_info, quarantine),
    HF_FIELD(FLAGS, struct hf_deployment_info, flags),
    {0}};

static struct hf_key deployment_key(const struct hf_cluster_ref *ref)
{
    return hf_key_of(ref->path, "/deployment");
}

bool hf_cluster_owner_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                          struct hf_cluster_owner *out)
{
    return hf_value_get(ks, hf_key_of(ref->path, "/owner").text, hf_owner_fields, out);
}

struct hf_key hf_former_key(const struct hf_cluster_ref *ref, const char *id)
{
    return hf_key_of(ref->path, "/former/%s", id);
}

bool hf_former_next(struct hf_keyspace ks, const struct hf_cluster_ref *ref, char id[33],
                    struct hf_former_info *out)
{
    struct hf_entry entry;

    return hf_named_next(ks, hf_former_key(ref, "").text, id, &entry) &&
           hf_value_read(entry.value, hf_former_fields, out);
}

uint64_t hf_job_set_aside_ms(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                             const char *job)
{
    struct hf_former_walk walk = {0};
    struct hf_former_info former;
    struct hf_trash_info trash;
    uint64_t latest = 0;

    while (hf_former_walk_next(ks, ref->path, &walk)) {
        if (!hf_any_below(ks, hf_key_of(walk.prefix, "/jobs/%s/checkpoints/", job).text))
            continue;
        uint64_t ms = 1; /* for an unreadable time */
        if (walk.in_trash && hf_catalog_trash_get(ks, walk.id, &trash))
            ms = trash.deleted_ms;
        else if (!walk.in_trash && hf_value_get(ks, walk.prefix, hf_former_fields, &former))
            ms = former.next.since_ms;
        latest = ms > latest ? ms : latest;
    }
    const uint64_t deleted_ms = latest != 0 ? hf_cluster_deleted_ms(ks, ref) : 0;
    return deleted_ms > latest ? deleted_ms : latest;
}

bool hf_former_exists(struct hf_edit e, const char *id)
{
    struct hf_entry entry;

    if (hf_job_id_is_valid(id) && hf_key_get(e.ks, hf_former_key(e.ref, id).text, &entry))
        return true;
    hf_error_set(e.err, HF_NOT_FOUND, "this cluster has no quarantine '%s'", id);
    return false;
}

void hf_ended_payload_drop(struct hf_edit e, const char *kind, const char *id,
                           const struct hf_payload_info *payload)
{
    struct hf_result_info result;

    if (!hf_payload_is_ended(e.ks, e.ref, kind, id, payload) ||
        !hf_result_get(e.ks, e.ref, hf_result_kind_of(kind), id, &result) ||
        result.state != HF_RESULT_TOMBSTONE)
        return;
    hf_txn_delete(e.txn, hf_kind_key(e.ref, kind, id).text);
    hf_payload_drop(e.txn, payload->blob);
}

/* Jobs with a checkpoint, a discard or a counter. */
static uint64_t jobs_below(struct hf_keyspace ks, const struct hf_cluster_ref *ref)
{
    struct hf_walk walk;
    char job[HF_JOB_ID_SIZE] = "";
    uint64_t count = 0;

    hf_walk_init(&walk, ks, ref->path, "/jobs/");
    while (hf_walk_next_job(&walk, job))
        count++;
    return count;
}

/* Returns the key of the set. The entry of the trash has no job: that marks it as a whole set. */
static struct hf_key trash_set_begin(struct hf_edit e, const char *id, uint64_t wall_ms)
{
    hf_txn_put(e.txn, hf_key_of(e.ref->path, "/trashed/%s", id).text, HF_BYTES_OF_STRING("1"));
    hf_trash_put(e.txn, id, e.ref->path, "", wall_ms);
    return hf_key_of("/trash/", "%s/former", id);
}

static void former_to_trash(struct hf_edit e, const char *id, uint64_t wall_ms)
{
    struct hf_key set = trash_set_begin(e, id, wall_ms);

    hf_txn_move_prefix(e.txn, hf_former_key(e.ref, id).text, set.text);
}

/* A cluster keeps at most HF_FORMERS_MAX sets of former owners' data. Moves the oldest to the
 * trash when there is no room for one more. */
static void oldest_to_trash(struct hf_edit e, uint64_t wall_ms, struct hf_owner_report *out)
{
    struct hf_former_info info;
    uint64_t oldest_ms = UINT64_MAX;
    char oldest[33] = "";
    char id[33] = "";
    int count = 0;

    for (; hf_former_next(e.ks, e.ref, id, &info); count++) {
        if (info.next.since_ms < oldest_ms) {
            oldest_ms = info.next.since_ms;
            memcpy(oldest, id, sizeof oldest);
        }
    }
    if (count < HF_FORMERS_MAX)
        return;
    memcpy(out->trashed, oldest, sizeof out->trashed);
    former_to_trash(e, oldest, wall_ms);
}

/* Moves everything that belongs to the owner below `set`. False: it left nothing. */
static bool set_aside(struct hf_edit e, const char *set, struct hf_owner_report *out)
{
    struct hf_payload_info payload;
    struct hf_walk walk;
    bool any = false;

    for (size_t i = 0; i < HF_COUNT_OF(hf_payload_kinds); i++) {
        hf_walk_init(&walk, e.ks, hf_key_of(e.ref->path, "/%s/", hf_payload_kinds[i]).text, "");
        while (hf_walk_step(&walk)) {
            if (!hf_payload_decode(&walk.entry, &payload))
                continue;
            out->graphs +=
                payload.quarantined[0] == '\0' &&
                !hf_payload_is_ended(e.ks, e.ref, hf_payload_kinds[i], walk.rest, &payload);
            hf_ended_payload_drop(e, hf_payload_kinds[i], walk.rest, &payload);
        }
    }
    out->jobs = jobs_below(e.ks, e.ref);
    for (size_t i = 0; i < HF_COUNT_OF(hf_owned_parts); i++) {
        struct hf_key from = hf_key_of(e.ref->path, "%s", hf_owned_parts[i]);
        struct hf_key to = hf_key_of(set, "%s", hf_owned_parts[i]);
        if (!hf_any_below(e.ks, from.text))
            continue;
        any = true;
        hf_txn_move_prefix(e.txn, from.text, to.text);
    }
    return any;
}

/* The marker was deleted together with the previous owner, which does not discard adopted data.
 * After a bequest, an application resumes with the graph that its own main() submits. */
static void deployment_inherit(struct hf_edit e, bool is_bequeathed)
{
    struct hf_deployment_info deployment;

    if (!hf_value_get(e.ks, deployment_key(e.ref).text, hf_deployment_fields, &deployment) ||
        (!deployment.flags.has_marker && !is_bequeathed))
        return;
    deployment.flags.has_marker = false;
    deployment.flags.has_adopted |= is_bequeathed;
    hf_value_put(e.txn, deployment_key(e.ref).text, hf_deployment_fields, &deployment, hf_nobody);
}

enum hf_status hf_catalog_owner_comes(struct hf_edit e, const struct hf_cluster_owner *owner,
                                      bool adopts, const struct hf_session_id *living,
                                      const char *id, struct hf_owner_report *out)
{
    struct hf_session_info session;

    *out = (struct hf_owner_report){.change = HF_OWNER_SAME};
    if (owner->id[0] == '\0')
        return HF_OK;
    bool known = hf_cluster_owner_get(e.ks, e.ref, &out->before);
    if (known && strcmp(out->before.id, owner->id) == 0)
        return HF_OK;
    /* A session that lives is the recorded owner's, or of a JobManager that named no owner. */
    if (known && !adopts && living != NULL && hf_session_get(e.ks, *living, &session))
        return hf_error_set(
            e.err, HF_CONFLICT,
            "the cluster is owned by %s (%s), whose JobManager %s is running; this JobManager "
            "belongs to %s (%s). Deployments that share a cluster-id would recover each other's "
            "jobs: stop one, or give it its own high-availability.cluster-id",
            out->before.name, out->before.id, session.holder, owner->name, owner->id);
    hf_value_put(e.txn, hf_key_of(e.ref->path, "/owner").text, hf_owner_fields, owner, hf_nobody);
    out->change = known ? HF_OWNER_REPLACED : HF_OWNER_FIRST;
    bool is_bequeathed = hf_bequest_take(e, owner->since_ms);
    if (known && (adopts || is_bequeathed)) {
        out->change = HF_OWNER_ADOPTED;
        deployment_inherit(e, is_bequeathed);
    } else if (known && set_aside(e, hf_former_key(e.ref, id).text, out)) {
        struct hf_former_info former = {.owner = out->before, .next = *owner};
        out->change = HF_OWNER_QUARANTINED;
        oldest_to_trash(e, owner->since_ms, out);
        hf_value_put(e.txn, hf_former_key(e.ref, id).text, hf_former_fields, &former, hf_nobody);
    }
    return hf_catalog_finish(e);
}

void hf_counters_resume(struct hf_edit e, const char *former)
{
    struct hf_walk walk;
    char job[HF_JOB_ID_SIZE] = "";

    hf_walk_init(&walk, e.ks, former, "/jobs/");
    while (hf_walk_next_job(&walk, job))
        hf_counter_resume(e, hf_key_of(former, "/jobs/%s", job).text, job);
}

void hf_deployment_note_adoption(struct hf_edit e)
{
    struct hf_deployment_info deployment;

    if (!hf_value_get(e.ks, deployment_key(e.ref).text, hf_deployment_fields, &deployment))
        return;
    deployment.flags.has_adopted = true;
    hf_value_put(e.txn, deployment_key(e.ref).text, hf_deployment_fields, &deployment, hf_nobody);
}

enum hf_status hf_catalog_former_discard(struct hf_edit e, const char *id, uint64_t wall_ms)
{
    if (!hf_former_exists(e, id))
        return HF_NOT_FOUND;
    former_to_trash(e, id, wall_ms);
    return hf_catalog_finish(e);
}

/* ------------------------------------------------------------------- deployments */

bool hf_deployment_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                       struct hf_deployment_info *out)
{
    struct hf_leader_info leader;

    return hf_value_get(ks, deployment_key(ref).text, hf_deployment_fields, out) &&
           (!hf_leader_get(ks, ref->path, &leader) ||
            hf_failsafe_token(ks, ref->path, leader.fence) == out->fence);
}

/* Whether a JobManager would recover or clean up the job or application `id`. */
static bool is_unfinished(struct hf_edit e, const char *kind, const char *id)
{
    struct hf_payload_info payload;
    struct hf_result_info result;

    if (hf_result_get(e.ks, e.ref, hf_result_kind_of(kind), id, &result) &&
        result.state == HF_RESULT_DIRTY)
        return true;
    return hf_payload_get(e.ks, e.ref, kind, id, &payload) &&
           !hf_payload_is_ended(e.ks, e.ref, kind, id, &payload);
}

/* Whether any entry below "<c>/<part>/" is of an unfinished job or application. */
static bool any_unfinished(struct hf_edit e, const char *kind, const char *part)
{
    struct hf_walk walk;

    hf_walk_init(&walk, e.ks, hf_key_of(e.ref->path, "/%s/", part).text, "");
    while (hf_walk_step(&walk)) {
        if (is_unfinished(e, kind, walk.rest))
            return true;
    }
    return false;
}

static bool ids_differ(const struct hf_deployment_info *a, const struct hf_deployment_info *b)
{
    return a->id[0] != '\0' && b->id[0] != '\0' && strcmp(a->id, b->id) != 0;
}

/* Whether there is evidence that unfinished work belongs to another deployment than `now`.
 * `before` is NULL if the JobManager that stored it declared nothing: an older plugin, a session
 * cluster or an import. A job ID alone is no evidence while the deployment is unchanged, because
 * main() can set another ID and clients can submit more jobs. */
static bool has_earlier_work(struct hf_edit e, const struct hf_deployment_info *before,
                             const struct hf_deployment_info *now)
{
    /* Only session clusters store applications. Flink fails if it finds one in application mode. */
    if (any_unfinished(e, "applications", "applications"))
        return true;
    bool has_jobs = any_unfinished(e, "graphs", "graphs") || any_unfinished(e, "graphs", "results");
    /* With a marker, the operator believes that it has deleted the undeclared graphs. */
    if (before == NULL)
        return has_jobs && now->job[0] != '\0' &&
               (now->flags.has_marker || !is_unfinished(e, "graphs", now->job));
    bool is_other =
        before->flags.has_adopted || strcmp(before->job, now->job) != 0 || ids_differ(before, now);
    return is_other && (has_jobs || any_unfinished(e, "applications", "application-results"));
}

/* The cluster's owner; an empty one if none is recorded. */
static struct hf_cluster_owner owner_or_none(struct hf_edit e)
{
    struct hf_cluster_owner owner;

    return hf_cluster_owner_get(e.ks, e.ref, &owner) ? owner : (struct hf_cluster_owner){0};
}

/* Advances `id` to the next set that an earlier deployment of the current owner left with data of
 * `job`. Begin with id "". */
static bool earlier_set_next(struct hf_edit e, const char *job, char id[33], uint64_t *out_revision)
{
    struct hf_cluster_owner owner = owner_or_none(e);
    struct hf_former_info info;
    struct hf_entry entry;

    while (hf_named_next(e.ks, hf_former_key(e.ref, "").text, id, &entry)) {
        struct hf_key set = hf_former_key(e.ref, id);
        if (!hf_value_read(entry.value, hf_former_fields, &info) ||
            strcmp(info.owner.id, owner.id) != 0 || strcmp(info.next.id, owner.id) != 0)
            continue;
        *out_revision = entry.mod_revision;
        if (hf_any_below(e.ks, hf_key_of(set.text, "/graphs/%s", job).text) ||
            hf_any_below(e.ks, hf_key_of(set.text, "/jobs/%s/", job).text))
            return true;
    }
    return false;
}

/* Describes the data that `deployment` takes from the one before it. */
static void earlier_set_put(struct hf_edit e, const char *set,
                            const struct hf_deployment_info *deployment, uint64_t wall_ms,
                            struct hf_owner_report *out)
{
    struct hf_former_info former = {.owner = owner_or_none(e), .next = owner_or_none(e)};

    snprintf(former.owner.name, sizeof former.owner.name, "an earlier deployment");
    snprintf(former.next.name, sizeof former.next.name, "a new deployment%s%s",
             deployment->job[0] != '\0' ? " of job " : "", deployment->job);
    former.next.since_ms = wall_ms;
    set_aside(e, set, out);
    hf_value_put(e.txn, set, hf_former_fields, &former, hf_nobody);
}

/* Advances `id` to the next quarantine that the marker of `before` stood for: a last-state
 * deployment leaves its job's checkpoints there until main() submits the job. A set that was
 * restored from the trash after the declaration is not among them. */
static bool marked_set_next(struct hf_edit e, const struct hf_deployment_info *before, char id[33])
{
    struct hf_entry declared;
    uint64_t revision = 0;

    if (before->job[0] == '\0' || !hf_key_get(e.ks, deployment_key(e.ref).text, &declared))
        return false;
    while (earlier_set_next(e, before->job, id, &revision)) {
        if (revision <= declared.mod_revision)
            return true;
    }
    return false;
}

static bool has_job_data(struct hf_edit e, const struct hf_deployment_info *before,
                         const struct hf_deployment_info *now)
{
    return has_earlier_work(e, before, now) ||
           hf_any_below(e.ks, hf_key_of(e.ref->path, "/jobs/").text);
}

/* Whether a missing marker would mean that the operator has discarded data. Within one deployment
 * it means nothing, and neither does it for data that no marker stood for. */
static bool marker_decides(struct hf_edit e, const struct hf_deployment_info *before,
                           const struct hf_deployment_info *now)
{
    char id[33] = "";

    return before->flags.has_marker && !before->flags.has_adopted && ids_differ(before, now) &&
           (has_job_data(e, before, now) || marked_set_next(e, before, id));
}

static void marked_data_to_trash(struct hf_edit e, const struct hf_deployment_info *before,
                                 struct hf_deployment_info *now, const char *trash_id,
                                 uint64_t wall_ms, struct hf_owner_report *out)
{
    char id[33] = "";

    while (marked_set_next(e, before, id)) {
        former_to_trash(e, id, wall_ms);
        memcpy(now->quarantine, id, sizeof now->quarantine);
    }
    if (has_job_data(e, before, now)) {
        earlier_set_put(e, trash_set_begin(e, trash_id, wall_ms).text, now, wall_ms, out);
        snprintf(now->quarantine, sizeof now->quarantine, "%s", trash_id);
    }
    now->flags.is_trashed = true;
    memcpy(out->trashed, now->quarantine, sizeof out->trashed);
}

enum hf_status hf_catalog_deployment_declare(struct hf_edit e,
                                             struct hf_deployment_info *deployment,
                                             enum hf_marker marker, const char *quarantine_id,
                                             uint64_t wall_ms, struct hf_owner_report *out)
{
    struct hf_deployment_info before;

    *out = (struct hf_owner_report){.change = HF_OWNER_SAME};
    if (!hf_catalog_fence(e))
        return HF_FENCED;
    bool known = hf_value_get(e.ks, deployment_key(e.ref).text, hf_deployment_fields, &before);
    const uint64_t token = hf_failsafe_token(e.ks, e.ref->path, e.fence->revision);
    if (known && before.fence == token) {
        if (strcmp(before.job, deployment->job) != 0 || strcmp(before.id, deployment->id) != 0)
            return hf_error_set(e.err, HF_EXISTS,
                                "this leader has already declared a different deployment");
        *deployment = before;
        return HF_OK;
    }
    out->is_first = !known;
    deployment->fence = token;
    deployment->quarantine[0] = '\0';
    memset(&deployment->flags, 0, sizeof deployment->flags);
    deployment->flags.has_marker = marker != HF_MARKER_UNUSED;
    bool decides = known && marker_decides(e, &before, deployment);
    if (decides && marker == HF_MARKER_UNCHECKED)
        return hf_error_set(e.err, HF_CONFLICT,
                            "an earlier deployment left data: repeat the request with the state of "
                            "the marker ConfigMap");
    if (decides && marker == HF_MARKER_MISSING) {
        marked_data_to_trash(e, &before, deployment, quarantine_id, wall_ms, out);
    } else if (has_earlier_work(e, known ? &before : NULL, deployment)) {
        earlier_set_put(e, hf_former_key(e.ref, quarantine_id).text, deployment, wall_ms, out);
        out->change = HF_OWNER_QUARANTINED;
        oldest_to_trash(e, wall_ms, out);
        snprintf(deployment->quarantine, sizeof deployment->quarantine, "%s", quarantine_id);
    }
    if (known && (ids_differ(&before, deployment) || strcmp(before.job, deployment->job) != 0))
        hf_events_deployed(e.ref->path, wall_ms, e.txn);
    hf_value_put(e.txn, deployment_key(e.ref).text, hf_deployment_fields, deployment, hf_nobody);
    return hf_catalog_finish(e);
}

/* Finds the newest set that an earlier deployment of the current owner left with data of `job`. */
static bool earlier_set_find(struct hf_edit e, const char *job, struct hf_cluster_ref *out)
{
    uint64_t revision = 0;
    uint64_t newest = 0;
    char id[33] = "";

    while (earlier_set_next(e, job, id, &revision)) {
        if (revision < newest)
            continue;
        newest = revision;
        snprintf(out->path, sizeof out->path, "%.*s", (int)sizeof out->path - 1,
                 hf_former_key(e.ref, id).text);
    }
    return newest > 0;
}

/* Whether the set has a graph, an application or checkpoints that do not belong to `job`. */
static bool set_has_others(struct hf_keyspace ks, const char *set, const char *job)
{
    static const char *const parts[] = {"/graphs/", "/jobs/"};
    struct hf_walk walk;

    for (size_t i = 0; i < HF_COUNT_OF(parts); i++) {
        char other[HF_JOB_ID_SIZE] = "";
        hf_walk_init(&walk, ks, set, parts[i]);
        while (hf_walk_next_job(&walk, other)) {
            if (strcmp(other, job) != 0)
                return true;
        }
    }
    return hf_any_below(ks, hf_key_of(set, "/applications/").text);
}

/* Moves the checkpoints of `job` out of the set and drops its old graph, unless the job had
 * ended. */
static void job_resume(struct hf_edit e, const struct hf_cluster_ref *set, const char *job)
{
    struct hf_payload_info graph;
    struct hf_result_info result;
    bool has_graph = hf_payload_get(e.ks, set, "graphs", job, &graph);

    /* A graph that is in the set next to a tombstone is newer than the tombstone: see
     * hf_ended_payload_drop. */
    if (hf_result_get(e.ks, set, "results", job, &result) &&
        (result.state != HF_RESULT_TOMBSTONE || !has_graph))
        return;
    hf_txn_move_prefix(e.txn, hf_key_of(set->path, "/jobs/%s/", job).text,
                       hf_key_of(e.ref->path, "/jobs/%s/", job).text);
    struct hf_key before = hf_key_of(set->path, "/jobs/%s", job);
    if (!hf_run_begin(e, before.text, job))
        hf_counter_resume(e, before.text, job);
    if (has_graph) {
        hf_txn_delete(e.txn, hf_kind_key(set, "results", job).text);
        hf_txn_delete(e.txn, hf_kind_key(set, "graphs", job).text);
        hf_payload_drop(e.txn, graph.blob);
    }
    if (!set_has_others(e.ks, set->path, job)) {
        hf_txn_delete(e.txn, set->path);
        hf_txn_delete_prefix(e.txn, hf_key_of(set->path, "/").text);
    }
}

void hf_deployment_graph_stored(struct hf_edit e, const char *job)
{
    struct hf_deployment_info deployment;
    struct hf_cluster_ref set;

    if (!hf_value_get(e.ks, deployment_key(e.ref).text, hf_deployment_fields, &deployment))
        return;
    /* This leader has declared nothing, so the record says nothing about the new graph. */
    if (deployment.fence != hf_failsafe_token(e.ks, e.ref->path, e.fence->revision))
        hf_txn_delete(e.txn, deployment_key(e.ref).text);
    else if (!hf_any_below(e.ks, hf_key_of(e.ref->path, "/jobs/%s/", job).text) &&
             earlier_set_find(e, job, &set))
        job_resume(e, &set, job);
}

/* `text`: 16 hex digits. */
static uint64_t id_half(const char *text)
{
    char digits[17];

    snprintf(digits, sizeof digits, "%.16s", text);
    return strtoull(digits, NULL, 16);
}

bool hf_job_ids_are_related(const char *a, const char *b)
{
    uint64_t distance = id_half(a) - id_half(b);

    return distance == id_half(a + 16) - id_half(b + 16) &&
           (distance <= UINT32_MAX || -distance <= UINT32_MAX);
}
