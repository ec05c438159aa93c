/* rpc/routes/table.h: the routes of the HTTP API (docs/reference/http-api.md). */
#ifndef HF_RPC_ROUTES_TABLE_H
#define HF_RPC_ROUTES_TABLE_H

#include "rpc/router.h"

/* Ends with a row whose `method` is NULL. */
extern const struct hf_route hf_routes[];

#endif
