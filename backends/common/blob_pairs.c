#include "backends/common/blob_pairs.h"

#include "base/memory.h"

#include <stdio.h>
#include <string.h>

/* The series run concurrently, on the connections that the probe's race has opened. */
enum { SERIES = 8, PAIRS = 64 };
/* A server may close a connection after a rejected put without notice, so the next put on it can fail. A
 * series ends after this many failed pairs in a row, and leaves its share to the others. */
enum { FAILURES_MAX = 4 };

struct series {
    struct pairs *pairs;
    struct hf_blob_req reqs[2];
    char name[96];
    unsigned in_flight;
    unsigned succeeded;
    unsigned rejected;
    unsigned failures;
};

struct pairs {
    struct hf_blob *blob;
    hf_blob_pairs_cb done;
    void *arg;
    char prefix[64];
    struct series series[SERIES];
    unsigned running;
    unsigned begun;
    unsigned remaining; /* pairs that have neither passed nor are in flight */
    bool have_both_succeeded;
    struct hf_error error; /* the last one */
};

static void pair_begin(struct series *s);

static void series_end(struct series *s)
{
    struct pairs *p = s->pairs;

    hf_blob_req_release(&s->reqs[0]);
    hf_blob_req_release(&s->reqs[1]);
    if (--p->running > 0)
        return;
    p->done(p->arg,
            p->have_both_succeeded ? HF_CONFLICT
            : p->blob->is_closing  ? HF_CANCELED
            : p->remaining > 0     ? p->error.status
                                   : HF_OK,
            p->error.text);
    hf_free(p);
}

static void on_removed(struct hf_blob_req *req, enum hf_status status)
{
    struct series *s = req->arg;
    struct pairs *p = s->pairs;

    if (status != HF_OK)
        hf_error_set(&p->error, status, "%s", req->error.text);
    if (status != HF_OK || s->failures == FAILURES_MAX || p->remaining == 0 ||
        p->have_both_succeeded || p->blob->is_closing)
        series_end(s);
    else
        pair_begin(s);
}

static void on_put(struct hf_blob_req *req, enum hf_status status)
{
    struct series *s = req->arg;
    struct pairs *p = s->pairs;

    s->succeeded += status == HF_OK;
    s->rejected += status == HF_EXISTS;
    if (status != HF_OK && status != HF_EXISTS)
        hf_error_set(&p->error, status, "%s", req->error.text);
    if (--s->in_flight > 0)
        return;
    /* A put that was sent twice is rejected because of its own first copy. */
    if (s->rejected == 2)
        hf_error_set(&p->error, HF_UNKNOWN, "both puts of a new object were rejected");
    const bool has_passed = s->succeeded == 1 && s->rejected == 1;
    s->failures = has_passed ? 0 : s->failures + 1;
    p->remaining += !has_passed;
    p->have_both_succeeded |= s->succeeded == 2;
    if (p->blob->is_closing)
        series_end(s);
    else
        hf_blob_remove(p->blob, req, s->name, on_removed);
}

static void pair_begin(struct series *s)
{
    struct pairs *p = s->pairs;

    snprintf(s->name, sizeof s->name, "%spair-%u", p->prefix, p->begun++);
    p->remaining--;
    s->in_flight = 2;
    s->succeeded = s->rejected = 0;
    s->reqs[0].arg = s->reqs[1].arg = s;
    hf_blob_create(p->blob, &s->reqs[0], s->name, HF_BYTES_OF_STRING("one"), on_put);
    hf_blob_create(p->blob, &s->reqs[1], s->name, HF_BYTES_OF_STRING("two"), on_put);
}

void hf_blob_pairs_race(struct hf_blob *blob, const char *prefix, hf_blob_pairs_cb done, void *arg)
{
    struct pairs *p = hf_calloc(1, sizeof *p);

    hf_assert(p != NULL);
    *p = (struct pairs){
        .blob = blob, .done = done, .arg = arg, .running = SERIES, .remaining = PAIRS};
    snprintf(p->prefix, sizeof p->prefix, "%s", prefix);
    for (struct series *s = p->series; s < p->series + SERIES; s++) {
        s->pairs = p;
        pair_begin(s);
    }
}
