/* maintenance/inventory/daemon_roots.h: reads all pages of GET /v1/roots. Blocks. */
#ifndef HF_MAINTENANCE_INVENTORY_DAEMON_ROOTS_H
#define HF_MAINTENANCE_INVENTORY_DAEMON_ROOTS_H

#include "maintenance/inventory/daemon_api.h"
#include "maintenance/roots/roots.h"

/* `out` is zeroed. Release it also after a failure. HF_NOT_FOUND: the daemon is too old. */
HF_MUST_USE enum hf_status hf_daemon_roots_read(const struct hf_daemon_api *api,
                                                struct hf_roots *out, struct hf_error *err);

#endif
