/* daemon/monitor/alert_sender.h: one try to deliver one alert message to one channel. Webhooks and
 * chat robots get an HTTP POST from the loop; mail is sent on a worker thread, since SMTP
 * blocks.
 *
 * URLs and secrets are in files that the settings name (alerts.*-file). They are read for
 * each message, so that a replaced file takes effect without a restart. Error texts name the
 * setting or the host, never the path of a URL or a secret: a robot's URL is its credential.
 */
#ifndef HF_DAEMON_MONITOR_ALERT_SENDER_H
#define HF_DAEMON_MONITOR_ALERT_SENDER_H

#include "alerts/engine.h"
#include "base/config.h"

#include <uv.h>

struct hf_alert_sender;

/* How one try ended. Retries are the caller's business (alerts/engine.h). */
struct hf_alert_outcome {
    bool good;         /* the service has accepted the message */
    uint64_t pause_ms; /* from Retry-After; 0: none given */
    char error[256];   /* printable text; "" when good */
};

/* Called exactly once for each hf_alert_send, on the loop thread. It may run before
 * hf_alert_send returns, when a file cannot be read, for example. */
typedef void (*hf_alert_sent_cb)(void *arg, enum hf_alert_channel channel,
                                 const struct hf_alert_outcome *outcome);

/* Reads every file that the settings name, so that a mistake stops the start of the daemon
 * and not the first alert. HF_INVALID: a setting or a file is wrong, err names it. */
HF_MUST_USE enum hf_status hf_alert_sender_check(const struct hf_config *config,
                                                 struct hf_error *err);
/* config has passed hf_alert_sender_check and must outlive the sender. HF_NO_MEMORY: no memory or
 * no threads. After a failure *out_sender may be set; then the caller has to close the sender. */
HF_MUST_USE enum hf_status hf_alert_sender_new(struct hf_alert_sender **out_sender, uv_loop_t *loop,
                                               const struct hf_config *config,
                                               struct hf_error *err);
/* The channels that the settings configure, as a set: bit `1u << channel` for each. */
unsigned hf_alert_channels(const struct hf_config *config);
/* Starts one try. The message is formatted before the call returns, so that it may be freed
 * after it. The sender does not limit how many tries are under way: the caller does. */
void hf_alert_send(struct hf_alert_sender *sender, enum hf_alert_channel channel,
                   const struct hf_alert_message *message, hf_alert_sent_cb sent, void *arg);
/* Ends tries that are under way with a failure (each callback still runs), then calls closed
 * and frees the sender. Mail that is being sent may take a second or two to stop. */
void hf_alert_sender_close(struct hf_alert_sender *sender, void (*closed)(void *arg), void *arg);

#endif
