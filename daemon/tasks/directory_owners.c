#include "daemon/tasks/directory_owners.h"

#include "base/memory.h"
#include "base/text.h"
#include "gc/paths.h"
#include "loop/clock.h"
#include "maintenance/mirror/layout.h"
#include "maintenance/storage/confinement.h"
#include "rpc/access.h"
#include "store/clusters.h"
#include "store/runs.h"

#include <stdlib.h>
#include <string.h>

enum {
    /* The table is reused for a millisecond per this many runs, which bounds its share of the loop's time. */
    RUNS_PER_MS = 5,
    DISPUTED = -1,
};

struct claim {
    uint64_t directory; /* hf_confinement_hash */
    uint64_t since_ms;
    int team; /* an index of `teams`, or DISPUTED */
    /* An earlier claim of another team overrides it. */
    bool yields;
};

struct team {
    uint64_t id;
    char ns[HF_NAME_MAX + 1];
};

struct hf_directory_owners {
    struct claim *claims; /* sorted; after settle(), one for each directory */
    size_t count;
    struct team *teams;
    size_t team_count;
    uint64_t revision;
    uint64_t reused_until;
};

struct builder {
    struct hf_directory_owners *owners;
    struct hf_keyspace ks;
    const char *mirror;
    json_t *indexes; /* {namespace: index of `teams`} */
    size_t runs;
    bool has_failed;
};

static void claim_add(struct builder *b, struct claim claim, const char *directory,
                      const char *child)
{
    struct hf_directory_owners *o = b->owners;
    struct claim *claims = hf_grow(o->claims, o->count, sizeof *claims);

    b->has_failed |= claims == NULL;
    if (claims == NULL)
        return;
    o->claims = claims;
    claim.directory = hf_confinement_hash(directory, child);
    claims[o->count++] = claim;
}

static void mirror_claim(struct builder *b, const char *cluster, int team)
{
    const struct hf_bytes ns = hf_cluster_namespace(cluster);
    char encoded[HF_PATH_MAX];
    char prefix[HF_MIRROR_PREFIX_SIZE];
    char directory[HF_GC_FILES_PATH_MAX];

    if (b->mirror[0] == '\0' || !hf_bytes_text(ns, encoded, sizeof encoded))
        return;
    hf_mirror_prefix(encoded, prefix);
    if (hf_gc_path(directory, NULL, "%s/%s", b->mirror, prefix) == HF_OK)
        claim_add(b, (struct claim){.team = team}, directory, "mirror-");
}

static int team_of(struct builder *b, const char *cluster)
{
    struct hf_directory_owners *o = b->owners;
    char ns[HF_NAME_MAX + 1] = "";
    char name[HF_NAME_MAX + 1];

    hf_cluster_ref_names(cluster, ns, name, sizeof ns);
    const json_t *known = json_object_get(b->indexes, ns);
    if (known != NULL)
        return (int)json_integer_value(known);
    struct team *teams = hf_grow(o->teams, o->team_count, sizeof *teams);
    if (teams == NULL) {
        b->has_failed = true;
        return DISPUTED;
    }
    o->teams = teams;
    teams[o->team_count].id = hf_directory_team(ns);
    memcpy(teams[o->team_count].ns, ns, sizeof ns);
    const int team = (int)o->team_count++;
    b->has_failed |= json_object_set_new_nocheck(b->indexes, ns, json_integer(team)) != 0;
    mirror_claim(b, cluster, team);
    return team;
}

static bool is_registered(struct hf_keyspace ks, const struct hf_cluster_ref *cluster,
                          const char *job, const char *directory)
{
    struct hf_cluster_info info;

    return hf_cluster_get(ks, cluster, &info) && info.checkpoint_dir[0] != '\0' &&
           hf_confinement_hash(info.checkpoint_dir, job) == hf_confinement_hash(directory, NULL);
}

/* A run claims the directory of its last checkpoint, unless it was only restored from there. */
static void run_claim(struct builder *b, const struct hf_cluster_ref *cluster,
                      const struct hf_job_run *run)
{
    static const char *const children[] = {"chk-", "shared", "taskowned"};
    struct claim claim = {.team = team_of(b, cluster->path)};
    char directory[HF_RUNS_PATH_MAX + 1];
    uint64_t id;

    if (!hf_bytes_text(run->checkpoint.path, directory, sizeof directory) ||
        hf_runs_checkpoint_is_deleted(run))
        return;
    directory[hf_path_size(directory, 0)] = '\0';
    char *checkpoint = strrchr(directory, '/');
    if (checkpoint == NULL || !hf_gc_chk_parse(HF_BYTES_OF_STRING(checkpoint + 1), &id))
        return;
    *checkpoint = '\0';
    const char *slash = strrchr(directory, '/');
    const char *name = slash != NULL ? slash + 1 : directory;
    if (run->status != HF_RUN_OPEN && run->source != HF_RUN_OF_PLUGIN) {
        /* A migration to the plugin can change the job's namespace. */
        claim.since_ms = UINT64_MAX;
        claim.yields = true;
    } else if (strcmp(name, run->job) == 0) {
        /* An observed JobManager reports its start time itself. */
        const bool is_observed = run->source == HF_RUN_OF_OBSERVER;
        claim.since_ms = is_observed ? UINT64_MAX : run->started_ms;
        claim.yields = !is_observed && !is_registered(b->ks, cluster, run->job, directory);
    }
    if (strcmp(name, run->job) == 0) {
        claim_add(b, claim, directory, NULL);
    } else if (!hf_job_id_is_valid(name) &&
               !hf_bytes_equal(run->checkpoint.path, run->restored_from)) {
        /* Any old job can name a directory without a job ID, so age is no evidence. Other teams may have
         * their own directories below it. */
        for (size_t i = 0; i < HF_COUNT_OF(children); i++)
            claim_add(b, claim, directory, children[i]);
    }
}

static int by_directory_and_age(const void *a, const void *b)
{
    const struct claim *one = a;
    const struct claim *other = b;

    if (one->directory != other->directory)
        return one->directory < other->directory ? -1 : 1;
    return (one->since_ms > other->since_ms) - (one->since_ms < other->since_ms);
}

static void settle(struct hf_directory_owners *o)
{
    size_t kept = 0;

    if (o->count > 0)
        qsort(o->claims, o->count, sizeof *o->claims, by_directory_and_age);
    for (size_t i = 0; i < o->count; i++) {
        const struct claim claim = o->claims[i];
        struct claim *first = kept > 0 ? &o->claims[kept - 1] : NULL;
        if (first == NULL || first->directory != claim.directory)
            o->claims[kept++] = claim;
        else if (first->team != claim.team && !(claim.yields && first->since_ms < claim.since_ms))
            first->team = DISPUTED;
    }
    o->count = kept;
}

static void runs_claim(struct builder *b, bool is_ended)
{
    struct hf_cluster_ref cluster;
    struct hf_job_run run;
    struct hf_walk walk;

    for (hf_runs_walk(&walk, b->ks, is_ended, ""); !b->has_failed && hf_walk_step(&walk);) {
        b->runs++;
        if (hf_runs_decode(&walk.entry, &cluster, &run))
            run_claim(b, &cluster, &run);
    }
}

/* NULL: no memory. */
static const struct hf_directory_owners *owners_get(struct hf_service *service)
{
    uint64_t revision;
    const struct hf_keyspace ks = service->ops->confirmed(service, &revision);
    const struct hf_directory_owners *last = service->owners;

    if (last != NULL && (last->revision == revision || hf_clock_now_ms() < last->reused_until))
        return last;
    json_auto_t *indexes = json_object();
    struct builder b = {.owners = hf_calloc(1, sizeof *b.owners),
                        .ks = ks,
                        .mirror = service->config->mirror_target,
                        .indexes = indexes};
    b.has_failed = b.owners == NULL || indexes == NULL;
    runs_claim(&b, false);
    runs_claim(&b, true);
    if (b.has_failed || b.owners == NULL) {
        hf_directory_owners_free(b.owners);
        return NULL;
    }
    settle(b.owners);
    b.owners->revision = revision;
    b.owners->reused_until = hf_clock_now_ms() + b.runs / RUNS_PER_MS;
    hf_directory_owners_free(service->owners);
    service->owners = b.owners;
    return b.owners;
}

bool hf_directory_owners_append(struct hf_service *service, const char *except, struct hf_buf *out)
{
    if (!hf_access_lacks_folders(service->access) || strcmp(except, "*") == 0)
        return true;
    const struct hf_directory_owners *o = owners_get(service);
    if (o == NULL)
        return false;
    for (size_t i = 0; i < o->count; i++) {
        const struct claim *claim = &o->claims[i];
        const struct team *team = claim->team != DISPUTED ? &o->teams[claim->team] : NULL;
        const struct hf_directory_owner entry = {claim->directory,
                                                 team != NULL ? team->id : UINT64_MAX};
        if (team == NULL || !hf_clusters_fit_namespace(except, team->ns))
            hf_buf_append(out, &entry, sizeof entry);
    }
    return out->failed == HF_OK;
}

/* A team must not be able to choose a name with another team's number. */
uint64_t hf_directory_team(const char *ns)
{
    const struct hf_hash hash = hf_hash_of(HF_BYTES_OF_STRING(ns));
    uint64_t id;

    memcpy(&id, hash.bytes, sizeof id);
    return id;
}

void hf_directory_owners_free(struct hf_directory_owners *owners)
{
    if (owners == NULL)
        return;
    hf_free(owners->teams);
    hf_free(owners->claims);
    hf_free(owners);
}
