#include "maintenance/inventory/programs.h"

#include "gc/formats/metadata.h"
#include "maintenance/storage/file_source.h"

#include <jansson.h>

static enum hf_status on_operator(void *arg, const struct hf_metadata_operator *op)
{
    return json_object_setn_new_nocheck(arg, (const char *)op->id, sizeof op->id, json_true()) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

/* The operator IDs as the keys of an object. NULL: they are unknown. */
static json_t *operators_of(struct hf_files_by_uri *places, const char *checkpoint)
{
    json_auto_t *ids = json_object();
    const struct hf_metadata_visitor visitor = {.arg = ids, .operator_ = on_operator};
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_file_source file;
    struct hf_error ignored;

    if (checkpoint[0] == '\0' || hf_gc_path_in(uri, NULL, checkpoint, "_metadata") != HF_OK ||
        hf_file_source_open(&file, places, uri, 0, &ignored) != HF_OK)
        return NULL;
    enum hf_status status = hf_metadata_read(&file.source, &visitor, &ignored);
    hf_file_source_close(&file);
    return status == HF_OK ? json_incref(ids) : NULL;
}

bool hf_programs_differ(struct hf_files_by_uri *places, const char *one, const char *other)
{
    json_auto_t *first = operators_of(places, one);
    json_auto_t *second = first != NULL ? operators_of(places, other) : NULL;
    const size_t most = json_object_size(first) > json_object_size(second)
                            ? json_object_size(first)
                            : json_object_size(second);
    size_t common = 0;

    if (second == NULL || most == 0)
        return false;
    for (void *at = json_object_iter(first); at != NULL; at = json_object_iter_next(first, at))
        common += json_object_getn(second, json_object_iter_key(at),
                                   json_object_iter_key_len(at)) != NULL;
    return 2 * common <= most;
}
