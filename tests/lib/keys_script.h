/* tests/lib/keys_script.h: a source of keys beside a server that follows a script. A test program
 * includes it once, as http_script.h.
 */
#ifndef HF_TESTS_LIB_KEYS_SCRIPT_H
#define HF_TESTS_LIB_KEYS_SCRIPT_H

#include "tests/lib/http_script.h"

#include "backends/cloud/credentials.h"
#include "base/bytes.h"

#include <string.h>

#define JSON_HEAD "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"

struct waiter {
    struct hf_s3_wait wait;
    uv_loop_t *loop;
    bool is_done;
    enum hf_status status;
    struct hf_error error;
};

static void wait_cb(struct hf_s3_wait *wait, enum hf_status status, const struct hf_error *err)
{
    struct waiter *waiter = HF_CONTAINER_OF(wait, struct waiter, wait);

    waiter->is_done = true;
    waiter->status = status;
    if (err != NULL)
        waiter->error = *err;
    uv_stop(waiter->loop);
}

static struct waiter wait_for_keys(struct script *script, struct hf_s3_credentials *credentials)
{
    struct waiter waiter = {.wait = {.cb = wait_cb}, .loop = &script->loop};

    hf_s3_credentials_wait(credentials, &waiter.wait);
    while (!waiter.is_done)
        cr_assert(uv_run(&script->loop, UV_RUN_ONCE) != 0 || waiter.is_done);
    return waiter;
}

static void closed_cb(void *arg)
{
    *(bool *)arg = true;
}

static void end(struct script *script, struct hf_s3_credentials *credentials)
{
    bool is_closed = false;

    hf_s3_credentials_close(credentials, closed_cb, &is_closed);
    while (!is_closed)
        uv_run(&script->loop, UV_RUN_ONCE);
    script_end(script);
}

static struct hf_s3_credentials *keys_begin(struct script *script,
                                            struct hf_s3_credentials_options options)
{
    struct hf_s3_credentials *credentials;
    struct hf_error err = {0};

    cr_assert_eq(hf_s3_credentials_new(&credentials, &script->loop, &options, &err), HF_OK, "%s",
                 err.text);
    return credentials;
}

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    cr_assert_not_null(file);
    fputs(text, file);
    fclose(file);
}

#endif
