/* A job is due:
 *
 *   shortly after it appears
 *   once in each period, at an offset that depends on its name, which spreads the load
 *   shortly after a change that can alter its verdict (is_news) */
#include "daemon/verify/checker_parts.h"

#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"
#include "store/yarn_records.h"

#include <string.h>

enum {
    FIRST_MS = 30 * 1000, /* before a job's first check, so that a takeover finishes first */
    FIRST_SPACING_MS = 50,
    NEWS_MS = 5 * 1000, /* between a check and the next one that a change causes */
    /* The pause after a listing is this many times its duration. */
    LISTING_PAUSE_FACTOR = 50,
    LISTING_PAUSE_MAX_MS = 30 * 1000,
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
    uint64_t grown =
        c->has_interval ? 0 : min_of(c->table.count * INTERVAL_PER_JOB_MS, INTERVAL_MAX_MS);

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
    const struct hf_listed_job *l = &job->entry.listed;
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
    const struct hf_listed_job *before = &job->entry.listed;

    return job->has_new_stores || before->kind != now->kind ||
           before->graph_revision != now->graph_revision ||
           (before->absence != now->absence &&
            (now->absence != HF_ABSENCE_NONE || job->end != HF_RUN_OPEN)) ||
           (before->after_newest != now->after_newest &&
            (job->is_alerting || before->after_newest == 0 || job->end != HF_RUN_OPEN));
}

/* ---------------------------------------------------------------------------- the table */

static struct hf_checker *checker_of(struct hf_job_table *table)
{
    return HF_CONTAINER_OF(table, struct hf_checker, table);
}

/* The records of a cluster remain after it is no longer observed. The checkpoint of an ended YARN
 * application disappears when the next submission claims it. */
static bool job_is_wanted(struct hf_job_table *table, const struct hf_listed_job *listed,
                          const struct hf_tabled_job *known)
{
    const struct hf_checker *c = checker_of(table);
    struct hf_yarn_record yarn;

    if (hf_yarn_record_of_cluster(c->service->ops->confirmed(c->service, NULL), listed->cluster,
                                  &yarn) &&
        hf_yarn_has_ended(yarn.application.state))
        return false;
    return listed->kind != HF_SOURCE_OBSERVED ||
           hf_observer_watches(c->observer, listed->cluster) ||
           (known != NULL && ((const struct hf_checked_job *)known)->is_alerting &&
            hf_clock_now_ms() < c->leads_at + DISCOVERY_MS);
}

/* The scanner forgets a cluster whose jobs have ended, so the job keeps its stores until it runs again. */
static void result_stores_update(const struct hf_checker *c, struct hf_checked_job *job,
                                 const struct hf_listed_job *listed)
{
    const bool runs = listed->absence == HF_ABSENCE_NONE;
    json_t *stores = runs ? NULL : hf_scanner_result_stores(c->scanner, listed->cluster);

    if (!runs && (stores == NULL || json_equal(stores, job->result_stores)))
        return;
    job->has_new_stores =
        !runs && json_object_size(stores) + json_object_size(job->result_stores) > 0;
    json_decref(job->result_stores);
    job->result_stores = json_incref(stores);
}

static void job_update(struct hf_job_table *table, struct hf_tabled_job *entry,
                       const struct hf_listed_job *listed)
{
    const struct hf_checker *c = checker_of(table);
    struct hf_checked_job *job = (struct hf_checked_job *)entry;
    const bool is_periodic = c->config->verify_interval != 0;

    result_stores_update(c, job, listed);
    if (entry->listed.cluster == NULL) {
        const uint64_t period = period_of(c);
        const uint64_t delay = min_of(FIRST_MS, period / 2) + table->added * FIRST_SPACING_MS;
        job->checked_at = hf_clock_now_ms();
        entry->task.due_at = is_periodic ? job->checked_at + delay % period : HF_NEVER;
    } else if (!entry->is_listed) {
        entry->task.due_at = 0; /* it has an inherited alert, or a refused commit */
    } else if (job->attempts == 0 && is_periodic && job->checked_ms != 0 && is_news(job, listed)) {
        entry->task.due_at = min_of(entry->task.due_at, job->checked_at + NEWS_MS);
    }
    if (is_news(job, listed))
        job->end = HF_RUN_OPEN;
    if (entry->listed.graph_revision != listed->graph_revision)
        job->had_checkpoints = false;
    job->had_checkpoints = job->had_checkpoints || listed->after_newest != 0;
}

static bool job_outlives(struct hf_job_table *table, struct hf_tabled_job *entry)
{
    hf_checker_resolve(checker_of(table), (struct hf_checked_job *)entry,
                       "the job has ended or is no longer known");
    return false;
}

static void job_release(struct hf_tabled_job *entry)
{
    struct hf_checked_job *job = (struct hf_checked_job *)entry;

    hf_job_history_release(&job->history);
    hf_job_verdict_release(&job->result);
    json_decref(job->result_stores);
    hf_free(job->failure);
    hf_free(job->refused);
}

static void table_listed(struct hf_job_table *table, bool is_merged)
{
    struct hf_checker *c = checker_of(table);
    const uint64_t now = hf_clock_now_ms();
    uint64_t most = c->config->verify_interval / 4;

    if (most == 0 || most > LISTING_PAUSE_MAX_MS)
        most = LISTING_PAUSE_MAX_MS;
    c->lists_at = now + min_of((now - table->started_at) * LISTING_PAUSE_FACTOR, most);
    if (is_merged)
        c->listed_ms = table->started_ms;
}

const struct hf_job_table_ops hf_checker_table_ops = {.job_size = sizeof(struct hf_checked_job),
                                                      .wants = job_is_wanted,
                                                      .update = job_update,
                                                      .outlives = job_outlives,
                                                      .release = job_release,
                                                      .listed = table_listed};
