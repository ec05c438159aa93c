#include "cli/checkpoints/pin_check.h"

#include "base/uri.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "cli/checkpoints/delete_target.h"
#include "cli/common/client.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "gc/sweep/checkpoints.h"
#include "maintenance/copy/copy.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/locations.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

enum {
    /* A directory is watched until its newest checkpoint has this age. */
    WATCH_MS = 10 * 1000,
    POLL_MS = 500,
    /* With more directories, the references into all directories are recorded. */
    SCOPE_MAX = 32,
};

#define REMEDY \
    "Flink ignores pins. Use `holdfast checkpoints copy`, take a savepoint, or stop the job first"

struct check {
    struct hf_cli *cli;
    const struct hf_cli_checkpoint *c;
    struct hf_gc_evidence evidence;
    /* Lists the checkpoint's files. */
    struct hf_copy source;
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_gc_checkpoints there;
    enum hf_pin_outcome outcome;
};

HF_PRINTF(3, 4)
static void limit(struct check *k, enum hf_pin_outcome outcome, const char *format, ...)
{
    char text[3 * HF_ERROR_TEXT_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    hf_cli_warn("%s", text);
    if (outcome > k->outcome)
        k->outcome = outcome;
}

/* ---------------------------------------------------------------------------- the checkpoint */

static enum hf_status check_restorable(struct check *k, struct hf_error *err)
{
    enum hf_status status =
        hf_copy_read_source(&k->source, &k->evidence.storages, k->c->uri, NULL, err);

    if (status == HF_NOT_FOUND || status == HF_NO_MEMORY ||
        (status == HF_CORRUPT && !HF_MUTANT(pin_takes_a_broken_checkpoint)))
        return hf_error_wrap(err, status, "cannot pin chk-%" PRIu64, k->c->id);
    if (status != HF_OK)
        limit(k, HF_PIN_UNCERTAIN, "%s", err->text);
    else if (k->source.count_moved > 0)
        hf_cli_warn(
            "%zu file(s) are beside the checkpoint, not at the paths in its _metadata. Unless "
            "this is another mount of the same storage, Flink cannot restore it; use `holdfast "
            "checkpoints copy`",
            k->source.count_moved);
    return HF_OK;
}

/* The job's directory that contains a file, or else the file's own directory. */
static void home_of(const char *uri, char out[HF_GC_FILES_PATH_MAX])
{
    size_t at = strlen(uri);

    if (hf_gc_path_job(HF_BYTES_OF_STRING(uri), &at))
        snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s", (int)(at + HF_GC_JOB_SIZE), uri);
    else
        hf_location_parent(uri, out);
}

/* Whether a search that starts in the job directory `lender` finds the pinned checkpoint. */
static bool leaves_note(struct check *k, const struct hf_location *own,
                        const struct hf_location *other, const char *lender)
{
    char borrower[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    if (other->spelled == NULL || !(other->is_visible || hf_uri_is_remote(lender)) ||
        hf_gc_path_in(borrower, NULL, own->resolved, k->c->job) != HF_OK)
        return false;
    return k->cli->opt.dry_run ||
           hf_borrower_note_add(&k->evidence.storages, lender, borrower, true, &ignored) == HF_OK;
}

/* A sweep reads only the pins and checkpoints beside the directory that it sweeps. */
static void check_foreign_files(struct check *k)
{
    char home[HF_GC_FILES_PATH_MAX];
    char parent[HF_GC_FILES_PATH_MAX];
    struct hf_location own = {0};
    struct hf_location other = {0};
    const char *last = "";

    hf_location_parent(k->directory, parent);
    bool is_own = hf_location_init(&own, parent);
    for (size_t i = 0; is_own && i < k->source.count; i++) {
        const char *uri = k->source.files[i].source;
        home_of(uri, home);
        const char *job = hf_location_name(home);
        if (strncmp(last, home, strlen(home)) == 0 || strcmp(job, k->c->job) == 0 ||
            !hf_gc_job_is_valid(HF_BYTES_OF_STRING(job)))
            continue;
        last = uri;
        hf_location_parent(home, parent);
        is_own =
            hf_location_init(&other, parent) &&
            hf_location_compare(&k->evidence.storages, &own, &other, NULL) != HF_LOCATION_DIFFERENT;
        is_own = is_own || leaves_note(k, &own, &other, home);
        hf_location_release(&other);
        if (!is_own)
            limit(k, HF_PIN_UNCERTAIN,
                  "the pin does not protect the checkpoint's files in %.400s. Pass the checkpoint "
                  "to sweeps there with --also, or use `holdfast checkpoints copy`",
                  home);
    }
    hf_location_release(&own);
}

/* No check can exclude a later restore. */
static void warn_of_shared_files(const struct check *k)
{
    size_t count = 0;

    for (size_t i = 0; i < k->source.count; i++) {
        const struct hf_copy_file *file = &k->source.files[i];
        count += file->is_shared || file->is_merged;
    }
    if (count > 0)
        hf_cli_warn("chk-%" PRIu64
                    " has %zu shared file(s). If a job is restored in CLAIM mode from "
                    "this checkpoint, or from any other that shares them, Flink deletes them "
                    "regardless of the pin. To keep the state, use `holdfast checkpoints copy`",
                    k->c->id, count);
}

/* ---------------------------------------------------------------------------- the roots */

static bool is_checkpoint(const struct hf_root *root)
{
    return root->kind == HF_ROOT_CHECKPOINT || root->kind == HF_ROOT_HANDLE;
}

static bool has_started(const struct hf_roots *roots, const struct hf_root *graph)
{
    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (is_checkpoint(root) && hf_root_has_checkpoint(root) &&
            strcmp(root->job, graph->job) == 0 && strcmp(root->cluster, graph->cluster) == 0)
            return true;
    }
    return false;
}

/* A retained checkpoint, or the restore path of a submitted job that has none yet. Other roots lead
 * to a restore only if a user starts a job from them, possibly without a claim. */
static bool is_live(const struct hf_roots *roots, const struct hf_root *root)
{
    bool is_graph = !hf_root_has_checkpoint(root) &&
                    (root->kind == HF_ROOT_HANDLE ||
                     (root->state == HF_ROOT_DECLARED && strcmp(root->source, "holdfast") == 0));

    return is_graph ? !has_started(roots, root) : root->state == HF_ROOT_ACTIVE;
}

struct scope {
    char uris[SCOPE_MAX][HF_GC_FILES_PATH_MAX];
    const char *at[SCOPE_MAX];
    size_t count;
};

static void scope_fill(const struct check *k, struct scope *scope)
{
    char home[HF_GC_FILES_PATH_MAX];

    memcpy(home, k->directory, sizeof home);
    for (size_t i = 0; i <= k->source.count; i++) {
        size_t at = 0;
        if (i > 0)
            home_of(k->source.files[i - 1].source, home);
        while (at < scope->count && strcmp(scope->at[at], home) != 0)
            at++;
        if (at == SCOPE_MAX) {
            scope->count = 0;
            return;
        }
        if (at == scope->count)
            scope->at[scope->count++] = memcpy(scope->uris[at], home, sizeof home);
    }
}

/* The first need for _metadata or a state file; otherwise the first unknown one. */
static struct hf_need need_of(const struct check *k, struct hf_references *references)
{
    char uri[HF_GC_FILES_PATH_MAX + 48];

    snprintf(uri, sizeof uri, "%s/chk-%" PRIu64 "/_metadata", k->directory, k->c->id);
    struct hf_need first = hf_references_find(references, uri);
    for (size_t i = 0; first.kind != HF_NEEDED && i < k->source.count; i++) {
        struct hf_need need = hf_references_find(references, k->source.files[i].source);
        if ((need.kind == HF_NEEDED && !HF_MUTANT(pin_ignores_shared_files)) ||
            (need.kind == HF_NEED_UNKNOWN && first.kind == HF_NOT_NEEDED))
            first = need;
    }
    return first;
}

static enum hf_status check_roots(struct check *k, bool live, struct hf_error *err)
{
    const struct hf_roots *all = &k->evidence.roots;
    hf_auto_free struct scope *scope = hf_calloc(1, sizeof *scope);
    struct hf_references *references = NULL;
    struct hf_roots roots = {0};
    char text[2 * HF_ERROR_TEXT_MAX];

    if (scope == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    scope_fill(k, scope);
    for (size_t i = 0; i < all->count; i++) {
        const struct hf_root *root = &all->at[i];
        if (is_checkpoint(root) ? is_live(all, root) == live : live && root->kind == HF_ROOT_WRITER)
            hf_roots_add(&roots, root);
    }
    const struct hf_references_options options = {.storages = &k->evidence.storages,
                                                  .scope = scope->at,
                                                  .scope_count = scope->count,
                                                  .cache = k->evidence.cache};
    enum hf_status status = hf_references_read(&roots, &options, &references, err);
    hf_roots_release(&roots);
    if (status != HF_OK)
        return status;
    struct hf_need need = need_of(k, references);
    if (need.kind == HF_NEEDED && live)
        status = hf_error_set(err, HF_CONFLICT,
                              "cannot pin chk-%" PRIu64
                              ": %.250s uses it or its files, and its job can delete them. " REMEDY,
                              k->c->id, hf_root_text(need.root, text, sizeof text));
    else if (need.kind == HF_NEEDED)
        limit(k, HF_PIN_LIMITED,
              "%s uses this checkpoint or its files. If that job claims them, Flink deletes them "
              "regardless of the pin",
              hf_root_text(need.root, text, sizeof text));
    else if (need.kind == HF_NEED_UNKNOWN && live)
        limit(k, HF_PIN_UNCERTAIN, "not checked: whether %s uses the checkpoint's files: %s",
              need.root != NULL ? hf_root_text(need.root, text, sizeof text) : "a job", need.cause);
    hf_references_free(references);
    return status;
}

/* ---------------------------------------------------------------------------- the directory */

static bool writes_here(struct check *k, const struct hf_root *root)
{
    char witness[48];
    struct hf_location here = {0};
    struct hf_location other = {0};

    snprintf(witness, sizeof witness, "chk-%" PRIu64 "/_metadata", k->c->id);
    bool writes =
        root->kind == HF_ROOT_WRITER && strstr(root->uri, k->c->job) != NULL &&
        hf_location_init(&here, k->directory) && hf_location_init(&other, root->uri) &&
        hf_location_compare(&k->evidence.storages, &here, &other, witness) != HF_LOCATION_DIFFERENT;
    hf_location_release(&here);
    hf_location_release(&other);
    return writes;
}

/* The plugin finishes a recorded discard after a failover. */
static bool may_be_discarded(const struct check *k, const struct hf_root *writer)
{
    char path[HF_CLI_PATH_MAX];
    json_auto_t *lists = NULL;
    struct hf_error ignored;
    const json_t *entry;
    size_t i;

    if (strcmp(writer->source, "holdfast") != 0 ||
        !hf_cli_cluster_path(k->cli, writer->cluster, path, sizeof path))
        return false;
    enum hf_status status =
        hf_cli_get_at(k->cli, &lists, &ignored, "%s/jobs/%s/checkpoints", path, writer->job);
    json_array_foreach(json_object_get(lists, "discards"), i, entry)
    {
        if ((uint64_t)hf_json_int(entry, "id") == k->c->id)
            return true;
    }
    return status != HF_OK && status != HF_NOT_FOUND;
}

/* No root retains the checkpoint. A recent one may be about to be retained, or have just been
 * subsumed. An old one is from an earlier run with the same job ID, and Flink does not know it. */
static enum hf_status check_writer(const struct check *k, const struct hf_root *writer,
                                   struct hf_error *err)
{
    const struct hf_gc_checkpoint *own = hf_gc_checkpoints_find(&k->there, k->c->id);
    char text[HF_ERROR_TEXT_MAX];

    if ((own != NULL && own->modified_ms + HF_GC_COMMIT_MS < hf_clock_wall_ms() &&
         !may_be_discarded(k, writer)) ||
        HF_MUTANT(pin_ignores_writers))
        return HF_OK;
    return hf_error_set(err, HF_CONFLICT,
                        "cannot pin chk-%" PRIu64
                        ": %.250s writes to its directory, and can delete it. " REMEDY,
                        k->c->id, hf_root_text(writer, text, sizeof text));
}

static uint64_t newest_ms(const struct hf_gc_checkpoints *checkpoints)
{
    uint64_t newest = 0;

    for (size_t i = 0; i < checkpoints->count; i++)
        newest =
            checkpoints->list[i].modified_ms > newest ? checkpoints->list[i].modified_ms : newest;
    return newest;
}

/* A new checkpoint need not have the highest ID, because an earlier run may have left a higher one. */
static enum hf_status look_for_new_checkpoint(const struct check *k, bool *out_found,
                                              struct hf_error *err)
{
    struct hf_gc_checkpoints now = {0};
    enum hf_status status =
        hf_gc_checkpoints_list(k->c->files, k->c->target->roots[0], NULL, &now, err);

    *out_found = false;
    for (size_t i = 0; i < now.count; i++)
        *out_found = *out_found || hf_gc_checkpoints_find(&k->there, now.list[i].id) == NULL;
    hf_free(now.list);
    return status;
}

/* Without HA metadata, only a new checkpoint proves that the job is running. A recent one does not:
 * the job may just have been cancelled. */
static enum hf_status watch_directory(struct check *k, struct hf_error *err)
{
    const uint64_t newest = newest_ms(&k->there);
    const uint64_t now_ms = hf_clock_wall_ms();
    const uint64_t age_ms = now_ms > newest ? now_ms - newest : 0;
    char age[32];

    if (age_ms < WATCH_MS && !k->cli->opt.quiet)
        hf_cli_print(stderr,
                     "Watching the directory for up to %d s to see whether the job is running. "
                     "--ended skips this.\n",
                     WATCH_MS / 1000);
    for (uint64_t at_ms = age_ms; at_ms < WATCH_MS; at_ms += POLL_MS) {
        bool has_new;
        usleep(POLL_MS * 1000);
        enum hf_status status = look_for_new_checkpoint(k, &has_new, err);
        if (status != HF_OK)
            return status;
        if (has_new)
            return hf_error_set(err, HF_CONFLICT,
                                "cannot pin chk-%" PRIu64
                                ": its job has just completed another checkpoint, so it is running "
                                "and can delete this one. " REMEDY,
                                k->c->id);
    }
    limit(k, HF_PIN_LIMITED,
          "not checked: whether the job is running or will be recovered; its newest checkpoint is "
          "%s old. Such a job deletes its checkpoints regardless of a pin. Name its HA service "
          "with --endpoint, --kubernetes or --zookeeper, or use `holdfast checkpoints copy`",
          hf_cli_age((json_int_t)newest, age));
    return HF_OK;
}

static enum hf_status check_job(struct check *k, struct hf_error *err)
{
    const struct hf_roots *roots = &k->evidence.roots;
    bool is_known = k->cli->opt.ended || (k->evidence.is_loaded && hf_ha_sources_given(k->cli));
    enum hf_status status =
        hf_gc_checkpoints_list(k->c->files, k->c->target->roots[0], NULL, &k->there, err);

    for (size_t i = 0; status == HF_OK && i < roots->count; i++) {
        if (writes_here(k, &roots->at[i])) {
            status = check_writer(k, &roots->at[i], err);
            is_known = true;
        }
    }
    if (status != HF_OK || is_known ||
        (k->evidence.is_loaded && hf_gc_has_ended_on_daemon(k->cli, &k->evidence, k->c)))
        return status;
    return watch_directory(k, err);
}

/* A pin only protects, so a source that cannot be read does not prevent it. */
static enum hf_status check_all(struct check *k, struct hf_error *err)
{
    const char *job_uri = k->c->target->uri;

    if (!hf_location_spell(HF_BYTES_OF_STRING(job_uri), k->directory))
        return hf_error_set(err, HF_INVALID, "'%.200s…' is too long", job_uri);
    enum hf_status status = hf_gc_evidence_open(k->cli, job_uri, &k->evidence, err);
    if (status != HF_OK)
        return status;
    status = hf_gc_evidence_load(k->cli, job_uri, &k->evidence, err);
    if (status == HF_INVALID)
        return status;
    if (status != HF_OK)
        limit(k, HF_PIN_UNCERTAIN, "not checked: which jobs use the checkpoint: %s", err->text);
    if (k->evidence.roots.not_checked[0] != '\0')
        limit(k, HF_PIN_UNCERTAIN, "not checked: %s", k->evidence.roots.not_checked);
    status = check_restorable(k, err);
    if (status == HF_OK)
        status = check_roots(k, true, err);
    if (status == HF_OK)
        status = check_job(k, err);
    if (status == HF_OK)
        status = check_roots(k, false, err);
    if (status == HF_OK) {
        check_foreign_files(k);
        warn_of_shared_files(k);
    }
    return status;
}

enum hf_status hf_cli_pin_check(struct hf_cli *cli, const struct hf_cli_checkpoint *c,
                                enum hf_pin_outcome *out_outcome, struct hf_error *err)
{
    struct check k = {.cli = cli, .c = c};
    enum hf_status status = check_all(&k, err);

    *out_outcome = k.outcome;
    hf_free(k.there.list);
    hf_copy_release(&k.source);
    hf_gc_evidence_release(&k.evidence);
    return status;
}

bool hf_cli_pin_precedes_discards(struct hf_cli *cli, const struct hf_cli_checkpoint *c)
{
    char metadata[HF_GC_FILES_PATH_MAX];
    json_auto_t *status = NULL;
    struct hf_gc_entry entry;
    struct hf_error why = {0};

    if (!hf_uri_is_remote(c->uri) || !hf_cli_daemon_is_source(cli))
        return true;
    if (hf_cli_get(cli, "/v1/gc", &status, &why) != HF_OK) {
        hf_cli_warn("not checked: whether the daemon is deleting the checkpoint: %s", why.text);
        return false;
    }
    const json_t *task = json_object_get(status, "now");
    if (strcmp(hf_json_text(task, "what"), "discards") == 0 &&
        strcmp(hf_json_text(task, "job"), c->job) == 0) {
        hf_cli_warn(
            "the daemon is deleting checkpoints of this job, and may not have seen the "
            "pin. Wait until `holdfast gc status` shows no task for the job");
        return false;
    }
    /* A discard may have finished just before the request. */
    if (hf_gc_path(metadata, &why, "%s/_metadata", c->folder) == HF_OK &&
        c->files->ops->stat(c->files, metadata, &entry, &why) == HF_OK)
        return true;
    hf_cli_warn("the daemon may have deleted the checkpoint: %s", why.text);
    return false;
}
