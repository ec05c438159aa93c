/* daemon/recover/searches.h: runs a task for each request of GET /v1/recover, and serves the task's reads
 * with the client's permissions. Works on the leading replica. Loop thread only. */
#ifndef HF_DAEMON_RECOVER_SEARCHES_H
#define HF_DAEMON_RECOVER_SEARCHES_H

#include "daemon/tasks/runner.h"
#include "rpc/rpc.h"

struct hf_searches;

/* The runner frees the result. NULL: no memory. */
struct hf_searches *hf_searches_new(struct hf_runner *runner, struct hf_service *service);
/* For hf_service_ops.recover. All queries end when the replica loses the lead or stops, so `rpc` is not
 * used after that. */
void hf_searches_start(struct hf_searches *searches, struct hf_rpc *rpc,
                       struct hf_recover_query *query);

#endif
