/* door/server/server.h: a port that serves ZooKeeper's clients from Holdfast's own state, without
 * an ensemble (docs/concepts/zookeeper-endpoint.md). What they are answered is decided in znode/core.h.
 *
 * The port is open while this replica leads, and while it knows another one that does. Then it
 * passes its clients on, each by a connection of its own (door/server/relay_conn.h), which outlive
 * that replica.
 */
#ifndef HF_DOOR_SERVER_SERVER_H
#define HF_DOOR_SERVER_SERVER_H

#include "door/clients.h"
#include "loop/tls.h"
#include "znode/edit.h"

struct hf_door_server;

/* Functions of the daemon. A submission comes back through hf_door_server_done. */
struct hf_door_journal {
    struct hf_znode_journal journal; /* its `arg` is that of all */
    uint64_t (*proof_ms)(void *arg); /* as in struct hf_znode_times */
    /* "host:port" of another replica that leads, as the election names it; NULL: none is known. */
    const char *(*leader)(void *arg);
    /* The IP address that it has published; NULL: none. */
    const char *(*leader_ip)(void *arg);
    /* The leader has just gone, or this replica takes over. True for some seconds at most. */
    bool (*expects_leader)(void *arg);
    struct hf_admission *admission; /* outlives the server */
};

/* Opens the port once, to find out whether that can be done, and closes it again. tls: NULL for
 * none; has to be there while the port may open. HF_INVALID, HF_UNAVAILABLE, HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_door_server_new(struct hf_door_server **out_server, uv_loop_t *loop,
                                              const struct hf_znode_options *options,
                                              const struct hf_tls_context *tls,
                                              const struct hf_door_journal *journal,
                                              struct hf_error *err);

/* For the callbacks of the replica, in this order: lead, perhaps drain, lost. Between lead and lost
 * the functions of the journal have to answer.
 *
 * The port opens when sessions were taken over, which may need a write, so some time after lead. */
void hf_door_server_lead(struct hf_door_server *server);
/* No more requests are taken; those that are with the journal are answered. */
void hf_door_server_drain(struct hf_door_server *server);
/* Closes the port and all connections. Sessions stay in the store, for the next leader. */
void hf_door_server_lost(struct hf_door_server *server);
/* A submission has come back, at whatever time, also after `lost`. */
void hf_door_server_done(struct hf_door_server *server, struct hf_submission *submission);

/* As hf_znode_core_edit. The status is HF_NOT_LEADER while this replica does not serve the tree. */
void hf_door_server_edit(struct hf_door_server *server, struct hf_znode_edit *edit);

/* The port is that of `listen`, or the one that the system has chosen. It is the same one each time
 * that it opens. */
void hf_door_server_stats(const struct hf_door_server *server, struct hf_door_stats *out);
void hf_door_server_metrics(const struct hf_door_server *server, struct hf_buf *out);

/* All submissions have come back. Ends no session. The memory is freed in later turns of the loop;
 * it must not be used after this call. */
void hf_door_server_close(struct hf_door_server *server);

#endif
