#include "maintenance/roots/borrower_notes.h"

#include "base/mutant.h"
#include "base/uri.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/work_dir_owner.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* ---------------------------------------------------------------------------- loans */

#define DAEMON "holdfast "

bool hf_borrower_of_daemon(const char *store_id, const char *snapshot,
                           char out[HF_GC_FILES_PATH_MAX])
{
    return hf_gc_path(out, NULL, DAEMON "%s %s", store_id, snapshot) == HF_OK;
}

const char *hf_borrower_daemon(const char *borrower, char out_store_id[HF_BORROWER_ID_SIZE])
{
    if (strncmp(borrower, DAEMON, strlen(DAEMON)) != 0)
        return NULL;
    const char *id = borrower + strlen(DAEMON);
    const size_t size = strcspn(id, " ");
    snprintf(out_store_id, HF_BORROWER_ID_SIZE, "%.*s", (int)size, id);
    return id + size + (id[size] == ' ');
}

const char *hf_lender_id(const char *lender, char out[HF_DIGEST_SIZE])
{
    const struct hf_bytes name = HF_BYTES_OF_STRING(hf_location_name(lender));

    if (hf_gc_job_is_valid(name))
        memcpy(out, name.data, HF_GC_JOB_SIZE);
    else
        hf_digest_of(name, out);
    out[HF_GC_JOB_SIZE] = '\0';
    return out;
}

/* A note with any other text could not be followed, and would keep the lender's files forever. */
static bool is_followable(const char *borrower)
{
    const char *snapshot = hf_borrower_daemon(borrower, (char[HF_BORROWER_ID_SIZE]){0});
    const char *uri = snapshot != NULL ? snapshot : borrower;

    return uri[0] == '/' || hf_uri_is_remote(uri);
}

static bool add_loan(json_t *loans, const char *lender, const char *borrower)
{
    if (json_object_get(loans, lender) == NULL)
        json_object_set_new_nocheck(loans, lender, json_object());
    return json_object_set_new_nocheck(json_object_get(loans, lender), borrower, json_true()) == 0;
}

/* A job's changelog is in a directory of its own, with the job's name. */
bool hf_loan_set_add(json_t *loans, const char *borrower, const char *file)
{
    char lender[HF_GC_FILES_PATH_MAX];
    size_t at = strlen(file);

    if (loans == NULL || !is_followable(borrower) || !hf_gc_path_job(HF_BYTES_OF_STRING(file), &at))
        return true;
    snprintf(lender, sizeof lender, "%.*s", (int)(at + HF_GC_JOB_SIZE), file);
    const bool is_neighbour =
        strncmp(lender, borrower, at) == 0 && hf_gc_job_is_valid(HF_BYTES_OF_STRING(borrower + at));
    if (is_neighbour || (strcmp(lender + at, hf_location_name(borrower)) == 0 &&
                         strncmp(file + at + HF_GC_JOB_SIZE, "/dstl", 5) == 0))
        return true;
    return add_loan(loans, lender, borrower);
}

/* A retention deletes only the savepoints that Flink has named. */
bool hf_loan_set_add_snapshot(json_t *loans, const char *borrower, const char *snapshot)
{
    return strncmp(hf_location_name(snapshot), "savepoint-", 10) == 0 && is_followable(borrower)
               ? add_loan(loans, snapshot, borrower)
               : hf_loan_set_add(loans, borrower, snapshot);
}

/* ---------------------------------------------------------------------------- writing */

/* Every search reads the jobs beside the one that it starts from. */
static bool is_beside(const char *lender, const char *borrower)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char parent[HF_GC_FILES_PATH_MAX];
    struct hf_location one = {0};
    struct hf_location other = {0};
    bool result = strncmp(borrower, DAEMON, strlen(DAEMON)) != 0 &&
                  hf_location_init(&one, lender) && hf_location_init(&other, borrower);

    if (result) {
        hf_location_parent(one.resolved, directory);
        hf_location_parent(other.resolved, parent);
        result = strcmp(directory, other.resolved) == 0 ||
                 (strcmp(directory, parent) == 0 &&
                  hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(other.resolved))));
    }
    hf_location_release(&one);
    hf_location_release(&other);
    return result;
}

struct note {
    struct hf_gc_files *files;
    const char *lender_path;
    const char *borrower;
    bool may_create;
    bool dry_run;
};

/* A remote storage shows its permissions only to a write. */
static enum hf_status predict_write(const struct note *note, const char *path, enum hf_status found,
                                    struct hf_error *err)
{
    if (note->files == hf_files_folder())
        return hf_files_folder_check_create(path, err) == HF_OK ? HF_OK
                                                                : (err->status = HF_FORBIDDEN);
    return hf_error_set(err, found == HF_NOT_FOUND ? HF_UNKNOWN : HF_UNAVAILABLE,
                        "%.300s was not written", path);
}

static enum hf_status write_in(const struct note *note, const char *directory, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char job[HF_DIGEST_SIZE];
    char digest[HF_DIGEST_SIZE];
    struct hf_gc_entry entry;
    struct hf_error ignored;

    hf_digest_of(HF_BYTES_OF_STRING(note->borrower), digest);
    enum hf_status status = hf_gc_path(path, err, "%s/" HF_BORROWER_NOTES "/%s.%.32s", directory,
                                       hf_lender_id(note->lender_path, job), digest);
    if (status != HF_OK)
        return status;
    status = note->files->ops->stat(note->files, path, &entry, &ignored);
    if (status != HF_OK && note->dry_run)
        return predict_write(note, path, status, err);
    if (status != HF_OK)
        status =
            note->files->ops->create(note->files, path, HF_BYTES_OF_STRING(note->borrower), err);
    return status == HF_EXISTS ? HF_OK : status;
}

static enum hf_status write_note(const struct note *note, struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_FORBIDDEN;

    snprintf(directory, sizeof directory, "%.*s",
             (int)(hf_location_name(note->lender_path) - note->lender_path - 1), note->lender_path);
    if (note->may_create || note->files != hf_files_folder() || geteuid() == 0)
        return write_in(note, directory, err);
    if (note->dry_run && access(directory, F_OK) != 0)
        return hf_error_set(err, HF_UNKNOWN, "%.300s does not exist yet", directory);
    hf_error_set(err, status, "%.300s has no .holdfast that you may write to", directory);
    if (hf_work_dir_may_create(directory))
        status = write_in(note, directory, err);
    for (char *end = strchr(directory, '\0'); status != HF_OK && end != NULL;
         end = strrchr(directory, '/')) {
        *end = '\0';
        if (hf_gc_path(home, NULL, "%s/.holdfast", directory) == HF_OK && access(home, F_OK) == 0)
            status = write_in(note, directory, err);
    }
    return status;
}

/* Sets the note's storage, and `path` to the lender's path there. */
static enum hf_status locate(struct hf_files_by_uri *storages, const char *lender,
                             bool may_be_missing, struct note *note,
                             char path[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    struct hf_location location;
    enum hf_status status;

    if (!hf_location_init(&location, lender))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (location.is_visible || may_be_missing || hf_uri_is_remote(lender))
        status = hf_files_by_uri_find(storages, location.resolved, &note->files, path, err);
    else
        status = hf_error_set(err, HF_UNAVAILABLE, "%.300s is not mounted here", lender);
    hf_location_release(&location);
    return status;
}

enum hf_status hf_borrower_note_add(struct hf_files_by_uri *storages, const char *lender,
                                    const char *borrower, bool may_create, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct note note = {.lender_path = path, .borrower = borrower, .may_create = may_create};

    if (is_beside(lender, borrower))
        return HF_OK;
    const enum hf_status status = locate(storages, lender, false, &note, path, err);
    return status == HF_OK ? write_note(&note, err) : status;
}

enum hf_status hf_borrower_note_check(struct hf_files_by_uri *storages, const char *lender,
                                      const char *borrower, bool is_created, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct note note = {.lender_path = path, .borrower = borrower, .dry_run = true};

    if (is_beside(lender, borrower))
        return HF_OK;
    if (locate(storages, lender, is_created, &note, path, err) != HF_OK)
        return err->status = HF_CONFLICT;
    const enum hf_status status = write_note(&note, err);
    if (status == HF_UNKNOWN)
        return hf_error_set(err, status, "the permission to write a note beside %.300s", lender);
    if (status == HF_UNAVAILABLE)
        return hf_error_set(err, status, "%.300s cannot be read from here", lender);
    return status == HF_OK ? HF_OK : (err->status = HF_CONFLICT);
}

/* What follows `outer` in `inner`. NULL: it is elsewhere. One HDFS can have several names. */
static const char *rest_below(const char *inner, const char *outer)
{
    const struct hf_uri one = hf_uri_parse(inner);
    const struct hf_uri other = hf_uri_parse(outer);

    if (strcmp(one.scheme, "hdfs") == 0 && strcmp(other.scheme, "hdfs") == 0) {
        inner = one.path;
        outer = other.path;
    }
    const size_t size = hf_path_size(outer, 0);
    return strncmp(inner, outer, size) == 0 && (inner[size] == '/' || inner[size] == '\0')
               ? inner + size
               : NULL;
}

/* HF_NOT_FOUND: the lender is not in the directory. */
static enum hf_status path_of(const char *lender, const struct hf_location *directory,
                              const char *path, char out[HF_GC_FILES_PATH_MAX],
                              struct hf_error *err)
{
    struct hf_location location;

    if (!hf_location_init(&location, lender))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    const char *rest = rest_below(location.spelled, directory->spelled);
    if (rest == NULL)
        rest = rest_below(location.resolved, directory->resolved);
    const enum hf_status status =
        rest != NULL && (location.is_visible || hf_uri_is_remote(lender))
            ? hf_gc_path(out, err, "%.*s%s", (int)hf_path_size(path, 0), path, rest)
            : HF_NOT_FOUND;
    hf_location_release(&location);
    return status;
}

static enum hf_status note_lender(struct hf_gc_files *files, const char *lender, const char *path,
                                  json_t *borrowers, struct hf_error *err)
{
    const char *borrower;
    json_t *unused;

    json_object_foreach(borrowers, borrower, unused)
    {
        struct hf_error why = {0};
        why.status =
            is_beside(lender, borrower) || HF_MUTANT(claims_leave_no_note)
                ? HF_OK
                : write_note(
                      &(struct note){.files = files, .lender_path = path, .borrower = borrower},
                      &why);
        if (why.status != HF_OK)
            return hf_error_set(err, why.status,
                                "cannot record the claim of %.150s, which protects its files from "
                                "later runs. Allow writing to " HF_BORROWER_NOTES ": %.250s",
                                borrower, why.text);
    }
    return HF_OK;
}

enum hf_status hf_borrower_notes_write(json_t *loans, struct hf_gc_files *files, const char *uri,
                                       const char *path, struct hf_error *err)
{
    char lender_path[HF_GC_FILES_PATH_MAX];
    struct hf_location directory;
    enum hf_status status = HF_OK;
    const char *lender;
    json_t *borrowers;
    void *next;

    if (json_object_size(loans) == 0)
        return HF_OK;
    if (!hf_location_init(&directory, uri))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    json_object_foreach_safe(loans, next, lender, borrowers)
    {
        status = path_of(lender, &directory, path, lender_path, err);
        if (status == HF_NOT_FOUND) {
            status = HF_OK;
            continue;
        }
        if (status == HF_OK)
            status = note_lender(files, lender, lender_path, borrowers, err);
        if (status != HF_OK)
            break;
        json_object_del(loans, lender);
    }
    hf_location_release(&directory);
    return status;
}

/* ---------------------------------------------------------------------------- reading */

/* Temporary files of an interrupted write have longer names. */
static enum hf_status on_entry(void *names, const struct hf_gc_entry *entry)
{
    const size_t size = strlen(entry->path);

    if (entry->kind == HF_GC_FILE && (size == 32 || size == HF_GC_JOB_SIZE + 1 + 32))
        hf_buf_append(names, entry->path, size + 1);
    return ((struct hf_buf *)names)->failed;
}

static enum hf_status read_note(struct hf_gc_files *files, const char *directory, const char *name,
                                hf_borrower_note_visit visit, void *arg)
{
    hf_auto_buf struct hf_buf content = HF_BUF(HF_GC_FILES_PATH_MAX);
    char text[HF_GC_FILES_PATH_MAX];
    char job[HF_GC_JOB_SIZE + 1] = "";
    struct hf_error ignored;

    enum hf_status status = hf_gc_path_in(text, NULL, directory, name);
    if (status == HF_OK)
        status = hf_files_read(files, text, &content, &ignored);
    if (status == HF_NOT_FOUND)
        return HF_OK;
    if (status != HF_OK || !hf_bytes_text(hf_buf_bytes(&content), text, sizeof text) ||
        !is_followable(text))
        text[0] = '\0';
    if (strlen(name) > HF_GC_JOB_SIZE)
        memcpy(job, name, HF_GC_JOB_SIZE);
    return visit(arg, &(struct hf_borrower_note){name, job, text});
}

enum hf_status hf_borrower_notes_each(struct hf_gc_files *files, const char *path,
                                      hf_borrower_note_visit visit, void *arg, struct hf_error *err)
{
    hf_auto_buf struct hf_buf names = HF_BUF(SIZE_MAX / 2);

    enum hf_status status = files->ops->list(files, path, false, on_entry, &names, err);
    for (size_t at = 0; status == HF_OK && at < names.size;) {
        const char *name = (const char *)names.data + at;
        status = read_note(files, path, name, visit, arg);
        at += strlen(name) + 1;
    }
    return status == HF_NOT_FOUND ? HF_OK : status;
}
