/* base/metric.h: lines of GET /metrics in Prometheus' text format 0.0.4.
 *
 * They are made when somebody asks, from counters that the modules keep anyway: nothing is
 * registered, and a metric costs nothing between two scrapes. A name that was released stays, as
 * dashboards and alert rules of users refer to it.
 *
 * scripts/reference extracts docs/reference/metrics.md from the callers, so pass the name and the
 * help as string literals. The help must name its subject and unit: Grafana shows it alone.
 *
 * Values of labels that come from outside have to pass hf_metric_label. */
#ifndef HF_BASE_METRIC_H
#define HF_BASE_METRIC_H

#include "base/bytes.h"

/* Appends HELP, TYPE and one sample without labels. `name` is written out in full by callers,
 * so that a search for a metric finds where it is made. One that ends in "_total" is a counter,
 * each other a gauge. `help` is one line without a backslash. */
void hf_metric(struct hf_buf *out, const char *name, const char *help, uint64_t value);
/* HELP and TYPE alone, for a metric whose samples have labels. All of these have to follow. */
void hf_metric_head(struct hf_buf *out, const char *name, const char *help);
/* A sample with one label, `name{label="word"} value`. The word needs no hf_metric_label. */
void hf_metric_sample(struct hf_buf *out, const char *name, const char *label, const char *word,
                      uint64_t value);

/* A sample with the labels as they stand between the braces. is_ms: milliseconds, which become
 * seconds with three digits. */
void hf_metric_value(struct hf_buf *out, const char *name, const char *labels, uint64_t value,
                     bool is_ms);

/* Makes the value of a label, as it stands between its quotes, and returns `out`. Bytes that
 * are not UTF-8 become %XX. A value that is too long is cut. */
const char *hf_metric_label(const char *value, char *out, size_t size);

#endif
