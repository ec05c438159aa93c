/* Which source of keys AWS's names lead to, and how long its keys serve, beside a server that
 * follows a script. */
#include "tests/lib/keys_script.h"

#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* Nothing of this machine, nor of the environment, that could be taken for keys. */
static const char *begin(void)
{
    static const char *const variables[] = {
        "AWS_PROFILE",
        "AWS_ACCESS_KEY_ID",
        "AWS_ROLE_ARN",
        "AWS_SHARED_CREDENTIALS_FILE",
        "AWS_CONFIG_FILE",
        "AWS_CONTAINER_CREDENTIALS_FULL_URI",
        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
        "AWS_EC2_METADATA_DISABLED",
    };
    const char *folder = hf_test_folder();
    char path[300];

    for (size_t i = 0; i < HF_COUNT_OF(variables); i++)
        unsetenv(variables[i]);
    setenv("HOME", folder, 1);
    snprintf(path, sizeof path, "%s/.aws", folder);
    cr_assert_eq(mkdir(path, 0700), 0);
    return folder;
}

static void write_home(const char *folder, const char *name, const char *text)
{
    char path[300];

    snprintf(path, sizeof path, "%s/%s", folder, name);
    write_file(path, text);
}

/* An answer with keys that end `seconds` from now. */
static const char *keys_for(int seconds, const char *access_key)
{
    static char text[2][512];
    static int turn;
    time_t at = time(NULL) + seconds;
    struct tm tm;
    char when[32];

    strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&at, &tm));
    turn = !turn;
    snprintf(text[turn], sizeof text[turn],
             JSON_HEAD
             "{\"Code\": \"Success\", \"AccessKeyId\": \"%s\", \"SecretAccessKey\": "
             "\"s\", \"Token\": \"t\", \"Expiration\": \"%s\"}",
             access_key, when);
    return text[turn];
}

static void wait_for_end(const struct hf_s3_keys *keys)
{
    uint64_t expires_s = keys->expires_s;

    while ((uint64_t)time(NULL) <= expires_s)
        usleep(10 * 1000);
}

/* ------------------------------------------------------------------- past their end */

/* The machine's keys of a moment, which is over; then it answers `after` to all that is asked. */
static struct hf_s3_credentials *keys_of_a_moment(struct script *script, const struct act *after)
{
    const struct act acts[] = {{JSON_HEAD "token", CLOSE, false},
                               {JSON_HEAD "role", CLOSE, false},
                               {keys_for(2, "old"), CLOSE, false}};

    script_begin(script, acts, 3);
    struct hf_s3_credentials *credentials = keys_begin(
        script,
        (struct hf_s3_credentials_options){.source = "instance", .metadata_endpoint = script->url});
    struct waiter waiter = wait_for_keys(script, credentials);
    cr_assert_eq(waiter.status, HF_OK, "%s", waiter.error.text);
    wait_for_end(hf_s3_credentials_now(credentials));
    script_set(script, after, 1);
    return credentials;
}

HF_TEST(s3_credentials, serve_past_their_end_while_their_source_is_away)
{
    const char *folder = begin();
    const struct act away = {"HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n\r\n", CLOSE,
                             false};
    struct script script;
    struct hf_s3_credentials *credentials = keys_of_a_moment(&script, &away);

    struct waiter waiter = wait_for_keys(&script, credentials);
    cr_assert_eq(waiter.status, HF_OK, "%s", waiter.error.text);
    cr_assert_eq(script.requests, 1);
    cr_assert_str_eq(hf_s3_credentials_now(credentials)->access_key, "old");
    cr_assert_eq(script.requests, 1, "the source is asked for each request");
    /* The server has the last word. */
    cr_assert(hf_s3_credentials_reject(credentials));
    cr_assert_null(hf_s3_credentials_now(credentials));
    waiter = wait_for_keys(&script, credentials);
    cr_assert_eq(waiter.status, HF_UNAVAILABLE);
    cr_assert_not_null(strstr(waiter.error.text, "returned HTTP 503"), "%s", waiter.error.text);
    end(&script, credentials);
    hf_test_folder_remove(folder);
}

HF_TEST(s3_credentials, end_when_their_source_refuses)
{
    const char *folder = begin();
    const struct act refuses = {"HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\n", CLOSE,
                                false};
    struct script script;
    struct hf_s3_credentials *credentials = keys_of_a_moment(&script, &refuses);

    struct waiter waiter = wait_for_keys(&script, credentials);
    cr_assert_eq(waiter.status, HF_UNAVAILABLE);
    cr_assert_not_null(strstr(waiter.error.text, "returned HTTP 403"), "%s", waiter.error.text);
    cr_assert_null(hf_s3_credentials_now(credentials));
    end(&script, credentials);
    hf_test_folder_remove(folder);
}

/* As metadata services do when the cloud cannot renew what they have. */
HF_TEST(s3_credentials, serve_when_their_source_gives_old_ones)
{
    const char *folder = begin();
    const struct act acts[] = {{JSON_HEAD "token", CLOSE, false},
                               {JSON_HEAD "role", CLOSE, false},
                               {keys_for(-600, "old"), CLOSE, false}};
    struct script script;

    script_begin(&script, acts, 3);
    struct hf_s3_credentials *credentials = keys_begin(
        &script,
        (struct hf_s3_credentials_options){.source = "instance", .metadata_endpoint = script.url});
    struct waiter waiter = wait_for_keys(&script, credentials);
    cr_assert_eq(waiter.status, HF_OK, "%s", waiter.error.text);
    cr_assert_str_eq(hf_s3_credentials_now(credentials)->access_key, "old");
    cr_assert_eq(script.requests, 3);
    end(&script, credentials);
    hf_test_folder_remove(folder);
}

/* ------------------------------------------------------------------------ containers */

HF_TEST(s3_credentials, come_from_the_containers_agent_before_the_machine)
{
    const char *folder = begin();
    const struct act acts[] = {{keys_for(2, "first"), CLOSE, false},
                               {keys_for(3600, "second"), CLOSE, false}};
    struct script script;
    char text[400];

    script_begin(&script, acts, 2);
    snprintf(text, sizeof text, "http://localhost:%d/v1/credentials", script.port);
    setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", text, 1);
    snprintf(text, sizeof text, "%s/token", folder);
    setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", text, 1);
    setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN", "not-this-one", 1);
    write_file(text, "the-first-token");
    struct hf_s3_credentials *credentials = keys_begin(
        &script, (struct hf_s3_credentials_options){.metadata_endpoint = "http://127.0.0.1:1"});
    cr_assert_str_eq(hf_s3_credentials_source(credentials), "container");
    struct waiter waiter = wait_for_keys(&script, credentials);
    cr_assert_eq(waiter.status, HF_OK, "%s", waiter.error.text);
    cr_assert_str_eq(hf_s3_credentials_now(credentials)->access_key, "first");
    cr_assert(script_saw(&script, "GET /v1/credentials HTTP/1.1\r\n"));
    cr_assert(script_saw(&script, "Authorization: the-first-token\r\n"));
    /* It is replaced from time to time. */
    write_file(text, "the-second-token\n");
    wait_for_end(hf_s3_credentials_now(credentials));
    waiter = wait_for_keys(&script, credentials);
    cr_assert_eq(waiter.status, HF_OK, "%s", waiter.error.text);
    cr_assert_str_eq(hf_s3_credentials_now(credentials)->access_key, "second");
    cr_assert(script_saw(&script, "Authorization: the-second-token\r\n"));
    end(&script, credentials);
    hf_test_folder_remove(folder);
}

static enum hf_status open_with(const char *source, struct hf_error *err, char out_source[32])
{
    struct hf_s3_credentials *credentials = NULL;
    uv_loop_t loop;

    cr_assert_eq(uv_loop_init(&loop), 0);
    enum hf_status status = hf_s3_credentials_new(
        &credentials, &loop, &(struct hf_s3_credentials_options){.source = source}, err);
    if (status == HF_OK) {
        snprintf(out_source, 32, "%s", hf_s3_credentials_source(credentials));
        hf_s3_credentials_close(credentials, NULL, NULL);
    }
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(uv_loop_close(&loop), 0);
    return status;
}

/* Nobody is asked here: whom an address belongs to is looked at before. */
HF_TEST(s3_credentials, ask_only_agents_without_tls)
{
    static const struct {
        const char *url;
        enum hf_status status;
    } table[] = {
        {"http://127.0.0.9:81/x", HF_OK},
        {"http://[::1]/x", HF_OK},
        {"http://169.254.170.2/v2/credentials/x", HF_OK},
        {"http://169.254.170.23/v1/credentials", HF_OK},
        {"http://[fd00:ec2::23]/v1/credentials", HF_OK},
        {"https://keys.example/x", HF_OK},
        {"https://192.0.2.1/x", HF_OK},
        {"http://192.0.2.1/x", HF_INVALID},
        {"http://169.254.169.254/x", HF_INVALID},
        {"http://[2001:db8::1]:80/x", HF_INVALID},
        {"keys.example/x", HF_INVALID},
    };
    const char *folder = begin();
    char source[32];

    for (size_t i = 0; i < HF_COUNT_OF(table); i++) {
        struct hf_error err = {0};
        setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", table[i].url, 1);
        cr_assert_eq(open_with("auto", &err, source), table[i].status, "%s: %s", table[i].url,
                     err.text);
        if (table[i].status == HF_OK)
            cr_assert_str_eq(source, "container");
        else
            cr_assert_not_null(strstr(err.text, "AWS_CONTAINER_CREDENTIALS_FULL_URI"), "%s",
                               err.text);
    }
    /* ECS's own, which counts first. */
    setenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2/credentials/x", 1);
    cr_assert_eq(open_with("container", &(struct hf_error){0}, source), HF_OK);
    hf_test_folder_remove(folder);
}

/* ------------------------------------------------------------------- several clients */

static struct hf_s3_credentials *agent_client(struct script *script, uv_loop_t *loop,
                                              const char *path)
{
    struct hf_s3_credentials *credentials;
    char url[128];

    snprintf(url, sizeof url, "%s%s", script->url, path);
    setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", url, 1);
    cr_assert_eq(
        hf_s3_credentials_new(&credentials, loop,
                              &(struct hf_s3_credentials_options){.source = "container"}, NULL),
        HF_OK);
    return credentials;
}

HF_TEST(s3_credentials, are_shared_by_clients_of_the_same_source_only)
{
    const char *folder = begin();
    const struct act acts[] = {{keys_for(3600, "first"), CLOSE, false},
                               {keys_for(3600, "second"), CLOSE, false}};
    struct script script;

    script_begin(&script, acts, 2);
    struct hf_s3_credentials *first = agent_client(&script, &script.loop, "/a");
    struct hf_s3_credentials *waiting = agent_client(&script, &script.loop, "/a");
    cr_assert_null(hf_s3_credentials_now(first));
    cr_assert_eq(wait_for_keys(&script, waiting).status, HF_OK);
    hf_s3_credentials_close(first, NULL, NULL);
    hf_s3_credentials_close(waiting, NULL, NULL);
    struct hf_s3_credentials *later = agent_client(&script, &script.loop, "/a");
    cr_assert_not_null(hf_s3_credentials_now(later));
    cr_assert_eq(script.requests, 1);
    struct hf_s3_credentials *other = agent_client(&script, &script.loop, "/b");
    cr_assert_eq(wait_for_keys(&script, other).status, HF_OK);
    cr_assert_str_eq(hf_s3_credentials_now(other)->access_key, "second");
    cr_assert_str_eq(hf_s3_credentials_now(later)->access_key, "first");
    hf_s3_credentials_close(later, NULL, NULL);
    end(&script, other);
    hf_test_folder_remove(folder);
}

HF_TEST(s3_credentials, share_the_failure_of_a_fetch)
{
    const char *folder = begin();
    const struct act acts[] = {{"HTTP/1.1 403 No\r\nConnection: close\r\n\r\n", CLOSE, false}};
    struct script script;

    script_begin(&script, acts, 1);
    struct hf_s3_credentials *first = agent_client(&script, &script.loop, "/a");
    struct hf_s3_credentials *second = agent_client(&script, &script.loop, "/a");
    cr_assert_null(hf_s3_credentials_now(first));
    struct waiter waiter = wait_for_keys(&script, second);
    cr_assert(waiter.status == HF_UNAVAILABLE && strstr(waiter.error.text, "403") != NULL, "%s",
              waiter.error.text);
    cr_assert(hf_s3_credentials_are_refused(second));
    cr_assert_eq(script.requests, 1);
    hf_s3_credentials_close(first, NULL, NULL);
    end(&script, second);
    hf_test_folder_remove(folder);
}

HF_TEST(s3_credentials, do_not_wait_for_a_client_that_has_closed_or_whose_loop_stands_still)
{
    const char *folder = begin();
    const struct act acts[] = {{keys_for(3600, "first"), CLOSE, false}};
    struct script script;
    uv_loop_t idle;

    script_begin(&script, acts, 1);
    cr_assert_eq(uv_loop_init(&idle), 0);
    for (int closes = 0; closes < 2; closes++) {
        struct hf_s3_credentials *first = agent_client(&script, &idle, closes ? "/a" : "/b");
        struct hf_s3_credentials *second =
            agent_client(&script, &script.loop, closes ? "/a" : "/b");
        cr_assert_null(hf_s3_credentials_now(first));
        cr_assert_null(hf_s3_credentials_now(second));
        if (closes)
            hf_s3_credentials_close(first, NULL, NULL);
        cr_assert_eq(wait_for_keys(&script, second).status, HF_OK);
        if (!closes)
            hf_s3_credentials_close(first, NULL, NULL);
        hf_s3_credentials_close(second, NULL, NULL);
        uv_run(&idle, UV_RUN_DEFAULT);
    }
    cr_assert_eq(uv_loop_close(&idle), 0);
    script_end(&script);
    hf_test_folder_remove(folder);
}

/* -------------------------------------------------------------------------- profiles */

HF_TEST(s3_credentials, leave_a_file_without_the_profile_for_the_next_source)
{
    static const char keys[] = "aws_access_key_id = a\naws_secret_access_key = b\n";
    static const struct {
        const char *profile;     /* AWS_PROFILE */
        const char *section;     /* of ~/.aws/credentials; NULL: no such file */
        const char *credentials; /* what is in it */
        const char *config;      /* ~/.aws/config; NULL: no such file */
        const char *source;
    } table[] = {
        {NULL, "[default]", keys, NULL, "file"},
        {NULL, "\xef\xbb\xbf[default]\r", keys, NULL, "file"}, /* as Windows saves it */
        {NULL, "[another]", keys, NULL, "instance"},
        {NULL, "", "", NULL, "instance"},
        {NULL, "[default]", "region = x\n", NULL, "instance"},
        {NULL, NULL, NULL, "[default]\naws_access_key_id = a\naws_secret_access_key = b\n", "file"},
        {NULL, NULL, NULL, "[default]\nrole_arn = r\nsource_profile = s\n", "assume-role"},
        {NULL, NULL, NULL, "[default]\nrole_arn = r\nsource_profile = s\nmfa_serial = m\n",
         "instance"},
        {"mine", "[mine]", keys, NULL, "file"},
        {"mine", NULL, NULL, "[profile mine]\naws_access_key_id=a\naws_secret_access_key=b\n",
         "file"},
        {"mine", NULL, NULL, "[mine]\naws_access_key_id=a\naws_secret_access_key=b\n", "instance"},
        {"mine", "[default]", keys, "[profile mine]\nregion = x\n", "instance"},
        /* A named profile that is missing, or that we cannot follow, is a mistake to be told:
         * "file" fails at its first use. */
        {"mine", "[default]", keys, NULL, "file"},
        {"mine", "[mine]", "login_session = s\n", NULL, "file"},
        {"mine", "[mine]", "credential_process = /bin/keys\n", NULL, "credential-process"},
    };

    for (size_t i = 0; i < HF_COUNT_OF(table); i++) {
        const char *folder = begin();
        struct hf_error err = {0};
        char source[32] = "";
        char text[256];
        if (table[i].profile != NULL)
            setenv("AWS_PROFILE", table[i].profile, 1);
        snprintf(text, sizeof text, "%s\n%s", table[i].section, table[i].credentials);
        if (table[i].section != NULL)
            write_home(folder, ".aws/credentials", text);
        if (table[i].config != NULL)
            write_home(folder, ".aws/config", table[i].config);
        cr_assert_eq(open_with(NULL, &err, source), HF_OK, "%s", err.text);
        cr_assert_str_eq(source, table[i].source, "row %zu: %s", i, source);
        hf_test_folder_remove(folder);
    }
}

HF_TEST(s3_credentials, say_what_is_wrong_with_a_named_profile)
{
    static const struct act none[] = {{NULL, CLOSE, false}};
    static const struct {
        const char *text;
        const char *said;
    } table[] = {
        {"[default]\naws_access_key_id=a\naws_secret_access_key=b\n",
         "no aws_access_key_id and aws_secret_access_key in profile 'mine'"},
        {"[mine]\nlogin_session=s\n", "uses login_session"},
        {"[mine]\ncredential_process=/nonexistent/keys\n", "/nonexistent/keys cannot be run"},
    };

    for (size_t i = 0; i < HF_COUNT_OF(table); i++) {
        const char *folder = begin();
        struct script script;
        write_home(folder, ".aws/credentials", table[i].text);
        setenv("AWS_PROFILE", "mine", 1);
        script_begin(&script, none, 1);
        struct hf_s3_credentials *credentials = keys_begin(
            &script, (struct hf_s3_credentials_options){.metadata_endpoint = script.url});
        struct waiter waiter = wait_for_keys(&script, credentials);
        cr_assert_eq(waiter.status, HF_UNAVAILABLE);
        cr_assert_not_null(strstr(waiter.error.text, table[i].said), "%s", waiter.error.text);
        cr_assert_eq(script.accepted, 0, "the machine was asked");
        end(&script, credentials);
        hf_test_folder_remove(folder);
    }
}

/* ------------------------------------------------------------------------ the machine */

HF_TEST(s3_credentials, are_not_asked_of_the_machine_when_that_is_forbidden)
{
    const char *folder = begin();
    struct hf_error err = {0};
    char source[32];

    setenv("AWS_EC2_METADATA_DISABLED", "true", 1);
    cr_assert_eq(open_with("auto", &err, source), HF_INVALID);
    cr_assert_not_null(strstr(err.text, "AWS_EC2_METADATA_DISABLED"), "%s", err.text);
    setenv("AWS_EC2_METADATA_DISABLED", "false", 1);
    cr_assert_eq(open_with("auto", &err, source), HF_OK);
    cr_assert_str_eq(source, "instance");
    hf_test_folder_remove(folder);
}
