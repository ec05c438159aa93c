/* maintenance/mirror/series.h: the restore points of one job in a mirror, as the storage shows them.
 * docs/internals/storage-format.md describes the files.
 *
 *   [<prefix>/]mirror-<job ID>-<key>/
 *       point-<time>-<checkpoint ID>-<tag>.pending      _metadata while the files are copied
 *       point-<time>-<checkpoint ID>-<tag>.json         the record: names, and the list of files
 *       point-<time>-<checkpoint ID>-<tag>/_metadata    the same _metadata once they are complete
 *       point-<time>-<checkpoint ID>-<tag>.kept         a note (maintenance/mirror/keep_notes.h)
 *       files/<tag>-<key>/[<offset>/]<name>             under the tag of the attempt that copied it
 *       unused-<milliseconds>                           a note (maintenance/mirror/grace.h)
 *
 * Tags are random, so no name is ever used twice. */
#ifndef HF_MAINTENANCE_MIRROR_SERIES_H
#define HF_MAINTENANCE_MIRROR_SERIES_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

enum {
    HF_MIRROR_NAME_SIZE = 64, /* of a series or a restore point */
    HF_MIRROR_TAG_SIZE = 12,  /* hexadecimal digits */
    HF_MIRROR_KEY_SIZE = 16,
    /* Files in the directory of a series. */
    HF_MIRROR_FILES_MAX = 5 * 1000 * 1000,
};

#define HF_MIRROR_NOTE "unused-"
#define HF_MIRROR_KEEP_NOTE ".kept"

/* A file below files/, a note, a temporary file, or an empty directory. */
struct hf_mirror_file {
    char *name; /* below the series */
    uint64_t size;
    uint64_t modified_ms;
    bool is_directory;
    bool is_archived;
    /* It is archived, or the verifier has rejected it. */
    bool is_unusable;
    /* A job that has claimed a restore point may delete it at any time. */
    bool is_claimed;
};

enum hf_mirror_point_state {
    HF_POINT_COMPLETE,
    /* It is being copied, or the attempt has failed. */
    HF_POINT_PENDING,
    /* Something other than a mirror has deleted its _metadata or one of its files. */
    HF_POINT_CLAIMED,
    /* The job that claimed another restore point has deleted files that both had, or its _metadata
     * has the wrong size. */
    HF_POINT_DAMAGED,
    /* It is complete, but a part is archived or the verifier has rejected it. It may become
     * restorable again, so it expires like a complete one, but never takes the place of one. */
    HF_POINT_UNUSABLE,
    /* It has no record, because its deletion has begun or its attempt has just started. */
    HF_POINT_UNRECORDED,
};

struct hf_mirror_point {
    char name[HF_MIRROR_NAME_SIZE];
    enum hf_mirror_point_state state;
    bool has_record, has_pending, is_visible;
    bool is_record_archived, is_metadata_archived;
    uint64_t pending_ms, published_ms; /* by the storage's clock */
    uint64_t metadata_size;
    /* Without its "files". NULL: there is none. */
    json_t *record;
    /* A bit for each of the series' files (hf_mirror_point_has), and the number of set bits. */
    uint8_t *files;
    size_t file_count;
    /* The hashes of the names of its other files. */
    uint64_t *missing;
    size_t missing_count;
    /* The verifier has accepted all of it. */
    bool is_verified;
    /* Set by the cleanup. */
    bool is_deleted;
};

struct hf_mirror_series {
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_files_by_uri *places;
    struct hf_gc_files *storage;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_mirror_point *points; /* oldest first */
    size_t point_count;
    struct hf_mirror_file *files; /* sorted by name */
    size_t file_count;
    size_t missing_count; /* of all restore points */
    /* {name: true} of the files and restore points that the verifier has rejected. It is borrowed, so
     * that it outlives one reading, and is NULL until the caller sets it. */
    json_t *faults;
    uint64_t last_write_ms; /* by the storage's clock */
    /* Why the files of a restore point are unknown. HF_CONFLICT: it changed while it was read. */
    struct hf_error unread;
};

bool hf_mirror_is_series_name(struct hf_bytes name);
/* The end of a path from the slash before the name of a series on. NULL: it is not in a series. */
const char *hf_mirror_series_part(const char *path);
/* The part of a URI from "files/" on. NULL: it is not the URI of a state file in a series. */
const char *hf_mirror_file_name(const char *uri);
/* False: it is not the name of a note. */
bool hf_mirror_note_time(const char *name, uint64_t *out_ms);
/* The length of the restore point's name with which `text` begins, or 0. */
size_t hf_mirror_point_name_size(const char *text);

/* A directory that does not exist is an empty series. Release `series` in any case. */
HF_MUST_USE enum hf_status hf_mirror_series_read(struct hf_mirror_series *series,
                                                 struct hf_files_by_uri *places, const char *uri,
                                                 struct hf_error *err);
void hf_mirror_series_release(struct hf_mirror_series *series);

/* Marks the files and restore points that series->faults makes unusable. */
void hf_mirror_series_apply_faults(struct hf_mirror_series *series);

static inline bool hf_mirror_point_has(const struct hf_mirror_point *point, size_t file)
{
    return point->files != NULL && (point->files[file / 8] >> file % 8 & 1) != 0;
}

/* For a dry run: adds a complete restore point, which is at least as new as the others. */
HF_MUST_USE enum hf_status hf_mirror_series_imagine(struct hf_mirror_series *series,
                                                    json_t *record);

/* The time that orders the series: when the job completed the checkpoint, or for a rival (maintenance/mirror/choice.h) the
 * checkpoint that it must not displace. Without a record, the name has it. */
uint64_t hf_mirror_point_time(const struct hf_mirror_point *point);
/* When the checkpoint itself was written. It is later than hf_mirror_point_time only for a rival. */
uint64_t hf_mirror_point_written(const struct hf_mirror_point *point);

/* The complete restore point whose checkpoint was written last, if that is not the newest one
 * (maintenance/mirror/choice.h). Otherwise NULL. */
const struct hf_mirror_point *hf_mirror_series_rival(const struct hf_mirror_series *series);

/* NULL: there is none. */
struct hf_mirror_point *hf_mirror_series_find(const struct hf_mirror_series *series,
                                              const char *name, size_t size);
const struct hf_mirror_file *hf_mirror_series_file(const struct hf_mirror_series *series,
                                                   const char *name);
/* The member "job" of the newest record. */
json_t *hf_mirror_series_names(const struct hf_mirror_series *series);
/* The newest restore point in the state HF_POINT_COMPLETE. */
struct hf_mirror_point *hf_mirror_series_newest(const struct hf_mirror_series *series);

#endif
