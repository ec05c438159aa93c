/* The steps of `steps` in their order, each after the answer to the one before. On a failure both
 * names are removed and the failure is reported. A failure that the network can cause as well (an
 * answer that was lost, a put that was sent twice and refused because of its first copy) is probed
 * again with other names. */
#include "backends/common/blob_probe.h"

#include "backends/common/blob_pairs.h"
#include "base/log.h"
#include "base/memory.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

enum { RACERS = 16, BODY_SIZE = 64, PROBES_MAX = 5 };

/* At one of two names: the first is put twice, for the second many puts race. */
enum ask { ASK_PUT, ASK_RACE, ASK_READ, ASK_LIST, ASK_REMOVE };

static const struct {
    enum ask ask;
    bool at_race;
    const char *text;    /* that is put, or has to be read; NULL: nothing may be there any more */
    bool is_taken;       /* the put has to be refused */
    const char *promise; /* what is told if it is broken */
} steps[] = {
    {ASK_PUT, false, "first", false, "a put of a new object was rejected"},
    {ASK_PUT, false, "second", true, "a second put of the same object was not rejected"},
    {ASK_READ, false, "first", false, "a read did not return the data of a preceding put"},
    {ASK_RACE, true, NULL, false, NULL},
    {ASK_READ, true, "", false,
     "after concurrent puts, the stored object is not from the put that succeeded"},
    {ASK_LIST, false, "", false, "a listing did not show previously written objects in order"},
    {ASK_REMOVE, false, NULL, false, NULL},
    {ASK_REMOVE, true, NULL, false, NULL},
    {ASK_READ, false, NULL, false, "a read returned a deleted object"},
    {ASK_READ, true, NULL, false, "a read returned a deleted object"},
    {ASK_LIST, false, NULL, false, "a listing showed a deleted object"},
    /* After a failure only. */
    {ASK_REMOVE, false, NULL, false, NULL},
    {ASK_REMOVE, true, NULL, false, NULL},
};

enum { STEPS_CLEANING = HF_COUNT_OF(steps) - 2 };

/* One of the puts that race for a name. Each has other bytes, so that a read shows which one was
 * stored. */
struct racer {
    struct hf_blob_req req;
    struct probe *probe;
    char body[BODY_SIZE];
};

struct probe {
    struct hf_blob *blob;
    hf_blob_probe_cb cb;
    void *arg;
    unsigned step;
    struct hf_blob_req req;
    struct racer racers[RACERS];
    unsigned racers_under_way;
    int winner; /* -1: none yet */
    unsigned probes;
    bool may_be_bad_luck; /* the first failure can be the network's: worth another probe */
    enum hf_status status;
    struct hf_error error;
    char prefix[64];
    char twice[80];
    char race[80];
};

static void probe_start(struct probe *probe, unsigned step);

/* Fresh random names: what an earlier probe or another daemon left must not matter. */
static void probe_begin(struct probe *probe)
{
    char hex[33];

    probe->probes++;
    probe->may_be_bad_luck = false;
    probe->status = HF_OK;
    hf_random_hex(hex, 16);
    snprintf(probe->prefix, sizeof probe->prefix, "probe/%s-", hex);
    snprintf(probe->twice, sizeof probe->twice, "%stwice", probe->prefix);
    snprintf(probe->race, sizeof probe->race, "%srace", probe->prefix);
    probe_start(probe, 0);
}

/* Reports the outcome, or begins anew when the failure may have been the network's. */
static void probe_end(struct probe *probe)
{
    if (probe->status != HF_OK && probe->may_be_bad_luck && probe->probes < PROBES_MAX &&
        !probe->blob->is_closing) {
        hf_log_warn("store.probed_again", "reason=%s", hf_log_quote(probe->error.text).text);
        probe_begin(probe);
        return;
    }
    hf_blob_probe_cb cb = probe->cb;
    void *arg = probe->arg;
    enum hf_status status = probe->status;
    struct hf_error error = probe->error;

    for (unsigned i = 0; i < RACERS; i++)
        hf_blob_req_release(&probe->racers[i].req);
    hf_blob_req_release(&probe->req);
    hf_free(probe);
    cb(arg, status, status == HF_OK ? NULL : &error);
}

/* The first failure counts; what the clean-up meets after it does not. */
static void probe_note(struct probe *probe, enum hf_status status, const char *text,
                       const char *detail)
{
    if (probe->status != HF_OK)
        return;
    probe->may_be_bad_luck = status == HF_UNKNOWN;
    probe->status = hf_error_set(&probe->error, status, "store probe: %s%s%s", text,
                                 detail[0] != '\0' ? ": " : "", detail);
}

static void probe_broken(struct probe *probe, const char *promise)
{
    probe_note(probe, HF_INVALID, promise,
               "records would be lost, so Holdfast cannot use this store");
}

static void probe_not_atomic(struct probe *probe)
{
    probe_note(probe, probe->blob->is_object_store ? HF_CONFLICT : HF_INVALID,
               "more than one concurrent put of the same object succeeded",
               "two leaders could overwrite each other's records. Use a server with atomic "
               "conditional writes; MinIO has them only with a single pool");
}

/* Notes a refusal that the network can cause as well: a put that was sent twice is refused because
 * of its own first copy. If that is the first failure, the probe is repeated. */
static void probe_refused(struct probe *probe, const char *promise)
{
    bool is_first = probe->status == HF_OK;

    probe_broken(probe, promise);
    if (is_first)
        probe->may_be_bad_luck = true;
}

/* True when the status is HF_OK or `other`, the two that say something about the promise. Anything
 * else is noted as "no answer": the store may be fit, and only failed to reply. */
static bool probe_answered(struct probe *probe, const struct hf_blob_req *req,
                           enum hf_status status, enum hf_status other)
{
    if (status == HF_OK || status == other)
        return true;
    probe_note(probe, status, "request failed", req->error.text);
    return false;
}

/* Compares an answer with what the step promises, and notes the first failure. */
static void probe_judge(struct probe *probe, enum hf_status status)
{
    const struct hf_blob_req *req = &probe->req;
    const char *text = steps[probe->step].text;
    bool is_kept = true;

    if (steps[probe->step].at_race && text != NULL)
        text = probe->racers[probe->winner].body;
    switch (steps[probe->step].ask) {
    case ASK_PUT:
        if (!probe_answered(probe, req, status, HF_EXISTS))
            return;
        is_kept = (status == HF_EXISTS) == steps[probe->step].is_taken;
        break;
    case ASK_READ:
        if (!probe_answered(probe, req, status, HF_NOT_FOUND))
            return;
        is_kept = text == NULL ? status == HF_NOT_FOUND
                               : status == HF_OK && hf_bytes_equal(hf_buf_bytes(&req->data),
                                                                   HF_BYTES_OF_STRING(text));
        break;
    case ASK_LIST:
        if (!probe_answered(probe, req, status, HF_OK))
            return;
        is_kept = text == NULL ? req->entry_count == 0
                               : req->entry_count == 2 && !req->more &&
                                     strcmp(req->entries[0].name, probe->race) == 0 &&
                                     strcmp(req->entries[1].name, probe->twice) == 0;
        break;
    case ASK_REMOVE:
    case ASK_RACE:
        (void)probe_answered(probe, req, status, HF_OK);
        return;
    }
    if (!is_kept && probe->step == 0)
        probe_refused(probe, steps[0].promise);
    else if (!is_kept)
        probe_broken(probe, steps[probe->step].promise);
}

/* After a failure the names are cleaned up before the end; the last steps have removed them
 * already. A store that was closed meanwhile takes no more calls, and has not kept all promises. */
static void probe_advance(struct probe *probe)
{
    unsigned next = probe->step + 1;

    if (probe->blob->is_closing)
        probe_note(probe, HF_CANCELED, "the store was closed", "");
    if (probe->blob->is_closing || next == HF_COUNT_OF(steps) ||
        (next == STEPS_CLEANING && probe->status == HF_OK))
        probe_end(probe);
    else
        probe_start(probe, probe->status != HF_OK && next < STEPS_CLEANING ? STEPS_CLEANING : next);
}

static void probe_pairs_cb(void *arg, enum hf_status status, const char *error)
{
    if (status == HF_CONFLICT)
        probe_not_atomic(arg);
    else if (status != HF_OK)
        probe_note(arg, status, "too many requests failed to test concurrent puts", error);
    probe_advance(arg);
}

/* Many servers implement the S3 API, and each other API has one implementation. The probe's objects must
 * still exist: on versitygw 1.8, two puts can both succeed while deletions empty their directory. */
static bool probe_races_pairs(const struct probe *probe)
{
    return steps[probe->step].ask == ASK_LIST && steps[probe->step].text != NULL &&
           probe->status == HF_OK && !probe->blob->is_closing &&
           strcmp(probe->blob->ops->scheme, "s3") == 0;
}

static void probe_step_cb(struct hf_blob_req *req, enum hf_status status)
{
    struct probe *probe = HF_CONTAINER_OF(req, struct probe, req);
    char prefix[sizeof probe->prefix];

    probe_judge(probe, status);
    if (!probe_races_pairs(probe)) {
        probe_advance(probe);
        return;
    }
    snprintf(prefix, sizeof prefix, "probe/pairs-%.40s", probe->prefix + strlen("probe/"));
    hf_blob_pairs_race(probe->blob, prefix, probe_pairs_cb, probe);
}

static void probe_racer_cb(struct hf_blob_req *req, enum hf_status status)
{
    struct racer *racer = HF_CONTAINER_OF(req, struct racer, req);
    struct probe *probe = racer->probe;

    /* A throttled racer has lost. The read that follows shows that it did not write. */
    if (!req->throttled && probe_answered(probe, req, status, HF_EXISTS) && status == HF_OK) {
        if (probe->winner >= 0)
            probe_not_atomic(probe);
        probe->winner = (int)(racer - probe->racers);
    }
    if (--probe->racers_under_way > 0)
        return;
    if (probe->winner < 0)
        probe_refused(probe, "none of the concurrent puts of the same object succeeded");
    probe_advance(probe);
}

/* All puts start within one turn of the loop, so that the server has them at the same time. */
static void probe_race(struct probe *probe)
{
    probe->winner = -1;
    probe->racers_under_way = RACERS;
    for (unsigned i = 0; i < RACERS; i++) {
        struct racer *racer = &probe->racers[i];
        racer->probe = probe;
        racer->req.may_yield = i > 0;
        snprintf(racer->body, sizeof racer->body, "racer %u", i);
        hf_blob_create(probe->blob, &racer->req, probe->race, HF_BYTES_OF_STRING(racer->body),
                       probe_racer_cb);
    }
}

static void probe_start(struct probe *probe, unsigned step)
{
    struct hf_blob *blob = probe->blob;
    struct hf_blob_req *req = &probe->req;
    const char *name = steps[step].at_race ? probe->race : probe->twice;

    probe->step = step;
    switch (steps[step].ask) {
    case ASK_PUT:
        hf_blob_create(blob, req, name, HF_BYTES_OF_STRING(steps[step].text), probe_step_cb);
        return;
    case ASK_RACE:
        probe_race(probe);
        return;
    case ASK_READ:
        hf_blob_read(blob, req, name, 0, 0, BODY_SIZE, probe_step_cb);
        return;
    case ASK_LIST:
        hf_blob_list(blob, req, probe->prefix, "", probe_step_cb);
        return;
    case ASK_REMOVE:
        hf_blob_remove(blob, req, name, probe_step_cb);
        return;
    }
}

void hf_blob_probe(struct hf_blob *blob, hf_blob_probe_cb cb, void *arg)
{
    struct probe *probe = hf_calloc(1, sizeof *probe);

    /* Some 20 KB at the start of the process: without them nothing else would work either. */
    hf_assert(probe != NULL);
    probe->blob = blob;
    probe->cb = cb;
    probe->arg = arg;
    probe_begin(probe);
}
