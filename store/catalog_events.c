#include "store/catalog_events.h"

#include "store/catalog_parts.h"
#include "store/events.h"

#include <string.h>

#define JOB_MASTER "job-" /* and the job ID: the plugin's name of that component */

static void source_set(struct hf_event *event, const struct hf_checkpoint_info *checkpoint)
{
    event->source = checkpoint->is_savepoint ? HF_SOURCE_SAVEPOINT : HF_SOURCE_CHECKPOINT;
    event->checkpoint = checkpoint->id;
    event->detail = checkpoint->pointer;
}

/* The plugin uses the newest checkpoint that is not quarantined. If all are quarantined, it tries
 * them again, and does not report which one it could read (Recovery.java). */
static void source_find(struct hf_edit e, const char *job, struct hf_event *event)
{
    struct hf_checkpoint_info info;
    struct hf_walk walk;
    uint64_t count = 0;
    bool is_read = false;

    hf_walk_init(&walk, e.ks, hf_key_of(e.ref->path, "/jobs/%s", job).text, "/checkpoints/");
    for (; hf_walk_step(&walk); count++) {
        is_read = hf_checkpoint_decode(walk.entry.value, &info);
        if (is_read && info.quarantined.size == 0) {
            source_set(event, &info);
            event->skipped = 0;
        } else {
            event->skipped++;
        }
    }
    if (event->source != HF_SOURCE_NONE || count == 0)
        return;
    event->skipped = 0;
    event->source = HF_SOURCE_UNKNOWN;
    if (count == 1 && is_read)
        source_set(event, &info);
}

static bool address_get(struct hf_edit e, const char *job, struct hf_entry *out)
{
    return hf_key_get(e.ks, hf_key_of(e.ref->path, "/leaders/" JOB_MASTER "%s", job).text, out);
}

const char *hf_component_job(const char *component)
{
    const size_t size = strlen(JOB_MASTER);

    return strncmp(component, JOB_MASTER, size) == 0 && hf_job_id_is_valid(component + size)
               ? component + size
               : NULL;
}

void hf_catalog_publish_events(struct hf_edit e, const char *job, uint64_t wall_ms)
{
    struct hf_payload_info graph;
    struct hf_entry address;

    if (address_get(e, job, &address))
        return;
    struct hf_event event = {.time_ms = wall_ms, .subject = HF_BYTES_OF_STRING(job)};
    uint64_t active = hf_counter_revision(e, job);
    if (hf_payload_get(e.ks, e.ref, "graphs", job, &graph) && graph.create_revision > active)
        active = graph.create_revision;
    source_find(e, job, &event);
    hf_events_job_started(e.ks, e.ref->path, event, active, e.txn);
}

void hf_catalog_commit_events(struct hf_edit e, const char *job,
                              const struct hf_checkpoint_info *checkpoint, uint64_t wall_ms)
{
    struct hf_key list = hf_key_of(e.ref->path, "/jobs/%s/checkpoints/", job);
    struct hf_entry address;

    /* The adaptive scheduler adds the snapshot of the restore path after the address is published.
     * It cannot be the job's own checkpoint, because the job has reserved no ID yet. */
    if (!hf_any_below(e.ks, list.text) && address_get(e, job, &address) &&
        hf_counter_revision(e, job) < address.create_revision) {
        struct hf_event event = {.time_ms = wall_ms, .subject = HF_BYTES_OF_STRING(job)};
        source_set(&event, checkpoint);
        hf_events_job_started(e.ks, e.ref->path, event, 0, e.txn);
    } else {
        hf_events_checkpoint_added(e.ks, e.ref->path, HF_BYTES_OF_STRING(job), checkpoint->id,
                                   wall_ms, e.txn);
    }
}
