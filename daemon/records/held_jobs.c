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
#define APPLICATION "/application"

/* The text after the cluster's path. */
static const char *rest_of(const char *place)
{
    const char *name = strchr(place + strlen("/clusters/"), '/');

    return name != NULL ? name + 1 + strcspn(name + 1, "/") : place + strlen(place);
}

static bool is_of_application(const char *place)
{
    return strstr(rest_of(place), APPLICATION) != NULL;
}

bool hf_held_place_cluster(const char *place, struct hf_cluster_ref *out)
{
    const char *rest = rest_of(place);

    snprintf(out->path, sizeof out->path, "%.*s", (int)(rest - place), place);
    return rest[0] != '\0' && strcmp(rest, APPLICATION) != 0;
}

void hf_held_place_active(const char *place, struct hf_cluster_ref *out)
{
    snprintf(out->path, sizeof out->path, "%.*s%s", (int)(rest_of(place) - place), place,
             is_of_application(place) ? APPLICATION : "");
}

/* `set` has the keys of a place; see docs/internals/storage-format.md. */
static bool application_exists(struct hf_keyspace ks, const struct hf_cluster_ref *set,
                               const char *id)
{
    struct hf_payload_info info;

    return hf_payload_get(ks, set, "applications", id, &info) &&
           !hf_payload_is_ended(ks, set, "applications", id, &info);
}

/* Each listing asks this for every job, so it does not parse the JSON. */
static bool has_object(struct hf_bytes properties)
{
    static const char member[] = "\"object\"";

    return properties.size > 0 &&
           memmem(properties.data, properties.size, member, strlen(member)) != NULL;
}

static bool job_read(struct hf_keyspace ks, const struct hf_cluster_ref *set, const char *trash,
                     const char *id, struct hf_held_job *out)
{
    char graph[HF_KEY_SIZE_MAX + 1];
    char data[HF_KEY_SIZE_MAX + 1];
    struct hf_checkpoint_info checkpoint = {.id = 0};
    struct hf_trash_info head;
    struct hf_entry entry;
    struct hf_walk walk;

    if (trash[0] != '\0' && hf_catalog_trash_get(ks, trash, &head) && head.job[0] != '\0') {
        snprintf(graph, sizeof graph, TRASH "%.32s/graph", trash);
        snprintf(data, sizeof data, TRASH "%.32s/job", trash);
    } else {
        const enum hf_job_state state = hf_job_state_get(ks, set, id);
        if (state == HF_JOB_ENDING || state == HF_JOB_ENDED)
            return false;
        snprintf(graph, sizeof graph, "%s/graphs/%.32s", set->path, id);
        snprintf(data, sizeof data, "%s/jobs/%.32s", set->path, id);
    }
    bool exists = hf_key_get(ks, graph, &entry) && hf_payload_decode(&entry, &out->graph);
    if (!exists)
        out->graph = (struct hf_payload_info){.revision = 0};
    for (hf_walk_init(&walk, ks, data, "/checkpoints/"); hf_walk_step(&walk); exists = true) {
        if (hf_checkpoint_decode(walk.entry.value, &checkpoint) &&
            !hf_bytes_text(checkpoint.pointer, out->checkpoint, sizeof out->checkpoint))
            out->checkpoint[0] = '\0';
    }
    out->has_object = out->checkpoint[0] != '\0' && has_object(checkpoint.properties);
    return exists;
}

bool hf_held_job_read(struct hf_keyspace ks, const char *place, const char *id,
                      struct hf_held_job *out)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    char trash[HF_JOB_ID_SIZE] = "";
    struct hf_cluster_info info;
    struct hf_cluster_ref cluster;
    struct hf_cluster_ref set;
    const char *rest = rest_of(place);

    *out = (struct hf_held_job){.is_application = is_of_application(place)};
    hf_held_place_cluster(place, &cluster);
    if (strncmp(rest, TRASH, strlen(TRASH)) == 0) {
        snprintf(trash, sizeof trash, "%.32s", rest + strlen(TRASH));
        snprintf(set.path, sizeof set.path, TRASH "%s/former", trash);
    } else {
        snprintf(set.path, sizeof set.path, "%.*s",
                 (int)(strlen(place) - (out->is_application ? strlen(APPLICATION) : 0)), place);
    }
    if (!(out->is_application ? application_exists(ks, &set, id)
                              : job_read(ks, &set, trash, id, out)) ||
        !(trash[0] != '\0' ? hf_deletion_registration(ks, &cluster, trash, &info)
                           : hf_cluster_get(ks, &cluster, &info)) ||
        info.storage_dir[0] == '\0' || !hf_cluster_ref_names(cluster.path, ns, name, sizeof ns))
        return false;
    hf_ha_jar_directory(info.storage_dir, name, out->is_application ? "application" : "job", id,
                        out->directory, sizeof out->directory);
    if (info.checkpoint_dir[0] == '\0' ||
        hf_gc_path_in(out->expected_home, NULL, info.checkpoint_dir, id) != HF_OK)
        out->expected_home[0] = '\0';
    out->registered_ms = info.registered_ms;
    return true;
}

/* ---------------------------------------------------------------------------- the listing */

/* `set` is the prefix of the place's keys. */
static void set_list(struct hf_keyspace ks, const char *place, const char *set,
                     struct hf_job_listing *out)
{
    char applications[HF_KEY_SIZE_MAX + sizeof APPLICATION];
    char id[HF_JOB_ID_SIZE] = "";
    struct hf_walk walk;

    snprintf(applications, sizeof applications, "%s" APPLICATION, place);
    for (hf_walk_init(&walk, ks, set, "/applications/");
         hf_walk_step(&walk) && !HF_MUTANT(records_skip_applications);)
        hf_job_listing_add(out, applications, walk.rest);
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
