/* What the API server is asked, and what is known of the Lease by its answers.
 *
 * One call is under way at a time: a read, a claim or a release. A watch runs beside it and tells
 * of changes by others. Answers to calls are the truth; an event of the watch may be older than
 * what is known. Therefore a holder gives way to an event of the watch only after a call has
 * confirmed it.
 *
 * A claim without an answer may have been carried out, or may still be: the Lease is in doubt
 * until it has been read. */
#include "backends/kubernetes/election_kubernetes_parts.h"

#include "backends/common/json_buf.h"
#include "base/log.h"
#include "loop/clock.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    RETRY_AFTER_S_MAX = 60,
    CONFLICT_MS = 20, /* first pause after repeated conflicts; doubles up to the retry period */
    /* timeoutSeconds of a watch. add_jitter() makes it up to twice that, so that the watches of all
     * replicas do not end together. */
    WATCH_S = 240,
    /* A watch that lived for so long is opened again without a growing pause. */
    WATCH_GOOD_MS = 10 * 1000,
    WATCH_STALL_MS = 180 * 1000, /* the server sends a bookmark each minute */
    WATCH_PAUSE_MS_MAX = 60 * 1000,
    WATCH_REFUSED_MS = 300 * 1000, /* after a 403: the right may have been granted meanwhile */
    TROUBLE_LOG_MS = 60 * 1000, /* one line of the log in that time while the API server is away */
};

/* Returns ms, made longer by a random part of up to `percent` per cent, so that replicas do not
 * all call at one moment. */
static uint64_t add_jitter(uint64_t ms, unsigned percent)
{
    uint32_t random;

    hf_random_bytes(&random, sizeof random);
    return ms + ms * percent / 100 * (random >> 8) / (1 << 24);
}

static bool is_deposed(const struct election *e)
{
    return e->seen.object != NULL && e->deposed[0] != '\0' &&
           strcmp(e->seen.holder, e->deposed) == 0;
}

/* ------------------------------------------------------------------------- what is known */

/* Remembers a Lease that a call or the watch has brought; moves `lease` and leaves it zeroed.
 *
 * After each change the Lease may not be taken for the duration that it states, by this
 * process's own clock. renewTime is not looked at: the clocks of two machines may differ. A new
 * holder ends this replica's grant at once. */
static void lease_seen(struct election *e, struct hf_kube_lease *lease, uint64_t now)
{
    bool is_new = e->seen.object == NULL || strcmp(lease->version, e->seen.version) != 0 ||
                  strcmp(lease->uid, e->seen.uid) != 0;
    uint64_t duration_ms = lease->duration_ms != 0 ? lease->duration_ms : e->lease_duration_ms;
    char why[HF_KUBE_HOLDER_MAX + 64];

    hf_kube_lease_release(&e->seen);
    e->seen = *lease;
    *lease = (struct hf_kube_lease){0};
    if (is_new) {
        e->free_at_ms = e->seen.holder[0] == '\0' ? now : now + duration_ms;
        e->is_checked = e->seen.holder[0] == '\0';
        e->had_grace = false;
        e->watch_version[0] = '\0';
    }
    if (!is_deposed(e))
        e->deposed[0] = '\0';
    if (e->stands && e->holds && !is_ours(e)) {
        if (e->seen.holder[0] == '\0')
            snprintf(why, sizeof why, "the lease was given up by somebody else");
        else
            snprintf(why, sizeof why, "the lease was taken by %s", e->seen.holder);
        hf_kube_election_lost(e, HF_CONFLICT, why);
    }
}

/* The Lease does not exist. A replica may make a new one at once if it held the old one, if that
 * one was free, or if there never was one. Otherwise the holder may still lead: wait until
 * free_at_ms. */
static void lease_gone(struct election *e, const char *version, uint64_t now)
{
    char kept[HF_KUBE_VERSION_MAX + 1];
    int64_t transitions = e->seen.transitions;
    bool is_free = e->seen.version[0] == '\0' || is_ours(e) || is_deposed(e) ||
                   (e->seen.object != NULL && e->seen.holder[0] == '\0');

    if (is_free)
        e->free_at_ms = now;
    if (e->seen.object != NULL)
        hf_log_warn("election.lease_gone", "lease=%s/%s holder=%s", e->lease_namespace,
                    e->lease_name, hf_log_quote(e->seen.holder).text);
    snprintf(kept, sizeof kept, "%s", version);
    hf_kube_lease_release(&e->seen);
    memcpy(e->seen.version, kept, sizeof kept);
    e->seen.transitions = transitions;
    e->is_checked = is_free;
    e->had_grace = true;
    e->deposed[0] = '\0';
}

bool hf_kube_election_may_take(const struct election *e, uint64_t now)
{
    if (is_deposed(e))
        return true;
    return now >= e->free_at_ms && e->is_checked;
}

/* ------------------------------------------------------------------------------- trouble */

/* Remembers since when the API server fails, without a line in the log. */
static void trouble_note(struct election *e, uint64_t now)
{
    if (e->trouble_ms != 0)
        return;
    e->trouble_ms = now;
    e->trouble_log_ms = 0;
    e->trouble.text[0] = '\0';
}

/* Remembers why the API server fails, and logs it at most once in TROUBLE_LOG_MS. */
static void trouble_begin(struct election *e, const struct hf_error *why, uint64_t now)
{
    trouble_note(e, now);
    e->trouble = *why;
    if (e->trouble_log_ms != 0 && now - e->trouble_log_ms < TROUBLE_LOG_MS)
        return;
    e->trouble_log_ms = now;
    hf_log_warn("election.unavailable", "lease=%s/%s for_ms=%" PRIu64 " error=%s",
                e->lease_namespace, e->lease_name, now - e->trouble_ms,
                hf_log_quote(why->text).text);
}

/* The API server answers again. */
static void trouble_end(struct election *e, uint64_t now)
{
    uint64_t grace_ms = 3 * e->retry_period_ms;

    if (e->trouble_ms == 0)
        return;
    if (e->trouble_log_ms != 0)
        hf_log_info("election.available", "lease=%s/%s after_ms=%" PRIu64, e->lease_namespace,
                    e->lease_name, now - e->trouble_ms);
    e->trouble_ms = 0;
    /* The holder could not renew the Lease either, and gets three retry periods to do so. Only
     * once for each version of the Lease: with a server that fails now and then, the Lease of a
     * dead holder would never become free. */
    if (!e->had_grace && !is_ours(e) && e->seen.object != NULL && e->seen.holder[0] != '\0' &&
        e->free_at_ms < now + grace_ms) {
        e->free_at_ms = now + grace_ms;
        e->is_checked = false;
        e->had_grace = true;
    }
}

/* Builds the error from the Status object in the body of a refusal, for the log. */
static void error_of_refusal(struct hf_error *out, const char *what,
                             const struct hf_http_request *request)
{
    const struct hf_buf *text = &request->response;
    json_auto_t *body =
        text->size != 0 ? json_loadb((char *)text->data, text->size, 0, NULL) : NULL;
    const char *message = hf_json_text(body, "message");

    hf_error_set(
        out, HF_UNAVAILABLE, "%s: HTTP %d%s%s%.300s", what, request->code,
        request->code == 403 ? " (its Role needs get, create, update and watch of leases)" : "",
        message[0] != '\0' ? ": " : "", message);
}

/* --------------------------------------------------------------------------------- calls */

static void call_done(struct hf_http_request *request, enum hf_status status);

/* Writes the Lease into e->body with this process as its holder, or "" for CALL_RELEASE. A release
 * states a duration of 1 s, as client-go does: the API server refuses 0. False: no memory. */
static bool claim_write(struct election *e, enum call call, uint64_t now)
{
    uint64_t us = hf_clock_wall_ms() * 1000;
    struct hf_error why;

    /* renewTime must differ from that of the last claim. The API server keeps the
     * resourceVersion of an object that a PUT leaves as it was, and other replicas would see no
     * renewal. */
    if (us <= e->claim_us && e->claim_us - us < 1000)
        us = e->claim_us + 1;
    e->claim_us = us;
    struct hf_kube_claim claim = {
        .lease_namespace = e->lease_namespace,
        .lease_name = e->lease_name,
        .holder = call == CALL_RELEASE ? "" : e->identity,
        .duration_s = call == CALL_RELEASE ? 1 : (e->lease_duration_ms + 999) / 1000,
        .now_us = us,
    };
    enum hf_status status = hf_kube_lease_claim(&e->seen, &claim, &e->body);
    if (status == HF_OK)
        return true;
    hf_error_set(&why, status, "no memory to renew the lease");
    trouble_begin(e, &why, now);
    e->next_ms = now + e->retry_period_ms;
    return false;
}

void hf_kube_election_call(struct election *e, enum call call, uint64_t now)
{
    static const char *const methods[] = {
        [CALL_READ] = "GET", [CALL_CLAIM] = "PUT", [CALL_RELEASE] = "PUT"};
    /* A Lease that does not exist is created, another one replaced. */
    bool is_new = call != CALL_READ && e->seen.object == NULL;
    struct hf_buf response = e->request.response;
    struct hf_error err;

    if (call != CALL_READ && !claim_write(e, call, now))
        return;
    if (hf_kube_access_refresh(&e->access, false, now, &err))
        hf_log_info("election.token_read", "file=%s",
                    hf_log_quote(hf_kube_access_source(&e->access)).text);
    hf_buf_clear(&response);
    e->retry_after = (struct hf_http_field){.name = "Retry-After",
                                            .value = e->retry_after_text,
                                            .value_size = sizeof e->retry_after_text};
    e->request = (struct hf_http_request){
        .arg = e,
        .method = is_new ? "POST" : methods[call],
        .url = is_new ? e->list_url : e->item_url,
        .headers = e->headers,
        .header_count =
            hf_kube_access_headers(&e->access, "application/json", call != CALL_READ, e->headers),
        .body = call == CALL_READ ? (struct hf_bytes){0} : hf_buf_bytes(&e->body),
        .may_resend = call == CALL_READ,
        .connect_ms = e->call_ms_max,
        .total_ms = e->call_ms_max,
        .fields = &e->retry_after,
        .field_count = 1,
        .response = response,
    };
    e->call = call;
    e->sent_ms = now;
    e->missed_event = false;
    hf_http_start(e->client, &e->request, call_done);
}

/* Sets when to call again after a failure: a retry period after the failed call was *sent*, so
 * that a call that timed out does not cost another period. Candidates wait up to 2.2 periods,
 * the holder up to 1.2, so that the holder comes first. Retry-After is obeyed, up to a minute. */
static void retry_later(struct election *e, uint64_t now)
{
    uint64_t pause_ms = e->stands && is_ours(e) ? add_jitter(e->retry_period_ms, 20)
                                                : add_jitter(e->retry_period_ms, 120);
    char *end;

    if (!e->stands)
        pause_ms = e->retry_period_ms / 4;
    e->next_ms = e->sent_ms + pause_ms;
    if (e->next_ms < now + e->retry_period_ms / 10)
        e->next_ms = now + e->retry_period_ms / 10;
    if (e->request.code == 0 || !isdigit((unsigned char)e->retry_after_text[0]))
        return;
    uint64_t seconds = strtoull(e->retry_after_text, &end, 10);
    if (seconds > RETRY_AFTER_S_MAX)
        seconds = RETRY_AFTER_S_MAX;
    if (e->next_ms < now + seconds * 1000)
        e->next_ms = now + seconds * 1000;
}

/* 409: another replica wrote the Lease since it was read. Reads it again, at once after the
 * first conflict and after a growing pause when conflicts follow each other. */
static void call_conflict(struct election *e, uint64_t now)
{
    uint64_t pause_ms;

    if (now - e->conflict_ms > 5 * e->retry_period_ms)
        e->conflicts = 0;
    e->conflict_ms = now;
    pause_ms = e->conflicts == 0 ? 0 : add_jitter((uint64_t)CONFLICT_MS << e->conflicts, 100);
    if (e->conflicts < 16)
        e->conflicts++;
    e->must_read = true;
    e->next_ms = now + (pause_ms < e->retry_period_ms ? pause_ms : e->retry_period_ms);
    if (is_deposed(e) && --e->depose_tries == 0)
        e->deposed[0] = '\0'; /* the holder goes on renewing, so its process is alive */
}

/* Neither the Lease nor a conflict came back. Decides whether a claim may still be carried out,
 * when to call again, and whether a new token helps (401). */
static void call_failed(struct election *e, enum hf_status status, uint64_t now)
{
    const struct hf_http_request *request = &e->request;
    struct hf_error why, token_why = {0};

    if (status != HF_OK)
        why = request->error;
    else
        error_of_refusal(&why, request->method, request);
    if (e->call != CALL_READ) {
        /* After a 4xx, or when the request never reached the server, nothing was written. After
         * any other failure the claim may take effect later: the Lease is in doubt until it has
         * been read. */
        bool is_sure = status == HF_OK ? request->code >= 400 && request->code < 500
                                       : !request->may_have_arrived;
        e->is_in_doubt = e->is_in_doubt || !is_sure;
        e->must_read = e->must_read || !is_sure || request->code == 404;
    }
    retry_later(e, now);
    if (request->code == 401) {
        if (hf_kube_access_refresh(&e->access, true, now, &token_why)) {
            hf_log_info("election.token_read", "file=%s reason=\"the last one was refused\"",
                        hf_log_quote(hf_kube_access_source(&e->access)).text);
            e->next_ms = now;
            return;
        }
        if (token_why.text[0] != '\0')
            hf_error_wrap(&why, why.status, "%s", token_why.text);
    }
    trouble_begin(e, &why, now);
}

/* A read has brought the Lease, or lease is NULL: there is none (404). Ends every doubt. A read
 * that took a retry period or longer counts as trouble of the API server, and gives the holder
 * the grace of trouble_end. */
static void read_done(struct election *e, struct hf_kube_lease *lease, uint64_t now)
{
    if (now - e->sent_ms >= e->retry_period_ms)
        trouble_note(e, e->sent_ms);
    if (e->trouble_ms != 0 && e->trouble_log_ms != 0 && !e->is_refused) {
        e->watch_pause_ms = 0;
        e->watch_next_ms = now;
    }
    trouble_end(e, now);
    /* A working watch reports this version, too. If it has not done so in two retry periods,
     * hf_kube_election_watch opens a new one. */
    if (lease != NULL && e->sees && e->due_version[0] == '\0' && e->seen.version[0] != '\0' &&
        hf_kube_lease_is_later(lease, &e->seen)) {
        memcpy(e->due_version, lease->version, sizeof e->due_version);
        e->due_ms = now + 2 * e->retry_period_ms;
    }
    e->must_read = false;
    e->is_in_doubt = false;
    e->poll_at_ms = now + add_jitter(e->lease_duration_ms / 3, 20);
    if (lease != NULL)
        lease_seen(e, lease, now);
    else
        lease_gone(e, e->seen.version, now);
    if (now >= e->free_at_ms)
        e->is_checked = true;
    if (is_ours(e))
        e->renew_at_ms = now;
}

/* The API server has accepted a claim or a release, and answers with the Lease as it stands.
 *
 * The lease counts from when the claim was sent, not from its answer: others may have seen it
 * since then. A claim confirmed after the renew deadline grants nothing, and is renewed at once. */
static void claim_done(struct election *e, struct hf_kube_lease *lease, uint64_t now)
{
    bool was_ours = is_ours(e);

    trouble_end(e, now);
    e->conflicts = 0;
    e->is_in_doubt = false;
    e->must_read = e->missed_event;
    lease_seen(e, lease, now);
    if (e->call == CALL_RELEASE || !is_ours(e))
        return;
    if (!was_ours)
        hf_log_info("election.claimed", "lease=%s/%s holder=%s transitions=%" PRId64,
                    e->lease_namespace, e->lease_name, hf_log_quote(e->identity).text,
                    e->seen.transitions);
    e->renew_at_ms = e->sent_ms + e->retry_period_ms;
    if (e->stands && now < e->sent_ms + e->renew_deadline_ms) {
        e->valid_until_ms = e->sent_ms + e->renew_deadline_ms;
        hf_kube_election_granted(e);
    }
}

/* Ends each call: 200 and 201 bring a Lease, 404 to a read means that there is none, 409 is a
 * conflict. */
static void call_done(struct hf_http_request *request, enum hf_status status)
{
    struct election *e = request->arg;
    uint64_t now = hf_clock_now_ms();
    struct hf_kube_lease lease = {0};
    bool is_good = status == HF_OK && (request->code == 200 || request->code == 201);
    struct hf_error err;

    if (e->is_finishing) {
        e->call = CALL_NONE;
        return;
    }
    if (is_good) {
        status = hf_kube_lease_parse(&lease, hf_buf_bytes(&request->response), &err);
        if (status != HF_OK) {
            request->error = err;
            request->may_have_arrived = true;
            is_good = false;
        }
    }
    if (is_good && e->call == CALL_READ)
        read_done(e, &lease, now);
    else if (is_good)
        claim_done(e, &lease, now);
    else if (status == HF_OK && request->code == 404 && e->call == CALL_READ)
        read_done(e, NULL, now);
    else if (status == HF_OK && request->code == 409)
        call_conflict(e, now);
    else
        call_failed(e, status, now);
    hf_kube_lease_release(&lease);
    e->call = CALL_NONE;
    hf_kube_election_step(e);
}

/* --------------------------------------------------------------------------------- watch */

/* ADDED, MODIFIED or DELETED. Events that are older than what a call has shown are dropped. */
static void watch_event(struct election *e, const char *type, struct hf_kube_lease *lease)
{
    uint64_t now = hf_clock_now_ms();
    bool is_deleted = strcmp(type, "DELETED") == 0;

    e->due_version[0] = '\0';
    if (e->seen.version[0] != '\0' && !hf_kube_lease_is_later(lease, &e->seen))
        return;
    if (e->call == CALL_CLAIM || e->call == CALL_RELEASE) {
        /* Usually the event is the echo of the claim under way. Any other is checked by a read
         * after the answer. */
        e->missed_event = e->missed_event || is_deleted || strcmp(lease->holder, e->identity) != 0;
    } else if (is_ours(e) && (is_deleted || strcmp(lease->holder, e->identity) != 0)) {
        e->must_read = true;
    } else if (is_deleted) {
        lease_gone(e, lease->version, now);
    } else {
        lease_seen(e, lease, now);
    }
}

/* One event of the watch: a line of JSON {type, object}. False ends the watch. */
static bool watch_line_cb(struct hf_http_request *request, struct hf_bytes line)
{
    struct election *e = request->arg;
    struct hf_error err;

    if (e->is_finishing)
        return false;
    json_auto_t *event = json_loadb((const char *)line.data, line.size, 0, NULL);
    const char *type = hf_json_text(event, "type");
    json_t *object = json_object_get(event, "object");
    const json_t *metadata = json_object_get(object, "metadata");
    const char *version = hf_json_text(metadata, "resourceVersion");
    struct hf_kube_lease lease = {0};
    bool goes_on = true;

    if (type[0] == '\0' || strcmp(type, "ERROR") == 0) {
        /* Usually 410 Gone: the resourceVersion is too old. Read the Lease again and watch from
         * there. */
        hf_log_debug("election.watch_error", "message=%s",
                     hf_log_quote(hf_json_text(object, "message")).text);
        e->must_read = true;
        e->watch_version[0] = '\0';
        goes_on = false;
    } else if (strcmp(type, "BOOKMARK") == 0) {
        if (version[0] != '\0' && strlen(version) < sizeof e->watch_version)
            snprintf(e->watch_version, sizeof e->watch_version, "%s", version);
    } else if (strcmp(hf_json_text(metadata, "name"), e->lease_name) == 0) {
        if (hf_kube_lease_take(&lease, object, &err) == HF_OK)
            watch_event(e, type, &lease);
        else
            e->must_read = true;
        hf_kube_lease_release(&lease);
    }
    hf_kube_election_soon(e);
    return goes_on;
}

static void watch_head_cb(struct hf_http_request *request)
{
    struct election *e = request->arg;

    if (request->code == 200) {
        e->sees = true;
        e->due_version[0] = '\0';
        e->is_refused = false;
        trouble_end(e, hf_clock_now_ms());
    }
}

/* The watch has ended. Sets when to open the next one:
 *
 *    canceled by a resignation      at once
 *    403, no right to watch         after WATCH_REFUSED_MS; until then the Lease is read at times
 *    it worked for WATCH_GOOD_MS    soon: API servers end watches in regular use
 *    anything else                  after a pause that doubles up to WATCH_PAUSE_MS_MAX */
static void watch_done(struct hf_http_request *request, enum hf_status status)
{
    struct election *e = request->arg;
    uint64_t now = hf_clock_now_ms();
    bool was_seeing = e->sees;
    struct hf_error why;

    e->is_watching = false;
    e->sees = false;
    e->due_version[0] = '\0';
    if (e->is_finishing)
        return;
    if (e->is_left) {
        e->is_left = false;
        e->watch_pause_ms = 0;
        e->watch_next_ms = now;
    } else if (!was_seeing && status == HF_OK && request->code == 403) {
        if (!e->is_refused) {
            error_of_refusal(&why, "GET with watch", request);
            hf_log_warn("election.watch_refused", "lease=%s/%s error=%s then=%s",
                        e->lease_namespace, e->lease_name, hf_log_quote(why.text).text,
                        "\"reads it now and then instead\"");
        }
        e->is_refused = true;
        e->watch_next_ms = now + WATCH_REFUSED_MS;
    } else if (was_seeing && now - e->watch_started_ms >= WATCH_GOOD_MS) {
        e->watch_pause_ms = 0;
        e->watch_next_ms = now + add_jitter(e->retry_period_ms / 10, 500);
    } else {
        e->watch_pause_ms = e->watch_pause_ms == 0 ? e->retry_period_ms : 2 * e->watch_pause_ms;
        if (e->watch_pause_ms > WATCH_PAUSE_MS_MAX)
            e->watch_pause_ms = WATCH_PAUSE_MS_MAX;
        e->watch_next_ms = now + add_jitter(e->watch_pause_ms, 50);
    }
    if (status == HF_OK && request->code == 410) {
        e->watch_version[0] = '\0';
        e->must_read = true;
    }
    /* A broken watch may mean that the API server is away. A call soon shows whether it is. */
    if (status != HF_OK && status != HF_CANCELED) {
        trouble_note(e, now);
        if (e->poll_at_ms > now + e->retry_period_ms)
            e->poll_at_ms = now + add_jitter(e->retry_period_ms / 2, 100);
    }
    hf_kube_election_step(e);
}

/* Opens a watch of this one Lease, from the newest version that is known. Bookmarks (one a
 * minute) show that the connection is alive, and keep the version fresh. */
static void watch_start(struct election *e, uint64_t now)
{
    unsigned seconds = (unsigned)add_jitter(WATCH_S, 100);
    char url[HF_KUBE_URL_MAX];

    snprintf(url, sizeof url,
             "%s?watch=1&fieldSelector=metadata.name%%3D%s&resourceVersion=%s"
             "&allowWatchBookmarks=true&timeoutSeconds=%u",
             e->list_url, e->lease_name,
             e->watch_version[0] != '\0' ? e->watch_version : e->seen.version, seconds);
    struct hf_buf response = e->watch.response;
    hf_buf_clear(&response);
    e->watch = (struct hf_http_request){
        .arg = e,
        .method = "GET",
        .url = url,
        .headers = e->watch_headers,
        .header_count =
            hf_kube_access_headers(&e->access, "application/json", false, e->watch_headers),
        .connect_ms = e->call_ms_max,
        .total_ms = (seconds + 30) * 1000ull,
        .stall_ms = WATCH_STALL_MS,
        .on_head = watch_head_cb,
        .on_line = watch_line_cb,
        .line_max = HF_KUBE_ANSWER_BYTES_MAX,
        .response = response,
    };
    e->is_watching = true;
    e->watch_started_ms = now;
    hf_http_start(e->client, &e->watch, watch_done);
}

uint64_t hf_kube_election_watch(struct election *e, uint64_t now)
{
    if (e->sees && e->due_version[0] != '\0') {
        if (now < e->due_ms)
            return e->due_ms;
        hf_log_warn("election.watch_silent", "lease=%s/%s", e->lease_namespace, e->lease_name);
        e->due_version[0] = '\0';
        e->sees = false;
        hf_http_cancel(&e->watch);
    }
    if (e->is_watching || !e->stands || e->seen.object == NULL || e->must_read)
        return UINT64_MAX;
    if (now < e->watch_next_ms)
        return e->watch_next_ms;
    watch_start(e, now);
    return UINT64_MAX;
}
