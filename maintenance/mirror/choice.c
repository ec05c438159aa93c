#include "maintenance/mirror/choice.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/newest.h"
#include "loop/clock.h"
#include "maintenance/roots/locations.h"
#include "maintenance/selection/selection.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void hf_mirror_identify(const struct hf_mirror_checkpoint *c, char out[HF_DIGEST_SIZE])
{
    char text[HF_GC_FILES_PATH_MAX + 32];

    snprintf(text, sizeof text, "%" PRIu64 " %s", c->completed_ms, c->uri);
    hf_digest_of(HF_BYTES_OF_STRING(text), out);
}

bool hf_mirror_has_failed(const struct hf_mirror_choice *choice,
                          const struct hf_mirror_checkpoint *c)
{
    char identity[HF_DIGEST_SIZE];

    hf_mirror_identify(c, identity);
    return json_object_get(choice->failed, identity) != NULL;
}

static bool take_candidate(const struct hf_mirror_choice *choice, const json_t *entry,
                           struct hf_mirror_checkpoint *out)
{
    snprintf(out->uri, sizeof out->uri, "%s", hf_json_text(entry, "path"));
    out->completed_ms = (uint64_t)hf_json_int(entry, "written_ms");
    return !hf_mirror_has_failed(choice, out) &&
           (out->completed_ms >= choice->job->listed_ms ||
            (uint64_t)hf_json_int(entry, "id") <= choice->job->listed_id) &&
           (choice->job->until_ms == 0 || out->completed_ms <= choice->job->until_ms);
}

/* A leftover with a wrong time would hide the job's checkpoints. */
static void doubt_order(struct hf_mirror_choice *choice, const json_t *found, size_t chosen,
                        const struct hf_mirror_checkpoint *newest, struct hf_error *doubt)
{
    const json_int_t newest_id = hf_json_int(json_array_get(found, chosen), "id");
    const uint64_t latest_ms = hf_clock_wall_ms() + HF_CLOCK_SKEW_MS;
    const bool is_future = newest->completed_ms > latest_ms;
    const json_t *entry;
    size_t i;

    if (!choice->is_daemon && hf_text_or(choice->job->id, NULL) == NULL &&
        json_array_size(found) > 1)
        hf_error_set(doubt, HF_CONFLICT,
                     "%.200s has no job ID, so its checkpoints are taken for those of one job, and "
                     "only the newest is mirrored. To check that, name the HA service of each job "
                     "that writes there",
                     choice->job->directory);
    if (is_future)
        hf_error_set(doubt, HF_CONFLICT,
                     "%.200s is dated in the future, so it hides later checkpoints; delete it or "
                     "correct the clocks",
                     newest->uri);
    json_array_foreach(found, i, entry)
    {
        const uint64_t written_ms = (uint64_t)hf_json_int(entry, "written_ms");
        if (is_future && written_ms <= latest_ms && written_ms > choice->hidden_ms)
            choice->hidden_ms = written_ms;
        if (!is_future && i > chosen && hf_json_int(entry, "id") > newest_id)
            hf_error_set(doubt, HF_CONFLICT,
                         "%.200s has a higher ID than the newest checkpoint; it is taken for a "
                         "leftover of an earlier job, and is not mirrored",
                         hf_json_text(entry, "path"));
    }
}

static void find_rival(struct hf_mirror_choice *choice, const json_t *found, size_t chosen,
                       struct hf_mirror_checkpoint *newest)
{
    struct hf_mirror_checkpoint latest = *newest;
    struct hf_mirror_checkpoint each;

    for (size_t i = chosen + 1; i < json_array_size(found); i++) {
        if (!take_candidate(choice, json_array_get(found, i), &each))
            continue;
        if (each.completed_ms > latest.completed_ms)
            latest = each;
        if (choice->higher.uri[0] == '\0' && hf_json_int(json_array_get(found, i), "id") >
                                                 hf_json_int(json_array_get(found, chosen), "id"))
            choice->higher = each;
        if (!choice->is_daemon)
            json_array_append(choice->others, json_array_get(found, i));
    }
    if (choice->is_daemon)
        *newest = latest;
    if (latest.completed_ms > newest->completed_ms)
        choice->rival = latest;
    choice->listed = json_array_size(found);
}

static struct hf_listed_checkpoint listed(const struct hf_mirror_checkpoint *c)
{
    struct hf_listed_checkpoint out = {c->uri, 0, c->completed_ms};

    (void)hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(c->uri)), &out.id);
    return out;
}

void hf_mirror_weigh_higher(struct hf_mirror_choice *choice, struct hf_files_by_uri *source,
                            struct hf_mirror_checkpoint *chosen)
{
    if (choice->is_daemon || choice->higher.uri[0] == '\0' || choice->rival.uri[0] != '\0')
        return;
    const struct hf_checkpoint_pair pair = {
        hf_text_or(choice->job->id, ""), listed(&choice->higher), listed(chosen), choice->listed};
    if (hf_lineage_order(source, &pair) != HF_NEWER_IS_UNKNOWN)
        return;
    choice->rival = *chosen;
    *chosen = choice->higher;
}

static bool may_have_several_jobs(const struct hf_mirror_job *job)
{
    const char *id = hf_text_or(job->id, "");

    return (hf_job_id_is_fixed(id) || strstr(job->directory, id) == NULL) &&
           !HF_MUTANT(mirror_takes_jobs_for_a_copy);
}

/* The lineage assumes that runs follow each other. The checkpoints of jobs that write to one directory at the same
 * time can resemble a copy of one run, so the one that was written last is never ruled out there. */
static enum hf_newer weigh(const struct hf_mirror_choice *choice, struct hf_files_by_uri *source,
                           const struct hf_mirror_checkpoint *newest)
{
    const struct hf_checkpoint_pair pair = {hf_text_or(choice->job->id, ""), listed(newest),
                                            listed(&choice->rival), choice->listed};

    if (pair.lower.id >= pair.higher.id)
        return HF_NEWER_IS_HIGHER;
    const enum hf_newer newer = hf_lineage_order(source, &pair);
    return newer == HF_NEWER_IS_HIGHER && pair.lower.written_ms > pair.higher.written_ms &&
                   may_have_several_jobs(choice->job)
               ? HF_NEWER_IS_UNKNOWN
               : newer;
}

enum hf_newer hf_mirror_weigh_rival(struct hf_mirror_choice *choice, struct hf_files_by_uri *source,
                                    const struct hf_mirror_checkpoint *newest,
                                    struct hf_error *doubt)
{
    enum hf_newer newer =
        choice->rival.uri[0] != '\0' ? weigh(choice, source, newest) : HF_NEWER_IS_HIGHER;

    for (size_t i = 0; newer == HF_NEWER_IS_HIGHER && i < json_array_size(choice->others); i++) {
        if (take_candidate(choice, json_array_get(choice->others, i), &choice->rival))
            newer = weigh(choice, source, newest);
    }
    if (newer == HF_NEWER_IS_UNKNOWN)
        hf_error_set(doubt, HF_CONFLICT,
                     "%.200s has a lower ID but a _metadata that is not clearly older, so it is "
                     "mirrored too. "
                     "If the job was started again, or another job uses the directory, it is the "
                     "newest checkpoint",
                     choice->rival.uri);
    return newer;
}

enum hf_status hf_mirror_choose(struct hf_mirror_choice *choice, struct hf_files_by_uri *source,
                                struct hf_mirror_checkpoint *out, struct hf_error *doubt,
                                struct hf_error *err)
{
    const char *directory = choice->job->directory;
    json_auto_t *found = json_array();
    const json_t *entry;
    size_t i;

    choice->rival.uri[0] = choice->higher.uri[0] = '\0';
    json_array_clear(choice->others);
    const enum hf_status status = hf_checkpoints_in(source, directory, "chk-", found, err);
    if (status != HF_OK)
        return hf_error_wrap(err, status, "cannot list %.300s", directory);
    if (!hf_checkpoints_sort(hf_text_or(choice->job->id, ""), found))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    json_array_foreach(found, i, entry)
    {
        if (!take_candidate(choice, entry, out))
            continue;
        doubt_order(choice, found, i, out, doubt);
        find_rival(choice, found, i, out);
        return HF_OK;
    }
    return hf_error_set(err, HF_NOT_FOUND, "%.300s has no completed checkpoint", directory);
}
