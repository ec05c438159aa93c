#include "maintenance/mirror/source_metadata.h"

#include "base/memory.h"
#include "loop/background.h"
#include "maintenance/copy/copy.h"
#include "maintenance/storage/file_source.h"
#include "maintenance/storage/files_folder.h"

#include <string.h>

enum {
    PIECE_SIZE = 256 * 1024,
    READ_SIZE_MAX = 64 * 1024, /* between two chances to yield the CPU */
};

/* One reading of the file on its storage. */
struct pass {
    struct hf_metadata_source source;
    struct hf_source_metadata *metadata;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_file_source file;
    struct hf_hash_state *hash;
    /* A failure that says nothing about the content. The parser replaces its text. */
    struct hf_error failure;
};

static enum hf_status read_failed(struct pass *p, enum hf_status status)
{
    return hf_error_wrap(&p->failure, status == HF_NOT_FOUND ? HF_GONE : status,
                         "cannot read %.300s", p->uri);
}

static enum hf_status pass_read(void *arg, void *out, size_t size, size_t *out_size,
                                struct hf_error *err)
{
    struct pass *p = arg;
    struct hf_source_metadata *m = p->metadata;

    hf_background_give_way();
    size = size < READ_SIZE_MAX ? size : READ_SIZE_MAX;
    enum hf_status status =
        m->go_on(m->arg, 0)
            ? p->file.source.read(p->file.source.arg, out, size, out_size, &p->failure)
            : hf_error_set(&p->failure, HF_CANCELED, "canceled");

    if (status == HF_OK && p->file.at > HF_COPY_METADATA_MAX)
        status = hf_error_set(&p->failure, HF_TOO_LARGE,
                              "it is larger than %d MiB (limit HF_COPY_METADATA_MAX)",
                              HF_COPY_METADATA_MAX >> 20);
    if (status != HF_OK) {
        status = read_failed(p, status);
        return hf_error_set(err, status, "%s", p->failure.text);
    }
    hf_hash_update(p->hash, (struct hf_bytes){out, *out_size});
    hf_buf_append(&m->kept, out, *out_size);
    return HF_OK;
}

static enum hf_status pass_open(struct pass *p, struct hf_source_metadata *m, struct hf_error *err)
{
    *p = (struct pass){.source = {p, pass_read}, .metadata = m, .hash = hf_hash_new()};
    enum hf_status status = p->hash != NULL
                                ? hf_gc_path_in(p->uri, &p->failure, m->directory, "_metadata")
                                : hf_error_set(&p->failure, HF_NO_MEMORY, "out of memory");
    if (status == HF_OK)
        status = hf_file_source_open(&p->file, m->places, p->uri, 0, &p->failure);
    if (status == HF_OK)
        return HF_OK;
    hf_hash_free(p->hash);
    status = read_failed(p, status);
    return hf_error_set(err, status, "%s", p->failure.text);
}

static void pass_digest(struct pass *p, char out[HF_DIGEST_SIZE])
{
    const struct hf_hash hash = hf_hash_finish(p->hash);

    hf_hex_encode(hash.bytes, sizeof hash.bytes, out);
}

static void pass_close(struct pass *p)
{
    hf_file_source_close(&p->file);
    hf_hash_free(p->hash);
}

enum hf_status hf_source_metadata_read(struct hf_source_metadata *m, struct hf_error *err)
{
    struct pass p;

    m->kept = HF_BUF(HF_MIRROR_METADATA_KEPT_MAX);
    enum hf_status status = pass_open(&p, m, err);
    if (status != HF_OK)
        return status;
    status = hf_outline_read(&m->outline, &p.source, err);
    pass_digest(&p, m->digest);
    pass_close(&p);
    if (m->kept.failed != HF_OK) {
        hf_buf_release(&m->kept);
        m->kept.failed = HF_TOO_LARGE;
    }
    if (p.failure.status != HF_OK)
        return hf_error_set(err, p.failure.status, "%s", p.failure.text);
    return status == HF_OK || status == HF_NO_MEMORY
               ? status
               : hf_error_wrap(err, HF_CORRUPT, "cannot read %.300s", p.uri);
}

void hf_source_metadata_release(struct hf_source_metadata *m)
{
    hf_outline_release(&m->outline);
    hf_buf_release(&m->kept);
}

struct writing {
    struct hf_outline_writer writer;
    /* NULL: the input is in memory. */
    struct pass *pass;
    uint8_t *piece;
    uint64_t size;
    bool has_ended;
};

/* The end of the content makes the file appear, so the digest is compared before. */
static enum hf_status next_piece(void *arg, struct hf_bytes *out, struct hf_error *err)
{
    struct writing *w = arg;
    char digest[HF_DIGEST_SIZE] = "";
    enum hf_status status = HF_OK;

    *out = (struct hf_bytes){w->piece, 0};
    if (w->has_ended)
        return HF_OK;
    while (status == HF_OK && !w->has_ended && out->size < PIECE_SIZE) {
        size_t got = 0;
        status = hf_outline_writer_read(&w->writer, w->piece + out->size, PIECE_SIZE - out->size,
                                        &got, err);
        out->size += got;
        w->has_ended = got == 0;
    }
    w->size += out->size;
    if (w->pass == NULL || !w->has_ended || w->pass->failure.status != HF_OK ||
        (status != HF_OK && status != HF_INVALID))
        return status;
    pass_digest(w->pass, digest);
    return strcmp(digest, w->pass->metadata->digest) == 0
               ? status
               : hf_error_set(err, HF_GONE, "%.300s was replaced during the copy", w->pass->uri);
}

enum hf_status hf_source_metadata_write(struct hf_source_metadata *m,
                                        const struct hf_outline *outline, struct hf_gc_files *files,
                                        const char *path, uint64_t *out_size, struct hf_error *err)
{
    hf_auto_free uint8_t *piece = hf_malloc(PIECE_SIZE);
    struct hf_bytes left = hf_buf_bytes(&m->kept);
    const struct hf_metadata_source kept = hf_metadata_source_of(&left);
    struct writing w = {.writer = {.outline = outline, .input = &kept}, .piece = piece};
    struct pass p;

    if (piece == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (m->kept.failed != HF_OK) {
        const enum hf_status opened = pass_open(&p, m, err);
        if (opened != HF_OK)
            return opened;
        w.pass = &p;
        w.writer.input = &p.source;
    }
    enum hf_status status =
        hf_files_create_inheriting(files, path, &(struct hf_gc_content){next_piece, &w}, err);
    *out_size = w.size;
    hf_outline_writer_release(&w.writer);
    if (w.pass != NULL)
        pass_close(&p);
    return status;
}
