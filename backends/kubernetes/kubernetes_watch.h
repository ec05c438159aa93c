/* backends/kubernetes/kubernetes_watch.h: tells when objects of some kinds come and go on an API
 * server. For code that looks at all of them from time to time anyway, and wants to look sooner
 * after a change. Runs on the loop, without a thread.
 *
 * Each kind is one request that stays open (Kubernetes API concepts, "Efficient detection of
 * changes"). After a break it goes on behind the last event. When the API server has forgotten
 * that point (410), events may have been missed, which is told as well. Only metadata is read,
 * and changes of an object that stays are not told.
 *
 * No decision may rest on an event alone. It can come late, twice or not at all, so its receiver
 * looks at the objects themselves before it does anything. */
#ifndef HF_BACKENDS_KUBERNETES_KUBERNETES_WATCH_H
#define HF_BACKENDS_KUBERNETES_KUBERNETES_WATCH_H

#include "backends/kubernetes/kubernetes_access.h"

enum {
    HF_KUBE_WATCH_KINDS_MAX = 8,
    HF_KUBE_WATCH_REFUSED_MS = 5 * 60 * 1000, /* until a missing right or kind is tried again */
};

struct hf_kube_watch;

struct hf_kube_kind {
    /* API group and version, "apps/v1"; not the core group, whose path differs */
    const char *group;
    const char *resource; /* "deployments"; both texts are borrowed until the watch is closed */
};

struct hf_kube_watch_options {
    /* These three are as in struct hf_kube_lookup. */
    const char *kubeconfig;
    const char *context;
    bool prefers_pod;
    const char *namespace_;           /* NULL: all */
    const struct hf_kube_kind *kinds; /* 1 to HF_KUBE_WATCH_KINDS_MAX; borrowed until closed */
    size_t kind_count;
    void *arg;
    /* An object has come or gone. With name "" any number of this kind may have: look at all of
     * them. What was there when the watch began is not told: look at everything once at the start.
     * On the loop; the callback may not close the watch. */
    void (*changed)(void *arg, const struct hf_kube_kind *kind, const char *namespace_,
                    const char *name, bool is_gone);
};

struct hf_kube_watch_stats {
    unsigned open;    /* kinds whose watch is open */
    uint64_t events;  /* objects that came or went */
    uint64_t resumed; /* watches that went on where the last one ended */
    uint64_t begun;   /* lists that a watch began with */
};

/* Reads the access, which may block for a moment, and opens the watches on later turns of the
 * loop. HF_INVALID: there is no access, or it is wrong. A server that is away or refuses the watch
 * is no failure: it is asked again for as long as the watch is open. So `changed` may never come,
 * and a caller goes on looking from time to time. */
HF_MUST_USE enum hf_status hf_kube_watch_open(struct hf_kube_watch **out_watch, uv_loop_t *loop,
                                              const struct hf_kube_watch_options *options,
                                              struct hf_error *err);
/* Adds to `sum`, since metrics are of all watches together. */
void hf_kube_watch_stats(const struct hf_kube_watch *watch, struct hf_kube_watch_stats *sum);
/* No `changed` comes after this. `closed` runs on a later turn, when the memory has been freed. */
void hf_kube_watch_close(struct hf_kube_watch *watch, void (*closed)(void *arg), void *arg);

#endif
