/* Java object streams: everything that is read can be walked. */
#include "gc/formats/blank_files.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/java.h"
#include "tests/fuzz/fuzz.h"

#include <string.h>

static unsigned touched;

static void touch(struct hf_bytes bytes)
{
    for (size_t i = 0; i < bytes.size; i++)
        touched += bytes.data[i];
}

static void walk(const struct hf_java *object, int depth)
{
    touch(object->text);
    touch(object->raw);
    if (object->type != NULL)
        touch(object->type->name);
    if (depth > 6)
        return; /* cycles, and what is shared many times over */
    for (size_t i = 0; i < object->count && object->fields != NULL && i < 50; i++) {
        touch(object->fields[i].name);
        if (object->fields[i].object != NULL)
            walk(object->fields[i].object, depth + 1);
    }
    hf_assert(hf_java_field(object, "a") == NULL || object->kind == HF_JAVA_INSTANCE);
    (void)hf_java_is_a(object, "java.lang.Object");
}

static enum hf_status on_blob(void *arg, const struct hf_blob_key *key, struct hf_error *err)
{
    (void)arg;
    (void)err;
    hf_assert(key->hash_size <= sizeof key->hash && strchr(key->name, '/') == NULL);
    return HF_OK;
}

static enum hf_status on_file(void *arg, const struct hf_state_file *file, struct hf_error *err)
{
    (void)arg;
    (void)err;
    hf_assert(strlen(file->uri) < HF_GC_FILES_PATH_MAX);
    hf_assert(hf_blank_probe_of(file).size <= HF_BLANK_HEAD_SIZE);
    return HF_OK;
}

static void read_ha_files(struct hf_bytes input)
{
    struct hf_bytes left = input;
    const struct hf_metadata_source source = hf_metadata_source_of(&left);
    struct hf_graph_file graph = {.blob = on_blob};
    struct hf_completed_file completed = {.file = on_file, .layout = on_file};
    struct hf_error err = {0};

    hf_assert(hf_graph_file_read(&source, &graph, &err) == HF_OK || err.text[0] != '\0');
    left = input;
    err.text[0] = '\0';
    hf_assert(hf_completed_file_read(&source, &completed, &err) == HF_OK || err.text[0] != '\0');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hf_java_stream *stream = NULL;
    struct hf_error err = {0};

    read_ha_files((struct hf_bytes){data, size});
    if (hf_java_read((struct hf_bytes){data, size}, &stream, &err) != HF_OK) {
        hf_assert(err.text[0] != '\0');
        return 0;
    }
    for (size_t i = 0; i < hf_java_count(stream) && i < 50; i++)
        walk(hf_java_at(stream, i), 0);
    hf_java_stream_free(stream);
    return 0;
}
