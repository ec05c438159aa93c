/* rpc/http/http_limits.h: what one address may take of the server: connections and requests a
 * second.
 *
 * An address may begin a second's worth of requests at once (limit.requests-per-second), and gets
 * them back with time. An address that has used them up waits; others are not affected.
 */
#ifndef HF_RPC_HTTP_HTTP_LIMITS_H
#define HF_RPC_HTTP_HTTP_LIMITS_H

#include "rpc/http/http_conn.h"

/* Finds the record of an address, or makes one. NULL: no memory. */
struct hf_http_peer *hf_http_peer_of(struct hf_http_server *server, const uint8_t address[16]);
/* Frees the records of addresses without connections. One whose requests have not come back yet
 * is kept: otherwise reconnecting would reset the limit. `all`: frees every record, when the
 * server ends. */
void hf_http_peers_forget(struct hf_http_server *server, bool all);
/* Whether the connection's address may begin a request at this moment. hf_http_peer_charge
 * counts the request. */
bool hf_http_peer_may(struct hf_http_conn *conn);
void hf_http_peer_charge(struct hf_http_conn *conn);
/* For what costs the server much and the client little, a handshake or a wrong password: counts
 * as HF_HTTP_COSTLY requests, or as a tenth of rate_max if that is less. An address in debt is
 * charged nothing more, so that it can always pay its debt. */
void hf_http_peer_charge_costly(struct hf_http_conn *conn);

#endif
