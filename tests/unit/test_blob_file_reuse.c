/* Files of removed records that are written into again: when, and when not. */
#include "tests/lib/hf_test.h"

#include "backends/folder/blob_file.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static uv_loop_t loop;
static char folder[256];
static struct hf_blob *blob;
static struct hf_file_calls real;

/* One call that may take a while beside others. */
struct call {
    struct hf_blob_req req;
    enum hf_status status;
    bool finished;
};

static void finish_cb(struct hf_blob_req *req, enum hf_status status)
{
    struct call *call = HF_CONTAINER_OF(req, struct call, req);

    call->status = status;
    call->finished = true;
}

static enum hf_status end_of(struct call *call)
{
    while (!call->finished)
        uv_run(&loop, UV_RUN_ONCE);
    hf_blob_req_release(&call->req);
    return call->status;
}

static enum hf_status create(const char *name, const char *body)
{
    struct call call = {0};

    hf_blob_create(blob, &call.req, name, HF_BYTES_OF_STRING(body), finish_cb);
    return end_of(&call);
}

static enum hf_status remove_one(const char *name)
{
    struct call call = {0};

    hf_blob_remove(blob, &call.req, name, finish_cb);
    return end_of(&call);
}

static bool closed;

static void closed_cb(void *arg)
{
    (void)arg;
    closed = true;
}

static void begin(bool shared)
{
    struct hf_blob_file_options options = {.workers = 2, .shared = shared};
    struct hf_error err;

    real = hf_file_calls;
    snprintf(folder, sizeof folder, "%s", hf_test_folder());
    uv_loop_init(&loop);
    cr_assert_eq(hf_blob_file_open(&blob, &loop, folder, &options, &err), HF_OK, "%s", err.text);
}

static void end(void)
{
    closed = false;
    hf_blob_close(blob, closed_cb, NULL);
    while (!closed)
        uv_run(&loop, UV_RUN_ONCE);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(uv_loop_close(&loop), 0);
    hf_file_calls = real;
    hf_test_folder_remove(folder);
}

static ino_t inode_of(const char *name)
{
    char path[400];
    struct stat st;

    snprintf(path, sizeof path, "%s/%s", folder, name);
    cr_assert_eq(stat(path, &st), 0, "%s", path);
    return st.st_ino;
}

/* A file system may give the number of a deleted file to a new one; with the file open it cannot. */
static FILE *hold(const char *name)
{
    char path[400];

    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "re");
    cr_assert_not_null(file);
    return file;
}

/* Whether the second object gets the first one's file when that is removed before. */
static bool takes(const char *first, const char *body, const char *second, const char *next)
{
    cr_assert_eq(create(first, body), HF_OK);
    ino_t inode = inode_of(first);
    FILE *held = hold(first);
    cr_assert_eq(remove_one(first), HF_OK);
    cr_assert_eq(create(second, next), HF_OK);
    bool same = inode_of(second) == inode;
    fclose(held);
    return same;
}

HF_TEST(blob_file_reuse, a_record_takes_the_file_of_a_removed_one_of_its_size)
{
    char from[400];
    char to[400];
    struct call call = {0};

    begin(false);
    cr_assert(takes("log/1/1", "first", "log/1/2", "again"));
    hf_blob_read(blob, &call.req, "log/1/2", 0, 0, 100, finish_cb);
    while (!call.finished)
        uv_run(&loop, UV_RUN_ONCE);
    cr_assert(hf_bytes_equal(hf_buf_bytes(&call.req.data), HF_BYTES_OF_STRING("again")));
    hf_blob_req_release(&call.req);
    cr_assert_not(takes("log/1/3", "other", "log/1/4", "longer"));
    cr_assert_not(takes("payload/1", "graph", "payload/2", "graph"));
    /* A copy by links keeps what it has. */
    cr_assert_eq(create("log/1/5", "copied once"), HF_OK);
    snprintf(from, sizeof from, "%s/log/1/5", folder);
    snprintf(to, sizeof to, "%s/copy", folder);
    cr_assert_eq(link(from, to), 0);
    ino_t inode = inode_of("log/1/5");
    cr_assert_eq(remove_one("log/1/5"), HF_OK);
    cr_assert_eq(create("log/1/6", "copied more"), HF_OK);
    cr_assert_neq(inode_of("log/1/6"), inode);
    end();
}

HF_TEST(blob_file_reuse, replicas_that_share_a_folder_do_without)
{
    begin(true);
    cr_assert_not(takes("log/1/1", "first", "log/1/2", "again"));
    end();
}

static uv_sem_t reached;
static uv_sem_t gate;
static atomic_bool is_open;

/* The first call waits at the gate; others pass. */
static void pass(void)
{
    if (atomic_exchange(&is_open, true))
        return;
    uv_sem_post(&reached);
    uv_sem_wait(&gate);
}

static atomic_int fsyncs;

static int gated_fsync(int fd)
{
    atomic_fetch_add(&fsyncs, 1);
    pass();
    return real.fsync(fd);
}

static ssize_t gated_pread(int fd, void *data, size_t size, off_t offset)
{
    pass();
    return real.pread(fd, data, size, offset);
}

static void gate_begin(void)
{
    uv_sem_init(&reached, 0);
    uv_sem_init(&gate, 0);
    atomic_store(&is_open, false);
}

static void gate_end(void)
{
    uv_sem_destroy(&reached);
    uv_sem_destroy(&gate);
}

/* Else a loss of power would show the new bytes under the old name. */
HF_TEST(blob_file_reuse, no_file_is_taken_before_its_removal_is_durable)
{
    struct call removal = {0};

    begin(false);
    gate_begin();
    cr_assert_eq(create("log/1/1", "first"), HF_OK);
    ino_t inode = inode_of("log/1/1");
    hf_file_calls.fsync = gated_fsync;
    hf_blob_remove(blob, &removal.req, "log/1/1", finish_cb);
    uv_sem_wait(&reached); /* at the flush of the folder */
    cr_assert_eq(create("log/1/2", "again"), HF_OK);
    cr_assert_neq(inode_of("log/1/2"), inode);
    uv_sem_post(&gate);
    cr_assert_eq(end_of(&removal), HF_OK);
    cr_assert_eq(create("log/1/3", "third"), HF_OK);
    cr_assert_eq(inode_of("log/1/3"), inode);
    gate_end();
    end();
}

HF_TEST(blob_file_reuse, records_that_are_removed_together_share_a_flush)
{
    enum { COUNT = 9 };
    struct call removals[COUNT] = {0};
    char name[32];

    begin(false);
    gate_begin();
    for (int i = 0; i < COUNT; i++) {
        snprintf(name, sizeof name, "log/1/%d", i);
        cr_assert_eq(create(name, "record"), HF_OK);
    }
    atomic_store(&fsyncs, 0);
    hf_file_calls.fsync = gated_fsync;
    hf_blob_remove(blob, &removals[0].req, "log/1/0", finish_cb);
    uv_sem_wait(&reached); /* all others come while that is flushed */
    for (int i = 1; i < COUNT; i++) {
        snprintf(name, sizeof name, "log/1/%d", i);
        hf_blob_remove(blob, &removals[i].req, name, finish_cb);
    }
    uv_sem_post(&gate);
    for (int i = 0; i < COUNT; i++)
        cr_assert_eq(end_of(&removals[i]), HF_OK);
    cr_assert_eq(atomic_load(&fsyncs), 2);
    gate_end();
    end();
}

HF_TEST(blob_file_reuse, who_reads_a_record_meanwhile_never_sees_another_one)
{
    struct call reading = {0};

    begin(false);
    gate_begin();
    cr_assert_eq(create("log/1/1", "first"), HF_OK);
    ino_t inode = inode_of("log/1/1");
    hf_file_calls.pread = gated_pread;
    hf_blob_read(blob, &reading.req, "log/1/1", 0, 0, 100, finish_cb);
    uv_sem_wait(&reached); /* its file is open */
    cr_assert_eq(remove_one("log/1/1"), HF_OK);
    cr_assert_eq(create("log/1/2", "again"), HF_OK);
    cr_assert_eq(inode_of("log/1/2"), inode);
    uv_sem_post(&gate);
    cr_assert_eq(end_of(&reading), HF_NOT_FOUND);
    gate_end();
    end();
}
