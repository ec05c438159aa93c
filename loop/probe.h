/* loop/probe.h: probes a process over TCP, and reports what happened. election/detector.h draws
 * the conclusions.
 *
 * A sidecar proxy accepts connections for a dead process, and calls the process only when the
 * first bytes arrive. So the probe sends a request that the process answers without side effects.
 */
#ifndef HF_LOOP_PROBE_H
#define HF_LOOP_PROBE_H

#include "election/detector.h"

#include <uv.h>

/* The start of the request for a replica, by which rpc/http/http_server.c knows it on a TLS port
 * too. */
#define HF_PROBE_REPLICA_REQUEST "GET /healthz HTTP/1.1\r\nUser-Agent: holdfast-probe\r\n"

/* The numbers are stored (base/probe_record.h). */
enum hf_probe_protocol {
    HF_PROBE_CONNECT, /* sends nothing: for TLS and unknown protocols */
    HF_PROBE_PEKKO,   /* Flink's RPC port, on Pekko or Akka */
    HF_PROBE_REPLICA, /* another holdfastd; the connection is kept for the next probe */
};

struct hf_probe_target {
    enum hf_probe_protocol protocol;
    bool is_rpc; /* Flink's RPC port, which stays open longer in a shutdown than its REST port */
    int port;
    char host[256];
    char fallback[48]; /* an IP address that is tried in turn until one of both works; or "" */
};

/* The target for a JobManager that has published `address`, such as
 * "pekko.tcp://flink@jm-1:6123/user/rpc/dispatcher_0", and is connected through `connection`.
 *
 * The host is the connection's source, so a client cannot direct the daemon to another machine.
 * The exception is a source on this machine, which may be a sidecar proxy: then a published IP
 * address is tried first, unless it is one of loop/near_address.h. False: no port is named. */
bool hf_probe_target_of_jobmanager(const char *address, const uv_tcp_t *connection,
                                   struct hf_probe_target *out_target);
/* The same for a JobManager whose connection a standby replica forwards. The source is that replica,
 * so the published IP address is probed. False: also if no such address is published. */
bool hf_probe_target_of_relayed(const char *address, const uv_tcp_t *connection,
                                struct hf_probe_target *out_target);
/* The target for a replica at "host:port". False: that is not its form. */
bool hf_probe_target_of_replica(const char *address, struct hf_probe_target *out_target);

struct hf_probe;

struct hf_probe_listener {
    void *arg;
    /* Once for each hf_probe_start that was not cancelled, and never within that call. */
    void (*done)(void *arg, enum hf_probe_result result);
    /* The connection that was kept for the next probe has ended. */
    void (*disconnected)(void *arg);
};

/* NULL: no memory. */
struct hf_probe *hf_probe_new(uv_loop_t *loop, const struct hf_probe_target *target,
                              struct hf_probe_listener listener);
const struct hf_probe_target *hf_probe_target(const struct hf_probe *probe);
/* Cancels a probe that is still running, and starts a new one. */
void hf_probe_start(struct hf_probe *probe);
/* No callback runs after this; it may be called from one. The memory is freed in a later turn of
 * the loop. NULL is fine. */
void hf_probe_close(struct hf_probe *probe);

#endif
