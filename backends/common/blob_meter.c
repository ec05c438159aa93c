/* Counts the calls of a store as their listener, and prints them in the text format of Prometheus.
 * Series have the labels store ("s3") and call ("create"). */
#include "backends/common/blob_meter.h"

#include "base/metric.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Upper bounds of the histogram in milliseconds: a write to a local disk lies at the low end, a
 * call that was tried again until its time was over at the high end. */
static const unsigned bounds_ms[HF_BLOB_METER_BOUNDS] = {1,   2,   5,    10,   20,   50,    100,
                                                         200, 500, 1000, 2000, 5000, 10000, 20000};

static struct hf_blob_meter *meter_of(struct hf_blob_listener *listener)
{
    return HF_CONTAINER_OF(listener, struct hf_blob_meter, listener);
}

/* req->observed_at is the listener's own field: no table of open calls is needed. */
static void meter_begun(struct hf_blob_listener *listener, struct hf_blob_req *req)
{
    meter_of(listener)->calls[req->call].begun++;
    req->observed_at = hf_clock_now_ms();
}

/* These are answers, or of our own making. */
static bool is_failure(enum hf_status status)
{
    return status != HF_OK && status != HF_NOT_FOUND && status != HF_EXISTS &&
           status != HF_CANCELED;
}

static void meter_ended(struct hf_blob_listener *listener, const struct hf_blob_req *req,
                        enum hf_status status)
{
    struct hf_blob_meter *meter = meter_of(listener);
    const uint64_t took_ms = hf_clock_now_ms() - req->observed_at;
    size_t bound = 0;

    while (bound < HF_BLOB_METER_BOUNDS && took_ms > bounds_ms[bound])
        bound++;
    meter->calls[req->call].ended[status]++;
    meter->calls[req->call].took[bound]++;
    meter->calls[req->call].took_ms += took_ms;
    meter->sent_bytes += req->sent_bytes;
    meter->read_bytes += req->data.size;
    if (is_failure(status)) {
        meter->failed = req->error;
        meter->failed.status = status;
        meter->failed_call = req->call;
    } else if (status == HF_OK && req->call == meter->failed_call) {
        meter->failed.status = HF_OK;
    }
}

void hf_blob_meter_attach(struct hf_blob_meter *meter, struct hf_blob *blob)
{
    memset(meter, 0, sizeof *meter);
    meter->listener.begun = meter_begun;
    meter->listener.ended = meter_ended;
    meter->blob = blob;
    blob->listener = &meter->listener;
}

static void print_outcomes(const struct hf_blob_meter *meter, struct hf_buf *out)
{
    hf_metric_head(out, "holdfast_store_calls_total",
                   "Number of completed calls to the metadata store, by status. NOT_FOUND, EXISTS "
                   "and CANCELED are not errors.");
    for (int call = 0; call < HF_BLOB_CALLS; call++) {
        for (int status = 0; status < HF_STATUS_COUNT; status++) {
            /* The series for OK is printed at 0 too, so that Prometheus can compute a rate from the
             * first call on. */
            uint64_t count = meter->calls[call].ended[status];
            if (count > 0 || status == HF_OK)
                hf_buf_append_format(
                    out,
                    "holdfast_store_calls_total{store=\"%s\",call=\"%s\",status=\"%s\"} %" PRIu64
                    "\n",
                    meter->blob->ops->scheme, hf_blob_call_name((enum hf_blob_call)call),
                    hf_status_name((enum hf_status)status), count);
        }
    }
}

/* Calls that have begun less those that have ended. A number that stays up shows a store that
 * hangs. */
static void print_under_way(const struct hf_blob_meter *meter, struct hf_buf *out)
{
    hf_metric_head(out, "holdfast_store_calls_under_way",
                   "Number of calls to the metadata store that are in flight.");
    for (int call = 0; call < HF_BLOB_CALLS; call++) {
        uint64_t count = meter->calls[call].begun;
        for (int status = 0; status < HF_STATUS_COUNT; status++)
            count -= meter->calls[call].ended[status];
        hf_buf_append_format(
            out, "holdfast_store_calls_under_way{store=\"%s\",call=\"%s\"} %" PRIu64 "\n",
            meter->blob->ops->scheme, hf_blob_call_name((enum hf_blob_call)call), count);
    }
}

/* Buckets are cumulative, as Prometheus wants them: each counts all calls up to its bound. */
static void print_times(const struct hf_blob_meter *meter, struct hf_buf *out)
{
    hf_buf_append_string(out,
                         "# HELP holdfast_store_call_seconds Latency of calls to the metadata "
                         "store in seconds, including retries.\n"
                         "# TYPE holdfast_store_call_seconds histogram\n");
    for (int call = 0; call < HF_BLOB_CALLS; call++) {
        char labels[64];
        uint64_t count = 0;
        snprintf(labels, sizeof labels, "store=\"%s\",call=\"%s\"", meter->blob->ops->scheme,
                 hf_blob_call_name((enum hf_blob_call)call));
        for (size_t i = 0; i < HF_BLOB_METER_BOUNDS; i++) {
            count += meter->calls[call].took[i];
            hf_buf_append_format(out,
                                 "holdfast_store_call_seconds_bucket{%s,le=\"%.3f\"} %" PRIu64 "\n",
                                 labels, bounds_ms[i] / 1000.0, count);
        }
        count += meter->calls[call].took[HF_BLOB_METER_BOUNDS];
        hf_buf_append_format(out,
                             "holdfast_store_call_seconds_bucket{%s,le=\"+Inf\"} %" PRIu64
                             "\n"
                             "holdfast_store_call_seconds_sum{%s} %.3f\n"
                             "holdfast_store_call_seconds_count{%s} %" PRIu64 "\n",
                             labels, count, labels, (double)meter->calls[call].took_ms / 1000.0,
                             labels, count);
    }
}

/* What print_counter needs beside the counter, since a store's `counters` passes a single argument.
 */
struct printing {
    struct hf_buf *out;
    const char *scheme;
};

static void print_counter(void *arg, const char *name, const char *help, uint64_t value)
{
    struct printing *p = arg;
    char whole[64];

    snprintf(whole, sizeof whole, "holdfast_store_%s", name);
    hf_metric_head(p->out, whole, help);
    hf_metric_sample(p->out, whole, "store", p->scheme, value);
}

void hf_blob_meter_print(const struct hf_blob_meter *meter, struct hf_buf *out)
{
    struct printing p = {.out = out, .scheme = meter->blob->ops->scheme};

    print_outcomes(meter, out);
    print_under_way(meter, out);
    print_times(meter, out);
    print_counter(&p, "sent_bytes_total", "Object bytes written to the metadata store.",
                  meter->sent_bytes);
    print_counter(&p, "read_bytes_total", "Object bytes read from the metadata store.",
                  meter->read_bytes);
    if (meter->blob->ops->counters != NULL)
        meter->blob->ops->counters(meter->blob, print_counter, &p);
}
