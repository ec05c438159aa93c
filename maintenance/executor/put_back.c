#include "maintenance/executor/put_back.h"

#include "backends/common/json_buf.h"
#include "maintenance/executor/batch.h"
#include "maintenance/executor/plan_file.h"

#include <string.h>

struct moving {
    const json_t *entries;
    struct hf_gc_store store;
};

static enum hf_status on_result(void *arg, const struct hf_gc_batched *item, enum hf_status status,
                                struct hf_error *err)
{
    struct moving *m = arg;

    if (status == HF_NOT_FOUND || status == HF_EXISTS)
        return hf_error_set(err, HF_CONFLICT,
                            "%.300s was purged or restored in the meantime; run the command again",
                            item->to);
    if (status != HF_OK)
        return status;
    return hf_gc_store_audit(
        &m->store,
        json_pack("{s:s, s:s, s:s}", "action", "undo", "plan",
                  hf_json_text(json_array_get(m->entries, item->tag), "run"), "path", item->to),
        err);
}

static enum hf_status open_store(struct hf_files_by_uri *places, const json_t *entry,
                                 struct hf_gc_store *store, struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    enum hf_status status = hf_gc_path(uri, err, "%s/.holdfast", hf_json_text(entry, "directory"));
    if (status == HF_OK)
        status = hf_files_by_uri_find(places, uri, &files, path, err);
    if (status != HF_OK)
        return status;
    hf_gc_store_init(store, hf_json_text(entry, "place"));
    hf_gc_store_attach(store, files, path);
    return hf_gc_store_open(store, err);
}

static enum hf_status add(struct hf_files_by_uri *places, struct hf_gc_batch *batch,
                          const json_t *entry, size_t index, struct hf_error *err)
{
    char from[HF_GC_FILES_PATH_MAX];
    char to[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    const struct hf_gc_batched item = {.from = from,
                                       .to = to,
                                       .tag = index,
                                       .size = (uint64_t)hf_json_int(entry, "size"),
                                       .written_ms = (uint64_t)hf_json_int(entry, "written_ms")};

    enum hf_status status =
        hf_files_by_uri_find(places, hf_json_text(entry, "from"), &files, from, err);
    if (status == HF_OK)
        status = hf_files_by_uri_find(places, hf_json_text(entry, "path"), &files, to, err);
    /* The files of a batch move in any order. */
    if (status == HF_OK && item.written_ms != 0)
        status = hf_gc_batch_flush(batch, err);
    return status == HF_OK ? hf_gc_batch_add(batch, &item, err) : status;
}

/* Marks the runs of the entries from *at on that are in the same `.holdfast`, or moves those entries. */
static enum hf_status take_next(struct hf_files_by_uri *places, const json_t *entries, bool moves,
                                size_t *at, struct hf_error *err)
{
    const char *directory = hf_json_text(json_array_get(entries, *at), "directory");
    struct moving m = {.entries = entries, .store.lock = -1};
    struct hf_gc_batch *batch = NULL;

    enum hf_status status = open_store(places, json_array_get(entries, *at), &m.store, err);
    if (status == HF_OK)
        batch = hf_gc_batch_new(m.store.files, true, false, 0, on_result, &m);
    if (status == HF_OK && batch == NULL)
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (; status == HF_OK &&
           strcmp(hf_json_text(json_array_get(entries, *at), "directory"), directory) == 0;
         ++*at) {
        const json_t *entry = json_array_get(entries, *at);
        if (moves)
            status = add(places, batch, entry, *at, err);
        else if (hf_gc_is_metadata(hf_json_text(entry, "path")))
            status = hf_gc_plan_mark_restoring(&m.store, hf_json_text(entry, "run"), err);
    }
    if (status == HF_OK)
        status = hf_gc_batch_flush(batch, err);
    hf_gc_batch_free(batch);
    hf_gc_store_close(&m.store);
    return status;
}

enum hf_status hf_executor_put_back(struct hf_files_by_uri *places, const json_t *entries,
                                    struct hf_error *err)
{
    enum hf_status status = HF_OK;

    /* No file is moved unless each `.holdfast` can be locked and marked. */
    for (int moves = 0; moves < 2; moves++) {
        for (size_t at = 0; status == HF_OK && at < json_array_size(entries);)
            status = take_next(places, entries, moves, &at, err);
    }
    return status;
}
