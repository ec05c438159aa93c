/* base/flink_znodes.h: the one table of the znodes that Flink's ZooKeeper HA writes, in all versions.
 * The ZooKeeper-compatible endpoint, the daemon and the maintenance tools read it. Pure.
 *
 * A form is a path below a cluster's znode, such as "/checkpoints/<job>/<number>". In it, `*` stands
 * for a job or application ID, `#` for a checkpoint's number, and `?` for any segment. */
#ifndef HF_BASE_FLINK_ZNODES_H
#define HF_BASE_FLINK_ZNODES_H

#include "base/bytes.h"

enum { HF_FLINK_NUMBER_SIZE = 19 }; /* digits of a checkpoint's number */

enum hf_flink_znode {
    /* Entries of Flink's stores. */
    HF_FLINK_JOB_GRAPH, /* or execution plan */
    HF_FLINK_APPLICATION,
    HF_FLINK_CHECKPOINT,
    HF_FLINK_COUNTER,
    HF_FLINK_JOB_STATE, /* in the running job registry */
    /* The parents of entries. */
    HF_FLINK_JOB_GRAPHS,
    HF_FLINK_CHECKPOINTS,
    HF_FLINK_DIRECTORY,
    /* Below "/jobs", but not a job ID. */
    HF_FLINK_NOT_A_JOB,
    /* The election: a directory, one whose descendants all belong to it, and a leader's address. */
    HF_FLINK_ELECTION,
    HF_FLINK_CONTENDERS,
    HF_FLINK_ADDRESS,

    /* The following name particular znodes of the kinds above. hf_flink_form_of ignores them. */
    HF_FLINK_LATCH, /* with `*`, it elects the leader of one job, and otherwise the cluster's */
    HF_FLINK_JOB_ADDRESS,
    HF_FLINK_REST_ADDRESS,
    /* Every cluster that has run has children below one of these. They are in ascending order. */
    HF_FLINK_LANDMARK,
};

/* What a znode shows about the version of Flink. */
enum hf_flink_era {
    HF_FLINK_ANY_VERSION,
    HF_FLINK_UP_TO_1_14,
    HF_FLINK_1_X,
    HF_FLINK_SINCE_2_0,
    HF_FLINK_SINCE_2_3,
};

struct hf_flink_form {
    const char *path;
    enum hf_flink_znode kind;
    enum hf_flink_era era;
};

/* The forms of one kind, newest first. `previous` is NULL for the first. NULL: there are no more. */
const struct hf_flink_form *hf_flink_form_next(enum hf_flink_znode kind,
                                               const struct hf_flink_form *previous);
/* The longest form that a path below a cluster begins with, and its number of segments. NULL: Flink
 * writes no such path. */
const struct hf_flink_form *hf_flink_form_of(const char *const *segments, size_t count,
                                             size_t *out_size);

/* The parts of a recognized path, borrowed from it. */
struct hf_flink_path {
    struct hf_bytes cluster;    /* path */
    struct hf_bytes id;         /* of the job */
    struct hf_bytes checkpoint; /* the whole path, if it is that of a checkpoint; else empty */
};

/* Recognize an absolute path by its end, because a cluster's own path can have any depth. The form must
 * not have a `?`. */
bool hf_flink_path_match(struct hf_bytes path, const char *form, struct hf_flink_path *out);
bool hf_flink_path_is(struct hf_bytes path, enum hf_flink_znode kind, struct hf_flink_path *out);

#endif
