/* rpc/recover.h: the request of GET /v1/recover to the daemon (hf_service_ops.recover). */
#ifndef HF_RPC_RECOVER_H
#define HF_RPC_RECOVER_H

#include "rpc/access.h"

#include <jansson.h>

enum { HF_RECOVER_TEXT_SIZE = 1024 };

/* The arguments of `holdfast recover`. "": absent. */
struct hf_recover_request {
    char name[HF_RECOVER_TEXT_SIZE];
    char cluster[HF_RECOVER_TEXT_SIZE];
    char ns[HF_RECOVER_TEXT_SIZE];
    char folder[HF_RECOVER_TEXT_SIZE];
};

/* In the caller's memory until `done` has been entered, which may happen within the call. */
struct hf_recover_query {
    struct hf_recover_request request;
    struct hf_identity who;
    /* `answer` is a new reference. NULL: `failure` has the cause. */
    void (*done)(struct hf_recover_query *query, json_t *answer, const struct hf_error *failure);
};

#endif
