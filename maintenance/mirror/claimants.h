/* maintenance/mirror/claimants.h: the jobs on the source's storage that use a mirror's files, although no
 * HA source lists them. The search is wide, so it runs only when a restore point expires or the grace period of
 * shared files has ended, and serves all jobs on that storage for up to HF_MIRROR_CLAIMANTS_MS. */
#ifndef HF_MAINTENANCE_MIRROR_CLAIMANTS_H
#define HF_MAINTENANCE_MIRROR_CLAIMANTS_H

#include "maintenance/mirror/series.h"
#include "maintenance/roots/stored_roots.h"

enum { HF_MIRROR_CLAIMANTS_MS = 5 * 60 * 1000, HF_MIRROR_CLAIMANTS_STORAGES = 4 };

struct hf_mirror_claimants {
    /* Set by the caller, and borrowed. */
    const struct hf_roots_loader *roots;
    struct hf_registrations registrations;
    struct hf_files_by_uri *storages;
    struct hf_reference_cache *cache;
    const char *mirror; /* its URI */
    /* May be NULL: a cluster, and as keys its jobs, whose JARs do not show that they are running. */
    const char *ended_cluster;
    json_t *ended_jobs;

    /* Private. Each storage has its own search, so that its failures keep no files of other jobs. */
    struct hf_mirror_search {
        struct hf_stored_roots *stored;
        char storage[320];
        uint64_t began_ms;
        uint64_t began_at; /* monotonic */
        uint64_t spent_ms;
        /* Until then, the earlier searches have used up their share of the time. */
        uint64_t due_at;
        /* The latest checkpoint that could not be read, such as an archived one. */
        uint64_t unread_ms;
        struct hf_error unread;
    } searches[HF_MIRROR_CLAIMANTS_STORAGES];
};

/* Searches around a job's checkpoint directory. *out is valid until the next call.
 * HF_UNAVAILABLE is also returned if a job has started from an expired restore point of `series`, and
 * may have no checkpoint yet that shows which files it uses. */
HF_MUST_USE enum hf_status hf_mirror_claimants_search(struct hf_mirror_claimants *claimants,
                                                      const struct hf_mirror_series *series,
                                                      const char *directory,
                                                      struct hf_mirror_search **out,
                                                      struct hf_error *err);
/* The same search, before restore points are deleted. It is repeated first, unless searches have used up their
 * share of the time; `*out_is_new` is then false. HF_UNAVAILABLE is also returned if the storage has failed to
 * return a file that may show a starting job. */
HF_MUST_USE enum hf_status hf_mirror_claimants_renew(struct hf_mirror_claimants *claimants,
                                                     const struct hf_mirror_series *series,
                                                     const char *directory,
                                                     struct hf_mirror_search **out,
                                                     bool *out_is_new, struct hf_error *err);
/* The next call searches again, whatever that costs. */
void hf_mirror_claimants_release(struct hf_mirror_claimants *claimants);

/* HF_UNAVAILABLE: a job has started from `point`, or may have. */
HF_MUST_USE enum hf_status hf_mirror_search_check_point(const struct hf_mirror_search *search,
                                                        const struct hf_mirror_series *series,
                                                        const struct hf_mirror_point *point,
                                                        struct hf_error *err);
/* The result is valid until the next search. */
struct hf_need hf_mirror_search_find(const struct hf_mirror_search *search,
                                     const struct hf_mirror_series *series, const char *name);

#endif
