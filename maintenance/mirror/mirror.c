#include "maintenance/executor/plan_file.h"
#include "maintenance/mirror/mirror.h"

#include "backends/common/json_buf.h"
#include "base/log.h"
#include "base/date.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/redact.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/copy/copy_target.h"
#include "maintenance/copy/source_guard.h"
#include "maintenance/mirror/attempt.h"
#include "maintenance/mirror/choice.h"
#include "maintenance/mirror/cleanup.h"
#include "maintenance/mirror/inspection.h"
#include "maintenance/mirror/job_names.h"
#include "maintenance/mirror/layout.h"
#include "maintenance/mirror/record.h"
#include "maintenance/mirror/twins.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/storage/mounts.h"

#include <string.h>
#include <uv.h>

/* Flink closes a merged file only after the checkpoint has completed, and an object is invisible
 * until then. */
enum { FILES_APPEAR_MS = 60 * 1000 };
/* Source buckets that stay open between calls. */
enum { IDLE_STORAGES_MAX = 2 };

struct hf_mirror {
    struct hf_mirror_options options;
    char to[HF_GC_FILES_PATH_MAX];
    char canonical[HF_GC_FILES_PATH_MAX];
    struct hf_files_by_uri source;
    struct hf_files_by_uri target;
    /* The deleter's roots, and the result of options.check_starts for their last load. */
    struct hf_roots_loader deletion_roots;
    struct hf_mirror_freshness freshness;
    struct hf_error starts;
    /* The source's storages for the roots, which are those of all jobs. */
    struct hf_files_by_uri others;
    struct hf_mirror_teams teams;
    /* Set when the target is first read. */
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_mirror_deleter deleter;
    struct hf_reference_cache *cache;
    struct hf_mirror_twins twins;
    struct hf_mirror_claimants claimants;
    /* When an omission of the search is next logged. */
    uint64_t log_omission_at_ms;
    uint64_t logged_until_ms;
};

/* One call of hf_mirror_run. */
struct run {
    struct hf_mirror *mirror;
    const struct hf_mirror_job *job;
    struct hf_mirror_state *state;
    /* The series: its name, and its place once that is known. */
    char name[HF_MIRROR_NAME_SIZE];
    char prefix[HF_MIRROR_PREFIX_SIZE];
    bool is_placed;
    struct hf_mirror_series series;
    /* See struct hf_mirror_series. */
    json_t *faults;
    /* `series` has been read, and nothing has been written since. */
    bool is_current;
    bool is_checked;
    /* The cleanup has found the newest restore point unusable. */
    bool needs_repair;
    struct hf_mirror_choice choice;
    /* Of the attempt in progress. */
    const struct hf_source_metadata *metadata;
    const struct hf_mirror_plan *plan;
    uint64_t total;
    /* While the rival is copied: the time of the checkpoint that it must not displace. Otherwise 0. */
    uint64_t rank_ms;
};

/* The URI is written into every _metadata, and appears in logs and responses. */
static enum hf_status check_uri(const struct hf_mirror_options *options, struct hf_error *err)
{
    char shown[HF_GC_FILES_PATH_MAX];

    snprintf(shown, sizeof shown, "%s", options->to);
    hf_redact_urls(shown);
    if (strncmp(shown, options->to, sizeof shown - 1) != 0)
        return hf_error_set(err, HF_INVALID,
                            "the target %.300s contains credentials; move them to the storage "
                            "settings",
                            shown);
    return hf_uri_is_remote(options->to) && options->target_config != NULL
               ? hf_files_object_check(options->to, options->target_config, err)
               : HF_OK;
}

/* Only the series are on the target's server: the source may have the same URI on another. */
static bool is_in_series(const void *arg, const char *uri)
{
    const struct hf_mirror *m = arg;

    if (!hf_path_is_below(uri, m->canonical))
        return false;
    const char *rest = uri + hf_path_size(m->canonical, 0) + 1;
    const char *slash = strchr(rest, '/');
    return strncmp(rest, "mirror-", strlen("mirror-")) == 0 ||
           (slash != NULL && hf_mirror_is_series_name((struct hf_bytes){(const uint8_t *)slash + 1,
                                                                        strcspn(slash + 1, "/")}));
}

enum hf_status hf_mirror_open(const struct hf_mirror_options *options, struct hf_mirror **out,
                              struct hf_error *err)
{
    const struct hf_mirror_retention *keep = &options->retention;

    if (keep->count == 0 || (keep->every_ms == 0) != (keep->for_ms == 0) ||
        keep->for_ms < keep->every_ms)
        return hf_error_set(err, HF_INVALID,
                            "keep must be at least 1, and keep-for at least as long as keep-every");
    if (keep->count > HF_MIRROR_KEPT_MAX ||
        (keep->every_ms > 0 && keep->count + keep->for_ms / keep->every_ms > HF_MIRROR_KEPT_MAX))
        return hf_error_set(
            err, HF_INVALID,
            "the retention keeps more than %d restore points (limit HF_MIRROR_KEPT_MAX); "
            "lower keep or keep-for, or raise keep-every",
            HF_MIRROR_KEPT_MAX);
    hf_auto_free struct hf_mirror *m = hf_calloc(1, sizeof *m);
    if (m == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = check_uri(options, err);
    if (status == HF_OK)
        status = hf_copy_target_spell(options->to, m->to, err);
    if (status != HF_OK)
        return status;
    hf_uri_canonical(m->to, m->canonical, sizeof m->canonical);
    m->options = *options;
    m->cache = hf_reference_cache_new();
    m->target = (struct hf_files_by_uri){.config = options->target_config, .is_trusted = true};
    m->source = m->others = (struct hf_files_by_uri){.config = options->source_config,
                                                     .detour = &m->target,
                                                     .takes_detour = is_in_series,
                                                     .detour_arg = m};
    m->others.is_transient = true;
    m->freshness = (struct hf_mirror_freshness){.deleter = &m->deleter, .options = &m->options};
    hf_mirror_teams_init(&m->teams, options->roots, options->hides_names);
    m->claimants = (struct hf_mirror_claimants){.roots = &m->teams.all,
                                                .registrations = options->registrations,
                                                .storages = &m->others,
                                                .cache = m->cache,
                                                .mirror = m->canonical};
    *out = m;
    m = NULL;
    return HF_OK;
}

void hf_mirror_close(struct hf_mirror *m)
{
    if (m == NULL)
        return;
    if (m->deleter.directory != NULL)
        hf_mirror_deleter_release(&m->deleter);
    hf_mirror_claimants_release(&m->claimants);
    hf_reference_cache_free(m->cache);
    hf_mirror_twins_release(&m->twins);
    hf_mirror_teams_release(&m->teams);
    hf_files_by_uri_release(&m->source);
    hf_files_by_uri_release(&m->others);
    hf_files_by_uri_release(&m->target);
    hf_free(m);
}

const char *hf_mirror_uri(const struct hf_mirror *m)
{
    return m->to;
}

struct hf_files_by_uri *hf_mirror_source(struct hf_mirror *m)
{
    hf_files_by_uri_trim(&m->source, IDLE_STORAGES_MAX);
    return &m->source;
}

enum hf_status hf_mirror_check(struct hf_mirror *m, const char *from, struct hf_error *err)
{
    struct hf_copy copy = {.places = &m->source, .target_places = &m->target};
    char series[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path(copy.from, err, "%s", from);
    if (status == HF_OK)
        status = hf_gc_path_in(series, err, m->to, "mirror-*");
    if (status == HF_OK)
        status = hf_copy_target_choose(&copy, series, err);
    if (status == HF_OK && hf_copy_target_is_in_source(&copy) && !HF_MUTANT(mirror_into_source))
        return hf_error_set(err, HF_INVALID,
                            "%.200s is inside the source %.200s; specify a directory outside it",
                            m->to, from);
    return status == HF_CONFLICT ? hf_error_wrap(err, HF_INVALID, "cannot use the target") : status;
}

/* ---------------------------------------------------------------------------- the target */

static enum hf_status name_series(struct run *r, struct hf_error *err)
{
    char spelled[HF_GC_FILES_PATH_MAX];
    char identity[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];

    if (!hf_location_spell(HF_BYTES_OF_STRING(r->job->directory), spelled) ||
        hf_gc_path(identity, NULL, "%s\n%s",
                   HF_MUTANT(mirror_names_by_job_id) ? hf_location_name(spelled) : spelled,
                   hf_text_or(r->job->owner, "")) != HF_OK)
        return hf_error_set(err, HF_INVALID, "%.300s: the path is too long", r->job->directory);
    hf_digest_of(HF_BYTES_OF_STRING(identity), digest);
    const char *id = hf_location_name(spelled);
    const bool has_id = hf_gc_job_is_valid(HF_BYTES_OF_STRING(id));
    snprintf(r->name, sizeof r->name, "mirror-%.32s%s%.*s", has_id ? id : "", has_id ? "-" : "",
             HF_MIRROR_KEY_SIZE, digest);
    if (r->job->prefix != NULL)
        hf_mirror_prefix(r->job->prefix, r->prefix);
    else
        hf_mirror_prefix_of_cluster(hf_text_or(r->job->owner, ""), r->prefix);
    return HF_OK;
}

static void report(const struct run *r)
{
    const struct hf_mirror_series *s = &r->series;
    const struct hf_mirror_point *newest = hf_mirror_series_newest(s);
    struct hf_mirror_state *state = r->state;

    state->points = state->claimed = 0;
    for (size_t i = 0; i < s->point_count; i++) {
        state->points += s->points[i].state == HF_POINT_COMPLETE && !s->points[i].is_deleted;
        state->claimed += s->points[i].state == HF_POINT_CLAIMED && !s->points[i].is_deleted;
    }
    state->newest_ms = newest != NULL ? (uint64_t)hf_json_int(newest->record, "completed_ms") : 0;
    state->newest_id = newest != NULL ? (uint64_t)hf_json_int(newest->record, "checkpoint") : 0;
    state->newest[0] = '\0';
    if (newest != NULL)
        snprintf(state->newest, sizeof state->newest, "%s%s/%s", r->prefix, r->name, newest->name);
}

/* A team that may claim restore points can write to its series, and so can make it a link to the series
 * of another team. A link that keeps the name only leads to a series that was moved. */
static enum hf_status refuse_links(struct hf_mirror *m, const char *uri, struct hf_error *err)
{
    static const char *const parts[] = {"", "/files"};
    char series[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    char real[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    enum hf_status status = hf_files_by_uri_find(&m->target, uri, &files, series, err);
    for (size_t i = 0; status == HF_OK && files->ops->resolve != NULL && i < HF_COUNT_OF(parts);
         i++) {
        status = hf_gc_path(path, err, "%s%s", series, parts[i]);
        if (status == HF_OK && files->ops->resolve(files, path, real) &&
            strcmp(hf_text_or(hf_mirror_series_part(real), ""),
                   hf_text_or(hf_mirror_series_part(path), "")) != 0)
            return hf_error_set(err, HF_INVALID,
                                "%.300s is a symbolic link; replace it with a directory", path);
    }
    return status;
}

static enum hf_status read_at(struct run *r, const char *prefix, struct hf_mirror_series *out,
                              struct hf_error *err)
{
    struct hf_mirror *m = r->mirror;
    char uri[HF_GC_FILES_PATH_MAX];
    enum hf_status status =
        hf_gc_path(uri, err, "%.*s/%s%s", (int)hf_path_size(m->to, 0), m->to, prefix, r->name);

    if (status == HF_OK)
        status = refuse_links(m, uri, err);
    return status == HF_OK ? hf_mirror_series_read(out, &m->target, uri, err) : status;
}

/* Earlier versions wrote no prefix. Such a series stays where it is, because its paths are absolute. */
static enum hf_status find_series(struct run *r, struct hf_error *err)
{
    struct hf_mirror_series flat = {0};
    enum hf_status status = read_at(r, r->prefix, &r->series, err);

    if (status == HF_OK && !r->is_placed && r->prefix[0] != '\0' && r->series.point_count == 0)
        status = read_at(r, "", &flat, err);
    if (status == HF_OK && flat.point_count > 0) {
        hf_mirror_series_release(&r->series);
        r->series = flat;
        r->prefix[0] = '\0';
    } else {
        hf_mirror_series_release(&flat);
    }
    r->is_placed = r->is_placed || status == HF_OK;
    return status;
}

static enum hf_status load_for_deletion(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct hf_mirror *m = arg;
    const uint64_t loaded_at = hf_clock_now_ms();

    hf_mirror_freshness_note_load(&m->freshness);
    enum hf_status status = m->teams.all.load(m->teams.all.arg, out, err);

    if (status == HF_OK && m->options.check_starts != NULL)
        m->starts.status =
            m->options.check_starts(m->options.roots->arg, loaded_at, out, &m->starts);
    return status;
}

static const char *object_to_expiry(void *arg, const char *path)
{
    const struct hf_mirror *m = arg;

    return m->starts.status != HF_OK && hf_gc_is_metadata(path) ? m->starts.text : NULL;
}

/* One reading of the roots serves the whole mirror, unless a prefix is a link to another directory. */
static void set_scope(struct run *r)
{
    struct hf_mirror *m = r->mirror;
    const char *path = r->series.path;
    size_t size = (size_t)(strrchr(path, '/') - path);
    const size_t prefix = strlen(r->prefix);

    if (prefix > 0 && size > prefix && path[size - prefix] == '/' &&
        strncmp(path + size - prefix + 1, r->prefix, prefix) == 0)
        size -= prefix;
    if (m->deleter.directory != NULL &&
        (strncmp(m->path, path, size) != 0 || m->path[size] != '\0'))
        hf_mirror_deleter_release(&m->deleter);
    snprintf(m->path, sizeof m->path, "%.*s", (int)size, path);
}

/* A job that has claimed a restore point deletes files, so no listing is used twice. */
static enum hf_status read_series(struct run *r, struct hf_error *err)
{
    struct hf_mirror *m = r->mirror;

    if (r->is_current)
        return HF_OK;
    hf_mirror_series_release(&r->series);
    enum hf_status status = find_series(r, err);
    if (status != HF_OK)
        return hf_error_wrap(err, status, "cannot read the mirror");
    m->deletion_roots = (struct hf_roots_loader){load_for_deletion, m};
    const struct hf_executor_sources sources = {.roots = &m->deletion_roots,
                                                .objection = object_to_expiry,
                                                .objection_arg = m,
                                                .storages = &m->others,
                                                .cache = m->cache,
                                                .is_excluded = hf_mirror_teams_exclude,
                                                .is_excluded_arg = &m->teams};
    r->series.faults = r->faults;
    hf_mirror_series_apply_faults(&r->series);
    set_scope(r);
    if (m->deleter.directory == NULL)
        hf_mirror_deleter_init(&m->deleter, sources, r->series.storage, m->to, m->path,
                               m->options.dry_run);
    r->is_current = true;
    report(r);
    return HF_OK;
}

/* The next restore point would be newer than such a file, and so hide that it was replaced. */
static bool has_replaced_file(const struct hf_mirror_series *s)
{
    const struct hf_mirror_point *newest = hf_mirror_series_newest(s);

    for (size_t i = 0; newest != NULL && s->storage->ops->flat && i < s->file_count; i++) {
        if (hf_mirror_point_has(newest, i) && s->files[i].modified_ms > newest->published_ms)
            return true;
    }
    return false;
}

/* Files are verified when they are copied. This finds those that have become unusable since, and
 * those that an earlier version has copied, so that the next restore point replaces them. */
static void verify_newest(struct run *r)
{
    struct hf_error ignored;
    enum hf_status status;

    if (hf_clock_now_ms() < r->state->verify_at_ms && !has_replaced_file(&r->series))
        return;
    do
        status = hf_mirror_inspect_newest(&r->series, NULL, &ignored);
    while (status == HF_CORRUPT);
    if (status == HF_OK)
        r->state->verify_at_ms = hf_clock_now_ms() + HF_MIRROR_RECHECK_MS;
    report(r);
}

/* A job that was restored from these files may own them. If the roots cannot be read, the copying
 * continues, and the cleanup reports it. */
static void mark_claimed(struct run *r)
{
    struct hf_mirror_series *s = &r->series;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;
    struct hf_need need;

    for (size_t i = 0; i < s->file_count && !HF_MUTANT(mirror_reuses_needed_files); i++) {
        if (hf_gc_path_in(path, NULL, s->path, s->files[i].name) != HF_OK ||
            hf_recheck_file(&r->mirror->deleter.recheck, path, &need, &ignored) != HF_OK)
            return;
        s->files[i].is_claimed |= need.kind == HF_NEEDED;
    }
}

/* An older checkpoint can outlast the newer ones in the source, when the job is cancelled. A restore
 * point that was written under another URI may have paths that lead nowhere. */
static bool is_covered(const struct hf_mirror_series *s, const json_t *record)
{
    const bool is_rival = json_object_get(record, "written_ms") != NULL;
    const json_int_t ms = hf_json_int(record, is_rival ? "written_ms" : "completed_ms");

    for (size_t i = 0; i < s->point_count; i++) {
        const json_t *has = s->points[i].record;
        const json_int_t lead = hf_json_int(has, "completed_ms") - ms;
        /* A former rival needs a new restore point to become the newest. */
        const bool is_same =
            strcmp(hf_json_text(has, "sha256"), hf_json_text(record, "sha256")) == 0 &&
            (is_rival || json_object_get(has, "written_ms") == NULL);
        if (s->points[i].state == HF_POINT_COMPLETE &&
            strcmp(hf_text_or(hf_json_text(has, "uri"), s->uri), s->uri) == 0 &&
            (is_same || lead > 0 ||
             (lead == 0 && hf_json_int(has, "checkpoint") > hf_json_int(record, "checkpoint"))))
            return true;
    }
    return false;
}

/* ---------------------------------------------------------------------------- one checkpoint */

/* A time in the future would hide all checkpoints until then. A second copy of a checkpoint must not
 * sort before the first, whose time may come from the HA metadata and not from the storage. */
static uint64_t completion_ms(const struct run *r, const struct hf_mirror_checkpoint *c,
                              const char *digest, uint64_t now_ms)
{
    uint64_t ms = c->completed_ms > 0 && c->completed_ms < now_ms ? c->completed_ms : now_ms;

    for (size_t i = 0; i < r->series.point_count; i++) {
        const struct hf_mirror_point *point = &r->series.points[i];
        if (strcmp(hf_json_text(point->record, "sha256"), digest) == 0 &&
            hf_mirror_point_time(point) > ms)
            ms = hf_mirror_point_time(point);
    }
    return ms;
}

static json_t *record_of(const struct run *r, const struct hf_mirror_checkpoint *c,
                         const struct hf_mirror_plan *plan, const char *digest)
{
    const uint64_t now_ms = hf_clock_wall_ms();

    return json_pack(
        "{s:i, s:I, s:I, s:I, s:s, s:o*, s:o*, s:o, s:O}", "format", HF_MIRROR_FORMAT, "checkpoint",
        (json_int_t)plan->outline.head.checkpoint_id, "completed_ms",
        (json_int_t)completion_ms(r, c, digest, now_ms), "started_ms", (json_int_t)now_ms, "sha256",
        digest, "source", json_string(c->uri), "uri", json_string(r->series.uri), "job",
        hf_mirror_job_names(&r->series, r->job, &r->mirror->options, &plan->outline, digest),
        "files", plan->files);
}

static bool goes_on(void *arg, uint64_t bytes)
{
    const struct run *r = arg;
    const struct hf_mirror_options *options = &r->mirror->options;

    return options->go_on == NULL || options->go_on(options->arg, bytes, r->total);
}

static enum hf_status admit(void *arg, bool is_shared, struct hf_error *err)
{
    const struct run *r = arg;

    return hf_mirror_inspect_sources(&r->mirror->source, r->metadata->directory,
                                     &r->metadata->outline, r->plan, is_shared, err);
}

static enum hf_status carry_out(struct run *r, struct hf_source_metadata *metadata,
                                const struct hf_mirror_plan *plan, json_t *record,
                                struct hf_error *err)
{
    struct hf_mirror *m = r->mirror;
    struct hf_mirror_work *work = &r->state->work;
    struct hf_copy_transfer transfer = {.source = &m->source,
                                        .target = &m->target,
                                        .from = metadata->directory,
                                        .rate = m->options.rate,
                                        .go_on = goes_on,
                                        .admit = admit,
                                        .arg = r};
    const char *local = hf_uri_local_path(r->series.uri);
    enum hf_status status = local != NULL ? hf_mount_require(local, err) : HF_OK;

    for (size_t i = 0; status == HF_OK && i < plan->copy_count; i++)
        status = hf_source_guard_check(plan->copies[i].source, metadata->directory, err);
    if (status != HF_OK)
        return status;
    r->metadata = metadata;
    r->plan = plan;
    r->total = plan->copy_bytes;
    if (m->options.dry_run) {
        transfer.files_copied = plan->copy_count;
        transfer.bytes_copied = plan->copy_bytes;
        status = admit(r, false, err);
        if (status == HF_OK)
            status = admit(r, true, err);
        if (status == HF_OK)
            status = hf_mirror_series_imagine(&r->series, record);
    } else {
        r->is_current = false;
        status = hf_mirror_attempt(&r->series, plan, metadata, record, &transfer, err);
    }
    r->metadata = NULL;
    r->plan = NULL;
    work->files_copied += transfer.files_copied;
    work->bytes_copied += transfer.bytes_copied;
    work->files_reused = json_object_size(plan->files) - plan->copy_count;
    work->has_published |= status == HF_OK;
    if (status == HF_OK && work->published_id == 0)
        work->published_id = plan->outline.head.checkpoint_id;
    return status;
}

static enum hf_status copy_metadata(struct run *r, const struct hf_mirror_checkpoint *c,
                                    struct hf_source_metadata *metadata, struct hf_error *err)
{
    struct hf_mirror *m = r->mirror;
    const struct hf_object_sources objects = {.roots = &m->teams.own};
    struct hf_mirror_plan plan;
    size_t corrected;

    enum hf_status status = hf_wrong_paths_search_outline(&m->source, c->uri, &objects,
                                                          &metadata->outline, &corrected, err);
    if (status != HF_OK) /* the job may just have deleted the checkpoint */
        return status == HF_CORRUPT ? HF_GONE : status;
    status = hf_mirror_plan(&plan, &r->series, c->uri, &metadata->outline, err);
    json_auto_t *record = status == HF_OK ? record_of(r, c, &plan, metadata->digest) : NULL;
    if (status == HF_OK && record == NULL)
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (status == HF_OK && r->rank_ms != 0) {
        const uint64_t written_ms = c->completed_ms > r->rank_ms ? c->completed_ms : r->rank_ms + 1;
        json_object_set_new(record, "written_ms", json_integer((json_int_t)written_ms));
        json_object_set_new(record, "completed_ms", json_integer((json_int_t)r->rank_ms));
    }
    if (status == HF_OK && !is_covered(&r->series, record))
        status = carry_out(r, metadata, &plan, record, err);
    hf_mirror_plan_release(&plan);
    return status;
}

/* Before a command starts a series. For a directory that is not named after its job, the daemon's
 * series has the job's ID in its key. */
static enum hf_status consider_twin(struct run *r, struct hf_error *err)
{
    struct hf_mirror *m = r->mirror;
    const char *own = hf_text_or(r->job->owner, hf_text_or(r->job->cluster, ""));
    const char *uri = NULL;
    const json_t *names =
        hf_mirror_twins_find(&m->twins, &m->target, m->to, r->name, r->job->directory, own, &uri);
    const char *cluster = hf_json_text(names, "cluster");
    char own_prefix[HF_MIRROR_PREFIX_SIZE];

    if (names == NULL)
        return HF_OK;
    const char *name = hf_location_name(uri);
    const char *prefix = uri + hf_path_size(m->to, 0) + 1;
    hf_mirror_prefix_of_cluster(own, own_prefix);
    if (strcmp(cluster, own) == 0 && strlen(own_prefix) == (size_t)(name - prefix) &&
        strncmp(prefix, own_prefix, strlen(own_prefix)) == 0) {
        snprintf(r->name, sizeof r->name, "%s", name);
        memcpy(r->prefix, own_prefix, sizeof r->prefix);
        r->is_current = false;
        return read_series(r, err);
    }
    if (r->job->owner == NULL)
        return hf_error_set(err, HF_INVALID,
                            "%.200s is already mirrored for the cluster %.100s. To continue that "
                            "mirror, add --holdfast -A, or specify the cluster with "
                            "--cluster-id; for a separate mirror, specify another name",
                            r->job->directory, cluster);
    hf_error_set(&r->state->work.doubt, HF_CONFLICT,
                 "%.200s is also mirrored for the cluster %.100s, so the job now has two "
                 "directories in the mirror",
                 r->job->directory, cluster);
    return HF_OK;
}

static enum hf_status open_series(struct run *r, struct hf_error *err)
{
    enum hf_status status =
        r->is_checked ? HF_OK : hf_mirror_check(r->mirror, r->job->directory, err);

    r->is_checked = true;
    if (status == HF_OK)
        status = read_series(r, err);
    return status == HF_OK && r->series.point_count == 0 && !r->mirror->options.is_daemon
               ? consider_twin(r, err)
               : status;
}

/* _metadata is read as late as possible, because the job soon deletes the checkpoint. */
static enum hf_status copy_checkpoint(struct run *r, const struct hf_mirror_checkpoint *c,
                                      struct hf_error *err)
{
    struct hf_source_metadata metadata = {
        .places = &r->mirror->source, .directory = c->uri, .go_on = goes_on, .arg = r};
    char uri[HF_GC_FILES_PATH_MAX];

    r->total = 0;
    enum hf_status status = open_series(r, err);
    if (status == HF_OK)
        status = hf_gc_path_in(uri, err, c->uri, "_metadata");
    if (status == HF_OK && hf_confinement_check(uri, err) != HF_OK)
        status = HF_FOREIGN;
    if (status != HF_OK)
        return status;
    verify_newest(r);
    mark_claimed(r);
    status = hf_source_metadata_read(&metadata, err);
    if (status == HF_OK)
        status = copy_metadata(r, c, &metadata, err);
    hf_source_metadata_release(&metadata);
    return status;
}

/* ---------------------------------------------------------------------------- the source */

/* A new rival is news too. */
static void identify_round(const struct run *r, const struct hf_mirror_checkpoint *c,
                           char out[HF_DIGEST_SIZE])
{
    struct hf_mirror_checkpoint round = *c;

    round.completed_ms += r->choice.rival.uri[0] != '\0' ? r->choice.rival.completed_ms : 0;
    hf_mirror_identify(&round, out);
}

static bool is_settled(const struct hf_mirror_state *state, const char *identity)
{
    return strcmp(state->settled, identity) == 0 &&
           hf_clock_now_ms() - state->settled_at_ms < HF_MIRROR_RECHECK_MS;
}

static bool still_exists(const struct run *r, const char *checkpoint)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    return hf_gc_path_in(uri, NULL, checkpoint, "_metadata") == HF_OK &&
           hf_files_by_uri_look(&r->mirror->source, uri, &entry, NULL) == HF_OK;
}

/* The newest checkpoint that a call has seen, and what became of it. */
struct progress {
    struct hf_mirror_checkpoint newest;
    struct hf_error outcome;
    bool is_settled;
};

/* A bucket's times are whole seconds. */
static bool is_older(const struct hf_mirror_checkpoint *c, const struct hf_mirror_checkpoint *than)
{
    uint64_t id;
    uint64_t other;

    if (c->completed_ms != than->completed_ms)
        return c->completed_ms < than->completed_ms;
    return hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(c->uri)), &id) &&
           hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(than->uri)), &other) && id < other;
}

/* Returns whether to try the next checkpoint: a newer one, or after a failure an older one. */
static bool step(struct run *r, struct progress *p)
{
    const struct hf_mirror_job *job = r->job;
    struct hf_mirror_checkpoint c = {0};
    char identity[HF_DIGEST_SIZE];
    struct hf_error err = {0};

    enum hf_status status =
        job->acquire != NULL
            ? job->acquire(job->arg, &c, &err)
            : hf_mirror_choose(&r->choice, &r->mirror->source, &c, &r->state->work.doubt, &err);
    if (status != HF_OK) {
        if (p->outcome.status == HF_OK || status != HF_NOT_FOUND)
            hf_error_set(&p->outcome, status, "%s", err.text);
        return false;
    }
    identify_round(r, &c, identity);
    p->is_settled = p->newest.uri[0] == '\0' && is_settled(r->state, identity);
    const bool is_tried = !p->is_settled && !hf_mirror_has_failed(&r->choice, &c);
    if (is_tried && job->acquire == NULL)
        hf_mirror_weigh_higher(&r->choice, &r->mirror->source, &c);
    if (is_tried)
        status = goes_on(r, 0) ? copy_checkpoint(r, &c, &err)
                               : hf_error_set(&err, HF_CANCELED, "canceled");
    if (job->release != NULL)
        job->release(job->arg);
    if (!is_tried)
        return false;
    const bool is_lost = status == HF_GONE || status == HF_CORRUPT || status == HF_FOREIGN;
    if (p->outcome.status == HF_OK || p->outcome.status == HF_CONFLICT || job->acquire != NULL ||
        !is_older(&c, &p->newest) || (status != HF_OK && !is_lost)) {
        r->state->work.skipped += p->outcome.status == HF_GONE;
        p->newest = c;
        hf_error_set(&p->outcome, status, "%s", status != HF_OK ? err.text : "");
    }
    hf_mirror_identify(&c, identity);
    if (is_lost)
        json_object_set_new(r->choice.failed, identity, json_true());
    return is_lost || status == HF_CONFLICT;
}

/* A rival that is not restorable is no alternative. */
static void copy_rival(struct run *r, const struct hf_mirror_checkpoint *newest,
                       struct hf_error *outcome)
{
    const enum hf_newer newer =
        hf_mirror_weigh_rival(&r->choice, &r->mirror->source, newest, &r->state->work.doubt);
    struct hf_error err = {0};

    if (newer == HF_NEWER_IS_HIGHER)
        return;
    r->rank_ms = newer == HF_NEWER_IS_UNKNOWN ? newest->completed_ms : 0;
    const enum hf_status status = copy_checkpoint(r, &r->choice.rival, &err);
    if (status != HF_OK && status != HF_GONE && status != HF_CORRUPT && status != HF_FOREIGN)
        hf_error_set(outcome, status, "%s", err.text);
}

static struct hf_mirror_retention retention_of(const struct run *r)
{
    const json_t *recorded = json_object_get(hf_mirror_series_names(&r->series), "retention");
    const struct hf_mirror_options *options = &r->mirror->options;
    const uint64_t count = (uint64_t)hf_json_int(recorded, "keep");

    if (!options->has_default_retention || recorded == NULL)
        return options->retention;
    return (struct hf_mirror_retention){
        count > options->retention.count ? count : options->retention.count,
        (uint64_t)hf_json_int(recorded, "every_ms"), (uint64_t)hf_json_int(recorded, "for_ms")};
}

static void clean(struct run *r)
{
    struct hf_mirror *m = r->mirror;
    struct hf_error err = {0};
    enum hf_status status = read_series(r, &err);

    if (status != HF_OK) {
        hf_error_set(&r->state->work.cleanup, status, "%s", err.text);
        return;
    }
    const struct hf_mirror_point *newest = hf_mirror_series_newest(&r->series);
    const struct hf_mirror_retention retention = retention_of(r);
    r->state->work.has_garbage = !hf_mirror_clean(&r->series, r->job, &retention, &m->freshness,
                                                  &m->teams, &m->claimants, r->state);
    r->needs_repair = newest != hf_mirror_series_newest(&r->series);
    /* A resumed cleanup would not know the faults. */
    r->state->work.has_deferred = r->state->work.has_garbage && json_object_size(r->faults) == 0;
    report(r);
}

/* The cause names the other job's checkpoint, so its text changes even while it lasts. */
static void log_hidden(const struct run *r)
{
    const struct hf_error *cause = &r->mirror->teams.hidden;
    const uint64_t now_ms = hf_clock_now_ms();

    if (cause->status == HF_OK || now_ms < r->state->log_at_ms)
        return;
    r->state->log_at_ms = now_ms + HF_MIRROR_RECHECK_MS;
    hf_log_warn("mirror.cause_hidden", "cluster=%s job=%s error=%s",
                hf_text_or(r->job->cluster, ""), hf_text_or(r->job->id, ""),
                hf_log_quote(cause->text).text);
}

static void log_omission(const struct run *r)
{
    const char *cause = r->state->work.not_searched;
    const uint64_t now_ms = hf_clock_now_ms();

    if (cause[0] == '\0' || !r->mirror->options.is_daemon || now_ms < r->mirror->log_omission_at_ms)
        return;
    r->mirror->log_omission_at_ms = now_ms + HF_MIRROR_RECHECK_MS;
    hf_log_warn("mirror.not_searched", "directory=%s cause=%s",
                hf_log_quote(r->job->directory).text, hf_log_quote(cause).text);
}

static void log_postponement(const struct run *r)
{
    const uint64_t until_ms = r->state->work.postponed_until_ms;
    char until[32];

    if (!r->mirror->options.is_daemon || until_ms <= r->mirror->logged_until_ms)
        return;
    r->mirror->logged_until_ms = until_ms;
    hf_log_warn(
        "mirror.postponed", "until=%s cause=%s",
        hf_date_text(until_ms, HF_DATE_RFC3339, until, sizeof until),
        hf_log_quote(hf_text_or(r->state->work.awaited, "the metadata store may lack a job")).text);
}

static enum hf_status run_begin(struct run *r, struct hf_error *err)
{
    struct hf_mirror *m = r->mirror;

    hf_recheck_renew(&m->deleter.recheck);
    if (name_series(r, err) != HF_OK)
        return HF_INVALID;
    m->teams.cluster = r->job->cluster;
    m->teams.series = r->name;
    m->teams.hidden = (struct hf_error){0};
    return HF_OK;
}

static void run_end(struct run *r)
{
    struct hf_mirror *m = r->mirror;

    log_hidden(r);
    log_omission(r);
    log_postponement(r);
    m->teams.cluster = m->teams.series = NULL;
    hf_mirror_series_release(&r->series);
    hf_files_by_uri_trim(&m->source, IDLE_STORAGES_MAX);
    hf_files_by_uri_trim(&m->others, IDLE_STORAGES_MAX);
}

enum hf_status hf_mirror_run(struct hf_mirror *m, const struct hf_mirror_job *job,
                             struct hf_mirror_state *state, struct hf_error *err)
{
    json_auto_t *failed = json_object();
    json_auto_t *others = json_array();
    json_auto_t *faults = json_object();
    struct run r = {
        .mirror = m,
        .job = job,
        .state = state,
        .faults = faults,
        .choice = {
            .job = job, .is_daemon = m->options.is_daemon, .failed = failed, .others = others}};
    struct progress p = {0};
    struct hf_error ignored;
    size_t attempts = 0;

    state->work = (struct hf_mirror_work){0};
    if (run_begin(&r, err) != HF_OK)
        return HF_INVALID;
    while (attempts < HF_MIRROR_ATTEMPTS_MAX && step(&r, &p))
        attempts++;
    if (p.outcome.status == HF_OK && !p.is_settled)
        copy_rival(&r, &p.newest, &p.outcome);
    if (p.is_settled)
        p.outcome = state->settled_as;
    else if (p.outcome.status == HF_GONE && attempts < HF_MIRROR_ATTEMPTS_MAX &&
             still_exists(&r, p.newest.uri))
        hf_error_wrap(&p.outcome, HF_CORRUPT, "%.200s is not restorable", p.newest.uri);
    const enum hf_status status = p.outcome.status;
    const bool is_final = status == HF_OK || status == HF_CORRUPT || status == HF_FOREIGN;
    if (!p.is_settled && (is_final || status == HF_GONE || HF_MUTANT(mirror_cleans_without_source)))
        clean(&r);
    else if (state->settled_at_ms == 0 && status != HF_CANCELED &&
             read_series(&r, &ignored) == HF_OK)
        state->settled_at_ms = hf_clock_now_ms();
    const bool may_appear =
        status == HF_CORRUPT && p.newest.completed_ms + FILES_APPEAR_MS > hf_clock_wall_ms();
    if (!p.is_settled && is_final && !may_appear && r.is_current && !r.needs_repair &&
        !state->work.has_garbage) {
        identify_round(&r, &p.newest, state->settled);
        state->settled_at_ms = hf_clock_now_ms();
        state->settled_as = p.outcome;
    }
    if (r.choice.hidden_ms > state->newest_ms)
        state->work.doubt.status = HF_UNAVAILABLE;
    /* The faults are forgotten now, so the next call must find those that it has not replaced. */
    if (r.needs_repair || (json_object_size(faults) > 0 && !state->work.has_published))
        state->verify_at_ms = 0;
    run_end(&r);
    return status == HF_OK ? HF_OK : hf_error_set(err, status, "%s", p.outcome.text);
}

void hf_mirror_reload_roots(struct hf_mirror *m)
{
    /* The load must begin in a later millisecond than the last cleanup. */
    uv_sleep(2);
    hf_mirror_claimants_release(&m->claimants);
    (void)hf_mirror_freshness_renew(&m->freshness, hf_clock_now_ms(), true);
}

void hf_mirror_resume_cleanup(struct hf_mirror *m, const struct hf_mirror_job *job,
                              struct hf_mirror_state *state)
{
    json_auto_t *faults = json_object();
    struct run r = {.mirror = m, .job = job, .state = state, .faults = faults, .is_checked = true};

    state->work.has_deferred = false;
    if (run_begin(&r, &state->work.cleanup) != HF_OK)
        return;
    struct hf_error err = {0};
    const enum hf_status status = open_series(&r, &err);
    if (status == HF_OK)
        clean(&r);
    else
        hf_error_set(&state->work.cleanup, status, "%s", err.text);
    run_end(&r);
}
