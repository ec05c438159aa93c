#include "rpc/jobs/job_walk.h"

#include "base/text.h"
#include "rpc/patterns.h"
#include "store/clusters.h"
#include "store/observed.h"

#include <stdio.h>
#include <string.h>

#define CLUSTERS "/clusters/"

static bool filter_fits(const char *filter, const char *name)
{
    return filter == NULL || filter[0] == '\0' || strcmp(filter, name) == 0;
}

/* Enters the cluster of walk->ref, if the caller may see it and has requested it. A marker can name
 * any namespace, but the znodes of a cluster ID belong to "default". */
static void cluster_enter(struct hf_job_walk *walk)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    walk->is_in_cluster = hf_cluster_ref_names(walk->ref.path, ns, name, sizeof ns) &&
                          (walk->source != HF_SOURCE_ZOOKEEPER || strcmp(ns, "default") == 0) &&
                          filter_fits(walk->ns, ns) && filter_fits(walk->name, name) &&
                          hf_clusters_fit_path(walk->clusters, walk->ref.path);
    if (walk->is_in_cluster)
        hf_job_cluster_init(&walk->cluster, walk->service, walk->ks, walk->source, &walk->ref);
}

/* Skips the clusters that the API cannot address: it reads "%2F" as a slash. */
static bool zookeeper_next(struct hf_job_walk *walk)
{
    char ns[HF_NAME_MAX + 1];
    char id[HF_ZOOKEEPER_ID_SIZE];

    if (!hf_cluster_ref_names(walk->ref.path, ns, id, sizeof ns))
        id[0] = '\0';
    while (hf_cluster_range_next_id(&walk->range, walk->ks, walk->service->config, id)) {
        if (strstr(id, "%2F") == NULL && hf_observed_ref_find(&walk->ref, walk->ks, "default", id))
            return true;
    }
    return false;
}

static bool cluster_next(struct hf_job_walk *walk)
{
    if (!walk->has_range)
        hf_cluster_range_init(&walk->range, walk->clusters, walk->ns, walk->name);
    walk->has_range = true;
    if (walk->source == HF_SOURCE_ZOOKEEPER)
        return zookeeper_next(walk);
    if (walk->source == HF_SOURCE_RUN)
        return walk->includes_failed && hf_runs_notice_cluster_next(walk->ks, &walk->ref);
    return hf_cluster_range_next(
        &walk->range, walk->source == HF_SOURCE_PLUGIN ? hf_cluster_next : hf_observed_next,
        walk->ks, &walk->ref);
}

static bool job_next(struct hf_job_walk *walk)
{
    if (walk->job == NULL || walk->job[0] == '\0')
        return hf_job_cluster_next(&walk->cluster, walk->id);
    if (strcmp(walk->id, walk->job) >= 0 || !hf_job_cluster_has(&walk->cluster, walk->job))
        return false;
    hf_text_copy(walk->id, sizeof walk->id, walk->job);
    return true;
}

/* Whether the job has no HA metadata in its source, and an earlier source has listed it. */
static bool is_repeated(const struct hf_job_walk *walk)
{
    if (walk->source < HF_SOURCE_OBSERVED)
        return false;
    struct hf_job_cluster other = walk->cluster;
    for (other.source = HF_SOURCE_PLUGIN; other.source < walk->source; other.source++) {
        if ((other.source != HF_SOURCE_ZOOKEEPER || strcmp(other.ns, "default") == 0) &&
            hf_job_cluster_has(&other, walk->id))
            return true;
    }
    return false;
}

enum hf_job_step hf_job_walk_cluster_step(struct hf_job_walk *walk)
{
    walk->id[0] = '\0';
    walk->is_in_cluster = false;
    if (walk->source == HF_JOB_SOURCES)
        return HF_JOBS_ENDED;
    if (cluster_next(walk)) {
        cluster_enter(walk);
    } else {
        walk->source++;
        walk->ref.path[0] = '\0';
    }
    return walk->is_in_cluster ? HF_JOB_FOUND : HF_JOB_NOT_YET;
}

enum hf_job_step hf_job_walk_step(struct hf_job_walk *walk)
{
    if (walk->is_in_cluster && job_next(walk))
        return is_repeated(walk) ? HF_JOB_NOT_YET : HF_JOB_FOUND;
    return hf_job_walk_cluster_step(walk) == HF_JOBS_ENDED ? HF_JOBS_ENDED : HF_JOB_NOT_YET;
}

/* "<source><job><namespace> <cluster>", with the names as they are encoded in the path. A query
 * parameter cannot contain a slash. */
void hf_job_walk_marker(const struct hf_job_walk *walk, char out[HF_JOB_MARKER_SIZE])
{
    snprintf(out, HF_JOB_MARKER_SIZE, "%u%s%.*s", (unsigned)walk->source % 10, walk->id,
             HF_PATH_MAX, walk->ref.path + strlen(CLUSTERS));
    *strchr(out, '/') = ' ';
}

bool hf_job_walk_resume(struct hf_job_walk *walk, const char *marker)
{
    if (strlen(marker) <= HF_JOB_ID_SIZE || strlen(marker) >= HF_JOB_ID_SIZE + HF_PATH_MAX ||
        marker[0] < '0' || marker[0] >= '0' + HF_JOB_SOURCES)
        return false;
    walk->source = (enum hf_job_source)(marker[0] - '0');
    snprintf(walk->id, sizeof walk->id, "%.32s", marker + 1);
    snprintf(walk->ref.path, sizeof walk->ref.path, CLUSTERS "%.*s", HF_PATH_MAX,
             marker + HF_JOB_ID_SIZE);
    char *blank = strchr(walk->ref.path, ' ');
    if (blank == NULL || !hf_job_id_is_valid(walk->id))
        return false;
    *blank = '/';
    cluster_enter(walk);
    return true;
}
