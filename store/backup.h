/* store/backup.h: the file of `holdfast backup`, as a stream of bytes.
 *
 * The state as a snapshot, then the objects that it refers to, in the order of their keys, and a
 * hash of all of it at the end: a file that was cut or changed is found out before anything in it
 * is used. docs/internals/storage-format.md shows the layout. Pure: the daemon writes it into an answer, the
 * CLI reads it out of a file.
 *
 * A backup is of one moment, however long it takes: the state is a keyspace that never changes,
 * objects are never written again, and the daemon removes none while a backup is being made. */
#ifndef HF_STORE_BACKUP_H
#define HF_STORE_BACKUP_H

#include "base/bytes.h"
#include "base/error.h"
#include "base/hash.h"
#include "store/blob.h"

/* Version of the format, and bytes of the writing program's version with the NUL. */
enum { HF_BACKUP_VERSION = 1, HF_BACKUP_BY_MAX = 64 };

/* Appends the parts of a backup to buffers of the caller, in this order: head, then for each
 * object its name, pieces and an empty piece, then the end. A part that does not fit leaves
 * `failed` in the buffer, as any append does; the backup is to be given up then. */
struct hf_backup_writer {
    struct hf_hash_state *hash;
};
/* False: no memory; there is nothing to release then. */
HF_MUST_USE bool hf_backup_writer_init(struct hf_backup_writer *writer);
void hf_backup_writer_release(struct hf_backup_writer *writer);
/* `by`: version of the program that writes it, for people; 1 to HF_BACKUP_BY_MAX - 1 bytes, since
 * readers refuse any other size. `taken_ms` is wall clock. */
void hf_backup_write_head(struct hf_backup_writer *writer, uint64_t taken_ms, const char *by,
                          struct hf_buf *out);
void hf_backup_write_name(struct hf_backup_writer *writer, const char *name, struct hf_buf *out);
/* Pieces of an object follow each other. An empty one ends it, so an object that is empty is one
 * empty piece. */
void hf_backup_write_piece(struct hf_backup_writer *writer, struct hf_bytes piece,
                           struct hf_buf *out);
/* `lost`: objects that the state refers to and the store no longer has. After this the writer is
 * only to be released. */
void hf_backup_write_end(struct hf_backup_writer *writer, uint64_t lost, struct hf_buf *out);

/* Is told what a reader finds, within hf_backup_read. An answer other than HF_OK ends the reading
 * with it. Names are valid names of objects; names and pieces are borrowed during the call. */
struct hf_backup_visitor {
    void *arg;
    enum hf_status (*name)(void *arg, const char *name, struct hf_error *err);
    enum hf_status (*piece)(void *arg, struct hf_bytes piece, struct hf_error *err);
    /* The object is complete. */
    enum hf_status (*end)(void *arg, struct hf_error *err);
};

/* Reads a backup in pieces of any size. The first three fields are for the caller; they, and what
 * the visitor was told, are verified only after hf_backup_read_end has returned HF_OK. */
struct hf_backup_reader {
    uint64_t taken_ms;
    char by[HF_BACKUP_BY_MAX];
    uint64_t lost;
    const struct hf_backup_visitor *visitor; /* NULL: only the hash is checked */
    /* private */
    struct hf_hash_state *hash;
    uint64_t offset;
    uint64_t left; /* of the piece under way */
    int stage;
    size_t need; /* bytes of the field under way, and how many of them are there */
    size_t have;
    uint8_t field[HF_BLOB_NAME_MAX + 1];
};
/* False: no memory; there is nothing to release then. */
HF_MUST_USE bool hf_backup_reader_init(struct hf_backup_reader *reader,
                                       const struct hf_backup_visitor *visitor);
void hf_backup_reader_release(struct hf_backup_reader *reader);
/* HF_FOREIGN: not a backup, or one of a later version. HF_CORRUPT names the byte. After any failure
 * the reader is only to be released. */
HF_MUST_USE enum hf_status hf_backup_read(struct hf_backup_reader *reader, struct hf_bytes bytes,
                                          struct hf_error *err);
/* After the last piece: HF_OK, or HF_CORRUPT when something is missing. */
HF_MUST_USE enum hf_status hf_backup_read_end(const struct hf_backup_reader *reader,
                                              struct hf_error *err);

#endif
