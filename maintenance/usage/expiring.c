/* Reads the checkpoints that expire. They keep no file, but they can explain a file that looks like the
 * trace of a claim: it belongs to a remaining checkpoint, or the claimant expires too. Only files with
 * a UUID as their name are such traces, so the name identifies the file. */
#include "maintenance/usage/survey_parts.h"

#include "maintenance/roots/locations.h"
#include "maintenance/storage/concurrent.h"

#include <inttypes.h>
#include <string.h>

struct expiring {
    struct hf_surveying *s;
    /* The names of the files in jobs with `may_be_claimed`. */
    struct hf_gc_refs candidates;
};

static enum hf_status add_candidate(void *arg, const struct hf_gc_entry *entry,
                                    enum hf_gc_reason *reason)
{
    const struct hf_bytes name = HF_BYTES_OF_STRING(hf_location_name(entry->path));

    (void)reason;
    return hf_gc_is_uuid(name) ? hf_gc_refs_add(arg, name) : HF_OK;
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    const struct expiring *e = arg;
    size_t start = handle->path.size;

    while (start > 0 && handle->path.data[start - 1] != '/')
        start--;
    if (start == handle->path.size)
        return HF_OK;
    const struct hf_bytes name = {handle->path.data + start, handle->path.size - start};
    return hf_gc_refs_has(&e->candidates, name) ? hf_gc_refs_add(&e->s->expiring, name) : HF_OK;
}

/* A checkpoint that cannot be read explains nothing, so the job with the trace is kept. */
static enum hf_status read_checkpoint(struct expiring *e, const struct hf_survey_directory *d,
                                      uint64_t id, struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_source file;
    struct hf_error ignored;

    enum hf_status status = hf_gc_path(path, NULL, "%s/chk-%" PRIu64 "/_metadata",
                                       hf_survey_path(&e->s->is, d, directory), id);
    if (status == HF_OK)
        status = hf_gc_source_open(&file, e->s->is.files, path, &ignored);
    if (status == HF_OK) {
        status = hf_metadata_read(
            &file.source, &(struct hf_metadata_visitor){.arg = e, .handle = on_handle}, &ignored);
        hf_gc_source_close(&file);
    }
    return status == HF_NO_MEMORY ? hf_surveying_no_memory(err) : hf_surveying_go_on(e->s, err);
}

static enum hf_status read_job(void *arg, size_t index, struct hf_error *err)
{
    struct expiring *e = arg;
    const struct hf_survey_directory *d = &e->s->jobs[index]->is;
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < d->checkpoint_count; i++) {
        if (d->checkpoints[i].is_discarded)
            status = read_checkpoint(e, d, d->checkpoints[i].id, err);
    }
    return status;
}

enum hf_status hf_survey_read_expiring(struct hf_surveying *s, struct hf_error *err)
{
    struct expiring e = {.s = s};
    enum hf_status status = HF_OK;

    hf_gc_refs_init(&s->expiring, HF_GC_REFS_MAX);
    hf_gc_refs_init(&e.candidates, HF_GC_REFS_MAX);
    for (size_t i = 0; status == HF_OK && i < s->job_count; i++) {
        const struct hf_surveyed *d = s->jobs[i];
        if (!d->may_be_claimed)
            continue;
        status = hf_records_each(&d->records, add_candidate, &e.candidates);
        if (status == HF_OK && d->partner != NULL)
            status = hf_records_each(&d->partner->records, add_candidate, &e.candidates);
    }
    status = status == HF_OK ? hf_concurrent_each(s->job_count, read_job, &e, err)
                             : hf_surveying_no_memory(err);
    hf_gc_refs_release(&e.candidates);
    return status;
}
