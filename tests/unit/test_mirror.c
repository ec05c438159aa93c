/* What a mirror does for one team among several, and the limits that transfers share.
 * tests/gc/test_mirror.py covers everything that the command line can reach. */
#include "tests/lib/hf_test.h"

#include "loop/thread.h"
#include "maintenance/mirror/mirror.h"
#include "maintenance/mirror/source_metadata.h"
#include "maintenance/roots/references.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/files_folder.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <glob.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define JOB "0123456789abcdef0123456789abcdef"
#define OTHER "fedcba9876543210fedcba9876543210"
#define UNREADABLE "s3://team-b/cp/" OTHER

enum { PATH_SIZE = 512 };

static struct {
    const char *top;
    char directory[PATH_SIZE];
    char to[PATH_SIZE];
    struct hf_mirror_checkpoint newest;
    struct hf_roots roots;
    struct hf_mirror *mirror;
    struct hf_mirror_state state;
    struct hf_error err;
} w;

static void put(struct hf_buf *out, uint64_t value, int size)
{
    while (size-- > 0)
        hf_buf_append_u8(out, (uint8_t)(size < 8 ? value >> 8 * size : 0));
}

static void put_text(struct hf_buf *out, const char *text)
{
    put(out, strlen(text), 2);
    hf_buf_append_string(out, text);
}

static void put_zeros(struct hf_buf *out, size_t count)
{
    while (count-- > 0)
        hf_buf_append_u8(out, 0);
}

static void file_write(const char *path, struct hf_bytes bytes)
{
    unlink(path);
    cr_assert_eq(hf_files_folder_create(path, bytes, 0644, NULL), HF_OK);
}

static void state_file(const char *directory, unsigned number, char out[PATH_SIZE])
{
    snprintf(out, PATH_SIZE, "%s/shared/00000000-0000-0000-0000-%012u", directory, number);
    file_write(out, HF_BYTES_OF_STRING("state"));
}

/* Version 3: one subtask with inline operator state, and keyed state in `file`. */
static void checkpoint(unsigned id, const char *file, size_t inline_size)
{
    hf_auto_buf struct hf_buf out = HF_BUF(SIZE_MAX / 2);
    char path[2 * PATH_SIZE];

    put(&out, 0x4960672d00000003, 8);
    put(&out, id, 8);
    put(&out, 1, 8);
    put(&out, 0, 16);
    put(&out, 0x100000001, 8);
    put(&out, 0, 1);
    put(&out, 0x100000000, 8);
    put(&out, 0x104, 5);
    put(&out, 1, 5);
    put_text(&out, "inline");
    put(&out, inline_size, 4);
    put_zeros(&out, inline_size + 4);
    put(&out, 3, 1);
    put(&out, 0, 8);
    put(&out, 2, 1);
    put(&out, 5, 8);
    put_text(&out, file);
    put_zeros(&out, 9);
    snprintf(w.newest.uri, sizeof w.newest.uri, "%s/chk-%u", w.directory, id);
    w.newest.completed_ms = 1000 * (uint64_t)id;
    snprintf(path, sizeof path, "%.600s/_metadata", w.newest.uri);
    file_write(path, hf_buf_bytes(&out));
}

static enum hf_status load(void *arg, struct hf_roots *out, struct hf_error *err)
{
    (void)arg;
    (void)err;
    hf_roots_append(out, &w.roots);
    return HF_OK;
}

static enum hf_status acquire(void *arg, struct hf_mirror_checkpoint *out, struct hf_error *err)
{
    (void)arg;
    (void)err;
    *out = w.newest;
    return HF_OK;
}

/* A new mirror has no cached roots. */
static enum hf_status run(void)
{
    static const struct hf_roots_loader loader = {load, NULL};
    const struct hf_mirror_options options = {
        .to = w.to, .retention.count = 1, .roots = &loader, .hides_names = true};
    const struct hf_mirror_job job = {
        .directory = w.directory, .prefix = "a", .cluster = "a/orders", .acquire = acquire};

    cr_assert_eq(hf_mirror_open(&options, &w.mirror, &w.err), HF_OK);
    const enum hf_status status = hf_mirror_run(w.mirror, &job, &w.state, &w.err);
    hf_mirror_close(w.mirror);
    return status;
}

/* Writes an old note with all files of the series, because the grace period would hide other guards. */
static void end_grace_period(void)
{
    hf_auto_buf struct hf_buf names = HF_BUF(1 << 20);
    char series[2 * PATH_SIZE];
    char path[3 * PATH_SIZE];
    glob_t found;

    snprintf(series, sizeof series, "%s/%s", w.to, w.state.newest);
    *strrchr(series, '/') = '\0';
    snprintf(path, sizeof path, "%s/files/*/*", series);
    if (glob(path, 0, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++)
        hf_buf_append_format(&names, "%s\n", found.gl_pathv[i] + strlen(series) + 1);
    globfree(&found);
    snprintf(path, sizeof path, "%s/unused-1000000000000", series);
    file_write(path, hf_buf_bytes(&names));
}

/* Returns the number of state files that the cleanup has deleted. */
static uint64_t mirror_next(unsigned id)
{
    char file[PATH_SIZE];

    state_file(w.directory, id, file);
    checkpoint(id, file, 1);
    end_grace_period();
    cr_assert_eq(run(), HF_OK, "%s", w.err.text);
    return w.state.work.files_deleted;
}

static void begin(void)
{
    w.top = hf_test_folder();
    snprintf(w.directory, sizeof w.directory, "%s/a/" JOB, w.top);
    snprintf(w.to, sizeof w.to, "%s/mirror", w.top);
}

static void end(void)
{
    hf_roots_release(&w.roots);
    hf_test_folder_remove(w.top);
}

static void add_unreadable_job(const char *cluster)
{
    hf_roots_add(&w.roots, &(struct hf_root){.uri = UNREADABLE "/chk-2",
                                             .source = "holdfast",
                                             .cluster = cluster,
                                             .job = OTHER,
                                             .checkpoint = 2});
}

static void add_origin(const char *lender)
{
    hf_roots_add(
        &w.roots,
        &(struct hf_root){
            .kind = HF_ROOT_BORROWER, .uri = UNREADABLE, .source = "holdfast", .lender = lender});
}

HF_TEST(mirror, an_unreadable_job_of_another_team_with_a_known_origin_keeps_no_file)
{
    begin();
    add_unreadable_job("b/billing");
    mirror_next(1);
    cr_assert_eq(mirror_next(2), 0);
    cr_assert_eq(w.state.work.cleanup.status, HF_UNAVAILABLE);
    cr_assert_null(strstr(w.state.work.cleanup.text, "billing"));
    cr_assert_null(strstr(w.state.work.cleanup.text, "team-b"));
    add_origin("s3://team-b/cp/" JOB);
    cr_assert_eq(mirror_next(3), 2);
    cr_assert_eq(w.state.work.cleanup.status, HF_OK);
    end();
}

HF_TEST(mirror, an_unreadable_job_of_the_own_team_keeps_the_files_and_is_named)
{
    begin();
    add_unreadable_job("a/billing");
    add_origin("s3://team-b/cp/" JOB);
    mirror_next(1);
    cr_assert_eq(mirror_next(2), 0);
    cr_assert_not_null(strstr(w.state.work.cleanup.text, "a/billing"));
    end();
}

HF_TEST(mirror, an_unreadable_job_keeps_the_files_if_an_origin_is_in_the_series)
{
    char point[2 * PATH_SIZE];

    begin();
    mirror_next(1);
    snprintf(point, sizeof point, "/other/mount/%s", w.state.newest);
    add_unreadable_job("b/billing");
    add_origin(point);
    cr_assert_eq(mirror_next(2), 0);
    end();
}

HF_TEST(mirror, incomplete_roots_name_no_cluster)
{
    begin();
    mirror_next(1);
    hf_roots_fail(&w.roots, HF_CORRUPT, "/clusters/b/billing is corrupt");
    cr_assert_eq(mirror_next(2), 0);
    cr_assert_neq(w.state.work.cleanup.status, HF_OK);
    cr_assert_null(strstr(w.state.work.cleanup.text, "billing"));
    end();
}

HF_TEST(mirror, a_denied_path_is_refused_once_and_whether_it_exists_is_not_shown)
{
    char paths[3][PATH_SIZE];
    char other[PATH_SIZE];

    begin();
    const struct hf_confinement rules = {
        .has_rules = true, .directories = {(const uint8_t *)w.directory, strlen(w.directory) + 1}};
    snprintf(other, sizeof other, "%s/b/" OTHER, w.top);
    state_file(other, 1, paths[0]);
    state_file(other, 2, paths[1]);
    state_file(w.directory, 3, paths[2]);
    cr_assert(unlink(paths[1]) == 0 && unlink(paths[2]) == 0 && symlink(paths[0], paths[2]) == 0);
    for (unsigned i = 0; i < HF_COUNT_OF(paths); i++) {
        checkpoint(i + 1, paths[i], 1);
        for (int call = 0; call < 2; call++) {
            hf_confinement_set(call == 0 ? &rules : NULL);
            cr_assert_eq(run(), HF_FOREIGN, "%s", w.err.text);
            cr_assert_not_null(strstr(w.err.text, "`folder` rule"), "%s", w.err.text);
        }
        cr_assert_neq(access(w.to, F_OK), 0);
    }
    end();
}

HF_TEST(mirror, a_large_metadata_file_gets_the_new_paths)
{
    char file[PATH_SIZE];

    begin();
    state_file(w.directory, 1, file);
    checkpoint(1, file, HF_MIRROR_METADATA_KEPT_MAX);
    cr_assert_eq(run(), HF_OK, "%s", w.err.text);
    cr_assert_eq(w.state.work.files_copied, 1);
    cr_assert_eq(mirror_next(2), 1, "%s", w.state.work.cleanup.text);
    end();
}

static bool goes_on(void *arg, uint64_t bytes)
{
    (void)arg;
    (void)bytes;
    return true;
}

HF_TEST(mirror, a_large_metadata_file_that_changes_between_the_passes_is_not_written)
{
    struct hf_files_by_uri places = {0};
    char path[PATH_SIZE];
    uint64_t size;

    begin();
    snprintf(path, sizeof path, "%s/pending", w.top);
    for (size_t more = 0; more < 2; more++) {
        struct hf_source_metadata metadata = {
            .places = &places, .directory = w.newest.uri, .go_on = goes_on};
        checkpoint(1, "/a", HF_MIRROR_METADATA_KEPT_MAX);
        cr_assert_eq(hf_source_metadata_read(&metadata, &w.err), HF_OK, "%s", w.err.text);
        checkpoint(1, "/b", more * HF_MIRROR_METADATA_KEPT_MAX);
        cr_assert_eq(hf_source_metadata_write(&metadata, &metadata.outline, hf_files_folder(), path,
                                              &size, &w.err),
                     HF_GONE);
        cr_assert_neq(access(path, F_OK), 0);
        hf_source_metadata_release(&metadata);
    }
    end();
}

static void count_storages(void *arg, const struct hf_root *root)
{
    (void)root;
    cr_assert_leq(((const struct hf_files_by_uri *)arg)->count, 24);
}

/* The server's port is bound, and refuses each connection. */
HF_TEST(mirror, the_buckets_of_many_roots_are_not_open_at_once)
{
    static struct hf_config config;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    const int server = socket(AF_INET, SOCK_STREAM, 0);
    char text[PATH_SIZE];

    cr_assert(bind(server, (struct sockaddr *)&address, size) == 0 &&
              getsockname(server, (struct sockaddr *)&address, &size) == 0);
    snprintf(text, sizeof text, "http://127.0.0.1:%u", ntohs(address.sin_port));
    const char *const settings[][2] = {{"s3.endpoint", text},  {"s3.path.style.access", "true"},
                                       {"s3.region", "r"},     {"s3.access-key", "a"},
                                       {"s3.secret-key", "b"}, {"s3.retry-time", "100ms"}};
    hf_config_init(&config);
    for (size_t i = 0; i < HF_COUNT_OF(settings); i++)
        cr_assert_eq(hf_config_set(&config, settings[i][0], settings[i][1], &w.err), HF_OK, "%s",
                     w.err.text);
    /* Half of the roots are those of one job. */
    for (unsigned i = 0; i < 64; i++) {
        snprintf(text, sizeof text, "s3://bucket-%u/cp/chk-1", i);
        hf_roots_add(&w.roots, &(struct hf_root){.uri = text, .cluster = i % 2 == 0 ? text : ""});
    }
    struct hf_files_by_uri storages = {.config = &config, .is_transient = true};
    const struct hf_references_options options = {
        .storages = &storages, .on_root = count_storages, .on_root_arg = &storages};
    struct hf_references *references;
    cr_assert_eq(hf_references_read(&w.roots, &options, &references, &w.err), HF_OK);
    cr_assert_eq(hf_references_unknown(references).kind, HF_NEED_UNKNOWN);
    hf_references_free(references);
    hf_files_by_uri_release(&storages);
    hf_roots_release(&w.roots);
    close(server);
}

/* ---------------------------------------------------------------------------- transfers */

enum { STUCK_COUNT = 8, FILE_COUNT = 16 };

static atomic_uint stuck_count, unconfined_count;
static atomic_bool is_released;
static const struct hf_confinement no_rules;

struct copying {
    struct hf_thread thread;
    struct hf_copy_file files[FILE_COUNT];
    char names[FILE_COUNT][16];
    unsigned number;
    bool is_stuck;
    enum hf_status status;
};

static bool waits_for_release(void *arg, uint64_t bytes)
{
    struct copying *c = arg;

    (void)bytes;
    unconfined_count += hf_confinement_get() != &no_rules;
    stuck_count += c->is_stuck;
    while (c->is_stuck && !is_released)
        usleep(1000);
    c->is_stuck = false;
    return true;
}

static void copy(void *arg)
{
    struct copying *c = arg;
    struct hf_files_by_uri places = {0};
    char source[PATH_SIZE];
    struct hf_error err;
    struct hf_copy_transfer transfer = {.source = &places,
                                        .target = &places,
                                        .to = w.to,
                                        .path = w.to,
                                        .files = c->files,
                                        .count = FILE_COUNT,
                                        .go_on = waits_for_release,
                                        .arg = c};

    snprintf(source, sizeof source, "%.400s/shared/00000000-0000-0000-0000-%012u", w.directory, 1u);
    for (unsigned i = 0; i < FILE_COUNT; i++) {
        snprintf(c->names[i], sizeof c->names[i], "%u-%u", c->number, i);
        c->files[i] = (struct hf_copy_file){.source = source, .name = c->names[i], .size = 5};
    }
    hf_confinement_set(&no_rules);
    c->status = hf_copy_transfer(&transfer, &err);
    hf_confinement_set(NULL);
}

static size_t thread_count(void)
{
    DIR *tasks = opendir("/proc/self/task");
    size_t count = 0;

    cr_assert_not_null(tasks);
    while (readdir(tasks) != NULL)
        count++;
    closedir(tasks);
    return count;
}

HF_TEST(mirror, stuck_transfers_have_bounded_threads_and_do_not_stop_another)
{
    static struct copying all[STUCK_COUNT + 1];
    char file[PATH_SIZE];

    begin();
    state_file(w.directory, 1, file);
    const size_t before = thread_count();
    for (unsigned i = 0; i < STUCK_COUNT; i++) {
        all[i] = (struct copying){.number = i, .is_stuck = true};
        cr_assert(hf_thread_start(&all[i].thread, copy, &all[i]));
    }
    while (stuck_count < STUCK_COUNT)
        usleep(1000);
    /* A sanitizer starts a thread of its own. */
    cr_assert_leq(thread_count() - before, STUCK_COUNT + HF_COPY_HELPERS_MAX + 1);
    all[STUCK_COUNT].number = STUCK_COUNT;
    copy(&all[STUCK_COUNT]);
    is_released = true;
    for (unsigned i = 0; i <= STUCK_COUNT; i++) {
        if (i < STUCK_COUNT)
            hf_thread_join(&all[i].thread);
        cr_assert_eq(all[i].status, HF_OK);
    }
    cr_assert_eq(unconfined_count, 0);
    end();
}
