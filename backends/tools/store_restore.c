/* One call after the other:
 *
 *   1. the place has to be empty, but for what an earlier try of the same backup has left
 *   2. job graphs, under their old names
 *   3. the state, as the one snapshot of a log that has no record yet
 *   4. the mark, with an id of its own: records and leaders of the old store do not belong to it
 *   5. states that earlier tries have left are removed
 *
 * A bucket has no lock, so another restore, or a daemon, may be at work there at the same time.
 * Only one of them can write the mark. Until then nothing is removed, and the others take their
 * state away again: it would be the newest one in a store that it does not belong to. */
#include "backends/tools/store_restore.h"

#include "backends/common/blob_wait.h"
#include "backends/registry.h"
#include "base/memory.h"
#include "loop/clock.h"
#include "znode/restore.h"

#include <string.h>

enum { PIECE = 1024 * 1024, WORKERS = 4 };

struct restoring {
    struct hf_store_restore *restore;
    uv_loop_t loop;
    struct hf_blob *blob;
    struct hf_blob_waited call;
    struct hf_keyspace ours; /* names that the backup has, as keys */
    struct hf_id store_id;
    struct hf_restored_from from;
    struct hf_keyspace left; /* names of states that earlier tries have written, as keys */
    /* The object under way. */
    char name[HF_BLOB_NAME_MAX + 1];
    struct hf_blob_writer *writer;
    struct hf_hash_state *hash;
};

/* Waits for the call that was started last. */
static enum hf_status wait_for(struct restoring *r, const char *name, struct hf_error *err)
{
    enum hf_status status = hf_blob_wait(&r->loop, &r->call, err);

    return status == HF_OK
               ? HF_OK
               : hf_error_wrap(err, status, "%.200s: %.100s", r->restore->to->store, name);
}

/* ---------------------------------------------------------------------------- one object */

static enum hf_status object_begin(struct restoring *r, const char *name, struct hf_error *err)
{
    snprintf(r->name, sizeof r->name, "%s", name);
    r->hash = hf_hash_new();
    r->writer = r->hash != NULL ? hf_blob_writer_open(r->blob, name) : NULL;
    return r->writer != NULL
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory while writing %s", name);
}

static enum hf_status object_piece(struct restoring *r, struct hf_bytes piece, struct hf_error *err)
{
    hf_hash_update(r->hash, piece);
    hf_blob_writer_write(r->writer, &r->call.req, piece, hf_blob_waited_cb);
    return wait_for(r, r->name, err);
}

/* Compares what the store has now with what was written. */
static enum hf_status object_compare(struct restoring *r, const struct hf_hash *wanted,
                                     struct hf_error *err)
{
    struct hf_hash found;

    enum hf_status status = hf_blob_hash_wait(&r->loop, r->blob, &r->call, r->name, &found, err);
    if (status != HF_OK)
        return hf_error_wrap(err, status, "%.200s: %.100s", r->restore->to->store, r->name);
    if (!hf_hash_equal(&found, wanted))
        return hf_error_set(
            err, HF_CORRUPT,
            "%.200s: %.100s failed verification: the data read back differs from the data written",
            r->restore->to->store, r->name);
    return status;
}

/* An object that is there already is of an earlier try, or of this one, whose answer was lost. */
static enum hf_status object_end(struct restoring *r, struct hf_error *err)
{
    struct hf_hash wanted = hf_hash_finish(r->hash);

    hf_blob_writer_commit(r->writer, &r->call.req, hf_blob_waited_cb);
    r->writer = NULL;
    enum hf_status status = wait_for(r, r->name, err);
    hf_hash_free(r->hash);
    r->hash = NULL;
    r->restore->written += status == HF_OK;
    if (status == HF_OK || status == HF_EXISTS || status == HF_UNKNOWN)
        status = object_compare(r, &wanted, err);
    return status;
}

static void object_drop(struct restoring *r)
{
    struct hf_error ignored;

    hf_hash_free(r->hash);
    r->hash = NULL;
    if (r->writer == NULL)
        return;
    hf_blob_writer_abort(r->writer, &r->call.req, hf_blob_waited_cb);
    r->writer = NULL;
    (void)!wait_for(r, r->name, &ignored);
}

/* ---------------------------------------------------------------------------- job graphs */

static bool is_state(const struct restoring *r)
{
    return strncmp(r->name, "snap/", 5) == 0;
}

static enum hf_status name_cb(void *arg, const char *name, struct hf_error *err)
{
    struct restoring *r = arg;
    struct hf_store_restore *restore = r->restore;

    snprintf(r->name, sizeof r->name, "%s", name);
    if (restore->told != NULL)
        restore->told(restore->arg, restore->written, restore->backup->objects + 2);
    return is_state(r) ? HF_OK : object_begin(r, name, err);
}

static enum hf_status piece_cb(void *arg, struct hf_bytes piece, struct hf_error *err)
{
    return is_state(arg) ? HF_OK : object_piece(arg, piece, err);
}

static enum hf_status end_cb(void *arg, struct hf_error *err)
{
    return is_state(arg) ? HF_OK : object_end(arg, err);
}

static enum hf_status payloads_write(struct restoring *r, struct hf_error *err)
{
    const struct hf_backup_visitor visitor = {r, name_cb, piece_cb, end_cb};
    struct hf_backup_reader reader;

    if (!hf_backup_reader_init(&reader, &visitor))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while reading the backup");
    enum hf_status status = hf_backup_file_pump(r->restore->file, &reader, err);
    object_drop(r);
    hf_backup_reader_release(&reader);
    return status;
}

/* ---------------------------------------------------------------------------- the state */

static struct hf_snapshot_head head_of(const struct restoring *r)
{
    return (struct hf_snapshot_head){
        .store_id = r->store_id,
        .at = {.epoch = r->from.epoch, .index = 1},
        .nonce = r->store_id,
        .revision = r->from.revision,
    };
}

static enum hf_status pieces_write(struct restoring *r, struct hf_snapshot_encoder *encoder,
                                   struct hf_error *err)
{
    enum hf_status status = HF_OK;
    bool is_last = false;
    hf_auto_buf struct hf_buf piece = HF_BUF(4 * PIECE);

    while (status == HF_OK && !is_last) {
        hf_buf_clear(&piece);
        status = hf_snapshot_encode(encoder, PIECE, &piece, &is_last);
        if (status != HF_OK)
            hf_error_set(err, status, "out of memory while encoding the state");
        else
            status = object_piece(r, hf_buf_bytes(&piece), err);
    }
    return status;
}

static bool state_make(const struct restoring *r, struct hf_keyspace *out)
{
    struct hf_keyspace ks = hf_keyspace_ref(r->restore->backup->ks);
    bool is_made = hf_znode_restored(&ks, &r->from) && hf_restored_state(ks, &r->from, out);

    hf_keyspace_unref(ks);
    return is_made;
}

static enum hf_status state_write(struct restoring *r, struct hf_error *err)
{
    struct hf_snapshot_head head = head_of(r);
    struct hf_snapshot_encoder encoder;
    struct hf_keyspace ks;
    char name[HF_LOG_NAME_SIZE];
    enum hf_status status;

    hf_snapshot_name(head.at, name);
    if (!state_make(r, &ks))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while encoding the state");
    if (hf_snapshot_encoder_init(&encoder, &head, ks)) {
        status = object_begin(r, name, err);
        if (status == HF_OK)
            status = pieces_write(r, &encoder, err);
        if (status == HF_OK)
            status = object_end(r, err);
        object_drop(r);
        hf_snapshot_encoder_release(&encoder);
    } else {
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory while encoding the state");
    }
    hf_keyspace_unref(ks);
    return status;
}

/* Another one has written the mark. */
static enum hf_status state_withdraw(struct restoring *r, struct hf_error *err)
{
    char name[HF_LOG_NAME_SIZE];

    hf_snapshot_name(head_of(r).at, name);
    hf_blob_remove(r->blob, &r->call.req, name, hf_blob_waited_cb);
    enum hf_status status = wait_for(r, name, err);
    if (status != HF_OK && status != HF_NOT_FOUND)
        return hf_error_set(
            err, status,
            "%.200s now contains another store, which cannot start until %s is removed from it",
            r->restore->to->store, name);
    return hf_error_set(
        err, HF_EXISTS,
        "%.300s now contains another store: another process wrote to it during the restore",
        r->restore->to->store);
}

static enum hf_status mark_write(struct restoring *r, struct hf_error *err)
{
    hf_auto_buf struct hf_buf mark = HF_BUF(4096);

    enum hf_status status = HF_NO_MEMORY;
    if (hf_store_meta_encode(&r->store_id, hf_clock_wall_ms(), &mark)) {
        hf_blob_create(r->blob, &r->call.req, HF_STORE_META_NAME, hf_buf_bytes(&mark),
                       hf_blob_waited_cb);
        status = wait_for(r, HF_STORE_META_NAME, err);
    } else {
        hf_error_set(err, status, "out of memory while encoding the store marker");
    }
    if (status == HF_UNKNOWN || status == HF_EXISTS) { /* perhaps by this very request */
        struct hf_hash wanted = hf_hash_of(hf_buf_bytes(&mark));
        snprintf(r->name, sizeof r->name, "%s", HF_STORE_META_NAME);
        status = object_compare(r, &wanted, err);
        if (status == HF_CORRUPT)
            status = state_withdraw(r, err);
    }
    return status;
}

/* The store is whole without this. What stays is older than its own state, so nobody reads it. */
static void left_remove(struct restoring *r)
{
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    struct hf_error ignored;

    hf_keyspace_seek(&iter, r->left, (struct hf_bytes){0});
    while (hf_keyspace_next(&iter, &entry)) {
        snprintf(r->name, sizeof r->name, "%.*s", (int)entry.key.size,
                 (const char *)entry.key.data);
        hf_blob_remove(r->blob, &r->call.req, r->name, hf_blob_waited_cb);
        (void)!wait_for(r, r->name, &ignored);
    }
}

/* ---------------------------------------------------------------------------- an empty place */

static bool name_add(struct hf_keyspace *names, const char *name)
{
    static const struct hf_session_id nobody;

    return hf_keyspace_put(names, HF_BYTES_OF_STRING(name), (struct hf_bytes){0}, nobody, 1);
}

static bool names_collect(struct restoring *r)
{
    struct hf_payload_info payload;
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    bool is_put = true;

    hf_keyspace_seek(&iter, r->restore->backup->ks, (struct hf_bytes){0});
    while (is_put && hf_keyspace_next(&iter, &entry)) {
        if (hf_backup_payload(&entry, &payload))
            is_put = name_add(&r->ours, payload.blob);
    }
    return is_put;
}

/* A store that was in use has a log as well, which is not ours. */
static enum hf_status expect_ours(struct restoring *r, const char *name, struct hf_error *err)
{
    struct hf_entry entry;
    struct hf_position at;

    if (hf_snapshot_name_parse(name, &at) && at.index == 1) {
        /* The state of an earlier try. The new one has to be the newest. */
        if (r->from.epoch <= at.epoch)
            r->from.epoch = at.epoch + 1;
        return name_add(&r->left, name)
                   ? HF_OK
                   : hf_error_set(err, HF_NO_MEMORY, "out of memory while listing objects");
    }
    if (strncmp(name, "probe/", 6) == 0 ||
        hf_keyspace_get(r->ours, HF_BYTES_OF_STRING(name), &entry))
        return HF_OK;
    return hf_error_set(err, HF_EXISTS,
                        "%.300s is not empty: it contains %.100s; choose an empty destination",
                        r->restore->to->store, name);
}

static enum hf_status expect_no_mark(struct restoring *r, struct hf_error *err)
{
    hf_blob_read(r->blob, &r->call.req, HF_STORE_META_NAME, 0, 1, 1, hf_blob_waited_cb);
    enum hf_status status = wait_for(r, HF_STORE_META_NAME, err);
    if (status == HF_OK)
        return hf_error_set(
            err, HF_EXISTS,
            "%.300s already contains a store, which was not changed; choose an empty destination, "
            "or stop all replicas and move that store aside first",
            r->restore->to->store);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status expect_empty(struct restoring *r, struct hf_error *err)
{
    char after[HF_BLOB_NAME_MAX + 1] = "";
    enum hf_status status;
    bool more;

    if (!names_collect(r))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while listing objects");
    status = expect_no_mark(r, err);
    if (status != HF_OK)
        return status;
    do {
        hf_blob_list(r->blob, &r->call.req, "", after, hf_blob_waited_cb);
        status = wait_for(r, "list", err);
        for (size_t i = 0; status == HF_OK && i < r->call.req.entry_count; i++) {
            snprintf(after, sizeof after, "%s", r->call.req.entries[i].name);
            status = expect_ours(r, after, err);
        }
        more = status == HF_OK && r->call.req.more && r->call.req.entry_count > 0;
    } while (more);
    return status;
}

/* ---------------------------------------------------------------------------- all of it */

static enum hf_status blob_open(struct restoring *r, struct hf_error *err)
{
    const struct hf_config *to = r->restore->to;
    /* Not shared, so that the lock of a folder shows a daemon that runs on it. The ballast is made
     * by the daemon: here it would only take room. With `plain`, HDFS writes nothing when it is
     * opened or read. */
    const struct hf_backend_options options = {
        .folder = {.workers = WORKERS, .read_only = r->restore->dry_run},
        .plain = r->restore->dry_run,
        .config = to};

    return hf_registry_blob_open(&r->blob, &r->loop, to->store, &options, err);
}

static enum hf_status store_write(struct restoring *r, struct hf_error *err)
{
    enum hf_status status =
        r->blob->is_object_store ? hf_blob_probe_wait(&r->loop, r->blob, err) : HF_OK;

    if (status != HF_OK)
        return hf_error_wrap(err, status, "%.200s", r->restore->to->store);
    status = payloads_write(r, err);
    if (status == HF_OK)
        status = expect_no_mark(r, err); /* that may have taken long */
    if (status == HF_OK)
        status = state_write(r, err);
    if (status == HF_OK)
        status = mark_write(r, err);
    if (status == HF_OK)
        left_remove(r);
    return status;
}

enum hf_status hf_store_restore(struct hf_store_restore *restore, struct hf_error *err)
{
    hf_auto_free struct restoring *r = hf_calloc(1, sizeof *r);

    if (r == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while restoring the backup");
    if (uv_loop_init(&r->loop) != 0)
        return hf_error_set(err, HF_LIMIT, "too many open files");
    r->restore = restore;
    restore->written = 0;
    hf_random_bytes(r->store_id.bytes, sizeof r->store_id.bytes);
    r->from = hf_restored_from(restore->backup->head.at.epoch, restore->backup->head.revision,
                               hf_clock_wall_ms());
    r->from.taken_ms = restore->backup->taken_ms;
    enum hf_status status = blob_open(r, err);
    if (status == HF_OK)
        status = expect_empty(r, err);
    if (status == HF_OK && !restore->dry_run)
        status = store_write(r, err);
    hf_keyspace_unref(r->left);
    hf_keyspace_unref(r->ours);
    hf_blob_req_release(&r->call.req);
    hf_blob_loop_close(&r->loop, r->blob);
    return status;
}
