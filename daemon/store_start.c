/* The checks of daemon/store_start.h, one after the other:
 *
 *   start_read -> mark_read -- found --> not moved -> probe -> guard -> done
 *                           -- no mark --> list everything
 *                                -- nothing there --> write the mark -> start_read
 *                                -- something there --> read once more, then HF_FOREIGN
 *
 * The mark is read again after it was written, also when the write says EXISTS or UNKNOWN: of
 * replicas that start at the same time one makes the store, and all take the id that is
 * there.
 */
#include "daemon/store_start.h"

#include "backends/common/blob_probe.h"
#include "base/log.h"
#include "base/mutant.h"
#include "loop/clock.h"
#include "store/marker.h"
#include "store/moved.h"

#include <stdio.h>

enum { MARK_MAX = 4096 };

static void start_read(struct hf_store_start *s);

HF_PRINTF(3, 4)
/* Ends the checks. After `done` the daemon may release the struct, so nothing touches it. */
static void start_failed(struct hf_store_start *s, enum hf_status status, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(s->error, sizeof s->error, format, args);
    va_end(args);
    s->done(s, status);
}

/* For the callback of a call: a daemon that is told to stop closes the store, which then takes no
 * further call. */
static enum hf_status status_of(const struct hf_store_start *s, enum hf_status status)
{
    return s->blob->is_closing ? HF_CANCELED : status;
}

/* HF_FULL passes: a full disk must not keep the daemon from serving reads and renewals, or
 * from deleting. What is asked here was asked when the store was made as well. */
static bool has_passed(struct hf_store_start *s, enum hf_status status, const struct hf_error *err)
{
    if (status != HF_OK && status != HF_FULL) {
        start_failed(s, status, "%s", err->text);
        return false;
    }
    if (status == HF_FULL)
        hf_log_warn("store.full", "error=%s", hf_log_quote(err->text).text);
    return true;
}

/* A bucket that lets the second put through overwrites objects, and with them other leaders'
 * records. */
static void guard_asked(void *arg, enum hf_status status, const struct hf_error *err)
{
    struct hf_store_start *s = arg;

    if (has_passed(s, status, err))
        s->done(s, HF_OK);
}

/* Buckets are asked about an old name, too. */
static void guard_ask(struct hf_store_start *s)
{
    if (hf_blob_guard_is_due(s->guard))
        hf_blob_guard_ask(s->guard, &s->wait, guard_asked, s);
    else
        s->done(s, HF_OK);
}

/* The marker does not show that a store is in use, because a start that was refused has written it. */
static void log_listed(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_store_start *s = req->arg;

    status = status_of(s, status);
    if (status != HF_OK) {
        start_failed(s, status, "%s", req->error.text);
    } else if (req->entry_count == 0) {
        s->done(s, HF_INVALID);
    } else {
        s->is_not_atomic = true;
        hf_log_error("store.not_atomic", "store=%s error=%s", hf_log_quote(s->url).text,
                     hf_log_quote(s->error).text);
        guard_ask(s);
    }
}

static void new_names_probed(void *arg, enum hf_status status, const struct hf_error *err)
{
    struct hf_store_start *s = arg;

    if (status_of(s, status) == HF_CONFLICT) {
        snprintf(s->error, sizeof s->error, "%s", err->text);
        hf_blob_list(s->blob, &s->req, "log/", "", log_listed);
    } else if (has_passed(s, status, err)) {
        guard_ask(s);
    }
}

static void moved_read(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_store_start *s = req->arg;

    status = status_of(s, status);
    if (status == HF_OK)
        status = hf_moved_error(hf_buf_bytes(&req->data), &req->error);
    if (status == HF_NOT_FOUND)
        hf_blob_probe(s->blob, new_names_probed, s);
    else
        start_failed(s, status, "%s", req->error.text);
}

static void copy_mark_read(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_store_start *s = req->arg;
    struct hf_error err = {0};

    status = status_of(s, status);
    if (status != HF_OK && status != HF_NOT_FOUND) {
        start_failed(s, status, "%s", req->error.text);
        return;
    }
    s->id = s->log_id;
    status = status == HF_OK && !HF_MUTANT(copy_has_the_id_of_its_source)
                 ? hf_marker_check_copy(s->url, hf_buf_bytes(&req->data), &s->id, &s->made_ms, &err)
                 : HF_OK;
    if (status == HF_OK)
        hf_blob_read(s->blob, &s->req, HF_MOVED_NAME, 0, 0, HF_MOVED_SIZE_MAX, moved_read);
    else
        start_failed(s, status, "%s", err.text);
}

/* Whichever replica wrote the mark, it is read next. */
static void mark_created(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_store_start *s = req->arg;

    status = status_of(s, status);
    if (status == HF_OK)
        hf_log_warn(
            "store.created",
            "store=%s note=\"no store existed, so an empty one was created. If you expected "
            "existing clusters, check the `store` setting and that its disk is mounted\"",
            hf_log_quote(s->url).text);
    if (status == HF_OK || status == HF_EXISTS || status == HF_UNKNOWN)
        start_read(s);
    else
        start_failed(s, status, "%s", req->error.text);
}

/* There is no mark. In an empty place this is a new store. Anything else may be another
 * program's data, or a store whose mark was lost: writing there could destroy it. */
static void all_listed(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_store_start *s = req->arg;

    status = status_of(s, status);
    if (status != HF_OK) {
        start_failed(s, status, "%s", req->error.text);
    } else if (req->entry_count > 0 && !s->looked_again) {
        /* Another replica may have made the store after our look at its mark. */
        s->looked_again = true;
        start_read(s);
    } else if (req->entry_count > 0) {
        struct hf_error err;
        status = hf_marker_missing_error(s->url, req->entries[0].name, &err);
        start_failed(s, status, "%s", err.text);
    } else if (!s->may_create) {
        start_failed(s, HF_NOT_FOUND, HF_STORE_MISSING, s->url);
    } else {
        hf_random_bytes(s->log_id.bytes, sizeof s->log_id.bytes);
        hf_buf_clear(&s->mark);
        if (hf_store_meta_encode(&s->log_id, hf_clock_wall_ms(), &s->mark))
            hf_blob_create(s->blob, &s->req, HF_STORE_META_NAME, hf_buf_bytes(&s->mark),
                           mark_created);
        else
            start_failed(s, HF_NO_MEMORY, "no memory");
    }
}

static void mark_read(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_store_start *s = req->arg;
    struct hf_error err = {0};

    status = status_of(s, status);
    if (status == HF_NOT_FOUND) {
        hf_blob_list(s->blob, &s->req, "", "", all_listed);
        return;
    }
    if (status != HF_OK) {
        start_failed(s, status, "%s", req->error.text);
        return;
    }
    status = hf_marker_check(s->url, hf_buf_bytes(&req->data), &s->log_id, &s->made_ms, &err);
    if (status != HF_OK) {
        start_failed(s, status, "%s", err.text);
        return;
    }
    s->guard = hf_blob_guard_new(s->blob, hf_buf_bytes(&req->data));
    if (s->guard != NULL)
        hf_blob_read(s->blob, &s->req, HF_STORE_COPY_META_NAME, 0, 0, MARK_MAX, copy_mark_read);
    else
        start_failed(s, HF_NO_MEMORY, "no memory");
}

static void start_read(struct hf_store_start *s)
{
    hf_blob_read(s->blob, &s->req, HF_STORE_META_NAME, 0, 0, MARK_MAX, mark_read);
}

void hf_store_start(struct hf_store_start *s, struct hf_blob *blob, const char *url,
                    bool may_create,
                    void (*done)(struct hf_store_start *start, enum hf_status status))
{
    *s = (struct hf_store_start){.blob = blob, .url = url, .may_create = may_create, .done = done};
    hf_buf_init(&s->mark, MARK_MAX);
    s->req.arg = s;
    start_read(s);
}

void hf_store_start_release(struct hf_store_start *s)
{
    hf_blob_guard_free(s->guard);
    hf_blob_req_release(&s->req);
    hf_buf_release(&s->mark);
}
