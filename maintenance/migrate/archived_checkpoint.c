#include "maintenance/migrate/archived_checkpoint.h"

#include "backends/common/json_buf.h"
#include "gc/formats/java.h"
#include "maintenance/copy/wrong_paths.h"

#include <string.h>

/* HF_INLINE_MAX of the daemon. */
enum { INLINE_BYTES_MAX = 512 * 1024 };

const char *hf_archived_directory(const json_t *checkpoint)
{
    const char *pointer = hf_json_text(checkpoint, "pointer");

    return strchr(pointer, '/') != NULL ? pointer : "";
}

bool hf_archived_has_copy(const json_t *checkpoint)
{
    return json_is_integer(json_object_get(checkpoint, "copy"));
}

static enum hf_status read_member(const struct hf_archive *archive, const json_t *checkpoint,
                                  const char *key, struct hf_buf *out, struct hf_error *err)
{
    const json_t *files = json_object_get(archive->manifest, "files");

    return hf_archive_file(archive, json_array_get(files, (size_t)hf_json_int(checkpoint, key)),
                           out, err);
}

enum hf_status hf_archived_copy_read(const struct hf_archive *archive, const json_t *checkpoint,
                                     struct hf_completed_file *completed, struct hf_error *err)
{
    hf_auto_buf struct hf_buf copy = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    enum hf_status status = read_member(archive, checkpoint, "copy", &copy, err);
    struct hf_bytes left = hf_buf_bytes(&copy);
    const struct hf_metadata_source source = hf_metadata_source_of(&left);

    return status == HF_OK ? hf_completed_file_read(&source, completed, err) : status;
}

enum hf_status hf_archived_metadata_correct(const struct hf_archive *archive,
                                            const json_t *checkpoint, struct hf_buf *metadata,
                                            size_t *out_count, struct hf_error *err)
{
    hf_auto_buf struct hf_buf copy = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    enum hf_status status = read_member(archive, checkpoint, "copy", &copy, err);

    return status == HF_OK ? hf_wrong_paths_correct(hf_buf_bytes(&copy), metadata, out_count, err)
                           : status;
}

enum hf_status hf_archived_has_wrong_paths(const struct hf_archive *archive,
                                           const json_t *checkpoint, bool *out,
                                           struct hf_error *err)
{
    hf_auto_buf struct hf_buf metadata = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    size_t count = 0;

    *out = false;
    if (!json_is_integer(json_object_get(checkpoint, "metadata")))
        return HF_OK;
    enum hf_status status = read_member(archive, checkpoint, "metadata", &metadata, err);
    if (status == HF_OK)
        status = hf_archived_metadata_correct(archive, checkpoint, &metadata, &count, err);
    *out = count > 0;
    return status;
}

enum hf_status hf_archived_inline(const struct hf_archive *archive, const json_t *checkpoint,
                                  json_t **out, struct hf_error *err)
{
    hf_auto_buf struct hf_buf copy = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    hf_auto_buf struct hf_buf text = HF_BUF(2 * INLINE_BYTES_MAX);
    struct hf_java_stream *stream = NULL;

    enum hf_status status = read_member(archive, checkpoint, "copy", &copy, err);
    if (status == HF_OK)
        status = hf_java_read(hf_buf_bytes(&copy), &stream, err);
    if (status != HF_OK)
        return status;
    const struct hf_java *top = hf_java_count(stream) > 0 ? hf_java_at(stream, 0) : NULL;
    const struct hf_java *data = hf_java_child(hf_java_child(top, "metadataHandle"), "data");
    if (data != NULL && data->raw.size <= INLINE_BYTES_MAX)
        hf_base64_encode(&text, data->raw);
    hf_java_stream_free(stream);
    *out = text.failed == HF_OK
               ? json_stringn(text.size > 0 ? (const char *)text.data : "", text.size)
               : NULL;
    return *out != NULL ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}
