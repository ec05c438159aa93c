#include "daemon/records/held_jobs.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "daemon/tasks/runner.h"
#include "gc/formats/ha_files.h"
#include "loop/background.h"
#include "store/catalog_deletion.h"
#include "store/clusters.h"
#include "store/value.h"

#include <stdio.h>
#include <string.h>

#define TRASH "/trash/"

bool hf_held_place_cluster(const char *place, struct hf_cluster_ref *out)
{
    const char *name = strchr(place + strlen("/clusters/"), '/');
    const size_t size = name != NULL ? (size_t)(name + 1 - place) + strcspn(name + 1, "/") : 0;

    snprintf(out->path, sizeof out->path, "%.*s", (int)size, place);
    return place[size] != '\0';
}

/* The keys of one copy; see docs/internals/storage-format.md. */
struct keys {
    char graph[HF_KEY_SIZE_MAX + 1];
    char data[HF_KEY_SIZE_MAX + 1];
};

/* `trash` is the ID of the place's trash entry, or "". False: the job has ended. */
static bool keys_find(struct hf_keyspace ks, const char *place, const char *trash, const char *id,
                      struct keys *out)
{
    struct hf_trash_info head;
    struct hf_cluster_ref set;

    if (trash[0] != '\0' && hf_catalog_trash_get(ks, trash, &head) && head.job[0] != '\0') {
        snprintf(out->graph, sizeof out->graph, TRASH "%.32s/graph", trash);
        snprintf(out->data, sizeof out->data, TRASH "%.32s/job", trash);
        return true;
    }
    if (trash[0] != '\0')
        snprintf(set.path, sizeof set.path, TRASH "%.32s/former", trash);
    else
        hf_text_copy(set.path, sizeof set.path, place);
    snprintf(out->graph, sizeof out->graph, "%s/graphs/%.32s", set.path, id);
    snprintf(out->data, sizeof out->data, "%s/jobs/%.32s", set.path, id);
    const enum hf_job_state state = hf_job_state_get(ks, &set, id);
    return state != HF_JOB_ENDING && state != HF_JOB_ENDED;
}

bool hf_held_job_read(struct hf_keyspace ks, const char *place, const char *id,
                      struct hf_held_job *out)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    struct hf_checkpoint_info checkpoint;
    struct hf_cluster_info info;
    struct hf_cluster_ref cluster;
    struct hf_entry entry;
    struct hf_walk walk;
    struct keys keys;

    hf_held_place_cluster(place, &cluster);
    const char *rest = place + strlen(cluster.path);
    const char *trash = strncmp(rest, TRASH, strlen(TRASH)) == 0 ? rest + strlen(TRASH) : "";
    if (!keys_find(ks, place, trash, id, &keys) ||
        !(trash[0] != '\0' ? hf_deletion_registration(ks, &cluster, trash, &info)
                           : hf_cluster_get(ks, &cluster, &info)) ||
        info.storage_dir[0] == '\0' || !hf_cluster_ref_names(cluster.path, ns, name, sizeof ns))
        return false;
    bool exists = hf_key_get(ks, keys.graph, &entry) && hf_payload_decode(&entry, &out->graph);
    if (!exists)
        out->graph = (struct hf_payload_info){.revision = 0};
    out->checkpoint[0] = '\0';
    for (hf_walk_init(&walk, ks, keys.data, "/checkpoints/"); hf_walk_step(&walk); exists = true) {
        if (hf_checkpoint_decode(walk.entry.value, &checkpoint) &&
            !hf_bytes_text(checkpoint.pointer, out->checkpoint, sizeof out->checkpoint))
            out->checkpoint[0] = '\0';
    }
    hf_ha_jar_directory(info.storage_dir, name, "job", id, out->directory, sizeof out->directory);
    out->registered_ms = info.registered_ms;
    out->is_retired = trash[0] != '\0' && hf_deletion_has_files(ks, cluster.path, trash);
    return exists;
}

/* ---------------------------------------------------------------------------- the listing */

/* `set` is the prefix of the place's keys. */
static void set_list(struct hf_keyspace ks, const char *place, const char *set,
                     struct hf_job_listing *out)
{
    char id[HF_JOB_ID_SIZE] = "";
    struct hf_walk walk;

    for (hf_walk_init(&walk, ks, set, "/graphs/"); hf_walk_step(&walk);)
        hf_job_listing_add(out, place, walk.rest);
    for (hf_walk_init(&walk, ks, set, "/jobs/"); hf_walk_step(&walk);) {
        if (strncmp(walk.rest, id, sizeof id - 1) == 0)
            continue;
        snprintf(id, sizeof id, "%.32s", walk.rest);
        hf_job_listing_add(out, place, id);
    }
}

static void trash_list(struct hf_keyspace ks, struct hf_job_listing *out)
{
    char place[HF_KEY_SIZE_MAX];
    char set[sizeof TRASH "/former" + HF_JOB_ID_SIZE];
    char id[HF_JOB_ID_SIZE] = "";
    struct hf_trash_info head;
    struct hf_entry entry;

    while (hf_named_next(ks, TRASH, id, &entry) && !HF_MUTANT(records_skip_trash)) {
        if (!hf_trash_decode(entry.value, &head) ||
            strncmp(head.cluster, "/clusters/", strlen("/clusters/")) != 0)
            continue;
        snprintf(place, sizeof place, "%s" TRASH "%s", head.cluster, id);
        snprintf(set, sizeof set, TRASH "%s/former", id);
        if (head.job[0] != '\0')
            hf_job_listing_add(out, place, head.job);
        else
            set_list(ks, place, set, out);
    }
}

static bool job_describe(struct hf_keyspace ks, const struct hf_config *config,
                         struct hf_listed_job *listed)
{
    struct hf_held_job job;

    (void)config;
    if (!hf_held_job_read(ks, listed->cluster, listed->id, &job))
        return false;
    listed->kind = HF_SOURCE_PLUGIN;
    listed->graph_revision = job.graph.revision;
    listed->storage = hf_task_storage(job.directory);
    return true;
}

void hf_held_jobs_list(struct hf_keyspace ks, const struct hf_config *config, const char *clusters,
                       struct hf_job_listing *out)
{
    struct hf_cluster_ref ref = {""};

    while (hf_cluster_next(ks, &ref)) {
        struct hf_former_walk former = {.in_trash = false};
        set_list(ks, ref.path, ref.path, out);
        while (hf_former_walk_next(ks, ref.path, &former) && !former.in_trash &&
               !HF_MUTANT(records_skip_quarantines))
            set_list(ks, former.prefix, former.prefix, out);
    }
    trash_list(ks, out);
    hf_job_listing_finish(ks, config, clusters, job_describe, out);
}
