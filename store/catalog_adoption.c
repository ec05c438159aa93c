/* Adoption: gives the data of a previous owner to the cluster's current owner or to its next one.
 * store/catalog_owners.c creates the quarantines. */
#include "store/catalog_parts.h"
#include "store/events.h"

#include <stdio.h>
#include <string.h>

/* "<c>/bequest": the next owner adopts the data of `owner` until that time. */
struct bequest {
    char owner[HF_OWNER_ID_MAX + 1];
    uint64_t until_ms;
};

static const struct hf_field bequest_fields[] = {HF_FIELD(TEXT, struct bequest, owner),
                                                 HF_FIELD(U64, struct bequest, until_ms),
                                                 {0}};

static struct hf_key bequest_key(const struct hf_cluster_ref *ref)
{
    return hf_key_of(ref->path, "/bequest");
}

bool hf_catalog_bequeath(struct hf_edit e, uint64_t wall_ms)
{
    struct bequest bequest = {.until_ms = wall_ms + HF_BEQUEST_MS};
    struct hf_cluster_owner owner;

    if (!hf_cluster_owner_get(e.ks, e.ref, &owner))
        return false;
    memcpy(bequest.owner, owner.id, sizeof bequest.owner);
    hf_value_put(e.txn, bequest_key(e.ref).text, bequest_fields, &bequest, hf_nobody);
    return true;
}

uint64_t hf_bequest_until(struct hf_keyspace ks, const struct hf_cluster_ref *ref, uint64_t wall_ms)
{
    struct hf_cluster_owner owner;
    struct bequest bequest;

    bool is_valid = hf_value_get(ks, bequest_key(ref).text, bequest_fields, &bequest) &&
                    hf_cluster_owner_get(ks, ref, &owner) && strcmp(bequest.owner, owner.id) == 0 &&
                    wall_ms <= bequest.until_ms;
    return is_valid ? bequest.until_ms : 0;
}

bool hf_bequest_take(struct hf_edit e, uint64_t wall_ms)
{
    struct hf_entry entry;

    if (hf_key_get(e.ks, bequest_key(e.ref).text, &entry))
        hf_txn_delete(e.txn, bequest_key(e.ref).text);
    return hf_bequest_until(e.ks, e.ref, wall_ms) != 0;
}

/* HF_EXISTS if the current owner has data of this job or application. `kind` is that of its
 * payload: "graphs" or "applications". */
static enum hf_status conflict_check(struct hf_edit e, const char *kind, const char *id)
{
    struct hf_payload_info payload;
    struct hf_result_info result;
    bool is_job = strcmp(kind, "graphs") == 0;
    bool has_result = hf_result_get(e.ks, e.ref, hf_result_kind_of(kind), id, &result);
    bool has_payload = hf_payload_get(e.ks, e.ref, kind, id, &payload);

    if (!has_payload &&
        !(is_job && hf_any_below(e.ks, hf_key_of(e.ref->path, "/jobs/%s/", id).text)) &&
        !(has_result && result.state == HF_RESULT_DIRTY))
        return HF_OK;
    bool has_ended =
        has_result && (!has_payload || hf_payload_is_ended(e.ks, e.ref, kind, id, &payload));
    return hf_error_set(e.err, HF_EXISTS,
                        "%s %s also exists under the cluster's current owner, and %s. To move it "
                        "to a new quarantine and resume the adopted one, add --recover-now",
                        is_job ? "job" : "application", id,
                        has_ended ? "has ended but is not cleaned up yet" : "has not ended");
}

static void part_move(struct hf_edit e, const char *set, const char *part, const char *id)
{
    struct hf_key from = hf_key_of(e.ref->path, "/%s/%s", part, id);

    if (hf_any_below(e.ks, from.text))
        hf_txn_move_prefix(e.txn, from.text, hf_key_of(set, "/%s/%s", part, id).text);
}

static void conflict_set_aside(struct hf_edit e, const char *set, const char *kind, const char *id)
{
    struct hf_payload_info payload;

    if (hf_payload_get(e.ks, e.ref, kind, id, &payload))
        hf_ended_payload_drop(e, kind, id, &payload);
    part_move(e, set, kind, id);
    part_move(e, set, hf_result_kind_of(kind), id);
    if (strcmp(kind, "graphs") == 0)
        part_move(e, set, "jobs", id);
}

/* The leader may still run a replaced job. It loses its fence in the same transaction, or it could
 * add its next checkpoint to those of the adopted job. */
static void replacement_finish(struct hf_edit e, const char *id, struct hf_replacement *replacement)
{
    struct hf_former_info former = {.next = {.id = "adoption", .since_ms = replacement->wall_ms}};
    struct hf_leader_info leader;

    if (!hf_cluster_owner_get(e.ks, e.ref, &former.owner))
        former.owner = (struct hf_cluster_owner){0};
    snprintf(former.next.name, sizeof former.next.name, "quarantine %s", id);
    hf_value_put(e.txn, hf_former_key(e.ref, replacement->id).text, hf_former_fields, &former,
                 hf_nobody);
    if (!hf_leader_get(e.ks, e.ref->path, &leader))
        return;
    hf_txn_delete(e.txn, hf_key_of(e.ref->path, "/leader").text);
    hf_txn_delete_prefix(e.txn, hf_key_of(e.ref->path, "/leaders/").text);
    hf_events_leader_changed(
        e.ks, e.ref->path,
        &(struct hf_leader_change){
            .time_ms = replacement->wall_ms, .lost = leader.holder, .reason = "manual"},
        e.txn);
    replacement->has_fenced = true;
    replacement->fenced = leader.session;
}

/* Prepares the place of one job or application of the quarantine. */
static enum hf_status place_clear(struct hf_edit e, const char *kind, const char *id,
                                  struct hf_replacement *replacement)
{
    struct hf_result_info result;
    enum hf_status status = conflict_check(e, kind, id);

    if (status != HF_OK && replacement != NULL) {
        conflict_set_aside(e, hf_former_key(e.ref, replacement->id).text, kind, id);
        replacement->has_replaced = true;
        *e.err = (struct hf_error){0};
        return HF_OK;
    }
    /* The result of a run that has ended could keep the adopted job from being recovered. */
    if (status == HF_OK && hf_result_get(e.ks, e.ref, hf_result_kind_of(kind), id, &result))
        hf_txn_delete(e.txn, hf_kind_key(e.ref, hf_result_kind_of(kind), id).text);
    return status;
}

enum hf_status hf_catalog_former_adopt(struct hf_edit e, const char *id,
                                       struct hf_replacement *replacement)
{
    struct hf_key former = hf_former_key(e.ref, id);
    struct hf_walk walk;

    if (!hf_former_exists(e, id))
        return HF_NOT_FOUND;
    for (size_t i = 0; i < HF_COUNT_OF(hf_owned_parts); i++) {
        const char *kind =
            strncmp(hf_owned_parts[i], "/application", 12) == 0 ? "applications" : "graphs";
        char last[HF_JOB_ID_SIZE] = "";
        hf_walk_init(&walk, e.ks, former.text, hf_owned_parts[i]);
        while (hf_walk_next_job(&walk, last)) {
            enum hf_status status = place_clear(e, kind, last, replacement);
            if (status != HF_OK)
                return status;
        }
    }
    if (replacement != NULL && replacement->has_replaced)
        replacement_finish(e, id, replacement);
    for (size_t i = 0; i < HF_COUNT_OF(hf_owned_parts); i++) {
        struct hf_key from = hf_key_of(former.text, "%s", hf_owned_parts[i]);
        if (hf_any_below(e.ks, from.text))
            hf_txn_move_prefix(e.txn, from.text,
                               hf_key_of(e.ref->path, "%s", hf_owned_parts[i]).text);
    }
    hf_counters_resume(e, former.text);
    hf_txn_delete(e.txn, former.text);
    hf_deployment_note_adoption(e);
    return hf_catalog_finish(e);
}

enum hf_status hf_catalog_current_adopt(struct hf_edit e, uint64_t wall_ms)
{
    if (!hf_any_below(e.ks, hf_key_of(e.ref->path, "/graphs/").text) &&
        !hf_any_below(e.ks, hf_key_of(e.ref->path, "/jobs/").text) &&
        !hf_any_below(e.ks, hf_key_of(e.ref->path, "/applications/").text))
        return hf_error_set(e.err, HF_NOT_FOUND, "the cluster's current owner has no jobs");
    hf_catalog_bequeath(e, wall_ms);
    return hf_catalog_finish(e);
}
