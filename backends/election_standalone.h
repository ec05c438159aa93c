/* backends/election_standalone.h: the election of a daemon that runs alone (election:
 * standalone).
 *
 * Grants the lease on the turn of the loop after the campaign, and never takes it back: `lost`
 * comes only after a resignation. It does not keep a second daemon off the same store. On a folder
 * the store's lock does that (backends/folder/blob_file.h); on a bucket or HDFS a second daemon
 * seals the log of the first one and takes over. */
#ifndef HF_BACKENDS_ELECTION_STANDALONE_H
#define HF_BACKENDS_ELECTION_STANDALONE_H

#include "election/lease.h"

#include <uv.h>

struct hf_config;

/* Opens the backend, which has no settings of its own; *out_lease is then driven and closed through
 * election/lease.h. HF_NO_MEMORY is the only failure. */
HF_MUST_USE enum hf_status hf_election_standalone_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                                       const struct hf_config *config,
                                                       const struct hf_lease_listener *listener,
                                                       struct hf_error *err);

#endif
