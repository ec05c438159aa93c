/* Runs the credential program of a kubeconfig. The protocol is client-go's: the program gets an
 * ExecCredential in the variable KUBERNETES_EXEC_INFO, and prints another one with a token or a
 * certificate to its standard output.
 *
 * Each program has a small loop of its own. The CLI runs that loop until the program has ended;
 * the daemon gives it a turn now and then, and never waits. */
#include "backends/kubernetes/kubernetes_exec.h"

#include "backends/common/json_buf.h"
#include "backends/kubernetes/kubernetes_config.h"
#include "backends/kubernetes/kubernetes_json.h"
#include "base/memory.h"
#include "loop/program.h"
#include "loop/wait.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

enum {
    WORDS_MAX = 4096, /* arguments, or variables */
    /* KUBERNETES_EXEC_INFO, which can hold an authority. */
    INFO_BYTES_MAX = 2 * HF_KUBE_CONFIG_BYTES_MAX,
};

extern char **environ;

struct hf_kube_exec {
    char command[HF_KUBE_PATH_MAX + 1];
    char path[HF_KUBE_PATH_MAX + 1]; /* the kubeconfig */
    char version[64];
    char *hint;
    json_t *words; /* keeps the texts of the next two */
    char **arguments;
    char **variables;
    uint64_t limit_ms;
    bool is_talking; /* standard input is a terminal, and the program may use it */

    uv_loop_t loop;
    struct hf_program program;
    struct hf_buf output;
    bool is_running; /* until its result has been taken */
    bool is_done;
};

/* Every error names the kubeconfig and the program, so that a user knows which tool to mend. */
static HF_PRINTF(3, 4) enum hf_status
    failed(const struct hf_kube_exec *exec, struct hf_error *err, const char *format, ...)
{
    struct hf_error why;
    va_list args;

    va_start(args, format);
    hf_error_vset(&why, HF_INVALID, format, args);
    va_end(args);
    return hf_error_set(err, HF_INVALID, "%.150s: the exec plugin %.100s %s", exec->path,
                        exec->command, why.text);
}

/* ------------------------------------------------------------------------------------- new */

/* Appends NAME=VALUE, or `name` alone when value is NULL. */
static bool environment_add(json_t *words, const char *name, const char *value)
{
    return json_array_append_new(words, json_sprintf("%s%s%s", name, value != NULL ? "=" : "",
                                                     value != NULL ? value : "")) == 0;
}

/* True when the list [{name, value}] has the variable that `text` (NAME=VALUE) sets. */
static bool is_replaced(const json_t *list, const char *text)
{
    size_t size = strcspn(text, "=");
    const json_t *one;
    size_t i;

    json_array_foreach(list, i, one)
    {
        const char *name = hf_json_text(one, "name");
        if (strlen(name) == size && memcmp(name, text, size) == 0)
            return true;
    }
    return size == strlen("KUBERNETES_EXEC_INFO") &&
           memcmp(text, "KUBERNETES_EXEC_INFO", size) == 0;
}

/* Adds KUBERNETES_EXEC_INFO, the ExecCredential that the program reads: whether it may talk to a
 * person, and the cluster if it asked for that. */
static bool add_info(struct hf_kube_exec *exec, json_t *words, const json_t *cluster)
{
    json_t *spec = json_pack("{s:b}", "interactive", (int)exec->is_talking);
    hf_auto_buf struct hf_buf text = HF_BUF(INFO_BYTES_MAX);

    if (cluster != NULL)
        json_object_set(spec, "cluster", (json_t *)(uintptr_t)cluster);
    json_auto_t *info = json_pack("{s:s, s:s, s:o}", "apiVersion", exec->version, "kind",
                                  "ExecCredential", "spec", spec);
    return info != NULL && hf_json_append(&text, info, JSON_COMPACT) &&
           hf_buf_append_u8(&text, 0) &&
           environment_add(words, "KUBERNETES_EXEC_INFO", (const char *)text.data);
}

/* The texts as execve takes them, with a NULL at the end. They stay owned by `words`. */
static char **vector(const json_t *words)
{
    size_t count = json_array_size(words);
    char **out = hf_calloc(count + 1, sizeof *out);

    for (size_t i = 0; out != NULL && i < count; i++)
        out[i] = (char *)(uintptr_t)json_string_value(json_array_get(words, i));
    return out;
}

/* Builds the arguments and the environment: that of this process, with the variables of the
 * kubeconfig in place of those of the same name. */
static enum hf_status take_words(struct hf_kube_exec *exec,
                                 const struct hf_kube_exec_options *options, struct hf_error *err)
{
    const json_t *arguments = json_object_get(options->exec, "args");
    const json_t *variables = json_object_get(options->exec, "env");
    json_t *argv = json_array();
    json_t *env = json_array();
    const json_t *one;
    size_t i;

    exec->words = json_pack("[o, o]", argv, env);
    if (json_array_size(arguments) > WORDS_MAX || json_array_size(variables) > WORDS_MAX)
        return failed(exec, err, "has more than %d arguments or variables", WORDS_MAX);
    bool added = exec->words != NULL && environment_add(argv, exec->command, NULL);
    json_array_foreach(arguments, i, one)
    {
        added =
            added && environment_add(argv, json_is_string(one) ? json_string_value(one) : "", NULL);
    }
    /* getenv returns the first variable of a name, so one that the kubeconfig sets must not come
     * twice. */
    for (char **variable = environ; added && *variable != NULL; variable++) {
        if (!is_replaced(variables, *variable))
            json_array_append_new(env, json_stringn_nocheck(*variable, strlen(*variable)));
    }
    json_array_foreach(variables, i, one)
    {
        added =
            added && environment_add(env, hf_json_text(one, "name"), hf_json_text(one, "value"));
    }
    added = added && add_info(exec, env, options->cluster);
    exec->arguments = added ? vector(argv) : NULL;
    exec->variables = added ? vector(env) : NULL;
    return exec->arguments != NULL && exec->variables != NULL
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "no memory for an exec plugin");
}

/* interactiveMode: Never, IfAvailable (the default) or Always. The program may read from the
 * terminal only if there is one. */
static enum hf_status take_mode(struct hf_kube_exec *exec, const char *mode, struct hf_error *err)
{
    exec->is_talking = strcmp(mode, "Never") != 0 && isatty(STDIN_FILENO) == 1;
    if (strcmp(mode, "Always") == 0 && !exec->is_talking)
        return failed(
            exec, err,
            "requires user input (interactiveMode: Always), but standard input is not a terminal");
    if (mode[0] != '\0' && strcmp(mode, "Never") != 0 && strcmp(mode, "IfAvailable") != 0 &&
        strcmp(mode, "Always") != 0)
        return failed(exec, err,
                      "has interactiveMode '%.50s'; expected Never, IfAvailable or Always", mode);
    return HF_OK;
}

static enum hf_status take_options(struct hf_kube_exec *exec,
                                   const struct hf_kube_exec_options *options, struct hf_error *err)
{
    const char *command = hf_json_text(options->exec, "command");
    const char *version = hf_json_text(options->exec, "apiVersion");

    if (command[0] == '\0')
        return hf_error_set(err, HF_INVALID, "%.300s: the user's exec section has no command",
                            options->path);
    /* A name without a slash is looked for in PATH. */
    enum hf_status status = hf_kube_config_path(strchr(command, '/') != NULL ? options->path : "",
                                                command, exec->command, err);
    if (status != HF_OK)
        return status;
    if (strcmp(version, "client.authentication.k8s.io/v1") != 0 &&
        strcmp(version, "client.authentication.k8s.io/v1beta1") != 0)
        return failed(
            exec, err,
            "has apiVersion '%.60s'; expected client.authentication.k8s.io/v1 or v1beta1. "
            "Regenerate the kubeconfig with a newer release of the tool that wrote it",
            version);
    snprintf(exec->version, sizeof exec->version, "%s", version);
    status = take_mode(exec, hf_json_text(options->exec, "interactiveMode"), err);
    if (status != HF_OK)
        return status;
    exec->limit_ms = exec->is_talking ? HF_KUBE_EXEC_TALK_MS : HF_KUBE_EXEC_MS;
    if (options->limit_ms != 0)
        exec->limit_ms = options->limit_ms;
    exec->hint = hf_strdup(hf_json_text(options->exec, "installHint"));
    if (exec->hint == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for an exec plugin");
    return take_words(exec, options, err);
}

enum hf_status hf_kube_exec_new(struct hf_kube_exec **out_exec,
                                const struct hf_kube_exec_options *options, struct hf_error *err)
{
    struct hf_kube_exec *exec = hf_calloc(1, sizeof *exec);

    if (exec == NULL || uv_loop_init(&exec->loop) != 0) {
        hf_free(exec);
        return hf_error_set(err, HF_NO_MEMORY, "no memory for an exec plugin");
    }
    snprintf(exec->path, sizeof exec->path, "%s", options->path);
    enum hf_status status = take_options(exec, options, err);
    if (status == HF_OK)
        *out_exec = exec;
    else
        hf_kube_exec_free(exec);
    return status;
}

/* ------------------------------------------------------------------------------------- run */

static void done_cb(struct hf_program *program)
{
    HF_CONTAINER_OF(program, struct hf_kube_exec, program)->is_done = true;
}

static void run_start(struct hf_kube_exec *exec)
{
    hf_buf_init(&exec->output, HF_KUBE_EXEC_OUTPUT_MAX);
    exec->program = (struct hf_program){.output = &exec->output,
                                        .environment = exec->variables,
                                        .has_no_input = !exec->is_talking,
                                        .done = done_cb};
    exec->is_running = true;
    exec->is_done = false;
    hf_program_start(&exec->program, &exec->loop, exec->arguments, exec->limit_ms);
}

/* Checks the program's answer. Errors never quote it: it may hold a secret. */
static enum hf_status answer_check(const struct hf_kube_exec *exec, const json_t *answer,
                                   struct hf_error *err)
{
    const json_t *status = json_object_get(answer, "status");
    bool has_certificate = hf_json_text(status, "clientCertificateData")[0] != '\0';
    bool has_key = hf_json_text(status, "clientKeyData")[0] != '\0';

    if (!json_is_object(answer) || strcmp(hf_json_text(answer, "kind"), "ExecCredential") != 0)
        return failed(exec, err, "did not return an ExecCredential in JSON");
    if (strcmp(hf_json_text(answer, "apiVersion"), exec->version) != 0)
        return failed(
            exec, err,
            "returned an ExecCredential of version %.60s, but the kubeconfig specifies %s",
            hf_json_text(answer, "apiVersion"), exec->version);
    if (has_certificate != has_key)
        return failed(exec, err,
                      "returned a certificate without its key, or a key without its certificate");
    if (!has_key && hf_json_text(status, "token")[0] == '\0')
        return failed(exec, err, "returned neither a token nor a certificate");
    return HF_OK;
}

/* Judges a run that has ended. *out_status gets `status` of the ExecCredential. */
static enum hf_status run_outcome(const struct hf_kube_exec *exec, json_t **out_status,
                                  struct hf_error *err)
{
    const struct hf_program *p = &exec->program;

    if (p->error.status == HF_TIMEOUT)
        return failed(exec, err, "timed out after %llu s",
                      (unsigned long long)(exec->limit_ms + 999) / 1000);
    if (!p->has_started && exec->hint[0] != '\0')
        return failed(exec, err, "%s. %.250s", p->error.text, exec->hint);
    if (p->error.status != HF_OK)
        return failed(exec, err, "%s%s", p->error.text,
                      p->exit_code != 0 ? "; see its output above" : "");
    json_auto_t *answer = json_loadb((const char *)exec->output.data, exec->output.size, 0, NULL);
    enum hf_status status = answer_check(exec, answer, err);
    if (status == HF_OK)
        *out_status = json_incref(json_object_get(answer, "status"));
    return status;
}

enum hf_status hf_kube_exec_run(struct hf_kube_exec *exec, bool waits, json_t **out_status,
                                struct hf_error *err)
{
    *out_status = NULL;
    if (!exec->is_running)
        run_start(exec);
    if (waits || !exec->program.has_started)
        hf_loop_run_until(&exec->loop, &exec->is_done);
    else
        uv_run(&exec->loop, UV_RUN_NOWAIT);
    if (!exec->is_done)
        return HF_OK;
    exec->is_running = false;
    enum hf_status status = run_outcome(exec, out_status, err);
    hf_buf_release(&exec->output);
    return status;
}

bool hf_kube_exec_is_running(const struct hf_kube_exec *exec)
{
    return exec->is_running;
}

const char *hf_kube_exec_command(const struct hf_kube_exec *exec)
{
    return exec->command;
}

void hf_kube_exec_free(struct hf_kube_exec *exec)
{
    if (exec == NULL)
        return;
    if (exec->is_running) {
        hf_program_cancel(&exec->program);
        hf_loop_run_until(&exec->loop, &exec->is_done);
    }
    uv_loop_close(&exec->loop);
    hf_buf_release(&exec->output);
    json_decref(exec->words);
    hf_free(exec->arguments);
    hf_free(exec->variables);
    hf_free(exec->hint);
    hf_free(exec);
}
