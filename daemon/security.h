/* daemon/security.h: who may connect and what they may do: the daemon's TLS certificate, the
 * access file, and service account tokens of Kubernetes. Files are read again when they
 * change, so that a renewed certificate needs no restart.
 */
#ifndef HF_DAEMON_SECURITY_H
#define HF_DAEMON_SECURITY_H

#include "base/config.h"
#include "rpc/access.h"
#include "rpc/service.h"
#include "loop/tls.h"

#include <uv.h>

struct hf_security;

/* The warning for hf_access_lacks_folders. */
#define HF_SECURITY_NO_FOLDERS                                                                    \
    "the access file has several teams and no `folder` rule, so a team can have the daemon copy " \
    "or "                                                                                         \
    "delete another team's files outside the directories of known jobs"

/* HF_INVALID: a file is missing or wrong, or the port can be reached from other machines
 * without TLS or access rules and security.allow-unprotected is not set. HF_NO_MEMORY. config
 * is borrowed until the security is freed. */
HF_MUST_USE enum hf_status hf_security_new(struct hf_security **out_security, uv_loop_t *loop,
                                           const struct hf_config *config, struct hf_error *err);
/* Reviews of tokens end. Free the rest when the loop has ended: connections use it until they are
 * closed. NULL is fine for both. */
void hf_security_close(struct hf_security *security);
void hf_security_free(struct hf_security *security);
/* Call this about once a second. Reads files that have changed; a file that is wrong is
 * logged, and what was read before stays in force. The result of hf_security_access is
 * invalid after this. */
void hf_security_refresh(struct hf_security *security);
/* NULL: there is no access file, and every caller may do everything. */
const struct hf_access *hf_security_access(const struct hf_security *security);
/* Finds out whose a service account token is: see hf_review_start. Only with an access file
 * and security.kubernetes.audience. */
void hf_security_review(struct hf_service *service, struct hf_review *review);
/* When the daemon's certificate runs out, in seconds since 1970. 0: there is none. */
int64_t hf_security_certificate_ends_s(const struct hf_security *security);
/* NULL: connections are not encrypted. */
const struct hf_tls_context *hf_security_tls(const struct hf_security *security);

#endif
