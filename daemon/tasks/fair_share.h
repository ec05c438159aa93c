/* daemon/tasks/fair_share.h: how much time each storage or team has used recently. Private to
 * daemon/tasks/. Keys whose hashes collide share an account, which only affects the order of tasks. */
#ifndef HF_DAEMON_TASKS_FAIR_SHARE_H
#define HF_DAEMON_TASKS_FAIR_SHARE_H

#include <stdint.h>

enum { HF_SHARE_ACCOUNTS = 1021, HF_SHARE_HALF_LIFE_MS = 60 * 1000 };

/* Initially zero. */
struct hf_fair_share {
    uint64_t used_ms[HF_SHARE_ACCOUNTS];
    uint64_t halved_at;
};

static inline uint64_t *hf_share_of(struct hf_fair_share *share, uint64_t key)
{
    return &share->used_ms[key % HF_SHARE_ACCOUNTS];
}

static inline void hf_share_decay(struct hf_fair_share *share, uint64_t now)
{
    const uint64_t halvings = (now - share->halved_at) / HF_SHARE_HALF_LIFE_MS;

    for (unsigned i = 0; halvings > 0 && i < HF_SHARE_ACCOUNTS; i++)
        share->used_ms[i] = halvings < 64 ? share->used_ms[i] >> halvings : 0;
    share->halved_at += halvings * HF_SHARE_HALF_LIFE_MS;
}

#endif
