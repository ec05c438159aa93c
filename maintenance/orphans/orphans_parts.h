/* maintenance/orphans/orphans_parts.h: what the scan, the clean-up and the undo share. Private to
 * this directory. */
#ifndef HF_MAINTENANCE_ORPHANS_ORPHANS_PARTS_H
#define HF_MAINTENANCE_ORPHANS_ORPHANS_PARTS_H

#include "backends/kubernetes/kubernetes_names.h"
#include "maintenance/executor/recheck.h"
#include "maintenance/orphans/batch.h"

/* ------------------------------------------------------------------------------ orphans.c */

const char *hf_orphans_zookeeper_root(const struct hf_orphans_settings *settings);
/* Reverses hf_orphans_name, and returns the cluster-id. The namespace is "" on ZooKeeper. */
const char *hf_orphans_split(bool on_zookeeper, const char *name,
                             char out_namespace[HF_KUBE_NAMESPACE_MAX + 1]);
const char *hf_orphans_first_reason(const struct hf_verdict *verdict);
/* The stored record of the cluster's last scan, which is borrowed. NULL: there is none. */
const json_t *hf_orphans_sighting(const struct hf_orphans *orphans,
                                  const struct hf_ev_cluster *cluster);
/* In owner_place.c: adds the place of the owner to a new sighting. `earlier` may be NULL. False: no memory. */
bool hf_owner_place_note(const json_t *earlier, const struct hf_evidence *evidence,
                         const struct hf_verdict *verdict, json_t *sighting);
/* Whether the "store" of a manifest is the server that is open. */
bool hf_orphans_is_store(const struct hf_orphans *orphans, bool on_zookeeper, const char *store);

/* Scans into `again`, which has its own settings and borrows the clients of `orphans`. The results
 * of `orphans` stay valid. Free those of `again` with hf_orphans_forget, and do not close it. */
HF_MUST_USE enum hf_status hf_orphans_rescan(struct hf_orphans *orphans, struct hf_orphans *again,
                                             struct hf_error *err);
/* Frees the results of the last scan. The clients stay open. */
void hf_orphans_forget(struct hf_orphans *orphans);

/* Reads HA metadata without files and owners. namespace_ "": on ZooKeeper. id: of a cluster that an
 * earlier scan has found; NULL: all clusters. */
HF_MUST_USE enum hf_status hf_orphans_observe_objects(const struct hf_orphans *orphans,
                                                      const char *namespace_, const char *id,
                                                      struct hf_observation *out,
                                                      struct hf_error *err);
/* Reads the files that the pointers of such a cluster reference. */
void hf_orphans_read_pointers(struct hf_orphans *orphans, struct hf_evidence *evidence);
/* Adds the result stores and their results. Call after the pointers have been read. */
void hf_orphans_read_results(struct hf_orphans *orphans, struct hf_evidence *evidence);

/* A batch uses one reading of all clusters for several of them. This is the time, by the monotonic
 * clock, until which a reading that ends now may be used. It grows with the duration of the
 * reading, so that the repetitions take a constant share of a long batch. */
static inline uint64_t hf_orphans_expiry(uint64_t began_ms)
{
    enum { LIFETIME_MS_MIN = 10 * 1000, LIFETIME_PER_DURATION = 10 };
    uint64_t now_ms = hf_clock_now_ms();
    uint64_t lifetime_ms = LIFETIME_PER_DURATION * (now_ms - began_ms);

    if (lifetime_ms < LIFETIME_MS_MIN)
        lifetime_ms = LIFETIME_MS_MIN;
    return now_ms + (lifetime_ms < HF_RECHECK_MS ? lifetime_ms : HF_RECHECK_MS);
}

/* ------------------------------------------------------------------------ clean_cluster.c */

/* The further sources are first needed after the objects are deleted, which is too late to refuse. */
HF_MUST_USE enum hf_status hf_orphans_check_more_roots(const struct hf_orphans_settings *settings,
                                                       struct hf_error *err);
void hf_orphans_cleanup_init(struct hf_orphans *orphans, struct hf_cleanup *cleanup,
                             bool on_zookeeper);
/* Takes over an open archive, also on failure, and checks that it is of the server that is open. */
HF_MUST_USE enum hf_status hf_orphans_cleanup_of(struct hf_orphans *orphans,
                                                 const struct hf_archive *archive,
                                                 struct hf_cleanup *cleanup, struct hf_error *err);
/* The description of a cluster of the last scan, for its archive. The caller's. */
json_t *hf_orphans_manifest_head(struct hf_orphans *orphans, size_t index);
/* Writes the complete archive, or removes it again. id NULL: a new one. head: taken over. */
HF_MUST_USE enum hf_status hf_orphans_write_archive(const struct hf_evidence *evidence,
                                                    const char *id, json_t *head,
                                                    struct hf_cleanup *cleanup,
                                                    struct hf_error *err);
/* Copies the counts of a clean-up. */
void hf_orphans_tell(struct hf_orphans_done *done, const struct hf_cleanup *cleanup);

/* -------------------------------------------------------------------------------- batch.c */

/* Adds a planned item, which is valid until the next call. NULL: no memory. */
struct hf_batch_item *hf_orphans_batch_add(struct hf_orphans_batch *batch, const char *name);
/* Sets the outcome that follows from a status. item->why has the text of a failure. */
void hf_batch_item_end(struct hf_batch_item *item, enum hf_status status);
/* Opens the item's archive into a zeroed `cleanup`. Release that archive also after a failure. */
HF_MUST_USE enum hf_status hf_orphans_batch_open(struct hf_orphans *orphans,
                                                 const struct hf_batch_item *item,
                                                 struct hf_cleanup *cleanup, struct hf_error *err);
void hf_orphans_batch_progress(const struct hf_orphans_batch *batch, const char *what, size_t done);

#endif
