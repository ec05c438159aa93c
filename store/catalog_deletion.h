/* store/catalog_deletion.h: an administrator's deletion of a cluster, a job or an application, and
 * its undo.
 *
 * The data moves to the trash in the form of a discarded quarantine (store/catalog_owners.c).
 * Roots, checkpoint counters, quotas, backups and the purge therefore cover it, in older versions
 * too. Only the value of "<c>/trashed/<id>", which older versions do not read, marks the entry as a
 * deletion. The cluster stays registered until the entry is purged, because its JAR files and
 * checkpoint directories are found through the registration.
 *
 * `target` is a valid job ID, HF_DELETION_APPLICATION and such an ID, or "" for the whole cluster. */
#ifndef HF_STORE_CATALOG_DELETION_H
#define HF_STORE_CATALOG_DELETION_H

#include "store/catalog.h"

/* An application can have the ID of its job. The longer text also keeps a version that cannot delete
 * applications from reading the marker, so that it restores the entry as a quarantine. */
#define HF_DELETION_APPLICATION "application/"
enum { HF_DELETION_TARGET_SIZE = sizeof HF_DELETION_APPLICATION - 1 + HF_JOB_ID_SIZE };
/* The ID within `target`, or NULL if it is not an application. */
const char *hf_deletion_application(const char *target);

/* The estimated size of the transaction that purges one entry. The rest of HF_TXN_SIZE_MAX is for
 * the entries that older versions purge in the same transaction. */
enum { HF_DELETION_PURGE_BYTES_MAX = 3 * 1024 * 1024 };

/* Any stored session of the cluster. Unlike the table in memory, the stored sessions are complete
 * from the moment that a replica leads. Reads all sessions. */
bool hf_cluster_session(struct hf_keyspace ks, const char *cluster_path,
                        struct hf_session_info *out);

/* Computes the trash ID that the deletion would have now. The ID changes with every write to the
 * data that would be deleted, except to discards, which the daemon finishes at any time.
 * HF_NOT_FOUND: there is nothing to delete. HF_CONFLICT: the target has a result, which must stay.
 * HF_TOO_LARGE. HF_NO_MEMORY. Sessions are not checked, and e.txn is not used. */
enum hf_status hf_deletion_plan(struct hf_edit e, const char *target, char out_id[33]);

/* Carries out the plan with this ID. The quarantines of a cluster move to the trash under their
 * own IDs. HF_CONFLICT: the cluster has a session, or the plan is outdated. */
enum hf_status hf_catalog_delete(struct hf_edit e, const char *target, const char *id,
                                 uint64_t wall_ms);

/* The client's note of the files that it moves to the storage's trash with this entry. The daemon deletes it
 * with the entry. */
enum { HF_DELETION_FILES_BYTES_MAX = 64 * 1024 };
bool hf_deletion_files_get(struct hf_keyspace ks, const char *id, struct hf_bytes *out);
void hf_deletion_files_put(struct hf_txn *txn, const char *id, struct hf_bytes files);
void hf_deletion_files_delete(struct hf_keyspace ks, const char *id, struct hf_txn *txn);

/* Whether the trash entry is a deletion. If so, out_target receives its target. */
bool hf_deletion_get(struct hf_keyspace ks, const char *cluster_path, const char *id,
                     char out_target[HF_DELETION_TARGET_SIZE]);
/* The registration that the cluster has after the trash entry is restored. */
bool hf_deletion_registration(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                              const char *id, struct hf_cluster_info *out);
/* The time of the cluster's latest deletion that is still in the trash, or 0. */
uint64_t hf_cluster_deleted_ms(struct hf_keyspace ks, const struct hf_cluster_ref *ref);
/* Whether the cluster was deleted and has had no leader, deployment or data since. out_id receives the trash ID
 * of its latest deletion. */
bool hf_cluster_is_deleted(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                           char out_id[33]);
/* The number of registered clusters that are not deleted. Reads the head of each trash entry. */
uint64_t hf_clusters_count(struct hf_keyspace ks);

/* Undoes a deletion of the cluster e.ref. A job or application returns as a quarantine with the same
 * ID if the cluster has another owner or deployment now, which *out_quarantined reports.
 * HF_CONFLICT: the cluster has a session. HF_EXISTS: there is newer data. HF_NOT_FOUND. */
enum hf_status hf_catalog_deletion_undo(struct hf_edit e, const char *id, uint64_t wall_ms,
                                        bool *out_quarantined);

#endif
