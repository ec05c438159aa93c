/* LISTSTATUS_BATCH of one folder after the other, in the order of names.
 */
#include "backends/hdfs/hdfs_op.h"

#include "base/memory.h"
#include "base/text.h"

#include <stdio.h>
#include <string.h>

enum { FULL_NAME_SIZE = 2 * HF_BLOB_PATH_MAX + 4 };

static void list_go_on(struct hf_hdfs_op *op);
static void level_listed(struct hf_hdfs_op *op, enum hf_hdfs_answer answer);

void hf_hdfs_folder_ask(struct hf_hdfs_op *op, const char *folder, const char *after,
                        hf_hdfs_step then)
{
    hf_hdfs_url_begin(op, folder, "LISTSTATUS_BATCH");
    if (after[0] != '\0') {
        hf_hdfs_url_add(op, "&startAfter=");
        hf_hdfs_url_add_text(op, after, "-_.");
    }
    hf_hdfs_namenode_call(op, "GET", then);
}

json_t *hf_hdfs_folder_take(const struct hf_hdfs_op *op, char *after, size_t size, bool *out_more)
{
    json_int_t left = 0;
    json_t *entries = NULL;
    json_t *entry;
    size_t i;

    json_unpack(op->answer, "{s:{s:{s:{s:o}}, s?I}}", "DirectoryListing", "partialListing",
                "FileStatuses", "FileStatus", &entries, "remainingEntries", &left);
    /* The last that fits: without a new place to go on from, this page would come for ever. */
    json_array_foreach(entries, i, entry)
    {
        const char *suffix = json_string_value(json_object_get(entry, "pathSuffix"));
        if (suffix != NULL && strlen(suffix) < size)
            snprintf(after, size, "%s", suffix);
    }
    *out_more = json_array_size(entries) > 0 && left > 0;
    return entries;
}

/* out->name has FULL_NAME_SIZE bytes. False: not a name that this store gives. */
static bool entry_read(const struct hf_hdfs_op *op, const char *folder, const json_t *entry,
                       struct hf_blob_entry *out)
{
    const char *suffix = json_string_value(json_object_get(entry, "pathSuffix"));
    const char *type = json_string_value(json_object_get(entry, "type"));
    json_int_t size = json_integer_value(json_object_get(entry, "length"));
    json_int_t modified = json_integer_value(json_object_get(entry, "modificationTime"));
    struct hf_blob *blob = &op->hdfs->base;

    if (suffix == NULL || type == NULL || strchr(suffix, '/') != NULL)
        return false;
    snprintf(out->name, FULL_NAME_SIZE, "%s%s", folder, suffix);
    if (strcmp(out->name, TEMP_FOLDER) == 0)
        return false;
    if (strlen(suffix) > HF_BLOB_PATH_MAX || !hf_blob_takes_name(blob, out->name)) {
        if (suffix[0] != '\0') /* otherwise the listed path is a file */
            hf_text_copy(blob->omitted, sizeof blob->omitted, out->name);
        return false;
    }
    if (strcmp(type, "DIRECTORY") == 0)
        snprintf(out->name, FULL_NAME_SIZE, "%s%s/", folder, suffix);
    out->size = size > 0 ? (uint64_t)size : 0;
    out->modified_ms = modified > 0 ? (uint64_t)modified : 0;
    return true;
}

/* Takes one entry of a folder's listing, unless the list does not want it. False: no memory. */
static bool level_take(struct hf_hdfs_op *op, struct hf_hdfs_level *level, const json_t *entry)
{
    char full[FULL_NAME_SIZE];
    struct hf_blob_entry taken = {.name = full};

    return !entry_read(op, level->folder, entry, &taken) ||
           !hf_blob_is_listed(full, op->name, op->after) ||
           hf_blob_list_window_add(&level->window, full, taken.size, taken.modified_ms);
}

/* `prefix` is "" or ends with '/'. */
static void directory_ask(struct hf_hdfs_op *op, const char *prefix, const char *after,
                          hf_hdfs_step then)
{
    char folder[HF_BLOB_PATH_MAX + 2];

    snprintf(folder, sizeof folder, "%s", prefix);
    if (folder[0] != '\0')
        folder[strlen(folder) - 1] = '\0';
    hf_hdfs_folder_ask(op, folder, after, then);
}

/* Asks for the next page of the deepest folder. */
static void level_fetch(struct hf_hdfs_op *op)
{
    const struct hf_hdfs_level *level = op->levels[op->depth - 1];

    directory_ask(op, level->folder, level->start_after, level_listed);
}

/* One page of the NameNode. The pages are fetched to the end before any name is used, since the
 * NameNode sorts a folder "a" before "a-b", and the port sorts its content "a/…" after that. */
static void level_listed(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    struct hf_hdfs_level *level = op->levels[op->depth - 1];
    bool more = false;
    json_t *entry;
    size_t i;

    if (answer != ANSWER_OK && answer != ANSWER_NOT_FOUND) {
        hf_hdfs_op_failed(op, answer, level_fetch);
        return;
    }
    json_t *entries = answer == ANSWER_OK ? hf_hdfs_folder_take(op, level->start_after,
                                                                sizeof level->start_after, &more)
                                          : NULL;
    json_array_foreach(entries, i, entry)
    {
        if (!level_take(op, level, entry)) {
            hf_hdfs_op_finish(op,
                              hf_error_set(&op->error, HF_NO_MEMORY, "hdfs: no memory for a list"));
            return;
        }
    }
    if (more)
        level_fetch(op);
    else
        list_go_on(op);
}

/* False: no memory, or folders lie deeper than DEPTH_MAX. */
static bool level_enter(struct hf_hdfs_op *op, const char *folder)
{
    struct hf_hdfs_level *level = op->depth < DEPTH_MAX ? hf_calloc(1, sizeof *level) : NULL;

    if (level == NULL)
        return false;
    snprintf(level->folder, sizeof level->folder, "%s", folder);
    op->levels[op->depth++] = level;
    return true;
}

/* The names gathered of the deepest folder are used up. If more were there than fit, they are
 * gathered from the last one on; else the list goes on in the folder above, after everything below
 * this one ("\xff" sorts behind any name). */
static void level_leave(struct hf_hdfs_op *op)
{
    struct hf_hdfs_level *level = op->levels[op->depth - 1];

    if (level->window.is_cut) { /* there is more of it, after the last that was used */
        hf_blob_list_window_release(&level->window);
        level->at = 0;
        level->start_after[0] = '\0';
        level_fetch(op);
        return;
    }
    if (level->folder[0] != '\0')
        snprintf(op->after, sizeof op->after, "%s\xff", level->folder);
    hf_hdfs_level_free(level);
    op->depth--;
    list_go_on(op);
}

/* One entry more than a page was gathered to learn whether there are more; it is dropped. */
static void list_end(struct hf_hdfs_op *op)
{
    struct hf_blob_req *req = op->req;

    if (req->entry_count > HF_BLOB_LIST_PAGE_MAX) {
        hf_free(req->entries[--req->entry_count].name);
        req->more = true;
    }
    hf_hdfs_op_finish(op, HF_OK);
}

/* Uses names in order until the page is full, a folder has to be fetched, or everything is listed.
 */
static void list_go_on(struct hf_hdfs_op *op)
{
    while (op->depth > 0) {
        struct hf_hdfs_level *level = op->levels[op->depth - 1];
        if (level->at == level->window.count) {
            level_leave(op);
            return;
        }
        const struct hf_blob_entry *entry = &level->window.entries[level->at++];
        bool is_folder = entry->name[strlen(entry->name) - 1] == '/';
        if (!(is_folder ? level_enter(op, entry->name)
                        : hf_blob_req_add(op->req, entry->name, entry->size, entry->modified_ms))) {
            hf_hdfs_op_finish(
                op,
                hf_error_set(
                    &op->error, HF_NO_MEMORY,
                    "hdfs: out of memory for a listing, or the directories are nested too deeply"));
            return;
        }
        if (is_folder) {
            level_fetch(op);
            return;
        }
        snprintf(op->after, sizeof op->after, "%s", entry->name);
        if (op->req->entry_count > HF_BLOB_LIST_PAGE_MAX)
            break;
    }
    list_end(op);
}

void hf_hdfs_list(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                  const char *after)
{
    struct hf_hdfs_op *op = hf_hdfs_op_new(hf_hdfs_of(blob), req, prefix);
    char folder[HF_BLOB_PATH_MAX + 2];

    if (op == NULL)
        return;
    snprintf(op->after, sizeof op->after, "%s", after);
    snprintf(folder, sizeof folder, "%s", op->name);
    char *slash = strrchr(folder, '/');
    folder[slash != NULL ? slash - folder + 1 : 0] = '\0';
    if (!level_enter(op, folder)) {
        hf_hdfs_op_finish(op, hf_error_set(&op->error, HF_NO_MEMORY, "hdfs: no memory for a list"));
        return;
    }
    level_fetch(op);
}

/* ---------------------------------------------------------------------------- one directory */

static void page_fetch(struct hf_hdfs_op *op);

/* op->name is the directory, and op->after the NameNode's position in it. */
static void page_listed(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    char full[FULL_NAME_SIZE];
    bool more = false;
    json_t *entry;
    size_t i;

    if (answer != ANSWER_OK && answer != ANSWER_NOT_FOUND) {
        hf_hdfs_op_failed(op, answer, page_fetch);
        return;
    }
    json_t *entries =
        answer == ANSWER_OK ? hf_hdfs_folder_take(op, op->after, sizeof op->after, &more) : NULL;
    json_array_foreach(entries, i, entry)
    {
        struct hf_blob_entry taken = {.name = full};
        if (entry_read(op, op->name, entry, &taken) &&
            !hf_blob_req_add(op->req, full, taken.size, taken.modified_ms)) {
            hf_hdfs_op_finish(op,
                              hf_error_set(&op->error, HF_NO_MEMORY, "hdfs: no memory for a list"));
            return;
        }
    }
    op->req->more = more;
    if (more && op->req->entry_count == 0)
        page_fetch(op);
    else
        hf_hdfs_op_finish(op, HF_OK);
}

static void page_fetch(struct hf_hdfs_op *op)
{
    directory_ask(op, op->name, op->after, page_listed);
}

void hf_hdfs_list_folder(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                         const char *after, hf_blob_cb cb)
{
    hf_blob_req_begin(blob, req, HF_BLOB_LIST, 0, cb);
    struct hf_hdfs_op *op = hf_hdfs_op_new(hf_hdfs_of(blob), req, prefix);
    if (op == NULL)
        return;
    if (after[0] != '\0')
        after += strlen(prefix);
    snprintf(op->after, sizeof op->after, "%.*s", (int)strcspn(after, "/"), after);
    page_fetch(op);
}
