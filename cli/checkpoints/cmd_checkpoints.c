/* `holdfast checkpoints`: what can be restored, whether it is whole, and what
 * becomes of it (docs/gc.md, "Checkpoints").
 *
 *   $ holdfast checkpoints verify /checkpoints/0a1b…/chk-16
 *   checkpoint 16: 340 reference(s), 1.2 GiB: every file is there with the right size
 *
 * A checkpoint is named by its folder, or by `CLUSTER JOB ID`. Lists come from
 * the storage (all complete checkpoints of all job ids, newest first) or, for
 * `list CLUSTER JOB`, from the daemon: those it would offer for recovery. */
#include "base/memory.h"
#include "cli/checkpoints/gc.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/ha_sources.h"
#include "cli/common/list.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"
#include "gc/sweep/checkpoints.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* One complete checkpoint or savepoint: a folder with a `_metadata`. */
struct checkpoint {
    /* The job's folder is its root. */
    struct hf_gc_target *target;
    struct hf_gc_files *files;
    /* As Flink names it, and as people can paste it. */
    char uri[HF_GC_FILES_PATH_MAX];
    /* The same as a path of the opened storage. */
    char folder[HF_GC_FILES_PATH_MAX];
    char job[33]; /* empty: not in a job's folder */
    uint64_t id;
};

/* Finds job and checkpoint id in "…/<job id>/chk-N". A savepoint's folder has
 * neither. */
static void checkpoint_identify(struct checkpoint *c)
{
    const char *job = hf_gc_job_in(c->folder);

    if (job != NULL && hf_gc_chk_parse(HF_BYTES_OF_STRING(job + 33), &c->id))
        snprintf(c->job, sizeof c->job, "%.32s", job);
}

static enum hf_status open_one(struct hf_cli *cli, struct checkpoint *out, const char *uri,
                               struct hf_error *err)
{
    snprintf(out->uri, sizeof out->uri, "%s", uri);
    out->target = hf_gc_target_new();
    if (out->target == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    enum hf_status status = hf_gc_add_checkpoint(cli, out->target, uri, out->folder, err);
    if (status != HF_OK)
        return status;
    out->files = out->target->sweep.files;
    checkpoint_identify(out);
    return hf_gc_target_ready(out->target, err);
}

/* Finds the checkpoint of the command line: a folder at args[1], or cluster,
 * job and id at args[1] to args[3]. */
static enum hf_status find_one(struct hf_cli *cli, struct checkpoint *out, struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];
    json_auto_t *answer = NULL;
    const json_t *entry;
    size_t i;

    if (cli->arg_count == 2)
        return open_one(cli, out, cli->args[1], err);
    if (cli->arg_count != 4 || !hf_cli_cluster_path(cli, cli->args[1], path, sizeof path) ||
        !hf_gc_job_is_valid(HF_BYTES_OF_STRING(cli->args[2])))
        return hf_error_set(err, HF_INVALID, "give the checkpoint's folder, or CLUSTER JOB ID");
    enum hf_status status =
        hf_cli_get_at(cli, &answer, err, "%s/jobs/%s/checkpoints", path, cli->args[2]);
    if (status != HF_OK)
        return status;
    status = hf_error_set(err, HF_NOT_FOUND, "checkpoint %s is not in the list", cli->args[3]);
    json_array_foreach(json_object_get(answer, "checkpoints"), i, entry)
    {
        char id[32];
        if (out->target == NULL &&
            strcmp(hf_cli_number(hf_json_int(entry, "id"), id), cli->args[3]) == 0)
            status = open_one(cli, out, hf_cli_text(entry, "pointer", ""), err);
    }
    return status;
}

/* ---------------------------------------------------------------------------- verify, show */

/* One reading of a `_metadata`: what it says, and how its files compare with
 * that. */
struct verify {
    const struct hf_gc_target *target;
    struct hf_gc_files *files;
    const char *folder;
    /* Look at each file. False: only add up what `_metadata` says, which is
     * fast. */
    bool look;
    /* [{path, problem}] */
    json_t *wrong;
    uint64_t references;
    uint64_t bytes;
    uint64_t inline_bytes;
    uint64_t checkpoint_id;
    const char *type;
    /* The file that was looked at last. Segments of one file come one after the
     * other, and it is asked for its size once. */
    char last[HF_GC_FILES_PATH_MAX];
    uint64_t last_size;
};

static enum hf_status verify_head(void *arg, const struct hf_metadata_head *head)
{
    ((struct verify *)arg)->checkpoint_id = head->checkpoint_id;
    return HF_OK;
}

static enum hf_status verify_properties(void *arg, const struct hf_metadata_properties *p)
{
    struct verify *v = arg;

    v->type = !p->known ? "-" : p->savepoint ? "savepoint" : "checkpoint";
    return HF_OK;
}

/* Notes a file that is missing or has another size than it should. */
static void verify_wrong(struct verify *v, const char *path, const char *what)
{
    json_array_append_new(v->wrong, json_pack("{s:s, s:s}", "path", path, "problem", what));
}

/* Where a file is when the job's folder is mounted here, or was copied: behind the
 * job's id the path is the same. */
static bool path_here(const struct verify *v, const char *uri, char out[HF_GC_FILES_PATH_MAX])
{
    const char *own = hf_gc_job_in(v->folder);
    char job[35];

    if (own == NULL)
        return false;
    snprintf(job, sizeof job, "%.34s", own - 1); /* "/<job id>/" */
    const char *rest = strstr(uri, job);
    return rest != NULL &&
           snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s%s", (int)(own + 32 - v->folder), v->folder,
                    rest + 33) < HF_GC_FILES_PATH_MAX;
}

/* Called for each piece of state. Inline state has no file. A file counts as
 * whole when it is there and as long as `_metadata` says; its content is not
 * read. */
static enum hf_status verify_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct verify *v = arg;
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    struct hf_error err;

    if (handle->kind == HF_METADATA_INLINE) {
        v->inline_bytes += handle->size;
        return HF_OK;
    }
    v->references++;
    v->bytes += handle->size;
    if (!v->look)
        return HF_OK;
    bool relative = handle->kind == HF_METADATA_RELATIVE;
    int n = snprintf(uri, sizeof uri, "%s%s%.*s", relative ? v->folder : "", relative ? "/" : "",
                     (int)handle->path.size, handle->path.data);
    bool fits = n >= 0 && (size_t)n < sizeof uri;
    if (fits && relative)
        memcpy(path, uri, (size_t)n + 1);
    else if (!fits ||
             (hf_gc_target_path(v->target, uri, path) == NULL && !path_here(v, uri, path))) {
        verify_wrong(v, uri, "is not mounted here, or in another bucket");
        return HF_OK;
    }
    if (strcmp(path, v->last) != 0) {
        enum hf_status status = v->files->ops->stat(v->files, path, &entry, &err);
        if (status == HF_NOT_FOUND && !relative && path_here(v, uri, path))
            status = v->files->ops->stat(v->files, path, &entry, &err);
        if (status == HF_NOT_FOUND) {
            verify_wrong(v, path, "is missing");
            return HF_OK;
        }
        if (status != HF_OK || entry.kind != HF_GC_FILE) {
            verify_wrong(v, path, status != HF_OK ? err.text : "is not a file");
            return HF_OK;
        }
        snprintf(v->last, sizeof v->last, "%s", path);
        v->last_size = entry.size;
    }
    /* Flink writes one byte in front of a changelog, which the size in
     * `_metadata` leaves out. So a longer file is no fault there. */
    bool changelog = handle->role == HF_METADATA_SHARED && handle->local_name.size == 0;
    if (handle->kind == HF_METADATA_SEGMENT
            ? handle->offset > v->last_size || handle->size > v->last_size - handle->offset
            : handle->size > v->last_size)
        verify_wrong(v, path, "is too short");
    else if (handle->kind != HF_METADATA_SEGMENT && !changelog && handle->size < v->last_size)
        verify_wrong(v, path, "is longer than it was");
    return HF_OK;
}

/* Reads `_metadata` and, with look, sizes of all files. v->wrong belongs to the
 * caller, also after a failure. */
static enum hf_status verify_one(struct verify *v, const struct hf_gc_target *target,
                                 const char *folder, bool look, struct hf_error *err)
{
    const struct hf_metadata_visitor visitor = {
        .arg = v, .head = verify_head, .handle = verify_handle, .properties = verify_properties};
    char path[HF_GC_FILES_PATH_MAX + 16];
    struct hf_gc_source file;

    memset(v, 0, sizeof *v);
    v->target = target;
    v->files = target->sweep.files;
    v->folder = folder;
    v->look = look;
    v->type = "-";
    v->wrong = json_array();
    snprintf(path, sizeof path, "%s/_metadata", folder);
    enum hf_status status = hf_gc_source_open(&file, v->files, path, err);
    if (status != HF_OK)
        return status;
    status = hf_metadata_read(&file.source, &visitor, err);
    hf_gc_source_close(&file);
    if (status == HF_INVALID) /* the reader's word for damage: nobody has typed this */
        status = HF_CORRUPT;
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "%s", path);
}

/* Exit code 10 (damaged data) when a file is missing or has another size. */
static int checkpoint_verify(struct hf_cli *cli, struct checkpoint *c)
{
    struct verify v;
    struct hf_error err = {0};
    const json_t *one;
    char bytes[32];
    size_t i;
    int code = 0;

    enum hf_status status = verify_one(&v, c->target, c->folder, true, &err);
    size_t count = json_array_size(v.wrong);
    if (status == HF_OK && cli->output == HF_CLI_JSON) {
        code = hf_cli_end_json(cli, json_pack("{s:s, s:s, s:I, s:I, s:I, s:O}", "folder", c->folder,
                                              "type", v.type, "id", (json_int_t)v.checkpoint_id,
                                              "references", (json_int_t)v.references, "bytes",
                                              (json_int_t)v.bytes, "problems", v.wrong));
    } else if (status == HF_OK) {
        json_array_foreach(v.wrong, i, one) hf_cli_print(
            cli->out, "%s %s\n", hf_cli_text(one, "path", "-"), hf_cli_text(one, "problem", "-"));
        hf_cli_print(cli->out, "%s %" PRIu64 ": %" PRIu64 " reference(s), %s: %s\n", v.type,
                     v.checkpoint_id, v.references, hf_cli_bytes((json_int_t)v.bytes, bytes),
                     count == 0 ? "every file is there with the right size" : "NOT WHOLE");
    }
    json_decref(v.wrong);
    if (status != HF_OK)
        return hf_cli_end(status, &err);
    return count > 0 ? hf_status_exit(HF_CORRUPT) : code;
}

/* ---------------------------------------------------------------------------- pins, deletion */

/* The file that marks a checkpoint as pinned. Only checkpoints in a job's
 * folder are ever deleted, so only those can be pinned. */
static enum hf_status pin_path(const struct checkpoint *c, char *out, struct hf_error *err)
{
    char folder[HF_GC_FILES_PATH_MAX];

    if (c->job[0] == '\0')
        return hf_error_set(
            err, HF_INVALID,
            "'%s' is not a checkpoint in a job's folder; savepoints are never deleted", c->folder);
    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(c->folder, '/') - c->folder), c->folder);
    return hf_gc_store_pin(folder, c->id, out, err);
}

static bool is_pinned(const struct checkpoint *c)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    struct hf_error ignored;

    return pin_path(c, path, &ignored) == HF_OK &&
           c->files->ops->stat(c->files, path, &entry, &ignored) == HF_OK;
}

/* A pin that is there already is fine. */
static enum hf_status set_pin(struct hf_gc_files *files, const char *path, struct hf_error *err)
{
    enum hf_status status = files->ops->create(files, path, (struct hf_bytes){0}, err);

    return status == HF_EXISTS ? HF_OK : status;
}

/* Pins or unpins. Pins bind Holdfast, not Flink: a running job still deletes
 * its own old checkpoints. */
static int checkpoint_pin(struct hf_cli *cli, struct checkpoint *c)
{
    bool set = strcmp(cli->args[0], "pin") == 0;
    char path[HF_GC_FILES_PATH_MAX];
    char metadata[HF_GC_FILES_PATH_MAX + 16];
    struct hf_gc_store *store = &c->target->store;
    struct hf_gc_entry entry;
    struct hf_error err = {0};

    enum hf_status status = pin_path(c, path, &err);
    snprintf(metadata, sizeof metadata, "%s/_metadata", c->folder);
    if (status == HF_OK && set)
        status = c->files->ops->stat(c->files, metadata, &entry, &err);
    if (status == HF_OK)
        status = hf_gc_store_open(store, &err);
    if (status == HF_OK)
        status = set ? set_pin(c->files, path, &err) : c->files->ops->remove(c->files, path, &err);
    if (status == HF_OK)
        status = hf_gc_store_audit(
            store, json_pack("{s:s, s:s}", "action", set ? "pin" : "unpin", "path", c->folder),
            &err);
    if (status != HF_OK)
        return hf_cli_end(status, &err);
    if (cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE)
        hf_cli_print(cli->out, "chk-%" PRIu64 " is %s\n", c->id,
                     set ? "kept until it is unpinned" : "no longer pinned");
    return 0;
}

/* Deletes by the folder only. `CLUSTER JOB ID` names a checkpoint that the job
 * retains for its recovery, which is refused. */
static int checkpoint_delete(struct hf_cli *cli, struct checkpoint *c)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error err = {0};

    enum hf_status status = pin_path(c, path, &err);
    if (status == HF_OK && cli->arg_count != 2)
        status = hf_error_set(&err, HF_CONFLICT,
                              "the job retains chk-%" PRIu64 " for its recovery: it is not deleted",
                              c->id);
    if (status == HF_OK && is_pinned(c))
        status = hf_error_set(&err, HF_CONFLICT, "chk-%" PRIu64 " is pinned", c->id);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    struct hf_gc_target *target = c->target;
    c->target = NULL;
    return hf_gc_delete_checkpoint(cli, target, c->id);
}

/* ---------------------------------------------------------------------------- lists */

/* A list that is being made from folders. */
struct catalogue {
    struct hf_gc_target *target;
    struct hf_gc_files *files;
    /* The folder that is being listed, as a path of the storage. */
    const char *folder;
    json_t *list;
    bool look;
    struct hf_error *err;
};

/* In a bucket a path alone says nothing: puts the URI of the root in front. */
static void uri_of(const struct catalogue *cat, const char *folder, char *out)
{
    const struct hf_gc_target *target = cat->target;
    size_t size = hf_path_size(target->uri, 0);

    if (target->opened == NULL)
        snprintf(out, HF_GC_FILES_PATH_MAX, "%s", folder);
    else
        snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s%s", (int)size, target->uri,
                 folder + strlen(target->roots[0]));
}

static bool is_savepoint(const char *name)
{
    return strncmp(name, "savepoint-", 10) == 0;
}

/* Adds a folder to the list if it is a checkpoint's or savepoint's and
 * complete. One that cannot be read is listed with the error as its state. */
static enum hf_status on_found(void *arg, const struct hf_gc_entry *entry)
{
    struct catalogue *cat = arg;
    struct checkpoint c = {.files = cat->files};
    struct verify v;
    char metadata[HF_GC_FILES_PATH_MAX + 16];
    struct hf_gc_entry at;
    struct hf_error why = {0};
    uint64_t id;

    int n = snprintf(c.folder, sizeof c.folder, "%s/%s", cat->folder, entry->path);
    snprintf(metadata, sizeof metadata, "%s/_metadata", c.folder);
    if (entry->kind == HF_GC_DIRECTORY && n > 0 && (size_t)n < sizeof c.folder &&
        (hf_gc_chk_parse(HF_BYTES_OF_STRING(entry->path), &id) || is_savepoint(entry->path)) &&
        cat->files->ops->stat(cat->files, metadata, &at, &why) == HF_OK) {
        checkpoint_identify(&c);
        enum hf_status status = verify_one(&v, cat->target, c.folder, cat->look, &why);
        size_t problems = json_array_size(v.wrong);
        uri_of(cat, c.folder, c.uri);
        const char *state = status != HF_OK ? why.text
                            : !cat->look    ? "not verified"
                            : problems > 0  ? "files missing or of another size"
                                            : "whole";
        json_array_append_new(
            cat->list, json_pack("{s:s, s:I, s:s, s:I, s:I, s:I, s:s, s:b, s:s}", "job", c.job,
                                 "id", (json_int_t)(c.job[0] != '\0' ? c.id : v.checkpoint_id),
                                 "type", v.type, "completed_ms", (json_int_t)at.modified_ms,
                                 "bytes", (json_int_t)v.bytes + (json_int_t)v.inline_bytes,
                                 "references", (json_int_t)v.references, "state", state, "pinned",
                                 is_pinned(&c), "folder", c.uri));
        json_decref(v.wrong);
    }
    return HF_OK;
}

/* An entry of the folder above the jobs': a savepoint, or a job's folder, which
 * is listed in turn. A job's folder that goes meanwhile is no error. */
static enum hf_status on_job(void *arg, const struct hf_gc_entry *entry)
{
    struct catalogue *cat = arg;
    const char *parent = cat->folder;
    char folder[HF_GC_FILES_PATH_MAX];

    if (is_savepoint(entry->path))
        return on_found(cat, entry);
    if (entry->kind != HF_GC_DIRECTORY || !hf_gc_job_is_valid(HF_BYTES_OF_STRING(entry->path)))
        return HF_OK;
    int n = snprintf(folder, sizeof folder, "%s/%s", parent, entry->path);
    if (n < 0 || (size_t)n >= sizeof folder)
        return HF_OK;
    cat->folder = folder;
    enum hf_status status =
        cat->files->ops->list(cat->files, folder, false, on_found, cat, cat->err);
    cat->folder = parent;
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* For qsort: newest first. By time, as ids begin anew with each job id. */
static int by_age(const void *a, const void *b)
{
    json_int_t first = hf_json_int(*(json_t *const *)a, "completed_ms");
    json_int_t second = hf_json_int(*(json_t *const *)b, "completed_ms");

    return (first < second) - (first > second);
}

static void sort_list(json_t *list)
{
    size_t count = json_array_size(list);
    hf_auto_free json_t **entries = hf_calloc(count + 1, sizeof(json_t *));

    hf_assert(entries != NULL);
    for (size_t i = 0; i < count; i++)
        entries[i] = json_incref(json_array_get(list, i));
    qsort(entries, count, sizeof(json_t *), by_age);
    for (size_t i = 0; i < count; i++)
        json_array_set_new(list, i, entries[i]);
}

static const char *pinned_cell(const json_t *checkpoint, char *out)
{
    (void)out;
    return json_is_true(json_object_get(checkpoint, "pinned")) ? "pinned" : "";
}

static int tell_list(struct hf_cli *cli, const char *uri, json_t *list)
{
    static const struct hf_cli_list checkpoints = {
        .name = {.key = "folder"},
        .spare = "REFERENCES,BYTES,JOB,NOTE",
        .columns = {{"JOB", .key = "job"},
                    {"ID", .key = "id", HF_CLI_NUMBER},
                    {"TYPE", .key = "type"},
                    {"AGE", .key = "completed_ms", HF_CLI_WHEN},
                    {"BYTES", .key = "bytes", HF_CLI_BYTES},
                    {"REFERENCES", .key = "references", HF_CLI_NUMBER},
                    {"STATE", .key = "state"},
                    {"FOLDER", .key = "folder"},
                    {"NOTE", .cell = pinned_cell}},
    };

    sort_list(list);
    return hf_cli_list_print(cli, &checkpoints, json_pack("{s:O}", "checkpoints", list),
                             "checkpoints", "no complete checkpoints in %.300s (%zu looked at)",
                             uri, json_array_size(list));
}

/* Complete checkpoints of one job's folder (one_job), or of all jobs in a
 * folder. Files are looked at with -o wide and -o json only: that takes a
 * request for each in a bucket. */
static int list_folder(struct hf_cli *cli, const char *uri, bool one_job)
{
    struct hf_error err = {0};
    struct catalogue cat = {.target = hf_gc_target_new(), .err = &err};

    hf_assert(cat.target != NULL);
    enum hf_status status = hf_gc_add_root(cli, cat.target, uri, &err);
    cat.files = cat.target->sweep.files;
    cat.folder = cat.target->roots[0];
    cat.look = cli->output == HF_CLI_WIDE || cli->output == HF_CLI_JSON;
    cat.list = json_array();
    if (status == HF_OK)
        status = cat.files->ops->list(cat.files, cat.folder, false, one_job ? on_found : on_job,
                                      &cat, &err);
    int code = status == HF_OK ? tell_list(cli, uri, cat.list) : hf_cli_end(status, &err);
    json_decref(cat.list);
    hf_gc_target_free(cat.target);
    return code;
}

/* Checkpoints as the daemon would offer them for recovery; quarantined ones
 * have their reason in NOTE. */
static int list_daemon(struct hf_cli *cli, const char *cluster, const char *job_id)
{
    static const struct hf_cli_list checkpoints = {
        .name = {.key = "id", .form = HF_CLI_NUMBER},
        .spare = "SIZE,NOTE",
        .columns = {{"ID", .key = "id", HF_CLI_NUMBER},
                    {"TYPE", .key = "properties.type"},
                    {"SIZE", .key = "size", HF_CLI_BYTES},
                    {"AGE", .key = "completed_ms", HF_CLI_WHEN},
                    {"POINTER", .key = "pointer", .none = "(inline)"},
                    {"NOTE", .key = "quarantined", .none = ""}},
    };
    char path[HF_CLI_PATH_MAX];
    char job[256];
    struct hf_error err;
    json_auto_t *answer = NULL;
    json_auto_t *found = NULL;

    if (!hf_cli_cluster_path(cli, cluster, path, sizeof path) ||
        !hf_cli_segment(job_id, job, sizeof job))
        return hf_cli_refuse(HF_INVALID, "'%s' '%s' are no cluster and job", cluster, job_id);
    if (hf_cli_get_at(cli, &answer, &err, "%s/jobs/%s/checkpoints", path, job) != HF_OK)
        return hf_cli_fail(&err);
    json_t *list = json_object_get(answer, "checkpoints");
    /* A job that does not exist has an empty list as well. */
    bool exists = json_array_size(list) > 0 ||
                  hf_cli_get_at(cli, &found, &err, "%s/jobs/%s", path, job) == HF_OK;
    if (!exists || hf_cli_select(cli, list, &err) != HF_OK)
        return hf_cli_fail(&err);
    json_auto_t *newest_first = json_array();
    for (size_t i = 0; i < json_array_size(list); i++)
        json_array_insert(newest_first, 0, json_array_get(list, i));
    struct hf_cli_table *table = hf_cli_list_table(cli, &checkpoints, newest_first);
    hf_cli_list_empty(table, "no checkpoints of job %s of %s", job_id, cluster);
    return hf_cli_list_end(cli, table, json_incref(answer));
}

/* For an unmodified Flink: the first retained checkpoint tells in which folder
 * all jobs have theirs. */
static int list_observed(struct hf_cli *cli, const char *cluster)
{
    struct hf_ha_sources *sources = NULL;
    const struct hf_evidence *e = NULL;
    struct hf_error err = {0};
    char folder[HF_GC_FILES_PATH_MAX] = "";

    enum hf_status status = hf_ha_sources_observe(cli, cluster, &sources, &e, &err);
    for (size_t i = 0; status == HF_OK && i < e->count_pointer && folder[0] == '\0'; i++) {
        const char *external = e->rows_pointer[i].external;
        const char *job = hf_gc_job_in(external);
        if (job != NULL)
            snprintf(folder, sizeof folder, "%.*s", (int)(job - 1 - external), external);
    }
    if (status == HF_OK && folder[0] == '\0')
        status = hf_error_set(&err, HF_NOT_FOUND,
                              "no retained checkpoint tells where they are; give --folder");
    hf_ha_sources_close(sources);
    return status == HF_OK ? list_folder(cli, folder, false) : hf_cli_end(status, &err);
}

/* Chooses where the list comes from; see the top of this file. */
static int checkpoints_list(struct hf_cli *cli)
{
    const char *folder = cli->opt.folder;
    const char *job = cli->opt.job_folder;
    char where[HF_GC_FILES_PATH_MAX];
    struct hf_error err = {0};

    if (folder != NULL || job != NULL)
        return list_folder(cli, folder != NULL ? folder : job, folder == NULL);
    if (cli->arg_count == 3)
        return list_daemon(cli, cli->args[1], cli->args[2]);
    if (cli->arg_count == 2 && hf_ha_sources_given(cli))
        return list_observed(cli, cli->args[1]);
    if (cli->arg_count != 2)
        return hf_cli_refuse(HF_INVALID,
                             "checkpoints list: give CLUSTER [JOB], or --folder or --job-folder");
    enum hf_status status = hf_gc_folder_of_cluster(
        cli, cli->args[1], ": give --folder, or one of its jobs (`holdfast jobs` lists them)",
        where, &err);
    return status == HF_OK ? list_folder(cli, where, false) : hf_cli_fail(&err);
}

/* `checkpoints CLUSTER [JOB]` is short for `checkpoints list CLUSTER [JOB]`. */
static void list_by_default(struct hf_cli *cli)
{
    static const char words[] = "list show verify pin unpin delete restore-advice";

    if (hf_cli_has_word(words, cli->args[0]) || cli->arg_count > 2)
        return;
    memmove(cli->args + 1, cli->args, cli->arg_count * sizeof cli->args[0]);
    cli->args[0] = "list";
    cli->arg_count++;
}

/* `show` is `metadata show` for the checkpoint's file. */
static int checkpoint_show(struct hf_cli *cli, struct checkpoint *c)
{
    cli->args[1] = c->uri;
    cli->arg_count = 2;
    return hf_cmd_metadata(cli);
}

int hf_cmd_checkpoints(struct hf_cli *cli)
{
    static const struct {
        const char *name;
        int (*run)(struct hf_cli *cli, struct checkpoint *c);
    } verbs[] = {{"show", checkpoint_show},
                 {"verify", checkpoint_verify},
                 {"pin", checkpoint_pin},
                 {"unpin", checkpoint_pin},
                 {"delete", checkpoint_delete}};
    char job[HF_CLI_JOB_SIZE];
    struct hf_error err = {0};

    list_by_default(cli);
    const char *verb = cli->args[0];
    if (cli->arg_count > 2 &&
        hf_cli_job_complete(cli, cli->args[1], &cli->args[2], job, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (strcmp(verb, "list") == 0)
        return checkpoints_list(cli);
    if (strcmp(verb, "restore-advice") == 0)
        return hf_cmd_restore_advice(cli);
    /* This also takes a file and a relative path. */
    if (strcmp(verb, "show") == 0 && cli->arg_count == 2)
        return hf_cmd_metadata(cli);
    for (size_t i = 0; i < HF_COUNT_OF(verbs); i++) {
        struct checkpoint c = {0};
        if (strcmp(verbs[i].name, verb) != 0)
            continue;
        int code = find_one(cli, &c, &err) == HF_OK ? verbs[i].run(cli, &c) : hf_cli_fail(&err);
        hf_gc_target_free(c.target);
        return code;
    }
    return hf_cli_refuse(HF_INVALID,
                         "'checkpoints %s': there are list, show, verify, pin, unpin, delete and "
                         "restore-advice",
                         verb);
}

const struct hf_cli_command hf_command_checkpoints = {
    .name = "checkpoints",
    .args = "list|show|verify|pin|unpin|delete|restore-advice [WHAT] [JOB] [ID]",
    .summary =
        "checkpoints that a job can be restored from. `checkpoints CLUSTER JOB` is short for "
        "`checkpoints list CLUSTER JOB`",
    .run = hf_cmd_checkpoints,
    .options = HF_CLI_DAEMON
    "namespace all-namespaces no-headers yes config state-dir job-folder folder file kubernetes "
    "kubeconfig context zookeeper zookeeper-root delete dry-run rate summary selector watch",
    .outputs = "wide json name",
    .examples = {{"checkpoints orders 2d387a", "the job whose id begins with 2d387a"},
                 {"checkpoints restore-advice orders", "what to start its jobs from elsewhere"}},
};
