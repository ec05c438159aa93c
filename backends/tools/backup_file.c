/* The objects stand in the file in the order in which the state names them. So the check goes over
 * both side by side: what the state names and the file does not have was lost before the backup,
 * and an object that the state does not name is damage. */
#include "backends/tools/backup_file.h"

#include "base/memory.h"

#include <errno.h>
#include <string.h>

enum { PIECE = 1024 * 1024 };

struct check {
    struct hf_backup_file *out;
    struct hf_snapshot_decoder decoder;
    bool has_state;
    struct hf_keyspace_iter iter; /* over the state, to the objects */
    struct hf_payload_info payload;
    char key[HF_KEY_SIZE_MAX + 1]; /* that names the payload */
    struct hf_hash_state *hash;    /* of the object under way */
};

enum hf_status hf_backup_file_pump(FILE *file, struct hf_backup_reader *reader,
                                   struct hf_error *err)
{
    enum hf_status status = HF_OK;
    hf_auto_free uint8_t *piece = hf_malloc(PIECE);
    size_t size;

    if (piece == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while reading the backup");
    while (status == HF_OK && (size = fread(piece, 1, PIECE, file)) > 0)
        status = hf_backup_read(reader, (struct hf_bytes){piece, size}, err);
    if (status == HF_OK && ferror(file))
        return hf_error_set(err, HF_UNAVAILABLE, "cannot read the backup: %s", strerror(errno));
    return status == HF_OK ? hf_backup_read_end(reader, err) : status;
}

static void file_unusable(struct check *c)
{
    if (c->out->unusable++ == 0)
        memcpy(c->out->example, c->key, sizeof c->key);
}

/* The next object that the state names; false: there is none. */
static bool payload_next(struct check *c)
{
    struct hf_entry entry;

    while (hf_keyspace_next(&c->iter, &entry)) {
        if (!hf_backup_payload(&entry, &c->payload))
            continue;
        snprintf(c->key, sizeof c->key, "%.*s", (int)entry.key.size, (const char *)entry.key.data);
        return true;
    }
    return false;
}

static enum hf_status name_cb(void *arg, const char *name, struct hf_error *err)
{
    struct check *c = arg;

    if (!c->has_state)
        return HF_OK;
    while (payload_next(c)) {
        if (strcmp(c->payload.blob, name) != 0) {
            file_unusable(c);
            continue;
        }
        c->hash = hf_hash_new();
        return c->hash != NULL
                   ? HF_OK
                   : hf_error_set(err, HF_NO_MEMORY, "out of memory while computing a hash");
    }
    return hf_error_set(err, HF_CORRUPT, "the backup is corrupt: its state does not reference %s",
                        name);
}

static enum hf_status piece_cb(void *arg, struct hf_bytes piece, struct hf_error *err)
{
    struct check *c = arg;

    if (!c->has_state)
        return hf_snapshot_decode(&c->decoder, piece, err);
    hf_hash_update(c->hash, piece);
    return HF_OK;
}

static enum hf_status end_cb(void *arg, struct hf_error *err)
{
    struct check *c = arg;
    struct hf_backup_file *out = c->out;

    if (!c->has_state) {
        enum hf_status status = hf_snapshot_decode_end(&c->decoder, err);
        if (status != HF_OK)
            return status;
        c->has_state = true;
        out->head = c->decoder.head;
        out->ks = hf_keyspace_ref(c->decoder.ks);
        hf_keyspace_seek(&c->iter, out->ks, (struct hf_bytes){0});
        return HF_OK;
    }
    struct hf_hash hash = hf_hash_finish(c->hash);
    hf_hash_free(c->hash);
    c->hash = NULL;
    out->objects++;
    if (!hf_hash_equal(&hash, &c->payload.digest))
        file_unusable(c);
    return HF_OK;
}

enum hf_status hf_backup_file_read(FILE *file, struct hf_backup_file *out, struct hf_error *err)
{
    struct check check = {.out = out};
    const struct hf_backup_visitor visitor = {&check, name_cb, piece_cb, end_cb};
    struct hf_backup_reader reader;
    enum hf_status status = HF_NO_MEMORY;

    *out = (struct hf_backup_file){0};
    if (!hf_snapshot_decoder_init(&check.decoder))
        return hf_error_set(err, status, "out of memory while reading the backup");
    if (hf_backup_reader_init(&reader, &visitor))
        status = hf_backup_file_pump(file, &reader, err);
    else
        hf_error_set(err, status, "out of memory while reading the backup");
    if (status == HF_OK && !check.has_state)
        status = hf_error_set(err, HF_CORRUPT, "the backup is corrupt: it contains no state");
    while (status == HF_OK && payload_next(&check))
        file_unusable(&check);
    if (status == HF_OK) {
        out->taken_ms = reader.taken_ms;
        out->bytes = reader.offset;
        memcpy(out->by, reader.by, sizeof out->by);
        hf_backup_count(out->ks, &out->counts);
    }
    hf_hash_free(check.hash);
    hf_backup_reader_release(&reader);
    hf_snapshot_decoder_release(&check.decoder);
    return status;
}

void hf_backup_file_release(struct hf_backup_file *backup)
{
    hf_keyspace_unref(backup->ks);
    backup->ks = (struct hf_keyspace){0};
}
