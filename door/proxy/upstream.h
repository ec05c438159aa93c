/* door/proxy/upstream.h: the setting door.upstream. Pure.
 *
 * The servers are those of one ensemble, so it does not matter which of them a client gets. Names
 * are looked up for each client anew, since a server may have moved. */
#ifndef HF_DOOR_PROXY_UPSTREAM_H
#define HF_DOOR_PROXY_UPSTREAM_H

#include "base/error.h"

/* More servers are refused. Bytes of a name, with the NUL. */
enum { HF_UPSTREAM_SERVERS_MAX = 16, HF_UPSTREAM_HOST_MAX = 256 };

struct hf_upstream_server {
    char host[HF_UPSTREAM_HOST_MAX]; /* name or number, without brackets */
    char port[6];                    /* 1 to 65535, in digits */
    /* The last attempt failed, and the log says so already. */
    bool is_down;
};

/* In the order of the setting. There is one at least. */
struct hf_upstream {
    unsigned count;
    struct hf_upstream_server at[HF_UPSTREAM_SERVERS_MAX];
};

/* "zk1:2181,zk2:2181", as in Flink's quorum; without a port 2181. A path at the end is refused,
 * since the door does not change the paths in requests: it belongs into Flink's own settings.
 * HF_INVALID; *out is of no use then. */
HF_MUST_USE enum hf_status hf_upstream_parse(const char *text, struct hf_upstream *out,
                                             struct hf_error *err);

#endif
