/* Copies a store, in steps that make a copy cut off in the middle harmless:
 *
 *   1. read the mark of `from`, without which it is no store, and check its log
 *   2. each object of `to` has to exist in `from`, so nothing of another store gets mixed in
 *   3. count, for the progress, while `to` has a test object that must not appear in `from`
 *   4. probe a bucket, because the daemon opens a store in use even if its puts are not atomic
 *   5. if `to` is an earlier copy that is to be updated, compare it and remove its mark
 *   6. copy each object with a create, read it back and compare the bytes
 *   7. check that the log of `from` still ends where it did in the plan
 *   8. give `to` its ID: that of `from` for a move, and otherwise a new one
 *   9. for a move, fence `from` at the end of the log that was found before step 6; that fails if
 *      a daemon has written since, and until then a failure leaves `from` as it was
 *  10. copy the mark: a daemon starts only where it finds one
 *
 * Objects up to PIECE go through SLOTS, 32 at a time; larger ones go alone, piece by piece, and are
 * compared by hash. An object that exists with the same bytes is left as it is, which is how a
 * second run continues. */
#include "backends/tools/store_copy.h"

#include "backends/bucket/object_store.h"
#include "backends/common/blob_guard.h"
#include "backends/common/blob_wait.h"
#include "backends/registry.h"
#include "backends/tools/store_fence.h"
#include "base/hash.h"
#include "base/memory.h"
#include "base/uri.h"
#include "loop/clock.h"
#include "store/moved.h"

#include <stdio.h>
#include <string.h>

enum {
    PIECE = 1024 * 1024, /* larger objects go in pieces, one after the other */
    SLOTS = 32,          /* smaller ones at a time */
    WORKERS = 16,
};

/* One of the two stores. */
struct side {
    struct hf_blob *blob;
    struct hf_blob_waited call;
    char *name; /* from_name or to_name of the hf_store_copy */
};

/* One small object on its way: read, written, read back. */
struct slot {
    char name[HF_BLOB_NAME_MAX + 1];
    struct hf_blob_waited from;
    struct hf_blob_waited to;
    enum hf_status wrote;
    enum hf_status status;
    struct hf_error error;
};

enum mode { COPY, COUNT, COUNT_AND_COMPARE };

struct copying {
    struct hf_store_copy *copy;
    enum mode mode;
    uint64_t bytes;             /* of all objects of `from` */
    struct hf_position log_end; /* the newest record that a listing of `from` has shown */
    struct slot slots[SLOTS];
    size_t count; /* of the slots that are taken */
    uv_loop_t loop;
    struct side from;
    struct side to;
    uint64_t present;                  /* objects that `to` had at the start, without the mark */
    bool has_mark;                     /* `to` has one */
    uint64_t copied_ms;                /* when `from` was created as a copy; 0: it is none */
    char witness[48];                  /* the name of the test object in `to`; "": there is none */
    struct hf_store_fence fence;       /* of `from` */
    struct hf_store_contents contents; /* of `from` */
    struct hf_buf note;                /* of a move to `to` */
};

/* ---------------------------------------------------------------------------- calls that wait */

static enum hf_status wait_for(struct copying *c, const struct side *side,
                               struct hf_blob_waited *call, const char *name, struct hf_error *err)
{
    enum hf_status status = hf_blob_wait(&c->loop, call, err);

    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "%.200s: %.100s", side->name, name);
}

static enum hf_status read_piece(struct copying *c, struct side *side, const char *name,
                                 uint64_t offset, struct hf_error *err)
{
    hf_blob_read(side->blob, &side->call.req, name, offset, PIECE, PIECE, hf_blob_waited_cb);
    return wait_for(c, side, &side->call, name, err);
}

/* Hash of all bytes of an object. */
static enum hf_status hash_of(struct copying *c, struct side *side, const char *name,
                              struct hf_hash *out_hash, struct hf_error *err)
{
    enum hf_status status =
        hf_blob_hash_wait(&c->loop, side->blob, &side->call, name, out_hash, err);

    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "%.200s: %.100s", side->name, name);
}

/* ---------------------------------------------------------------------------- one object */

/* The first piece is in c->from.call.req already. Any failure aborts the writer, so nothing is left
 * in `to`. */
static enum hf_status write_large(struct copying *c, const char *name, struct hf_error *err)
{
    struct side *to = &c->to;
    uint64_t size = c->from.call.req.size;
    uint64_t at = 0;
    enum hf_status status = HF_OK;
    struct hf_blob_writer *writer = hf_blob_writer_open(to->blob, name);

    if (writer == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while writing %s", name);
    while (status == HF_OK && at < size) {
        if (at > 0)
            status = read_piece(c, &c->from, name, at, err);
        if (status != HF_OK || c->from.call.req.data.size == 0)
            break;
        at += c->from.call.req.data.size;
        hf_blob_writer_write(writer, &to->call.req, hf_buf_bytes(&c->from.call.req.data),
                             hf_blob_waited_cb);
        status = wait_for(c, to, &to->call, name, err);
    }
    if (status == HF_OK && at != size)
        status = hf_error_set(err, HF_CONFLICT, "%s changed while it was being read", name);
    if (status == HF_OK) {
        hf_blob_writer_commit(writer, &to->call.req, hf_blob_waited_cb);
        return wait_for(c, to, &to->call, name, err);
    }
    hf_blob_writer_abort(writer, &to->call.req, hf_blob_waited_cb);
    (void)!hf_blob_wait(&c->loop, &to->call, NULL);
    return status;
}

/* The outcome of one object whose bytes were read back and compared. Counts it when they are equal.
 */
static enum hf_status object_judged(struct copying *c, const char *name, enum hf_status wrote,
                                    bool equal, uint64_t size, struct hf_error *err)
{
    struct hf_store_copy *copy = c->copy;

    if (!equal)
        return hf_error_set(err, wrote == HF_EXISTS ? HF_EXISTS : HF_CORRUPT,
                            wrote == HF_EXISTS
                                ? "%.200s: %.100s already exists with different "
                                  "content; choose an empty destination"
                                : "%.200s: %.100s failed verification: the data "
                                  "read back differs from the data written; empty the "
                                  "destination before you repeat the copy",
                            c->to.name, name);
    copy->there += wrote == HF_EXISTS;
    copy->copied += wrote != HF_EXISTS;
    copy->copied_bytes += wrote != HF_EXISTS ? size : 0;
    return HF_OK;
}

/* Whether the object may exist after this outcome, written by this run or before: then its bytes
 * decide. */
static bool may_be_there(enum hf_status wrote)
{
    return wrote == HF_OK || wrote == HF_EXISTS || wrote == HF_UNKNOWN;
}

static enum hf_status copy_large(struct copying *c, const char *name, struct hf_error *err)
{
    struct hf_hash wanted;
    struct hf_hash found;
    enum hf_status wrote = read_piece(c, &c->from, name, 0, err);

    if (wrote == HF_OK)
        wrote = write_large(c, name, err);
    if (!may_be_there(wrote))
        return wrote;
    enum hf_status status = hash_of(c, &c->from, name, &wanted, err);
    if (status == HF_OK)
        status = hash_of(c, &c->to, name, &found, err);
    if (status != HF_OK)
        return status;
    hf_store_contents_verify(&c->contents, name, wanted);
    return object_judged(c, name, wrote, hf_hash_equal(&wanted, &found), c->from.call.req.size,
                         err);
}

/* ---------------------------------------------------------------------------- many at a time */

/* Copies what the slots name, step by step for all of them, and empties them. */
static enum hf_status slots_copy(struct copying *c, struct hf_error *err)
{
    struct slot *end = c->slots + c->count;
    enum hf_status status = HF_OK;

    c->count = 0;
    for (struct slot *slot = c->slots; slot < end; slot++)
        hf_blob_read(c->from.blob, &slot->from.req, slot->name, 0, PIECE, PIECE, hf_blob_waited_cb);
    for (struct slot *slot = c->slots; slot < end; slot++) {
        const struct hf_blob_req *read = &slot->from.req;
        slot->status = wait_for(c, &c->from, &slot->from, slot->name, &slot->error);
        if (slot->status == HF_NOT_FOUND ||
            (slot->status == HF_OK && read->size != read->data.size))
            slot->status = hf_error_set(&slot->error, HF_CONFLICT,
                                        "%.200s: %.100s was removed or changed during the copy; "
                                        "stop all daemons that use this store",
                                        c->from.name, slot->name);
        if (slot->status == HF_OK)
            hf_store_contents_verify(&c->contents, slot->name,
                                     hf_hash_of(hf_buf_bytes(&read->data)));
        if (slot->status == HF_OK)
            hf_blob_create(c->to.blob, &slot->to.req, slot->name, hf_buf_bytes(&read->data),
                           hf_blob_waited_cb);
    }
    for (struct slot *slot = c->slots; slot < end; slot++) {
        if (slot->status != HF_OK)
            continue;
        slot->wrote = wait_for(c, &c->to, &slot->to, slot->name, &slot->error);
        if (may_be_there(slot->wrote))
            hf_blob_read(c->to.blob, &slot->to.req, slot->name, 0, PIECE, PIECE, hf_blob_waited_cb);
        else
            slot->status = slot->wrote;
    }
    for (struct slot *slot = c->slots; slot < end; slot++) {
        const struct hf_blob_req *back = &slot->to.req;
        if (slot->status == HF_OK)
            slot->status = wait_for(c, &c->to, &slot->to, slot->name, &slot->error);
        if (slot->status == HF_NOT_FOUND) /* after an unknown outcome: it was not written */
            slot->status = slot->error.status = HF_UNAVAILABLE;
        if (slot->status == HF_OK)
            slot->status = object_judged(
                c, slot->name, slot->wrote,
                back->size == back->data.size &&
                    hf_bytes_equal(hf_buf_bytes(&slot->from.req.data), hf_buf_bytes(&back->data)),
                back->size, &slot->error);
        if (slot->status != HF_OK && status == HF_OK) {
            status = slot->status;
            *err = slot->error;
        }
    }
    return status;
}

/* Small objects are gathered first. */
static enum hf_status copy_object(struct copying *c, const char *name, uint64_t size,
                                  struct hf_error *err)
{
    if (c->copy->go_on != NULL && !c->copy->go_on(c->copy->arg, c->copy))
        return hf_error_set(err, HF_CANCELED, "interrupted; run the command again to resume");
    if (size > PIECE)
        return copy_large(c, name, err);
    snprintf(c->slots[c->count++].name, sizeof c->slots->name, "%s", name);
    return c->count == SLOTS ? slots_copy(c, err) : HF_OK;
}

/* ---------------------------------------------------------------------------- all of them */

/* The two marks are written last. HF_BLOB_GUARD_FOUND_NAME describes the old server, and would keep
 * daemons from serving on the new one. */
static bool is_copied(const char *name)
{
    return strncmp(name, "probe/", 6) != 0 && strcmp(name, HF_STORE_META_NAME) != 0 &&
           strcmp(name, HF_STORE_COPY_META_NAME) != 0 &&
           strcmp(name, HF_BLOB_GUARD_FOUND_NAME) != 0;
}

static bool is_fence(const struct copying *c, const char *name)
{
    return strcmp(name, HF_MOVED_NAME) == 0 ||
           (c->fence.is_set && strcmp(name, c->fence.slot) == 0);
}

static enum hf_status overlap_error(const struct copying *c, bool is_same, struct hf_error *err)
{
    if (is_same)
        return hf_error_set(err, HF_INVALID, "the source and the destination are both %.300s",
                            c->to.name);
    return hf_error_set(err, HF_INVALID,
                        "the destination %.200s is inside the source %.200s; choose a "
                        "directory or prefix outside it",
                        c->to.name, c->from.name);
}

static bool is_witness(const struct copying *c, const char *name)
{
    return c->witness[0] != '\0' && strstr(name, c->witness) != NULL;
}

typedef enum hf_status (*visit_fn)(struct copying *c, const struct hf_blob_entry *entry,
                                   struct hf_error *err);

/* Calls visit for each object that is to be copied, page by page. */
static enum hf_status for_each(struct copying *c, struct side *side, visit_fn visit,
                               struct hf_error *err)
{
    char after[HF_BLOB_NAME_MAX + 1] = "";
    struct hf_blob_waited call = {0};
    const struct hf_blob_req *list = &call.req;
    enum hf_status status;
    size_t count;

    do {
        hf_blob_list(side->blob, &call.req, "", after, hf_blob_waited_cb);
        status = hf_blob_wait(&c->loop, &call, err);
        if (status != HF_OK)
            hf_error_wrap(err, status, "%.200s: list", side->name);
        count = status == HF_OK ? list->entry_count : 0;
        for (size_t i = 0; i < count && status == HF_OK; i++) {
            if (side == &c->from && is_witness(c, list->entries[i].name))
                status = overlap_error(c, strcmp(list->entries[i].name, c->witness) == 0, err);
            else if (is_copied(list->entries[i].name) &&
                     !(side == &c->from && is_fence(c, list->entries[i].name)))
                status = visit(c, &list->entries[i], err);
        }
        if (count > 0)
            snprintf(after, sizeof after, "%s", list->entries[count - 1].name);
    } while (status == HF_OK && list->more && count > 0);
    hf_blob_req_release(&call.req);
    return status;
}

static enum hf_status find_log_end(struct copying *c, const struct hf_blob_entry *entry,
                                   struct hf_error *err)
{
    struct hf_position at;

    (void)err;
    if (hf_log_name_parse(entry->name, &at) && hf_position_compare(at, c->log_end) > 0)
        c->log_end = at;
    return HF_OK;
}

static enum hf_status log_has_grown(const struct copying *c, struct hf_error *err)
{
    return hf_error_set(err, HF_CONFLICT,
                        "%.200s has new log records, so a daemon is still using it; stop all "
                        "replicas, and copy again to an empty destination",
                        c->from.name);
}

/* Every acknowledged write and every takeover extends the log. */
static enum hf_status check_log_end(const struct copying *c, struct hf_error *err)
{
    return hf_position_compare(c->log_end, c->copy->log_end) == 0 ? HF_OK : log_has_grown(c, err);
}

static enum hf_status count_one(struct copying *c, const struct hf_blob_entry *entry,
                                struct hf_error *err)
{
    c->bytes += entry->size;
    c->copy->all++;
    return find_log_end(c, entry, err);
}

static enum hf_status copy_one(struct copying *c, const struct hf_blob_entry *entry,
                               struct hf_error *err)
{
    return copy_object(c, entry->name, entry->size, err);
}

/* An object of `to` that `from` does not have belongs to something else. */
static enum hf_status expect_ours(struct copying *c, const struct hf_blob_entry *entry,
                                  struct hf_error *err)
{
    hf_blob_read(c->from.blob, &c->from.call.req, entry->name, 0, 1, 1, hf_blob_waited_cb);
    enum hf_status status = wait_for(c, &c->from, &c->from.call, entry->name, err);
    if (status == HF_NOT_FOUND || (status == HF_OK && is_fence(c, entry->name)))
        return hf_error_set(err, HF_EXISTS,
                            "%.200s: %.100s already exists; choose an empty destination",
                            c->to.name, entry->name);
    c->present++;
    return status;
}

static bool was_moved_to_destination(const struct copying *c)
{
    return c->fence.is_set && hf_bytes_equal(hf_buf_bytes(&c->fence.note), hf_buf_bytes(&c->note));
}

static enum hf_status check_destination(struct copying *c, struct hf_error *err)
{
    enum hf_status status = read_piece(c, &c->to, HF_MOVED_NAME, 0, err);

    if (status == HF_OK)
        return hf_error_set(err, HF_EXISTS,
                            "%.300s contains a store that was moved away; choose an empty "
                            "destination, or see 'Undo a move' in docs/operations/README.md",
                            c->to.name);
    return status == HF_NOT_FOUND ? for_each(c, &c->to, expect_ours, err) : status;
}

static bool lacks_objects(const struct copying *c)
{
    return c->present + 1 < c->copy->all;
}

/* A move fences the source when the destination lacks only the mark. In any other state, that move
 * has ended or the destination was replaced, and another store may have later changes. */
static bool repeats_a_move(const struct copying *c)
{
    return c->copy->moves && c->copy->was_moved && (c->has_mark || lacks_objects(c));
}

static enum hf_status already_moved(const struct copying *c, struct hf_error *err)
{
    return hf_error_set(err, HF_EXISTS,
                        "%.150s was already moved to %.150s, and lacks all later changes; use the "
                        "store that the move created, wherever it is now. If that store is "
                        "incomplete or lost, see 'Undo a move' in docs/operations/README.md",
                        c->from.name, c->to.name);
}

/* No daemon may start on an earlier copy while it is incomplete, or before the source is fenced. */
static bool removes_mark(const struct copying *c)
{
    return c->has_mark && (c->copy->moves || lacks_objects(c));
}

/* An object that `to` has with the same bytes needs no copy. */
static enum hf_status compare_object(struct copying *c, const char *name, struct hf_error *err)
{
    struct hf_hash wanted;
    struct hf_hash found;

    enum hf_status status = hash_of(c, &c->to, name, &found, err);
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : status;
    status = hash_of(c, &c->from, name, &wanted, err);
    if (status != HF_OK)
        return status;
    c->bytes -= c->from.call.req.size;
    return object_judged(c, name, HF_EXISTS, hf_hash_equal(&wanted, &found), 0, err);
}

static enum hf_status compare_one(struct copying *c, const struct hf_blob_entry *entry,
                                  struct hf_error *err)
{
    return compare_object(c, entry->name, err);
}

static enum hf_status plan_all(struct copying *c, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    if (c->mode == COUNT_AND_COMPARE) {
        status = for_each(c, &c->to, compare_one, err);
        if (status == HF_OK)
            status = compare_object(c, HF_STORE_META_NAME, err);
    }
    if (c->copy->there > 0 && removes_mark(c)) { /* the mark, compared last, is copied again */
        c->copy->there--;
        c->bytes += c->from.call.req.size;
    }
    c->copy->copied = c->copy->all - c->copy->there;
    c->copy->copied_bytes = c->bytes;
    c->copy->log_end = c->log_end;
    return status;
}

/* Two hosts, mounts or bucket names can be names of one location, and only a write proves that. */
static enum hf_status count_with_witness(struct copying *c, struct hf_error *err)
{
    struct side *to = &c->to;
    char hex[33];

    hf_random_hex(hex, 16);
    snprintf(c->witness, sizeof c->witness, "probe/copy-%s", hex);
    hf_blob_create(to->blob, &to->call.req, c->witness, HF_BYTES_OF_STRING("copy"),
                   hf_blob_waited_cb);
    enum hf_status status = wait_for(c, to, &to->call, c->witness, err);
    if (status == HF_OK || status == HF_EXISTS)
        status = for_each(c, &c->from, count_one, err);
    hf_blob_remove(to->blob, &to->call.req, c->witness, hf_blob_waited_cb);
    (void)!hf_blob_wait(&c->loop, &to->call, NULL);
    return status == HF_OK ? check_log_end(c, err) : status;
}

/* The setting that selects the server, which the URI does not name. */
static const char *server_of(const struct hf_config *config)
{
    const struct hf_uri uri = hf_uri_parse(config->store);
    const struct {
        const char *scheme;
        const char *server;
    } servers[] = {{"s3", config->s3_endpoint},
                   {"oss", config->oss_endpoint},
                   {"gs", config->gcs_endpoint},
                   {"hdfs", config->hdfs_namenodes}};

    for (size_t i = 0; i < HF_COUNT_OF(servers); i++) {
        if (strcmp(uri.scheme, servers[i].scheme) == 0)
            return servers[i].server;
    }
    return "";
}

enum overlap { APART, SAME, INSIDE };

/* By the URIs alone. A destination that contains the source is rejected later, because it is not
 * empty. */
static enum overlap overlap_of(const struct copying *c)
{
    char from[HF_CONFIG_TEXT_MAX + HF_URI_AUTHORITY_SIZE];
    char to[sizeof from];

    if (!hf_uri_canonical(c->copy->from->store, from, sizeof from) ||
        !hf_uri_canonical(c->copy->to->store, to, sizeof to) ||
        strncmp(to, from, strlen(from)) != 0)
        return APART;
    const char *rest = to + strlen(from);
    return rest[0] == '\0'                                   ? SAME
           : rest[0] == '/' && !hf_uri_has_dot_segment(rest) ? INSIDE
                                                             : APART;
}

/* Two endpoints can be names of one server. A dry run has no witness, so only a missing marker shows
 * that they are not. */
static enum hf_status check_same_uri(const struct copying *c, struct hf_error *err)
{
    if (c->mode != COUNT_AND_COMPARE || !c->has_mark || overlap_of(c) != SAME ||
        was_moved_to_destination(c))
        return HF_OK;
    return hf_error_set(err, HF_INVALID,
                        "%.150s and %.150s are both stores, and may be the same one; only a write "
                        "can show that, so run the command without --dry-run, or choose an empty "
                        "destination",
                        c->from.name, c->to.name);
}

/* Two servers can have the same URI. The server of a bucket can also come from the environment. */
static void location_format(const struct side *side, const struct hf_config *config,
                            const char *uri, char out[HF_STORE_COPY_NAME_SIZE])
{
    const char *server = side->blob != NULL && side->blob->is_object_store
                             ? hf_object_store_base_url(side->blob)
                             : server_of(config);

    snprintf(out, HF_STORE_COPY_NAME_SIZE, "%.2000s%s%.1000s", uri, server[0] != '\0' ? " at " : "",
             server);
}

static bool note_encode(struct copying *c)
{
    const char *given = c->copy->to->store;
    char uri[HF_CONFIG_TEXT_MAX + HF_URI_AUTHORITY_SIZE];
    char destination[HF_STORE_COPY_NAME_SIZE];

    location_format(&c->to, c->copy->to, hf_uri_canonical(given, uri, sizeof uri) ? uri : given,
                    destination);
    hf_buf_init(&c->note, HF_MOVED_SIZE_MAX);
    return hf_moved_encode(c->fence.slot, destination, &c->note);
}

/* A store is moved only once, because a daemon may be using the first destination. */
static enum hf_status check_fence(struct copying *c, struct hf_error *err)
{
    if (!note_encode(c))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while copying the store");
    c->copy->was_moved = c->fence.note.size > 0;
    if (!c->copy->moves || !c->copy->was_moved || was_moved_to_destination(c))
        return HF_OK;
    hf_moved_error(hf_buf_bytes(&c->fence.note), err);
    return hf_error_wrap(err, HF_EXISTS, "the source");
}

/* Reads one of the two marks of `from`. */
static enum hf_status read_store_id(struct copying *c, const char *name, struct hf_error *err)
{
    struct hf_id id;
    uint64_t made_ms;
    const enum hf_status status = read_piece(c, &c->from, name, 0, err);

    if (status != HF_OK)
        return status;
    c->copy->store_id[0] = '\0';
    if (hf_store_meta_decode(hf_buf_bytes(&c->from.call.req.data), &id, &made_ms, err) == HF_OK) {
        hf_hex_encode(id.bytes, sizeof id.bytes, c->copy->store_id);
        c->copied_ms = strcmp(name, HF_STORE_COPY_META_NAME) == 0 ? made_ms : 0;
    }
    return HF_OK;
}

/* A store has only objects that its copies and volume snapshots have too, so it looks like an earlier
 * copy of them. Only a later time in its own copy mark shows that it is one. Call after the count. */
static enum hf_status check_direction(struct copying *c, struct hf_error *err)
{
    struct hf_id id;
    uint64_t made_ms = 0;

    if (!c->has_mark)
        return HF_OK;
    const enum hf_status status = read_piece(c, &c->to, HF_STORE_COPY_META_NAME, 0, err);
    if (status == HF_OK)
        (void)!hf_store_meta_decode(hf_buf_bytes(&c->to.call.req.data), &id, &made_ms, err);
    else if (status != HF_NOT_FOUND)
        return status;
    if (made_ms > c->copied_ms || (made_ms == c->copied_ms && !lacks_objects(c)))
        return HF_OK;
    return hf_error_set(err, HF_EXISTS,
                        "%.150s contains a store that may be the original of %.150s, or a copy by "
                        "version 0.8.0 or earlier; "
                        "check the order of the two stores, or choose an empty destination",
                        c->to.name, c->from.name);
}

static enum hf_status find_fence(struct copying *c, struct hf_error *err)
{
    c->fence = (struct hf_store_fence){
        .loop = &c->loop,
        .blob = c->from.blob,
        .contents = c->copy->moves && c->mode != COUNT ? &c->contents : NULL};
    const enum hf_status status = hf_store_fence_find(&c->fence, err);

    if (status == HF_OK || (status == HF_CORRUPT && !c->copy->moves))
        return HF_OK;
    if (status == HF_CORRUPT && !c->fence.has_no_log)
        return hf_error_wrap(err, status,
                             "%.200s cannot be moved until it is repaired (see 'Data "
                             "corruption' in docs/operations/README.md)",
                             c->from.name);
    return hf_error_wrap(err, status, "%.200s", c->from.name);
}

/* A plain copy also saves a corrupt log, so it only reports what find_fence refuses for a move. It
 * refuses a store that has no log to save. */
static enum hf_status check_log(struct copying *c, struct hf_error *err)
{
    struct hf_store_fence fence = {
        .loop = &c->loop, .blob = c->from.blob, .contents = &c->contents};
    struct hf_error why = {0};
    const enum hf_status status = hf_store_fence_find(&fence, &why);

    hf_store_fence_release(&fence);
    if (status == HF_CORRUPT && !fence.has_no_log)
        c->copy->log_fault = why;
    else if (status != HF_OK)
        return hf_error_set(err, status, "%.200s: %s", c->from.name, why.text);
    return HF_OK;
}

/* Call before `to` is opened, which creates its directory. */
static enum hf_status check_source(struct copying *c, struct hf_error *err)
{
    enum hf_status status = read_store_id(c, HF_STORE_META_NAME, err);

    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_NOT_FOUND,
                            "%.300s is not a Holdfast store: it has no " HF_STORE_META_NAME,
                            c->from.name);
    c->bytes = c->from.call.req.size;
    if (status == HF_OK)
        status = read_store_id(c, HF_STORE_COPY_META_NAME, err);
    if (status == HF_OK || status == HF_NOT_FOUND)
        status = find_fence(c, err);
    return status == HF_OK && !c->copy->moves && c->mode != COUNT ? check_log(c, err) : status;
}

static enum hf_status check_and_count(struct copying *c, struct hf_error *err)
{
    enum hf_status status = check_fence(c, err);

    if (status != HF_OK)
        return status;
    status = read_piece(c, &c->to, HF_STORE_META_NAME, 0, err);
    c->has_mark = status == HF_OK;
    if (status == HF_OK || status == HF_NOT_FOUND)
        status = check_same_uri(c, err);
    if (status == HF_OK)
        status = check_destination(c, err);
    if (status == HF_OK)
        status =
            c->mode == COPY ? count_with_witness(c, err) : for_each(c, &c->from, count_one, err);
    c->copy->all++; /* the mark */
    /* The usual advice, an empty destination, could make the user empty the store that is in use. */
    if (status == HF_OK ? repeats_a_move(c) : status == HF_EXISTS && was_moved_to_destination(c))
        return already_moved(c, err);
    return status == HF_OK ? check_direction(c, err) : status;
}

static enum hf_status copy_mark(struct copying *c, struct hf_error *err)
{
    enum hf_status status = copy_object(c, HF_STORE_META_NAME, 0, err);

    return status == HF_OK ? slots_copy(c, err) : status;
}

/* For an object that `to` has. The slots compare small ones many at a time. */
static enum hf_status verify_one(struct copying *c, const struct hf_blob_entry *entry,
                                 struct hf_error *err)
{
    return entry->size > PIECE ? compare_one(c, entry, err) : copy_one(c, entry, err);
}

/* A store that a daemon has used differs from the source, and keeps its mark. */
static enum hf_status remove_mark(struct copying *c, struct hf_error *err)
{
    enum hf_status status = for_each(c, &c->to, verify_one, err);

    if (status == HF_OK)
        status = slots_copy(c, err);
    if (status == HF_OK)
        status = compare_object(c, HF_STORE_META_NAME, err);
    if (status != HF_OK)
        return status;
    c->copy->there = 0;
    c->has_mark = false;
    hf_blob_remove(c->to.blob, &c->to.call.req, HF_STORE_META_NAME, hf_blob_waited_cb);
    return wait_for(c, &c->to, &c->to.call, HF_STORE_META_NAME, err);
}

/* `out` stays empty for a move of a store that is no copy. */
static enum hf_status copy_mark_encode(struct copying *c, struct hf_buf *out, struct hf_error *err)
{
    struct hf_id id;

    if (c->copy->moves) {
        const enum hf_status status = read_piece(c, &c->from, HF_STORE_COPY_META_NAME, 0, err);
        if (status != HF_OK)
            return status == HF_NOT_FOUND ? HF_OK : status;
        hf_buf_append(out, c->from.call.req.data.data, c->from.call.req.data.size);
    } else {
        hf_random_bytes(id.bytes, sizeof id.bytes);
        (void)!hf_store_meta_encode(&id, hf_clock_wall_ms(), out);
    }
    return out->failed == HF_OK ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

/* `to` has no mark, so no daemon uses the ID that an earlier attempt has left. */
static enum hf_status write_store_id(struct copying *c, struct hf_error *err)
{
    static const char name[] = HF_STORE_COPY_META_NAME;
    hf_auto_buf struct hf_buf mark = HF_BUF(PIECE);
    struct side *to = &c->to;
    enum hf_status status = copy_mark_encode(c, &mark, err);

    if (status == HF_OK)
        status = read_piece(c, to, name, 0, err);
    if (status == HF_OK) {
        hf_blob_remove(to->blob, &to->call.req, name, hf_blob_waited_cb);
        status = wait_for(c, to, &to->call, name, err);
    }
    if (status != HF_OK && status != HF_NOT_FOUND)
        return status;
    if (mark.size == 0)
        return HF_OK;
    hf_blob_create(to->blob, &to->call.req, name, hf_buf_bytes(&mark), hf_blob_waited_cb);
    status = wait_for(c, to, &to->call, name, err);
    if (may_be_there(status))
        status = read_piece(c, to, name, 0, err);
    if (status == HF_OK && !hf_bytes_equal(hf_buf_bytes(&mark), hf_buf_bytes(&to->call.req.data)))
        return object_judged(c, name, HF_OK, false, 0, err);
    return status == HF_NOT_FOUND ? (err->status = HF_UNAVAILABLE) : status;
}

static enum hf_status finish_move(struct copying *c, struct hf_error *err)
{
    enum hf_status status = hf_store_fence_set(&c->fence, hf_buf_bytes(&c->note), err);

    if (status == HF_EXISTS)
        return log_has_grown(c, err);
    if (status == HF_OK)
        status = copy_mark(c, err);
    else
        hf_error_wrap(err, status, "%.100s", c->from.name);
    if (status == HF_OK)
        return HF_OK;
    return hf_error_wrap(err, status,
                         "the move is incomplete, and the source may already refuse daemons; run "
                         "the same command again, or see 'Moving the store' in "
                         "docs/operations/README.md");
}

static enum hf_status copy_all(struct copying *c, struct hf_error *err)
{
    enum hf_status status =
        c->to.blob->is_object_store ? hf_blob_probe_wait(&c->loop, c->to.blob, err) : HF_OK;

    if (status != HF_OK)
        return hf_error_wrap(err, status, "%.200s", c->to.name);
    if (c->copy->log_fault.status == HF_OK && !hf_store_contents_list_payloads(&c->contents))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while copying the store");
    if (removes_mark(c))
        status = remove_mark(c, err);
    /* A copy that keeps its mark is only verified, even if the source has grown since the count. */
    if (status == HF_OK)
        status = for_each(c, c->has_mark ? &c->to : &c->from, copy_one, err);
    if (status == HF_OK)
        status = slots_copy(c, err);
    if (status == HF_OK)
        status = for_each(c, &c->from, find_log_end, err);
    if (status == HF_OK)
        status = check_log_end(c, err);
    if (status == HF_OK)
        hf_store_contents_check(&c->contents, &c->copy->payload_fault);
    if (status == HF_OK && !c->has_mark)
        status = write_store_id(c, err);
    if (status != HF_OK)
        return status;
    return c->copy->moves ? finish_move(c, err) : copy_mark(c, err);
}

static enum hf_status side_open(struct copying *c, struct side *side,
                                const struct hf_config *config, struct hf_error *err)
{
    /* Not shared, so that the lock of a folder shows a daemon that runs on it. With `plain`,
     * HDFS writes nothing when it is opened or read. */
    const struct hf_backend_options options = {.folder = {.workers = WORKERS,
                                                          .ballast_bytes = config->store_ballast,
                                                          .read_only = c->mode != COPY},
                                               .plain = c->mode != COPY,
                                               .config = config};

    enum hf_status status =
        hf_registry_blob_open(&side->blob, &c->loop, config->store, &options, err);

    if (status == HF_OK)
        location_format(side, config, config->store, side->name);
    return status;
}

static enum hf_status run(struct hf_store_copy *copy, enum mode mode, struct hf_error *err)
{
    hf_auto_free struct copying *c = hf_calloc(1, sizeof *c);
    if (c == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while copying the store");
    c->copy = copy;
    c->mode = mode;
    c->from.name = copy->from_name;
    c->to.name = copy->to_name;
    location_format(&c->from, copy->from, copy->from->store, c->from.name);
    location_format(&c->to, copy->to, copy->to->store, c->to.name);
    if (overlap_of(c) != APART && strcmp(server_of(copy->from), server_of(copy->to)) == 0)
        return overlap_error(c, overlap_of(c) == SAME, err);
    if (uv_loop_init(&c->loop) != 0)
        return hf_error_set(err, HF_LIMIT, "too many open files");
    copy->all = copy->copied = copy->copied_bytes = copy->there = 0;
    enum hf_status status = side_open(c, &c->from, copy->from, err);
    if (status == HF_OK)
        status = check_source(c, err);
    if (status == HF_OK)
        status = side_open(c, &c->to, copy->to, err);
    if (status == HF_OK)
        status = check_and_count(c, err);
    if (status == HF_OK)
        status = mode == COPY ? copy_all(c, err) : plan_all(c, err);
    for (size_t i = 0; i < SLOTS; i++) {
        hf_blob_req_release(&c->slots[i].from.req);
        hf_blob_req_release(&c->slots[i].to.req);
    }
    hf_store_fence_release(&c->fence);
    hf_store_contents_release(&c->contents);
    hf_buf_release(&c->note);
    hf_blob_req_release(&c->from.call.req);
    hf_blob_req_release(&c->to.call.req);
    if (c->from.blob != NULL)
        hf_blob_close(c->from.blob, NULL, NULL);
    hf_blob_loop_close(&c->loop, c->to.blob);
    return status;
}

enum hf_status hf_store_copy(struct hf_store_copy *copy, struct hf_error *err)
{
    return run(copy, COPY, err);
}

enum hf_status hf_store_copy_plan(struct hf_store_copy *copy, bool compares, struct hf_error *err)
{
    return run(copy, compares ? COUNT_AND_COMPARE : COUNT, err);
}
