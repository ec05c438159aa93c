/* maintenance/migrate/import.h: brings the HA state of a cluster from an archive
 * (maintenance/migrate/export.h) to a store of HA metadata.
 *
 * What is written follows from the archive and the target alone, names of files
 * included. An import that was cut short is therefore simply repeated: what is there in
 * the right form stays, and what is there in another form ends the import before
 * anything is written. Files come first, then the objects that point to them, those
 * with plans last: a JobManager that starts in between finds no job to run.
 *
 * Order of calls: hf_import_open; then the checks, which write nothing:
 * hf_import_verify, hf_import_objects without `write`, hf_import_check_files; then
 * hf_import_write_files, hf_import_objects with `write`, hf_import_verify with `whole`, and
 * hf_import_read_back. */
#ifndef HF_MAINTENANCE_MIGRATE_IMPORT_H
#define HF_MAINTENANCE_MIGRATE_IMPORT_H

#include "backends/kubernetes/kubernetes_client.h"
#include "backends/zookeeper/zookeeper_client.h"
#include "maintenance/executor/file_list.h"
#include "maintenance/migrate/export.h"
#include "maintenance/migrate/import_home.h"
#include "maintenance/sources/result_stores.h"
#include "gc/orphans/evidence.h"
#include "gc/formats/uri_rewrite.h"

/* The stores of HA metadata, in the order of --to, --from and --in. */
enum hf_ha_kind { HF_HA_HOLDFAST, HF_HA_KUBERNETES, HF_HA_ZOOKEEPER, HF_HA_KIND_COUNT };

/* What the notes and listings of other imports mean for an undo. The keys are URIs. */
struct hf_import_files {
    json_t *needed;       /* files that other imports need, each with the name of one */
    json_t *needed_below; /* folders with such files */
    json_t *inherited;    /* plan entries that undone imports left for other imports */
};

/* Set the members from `places` to `zookeeper` before hf_import_open. All texts and
 * `places` are borrowed. */
struct hf_import {
    struct hf_archive archive;
    struct hf_files_by_uri *places; /* Borrowed. */
    enum hf_ha_kind target;
    /* For Kubernetes. */
    const char *namespace_;
    const char *cluster_id;
    /* high-availability.storageDir of the target; NULL: that of the source, moved by
     * `moves`. */
    const char *storage;
    /* The result stores of a target on Flink's own HA, before `moves`. */
    struct hf_result_stores result_stores;
    /* The plan completes them from these (hf_result_stores_complete). */
    const json_t *configurations;
    /* The user has named the configurations for this command. */
    bool reports_ignored_options;
    /* For ZooKeeper: high-availability.zookeeper.path.root. */
    const char *root;
    /* A person has seen the places of all files and agreed. Otherwise state files, whose
     * places the archive alone determines, go only below a folder that the user has named
     * (storage, moves), or into one that Flink makes for a job or a savepoint. */
    bool agreed;
    struct hf_moves moves;
    /* The rules that the plan has applied to a path. */
    bool applied_moves[HF_MOVES_MAX];
    /* "1" or "2", to override the archive's major Flink version; or NULL. */
    const char *flink;
    /* The target is the cluster of Holdfast that was exported, so the objects keep their paths. */
    bool is_return;
    /* One of the two is set, except for Holdfast. */
    struct hf_kube_client *kube;
    struct hf_zk_client *zookeeper;
    /* The cluster that is written to. NULL with is_return. */
    const struct hf_import_home *home;
    /* For an undo. NULL: none. */
    struct hf_import_files files;

    /* Flink 1 and 2 have other names for the same things, and do not read each other's. */
    bool is_flink_1;
    /* What the import registers in Holdfast (flink_version.h). */
    const char *flink_version;
    /* The plan says what the import writes. hf_import_open makes it:
     *
     *   files         [{file, how, copy, uri, size, sha256, made, replaced, shared}]
     *   unread_paths  {job ID: restore path that the export could not read}; optional
     *   jobs          [{id, name, plan, counter, restore, claims, restore_path,
     *                 checkpoints: as in the archive, with entry, wrong_paths, corrected}]
     *   applications  [{id, plan}]
     *   results       as in the archive. For Flink's own HA, each is also a file with `result`, its
     *                 index here, and `from_archive`: only the archive names its directory.
     *   warnings      [text]
     *
     * `plan` and `entry` are an index of `files`, or null. `restore` and `claims`: the restore path
     * and claim mode that the import sets. `restore_path`: the one that the job graph already has.
     * `wrong_paths`: the source's _metadata has them (maintenance/copy/wrong_paths.h). `corrected`:
     * the import writes one without them, with the paths in the archive's file `copy`.
     * hf_import_check_files sets `made`, `replaced` and `shared` (enum hf_import_change). */
    json_t *plan;
    /* [{id, verdict, reason}] of the jobs. NULL: they have not been verified. */
    json_t *verdicts;
    /* Set with `verdicts` (job_fault.h). Storage that cannot be reached from here is a fault only if
     * the import has changed the job's paths, or may have left its JARs behind. */
    struct hf_error fault;
    /* Files and objects that this import has made, and those that were there already. What only
     * compares counts those that it would make. */
    uint64_t created;
    uint64_t there;
    /* Files that hf_import_check_files has not found in place. */
    uint64_t missing;
    /* The state files, JARs and _metadata files among them. */
    uint64_t unwritten;
    /* The _metadata files that the import replaces, and that may be the source's own. */
    uint64_t source_metadata;
    /* Files that an undo has left, and the first import that needs one. */
    uint64_t left;
    char left_to[512];
    /* Those of them for which it is unknown whether anything needs them, and the first cause. */
    uint64_t left_unchecked;
    char left_unchecked_why[512];
    /* One of them is a replaced _metadata that the source uses too. */
    bool has_left_shared;
    /* Files that an undo has kept because their content has changed. */
    uint64_t changed;
};

/* The "format" of a note. Notes without one record neither replaced files nor the source. */
enum { HF_IMPORT_NOTE_FORMAT = 2 };

/* How far the last import or undo has come at one server. An undo that finds no object there has to
 * know why: one of the two was cut short, or it asks another server than the import wrote to. */
enum hf_import_step {
    HF_IMPORT_UNKNOWN, /* nothing is written down: an earlier version did it, or it was elsewhere */
    HF_IMPORT_BEGUN,
    HF_IMPORT_WHOLE,
    HF_IMPORT_UNDOING,
    HF_IMPORT_UNDONE,
};

/* Opens the archive and makes the plan. Does not look at the target. HF_CONFLICT: the
 * target's store cannot hold this state. HF_INVALID: a payload cannot be rewritten.
 * Call hf_import_release in any case. */
HF_MUST_USE enum hf_status hf_import_open(struct hf_import *m, const char *archive,
                                          struct hf_error *err);
/* The same for the archive of a dry export, which is taken over. */
HF_MUST_USE enum hf_status hf_import_open_dry(struct hf_import *m, struct hf_archive *archive,
                                              struct hf_error *err);
/* HF_INVALID: the plan has applied one of the rules to no path. An undo does not check this, because
 * earlier versions accepted such a rule. */
HF_MUST_USE enum hf_status hf_import_check_moves(const struct hf_import *m, struct hf_error *err);
void hf_import_release(struct hf_import *m);

/* Writes the plan down at `path`, whose last segment is an id, before anything else is written. So
 * the import can be undone without its archive and its options. head: further members of the
 * manifest; taken over. */
HF_MUST_USE enum hf_status hf_import_note(const struct hf_import *m, const char *path, json_t *head,
                                          struct hf_error *err);
/* Opens such a note in place of hf_import_open, for an undo. */
HF_MUST_USE enum hf_status hf_import_open_note(struct hf_import *m, const char *path,
                                               struct hf_error *err);

/* The bytes of a file of the plan as the target needs them, with paths rewritten. `out`
 * was initialised by the caller. */
HF_MUST_USE enum hf_status hf_import_bytes(const struct hf_import *m, const json_t *file,
                                           struct hf_buf *out, struct hf_error *err);

/* The entry of a file in the archive's manifest. */
const json_t *hf_import_archived(const struct hf_import *m, json_int_t file);
/* The file of the plan whose index is the member `key` of `item`, or NULL. */
json_t *hf_import_planned(const struct hf_import *m, const json_t *item, const char *key);
/* The restore path of a planned job without checkpoints, or "". */
const char *hf_import_restore_path(const struct hf_import *m, const json_t *job);
/* The _metadata that the plan has for a directory at the target, or NULL. */
const json_t *hf_import_planned_metadata(const struct hf_import *m, const char *directory);
/* The directory that has a snapshot's own files: the job's for chk-N, otherwise the snapshot's. */
void hf_import_state_directory(const char *snapshot, char out[HF_GC_FILES_PATH_MAX]);
/* Applies --rewrite to a URI. False: the result is too long. */
bool hf_import_moved(const struct hf_import *m, const char *uri, char out[HF_GC_FILES_PATH_MAX]);
/* Writes where a blob of the archive belongs if the target's storageDir is `storage`. False: the URI is
 * too long. */
bool hf_import_blob_uri(const struct hf_import *m, const char *storage, const char *name,
                        char out[HF_GC_FILES_PATH_MAX]);
/* False for a payload that Holdfast stores itself. */
bool hf_import_is_file(const json_t *file);
void hf_import_warn(struct hf_import *m, const char *format, ...) HF_PRINTF(2, 3);
/* Visits the directory of each checkpoint and restore path of a plan, except for "unread_paths". */
typedef enum hf_status (*hf_import_visit)(void *arg, const json_t *job, const char *directory,
                                          struct hf_error *err);
HF_MUST_USE enum hf_status hf_import_each_checkpoint(const json_t *plan, hf_import_visit visit,
                                                     void *arg, struct hf_error *err);
/* The same with "unread_paths", for a visitor that does not access the storage. */
HF_MUST_USE enum hf_status hf_import_each_pointer(const json_t *plan, hf_import_visit visit,
                                                  void *arg, struct hf_error *err);

/* Whether all files can be written. Changes nothing. HF_CONFLICT: another file is at
 * one of the places, or a checkpoint of the source would become unrestorable. HF_INVALID: only the archive says where a file goes, see `agreed`. */
HF_MUST_USE enum hf_status hf_import_check_files(struct hf_import *m, struct hf_error *err);
/* Sets `verdicts` for the state at the target. HF_CONFLICT: a checkpoint is not restorable there.
 * Storage that cannot be reached from here gives a warning in the plan. */
HF_MUST_USE enum hf_status hf_import_verify_target(struct hf_import *m, struct hf_error *err);
/* Sets `verdicts` for a dry run, after hf_import_check_files. Jobs are "not checked" if the import
 * has yet to write state files. */
void hf_import_verify_plan(struct hf_import *m);
/* Predicts hf_import_verify_target for the checkpoints and restore paths, with the paths that they will
 * have, and corrects `verdicts` and `fault`. Does nothing if the import has yet to write state files. */
HF_MUST_USE enum hf_status hf_import_predict_target(struct hf_import *m, struct hf_error *err);
/* Fails if the permissions of a mounted file system would stop hf_import_write_files. Writes nothing. */
HF_MUST_USE enum hf_status hf_import_predict_writes(struct hf_import *m, struct hf_error *err);
/* Writes the files that are missing and the listing (import_listing.h), and calls hf_import_verify_target. */
HF_MUST_USE enum hf_status hf_import_write_files(struct hf_import *m, struct hf_error *err);
/* Call afterwards. Leaves a note in each directory that a job references from elsewhere. Returns the
 * first failure, and still writes the other notes. Sets *out_pending to the loans if a later write can correct
 * the failure. `store_id` identifies a target on Holdfast, or is "". */
HF_MUST_USE enum hf_status hf_import_note_loans(const struct hf_import *m, const char *store_id,
                                                json_t **out_pending, struct hf_error *err);
/* The same for the source that the undo of a move has restored. A dry run has the statuses of
 * hf_import_check_lenders. */
HF_MUST_USE enum hf_status hf_import_note_source(const struct hf_import *m, const char *store_id,
                                                 bool dry_run, struct hf_error *err);
/* Predicts hf_import_note_loans before any file is written, and changes nothing. HF_CONFLICT: it is certain
 * to fail. HF_UNKNOWN: only a write would show the permission. Any other failure: a storage cannot be read. */
HF_MUST_USE enum hf_status hf_import_check_lenders(const struct hf_import *m, const char *store_id,
                                                   struct hf_error *err);
/* With is_return: creates the checkpoint objects that have been deleted since the export. */
HF_MUST_USE enum hf_status hf_import_return_objects(struct hf_import *m, struct hf_error *err);
/* The run that replaces a file. Its ID follows from the new content, so the note and the archive
 * both lead to the saved old content. */
struct hf_executor_run hf_import_replace_run(const struct hf_import *m, const json_t *file,
                                             char id[HF_GC_ID_SIZE]);
/* Reverts the files that imports from this archive into this cluster have written, except those
 * that another import needs. sources NULL: only checks and counts, against pins and newer
 * checkpoints. HF_CONFLICT: a file is needed, or its previous content cannot be restored. */
HF_MUST_USE enum hf_status hf_import_undo_files(struct hf_import *m,
                                                const struct hf_roots_loader *sources,
                                                struct hf_error *err);

/* Writes a step down, durably: in the archive, or in the note that is being undone. */
HF_MUST_USE enum hf_status hf_import_step_add(const struct hf_import *m, enum hf_import_step step,
                                              struct hf_error *err);
HF_MUST_USE enum hf_status hf_import_step_last(const struct hf_import *m,
                                               enum hf_import_step *out_step, struct hf_error *err);
/* The same in a note, by its folder. */
HF_MUST_USE enum hf_status hf_import_note_step(const char *note, enum hf_import_step step,
                                               struct hf_error *err);

HF_MUST_USE enum hf_status hf_import_note_last_step(const char *note, enum hf_import_step *out_step,
                                                    struct hf_error *err);

/* Compares the ConfigMaps or znodes with the plan, and writes them if `write` is set.
 * HF_CONFLICT: the target holds other state of this cluster, and nothing was written. */
HF_MUST_USE enum hf_status hf_import_objects(struct hf_import *m, bool write, struct hf_error *err);
/* For an undo: removes what hf_import_objects has made. HF_CONFLICT: an object has changed
 * since, and nothing was removed. look_only: counts the ConfigMaps, or znodes with state, that
 * are there. */
HF_MUST_USE enum hf_status hf_import_remove_objects(struct hf_import *m, bool look_only,
                                                    struct hf_error *err);

/* Compares an observation of the target with the plan; NULL: nothing was seen there.
 * HF_CONFLICT: a pointer is not from this archive. whole: also HF_CORRUPT if pointers
 * are missing or a file cannot be read, as a check after the import. */
HF_MUST_USE enum hf_status hf_import_verify(const struct hf_import *m,
                                            const struct hf_evidence *evidence, bool whole,
                                            struct hf_error *err);
/* Whether an observation of the target lacks a pointer of the plan. */
bool hf_import_lacks_pointer(const struct hf_import *m, const struct hf_evidence *evidence);
/* Compares the source with x and its head, an export of the target that was not ended. HF_CORRUPT:
 * Flink would not recover the same jobs from the same state. */
HF_MUST_USE enum hf_status hf_import_read_back(const struct hf_import *m, const struct hf_export *x,
                                               const json_t *head, struct hf_error *err);

#endif
