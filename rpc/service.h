/* rpc/service.h: what the resources ask of the daemon around them.
 *
 * rpc/ may not include daemon/, so the daemon fills a struct of functions (struct
 * hf_service_ops), and tests put a small service of their own in its place. All functions run on
 * the loop thread, and none waits. `New reference` means that the caller owns the JSON value;
 * NULL then stands for "no memory".
 */
#ifndef HF_RPC_SERVICE_H
#define HF_RPC_SERVICE_H

#include "base/config.h"
#include "election/sessions.h"
#include "loop/admission.h"
#include "rpc/json.h"
#include "store/blob.h"
#include "store/clusters.h"
#include "store/journal.h"
#include "store/quota.h"
#include "store/runs.h"

struct hf_access;
struct hf_admission_query;
struct hf_job_cluster;
struct hf_recover_query;
struct hf_service;
struct hf_znode_edit;
struct hf_znode_users;

/* A bearer token to be checked with Kubernetes (TokenReview). In the caller's memory until
 * `done` has been entered. */
struct hf_review {
    /* Borrowed until `done`. */
    const char *token;
    /* The client's address (hf_http_peer_id): the reviewer limits how many tokens that it does
     * not know yet one address may have checked at a time. */
    uint64_t from;
    /* Called exactly once, never within ops->review. */
    void (*done)(struct hf_review *review);
    /* HF_OK: `ns` and `name` are the service account's. HF_UNAUTHENTICATED: the token is not
     * valid, or was made for another audience. Anything else: Kubernetes could not be asked. */
    enum hf_status status;
    char ns[256];
    char name[256];
    struct hf_error error;
    /* The reviewer's own. */
    struct hf_review *next;
};

enum { HF_ALERT_TESTS_MAX = 8, HF_JOB_NAME_SIZE = 256 };

/* A message to try out the channels of alerts. In the caller's memory until `done` has been
 * entered, which may happen within ops->alerts_test. */
struct hf_alert_test {
    /* "dingtalk" and so on; "" means all channels that are configured. */
    char channel[16];
    void (*done)(struct hf_alert_test *test);
    /* HF_OK: the message was tried, and `tried` has the outcome for each channel. HF_NOT_FOUND:
     * no such channel is configured. HF_LIMIT: another test is under way. */
    enum hf_status status;
    struct hf_error error;
    size_t count;
    /* `error` is "" when the service has accepted the message. */
    struct hf_alert_tried {
        const char *channel;
        bool sent;
        char error[256];
        uint64_t took_ms;
    } tried[HF_ALERT_TESTS_MAX];
    /* The sender's own: channels without an outcome yet. */
    unsigned under_way;
};

/* A request for one page of GET /v1/roots. In the caller's memory until `done` has been entered,
 * which may happen within ops->roots. */
struct hf_roots_query {
    const char *clusters; /* patterns as in hf_identity */
    char after[64];       /* "next" of the previous page, or "" */
    uint64_t limit;
    /* `page` is a new reference. NULL: `error` says why, or there was no memory. */
    void (*done)(struct hf_roots_query *query, json_t *page);
    struct hf_error error;
};

/* Selects jobs for the routes below /v1/verify. */
struct hf_verify_query {
    const char *clusters; /* patterns as in hf_identity */
    const char *ns;       /* "": all namespaces */
    /* GET: "next" of the previous page or "", and the size of the page. */
    const char *after;
    uint64_t limit;
    /* POST: a result suffices if it is at most this old, or from this wall time on (0: none). */
    uint64_t max_age_ms;
    uint64_t since_ms;
};

/* Set the first four fields and zero the others. */
struct hf_same_id_search {
    struct hf_keyspace ks;
    const char *clusters; /* patterns as in hf_identity */
    const char *cluster_path;
    const char *job;
    bool is_corrupt; /* an entry could not be read, so the list is incomplete */
    bool is_in_observed;
    struct hf_namesake stored;
    struct hf_cluster_ref observed;
};

/* The progress of one scrape. Set the first two fields and zero the others. */
struct hf_metrics_cursor {
    struct hf_keyspace ks;
    const char *clusters; /* patterns as in hf_identity: only these get series of their own */
    unsigned part;
    struct hf_cluster_ref ref; /* within a part */
    unsigned namespaces;
};

/* Whether a replica that does not lead expects a change of the leader. */
enum hf_succession {
    HF_SUCCESSION_NONE,
    HF_SUCCESSION_SOON, /* the leader has just gone, or this replica has just begun to take over */
    HF_SUCCESSION_LATE, /* its takeover takes long, perhaps because the store is unavailable */
};

/* What Kubernetes should do with a cluster that has no leader. */
enum hf_workload {
    HF_WORKLOAD_UNKNOWN,   /* no scan has found its workload */
    HF_WORKLOAD_SUSPENDED, /* or scaled to zero */
    HF_WORKLOAD_STARTING,  /* it should run, and the grace period has not ended */
    HF_WORKLOAD_RESUMING,  /* the same, after it was suspended */
    HF_WORKLOAD_OVERDUE,   /* it should have a leader by now */
};

/* Functions of the daemon. One that may be NULL says so. */
struct hf_service_ops {
    /* Whether this replica serves as the leader; only then do `pending`, `confirmed` and
     * `submit` mean anything. */
    bool (*leads)(struct hf_service *service);
    /* "host:port" of the replica that leads, for clients to go to; NULL: not known. */
    const char *(*leader)(struct hf_service *service);
    /* The IP address of that replica; NULL: it has published none. May be NULL. The leader reports
     * its own address too, because a client may reach it through a Service and not by name. */
    const char *(*leader_ip)(struct hf_service *service);
    /* May be NULL: see hf_service_succession. */
    enum hf_succession (*succession)(struct hf_service *service);
    /* The state after everything submitted, durable or not. Transactions are built on it: they
     * become durable in the same order. */
    struct hf_keyspace (*pending)(struct hf_service *service);
    /* The durable state and its revision (NULL: not wanted). Never tell a client anything else. */
    struct hf_keyspace (*confirmed)(struct hf_service *service, uint64_t *out_revision);
    /* Hands a transaction or a barrier to the journal. It comes back through the struct
     * hf_service_done that the caller has put into submission->arg, exactly once. */
    void (*submit)(struct hf_service *service, struct hf_submission *submission);
    /* To be called after every change of the table of sessions: looks for sessions to end and
     * leaderships to grant, and writes them. */
    void (*sessions_kick)(struct hf_service *service);
    /* Two clocks: now_ms for deadlines (never set back), wall_ms (since 1970) for what people
     * read. */
    uint64_t (*now_ms)(struct hf_service *service);
    uint64_t (*wall_ms)(struct hf_service *service);
    /* When the last successful proof of leadership began, by now_ms. A session may be promised
     * life only from this moment on: later, another replica may already lead. */
    uint64_t (*proof_ms)(struct hf_service *service);
    void (*random)(struct hf_service *service, void *out, size_t size);
    /* New reference: the answer to GET /v1/status. */
    json_t *(*status)(struct hf_service *service);
    /* Gives the lead to a standby, once everything accepted is durable. HF_CONFLICT: not
     * possible, for example because the daemon is alone; `err` says why. */
    enum hf_status (*step_down)(struct hf_service *service, struct hf_error *err);
    /* NULL: tokens of service accounts are not accepted, only those of the access file. */
    void (*review)(struct hf_service *service, struct hf_review *review);
    /* New reference: the answer to GET /v1/orphans, of all clusters. The caller removes those
     * that the user may not see. */
    json_t *(*orphans)(struct hf_service *service);
    /* For a cluster on the plugin or in server mode. May be NULL. */
    enum hf_workload (*workload)(struct hf_service *service, const struct hf_job_cluster *cluster);
    /* Has the scans read the cluster's workload, for as long as each round of alerts repeats this. */
    void (*workload_wanted)(struct hf_service *service, const struct hf_job_cluster *cluster);
    /* Scans the clusters of an admission request; see rpc/admission.h. */
    void (*admission_scan)(struct hf_service *service, struct hf_admission_query *query);
    /* Maps access rules to znodes. Returns NULL unless the ZooKeeper-compatible endpoint is in server
     * mode. May be NULL. */
    const struct hf_znode_users *(*znode_users)(struct hf_service *service);
    /* Changes znodes, in server mode only; see znode/edit.h. */
    void (*znodes_edit)(struct hf_service *service, struct hf_znode_edit *edit);
    /* Counts an answer of the webhook in the metrics. */
    void (*admitted)(struct hf_service *service, bool refused, bool warned);
    /* New reference: the answer to GET /v1/alerts, of all clusters. */
    json_t *(*alerts)(struct hf_service *service);
    /* The title of the most severe alert that fires for the job, or with `or_cluster` for its whole
     * cluster. Silenced alerts do not count. NULL: there is none. May be NULL. */
    const char *(*job_alert)(struct hf_service *service, const char *ns, const char *cluster,
                             const char *job, bool or_cluster, bool *out_is_critical);
    /* The job name in the job graph with this digest, borrowed until the next callback. "": the
     * graph has none. NULL: it has not been read. May be NULL. */
    const char *(*graph_name)(struct hf_service *service, const struct hf_hash *digest);
    /* Sends the test; `test->done` is called with the outcome. */
    void (*alerts_test)(struct hf_service *service, struct hf_alert_test *test);
    /* New reference: how an observed cluster is at this moment; NULL: it is not looked at, or no
     * memory. */
    json_t *(*observed)(struct hf_service *service, const char *cluster_path);
    /* Appends the next part of the daemon's Prometheus text. False: it is complete. */
    bool (*metrics)(struct hf_service *service, struct hf_metrics_cursor *cursor,
                    struct hf_buf *out);
    /* Garbage collection: the answers to GET /v1/gc and /v1/gc/jobs as new references.
     * `clusters`: patterns as in hf_identity, other clusters are left out. `after`: "next" of
     * the page before, or "". */
    json_t *(*gc_status)(struct hf_service *service, const char *clusters);
    json_t *(*gc_jobs)(struct hf_service *service, const char *clusters, const char *after,
                       uint64_t limit);
    /* False: the collector does not look after this job. *out_job is a new reference; out_job
     * may be NULL. */
    bool (*gc_job)(struct hf_service *service, const char *cluster_path, const char *job,
                   json_t **out_job);
    /* Examines one more cluster for a job with the same id, and appends its folders to `list`. Such
     * a job may have been started from these checkpoints. False: the search is over. */
    bool (*gc_others)(struct hf_same_id_search *search, json_t *list);
    /* Lists everything that a job could be restored from; `query->done` receives the page. */
    void (*roots)(struct hf_service *service, struct hf_roots_query *query);
    /* Has the job's folder judged (`run` false) or cleaned (`run` true) soon; returns at once.
     * HF_NOT_FOUND: not looked after. HF_CONFLICT: gc.policy does not allow cleaning. */
    enum hf_status (*gc_ask)(struct hf_service *service, const char *cluster_path, const char *job,
                             bool run, struct hf_error *err);
    /* New reference: the response to GET /v1/usage, of all clusters. It has up to `limit` entries of
     * the directory with that index, without the first `after`. */
    json_t *(*usage)(struct hf_service *service, uint64_t directory, uint64_t after,
                     uint64_t limit);
    /* New reference: the result of the job's last restorability check, as "recovery" in
     * docs/reference/http-api.md. NULL: there is none. */
    json_t *(*recovery)(struct hf_service *service, const char *cluster_path, const char *job);
    /* What that check has found in the job result store of a job in server mode. HF_RUN_OPEN: nothing.
     * May be NULL. */
    enum hf_run_status (*job_end)(struct hf_service *service, const char *cluster_path,
                                  const char *job);
    /* New references: the responses to GET /v1/verify/jobs and to POST /v1/verify. */
    json_t *(*verify_jobs)(struct hf_service *service, const struct hf_verify_query *query);
    json_t *(*verify)(struct hf_service *service, const struct hf_verify_query *query);
    /* Searches for a job's newest state; see rpc/recover.h. */
    void (*recover)(struct hf_service *service, struct hf_recover_query *query);
    /* A plugin that writes no submission record has stored the job's graph. May be NULL. */
    void (*submitted)(struct hf_service *service, const char *cluster_path, const char *job);
    /* A new checkpoint of the job is durable. May be NULL. */
    void (*committed)(struct hf_service *service, const char *cluster_path, const char *job);
    /* The plugin has opened the event stream of a session. May be NULL. */
    void (*attached)(struct hf_service *service, const struct hf_cluster_ref *cluster,
                     bool writes_records);
    /* A checkpoint of the job was refused, because no `folder` rule allows `uri`. May be NULL. */
    void (*commit_refused)(struct hf_service *service, const char *cluster_path, const char *job,
                           const char *uri);
    /* Whether checkpoints of the cluster can be held. *out_id is the job's checkpoint that is being
     * copied to the mirror, or 0. May be NULL. */
    bool (*mirror_hold)(struct hf_service *service, const char *cluster_path, const char *job,
                        uint64_t *out_id);
    /* New reference: the response to GET /v1/mirror/jobs. The parameters are those of gc_jobs. */
    json_t *(*mirror_jobs)(struct hf_service *service, const char *clusters, const char *after,
                           uint64_t limit);
};

/* What the handlers get. The daemon owns it and everything it points to. */
struct hf_service {
    const struct hf_service_ops *ops;
    /* Its limits hold for what clients send and ask for. Constant while the daemon runs. */
    const struct hf_config *config;
    struct hf_quotas quotas;       /* limit.state and others of it */
    struct hf_admission admission; /* the connections of both ports */
    struct hf_sessions *sessions;
    struct hf_blob *blob;
    /* Valid once the metadata store is open. May be NULL in tests. */
    const struct hf_id *store_id;
    const uint64_t *store_made_ms;
    /* The access file as it was read last; a reload replaces the pointer, so do not keep it
     * across a callback. NULL: there is none, and every caller has all rights. */
    const struct hf_access *access;
    /* The cache of daemon/tasks/directory_owners.h, or NULL. */
    struct hf_directory_owners *owners;
    /* For a daemon that only its own machine can reach: the "host:port" of `advertise`, or "",
     * which browsers may call it by besides localhost. NULL: others can reach it, under names
     * that are not known here. See rpc/cross_site.h. */
    const char *name;
    /* Backups under way. Objects of an earlier state are in them, so none is removed meanwhile. */
    unsigned backups;
    /* Uploads that the store is busy with, also after their clients have gone. It is closed only
     * when there is none, since each ends with a call that removes what it has left. */
    unsigned uploads;
};

static inline enum hf_succession hf_service_succession(struct hf_service *service)
{
    return service->ops->succession != NULL ? service->ops->succession(service)
                                            : HF_SUCCESSION_NONE;
}

static inline const char *hf_service_leader_ip(struct hf_service *service)
{
    return service->ops->leader_ip != NULL ? service->ops->leader_ip(service) : NULL;
}

/* Embedded by the caller and pointed to by submission->arg; `done` is called when the submission
 * comes back. */
struct hf_service_done {
    void (*done)(struct hf_service_done *self, struct hf_submission *submission);
};

#endif
