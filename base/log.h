/* base/log.h: one logfmt line per event, to stderr, or the same as a JSON object.
 *
 *   ts=2026-11-20T23:05:11.042Z level=info event=lease.acquired replica=hf-1 epoch=42
 *
 * error: a person must act; warn: degraded but handled; info: changes of state; debug: traffic.
 * Only the shells log (daemon, rpc, backends, loop, cli); base, store, election and gc return
 * errors or effects instead, so that they can be tested without output. */
#ifndef HF_BASE_LOG_H
#define HF_BASE_LOG_H

#include "base/assert.h"

#include <stdbool.h>

enum hf_log_level { HF_LOG_DEBUG, HF_LOG_INFO, HF_LOG_WARN, HF_LOG_ERROR };

/* Lines below this level are dropped. May be called from any thread at any time. */
void hf_log_set_level(enum hf_log_level level);
/* The same by its name: "debug", "info", "warn" or "error". Any other changes nothing. */
void hf_log_set_level_name(const char *name);
/* JSON, and "<3>" and the like in front of each line, by which the journal of systemd knows its
 * priority. To be called before the first thread starts. */
void hf_log_set_form(bool json, bool priorities);
/* What stands in front of a line of that level: "" without priorities. */
const char *hf_log_priority(enum hf_log_level level);
/* Whether lines of this level are written. For callers that would do work only to log it. */
bool hf_log_enabled(enum hf_log_level level);

/* `event` is a stable name, "module.past_tense", which alerts and scripts may search for. The
 * format makes the rest of the line: `"slot=%u status=%s"`. The text of a %s that is more than
 * one word, or would act on a terminal, is quoted here, so that no value can add a field or a
 * line. Therefore the format has no quotes around a %s.
 *
 * Describe each event in scripts/reference/log_events.toml.
 *
 * Safe from any thread; lines do not mix. A line of more than 2 KiB is cut. One that cannot be
 * written is lost, and nobody is told. */
void hf_log(enum hf_log_level level, const char *event, const char *format, ...) HF_PRINTF(3, 4);

enum { HF_LOG_QUOTE_MAX = 768 }; /* more than the text of a struct hf_error */
struct hf_log_text {
    char text[HF_LOG_QUOTE_MAX];
};
/* The value in double quotes, escaped, and cut with "..." at the bound. For values that are
 * mostly sentences, so that their field looks the same in each line even when a value is one
 * word. Use: hf_log_quote(s).text */
struct hf_log_text hf_log_quote(const char *value);

/* The usual way to log: one name for each level. */
#define hf_log_error(event, ...) hf_log(HF_LOG_ERROR, event, __VA_ARGS__)
#define hf_log_warn(event, ...) hf_log(HF_LOG_WARN, event, __VA_ARGS__)
#define hf_log_info(event, ...) hf_log(HF_LOG_INFO, event, __VA_ARGS__)
#define hf_log_debug(event, ...) hf_log(HF_LOG_DEBUG, event, __VA_ARGS__)

#endif
