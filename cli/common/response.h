/* cli/common/response.h: tells the daemon's responses from those of a proxy, a gateway or another server
 * at its address. It checks the shape of the response (docs/reference/http-api.md, section 1), which all
 * versions of the daemon share. `body` is NULL if the response is not JSON. */
#ifndef HF_CLI_COMMON_RESPONSE_H
#define HF_CLI_COMMON_RESPONSE_H

#include "base/bytes.h"
#include "base/status.h"

#include <jansson.h>

enum { HF_RESPONSE_EXCERPT_SIZE = 80 };

/* Whether the body of a 200 is the daemon's response to this request. `path` may have a query. */
bool hf_response_is_success(const char *method, const char *path, const json_t *body);
/* Whether the response is an error of the daemon. */
bool hf_response_is_error(long code, const json_t *body, enum hf_status *out_status);
/* The start of a body for a message: printable ASCII, without HTML tags. Returns `out`. */
const char *hf_response_excerpt(struct hf_bytes body, char out[HF_RESPONSE_EXCERPT_SIZE]);

#endif
