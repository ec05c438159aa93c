#include "maintenance/roots/stored_parts.h"

#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "base/yarn.h"
#include "maintenance/inventory/tree/names.h"
#include "maintenance/inventory/tree/storage_search.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/recorded_sources.h"
#include "maintenance/roots/root_reader.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/mounts.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* The search of one storage. Its directories are paths there, without a slash at the end. */
struct searching {
    struct hf_stored_roots *stored;
    struct hf_gc_search search;
    const char *uri;
    /* The checkpoint directory of the caller's jobs, and what the caller reads itself, or NULL. */
    const char *near;
    const char *skipped;
    /* The directory that is being added, and whether it could not be listed. */
    const char *given;
    bool is_given_denied;
    struct hf_error denial;
    /* Set while a note is followed. */
    const struct hf_root *note;
    /* The URIs of unexplained HA files, each with a NUL. */
    struct hf_buf ha_files;
    /* The paths of the symbolic links that were not followed, each with a NUL. */
    struct hf_buf links;
};

static bool is_within(const char *path, const char *directory)
{
    const size_t size = strlen(directory);

    return strncmp(path, directory, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

/* False: the path is the root. */
static bool go_up(char *path)
{
    char *slash = strrchr(path, '/');

    if (slash != NULL)
        *slash = '\0';
    return slash != NULL;
}

static bool set_has(const struct searching *s, const struct hf_gc_refs *set, const char *path)
{
    char uri[HF_GC_FILES_PATH_MAX];

    return set->count > 0 && hf_stored_uri(s->uri, path, uri) &&
           hf_gc_refs_has(set, HF_BYTES_OF_STRING(uri));
}

/* Whether the walker may leave out a directory of this name, as one that has no checkpoints. */
static bool may_be_left_out(const char *name)
{
    const struct hf_bytes bytes = HF_BYTES_OF_STRING(name);
    uint64_t id;

    return hf_job_part_of(bytes, &id) != HF_PART_NONE || hf_name_is_result_store(bytes) ||
           hf_name_is_series(bytes) || strcmp(name, ".holdfast") == 0;
}

/* `is_certain`: a search from above counts only if it cannot have left the directory out. */
static bool is_searched(const struct searching *s, const char *directory, bool is_certain)
{
    char path[HF_GC_FILES_PATH_MAX];

    snprintf(path, sizeof path, "%s", directory);
    while (!set_has(s, &s->stored->searched, path)) {
        if (!go_up(path) || (is_certain && may_be_left_out(strchr(path, '\0') + 1)))
            return false;
    }
    return true;
}

static enum hf_status set_add(const struct searching *s, struct hf_gc_refs *set, const char *path,
                              struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];

    return hf_stored_uri(s->uri, path, uri) && hf_gc_refs_add(set, HF_BYTES_OF_STRING(uri)) == HF_OK
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

/* ---------------------------------------------------------------------------- callbacks */

/* Whether the path is the checkpoint directory, or an entry of it that is named after a job. */
static bool is_near(const struct searching *s, const char *path)
{
    const size_t size = s->near != NULL ? strlen(s->near) : 0;

    return s->near != NULL && is_within(path, s->near) &&
           (path[size] == '\0' || hf_gc_job_is_valid(HF_BYTES_OF_STRING(path + size + 1)));
}

/* Flink cannot restore from a corrupt checkpoint, but a user may still repair it. It therefore keeps
 * the files of the jobs beside it. One in an unknown format may reference any file. */
static bool note_unparsed(struct hf_stored_roots *stored, const char *uri, bool is_corrupt,
                          const char *cause)
{
    const struct hf_root root = {.uri = uri, .source = HF_SOURCE_STORAGE, .cluster = "", .job = ""};
    char home[HF_GC_FILES_PATH_MAX];
    char within[HF_GC_FILES_PATH_MAX];

    hf_root_home(uri, home);
    hf_root_home(uri, within);
    if (hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(home))))
        hf_location_parent(home, within);
    hf_reference_index_add_unknown(hf_stored_index(stored), &root, is_corrupt ? within : NULL,
                                   cause);
    if (json_object_get(stored->corrupt, within) == NULL)
        json_object_set_new_nocheck(stored->corrupt, within, json_object());
    return json_object_set_new_nocheck(json_object_get(stored->corrupt, within), home,
                                       json_string_nocheck(cause)) == 0;
}

enum hf_status hf_stored_roots_note_corrupt(struct hf_stored_roots *stored, const char *storage_uri,
                                            const char *path, const char *cause)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_location directory;

    if (hf_stored_index(stored) == NULL || !hf_stored_uri(storage_uri, path, uri))
        return HF_NO_MEMORY;
    hf_location_parent(uri, uri);
    if (!hf_location_init(&directory, uri))
        return HF_NO_MEMORY;
    const bool is_noted = note_unparsed(stored, directory.resolved, true, cause);
    hf_location_release(&directory);
    return is_noted ? HF_OK : HF_NO_MEMORY;
}

/* Other programs also write files called `_metadata`. */
static enum hf_status on_checkpoint(void *arg, const char *folder,
                                    const struct hf_gc_checkpoint *checkpoint, struct hf_error *err)
{
    struct searching *s = arg;
    const struct hf_stored_checkpoint one = {.files = s->search.files,
                                             .storage_uri = s->uri,
                                             .folder = folder,
                                             .checkpoint = checkpoint};
    char uri[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_stored_read(s->stored, one, err);
    if (status == HF_UNAVAILABLE && s->stored->options.on_unread != NULL &&
        !hf_storage_is_denial(err)) {
        s->stored->options.on_unread(s->stored->options.arg, checkpoint->modified_ms, err);
        *err = (struct hf_error){0};
        return HF_OK;
    }
    if (status != HF_CORRUPT && status != HF_INVALID && status != HF_FOREIGN)
        return status;
    if (!hf_stored_uri(s->uri, folder, uri) ||
        (s->note != NULL && hf_root_is_checkpoint_name(hf_location_name(uri))))
        return status;
    if (hf_root_is_checkpoint_name(hf_location_name(uri)) &&
        !note_unparsed(s->stored, uri, status == HF_CORRUPT, err->text))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    *err = (struct hf_error){0};
    return HF_OK;
}

/* The borrower may use any file of the lender. */
static enum hf_status note_unfollowed(struct hf_stored_roots *stored, const struct hf_root *note,
                                      const char *cause)
{
    struct hf_error why;

    hf_error_set(&why, HF_UNAVAILABLE,
                 "%.250s (the note %.180s leads there; delete it if that job has ended or moved)",
                 cause, note->object);
    if (HF_MUTANT(stored_trusts_unread_notes))
        return HF_OK;
    hf_reference_index_add_unknown_loan(hf_stored_index(stored), note, why.text);
    json_auto_t *text = json_string_nocheck(why.text);
    if (hf_borrower_daemon(note->uri, (char[HF_BORROWER_ID_SIZE]){0}) == NULL &&
        json_object_set_nocheck(stored->unreached, note->job, text) != 0)
        return HF_NO_MEMORY;
    return json_object_set_nocheck(stored->unfollowed, note->job, text) == 0 ? HF_OK : HF_NO_MEMORY;
}

static enum hf_status on_failure(void *arg, const char *directory, const struct hf_error *why)
{
    struct searching *s = arg;
    char uri[HF_GC_FILES_PATH_MAX];

    if (s->note != NULL)
        return note_unfollowed(s->stored, s->note, why->text);
    const bool may_skip = s->stored->skips_denied_neighbours && hf_storage_is_denial(why);
    if ((is_near(s, directory) && !may_skip) || !hf_stored_uri(s->uri, directory, uri))
        return why->status;
    if (s->given != NULL && strcmp(directory, s->given) == 0 && hf_storage_is_denial(why)) {
        s->is_given_denied = true;
        s->denial = *why;
    } else if (json_is_true(json_object_get(s->stored->known, uri))) {
        hf_stored_note_unread(s->stored, uri, why);
    } else {
        hf_stored_note_hidden_ha(s->stored, uri, why);
        if (hf_storage_is_denial(why) && !hf_stored_denials_note(s->stored, uri, why->text))
            return HF_NO_MEMORY;
    }
    return HF_OK;
}

static void note_yarn(const struct searching *s, const char *path)
{
    char uri[HF_GC_FILES_PATH_MAX];
    char id[HF_YARN_ID_SIZE];

    if (!hf_services_lack_yarn(&s->stored->services) || s->stored->extent.yarn.status != HF_OK ||
        hf_yarn_application_in(path, id)[0] == '\0' || !hf_stored_uri(s->uri, path, uri))
        return;
    hf_services_refuse_without_yarn(uri, &s->stored->extent.yarn);
    hf_stored_note_unread(s->stored, uri, &s->stored->extent.yarn);
}

static bool enters(void *arg, const char *directory)
{
    const struct searching *s = arg;

    note_yarn(s, directory);
    if (hf_stored_ha_is_job_directory(directory))
        return hf_stored_ha_is_unexplained(s->stored, directory);
    return (s->skipped == NULL || !is_within(directory, s->skipped)) &&
           (s->note != NULL || !set_has(s, &s->stored->searched, directory));
}

static enum hf_status on_file(void *arg, const char *path)
{
    struct searching *s = arg;
    char uri[HF_GC_FILES_PATH_MAX];

    note_yarn(s, path);
    if (hf_stored_ha_is_unexplained(s->stored, path) && hf_stored_uri(s->uri, path, uri))
        hf_buf_append(&s->ha_files, uri, strlen(uri) + 1);
    return s->ha_files.failed;
}

/* A note leads to one job, so the directories around it do not count. */
static enum hf_status on_unfollowed(void *arg, const char *path)
{
    struct searching *s = arg;

    if (s->note == NULL)
        hf_buf_append(&s->links, path, strlen(path) + 1);
    return s->links.failed;
}

static enum hf_status on_followed(void *arg, const char *path, const char *target)
{
    return hf_stored_denials_note_link(((struct searching *)arg)->stored, path, target)
               ? HF_OK
               : HF_NO_MEMORY;
}

static bool goes_on(void *arg)
{
    const struct hf_stored_options *options = &((struct searching *)arg)->stored->options;

    return options->go_on == NULL || options->go_on(options->arg);
}

/* ---------------------------------------------------------------------------- one storage */

/* Writes the path of `uri`, with symbolic links resolved. */
static enum hf_status locate(struct hf_stored_roots *stored, const char *uri,
                             struct hf_gc_files **out_files, char out[HF_GC_FILES_PATH_MAX],
                             struct hf_error *err)
{
    struct hf_location location;

    if (!hf_location_init(&location, uri))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = hf_files_by_uri_find_to_list(stored->options.storages,
                                                         location.resolved, out_files, out, err);
    hf_location_release(&location);
    if (status == HF_OK)
        out[hf_path_size(out, 0)] = '\0';
    return status;
}

static void searching_init(struct searching *s, struct hf_stored_roots *stored, const char *uri,
                           struct hf_gc_files *files)
{
    *s = (struct searching){.stored = stored,
                            .uri = uri,
                            .ha_files = HF_BUF(SIZE_MAX / 2),
                            .links = HF_BUF(SIZE_MAX / 2)};
    s->search = (struct hf_gc_search){.files = files,
                                      .read = on_checkpoint,
                                      .failed = on_failure,
                                      .unfollowed = on_unfollowed,
                                      .followed = on_followed,
                                      .enters = enters,
                                      .file = stored->reads_ha ? on_file : NULL,
                                      .go_on = goes_on,
                                      .arg = s};
}

/* Only the finished search shows whether it has reached a link's target by another path. */
static void report_link(const struct searching *s, const char *path)
{
    struct hf_gc_files *files = s->search.files;
    char target[HF_GC_FILES_PATH_MAX];
    struct hf_error why;
    struct stat st;

    if (files->ops->resolve(files, path, target)) {
        if (is_searched(s, target, false))
            return;
        hf_error_set(&why, HF_FORBIDDEN,
                     "%.250s: the symbolic link leads to its parent directory %.150s", path,
                     target);
    } else if (lstat(path, &st) == 0 && stat(path, &st) != 0) {
        const bool is_closed = errno == EACCES;
        hf_error_set(&why, HF_FORBIDDEN, "%.250s: the symbolic link has no accessible target here",
                     path);
        if (is_closed && !hf_stored_denials_note(s->stored, path, why.text))
            hf_stored_note_unread(s->stored, path, &why);
    } else {
        return;
    }
    hf_stored_note_failure(s->stored, path, &why);
}

static enum hf_status searching_end(struct searching *s, enum hf_status status,
                                    struct hf_error *err)
{
    if (status == HF_OK)
        status = hf_gc_search_confirm(&s->search, err);
    if (status == HF_OK)
        status = hf_stored_roots_read_ha(s->stored, hf_buf_bytes(&s->ha_files), false, err);
    for (size_t at = 0; status == HF_OK && at < s->links.size;) {
        const char *path = (const char *)s->links.data + at;
        report_link(s, path);
        at += strlen(path) + 1;
    }
    hf_stored_denials_settle(s->stored);
    hf_gc_search_release(&s->search);
    hf_buf_release(&s->links);
    hf_buf_release(&s->ha_files);
    return status;
}

static enum hf_status add(struct searching *s, const char *directory, struct hf_error *err)
{
    s->is_given_denied = false;
    if (!enters(s, directory))
        return HF_OK;
    s->given = directory;
    enum hf_status status = hf_gc_search_add(&s->search, directory, true, err);
    s->given = NULL;
    return status == HF_OK && !s->is_given_denied ? set_add(s, &s->stored->searched, directory, err)
                                                  : status;
}

/* The directory above a checkpoint directory is not searched if it is the root directory, is on
 * another file system, or is shared by all users as /tmp is. */
static size_t default_root_size(const char *near)
{
    char parent[HF_GC_FILES_PATH_MAX];
    struct stat below;
    struct stat above;

    snprintf(parent, sizeof parent, "%s", near);
    return go_up(parent) && stat(parent, &above) == 0 && (above.st_mode & S_ISVTX) == 0 &&
                   (lstat(near, &below) != 0 || above.st_dev == below.st_dev)
               ? strlen(parent)
               : strlen(near);
}

/* Searches a directory, and then those above it up to the root of the storage. */
static enum hf_status climb(struct searching *s, const char *from, struct hf_error *err)
{
    struct hf_stored_extent *extent = &s->stored->extent;
    char path[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];
    size_t root_size = 0;
    enum hf_status status;

    if (!hf_uri_is_remote(s->uri)) {
        const size_t recorded = hf_recorded_root_size(s->search.files, from);
        root_size = default_root_size(from);
        if (recorded < root_size && !HF_MUTANT(stored_ignores_recorded_root))
            root_size = recorded;
    }
    snprintf(path, sizeof path, "%s", from);
    do {
        status = add(s, path, err);
        if (!s->is_given_denied && hf_stored_uri(s->uri, path, uri))
            hf_text_copy(extent->root, sizeof extent->root, uri);
    } while (status == HF_OK && !s->is_given_denied && strlen(path) > root_size && go_up(path) &&
             !HF_MUTANT(stored_reads_only_neighbours));
    return status;
}

/* ---------------------------------------------------------------------------- known directories */

static void on_registration(void *arg, const char *directory, bool is_on_any_storage)
{
    struct hf_stored_roots *stored = arg;

    if (is_on_any_storage || json_object_get(stored->known, directory) == NULL)
        json_object_set_new_nocheck(stored->known, directory, json_boolean(is_on_any_storage));
}

void hf_stored_roots_take_link(struct hf_stored_roots *stored, const char *target)
{
    struct stat st;

    if (stat(target, &st) == 0 && S_ISDIR(st.st_mode))
        on_registration(stored, target, false);
}

static bool is_same_storage(const char *one, const char *other)
{
    char a[HF_GC_FILES_PATH_MAX];
    char b[HF_GC_FILES_PATH_MAX];

    return hf_stored_uri(one, "", a) && hf_stored_uri(other, "", b) && strcmp(a, b) == 0;
}

static enum hf_status add_known(struct searching *s, const char *uri, bool is_on_any_storage,
                                struct hf_error *err)
{
    const bool is_here = is_same_storage(s->uri, uri);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error why = {0};
    struct searching other;

    if (!is_here && !is_on_any_storage)
        return HF_OK;
    if (locate(s->stored, uri, &files, path, &why) != HF_OK) {
        why.status = HF_FORBIDDEN; /* the storage is not configured here */
        (is_on_any_storage ? hf_stored_note_unread : hf_stored_note_failure)(s->stored, uri, &why);
        return HF_OK;
    }
    struct searching *there = is_here && files == s->search.files ? s : &other;
    if (there != s)
        searching_init(there, s->stored, uri, files);
    /* A search from above may have left it out. */
    const bool is_doubtful = is_on_any_storage && s->stored->extent.left_out[0] != '\0';
    const bool is_new = (is_doubtful || !is_searched(there, path, true)) && enters(there, path);
    enum hf_status status = is_new ? add(there, path, err) : HF_OK;
    s->stored->extent.further += is_new && !there->is_given_denied;
    if (is_new && there->is_given_denied && is_on_any_storage)
        hf_stored_note_unread(s->stored, uri, &there->denial);
    return there != s ? searching_end(there, status, err) : status;
}

static enum hf_status take_registrations(struct hf_stored_roots *stored, struct hf_error *err)
{
    const struct hf_registrations *registrations = &stored->options.registrations;
    enum hf_status status = HF_OK;

    if (registrations->each != NULL && !stored->has_asked_registrations)
        status = registrations->each(registrations->arg, NULL, on_registration, stored, err);
    stored->has_asked_registrations = status == HF_OK;
    return status;
}

/* Another HDFS authority may be another name of this storage, so the same path is searched here. */
static enum hf_status add_on_own_authority(struct searching *s, const char *uri,
                                           struct hf_error *err)
{
    const struct hf_uri other = hf_uri_parse(uri);
    char here[HF_GC_FILES_PATH_MAX];

    if (strcmp(other.scheme, "hdfs") != 0 || strcmp(hf_uri_parse(s->uri).scheme, "hdfs") != 0 ||
        is_same_storage(s->uri, uri) || !hf_stored_uri(s->uri, other.path, here) ||
        HF_MUTANT(stored_trusts_authority))
        return HF_OK;
    return add_known(s, here, false, err);
}

/* If a checkpoint directory is a symbolic link, HA files can be beside the link too. */
static enum hf_status add_beside_link(struct searching *s, const char *uri, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct stat st;

    if (!hf_location_spell(HF_BYTES_OF_STRING(uri), path) || path[0] != '/' ||
        lstat(path, &st) != 0 || !S_ISLNK(st.st_mode))
        return HF_OK;
    path[default_root_size(path)] = '\0';
    return add_known(s, path, false, err);
}

/* The checkpoint directories on other storages are left to the roots of the HA sources, so that one
 * sweep does not depend on every bucket of a fleet. */
static enum hf_status add_all_known(struct searching *s, struct hf_error *err)
{
    struct hf_stored_roots *stored = s->stored;
    enum hf_status status = HF_OK;
    const char *uri;
    json_t *value;

    json_object_foreach(stored->known, uri, value)
    {
        if (status == HF_OK)
            status = add_on_own_authority(s, uri, err);
        if (status == HF_OK && !hf_uri_is_remote(s->uri) &&
            !HF_MUTANT(stored_skips_known_directories))
            status = add_beside_link(s, uri, err);
        if (status == HF_OK && !HF_MUTANT(stored_skips_known_directories))
            status = add_known(s, uri, json_is_true(value), err);
    }
    return status;
}

/* ---------------------------------------------------------------------------- notes */

struct taking {
    struct hf_stored_roots *stored;
    const char *directory;
};

static enum hf_status on_note(void *arg, const struct hf_borrower_note *note)
{
    const struct taking *t = arg;
    char uri[HF_GC_FILES_PATH_MAX];

    snprintf(uri, sizeof uri, "%s/" HF_BORROWER_NOTES "/%s", t->directory, note->name);
    hf_roots_add(&t->stored->notes, &(struct hf_root){.kind = HF_ROOT_BORROWER,
                                                      .uri = note->borrower,
                                                      .job = note->job,
                                                      .lender = t->directory,
                                                      .object = uri});
    return t->stored->notes.incomplete.status;
}

static enum hf_status take_notes_of(struct hf_stored_roots *stored, const char *directory,
                                    struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char notes[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    if (hf_gc_refs_has(&stored->noted, HF_BYTES_OF_STRING(directory)))
        return HF_OK;
    enum hf_status status = hf_gc_refs_add(&stored->noted, HF_BYTES_OF_STRING(directory));
    if (status == HF_OK)
        status = hf_gc_path_in(notes, err, directory, HF_BORROWER_NOTES);
    if (status == HF_OK)
        status = locate(stored, notes, &files, path, err);
    return status == HF_OK ? hf_borrower_notes_each(files, path, on_note,
                                                    &(struct taking){stored, directory}, err)
                           : status;
}

/* On a file system, a user who may not create a `.holdfast` has written to one further up. */
void hf_stored_roots_take_notes(struct hf_stored_roots *stored, const char *directory_uri)
{
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    if (HF_MUTANT(stored_ignores_notes) || hf_stored_index(stored) == NULL ||
        !hf_location_spell(HF_BYTES_OF_STRING(directory_uri), directory))
        return;
    why.status = take_notes_of(stored, directory, &why);
    if (why.status != HF_OK)
        hf_stored_note_failure(stored, directory, &why);
    while (directory[0] == '/' && go_up(directory) && directory[0] != '\0')
        (void)!take_notes_of(stored, directory, &why);
}

/* Returns the snapshot if the note names a daemon that was not read, and otherwise NULL. */
static const char *of_unread_daemon(const struct hf_stored_roots *stored,
                                    const struct hf_root *note, struct hf_error *why)
{
    struct hf_services noted = {0};
    char store_id[HF_BORROWER_ID_SIZE] = "";
    const char *snapshot = hf_borrower_daemon(note->uri, store_id);

    hf_services_add_id(&noted, HF_SERVICE_HOLDFAST, store_id);
    if (snapshot == NULL || hf_services_include(&stored->services, HF_SERVICE_HOLDFAST,
                                                noted.identities[HF_SERVICE_HOLDFAST]))
        return NULL;
    hf_error_set(why, HF_UNAVAILABLE,
                 "a job with the snapshot %.40s was imported into Holdfast (store ID %.40s), and "
                 "this run does not read "
                 "that store. Add its daemon with --holdfast or --endpoint",
                 hf_location_name(snapshot), hf_text_or(store_id, "unknown"));
    return snapshot;
}

enum hf_status hf_stored_roots_check_daemons(struct hf_stored_roots *stored, const char *checkpoint,
                                             struct hf_error *err)
{
    char job[HF_GC_FILES_PATH_MAX];
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_location location;
    struct hf_error why;

    hf_location_parent(checkpoint, job);
    if (!hf_location_init(&location, job))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    hf_location_parent(location.resolved, directory);
    hf_location_release(&location);
    hf_stored_roots_take_notes(stored, directory);
    for (size_t i = 0; i < stored->notes.count; i++) {
        const struct hf_root *note = &stored->notes.at[i];
        const char *snapshot = of_unread_daemon(stored, note, &why);
        if (snapshot != NULL && strcmp(note->job, hf_location_name(job)) == 0 &&
            strcmp(hf_location_name(snapshot), hf_location_name(checkpoint)) == 0)
            return hf_error_set(err, HF_UNAVAILABLE, "%.250s, or delete %.240s", why.text,
                                note->object);
    }
    return HF_OK;
}

/* The note outlasts the snapshot, because a job that has claimed it continues to use its files. */
static enum hf_status follow_to_daemon(struct hf_stored_roots *stored, const struct hf_root *note,
                                       struct hf_error *err)
{
    struct hf_error why;
    const char *snapshot = of_unread_daemon(stored, note, &why);
    const struct hf_root root = {.state = HF_ROOT_DECLARED,
                                 .uri = snapshot,
                                 .source = note->object,
                                 .cluster = "",
                                 .job = ""};

    if (snapshot == NULL)
        return HF_OK;
    hf_reference_index_add_tree(hf_stored_index(stored), &root, snapshot);
    return note_unfollowed(stored, note, why.text) == HF_OK
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

static enum hf_status follow(const struct searching *from, const struct hf_root *note,
                             struct hf_error *err)
{
    struct hf_stored_roots *stored = from->stored;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files = NULL;
    struct hf_error why = {0};
    struct searching s;

    if (hf_borrower_daemon(note->uri, (char[HF_BORROWER_ID_SIZE]){0}) != NULL)
        return follow_to_daemon(stored, note, err);
    if (note->uri[0] == '\0')
        hf_error_set(&why, HF_CORRUPT, "the note cannot be read");
    else if (note->uri[0] == '/' && stat(note->uri, &(struct stat){0}) != 0 && errno == EACCES)
        hf_error_set(&why, HF_FORBIDDEN, "%s: %s", note->uri, strerror(EACCES));
    else if (note->uri[0] == '/' && hf_mount_of_directory(note->uri) < HF_MOUNT_IN_USE)
        hf_error_set(&why, HF_UNAVAILABLE,
                     "%s is not mounted here. If it was deleted, create it as an empty directory",
                     note->uri);
    else
        why.status = locate(stored, note->uri, &files, path, &why);
    if (why.status != HF_OK)
        return note_unfollowed(stored, note, why.text) == HF_OK
                   ? HF_OK
                   : hf_error_set(err, HF_NO_MEMORY, "out of memory");
    searching_init(&s, stored, note->uri, files);
    s.note = note;
    s.skipped = is_same_storage(from->uri, note->uri) ? from->skipped : NULL;
    const bool had_unread = stored->unread.status != HF_OK;
    const enum hf_status status = searching_end(
        &s, enters(&s, path) ? hf_gc_search_add(&s.search, path, true, err) : HF_OK, err);
    if (!had_unread && stored->unread.status != HF_OK)
        json_object_set_new_nocheck(stored->unreached, note->job,
                                    json_string_nocheck(stored->unread.text));
    return status;
}

/* A borrower is read before the other jobs, because one of them may take its files over. `job` is NULL
 * for the notes of all lenders. */
static enum hf_status follow_notes(const struct searching *s, const char *job, struct hf_error *err)
{
    struct hf_roots all = s->stored->notes;
    enum hf_status status = all.incomplete.status;

    s->stored->notes = (struct hf_roots){0};
    if (status != HF_OK)
        hf_error_set(err, status, "%s", all.incomplete.text);
    for (size_t i = 0; status == HF_OK && i < all.count; i++) {
        const struct hf_root *note = &all.at[i];
        if (job == NULL || note->job[0] == '\0' || strcmp(note->job, job) == 0)
            status = follow(s, note, err);
        else
            hf_roots_add(&s->stored->notes, note);
    }
    hf_roots_release(&all);
    return status;
}

/* ---------------------------------------------------------------------------- the search */

static enum hf_status add_near(struct searching *s, const char *near, enum hf_stored_start start,
                               struct hf_error *err)
{
    struct hf_stored_roots *stored = s->stored;

    if (start != HF_STORED_NEIGHBOURS)
        return climb(s, near, err);
    if (set_has(s, &stored->neighbourhoods, near) || set_has(s, &stored->searched, near))
        return HF_OK;
    enum hf_status status = hf_gc_search_add(&s->search, near, false, err);
    return status == HF_OK ? set_add(s, &stored->neighbourhoods, near, err) : status;
}

/* The first directory of a wide search that an earlier one has covered on its way. */
static bool is_covered(const struct searching *s, const char *near, enum hf_stored_start start)
{
    const struct hf_stored_roots *stored = s->stored;

    return start == HF_STORED_JOB && stored->extent.left_out[0] == '\0' &&
           (set_has(s, &stored->searched, near) ||
            (hf_uri_is_remote(s->uri) && is_searched(s, near, true)));
}

static enum hf_status search(struct hf_stored_roots *stored, const char *uri,
                             enum hf_stored_start start, struct hf_error *err)
{
    const bool is_job = start <= HF_STORED_NEIGHBOURS;
    char parent[HF_GC_FILES_PATH_MAX];
    char near[HF_GC_FILES_PATH_MAX];
    char own[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct searching s;

    if (hf_stored_index(stored) == NULL || !hf_location_spell(HF_BYTES_OF_STRING(uri), parent))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (is_job)
        hf_location_parent(parent, parent);
    enum hf_status status = locate(stored, uri, &files, own, err);
    if (status == HF_OK)
        status = locate(stored, parent, &files, near, err);
    if (status != HF_OK)
        return status;
    searching_init(&s, stored, uri, files);
    s.near = near;
    s.skipped = start == HF_STORED_JOBS || (is_job && stored->options.is_shared) ? NULL : own;
    if (start != HF_STORED_NEIGHBOURS) {
        hf_stored_roots_take_notes(stored, parent);
        if (is_job && !is_within(own, near)) {
            hf_location_parent(own, parent);
            hf_stored_roots_take_notes(stored, parent);
        }
        status = follow_notes(&s, is_job ? hf_location_name(own) : NULL, err);
    }
    if (status != HF_OK)
        return status;
    if (is_covered(&s, near, start) && is_within(own, near))
        return searching_end(&s, HF_OK, err);
    status = start != HF_STORED_NEIGHBOURS ? take_registrations(stored, err) : HF_OK;
    if (status == HF_OK)
        status = add_near(&s, near, start, err);
    /* The checkpoint directory of a successor may be inside the job's own directory. */
    if (status == HF_OK && start == HF_STORED_JOB && s.skipped != NULL) {
        s.skipped = NULL;
        s.search.own = own;
        status = hf_gc_search_add(&s.search, own, true, err);
    }
    /* If the job's directory is a symbolic link, other jobs are beside its target too. */
    if (status == HF_OK && is_job && !is_within(own, near) &&
        !HF_MUTANT(references_skip_jobs_beside_link_target)) {
        snprintf(parent, sizeof parent, "%s", own);
        go_up(parent);
        status = add_near(&s, parent, start, err);
    }
    if (status == HF_OK && start != HF_STORED_NEIGHBOURS)
        status = add_all_known(&s, err);
    return searching_end(&s, status, err);
}

/* What the checkpoints of other clusters contain can only keep files. */
enum hf_status hf_stored_roots_search(struct hf_stored_roots *stored, const char *uri,
                                      enum hf_stored_start start, struct hf_error *err)
{
    const struct hf_confinement *confinement = hf_confinement_set(NULL);
    enum hf_status status = search(stored, uri, start, err);

    hf_confinement_set(confinement);
    hf_listed_starts_cover(stored->listed, uri);
    if (status != HF_OK)
        hf_stored_roots_repeat(stored);
    return status;
}
