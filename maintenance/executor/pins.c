#include "maintenance/executor/pins.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/destructive.h"
#include "maintenance/storage/files_by_uri.h"
#include "maintenance/storage/files_folder.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#define ANY_JOB "all"

struct pin {
    char path[HF_GC_FILES_PATH_MAX];
    char checkpoint[HF_GC_FILES_PATH_MAX];
    char metadata[HF_GC_FILES_PATH_MAX];
};

/* New pins of a job directory that is a symbolic link are stored beside the link's target, where
 * every path to the directory finds them. Pins beside the link count too. */
static bool link_target(const struct hf_gc_files *files, const char *job_folder,
                        char out[HF_GC_FILES_PATH_MAX])
{
    return files == hf_files_folder() && hf_location_link_target(job_folder, out) &&
           !HF_MUTANT(pins_ignore_link_target);
}

static enum hf_status pin_locate(const char *job_folder, uint64_t id, struct pin *out,
                                 struct hf_error *err)
{
    const char *name = strrchr(job_folder, '/');
    enum hf_status status = hf_gc_path(out->path, err, "%.*s/.holdfast/pins%s.chk-%" PRIu64,
                                       (int)(name - job_folder), job_folder, name, id);

    if (status == HF_OK)
        status = hf_gc_path(out->checkpoint, err, "%s/chk-%" PRIu64, job_folder, id);
    return status == HF_OK ? hf_gc_path(out->metadata, err, "%s/_metadata", out->checkpoint)
                           : status;
}

static bool is_no_directory(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0 && (stat(path, &st) != 0 || !S_ISDIR(st.st_mode));
}

/* A link to a storage that is not mounted looks like a missing directory, but may hide pins. */
static enum hf_status confirm_absence(const struct hf_gc_files *files, const char *pins,
                                      struct hf_error *err)
{
    char home[HF_GC_FILES_PATH_MAX];

    if (files != hf_files_folder() || HF_MUTANT(pins_behind_broken_link))
        return HF_OK;
    hf_location_parent(pins, home);
    const char *broken = is_no_directory(home) ? home : is_no_directory(pins) ? pins : NULL;
    if (broken == NULL)
        return HF_OK;
    return hf_error_set(err, HF_UNAVAILABLE,
                        "cannot read the pins, because %.300s does not lead to a directory. "
                        "Restore the directory, or remove the link or file if there are no pins",
                        broken);
}

/* Size and time only avoid reading the file: a copy of the storage has other times. A pin that is
 * not understood holds. */
static enum hf_status pin_check(struct hf_gc_files *files, const struct pin *pin,
                                enum hf_pin_state *out, struct hf_error *err)
{
    char digest[HF_DIGEST_SIZE];
    struct hf_gc_entry metadata;
    json_auto_t *content = NULL;

    *out = HF_PIN_NONE;
    enum hf_status status = hf_gc_store_json(files, pin->path, &content, err);
    if (status == HF_NOT_FOUND) {
        char pins[HF_GC_FILES_PATH_MAX];
        hf_location_parent(pin->path, pins);
        return confirm_absence(files, pins, err);
    }
    if (status != HF_OK)
        return status;
    const char *pinned = hf_json_text(content, "sha256");
    *out = HF_PIN_HOLDS;
    status = files->ops->stat(files, pin->metadata, &metadata, err);
    if (status == HF_OK && pinned[0] != '\0' && !HF_MUTANT(pin_by_name) &&
        (metadata.size != (uint64_t)hf_json_int(content, "size") ||
         metadata.modified_ms != (uint64_t)hf_json_int(content, "modified_ms"))) {
        status = hf_files_digest(files, pin->metadata, digest, err);
        if (status == HF_OK && strcmp(digest, pinned) != 0)
            *out = HF_PIN_NONE;
    }
    if (status == HF_NOT_FOUND)
        *out = HF_PIN_DANGLING;
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status state_beside(struct hf_gc_files *files, const char *job_folder, uint64_t id,
                                   enum hf_pin_state *out, struct hf_error *err)
{
    struct pin pin;
    enum hf_status status = pin_locate(job_folder, id, &pin, err);

    return status == HF_OK ? pin_check(files, &pin, out, err) : status;
}

enum hf_status hf_pin_state(struct hf_gc_files *files, const char *job_folder, uint64_t id,
                            enum hf_pin_state *out, struct hf_error *err)
{
    char target[HF_GC_FILES_PATH_MAX];
    enum hf_status status = state_beside(files, job_folder, id, out, err);

    if (status == HF_OK && *out == HF_PIN_NONE && link_target(files, job_folder, target))
        status = state_beside(files, target, id, out, err);
    return status;
}

struct listing {
    struct hf_gc_files *files;
    const char *home;
    const char *job;
    hf_pin_visit visit;
    void *arg;
    struct hf_error *err;
};

static bool is_named(const char *text, size_t size, const char *name)
{
    return strlen(name) == size && strncmp(text, name, size) == 0;
}

static enum hf_status on_pin(void *arg, const struct hf_gc_entry *entry)
{
    const struct listing *l = arg;
    const char *dot = strrchr(entry->path, '.');
    char job_folder[HF_GC_FILES_PATH_MAX];
    enum hf_pin_state state;
    uint64_t id;

    if (dot == NULL || !hf_gc_chk_parse(HF_BYTES_OF_STRING(dot + 1), &id) ||
        (l->job != NULL && !is_named(entry->path, (size_t)(dot - entry->path), l->job)))
        return HF_OK;
    enum hf_status status =
        hf_gc_path(job_folder, l->err, "%.*s/%.*s", (int)(strrchr(l->home, '/') - l->home), l->home,
                   (int)(dot - entry->path), entry->path);
    if (status == HF_OK)
        status = state_beside(l->files, job_folder, id, &state, l->err);
    if (status == HF_OK && state != HF_PIN_NONE && !HF_MUTANT(pins_unheeded))
        l->visit(l->arg, job_folder, id, state);
    return status;
}

static enum hf_status list_pins(struct listing *l)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = hf_gc_path(path, l->err, "%s/pins", l->home);

    if (status == HF_OK)
        status = l->files->ops->list(l->files, path, false, on_pin, l, l->err);
    return status == HF_NOT_FOUND ? confirm_absence(l->files, path, l->err) : status;
}

enum hf_status hf_pins_each(struct hf_gc_files *files, const char *home, const char *job,
                            hf_pin_visit visit, void *arg, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char target[HF_GC_FILES_PATH_MAX];
    enum hf_status status = list_pins(&(struct listing){files, home, job, visit, arg, err});

    if (status != HF_OK || job == NULL)
        return status;
    status = hf_gc_path(path, err, "%.*s/%s", (int)(strrchr(home, '/') - home), home, job);
    if (status != HF_OK || !link_target(files, path, target))
        return status;
    const char *name = strrchr(target, '/');
    status = hf_gc_path(path, err, "%.*s/.holdfast", (int)(name - target), target);
    return status == HF_OK ? list_pins(&(struct listing){files, path, name + 1, visit, arg, err})
                           : status;
}

enum hf_status hf_pin_survive_rewrite(struct hf_gc_files *files, const char *path,
                                      struct hf_error *err)
{
    char folder[HF_GC_FILES_PATH_MAX];
    char empty[HF_GC_FILES_PATH_MAX + 8];
    enum hf_pin_state state;
    struct pin pin;
    uint64_t id;

    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
    char *name = strrchr(folder, '/');
    if (name == NULL || name == folder || !hf_gc_chk_parse(HF_BYTES_OF_STRING(name + 1), &id))
        return HF_OK;
    *name = '\0';
    enum hf_status status = pin_locate(folder, id, &pin, err);
    if (status != HF_OK || strcmp(pin.metadata, path) != 0)
        return status;
    status = pin_check(files, &pin, &state, err);
    if (status != HF_OK || state != HF_PIN_HOLDS)
        return status;
    snprintf(empty, sizeof empty, "%s.new", pin.path);
    status = files->ops->create(files, empty, (struct hf_bytes){0}, err);
    if (status != HF_OK && status != HF_EXISTS)
        return status;
    return files->ops->destructive->overwrite(files, &(struct hf_gc_move){empty, pin.path, 0, 0},
                                              err);
}

/* ---------------------------------------------------------------------------- announcements */

enum hf_status hf_pins_announce(const struct hf_gc_store *store, const char *job, const char *id,
                                char path[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    char next[HF_GC_FILES_PATH_MAX];
    char unique[9];

    hf_random_hex(unique, 4);
    enum hf_status status = hf_gc_path(next, err, "%s/running/%s.%s.%s", store->home,
                                       job != NULL ? job : ANY_JOB, id, unique);
    if (status == HF_OK)
        status = store->files->ops->create(store->files, next, (struct hf_bytes){0}, err);
    /* Credentials that may delete but not write must still be able to finish a discard. The run
     * then sees only the pins that exist when it reads them. */
    if (status == HF_FORBIDDEN)
        return HF_OK;
    if (status != HF_OK)
        return hf_error_wrap(err, status, "cannot announce the run in %.200s", store->home);
    hf_pins_withdraw(store, path);
    memcpy(path, next, sizeof next);
    return HF_OK;
}

/* An announcement that cannot be removed expires. */
void hf_pins_withdraw(const struct hf_gc_store *store, char path[HF_GC_FILES_PATH_MAX])
{
    struct hf_error ignored;

    if (path[0] != '\0')
        store->files->ops->destructive->remove(store->files, path, &ignored);
    path[0] = '\0';
}

struct search {
    const struct hf_gc_store *store;
    const char *job; /* NULL: none */
    /* By the storage's clock, like the times of the announcements. */
    uint64_t now_ms;
    struct hf_error *err;
};

static enum hf_status on_announcement(void *arg, const struct hf_gc_entry *entry)
{
    const struct search *s = arg;
    char path[HF_GC_FILES_PATH_MAX];
    size_t size = strcspn(entry->path, ".");

    if (entry->modified_ms != 0 && entry->modified_ms + HF_ANNOUNCEMENT_MS < s->now_ms) {
        if (hf_gc_path(path, NULL, "%s/running/%s", s->store->home, entry->path) == HF_OK)
            hf_pins_withdraw(s->store, path);
        return HF_OK;
    }
    if (s->job == NULL || entry->path[size] == '\0' ||
        (!is_named(entry->path, size, s->job) && !is_named(entry->path, size, ANY_JOB)))
        return HF_OK;
    const char *id = entry->path + size + 1;
    return hf_error_set(s->err, HF_CONFLICT,
                        "run %.*s may be deleting this checkpoint. Retry when the run has "
                        "finished, or after %d minutes if it was killed",
                        (int)strcspn(id, "."), id, HF_ANNOUNCEMENT_MS / 60000);
}

/* This host's clock may be ahead of the storage's. */
void hf_pins_forget_killed_runs(const struct hf_gc_store *store)
{
    char running[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;
    struct search search = {store, NULL, hf_clock_wall_ms() - 3 * (uint64_t)HF_ANNOUNCEMENT_MS,
                            &ignored};

    if (hf_gc_store_is_remote(store) &&
        hf_gc_path(running, NULL, "%s/running", store->home) == HF_OK)
        (void)!store->files->ops->list(store->files, running, false, on_announcement, &search,
                                       &ignored);
}

/* ---------------------------------------------------------------------------- pin and unpin */

static enum hf_status pin_create(struct hf_gc_files *files, const struct pin *pin,
                                 struct hf_error *err)
{
    char digest[HF_DIGEST_SIZE];
    char content[HF_DIGEST_SIZE + 96];
    struct hf_gc_entry metadata;

    enum hf_status status = files->ops->stat(files, pin->metadata, &metadata, err);
    if (status == HF_OK)
        status = hf_files_digest(files, pin->metadata, digest, err);
    if (status != HF_OK)
        return status;
    snprintf(content, sizeof content,
             "{\"sha256\":\"%s\",\"size\":%" PRIu64 ",\"modified_ms\":%" PRIu64 "}\n", digest,
             metadata.size, metadata.modified_ms);
    status = files->ops->create(files, pin->path, HF_BYTES_OF_STRING(content), err);
    if (status != HF_EXISTS)
        return status;
    enum hf_pin_state state;
    status = pin_check(files, pin, &state, err);
    if (status != HF_OK || state == HF_PIN_HOLDS) /* pinned concurrently */
        return status;
    status = files->ops->destructive->remove(files, pin->path, err);
    return status == HF_OK ? files->ops->create(files, pin->path, HF_BYTES_OF_STRING(content), err)
                           : status;
}

/* Checks that no run had read the pins before this pin existed, and can still delete. */
static enum hf_status pin_confirm(const struct hf_gc_store *store, const char *job_folder,
                                  const struct pin *pin, struct hf_error *err)
{
    struct hf_gc_files *files = store->files;
    char running[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    enum hf_status status = files->ops->stat(files, pin->path, &entry, err);
    if (status == HF_OK)
        status = hf_gc_path(running, err, "%s/running", store->home);
    if (status != HF_OK)
        return status;
    struct search search = {store, strrchr(job_folder, '/') + 1, entry.modified_ms, err};
    if (!HF_MUTANT(pin_ignores_runs))
        status = files->ops->list(files, running, false, on_announcement, &search, err);
    if (status != HF_OK && status != HF_NOT_FOUND)
        return status;
    return files->ops->stat(files, pin->metadata, &entry, err); /* a run may just have finished */
}

static enum hf_status pin_audit(struct hf_gc_store *store, const char *action,
                                const struct pin *pin, struct hf_error *err)
{
    return hf_gc_store_audit(
        store, json_pack("{s:s, s:s}", "action", action, "path", pin->checkpoint), err);
}

enum hf_status hf_pin_set(struct hf_gc_store *store, const char *job_folder, uint64_t id,
                          struct hf_error *err)
{
    struct hf_gc_files *files = store->files;
    enum hf_pin_state before = HF_PIN_NONE;
    char target[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;
    struct pin pin;

    enum hf_status status =
        pin_locate(link_target(files, job_folder, target) ? target : job_folder, id, &pin, err);
    if (status == HF_OK)
        status = pin_check(files, &pin, &before, err);
    if (status == HF_OK && before != HF_PIN_HOLDS)
        status = pin_create(files, &pin, err);
    if (status != HF_OK)
        return status;
    status = pin_confirm(store, job_folder, &pin, err);
    if (status != HF_OK && before != HF_PIN_HOLDS)
        files->ops->destructive->remove(files, pin.path, &ignored);
    return status == HF_OK ? pin_audit(store, "pin", &pin, err) : status;
}

enum hf_status hf_pin_remove(struct hf_gc_store *store, const char *job_folder, uint64_t id,
                             struct hf_error *err)
{
    struct hf_gc_files *files = store->files;
    char target[HF_GC_FILES_PATH_MAX];
    struct pin pin;
    enum hf_status status = pin_locate(job_folder, id, &pin, err);

    if (status == HF_OK)
        status = files->ops->destructive->remove(files, pin.path, err);
    if (status == HF_OK && link_target(files, job_folder, target)) {
        status = pin_locate(target, id, &pin, err);
        if (status == HF_OK)
            status = files->ops->destructive->remove(files, pin.path, err);
    }
    return status == HF_OK ? pin_audit(store, "unpin", &pin, err) : status;
}
