/* backends/tools/store_contents.h: rebuilds the state of a stopped store from its newest snapshot and its log, as a daemon
 * would, to check the payloads that the state references. The calls block until the end. */
#ifndef HF_BACKENDS_TOOLS_STORE_CONTENTS_H
#define HF_BACKENDS_TOOLS_STORE_CONTENTS_H

#include "store/blob.h"
#include "store/keyspace.h"
#include "store/record.h"
#include "store/snapshot.h"

#include <jansson.h>
#include <uv.h>

/* Zeroed at first. */
struct hf_store_contents {
    struct hf_keyspace state;
    struct hf_snapshot_head head; /* zero without a snapshot */
    bool is_restored;             /* `holdfast restore` wrote the snapshot */
    bool has_data;                /* a DATA record was applied */
    /* {name of a payload that has not been found intact: [its digest in hexadecimal, the key that references it]} */
    json_t *unverified;
};
void hf_store_contents_release(struct hf_store_contents *contents);

/* Begins with the snapshot at this position, or with an empty state if the position is zero. HF_CORRUPT: the snapshot is
 * corrupt. HF_CONFLICT: a daemon has deleted it. */
HF_MUST_USE enum hf_status hf_store_contents_load(struct hf_store_contents *contents,
                                                  uv_loop_t *loop, struct hf_blob *blob,
                                                  struct hf_position snapshot,
                                                  struct hf_error *err);
/* Applies the next record of the log. HF_CORRUPT. */
HF_MUST_USE enum hf_status hf_store_contents_apply(struct hf_store_contents *contents,
                                                   const struct hf_record *record,
                                                   struct hf_error *err);
/* Call it after the last record. False: no memory. */
HF_MUST_USE bool hf_store_contents_list_payloads(struct hf_store_contents *contents);

/* Reports the hash of any object of the store. */
void hf_store_contents_verify(struct hf_store_contents *contents, const char *name,
                              struct hf_hash hash);
/* After all objects were reported. HF_CORRUPT: a payload is missing or corrupt. */
enum hf_status hf_store_contents_check(const struct hf_store_contents *contents,
                                       struct hf_error *err);

#endif
