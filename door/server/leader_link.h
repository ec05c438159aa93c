/* door/server/leader_link.h: a connection to the replica that leads, for one client of this one.
 * For server.c and relay_conn.c alone.
 *
 * It knows frames and nothing of what they mean. When it ends, relay_conn.c decides what its client
 * is told, and asks for another one: the client's own connection stays open through a change of
 * leader. */
#ifndef HF_DOOR_SERVER_LEADER_LINK_H
#define HF_DOOR_SERVER_LEADER_LINK_H

#include "base/bytes.h"

#include <uv.h>

struct hf_door_server;
struct hf_link;

/* Called in turns of the loop, never within the functions below. */
struct hf_link_user {
    void *arg;
    /* A whole frame, without its size. */
    void (*frame)(void *arg, struct hf_bytes frame);
    /* All frames that have come so far were handed out. */
    void (*pause)(void *arg);
    /* It could not be opened, or has ended. Is closed and must not be used after this. */
    void (*lost)(void *arg, const char *why);
};

/* NULL: no memory, or no way to that address. */
struct hf_link *hf_link_open(struct hf_door_server *server, const struct sockaddr *at,
                             struct hf_link_user user);
/* Bytes for the leading replica, which wait until the connection is there. False: no memory. */
bool hf_link_write(struct hf_link *link, struct hf_bytes bytes);
/* Bytes that wait to be taken by the leading replica. */
size_t hf_link_waiting(const struct hf_link *link);
void hf_link_read(struct hf_link *link, bool wanted);
/* Closes it when all was sent; the user hears no more of it. */
void hf_link_finish(struct hf_link *link);
/* Closes it at once. */
void hf_link_close(struct hf_link *link);
/* The server is closed: those that have no user any more are closed at once. */
void hf_links_close(struct hf_door_server *server);

#endif
