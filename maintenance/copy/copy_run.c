/* Writes a copy: the marker, the state files, and then _metadata. */
#include "maintenance/copy/copy.h"

#include "base/mutant.h"
#include "maintenance/copy/copy_target.h"
#include "maintenance/executor/copy_scratch.h"
#include "maintenance/verify/verifier.h"

#include <string.h>

static bool report(void *arg, uint64_t bytes)
{
    const struct hf_copy_progress *progress = arg;

    progress->report(progress->arg, bytes);
    return true;
}

static enum hf_status copy_files(const struct hf_copy *c, struct hf_copy_progress progress,
                                 struct hf_error *err)
{
    struct hf_copy_transfer transfer = {.source = c->places,
                                        .target = c->target_places,
                                        .from = c->from,
                                        .to = c->to,
                                        .path = c->path,
                                        .files = c->files,
                                        .count = c->count,
                                        .go_on = report,
                                        .arg = &progress};

    return hf_copy_transfer(&transfer, err);
}

static void remove_scratch(struct hf_copy *c, const char *name)
{
    struct hf_error err = {0};
    enum hf_status status = hf_copy_scratch_remove(c->storage, c->path, name, &err);

    if (status != HF_OK)
        hf_error_set(&c->leftover, status, "cannot delete %.150s/%.100s: %.200s", c->to, name,
                     err.text);
}

/* A copy can take hours, so the directory is listed again before it becomes a checkpoint. */
static enum hf_status publish(struct hf_copy *c, struct hf_error *err)
{
    const size_t count_there = c->count_there;
    const uint64_t bytes_there = c->bytes_there;
    enum hf_status status = hf_copy_target_scan(c, err);

    if (status == HF_OK && c->count_there < c->count && !HF_MUTANT(copy_publishes_unchecked))
        status = hf_error_set(err, HF_CONFLICT, "%zu copied file(s) have been deleted from %.300s",
                              c->count - c->count_there, c->to);
    c->count_there = count_there;
    c->bytes_there = bytes_there;
    if (status != HF_OK || c->has_metadata)
        return status;
    return hf_copy_target_write(c, "_metadata", hf_buf_bytes(&c->metadata), err);
}

static enum hf_status verify(const struct hf_copy *c, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];
    struct hf_verification result;

    enum hf_status status = hf_gc_path_in(path, err, c->path, "_metadata");
    if (status == HF_OK)
        status = hf_files_digest(c->storage, path, digest, err);
    if (status != HF_OK)
        return status;
    if (strcmp(digest, c->digest) != 0)
        return hf_error_set(err, HF_CONFLICT, "another process has written %.300s/_metadata",
                            c->to);
    struct hf_verifier *verifier = hf_verifier_new(c->target_places);
    hf_verify_checkpoint(verifier, c->to, &result);
    if (result.verdict != HF_RESTORABLE)
        status = hf_error_set(err, result.reason.status, "the copy is %s: %s",
                              hf_restorability_name(result.verdict), result.reason.text);
    hf_verification_release(&result);
    hf_verifier_free(verifier);
    return status;
}

enum hf_status hf_copy_run(struct hf_copy *c, const struct hf_copy_progress *progress,
                           struct hf_error *err)
{
    enum hf_status status = hf_copy_target_claim(c, err);

    for (size_t i = 0; status == HF_OK && i < c->temporary_count; i++)
        remove_scratch(c, c->temporaries[i]);
    if (status == HF_OK)
        status = copy_files(c, *progress, err);
    if (status == HF_OK)
        status = hf_copy_target_label(c, err);
    if (status == HF_OK)
        status = publish(c, err);
    if (status == HF_OK)
        status = verify(c, err);
    if (status != HF_OK)
        return status;
    for (size_t i = 0; i < c->temporary_count; i++)
        remove_scratch(c, c->temporaries[i]);
    if (c->has_marker)
        remove_scratch(c, HF_COPY_MARKER);
    return HF_OK;
}
