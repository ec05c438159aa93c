/* Fields are looked up by name, so the same code reads the classes of every Flink version. */
#include "gc/formats/ha_files.h"

#include "base/text.h"
#include "gc/formats/java_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define RUNTIME "org.apache.flink.runtime."

/* A serialized PermanentBlobKey has about 500 bytes. */
enum { BLOB_KEY_BYTES_MAX = 4096 };
/* The offsets of 8,191 key groups, which is the longest array that a scan keeps. */
enum { GROUP_OFFSETS_BYTES_MAX = 65535 };

static const char BLOB_KEY[] = RUNTIME "blob.PermanentBlobKey";
static const char ARTIFACT[] =
    "org.apache.flink.api.common.cache.DistributedCache$DistributedCacheEntry";
static const char FILE_HANDLE[] = RUNTIME "state.filesystem.FileStateHandle";
static const char SEGMENT[] = RUNTIME "state.filemerging.SegmentFileStateHandle";
static const char EMPTY_SEGMENT[] = RUNTIME "state.filemerging.EmptySegmentFileStateHandle";
static const char DATABASE_FILE[] = RUNTIME "state.IncrementalKeyedStateHandle$HandleAndLocalPath";
static const char KEY_GROUPS[] = RUNTIME "state.KeyGroupsStateHandle";
/* In keyed state, a changelog file and the offset of a change set. */
static const char PAIR[] = "org.apache.flink.api.java.tuple.Tuple2";

static enum hf_status unknown_form(const char *what, struct hf_error *err)
{
    return hf_error_set(err, HF_FOREIGN, "%s has an unknown form or is too long", what);
}

/* As AbstractID.toString writes it. */
static bool id_text(const struct hf_java *id, char out[HF_GC_JOB_SIZE + 1])
{
    out[0] = '\0';
    if (hf_java_field(id, "lowerPart") != NULL)
        snprintf(out, HF_GC_JOB_SIZE + 1, "%016" PRIx64 "%016" PRIx64,
                 hf_java_number(id, "lowerPart"), hf_java_number(id, "upperPart"));
    return out[0] != '\0';
}

/* Passes the source's failure on, so that HF_INVALID from the parser means damage. */
struct guarded_source {
    const struct hf_metadata_source *inner;
    bool failed;
};

static enum hf_status guarded_read(void *arg, void *out, size_t size, size_t *out_size,
                                   struct hf_error *err)
{
    struct guarded_source *guard = arg;
    enum hf_status status = guard->inner->read(guard->inner->arg, out, size, out_size, err);

    guard->failed = status != HF_OK;
    return status;
}

static enum hf_status scan(const struct hf_metadata_source *source,
                           const struct hf_java_visitor *visitor,
                           struct hf_java_stream **out_stream, struct hf_error *err)
{
    struct guarded_source guard = {source, false};
    const struct hf_metadata_source guarded = {&guard, guarded_read};
    enum hf_status status = hf_java_scan(&guarded, visitor, out_stream, err);

    if (guard.failed)
        return HF_UNAVAILABLE;
    return status == HF_INVALID ? HF_CORRUPT : status;
}

/* --------------------------------------------------------------------------- job graph */

static enum hf_status report_blob(const struct hf_graph_file *graph, const struct hf_java *object,
                                  struct hf_error *err)
{
    const struct hf_java *hash = hf_java_child(object, "key");
    struct hf_blob_key key = {0};
    char random[HF_GC_JOB_SIZE + 1];
    char hex[2 * sizeof key.hash + 1];

    if (hash == NULL || hash->raw.size == 0 || hash->raw.size > sizeof key.hash ||
        !id_text(hf_java_child(object, "random"), random))
        return unknown_form("a blob key", err);
    key.hash_size = hash->raw.size;
    memcpy(key.hash, hash->raw.data, key.hash_size);
    hf_hex_encode(key.hash, key.hash_size, hex);
    snprintf(key.name, sizeof key.name, "blob_p-%s-%s", hex, random);
    return graph->blob(graph->arg, &key, err);
}

/* An artifact has its key as a nested object stream. One without a key is not in the blob store. */
static enum hf_status on_graph_instance(void *arg, const struct hf_java *object,
                                        struct hf_error *err)
{
    const struct hf_java *nested = hf_java_child(object, "blobKey");
    struct hf_java_stream *stream;

    if (hf_java_is_a(object, BLOB_KEY))
        return report_blob(arg, object, err);
    if (nested == NULL)
        return HF_OK;
    if (nested->raw.size == 0 || hf_java_read(nested->raw, &stream, NULL) != HF_OK)
        return unknown_form("the blob key of an artifact", err);
    enum hf_status status =
        report_blob(arg, hf_java_count(stream) > 0 ? hf_java_at(stream, 0) : NULL, err);
    hf_java_stream_free(stream);
    return status;
}

enum hf_status hf_graph_file_read(const struct hf_metadata_source *source,
                                  struct hf_graph_file *graph, struct hf_error *err)
{
    static const char *const classes[] = {BLOB_KEY, ARTIFACT, NULL};
    const struct hf_java_visitor visitor = {.classes = classes,
                                            .raw_type = 'B',
                                            .raw_bytes_max = BLOB_KEY_BYTES_MAX,
                                            .instance = on_graph_instance,
                                            .arg = graph};
    struct hf_java_stream *stream;

    enum hf_status status = scan(source, &visitor, &stream, err);
    if (status != HF_OK)
        return status;
    const struct hf_java *top = hf_java_at(stream, 0);
    const struct hf_java *settings = hf_java_child(top, "savepointRestoreSettings");
    const struct hf_java *path = hf_java_child(settings, "restorePath");

    if (hf_java_field(top, graph->is_application ? "applicationName" : "jobName") == NULL)
        status = hf_error_set(err, HF_CORRUPT, "it is not %s",
                              graph->is_application ? "an application" : "a job graph");
    if (!id_text(hf_java_child(top, "jobID"), graph->job))
        id_text(hf_java_child(top, "jobId"), graph->job);
    id_text(hf_java_child(top, "applicationId"), graph->application);
    graph->restore_path[0] = '\0';
    graph->is_restore_path_unknown =
        path != NULL ? !hf_java_string(path, graph->restore_path, sizeof graph->restore_path)
                     : settings != NULL && settings->kind == HF_JAVA_OMITTED;
    hf_java_stream_free(stream);
    return status;
}

struct hf_bytes hf_restore_directory(struct hf_bytes path)
{
    static const char name[] = "/_metadata";

    if (path.size >= sizeof name - 1 &&
        memcmp(path.data + path.size - (sizeof name - 1), name, sizeof name - 1) == 0)
        path.size -= sizeof name - 1;
    while (path.size > 0 && path.data[path.size - 1] == '/')
        path.size--;
    return path;
}

/* ----------------------------------------------------------------- completedCheckpoint */

struct completed_scan {
    struct hf_completed_file *completed;
    /* The field of OperatorSubtaskState that is being read. */
    bool in_managed_keyed, in_raw;
};

static void on_completed_field(void *arg, struct hf_bytes name, bool is_end)
{
    struct completed_scan *s = arg;

    if (hf_bytes_equal(name, HF_BYTES_OF_STRING("managedKeyedState")))
        s->in_managed_keyed = !is_end;
    else if (hf_bytes_equal(name, HF_BYTES_OF_STRING("rawKeyedState")) ||
             hf_bytes_equal(name, HF_BYTES_OF_STRING("rawOperatorState")))
        s->in_raw = !is_end;
}

/* Returns the stream handle of a KEY_GROUPS or PAIR instance. The layout stays opaque if the scan has
 * omitted the offsets. */
static const struct hf_java *take_layout(const struct hf_java *object,
                                         struct hf_stream_layout *layout)
{
    if (hf_java_is_a(object, PAIR)) {
        const struct hf_java_field *offset = hf_java_field(hf_java_child(object, "f1"), "value");
        if (offset != NULL && offset->type == 'J')
            *layout = (struct hf_stream_layout){HF_STREAM_CHANGELOG, offset->number};
        return hf_java_child(object, "f0");
    }
    const struct hf_java *groups = hf_java_child(object, "groupRangeOffsets");
    const struct hf_java *offsets = hf_java_child(groups, "offsets");
    const uint64_t first = hf_java_number(hf_java_child(groups, "keyGroupRange"), "startKeyGroup");

    for (size_t i = 0; offsets != NULL && i < offsets->raw.size / 8; i++) {
        uint64_t offset = 0;
        for (size_t k = 0; k < 8; k++)
            offset = offset << 8 | offsets->raw.data[8 * i + k];
        hf_stream_layout_add_group(layout, first + i, offset);
    }
    return hf_java_child(object, "stateHandle");
}

static enum hf_status on_completed_instance(void *arg, const struct hf_java *object,
                                            struct hf_error *err)
{
    const struct completed_scan *s = arg;
    struct hf_completed_file *completed = s->completed;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_state_file file = {.uri = uri, .is_raw = s->in_raw};
    const struct hf_java *handle = object;

    if (hf_java_is_a(object, DATABASE_FILE)) {
        const struct hf_java *local = hf_java_child(object, "localPath");
        if (local == NULL || local->text.size == 0)
            return HF_OK;
        file.local_name = local->text;
        handle = hf_java_child(object, "handle");
    } else if (hf_java_is_a(object, KEY_GROUPS) || hf_java_is_a(object, PAIR)) {
        handle = take_layout(object, &file.layout);
        if (!s->in_managed_keyed || file.layout.format == HF_STREAM_OPAQUE)
            return HF_OK;
    }

    if (handle == NULL || hf_java_is_a(handle, EMPTY_SEGMENT))
        return HF_OK;
    file.is_segment = hf_java_is_a(handle, SEGMENT);
    if (!file.is_segment && !hf_java_is_a(handle, FILE_HANDLE))
        return HF_OK;
    if (!hf_java_path(hf_java_child(handle, "filePath"), uri, sizeof uri))
        return unknown_form("the path of a state handle", err);
    file.offset = hf_java_number(handle, "startPos");
    file.size = hf_java_number(handle, "stateSize");
    const char *name = strrchr(uri, '/');
    if (name != NULL && strcmp(name, "/_metadata") == 0) {
        completed->metadata_size = file.size;
        return HF_OK;
    }
    return file.layout.format == HF_STREAM_OPAQUE ? completed->file(completed->arg, &file, err)
                                                  : completed->layout(completed->arg, &file, err);
}

enum hf_status hf_completed_file_read(const struct hf_metadata_source *source,
                                      struct hf_completed_file *completed, struct hf_error *err)
{
    static const char *const none[] = {NULL};
    static const char *const files[] = {FILE_HANDLE, SEGMENT, DATABASE_FILE, NULL};
    static const char *const layouts[] = {FILE_HANDLE, SEGMENT, DATABASE_FILE,
                                          KEY_GROUPS,  PAIR,    NULL};
    const struct hf_java_visitor visitor = {
        .classes = completed->file == NULL     ? none
                   : completed->layout == NULL ? files
                                               : layouts,
        .raw_type = 'J',
        .raw_bytes_max = GROUP_OFFSETS_BYTES_MAX,
        .instance = on_completed_instance,
        .field = on_completed_field,
        .arg = &(struct completed_scan){.completed = completed}};
    struct hf_java_stream *stream;

    completed->metadata_size = 0;
    enum hf_status status = scan(source, &visitor, &stream, err);
    if (status != HF_OK)
        return status;
    const struct hf_java *top = hf_java_at(stream, 0);
    const struct hf_java *pointer = hf_java_child(top, "externalPointer");
    const struct hf_java *type = hf_java_child(hf_java_child(top, "props"), "checkpointType");

    id_text(hf_java_child(top, "job"), completed->job);
    completed->id = hf_java_number(top, "checkpointID");
    completed->completed_ms = hf_java_number(top, "completionTimestamp");
    completed->is_savepoint =
        type != NULL && hf_java_is_a(type, RUNTIME "checkpoint.SavepointType");
    completed->has_states = hf_java_child(top, "operatorStates") != NULL;
    completed->directory[0] = '\0';
    if (!hf_java_is_a(top, RUNTIME "checkpoint.CompletedCheckpoint"))
        status = hf_error_set(err, HF_CORRUPT, "it is not a completed checkpoint");
    else if (pointer != NULL &&
             !hf_java_string(pointer, completed->directory, sizeof completed->directory))
        status = unknown_form("the external pointer", err);
    if (strchr(completed->directory, '/') == NULL) /* "<checkpoint-not-externally-addressable>" */
        completed->directory[0] = '\0';
    hf_java_stream_free(stream);
    return status;
}

/* --------------------------------------------------------------------------- blob store */

bool hf_ha_blob_directory(const char *storage, const char *cluster_id, char *out, size_t size)
{
    hf_auto_buf struct hf_buf quoted = HF_BUF(size);
    char plain[HF_GC_FILES_PATH_MAX];

    cluster_id += strspn(cluster_id, "/");
    if (hf_gc_path(plain, NULL, "%.*s%s%s/blob", (int)hf_path_size(storage, 0), storage,
                   cluster_id[0] != '\0' ? "/" : "", cluster_id) != HF_OK)
        return false;
    hf_append_quoted_uri(&quoted, HF_BYTES_OF_STRING(plain));
    return quoted.failed == HF_OK && hf_bytes_text(hf_buf_bytes(&quoted), out, size);
}

bool hf_ha_encoded_storage(const char *storage, char *out, size_t size)
{
    if (storage[0] == '\0' || !hf_ha_blob_directory(storage, "", out, size))
        return false;
    *strrchr(out, '/') = '\0';
    return strlen(out) != hf_path_size(storage, 0);
}

bool hf_ha_blob_directory_beside(const char *file, char *out, size_t size)
{
    char directory[HF_GC_FILES_PATH_MAX];
    const char *name = strrchr(file, '/');

    return name != NULL && hf_gc_path(directory, NULL, "%.*s", (int)(name - file), file) == HF_OK &&
           hf_ha_blob_directory(directory, "", out, size);
}

void hf_ha_jar_directory(const char *storage, const char *cluster_id, const char *kind,
                         const char *id, char *out, size_t size)
{
    char blobs[HF_GC_FILES_PATH_MAX];

    if (!hf_ha_blob_directory(storage, cluster_id, blobs, sizeof blobs) ||
        (size_t)snprintf(out, size, "%s/%s_%s", blobs, kind, id) >= size)
        out[0] = '\0';
}
