#include "store/catalog_deletion.h"

#include "base/mutant.h"
#include "store/catalog_parts.h"
#include "store/observed.h"
#include "store/quota.h"
#include "store/runs.h"
#include "store/former_directories.h"

#include <stdio.h>
#include <string.h>

/* The value of "<c>/trashed/<id>". The bytes are the values that the cluster's keys had, and are
 * empty for a key that did not exist. */
struct deletion {
    char id[33]; /* differs from the key for a quarantine that was deleted with its cluster */
    char target[HF_DELETION_TARGET_SIZE];
    struct hf_bytes registration;
    struct hf_bytes owner;
    struct hf_bytes deployment;
};

static const struct hf_field deletion_fields[] = {HF_FIELD(TEXT, struct deletion, id),
                                                  HF_FIELD(TEXT, struct deletion, target),
                                                  HF_FIELD(BYTES, struct deletion, registration),
                                                  HF_FIELD(BYTES, struct deletion, owner),
                                                  HF_FIELD(BYTES, struct deletion, deployment),
                                                  {0}};

static struct hf_key marker_key(const char *cluster_path, const char *id)
{
    return hf_key_of(cluster_path, "/trashed/%s", id);
}

static struct hf_key set_key(const char *id)
{
    return hf_key_of("/trash/", "%s/former", id);
}

static bool deletion_get(struct hf_keyspace ks, const char *cluster_path, const char *id,
                         struct deletion *out)
{
    return hf_value_get(ks, marker_key(cluster_path, id).text, deletion_fields, out) &&
           strcmp(out->id, id) == 0;
}

bool hf_deletion_get(struct hf_keyspace ks, const char *cluster_path, const char *id,
                     char out_target[HF_DELETION_TARGET_SIZE])
{
    struct deletion deletion;

    if (!deletion_get(ks, cluster_path, id, &deletion))
        return false;
    memcpy(out_target, deletion.target, sizeof deletion.target);
    return true;
}

bool hf_deletion_registration(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                              const char *id, struct hf_cluster_info *out)
{
    struct deletion deletion;

    if (deletion_get(ks, ref->path, id, &deletion) && deletion.target[0] == '\0')
        return hf_value_read(deletion.registration, hf_cluster_fields, out);
    return hf_cluster_get(ks, ref, out);
}

const char *hf_deletion_application(const char *target)
{
    const size_t size = strlen(HF_DELETION_APPLICATION);

    return strncmp(target, HF_DELETION_APPLICATION, size) == 0 ? target + size : NULL;
}

/* A target other than the whole cluster. */
struct subject {
    const char *noun;
    const char *kind; /* of its payload */
    const char *id;
};

static struct subject subject_of(const char *target)
{
    const char *application = hf_deletion_application(target);

    return application != NULL ? (struct subject){"application", "applications", application}
                               : (struct subject){"job", "graphs", target};
}

/* The prefix of the target's keys in one of hf_owned_parts. False: the part has no such keys. */
static bool part_key(const char *place, size_t part, const char *target, struct hf_key *out)
{
    const bool is_of_applications = strncmp(hf_owned_parts[part], "/application", 12) == 0;

    *out = hf_key_of(place, "%s%s", hf_owned_parts[part], subject_of(target).id);
    return target[0] == '\0' || is_of_applications == (hf_deletion_application(target) != NULL);
}

static bool has_data(struct hf_keyspace ks, const char *place, const char *target)
{
    struct hf_key key;

    for (size_t i = 0; i < HF_COUNT_OF(hf_owned_parts); i++) {
        if (part_key(place, i, target, &key) && hf_any_below(ks, key.text))
            return true;
    }
    return false;
}

static void data_move(struct hf_edit e, const char *from, const char *to, const char *target)
{
    struct hf_key source;
    struct hf_key destination;

    for (size_t i = 0; i < HF_COUNT_OF(hf_owned_parts); i++) {
        if (part_key(from, i, target, &source) && part_key(to, i, target, &destination))
            hf_txn_move_prefix(e.txn, source.text, destination.text);
    }
}

static bool latest_deletion(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                            char out_id[33])
{
    struct deletion deletion;
    struct hf_walk walk;
    uint64_t newest = 0;

    hf_walk_init(&walk, ks, ref->path, "/trashed/");
    while (hf_walk_step(&walk)) {
        if (walk.entry.mod_revision > newest && deletion_get(ks, ref->path, walk.rest, &deletion) &&
            deletion.target[0] == '\0') {
            newest = walk.entry.mod_revision;
            memcpy(out_id, deletion.id, sizeof deletion.id);
        }
    }
    return newest > 0;
}

uint64_t hf_cluster_deleted_ms(struct hf_keyspace ks, const struct hf_cluster_ref *ref)
{
    struct hf_trash_info info;
    char id[33];

    return latest_deletion(ks, ref, id) && hf_catalog_trash_get(ks, id, &info) ? info.deleted_ms
                                                                               : 0;
}

bool hf_cluster_is_deleted(struct hf_keyspace ks, const struct hf_cluster_ref *ref, char out_id[33])
{
    struct hf_entry entry;

    return latest_deletion(ks, ref, out_id) &&
           !hf_key_get(ks, hf_key_of(ref->path, "/leader").text, &entry) &&
           !hf_key_get(ks, hf_key_of(ref->path, "/deployment").text, &entry) &&
           !hf_any_below(ks, hf_key_of(ref->path, "/former/").text) && !has_data(ks, ref->path, "");
}

uint64_t hf_clusters_count(struct hf_keyspace ks)
{
    uint64_t count = hf_keyspace_weight(ks, HF_BYTES_OF_STRING("")).clusters;
    struct hf_trash_info info;
    struct hf_cluster_ref ref;
    struct hf_entry entry;
    char id[33] = "";
    char target[HF_DELETION_TARGET_SIZE];
    char latest[33];

    while (hf_named_next(ks, "/trash/", id, &entry)) {
        if (!hf_trash_decode(entry.value, &info) || info.job[0] != '\0' ||
            !hf_deletion_get(ks, info.cluster, id, target) || target[0] != '\0')
            continue;
        snprintf(ref.path, sizeof ref.path, "%s", info.cluster);
        if (hf_key_get(ks, ref.path, &entry) && hf_cluster_is_deleted(ks, &ref, latest) &&
            strcmp(latest, id) == 0)
            count--;
    }
    return count;
}

bool hf_cluster_session(struct hf_keyspace ks, const char *cluster_path,
                        struct hf_session_info *out)
{
    struct hf_session_id id;
    struct hf_walk walk;

    hf_walk_init(&walk, ks, "/sessions/", "");
    while (hf_walk_step(&walk)) {
        if (hf_session_decode(&walk.entry, &id, out) && strcmp(out->cluster, cluster_path) == 0)
            return true;
    }
    return false;
}

/* The pending state includes a session that is being opened, and a later one follows this
 * transaction in the log. */
static enum hf_status sessions_check(struct hf_edit e)
{
    struct hf_session_info session;

    if (!hf_cluster_session(e.ks, e.ref->path, &session))
        return HF_OK;
    return hf_error_set(e.err, HF_CONFLICT,
                        "JobManager %s of cluster %s has a session. Nothing was changed. Stop all "
                        "JobManagers of the cluster, and retry after their sessions have ended",
                        session.holder, hf_cluster_label(e.ref->path).text);
}

/* ------------------------------------------------------------------------------ the plan */

struct survey {
    struct hf_hash_state *hash;
    size_t purge_bytes;
};

static void survey_entry(struct survey *survey, const struct hf_entry *entry)
{
    char revision[24];
    int size =
        snprintf(revision, sizeof revision, " %llu\n", (unsigned long long)entry->mod_revision);

    hf_hash_update(survey->hash, entry->key);
    hf_hash_update(survey->hash, (struct hf_bytes){(const uint8_t *)revision, (size_t)size});
}

/* The purge has one operation for each payload, and one for each job with discards. */
static void survey_below(struct survey *survey, struct hf_keyspace ks, const char *prefix)
{
    enum { OPERATION_BYTES = 160 };
    char last[HF_JOB_ID_SIZE] = "";
    struct hf_payload_info payload;
    struct hf_walk walk;
    const char *part = strchr(strchr(prefix + strlen("/clusters/"), '/') + 1, '/');
    bool is_quarantine = strcmp(part, "/former/") == 0;

    hf_walk_init(&walk, ks, prefix, "");
    while (hf_walk_step(&walk)) {
        if (strstr(walk.rest, "/discards/") == NULL) {
            survey_entry(survey, &walk.entry);
            if (!is_quarantine && hf_payload_decode(&walk.entry, &payload))
                survey->purge_bytes += OPERATION_BYTES / 2;
        } else if (!is_quarantine && strncmp(last, walk.rest, sizeof last - 1) != 0) {
            snprintf(last, sizeof last, "%.32s", walk.rest);
            survey->purge_bytes += OPERATION_BYTES + strlen(prefix);
        }
    }
}

static enum hf_status target_check(struct hf_edit e, const char *target)
{
    struct hf_cluster_label label = hf_cluster_label(e.ref->path);
    const struct subject subject = subject_of(target);
    struct hf_result_info result;
    struct hf_entry entry;
    char id[33];

    if (!hf_key_get(e.ks, e.ref->path, &entry))
        return hf_error_set(e.err, HF_NOT_FOUND, "cluster %s is not registered", label.text);
    if (hf_cluster_is_deleted(e.ks, e.ref, id))
        return hf_error_set(e.err, HF_NOT_FOUND,
                            "cluster %s is already deleted; `holdfast undo %s` restores it",
                            label.text, id);
    if (target[0] == '\0')
        return HF_OK;
    if (!has_data(e.ks, e.ref->path, target))
        return hf_error_set(e.err, HF_NOT_FOUND, "cluster %s has no %s %s", label.text,
                            subject.noun, subject.id);
    if (hf_result_get(e.ks, e.ref, hf_result_kind_of(subject.kind), subject.id, &result) &&
        result.state != HF_RESULT_TOMBSTONE && !HF_MUTANT(deletion_removes_result))
        return hf_error_set(e.err, HF_CONFLICT,
                            "%s %s has ended, so no JobManager recovers it. Its result stays, "
                            "because an application would otherwise run the job again. `holdfast "
                            "clusters delete` deletes the result with the cluster",
                            subject.noun, subject.id);
    return HF_OK;
}

enum hf_status hf_deletion_plan(struct hf_edit e, const char *target, char out_id[33])
{
    static const char *const keys[] = {"", "/owner", "/deployment", "/failsafe"};
    struct hf_entry entry;
    struct hf_key key;

    enum hf_status status = target_check(e, target);
    if (status != HF_OK)
        return status;
    struct survey survey = {.hash = hf_hash_new()};
    if (survey.hash == NULL)
        return hf_error_set(e.err, HF_NO_MEMORY, "no memory for the deletion plan");
    hf_hash_update(survey.hash, HF_BYTES_OF_STRING(target));
    for (size_t i = 0; i < HF_COUNT_OF(keys); i++) {
        if (hf_key_get(e.ks, hf_key_of(e.ref->path, "%s", keys[i]).text, &entry))
            survey_entry(&survey, &entry);
    }
    for (size_t i = 0; i < HF_COUNT_OF(hf_owned_parts); i++) {
        if (part_key(e.ref->path, i, target, &key))
            survey_below(&survey, e.ks, key.text);
    }
    if (target[0] == '\0')
        survey_below(&survey, e.ks, hf_key_of(e.ref->path, "/former/").text);
    struct hf_hash hash = hf_hash_finish(survey.hash);
    hf_hash_free(survey.hash);
    hf_trash_id(e.ref->path, hash.bytes, out_id);
    if (survey.purge_bytes > HF_DELETION_PURGE_BYTES_MAX)
        return hf_error_set(e.err, HF_TOO_LARGE,
                            "the cluster has too many jobs for one trash entry (limit "
                            "HF_DELETION_PURGE_BYTES_MAX); first delete some with `holdfast jobs "
                            "delete`");
    return HF_OK;
}

/* -------------------------------------------------------------------------- the deletion */

/* Moves *place from the cluster's path to each of its quarantines. Begin with id "". */
static bool place_next(struct hf_edit e, char id[33], struct hf_key *place)
{
    struct hf_entry entry;

    if (!hf_named_next(e.ks, hf_key_of(e.ref->path, "/former/").text, id, &entry))
        return false;
    *place = hf_key_of(e.ref->path, "/former/%s", id);
    return true;
}

static void counter_align(struct hf_edit e, const char *place, const char *job)
{
    struct hf_key other = hf_key_of(e.ref->path, "%s", "");
    uint64_t highest = 1;
    char id[33] = "";

    do {
        uint64_t bound = hf_counter_bound(e.ks, hf_key_of(other.text, "/jobs/%s", job).text);
        highest = bound > highest ? bound : highest;
    } while (place_next(e, id, &other));
    hf_counter_bound_raise(e, hf_key_of(place, "/jobs/%s", job).text, highest);
}

/* A cluster and its quarantines expire together. Older versions purge them in one transaction, and
 * would write the higher counter of a job into an entry that they have just deleted. That stray key
 * stops garbage collection, so the counters are made equal first. */
static void counters_align(struct hf_edit e)
{
    static const char *const parts[] = {"/graphs/", "/jobs/"};
    struct hf_key place = hf_key_of(e.ref->path, "%s", "");
    struct hf_walk walk;
    char id[33] = "";

    do {
        for (size_t i = 0; i < HF_COUNT_OF(parts); i++) {
            char job[HF_JOB_ID_SIZE] = "";
            hf_walk_init(&walk, e.ks, place.text, parts[i]);
            while (hf_walk_next_job(&walk, job))
                counter_align(e, place.text, job);
        }
    } while (place_next(e, id, &place));
}

static void quarantines_delete(struct hf_edit e, const char *deletion_id, uint64_t wall_ms)
{
    struct deletion marker = {.id = ""};
    struct hf_key place;
    char id[33] = "";

    snprintf(marker.id, sizeof marker.id, "%s", deletion_id);
    while (place_next(e, id, &place)) {
        hf_catalog_former_discard(e, id, wall_ms);
        hf_value_put(e.txn, marker_key(e.ref->path, id).text, deletion_fields, &marker, hf_nobody);
    }
}

/* Empty if the key does not exist. */
static struct hf_bytes value_of(struct hf_edit e, const char *suffix)
{
    struct hf_entry entry;

    return hf_key_get(e.ks, hf_key_of(e.ref->path, "%s", suffix).text, &entry)
               ? entry.value
               : (struct hf_bytes){0};
}

static void value_set(struct hf_edit e, const char *suffix, struct hf_bytes value)
{
    struct hf_key key = hf_key_of(e.ref->path, "%s", suffix);

    if (value.size > 0)
        hf_txn_put(e.txn, key.text, value);
    else
        hf_txn_delete(e.txn, key.text);
}

static void ended_payloads_drop(struct hf_edit e, const char *target)
{
    struct hf_payload_info payload;
    struct hf_walk walk;

    if (target[0] != '\0') {
        const struct subject subject = subject_of(target);
        if (hf_payload_get(e.ks, e.ref, subject.kind, subject.id, &payload))
            hf_ended_payload_drop(e, subject.kind, subject.id, &payload);
        return;
    }
    for (size_t i = 0; i < HF_COUNT_OF(hf_payload_kinds); i++) {
        hf_walk_init(&walk, e.ks, hf_key_of(e.ref->path, "/%s/", hf_payload_kinds[i]).text, "");
        while (hf_walk_step(&walk)) {
            if (hf_payload_decode(&walk.entry, &payload))
                hf_ended_payload_drop(e, hf_payload_kinds[i], walk.rest, &payload);
        }
    }
}

/* The head describes the data if it returns as a quarantine. The ID of `next` is no owner's, so no
 * deployment resumes these jobs automatically. */
static void entry_put(struct hf_edit e, const char *target, const char *id, uint64_t wall_ms)
{
    struct hf_former_info head = {.next = {"deleted", "a deletion", wall_ms}};
    struct deletion deletion = {.registration = value_of(e, ""),
                                .owner = value_of(e, "/owner"),
                                .deployment = value_of(e, "/deployment")};

    if (!hf_cluster_owner_get(e.ks, e.ref, &head.owner))
        head.owner = (struct hf_cluster_owner){.name = "an undeclared owner"};
    snprintf(deletion.id, sizeof deletion.id, "%s", id);
    snprintf(deletion.target, sizeof deletion.target, "%s", target);
    hf_trash_put(e.txn, id, e.ref->path, "", wall_ms);
    hf_value_put(e.txn, set_key(id).text, hf_former_fields, &head, hf_nobody);
    hf_value_put(e.txn, marker_key(e.ref->path, id).text, deletion_fields, &deletion, hf_nobody);
}

/* Without their HA metadata, these jobs would be listed in their last observed state. */
static void observed_jobs_end(struct hf_edit e, const char *target, uint64_t wall_ms)
{
    struct hf_walk walk;

    for (hf_observed_walk_jobs(&walk, e.ks, e.ref); hf_walk_step(&walk);) {
        if ((target[0] == '\0' || strcmp(target, walk.rest) == 0) &&
            has_data(e.ks, e.ref->path, walk.rest))
            hf_observed_job_give_up(e.ks, e.ref, walk.rest, wall_ms, e.txn);
    }
}

enum hf_status hf_catalog_delete(struct hf_edit e, const char *target, const char *id,
                                 uint64_t wall_ms)
{
    struct deletion done;
    char current[33];

    if (deletion_get(e.ks, e.ref->path, id, &done) && strcmp(done.target, target) == 0)
        return HF_OK;
    enum hf_status status = HF_MUTANT(deletion_ignores_sessions) ? HF_OK : sessions_check(e);
    if (status == HF_OK)
        status = hf_deletion_plan(e, target, current);
    if (status != HF_OK)
        return status;
    if (strcmp(current, id) != 0 && !HF_MUTANT(deletion_ignores_plan))
        return hf_error_set(e.err, HF_CONFLICT,
                            "cluster %s has changed since the plan was made. Nothing was changed. "
                            "Repeat the command to see the new plan",
                            hf_cluster_label(e.ref->path).text);
    if (target[0] == '\0') {
        counters_align(e);
        quarantines_delete(e, id, wall_ms);
        value_set(e, "/owner", (struct hf_bytes){0});
        value_set(e, "/deployment", (struct hf_bytes){0});
        hf_bequest_take(e, wall_ms);
    }
    if (!HF_MUTANT(deletion_keeps_ended_graph))
        ended_payloads_drop(e, target);
    data_move(e, e.ref->path, set_key(id).text, target);
    entry_put(e, target, id, wall_ms);
    observed_jobs_end(e, target, wall_ms);
    hf_runs_notices_silence(e.ks, e.ref->path, target, true, e.txn);
    return hf_catalog_finish(e);
}

/* ------------------------------------------------------------------------------ the undo */

/* Whether the cluster's next JobManager belongs to the owner and deployment that ran the job. A
 * first owner takes over the stored jobs, as it does without a deletion. */
static bool has_same_owner(struct hf_edit e, const struct deletion *deletion)
{
    struct hf_deployment_info then = {.fence = 0};
    struct hf_deployment_info now = {.fence = 0};
    struct hf_cluster_owner before;
    struct hf_cluster_owner owner;

    if (hf_value_read(deletion->owner, hf_owner_fields, &before) &&
        (!hf_cluster_owner_get(e.ks, e.ref, &owner) || strcmp(owner.id, before.id) != 0))
        return false;
    if (!hf_value_read(value_of(e, "/deployment"), hf_deployment_fields, &now))
        return true;
    return hf_value_read(deletion->deployment, hf_deployment_fields, &then) &&
           strcmp(then.job, now.job) == 0 && strcmp(then.id, now.id) == 0;
}

static enum hf_status newer_data_check(struct hf_edit e, const char *target)
{
    struct hf_cluster_label label = hf_cluster_label(e.ref->path);
    char id[33];

    if (target[0] != '\0' && hf_cluster_is_deleted(e.ks, e.ref, id))
        return hf_error_set(e.err, HF_EXISTS,
                            "cluster %s was deleted too; first run `holdfast undo %s`", label.text,
                            id);
    if (!has_data(e.ks, e.ref->path, target) || HF_MUTANT(deletion_undo_overwrites))
        return HF_OK;
    if (hf_deletion_application(target) != NULL)
        return hf_error_set(e.err, HF_EXISTS,
                            "application %s has run again in cluster %s. Nothing was restored",
                            hf_deletion_application(target), label.text);
    if (target[0] != '\0')
        return hf_error_set(e.err, HF_EXISTS,
                            "job %s has run again in cluster %s. Nothing was restored. To replace "
                            "the newer job, first delete it with `holdfast jobs delete`",
                            target, label.text);
    return hf_error_set(e.err, HF_EXISTS,
                        "cluster %s is in use again. Nothing was restored. To replace the newer "
                        "cluster, first delete it with `holdfast clusters delete`",
                        label.text);
}

static void cluster_restore(struct hf_edit e, const struct deletion *deletion, uint64_t wall_ms)
{
    struct hf_cluster_info restored;
    struct deletion marker;
    struct hf_walk walk;

    if (hf_value_read(deletion->registration, hf_cluster_fields, &restored))
        hf_former_directories_add(e.ks, e.ref, &restored, wall_ms, e.txn);
    value_set(e, "", deletion->registration);
    value_set(e, "/owner", deletion->owner);
    value_set(e, "/deployment", deletion->deployment);
    hf_walk_init(&walk, e.ks, e.ref->path, "/trashed/");
    while (hf_walk_step(&walk)) {
        if (hf_value_read(walk.entry.value, deletion_fields, &marker) &&
            strcmp(marker.id, deletion->id) == 0 && strcmp(walk.rest, deletion->id) != 0)
            hf_catalog_trash_restore(e, walk.rest);
    }
}

enum hf_status hf_catalog_deletion_undo(struct hf_edit e, const char *id, uint64_t wall_ms,
                                        bool *out_quarantined)
{
    struct hf_key set = set_key(id);
    struct deletion deletion;

    *out_quarantined = false;
    if (!deletion_get(e.ks, e.ref->path, id, &deletion))
        return hf_error_set(e.err, HF_NOT_FOUND, "there is no '%s' in the trash", id);
    enum hf_status status = HF_MUTANT(deletion_undo_ignores_sessions) ? HF_OK : sessions_check(e);
    if (status == HF_OK)
        status = newer_data_check(e, deletion.target);
    if (status != HF_OK)
        return status;
    *out_quarantined = deletion.target[0] != '\0' && !has_same_owner(e, &deletion) &&
                       !HF_MUTANT(deletion_undo_ignores_owner);
    if (*out_quarantined)
        return hf_catalog_trash_restore(e, id);
    if (deletion.target[0] == '\0')
        cluster_restore(e, &deletion, wall_ms);
    else if (!hf_bytes_equal(deletion.deployment, value_of(e, "/deployment")))
        hf_deployment_note_adoption(e);
    data_move(e, set.text, e.ref->path, deletion.target);
    hf_runs_notices_silence(e.ks, e.ref->path, deletion.target, false, e.txn);
    if (!HF_MUTANT(deletion_undo_reuses_ids))
        hf_counters_resume(e, set.text);
    hf_txn_delete(e.txn, set.text);
    hf_txn_delete(e.txn, hf_key_of("/trash/", "%s", id).text);
    hf_txn_delete(e.txn, marker_key(e.ref->path, id).text);
    hf_deletion_files_delete(e.ks, id, e.txn);
    return hf_catalog_finish(e);
}
