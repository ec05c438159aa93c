/* door/frames.h: the frames of ZooKeeper's protocol, as far as the door looks into them. Pure.
 *
 * A frame is its size, 4 bytes big-endian, and as many bytes. What a client sends:
 *
 *   first     protocol 4, last zxid 8, time-out ms 4, session 8, password sized [, read-only 1]
 *   then      xid 4, type 4, and what the type has
 *
 * What a server sends:
 *
 *   first     protocol 4, time-out ms 4, session 8, password sized [, read-only 1]
 *   then      xid 4, zxid 8, error 4, and what the request's type has
 */
#ifndef HF_DOOR_FRAMES_H
#define HF_DOOR_FRAMES_H

#include "base/bytes.h"

enum {
    /* Enough for all that is read of a frame: a node with a JobManager's address is the most. */
    HF_FRAME_HEAD_MAX = 512,
    /* A client's first frame has 44 or 45 bytes; a password may be missing or longer. */
    HF_FRAME_CONNECT_MIN = 28,
    HF_FRAME_CONNECT_MAX = 64,
    /* xid and type of a request. */
    HF_FRAME_REQUEST_MIN = 8,
    /* The xid of the door's own requests, which no client comes to before 2 thousand million. */
    HF_FRAME_OWN_XID = 0x7ffffff0,
    /* Longest request that the functions below make, size included. */
    HF_FRAME_MADE_MAX = 48,
};

/* Follows one direction of a connection. Begins zeroed. */
struct hf_frames {
    uint8_t head[HF_FRAME_HEAD_MAX]; /* the frame's first bytes, without its size */
    uint32_t size;                   /* of the frame that is coming; right once have >= 4 */
    uint64_t have;                   /* bytes that came of it, those of its size included */
};

enum hf_frames_found {
    HF_FRAMES_PART,  /* all was taken, and the frame goes on */
    HF_FRAMES_WHOLE, /* it has ended: `size` and `head` are its own until the next call */
    HF_FRAMES_BAD,   /* its size is negative */
};

/* Takes bytes up to the end of the present frame, and says how many. */
enum hf_frames_found hf_frames_take(struct hf_frames *frames, struct hf_bytes bytes,
                                    size_t *out_taken);

/* The size of a first frame that is none: an administrator's command such as "ruok", four lower
 * case letters. */
bool hf_frame_is_word(uint32_t size);
/* The same for the first bytes of a TLS handshake. */
bool hf_frame_is_tls(uint32_t size);

/* What a server's first frame says. session 0: it refuses, since the session has expired. */
struct hf_connect_answer {
    uint64_t session;
    uint32_t timeout_ms;
    /* A server without its ensemble: the session exists on that one alone. */
    bool is_read_only;
};
/* False: the frame is none. */
bool hf_frame_connect_answer(const struct hf_frames *frame, struct hf_connect_answer *out);

/* For whole frames behind the first. */
bool hf_frame_is_close(const struct hf_frames *request);
/* Reads /zookeeper/config, where an ensemble publishes the addresses of its servers. */
bool hf_frame_reads_config(const struct hf_frames *request);
/* The answer to a request that a function below has made; its enum hf_znode_error. */
bool hf_frame_is_own_answer(const struct hf_frames *answer, int32_t *out_error);

/* Whether `response`, a whole frame without its size, returns an ephemeral node of `session` in
 * which Flink has published a leader's address. Flink reads each such node after writing it and
 * after every reconnect, so the address is known on each connection of a leading JobManager. */
bool hf_frame_own_address(struct hf_bytes response, uint64_t session, char *out, size_t size);

/* Requests with their size in front; return their length. */
/* Ends the session. */
size_t hf_frame_make_close(uint8_t out[HF_FRAME_MADE_MAX]);
/* Deletes a node that does not exist. Changes nothing, and is answered with SESSION_MOVED, or not
 * at all, where the session is with another server by now. closeSession has no such check. */
size_t hf_frame_make_question(uint8_t out[HF_FRAME_MADE_MAX]);
/* In the place of a request for which hf_frame_reads_config is true: reads /zookeeper, which is
 * empty, as the other is on a server without an ensemble. */
size_t hf_frame_make_no_config(const struct hf_frames *request, uint8_t out[HF_FRAME_MADE_MAX]);

#endif
