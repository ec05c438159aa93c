/* The group "election.": the service that elects the leading replica, which is
 * ZooKeeper or the API server of Kubernetes, and the other rights that the
 * daemon needs on Kubernetes. Nothing is changed: on ZooKeeper a session is
 * opened and one node read, on Kubernetes SelfSubjectAccessReview answers what
 * we may do. */
#include "backends/kubernetes/kubernetes_client.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "backends/zookeeper/zookeeper_client.h"
#include "cli/common/output.h"
#include "cli/doctor/doctor.h"

#include <curl/curl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    HOST_MAX = 300,
    ANSWER_MAX = 8192,
    /* Kubernetes 1.14 was the first with coordination.k8s.io/v1, which has the
     * Lease. */
    MINOR_FIRST = 14,
    /* The oldest version that the tests run. */
    MINOR_TESTED = 25,
};

/* ---------------------------------------------------------------------------- ZooKeeper */

/* The answer names the server's mode: leader, follower, observer or standalone.
 * A server that has no majority says that it is "not currently serving".
 * Servers answer only words of their 4lw.commands.whitelist; without `srvr` in
 * it, it is enough that the server takes the connection. */
static void check_server(struct hf_doctor *d, const char *id, const char *address, size_t of)
{
    char text[ANSWER_MAX];
    bool is_door = strcmp(id, "door.servers") == 0;

    if (!hf_doctor_ask_server(address, d->cli->timeout_ms, text, sizeof text)) {
        hf_doctor_fail(d, id,
                       is_door ? "start the server, or remove it from door.upstream"
                               : "start the server, or remove it from election.zookeeper.quorum",
                       "%s does not respond", address);
        return;
    }
    const char *mode = strstr(text, "Mode: ");
    if (strstr(text, "not currently serving") != NULL)
        hf_doctor_fail(d, id, "start the other servers of the ensemble",
                       "%s is not serving requests because it has no quorum", address);
    else if (mode == NULL)
        hf_doctor_ok(d, id, "%s accepts connections (srvr is not in its 4lw.commands.whitelist)",
                     address);
    else if (strncmp(mode + 6, "standalone", 10) == 0 && of > 1)
        hf_doctor_fail(d, id, "add server.N lines to zoo.cfg and a myid file on each server",
                       "%s runs in standalone mode and is not a member of an ensemble", address);
    else
        hf_doctor_ok(d, id, "%s is %.*s", address, (int)strcspn(mode + 6, "\r\n"), mode + 6);
}

static size_t servers_count(const char *list)
{
    char address[HOST_MAX];
    size_t count = 0;

    while (hf_doctor_next_server(&list, address, sizeof address))
        count++;
    return count;
}

static void check_servers(struct hf_doctor *d, const char *id, const char *list)
{
    size_t of = servers_count(list);
    char address[HOST_MAX];

    while (hf_doctor_next_server(&list, address, sizeof address))
        check_server(d, id, address, of);
}

/* An ensemble needs a majority: three servers survive the loss of one, and so
 * do four. */
static void check_quorum(struct hf_doctor *d)
{
    const char *quorum = d->config->zookeeper_quorum;
    size_t count = servers_count(quorum);
    bool fine = count >= 3 && count % 2 == 1;

    hf_doctor_find(d, "election.quorum", fine ? HF_DOCTOR_OK : HF_DOCTOR_WARN,
                   "election.zookeeper.quorum: three or five servers, host:port,…",
                   "%zu server(s): %.*s", count, (int)strcspn(quorum, "/"), quorum);
    if (d->config->zookeeper_tls_ca[0] != '\0')
        hf_doctor_skip(d, "election.servers",
                       "servers with TLS are checked only by election.session");
    else
        check_servers(d, "election.servers", quorum);
}

/* The servers behind door.listen (docs/concepts/zookeeper-endpoint.md). */
void hf_doctor_door(struct hf_doctor *d)
{
    if (d->config_is_good && d->config->door_upstream[0] != '\0')
        check_servers(d, "door.servers", d->config->door_upstream);
    else
        hf_doctor_omit_all(d, "door.", "door.upstream is not set");
}

/* Opens a session as the daemon does. A server bounds the timeout that is asked
 * for (minSessionTimeout, maxSessionTimeout) and tells only the client, so it
 * is compared here. */
static void check_session(struct hf_doctor *d)
{
    const struct hf_config *c = d->config;
    char hosts[HF_CONFIG_TEXT_MAX] = "";
    char folder[2 * HF_CONFIG_TEXT_MAX];
    const char *chroot = c->zookeeper_quorum + strcspn(c->zookeeper_quorum, "/");
    const char *root = strcmp(c->zookeeper_path_root, "/") == 0 ? "" : c->zookeeper_path_root;
    const struct hf_zk_login login = hf_zk_login_of(c, hosts, c->zookeeper_session_timeout);
    struct hf_zk_client *client;
    struct hf_bytes children;
    struct hf_error err;
    char change[200];

    snprintf(hosts, sizeof hosts, "%.*s", (int)(chroot - c->zookeeper_quorum), c->zookeeper_quorum);
    snprintf(folder, sizeof folder, "%s%s/replicas", strcmp(chroot, "/") == 0 ? "" : chroot, root);
    if (hf_zk_client_open(&client, &login, (uint64_t)d->cli->timeout_ms, &err) != HF_OK) {
        hf_doctor_fail(d, "election.session",
                       "correct the election.zookeeper.* setting that causes the error", "%s",
                       err.text);
        return;
    }
    enum hf_status status = hf_zk_client_list(client, folder, &children, &err);
    if (status == HF_OK || status == HF_NOT_FOUND)
        hf_doctor_ok(d, "election.rights", "%s %s", folder,
                     status == HF_OK ? "is readable" : "does not exist yet");
    else
        hf_doctor_fail(d, "election.rights",
                       "set election.zookeeper.auth-file to the credentials that created the "
                       "znode, or change the znode's ACL",
                       "%s: %s", folder, err.text);
    uint64_t granted_ms = hf_zk_client_timeout_ms(client);
    snprintf(change, sizeof change,
             "%s in zoo.cfg, or set election.zookeeper.session-timeout: %" PRIu64 "ms",
             granted_ms < c->zookeeper_session_timeout ? "raise maxSessionTimeout"
                                                       : "lower minSessionTimeout or tickTime",
             granted_ms);
    if (granted_ms != c->zookeeper_session_timeout)
        hf_doctor_warn(d, "election.session", change,
                       "the configured timeout is %" PRIu64 " ms, but ZooKeeper grants %" PRIu64
                       " ms",
                       c->zookeeper_session_timeout, granted_ms);
    else
        hf_doctor_ok(d, "election.session", "%" PRIu64 " ms", granted_ms);
    hf_zk_client_close(client);
}

/* ---------------------------------------------------------------------------- Kubernetes */

/* One thing that the daemon does on Kubernetes. */
struct right {
    const char *group;
    const char *resource;
    const char *verb;
    const char *name; /* "": any */
};

/* Asks the API server whether we may (authorization.k8s.io/v1). False: it did
 * not answer; else *out_allowed has the answer. */
static bool is_allowed(struct hf_kube_client *client, const struct right *right,
                       const char *namespace_, struct hf_error *err, bool *out_allowed)
{
    json_auto_t *body =
        json_pack("{s:s, s:s, s:{s:{s:s, s:s, s:s, s:s, s:s}}}", "apiVersion",
                  "authorization.k8s.io/v1", "kind", "SelfSubjectAccessReview", "spec",
                  "resourceAttributes", "namespace", namespace_, "group", right->group, "resource",
                  right->resource, "verb", right->verb, "name", right->name);
    struct hf_kube_call call = {.method = "POST",
                                .path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
                                .body = body,
                                .may_repeat = true};

    enum hf_status status = hf_kube_call(client, &call, err);
    *out_allowed = status == HF_OK &&
                   json_is_true(json_object_get(json_object_get(call.answer, "status"), "allowed"));
    json_decref(call.answer);
    return status == HF_OK;
}

/* One finding for each right that is missing, with the rule that a Role needs.
 * what: "the election", for people. namespace_: "" asks for the right in all
 * namespaces. */
static void check_rights(struct hf_doctor *d, struct hf_kube_client *client,
                         const struct right *rights, size_t count, const char *namespace_,
                         const char *what)
{
    char change[HF_DOCTOR_TEXT_MAX];
    struct hf_error err;
    size_t denied = 0;

    for (size_t i = 0; i < count; i++) {
        const struct right *r = &rights[i];
        bool allowed;
        if (!is_allowed(client, r, namespace_, &err, &allowed)) {
            hf_doctor_fail(d, "election.rights",
                           "check the credentials in the kubeconfig, or the pod's service account",
                           "%s: %s", what, err.text);
            return;
        }
        if (allowed)
            continue;
        denied++;
        snprintf(change, sizeof change,
                 "bind a %s with apiGroups: [\"%s\"], resources: [%s], verbs: [%s] to the daemon's "
                 "account",
                 namespace_[0] != '\0' ? "Role" : "ClusterRole", r->group, r->resource, r->verb);
        hf_doctor_fail(d, "election.rights", change, "%s: no permission to %s %s%s%s%s%s", what,
                       r->verb, r->resource, r->name[0] != '\0' ? " " : "", r->name,
                       namespace_[0] != '\0' ? " in namespace " : "", namespace_);
    }
    if (denied == 0)
        hf_doctor_ok(d, "election.rights", "%s: all required permissions are granted (%zu)", what,
                     count);
}

/* Managed clusters write the minor version as "27+". */
static void check_version(struct hf_doctor *d, const json_t *answer)
{
    const char *git = hf_cli_text(answer, "gitVersion", "?");
    long major = strtol(hf_cli_text(answer, "major", "0"), NULL, 10);
    long minor = strtol(hf_cli_text(answer, "minor", "0"), NULL, 10); /* "27+" */
    long version = major > 1 ? MINOR_TESTED : major == 1 ? minor : 0;

    hf_doctor_find(d, "election.version",
                   version >= MINOR_TESTED  ? HF_DOCTOR_OK
                   : version >= MINOR_FIRST ? HF_DOCTOR_WARN
                                            : HF_DOCTOR_FAIL,
                   "upgrade Kubernetes, or set election: zookeeper", "%s", git);
}

/* GET /version needs no right. The header Date of the answer has the server's
 * clock, in whole seconds. */
static void check_api(struct hf_doctor *d, struct hf_kube_client *client)
{
    struct hf_kube_call call = {.method = "GET", .path = "/version"};
    struct hf_error err;
    uint64_t before_ms = hf_clock_wall_ms();

    enum hf_status status = hf_kube_call(client, &call, &err);
    uint64_t after_ms = hf_clock_wall_ms();
    if (status != HF_OK) {
        hf_doctor_fail(
            d, "election.api",
            "check election.kubernetes.kubeconfig, its context and the pod's network policy",
            "%s: %s", hf_kube_client_server(client), err.text);
        hf_doctor_skip(d, "election.", "the API server does not respond");
        return;
    }
    hf_doctor_ok(d, "election.api", "%s", hf_kube_client_server(client));
    check_version(d, call.answer);
    json_decref(call.answer);
    time_t theirs = curl_getdate(call.date, NULL);
    if (theirs == -1)
        hf_doctor_not_asked(d, "election.clock", "the API server's responses have no Date header");
    else
        hf_doctor_clock(d, "election.clock", "the API server", (int64_t)theirs * 1000, before_ms,
                        after_ms);
}

/* NULL: there is no access, and a finding says why. */
static struct hf_kube_client *client_open(struct hf_doctor *d, const char *kubeconfig,
                                          const char *context, const char *what)
{
    const struct hf_kube_client_options options = {.kubeconfig = kubeconfig,
                                                   .context = context,
                                                   .prefers_pod = true,
                                                   .call_ms = (uint64_t)d->cli->timeout_ms};
    struct hf_kube_client *client = NULL;
    struct hf_error err;

    if (hf_kube_client_open(&client, &options, &err) == HF_OK)
        return client;
    hf_doctor_fail(d, "election.rights", "correct the kubeconfig setting", "%s: %s", what,
                   err.text);
    return NULL;
}

/* Looks at rights in a list of namespaces, or with "" in all. */
static void check_rights_in(struct hf_doctor *d, const char *kubeconfig, const char *context,
                            const struct right *rights, size_t count, const char *namespaces,
                            const char *what)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    struct hf_kube_client *client = client_open(d, kubeconfig, context, what);

    while (client != NULL && hf_kube_next_namespace(&namespaces, namespace_))
        check_rights(d, client, rights, count, namespace_, what);
    hf_kube_client_close(client);
}

/* Rights on one Lease, by its name but for `create`, which Kubernetes cannot
 * limit to a name. */
static void check_kubernetes(struct hf_doctor *d)
{
    const struct hf_config *c = d->config;
    const struct right rights[] = {
        {"coordination.k8s.io", "leases", "create", ""},
        {"coordination.k8s.io", "leases", "get", c->kubernetes_lease},
        {"coordination.k8s.io", "leases", "update", c->kubernetes_lease},
        {"coordination.k8s.io", "leases", "watch", c->kubernetes_lease},
    };
    struct hf_kube_client *client =
        client_open(d, c->kubernetes_kubeconfig, c->kubernetes_context, "the election");

    hf_doctor_omit_all(d, "election.quorum", "the election uses Kubernetes");
    hf_doctor_omit_all(d, "election.servers", "the election uses Kubernetes");
    hf_doctor_omit_all(d, "election.session", "the election uses Kubernetes");
    if (client == NULL) {
        hf_doctor_fail(d, "election.api", "election.kubernetes.kubeconfig",
                       "cannot create a Kubernetes client");
        return;
    }
    check_api(d, client);
    check_rights(d, client, rights, HF_COUNT_OF(rights),
                 c->kubernetes_namespace[0] != '\0' ? c->kubernetes_namespace
                                                    : hf_kube_client_namespace(client),
                 "the election");
    hf_kube_client_close(client);
}

/* Rights for orphans.kubernetes, in each namespace that it looks at. */
static void check_orphans(struct hf_doctor *d)
{
    static const struct right rights[] = {
        {"", "configmaps", "get", ""},
        {"", "configmaps", "list", ""},
        {"", "pods", "list", ""},
        {"apps", "deployments", "list", ""},
        {"apps", "statefulsets", "list", ""},
        {"batch", "jobs", "list", ""},
        {"flink.apache.org", "flinkdeployments", "list", ""},
        {"flink.apache.org", "flinksessionjobs", "list", ""},
        /* Only when orphans.policy removes something, and brings it back when
         * it cannot finish: clean and quarantine do. */
        {"", "configmaps", "delete", ""},
        {"", "configmaps", "create", ""},
    };
    const struct hf_config *c = d->config;
    size_t count = HF_COUNT_OF(rights) - (strcmp(c->orphans_policy, "report") == 0 ? 2 : 0);

    if (c->orphans_kubernetes)
        check_rights_in(d, c->orphans_kubeconfig, c->orphans_context, rights, count,
                        c->orphans_namespace, "orphans");
}

/* security.kubernetes.audience: the daemon has the API server check tokens of
 * its clients, which is a right of its own. */
static void check_tokens(struct hf_doctor *d)
{
    static const struct right right = {"authentication.k8s.io", "tokenreviews", "create", ""};
    const struct hf_config *c = d->config;

    if (c->token_audience[0] != '\0')
        check_rights_in(d, c->token_kubeconfig, c->token_context, &right, 1, "", "tokens");
}

void hf_doctor_election(struct hf_doctor *d)
{
    const char *election = d->config->election;

    if (strcmp(election, "zookeeper") == 0) {
        if (d->config->zookeeper_quorum[0] != '\0') {
            check_quorum(d);
            check_session(d);
        }
        hf_doctor_omit_all(d, "election.api", "the election uses ZooKeeper");
        hf_doctor_omit_all(d, "election.version", "the election uses ZooKeeper");
        hf_doctor_omit_all(d, "election.clock",
                           "ZooKeeper sessions do not depend on the local clock");
    } else if (strcmp(election, "kubernetes") == 0) {
        check_kubernetes(d);
    }
    check_orphans(d);
    check_tokens(d);
    hf_doctor_omit_all(d, "election.",
                       strcmp(election, "standalone") == 0
                           ? "a standalone daemon has no election"
                           : "an earlier check failed or was skipped");
}
