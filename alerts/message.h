/* alerts/message.h: a message in the words of each service. Pure.
 *
 * Texts of alerts are data: a part that the service would take for markup, a mention or a header
 * arrives as the characters that it consists of.
 *
 *    webhook    a JSON document, or a template with {{…}}
 *    dingtalk   robot, "text"; at most 20,000 bytes; signed in the URL
 *    wecom      robot, "text"; at most 2,048 bytes of text
 *    feishu     robot, "text"; at most 20 KiB; signed in the body
 *    slack      incoming webhook; plain-text blocks of at most 3,000 characters, 50 of them
 *    email      RFC 5322, text/plain, UTF-8 in base64
 */
#ifndef HF_ALERTS_MESSAGE_H
#define HF_ALERTS_MESSAGE_H

#include "alerts/engine.h"
#include "base/bytes.h"

/* In bytes. */
enum {
    /* Of a whole request, for the buffer that hf_alert_format appends to. */
    HF_ALERT_BODY_MAX = 1024 * 1024,
    HF_ALERT_SECRET_MAX = 512,
    HF_ALERT_TEMPLATE_MAX = 64 * 1024,
};

/* What one service needs beside the message. Everything is borrowed. */
struct hf_alert_format {
    /* Feishu: the robot's secret, with which the message is signed; "": not signed. */
    const char *secret;
    /* Webhook: the text of alerts.webhook.template-file; NULL: the JSON document of
     * docs/operations/alerts.md. */
    const char *template_;
    /* E-mail: the addresses of the header, as configured. */
    const char *from;
    const char *to;
    /* E-mail: a random number that makes the Message-ID unique. */
    uint64_t nonce;
};

/* The whole message as text, at most `limit` bytes. Alerts that do not fit are counted in it.
 * False: no memory, or `out` is full. */
bool hf_alert_plain_text(const struct hf_alert_message *message, size_t limit, struct hf_buf *out);
/* Appends the body to send to the channel's service. False: no memory, or the limit of `out` is
 * reached. HF_ALERT_BODY_MAX is enough for all but a template that repeats itself. */
bool hf_alert_format(enum hf_alert_channel channel, const struct hf_alert_message *message,
                     const struct hf_alert_format *format, struct hf_buf *out);

/* For the start of the daemon: HF_INVALID names a placeholder that does not exist. */
HF_MUST_USE enum hf_status hf_alert_template_check(const char *text, struct hf_error *err);

/* Appends "&timestamp=…&sign=…" to a DingTalk robot's URL. The robot refuses times that are more
 * than an hour off. */
bool hf_alert_sign_dingtalk(const char *secret, uint64_t wall_ms, struct hf_buf *out);
/* Appends the signature of a Feishu robot's message in Base64. `wall_s` must be the message's
 * timestamp. */
bool hf_alert_sign_feishu(const char *secret, uint64_t wall_s, struct hf_buf *out);

#endif
