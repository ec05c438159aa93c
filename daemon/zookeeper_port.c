#include "daemon/zookeeper_port.h"

#include "base/log.h"
#include "base/memory.h"
#include "daemon/daemon_parts.h"
#include "door/server/kerberos.h"
#include "loop/clock.h"
#include "loop/listen.h"
#include "rpc/access.h"
#include "door/proxy/proxy.h"
#include "store/runs.h"

#include <string.h>

#define OWN_USER "holdfastd"
enum { OWN_TOKEN_SIZE = 32 };

/* One of the two is there. */
struct hf_zookeeper_port {
    struct hf_door_proxy *forwards;
    struct hf_door_server *serves;
    struct hf_service *service;
    struct hf_service_done done; /* of all submissions: each knows whose it is */
    /* For door.credentials. */
    struct hf_znode_users users;
    char identity[sizeof OWN_USER + 1 + 2 * OWN_TOKEN_SIZE]; /* of this process as a client */
    struct hf_hash own_token;
};

static bool is_forwarded(const struct hf_config *config)
{
    return config->door_upstream[0] != '\0';
}

enum hf_status hf_zookeeper_port_check(const struct hf_config *config, struct hf_error *err)
{
    struct sockaddr_storage address;

    if (config->door_listen[0] == '\0')
        return HF_OK;
    enum hf_status status =
        is_forwarded(config) ? hf_door_proxy_check(config, err)
                             : hf_listen_address("door.listen", config->door_listen, &address, err);
    if (status == HF_OK && config->door_keytab[0] != '\0')
        status = hf_kerberos_check(config->door_keytab, config->door_principal, err);
    if (status != HF_OK || !hf_config_door_is_open(config) || config->allow_unprotected)
        return status;
    if (is_forwarded(config))
        return hf_error_set(err, HF_INVALID,
                            "door.listen: %s is not a loopback address, and proxy mode exposes "
                            "ZooKeeper without TLS or an access file. To serve clients without "
                            "this protection, set security.allow-unprotected: true",
                            config->door_listen);
    return hf_error_set(err, HF_INVALID,
                        "door.listen: %s is not a loopback address: set door.tls and "
                        "door.credentials to true (docs/concepts/zookeeper-endpoint.md). To serve "
                        "clients without this protection, set security.allow-unprotected: true",
                        config->door_listen);
}

/* ------------------------------------------------------------------------- the journal */

static struct hf_keyspace journal_pending(void *arg)
{
    struct hf_zookeeper_port *door = arg;

    return door->service->ops->pending(door->service);
}

static struct hf_keyspace journal_confirmed(void *arg, uint64_t *out_revision)
{
    struct hf_zookeeper_port *door = arg;

    return door->service->ops->confirmed(door->service, out_revision);
}

/* A job has ended. An application cluster exits within seconds, and only its REST API shows why. */
static void on_put(void *service, struct hf_bytes key)
{
    struct hf_cluster_ref cluster;

    if (hf_runs_notice_key(key, &cluster))
        hf_observer_poll_now(hf_daemon_of(service)->observer, cluster.path);
}

static void journal_submit(void *arg, struct hf_submission *submission)
{
    struct hf_zookeeper_port *door = arg;

    if (submission->txn != NULL && !submission->is_routine)
        hf_txn_each_put(submission->txn, on_put, door->service);
    submission->arg = &door->done;
    door->service->ops->submit(door->service, submission);
}

static uint64_t journal_proof(void *arg)
{
    struct hf_zookeeper_port *door = arg;

    return door->service->ops->proof_ms(door->service);
}

static const char *journal_leader(void *arg)
{
    struct hf_zookeeper_port *door = arg;

    return door->service->ops->leader(door->service);
}

static const char *journal_leader_ip(void *arg)
{
    struct hf_zookeeper_port *door = arg;

    return hf_service_leader_ip(door->service);
}

static bool journal_expects_leader(void *arg)
{
    struct hf_zookeeper_port *door = arg;

    return hf_service_succession(door->service) == HF_SUCCESSION_SOON;
}

static void submission_done(struct hf_service_done *done, struct hf_submission *submission)
{
    hf_door_server_done(HF_CONTAINER_OF(done, struct hf_zookeeper_port, done)->serves, submission);
}

/* ----------------------------------------------------------------------- the access file */

/* who: NULL for nobody, who has none. */
static struct hf_znode_rights rights_of(const struct hf_identity *who)
{
    if (who == NULL)
        return (struct hf_znode_rights){0};
    return (struct hf_znode_rights){who->clusters, who->role != HF_ROLE_READ_ONLY, who->name};
}

static struct hf_znode_rights users_find(void *arg, const char *user, const struct hf_hash *token)
{
    struct hf_zookeeper_port *door = arg;
    const struct hf_access *access = door->service->access;

    if (strcmp(user, OWN_USER) == 0 && hf_hash_equal(token, &door->own_token))
        return (struct hf_znode_rights){.clusters = "*", .may_write = true};
    const struct hf_identity *who = access != NULL ? hf_access_by_hash(access, token) : NULL;
    return rights_of(who != NULL && strcmp(who->name, user) == 0 ? who : NULL);
}

static struct hf_znode_rights users_find_principal(void *arg, const char *principal)
{
    const struct hf_zookeeper_port *door = arg;
    const struct hf_access *access = door->service->access;

    return rights_of(access != NULL ? hf_access_by_principal(access, principal) : NULL);
}

/* ZooKeeper knows no namespaces. */
static bool users_fits(const char *clusters, const char *cluster)
{
    return hf_clusters_fit(clusters, "default", cluster);
}

static bool users_is_parent(const char *clusters, const char *path)
{
    return hf_clusters_are_below(clusters, "default", path);
}

static void identity_make(struct hf_zookeeper_port *door)
{
    uint8_t token[OWN_TOKEN_SIZE];
    char *text = door->identity + sizeof OWN_USER;

    hf_random_bytes(token, sizeof token);
    memcpy(door->identity, OWN_USER ":", sizeof OWN_USER);
    hf_hex_encode(token, sizeof token, text);
    door->own_token = hf_hash_of(HF_BYTES_OF_STRING(text));
}

const char *hf_zookeeper_port_identity(const struct hf_zookeeper_port *door)
{
    return door != NULL && door->identity[0] != '\0' ? door->identity : NULL;
}

const struct hf_znode_users *hf_zookeeper_port_users(const struct hf_zookeeper_port *door)
{
    return door != NULL && door->serves != NULL ? &door->users : NULL;
}

void hf_zookeeper_port_edit(struct hf_zookeeper_port *door, struct hf_znode_edit *edit)
{
    hf_door_server_edit(door->serves, edit);
}

void hf_zookeeper_port_access(struct hf_zookeeper_port *door)
{
    if (door != NULL)
        door->users.version++;
}

/* -------------------------------------------------------------------------------- life */

static enum hf_status door_serve(struct hf_zookeeper_port *door, uv_loop_t *loop,
                                 const struct hf_config *config, const struct hf_tls_context *tls,
                                 struct hf_error *err)
{
    struct hf_znode_options options = {.config = config,
                                       .quotas = &door->service->quotas,
                                       .users = config->door_credentials ? &door->users : NULL};

    if (config->door_credentials)
        identity_make(door);
    door->users = (struct hf_znode_users){.arg = door,
                                          .root = config->door_path_root,
                                          .find = users_find,
                                          .find_principal = users_find_principal,
                                          .fits = users_fits,
                                          .is_parent = users_is_parent};
    struct hf_door_journal journal = {
        .journal = {door, journal_pending, journal_confirmed, journal_submit},
        .proof_ms = journal_proof,
        .leader = journal_leader,
        .leader_ip = journal_leader_ip,
        .expects_leader = journal_expects_leader,
        .admission = &door->service->admission};

    return hf_door_server_new(&door->serves, loop, &options, config->door_tls ? tls : NULL,
                              &journal, err);
}

enum hf_status hf_zookeeper_port_open(struct hf_zookeeper_port **out_door, uv_loop_t *loop,
                                      const struct hf_config *config,
                                      const struct hf_tls_context *tls, struct hf_service *service,
                                      struct hf_error *err)
{
    *out_door = NULL;
    enum hf_status status = hf_zookeeper_port_check(config, err);
    if (status != HF_OK || config->door_listen[0] == '\0')
        return status;
    if (hf_config_door_is_open(config))
        hf_log_warn("door.unprotected", "listen=%s note=%s", config->door_listen,
                    is_forwarded(config) ? "any client that reaches this port can reach ZooKeeper"
                    : !config->door_credentials
                        ? "any client that reaches this port can modify Flink's HA metadata"
                        : "credentials and Flink's HA metadata are sent unencrypted");
    struct hf_zookeeper_port *door = hf_calloc(1, sizeof *door);
    if (door == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "door.listen: no memory");
    door->service = service;
    door->done.done = submission_done;
    status = is_forwarded(config)
                 ? hf_door_proxy_new(&door->forwards, loop, config, &service->admission, err)
                 : door_serve(door, loop, config, tls, err);
    if (status != HF_OK)
        hf_free(door);
    else
        *out_door = door;
    return status;
}

void hf_zookeeper_port_lead(struct hf_zookeeper_port *door)
{
    if (door != NULL && door->serves != NULL)
        hf_door_server_lead(door->serves);
}

void hf_zookeeper_port_drain(struct hf_zookeeper_port *door)
{
    if (door != NULL && door->serves != NULL)
        hf_door_server_drain(door->serves);
}

void hf_zookeeper_port_lost_lead(struct hf_zookeeper_port *door)
{
    if (door != NULL && door->serves != NULL)
        hf_door_server_lost(door->serves);
}

int hf_zookeeper_port_number(const struct hf_zookeeper_port *door)
{
    struct hf_door_stats stats = {0};

    if (door != NULL && door->serves != NULL)
        hf_door_server_stats(door->serves, &stats);
    return stats.port;
}

struct hf_door_stats hf_zookeeper_port_stats(const struct hf_zookeeper_port *door)
{
    struct hf_door_stats stats = {0};

    if (door != NULL && door->serves != NULL)
        hf_door_server_stats(door->serves, &stats);
    else if (door != NULL)
        hf_door_proxy_stats(door->forwards, &stats);
    return stats;
}

struct hf_probe_counts hf_zookeeper_port_probes(const struct hf_zookeeper_port *door)
{
    return hf_zookeeper_port_stats(door).probes;
}

void hf_zookeeper_port_status(const struct hf_zookeeper_port *door, json_t *status)
{
    struct hf_door_stats stats = hf_zookeeper_port_stats(door);

    if (door == NULL)
        return;
    json_object_set_new(status, "door",
                        json_pack("{s:I, s:I}", "clients", (json_int_t)stats.connections,
                                  "sessions_ended", (json_int_t)stats.sessions_ended));
}

void hf_zookeeper_port_metrics(const struct hf_zookeeper_port *door, struct hf_buf *out)
{
    if (door == NULL)
        return;
    if (door->serves != NULL)
        hf_door_server_metrics(door->serves, out);
    else
        hf_door_proxy_metrics(door->forwards, out);
}

void hf_zookeeper_port_close(struct hf_zookeeper_port *door)
{
    if (door == NULL)
        return;
    if (door->serves != NULL)
        hf_door_server_close(door->serves);
    else
        hf_door_proxy_close(door->forwards);
    hf_free(door);
}
