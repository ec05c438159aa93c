/* rpc/cross_site.h: refuses requests that a foreign web page makes in a user's browser. Private to
 * rpc/.
 *
 * A browser lets any page send requests to a daemon on the same machine or network. A page whose
 * host name is made to resolve to the daemon's address afterwards (DNS rebinding) can even read
 * the answers. Where no credentials are needed, that would be enough to delete a job's state.
 */
#ifndef HF_RPC_CROSS_SITE_H
#define HF_RPC_CROSS_SITE_H

#include "rpc/call.h"

/* NULL: the request may go on. Otherwise the text of the refusal. Programs that are not browsers
 * always pass. */
const char *hf_cross_site_refuses(const struct hf_call *call);

#endif
