#include "store/claimed_discards.h"

#include "base/mutant.h"
#include "store/clusters.h"

#include <stdio.h>
#include <string.h>

/* Flink gives a restored snapshot no completion time. A savepoint that the job wrote is never a
 * discard. */
bool hf_discard_is_claimed(const struct hf_checkpoint_info *discard)
{
    static const char prefix[] = "/savepoint-";
    struct hf_bytes name = discard->pointer;

    while (name.size > 0 && name.data[name.size - 1] == '/')
        name.size--;
    const uint8_t *slash = name.size > 0 ? memrchr(name.data, '/', name.size) : NULL;
    if (slash == NULL)
        return false;
    name = (struct hf_bytes){slash, name.size - (size_t)(slash - name.data)};
    return discard->completed_ms == 0 || hf_bytes_start_with(name, HF_BYTES_OF_STRING(prefix));
}

bool hf_discard_is_in_use(struct hf_keyspace ks, const char *cluster_path, const char *job,
                          const struct hf_checkpoint_info *discard)
{
    struct hf_checkpoint_info newest;
    struct hf_cluster_ref ref;

    if (!hf_discard_is_claimed(discard) || HF_MUTANT(gc_claimed_discard_is_free))
        return false;
    snprintf(ref.path, sizeof ref.path, "%s", cluster_path);
    return hf_job_state_get(ks, &ref, job) != HF_JOB_ENDED &&
           hf_checkpoints_of(ks, cluster_path, job, false, &newest) > 0 && newest.id > discard->id;
}
