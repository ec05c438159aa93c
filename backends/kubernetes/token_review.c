/* Asks a Kubernetes API server who a token belongs to, by a TokenReview
 * (authentication.k8s.io/v1). rpc/ uses this to let JobManagers in with the service account of
 * their pod.
 *
 * Each review takes a client from a pool, or opens one, asks, and gives the client back: its
 * connection is kept for the next review. So as many reviews run at a time as there are worker
 * threads. */
#include "backends/kubernetes/token_review.h"

#include "backends/kubernetes/kubernetes_client.h"
#include "base/memory.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define REVIEWS_PATH "/apis/authentication.k8s.io/v1/tokenreviews"
#define ACCOUNT_PREFIX "system:serviceaccount:"

/* The pool: clients that are not in use, with their open connections. `lock` guards count and
 * clients. */
struct hf_token_reviewer {
    const struct hf_config *config;
    uint64_t call_ms;
    unsigned threads;
    pthread_mutex_t lock;
    unsigned count; /* of clients in the pool */
    struct hf_kube_client *clients[];
};

struct hf_token_reviewer *hf_token_reviewer_new(const struct hf_config *config, uint64_t call_ms,
                                                unsigned threads)
{
    struct hf_token_reviewer *reviewer =
        hf_calloc(1, sizeof *reviewer + threads * sizeof reviewer->clients[0]);

    if (reviewer == NULL)
        return NULL;
    reviewer->config = config;
    reviewer->call_ms = call_ms;
    reviewer->threads = threads;
    pthread_mutex_init(&reviewer->lock, NULL);
    return reviewer;
}

void hf_token_reviewer_free(struct hf_token_reviewer *reviewer)
{
    if (reviewer == NULL)
        return;
    while (reviewer->count > 0)
        hf_kube_client_close(reviewer->clients[--reviewer->count]);
    pthread_mutex_destroy(&reviewer->lock);
    hf_free(reviewer);
}

/* Takes a client out of the pool, or opens a new one, which reads files and may block. */
static enum hf_status client_take(struct hf_token_reviewer *reviewer,
                                  struct hf_kube_client **out_client, struct hf_error *err)
{
    struct hf_kube_client_options options = {.kubeconfig = reviewer->config->token_kubeconfig,
                                             .context = reviewer->config->token_context,
                                             .prefers_pod = true,
                                             .call_ms = reviewer->call_ms};

    pthread_mutex_lock(&reviewer->lock);
    *out_client = reviewer->count > 0 ? reviewer->clients[--reviewer->count] : NULL;
    pthread_mutex_unlock(&reviewer->lock);
    return *out_client != NULL ? HF_OK : hf_kube_client_open(out_client, &options, err);
}

/* Puts a client back. After a failure it is closed: the next review then reads again where the
 * API server is, and the credentials. */
static void client_give_back(struct hf_token_reviewer *reviewer, struct hf_kube_client *client,
                             bool answered)
{
    pthread_mutex_lock(&reviewer->lock);
    bool keep = answered && reviewer->count < reviewer->threads;
    if (keep)
        reviewer->clients[reviewer->count++] = client;
    pthread_mutex_unlock(&reviewer->lock);
    if (!keep)
        hf_kube_client_close(client);
}

/* Reads the user name of a service account, "system:serviceaccount:NAMESPACE:NAME". False: a
 * person, a node or another kind of user. */
static bool account_read(const char *user, struct hf_token_account *account)
{
    size_t prefix = strlen(ACCOUNT_PREFIX);

    if (user == NULL || strncmp(user, ACCOUNT_PREFIX, prefix) != 0)
        return false;
    const char *ns = user + prefix;
    const char *colon = strchr(ns, ':');
    if (colon == NULL || colon == ns || colon[1] == '\0' ||
        (size_t)(colon - ns) > HF_TOKEN_ACCOUNT_MAX || strlen(colon + 1) > HF_TOKEN_ACCOUNT_MAX)
        return false;
    snprintf(account->ns, sizeof account->ns, "%.*s", (int)(colon - ns), ns);
    snprintf(account->name, sizeof account->name, "%s", colon + 1);
    return true;
}

/* The token must be meant for this daemon, or one stolen from another service would open it. An
 * API server that does not know audiences leaves them out of its answer, and the token is
 * refused. */
static bool is_for_us(const json_t *status, const char *audience)
{
    const json_t *audiences = json_object_get(status, "audiences");

    for (size_t i = 0; i < json_array_size(audiences); i++) {
        const char *one = json_string_value(json_array_get(audiences, i));
        if (one != NULL && strcmp(one, audience) == 0)
            return true;
    }
    return false;
}

/* All three must hold: a valid token, for this audience, of a service account. */
static enum hf_status answer_read(const json_t *answer, const char *audience,
                                  struct hf_token_account *out_account, struct hf_error *err)
{
    const json_t *status = json_object_get(answer, "status");
    const json_t *user = json_object_get(json_object_get(status, "user"), "username");

    if (!json_is_true(json_object_get(status, "authenticated")))
        return hf_error_set(err, HF_UNAUTHENTICATED, "Kubernetes did not authenticate this token");
    if (!is_for_us(status, audience))
        return hf_error_set(err, HF_UNAUTHENTICATED, "the token is not for the audience '%s'",
                            audience);
    if (!account_read(json_string_value(user), out_account))
        return hf_error_set(err, HF_UNAUTHENTICATED,
                            "the token does not belong to a service account");
    return HF_OK;
}

enum hf_status hf_token_review(struct hf_token_reviewer *reviewer, const char *token,
                               struct hf_token_account *out_account, struct hf_error *err)
{
    const char *audience = reviewer->config->token_audience;
    struct hf_kube_client *client;

    json_auto_t *body =
        json_pack("{s:s, s:s, s:{s:s, s:[s]}}", "apiVersion", "authentication.k8s.io/v1", "kind",
                  "TokenReview", "spec", "token", token, "audiences", audience);
    if (body == NULL) /* jansson takes only UTF-8, and tokens are ASCII */
        return hf_error_set(err, HF_UNAUTHENTICATED, "the token is malformed");
    enum hf_status status = client_take(reviewer, &client, err);
    if (status != HF_OK)
        return hf_error_wrap(err, HF_UNAVAILABLE, "cannot send a token review to the API server");
    struct hf_kube_call call = {
        .method = "POST", .path = REVIEWS_PATH, .body = body, .may_repeat = true};
    status = hf_kube_call(client, &call, err);
    client_give_back(reviewer, client, status == HF_OK);
    if (status != HF_OK)
        status = hf_error_wrap(
            err, HF_UNAVAILABLE, "the token review request to the API server failed%s",
            call.code == 401 || call.code == 403
                ? " (missing permission: create on tokenreviews.authentication.k8s.io)"
                : "");
    else
        status = answer_read(call.answer, audience, out_account, err);
    json_decref(call.answer);
    return status;
}
