/* maintenance/inventory/tree/names.h: what the name of a directory shows. The walker (walker.h) and the
 * survey (maintenance/usage/layout.h) take their rules from here. Pure.
 *
 * A job's directory is named after a job ID, and is empty or has something of its own in one of the
 * parts below. A user's directory may have any of these names, so a name alone proves nothing. */
#ifndef HF_MAINTENANCE_INVENTORY_TREE_NAMES_H
#define HF_MAINTENANCE_INVENTORY_TREE_NAMES_H

#include "gc/paths.h"

enum hf_job_part {
    HF_PART_NONE,
    HF_PART_CHECKPOINT, /* chk-N */
    HF_PART_STATE,      /* shared, taskowned */
    HF_PART_CHANGELOG,  /* dstl */
};
/* *out_id is N for a checkpoint, and otherwise 0. */
enum hf_job_part hf_job_part_of(struct hf_bytes name, uint64_t *out_id);

/* One of the entries that Holdfast creates in `.holdfast`. */
bool hf_name_is_in_work_dir(struct hf_bytes name);
/* The top directory of job or application results. */
bool hf_name_is_result_store(struct hf_bytes name);

/* "mirror-[<job ID>-]<key>", the directory of one job in a mirror. */
enum { HF_SERIES_KEY_SIZE = 16 };
bool hf_name_is_series(struct hf_bytes name);

/* "savepoint-<6 digits of the job ID>-<12 random digits>", as Flink names a savepoint. */
bool hf_name_is_savepoint(struct hf_bytes name);

#endif
