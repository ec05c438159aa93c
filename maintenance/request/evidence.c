#include "maintenance/request/evidence.h"

#include "base/memory.h"
#include "base/uri.h"

enum hf_status hf_gc_evidence_prepare(struct hf_gc_evidence *evidence, const char *directory,
                                      struct hf_registrations registrations, struct hf_error *err)
{
    if (evidence->config == NULL && hf_uri_is_remote(directory)) {
        /* As for the directory itself, the defaults take credentials from the environment. */
        evidence->config = hf_calloc(1, sizeof *evidence->config);
        if (evidence->config == NULL)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory");
        hf_config_init(evidence->config);
    }
    evidence->storages.config = evidence->config;
    evidence->registrations = registrations;
    if (evidence->cache == NULL)
        evidence->cache = hf_reference_cache_new();
    if (evidence->stored == NULL)
        evidence->stored =
            hf_stored_roots_new(&(struct hf_stored_options){.storages = &evidence->storages,
                                                            .cache = evidence->cache,
                                                            .registrations = registrations,
                                                            .recent_ms = HF_STORED_LOST_JOB_MS,
                                                            .is_shared = evidence->is_shared});
    return evidence->stored != NULL ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

enum hf_status hf_gc_evidence_refresh(struct hf_gc_evidence *evidence,
                                      const struct hf_roots_loader *loader, struct hf_error *err)
{
    hf_roots_release(&evidence->roots);
    enum hf_status status = loader->load(loader->arg, &evidence->roots, err);
    if (status == HF_OK && evidence->roots.incomplete.status != HF_OK) {
        *err = evidence->roots.incomplete;
        status = err->status;
    }
    if (status == HF_OK) {
        hf_stored_roots_forget(evidence->stored);
        hf_stored_roots_explain(evidence->stored, &evidence->roots);
    }
    evidence->is_loaded = status == HF_OK;
    return status;
}

const struct hf_stored_extent *hf_gc_evidence_extent(const struct hf_gc_evidence *evidence)
{
    static const struct hf_stored_extent none;

    return evidence->stored != NULL ? hf_stored_roots_extent(evidence->stored) : &none;
}

void hf_gc_evidence_release(struct hf_gc_evidence *evidence)
{
    hf_roots_release(&evidence->roots);
    hf_stored_roots_free(evidence->stored);
    hf_files_by_uri_release(&evidence->storages);
    hf_reference_cache_free(evidence->cache);
    hf_free(evidence->config);
    *evidence = (struct hf_gc_evidence){.is_loaded = false};
}
