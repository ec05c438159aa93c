/* What the OSS store makes of each answer, and what it sends: beside a server that follows a
 * script. The contract itself is in tests/contract. */
#include "tests/lib/http_script.h"

#include "backends/oss/blob_oss.h"

#include <string.h>

#define HEAD(code) "HTTP/1.1 " code " Text\r\nConnection: close\r\nx-oss-request-id: REQUEST42\r\n"
#define ANSWER(code, body)                   \
    {                                        \
        HEAD(code) "\r\n" body, CLOSE, false \
    }
#define ERROR(code, said) \
    ANSWER(code, "<Error><Code>" said "</Code><Message>some words</Message></Error>")
#define FIT ANSWER("200", "<VersioningConfiguration></VersioningConfiguration>")
#define OK ANSWER("200", "")

struct rig {
    struct script script;
    struct hf_blob *blob;
};

struct call {
    struct hf_blob_req req;
    bool is_done;
    enum hf_status status;
};

static struct hf_object_options options_for(const struct script *script)
{
    return (struct hf_object_options){
        .bucket = "bucket",
        .prefix = "ha",
        .endpoint = script->url,
        .region = "cn-hangzhou",
        .address_style = "path",
        .retry_ms = 3000,
        .request_ms = 5000,
        .credentials = {.access_key = "LTAIaccess", .secret_key = "secret"},
    };
}

static void rig_open(struct rig *rig, const struct act *acts, unsigned act_count,
                     const struct hf_object_options *options)
{
    struct hf_error err = {0};

    script_begin(&rig->script, acts, act_count);
    struct hf_object_options own = options_for(&rig->script);
    if (options != NULL) {
        own = *options;
        own.endpoint = rig->script.url;
    }
    cr_assert_eq(hf_blob_oss_open(&rig->blob, &rig->script.loop, &own, &err), HF_OK, "%s",
                 err.text);
}

#define RIG(rig, ...)                                     \
    struct rig rig;                                       \
    static const struct act rig##_acts[] = {__VA_ARGS__}; \
    rig_open(&rig, rig##_acts, (unsigned)(sizeof rig##_acts / sizeof rig##_acts[0]), NULL)

static void closed_cb(void *arg)
{
    *(bool *)arg = true;
}

static void rig_close(struct rig *rig)
{
    bool is_closed = false;

    hf_blob_close(rig->blob, closed_cb, &is_closed);
    while (!is_closed)
        uv_run(&rig->script.loop, UV_RUN_ONCE);
    script_end(&rig->script);
}

static void call_cb(struct hf_blob_req *req, enum hf_status status)
{
    struct call *call = HF_CONTAINER_OF(req, struct call, req);

    call->is_done = true;
    call->status = status;
}

static enum hf_status wait_for(struct rig *rig, struct call *call)
{
    /* A turn that may wait does so even when one of its timers has brought the answer. */
    uv_run(&rig->script.loop, UV_RUN_NOWAIT);
    while (!call->is_done)
        cr_assert(uv_run(&rig->script.loop, UV_RUN_ONCE) != 0 || call->is_done);
    return call->status;
}

static struct call do_create(struct rig *rig, const char *name)
{
    struct call call = {0};

    hf_blob_create(rig->blob, &call.req, name, HF_BYTES_OF_STRING("body"), call_cb);
    wait_for(rig, &call);
    return call;
}

static struct call do_read(struct rig *rig, const char *name)
{
    struct call call = {0};

    hf_blob_read(rig->blob, &call.req, name, 0, 0, 1000, call_cb);
    wait_for(rig, &call);
    return call;
}

static bool says(const struct call *call, const char *text)
{
    return strstr(call->req.error.text, text) != NULL;
}

/* ------------------------------------------------------------------- the bucket's versions */

HF_TEST(oss_store, asks_once_whether_the_bucket_keeps_versions)
{
    static const struct act later[] = {OK};
    RIG(rig, FIT, OK);
    struct call call = do_create(&rig, "log/1");

    cr_assert_eq(call.status, HF_OK, "%s", call.req.error.text);
    cr_assert(script_saw(&rig.script, "GET /bucket/?versioning HTTP/1.1\r\n"));
    script_set(&rig.script, later, 1);
    call = do_create(&rig, "log/2");
    cr_assert_eq(call.status, HF_OK);
    cr_assert(!script_saw(&rig.script, "?versioning"));
    cr_assert_eq(rig.script.requests, 1);
    rig_close(&rig);
}

HF_TEST(oss_store, refuses_a_bucket_that_keeps_versions_or_did)
{
    static const struct act enabled[] = {ANSWER(
        "200", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")};
    static const struct act suspended[] = {ANSWER(
        "200", "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>")};

    for (int i = 0; i < 2; i++) {
        struct rig rig;
        rig_open(&rig, i == 0 ? enabled : suspended, 1, NULL);
        struct call call = do_read(&rig, "store");
        cr_assert_eq(call.status, HF_INVALID);
        cr_assert(says(&call, "bucket has versioning") && says(&call, "never enabled"), "%s",
                  call.req.error.text);
        call = do_create(&rig, "store");
        cr_assert_eq(call.status, HF_INVALID);
        cr_assert_eq(rig.script.requests, 1, "something was sent to it");
        rig_close(&rig);
    }
}

HF_TEST(oss_store, goes_on_where_it_may_not_ask_about_versions)
{
    RIG(rig, ERROR("403", "AccessDenied"), OK);
    struct call call = do_create(&rig, "log/1");

    cr_assert_eq(call.status, HF_OK, "%s", call.req.error.text);
    rig_close(&rig);
}

HF_TEST(oss_store, asks_again_about_versions_when_the_answer_was_an_error)
{
    RIG(rig, ERROR("403", "SignatureDoesNotMatch"), FIT, OK);
    struct call call = do_create(&rig, "log/1");

    cr_assert_eq(call.status, HF_UNAVAILABLE);
    cr_assert(says(&call, "check oss.secret-key"), "%s", call.req.error.text);
    call = do_create(&rig, "log/1");
    cr_assert_eq(call.status, HF_OK);
    rig_close(&rig);
}

HF_TEST(oss_store, sends_nothing_more_once_an_answer_shows_versions)
{
    RIG(rig, FIT, {HEAD("200") "x-oss-version-id: null\r\n\r\n", CLOSE, false}, OK);
    struct call call = do_create(&rig, "log/1");

    /* It may stand where another one's was. */
    cr_assert_eq(call.status, HF_UNKNOWN);
    cr_assert(says(&call, "put-if-absent is not enforced"), "%s", call.req.error.text);
    call = do_read(&rig, "log/1");
    cr_assert_eq(call.status, HF_UNAVAILABLE);
    cr_assert_eq(rig.script.requests, 2);
    rig_close(&rig);
}

HF_TEST(oss_store, answers_those_who_wait_for_the_first_answer_when_closed)
{
    RIG(rig, {NULL, SILENT, false});
    struct call calls[3] = {0};
    bool is_closed = false;

    for (int i = 0; i < 3; i++)
        hf_blob_create(rig.blob, &calls[i].req, "log/1", HF_BYTES_OF_STRING("x"), call_cb);
    while (rig.script.requests == 0)
        uv_run(&rig.script.loop, UV_RUN_ONCE);
    hf_blob_close(rig.blob, closed_cb, &is_closed);
    while (!is_closed)
        uv_run(&rig.script.loop, UV_RUN_ONCE);
    for (int i = 0; i < 3; i++) {
        cr_assert(calls[i].is_done);
        cr_assert_eq(calls[i].status, HF_CANCELED);
    }
    script_end(&rig.script);
}

/* --------------------------------------------------------------------------- the condition */

HF_TEST(oss_store, sends_the_condition_with_each_put)
{
    RIG(rig, FIT, OK);
    struct call call = do_create(&rig, "log/1");

    cr_assert_eq(call.status, HF_OK);
    cr_assert(script_saw(&rig.script, "PUT /bucket/ha/log/1 HTTP/1.1\r\n"));
    cr_assert(script_saw(&rig.script, "x-oss-forbid-overwrite: true\r\n"));
    cr_assert(script_saw(&rig.script, "Content-MD5: hBotaJrYa9FhFEdFPCLG/A==\r\n"));
    cr_assert(script_saw(&rig.script, "x-oss-content-sha256: UNSIGNED-PAYLOAD\r\n"));
    cr_assert(script_saw(&rig.script, "Authorization: OSS4-HMAC-SHA256 Credential=LTAIaccess/"));
    cr_assert(script_saw(&rig.script, "/cn-hangzhou/oss/aliyun_v4_request, Signature="));
    cr_assert(script_saw(&rig.script, "\r\n\r\nbody"));
    rig_close(&rig);
}

struct judged {
    struct act acts[3];
    unsigned count;
    enum hf_status status;
    const char *text;
};

HF_TEST(oss_store, judges_each_answer_to_a_put)
{
    static const struct judged table[] = {
        {{ERROR("409", "FileAlreadyExists")}, 1, HF_EXISTS, "'log/1' exists"},
        {{ERROR("409", "FileImmutable")}, 1, HF_EXISTS, "exists"},
        {{ERROR("409", "OperationConflict"), OK}, 2, HF_OK, ""},
        {{ERROR("503", "SlowDown"), ERROR("429", "TooManyRequests"), OK}, 3, HF_OK, ""},
        {{ERROR("503", "SlowDown"), ERROR("409", "FileAlreadyExists")}, 2, HF_EXISTS, ""},
        /* Throttled, perhaps by what stands before the server: not "surely not written". */
        {{ERROR("503", "SlowDown"), ERROR("403", "AccessDenied")}, 2, HF_UNKNOWN, "AccessDenied"},
        {{ERROR("500", "InternalError"), OK}, 1, HF_UNKNOWN, "request REQUEST42"},
        {{ANSWER("502", "a proxy's words"), OK}, 1, HF_UNKNOWN, "502"},
        {{{NULL, CLOSE, false}, OK}, 1, HF_UNKNOWN, ""},
        {{{HEAD("200") "Content-Length: 9\r\n\r\nhalf", CLOSE, false}, OK}, 1, HF_UNKNOWN, ""},
        {{ERROR("400", "RequestTimeout"), OK}, 2, HF_OK, ""},
        {{ERROR("507", "")}, 1, HF_FULL, ""},
        {{ERROR("403", "AccessDenied")}, 1, HF_UNAVAILABLE, "oss:PutObject"},
        {{ERROR("403", "InvalidAccessKeyId")}, 1, HF_UNAVAILABLE, "check oss.access-key"},
        {{ERROR("403", "SecurityTokenExpired")}, 1, HF_UNAVAILABLE, "check oss.security-token"},
        {{ERROR("403", "RequestTimeTooSkewed")}, 1, HF_UNAVAILABLE, "clock is wrong"},
        {{ERROR("403", "UserDisable")}, 1, HF_UNAVAILABLE, "overdue payments"},
        {{ERROR("403", "SecondLevelDomainForbidden")}, 1, HF_UNAVAILABLE, "oss.address-style"},
        {{ERROR("404", "NoSuchBucket")}, 1, HF_UNAVAILABLE, "check the bucket's name in the URI"},
        {{ERROR("400", "InvalidArgument")}, 1, HF_UNAVAILABLE, "check oss.region"},
        {{ANSWER("404", "<html>not found</html>")}, 1, HF_UNAVAILABLE, "is an OSS server"},
        {{ANSWER("403",
                 "<Error><Code>AccessDenied</Code><Message>use it</Message>"
                 "<Endpoint>oss-cn-beijing.aliyuncs.com</Endpoint></Error>")},
         1,
         HF_UNAVAILABLE,
         "; endpoint: oss-cn-beijing.aliyuncs.com; request REQUEST42"},
    };

    for (size_t i = 0; i < HF_COUNT_OF(table); i++) {
        static const struct act fit = FIT;
        struct act acts[4] = {fit};
        struct rig rig;
        memcpy(acts + 1, table[i].acts, sizeof table[i].acts);
        rig_open(&rig, acts, 1 + table[i].count, NULL);
        struct call call = do_create(&rig, "log/1");
        cr_assert_eq(call.status, table[i].status, "%zu: %s: %s", i, hf_status_name(call.status),
                     call.req.error.text);
        cr_assert(says(&call, table[i].text), "%zu: %s", i, call.req.error.text);
        cr_assert_eq(rig.script.requests, 1 + table[i].count, "%zu: %u requests", i,
                     rig.script.requests);
        rig_close(&rig);
    }
}

/* ---------------------------------------------------------------------- reads and removals */

HF_TEST(oss_store, asks_for_ranges_in_the_way_of_the_standard)
{
    RIG(rig, FIT, {HEAD("206") "Content-Range: bytes 0-3/4\r\n\r\nbody", CLOSE, false});
    struct call call = do_read(&rig, "log/1");

    cr_assert_eq(call.status, HF_OK, "%s", call.req.error.text);
    cr_assert_eq(call.req.size, 4);
    cr_assert(script_saw(&rig.script, "Range: bytes=0-999\r\n"));
    cr_assert(script_saw(&rig.script, "x-oss-range-behavior: standard\r\n"));
    hf_blob_req_release(&call.req);
    rig_close(&rig);
}

HF_TEST(oss_store, takes_no_answer_about_something_else_for_an_absent_object)
{
    static const struct act no_key[] = {FIT, ERROR("404", "NoSuchKey")};
    static const struct act no_bucket[] = {FIT, ERROR("404", "NoSuchBucket")};

    for (int i = 0; i < 2; i++) {
        struct rig rig;
        rig_open(&rig, i == 0 ? no_key : no_bucket, 2, NULL);
        struct call call = do_read(&rig, "log/1");
        cr_assert_eq(call.status, i == 0 ? HF_NOT_FOUND : HF_UNAVAILABLE);
        rig_close(&rig);
    }
}

static void remove_three(struct rig *rig, enum hf_status expected)
{
    static const char *const names[] = {"log/1", "log/2", "log/3"};
    struct call calls[3] = {0};

    for (int i = 0; i < 3; i++)
        hf_blob_remove(rig->blob, &calls[i].req, names[i], call_cb);
    for (int i = 0; i < 3; i++)
        cr_assert_eq(wait_for(rig, &calls[i]), expected, "%s", calls[i].req.error.text);
}

#define DELETED(name) "<Deleted><Key>ha/log/" name "</Key></Deleted>"

HF_TEST(oss_store, removes_in_one_request_what_is_removed_in_one_turn)
{
    RIG(rig, FIT,
        ANSWER("200", "<DeleteResult>" DELETED("3") DELETED("1") DELETED("2") "</DeleteResult>"));
    remove_three(&rig, HF_OK);
    cr_assert(script_saw(&rig.script, "POST /bucket/?delete HTTP/1.1\r\n"));
    cr_assert(script_saw(&rig.script, "Content-MD5: "));
    cr_assert(script_saw(&rig.script,
                         "\r\n\r\n<Delete><Quiet>false</Quiet>"
                         "<Object><Key>ha/log/1</Key></Object>"
                         "<Object><Key>ha/log/2</Key></Object>"
                         "<Object><Key>ha/log/3</Key></Object></Delete>"));
    cr_assert_eq(rig.script.requests, 2);
    rig_close(&rig);
}

HF_TEST(oss_store, removes_alone_what_the_answer_leaves_out)
{
    RIG(rig, FIT,
        ANSWER("200", "<DeleteResult>" DELETED("1") "<Error><Key>ha/log/2</Key></Error>" DELETED(
                          "33") "</DeleteResult>"),
        ANSWER("204", ""));
    remove_three(&rig, HF_OK);
    cr_assert(!script_saw(&rig.script, "DELETE /bucket/ha/log/1"));
    cr_assert(script_saw(&rig.script, "DELETE /bucket/ha/log/2 "));
    cr_assert(script_saw(&rig.script, "DELETE /bucket/ha/log/3 "));
    rig_close(&rig);
}

HF_TEST(oss_store, lists_whatever_the_order_of_the_elements)
{
    struct rig rig;
    struct call call = {0};
    static const struct act acts[] = {
        FIT, ANSWER("200",
                    "<ListBucketResult><IsTruncated>false</IsTruncated><Contents>"
                    "<Size>4</Size><Key>ha/log/1</Key></Contents><Contents><Key>ha/log/2</Key>"
                    "<LastModified>2025-01-02T03:04:05Z</LastModified><Size>5</Size></Contents>"
                    "</ListBucketResult>")};
    rig_open(&rig, acts, 2, NULL);

    hf_blob_list(rig.blob, &call.req, "log/", "", call_cb);
    cr_assert_eq(wait_for(&rig, &call), HF_OK, "%s", call.req.error.text);
    cr_assert_eq(call.req.entry_count, 2);
    cr_assert_str_eq(call.req.entries[0].name, "log/1");
    cr_assert_eq(call.req.entries[0].size, 4);
    cr_assert_eq(call.req.entries[0].modified_ms, 0);
    cr_assert_str_eq(call.req.entries[1].name, "log/2");
    cr_assert_eq(call.req.entries[1].size, 5);
    cr_assert_eq(call.req.entries[1].modified_ms, 1735787045000);
    hf_blob_req_release(&call.req);
    rig_close(&rig);
}

HF_TEST(oss_store, takes_no_list_with_an_entry_without_its_size)
{
    struct rig rig;
    struct call call = {0};
    static const struct act acts[] = {
        FIT, ANSWER("200",
                    "<ListBucketResult><IsTruncated>false</IsTruncated><Contents>"
                    "<Key>ha/log/1</Key></Contents></ListBucketResult>")};
    rig_open(&rig, acts, 2, NULL);

    hf_blob_list(rig.blob, &call.req, "log/", "", call_cb);
    cr_assert_neq(wait_for(&rig, &call), HF_OK, "%zu names", call.req.entry_count);
    hf_blob_req_release(&call.req);
    rig_close(&rig);
}

/* Else names from before that place would come as those behind it. */
HF_TEST(oss_store, asks_again_for_the_same_place_after_a_page_without_keys)
{
    struct rig rig;
    struct call call = {0};
    static const struct act acts[] = {
        FIT, ANSWER("200", "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"),
        ANSWER("200", "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")};
    rig_open(&rig, acts, 3, NULL);

    hf_blob_list(rig.blob, &call.req, "log/", "log/5", call_cb);
    cr_assert_eq(wait_for(&rig, &call), HF_OK, "%s", call.req.error.text);
    cr_assert_eq(rig.script.requests, 3);
    const char *seen = (char *)rig.script.seen.data;
    const char *end = seen + rig.script.seen.size;
    for (int i = 0; i < 2; i++) {
        seen = memmem(seen, (size_t)(end - seen), "start-after=ha%2Flog%2F5 ", 25);
        cr_assert(seen != NULL, "request %d", i);
        seen++;
    }
    rig_close(&rig);
}

#define EMPTY_PAGE(token)                                                                          \
    ANSWER("200", "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>" token \
                  "</NextContinuationToken></ListBucketResult>")

HF_TEST(oss_store, follows_the_token_across_empty_pages)
{
    struct call call = {0};
    RIG(rig, FIT, EMPTY_PAGE("one"), EMPTY_PAGE("t+/="),
        ANSWER("200",
               "<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>ha/log/9</Key>"
               "<Size>1</Size></Contents></ListBucketResult>"));

    hf_blob_list(rig.blob, &call.req, "log/", "", call_cb);
    cr_assert_eq(wait_for(&rig, &call), HF_OK, "%s", call.req.error.text);
    cr_assert(call.req.entry_count == 1 && !call.req.more && call.req.cursor == NULL);
    cr_assert(script_saw(&rig.script, "continuation-token=one&"));
    cr_assert(script_saw(&rig.script, "continuation-token=t%2B%2F%3D&"));
    hf_blob_req_release(&call.req);
    rig_close(&rig);
}

HF_TEST(oss_store, removes_one_by_one_where_the_server_knows_nothing_else)
{
    RIG(rig, FIT, ERROR("501", "NotImplemented"), ANSWER("204", ""));
    remove_three(&rig, HF_OK);
    cr_assert_eq(rig.script.requests, 5);
    remove_three(&rig, HF_OK);
    cr_assert_eq(rig.script.requests, 8, "it was asked again");
    rig_close(&rig);
}

HF_TEST(oss_store, tells_each_why_nothing_was_removed)
{
    RIG(rig, FIT, ERROR("403", "InvalidAccessKeyId"));
    remove_three(&rig, HF_UNAVAILABLE);
    rig_close(&rig);
}

/* ------------------------------------------------------------------------------- settings */

/* What the proxy is asked for tells where it goes, without anybody out there being asked. */
static void check_host(struct hf_object_options options, const char *host)
{
    static const struct act acts[] = {
        {"HTTP/1.1 403 No\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", CLOSE, false}};
    struct rig rig;
    struct hf_error err = {0};
    char expected[200];

    script_begin(&rig.script, acts, 1);
    options.bucket = "bucket";
    options.proxy = rig.script.url;
    options.retry_ms = 1;
    options.credentials.access_key = "a";
    options.credentials.secret_key = "s";
    cr_assert_eq(hf_blob_oss_open(&rig.blob, &rig.script.loop, &options, &err), HF_OK, "%s",
                 err.text);
    struct call call = do_read(&rig, "log/1");
    cr_assert_eq(call.status, HF_UNAVAILABLE);
    snprintf(expected, sizeof expected, "CONNECT %s:443 HTTP/1.1\r\n", host);
    cr_assert(script_saw(&rig.script, expected), "%s not in %.*s", expected,
              (int)rig.script.seen.size, (char *)rig.script.seen.data);
    rig_close(&rig);
}

HF_TEST(oss_store, finds_the_bucket_by_region_endpoint_and_style)
{
    unsetenv("OSS_REGION");
    unsetenv("OSS_ENDPOINT");
    check_host((struct hf_object_options){.region = "cn-hangzhou"},
               "bucket.oss-cn-hangzhou.aliyuncs.com");
    check_host((struct hf_object_options){.region = "cn-hangzhou", .is_internal = true},
               "bucket.oss-cn-hangzhou-internal.aliyuncs.com");
    check_host((struct hf_object_options){.endpoint = "oss-cn-beijing.aliyuncs.com:443"},
               "bucket.oss-cn-beijing.aliyuncs.com");
    check_host((struct hf_object_options){.endpoint = "https://data.example.com/",
                                          .region = "cn-beijing",
                                          .address_style = "cname"},
               "data.example.com");
    setenv("OSS_REGION", "cn-shanghai", 1);
    check_host((struct hf_object_options){0}, "bucket.oss-cn-shanghai.aliyuncs.com");
    setenv("OSS_ENDPOINT", "https://oss.example.com", 1);
    check_host((struct hf_object_options){0}, "bucket.oss.example.com");
    unsetenv("OSS_REGION");
    unsetenv("OSS_ENDPOINT");
}

static void check_refused(const char *what, struct hf_object_options options, const char *text)
{
    struct hf_blob *blob;
    struct hf_error err = {0};
    uv_loop_t loop;

    uv_loop_init(&loop);
    cr_assert_eq(hf_blob_oss_open(&blob, &loop, &options, &err), HF_INVALID, "%s", what);
    cr_assert_not_null(strstr(err.text, text), "%s: %s", what, err.text);
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
}

HF_TEST(oss_store, names_the_setting_that_is_wrong)
{
    struct hf_object_options good = {
        .bucket = "bucket",
        .endpoint = "oss-cn-hangzhou.aliyuncs.com",
        .credentials = {.access_key = "a", .secret_key = "s"},
    };
    struct hf_object_options o;

    unsetenv("OSS_REGION");
    unsetenv("OSS_ENDPOINT");
    check_refused("no place", (o = good, o.endpoint = "", o), "oss.endpoint: required");
    check_refused("no region", (o = good, o.endpoint = "https://oss.example.com", o),
                  "oss.region: required");
    check_refused("region", (o = good, o.region = "cn hangzhou", o), "oss.region");
    check_refused("endpoint", (o = good, o.endpoint = "ftp://x", o.region = "r", o),
                  "oss.endpoint");
    check_refused("style", (o = good, o.address_style = "s3", o), "oss.address-style");
    check_refused("signature", (o = good, o.signature = "v2", o), "oss.signature");
    check_refused("bucket", (o = good, o.bucket = "b", o), "bucket");
    check_refused("prefix", (o = good, o.prefix = "a//b", o), "oss://bucket/prefix");
    check_refused("part size", (o = good, o.part_bytes = 5, o), "oss.part-size");
    check_refused("keys", (o = good, o.credentials.secret_key = "", o), "oss.secret-key");
    check_refused("source", (o = good, o.credentials.source = "vault", o), "oss.credentials");
    check_refused("identity", (o = good, o.credentials.source = "web-identity", o),
                  "ALIBABA_CLOUD_OIDC_PROVIDER_ARN");
}

HF_TEST(oss_store, finds_the_region_in_the_names_of_endpoints)
{
    static const struct {
        const char *endpoint;
        const char *region;
    } table[] = {
        {"oss-cn-hangzhou.aliyuncs.com", "cn-hangzhou"},
        {"https://oss-cn-shanghai-internal.aliyuncs.com", "cn-shanghai"},
        {"http://oss-ap-southeast-1.aliyuncs.com:80/", "ap-southeast-1"},
        {"oss-us-west-1-internal.aliyuncs.com:443", "us-west-1"},
        {"oss-accelerate.aliyuncs.com", NULL},
        {"oss-accelerate-overseas.aliyuncs.com", NULL},
        {"oss.example.com", NULL},
        {"oss-.aliyuncs.com", NULL},
        {"bucket.oss-cn-hangzhou.aliyuncs.com", NULL},
        {"oss-cn-hangzhou.aliyuncs.com.example.org", NULL},
        {"aliyuncs.com", NULL},
        {"", NULL},
    };
    char region[HF_OBJECT_REGION_MAX];

    for (size_t i = 0; i < HF_COUNT_OF(table); i++) {
        bool found = hf_oss_region_of_endpoint(table[i].endpoint, region);
        cr_assert_eq(found, table[i].region != NULL, "%s", table[i].endpoint);
        if (found)
            cr_assert_str_eq(region, table[i].region);
    }
}
