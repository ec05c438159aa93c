/* store/catalog_parts.h: what the files of the catalog share: keys, values and the fence. All
 * other code includes store/catalog.h. */
#ifndef HF_STORE_CATALOG_PARTS_H
#define HF_STORE_CATALOG_PARTS_H

#include "store/catalog.h"
#include "store/value.h"

/* A key as text, on the stack. Paths and names are checked before, so it is never cut. */
struct hf_key {
    char text[HF_KEY_SIZE_MAX + 1];
};

/* `path`, followed by the formatted text: hf_key_of(ref->path, "/graphs/%s", job). A text with a
 * '%' in it belongs into `path` or into an argument, never into the format: names are
 * percent-encoded. */
HF_PRINTF(2, 3) struct hf_key hf_key_of(const char *path, const char *format, ...);

/* Whether any key starts with `prefix`. */
bool hf_any_below(struct hf_keyspace ks, const char *prefix);

struct hf_key hf_session_key(struct hf_session_id sid);
/* The key of a payload or a result. `kind` is "graphs", "applications", "results" or
 * "application-results". */
struct hf_key hf_kind_key(const struct hf_cluster_ref *ref, const char *kind, const char *id);

/* Of the values, for hf_value_put. It replaces the whole value, so a caller that changes one field
 * reads the entry first. */
extern const struct hf_field hf_cluster_fields[];
extern const struct hf_field hf_session_fields[];
extern const struct hf_field hf_leader_fields[];
extern const struct hf_field hf_address_fields[];
extern const struct hf_field hf_payload_fields[];
extern const struct hf_field hf_checkpoint_fields[];
extern const struct hf_field hf_result_fields[];
extern const struct hf_field hf_owner_fields[];
extern const struct hf_field hf_former_fields[];
extern const struct hf_field hf_deployment_fields[];
extern const struct hf_field hf_counter_fields[]; /* of a uint64_t */

/* Moves the job's counter to at least `at_least`, and then reserves up to `count` IDs. The range
 * ends before the next held ID. With count 0, the outputs are not written. */
enum hf_status hf_counter_advance(struct hf_edit e, const char *job, uint64_t at_least,
                                  uint64_t count, uint64_t *out_from, uint64_t *out_to);
/* Call after the transaction has moved the keys of a job from `before` back to the cluster. The run
 * continues at its own position, and skips the IDs that other runs hold by now. */
void hf_counter_resume(struct hf_edit e, const char *before, const char *job);
/* The same for all jobs below `former`. */
void hf_counters_resume(struct hf_edit e, const char *former);
void hf_counter_reset(struct hf_edit e, const char *job);
/* The revision at which the job last reserved or raised its IDs; 0: never. */
uint64_t hf_counter_revision(struct hf_edit e, const char *job);
/* The ID at which a version up to 0.7.0 would continue the run whose keys are below `data`.
 * Raising it does not change the run's position. */
uint64_t hf_counter_bound(struct hf_keyspace ks, const char *data);
void hf_counter_bound_raise(struct hf_edit e, const char *data, uint64_t bound);
/* Call when a job is submitted, and an earlier run has left keys below `before` that are now the
 * job's. If that run has no checkpoint to resume from, a new run begins: the counter is reset, and
 * the discards move to the daemon's list. Returns whether it does. */
bool hf_run_begin(struct hf_edit e, const char *before, const char *job);
/* Call before a payload is moved together with its result. A tombstone hides only payloads that were
 * written before it. A move gives both the same revision, so the payload of an ended job is dropped. */
void hf_ended_payload_drop(struct hf_edit e, const char *kind, const char *id,
                           const struct hf_payload_info *payload);
void hf_trash_put(struct hf_txn *txn, const char *trash_id, const char *cluster_path,
                  const char *job, uint64_t wall_ms);

struct hf_key hf_former_key(const struct hf_cluster_ref *ref, const char *id);
/* False: the cluster has no such quarantine, and e.err says so. */
bool hf_former_exists(struct hf_edit e, const char *id);
/* Deletes the cluster's bequest (hf_catalog_bequeath). True: it was still valid. */
bool hf_bequest_take(struct hf_edit e, uint64_t wall_ms);

/* Call before the graph of `job` is stored: see hf_catalog_deployment_declare. */
void hf_deployment_graph_stored(struct hf_edit e, const char *job);
/* Call when jobs return to the cluster: an application must not recover them next to its own. */
void hf_deployment_note_adoption(struct hf_edit e);

/* "results" for "graphs", "application-results" for "applications". */
const char *hf_result_kind_of(const char *payload_kind);

/* Leaves the mark that nothing may refer to this object any more. The daemon deletes the object
 * once the mark is durable: earlier, a transaction that failed could leave an entry without its
 * object. */
void hf_payload_drop(struct hf_txn *txn, const char *blob);

/* Only the current leadership writes. The fence becomes a compare of the transaction, which
 * decides in the end. It is checked here as well, so that a call from a former leader is
 * refused even if its work is done already and the transaction stays empty. e.txn NULL: only
 * the check. False: the caller is refused with HF_FENCED, and e.err says why. */
bool hf_catalog_fence(struct hf_edit e);
/* Last call of each function that fills a transaction. HF_OK, or why it cannot be submitted:
 * HF_TOO_LARGE, HF_NO_MEMORY. */
enum hf_status hf_catalog_finish(struct hf_edit e);

extern const struct hf_session_id hf_nobody; /* of entries that outlive every session */
/* The folders below a cluster's path that belong to its owner: all but sessions and leadership. */
extern const char *const hf_owned_parts[5];
/* "graphs" and "applications": `kind` of the functions for payloads. */
extern const char *const hf_payload_kinds[2];

#endif
