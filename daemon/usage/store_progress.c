#include "daemon/usage/store_progress.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "daemon/common/internal_txn.h"
#include "daemon/gc/root_loader.h"
#include "daemon/gc/stored_gaps.h"

/* The time of use is written this often in a retention period, and at least once an hour. A takeover
 * therefore follows a gap only if that time is clearly older, or if the store was restored since. */
enum {
    WRITES_PER_PERIOD = 20,
    WRITE_INTERVAL_MAX_MS = 3600 * 1000,
    GAP_MIN_MS = 2 * WRITE_INTERVAL_MAX_MS
};

/* The stored record, and the signs that it does not have yet. */
struct finding {
    struct hf_store_progress progress;
    const char *cause;       /* why the store may be outdated; NULL: no new sign */
    struct hf_store_gap gap; /* zeroed: none */
    bool is_restored;
};

struct update {
    struct hf_internal_txn write;
    struct finding finding;
    struct hf_question *question; /* may be NULL */
};

/* 0: the daemon has no retention. */
static uint64_t shortest_period_ms(const struct hf_config *config)
{
    const uint64_t jobs = config->retention_jobs;
    const uint64_t savepoints = config->retention_savepoints;

    return jobs == 0 || (savepoints != 0 && savepoints < jobs) ? savepoints : jobs;
}

/* A store without the key is new, or was used only by an older version, so its age is no sign. */
static struct finding progress_read(struct hf_service *service, struct hf_takeover takeover)
{
    const uint64_t period_ms = shortest_period_ms(service->config);
    struct finding found = {.cause = NULL};
    struct hf_store_gaps gaps = {.count = 0};
    struct hf_entry entry;

    if (!hf_key_get(service->ops->pending(service), HF_PROGRESS_KEY, &entry))
        return found;
    if (!hf_value_read(entry.value, hf_progress_fields, &found.progress) ||
        !hf_stored_gaps_read(service->ops->pending(service), &gaps))
        return (struct finding){
            .cause = "the metadata store's record of the retention has an unknown format",
            .gap.until_ms = takeover.at_ms};
    const uint64_t used_ms = found.progress.used_ms;
    if (service->ops->wall_ms(service) < takeover.at_ms) /* the clock was set back since */
        return found;
    found.is_restored = used_ms < takeover.store_made_ms && used_ms < takeover.at_ms;
    /* The backup may be that of a recent volume copy, whose leader has renewed the time of use. */
    if (found.is_restored)
        found.gap =
            (struct hf_store_gap){used_ms > GAP_MIN_MS ? used_ms - GAP_MIN_MS : 0, takeover.at_ms};
    else if (takeover.at_ms > used_ms + GAP_MIN_MS)
        found.gap = (struct hf_store_gap){used_ms, takeover.at_ms};
    if (period_ms != 0 && takeover.at_ms > used_ms + period_ms / 2 &&
        !HF_MUTANT(retention_trusts_an_unused_store))
        found.cause = "the metadata store was unused for half a retention period";
    return found;
}

static void update_done(struct hf_internal_txn *write, enum hf_status status)
{
    struct update *update = HF_CONTAINER_OF(write, struct update, write);

    if (status == HF_OK && update->finding.cause != NULL)
        hf_log_warn("retention.postponed", "cause=%s", hf_log_quote(update->finding.cause).text);
    if (update->question != NULL) {
        HF_WIRE(&update->question->reply, status);
        HF_WIRE(&update->question->reply, update->finding.progress);
        hf_question_reply(update->question);
    }
    hf_free(update);
}

/* One transaction removes a sign and records it, so a crash cannot lose it. */
static void update_submit(struct hf_service *service, struct finding found,
                          struct hf_question *question)
{
    struct update *update = hf_calloc(1, sizeof *update);
    struct hf_store_progress *progress = &found.progress;

    if (update == NULL) {
        if (question != NULL)
            hf_question_reply(question);
        return;
    }
    progress->used_ms = service->ops->wall_ms(service);
    if (found.cause != NULL && progress->outdated_ms < progress->used_ms)
        progress->outdated_ms = progress->used_ms;
    *update = (struct update){.finding = found, .question = question};
    hf_internal_txn_init(&update->write);
    hf_value_put(&update->write.txn, HF_PROGRESS_KEY, hf_progress_fields, progress,
                 (struct hf_session_id){0});
    if (found.gap.until_ms != 0)
        hf_stored_gaps_put(service->ops->pending(service), found.gap, found.is_restored,
                           &update->write.txn);
    hf_internal_txn_submit(&update->write, service, update_done);
}

void hf_store_progress_tick(struct hf_service *service, struct hf_takeover takeover)
{
    const uint64_t share_ms = shortest_period_ms(service->config) / WRITES_PER_PERIOD;
    const uint64_t interval_ms =
        share_ms != 0 && share_ms < WRITE_INTERVAL_MAX_MS ? share_ms : WRITE_INTERVAL_MAX_MS;
    const uint64_t now_ms = service->ops->wall_ms(service);

    if (!service->ops->leads(service))
        return;
    const struct finding found = progress_read(service, takeover);
    const uint64_t used_ms = found.progress.used_ms;
    if (found.cause != NULL || found.gap.until_ms != 0 || now_ms < used_ms ||
        now_ms - used_ms >= interval_ms)
        update_submit(service, found, NULL);
}

/* The number grows only past a mark that was seen. If it grew with each run, an old copy could overtake
 * the marks of a storage that is not mounted yet. */
void hf_store_progress_answer(struct hf_service *service, struct hf_takeover takeover,
                              struct hf_question *question)
{
    uint64_t marked_run = 0;
    uint8_t kind;

    HF_WIRE(&question->asked, kind);
    HF_WIRE(&question->asked, marked_run);
    if (!service->ops->leads(service)) {
        HF_WIRE(&question->reply, (enum hf_status){HF_NOT_LEADER});
        hf_question_reply(question);
        return;
    }
    struct finding found = progress_read(service, takeover);
    if (marked_run > found.progress.run && !HF_MUTANT(retention_ignores_later_runs)) {
        found.cause = "the checkpoint storage shows a later retention run than the metadata store";
        found.gap = (struct hf_store_gap){0, service->ops->wall_ms(service)};
    }
    if (marked_run >= found.progress.run)
        found.progress.run = marked_run + 1;
    update_submit(service, found, question);
}

enum hf_status hf_store_progress_advance(struct hf_slot *slot, uint64_t marked_run,
                                         struct hf_store_progress *out, struct hf_error *err)
{
    hf_auto_wire struct hf_wire w = hf_question_of(HF_ASK_PROGRESS);

    HF_WIRE(&w, marked_run);
    enum hf_status status = hf_slot_ask(slot, &w, NULL);
    if (status == HF_OK)
        HF_WIRE(&w, status);
    if (status == HF_OK)
        HF_WIRE(&w, *out);
    if (status == HF_OK && !hf_wire_is_good(&w))
        status = HF_NO_MEMORY;
    return status == HF_OK
               ? HF_OK
               : hf_error_set(err, status, "cannot record the run in the metadata store: %s",
                              hf_status_text(status));
}
