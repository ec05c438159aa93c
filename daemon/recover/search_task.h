/* daemon/recover/search_task.h: one search of GET /v1/recover, in the task process.
 *
 * The request is a struct hf_search_order. The result is a struct hf_error and the answer, which is NULL
 * after a failure. The task reads the daemon's state only through the HTTP API, with the client's
 * permissions, and files only below the `folder` rules of the clusters that match. */
#ifndef HF_DAEMON_RECOVER_SEARCH_TASK_H
#define HF_DAEMON_RECOVER_SEARCH_TASK_H

#include "daemon/tasks/kind.h"
#include "rpc/recover.h"

enum { HF_RECOVER_SLOTS = 4 };

extern const struct hf_task_kind hf_recover_kind;

struct hf_search_order {
    struct hf_recover_request request;
    /* The client's patterns, as in hf_identity. */
    char clusters[HF_ACCESS_CLUSTERS_MAX + 1];
    /* The access file has `folder` rules. */
    bool has_rules;
};

/* A question is this byte, a text and a size_t. */
enum hf_search_question {
    /* The target of a GET, and the limit of its response. The reply is an hf_status of the transport, the
     * status code as an int, and the body. */
    HF_SEARCH_GET,
    /* "NAMESPACE/CLUSTER". The reply is that of hf_cluster_rules_write. */
    HF_SEARCH_RULES,
};

#endif
