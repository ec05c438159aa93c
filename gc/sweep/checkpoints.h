/* gc/sweep/checkpoints.h: finds the complete checkpoints in a job's folder, and has each read once.
 *
 * A checkpoint is complete when its folder chk-N has `_metadata`, which Flink writes last. A
 * job that runs completes and deletes checkpoints while its folder is read. So one listing is
 * not enough to know all files that are in use, and struct hf_gc_reading lists until nothing
 * new turns up. */
#ifndef HF_GC_SWEEP_CHECKPOINTS_H
#define HF_GC_SWEEP_CHECKPOINTS_H

#include "gc/files.h"
#include "gc/formats/metadata.h"
#include "gc/paths.h"
#include "gc/sweep/refs.h"

enum {
    /* chk-N folders in one job's folder. More end the sweep. */
    HF_GC_CHECKPOINTS_MAX = 100 * 1000,
    /* Rounds of marking, while checkpoints come and go. */
    HF_GC_ROUNDS_MAX = 20,
    /* Bytes of names in struct hf_gc_found. */
    HF_GC_FOUND_MAX = 4 * 1024 * 1024,
};

/* A complete checkpoint, with size and time of its `_metadata`. */
struct hf_gc_checkpoint {
    uint64_t id;
    uint64_t size;
    uint64_t modified_ms; /* 0: not known */
};

/* All zeros at first. Whoever has the struct frees `list` with hf_free. Folders hold a few
 * checkpoints, so a linear search is enough. */
struct hf_gc_checkpoints {
    struct hf_gc_checkpoint *list;
    size_t count;
};

/* Appends a copy. An id that is there already is added again. HF_TOO_LARGE:
 * HF_GC_CHECKPOINTS_MAX are there. HF_NO_MEMORY. After a failure the set is as it was. */
HF_MUST_USE enum hf_status hf_gc_checkpoints_add(struct hf_gc_checkpoints *checkpoints,
                                                 const struct hf_gc_checkpoint *checkpoint);
/* NULL: there is none with this id. The result is valid until the next one is added. */
struct hf_gc_checkpoint *hf_gc_checkpoints_find(const struct hf_gc_checkpoints *checkpoints,
                                                uint64_t id);

/* Writes the ID of the newest by gc/newest.h; 0 if there is none. False: no memory. */
HF_MUST_USE bool hf_gc_checkpoints_newest(const struct hf_gc_checkpoints *checkpoints,
                                          const char *job, uint64_t *out_id);

/* The files of discarded checkpoints, found without a listing of the job's whole folder: those
 * in the checkpoints' own folders, and what their `_metadata` names as theirs alone. Only for
 * storages with flat names, where many are deleted with one call and need no look. When they
 * do not fit into HF_GC_FOUND_MAX, hf_gc_sweep_list goes through the whole folder after all. */
struct hf_gc_found {
    /* Ids of the discarded checkpoints; borrowed. hf_gc_sweep_mark sets them. */
    const uint64_t *discards;
    size_t discard_count;
    /* Files in the folders of these checkpoints, as the last listing had them. */
    struct hf_buf inside;
    /* Files elsewhere in the job's folder. Their time is not known. */
    struct hf_buf owned;
};
void hf_gc_found_init(struct hf_gc_found *found);
/* Frees the memory. The struct is empty afterwards and can be used again. */
void hf_gc_found_release(struct hf_gc_found *found);
/* Calls `visit` for each file, with its path below the job's folder, and answers what that did. */
HF_MUST_USE enum hf_status hf_gc_found_walk(const struct hf_gc_found *found, hf_gc_visit visit,
                                            void *arg);
/* Adds a file that a discarded checkpoint owns. path: below the job's folder. size: as the
 * checkpoint has it. */
void hf_gc_found_owned(struct hf_gc_found *found, struct hf_bytes path, uint64_t size);

/* The complete checkpoints in a job's folder; none if there is no folder. What was in `out` is
 * replaced. It has to be freed after a failure too, and is then not complete.
 *
 * found: gets the files in the folders of its discards, if the storage can list within folders
 * (hf_gc_files_ops.list_within). NULL: such a storage lists the `_metadata` files alone. */
HF_MUST_USE enum hf_status hf_gc_checkpoints_list(struct hf_gc_files *files, const char *root,
                                                  struct hf_gc_found *found,
                                                  struct hf_gc_checkpoints *out,
                                                  struct hf_error *err);

/* A file as hf_metadata_read takes it: pass it &source->source. */
struct hf_gc_source {
    struct hf_metadata_source source;
    struct hf_gc_files *files;
    struct hf_gc_stream *stream;
};
/* HF_NOT_FOUND: there is no such file. Close the source after HF_OK only, and do not move it
 * before: it has a pointer to itself. */
HF_MUST_USE enum hf_status hf_gc_source_open(struct hf_gc_source *source, struct hf_gc_files *files,
                                             const char *path, struct hf_error *err);
void hf_gc_source_close(struct hf_gc_source *source);
/* hf_metadata_is_damaged for a file. False if it cannot be opened. */
bool hf_gc_metadata_is_corrupt(struct hf_gc_files *files, const char *path);

/* Reads one checkpoint, whose folder is given. HF_OK: it counts as read and is not asked for
 * again. HF_NOT_FOUND: its `_metadata` was deleted, and the others are read all the same. Any
 * other answer ends the reading with that status. */
typedef enum hf_status (*hf_gc_read_one)(void *arg, const char *folder,
                                         const struct hf_gc_checkpoint *checkpoint);
/* Calls `read` for those of `there` that are not in `done` yet. *out_gone: one was deleted
 * before it could be read, so what it named may be kept by a newer checkpoint, and another
 * round is needed. */
HF_MUST_USE enum hf_status hf_gc_checkpoints_read(const char *root,
                                                  const struct hf_gc_checkpoints *there,
                                                  struct hf_gc_checkpoints *done,
                                                  hf_gc_read_one read, void *arg, bool *out_gone,
                                                  struct hf_error *err);
/* The progress of reading one job's directory, initially zero. A listing during the replacement of a
 * checkpoint can show neither the old nor the new one. The reading is therefore done only when all
 * checkpoints of a listing were read, and the next listing has no new checkpoint and no sign of a missed one. */
struct hf_gc_reading {
    struct hf_gc_checkpoints read;
    bool is_whole; /* all that the last listing showed was read */
    bool is_done;
    uint64_t incomplete; /* private: the directories without `_metadata` in the last listing */
};
void hf_gc_reading_release(struct hf_gc_reading *reading);
/* Lists once and reads what is new; found: see hf_gc_checkpoints_list. Look at `is_done`
 * afterwards: HF_OK alone does not say that everything was read. */
HF_MUST_USE enum hf_status hf_gc_reading_go_on(struct hf_gc_reading *reading,
                                               struct hf_gc_files *files, const char *root,
                                               struct hf_gc_found *found, hf_gc_read_one read,
                                               void *arg, struct hf_error *err);
/* Goes on until it is done. HF_CONFLICT: not after HF_GC_ROUNDS_MAX listings, as checkpoints
 * come and go too fast. Files may not be judged by what was read then; try again later. */
HF_MUST_USE enum hf_status hf_gc_reading_finish(struct hf_gc_reading *reading,
                                                struct hf_gc_files *files, const char *root,
                                                struct hf_gc_found *found, hf_gc_read_one read,
                                                void *arg, struct hf_error *err);

#endif
