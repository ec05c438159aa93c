/* Gives the engine (alerts/engine.h) what it does not have: the time, the leader's record,
 * and a way out. timer_cb runs twice a second:
 *
 *   sources    the daemon looks for conditions: hf_alerts_set, hf_alerts_clear
 *   engine     decides which channel is to be told something
 *   send_due   hands the messages to daemon/monitor/alert_sender.h; message_sent tells the engine
 *   save       writes what was told to the store, for the next leader
 *
 * A leader that dies between sending and saving leaves a message that its successor sends
 * again: each alert is told at least once.
 */
#include "daemon/monitor/alerts.h"

#include "alerts/record.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"
#include "daemon/monitor/alert_sender.h"
#include "daemon/common/internal_txn.h"
#include "loop/clock.h"
#include "rpc/jobs/job_view.h"
#include "rpc/patterns.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define RECORD_KEY "/alerts/told"

enum {
    TICK_MS = 500,
    SAVE_PAUSE_MS = 2000, /* between two records: many messages may go out in a moment */
};

/* What became of a channel's messages, since the start of the process. */
struct told {
    uint64_t sent;
    uint64_t failed;
    uint64_t last_sent_ms; /* wall */
    char error[256];       /* of the last try; "": it was good */
};

struct hf_alerts {
    const struct hf_config *config;
    struct hf_service *service;
    struct hf_alert_engine *engine;
    struct hf_alert_sender *sender;
    unsigned channels; /* that are told alerts, a bit each; 0 with alerts.enabled: false */
    uv_timer_t timer;
    void (*check)(void *arg); /* see hf_alerts_start */
    void *check_arg;
    bool stopped;
    struct told told[HF_ALERT_CHANNELS];
    struct hf_alert_times leads; /* when replicas began to lead, for leader-changes */
    bool leading;
    bool dirty;  /* the record in the store is out of date */
    bool saving; /* its transaction is under way */
    uint64_t saved_at_ms;
    struct hf_internal_txn save;
    /* The test that is under way, the caller's; NULL: none. */
    struct hf_alert_test *test;
    uint64_t test_began_ms;
};

static struct hf_alert_time now_of(void)
{
    return (struct hf_alert_time){.ms = hf_clock_now_ms(), .wall_ms = hf_clock_wall_ms()};
}

/* ---------------------------------------------------------------------------- conditions */

/* Whether this replica answers for the rule: each for its own condition, the leader for all
 * others. */
static bool is_ours(const struct hf_alerts *alerts, enum hf_alert_rule rule)
{
    return !alerts->stopped &&
           (alerts->leading || hf_alert_rules[rule].scope == HF_ALERT_OF_REPLICA);
}

static struct hf_alert_id id_of(enum hf_alert_rule rule, const struct hf_alert_labels *labels)
{
    static const struct hf_alert_labels none;
    const struct hf_alert_labels *of = labels != NULL ? labels : &none;
    char ns[HF_NAME_MAX + 1];
    char cluster[HF_NAME_MAX + 1];
    struct hf_alert_id id;

    if (of->path != NULL && hf_cluster_ref_names(of->path, ns, cluster, sizeof ns))
        hf_alert_id_init(&id, rule, ns, cluster, of->job);
    else
        hf_alert_id_init(&id, rule, of->ns, of->cluster, of->job);
    return id;
}

static const char *job_name_of(const struct hf_alerts *alerts, const struct hf_alert_labels *labels,
                               char out[HF_JOB_NAME_SIZE])
{
    struct hf_service *service = alerts->service;

    if (labels == NULL)
        return NULL;
    if (labels->path == NULL || labels->job == NULL || !hf_job_id_is_valid(labels->job))
        return labels->job_name;
    hf_job_name_get(service, service->ops->confirmed(service, NULL), labels->path, labels->job,
                    out);
    return out;
}

void hf_alerts_set(struct hf_alerts *alerts, bool is, enum hf_alert_rule rule,
                   const struct hf_alert_labels *labels, enum hf_alert_severity severity,
                   const char *format, ...)
{
    struct hf_alert_id id = id_of(rule, labels);
    char text[HF_ALERT_TEXT_MAX + 1];
    char name[HF_JOB_NAME_SIZE];
    va_list args;

    if (!is) {
        hf_alerts_clear(alerts, rule, labels);
    } else if (is_ours(alerts, rule)) {
        va_start(args, format);
        hf_alert_sentence(text, job_name_of(alerts, labels, name), format, args);
        va_end(args);
        hf_alert_raise(alerts->engine, &id, severity, text, now_of());
    }
}

void hf_alerts_clear(struct hf_alerts *alerts, enum hf_alert_rule rule,
                     const struct hf_alert_labels *labels)
{
    struct hf_alert_id id = id_of(rule, labels);

    if (is_ours(alerts, rule))
        hf_alert_clear(alerts->engine, &id, now_of());
}

void hf_alerts_begin(struct hf_alerts *alerts, enum hf_alert_rule rule)
{
    if (is_ours(alerts, rule))
        hf_alert_round_begin(alerts->engine, rule);
}

void hf_alerts_end(struct hf_alerts *alerts, enum hf_alert_rule rule)
{
    if (is_ours(alerts, rule))
        hf_alert_round_end(alerts->engine, rule, now_of());
}

const struct hf_alert *hf_alerts_find(const struct hf_alerts *alerts, enum hf_alert_rule rule,
                                      const struct hf_alert_labels *labels)
{
    struct hf_alert_id id = id_of(rule, labels);

    return is_ours(alerts, rule) ? hf_alert_find(alerts->engine, &id) : NULL;
}

const struct hf_alert *hf_alerts_worst(const struct hf_alerts *alerts, const char *ns,
                                       const char *cluster, const char *job, bool or_cluster)
{
    const struct hf_alert *worst = NULL;
    struct hf_alert_id id;

    if (hf_alert_at(alerts->engine, 0) == NULL)
        return NULL;
    hf_alert_id_init(&id, HF_ALERT_NO_LEADER, ns, cluster, job);
    for (int pass = 0; pass < (or_cluster ? 2 : 1); pass++, id.job[0] = '\0') {
        const struct hf_alert *alert;
        for (id.rule = 0; (alert = hf_alert_find_from(alerts->engine, &id)) != NULL; id.rule++) {
            if (alert->state == HF_ALERT_FIRING && !alert->silenced &&
                alert->severity > (worst != NULL ? worst->severity : HF_ALERT_INFO))
                worst = alert;
        }
    }
    return worst;
}

/* ---------------------------------------------------------------------------- the record */

/* A record that was not written is written again after the next pause. */
static void save_done(struct hf_internal_txn *save, enum hf_status status)
{
    struct hf_alerts *alerts = HF_CONTAINER_OF(save, struct hf_alerts, save);

    if (status != HF_OK && alerts->leading && !alerts->stopped)
        alerts->dirty = true;
    alerts->saving = false;
}

/* Submits the record, unless it is as it was or a write is under way. Without channels
 * nothing was told. */
static void record_save(struct hf_alerts *alerts)
{
    hf_auto_buf struct hf_buf value = HF_BUF(HF_ALERT_RECORD_BYTES);

    if (!alerts->leading || !alerts->dirty || alerts->saving || alerts->channels == 0)
        return;
    alerts->saved_at_ms = hf_clock_now_ms();
    hf_internal_txn_init(&alerts->save);
    alerts->save.submission.makes_room = false;
    if (hf_alert_record_encode(alerts->engine, &alerts->leads, &value))
        hf_txn_put(&alerts->save.txn, RECORD_KEY, hf_buf_bytes(&value));
    alerts->saving = value.failed == HF_OK && hf_txn_status(&alerts->save.txn) == HF_OK;
    if (!alerts->saving) {
        hf_internal_txn_release(&alerts->save);
        return;
    }
    alerts->dirty = false;
    hf_internal_txn_submit(&alerts->save, alerts->service, save_done);
}

/* A record that cannot be read, of a newer version for example, costs messages that are sent
 * twice. */
static void record_read(struct hf_alerts *alerts)
{
    struct hf_entry entry;
    struct hf_keyspace ks = alerts->service->ops->confirmed(alerts->service, NULL);

    alerts->leads.count = 0;
    if (!hf_keyspace_get(ks, HF_BYTES_OF_STRING(RECORD_KEY), &entry))
        return;
    if (!hf_alert_record_restore(alerts->engine, entry.value, &alerts->leads, now_of())) {
        alerts->leads.count = 0;
        hf_log_warn("alerts.record_unreadable",
                    "error=\"the record of sent notifications is unreadable; notifications are "
                    "sent again and the record is rewritten\"");
    }
}

void hf_alerts_lead(struct hf_alerts *alerts)
{
    if (alerts->stopped)
        return;
    alerts->leading = true;
    record_read(alerts);
    hf_alert_times_add(&alerts->leads, hf_clock_wall_ms());
    alerts->dirty = true;
}

void hf_alerts_lost_lead(struct hf_alerts *alerts)
{
    alerts->leading = false;
    alerts->dirty = false;
    hf_alert_forget(alerts->engine, HF_ALERT_OF_ALL);
}

/* The engine reports a change once, so it is noted here in case the record cannot be written
 * at this moment. */
void hf_alerts_flush(struct hf_alerts *alerts)
{
    if (hf_alert_told_changed(alerts->engine))
        alerts->dirty = true;
    record_save(alerts);
}

size_t hf_alerts_leads_within(const struct hf_alerts *alerts, uint64_t window_ms)
{
    return hf_alert_times_within(&alerts->leads, window_ms, hf_clock_wall_ms());
}

/* ---------------------------------------------------------------------------- messages */

/* The outcome of a message. The engine tries again after a failure, with what is true by
 * then. Failures of a daemon that stops are of its own making and are not counted. */
static void message_sent(void *arg, enum hf_alert_channel channel,
                         const struct hf_alert_outcome *outcome)
{
    struct hf_alerts *alerts = arg;
    struct told *told = &alerts->told[channel];

    hf_alert_sent(alerts->engine, channel, outcome->good, outcome->pause_ms, now_of());
    if (hf_alert_told_changed(alerts->engine))
        alerts->dirty = true;
    memcpy(told->error, outcome->error, sizeof told->error);
    if (outcome->good) {
        told->sent++;
        told->last_sent_ms = hf_clock_wall_ms();
        hf_log_info("alerts.sent", "channel=%s", hf_alert_channel_name(channel));
    } else if (!alerts->stopped) {
        told->failed++;
        hf_log_warn("alerts.not_sent", "channel=%s error=%s next=\"the notification is retried\"",
                    hf_alert_channel_name(channel), hf_log_quote(outcome->error).text);
    }
}

/* At most one message for each channel is under way: the engine gives none before it has
 * heard of the last. */
static void send_due(struct hf_alerts *alerts)
{
    struct hf_alert_message message;

    for (int c = 0; c < HF_ALERT_CHANNELS; c++) {
        enum hf_alert_channel channel = (enum hf_alert_channel)c;
        if (!hf_alert_next(alerts->engine, channel, now_of(), &message))
            continue;
        message.name = alerts->config->alerts_name;
        message.replica = alerts->config->replica_name;
        hf_alert_send(alerts->sender, channel, &message, message_sent, alerts);
    }
}

static void timer_cb(uv_timer_t *timer)
{
    struct hf_alerts *alerts = timer->data;

    alerts->check(alerts->check_arg);
    hf_alert_tick(alerts->engine, now_of());
    send_due(alerts);
    if (hf_alert_told_changed(alerts->engine))
        alerts->dirty = true;
    /* The next leader repeats what is not in the record, so it is written soon, but not after
     * each of many messages. */
    if (hf_clock_now_ms() >= alerts->saved_at_ms + SAVE_PAUSE_MS)
        record_save(alerts);
}

/* ---------------------------------------------------------------------------- a test */

/* The memory of the test is the caller's, who may free it in `done`. */
static void test_end(struct hf_alerts *alerts)
{
    struct hf_alert_test *test = alerts->test;

    alerts->test = NULL;
    test->done(test);
}

/* A channel has answered. The last one ends the test. */
static void test_sent(void *arg, enum hf_alert_channel channel,
                      const struct hf_alert_outcome *outcome)
{
    struct hf_alerts *alerts = arg;
    struct hf_alert_test *test = alerts->test;
    const char *name = hf_alert_channel_name(channel);

    for (size_t i = 0; i < test->count; i++) {
        struct hf_alert_tried *tried = &test->tried[i];
        if (strcmp(tried->channel, name) != 0)
            continue;
        tried->sent = outcome->good;
        tried->took_ms = hf_clock_now_ms() - alerts->test_began_ms;
        memcpy(tried->error, outcome->error, sizeof tried->error);
    }
    hf_log_info("alerts.tested", "channel=%s sent=%d error=%s", name, outcome->good,
                hf_log_quote(outcome->error).text);
    if (--test->under_way == 0)
        test_end(alerts);
}

/* The channels to try: one, or all that are configured, also with alerts.enabled: false. Not
 * HF_OK: there is none, or another test is under way. */
static enum hf_status test_choose(const struct hf_alerts *alerts, struct hf_alert_test *test,
                                  unsigned *out_channels)
{
    enum hf_alert_channel one;

    *out_channels = hf_alert_channels(alerts->config);
    if (alerts->stopped || alerts->test != NULL)
        return hf_error_set(&test->error, HF_LIMIT, "another test is in progress");
    if (test->channel[0] != '\0') {
        if (!hf_alert_channel_parse(test->channel, &one))
            return hf_error_set(
                &test->error, HF_INVALID,
                "channel '%s' is not one of webhook, dingtalk, wecom, feishu, slack, email",
                test->channel);
        *out_channels &= 1u << one;
    }
    if (*out_channels == 0)
        return hf_error_set(
            &test->error, HF_NOT_FOUND,
            "%s configured in the daemon's alerts.* settings (docs/operations/alerts.md)",
            test->channel[0] != '\0' ? "this channel is not" : "no channel is");
    return HF_OK;
}

/* All channels at the same time. under_way begins at 1, so that a channel that fails at once
 * cannot end the test before the others have been started. */
void hf_alerts_test(struct hf_alerts *alerts, struct hf_alert_test *test)
{
    struct hf_alert_message message = {.is_test = true,
                                       .name = alerts->config->alerts_name,
                                       .replica = alerts->config->replica_name,
                                       .wall_ms = hf_clock_wall_ms()};
    unsigned channels;

    test->status = test_choose(alerts, test, &channels);
    if (test->status != HF_OK) {
        test->done(test);
        return;
    }
    alerts->test = test;
    alerts->test_began_ms = hf_clock_now_ms();
    test->under_way = 1;
    test->count = 0;
    for (int c = 0; c < HF_ALERT_CHANNELS; c++) {
        if ((channels & 1u << c) == 0)
            continue;
        test->tried[test->count++].channel = hf_alert_channel_name((enum hf_alert_channel)c);
        test->under_way++;
        hf_alert_send(alerts->sender, (enum hf_alert_channel)c, &message, test_sent, alerts);
    }
    if (--test->under_way == 0)
        test_end(alerts);
}

/* ---------------------------------------------------------------------------- life cycle */

enum hf_status hf_alerts_check(const struct hf_config *config, struct hf_error *err)
{
    enum hf_status status = hf_alert_silence_check(config->alerts_silence, err);

    return status == HF_OK ? hf_alert_sender_check(config, err) : status;
}

enum hf_status hf_alerts_new(struct hf_alerts **out_alerts, uv_loop_t *loop,
                             const struct hf_config *config, struct hf_service *service,
                             struct hf_error *err)
{
    struct hf_alerts *alerts = hf_calloc(1, sizeof *alerts);

    if (alerts == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    alerts->config = config;
    alerts->service = service;
    alerts->channels = config->alerts_enabled ? hf_alert_channels(config) : 0;
    alerts->engine = hf_alert_engine_new(config, alerts->channels);
    if (alerts->engine == NULL) {
        hf_free(alerts);
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    }
    uv_timer_init(loop, &alerts->timer);
    alerts->timer.data = alerts;
    *out_alerts = alerts; /* to be closed also when what follows fails */
    return hf_alert_sender_new(&alerts->sender, loop, config, err);
}

void hf_alerts_start(struct hf_alerts *alerts, void (*check)(void *arg), void *arg)
{
    alerts->check = check;
    alerts->check_arg = arg;
    uv_timer_start(&alerts->timer, timer_cb, TICK_MS, TICK_MS);
}

void hf_alerts_stop(struct hf_alerts *alerts)
{
    if (alerts == NULL)
        return;
    alerts->stopped = true;
    uv_timer_stop(&alerts->timer);
}

/* Transactions and tests have pointers into this struct, so they have to be back. */
static void timer_closed(uv_handle_t *handle)
{
    struct hf_alerts *alerts = handle->data;

    hf_assert(!alerts->saving && alerts->test == NULL);
    hf_alert_engine_free(alerts->engine);
    hf_free(alerts);
}

static void sender_closed(void *arg)
{
    struct hf_alerts *alerts = arg;

    uv_close((uv_handle_t *)&alerts->timer, timer_closed);
}

void hf_alerts_close(struct hf_alerts *alerts)
{
    if (alerts == NULL)
        return;
    hf_alerts_stop(alerts);
    if (alerts->sender != NULL)
        hf_alert_sender_close(alerts->sender, sender_closed, alerts);
    else
        sender_closed(alerts);
}

/* ---------------------------------------------------------------------------- what is told */

/* `told` lists the channels that know that the alert is firing. */
static json_t *alert_json(const struct hf_alert *alert)
{
    static const char *const states[] = {"pending", "firing", "resolved"};
    json_t *told = json_array();

    for (int c = 0; c < HF_ALERT_CHANNELS; c++) {
        if ((alert->told & 1u << c) != 0)
            json_array_append_new(told,
                                  json_string(hf_alert_channel_name((enum hf_alert_channel)c)));
    }
    json_t *json = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:b, s:o}", "rule",
        hf_alert_rules[alert->id.rule].name, "title", hf_alert_rules[alert->id.rule].title,
        "severity", hf_alert_severity_name(alert->severity), "state", states[alert->state],
        "namespace", alert->id.ns, "cluster", alert->id.cluster, "job", alert->id.job, "text",
        alert->text, "since_ms", (json_int_t)alert->since_ms, "silenced", alert->silenced, "told",
        told);
    if (json != NULL && alert->state == HF_ALERT_OVER)
        json_object_set_new(json, "resolved_ms", json_integer((json_int_t)alert->over_ms));
    return json;
}

static json_t *channel_json(const struct hf_alerts *alerts, enum hf_alert_channel channel)
{
    const struct told *told = &alerts->told[channel];

    return json_pack("{s:s, s:I, s:I, s:I, s:s}", "channel", hf_alert_channel_name(channel), "sent",
                     (json_int_t)told->sent, "failed", (json_int_t)told->failed, "last_sent_ms",
                     (json_int_t)told->last_sent_ms, "error", told->error);
}

/* GET /v1/alerts. "noted": the store has all that was told, so that a new leader would repeat
 * nothing. */
json_t *hf_alerts_report(const struct hf_alerts *alerts)
{
    json_t *list = json_array();
    json_t *channels = json_array();
    const struct hf_alert *alert;

    for (size_t i = 0; (alert = hf_alert_at(alerts->engine, i)) != NULL; i++)
        json_array_append_new(list, alert_json(alert));
    for (int c = 0; c < HF_ALERT_CHANNELS; c++) {
        if ((hf_alert_channels(alerts->config) & 1u << c) != 0)
            json_array_append_new(channels, channel_json(alerts, (enum hf_alert_channel)c));
    }
    return json_pack("{s:b, s:b, s:b, s:s, s:I, s:o, s:o}", "enabled",
                     alerts->config->alerts_enabled, "leads", alerts->leading, "noted",
                     !alerts->dirty && !alerts->saving, "replica", alerts->config->replica_name,
                     "dropped", (json_int_t)hf_alert_dropped(alerts->engine), "channels", channels,
                     "alerts", list);
}

/* Prometheus cannot derive these conditions from the other metrics. */
static void job_alerts_print(const struct hf_alerts *alerts, const char *clusters,
                             struct hf_buf *out)
{
    const struct hf_alert *alert;
    char ns[2 * HF_ALERT_LABEL_MAX + 1];
    char cluster[2 * HF_ALERT_LABEL_MAX + 1];
    char labels[1024];

    hf_metric_head(out, "holdfast_job_alert",
                   "1 for each firing built-in alert job-failed, job-started-empty or "
                   "checkpoint-failing, and for each critical cluster-without-leader. Silenced "
                   "alerts are omitted.");
    for (size_t i = 0; (alert = hf_alert_at(alerts->engine, i)) != NULL; i++) {
        enum hf_alert_rule rule = alert->id.rule;
        if ((rule != HF_ALERT_JOB_FAILED && rule != HF_ALERT_STARTED_EMPTY &&
             rule != HF_ALERT_CHECKPOINT_FAILING && rule != HF_ALERT_CLUSTER_NO_LEADER) ||
            alert->state != HF_ALERT_FIRING || alert->severity == HF_ALERT_INFO ||
            alert->silenced || !hf_clusters_fit(clusters, alert->id.ns, alert->id.cluster))
            continue;
        snprintf(labels, sizeof labels,
                 "rule=\"%s\",flink_namespace=\"%s\",flink_cluster=\"%s\",flink_job=\"%.32s\"",
                 hf_alert_rules[rule].name, hf_metric_label(alert->id.ns, ns, sizeof ns),
                 hf_metric_label(alert->id.cluster, cluster, sizeof cluster), alert->id.job);
        hf_metric_value(out, "holdfast_job_alert", labels, 1, false);
    }
}

void hf_alerts_metrics(const struct hf_alerts *alerts, const char *clusters, struct hf_buf *out)
{
    uint64_t firing[HF_ALERT_SEVERITIES] = {0};
    const struct hf_alert *alert;

    for (size_t i = 0; (alert = hf_alert_at(alerts->engine, i)) != NULL; i++) {
        if (alert->id.ns[0] == '\0' || hf_clusters_fit(clusters, alert->id.ns, alert->id.cluster))
            firing[alert->severity] += alert->state == HF_ALERT_FIRING;
    }
    hf_metric_head(out, "holdfast_alerts_firing",
                   "Number of built-in alerts that are firing, including silenced alerts. Only the "
                   "leading replica counts alerts about clusters.");
    for (int s = 0; s < HF_ALERT_SEVERITIES; s++)
        hf_metric_sample(out, "holdfast_alerts_firing", "severity",
                         hf_alert_severity_name((enum hf_alert_severity)s), firing[s]);
    job_alerts_print(alerts, clusters, out);
    hf_metric(out, "holdfast_alerts_dropped_total",
              "Number of built-in alerts dropped because the limit of active alerts was reached.",
              hf_alert_dropped(alerts->engine));
    hf_metric_head(out, "holdfast_notifications_total",
                   "Number of attempts to deliver an alert notification, by channel and outcome.");
    for (int c = 0; c < HF_ALERT_CHANNELS; c++) {
        const char *name = hf_alert_channel_name((enum hf_alert_channel)c);
        const uint64_t counts[] = {alerts->told[c].sent, alerts->told[c].failed};
        for (int i = 0; i < 2; i++)
            hf_buf_append_format(
                out, "holdfast_notifications_total{channel=\"%s\",outcome=\"%s\"} %" PRIu64 "\n",
                name, i == 0 ? "sent" : "failed", counts[i]);
    }
}
