/* znode/relay.h: a ZooKeeper client of a replica that does not lead. Its frames are passed on to
 * the replica that does. When another one leads, that one is told all it has to know to go on: the
 * client's session, whom it has proven to be, what it watches, and the requests that have no
 * answer. So the client's connection stays, and all it notices is a late answer. Pure.
 *
 *   nothing is missed     a watch is set again with the zxid of the last answer: what changed since
 *                         is told at once
 *   nothing is done twice the leading replica knows which write of this client was its last one
 *                         (znode/last_write.h), and answers that one again
 *   no false promises     pings are answered by the leading replica alone, so the client gives its
 *                         session up in time if none is found
 *
 * Persistent watches are not told what was missed, as in ZooKeeper. Clients with such a one lose
 * their connection instead, which is how ZooKeeper has them look again. So do those that were about
 * to prove who they are by Kerberos: nobody but the replica that began with it can go on.
 * Afterwards the next one finds in the store who they are (hf_znode_proven_put). */
#ifndef HF_ZNODE_RELAY_H
#define HF_ZNODE_RELAY_H

#include "znode/core.h"
#include "znode/proto.h"

struct hf_znode_relay;

/* id: random, not 0. NULL: no memory. */
struct hf_znode_relay *hf_znode_relay_new(uint64_t id);
void hf_znode_relay_free(struct hf_znode_relay *relay);

/* Call before sending to the client, with the time since the previous send. A frame that is forwarded
 * after a pause of this replica does not bring back a client that has timed out. */
void hf_znode_relay_note_silence(struct hf_znode_relay *relay, uint64_t silent_ms);

/* These append whole frames to `out`. False: the client's connection is to be closed when it has
 * got what there is for it; see hf_znode_relay_why. Nothing more may be passed then. */

/* Appends the first frames for a new connection to a leading replica. silent_ms: for how long the
 * client was sent nothing. One that was left alone for so long that it has gone elsewhere, as after
 * a sleep of this replica, is not spoken for. */
bool hf_znode_relay_begin(struct hf_znode_relay *relay, uint64_t silent_ms, struct hf_buf *out);
/* A frame of the client, without its size. `out` is for the leading replica; NULL: there is none at
 * present, and hf_znode_relay_begin will say it. */
bool hf_znode_relay_request(struct hf_znode_relay *relay, struct hf_bytes frame,
                            struct hf_buf *out);
/* A frame of the leading replica, without its size. `out` is for the client. */
bool hf_znode_relay_answer(struct hf_znode_relay *relay, struct hf_bytes frame, struct hf_buf *out);

/* The last frame for the leading replica, if the client was killed. */
void hf_znode_relay_killed(struct hf_buf *out);

/* The client has sent its first frame. */
bool hf_znode_relay_is_greeted(const struct hf_znode_relay *relay);
/* For people. NULL: as the client wanted. */
const char *hf_znode_relay_why(const struct hf_znode_relay *relay);
/* Too much waits for an answer: nothing more is to be read from the client. */
bool hf_znode_relay_is_full(const struct hf_znode_relay *relay);
/* The leading replica has answered on the present connection. */
bool hf_znode_relay_is_served(const struct hf_znode_relay *relay);
struct hf_znode_client_view hf_znode_relay_view(const struct hf_znode_relay *relay);

#endif
