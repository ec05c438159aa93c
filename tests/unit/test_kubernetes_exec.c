/* Programs that a kubeconfig names for credentials: how they are run, what is taken from them, and what is said when they fail. */
#include "backends/kubernetes/kubernetes_access.h"
#include "backends/kubernetes/kubernetes_exec.h"
#include "loop/clock.h"
#include "tests/lib/hf_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define V1 "client.authentication.k8s.io/v1"
#define ANSWER(status) \
    "echo '{\"apiVersion\":\"" V1 "\",\"kind\":\"ExecCredential\",\"status\":" status "}'\n"

static char folder[256];
static struct hf_kube_access kube;
static struct hf_error err;

static const char *path_of(const char *name)
{
    static char path[300];

    snprintf(path, sizeof path, "%s/%s", folder, name);
    return path;
}

static void file_write(const char *name, const char *text)
{
    FILE *file = fopen(path_of(name), "we");

    cr_assert(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

static void program_write(const char *script)
{
    char text[2048];

    snprintf(text, sizeof text, "#!/bin/sh\n%s", script);
    file_write("give", text);
    cr_assert_eq(chmod(path_of("give"), 0700), 0);
}

/* The user's exec has these settings beside apiVersion and command. */
static void config_write(const char *version, const char *command, const char *more)
{
    char text[2048];

    snprintf(text, sizeof text,
             "current-context: x\n"
             "contexts: [{name: x, context: {cluster: c, user: u}}]\n"
             "clusters: [{name: c, cluster: {server: 'https://h', certificate-authority: ca.crt,\n"
             "  extensions: [{name: client.authentication.k8s.io/exec, extension: {id: 7, on: "
             "true}}]}}]\n"
             "users: [{name: u, user: {exec: {apiVersion: %s, command: %s%s}}}]\n",
             version, command, more);
    file_write("config", text);
}

static enum hf_status load(const char *script, const char *more)
{
    if (folder[0] == '\0')
        snprintf(folder, sizeof folder, "%s", hf_test_folder());
    program_write(script);
    config_write(V1, "./give", more);
    memset(&err, 0, sizeof err);
    return hf_kube_access_from_file(&kube, path_of("config"), NULL, &err);
}

static void clean(void)
{
    hf_kube_access_release(&kube);
    hf_test_folder_remove(folder);
    folder[0] = '\0';
}

static void assert_text(const char *name, const char *expected)
{
    char text[2048] = "";
    FILE *file = fopen(path_of(name), "re");

    cr_assert_not_null(file, "%s is not there", name);
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    cr_assert_str_eq(text, expected);
}

static void assert_refused(const char *script, const char *more, const char *expected)
{
    cr_assert_eq(load(script, more), HF_INVALID, "accepted, but for: %s", expected);
    cr_assert_not_null(strstr(err.text, expected), "'%s' is not in: %s", expected, err.text);
    cr_assert_not_null(strstr(err.text, "/config: "), "names no kubeconfig: %s", err.text);
    cr_assert_null(strstr(err.text, "secret"), "%s", err.text);
}

HF_TEST(kubernetes_exec, gives_a_token)
{
    cr_assert_eq(load(ANSWER("{\"token\":\"abc\"}"), ""), HF_OK, "%s", err.text);
    cr_assert_str_eq(kube.authorization, "Bearer abc");
    cr_assert_not_null(strstr(hf_kube_access_source(&kube), "/give"));
    clean();
}

HF_TEST(kubernetes_exec, gives_a_certificate)
{
    cr_assert_eq(load(ANSWER("{\"clientCertificateData\":\"cert\",\"clientKeyData\":\"key\"}"), ""),
                 HF_OK, "%s", err.text);
    cr_assert(hf_bytes_equal(hf_buf_bytes(&kube.cert_pem), HF_BYTES_OF_STRING("cert")));
    cr_assert(hf_bytes_equal(hf_buf_bytes(&kube.key_pem), HF_BYTES_OF_STRING("key")));
    hf_kube_access_release(&kube);
    kube.on_loop = true;
    cr_assert_eq(load(ANSWER("{\"clientCertificateData\":\"cert\",\"clientKeyData\":\"key\"}"), ""),
                 HF_INVALID);
    cr_assert_not_null(strstr(err.text, "the daemon accepts only tokens"), "%s", err.text);
    clean();
}

/* No shell sees the arguments; the kubeconfig's variables go before our own. */
HF_TEST(kubernetes_exec, is_told_what_the_kubeconfig_says)
{
    setenv("OTHER", "ours", 1);
    setenv("KEPT", "ours", 1);
    setenv("KUBERNETES_EXEC_INFO", "old", 1);
    snprintf(folder, sizeof folder, "%s", hf_test_folder());
    file_write("ca.crt", "ca");
    cr_assert_eq(load("cd \"${0%/*}\"; printf '%s|' \"$@\" \"$OTHER\" \"$KEPT\" >said\n"
                      "printf '%s' \"$KUBERNETES_EXEC_INFO\" >info\n" ANSWER("{\"token\":\"t\"}"),
                      ", args: [a b, $HOME, '', '7'], env: [{name: OTHER, value: theirs}], "
                      "provideClusterInfo: true, interactiveMode: Never"),
                 HF_OK, "%s", err.text);
    assert_text("said", "a b|$HOME||7|theirs|ours|");
    assert_text("info",
                "{\"apiVersion\":\"" V1
                "\",\"kind\":\"ExecCredential\",\"spec\":"
                "{\"interactive\":false,\"cluster\":{\"server\":\"https://h\","
                "\"config\":{\"id\":7,\"on\":true},\"certificate-authority-data\":\"Y2E=\"}}}");
    hf_kube_access_release(&kube);
    cr_assert_eq(load("printf '%s' \"$KUBERNETES_EXEC_INFO\" >\"${0%/*}/info\"\n" ANSWER(
                          "{\"token\":\"t\"}"),
                      ", args: null, env: null, interactiveMode: Never"),
                 HF_OK, "%s", err.text);
    assert_text("info", "{\"apiVersion\":\"" V1
                        "\",\"kind\":\"ExecCredential\",\"spec\":{\"interactive\":false}}");
    clean();
}

HF_TEST(kubernetes_exec, says_why_it_gives_nothing)
{
    assert_refused("exit 3\n", "", "failed with exit code 3");
    assert_refused("kill -9 $$\n", "", "was terminated by signal 9");
    assert_refused("echo secret\n", "", "did not return an ExecCredential in JSON");
    assert_refused("echo '{\"token\": \"secret\"}'\n", "",
                   "did not return an ExecCredential in JSON");
    assert_refused("true\n", "", "did not return an ExecCredential in JSON");
    assert_refused(
        "echo '{\"kind\":\"ExecCredential\",\"apiVersion\":\"client.authentication.k8s.io/"
        "v1beta1\",\"status\":{\"token\":\"secret\"}}'\n",
        "", "returned an ExecCredential of version client.authentication.k8s.io/v1beta1");
    assert_refused(ANSWER("null"), "", "returned neither a token nor a certificate");
    assert_refused(ANSWER("{\"clientKeyData\":\"secret\"}"), "", "a key without its certificate");
    assert_refused("head -c 300000 /dev/zero\n", "", "wrote more than 262144 bytes");
    assert_refused(ANSWER("{\"token\":\"t\"}"), ", interactiveMode: Sometimes", "'Sometimes'");
    assert_refused(ANSWER("{\"token\":\"t\"}"), ", interactiveMode: Always", "is not a terminal");
    clean();
}

HF_TEST(kubernetes_exec, says_how_to_get_a_program_that_is_missing)
{
    snprintf(folder, sizeof folder, "%s", hf_test_folder());
    config_write(V1, "holdfast-none", ", installHint: \"install it\\nfrom there\"");
    cr_assert_eq(hf_kube_access_from_file(&kube, path_of("config"), NULL, &err), HF_INVALID);
    cr_assert_not_null(strstr(err.text, "holdfast-none cannot be run: no such file"), "%s",
                       err.text);
    cr_assert_not_null(strstr(err.text, "install it"), "%s", err.text);
    config_write("client.authentication.k8s.io/v1alpha1", "aws", "");
    cr_assert_eq(hf_kube_access_from_file(&kube, path_of("config"), NULL, &err), HF_INVALID);
    cr_assert_not_null(strstr(err.text, "Regenerate the kubeconfig"), "%s", err.text);
    config_write(V1, "''", "");
    cr_assert_eq(hf_kube_access_from_file(&kube, path_of("config"), NULL, &err), HF_INVALID);
    cr_assert_not_null(strstr(err.text, "has no command"), "%s", err.text);
    clean();
}

HF_TEST(kubernetes_exec, is_ended_when_it_hangs)
{
    struct hf_kube_exec *exec;
    json_t *given;

    snprintf(folder, sizeof folder, "%s", hf_test_folder());
    program_write("exec sleep 600\n");
    json_t *config = json_pack("{s:s, s:s}", "apiVersion", V1, "command", "./give");
    const struct hf_kube_exec_options options = {
        .exec = config, .path = path_of("config"), .limit_ms = 200};
    cr_assert_eq(hf_kube_exec_new(&exec, &options, &err), HF_OK, "%s", err.text);
    uint64_t began_ms = hf_clock_now_ms();
    cr_assert_eq(hf_kube_exec_run(exec, true, &given, &err), HF_INVALID);
    cr_assert_not_null(strstr(err.text, "timed out after 1 s"), "%s", err.text);
    cr_assert_lt(hf_clock_now_ms() - began_ms, 10 * 1000);
    /* One that still runs ends with its owner. */
    cr_assert_eq(hf_kube_exec_run(exec, false, &given, &err), HF_OK);
    cr_assert(hf_kube_exec_is_running(exec));
    hf_kube_exec_free(exec);
    json_decref(config);
    clean();
}

/* A helper that stays behind has the output open for as long as it lives. */
HF_TEST(kubernetes_exec, may_leave_a_child_behind)
{
    uint64_t began_ms = hf_clock_now_ms();

    cr_assert_eq(load("sleep 20 2>/dev/null &\n" ANSWER("{\"token\":\"t\"}"), ""), HF_OK, "%s",
                 err.text);
    cr_assert_lt(hf_clock_now_ms() - began_ms, 15 * 1000);
    clean();
}

/* ----------------------------------------------------------------------------- again */

/* Gives t1, t2, … with these words behind the token. */
#define COUNTING(more)                                \
    "cd \"${0%/*}\"; echo >>runs; n=$(wc -l <runs)\n" \
    "echo '{\"apiVersion\":\"" V1                     \
    "\",\"kind\":\"ExecCredential\",\"status\":{\"token\":\"t'$n'\"" more "}}'\n"

HF_TEST(kubernetes_exec, runs_again_when_its_token_ends_or_is_refused)
{
    cr_assert_eq(load(COUNTING(",\"expirationTimestamp\":\"2999-01-01T00:00:00Z\""), ""), HF_OK);
    cr_assert_str_eq(kube.authorization, "Bearer t1");
    cr_assert(!hf_kube_access_refresh(&kube, false, 1, &err));
    cr_assert(hf_kube_access_refresh(&kube, true, 1, &err));
    cr_assert_str_eq(kube.authorization, "Bearer t2");
    kube.exec_due_ms = hf_clock_wall_ms();
    cr_assert(hf_kube_access_refresh(&kube, false, 1, &err));
    cr_assert_str_eq(kube.authorization, "Bearer t3");
    /* The last token stays when there is no other. */
    program_write("exit 1\n");
    cr_assert(!hf_kube_access_refresh(&kube, true, 1, &err));
    cr_assert_not_null(strstr(err.text, "exit code 1"), "%s", err.text);
    cr_assert_str_eq(kube.authorization, "Bearer t3");
    clean();
}

/* By our clock, which may be wrong: the API server decides, and the program does not run for each request. */
HF_TEST(kubernetes_exec, may_give_what_has_ended)
{
    cr_assert_eq(load(COUNTING(",\"expirationTimestamp\":\"2001-01-01T00:00:00Z\""), ""), HF_OK);
    cr_assert(!hf_kube_access_refresh(&kube, false, 1, &err));
    assert_text("runs", "\n");
    clean();
}

HF_TEST(kubernetes_exec, is_not_waited_for_on_a_loop)
{
    uint64_t now_ms = hf_clock_now_ms();

    kube.on_loop = true;
    cr_assert_eq(load(COUNTING(""), ""), HF_OK, "%s", err.text);
    program_write("sleep 1\n" COUNTING(""));
    uint64_t began_ms = hf_clock_now_ms();
    cr_assert(!hf_kube_access_refresh(&kube, true, now_ms, &err));
    cr_assert_lt(hf_clock_now_ms() - began_ms, 900);
    while (!hf_kube_access_refresh(&kube, false, now_ms, &err)) {
        cr_assert_lt(hf_clock_now_ms() - began_ms, 30 * 1000);
        usleep(20 * 1000);
    }
    cr_assert_str_eq(kube.authorization, "Bearer t2");
    cr_assert(!hf_kube_access_refresh(&kube, true, now_ms, &err));
    cr_assert(!hf_kube_exec_is_running(kube.exec), "it ran a moment ago");
    /* Why it failed is told when the token is refused. */
    program_write("exit 7\n");
    kube.exec_due_ms = 0;
    now_ms += HF_KUBE_TOKEN_FRESH_MS + 1000;
    do {
        cr_assert(!hf_kube_access_refresh(&kube, false, now_ms, NULL));
        usleep(20 * 1000);
    } while (hf_kube_exec_is_running(kube.exec));
    cr_assert(!hf_kube_access_refresh(&kube, true, now_ms, &err));
    cr_assert_not_null(strstr(err.text, "exit code 7"), "%s", err.text);
    clean();
}
