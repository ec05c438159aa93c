/* The values behind the keys (docs/internals/storage-format.md), and the readers of single entries. The order
 * in each table is that of the stored bytes, so it never changes. */
#include "store/catalog_parts.h"

#include "base/mutant.h"

#include <string.h>
#include <stdio.h>

const struct hf_session_id hf_nobody;

const struct hf_field hf_cluster_fields[] = {HF_FIELD(TEXT, struct hf_cluster_info, flink_version),
                                             HF_FIELD(TEXT, struct hf_cluster_info, storage_dir),
                                             HF_FIELD(TEXT, struct hf_cluster_info, checkpoint_dir),
                                             HF_FIELD(U64, struct hf_cluster_info, registered_ms),
                                             {0}};

const struct hf_field hf_session_fields[] = {HF_FIELD(TEXT, struct hf_session_info, cluster),
                                             HF_FIELD(TEXT, struct hf_session_info, holder),
                                             HF_FIELD(U64, struct hf_session_info, ttl_ms),
                                             HF_FIELD(U64, struct hf_session_info, opened_ms),
                                             {0}};

const struct hf_field hf_leader_fields[] = {HF_FIELD(TEXT, struct hf_leader_info, leader_session),
                                            HF_FIELD(TEXT, struct hf_leader_info, holder),
                                            HF_FIELD(U64, struct hf_leader_info, granted_ms),
                                            {0}};

const struct hf_field hf_address_fields[] = {HF_FIELD(TEXT, struct hf_address_info, leader_session),
                                             HF_FIELD(TEXT, struct hf_address_info, address),
                                             {0}};

const struct hf_field hf_payload_fields[] = {HF_FIELD(TEXT, struct hf_payload_info, blob),
                                             HF_FIELD(U64, struct hf_payload_info, size),
                                             HF_FIELD(RAW, struct hf_payload_info, digest),
                                             HF_FIELD(TEXT, struct hf_payload_info, quarantined),
                                             {0}};

const struct hf_field hf_checkpoint_fields[] = {
    HF_FIELD(U64, struct hf_checkpoint_info, id),
    HF_FIELD(U64, struct hf_checkpoint_info, started_ms),
    HF_FIELD(U64, struct hf_checkpoint_info, completed_ms),
    HF_FIELD(U64, struct hf_checkpoint_info, size),
    /* followed by is_savepoint, is_synchronous and had_successor */
    {HF_FIELD_FLAGS, offsetof(struct hf_checkpoint_info, discard_on_subsume), 4},
    HF_FIELD(BYTES, struct hf_checkpoint_info, pointer),
    HF_FIELD(BYTES, struct hf_checkpoint_info, properties),
    HF_FIELD(BYTES, struct hf_checkpoint_info, inline_),
    HF_FIELD(BYTES, struct hf_checkpoint_info, quarantined),
    {0}};

const struct hf_field hf_result_fields[] = {HF_FIELD(ENUM, struct hf_result_info, state),
                                            HF_FIELD(BYTES, struct hf_result_info, json),
                                            HF_FIELD(BYTES, struct hf_result_info, quarantined),
                                            {0}};

const struct hf_field hf_counter_fields[] = {{HF_FIELD_U64, 0, sizeof(uint64_t)}, {0}};

bool hf_cluster_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                    struct hf_cluster_info *out)
{
    return hf_value_get(ks, ref->path, hf_cluster_fields, out);
}

struct hf_key hf_session_key(struct hf_session_id sid)
{
    char hex[33];

    hf_hex_encode(sid.bytes, sizeof sid.bytes, hex);
    return hf_key_of("/sessions/", "%s", hex);
}

/* The session's id is the owner of the entry. */
bool hf_session_decode(const struct hf_entry *entry, struct hf_session_id *out_sid,
                       struct hf_session_info *out)
{
    *out_sid = entry->owner;
    return hf_value_read(entry->value, hf_session_fields, out);
}

bool hf_session_get(struct hf_keyspace ks, struct hf_session_id sid, struct hf_session_info *out)
{
    return hf_value_get(ks, hf_session_key(sid).text, hf_session_fields, out);
}

/* The fence is not in the value: it is the revision at which the key was put. */
bool hf_leader_get(struct hf_keyspace ks, const char *cluster_path, struct hf_leader_info *out)
{
    struct hf_entry entry;

    if (!hf_key_get(ks, hf_key_of(cluster_path, "/leader").text, &entry))
        return false;
    out->session = entry.owner;
    out->fence = entry.mod_revision;
    return hf_value_read(entry.value, hf_leader_fields, out);
}

bool hf_address_decode(struct hf_bytes value, struct hf_address_info *out)
{
    return hf_value_read(value, hf_address_fields, out);
}

bool hf_address_get(struct hf_keyspace ks, const char *cluster_path, const char *component,
                    struct hf_address_info *out)
{
    return hf_value_get(ks, hf_key_of(cluster_path, "/leaders/%s", component).text,
                        hf_address_fields, out);
}

struct hf_key hf_kind_key(const struct hf_cluster_ref *ref, const char *kind, const char *id)
{
    return hf_key_of(ref->path, "/%s/%s", kind, id);
}

bool hf_payload_decode(const struct hf_entry *entry, struct hf_payload_info *out)
{
    out->revision = entry->mod_revision;
    out->create_revision = entry->create_revision;
    return hf_value_read(entry->value, hf_payload_fields, out);
}

bool hf_payload_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *kind,
                    const char *id, struct hf_payload_info *out)
{
    struct hf_entry entry;

    return hf_key_get(ks, hf_kind_key(ref, kind, id).text, &entry) &&
           hf_payload_decode(&entry, out);
}

bool hf_checkpoint_decode(struct hf_bytes value, struct hf_checkpoint_info *out)
{
    return hf_value_read(value, hf_checkpoint_fields, out);
}

/* They are sorted by id, so the last one is the newest. */
uint64_t hf_checkpoints_of(struct hf_keyspace ks, const char *cluster_path, const char *job,
                           bool with_savepoints, struct hf_checkpoint_info *out_newest)
{
    struct hf_checkpoint_info info;
    struct hf_walk walk;
    uint64_t count = 0;

    hf_walk_init(&walk, ks, hf_key_of(cluster_path, "/jobs/%s/checkpoints/", job).text, "");
    while (hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &info) ||
            (info.is_savepoint && !with_savepoints))
            continue;
        *out_newest = info;
        count++;
    }
    return count;
}

/* An unknown state is damage: taking it for an end, or for none, could lose a job. */
bool hf_result_decode(const struct hf_entry *entry, struct hf_result_info *out)
{
    out->mod_revision = entry->mod_revision;
    return hf_value_read(entry->value, hf_result_fields, out) && out->state >= HF_RESULT_DIRTY &&
           out->state <= HF_RESULT_TOMBSTONE;
}

bool hf_result_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *kind,
                   const char *id, struct hf_result_info *out)
{
    struct hf_entry entry;

    return hf_key_get(ks, hf_kind_key(ref, kind, id).text, &entry) && hf_result_decode(&entry, out);
}

const char *hf_result_kind_of(const char *payload_kind)
{
    return strcmp(payload_kind, "applications") == 0 ? "application-results" : "results";
}

/* A result other than a tombstone ends every payload of its id. For a tombstone, the revisions
 * tell which came first. */
bool hf_payload_is_ended(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *kind,
                         const char *id, const struct hf_payload_info *payload)
{
    struct hf_result_info result;

    if (!hf_result_get(ks, ref, hf_result_kind_of(kind), id, &result) ||
        HF_MUTANT(ended_job_offered))
        return false;
    return result.state != HF_RESULT_TOMBSTONE || payload->create_revision < result.mod_revision;
}

static const struct hf_field trash_fields[] = {HF_FIELD(TEXT, struct hf_trash_info, cluster),
                                               HF_FIELD(TEXT, struct hf_trash_info, job),
                                               HF_FIELD(U64, struct hf_trash_info, deleted_ms),
                                               {0}};

bool hf_trash_decode(struct hf_bytes value, struct hf_trash_info *out)
{
    return hf_value_read(value, trash_fields, out);
}

void hf_trash_put(struct hf_txn *txn, const char *trash_id, const char *cluster_path,
                  const char *job, uint64_t wall_ms)
{
    struct hf_trash_info info = {.deleted_ms = wall_ms};

    snprintf(info.cluster, sizeof info.cluster, "%s", cluster_path);
    snprintf(info.job, sizeof info.job, "%s", job);
    hf_value_put(txn, hf_key_of("/trash/", "%s", trash_id).text, trash_fields, &info, hf_nobody);
}

bool hf_catalog_trash_get(struct hf_keyspace ks, const char *trash_id, struct hf_trash_info *out)
{
    return hf_value_get(ks, hf_key_of("/trash/", "%s", trash_id).text, trash_fields, out);
}

enum hf_status hf_catalog_finish(struct hf_edit e)
{
    enum hf_status status = hf_txn_status(e.txn);

    if (status == HF_OK)
        return HF_OK;
    return hf_error_set(e.err, status, "the transaction: %s", hf_status_text(status));
}

bool hf_catalog_fence(struct hf_edit e)
{
    struct hf_key key = hf_key_of(e.ref->path, "/leader");

    /* The compares decide when the transaction is applied; what follows only refuses early. */
    if (e.txn != NULL) {
        if (!HF_MUTANT(fence_session_not_compared))
            hf_txn_compare_owner(e.txn, key.text, e.fence->session, HF_FENCED);
        if (!HF_MUTANT(fence_number_not_compared))
            hf_txn_compare_mod_revision(e.txn, key.text, e.fence->revision, HF_FENCED);
    }
    struct hf_entry entry;
    if (HF_MUTANT(fence_session_not_compared))
        return true;
    if (hf_key_get(e.ks, key.text, &entry) &&
        (entry.mod_revision == e.fence->revision || HF_MUTANT(fence_number_not_compared)) &&
        memcmp(entry.owner.bytes, e.fence->session.bytes, sizeof e.fence->session.bytes) == 0)
        return true;
    hf_error_set(e.err, HF_FENCED,
                 "the session and fencing token do not match the cluster's current leadership; a "
                 "newer leader has taken over, or this leadership has ended. Nothing was written");
    return false;
}

/* Entries without an object (an empty name) leave no mark. */
void hf_payload_drop(struct hf_txn *txn, const char *blob)
{
    if (blob[0] != '\0')
        hf_txn_put(txn, hf_key_of(HF_DELETING_PREFIX, "%s", blob).text, HF_BYTES_OF_STRING("1"));
}
