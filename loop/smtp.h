/* loop/smtp.h: sends one mail through an SMTP server, by libcurl. Blocks until the server has
 * answered, so it belongs on a worker thread (loop/worker.h). Mails are too rare to be worth
 * asynchronous sockets like those of loop/http_client.h.
 */
#ifndef HF_LOOP_SMTP_H
#define HF_LOOP_SMTP_H

#include "base/bytes.h"
#include "base/config.h"

#include <stdatomic.h>

enum { HF_SMTP_RECIPIENTS_MAX = 64 };

/* By the settings alerts.email.* and what they share with the other channels; the password is what
 * is in their file. message: header and body as RFC 5322 has them, lines ended by CRLF. cancel: may
 * be set by another thread: the function then returns HF_CANCELED within about two seconds.
 *
 * HF_OK: the server has taken the mail for at least one recipient; the log names those that it
 * refused. HF_INVALID: an address or the URL is wrong, and nothing was sent. Otherwise the mail
 * may or may not have been taken. The error names neither user nor password. */
HF_MUST_USE enum hf_status hf_smtp_send(const struct hf_config *config, const char *password,
                                        struct hf_bytes message, const atomic_bool *cancel,
                                        struct hf_error *err);

#endif
