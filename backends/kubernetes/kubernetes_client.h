/* backends/kubernetes/kubernetes_client.h: calls to an API server that wait for their answer, for
 * the CLI and for worker threads of the daemon. Never on the daemon's loop thread.
 *
 * Each client has a loop of its own and shares nothing, so several threads may have one each.
 * One client serves one thread at a time.
 *
 * A call that failed is made again within its time, but only where a second one does no harm: a
 * read, or a change that names the version it is about. A caller therefore gets either an answer of
 * the API server, or a failure after which it is known whether anything can have been changed. */
#ifndef HF_BACKENDS_KUBERNETES_KUBERNETES_CLIENT_H
#define HF_BACKENDS_KUBERNETES_KUBERNETES_CLIENT_H

#include "backends/kubernetes/kubernetes_access.h"

#include <jansson.h>

enum {
    /* one object has 3 MiB at most; a page that is larger is read in parts */
    HF_KUBE_ANSWER_BYTES_MAX = 8 * 1024 * 1024,
    HF_KUBE_PAGE_DEFAULT = 250, /* objects of a page */
    HF_KUBE_DATE_MAX = 63,
};

struct hf_kube_client;

struct hf_kube_files;

/* NULL and 0 mean the default. The texts are read in hf_kube_client_open and not kept. */
struct hf_kube_client_options {
    /* Answer from these (kubernetes_files.h) instead of an API server; borrowed. */
    struct hf_kube_files *files;
    /* These three are as in struct hf_kube_lookup. */
    const char *kubeconfig;
    const char *context;
    bool prefers_pod;
    /* For one call with all its tries; 0: 30 s. The time in which a program fetches credentials is
     * not counted, as a person may have to log in. */
    uint64_t call_ms;
};

/* Reads the kubeconfig or the service account, and makes no call: a server that is away shows
 * with the first one. HF_INVALID: there is no access, or it is wrong. */
HF_MUST_USE enum hf_status hf_kube_client_open(struct hf_kube_client **out_client,
                                               const struct hf_kube_client_options *options,
                                               struct hf_error *err);
void hf_kube_client_close(struct hf_kube_client *client); /* NULL is fine */

/* "https://host:port", or "files" when files answer; and the namespace of the context or the pod,
 * "" when none is stated. Both live as long as the client. */
const char *hf_kube_client_server(const struct hf_kube_client *client);
const char *hf_kube_client_namespace(const struct hf_kube_client *client);

/* One call. The first part is what to send, the second part the answer. */
struct hf_kube_call {
    const char *method;
    const char *path;   /* "/api/v1/…", with its query, encoded */
    const json_t *body; /* NULL: none */
    const char *accept; /* NULL: application/json */
    bool may_repeat;    /* carrying it out twice does no harm; always so for GET */
    bool allows_nul;    /* strings in the answer may contain NUL bytes */

    int code;                        /* HTTP code of the last answer; 0: none came */
    char date[HF_KUBE_DATE_MAX + 1]; /* its Date header; "": it had none */
    json_t *answer;                  /* of a 2xx answer, the caller's to release; else NULL */
};

/* Makes a call, and repeats it where that is safe: with growing pauses while the server is away or
 * busy, and once with new credentials after a 401. On failure err has the sentence of the API
 * server.
 *
 *    HF_FORBIDDEN               401 or 403
 *    HF_NOT_FOUND               404
 *    HF_EXISTS, HF_CONFLICT     409 with reason AlreadyExists; any other 409
 *    HF_GONE                    410: a version or a continuation is too old
 *    HF_TOO_LARGE               413, or an answer above HF_KUBE_ANSWER_BYTES_MAX
 *    HF_INVALID                 any other refusal
 *    HF_CORRUPT                 the answer is no JSON object
 *    HF_UNAVAILABLE, HF_TIMEOUT no server, 429 or 5xx, after several tries where allowed
 *    HF_UNKNOWN                 a change that may have been carried out: its answer was lost */
HF_MUST_USE enum hf_status hf_kube_call(struct hf_kube_client *client, struct hf_kube_call *call,
                                        struct hf_error *err);

/* A whole list, read in pages, so that memory is needed for one page only. A page that is too
 * large is asked for again in smaller ones. `visit` is called while the list is being read: only
 * HF_OK from hf_kube_list says that it has seen every object. */
struct hf_kube_list {
    const char *path;     /* "/api/v1/namespaces/x/configmaps" */
    const char *selector; /* labelSelector, e.g. "type=x", not encoded; NULL: none */
    const char *name;     /* only objects with this valid name; NULL: all. Not for files. */
    unsigned page;        /* objects of a page; 0: HF_KUBE_PAGE_DEFAULT */
    bool metadata_only;   /* metadata without spec and data, where the server can do that */
    bool may_be_partial;  /* saved files need not show that they have all objects */
    void *arg;
    /* Called for each object, which is borrowed for the call. HF_NO_MEMORY and HF_LIMIT end the
     * list. Return no other failure: HF_TOO_LARGE and HF_GONE would be taken for answers of the
     * server. */
    enum hf_status (*visit)(void *arg, json_t *item);
    /* The API server can no longer continue the list (410) and it starts from the beginning:
     * forget what was visited. May be NULL when a second visit does no harm. */
    void (*restart)(void *arg);

    int code; /* of the last answer */
};
HF_MUST_USE enum hf_status hf_kube_list(struct hf_kube_client *client, struct hf_kube_list *list,
                                        struct hf_error *err);

/* Whether the lists of a kind in this namespace are all there is: always so of an API server; for
 * files see hf_kube_files_prove. Ask before the absence of an object is taken for a fact. */
enum hf_status hf_kube_client_prove(const struct hf_kube_client *client, const char *resource,
                                    const char *namespace_, struct hf_error *err);

/* Requests sent so far, for the figures of a scan. */
uint64_t hf_kube_client_requests(const struct hf_kube_client *client);

#endif
