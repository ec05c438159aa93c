/* daemon/capacity.h: how near this replica is to its limits for connections, sessions and watches.
 * The quotas of the stored state are in store/quota.h. */
#ifndef HF_DAEMON_CAPACITY_H
#define HF_DAEMON_CAPACITY_H

#include "daemon/zookeeper_port.h"

enum { HF_CAPACITY_COUNT = 5, HF_CAPACITY_NEAR_PERCENT = 80 };

struct hf_capacity {
    struct hf_quota_use use; /* `what` is the label of the alert and the metrics */
    const char *setting;
};
/* A limit is 0 where it does not apply. `door` may be NULL. */
void hf_capacity_get(const struct hf_service *service, const struct hf_zookeeper_port *door,
                     struct hf_capacity out[HF_CAPACITY_COUNT]);
/* Logs each of these limits, and on the leader each global quota, once when it becomes near.
 * *logged begins as 0. On a standby, resets the records of store/overdraft.h. */
void hf_capacity_log(struct hf_service *service, const struct hf_zookeeper_port *door,
                     unsigned *logged);

#endif
