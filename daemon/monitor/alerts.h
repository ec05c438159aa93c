/* daemon/monitor/alerts.h: raises and clears alerts, and has them sent. The engine
 * (alerts/engine.h) decides which channel is told what, when and how often; this file gives it the
 * time, a sender, and a place in the store for what was told.
 *
 * An alert is a rule of HF_ALERT_RULES (alerts/rules.h) and labels that say what it is about.
 * Raising an alert that is raised already changes its text and severity only, so that a
 * source may raise in every round what it sees. There are two ways to clear:
 *
 *   hf_alerts_clear                           clears one alert, as does hf_alerts_set
 *   hf_alerts_begin, set ..., hf_alerts_end   one round of a rule: what was not raised within it
 *                                             is cleared by its end
 *
 * Alerts of clusters and of the installation belong to the leader: on another replica the
 * calls do nothing, and what was raised is forgotten when the lead is lost. What was told is
 * kept in the store under /alerts/told, so that the next leader neither repeats an alert nor
 * leaves out that it is over.
 *
 * Loop thread only.
 */
#ifndef HF_DAEMON_MONITOR_ALERTS_H
#define HF_DAEMON_MONITOR_ALERTS_H

#include "alerts/engine.h"
#include "base/config.h"
#include "rpc/service.h"

#include <uv.h>

struct hf_alerts;

/* What an alert is about. NULL means "". Longer texts are cut at HF_ALERT_LABEL_MAX bytes.
 * Alerts of one cluster are sent in one message. */
struct hf_alert_labels {
    const char *path;    /* "/clusters/<ns>/<cluster>", in place of the next two */
    const char *ns;      /* namespace, decoded */
    const char *cluster; /* "" with a namespace: the whole namespace */
    const char *job;     /* distinguishes alerts of one rule, usually the job id */
    /* The text begins with the job's name. With `path`, the name is looked up instead. */
    const char *job_name;
};

/* Raises the alert, or replaces its text and severity; clears it when `is` is false. The text is
 * one sentence for the person on call, with the figures and without secrets; it is cut at
 * HF_ALERT_TEXT_MAX bytes. labels NULL: about the replica or the installation. */
void hf_alerts_set(struct hf_alerts *alerts, bool is, enum hf_alert_rule rule,
                   const struct hf_alert_labels *labels, enum hf_alert_severity severity,
                   const char *format, ...) HF_PRINTF(6, 7);
/* The condition is over. Does nothing when the alert is not raised. */
void hf_alerts_clear(struct hf_alerts *alerts, enum hf_alert_rule rule,
                     const struct hf_alert_labels *labels);
/* One round of a rule, see above. Leave out hf_alerts_end when the round could not see
 * everything: then nothing is cleared. */
void hf_alerts_begin(struct hf_alerts *alerts, enum hf_alert_rule rule);
void hf_alerts_end(struct hf_alerts *alerts, enum hf_alert_rule rule);
/* NULL: the alert is neither raised nor was told. The result is valid until the next call
 * that raises, clears or ticks. */
const struct hf_alert *hf_alerts_find(const struct hf_alerts *alerts, enum hf_alert_rule rule,
                                      const struct hf_alert_labels *labels);
/* The most severe warning or critical alert that fires for the job, or with `or_cluster` for its
 * whole cluster, and is not silenced. NULL: there is none. Valid as for hf_alerts_find. */
const struct hf_alert *hf_alerts_worst(const struct hf_alerts *alerts, const char *ns,
                                       const char *cluster, const char *job, bool or_cluster);

/* HF_INVALID: a setting of alerts.* or one of its files is wrong, err names it. */
HF_MUST_USE enum hf_status hf_alerts_check(const struct hf_config *config, struct hf_error *err);
/* config has passed hf_alerts_check. After a failure *out_alerts may be set, and has to be closed.
 * config and service must outlive the alerts; the service is not called before hf_alerts_start. */
HF_MUST_USE enum hf_status hf_alerts_new(struct hf_alerts **out_alerts, uv_loop_t *loop,
                                         const struct hf_config *config, struct hf_service *service,
                                         struct hf_error *err);
/* From now on, calls `check` twice a second to raise and clear alerts, and sends notifications. */
void hf_alerts_start(struct hf_alerts *alerts, void (*check)(void *arg), void *arg);
/* The replica leads: reads from the store what earlier leaders have told, and notes this
 * change of leader. */
void hf_alerts_lead(struct hf_alerts *alerts);
/* Forgets the alerts of clusters and of the installation without telling that they are over. */
void hf_alerts_lost_lead(struct hf_alerts *alerts);
/* Submits the record of what was told. Call this while the replica can still write, just
 * before it steps down; else the next leader repeats the newest messages. */
void hf_alerts_flush(struct hf_alerts *alerts);
/* How many times a replica began to lead in the last window_ms, this one included. At most
 * HF_ALERT_TIMES_MAX are remembered. */
size_t hf_alerts_leads_within(const struct hf_alerts *alerts, uint64_t window_ms);
/* Stops the timer: no condition is looked for and no message is begun after it. */
void hf_alerts_stop(struct hf_alerts *alerts);
/* Call this after all transactions have come back (the replica is closed). Stops, ends tries
 * that are under way, and frees the alerts. NULL is fine. */
void hf_alerts_close(struct hf_alerts *alerts);

/* The functions behind the routes; see hf_service_ops in rpc/service.h. */
json_t *hf_alerts_report(const struct hf_alerts *alerts);
void hf_alerts_test(struct hf_alerts *alerts, struct hf_alert_test *test);
/* `clusters`: patterns as in hf_identity. Counts the alerts that GET /v1/alerts shows that caller. */
void hf_alerts_metrics(const struct hf_alerts *alerts, const char *clusters, struct hf_buf *out);

#endif
