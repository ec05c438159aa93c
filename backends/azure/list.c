/* Two properties of List Blobs shape this file.
 *
 * It continues only from an opaque marker. The cursor of a call holds that marker and the entries
 * that were not returned yet. For a caller that continues by name, a call also saves the marker of
 * the page on which it ends, and the next call reads that page again and skips the names up to
 * `after`. The marker of the following page would miss a name created between the two pages.
 *
 * In a hierarchical namespace, a recursive listing sorts '/' first: "a/x" comes before "a-b". A
 * tree that fits into one page is sorted here. A larger one is listed one directory at a time, with
 * a stack of frames.
 */
#include "backends/azure/list.h"

#include "backends/common/blob_list_window.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Sorts after every name in a directory. */
#define END_OF_DIRECTORY "\U0010FFFF"

enum {
    CURSOR_MS = 10 * 60 * 1000,
    /* After this many requests, a call returns the names that it has. */
    REQUESTS_ENOUGH = 32,
    REQUESTS_MAX = 100 * 1000,
    PENDING_MAX = 8 * 1024, /* entries of a frame: a page, and the directories held back */
};

/* The listing of one prefix. */
struct frame {
    struct frame *parent;
    char prefix[KEY_MAX];
    /* Its marker is that of the latest page with a name, from which the next call resumes. */
    struct hf_azure_cursor cursor;
    char marker[HF_AZURE_MARKER_SIZE]; /* for the next request */
    bool is_complete;
    /* Sorted. Those before `next` were handled. Directories end with '/'. */
    struct hf_blob_entry *entries;
    size_t count;
    size_t next;
    /* Later pages have only greater names, so the entries up to this name can be handled. */
    char horizon[KEY_MAX];
    char passed[KEY_MAX]; /* a bound for the cursor of the next page */
};

struct walk {
    struct hf_azure_task task;
    struct hf_azure_list_state *state;
    bool by_folder;
    char after[KEY_MAX]; /* a full key; advances with each name that is returned */
    struct frame *top;
    unsigned requests;
};

/* A walk between two calls. */
struct paused_walk {
    struct hf_blob_cursor base;
    struct walk walk;
};

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_directory(const char *name)
{
    return name[strlen(name) - 1] == '/';
}

static void keep_greater(char out[KEY_MAX], const char *name)
{
    if (strcmp(name, out) > 0)
        snprintf(out, KEY_MAX, "%s", name);
}

/* ---------------------------------------------------------------------------- frames */

static void entries_truncate(struct frame *frame, size_t count)
{
    while (frame->count > count)
        hf_free(frame->entries[--frame->count].name);
}

/* Starts the frame at the saved marker that is closest to `after`. */
static void frame_rewind(struct walk *walk, struct frame *frame, bool is_shallow)
{
    struct hf_azure_cursor *cursor = &frame->cursor;
    uint64_t now_ms = hf_clock_now_ms();

    entries_truncate(frame, 0);
    frame->next = 0;
    frame->horizon[0] = cursor->bound[0] = cursor->marker[0] = '\0';
    cursor->scope = hf_hash_of(HF_BYTES_OF_STRING(frame->prefix));
    cursor->is_shallow = is_shallow;
    for (size_t i = 0; i < HF_AZURE_CURSORS; i++) {
        const struct hf_azure_cursor *saved = &walk->state->cursors[i];
        if (saved->marker[0] != '\0' && saved->is_shallow == is_shallow &&
            memcmp(&saved->scope, &cursor->scope, sizeof cursor->scope) == 0 &&
            now_ms - saved->saved_ms < CURSOR_MS && strcmp(saved->bound, walk->after) <= 0 &&
            strcmp(saved->bound, cursor->bound) > 0)
            *cursor = *saved;
    }
    memcpy(frame->marker, cursor->marker, sizeof frame->marker);
    memcpy(frame->passed, cursor->bound, sizeof frame->passed);
}

/* False: no memory. */
static bool frame_push(struct walk *walk, const char *prefix)
{
    struct frame *frame = hf_calloc(1, sizeof *frame);
    bool resumes = walk->after[0] != '\0' && starts_with(walk->after, prefix);

    if (frame == NULL)
        return false;
    snprintf(frame->prefix, sizeof frame->prefix, "%s", prefix);
    frame->parent = walk->top;
    walk->top = frame;
    frame_rewind(walk, frame, walk->by_folder || (walk->state->is_hierarchical && resumes));
    return true;
}

static void frame_pop(struct walk *walk)
{
    struct frame *frame = walk->top;

    walk->top = frame->parent;
    entries_truncate(frame, 0);
    hf_free(frame->entries);
    hf_free(frame);
}

static void walk_release(struct hf_azure_task *task)
{
    struct walk *walk = HF_CONTAINER_OF(task, struct walk, task);

    while (walk->top != NULL)
        frame_pop(walk);
}

/* ---------------------------------------------------------------------------- responses */

struct page {
    const struct hf_object_store *store;
    struct frame *frame;
    /* The smallest and greatest name, the latter without the '/' of a directory. */
    char first[KEY_MAX];
    char last[KEY_MAX];
    char passed[KEY_MAX];
    bool is_unsorted;
    bool is_stray; /* a name is outside the prefix, or belongs to an earlier page */
};

/* Records the position of a name. `name` has room for END_OF_DIRECTORY. */
static void page_note(struct page *page, const char *name, bool is_folder)
{
    char text[KEY_MAX];

    page->is_stray |= !starts_with(name, page->frame->prefix) ||
                      (!is_folder && strcmp(name, page->frame->horizon) < 0);
    page->is_unsorted |= strcmp(name, page->last) < 0;
    if (page->first[0] == '\0' || strcmp(name, page->first) < 0)
        snprintf(page->first, sizeof page->first, "%s", name);
    snprintf(text, sizeof text, "%.*s", (int)(strlen(name) - is_folder), name);
    keep_greater(page->last, text);
    snprintf(text, sizeof text, "%s%s", name, is_folder ? END_OF_DIRECTORY : "");
    keep_greater(page->passed, text);
}

static bool page_add_cb(void *arg, const struct hf_azure_entry *entry)
{
    struct page *page = arg;
    struct frame *frame = page->frame;
    bool needs_slash = entry->kind == HF_AZURE_DIRECTORY && frame->cursor.is_shallow;
    bool is_folder = needs_slash || entry->kind == HF_AZURE_PREFIX;
    char name[KEY_MAX - sizeof END_OF_DIRECTORY];

    if ((size_t)snprintf(name, sizeof name, "%s%s", entry->name, needs_slash ? "/" : "") >=
        sizeof name)
        return true; /* longer than any name that the store accepts */
    page_note(page, name, is_folder);
    if (!is_folder && (entry->kind != HF_AZURE_BLOB || is_directory(name) ||
                       hf_azure_is_placeholder(page->store, name, entry->size)))
        return true;
    struct hf_blob_entry *entries =
        frame->count < PENDING_MAX ? hf_grow(frame->entries, frame->count, sizeof *entries) : NULL;
    if (entries == NULL)
        return false;
    frame->entries = entries;
    char *copy = hf_strdup(name);
    if (copy != NULL)
        entries[frame->count++] = (struct hf_blob_entry){copy, is_folder ? 0 : entry->size,
                                                         is_folder ? 0 : entry->modified_ms,
                                                         entry->is_archived, entry->md5};
    return copy != NULL;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct hf_blob_entry *)a)->name, ((const struct hf_blob_entry *)b)->name);
}

/* Drops the handled entries, sorts the others and moves the frame to its next page. */
static void frame_advance(struct frame *frame, const struct page *page, const char *next_marker)
{
    for (size_t i = 0; i < frame->next; i++)
        hf_free(frame->entries[i].name);
    frame->count -= frame->next;
    if (frame->count > 0) {
        memmove(frame->entries, frame->entries + frame->next,
                frame->count * sizeof *frame->entries);
        qsort(frame->entries, frame->count, sizeof *frame->entries, by_name);
    }
    frame->next = 0;
    if (page->first[0] != '\0') {
        memcpy(frame->cursor.marker, frame->marker, sizeof frame->marker);
        memcpy(frame->cursor.bound, frame->passed, sizeof frame->passed);
        keep_greater(frame->cursor.bound, page->first);
    }
    keep_greater(frame->passed, page->passed);
    keep_greater(frame->horizon, page->last);
    snprintf(frame->marker, sizeof frame->marker, "%s", next_marker);
    frame->is_complete = next_marker[0] == '\0';
}

/* After a failure the frame is unchanged. */
static enum hf_status page_take(struct hf_object_op *op, struct walk *walk, struct hf_error *err)
{
    struct frame *frame = walk->top;
    struct page page = {.store = op->store, .frame = frame};
    struct hf_azure_listing listing = {.visit = page_add_cb, .arg = &page};
    size_t count = frame->count;
    enum hf_status status = hf_azure_listing_parse(hf_buf_bytes(&op->http.response), &listing, err);

    bool has_more = listing.next_marker[0] != '\0';
    bool is_deep = !frame->cursor.is_shallow;
    if (status == HF_OK && (listing.is_hierarchical || (is_deep && page.is_unsorted)))
        walk->state->is_hierarchical = true;
    if (status == HF_OK && is_deep && walk->state->is_hierarchical &&
        (has_more || frame->marker[0] != '\0')) {
        frame_rewind(walk, frame, true);
        return HF_OK;
    }
    if (status == HF_OK && page.is_stray)
        status = hf_error_set(err, HF_CORRUPT, "the listing is not sorted by name");
    if (status == HF_OK && has_more && strcmp(listing.next_marker, frame->marker) == 0)
        status = hf_error_set(err, HF_CORRUPT, "the listing does not advance");
    if (status == HF_OK)
        frame_advance(frame, &page, listing.next_marker);
    else
        entries_truncate(frame, count);
    return status;
}

/* ---------------------------------------------------------------------------- the walk */

/* Returns an entry to the caller, or descends into it. False: no memory. */
static bool entry_handle(struct hf_object_op *op, struct walk *walk,
                         const struct hf_blob_entry *entry)
{
    size_t size = strlen(entry->name);
    bool is_folder = is_directory(entry->name);
    char text[KEY_MAX];

    if (is_folder && strcmp(entry->name, walk->top->prefix) == 0)
        return true;
    if (is_folder && !walk->by_folder) {
        snprintf(text, sizeof text, "%s" END_OF_DIRECTORY, entry->name);
        return strcmp(text, walk->after) <= 0 || frame_push(walk, entry->name);
    }
    if (strcmp(entry->name, walk->after) <= 0)
        return true;
    size_t skipped = strlen(op->store->prefix);
    snprintf(text, sizeof text, "%.*s", (int)(size - is_folder), entry->name);
    if (size - is_folder <= skipped)
        return true;
    if (!hf_blob_takes_name(&op->store->base, text + skipped)) {
        hf_text_copy(op->store->base.omitted, sizeof op->store->base.omitted, text + skipped);
        return true;
    }
    memcpy(walk->after, entry->name, size + 1);
    if (!hf_blob_req_add(op->req, entry->name + skipped, entry->size, entry->modified_ms))
        return false;
    hf_blob_req_mark(op->req, entry->is_archived);
    op->req->entries[op->req->entry_count - 1].md5 = entry->md5;
    return true;
}

static void paused_resume(struct hf_blob *blob, struct hf_blob_req *req,
                          struct hf_blob_cursor *base);

static void paused_release(struct hf_blob_cursor *base)
{
    struct paused_walk *paused = HF_CONTAINER_OF(base, struct paused_walk, base);

    walk_release(&paused->walk.task);
    hf_free(paused);
}

/* Without memory for a cursor, the caller continues by name. */
static void walk_end(struct hf_object_op *op, struct walk *walk)
{
    struct hf_azure_list_state *state = walk->state;

    op->req->more = walk->top != NULL;
    for (struct frame *frame = walk->top; frame != NULL; frame = frame->parent) {
        if (frame->cursor.marker[0] == '\0')
            continue;
        frame->cursor.saved_ms = hf_clock_now_ms();
        state->cursors[state->next_cursor] = frame->cursor;
        state->next_cursor = (state->next_cursor + 1) % HF_AZURE_CURSORS;
    }
    struct paused_walk *paused = walk->top != NULL ? hf_calloc(1, sizeof *paused) : NULL;
    if (paused != NULL) {
        *paused = (struct paused_walk){{paused_resume, paused_release}, *walk};
        walk->top = NULL;
        op->req->cursor = &paused->base;
    }
    hf_object_op_end(op, HF_OK);
}

/* Handles entries until the result is full, the listing ends or another page is needed. */
static void walk_go_on(struct hf_object_op *op, struct walk *walk)
{
    const struct hf_blob_req *req = op->req;

    while (walk->top != NULL) {
        struct frame *frame = walk->top;
        bool has_entry =
            frame->next < frame->count &&
            (frame->is_complete || strcmp(frame->entries[frame->next].name, frame->horizon) <= 0);
        if (!has_entry && frame->is_complete) {
            frame_pop(walk);
        } else if (!has_entry || req->entry_count == HF_BLOB_LIST_PAGE_MAX) {
            break;
        } else if (!entry_handle(op, walk, &frame->entries[frame->next++])) {
            hf_object_op_no_memory(op);
            return;
        }
    }
    bool descends = walk->state->is_hierarchical && !walk->by_folder;
    if (walk->top == NULL || req->entry_count == HF_BLOB_LIST_PAGE_MAX ||
        (req->entry_count > 0 && walk->requests >= (descends ? REQUESTS_ENOUGH : 1)))
        walk_end(op, walk);
    else if (walk->requests < REQUESTS_MAX)
        hf_azure_task_go_on(op);
    else
        hf_object_op_end(op, hf_error_set(&op->error, HF_UNAVAILABLE,
                                          "azure: list %s/%s: no file was found in %d pages",
                                          op->store->bucket, walk->top->prefix, REQUESTS_MAX));
}

static bool walk_request(struct hf_object_op *op, const struct hf_s3_keys *keys)
{
    const struct frame *frame = ((const struct walk *)op->arg)->top;

    (void)keys;
    op->http.method = "GET";
    hf_azure_ask_container(op, "list");
    hf_object_op_ask(op, "maxresults", "1000");
    hf_object_op_ask(op, "include", "metadata"); /* identifies directory markers */
    if (frame->prefix[0] != '\0')
        hf_object_op_ask(op, "prefix", frame->prefix);
    if (frame->cursor.is_shallow)
        hf_object_op_ask(op, "delimiter", "/");
    if (frame->marker[0] != '\0')
        hf_object_op_ask(op, "marker", frame->marker);
    return true;
}

static bool walk_judge(struct hf_object_op *op)
{
    struct walk *walk = op->arg;
    struct hf_error why = {0};

    if (op->http.code == 400) { /* a saved marker may be the cause */
        for (size_t i = 0; i < HF_AZURE_CURSORS; i++)
            walk->state->cursors[i].marker[0] = '\0';
    }
    if (!hf_object_op_is_good(op))
        return false;
    enum hf_status status = page_take(op, walk, &why);
    walk->requests += status == HF_OK;
    if (status == HF_OK)
        walk_go_on(op, walk);
    else if (status == HF_NO_MEMORY)
        hf_object_op_no_memory(op);
    else
        hf_object_op_odd_answer(op, why.text);
    return true;
}

/* NULL: no memory, and the request has been answered. */
static struct hf_object_op *walk_new(struct hf_blob *blob, struct hf_blob_req *req, bool by_folder)
{
    const struct hf_azure_task task = {
        .request = walk_request, .judge = walk_judge, .release = walk_release};
    struct hf_object_store *store = hf_object_store_of(blob);
    struct hf_object_op *op = hf_object_op_new(store, HF_OBJECT_LIST, req, "");

    if (op == NULL)
        return NULL;
    struct walk *walk = hf_azure_task_attach(op, sizeof *walk, task);
    if (walk == NULL) {
        hf_object_op_no_memory(op);
        return NULL;
    }
    walk->state = store->state;
    walk->by_folder = by_folder;
    op->http.response.limit = 2 * (size_t)LIST_ANSWER_MAX; /* blobs may have 8 KiB of metadata */
    return op;
}

static void paused_resume(struct hf_blob *blob, struct hf_blob_req *req,
                          struct hf_blob_cursor *base)
{
    struct walk *paused = &HF_CONTAINER_OF(base, struct paused_walk, base)->walk;
    struct hf_object_op *op = walk_new(blob, req, paused->by_folder);

    if (op != NULL) {
        struct walk *walk = op->arg;
        memcpy(walk->after, paused->after, sizeof walk->after);
        walk->top = paused->top;
        paused->top = NULL;
        walk_go_on(op, walk);
    }
    paused_release(base);
}

void hf_azure_list(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                   const char *after, bool by_folder)
{
    struct hf_object_op *op = walk_new(blob, req, by_folder);
    char key[KEY_MAX];

    if (op == NULL)
        return;
    struct walk *walk = op->arg;
    if (after[0] != '\0')
        snprintf(walk->after, sizeof walk->after, "%s%s", op->store->prefix, after);
    snprintf(key, sizeof key, "%s%s", op->store->prefix, prefix);
    if (frame_push(walk, key))
        hf_object_op_start(op, (struct hf_bytes){0});
    else
        hf_object_op_no_memory(op);
}
