#include "cli/common/contexts.h"

#include "backends/common/new_entry.h"
#include "backends/kubernetes/kubernetes_config.h"
#include "backends/kubernetes/kubernetes_documents.h"
#include "base/memory.h"
#include "base/secret_text.h"
#include "cli/common/installation.h"
#include "cli/common/output.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_SIZE = 4096, FILE_BYTES_MAX = 1024 * 1024 };

enum setting_type { TEXT, FILE_NAME, FLAG, TEXTS, DIRECTORIES };

static const struct setting {
    const char *name;
    enum setting_type type;
} settings[] = {{"endpoint", TEXT},       {"namespace", TEXT},       {"ca-file", FILE_NAME},
                {"cert-file", FILE_NAME}, {"key-file", FILE_NAME},   {"token-file", FILE_NAME},
                {"storage", DIRECTORIES}, {"ha-services", TEXTS},    {"kubeconfig", FILE_NAME},
                {"all-namespaces", FLAG}, {"flink-conf", FILE_NAME}, {"config", FILE_NAME}};

/* ------------------------------------------------------------------------------- the file */

static enum hf_status folder_of(char out[PATH_SIZE], struct hf_error *err)
{
    const char *base = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    bool given = base != NULL && base[0] == '/';

    if (!given && (home == NULL || home[0] == '\0'))
        return hf_error_set(err, HF_NOT_FOUND, "cannot locate the contexts file: $HOME is not set");
    int n = snprintf(out, PATH_SIZE, "%s%s/holdfast", given ? base : home, given ? "" : "/.config");
    return n < PATH_SIZE - 32 ? HF_OK : hf_error_set(err, HF_INVALID, "$HOME is too long");
}

enum hf_status hf_contexts_path(char out[HF_CONTEXTS_PATH_SIZE], struct hf_error *err)
{
    char folder[PATH_SIZE];
    enum hf_status status = folder_of(folder, err);

    if (status == HF_OK)
        snprintf(out, HF_CONTEXTS_PATH_SIZE, "%s/contexts.yaml", folder);
    return status;
}

const json_t *hf_contexts_find(const json_t *contexts, const char *name, struct hf_error *err)
{
    const json_t *context = json_object_get(json_object_get(contexts, "contexts"), name);

    if (context == NULL)
        hf_error_set(err, HF_NOT_FOUND,
                     "there is no context '%s'; `holdfast context` lists the contexts", name);
    return context;
}

static enum hf_status on_document(void *arg, json_t *document)
{
    json_t **out = arg;

    if (*out == NULL)
        *out = json_incref(document);
    return HF_OK;
}

/* Without a file *out stays as it is. */
static enum hf_status read_file(const char *path, json_t **out, struct hf_error *err)
{
    struct hf_buf bytes;

    if (access(path, F_OK) != 0 && errno == ENOENT)
        return HF_OK;
    if (hf_kube_file_read(&bytes, path, FILE_BYTES_MAX, err) != HF_OK)
        return err->status;
    enum hf_status status = hf_kube_documents(hf_buf_bytes(&bytes), on_document, out, err);
    hf_buf_release(&bytes);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "%s", path);
}

/* "~/ops.token" and "ops.token", as people write them: the second is beside the file. */
static json_t *whole_path(const char *folder, const char *path)
{
    const char *home = getenv("HOME");
    bool of_home = strncmp(path, "~/", 2) == 0 && home != NULL;

    if (path[0] == '/')
        return json_string(path);
    return json_sprintf("%s/%s", of_home ? home : folder, of_home ? path + 2 : path);
}

/* A single text is a list with one entry. A relative directory is rejected, because a command
 * deletes files in it. */
static enum hf_status check_list(const struct setting *setting, json_t *context,
                                 struct hf_error *err)
{
    json_t *list = json_object_get(context, setting->name);
    const json_t *entry;
    size_t i;

    if (!json_is_array(list)) {
        list = json_pack("[O]", list);
        json_object_set_new(context, setting->name, list);
    }
    if (json_array_size(list) > HF_CLI_OPTIONS_MAX)
        return hf_error_set(err, HF_INVALID, "%s has more than %d entries", setting->name,
                            HF_CLI_OPTIONS_MAX);
    json_array_foreach(list, i, entry)
    {
        const char *text = json_string_value(entry);
        if (text == NULL)
            return hf_error_set(err, HF_INVALID, "%s must be a list of strings", setting->name);
        if (hf_secret_is_in_uri(text))
            return hf_error_set(err, HF_INVALID, "%s: " HF_SECRET_IN_URI, setting->name);
        if (setting->type == DIRECTORIES && text[0] != '/' && strstr(text, ":/") == NULL)
            return hf_error_set(err, HF_INVALID, "%s '%.200s' must be a URI or an absolute path",
                                setting->name, text);
    }
    return HF_OK;
}

static enum hf_status check_setting(const char *folder, json_t *context, const char *key,
                                    struct hf_error *err)
{
    const json_t *value = json_object_get(context, key);
    const struct setting *setting = settings;

    while (setting < settings + HF_COUNT_OF(settings) && strcmp(setting->name, key) != 0)
        setting++;
    if (setting == settings + HF_COUNT_OF(settings))
        return hf_error_set(err, HF_INVALID,
                            "unknown setting '%s'; use endpoint, namespace, ca-file, cert-file, "
                            "key-file, token-file, storage, ha-services, kubeconfig, "
                            "all-namespaces, flink-conf or config",
                            key);
    if (json_is_null(value))
        json_object_del(context, key);
    else if (setting->type == TEXTS || setting->type == DIRECTORIES)
        return check_list(setting, context, err);
    else if (setting->type == FLAG && !json_is_boolean(value))
        return hf_error_set(err, HF_INVALID, "%s must be true or false", key);
    else if (setting->type != FLAG && !json_is_string(value))
        return hf_error_set(err, HF_INVALID, "%s must be a string; put it in quotes", key);
    else if (setting->type == FILE_NAME)
        json_object_set_new(context, key, whole_path(folder, json_string_value(value)));
    return HF_OK;
}

static enum hf_status check_context(const char *folder, const char *name, json_t *context,
                                    struct hf_error *err)
{
    const char *key;
    json_t *value;
    void *next;

    if (!json_is_object(context))
        return hf_error_set(err, HF_INVALID, "context '%s' has no settings", name);
    json_object_foreach_safe(context, next, key, value)
    {
        if (check_setting(folder, context, key, err) != HF_OK)
            return hf_error_wrap(err, HF_INVALID, "context '%s'", name);
    }
    return HF_OK;
}

static enum hf_status check_file(const char *folder, json_t *file, struct hf_error *err)
{
    const json_t *current = json_object_get(file, "current");
    const char *name;
    json_t *context;

    if (!json_is_object(file))
        return hf_error_set(err, HF_INVALID, "expected a mapping with the key `contexts`");
    if (json_object_get(file, "contexts") == NULL ||
        json_is_null(json_object_get(file, "contexts")))
        json_object_set_new(file, "contexts", json_object());
    json_t *contexts = json_object_get(file, "contexts");
    if (!json_is_object(contexts))
        return hf_error_set(err, HF_INVALID,
                            "`contexts` must map each context name to its settings");
    if (current != NULL && !json_is_null(current) && !json_is_string(current))
        return hf_error_set(err, HF_INVALID, "`current` must be the name of a context, in quotes");
    json_object_foreach(contexts, name, context)
    {
        if (check_context(folder, name, context, err) != HF_OK)
            return err->status;
    }
    return HF_OK;
}

enum hf_status hf_contexts_load(json_t **out_contexts, struct hf_error *err)
{
    char folder[PATH_SIZE] = "";
    char path[PATH_SIZE + 32] = "";
    json_auto_t *file = NULL;

    enum hf_status status = folder_of(folder, err);
    if (status == HF_OK) {
        snprintf(path, sizeof path, "%s/contexts.yaml", folder);
        status = read_file(path, &file, err);
    }
    if (status != HF_OK && status != HF_NOT_FOUND) /* $HOME need not be set */
        return status;
    if (file == NULL)
        file = json_object();
    if (check_file(folder, file, err) != HF_OK)
        return hf_error_wrap(err, HF_INVALID, "%s", path);
    *out_contexts = json_incref(file);
    return HF_OK;
}

/* A link is followed, since people keep such files in a repository of their own. */
enum hf_status hf_contexts_save(const json_t *contexts, struct hf_error *err)
{
    char folder[PATH_SIZE];
    char path[PATH_SIZE + 32];
    char real[PATH_MAX];
    char fresh[PATH_MAX + 64];

    enum hf_status status = folder_of(folder, err);
    if (status != HF_OK)
        return status;
    char *slash = strrchr(folder, '/');
    *slash = '\0';
    if (mkdir(folder, 0700) == 0) /* ~/.config, on a new machine */
        hf_new_entry_give(-1, folder);
    *slash = '/';
    if (mkdir(folder, 0700) == 0)
        hf_new_entry_give(-1, folder);
    snprintf(path, sizeof path, "%s/contexts.yaml", folder);
    const char *target = realpath(path, real) != NULL ? real : path;
    snprintf(fresh, sizeof fresh, "%s.XXXXXX", target);
    int fd = mkostemp(fresh, O_CLOEXEC); /* mode 600 */
    if (fd >= 0)
        hf_new_entry_give(fd, fresh);
    FILE *out = fd >= 0 ? fdopen(fd, "w") : NULL;
    bool written =
        out != NULL && hf_cli_dump_yaml(out, contexts) && fflush(out) == 0 && fsync(fd) == 0;
    if (out != NULL)
        written = fclose(out) == 0 && written;
    if (!written || rename(fresh, target) != 0) {
        status = hf_error_set(err, HF_INVALID, "%s: %s", path, strerror(errno));
        unlink(fresh);
    }
    return status;
}

/* --------------------------------------------------------------------------- what is meant */

/* Flink's settings have ';' between endpoints, and "host:port" is http. */
bool hf_cli_endpoints_take(struct hf_cli *cli, const char *text)
{
    static const char separators[] = ",; ";
    /* Each endpoint grows by "http://" at most, and takes three characters at
     * least, with what is between. */
    size_t size = strlen(text) * 4 + 16;
    char *save = NULL;

    hf_free(cli->endpoint_storage);
    cli->endpoint_count = 0;
    cli->endpoint_storage = hf_malloc(size);
    char *words = hf_strdup(text);
    char *to = cli->endpoint_storage;
    bool fine = to != NULL && words != NULL;
    for (char *one = fine ? strtok_r(words, separators, &save) : NULL; fine && one != NULL;
         one = strtok_r(NULL, separators, &save)) {
        bool is_url = strncasecmp(one, "http://", 7) == 0 || strncasecmp(one, "https://", 8) == 0;
        size_t n = strlen(one);
        for (char *c = one; is_url && *c != ':'; c++)
            *c = (char)tolower((unsigned char)*c);
        while (n > 0 && one[n - 1] == '/')
            n--;
        fine = cli->endpoint_count < HF_CLI_ENDPOINTS_MAX &&
               (is_url ? n >= 8 : strstr(one, "://") == NULL && strchr(one, ':') > one);
        if (!fine)
            break;
        cli->endpoints[cli->endpoint_count++] = to;
        to += snprintf(to, size - (size_t)(to - cli->endpoint_storage), "%s%.*s",
                       is_url ? "" : "http://", (int)n, one) +
              1;
    }
    hf_free(words);
    return fine && cli->endpoint_count > 0;
}

/* An empty variable counts as not set: `HOLDFAST_CA_FILE= holdfast …` switches
 * it off. */
static const char *environment_text(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* *out is NULL when no context is in use. */
static enum hf_status context_in_use(struct hf_cli *cli, const json_t **out, struct hf_error *err)
{
    const char *name = cli->opt.holdfast_context != NULL ? cli->opt.holdfast_context
                                                         : environment_text("HOLDFAST_CONTEXT");

    *out = NULL;
    enum hf_status status = hf_contexts_load(&cli->contexts, err);
    if (status != HF_OK)
        return status;
    if (name == NULL)
        name = hf_cli_text(cli->contexts, "current", "");
    if (name[0] == '\0')
        return HF_OK;
    *out = hf_contexts_find(cli->contexts, name, err);
    return *out != NULL ? hf_installation_new(name, *out, &cli->installation, err) : HF_NOT_FOUND;
}

/* One common address suffices, because a command line may name a single replica. */
static bool is_other_daemon(const struct hf_cli *cli, const char *saved)
{
    struct hf_cli own = {.endpoint_count = 0};
    bool is_other = true;

    (void)!hf_cli_endpoints_take(&own, saved);
    for (size_t i = 0; i < own.endpoint_count; i++) {
        for (size_t k = 0; k < cli->endpoint_count; k++)
            is_other = is_other && strcmp(own.endpoints[i], cli->endpoints[k]) != 0;
    }
    hf_free(own.endpoint_storage);
    return is_other;
}

static void take_if_missing(const char **member, const char *value)
{
    if (*member == NULL)
        *member = value;
}

/* Certificates and tokens of a context go to its own endpoints only: another one, which an option
 * or a variable names, may be anybody's. */
enum hf_status hf_cli_installation_take(struct hf_cli *cli, struct hf_error *err)
{
    struct hf_cli_access *access = &cli->access;
    const char *endpoint = environment_text("HOLDFAST_ENDPOINT");
    const char *where = "$HOLDFAST_ENDPOINT";
    const json_t *context;

    enum hf_status status = context_in_use(cli, &context, err);
    if (status != HF_OK)
        return status;
    bool is_of_context = cli->endpoint_count == 0 && endpoint == NULL;
    if (is_of_context) {
        endpoint = hf_cli_text(context, "endpoint", NULL);
        where = "the context's endpoint";
    }
    cli->endpoints_are_given = cli->endpoint_count > 0 || endpoint != NULL;
    if (cli->endpoint_count == 0 &&
        !hf_cli_endpoints_take(cli, endpoint != NULL ? endpoint : "http://127.0.0.1:7070"))
        return hf_error_set(err, HF_INVALID, "%s '%s' is not a list of http://host:port", where,
                            endpoint);
    if (!is_of_context && hf_cli_text(context, "endpoint", NULL) != NULL)
        cli->installation->has_other_daemon =
            is_other_daemon(cli, hf_cli_text(context, "endpoint", ""));
    if (access->token_file == NULL)
        access->token = environment_text("HOLDFAST_TOKEN");
    take_if_missing(&access->ca_file, environment_text("HOLDFAST_CA_FILE"));
    take_if_missing(&access->cert_file, environment_text("HOLDFAST_CERT_FILE"));
    take_if_missing(&access->key_file, environment_text("HOLDFAST_KEY_FILE"));
    take_if_missing(&access->token_file, environment_text("HOLDFAST_TOKEN_FILE"));
    if (is_of_context) {
        take_if_missing(&access->ca_file, hf_cli_text(context, "ca-file", NULL));
        take_if_missing(&access->cert_file, hf_cli_text(context, "cert-file", NULL));
        take_if_missing(&access->key_file, hf_cli_text(context, "key-file", NULL));
        take_if_missing(&access->token_file, hf_cli_text(context, "token-file", NULL));
    }
    take_if_missing(&cli->namespace_, environment_text("HOLDFAST_NAMESPACE"));
    take_if_missing(&cli->namespace_, hf_cli_text(context, "namespace", NULL));
    cli->namespace_is_given = cli->namespace_ != NULL;
    take_if_missing(&cli->namespace_, "default");
    return HF_OK;
}
