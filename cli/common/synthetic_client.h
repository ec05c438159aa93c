/* cli/common/synthetic_client.h: a client that behaves as a JobManager does: it opens a session,
 * is granted the leadership of a cluster, and writes under its fence
 * (docs/reference/http-api.md, sections 1 and 2). Two uses:
 *
 *   drill            a cluster of its own, so that a failover of the daemon is
 *                    measured as JobManagers see it
 *   import, repair   the cluster of a user: while the probe leads it, no
 *                    JobManager can start from state that is half written
 *
 * All calls block. Each is tried at one endpoint after the other, as every call
 * of the protocol may be sent twice. */
#ifndef HF_CLI_COMMON_SYNTHETIC_CLIENT_H
#define HF_CLI_COMMON_SYNTHETIC_CLIENT_H

#include "cli/common/cli.h"

#include <stdint.h>

/* The drill's clusters are in a namespace of their own, so that reports can
 * leave them out. */
#define HF_PROBE_NAMESPACE "holdfast-drill"

struct hf_probe;

struct hf_probe_identity {
    const char *holder; /* the leader's name in `holdfast leaders` */
    /* Registered for the cluster. NULL or "": the registered value is kept. */
    const char *flink_version;
    const char *storage_dir;
};

/* Makes one durable write; tried again until it is acknowledged or limit_ms
 * have passed. HF_FENCED, HF_GONE: the leadership or the session was lost. */
HF_MUST_USE enum hf_status hf_probe_write(struct hf_probe *probe, uint64_t limit_ms,
                                          struct hf_error *err);

/* "http://host:port" of the replica that acknowledged the last write. Changes
 * with a failover. */
const char *hf_probe_endpoint(const struct hf_probe *probe);

/* Leads the cluster of that path ("/v1/clusters/<ns>/<cluster>") until the probe
 * ends: a thread of its own renews the session. path "": a new cluster under a
 * random name in HF_PROBE_NAMESPACE. A leader that is there keeps the cluster:
 * after 60 s of waiting, 15 s for a new one, HF_UNAVAILABLE. On HF_OK, end
 * it with hf_probe_leave, or with hf_probe_close to remove the cluster. */
HF_MUST_USE enum hf_status hf_probe_open(struct hf_probe **out, struct hf_cli *cli,
                                         const char *path, const struct hf_probe_identity *identity,
                                         struct hf_error *err);

/* Sends JSON under the fence, again for up to 60 s while it may be repeated, and releases it. path:
 * below the cluster's, "/jobs/<job>/checkpoints". HF_FENCED: the leadership was lost, so another
 * JobManager may lead by now; stop. */
HF_MUST_USE enum hf_status hf_probe_send(struct hf_probe *probe, const char *method,
                                         const char *path, json_t *body, struct hf_error *err);
/* The same for a payload, such as a job graph, where there is none yet. A large one has more
 * time. */
HF_MUST_USE enum hf_status hf_probe_put(struct hf_probe *probe, const char *path,
                                        struct hf_bytes bytes, struct hf_error *err);

/* Ends the session, so that a waiting JobManager can lead at once, and frees
 * the probe. After a failure the session ends by its time-to-live, one minute.
 * status: what the calls before have come to, with its err; a failure of theirs
 * is the one that is returned. */
HF_MUST_USE enum hf_status hf_probe_leave(struct hf_probe *probe, enum hf_status status,
                                          struct hf_error *err);

/* Removes the cluster with all its state, ends the session, and frees the probe. With `purges`, the
 * daemon keeps no job in its trash. After a failure the cluster stays in the lists, and the session
 * ends by its time-to-live. */
enum hf_status hf_probe_close(struct hf_probe *probe, bool purges, struct hf_error *err);

#endif
