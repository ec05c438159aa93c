/* maintenance/roots/stored_parts.h: the state behind stored_roots.h. Private to this directory.
 *
 *   stored_search.c   chooses the directories, and decides what a failure means
 *   ha_paths.c        decides whether a source explains an HA file
 *   ha_pointers.c     finds the snapshot that an HA file points to
 *   stored_ha.c       reads the HA files that no source explains
 *   stored_roots.c    reads one checkpoint into the index, and answers the queries */
#ifndef HF_MAINTENANCE_ROOTS_STORED_PARTS_H
#define HF_MAINTENANCE_ROOTS_STORED_PARTS_H

#include "maintenance/roots/listed_starts.h"
#include "maintenance/roots/reference_index.h"
#include "maintenance/roots/stored_roots.h"

struct hf_stored_roots {
    struct hf_stored_options options;
    /* NULL until something is read. */
    struct hf_references *index;
    bool is_sorted;
    /* The identities of the checkpoints that the index has. */
    struct hf_gc_refs read;
    /* The sum of hf_stored_checkpoint_sum, by the URI of the job's directory. */
    json_t *sums;
    /* The URIs of the directories that searches have covered, completely or only for their jobs. */
    struct hf_gc_refs searched;
    struct hf_gc_refs neighbourhoods;
    /* Keys: the checkpoint directories of the HA sources' roots. */
    json_t *known;
    bool has_asked_registrations;
    /* The directories whose notes were listed, and the notes that no search has followed yet. A note
     * is an HF_ROOT_BORROWER with its own URI in `object`. */
    struct hf_gc_refs noted;
    struct hf_roots notes;
    /* Why a note could not be followed, by the lender's job ID. */
    json_t *unfollowed;
    /* Why the HA files of a borrower may have been missed, by the lender's job ID or "" for any job. */
    json_t *unreached;
    /* Set during hf_stored_roots_check_borrowers. */
    bool skips_denied_neighbours;
    json_t *loans;
    /* What the sources list (ha_paths.c), and the cluster of each unexplained job ID. */
    bool reads_ha;
    struct hf_gc_refs explained;
    json_t *unexplained;
    bool omits_objects;
    /* By cluster and job: the time of hf_stored_roots_explain_end, the HA file of the last checkpoint, and the directory
     * of a running job. */
    json_t *ends;
    /* The same without the checkpoint objects. */
    json_t *unexplained_by_flink;
    /* {job ID: time of its newest JAR} of the unexplained JARs from a gap. */
    json_t *submitted;
    bool has_gap_files;
    /* {cluster ID: {"store": ID, "fallback": URI or ""}} of the unexplained records of other stores. */
    json_t *other_stores;
    /* The kinds of unexplained HA files that each job has (stored_starts.c). */
    json_t *starts;
    struct hf_listed_starts *listed;
    /* The cluster, by the URI of each checkpoint that an unexplained file points to. */
    json_t *pointed;
    /* {job ID: cluster ID} of the unexplained records of other stores, and {job ID: true} of the unexplained checkpoint objects. */
    json_t *recorded;
    json_t *with_objects;
    /* As `recorded`, for the jobs that run on a source. */
    json_t *rivals;
    /* Those of them that are a restore path, or a checkpoint of another job than the directory's. */
    json_t *borrowed;
    /* For stored_denials.c: {directory that may not be read: cause} and {symbolic link: target}. */
    json_t *denied, *followed;
    /* The restore paths of unexplained job graphs, as {job ID in the path: {URI: true}}. */
    json_t *restored;
    /* The same by path, and without the restore paths of job graphs. */
    json_t *retained;
    /* The files whose state in their job's own directory is not in the index yet, as
     * {job ID in the path: {URI of the HA file: URI of the checkpoint}}. */
    json_t *retainers;
    /* The cause, by the URIs of the checkpoint directory and of the job's directory. */
    json_t *corrupt;
    struct hf_stored_extent extent;
    /* See hf_stored_roots_unread. */
    struct hf_error unread;
    /* Those that the last hf_stored_roots_explain has named. */
    struct hf_services services;
    struct hf_store_ids stores;
};

/* Prepares the index for additions. NULL: no memory. */
struct hf_references *hf_stored_index(struct hf_stored_roots *stored);
/* Opens and parses a checkpoint, unless it is known. HF_CORRUPT: Flink cannot read it either. */
HF_MUST_USE enum hf_status hf_stored_read(struct hf_stored_roots *stored,
                                          struct hf_stored_checkpoint one, struct hf_error *err);

/* Whether a path is that of an HA file, or of the directory of one job's HA files, and no source is
 * known to explain it. */
bool hf_stored_ha_is_unexplained(const struct hf_stored_roots *stored, const char *path);
bool hf_stored_ha_is_job_directory(const char *path);
void hf_stored_ha_explain(struct hf_stored_roots *stored, const struct hf_root *root);
/* HF_STORED_UNKNOWN: an HA file whose restore path is unreadable, or identifies no snapshot here. */
enum hf_stored_start_file {
    HF_STORED_JAR,
    HF_STORED_UNKNOWN,
    HF_STORED_GRAPH,
    HF_STORED_CHECKPOINT
};
/* `key` identifies the job, and for a JAR begins with its ID. `pointer` is what the file at `uri` points to. False: no memory. */
bool hf_stored_starts_note(struct hf_stored_roots *stored, const char *key, const char *cluster,
                           enum hf_stored_start_file kind, const char *uri, const char *pointer);
/* The effect of something that could not be read outside the checkpoint directory. */
void hf_stored_note_failure(struct hf_stored_roots *stored, const char *uri,
                            const struct hf_error *why);
/* The same for an HA file, or a directory that may contain one. */
void hf_stored_note_hidden_ha(struct hf_stored_roots *stored, const char *uri,
                              const struct hf_error *why);
/* The same for what must be read, whatever the cause: a configured root, or an HA file in one. */
void hf_stored_note_unread(struct hf_stored_roots *stored, const char *uri,
                           const struct hf_error *why);

/* stored_denials.c. False: no memory. */
bool hf_stored_denials_note(struct hf_stored_roots *stored, const char *uri, const char *cause);
bool hf_stored_denials_note_link(struct hf_stored_roots *stored, const char *link,
                                 const char *target);
/* Call after each search, because the link to a directory can be found after the directory. */
void hf_stored_denials_settle(struct hf_stored_roots *stored);

#endif
