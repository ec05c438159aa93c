/* rpc/routes/waiting_import.h: stops a JobManager whose holdfast.namespace differs from the namespace
 * into which its cluster was imported. It would start without its jobs, and report no error. */
#ifndef HF_RPC_ROUTES_WAITING_IMPORT_H
#define HF_RPC_ROUTES_WAITING_IMPORT_H

#include "rpc/call.h"
#include "store/catalog.h"

/* HF_CONFLICT, in call->error: the cluster has no HA data and no session, and another namespace has HA
 * data of a cluster with this ID, which an import was the last to lead. That cluster has the same storage
 * directory, or a checkpoint in the starting cluster's checkpoint directory. */
HF_MUST_USE enum hf_status hf_waiting_import_check(struct hf_call *call, const char *holder,
                                                   const struct hf_cluster_info *starting);

#endif
