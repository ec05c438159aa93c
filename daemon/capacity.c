#include "daemon/capacity.h"

#include "base/log.h"

#include <inttypes.h>

/* Below this share, a limit is logged again when it next becomes near. */
enum { FAR_PERCENT = 70 };

void hf_capacity_get(const struct hf_service *service, const struct hf_zookeeper_port *door,
                     struct hf_capacity out[HF_CAPACITY_COUNT])
{
    const struct hf_config *config = service->config;
    struct hf_admission_use http = hf_admission_use(&service->admission, HF_PORT_HTTP);
    struct hf_admission_use clients = hf_admission_use(&service->admission, HF_PORT_DOOR);
    struct hf_door_stats stats = hf_zookeeper_port_stats(door);
    bool serves = door != NULL && config->door_upstream[0] == '\0';

    out[0] = (struct hf_capacity){{"connections", http.used, http.limit}, "limit.connections"};
    out[1] = (struct hf_capacity){
        {"sessions", hf_sessions_count(service->sessions), config->sessions_max}, "limit.sessions"};
    out[2] = (struct hf_capacity){
        {"door-connections", clients.used, door != NULL ? clients.limit : 0}, "door.connections"};
    out[3] = (struct hf_capacity){
        {"door-sessions", stats.sessions, serves ? config->sessions_max : 0}, "limit.sessions"};
    out[4] = (struct hf_capacity){
        {"door-watches", stats.watches, serves ? config->door_watches : 0}, "door.watches"};
}

static void use_log(const struct hf_quota_use *use, unsigned bit, unsigned *logged)
{
    uint64_t percent = use->limit > 0 ? use->used * 100 / use->limit : 0;

    if (percent < FAR_PERCENT)
        *logged &= ~bit;
    if (percent < HF_CAPACITY_NEAR_PERCENT || (*logged & bit) != 0)
        return;
    *logged |= bit;
    hf_log_warn("limit.near", "quota=%s used=%" PRIu64 " limit=%" PRIu64, use->what, use->used,
                use->limit);
}

void hf_capacity_log(struct hf_service *service, const struct hf_zookeeper_port *door,
                     unsigned *logged)
{
    struct hf_capacity all[HF_CAPACITY_COUNT];
    struct hf_quota_use quotas[HF_QUOTA_MAX];

    hf_capacity_get(service, door, all);
    for (unsigned i = 0; i < HF_CAPACITY_COUNT; i++)
        use_log(&all[i].use, 1u << i, logged);
    if (!service->ops->leads(service)) {
        /* Another leader changes the state, so the records would be outdated in the next term. */
        service->quotas.state_overdraft = service->quotas.results_overdraft =
            (struct hf_overdraft){0};
        return;
    }
    hf_quota_uses(service->ops->confirmed(service, NULL), &service->quotas, NULL, quotas);
    for (unsigned i = 0; i < HF_QUOTA_MAX; i++)
        use_log(&quotas[i], 1u << (HF_CAPACITY_COUNT + i), logged);
}
