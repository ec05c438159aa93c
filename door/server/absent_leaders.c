#include "door/server/absent_leaders.h"

#include "base/hash_table.h"
#include "loop/clock.h"
#include "znode/storage_format.h"

struct hf_absent_leader {
    uint64_t session;
    struct hf_door_server *server;
    struct hf_monitor *monitor;
    bool not_added; /* set by uthash: no memory */
    UT_hash_handle hh;
};

static struct hf_keyspace pending(const struct hf_door_server *server)
{
    return server->daemon.journal.pending(server->daemon.journal.arg);
}

void hf_absent_leaders_record(struct hf_door_process *process)
{
    struct hf_server_conn *conn = HF_CONTAINER_OF(process, struct hf_server_conn, process);
    struct hf_door_server *server = conn->server;
    struct hf_probe_record record;

    if (!server->serves || conn->client == NULL)
        return;
    uint64_t session = hf_znode_client_view(conn->client).session;
    hf_znode_probe_get(pending(server), session, &record);
    hf_monitor_record(process->monitor, &record);
    hf_znode_core_probe_put(server->core, session, &record);
}

static void absent_free(struct hf_door_server *server, struct hf_absent_leader *absent)
{
    HASH_DEL(server->absent, absent);
    hf_monitor_close(absent->monitor);
    hf_free(absent);
}

static void verdict_cb(void *arg, enum hf_liveness verdict)
{
    struct hf_absent_leader *absent = arg;
    struct hf_door_server *server = absent->server;
    uint64_t session = absent->session;

    if (!hf_znode_core_is_absent(server->core, session)) {
        absent_free(server, absent);
    } else if (verdict == HF_LIVENESS_DEAD) {
        absent_free(server, absent);
        hf_znode_core_session_dead(server->core, session);
        hf_door_server_due(server);
    }
}

static bool is_busy_cb(void *arg)
{
    const struct hf_absent_leader *absent = arg;

    return hf_znode_core_is_postponed(absent->server->core, hf_clock_now_ms());
}

/* Without memory, the session timeout applies. */
static void absent_add(struct hf_door_server *server, uint64_t session)
{
    struct hf_probe_record record;

    if (!hf_door_probes(server->config) || !hf_znode_probe_get(pending(server), session, &record))
        return;
    struct hf_absent_leader *absent = hf_calloc(1, sizeof *absent);
    if (absent == NULL)
        return;
    struct hf_monitor_options options = {
        .name = "", .arg = absent, .verdict = verdict_cb, .is_busy = is_busy_cb};
    absent->session = session;
    absent->server = server;
    absent->monitor = hf_monitor_new(server->loop, &options);
    if (absent->monitor != NULL)
        HASH_ADD(hh, server->absent, session, sizeof session, absent);
    if (absent->monitor != NULL && !absent->not_added) {
        hf_monitor_inherit(absent->monitor, &record, true, HASH_COUNT(server->absent));
        return;
    }
    hf_monitor_close(absent->monitor);
    hf_free(absent);
}

void hf_absent_leaders_load(struct hf_door_server *server)
{
    struct hf_znode_session stored;

    for (uint64_t session = 0; hf_znode_probe_next(pending(server), &session);) {
        if (hf_znode_session_get(pending(server), session, &stored))
            absent_add(server, session);
        else
            hf_znode_core_probe_put(server->core, session, NULL);
    }
}

void hf_absent_leaders_disconnected(struct hf_door_server *server, uint64_t session,
                                    bool is_unjudged)
{
    struct hf_absent_leader *absent;

    HASH_FIND(hh, server->absent, &session, sizeof session, absent);
    if (absent != NULL)
        absent_free(server, absent);
    if (is_unjudged && server->serves && hf_znode_core_is_absent(server->core, session))
        absent_add(server, session);
}

void hf_absent_leaders_clear(struct hf_door_server *server)
{
    struct hf_absent_leader *absent;
    struct hf_absent_leader *next;

    HASH_ITER(hh, server->absent, absent, next)
    {
        absent_free(server, absent);
    }
}
