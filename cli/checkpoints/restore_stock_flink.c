/* What to restore the jobs of a cluster from that has Flink's own high availability: for each job
 * the newest checkpoint that its ConfigMaps or znodes name. Needs no daemon, and with -f no access
 * to Kubernetes either. */
#include "cli/common/ha_sources.h"
#include "cli/checkpoints/restore.h"

#include <inttypes.h>
#include <string.h>

/* Whether Flink could be given this checkpoint: it has a folder, and nothing that was looked for in
 * it is missing. */
static bool is_usable(const struct hf_ev_pointer *p)
{
    return !p->marked && p->external[0] != '\0' && p->metadata != HF_EV_MISSING &&
           p->metadata != HF_EV_SHORT;
}

/* The newest checkpoint of a job that can be used. *out_why: why it is that one, or why there is
 * none. */
static const struct hf_ev_pointer *newest_usable(const struct hf_evidence *e, const char *job,
                                                 const char **out_why)
{
    const struct hf_ev_pointer *found = NULL;
    uint64_t last = 0;
    bool any = false;
    bool unread = false;
    bool gone = false;

    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *p = &e->rows_pointer[i];
        if (p->kind != HF_EV_CHECKPOINT || strcmp(p->job, job) != 0)
            continue;
        any = true;
        unread = unread || (p->external[0] == '\0' && p->file == HF_EV_NOT_LOOKED);
        gone = gone || p->file == HF_EV_MISSING || p->metadata == HF_EV_MISSING;
        last = p->checkpoint > last ? p->checkpoint : last;
        if (is_usable(p) && (found == NULL || p->checkpoint > found->checkpoint))
            found = p;
    }
    if (found != NULL)
        *out_why = found->checkpoint == last
                       ? "it is the newest checkpoint that the HA metadata references"
                       : "the files of newer checkpoints are missing or unreadable";
    else
        *out_why = !any     ? "the HA metadata references no checkpoint of the job"
                   : unread ? "the HA metadata references files that cannot be read here; use "
                              "--config FILE with the settings of their storage"
                   : gone   ? "the files of its checkpoints are missing"
                            : "none of its checkpoints has a path to restore from";
    return found;
}

/* Whether a JobManager led when this was seen. A killed one leaves its lease behind, which then
 * runs out. */
static bool is_led(const struct hf_evidence *e)
{
    for (size_t i = 0; i < e->count_leader; i++) {
        const struct hf_ev_leader *leader = &e->rows_leader[i];
        if (leader->ephemeral || (leader->holder[0] != '\0' &&
                                  leader->renewed_ms + leader->lease_ms > e->cluster.observed_ms))
            return true;
    }
    return false;
}

/* The first failure in this domain, optionally of one object or file. NULL: none. */
static const struct hf_ev_failure *failure_of(const struct hf_evidence *e, enum hf_ev_domain domain,
                                              const char *what)
{
    for (size_t i = 0; i < e->count_failure; i++) {
        const struct hf_ev_failure *failure = &e->rows_failure[i];
        if (failure->domain == domain && (what == NULL || strcmp(failure->what, what) == 0))
            return failure;
    }
    return NULL;
}

/* Why a checkpoint newer than `found` may be restorable although it was not chosen. NULL: none is.
 * With `is_one_of_many`, only the file of the job's newest checkpoint was read. */
static json_t *unchecked_newer(const struct hf_evidence *e, const char *job,
                               const struct hf_ev_pointer *found, bool is_one_of_many)
{
    uint64_t last = 0;
    uint64_t unread = UINT64_MAX;

    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *p = &e->rows_pointer[i];
        if (p->kind != HF_EV_CHECKPOINT || p->marked || strcmp(p->job, job) != 0 ||
            (found != NULL && p->checkpoint <= found->checkpoint))
            continue;
        const struct hf_ev_failure *failure = failure_of(e, HF_EV_DOMAIN_FILES, p->path);
        if (p->file == HF_EV_NOT_LOOKED && (failure != NULL || found != NULL))
            return json_sprintf(
                "checkpoint %" PRIu64 " was not checked: %s: %s", p->checkpoint, p->path,
                failure != NULL ? failure->why : "its storage cannot be read here; use --config");
        last = p->checkpoint > last ? p->checkpoint : last;
        if (p->file == HF_EV_THERE && p->external[0] == '\0' && p->checkpoint < unread)
            unread = p->checkpoint;
    }
    return is_one_of_many && unread < last
               ? json_string(
                     "the newest checkpoint cannot be restored, and older checkpoints were "
                     "not checked; specify the cluster to check them")
               : NULL;
}

/* Why the evidence may lack pointers. NULL: it has all of them. */
static json_t *unchecked_entries(const struct hf_evidence *e)
{
    const struct hf_ev_failure *failure = failure_of(e, HF_EV_DOMAIN_OBJECTS, NULL);

    if (e->incomplete != HF_OK)
        return json_string(
            "a newer checkpoint may exist, because part of the HA metadata was not checked (limits "
            "HF_EVIDENCE_ROWS_MAX and HF_EVIDENCE_BYTES_MAX)");
    if (failure == NULL)
        failure = failure_of(e, HF_EV_DOMAIN_ENTRIES, NULL);
    return failure != NULL
               ? json_sprintf("a newer checkpoint may exist, because %s was not checked: %s",
                              failure->what, failure->why)
               : NULL;
}

static json_t *job_advice(const struct hf_evidence *e, const struct hf_ev_pointer *of, bool led,
                          bool is_one_of_many)
{
    const char *why;
    const struct hf_ev_pointer *p = newest_usable(e, of->job, &why);
    json_auto_t *unchecked = unchecked_newer(e, of->job, p, is_one_of_many);

    if (unchecked != NULL)
        p = NULL;
    else
        unchecked = unchecked_entries(e);
    if (unchecked != NULL)
        why = json_string_value(unchecked);
    json_t *from = p == NULL ? json_null()
                             : json_pack("{s:s, s:I, s:I, s:b}", "path", p->external, "id",
                                         (json_int_t)p->checkpoint, "completed_ms",
                                         (json_int_t)p->completed_ms, "savepoint", p->savepoint);
    json_t *advice =
        json_pack("{s:s, s:s, s:{s:o, s:b, s:s}}", "id", of->job, "state",
                  led ? "running" : "no leader", "restore", "from", from, "runs", led, "why", why);

    if (unchecked != NULL)
        json_object_set_new(json_object_get(advice, "restore"), "not_checked", json_true());
    if (of->name[0] != '\0')
        json_object_set_new(advice, "name", json_string(of->name));
    return advice;
}

/* Whether an earlier row has the same job. Plans stand before checkpoints or behind them, and the
 * row of a plan has the job's name: it is the one that counts, if there is one. */
static bool is_first(const struct hf_evidence *e, size_t index)
{
    const struct hf_ev_pointer *p = &e->rows_pointer[index];

    if (p->kind == HF_EV_POINTER_APPLICATION || p->job[0] == '\0')
        return false;
    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *other = &e->rows_pointer[i];
        if (i == index || other->kind == HF_EV_POINTER_APPLICATION ||
            strcmp(other->job, p->job) != 0)
            continue;
        bool other_is_plan = other->kind != HF_EV_CHECKPOINT;
        bool is_plan = p->kind != HF_EV_CHECKPOINT;
        if (other_is_plan != is_plan ? other_is_plan : i < index)
            return false;
    }
    return true;
}

static void add_jobs(const struct hf_evidence *e, bool is_one_of_many, json_t *jobs)
{
    bool led = is_led(e);

    for (size_t i = 0; i < e->count_pointer; i++) {
        if (!is_first(e, i))
            continue;
        json_t *advice = job_advice(e, &e->rows_pointer[i], led, is_one_of_many);
        if (is_one_of_many)
            json_object_set_new(
                advice, "cluster",
                json_sprintf("%s%s%s", e->cluster.namespace_,
                             e->cluster.namespace_[0] != '\0' ? "/" : "", e->cluster.id));
        json_array_append_new(jobs, advice);
    }
}

enum hf_status hf_restore_unmodified(struct hf_cli *cli, const char *cluster, json_t **out_answer,
                                     struct hf_error *err)
{
    struct hf_ha_sources *sources = NULL;
    const struct hf_evidence *e = NULL;

    enum hf_status status = hf_ha_sources_observe(cli, cluster, &sources, &e, err);
    if (status == HF_OK) {
        const struct hf_observation *found = &sources->orphans.found;
        json_t *jobs = json_array();
        if (e != NULL)
            add_jobs(e, false, jobs);
        for (size_t i = 0; e == NULL && i < found->count; i++)
            add_jobs(found->clusters[i], true, jobs);
        *out_answer = json_pack("{s:s, s:o}", "flink_version", "", "jobs", jobs);
        hf_ha_files_tell(&sources->orphans);
    }
    hf_ha_sources_close(sources);
    return status;
}
