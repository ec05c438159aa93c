#include "backends/common/blob_pairs.h"

#include "base/memory.h"

#include <stdio.h>
#include <string.h>

/* The series run concurrently, on the connections that the probe's race has opened. */
enum { SERIES = 8, PAIRS_IN_SERIES = 8 };
/* MinIO closes a connection after a rejected put without notice, so the next put on it can fail. */
enum { FAILURES_MAX = 3 };

struct series {
    struct pairs *pairs;
    struct hf_blob_req reqs[2];
    char name[96];
    unsigned begun;
    unsigned in_flight;
    unsigned succeeded;
    unsigned failures;
};

struct pairs {
    struct hf_blob *blob;
    void (*done)(void *arg, bool have_both_succeeded);
    void *arg;
    char prefix[64];
    struct series series[SERIES];
    unsigned running;
    bool have_both_succeeded;
};

static void pair_begin(struct series *s);

static void series_end(struct series *s)
{
    struct pairs *p = s->pairs;

    hf_blob_req_release(&s->reqs[0]);
    hf_blob_req_release(&s->reqs[1]);
    if (--p->running > 0)
        return;
    p->done(p->arg, p->have_both_succeeded);
    hf_free(p);
}

static void on_removed(struct hf_blob_req *req, enum hf_status status)
{
    struct series *s = req->arg;

    if (status != HF_OK || s->failures >= FAILURES_MAX || s->begun == PAIRS_IN_SERIES ||
        s->pairs->have_both_succeeded || s->pairs->blob->is_closing)
        series_end(s);
    else
        pair_begin(s);
}

static void on_put(struct hf_blob_req *req, enum hf_status status)
{
    struct series *s = req->arg;

    s->succeeded += status == HF_OK;
    s->failures += status != HF_OK && status != HF_EXISTS;
    if (--s->in_flight > 0)
        return;
    s->pairs->have_both_succeeded |= s->succeeded > 1;
    if (s->pairs->blob->is_closing)
        series_end(s);
    else
        hf_blob_remove(s->pairs->blob, req, s->name, on_removed);
}

static void pair_begin(struct series *s)
{
    struct pairs *p = s->pairs;

    snprintf(s->name, sizeof s->name, "%spair-%td-%u", p->prefix, s - p->series, s->begun++);
    s->in_flight = 2;
    s->succeeded = 0;
    s->reqs[0].arg = s->reqs[1].arg = s;
    hf_blob_create(p->blob, &s->reqs[0], s->name, HF_BYTES_OF_STRING("one"), on_put);
    hf_blob_create(p->blob, &s->reqs[1], s->name, HF_BYTES_OF_STRING("two"), on_put);
}

void hf_blob_pairs_race(struct hf_blob *blob, const char *prefix,
                        void (*done)(void *arg, bool have_both_succeeded), void *arg)
{
    struct pairs *p = hf_calloc(1, sizeof *p);

    hf_assert(p != NULL);
    *p = (struct pairs){.blob = blob, .done = done, .arg = arg, .running = SERIES};
    snprintf(p->prefix, sizeof p->prefix, "%s", prefix);
    for (struct series *s = p->series; s < p->series + SERIES; s++) {
        s->pairs = p;
        pair_begin(s);
    }
}
