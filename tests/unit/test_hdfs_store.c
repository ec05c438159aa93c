/* What the HDFS store sends to a NameNode that follows a script, by a clock that this file sets in
 * place of loop/clock.c. The contract itself is in tests/contract. */
#include "tests/lib/http_script.h"

#include "backends/hdfs/blob_hdfs.h"
#include "loop/clock.h"
#include "loop/http_client.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#define JSON_ANSWER(code, body)                       \
    {                                                 \
        "HTTP/1.1 " code                              \
        " Text\r\nContent-Type: application/json\r\n" \
        "Connection: close\r\n\r\n" body,             \
            CLOSE, false                              \
    }
#define PAGE(name, changed, remaining)                                         \
    JSON_ANSWER("200",                                                         \
                "{\"DirectoryListing\":{\"partialListing\":{\"FileStatuses\":" \
                "{\"FileStatus\":[{\"pathSuffix\":\"" name                     \
                "\",\"type\":\"FILE\","                                        \
                "\"modificationTime\":" changed "}]}},\"remainingEntries\":" remaining "}}")

/* Both clocks, in milliseconds. */
static uint64_t now_ms = 1800000000000;

uint64_t hf_clock_now_ms(void)
{
    return now_ms;
}

uint64_t hf_clock_wall_ms(void)
{
    return now_ms;
}

void hf_random_bytes(void *out, size_t size)
{
    memset(out, 7, size);
}

static struct script script;
static struct hf_blob *blob;

static void store_open(const struct act *acts, unsigned count, const char *token_file)
{
    static struct hf_config config;
    struct hf_error err = {0};

    script_begin(&script, acts, count);
    hf_config_init(&config);
    snprintf(config.hdfs_namenodes, sizeof config.hdfs_namenodes, "%s", script.url);
    snprintf(config.hdfs_token_file, sizeof config.hdfs_token_file, "%s",
             token_file != NULL ? token_file : "");
    cr_assert_eq(hf_blob_hdfs_open(&blob, &script.loop, "/ha", token_file != NULL, &config, &err),
                 HF_OK, "%s", err.text);
}

static void closed_cb(void *arg)
{
    *(bool *)arg = true;
}

static void store_close(void)
{
    bool is_closed = false;

    hf_blob_close(blob, closed_cb, &is_closed);
    while (!is_closed)
        uv_run(&script.loop, UV_RUN_ONCE);
    script_end(&script);
}

/* ------------------------------------------------------------------------------ the token */

enum { LOOK_MS = 6000 }; /* longer than the store waits between looks at the file */

static const struct act refusal[] = {JSON_ANSWER(
    "403", "{\"RemoteException\":{\"exception\":\"InvalidToken\",\"message\":\"no\"}}")};
static char token_file[300];

/* age_s: at the next look. */
static void token_write(const char *text, uint64_t age_s)
{
    const struct timespec time = {.tv_sec = (time_t)((now_ms + LOOK_MS) / 1000 - age_s)};
    const struct timespec times[] = {time, time};
    FILE *file = fopen(token_file, "we");

    cr_assert(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
    cr_assert_eq(utimensat(AT_FDCWD, token_file, times, 0), 0);
}

static void read_cb(struct hf_blob_req *req, enum hf_status status)
{
    cr_expect_eq(status, HF_UNAVAILABLE);
    *(bool *)req->arg = true;
}

/* At the next look, a call to the NameNode goes out with this token. */
static void assert_token(const char *expected)
{
    bool is_done = false;
    struct hf_blob_req req = {.arg = &is_done};
    char text[100];

    now_ms += LOOK_MS;
    script_set(&script, refusal, 1);
    hf_blob_read(blob, &req, "name", 0, 0, 1000, read_cb);
    while (!is_done)
        uv_run(&script.loop, UV_RUN_ONCE);
    hf_blob_req_release(&req);
    snprintf(text, sizeof text, "&delegation=%s&", expected);
    cr_expect(script_saw(&script, text), "%s is not in: %.*s", text, (int)script.seen.size,
              (const char *)script.seen.data);
}

HF_TEST(hdfs_store, keeps_its_token_while_the_file_is_being_written)
{
    const char *folder = hf_test_folder();

    snprintf(token_file, sizeof token_file, "%s/token", folder);
    token_write("first\n", 0);
    store_open(refusal, 1, token_file);
    assert_token("first");
    token_write("", 60);
    assert_token("first");
    token_write("sec", 1);
    assert_token("first");
    token_write("second\n", 0);
    assert_token("first");
    assert_token("second");
    token_write("third\n", 60);
    assert_token("third");
    store_close();
    hf_test_folder_remove(folder);
}

/* ------------------------------------------------------------------------------ the sweep */

HF_TEST(hdfs_store, finds_old_temporary_files_behind_a_page_of_young_ones)
{
    static const struct act pages[] = {PAGE("young", "1800000000000", "2"),
                                       PAGE("old", "1700000000000", "1"),
                                       JSON_ANSWER("200", "{\"boolean\":true}")};

    store_open(pages, 3, NULL);
    while (script.requests < 3)
        uv_run(&script.loop, UV_RUN_ONCE);
    cr_expect(script_saw(&script, "&startAfter=young"));
    cr_expect(script_saw(&script, "DELETE /webhdfs/v1/ha/.temporary/old?op=DELETE"));
    store_close();
    cr_expect_eq(script.requests, 3, "the rest is for the next start");
}

/* HDFS bounds a name to 255 bytes, but that can be switched off. */
HF_TEST(hdfs_store, goes_on_behind_a_page_that_ends_with_a_name_beyond_all_bounds)
{
    static char page[2000];
    static const char end[] = "\",\"type\":\"FILE\",\"modificationTime\":1800000000000}";
    int size = snprintf(
        page, sizeof page,
        "HTTP/1.1 200 Text\r\nConnection: close\r\n\r\n{\"DirectoryListing\":{\"partialListing\":"
        "{\"FileStatuses\":{\"FileStatus\":[{\"pathSuffix\":"
        "\"young%s,{\"pathSuffix\":\"%01200d%s]}},"
        "\"remainingEntries\":1}}",
        end, 0, end);
    const struct act pages[] = {{page, CLOSE, false}, PAGE("younger", "1800000000000", "0")};

    cr_assert_lt(size, (int)sizeof page);
    store_open(pages, 2, NULL);
    while (script.requests < 2)
        uv_run(&script.loop, UV_RUN_ONCE);
    cr_expect(script_saw(&script, "&startAfter=young"));
    store_close();
}

/* ------------------------------------------------------------------------------ the move */

struct move {
    bool is_done;
    enum hf_status status;
};

static void move_cb(struct hf_blob_req *req, enum hf_status status)
{
    struct move *move = req->arg;

    move->status = status;
    move->is_done = true;
}

/* The NameNode says "not found" both for a folder of the new name that is missing and for a file
 * that is. */
HF_TEST(hdfs_store, does_not_call_a_file_absent_while_the_folder_for_it_cannot_be_made)
{
    static const struct act answers[] = {
        JSON_ANSWER("404", "{\"RemoteException\":{\"exception\":\"FileNotFoundException\"}}"),
        JSON_ANSWER("403", "{\"RemoteException\":{\"exception\":\"RetriableException\"}}"),
        JSON_ANSWER("404", "{\"RemoteException\":{\"exception\":\"FileNotFoundException\"}}"),
        JSON_ANSWER("200", "{\"boolean\":true}"), JSON_ANSWER("200", "")};
    struct move move = {0};
    struct hf_blob_req req = {.arg = &move};

    store_open(answers, HF_COUNT_OF(answers), "");
    hf_blob_hdfs_move(blob, &req, "file", "trash/file", false, move_cb);
    while (!move.is_done) {
        uv_run(&script.loop, UV_RUN_ONCE);
        now_ms += 100; /* the pause before the second try ends */
    }
    cr_expect_eq(move.status, HF_OK, "%s", req.error.text);
    cr_expect_eq(script.requests, HF_COUNT_OF(answers));
    hf_blob_req_release(&req);
    store_close();
}

/* ------------------------------------------------------------------------------ silence */

enum { MANY = 3 * HF_HTTP_CONNECTIONS_DEFAULT };

static void hanging_cb(struct hf_blob_req *req, enum hf_status status)
{
    cr_expect_eq(status, HF_CANCELED);
    ++*(unsigned *)req->arg;
}

HF_TEST(hdfs_store, closes_while_more_calls_hang_than_it_has_connections)
{
    static const struct act silence[] = {{NULL, SILENT, false}};
    struct hf_blob_req reqs[MANY] = {0};
    unsigned ended = 0;

    store_open(silence, 1, "");
    for (unsigned i = 0; i < MANY; i++) {
        reqs[i].arg = &ended;
        hf_blob_read(blob, &reqs[i], "name", 0, 0, 1000, hanging_cb);
    }
    while (script.requests < HF_HTTP_CONNECTIONS_DEFAULT)
        uv_run(&script.loop, UV_RUN_ONCE);
    cr_expect_eq(ended, 0);
    store_close();
    cr_expect_eq(script.requests, HF_HTTP_CONNECTIONS_DEFAULT);
    cr_expect_eq(ended, MANY);
    for (unsigned i = 0; i < MANY; i++)
        hf_blob_req_release(&reqs[i]);
}
