/* Finds a job for `gc` and `checkpoints`: which folders its files are in, which
 * checkpoints are retained, and how old a file has to be.
 *
 *   CLUSTER JOB                 the daemon knows folder, checkpoints, discards
 *   CLUSTER JOB --zookeeper …   HA metadata of an unmodified Flink does
 *   --job-folder DIR            the folder alone: only its _metadata files count
 *
 * The order matters. The list of retained checkpoints is read first and the
 * folders after it: a checkpoint that the list lacks is newer than the list,
 * and the files that it names are young or named by an older one. The other way
 * round, a checkpoint could complete between the two, and its files would look
 * unused. */
#include "base/memory.h"
#include "base/uri.h"
#include "cli/checkpoints/gc.h"
#include "cli/common/client.h"
#include "cli/common/ha_sources.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Milliseconds. */
enum { MINUTE = 60 * 1000, HOUR = 60 * MINUTE };

/* Only a bucket needs settings and the state folder; a mounted folder works
 * without either. */
enum hf_status hf_gc_add_root(struct hf_cli *cli, struct hf_gc_target *target, const char *uri,
                              struct hf_error *err)
{
    char local[HF_GC_FILES_PATH_MAX] = "";
    hf_auto_free struct hf_config *config = NULL;

    if (hf_uri_is_remote(uri) &&
        (hf_cli_state_dir(cli, local, err) != HF_OK || hf_cli_config(cli, &config, err) != HF_OK))
        return err->status;
    return hf_gc_target_root(target, uri, config, local, err);
}

enum hf_status hf_gc_add_checkpoint(struct hf_cli *cli, struct hf_gc_target *target,
                                    const char *uri, char out_folder[HF_GC_FILES_PATH_MAX],
                                    struct hf_error *err)
{
    char parent[HF_GC_FILES_PATH_MAX];
    size_t size = hf_path_size(uri, 0);

    /* Flink takes a checkpoint's folder and the file in it, and so do we. */
    if (size > 10 && strncmp(uri + size - 10, "/_metadata", 10) == 0)
        size -= 10;
    const char *name = memrchr(uri, '/', size);
    if (name == NULL || size >= sizeof parent)
        return hf_error_set(err, HF_INVALID, "'%s' is not a checkpoint directory", uri);
    snprintf(parent, sizeof parent, "%.*s", (int)(name - uri), uri);
    enum hf_status status = hf_gc_add_root(cli, target, parent, err);
    if (status != HF_OK)
        return status;
    int n = snprintf(out_folder, HF_GC_FILES_PATH_MAX, "%s%.*s", target->roots[0],
                     (int)(size - (size_t)(name - uri)), name);
    if (n < 0 || n >= HF_GC_FILES_PATH_MAX)
        return hf_error_set(err, HF_INVALID, "'%.200s…' is too long", uri);
    return HF_OK;
}

enum hf_status hf_gc_folder_of_cluster(struct hf_cli *cli, const char *cluster, const char *remedy,
                                       char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    json_auto_t *answer = NULL;
    enum hf_status status = hf_cli_get_cluster(cli, cluster, &answer, err);

    if (status != HF_OK)
        return status;
    snprintf(out, HF_GC_FILES_PATH_MAX, "%s", hf_cli_text(answer, "checkpoint_dir", ""));
    return out[0] != '\0'
               ? HF_OK
               : hf_error_set(err, HF_NOT_FOUND,
                              "the cluster has not registered a checkpoint directory%s", remedy);
}

const char *hf_gc_job_in(const char *path)
{
    const char *name = strrchr(path, '/');

    return name != NULL && name - path >= 33 && name[-33] == '/' &&
                   hf_gc_job_is_valid((struct hf_bytes){(const uint8_t *)name - 32, 32})
               ? name - 32
               : NULL;
}

/* A retained checkpoint. Quarantined ones are kept too. */
static enum hf_status take_listed(struct hf_gc_target *target, const json_t *entry,
                                  struct hf_error *err)
{
    return hf_gc_target_listed(
        target, (uint64_t)hf_json_int(entry, "id"), (uint64_t)hf_json_int(entry, "started_ms"),
        hf_cli_text(entry, "pointer", ""), hf_cli_text(entry, "quarantined", NULL) != NULL, err);
}

/* A checkpoint whose deletion was ordered and not finished: its files go at once. */
static enum hf_status take_discard(struct hf_gc_target *target, const json_t *entry,
                                   struct hf_error *err)
{
    return hf_gc_target_discard(target, (uint64_t)hf_json_int(entry, "id"), err);
}

/* A job in another folder that was started from a checkpoint of this one (claim
 * mode CLAIM) and may still use its files. */
static enum hf_status take_borrower(struct hf_gc_target *target, const json_t *entry,
                                    struct hf_error *err)
{
    bool gone;

    return hf_gc_target_borrower(target, hf_cli_text(entry, "folder", ""), &gone, err);
}

/* Refuses a folder that a job of another cluster uses too: the job id of an
 * application follows from its cluster-id, so two clusters may have the same
 * one, and nothing in a file tells whose it is. A folder that is only perhaps
 * the same (the storage may be mounted here under a path) counts when the other
 * job retains a checkpoint in it. */
static enum hf_status take_other(struct hf_gc_target *target, const json_t *other,
                                 struct hf_error *err)
{
    enum hf_gc_same same = hf_gc_target_compare(target, hf_cli_text(other, "folder", ""));

    if (same == HF_GC_ELSEWHERE || (same == HF_GC_PERHAPS && hf_json_int(other, "id") == 0))
        return HF_OK;
    return hf_error_set(err, HF_CONFLICT,
                        "%.300s is the folder of a job of cluster %s/%s as well, and nobody "
                        "can tell whose a file is: nothing goes as long as both have that job",
                        target->roots[0], hf_cli_text(other, "namespace", "?"),
                        hf_cli_text(other, "cluster", "?"));
}

/* Takes all that the daemon lists of a job's checkpoints, in its order. */
static enum hf_status take_lists(struct hf_gc_target *target, const json_t *answer,
                                 struct hf_error *err)
{
    static const struct {
        const char *name;
        enum hf_status (*take)(struct hf_gc_target *target, const json_t *entry,
                               struct hf_error *err);
    } lists[] = {{"others", take_other},
                 {"of_former_owners", take_listed},
                 {"checkpoints", take_listed},
                 {"borrowers", take_borrower},
                 {"discards", take_discard}};
    enum hf_status status = HF_OK;
    const json_t *entry;
    size_t at;

    for (size_t i = 0; i < HF_COUNT_OF(lists); i++) {
        json_array_foreach(json_object_get(answer, lists[i].name), at, entry)
        {
            if (status == HF_OK)
                status = lists[i].take(target, entry, err);
        }
    }
    return status;
}

/* Asks the daemon for the folder, the time of the last restart, the job's
 * state, and its checkpoints. A job without a graph may run or not: its state
 * is unknown, and --min-age is a day. */
static enum hf_status ask_daemon(struct hf_cli *cli, struct hf_gc_target *target,
                                 const char *cluster, const char *job, struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];
    char full[HF_CLI_PATH_MAX + 128];
    struct hf_gc_settings *s = &target->sweep.settings;
    json_auto_t *about = NULL;
    json_auto_t *leader = NULL;
    json_auto_t *known = NULL;
    json_auto_t *lists = NULL;

    if (!hf_cli_cluster_path(cli, cluster, path, sizeof path))
        return hf_error_set(err, HF_INVALID, "'%s' is not a cluster or namespace/cluster", cluster);
    enum hf_status status = hf_cli_get(cli, path, &about, err);
    if (status != HF_OK)
        return status;
    if (target->sweep.root_count == 0) {
        const char *folder = hf_cli_text(about, "checkpoint_dir", "");
        snprintf(full, sizeof full, "%s/%s", folder, job);
        status = folder[0] == '\0'
                     ? hf_error_set(err, HF_NOT_FOUND,
                                    "the cluster has not registered a checkpoint directory; use "
                                    "--job-folder")
                     : hf_gc_add_root(cli, target, full, err);
    }
    /* All tasks were restarted after the present JobManager was granted the leadership, so no
     * TaskManager still appends to a file that is older. */
    if (status == HF_OK)
        status = hf_cli_leader_of(cli, path, &leader, err);
    if (leader != NULL)
        s->restarted_ms = (uint64_t)hf_json_int(leader, "granted_ms");
    if (status == HF_OK)
        status = hf_cli_get_at(cli, &known, err, "%s/jobs/%s", path, job);
    if (status != HF_OK)
        return status;
    const char *state = hf_cli_text(known, "state", "");
    s->state = strcmp(state, "ended") == 0      ? HF_GC_ENDED
               : strcmp(state, "no graph") == 0 ? HF_GC_UNKNOWN
                                                : HF_GC_RUNNING;
    status = hf_cli_get_at(cli, &lists, err, "%s/jobs/%s/checkpoints?others=true", path, job);
    if (status != HF_OK)
        return status;
    target->managed = target->knows_borrowers = true;
    return take_lists(target, lists, err);
}

/* ---------------------------------------------------------------------------- unmodified Flink */

/* The job's folder is the one above a checkpoint, "…/<job id>/chk-N", if that
 * is the job's own. A savepoint, or the checkpoint of another job, tells
 * nothing. */
static enum hf_status root_of(struct hf_cli *cli, struct hf_gc_target *target, const char *job,
                              const char *external, struct hf_error *err)
{
    char folder[HF_GC_FILES_PATH_MAX];
    const char *own = hf_gc_job_in(external);

    if (target->sweep.root_count > 0 || own == NULL || memcmp(own, job, 32) != 0)
        return HF_OK;
    snprintf(folder, sizeof folder, "%.*s", (int)(own + 32 - external), external);
    return hf_gc_add_root(cli, target, folder, err);
}

/* For qsort: ascending ids, as hf_gc_target_listed wants them. */
static int by_checkpoint(const void *a, const void *b)
{
    const struct hf_ev_pointer *one = *(const struct hf_ev_pointer *const *)a;
    const struct hf_ev_pointer *other = *(const struct hf_ev_pointer *const *)b;

    return (one->checkpoint > other->checkpoint) - (one->checkpoint < other->checkpoint);
}

/* What the job retains by HA metadata. Each pointer has to be readable: what an
 * unreadable one names would look unused. The newest one that lies in the job's
 * folder tells where that is. */
static enum hf_status take_pointers(struct hf_cli *cli, struct hf_gc_target *target,
                                    const struct hf_ev_pointer **rows, size_t count,
                                    struct hf_error *err)
{
    enum hf_status status = HF_OK;

    qsort(rows, count, sizeof *rows, by_checkpoint);
    for (size_t i = 0; i < count; i++) {
        if (rows[i]->external[0] == '\0')
            return hf_error_set(err, HF_UNAVAILABLE,
                                "checkpoint %" PRIu64
                                " is retained, and %s could not be read: what "
                                "it names is not known",
                                rows[i]->checkpoint, rows[i]->path);
    }
    for (size_t i = count; status == HF_OK && i-- > 0;)
        status = root_of(cli, target, rows[i]->job, rows[i]->external, err);
    if (status == HF_OK && target->sweep.root_count == 0)
        return hf_error_set(err, HF_NOT_FOUND,
                            "the job retains no checkpoint in its own directory; use --job-folder");
    for (size_t i = 0; status == HF_OK && i < count; i++)
        status = hf_gc_target_listed(target, rows[i]->checkpoint, rows[i]->triggered_ms,
                                     rows[i]->external, false, err);
    return status;
}

/* Takes checkpoints, state and last restart of one job from what was observed
 * of its cluster. */
static enum hf_status take_evidence(struct hf_cli *cli, struct hf_gc_target *target,
                                    const struct hf_evidence *e, const char *job,
                                    struct hf_error *err)
{
    hf_auto_free const struct hf_ev_pointer **rows =
        hf_calloc(e->count_pointer + 1, sizeof(void *));
    struct hf_gc_settings *s = &target->sweep.settings;
    size_t count = 0;

    if (rows == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *row = &e->rows_pointer[i];
        if (strcmp(row->job, job) == 0 && row->kind == HF_EV_CHECKPOINT)
            rows[count++] = row;
        else if (strcmp(row->job, job) == 0)
            /* A job graph: a JobManager runs the job, or the next one will. */
            s->state = HF_GC_RUNNING;
    }
    for (size_t i = 0; i < e->count_leader; i++) {
        if (e->rows_leader[i].acquired_ms > s->restarted_ms)
            s->restarted_ms = e->rows_leader[i].acquired_ms;
    }
    return take_pointers(cli, target, rows, count, err);
}

/* The same for an unmodified Flink. Its HA metadata has to be understood
 * completely; an object that was skipped might name a checkpoint. */
static enum hf_status ask_sources(struct hf_cli *cli, struct hf_gc_target *target,
                                  const char *cluster, const char *job, struct hf_error *err)
{
    struct hf_ha_sources *sources = NULL;
    const struct hf_evidence *e = NULL;

    enum hf_status status = hf_ha_sources_observe(cli, cluster, &sources, &e, err);
    if (status == HF_OK && (e->incomplete != HF_OK || !hf_evidence_knows(e, HF_EV_DOMAIN_OBJECTS) ||
                            !hf_evidence_knows(e, HF_EV_DOMAIN_ENTRIES)))
        status = hf_error_set(
            err, HF_UNAVAILABLE, "the HA metadata of %s was not understood whole%s%s", cluster,
            e->count_failure > 0 ? ": " : "", e->count_failure > 0 ? e->rows_failure[0].why : "");
    if (status == HF_OK)
        status = take_evidence(cli, target, e, job, err);
    hf_ha_sources_close(sources);
    target->managed = true;
    return status;
}

/* --job-folder and --also. These come before the daemon is asked: a folder
 * given here is used instead of the one that the cluster has told, which may be
 * mounted elsewhere. */
static enum hf_status take_options(struct hf_cli *cli, struct hf_gc_target *target,
                                   const char *job_folder, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    if (job_folder != NULL)
        status = hf_gc_add_root(cli, target, job_folder, err);
    for (size_t i = 0; status == HF_OK && i < cli->opt.also.count; i++)
        status = hf_gc_target_also(target, cli->opt.also.at[i], err);
    return status;
}

uint64_t hf_gc_min_age(const struct hf_cli *cli, uint64_t fallback_ms)
{
    const struct hf_cli_options *opt = &cli->opt;

    if (!opt->min_age.given && !opt->older_than.given)
        return fallback_ms;
    return opt->min_age.value > opt->older_than.value ? opt->min_age.value : opt->older_than.value;
}

/* How old a file must be: hf_gc_min_age, else an hour, or a day for a job of which
 * nothing is known. Files of TaskManagers need seven times that, as a
 * checkpoint may name them hours after they were written. */
static enum hf_status take_times(struct hf_cli *cli, struct hf_gc_target *target,
                                 struct hf_error *err)
{
    struct hf_gc_settings *s = &target->sweep.settings;

    /* The storage's clock decides about ages. It may differ from this one by as
     * much as min_age allows for. */
    s->now_ms = hf_clock_wall_ms();
    if (cli->opt.ended) {
        if (s->state == HF_GC_RUNNING)
            return hf_error_set(err, HF_CONFLICT, "--ended: the job is still running");
        s->state = HF_GC_ENDED;
    }
    s->min_age_ms = hf_gc_min_age(cli, s->state == HF_GC_UNKNOWN ? 24 * HOUR : HOUR);
    s->task_owned_age_ms = 7 * s->min_age_ms;
    return HF_OK;
}

/* For take_unlisted, while it lists the folder. */
struct unlisted {
    struct hf_gc_target *target;
    struct hf_error *err;
};

/* Marks chk-N as discarded when it is complete, older than the newest listed
 * checkpoint, not known to the daemon, and old enough. */
static enum hf_status on_unlisted(void *arg, const struct hf_gc_entry *entry)
{
    struct unlisted *unlisted = arg;
    struct hf_gc_target *t = unlisted->target;
    const struct hf_gc_settings *s = &t->sweep.settings;
    char path[HF_GC_FILES_PATH_MAX + 64];
    struct hf_gc_entry metadata;
    uint64_t id;

    if (entry->kind != HF_GC_DIRECTORY || !hf_gc_chk_parse(HF_BYTES_OF_STRING(entry->path), &id) ||
        id >= t->newest_listed || hf_gc_target_lists(t, id) || hf_gc_target_discards(t, id))
        return HF_OK;
    snprintf(path, sizeof path, "%s/%s/_metadata", t->roots[0], entry->path);
    enum hf_status status =
        t->sweep.files->ops->stat(t->sweep.files, path, &metadata, unlisted->err);
    if (status != HF_OK || metadata.modified_ms + s->min_age_ms > s->begun_ms)
        return status == HF_NOT_FOUND ? HF_OK : status;
    return hf_gc_target_discard(t, id, unlisted->err);
}

/* --unlisted: complete checkpoints that the daemon does not list. Their
 * JobManager was killed between writing _metadata and the acknowledgement; or a
 * person kept them of an earlier life of the job. Both look the same, so only a
 * person can order it. */
static enum hf_status take_unlisted(struct hf_gc_target *target, struct hf_error *err)
{
    struct unlisted unlisted = {target, err};

    if (target->sweep.settings.state != HF_GC_RUNNING || target->newest_listed == 0)
        return hf_error_set(err, HF_INVALID,
                            "--unlisted is for running jobs whose checkpoints the daemon lists");
    return target->sweep.files->ops->list(target->sweep.files, target->roots[0], false, on_unlisted,
                                          &unlisted, err);
}

/* The steps in the order that maintenance/sweep/target.h asks for. */
struct hf_gc_target *hf_gc_find(struct hf_cli *cli, const struct hf_gc_scope *scope,
                                struct hf_error *err)
{
    struct hf_gc_target *target = hf_gc_target_new();
    struct hf_gc_entry entry;
    enum hf_status status;

    if (target == NULL) {
        hf_error_set(err, HF_NO_MEMORY, "no memory");
        return NULL;
    }
    status = take_options(cli, target, scope->job_folder, err);
    if (status == HF_OK && hf_ha_sources_given(cli) && scope->job != NULL)
        status = ask_sources(cli, target, scope->cluster, scope->job, err);
    else if (status == HF_OK && scope->job != NULL)
        status = ask_daemon(cli, target, scope->cluster, scope->job, err);
    else if (status == HF_OK && (scope->cluster != NULL || target->sweep.root_count == 0))
        status = hf_error_set(err, HF_INVALID,
                              "specify one job: CLUSTER JOB, or the job's checkpoint directory");
    if (status == HF_OK)
        status = target->sweep.files->ops->stat(target->sweep.files, target->roots[0], &entry, err);
    for (size_t i = 0; status == HF_OK && i < cli->opt.changelog_folder.count; i++)
        status = hf_gc_add_root(cli, target, cli->opt.changelog_folder.at[i], err);
    if (status == HF_OK)
        status = take_times(cli, target, err);
    if (status == HF_OK && cli->opt.unlisted)
        status = take_unlisted(target, err);
    if (status == HF_OK)
        status = hf_gc_target_ready(target, err);
    if (status == HF_OK)
        return target;
    hf_gc_target_free(target);
    err->status = status;
    return NULL;
}
