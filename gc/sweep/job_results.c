#include "gc/sweep/job_results.h"

#include "base/mutant.h"
#include "gc/paths.h"

bool hf_job_results_is_deployment(struct hf_bytes directory, struct hf_bytes *out_cluster)
{
    if (directory.size < HF_GC_UUID_SIZE + 2)
        return false;
    const size_t slash = directory.size - HF_GC_UUID_SIZE - 1;
    if (directory.data[slash] != '/' ||
        !hf_gc_is_uuid((struct hf_bytes){directory.data + slash + 1, HF_GC_UUID_SIZE}))
        return false;
    *out_cluster = (struct hf_bytes){directory.data, slash};
    return true;
}

enum hf_status hf_job_results_note(struct hf_newest_times *results, struct hf_bytes directory,
                                   uint64_t modified_ms)
{
    struct hf_bytes cluster;

    if (!hf_job_results_is_deployment(directory, &cluster))
        return HF_OK;
    return hf_newest_times_raise(results, cluster, modified_ms) &&
                   hf_newest_times_raise(results, directory,
                                         modified_ms != 0 ? modified_ms : UINT64_MAX)
               ? HF_OK
               : HF_NO_MEMORY;
}

bool hf_job_results_is_superseded(const struct hf_newest_times *results, struct hf_bytes directory,
                                  uint64_t modified_ms)
{
    struct hf_bytes name;

    if (!hf_job_results_is_deployment(directory, &name))
        return false;
    const uint64_t cluster_ms = hf_newest_times_get(results, name);
    const uint64_t newest_ms = hf_newest_times_get(results, directory);
    const uint64_t own_ms = newest_ms != 0 ? newest_ms : modified_ms;
    return cluster_ms != 0 && own_ms != 0 &&
           (own_ms < cluster_ms || HF_MUTANT(results_take_the_newest));
}
