#include "daemon/usage/surveyor_parts.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "daemon/common/state_dir.h"
#include "daemon/gc/root_loader.h"
#include "daemon/usage/known_jobs.h"
#include "daemon/usage/store_progress.h"

#include <inttypes.h>
#include <string.h>

/* A daemon that keeps restarting does not list the storage. */
enum { FIRST_MS = 60 * 1000 };

static uint64_t due_after(const struct hf_surveyor *s, uint64_t ms)
{
    const uint64_t interval = s->service->config->usage_interval;

    return hf_clock_now_ms() + (ms < interval ? ms : interval);
}

static struct hf_measured *measured_of(const struct hf_run *run)
{
    return HF_CONTAINER_OF(run->task, struct hf_measured, task);
}

static void survey_start(struct hf_run *run)
{
    struct hf_surveyor *s = run->owner;
    struct hf_wire request = hf_wire_writer();
    struct hf_survey_order order = {.directory = s->directories.at[measured_of(run) - s->measured],
                                    .store_id = *s->store_id,
                                    .store_made_ms = *s->store_made_ms};

    if (order.directory.has_retention || HF_MUTANT(retention_covers_measured_directories))
        snprintf(order.state_dir, sizeof order.state_dir, "%s",
                 hf_state_dir(s->service->config->gc_state_dir));
    HF_WIRE(&request, order);
    hf_run_send(run, &request, 0);
}

static void pause_reply(void *arg)
{
    struct hf_question *question = arg;

    HF_WIRE(&question->reply, (bool){true});
    hf_question_reply(question);
}

static bool survey_answer(void *owner, struct hf_question *question)
{
    struct hf_surveyor *s = owner;
    struct hf_wire asked = hf_wire_over(hf_buf_bytes(&question->asked.message));
    uint8_t kind;
    bool pauses;

    HF_WIRE(&asked, kind);
    if (kind == HF_ASK_KNOWN_JOBS)
        hf_known_jobs_answer(s->loop, s->service, question);
    if (kind == HF_ASK_PROGRESS)
        hf_store_progress_answer(s->service, s->takeover, question);
    if (kind != HF_ASK_PAUSE)
        return kind == HF_ASK_KNOWN_JOBS || kind == HF_ASK_PROGRESS;
    HF_WIRE(&asked, pauses);
    if (pauses) {
        hf_queue_pause(hf_collector_queue(s->collector), pause_reply, question);
    } else {
        hf_queue_resume(hf_collector_queue(s->collector));
        pause_reply(question);
    }
    return true;
}

/* Takes over `entries` if the result has a measurement. */
static void publish(struct hf_surveyor *s, struct hf_measured *m,
                    const struct hf_survey_result *result, struct hf_wire *entries)
{
    const struct hf_log_text uri = hf_log_quote(s->directories.at[m - s->measured].uri);
    const struct hf_error *refusal = &result->retention.error;

    m->error = result->error;
    m->retention = result->retention;
    if (result->retention.files > 0)
        m->last_run = result->retention;
    if (result->measurement.at_ms != 0) {
        m->last = result->measurement;
        hf_wire_release(&m->entries);
        m->entries = hf_wire_take(entries);
        hf_log_info("usage.measured",
                    "directory=%s files=%" PRIu64 " bytes=%" PRIu64 " skipped=%zu", uri.text,
                    m->last.total.files, m->last.total.bytes, m->last.skipped);
    } else {
        hf_log_warn("usage.failed", "directory=%s error=%s", uri.text,
                    hf_log_quote(m->error.text).text);
    }
    if (refusal->status != HF_OK)
        hf_log_warn("retention.failed", "directory=%s error=%s", uri.text,
                    hf_log_quote(refusal->text).text);
    const bool has_failed = m->error.status != HF_OK || refusal->status != HF_OK;
    if (!has_failed)
        m->task.failures = 0;
    m->task.due_at = due_after(s, has_failed ? hf_task_fail(&m->task) : HF_NEVER);
}

static void survey_done(struct hf_run *run, struct hf_wire *reply, const struct hf_error *failure)
{
    struct hf_surveyor *s = run->owner;
    struct hf_survey_result result = {0};

    if (reply != NULL)
        HF_WIRE(reply, result);
    else
        result.error = *failure;
    s->files += result.retention.files;
    s->bytes += result.retention.bytes;
    hf_queue_resume(hf_collector_queue(s->collector));
    if (hf_run_is_current(run))
        publish(s, measured_of(run), &result, reply);
    /* The usual pause spares a failing storage. The first loss of the process is not its fault. */
    if (hf_run_is_current(run) && reply == NULL && !run->is_culprit && run->task->failures == 1)
        run->task->due_at = 0;
    hf_run_end(run);
}

static void surveyor_tick(void *owner)
{
    struct hf_surveyor *s = owner;

    hf_store_progress_tick(s->service, s->takeover);
}

static void surveyor_lead(void *owner)
{
    struct hf_surveyor *s = owner;

    s->leads = true;
    s->takeover = (struct hf_takeover){s->service->ops->wall_ms(s->service), *s->store_made_ms};
    surveyor_tick(s);
    for (size_t i = 0; i < s->directories.count; i++)
        s->measured[i].task.due_at = due_after(s, FIRST_MS);
}

static void surveyor_lost_lead(void *owner)
{
    struct hf_surveyor *s = owner;

    s->leads = false;
    for (struct hf_measured *m = s->measured; m < s->measured + s->directories.count; m++) {
        hf_wire_release(&m->entries);
        m->last.at_ms = m->task.failures = 0;
        m->error = (struct hf_error){0};
        m->retention = m->last_run = (struct hf_retention_outcome){0};
    }
}

static void surveyor_free(void *owner)
{
    hf_free(owner);
}

struct hf_surveyor *hf_surveyor_new(uv_loop_t *loop, struct hf_runner *runner,
                                    struct hf_service *service, struct hf_collector *collector,
                                    const struct hf_id *store_id, const uint64_t *store_made_ms)
{
    static const struct hf_queue_ops ops = {.start = survey_start,
                                            .done = survey_done,
                                            .answer = survey_answer,
                                            .tick = surveyor_tick,
                                            .tick_ms = HF_STORE_PROGRESS_TICK_MS,
                                            .lead = surveyor_lead,
                                            .lost_lead = surveyor_lost_lead,
                                            .free = surveyor_free};
    struct hf_surveyor *s = hf_calloc(1, sizeof *s);
    struct hf_error ignored;

    if (s == NULL)
        return NULL;
    s->loop = loop;
    s->service = service;
    s->collector = collector;
    s->store_id = store_id;
    s->store_made_ms = store_made_ms;
    if (hf_config_usage_directories(service->config, &s->directories, &ignored) != HF_OK)
        s->directories.count = 0;
    struct hf_queue *queue = hf_queue_new(runner, &hf_survey_kind, &ops, s);
    for (size_t i = 0; i < s->directories.count; i++) {
        s->measured[i].task.storage = hf_task_storage(s->directories.at[i].uri);
        hf_task_add(queue, &s->measured[i].task);
    }
    return s;
}
