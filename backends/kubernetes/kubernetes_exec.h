/* backends/kubernetes/kubernetes_exec.h: credentials from the program that a kubeconfig's user
 * names under `exec`, such as aws (EKS), gke-gcloud-auth-plugin (GKE) or kubelogin (AKS).
 *
 * Runs it as client-go does (client.authentication.k8s.io v1 and v1beta1), without a shell. It gets
 * the environment of this process and writes its messages to this process's standard error. It may
 * read from standard input only if that is a terminal, where a person can log in. */
#ifndef HF_BACKENDS_KUBERNETES_KUBERNETES_EXEC_H
#define HF_BACKENDS_KUBERNETES_KUBERNETES_EXEC_H

#include "base/error.h"

#include <jansson.h>
#include <stdint.h>

enum {
    HF_KUBE_EXEC_MS = 60 * 1000, /* time limit of a run */
    /* the same with a terminal: a person may have to log in */
    HF_KUBE_EXEC_TALK_MS = 5 * 60 * 1000,
    HF_KUBE_EXEC_OUTPUT_MAX = 256 * 1024, /* bytes; certificates are a few KiB */
};

struct hf_kube_exec;

/* Borrowed for the call of hf_kube_exec_new only. */
struct hf_kube_exec_options {
    const json_t *exec;    /* the kubeconfig's user.exec; all values are text */
    const json_t *cluster; /* ExecCredential's spec.cluster; NULL: provideClusterInfo is not set */
    const char *path;      /* the kubeconfig, for messages and relative commands */
    uint64_t limit_ms;     /* 0: HF_KUBE_EXEC_MS or HF_KUBE_EXEC_TALK_MS */
};

/* Prepares the program and runs nothing. HF_INVALID: no command, or an apiVersion or
 * interactiveMode that is not supported. */
HF_MUST_USE enum hf_status hf_kube_exec_new(struct hf_kube_exec **out_exec,
                                            const struct hf_kube_exec_options *options,
                                            struct hf_error *err);
/* Kills a program that runs, and waits for its end. NULL is fine. */
void hf_kube_exec_free(struct hf_kube_exec *exec);

/* Starts the program unless it runs already. With `waits` the call returns when it has ended.
 * Without it, HF_OK and *out_status NULL mean that it still runs: call again later. Nothing is
 * noticed between two such calls, not even that the time limit has passed.
 *
 * *out_status is `status` of its ExecCredential, the caller's to release: a token, or a
 * certificate with its key. HF_INVALID: the program failed, printed something else, or took too
 * long; its own messages are on standard error. */
HF_MUST_USE enum hf_status hf_kube_exec_run(struct hf_kube_exec *exec, bool waits,
                                            json_t **out_status, struct hf_error *err);
bool hf_kube_exec_is_running(const struct hf_kube_exec *exec);

/* For messages; lives as long as exec. */
const char *hf_kube_exec_command(const struct hf_kube_exec *exec);

#endif
