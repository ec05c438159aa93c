/* maintenance/inventory/daemon_api.h: the daemon's HTTP API as a source of the inventory. The caller
 * supplies the transport. All calls block. */
#ifndef HF_MAINTENANCE_INVENTORY_DAEMON_API_H
#define HF_MAINTENANCE_INVENTORY_DAEMON_API_H

#include "base/bytes.h"
#include "base/error.h"

#include <jansson.h>

enum { HF_DAEMON_PATH_MAX = 4096 };

struct hf_daemon_api {
    /* *out is a new reference. */
    enum hf_status (*get)(void *arg, const char *path, json_t **out, struct hf_error *err);
    /* HF_CORRUPT: the bytes do not have the digest, which may be NULL. */
    enum hf_status (*get_bytes)(void *arg, const char *path, const char *digest, struct hf_buf *out,
                                struct hf_error *err);
    /* Sends JSON. Only daemon_znodes.h writes, so this is usually NULL. */
    enum hf_status (*post)(void *arg, const char *path, const char *body, json_t **out,
                           struct hf_error *err);
    void *arg;
};

HF_MUST_USE enum hf_status hf_daemon_get(const struct hf_daemon_api *api, json_t **out,
                                         struct hf_error *err, const char *format, ...)
    HF_PRINTF(4, 5);
/* All pages of GET /v1/`name`, as a new array. namespace_ NULL: of all namespaces. */
HF_MUST_USE enum hf_status hf_daemon_get_list(const struct hf_daemon_api *api, const char *name,
                                              const char *namespace_, json_t **out,
                                              struct hf_error *err);
/* Writes "/v1/clusters/…" for an entry with "namespace" and "cluster". False: it is invalid. */
bool hf_daemon_cluster_path(const json_t *entry, char out[HF_DAEMON_PATH_MAX]);

#endif
