/* A storage cannot append to a file, so a plan consists of the parts `plan`, `plan.1`, `plan.2` and
 * so on. Each part holds whole lines and is created in one step. */
#include "maintenance/executor/plan_file.h"

#include "backends/common/json_buf.h"
#include "backends/common/new_entry.h"
#include "backends/common/safe_folder.h"
#include "base/date.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "maintenance/storage/destructive.h"
#include "maintenance/storage/files_by_uri.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"

#include <string.h>

enum { PART_SIZE = 8 * 1024 * 1024 };

/* A `.holdfast` directory that can hold a copy of a plan. */
struct copy {
    struct hf_gc_files *files;
    const char *directory;
};

static struct copy local_copy(const struct hf_gc_store *store)
{
    return (struct copy){hf_files_folder(), store->folder};
}

static struct copy storage_copy(const struct hf_gc_store *store)
{
    return (struct copy){store->files, store->home};
}

static enum hf_status path_in(struct copy copy, const char *id, const char *name, char *out,
                              struct hf_error *err)
{
    return hf_gc_path(out, err, "%s/plans/%s%s%s", copy.directory, id, name[0] != '\0' ? "/" : "",
                      name);
}

static enum hf_status part_path(struct copy copy, const char *id, unsigned part, char *out,
                                struct hf_error *err)
{
    char name[24];

    snprintf(name, sizeof name, "plan.%u", part);
    return path_in(copy, id, part == 0 ? "plan" : name, out, err);
}

enum hf_status hf_gc_plan_part_path(const struct hf_gc_store *store, const char *id, unsigned part,
                                    char *out, struct hf_error *err)
{
    return part_path(storage_copy(store), id, part, out, err);
}

static bool has_plan(struct copy copy, const char *id)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    struct hf_error ignored;

    return copy.directory[0] != '\0' && part_path(copy, id, 0, path, &ignored) == HF_OK &&
           copy.files->ops->stat(copy.files, path, &entry, &ignored) == HF_OK;
}

static struct copy preferred_copy(const struct hf_gc_store *store, const char *id)
{
    return has_plan(local_copy(store), id) ? local_copy(store) : storage_copy(store);
}

bool hf_gc_is_metadata(const char *path)
{
    const char *slash = strrchr(path, '/');

    return strcmp(slash != NULL ? slash + 1 : path, "_metadata") == 0;
}

enum hf_status hf_gc_plan_create(const struct hf_gc_store *store, const char *id,
                                 char out_path[HF_GC_FILES_PATH_MAX], FILE **out,
                                 struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};
    char folder[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_store_path(store, "plans", id, "plan", out_path, err);
    if (status == HF_OK)
        status = hf_gc_store_path(store, "plans", id, "", folder, err);
    if (status == HF_OK)
        status = hf_safe_place(folder, &place, err);
    if (status != HF_OK)
        return status;
    if (hf_new_directory(place.folder, place.name, 0666 | HF_NEW_INHERITS | HF_NEW_COMMON) != 0)
        return hf_safe_errno(err, folder);
    return hf_gc_store_file(out_path, O_WRONLY | O_CREAT | O_EXCL, "w", out, err);
}

bool hf_gc_plan_can_hold(const char *path)
{
    return strstr(path, "..") == NULL && hf_text_is_utf8(path);
}

enum hf_status hf_gc_plan_line(FILE *file, size_t root, const struct hf_gc_entry *entry,
                               enum hf_gc_reason reason)
{
    if (!hf_gc_plan_can_hold(entry->path))
        return HF_INVALID;
    json_auto_t *line = json_pack(
        "{s:I, s:s, s:s, s:I, s:I, s:s}", "root", (json_int_t)root, "path", entry->path, "kind",
        entry->kind == HF_GC_FILE ? "file" : "folder", "size", (json_int_t)entry->size,
        "modified_ms", (json_int_t)entry->modified_ms, "reason", hf_gc_reason_name(reason));

    if (line == NULL)
        return HF_INVALID;
    bool written = json_dumpf(line, file, JSON_COMPACT) == 0 && fputc('\n', file) != EOF;
    return written ? HF_OK : HF_FULL;
}

/* ---------------------------------------------------------------------------- reading */

struct reading {
    const struct hf_gc_store *store;
    const char *id;
    struct hf_gc_plan_head *head;
    hf_gc_plan_visit visit;
    void *arg;
    struct hf_error *err;
};

/* Locates a changelog directory, which has its own trash and can be anywhere on the storage.
 * `then` and `now` are the parent directory of `.holdfast`, at planning time and today. */
static void locate_other_root(const struct reading *r, struct hf_bytes then, struct hf_bytes now,
                              const char *recorded, char *out)
{
    char original[HF_GC_FILES_PATH_MAX];

    snprintf(original, sizeof original, "%.*s/.holdfast", (int)then.size, then.data);
    /* Drop the common trailing segments. The rest is the old and the new mount point. */
    for (size_t n = 1; n <= then.size && n <= now.size;) {
        uint8_t c = then.data[then.size - n];
        if (c != now.data[now.size - n])
            break;
        if (c == '/') {
            then.size -= n;
            now.size -= n;
            n = 0;
        }
        n++;
    }
    if (strncmp(recorded, (const char *)then.data, then.size) == 0 && recorded[then.size] == '/')
        snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s%s", (int)now.size, now.data,
                 recorded + then.size);
    else /* If the original plan still exists, this is a copy, and the directory is not its own. */
        snprintf(out, HF_GC_FILES_PATH_MAX, "%s",
                 has_plan((struct copy){r->store->files, original}, r->id) ? "" : recorded);
}

/* The recorded paths are those of the host that made the plan. Only their position relative to
 * `.holdfast` is used. */
static bool take_head(const struct reading *r, const json_t *line)
{
    struct hf_gc_plan_head *head = r->head;
    const json_t *roots = json_object_get(line, "roots");
    const char *home = r->store->home;
    struct hf_bytes now = {(const uint8_t *)home, (size_t)(strrchr(home, '/') - home)};
    struct hf_bytes then = {0};

    snprintf(head->created, sizeof head->created, "%s",
             hf_text_or(hf_json_text(line, "created"), "-"));
    head->trash = json_is_true(json_object_get(line, "trash"));
    head->inside = json_is_true(json_object_get(line, "inside"));
    head->is_tree = json_is_true(json_object_get(line, "tree"));
    head->removes_last = json_is_true(json_object_get(line, "removes_last"));
    head->job_has_ended = strcmp(hf_json_text(line, "job"), "ended") == 0;
    if (json_array_size(roots) == 0 || json_array_size(roots) > HF_GC_ROOTS_MAX)
        return false;
    for (size_t i = 0; i < json_array_size(roots); i++) {
        const char *root = json_string_value(json_array_get(roots, i));
        const char *name = root != NULL && root[0] == '/' ? strrchr(root, '/') : NULL;
        if (name == NULL || (!head->inside && strcmp(name, "/..") == 0))
            return false;
        if (i > 0) {
            locate_other_root(r, then, now, root, head->roots[i]);
            continue;
        }
        then = (struct hf_bytes){(const uint8_t *)root,
                                 head->inside ? strlen(root) : (size_t)(name - root)};
        struct hf_bytes parent = HF_MUTANT(plan_has_absolute_paths) ? then : now;
        snprintf(head->roots[0], sizeof head->roots[0], "%.*s%s", (int)parent.size, parent.data,
                 root + then.size);
    }
    head->root_count = json_array_size(roots);
    return true;
}

static enum hf_status on_line(void *arg, struct hf_bytes text)
{
    struct reading *r = arg;
    json_auto_t *line =
        json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);

    if (!json_is_object(line))
        return hf_error_set(r->err, HF_CORRUPT, "plan %s is truncated or corrupt", r->id);
    if (r->head->root_count == 0) {
        if (!take_head(r, line))
            return hf_error_set(r->err, HF_CORRUPT, "the first line of plan %s is corrupt", r->id);
        return r->visit != NULL ? HF_OK : HF_CANCELED;
    }
    const struct hf_gc_plan_entry entry = {
        .root = (size_t)hf_json_int(line, "root"),
        .path = hf_json_text(line, "path"),
        .is_file = strcmp(hf_json_text(line, "kind"), "file") == 0,
        .size = (uint64_t)hf_json_int(line, "size"),
        .modified_ms = (uint64_t)hf_json_int(line, "modified_ms"),
        .reason = hf_json_text(line, "reason"),
    };
    if (entry.root >= r->head->root_count || strstr(entry.path, "..") != NULL)
        return hf_error_set(r->err, HF_CORRUPT,
                            "the plan lists '%s', which is not a file of the job", entry.path);
    return r->visit(r->arg, &entry);
}

enum hf_status hf_gc_plan_missing(const struct hf_gc_store *store, const char *id,
                                  struct hf_error *err)
{
    const char *storage = hf_files_object_uri(store->files);
    const char *server = hf_files_object_server(store->files);

    return hf_error_set(err, HF_NOT_FOUND, "there is no plan %.40s in %s%s%s%s", id, storage,
                        store->home + (storage[0] != '\0'), server[0] != '\0' ? " at " : "",
                        server);
}

enum hf_status hf_gc_plan_read(const struct hf_gc_store *store, const char *id,
                               struct hf_gc_plan_head *head, hf_gc_plan_visit visit, void *arg,
                               struct hf_error *err)
{
    struct reading r = {store, id, head, visit, arg, err};
    struct copy copy = preferred_copy(store, id);
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;
    bool exists = true;

    head->root_count = 0;
    for (unsigned part = 0; status == HF_OK && exists; part++) {
        status = part_path(copy, id, part, path, err);
        if (status == HF_OK)
            status = hf_gc_store_lines(copy.files, path, on_line, &r, &exists, err);
        if (status == HF_OK && !exists && part == 0)
            return hf_gc_plan_missing(store, id, err);
    }
    if (status == HF_OK && head->root_count == 0)
        return hf_error_set(err, HF_CORRUPT, "plan %s is empty", id);
    return status == HF_CANCELED && visit == NULL ? HF_OK : status;
}

/* ---------------------------------------------------------------------------- writing */

/* Creates the first free part from *part on. */
static enum hf_status add_part(struct copy copy, const char *id, unsigned *part,
                               struct hf_bytes lines, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_EXISTS;

    while (status == HF_EXISTS) {
        status = part_path(copy, id, (*part)++, path, err);
        if (status == HF_OK)
            status = copy.files->ops->create(copy.files, path, lines, err);
    }
    return status;
}

enum hf_status hf_gc_plan_append(const struct hf_gc_store *store, const char *id,
                                 struct hf_bytes lines, struct hf_error *err)
{
    unsigned part = 0;

    return add_part(storage_copy(store), id, &part, lines, err);
}

struct upload {
    struct copy to;
    const char *id;
    unsigned part;
    struct hf_buf lines;
    struct hf_error *err;
};

static enum hf_status upload_flush(struct upload *u)
{
    enum hf_status status = add_part(u->to, u->id, &u->part, hf_buf_bytes(&u->lines), u->err);

    u->lines.size = 0;
    return status;
}

static enum hf_status upload_line(void *arg, struct hf_bytes line)
{
    struct upload *u = arg;

    if (!hf_buf_append(&u->lines, line.data, line.size) || !hf_buf_append_u8(&u->lines, '\n'))
        return hf_error_set(u->err, HF_NO_MEMORY, "out of memory while reading plan %s", u->id);
    return u->lines.size >= PART_SIZE ? upload_flush(u) : HF_OK;
}

static enum hf_status server_record(const struct hf_gc_store *store, const char *id,
                                    struct hf_error *err)
{
    json_auto_t *mark = json_pack("{s:s}", "server", hf_files_object_server(store->files));
    hf_auto_free char *text = json_dumps(mark, JSON_COMPACT);

    if (text == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return hf_gc_plan_set_mark(store, id, &(struct hf_gc_plan_state){.is_local = true}, "server",
                               text, err);
}

enum hf_status hf_gc_plan_publish(const struct hf_gc_store *store, const char *id,
                                  struct hf_error *err)
{
    struct upload u = {storage_copy(store), id, 0, HF_BUF(2 * PART_SIZE), err};
    char path[HF_GC_FILES_PATH_MAX];
    bool exists;

    if (!hf_gc_store_is_remote(store) || HF_MUTANT(plan_stays_in_the_state_dir))
        return HF_OK;
    enum hf_status status = server_record(store, id, err);
    if (status == HF_OK)
        status = part_path(local_copy(store), id, 0, path, err);
    if (status == HF_OK)
        status = hf_gc_store_lines(hf_files_folder(), path, upload_line, &u, &exists, err);
    if (status == HF_OK && u.lines.size > 0)
        status = upload_flush(&u);
    hf_buf_release(&u.lines);
    return status;
}

struct removal {
    struct copy copy;
    const char *id;
    struct hf_error *err;
};

static enum hf_status remove_entry(void *arg, const struct hf_gc_entry *entry)
{
    const struct removal *r = arg;
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = path_in(r->copy, r->id, entry->path, path, r->err);

    return status == HF_OK ? r->copy.files->ops->destructive->remove(r->copy.files, path, r->err)
                           : status;
}

static enum hf_status remove_copy(struct copy copy, const char *id, struct hf_error *err)
{
    struct removal removal = {copy, id, err};
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = path_in(copy, id, "", path, err);

    if (status == HF_OK)
        status = copy.files->ops->list(copy.files, path, false, remove_entry, &removal, err);
    if (status == HF_OK)
        status = copy.files->ops->destructive->remove_folder(copy.files, path, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_gc_plan_forget(const struct hf_gc_store *store, const char *id,
                                 struct hf_error *err)
{
    return remove_copy(local_copy(store), id, err);
}

enum hf_status hf_gc_plan_unpublish(const struct hf_gc_store *store, const char *id,
                                    struct hf_error *err)
{
    return hf_gc_store_is_remote(store) ? remove_copy(storage_copy(store), id, err) : HF_OK;
}

/* ---------------------------------------------------------------------------- marks */

struct marks {
    struct hf_gc_plan_state *state;
    bool *has_plan;
};

static enum hf_status on_mark(void *arg, const struct hf_gc_entry *entry)
{
    const struct marks *marks = arg;
    struct hf_gc_plan_state *state = marks->state;

    *marks->has_plan |= strcmp(entry->path, "plan") == 0;
    state->done |= strcmp(entry->path, "done") == 0;
    if (strcmp(entry->path, "undone") == 0 && state->undone_ms < entry->modified_ms)
        state->undone_ms = entry->modified_ms;
    state->metadata_done |= strcmp(entry->path, "metadata-done") == 0;
    state->metadata_skipped |= strcmp(entry->path, "metadata-skipped") == 0;
    state->restoring |= strcmp(entry->path, "restoring") == 0;
    state->undone |= strcmp(entry->path, "undone") == 0;
    state->purging |= strcmp(entry->path, "purging") == 0;
    state->purged |= strcmp(entry->path, "purged") == 0;
    if (entry->modified_ms > state->changed_ms && strcmp(entry->path, "restoring") != 0)
        state->changed_ms = entry->modified_ms;
    return HF_OK;
}

static enum hf_status list_marks(struct copy copy, const char *id, struct marks marks, char *path,
                                 struct hf_error *err)
{
    enum hf_status status = path_in(copy, id, "", path, err);

    if (status == HF_OK)
        status = copy.files->ops->list(copy.files, path, false, on_mark, &marks, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_gc_plan_state(const struct hf_gc_store *store, const char *id, bool local_only,
                                struct hf_gc_plan_state *out, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry directory;
    enum hf_status status = HF_OK;

    *out = (struct hf_gc_plan_state){0};
    if (hf_gc_store_is_remote(store) && !local_only)
        status =
            list_marks(storage_copy(store), id, (struct marks){out, &out->is_remote}, path, err);
    if (status == HF_OK && store->folder[0] != '\0')
        status = list_marks(local_copy(store), id, (struct marks){out, &out->is_local}, path, err);
    if (status != HF_OK || !out->is_local || (out->restoring && !out->undone))
        return status;
    status = hf_files_folder()->ops->stat(hf_files_folder(), path, &directory, err);
    if (status == HF_OK)
        out->changed_ms = directory.modified_ms;
    return status;
}

static enum hf_status create_mark(struct copy copy, const char *id, const char *mark,
                                  const char *content, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = path_in(copy, id, mark, path, err);

    if (status == HF_OK)
        status = copy.files->ops->create(copy.files, path, HF_BYTES_OF_STRING(content), err);
    return status == HF_EXISTS ? HF_OK : status;
}

enum hf_status hf_gc_plan_set_mark(const struct hf_gc_store *store, const char *id,
                                   const struct hf_gc_plan_state *state, const char *mark,
                                   const char *content, struct hf_error *err)
{
    enum hf_status status =
        state->is_remote ? create_mark(storage_copy(store), id, mark, content, err) : HF_OK;

    return status == HF_OK && state->is_local
               ? create_mark(local_copy(store), id, mark, content, err)
               : status;
}

enum hf_status hf_gc_plan_mark_restoring(const struct hf_gc_store *store, const char *id,
                                         struct hf_error *err)
{
    struct hf_gc_plan_state state;

    enum hf_status status = hf_gc_plan_state(store, id, false, &state, err);
    if (status == HF_OK && !state.undone)
        status = hf_gc_plan_set_mark(store, id, &state, "restoring", "", err);
    return status == HF_OK || state.restoring
               ? HF_OK
               : hf_error_wrap(err, status,
                               "a checkpoint stays in the trash, because its restoration cannot be "
                               "recorded. Make the plan's directory writable, or free space "
                               "without purging this run, and repeat the command");
}

const char *hf_gc_plan_job_key(const char *metadata, char out[HF_GC_JOB_KEY_SIZE])
{
    char digest[HF_DIGEST_SIZE];
    size_t size = strlen(metadata);

    for (int slashes = 0; size > 0 && slashes < 2;)
        slashes += metadata[--size] == '/';
    hf_digest_of((struct hf_bytes){(const uint8_t *)metadata, size}, digest);
    snprintf(out, HF_GC_JOB_KEY_SIZE, "%.*s", HF_GC_JOB_KEY_SIZE - 1, digest);
    return out;
}

json_t *hf_gc_plan_get_mark(const struct hf_gc_store *store, const char *id, const char *mark)
{
    struct copy copy = preferred_copy(store, id);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;
    json_t *content = NULL;

    return path_in(copy, id, mark, path, &ignored) == HF_OK &&
                   hf_gc_store_json(copy.files, path, &content, &ignored) == HF_OK
               ? content
               : NULL;
}

static enum hf_status on_name(void *names, const struct hf_gc_entry *entry)
{
    return json_array_append_new(names, json_string_nocheck(entry->path)) == 0 ? HF_OK
                                                                               : HF_NO_MEMORY;
}

static enum hf_status read_marks(struct copy copy, const char *id, const char *prefix, json_t *out,
                                 struct hf_error *err)
{
    json_auto_t *names = json_array();
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = path_in(copy, id, "", path, err);

    if (status == HF_OK)
        status = copy.files->ops->list(copy.files, path, false, on_name, names, err);
    for (size_t i = 0; status == HF_OK && i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        json_t *content = NULL;
        if (strncmp(name, prefix, strlen(prefix)) != 0)
            continue;
        status = path_in(copy, id, name, path, err);
        if (status == HF_OK)
            status = hf_gc_store_json(copy.files, path, &content, err);
        if (status == HF_OK &&
            json_array_append_new(out, content != NULL ? content : json_null()) != 0)
            status = hf_error_set(err, HF_NO_MEMORY, "out of memory");
    }
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_gc_plan_get_marks(const struct hf_gc_store *store, const char *id,
                                    const char *prefix, json_t *out, struct hf_error *err)
{
    enum hf_status status = read_marks(storage_copy(store), id, prefix, out, err);

    return status == HF_OK && hf_gc_store_is_remote(store) && store->folder[0] != '\0'
               ? read_marks(local_copy(store), id, prefix, out, err)
               : status;
}

/* ---------------------------------------------------------------------------- listing */

struct each {
    const struct hf_gc_store *store;
    hf_gc_plan_task visit;
    void *arg;
    struct hf_error *err;
    char ids[HF_GC_BATCH_MAX][HF_GC_ID_SIZE]; /* not visited yet */
    size_t count;
    bool is_remote;
    /* IDs begin with their time, and remote storage lists names in order. "": no limit. */
    char until[HF_GC_TIME_SIZE];
    bool reached_until;
};

static enum hf_status each_task(void *arg, size_t index, struct hf_error *err)
{
    const struct each *e = arg;

    return e->visit(e->arg, e->ids[index], err);
}

static enum hf_status each_flush(struct each *e)
{
    size_t count = e->count;

    e->count = 0;
    return hf_gc_files_each(e->store->files, count, each_task, e, e->err);
}

static enum hf_status on_directory(void *arg, const struct hf_gc_entry *entry)
{
    struct each *e = arg;

    if (entry->kind != HF_GC_DIRECTORY || !hf_gc_store_id_is_valid(entry->path))
        return HF_OK;
    if (e->is_remote && strncmp(entry->path, e->until, strlen(e->until)) > 0) {
        e->reached_until = true;
        return HF_CANCELED;
    }
    if (e->is_remote == has_plan(local_copy(e->store), entry->path))
        return HF_OK;
    snprintf(e->ids[e->count++], HF_GC_ID_SIZE, "%s", entry->path);
    return e->count == HF_GC_BATCH_MAX ? each_flush(e) : HF_OK;
}

static enum hf_status each_in(struct copy copy, struct each *e, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = hf_gc_path(path, err, "%s/plans", copy.directory);

    if (status == HF_OK)
        status = copy.files->ops->list(copy.files, path, false, on_directory, e, err);
    return status == HF_OK || status == HF_NOT_FOUND || e->reached_until ? each_flush(e) : status;
}

enum hf_status hf_gc_plan_each(const struct hf_gc_store *store, uint64_t until_ms,
                               hf_gc_plan_task visit, void *arg, struct hf_error *err)
{
    struct each e = {.store = store, .visit = visit, .arg = arg, .err = err};
    enum hf_status status = store->folder[0] != '\0' ? each_in(local_copy(store), &e, err) : HF_OK;

    if (status != HF_OK || !hf_gc_store_is_remote(store))
        return status;
    e.is_remote = true;
    if (until_ms < hf_clock_wall_ms())
        hf_date_text(until_ms, "%Y%m%dT%H%M%SZ", e.until, sizeof e.until);
    return each_in(storage_copy(store), &e, err);
}
