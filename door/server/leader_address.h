/* door/server/leader_address.h: where the leading replica serves ZooKeeper's clients: on the host
 * that the election names, at the port of this replica's own door.listen.
 *
 * The election has one address for each replica, that of its HTTP port. So door.listen needs the
 * same port on all of them. */
#ifndef HF_DOOR_SERVER_LEADER_ADDRESS_H
#define HF_DOOR_SERVER_LEADER_ADDRESS_H

#include <stdbool.h>
#include <uv.h>

enum { HF_DOOR_LEADER_MAX = 300 };

/* Within its owner. Begins zeroed. */
struct hf_door_leader {
    /* Counts the replicas that led; 0: none is known yet. The last one stays until there is another
     * one, and may be gone. */
    unsigned version;
    struct sockaddr_storage at;
    bool looks; /* the owner has to live until it does not */
    /* private */
    char address[HF_DOOR_LEADER_MAX]; /* as the election has it */
    char looked_up[HF_DOOR_LEADER_MAX];
    uv_getaddrinfo_t lookup;
    void (*done)(struct hf_door_leader *leader);
};

/* `address` is "host:port" as the election has it; NULL: it names nobody. */
bool hf_door_leader_is(const struct hf_door_leader *leader, const char *address);
/* Its host has this address: with the same port it is this process that is meant. */
bool hf_door_leader_is_at(const struct hf_door_leader *leader, const struct sockaddr_storage *at);
/* Resolves the host's name: also of the present leader, which may have moved. `done` comes later,
 * whatever was found. Does nothing while it looks. */
void hf_door_leader_look(struct hf_door_leader *leader, uv_loop_t *loop, const char *address,
                         int port, void (*done)(struct hf_door_leader *leader));
/* Sets the leader without a lookup, at the IP address that it has published. */
void hf_door_leader_set_ip(struct hf_door_leader *leader, const char *address, const char *ip,
                           int port);
/* The leader is this process, at its own listener. */
void hf_door_leader_own(struct hf_door_leader *leader, const struct sockaddr_storage *at);
bool hf_door_leader_is_own(const struct hf_door_leader *leader);

#endif
