/* backends/kubernetes/token_review.h: asks a Kubernetes API server which service account a token
 * belongs to. Needs the right to create tokenreviews.authentication.k8s.io.
 *
 * Nothing is remembered between two reviews of one token: a caller that sees it with each request
 * keeps the answer for a while. */
#ifndef HF_BACKENDS_KUBERNETES_TOKEN_REVIEW_H
#define HF_BACKENDS_KUBERNETES_TOKEN_REVIEW_H

#include "base/config.h"

enum { HF_TOKEN_ACCOUNT_MAX = 255 }; /* of a namespace and of an account's name */

struct hf_token_reviewer;

/* By the settings security.kubernetes.*, which are borrowed until the reviewer is freed. call_ms:
 * for one review with all its tries. threads: that may ask at a time, so many connections are kept.
 *
 * Makes no call and reads no file. The first review does, so a wrong kubeconfig shows there as
 * HF_UNAVAILABLE. NULL: no memory. */
struct hf_token_reviewer *hf_token_reviewer_new(const struct hf_config *config, uint64_t call_ms,
                                                unsigned threads);
/* Call after the last hf_token_review has returned. NULL is fine. */
void hf_token_reviewer_free(struct hf_token_reviewer *reviewer);

/* A service account: namespace and name. */
struct hf_token_account {
    char ns[HF_TOKEN_ACCOUNT_MAX + 1];
    char name[HF_TOKEN_ACCOUNT_MAX + 1];
};

/* Asks who the token belongs to. Blocks, so call it on a worker thread; several may call at a
 * time.
 *
 *    HF_OK               a valid token of a service account, issued for the audience
 *    HF_UNAUTHENTICATED  any other token
 *    HF_UNAVAILABLE      the API server does not answer, or gives no right to ask */
HF_MUST_USE enum hf_status hf_token_review(struct hf_token_reviewer *reviewer, const char *token,
                                           struct hf_token_account *out_account,
                                           struct hf_error *err);

#endif
