/* rpc/recent_checkpoints.h: the checkpoints that were committed through this replica since it
 * leads, for the status page. The store keeps only as many as each job retains.
 *
 * In memory only, and bounded: the HF_RECENT_JOBS_MAX jobs that committed last, the newest
 * HF_RECENT_MAX checkpoints of each.
 *
 * Nothing depends on it. After a change of the leading replica the page begins with what is stored,
 * and without memory a checkpoint is missing in it. So no call waits for this table or
 * fails by it. */
#ifndef HF_RPC_RECENT_CHECKPOINTS_H
#define HF_RPC_RECENT_CHECKPOINTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* Together at most about 4 MiB. */
enum {
    HF_RECENT_JOBS_MAX = 1000, /* jobs */
    HF_RECENT_MAX = 120,       /* checkpoints of one job */
};

struct hf_recent;

/* Times in ms since 1970, `size` in bytes, all as the JobManager reported them. */
struct hf_recent_checkpoint {
    uint64_t id;
    uint64_t started_ms;
    uint64_t completed_ms;
    uint64_t size;
    bool is_savepoint;
};

/* NULL: no memory. */
struct hf_recent *hf_recent_new(void);
void hf_recent_free(struct hf_recent *recent);
/* Remembers a checkpoint whose commit is durable. Without memory nothing is remembered. A
 * repeated commit of the same checkpoint changes nothing. */
void hf_recent_add(struct hf_recent *recent, const char *cluster_path, const char *job,
                   const struct hf_recent_checkpoint *checkpoint);
/* New reference: an array in the order of the commits, empty for an unknown job. NULL: no
 * memory. */
json_t *hf_recent_json(const struct hf_recent *recent, const char *cluster_path, const char *job);
/* For a replica that loses the lead: the next commits go to another one, and this history would
 * have a gap. */
void hf_recent_forget(struct hf_recent *recent);

#endif
