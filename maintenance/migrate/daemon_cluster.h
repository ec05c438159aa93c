/* maintenance/migrate/daemon_cluster.h: export from, and import into, a cluster in holdfastd. The
 * caller provides the connection, and makes sure that no JobManager runs. */
#ifndef HF_MAINTENANCE_MIGRATE_DAEMON_CLUSTER_H
#define HF_MAINTENANCE_MIGRATE_DAEMON_CLUSTER_H

#include "maintenance/migrate/export.h"
#include "maintenance/migrate/import.h"

/* Requests of docs/reference/http-api.md. Paths are relative to /v1/clusters/<ns>/<cluster>, and responses
 * belong to the caller. */
struct hf_daemon_cluster {
    void *arg;
    const char *endpoint;
    enum hf_status (*get)(void *arg, const char *path, json_t **out, struct hf_error *err);
    /* Reads all pages of the list /<name>. */
    enum hf_status (*list)(void *arg, const char *name, json_t **out, struct hf_error *err);
    /* Reads a payload and verifies its digest. */
    enum hf_status (*get_bytes)(void *arg, const char *path, const char *digest, struct hf_buf *out,
                                struct hf_error *err);
    /* Fenced writes, which require the cluster's leadership. `send` takes over the body. */
    enum hf_status (*send)(void *arg, const char *method, const char *path, json_t *body,
                           struct hf_error *err);
    enum hf_status (*put)(void *arg, const char *path, struct hf_bytes bytes, struct hf_error *err);
};

/* Reads the checkpoints and the counter of a job. */
HF_MUST_USE enum hf_status hf_daemon_checkpoints(const struct hf_daemon_cluster *daemon,
                                                 const char *job, json_t **out,
                                                 struct hf_error *err);

/* Adds the cluster's HA state to an export. *out_head is for hf_export_end. */
HF_MUST_USE enum hf_status hf_export_daemon(const struct hf_daemon_cluster *daemon,
                                            struct hf_export *x, json_t **out_head,
                                            struct hf_error *err);

/* Counts what the import would write. daemon NULL: the cluster does not exist yet. HF_CONFLICT: the
 * cluster holds anything but a part of the plan. */
HF_MUST_USE enum hf_status hf_import_daemon_check(const struct hf_daemon_cluster *daemon,
                                                  struct hf_import *m, struct hf_error *err);
/* Writes the plan and reads it back. The caller leads the cluster. It may be repeated after any failure. */
HF_MUST_USE enum hf_status hf_import_daemon_write(const struct hf_daemon_cluster *daemon,
                                                  struct hf_import *m, struct hf_error *err);
enum hf_daemon_removal {
    HF_REMOVE_PARTIAL_IMPORT,
    HF_REMOVE_COMPLETE_IMPORT, /* missing state shows that a job has ended since */
    HF_REMOVE_SOURCE, /* the same, and jobs that had ended before the export do not count */
};
/* Checks that deleting the cluster would lose nothing but the plan's state, and adds the number of
 * its jobs and applications to *count. HF_CONFLICT: the cluster has changed. */
HF_MUST_USE enum hf_status hf_import_daemon_removable(const struct hf_daemon_cluster *daemon,
                                                      const struct hf_import *m,
                                                      enum hf_daemon_removal removal,
                                                      uint64_t *count, struct hf_error *err);

#endif
