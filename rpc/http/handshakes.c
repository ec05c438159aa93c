/* A line of addresses (server->shaking), and for each address a list of its connections
 * (client->shaking). hf_handshakes_next takes the first connection of the first address, and
 * puts the address at the end of the line if more of its connections wait.
 */
#include "rpc/http/handshakes.h"

#include "rpc/http/http_limits.h"

/* Puts the address at the end of the line, unless it stands there or has nothing to do. */
static void client_join(struct hf_http_server *server, struct hf_http_peer *client)
{
    if (client->in_turn || TAILQ_EMPTY(&client->shaking))
        return;
    STAILQ_INSERT_TAIL(&server->shaking, client, turn);
    client->in_turn = true;
}

/* Connections whose handshake has begun come before new ones: they were charged when they began,
 * and their second step is cheap. */
void hf_handshakes_add(struct hf_http_conn *conn)
{
    struct hf_http_peer *client = conn->client;

    if (!conn->in_line && conn->shaken)
        TAILQ_INSERT_HEAD(&client->shaking, conn, shaking);
    else if (!conn->in_line)
        TAILQ_INSERT_TAIL(&client->shaking, conn, shaking);
    conn->in_line = true;
    client_join(conn->server, client);
}

void hf_handshakes_remove(struct hf_http_conn *conn)
{
    if (conn->in_line)
        TAILQ_REMOVE(&conn->client->shaking, conn, shaking);
    conn->in_line = false;
}

struct hf_http_conn *hf_handshakes_next(struct hf_http_server *server)
{
    struct hf_http_peer *client;

    while ((client = STAILQ_FIRST(&server->shaking)) != NULL) {
        struct hf_http_conn *conn = TAILQ_FIRST(&client->shaking);
        STAILQ_REMOVE_HEAD(&server->shaking, turn);
        client->in_turn = false;
        if (conn == NULL)
            continue; /* its connections were closed meanwhile */
        if (!conn->shaken && !hf_http_peer_may(conn)) {
            server->stats.throttled++;
            continue; /* the server's sweep adds the connection again */
        }
        hf_handshakes_remove(conn);
        client_join(server, client);
        return conn;
    }
    return NULL;
}
