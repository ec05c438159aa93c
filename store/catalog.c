/* The transactions of sessions, leaderships, job graphs and results. Checkpoints, trash, owners
 * and the audit trail have files of their own.
 *
 * Each function goes the same way: check the fence and make it a compare; look at what is
 * there; return with an empty transaction if it is what was asked for, since clients repeat a
 * call whose answer was lost; refuse if it is something else; otherwise fill in the change. */
#include "store/catalog_parts.h"
#include "store/job_origin.h"

#include "base/mutant.h"
#include "store/probe_records.h"
#include "store/former_directories.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Bytes of a result: below HF_VALUE_SIZE_MAX, with room for a reason. */
enum { JSON_MAX = 768 * 1024 };

/* ---------------------------------------------------------------------- sessions */

enum hf_status hf_catalog_session_open(struct hf_edit e, struct hf_session_id sid,
                                       const struct hf_session_info *session,
                                       const struct hf_cluster_info *cluster)
{
    struct hf_session_info there;
    struct hf_cluster_info known = {0};
    struct hf_session_info opened = *session;

    if (hf_session_get(e.ks, sid, &there)) {
        if (strcmp(there.cluster, e.ref->path) == 0 && there.ttl_ms == session->ttl_ms &&
            strcmp(there.holder, session->holder) == 0)
            return HF_OK;
        return hf_error_set(
            e.err, HF_EXISTS,
            "this session id is in use with different parameters; generate a new random id");
    }
    /* A JobManager that leaves a field out does not erase what an earlier one has said. */
    bool registered = hf_cluster_get(e.ks, e.ref, &known);
    struct hf_cluster_info next = *cluster;
    if (registered)
        next.registered_ms = known.registered_ms;
    if (registered && next.flink_version[0] == '\0')
        memcpy(next.flink_version, known.flink_version, sizeof next.flink_version);
    if (registered && next.storage_dir[0] == '\0')
        memcpy(next.storage_dir, known.storage_dir, sizeof next.storage_dir);
    if (registered && next.checkpoint_dir[0] == '\0')
        memcpy(next.checkpoint_dir, known.checkpoint_dir, sizeof next.checkpoint_dir);
    hf_former_directories_add(e.ks, e.ref, &next, session->opened_ms, e.txn);
    if (!registered || strcmp(next.flink_version, known.flink_version) != 0 ||
        strcmp(next.storage_dir, known.storage_dir) != 0 ||
        strcmp(next.checkpoint_dir, known.checkpoint_dir) != 0)
        hf_value_put(e.txn, e.ref->path, hf_cluster_fields, &next, hf_nobody);
    snprintf(opened.cluster, sizeof opened.cluster, "%s", e.ref->path);
    hf_value_put(e.txn, hf_session_key(sid).text, hf_session_fields, &opened, sid);
    return hf_catalog_finish(e);
}

void hf_catalog_session_end(struct hf_keyspace ks, struct hf_session_id sid, struct hf_txn *txn)
{
    struct hf_session_info session;
    struct hf_leader_info leader;

    if (!hf_session_get(ks, sid, &session))
        return;
    hf_txn_delete(txn, hf_session_key(sid).text);
    hf_probe_record_put(ks, hf_probe_key(sid).text, NULL, txn);
    /* The addresses go with the leadership, so that no client is sent to a JobManager that is
     * gone. */
    if (hf_leader_get(ks, session.cluster, &leader) &&
        memcmp(leader.session.bytes, sid.bytes, sizeof sid.bytes) == 0) {
        struct hf_key addresses = hf_key_of(session.cluster, "/leaders/");
        if (!HF_MUTANT(leader_outlives_session))
            hf_txn_delete(txn, hf_key_of(session.cluster, "/leader").text);
        if (!HF_MUTANT(addresses_outlive_leader))
            hf_txn_delete_prefix(txn, addresses.text);
    }
}

void hf_catalog_grant(struct hf_keyspace ks, const char *cluster_path, struct hf_session_id sid,
                      const uint8_t uuid[16], uint64_t wall_ms, struct hf_txn *txn)
{
    struct hf_session_info session = {0};
    struct hf_leader_info leader = {.granted_ms = wall_ms};
    char hex[33];
    uint8_t id[16];

    memcpy(id, uuid, sizeof id);
    id[6] = (uint8_t)((id[6] & 0x0f) | 0x40); /* RFC 4122, version 4 */
    id[8] = (uint8_t)((id[8] & 0x3f) | 0x80);
    hf_hex_encode(id, sizeof id, hex);
    snprintf(leader.leader_session, sizeof leader.leader_session, "%.8s-%.4s-%.4s-%.4s-%.12s", hex,
             hex + 8, hex + 12, hex + 16, hex + 20);
    hf_session_get(ks, sid, &session);
    /* The session may end between the decision to grant and this transaction. */
    hf_txn_compare_exists(txn, hf_session_key(sid).text, HF_GONE);
    if (!HF_MUTANT(addresses_outlive_leader))
        hf_txn_delete_prefix(txn, hf_key_of(cluster_path, "/leaders/").text);
    memcpy(leader.holder, session.holder, sizeof leader.holder);
    hf_value_put(txn, hf_key_of(cluster_path, "/leader").text, hf_leader_fields, &leader, sid);
}

/* Looks whether the session may write, and makes the key of the address of a leader's component.
 * Its length is checked, since a key that was cut could be that of another component. */
static enum hf_status component_find(struct hf_edit e, const char *component, struct hf_key *out)
{
    static const char folder[] = "/leaders/";
    char part[3 * HF_NAME_MAX + 4];

    if (!hf_name_encode(component, part, sizeof part))
        return hf_error_set(
            e.err, HF_INVALID,
            "the component name must be 1 to %d bytes of printable text, without '/'", HF_NAME_MAX);
    if (strlen(e.ref->path) + strlen(folder) + strlen(part) > HF_KEY_SIZE_MAX)
        return hf_error_set(
            e.err, HF_INVALID,
            "the combined length of the namespace, cluster and component names is too long");
    *out = hf_key_of(e.ref->path, "%s%s", folder, part);
    return hf_catalog_fence(e) ? HF_OK : HF_FENCED;
}

enum hf_status hf_catalog_publish(struct hf_edit e, const char *component,
                                  const struct hf_address_info *address)
{
    struct hf_leader_info leader;
    struct hf_address_info there;
    struct hf_key key;

    enum hf_status status = component_find(e, component, &key);
    if (status != HF_OK)
        return status;
    if (!hf_leader_get(e.ks, e.ref->path, &leader) ||
        strcmp(leader.leader_session, address->leader_session) != 0)
        return hf_error_set(
            e.err, HF_FENCED,
            "leader_session does not match the current leadership grant; nothing was written");
    if (hf_value_get(e.ks, key.text, hf_address_fields, &there) &&
        strcmp(there.leader_session, address->leader_session) == 0 &&
        strcmp(there.address, address->address) == 0)
        return HF_OK;
    hf_value_put(e.txn, key.text, hf_address_fields, address, hf_nobody);
    return hf_catalog_finish(e);
}

enum hf_status hf_catalog_withdraw(struct hf_edit e, const char *component, bool *out_removed)
{
    struct hf_entry entry;
    struct hf_key key;

    enum hf_status status = component_find(e, component, &key);
    if (status != HF_OK)
        return status;
    *out_removed = hf_key_get(e.ks, key.text, &entry);
    if (*out_removed)
        hf_txn_delete(e.txn, key.text);
    return hf_catalog_finish(e);
}

/* ---------------------------------------------------------------------- payloads */

static enum hf_status not_there(struct hf_edit e, const char *kind, const char *id)
{
    return hf_error_set(e.err, HF_NOT_FOUND, "%s/%s does not exist", kind, id);
}

/* All other conditions depend on the content, which is not known before the upload. */
enum hf_status hf_catalog_payload_check(struct hf_edit e, const char *kind, const char *id,
                                        enum hf_payload_if condition)
{
    struct hf_payload_info there;

    e.txn = NULL; /* hf_catalog_payload_put makes the compares */
    if (!hf_catalog_fence(e))
        return HF_FENCED;
    return condition == HF_IF_REVISION && !hf_payload_get(e.ks, e.ref, kind, id, &there)
               ? not_there(e, kind, id)
               : HF_OK;
}

enum hf_status hf_catalog_payload_put(struct hf_edit e, const char *kind, const char *id,
                                      enum hf_payload_if condition, uint64_t revision,
                                      const struct hf_payload_info *payload)
{
    struct hf_payload_info there;
    struct hf_key tombstone = hf_key_of(HF_DELETING_PREFIX, "%s", payload->blob);

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    bool is_there = hf_payload_get(e.ks, e.ref, kind, id, &there);
    if (!is_there && condition == HF_IF_REVISION)
        return not_there(e, kind, id);
    if (is_there && there.size == payload->size && there.quarantined[0] == '\0' &&
        hf_hash_equal(&there.digest, &payload->digest))
        return HF_OK;
    if (is_there && condition == HF_IF_ABSENT)
        return hf_error_set(e.err, HF_EXISTS,
                            "%s/%s exists with different content (revision %" PRIu64 ")", kind, id,
                            there.revision);
    if (is_there && condition == HF_IF_REVISION && there.revision != revision)
        return hf_error_set(e.err, HF_CONFLICT, "%s/%s has revision %" PRIu64 ", not %" PRIu64,
                            kind, id, there.revision, revision);
    /* The uploaded object may have been given up for deletion meanwhile: an upload that nothing
     * refers to is garbage. */
    hf_txn_compare_absent(e.txn, tombstone.text, HF_CONFLICT);
    if (is_there && !HF_MUTANT(replaced_payload_leaks))
        hf_payload_drop(e.txn, there.blob);
    if (strcmp(kind, "graphs") == 0) {
        /* An import sets the counter before it stores the graph, under the same leadership. */
        uint64_t counted = hf_counter_revision(e, id);
        if (!is_there && counted != 0 && counted < e.fence->revision)
            hf_run_begin(e, hf_key_of(e.ref->path, "/jobs/%s", id).text, id);
        hf_deployment_graph_stored(e, id);
    }
    hf_value_put(e.txn, hf_kind_key(e.ref, kind, id).text, hf_payload_fields, payload, hf_nobody);
    return hf_catalog_finish(e);
}

enum hf_status hf_catalog_payload_delete(struct hf_edit e, const char *kind, const char *id,
                                         bool *out_removed)
{
    struct hf_payload_info there;

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    *out_removed = hf_payload_get(e.ks, e.ref, kind, id, &there);
    if (*out_removed) {
        hf_txn_delete(e.txn, hf_kind_key(e.ref, kind, id).text);
        hf_payload_drop(e.txn, there.blob);
        if (strcmp(kind, "graphs") == 0)
            hf_job_origin_drop(e, id);
    }
    return hf_catalog_finish(e);
}

enum hf_status hf_catalog_payload_quarantine(struct hf_edit e, const char *kind, const char *id,
                                             const char *reason)
{
    struct hf_payload_info there;

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    if (!hf_payload_get(e.ks, e.ref, kind, id, &there))
        return not_there(e, kind, id);
    /* Stored reasons are cut to the size of the field, so only that much can be compared. */
    if (strncmp(there.quarantined, reason, sizeof there.quarantined - 1) == 0)
        return HF_OK;
    snprintf(there.quarantined, sizeof there.quarantined, "%s", reason);
    hf_value_put(e.txn, hf_kind_key(e.ref, kind, id).text, hf_payload_fields, &there, hf_nobody);
    return hf_catalog_finish(e);
}

/* ----------------------------------------------------------------------- results */

enum hf_status hf_catalog_result_put(struct hf_edit e, const char *kind, const char *id,
                                     struct hf_bytes json)
{
    struct hf_result_info there;

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    if (json.size > JSON_MAX)
        return hf_error_set(e.err, HF_TOO_LARGE, "a result must not exceed %d bytes", JSON_MAX);
    if (hf_result_get(e.ks, e.ref, kind, id, &there) && there.state != HF_RESULT_TOMBSTONE) {
        if (there.state == HF_RESULT_DIRTY && hf_bytes_equal(there.json, json))
            return HF_OK;
        return hf_error_set(e.err, HF_EXISTS, "%s/%s exists (%s) with different content", kind, id,
                            there.state == HF_RESULT_DIRTY ? "dirty" : "clean");
    }
    struct hf_result_info next = {.state = HF_RESULT_DIRTY, .json = json};
    hf_value_put(e.txn, hf_kind_key(e.ref, kind, id).text, hf_result_fields, &next, hf_nobody);
    return hf_catalog_finish(e);
}

enum hf_status hf_catalog_result_clean(struct hf_edit e, const char *kind, const char *id,
                                       bool keep)
{
    struct hf_result_info there;
    enum hf_result_state state = keep ? HF_RESULT_CLEAN : HF_RESULT_TOMBSTONE;

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    if (!hf_result_get(e.ks, e.ref, kind, id, &there))
        return not_there(e, kind, id);
    /* A tombstone has no result that could be kept. */
    if (there.state == state || there.state == HF_RESULT_TOMBSTONE)
        return HF_OK;
    struct hf_result_info next = {.state = state};
    if (keep)
        next.json = there.json;
    hf_value_put(e.txn, hf_kind_key(e.ref, kind, id).text, hf_result_fields, &next, hf_nobody);
    return hf_catalog_finish(e);
}

enum hf_status hf_catalog_result_quarantine(struct hf_edit e, const char *kind, const char *id,
                                            const char *reason)
{
    struct hf_result_info there;

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    if (!hf_result_get(e.ks, e.ref, kind, id, &there) || there.state == HF_RESULT_TOMBSTONE)
        return not_there(e, kind, id);
    if (hf_bytes_equal(there.quarantined, HF_BYTES_OF_STRING(reason)))
        return HF_OK;
    there.quarantined = HF_BYTES_OF_STRING(reason);
    hf_value_put(e.txn, hf_kind_key(e.ref, kind, id).text, hf_result_fields, &there, hf_nobody);
    return hf_catalog_finish(e);
}
