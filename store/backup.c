/* The reader takes one field after the other, each with a known size, so it needs no more memory
 * than the longest name; pieces are handed on as they come.
 *
 *   HEAD -> BY_SIZE -> BY -> NAME_SIZE -> NAME -> PIECE_SIZE -> PIECE
 *                              ▲  │                 ▲  │           │
 *                              │  0                 │  0           │
 *                              │  ▼                 └──┼───────────┘
 *                              │  LOST -> HASH -> DONE │
 *                              └───────────────────────┘ */
#include "store/backup.h"

#include <inttypes.h>
#include <string.h>

static const char magic[8] = {'H', 'F', 'B', 'A', 'C', 'K', 'U', 'P'};

enum stage {
    STAGE_HEAD,
    STAGE_BY_SIZE,
    STAGE_BY,
    STAGE_NAME_SIZE,
    STAGE_NAME,
    STAGE_PIECE_SIZE,
    STAGE_PIECE,
    STAGE_LOST,
    STAGE_HASH,
    STAGE_DONE,
};

enum { HEAD_SIZE = sizeof magic + 4 + 8 };

/* ---------------------------------------------------------------------------- writing */

bool hf_backup_writer_init(struct hf_backup_writer *writer)
{
    writer->hash = hf_hash_new();
    return writer->hash != NULL;
}

void hf_backup_writer_release(struct hf_backup_writer *writer)
{
    hf_hash_free(writer->hash);
    writer->hash = NULL;
}

/* The file ends with a hash of all bytes before it: this adds those from `from` on. */
static void writer_hash(struct hf_backup_writer *writer, const struct hf_buf *out, size_t from)
{
    hf_hash_update(writer->hash, (struct hf_bytes){out->data + from, out->size - from});
}

void hf_backup_write_head(struct hf_backup_writer *writer, uint64_t taken_ms, const char *by,
                          struct hf_buf *out)
{
    size_t from = out->size;

    hf_buf_append(out, magic, sizeof magic);
    hf_buf_append_u32(out, HF_BACKUP_VERSION);
    hf_buf_append_u64(out, taken_ms);
    hf_buf_append_sized(out, HF_BYTES_OF_STRING(by));
    writer_hash(writer, out, from);
}

void hf_backup_write_name(struct hf_backup_writer *writer, const char *name, struct hf_buf *out)
{
    size_t from = out->size;

    hf_buf_append_sized(out, HF_BYTES_OF_STRING(name));
    writer_hash(writer, out, from);
}

void hf_backup_write_piece(struct hf_backup_writer *writer, struct hf_bytes piece,
                           struct hf_buf *out)
{
    size_t from = out->size;

    hf_buf_append_sized(out, piece);
    writer_hash(writer, out, from);
}

void hf_backup_write_end(struct hf_backup_writer *writer, uint64_t lost, struct hf_buf *out)
{
    size_t from = out->size;

    hf_buf_append_u32(out, 0);
    hf_buf_append_u64(out, lost);
    writer_hash(writer, out, from);
    struct hf_hash hash = hf_hash_finish(writer->hash);
    hf_buf_append(out, hash.bytes, sizeof hash.bytes);
}

/* ---------------------------------------------------------------------------- reading */

static void reader_expect(struct hf_backup_reader *reader, enum stage stage, size_t size)
{
    reader->stage = (int)stage;
    reader->need = size;
    reader->have = 0;
}

bool hf_backup_reader_init(struct hf_backup_reader *reader, const struct hf_backup_visitor *visitor)
{
    *reader = (struct hf_backup_reader){.visitor = visitor, .hash = hf_hash_new()};
    reader_expect(reader, STAGE_HEAD, HEAD_SIZE);
    return reader->hash != NULL;
}

void hf_backup_reader_release(struct hf_backup_reader *reader)
{
    hf_hash_free(reader->hash);
    reader->hash = NULL;
}

static enum hf_status reader_damaged(const struct hf_backup_reader *reader, const char *what,
                                     struct hf_error *err)
{
    return hf_error_set(err, HF_CORRUPT, "the backup is corrupt at byte %" PRIu64 ": %s",
                        reader->offset, what);
}

static enum hf_status head_read(struct hf_backup_reader *reader, struct hf_error *err)
{
    struct hf_reader field;

    hf_reader_init(&field, (struct hf_bytes){reader->field, HEAD_SIZE});
    if (memcmp(hf_reader_take(&field, sizeof magic).data, magic, sizeof magic) != 0)
        return hf_error_set(err, HF_FOREIGN,
                            "this file is not a backup written by `holdfast backup`");
    uint32_t version = hf_reader_u32(&field);
    if (version != HF_BACKUP_VERSION)
        return hf_error_set(
            err, HF_FOREIGN,
            "the backup has format %" PRIu32
            ", but this version reads format %d; use the version that wrote it, or a later one",
            version, HF_BACKUP_VERSION);
    reader->taken_ms = hf_reader_u64(&field);
    reader_expect(reader, STAGE_BY_SIZE, 4);
    return HF_OK;
}

static enum hf_status name_read(struct hf_backup_reader *reader, struct hf_error *err)
{
    const struct hf_backup_visitor *visitor = reader->visitor;

    reader->field[reader->have] = '\0';
    if (strlen((const char *)reader->field) != reader->have ||
        !hf_blob_name_is_valid((const char *)reader->field))
        return reader_damaged(reader, "invalid object name", err);
    reader_expect(reader, STAGE_PIECE_SIZE, 4);
    return visitor != NULL ? visitor->name(visitor->arg, (const char *)reader->field, err) : HF_OK;
}

/* The size of what comes next: of a text, a name or a piece. 0 ends the list that it is in. */
static enum hf_status size_read(struct hf_backup_reader *reader, struct hf_error *err)
{
    const struct hf_backup_visitor *visitor = reader->visitor;
    struct hf_reader field;

    hf_reader_init(&field, (struct hf_bytes){reader->field, 4});
    uint32_t size = hf_reader_u32(&field);
    if (reader->stage == STAGE_PIECE_SIZE) {
        reader->left = size;
        reader_expect(reader, size > 0 ? STAGE_PIECE : STAGE_NAME_SIZE, size > 0 ? 0 : 4);
        return size == 0 && visitor != NULL ? visitor->end(visitor->arg, err) : HF_OK;
    }
    if (reader->stage == STAGE_NAME_SIZE && size == 0) {
        reader_expect(reader, STAGE_LOST, 8);
        return HF_OK;
    }
    bool is_name = reader->stage == STAGE_NAME_SIZE;
    if (size == 0 || size > (is_name ? HF_BLOB_NAME_MAX : HF_BACKUP_BY_MAX - 1))
        return reader_damaged(reader, "invalid text length", err);
    reader_expect(reader, is_name ? STAGE_NAME : STAGE_BY, size);
    return HF_OK;
}

/* A whole field is there. */
static enum hf_status field_read(struct hf_backup_reader *reader, struct hf_error *err)
{
    struct hf_reader field;
    struct hf_hash hash;

    switch ((enum stage)reader->stage) {
    case STAGE_HEAD:
        return head_read(reader, err);
    case STAGE_BY:
        memcpy(reader->by, reader->field, reader->have);
        reader_expect(reader, STAGE_NAME_SIZE, 4);
        return HF_OK;
    case STAGE_NAME:
        return name_read(reader, err);
    case STAGE_LOST:
        hf_reader_init(&field, (struct hf_bytes){reader->field, 8});
        reader->lost = hf_reader_u64(&field);
        reader_expect(reader, STAGE_HASH, HF_HASH_SIZE);
        return HF_OK;
    case STAGE_HASH:
        hash = hf_hash_finish(reader->hash);
        if (memcmp(hash.bytes, reader->field, HF_HASH_SIZE) != 0)
            return hf_error_set(err, HF_CORRUPT,
                                "the backup is corrupt: its checksum does not match its content");
        reader_expect(reader, STAGE_DONE, 0);
        return HF_OK;
    default:
        return size_read(reader, err);
    }
}

/* Takes as much of `bytes` as the present stage wants. */
static struct hf_bytes reader_take(struct hf_backup_reader *reader, struct hf_bytes *bytes,
                                   uint64_t most)
{
    struct hf_bytes taken = {bytes->data, most < bytes->size ? (size_t)most : bytes->size};

    if (reader->stage != STAGE_HASH)
        hf_hash_update(reader->hash, taken);
    reader->offset += taken.size;
    *bytes = (struct hf_bytes){bytes->data + taken.size, bytes->size - taken.size};
    return taken;
}

enum hf_status hf_backup_read(struct hf_backup_reader *reader, struct hf_bytes bytes,
                              struct hf_error *err)
{
    const struct hf_backup_visitor *visitor = reader->visitor;
    enum hf_status status = HF_OK;

    while (status == HF_OK && bytes.size > 0) {
        if (reader->stage == STAGE_DONE)
            return reader_damaged(reader, "unexpected data after the end of the backup", err);
        if (reader->stage == STAGE_PIECE) {
            struct hf_bytes piece = reader_take(reader, &bytes, reader->left);
            reader->left -= piece.size;
            if (visitor != NULL)
                status = visitor->piece(visitor->arg, piece, err);
            if (reader->left == 0)
                reader_expect(reader, STAGE_PIECE_SIZE, 4);
            continue;
        }
        struct hf_bytes part = reader_take(reader, &bytes, reader->need - reader->have);
        memcpy(reader->field + reader->have, part.data, part.size);
        reader->have += part.size;
        if (reader->have == reader->need)
            status = field_read(reader, err);
    }
    return status;
}

enum hf_status hf_backup_read_end(const struct hf_backup_reader *reader, struct hf_error *err)
{
    if (reader->stage == STAGE_DONE)
        return HF_OK;
    if (reader->offset == 0)
        return hf_error_set(err, HF_FOREIGN, "this is an empty file, not a backup");
    return hf_error_set(err, HF_CORRUPT,
                        "the backup is truncated after %" PRIu64 " bytes: use another backup",
                        reader->offset);
}
