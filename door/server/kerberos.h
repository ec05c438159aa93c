/* door/server/kerberos.h: how ZooKeeper's clients prove who they are by Kerberos: the server's side
 * of SASL with the mechanism GSSAPI (RFC 4752), on the Kerberos library. That one reads the keytab
 * and writes a cache against replays, so it runs on a thread of its own.
 */
#ifndef HF_DOOR_SERVER_KERBEROS_H
#define HF_DOOR_SERVER_KERBEROS_H

#include "base/error.h"
#include "znode/core.h"

#include <uv.h>

enum {
    HF_KERBEROS_PRINCIPAL_MAX = 255, /* bytes; a client with a longer one is refused */
    HF_KERBEROS_TOKEN_MAX = 128 * 1024,
    HF_KERBEROS_STEPS_MAX = 8, /* of one exchange; clients need two or three */
};

struct hf_kerberos;
/* One exchange. */
struct hf_proof;

/* principal: the one in the keytab that clients have tickets for, as zookeeper/host@REALM; "": any
 * of it. HF_INVALID: the keytab cannot be read, or does not have it. */
HF_MUST_USE enum hf_status hf_kerberos_check(const char *keytab, const char *principal,
                                             struct hf_error *err);
/* Checks the same, and starts the thread. A keytab that is replaced counts at once.
 * HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_kerberos_new(struct hf_kerberos **out_kerberos, uv_loop_t *loop,
                                           const char *keytab, const char *principal,
                                           struct hf_error *err);
/* No step is begun any more; proofs may be freed later. Calls `closed` in a later turn of the
 * loop. */
void hf_kerberos_close(struct hf_kerberos *kerberos, void (*closed)(void *arg), void *arg);

/* Called on the loop thread, once for each step, and never within one. `why` is for people: what
 * was wrong; NULL: nothing. The proof may be freed within the call. */
typedef void (*hf_proof_cb)(void *arg, const struct hf_znode_proof *step, const char *why);

/* NULL: no memory. */
struct hf_proof *hf_proof_new(struct hf_kerberos *kerberos, hf_proof_cb stepped, void *arg);
/* The client's next token, which is copied. The last step was told. After the exchange has ended,
 * well or not, there must be no other. */
void hf_proof_step(struct hf_proof *proof, struct hf_bytes token);
/* At any time; nothing is told any more. NULL is fine. */
void hf_proof_free(struct hf_proof *proof);

#endif
