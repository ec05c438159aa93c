/* backends/registry.h: opens the backend that the configuration names. One line in a table of
 * registry.c makes a backend known (docs/add-a-backend.md).
 */
#ifndef HF_BACKENDS_REGISTRY_H
#define HF_BACKENDS_REGISTRY_H

#include "backends/folder/blob_file.h"
#include "base/config.h"
#include "election/lease.h"
#include "store/blob.h"

#include <uv.h>

/* Zeroed, all of it means the defaults. */
struct hf_registry_options {
    struct hf_blob_file_options folder; /* for the folder store */
    /* HDFS holds files of others rather than a store (blob_hdfs.h). */
    bool plain;
    /* Needed for stores that have a server: s3.*, oss.*, hdfs.*. */
    const struct hf_config *config;
};

/* Opens the store that url names: file:///path (or a bare /path), s3://bucket/prefix,
 * oss://bucket/prefix, hdfs://nameservice/folder or memory:. May block, so call it before the loop
 * runs. HF_INVALID for an unknown scheme; else the status of the backend. *out_blob is closed with
 * hf_blob_close.
 *
 * The options and the settings are read here and not kept. After a failure of this function or of
 * hf_registry_election_open, run the loop until it is idle before it is closed: a backend that was
 * made in part may still be closing its handles. */
HF_MUST_USE enum hf_status hf_registry_blob_open(struct hf_blob **out_blob, uv_loop_t *loop,
                                                 const char *url,
                                                 const struct hf_registry_options *options,
                                                 struct hf_error *err);

/* Whether this build knows the store and the election that the settings name. Opens neither, so the
 * settings of the backend itself stay unchecked. HF_INVALID, with a text that lists what is
 * known. */
HF_MUST_USE enum hf_status hf_registry_check(const struct hf_config *config, struct hf_error *err);

/* Opens the election that config->election names: standalone, zookeeper or kubernetes. Callbacks of
 * the listener come on the loop, and none before hf_lease_campaign. HF_INVALID for an unknown name;
 * else the status of the backend. *out_lease is closed with hf_lease_close. */
HF_MUST_USE enum hf_status hf_registry_election_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                                     const struct hf_config *config,
                                                     const struct hf_lease_listener *listener,
                                                     struct hf_error *err);

#endif
