/* A job is due:
 *
 *   shortly after it appears
 *   once in each period, at an offset that depends on its name, which spreads the load
 *   shortly after a change that can alter its verdict (is_news) */
#include "daemon/verify/checker_parts.h"

#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"

#include <string.h>

enum {
    FIRST_MS = 30 * 1000, /* before a job's first check, so that a takeover finishes first */
    FIRST_SPACING_MS = 50,
    NEWS_MS = 5 * 1000, /* between a check and the next one that a change causes */
    PAUSE_MIN_MS = 50,
    PAUSE_MAX_MS = 1000,
    PERIOD_MIN_MS = 100,
    /* These limit the storage requests if verify.interval is not set. */
    INTERVAL_PER_JOB_MS = 3000,
    INTERVAL_MAX_MS = 3600 * 1000,
    /* A new leader's observer needs time to find its clusters. */
    DISCOVERY_MS = 120 * 1000,
};

static uint64_t min_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---------------------------------------------------------------------------- the schedule */

uint64_t hf_checker_interval_ms(const struct hf_checker *c)
{
    uint64_t grown = c->has_interval ? 0 : min_of(c->count * INTERVAL_PER_JOB_MS, INTERVAL_MAX_MS);

    return c->config->verify_interval != 0 && grown > c->config->verify_interval
               ? grown
               : c->config->verify_interval;
}

uint64_t hf_checker_pause_ms(const struct hf_checker *c)
{
    uint64_t tenth = c->config->verify_interval / 10;

    if (c->config->verify_interval == 0)
        return PAUSE_MAX_MS;
    return tenth < PAUSE_MIN_MS ? PAUSE_MIN_MS : min_of(tenth, PAUSE_MAX_MS);
}

/* Shorter than the interval, which also has to cover the check and its confirmation. */
static uint64_t period_of(const struct hf_checker *c)
{
    uint64_t interval = hf_checker_interval_ms(c);
    uint64_t reserve = interval / 10 + hf_checker_pause_ms(c);

    return interval > reserve + PERIOD_MIN_MS ? interval - reserve : PERIOD_MIN_MS;
}

uint64_t hf_checker_next_due(const struct hf_checker *c, const struct hf_checked_job *job)
{
    const struct hf_listed_job *l = &job->listed;
    uint64_t period = period_of(c);
    uint64_t hash = hf_text_hash(HF_TEXT_HASH, l->cluster, strlen(l->cluster));
    uint64_t offset = hf_text_hash(hash, l->id, strlen(l->id)) % period;

    if (c->config->verify_interval == 0)
        return HF_NEVER;
    return job->checked_at + period - (job->checked_at + offset) % period;
}

/* Whether the job should be checked before its regular time. A new checkpoint of a restorable job
 * is no reason, or the cost would grow with the checkpoint rate. */
static bool is_news(const struct hf_checked_job *job, const struct hf_listed_job *now)
{
    const struct hf_listed_job *before = &job->listed;

    return before->kind != now->kind || before->graph_revision != now->graph_revision ||
           (before->after_newest != now->after_newest &&
            (job->is_alerting || before->after_newest == 0));
}

/* ---------------------------------------------------------------------------- the table */

static int by_names(const void *names, const void *job)
{
    const char *const *key = names;

    return -hf_listed_job_order(&((const struct hf_checked_job *)job)->listed, key[0], key[1]);
}

size_t hf_checker_place(const struct hf_checker *c, const char *cluster, const char *id)
{
    const char *const names[] = {cluster, id};

    return hf_search(names, c->jobs, c->count, sizeof *c->jobs, by_names);
}

struct hf_checked_job *hf_checker_find(const struct hf_checker *c, const char *cluster,
                                       const char *id)
{
    size_t at = hf_checker_place(c, cluster, id);

    return at < c->count && hf_listed_job_order(&c->jobs[at].listed, cluster, id) == 0
               ? &c->jobs[at]
               : NULL;
}

static void job_release(struct hf_checked_job *job)
{
    hf_job_history_release(&job->history);
    hf_job_verdict_release(&job->result);
    hf_free(job->failure);
    hf_free(job->listed.cluster);
}

void hf_checker_forget_all(struct hf_checker *c)
{
    for (size_t i = 0; i < c->count; i++)
        job_release(&c->jobs[i]);
    hf_free(c->jobs);
    c->jobs = NULL;
    c->count = c->alerting = 0;
    c->listed_ms = 0;
    c->is_dirty = false;
}

/* `added` is the number of new jobs before this one. */
static struct hf_checked_job job_new(const struct hf_checker *c, uint64_t now, size_t added)
{
    uint64_t period = period_of(c);
    uint64_t delay = (min_of(FIRST_MS, period / 2) + added * FIRST_SPACING_MS) % period;

    return (struct hf_checked_job){
        .checked_at = now, .due_at = c->config->verify_interval != 0 ? now + delay : HF_NEVER};
}

/* Takes over listed->cluster. */
static void job_update(const struct hf_checker *c, struct hf_checked_job *job,
                       struct hf_listed_job *listed)
{
    if (job->is_listed && job->attempts == 0 && c->config->verify_interval != 0 &&
        job->checked_ms != 0 && is_news(job, listed))
        job->due_at = min_of(job->due_at, job->checked_at + NEWS_MS);
    if (job->listed.graph_revision != listed->graph_revision)
        job->had_checkpoints = false;
    job->had_checkpoints = job->had_checkpoints || listed->after_newest != 0;
    hf_free(job->listed.cluster);
    job->listed = *listed;
    job->is_listed = true;
    listed->cluster = NULL;
}

/* The records of a cluster remain after it is no longer observed. */
static bool is_wanted(const struct hf_checker *c, const struct hf_listed_job *listed,
                      const struct hf_checked_job *known, uint64_t now)
{
    return listed->kind != HF_SOURCE_OBSERVED ||
           hf_observer_watches(c->observer, listed->cluster) ||
           (known != NULL && known->is_alerting && now < c->leads_at + DISCOVERY_MS);
}

static void job_drop(struct hf_checker *c, struct hf_checked_job *job)
{
    hf_checker_resolve(c, job, "the job has ended or is no longer known");
    job_release(job);
}

bool hf_checker_merge(struct hf_checker *c)
{
    struct hf_job_listing *listing = &c->listing.jobs;
    struct hf_checked_job *jobs = hf_calloc(listing->count, sizeof *jobs);
    uint64_t now = hf_clock_now_ms();
    size_t count = 0;
    size_t added = 0;
    size_t old = 0;

    if (jobs == NULL)
        return false;
    for (size_t i = 0; i < listing->count; i++) {
        struct hf_listed_job *listed = &listing->at[i];
        int order = 1;
        while (old < c->count &&
               (order = hf_listed_job_order(&c->jobs[old].listed, listed->cluster, listed->id)) < 0)
            job_drop(c, &c->jobs[old++]);
        const struct hf_checked_job *known = order == 0 ? &c->jobs[old] : NULL;
        if (!is_wanted(c, listed, known, now))
            continue;
        jobs[count] = known != NULL ? c->jobs[old++] : job_new(c, now, added++);
        job_update(c, &jobs[count++], listed);
    }
    while (old < c->count)
        job_drop(c, &c->jobs[old++]);
    hf_free(c->jobs);
    c->jobs = jobs;
    c->count = count;
    return true;
}
