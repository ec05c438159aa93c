/* daemon/gc/root_pages.h: the pages of GET /v1/roots.
 *
 * A root can move to a lower key between two requests, for example when a job is restored from the
 * trash. So the first page lists all roots of one revision, and later pages are cut from that
 * list. All functions run on the loop thread. */
#ifndef HF_DAEMON_GC_ROOT_PAGES_H
#define HF_DAEMON_GC_ROOT_PAGES_H

#include "daemon/gc/root_lister.h"

enum { HF_ROOT_LISTS_MAX = 8 };

/* A list that has more than one page. */
struct hf_root_list {
    char id[33]; /* random; "": unused */
    char *clusters;
    struct hf_roots roots;
    uint64_t revision;
    uint64_t used_ms;
};

/* Zeroed, with `service` and `lister` set. */
struct hf_root_pages {
    struct hf_service *service;
    struct hf_root_lister *lister;
    struct hf_root_list lists[HF_ROOT_LISTS_MAX];
};

/* See `roots` in struct hf_service_ops. HF_CONFLICT: the list of `query->after` has expired. */
void hf_root_pages_get(struct hf_root_pages *pages, struct hf_roots_query *query);
/* Frees the lists that were not used for a minute, or all lists. */
void hf_root_pages_expire(struct hf_root_pages *pages, bool all);

#endif
