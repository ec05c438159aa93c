#include "backends/common/blob_list_window.h"

#include "base/memory.h"

#include <string.h>

enum { ENTRIES_MAX = HF_BLOB_LIST_PAGE_MAX + 1 };

bool hf_blob_req_add(struct hf_blob_req *req, const char *name, uint64_t size, uint64_t modified_ms)
{
    struct hf_blob_entry *entries = hf_grow(req->entries, req->entry_count, sizeof *entries);

    if (entries == NULL)
        return false;
    req->entries = entries;
    char *copy = hf_strdup(name);
    if (copy == NULL)
        return false;
    entries[req->entry_count++] = (struct hf_blob_entry){copy, size, modified_ms, false, 0};
    return true;
}

void hf_blob_req_mark(struct hf_blob_req *req, bool is_archived)
{
    req->entries[req->entry_count - 1].is_archived = is_archived;
}

uint64_t hf_blob_md5_parse(const char *text)
{
    enum { MD5_SIZE = 16, HEX_SIZE = 32, BASE64_SIZE = 24 };
    uint8_t digest[MD5_SIZE];
    uint64_t md5 = 0;

    text += text[0] == '"';
    const size_t size = strcspn(text, "\"");
    if (size == HEX_SIZE && hf_hex_decode(text, size, digest, sizeof digest))
        memcpy(&md5, digest, sizeof md5);
    if (size == BASE64_SIZE) {
        hf_auto_buf struct hf_buf decoded = HF_BUF(BASE64_SIZE);
        if (hf_base64_decode(&decoded, text) && decoded.size == MD5_SIZE)
            memcpy(&md5, decoded.data, sizeof md5);
    }
    return md5;
}

bool hf_blob_is_listed(const char *name, const char *prefix, const char *after)
{
    size_t size = strlen(name);
    size_t prefix_size = strlen(prefix);

    if (name[size - 1] != '/')
        return strncmp(name, prefix, prefix_size) == 0 && strcmp(name, after) > 0;
    /* On the way to the prefix or below it, and not wholly before `after`. */
    return strncmp(name, prefix, size < prefix_size ? size : prefix_size) == 0 &&
           strncmp(name, after, size) >= 0;
}

static int by_name(const void *name, const void *entry)
{
    return strcmp(name, ((const struct hf_blob_entry *)entry)->name);
}

bool hf_blob_list_window_add(struct hf_blob_list_window *window, const char *name, uint64_t size,
                             uint64_t modified_ms)
{
    size_t at = hf_search(name, window->entries, window->count, sizeof *window->entries, by_name);

    if (window->count == ENTRIES_MAX) {
        window->is_cut = true;
        if (at == ENTRIES_MAX)
            return true;
        hf_free(window->entries[--window->count].name);
    }
    struct hf_blob_entry *entries = hf_grow(window->entries, window->count, sizeof *entries);
    if (entries == NULL)
        return false;
    window->entries = entries;
    char *copy = hf_strdup(name);
    if (copy == NULL)
        return false;
    memmove(entries + at + 1, entries + at, (window->count - at) * sizeof *entries);
    entries[at] = (struct hf_blob_entry){copy, size, modified_ms, false, 0};
    window->count++;
    return true;
}

void hf_blob_list_window_release(struct hf_blob_list_window *window)
{
    for (size_t i = 0; i < window->count; i++)
        hf_free(window->entries[i].name);
    hf_free(window->entries);
    *window = (struct hf_blob_list_window){0};
}
