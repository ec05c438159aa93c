/* Finds out how to reach the API server: its address, the authority to trust, and the
 * credentials. The first of these that exists counts:
 *
 *    1. the kubeconfig that the caller names
 *    2. the files in $KUBECONFIG
 *    3. ~/.kube/config
 *    4. the service account of the pod
 *
 * A kubeconfig can give a token, a file with a token, a certificate, or a program that gives one
 * of them (kubernetes_exec.h). Tokens of files and programs end, so hf_kube_access_refresh
 * renews them while the client runs. A token without TLS is refused at the start. */
#include "backends/kubernetes/kubernetes_access.h"

#include "backends/kubernetes/kubernetes_exec.h"
#include "backends/kubernetes/kubernetes_json.h"
#include "backends/kubernetes/kubernetes_selection.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/quantity.h"
#include "base/text.h"
#include "loop/clock.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* a program is asked for new credentials so long before the old ones end */
enum { EARLY_MS = 60 * 1000 };

/* Where Kubernetes mounts the service account of each pod. */
static const char pod_folder[] = "/var/run/secrets/kubernetes.io/serviceaccount";

/* ------------------------------------------------------------------------------- token */

/* Keeps the token as the value of the header, "Bearer <token>" (RFC 6750). The old one is freed:
 * no request may still borrow it. */
static enum hf_status token_set(struct hf_kube_access *access, struct hf_bytes token,
                                struct hf_error *err)
{
    size_t size = sizeof "Bearer " + token.size;
    char *text = hf_malloc(size);

    if (text == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for a token");
    snprintf(text, size, "Bearer %.*s", (int)token.size, (const char *)token.data);
    hf_free(access->authorization);
    access->authorization = text;
    access->changes++;
    return HF_OK;
}

/* Takes a token from a file or a program. When it is empty or damaged the old one stays in
 * place: it may still be valid. Blanks at the end are dropped, as files end with a line feed;
 * any other control character could split the header. */
static enum hf_status token_take(struct hf_kube_access *access, struct hf_bytes token,
                                 const char *source, struct hf_error *err)
{
    const char *old = access->authorization;

    while (token.size > 0 && token.data[token.size - 1] <= ' ')
        token.size--;
    if (token.size == 0)
        return hf_error_set(err, HF_INVALID, "%s: the file is empty", source);
    for (size_t i = 0; i < token.size; i++) {
        if (token.data[i] <= ' ' || token.data[i] >= 0x7f)
            return hf_error_set(err, HF_INVALID, "%s: contains no token", source);
    }
    return old != NULL && hf_bytes_equal(HF_BYTES_OF_STRING(old + strlen("Bearer ")), token)
               ? HF_OK
               : token_set(access, token, err);
}

static enum hf_status token_read(struct hf_kube_access *access, struct hf_error *err)
{
    hf_auto_buf struct hf_buf text = {0};
    enum hf_status status =
        hf_kube_file_read(&text, access->token_file, HF_KUBE_TOKEN_BYTES_MAX, err);

    return status == HF_OK ? token_take(access, hf_buf_bytes(&text), access->token_file, err)
                           : status;
}

/* ----------------------------------------------------------------------------- program */

static bool pem_take(struct hf_buf *out, const char *text)
{
    hf_buf_release(out);
    hf_buf_init(out, HF_KUBE_PEM_BYTES_MAX);
    return hf_buf_append_string(out, text);
}

/* Takes a certificate and its key from a program, if it differs from the last one.
 * access->certificates tells the owner of an HTTP client to open a new one. */
static enum hf_status certificate_take(struct hf_kube_access *access, const json_t *given,
                                       struct hf_error *err)
{
    const char *certificate = hf_json_text(given, "clientCertificateData");

    if (certificate[0] == '\0' ||
        hf_bytes_equal(hf_buf_bytes(&access->cert_pem), HF_BYTES_OF_STRING(certificate)))
        return HF_OK;
    /* An HTTP client keeps the certificate that it was opened with, and a client on the daemon's
     * loop stays open for good. The certificate would end there without a replacement. */
    if (access->on_loop)
        return hf_error_set(err, HF_INVALID,
                            "the kubeconfig's exec plugin %s returned a certificate, but the "
                            "daemon accepts only tokens from exec plugins",
                            hf_kube_exec_command(access->exec));
    access->certificates++;
    access->changes++;
    if (!pem_take(&access->cert_pem, certificate) ||
        !pem_take(&access->key_pem, hf_json_text(given, "clientKeyData")))
        return hf_error_set(err, HF_NO_MEMORY, "no memory for a certificate");
    return HF_OK;
}

/* When to run the program again, by the wall clock: a minute before the credentials end. If they
 * have ended already, by this machine's clock, the clock is probably wrong, and the program runs
 * again only after a refusal (401), not for each request. */
static uint64_t due_ms(uint64_t end_ms, uint64_t now_ms)
{
    if (end_ms <= now_ms)
        return UINT64_MAX;
    return end_ms > now_ms + EARLY_MS ? end_ms - EARLY_MS : end_ms;
}

/* Runs the program, or looks whether it has ended, and takes its credentials. waits: until it
 * ends; the loop thread must not. */
static enum hf_status exec_take(struct hf_kube_access *access, bool waits, struct hf_error *err)
{
    json_auto_t *given = NULL;
    enum hf_status status = hf_kube_exec_run(access->exec, waits, &given, err);

    if (status != HF_OK || given == NULL)
        return status;
    const char *token = hf_json_text(given, "token");
    status = certificate_take(access, given, err);
    if (status == HF_OK && token[0] != '\0')
        status =
            token_take(access, HF_BYTES_OF_STRING(token), hf_kube_exec_command(access->exec), err);
    access->exec_due_ms = due_ms(hf_kube_time(given, "expirationTimestamp"), hf_clock_wall_ms());
    return status;
}

/* On the loop thread one call starts the program, and a later one takes its outcome. That later
 * call may have no use for the error, so it is kept in exec_why for the call that has (after a
 * 401). A new run starts at most every HF_KUBE_TOKEN_FRESH_MS, also when the API server refuses
 * every token. */
static void exec_refresh_on_loop(struct hf_kube_access *access, bool is_due, uint64_t now_ms)
{
    bool is_running = hf_kube_exec_is_running(access->exec);
    bool has_run =
        access->token_read_ms != 0 && now_ms - access->token_read_ms < HF_KUBE_TOKEN_FRESH_MS;

    if (!is_running && (!is_due || has_run))
        return;
    if (!is_running)
        access->token_read_ms = now_ms;
    access->exec_why = (struct hf_error){0};
    exec_take(access, false, &access->exec_why);
}

/* is_due: the credentials end soon, or the API server has refused them. */
static void exec_refresh(struct hf_kube_access *access, bool is_refused, uint64_t now_ms,
                         struct hf_error *err)
{
    bool is_due = is_refused || hf_clock_wall_ms() >= access->exec_due_ms;

    if (access->on_loop)
        exec_refresh_on_loop(access, is_due, now_ms);
    else if (is_due)
        exec_take(access, true, err);
    if (is_refused && access->exec_why.text[0] != '\0')
        hf_error_set(err, HF_INVALID, "%s", access->exec_why.text);
}

bool hf_kube_access_refresh(struct hf_kube_access *access, bool is_refused, uint64_t now_ms,
                            struct hf_error *err)
{
    unsigned before = access->changes;

    if (access->exec != NULL) {
        exec_refresh(access, is_refused, now_ms, err);
    } else if (access->token_file[0] != '\0' &&
               (is_refused || now_ms - access->token_read_ms >= HF_KUBE_TOKEN_FRESH_MS)) {
        access->token_read_ms = now_ms;
        token_read(access, err);
    }
    return access->changes != before;
}

const char *hf_kube_access_source(const struct hf_kube_access *access)
{
    return access->exec != NULL ? hf_kube_exec_command(access->exec) : access->token_file;
}

/* -------------------------------------------------------------------------- kubeconfig */

/* Copies a text of the kubeconfig into a field of fixed size. A cut URL would lead elsewhere, so
 * a longer one is an error. */
static enum hf_status field_copy(char *out, size_t size, const json_t *object, const char *key,
                                 const char *path, struct hf_error *err)
{
    if ((size_t)snprintf(out, size, "%s", hf_json_text(object, key)) >= size)
        return hf_error_set(err, HF_INVALID, "%s: %s is longer than %zu bytes", path, key,
                            size - 1);
    return HF_OK;
}

/* Decodes a "…-data" field of the kubeconfig, which holds PEM as base64. */
static enum hf_status copy_pem(struct hf_buf *out, const json_t *object, const char *key,
                               const char *path, struct hf_error *err)
{
    const char *value = hf_json_text(object, key);

    if (value[0] == '\0')
        return HF_OK;
    hf_buf_init(out, HF_KUBE_PEM_BYTES_MAX);
    if (hf_base64_decode(out, value))
        return HF_OK;
    if (out->failed == HF_NO_MEMORY)
        return hf_error_set(err, HF_NO_MEMORY, "%s: no memory for %s", path, key);
    return hf_error_set(err, HF_INVALID, "%s: %s is not base64", path, key);
}

/* As in kubectl, a CA together with insecure-skip-tls-verify is an error. */
static enum hf_status load_verification(struct hf_kube_access *access, const json_t *cluster,
                                        const char *path, struct hf_error *err)
{
    static atomic_flag was_logged = ATOMIC_FLAG_INIT;
    const char *insecure = hf_json_text(cluster, "insecure-skip-tls-verify");
    const char *name = hf_json_text(cluster, "tls-server-name");

    if (insecure[0] != '\0' && !hf_truth_parse(insecure, &access->is_insecure))
        return hf_error_set(err, HF_INVALID, "%s: insecure-skip-tls-verify is not true or false",
                            path);
    if (access->is_insecure && (access->ca_file[0] != '\0' || access->ca_pem.size > 0))
        return hf_error_set(
            err, HF_INVALID,
            "%s: insecure-skip-tls-verify contradicts certificate-authority; remove "
            "one of them",
            path);
    if (name[strcspn(name, "/?#@[] ")] != '\0')
        return hf_error_set(err, HF_INVALID, "%s: tls-server-name is not a host name", path);
    if (access->is_insecure && !atomic_flag_test_and_set(&was_logged))
        hf_log_warn("kubernetes.not_verified", "server=%s", access->server);
    return field_copy(access->tls_name, sizeof access->tls_name, cluster, "tls-server-name", path,
                      err);
}

/* Takes the kubeconfig's `cluster`: address, proxy and authority. */
static enum hf_status load_cluster(struct hf_kube_access *access,
                                   const struct hf_kube_context *context, struct hf_error *err)
{
    const json_t *cluster = context->cluster;
    const char *path = context->cluster_path;

    enum hf_status status =
        field_copy(access->server, sizeof access->server, cluster, "server", path, err);
    if (status == HF_OK)
        status = field_copy(access->proxy, sizeof access->proxy, cluster, "proxy-url", path, err);
    if (status == HF_OK)
        status = hf_kube_config_path(path, hf_json_text(cluster, "certificate-authority"),
                                     access->ca_file, err);
    if (status == HF_OK)
        status = copy_pem(&access->ca_pem, cluster, "certificate-authority-data", path, err);
    if (status != HF_OK)
        return status;
    if (strncmp(access->server, "https://", 8) != 0 && strncmp(access->server, "http://", 7) != 0)
        return hf_error_set(err, HF_INVALID, "%s: the cluster's server is not an http or https URL",
                            path);
    access->server[hf_path_size(access->server, 0)] = '\0';
    return load_verification(access, cluster, path, err);
}

/* Refuses what is not supported, by name. If it were ignored, calls would go out under another
 * identity than kubectl's. */
static enum hf_status check_user(const json_t *user, const char *path, struct hf_error *err)
{
    static const char *const refused[][2] = {
        {"auth-provider", "auth-provider is not supported: use a tokenFile or a certificate"},
        {"username", "username and password are not supported: use a token or a certificate"},
        {"as", "impersonation (as) is not supported"},
        {"as-uid", "impersonation (as-uid) is not supported"},
        {"as-groups", "impersonation (as-groups) is not supported"},
    };

    for (size_t i = 0; i < HF_COUNT_OF(refused); i++) {
        const json_t *found = json_object_get(user, refused[i][0]);
        if (found != NULL && !json_is_null(found) &&
            json_string_length(found) + !json_is_string(found) > 0)
            return hf_error_set(err, HF_INVALID, "%s: %s", path, refused[i][1]);
    }
    return HF_OK;
}

/* Adds the authority as base64 of its PEM text. ExecCredential takes the bytes and no name of a
 * file. */
static enum hf_status authority_json(const struct hf_kube_access *access, json_t *cluster,
                                     struct hf_error *err)
{
    hf_auto_buf struct hf_buf file = {0};
    hf_auto_buf struct hf_buf text = HF_BUF(2 * HF_KUBE_PEM_BYTES_MAX);
    enum hf_status status = HF_OK;

    if (access->ca_pem.size == 0 && access->ca_file[0] == '\0')
        return HF_OK;
    if (access->ca_pem.size == 0)
        status = hf_kube_file_read(&file, access->ca_file, HF_KUBE_PEM_BYTES_MAX, err);
    if (status != HF_OK)
        return status;
    if (!hf_base64_encode(&text, hf_buf_bytes(file.size > 0 ? &file : &access->ca_pem)) ||
        json_object_set_new(cluster, "certificate-authority-data",
                            json_stringn((const char *)text.data, text.size)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for a certificate");
    return HF_OK;
}

/* Builds spec.cluster of ExecCredential, for programs that ask for it (provideClusterInfo). Its
 * `config` is what the kubeconfig keeps for the program under extensions. NULL: failed, err says
 * why. */
static json_t *cluster_json(const struct hf_kube_access *access, const json_t *cluster,
                            struct hf_error *err)
{
    json_t *json = json_pack("{s:s}", "server", access->server);
    const json_t *extension;
    size_t i;

    if (access->proxy[0] != '\0')
        json_object_set_new(json, "proxy-url", json_string(access->proxy));
    if (access->tls_name[0] != '\0')
        json_object_set_new(json, "tls-server-name", json_string(access->tls_name));
    if (access->is_insecure)
        json_object_set_new(json, "insecure-skip-tls-verify", json_true());
    json_array_foreach(json_object_get(cluster, "extensions"), i, extension)
    {
        if (strcmp(hf_json_text(extension, "name"), "client.authentication.k8s.io/exec") == 0)
            json_object_set(json, "config", json_object_get(extension, "extension"));
    }
    if (json == NULL)
        hf_error_set(err, HF_NO_MEMORY, "no memory for a cluster");
    if (json != NULL && authority_json(access, json, err) == HF_OK)
        return json;
    json_decref(json);
    return NULL;
}

/* Runs the program once at the start, so that a missing or failing one is reported then. */
static enum hf_status load_exec(struct hf_kube_access *access,
                                const struct hf_kube_context *context, struct hf_error *err)
{
    struct hf_kube_exec_options options = {.exec = json_object_get(context->user, "exec"),
                                           .path = context->user_path};
    json_auto_t *cluster = NULL;

    if (strcmp(hf_json_text(options.exec, "provideClusterInfo"), "true") == 0) {
        cluster = cluster_json(access, context->cluster, err);
        if (cluster == NULL)
            return HF_INVALID;
    }
    options.cluster = cluster;
    enum hf_status status = hf_kube_exec_new(&access->exec, &options, err);
    return status == HF_OK ? exec_take(access, true, err) : status;
}

/* Takes the kubeconfig's `user`. Of several sources for a token the first one counts: tokenFile,
 * token, exec. A certificate is sent beside any of them. */
static enum hf_status load_user(struct hf_kube_access *access,
                                const struct hf_kube_context *context, struct hf_error *err)
{
    const json_t *user = context->user;
    const char *path = context->user_path;
    const char *token = hf_json_text(user, "token");
    const struct {
        const char *key;
        char *file;
    } files[] = {{"client-certificate", access->cert_file},
                 {"client-key", access->key_file},
                 {"tokenFile", access->token_file}};
    enum hf_status status = check_user(user, path, err);

    for (size_t i = 0; status == HF_OK && i < HF_COUNT_OF(files); i++)
        status = hf_kube_config_path(path, hf_json_text(user, files[i].key), files[i].file, err);
    if (status == HF_OK)
        status = copy_pem(&access->cert_pem, user, "client-certificate-data", path, err);
    if (status == HF_OK)
        status = copy_pem(&access->key_pem, user, "client-key-data", path, err);
    if (status != HF_OK)
        return status;
    if (access->token_file[0] != '\0') {
        access->token_read_ms = hf_clock_now_ms();
        return token_read(access, err);
    }
    if (token[0] != '\0') {
        if (strlen(token) > HF_KUBE_TOKEN_BYTES_MAX)
            return hf_error_set(err, HF_INVALID, "%s: the token is too long", path);
        return token_set(access, HF_BYTES_OF_STRING(token), err);
    }
    return json_is_object(json_object_get(user, "exec")) ? load_exec(access, context, err) : HF_OK;
}

/* Reads one kubeconfig, or a list of them. A token over plain http could be read by anyone on
 * the way, so it is refused. */
static enum hf_status from_config(struct hf_kube_access *access, const char *path, bool is_list,
                                  const char *name, struct hf_error *err)
{
    struct hf_kube_context context;
    enum hf_status status = hf_kube_context_read(&context, path, is_list, name, err);

    if (status == HF_OK) {
        memcpy(access->lease_namespace, context.namespace_, sizeof context.namespace_);
        status = load_cluster(access, &context, err);
    }
    if (status == HF_OK)
        status = load_user(access, &context, err);
    if (status == HF_OK && access->authorization != NULL &&
        strncmp(access->server, "https://", 8) != 0)
        status = hf_error_set(err, HF_INVALID, "%s: a token requires an https server URL",
                              context.user_path);
    hf_kube_context_release(&context);
    if (status != HF_OK)
        hf_kube_access_release(access);
    return status;
}

enum hf_status hf_kube_access_from_file(struct hf_kube_access *access, const char *path,
                                        const char *context, struct hf_error *err)
{
    return from_config(access, path, false, context, err);
}

/* --------------------------------------------------------------------------------- pod */

enum hf_status hf_kube_access_from_pod(struct hf_kube_access *access, const char *folder,
                                       struct hf_error *err)
{
    const char *host = getenv("KUBERNETES_SERVICE_HOST");
    const char *port = getenv("KUBERNETES_SERVICE_PORT");
    char path[HF_KUBE_PATH_MAX + 1];
    hf_auto_buf struct hf_buf content = {0};
    enum hf_status status;

    if (folder == NULL || folder[0] == '\0')
        folder = pod_folder;
    if (host == NULL || host[0] == '\0' || port == NULL || port[0] == '\0')
        return hf_error_set(err, HF_INVALID,
                            "not in a pod (KUBERNETES_SERVICE_HOST is not set), and no kubeconfig "
                            "was given");
    if (strlen(folder) + sizeof "/namespace" > sizeof path || strlen(host) + strlen(port) > 500)
        return hf_error_set(
            err, HF_INVALID,
            "the service account's directory or the API server's host name is too long");
    snprintf(access->server, sizeof access->server,
             strchr(host, ':') != NULL ? "https://[%s]:%s" : "https://%s:%s", host, port);
    snprintf(access->ca_file, sizeof access->ca_file, "%s/ca.crt", folder);
    snprintf(access->token_file, sizeof access->token_file, "%s/token", folder);
    status = token_read(access, err);
    access->token_read_ms = hf_clock_now_ms();
    snprintf(path, sizeof path, "%s/namespace", folder);
    if (status == HF_OK)
        status = hf_kube_file_read(&content, path, HF_KUBE_NAMESPACE_MAX + 1, err);
    if (status == HF_OK) {
        snprintf(access->lease_namespace, sizeof access->lease_namespace, "%.*s", (int)content.size,
                 (const char *)content.data);
        access->lease_namespace[strcspn(access->lease_namespace, "\r\n ")] = '\0';
    }
    if (status != HF_OK)
        hf_kube_access_release(access);
    return status;
}

/* A function of its own: within the functions around it `access` is a parameter and hides the
 * call. */
static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

enum source { SOURCE_FILE, SOURCE_LIST, SOURCE_POD, SOURCE_NONE };

/* *out_path is the kubeconfig or the list. `home` receives the path of the default file. */
static enum source source_of(const struct hf_kube_lookup *lookup, char home[HF_KUBE_PATH_MAX + 1],
                             const char **out_path)
{
    if ((*out_path = hf_text_or(lookup->kubeconfig, NULL)) != NULL)
        return SOURCE_FILE;
    if ((*out_path = hf_text_or(getenv("KUBECONFIG"), NULL)) != NULL)
        return SOURCE_LIST;
    snprintf(home, HF_KUBE_PATH_MAX + 1, "%.4000s/.kube/config", hf_text_or(getenv("HOME"), ""));
    *out_path = home;
    if (hf_text_or(lookup->context, NULL) == NULL && getenv("KUBERNETES_SERVICE_HOST") != NULL &&
        (lookup->prefers_pod || !exists(home) || hf_kube_config_selects_nothing(home)))
        return SOURCE_POD;
    return exists(home) ? SOURCE_FILE : SOURCE_NONE;
}

void hf_kube_selection_find(const struct hf_kube_lookup *lookup, struct hf_kube_selection *out)
{
    char home[HF_KUBE_PATH_MAX + 1];
    struct hf_kube_context merged = {0};
    struct hf_kube_context alone = {0};
    const char *path;

    const enum source source = source_of(lookup, home, &path);
    *out = (struct hf_kube_selection){.file = ""};
    snprintf(out->context, sizeof out->context, "%s", hf_text_or(lookup->context, ""));
    if (source != SOURCE_FILE && source != SOURCE_LIST)
        return;
    if (out->context[0] == '\0')
        hf_kube_config_current(path, source == SOURCE_LIST, out);
    if (source == SOURCE_FILE || strchr(path, ':') == NULL)
        snprintf(out->file, sizeof out->file, "%s", path);
    else if (hf_kube_context_read(&merged, path, true, out->context, NULL) == HF_OK &&
             hf_kube_context_read(&alone, merged.cluster_path, false, out->context, NULL) ==
                 HF_OK &&
             json_equal(merged.cluster, alone.cluster) && json_equal(merged.user, alone.user) &&
             strcmp(merged.namespace_, alone.namespace_) == 0)
        memcpy(out->file, merged.cluster_path, sizeof out->file);
    hf_kube_context_release(&merged);
    hf_kube_context_release(&alone);
}

enum hf_status hf_kube_access_find(struct hf_kube_access *access,
                                   const struct hf_kube_lookup *lookup, struct hf_error *err)
{
    const char *context = hf_text_or(lookup->context, NULL);
    char home[HF_KUBE_PATH_MAX + 1];
    const char *path;

    const enum source source = source_of(lookup, home, &path);
    if (source == SOURCE_FILE)
        return hf_kube_access_from_file(access, path, context, err);
    if (source == SOURCE_LIST)
        return from_config(access, path, true, context, err);
    if (source == SOURCE_POD)
        return hf_kube_access_from_pod(access, lookup->pod_folder, err);
    if (context != NULL)
        return hf_error_set(err, HF_INVALID,
                            "no context '%.100s': no kubeconfig was given, KUBECONFIG is not set, "
                            "and %.200s does not exist; specify a kubeconfig or omit the context",
                            context, path);
    return hf_error_set(err, HF_INVALID,
                        "no access to Kubernetes: use --kubeconfig FILE, or set KUBECONFIG");
}

/* ------------------------------------------------------------------------------ client */

/* Few connections are enough: one call at a time and a watch. */
struct hf_http_client_options hf_kube_access_client(const struct hf_kube_access *access)
{
    return (struct hf_http_client_options){
        .connections_max = 4,
        .queue_max = 8,
        .ca_file = access->ca_file,
        .ca_pem = hf_buf_bytes(&access->ca_pem),
        .tls_name = access->tls_name,
        .is_insecure = access->is_insecure,
        .cert_file = access->cert_file,
        .key_file = access->key_file,
        .cert_pem = hf_buf_bytes(&access->cert_pem),
        .key_pem = hf_buf_bytes(&access->key_pem),
        .proxy = hf_text_or(access->proxy, NULL),
    };
}

size_t hf_kube_access_headers(const struct hf_kube_access *access, const char *accept,
                              bool has_body, struct hf_http_header out[HF_KUBE_HEADERS_MAX])
{
    size_t count = 0;

    out[count++] = (struct hf_http_header){"Accept", accept};
    if (access->authorization != NULL)
        out[count++] = (struct hf_http_header){"Authorization", access->authorization};
    if (has_body)
        out[count++] = (struct hf_http_header){"Content-Type", "application/json"};
    return count;
}

void hf_kube_access_release(struct hf_kube_access *access)
{
    hf_buf_release(&access->ca_pem);
    hf_buf_release(&access->cert_pem);
    hf_buf_release(&access->key_pem);
    hf_free(access->authorization);
    hf_kube_exec_free(access->exec);
    *access = (struct hf_kube_access){0};
}
