/* `holdfast checkpoints mirror`: the command line of maintenance/mirror/mirror.h. */
#include "base/date.h"
#include "base/quantity.h"
#include "base/text.h"
#include "base/uri.h"
#include "cli/checkpoints/copy_access.h"
#include "cli/checkpoints/gc.h"
#include "cli/checkpoints/gc_plan.h"
#include "cli/checkpoints/mirror_jobs.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/settings.h"
#include "maintenance/mirror/marks.h"
#include "maintenance/mirror/mount_note.h"

enum { KEEP_DEFAULT = 3, INTERVAL_MS_DEFAULT = 5000, INTERVAL_MS_MIN = 100, BANDWIDTH_MIN = 1024 };

struct mirroring {
    struct hf_cli *cli;
    struct hf_mirror *mirror;
    struct hf_cli_mirror_jobs jobs;
    struct hf_cli_progress progress;
    struct hf_mirror_mount_note mount;
    bool has_copied;
    bool is_misused;   /* the search has failed with HF_INVALID */
    uint64_t reported; /* as in struct hf_cli_mirrored, for the search */
    /* The omission of the search for restored jobs that was last reported. */
    struct hf_stored_extent extent;
    uint64_t postponed_until_ms; /* as last reported */
};

static bool on_progress(void *arg, uint64_t bytes, uint64_t total)
{
    if (total > 0)
        hf_cli_progress(arg, bytes >> 20, total >> 20);
    return true;
}

/* With --follow, a lasting problem is reported once. */
static void report_problem(const struct hf_error *err, uint64_t *reported)
{
    const uint64_t hash = err->status != HF_OK ? hf_text_hash(1, err->text, strlen(err->text)) : 0;

    if (hash != 0 && hash != *reported)
        hf_cli_fail(err);
    *reported = hash;
}

static json_t *job_json(const struct mirroring *m, const struct hf_cli_mirrored *job,
                        const struct hf_error *err)
{
    const struct hf_mirror_state *s = &job->state;
    const struct hf_mirror_work *w = &s->work;
    const bool has_path = s->newest[0] != '\0' && !(m->cli->opt.dry_run && w->has_published);

    return json_pack(
        "{s:s, s:s, s:o?, s:I, s:I, s:I, s:I, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:s?}", "id",
        job->id, "directory", job->directory, "path",
        has_path ? json_sprintf("%s/%s", hf_mirror_uri(m->mirror), s->newest) : NULL, "checkpoint",
        (json_int_t)s->newest_id, "completed_ms", (json_int_t)s->newest_ms, "restore_points",
        (json_int_t)s->points, "restore_points_claimed", (json_int_t)s->claimed, "copied",
        w->has_published, "files_copied", (json_int_t)w->files_copied, "bytes_copied",
        (json_int_t)w->bytes_copied, "files_reused", (json_int_t)w->files_reused,
        "checkpoints_skipped", (json_int_t)w->skipped, "restore_points_deleted",
        (json_int_t)w->points_deleted, "files_deleted", (json_int_t)w->files_deleted,
        "bytes_deleted", (json_int_t)w->bytes_deleted, "error",
        err->status != HF_OK ? err->text : NULL);
}

static void print_job(const struct hf_cli *cli, const json_t *job, long long id)
{
    const bool is_dry = cli->opt.dry_run;
    const char *path = hf_cli_text(job, "path", NULL);
    char bytes[32];

    if (json_is_true(json_object_get(job, "copied")))
        hf_cli_print(cli->out, "%s checkpoint %lld of %s: %lld file(s), %s; %lld file(s) reused\n",
                     is_dry ? "Would copy" : "Copied", id, hf_json_text(job, "directory"),
                     (long long)hf_json_int(job, "files_copied"),
                     hf_cli_bytes(hf_json_int(job, "bytes_copied"), bytes),
                     (long long)hf_json_int(job, "files_reused"));
    if (hf_json_int(job, "restore_points_deleted") + hf_json_int(job, "files_deleted") > 0)
        hf_cli_print(
            cli->out, "%s %lld restore point(s) and %lld file(s), %s, from the mirror of %s\n",
            is_dry ? "Would delete" : "Deleted",
            (long long)hf_json_int(job, "restore_points_deleted"),
            (long long)hf_json_int(job, "files_deleted"),
            hf_cli_bytes(hf_json_int(job, "bytes_deleted"), bytes), hf_json_text(job, "directory"));
    if (hf_json_int(job, "restore_points_claimed") > 0)
        hf_cli_print(cli->out,
                     "Kept the files of %lld restore point(s) that a job may have claimed\n",
                     (long long)hf_json_int(job, "restore_points_claimed"));
    if (path != NULL)
        hf_cli_print(cli->out, "The newest restore point is %s\n", path);
}

static void warn_of_postponement(struct mirroring *m, const struct hf_mirror_work *work)
{
    const uint64_t until_ms = work->postponed_until_ms;
    char until[32];

    if (until_ms <= m->postponed_until_ms)
        return;
    m->postponed_until_ms = until_ms;
    hf_cli_warn("expired restore points are kept until %s or later, because %s",
                hf_date_text(until_ms, HF_DATE_RFC3339, until, sizeof until),
                hf_text_or(work->awaited,
                           "the daemon's store was restored or had an outage, so it may lack a job "
                           "that starts from them"));
}

/* Returns the job's failure. A directory without a checkpoint has none, and adds no entry. */
static enum hf_status report_job(struct mirroring *m, size_t index, json_t *entries)
{
    struct hf_cli_mirrored *mirrored = &m->jobs.at[index];
    const struct hf_mirror_job job = hf_cli_mirror_job(&m->jobs, index);
    const struct hf_mirror_work *work = &mirrored->state.work;
    struct hf_error err = mirrored->outcome;
    enum hf_status status = err.status;

    m->has_copied |= mirrored->state.points > 0;
    if (status == HF_NOT_FOUND)
        return HF_OK;
    if (status == HF_GONE)
        hf_error_wrap(&err, status,
                      "the job deletes its checkpoints before they are copied; the next run reuses "
                      "the copied files");
    if (status == HF_OK && work->cleanup.status != HF_OK)
        status = hf_error_set(&err, HF_UNAVAILABLE, "the mirror of %.150s was not cleaned up: %s",
                              job.directory, work->cleanup.text);
    if (status == HF_OK && work->doubt.status == HF_UNAVAILABLE)
        status = hf_error_set(&err, HF_UNAVAILABLE, "%s", work->doubt.text);
    if (status == HF_OK)
        status = hf_cli_mirror_job_require_sole(&m->jobs, index, &err);
    report_problem(&err, &mirrored->reported);
    if (status == HF_OK && work->has_garbage && !m->cli->opt.follow)
        hf_cli_warn(
            "the HA services or the storage answer slowly, so expired files in the mirror of %s "
            "were left for the "
            "next run",
            job.directory);
    warn_of_postponement(m, work);
    if (work->doubt.status == HF_CONFLICT && work->has_published && !mirrored->has_doubted)
        hf_cli_warn("%s", work->doubt.text);
    mirrored->has_doubted |= work->doubt.status == HF_CONFLICT && work->has_published;
    if (work->not_searched[0] != '\0' && strcmp(work->not_searched, m->extent.left_out) != 0) {
        hf_text_copy(m->extent.left_out, sizeof m->extent.left_out, work->not_searched);
        hf_gc_warn_of_extent(&m->extent);
    }
    if (m->cli->opt.follow && !work->has_published &&
        work->points_deleted + work->files_deleted == 0)
        return status;
    json_t *entry = job_json(m, mirrored, &err);
    json_object_update_new(
        entry, json_pack("{s:s?, s:s?}", "cluster", hf_text_or(job.cluster, NULL), "name",
                         hf_text_or(job.name, NULL)));
    if (work->not_searched[0] != '\0')
        hf_gc_add_extent(entry, &m->extent);
    if (m->cli->output != HF_CLI_JSON && !m->cli->opt.quiet)
        print_job(m->cli, entry, (long long)work->published_id);
    json_array_append_new(entries, entry);
    return status;
}

/* With --follow, the next pass continues a deferred cleanup. */
static bool is_deferred(const struct mirroring *m, size_t index)
{
    return m->jobs.at[index].state.work.has_deferred && !m->cli->opt.follow;
}

static void resume_cleanups(struct mirroring *m)
{
    hf_mirror_reload_roots(m->mirror);
    for (size_t i = 0; i < m->jobs.count; i++) {
        const struct hf_mirror_job job = hf_cli_mirror_job(&m->jobs, i);
        if (is_deferred(m, i))
            hf_mirror_resume_cleanup(m->mirror, &job, &m->jobs.at[i].state);
    }
}

static int worse_code(int code, enum hf_status status)
{
    return hf_status_exit(status) > code ? hf_status_exit(status) : code;
}

/* Reports the jobs in their order, each as soon as possible. Returns the exit code. */
static int mirror_jobs(struct mirroring *m, json_t *entries)
{
    int code = m->jobs.is_incomplete ? hf_status_exit(HF_UNAVAILABLE) : 0;
    size_t reported = 0;

    for (size_t i = 0; i < m->jobs.count; i++) {
        struct hf_cli_mirrored *one = &m->jobs.at[i];
        hf_cli_mirror_job_check(&m->jobs, i);
        const struct hf_mirror_job job = hf_cli_mirror_job(&m->jobs, i);
        one->outcome.status = hf_mirror_run(m->mirror, &job, &one->state, &one->outcome);
        hf_cli_progress_end(&m->progress);
        if (reported == i && !is_deferred(m, i))
            code = worse_code(code, report_job(m, reported++, entries));
    }
    for (int round = 0; reported < m->jobs.count && round < HF_MIRROR_CLEANUP_ROUNDS; round++)
        resume_cleanups(m);
    while (reported < m->jobs.count)
        code = worse_code(code, report_job(m, reported++, entries));
    return code;
}

/* A daemon that mirrors to the same directory knows which marks it must have. The copying does not
 * depend on the daemon's response. */
static enum hf_status require_daemons_marks(const struct mirroring *m, struct hf_error *err)
{
    const char *to = hf_mirror_uri(m->mirror);
    char own[HF_GC_FILES_PATH_MAX];
    char daemons[HF_GC_FILES_PATH_MAX];
    json_auto_t *answer = NULL;
    enum hf_status status = HF_OK;

    if (m->has_copied || hf_uri_local_path(to) == NULL || !hf_cli_daemon_is_source(m->cli) ||
        hf_cli_get(m->cli, "/v1/mirror/jobs?limit=1", &answer, &(struct hf_error){0}) != HF_OK ||
        !hf_uri_canonical(to, own, sizeof own) ||
        !hf_uri_canonical(hf_json_text(answer, "target"), daemons, sizeof daemons) ||
        strcmp(own, daemons) != 0)
        return HF_OK;
    const json_t *marks = json_object_get(answer, "marks");
    for (size_t i = 0; status == HF_OK && i < json_array_size(marks); i++)
        status = hf_mirror_require_mark(
            to, hf_text_or(json_string_value(json_array_get(marks, i)), HF_MIRROR_TOP), err);
    return status;
}

static int mirror_all(struct mirroring *m)
{
    json_auto_t *entries = json_array();
    struct hf_error err = {0};

    enum hf_status status =
        m->has_copied ? hf_mirror_require_content(hf_mirror_uri(m->mirror), &err) : HF_OK;
    if (status == HF_OK)
        status = hf_mirror_mount_require(&m->mount, &err);
    if (status == HF_OK)
        status = require_daemons_marks(m, &err);
    if (status == HF_OK)
        status = hf_cli_mirror_jobs_find(&m->jobs, &err);
    m->is_misused = status == HF_INVALID;
    const int code = status == HF_OK ? mirror_jobs(m, entries) : 0;
    if (status == HF_OK && m->has_copied && !m->cli->opt.dry_run)
        hf_mirror_mount_remember(&m->mount);
    if (status == HF_OK && code == 0 && json_array_size(entries) == 0 && !m->cli->opt.follow)
        status = hf_error_set(&err, HF_NOT_FOUND, "no completed checkpoint was found in %.300s",
                              m->jobs.from);
    err.status = status;
    report_problem(&err, &m->reported);
    if (m->cli->output == HF_CLI_JSON && json_array_size(entries) > 0)
        hf_cli_end_json(m->cli, json_pack("{s:s, s:s, s:b, s:O}", "from", m->jobs.from, "to",
                                          hf_mirror_uri(m->mirror), "dry_run", m->cli->opt.dry_run,
                                          "jobs", entries));
    fflush(m->cli->out);
    return status != HF_OK ? hf_status_exit(status) : code;
}

/* It continues after every failure, except a usage error in the first search. */
static int follow(struct mirroring *m)
{
    const uint64_t interval_ms = hf_cli_number_or(m->cli->opt.interval, INTERVAL_MS_DEFAULT);
    uint64_t due_ms = hf_clock_now_ms() + interval_ms;
    int code = mirror_all(m);

    if (!m->cli->opt.follow || m->is_misused)
        return code;
    for (;;) {
        for (uint64_t now_ms; (now_ms = hf_clock_now_ms()) < due_ms;)
            uv_sleep(due_ms - now_ms < 60000 ? (unsigned)(due_ms - now_ms) : 60000);
        due_ms = hf_clock_now_ms() + interval_ms;
        (void)mirror_all(m);
    }
}

static enum hf_status take_limits(const struct hf_cli *cli, struct hf_copy_rate *rate,
                                  struct hf_error *err)
{
    const char *bandwidth = cli->opt.bandwidth;

    if (bandwidth != NULL &&
        (!hf_size_parse(bandwidth, &rate->bytes_per_s) || rate->bytes_per_s < BANDWIDTH_MIN))
        return hf_error_set(
            err, HF_INVALID,
            "--bandwidth '%.50s' is not a size per second of at least 1KiB, such as 50MiB",
            bandwidth);
    if (cli->opt.cluster_id != NULL && cli->opt.cluster_id[0] == '\0')
        return hf_error_set(err, HF_INVALID, "--cluster-id is empty");
    if (hf_cli_number_or(cli->opt.interval, INTERVAL_MS_MIN) < INTERVAL_MS_MIN)
        return hf_error_set(err, HF_INVALID, "--interval must be at least %dms", INTERVAL_MS_MIN);
    return HF_OK;
}

static int run_mirror(struct hf_cli *cli)
{
    char from[HF_GC_FILES_PATH_MAX];
    char to[HF_GC_FILES_PATH_MAX];
    struct mirroring m = {
        .cli = cli, .jobs = {.cli = cli, .from = from}, .progress.what = "Copying MiB"};
    const struct hf_roots_loader roots = hf_cli_mirror_roots(&m.jobs);
    struct hf_copy_access access = {0};
    struct hf_copy_rate rate = {0};
    struct hf_error err = {0};

    enum hf_status status = take_limits(cli, &rate, &err);
    if (status == HF_OK)
        status = hf_gc_location(cli->args[0], from, &err);
    if (status == HF_OK)
        status = hf_copy_take_target(cli->args[1], to, &err);
    if (status == HF_OK)
        status = hf_copy_access_open(cli, from, to, &access, &err);
    const struct hf_mirror_options options = {
        .to = to,
        .source_config = access.evidence.config,
        .target_config = access.target,
        .retention = {hf_cli_number_or(cli->opt.keep, KEEP_DEFAULT), cli->opt.keep_every.value,
                      cli->opt.keep_for.value},
        .has_default_retention = !cli->opt.keep.given && !cli->opt.keep_every.given,
        .roots = &roots,
        .check_starts = hf_cli_mirror_check_starts,
        .registrations = hf_gc_registrations(cli),
        .rate = &rate,
        .dry_run = cli->opt.dry_run,
        .go_on = on_progress,
        .arg = &m.progress};
    if (status == HF_OK)
        status = hf_mirror_open(&options, &m.mirror, &err);
    if (status == HF_OK) {
        char state_dir[HF_GC_FILES_PATH_MAX];
        const bool has_state = (getenv("HOME") != NULL || getenv("XDG_STATE_HOME") != NULL) &&
                               hf_cli_state_dir(cli, state_dir, NULL) == HF_OK;
        hf_mirror_mount_note_init(&m.mount, hf_mirror_uri(m.mirror),
                                  hf_text_or(cli->opt.cluster_id, ""),
                                  has_state ? state_dir : NULL);
        from[hf_path_size(from, 1)] = '\0';
        m.jobs.places = hf_mirror_source(m.mirror);
        status = hf_mirror_check(m.mirror, from, &err);
        if (status == HF_OK && hf_mirror_mount_is_doubtful(&m.mount))
            hf_cli_warn(
                "%.300s is on this host's root file system; if it should be on another "
                "one, mount that and run the command again",
                hf_mirror_uri(m.mirror));
    }
    int code = status == HF_OK || (cli->opt.follow && status == HF_UNAVAILABLE) ? follow(&m)
                                                                                : hf_cli_fail(&err);
    hf_cli_mirror_jobs_release(&m.jobs);
    hf_mirror_close(m.mirror);
    hf_copy_access_release(&access);
    return code;
}

const struct hf_cli_command hf_command_checkpoints_mirror = {
    .name = "checkpoints mirror",
    .args = "FROM TO",
    .summary = "Keep restorable copies of the jobs' newest checkpoints in a second location",
    .description =
        "FROM is a job's checkpoint directory, or a directory with many jobs. TO is a directory on "
        "any storage; specify it as Flink will access it. Each file is copied once, and a restore "
        "point appears only when it is complete. Expired restore points are deleted permanently. "
        "An HA source provides the names of clusters and jobs, shows which restore points are "
        "in use, and corrects wrong paths in _metadata (FLINK-39964). To restore, run `holdfast "
        "checkpoints restore-advice --folder TO`.",
    .run = run_mirror,
    .options = HF_CLI_DAEMON HF_CLI_HA_SOURCE
    "holdfast namespace all-namespaces config to-config "
    "follow interval keep keep-every keep-for bandwidth cluster-id unrelated",
    .outputs = "json",
    .changes = true,
    .has_ha_source = true,
    .tolerates_failed_requests = true,
    .rules =
        {HF_CLI_HA_SOURCE_RULES,
         HF_COPY_ACCESS_RULE,
         {"follow", .excludes = "dry-run"},
         {"interval", .needs = "follow"},
         {"keep", .help = "keep the newest N restore points of each job (default: 3, or more if "
                          "the daemon keeps more)"},
         {"keep-every", .needs = "keep-for"},
         {"keep-for", .needs = "keep-every"},
         {"cluster-id",
          .help = "the cluster name to record for all jobs; each name has its own restore points"}},
    .examples = {{"checkpoints mirror s3://flink/checkpoints s3://flink-dr/mirror --to-config "
                  "dr.yaml --follow",
                  "Mirror all jobs to another region"},
                 {"checkpoints mirror /checkpoints /backups/mirror --keep-every 1h --keep-for 1d",
                  "Copy once, and keep an hourly restore point for a day"}},
    .exits = {{4, "FROM has no checkpoint, or a job deleted each checkpoint before it was copied"},
              {5, "another process kept interfering"},
              {8,
               "a storage failed or is not mounted, the mirror was not cleaned up, several jobs "
               "share a directory, or a checkpoint is dated in the future"},
              {10, "a job's newest checkpoint is not restorable"}},
};
