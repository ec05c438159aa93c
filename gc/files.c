/* The sequential forms of the optional calls of gc/files.h. */
#include "gc/files.h"

enum hf_status hf_gc_files_each(struct hf_gc_files *files, size_t count, hf_gc_task task, void *arg,
                                struct hf_error *err)
{
    struct hf_error ignored;
    enum hf_status status = HF_OK;

    if (files->ops->each != NULL)
        return files->ops->each(count, task, arg, err);
    for (size_t i = 0; status == HF_OK && i < count; i++)
        status = task(arg, i, err != NULL ? err : &ignored);
    return status;
}

void hf_gc_stat_set(struct hf_gc_stat *item, const struct hf_gc_entry *entry)
{
    item->is_other = entry->kind != HF_GC_FILE;
    item->status = item->is_other ? HF_NOT_FOUND : HF_OK;
    item->size = entry->size;
    item->modified_ms = entry->modified_ms;
    item->is_archived = entry->is_archived;
}

enum hf_status hf_gc_files_stat_many(struct hf_gc_files *files, struct hf_gc_stat *items,
                                     size_t count, struct hf_error *err)
{
    for (size_t i = 0; i < count; i++)
        items[i] = (struct hf_gc_stat){.path = items[i].path, .status = HF_UNAVAILABLE};
    if (files->ops->stat_many != NULL)
        return files->ops->stat_many(files, items, count, err);
    for (size_t i = 0; i < count; i++) {
        struct hf_gc_entry entry;
        enum hf_status status = files->ops->stat(files, items[i].path, &entry, err);
        if (status != HF_OK && status != HF_NOT_FOUND)
            return status;
        items[i].status = HF_NOT_FOUND;
        if (status == HF_OK)
            hf_gc_stat_set(&items[i], &entry);
    }
    return HF_OK;
}
