/* rpc/routes/pages.h: the parameters of a list, and the response for a list that a part of the
 * daemon keeps in memory. */
#ifndef HF_RPC_ROUTES_PAGES_H
#define HF_RPC_ROUTES_PAGES_H

#include "rpc/call.h"

/* The number of entries that ?limit= requests. */
uint64_t hf_page_limit(const struct hf_call *call);
/* Copies a parameter of the query; "" if it is absent. False: the call has been refused. */
bool hf_page_text(struct hf_call *call, const char *name, char *out, size_t size);
/* The same for a filter, in which "%2F" stands for a slash. */
bool hf_page_filter(struct hf_call *call, const char *name, char *out, size_t size);
/* Decodes a value that is encoded as in a form. Unlike a filter, it may be a URI. False: it is empty, too
 * long or malformed. */
bool hf_page_form_decode(const char *text, size_t size, char *out, size_t out_size);

/* New reference: an object with up to `limit` "jobs" that follow `after`, and "next" if there are
 * more. */
typedef json_t *(*hf_jobs_fetch)(struct hf_call *call, const char *after, uint64_t limit);
/* Responds with the requested page, which it fetches in small pieces. */
void hf_page_of_jobs(struct hf_call *call, hf_jobs_fetch fetch);

/* Responds with `object`, whose reference it takes over, and encodes the array `list` in steps.
 * Entries for which `is_shown` returns false are omitted; NULL shows all. */
void hf_page_answer(struct hf_call *call, json_t *object, const char *list,
                    bool (*is_shown)(const struct hf_call *call, const json_t *entry));

#endif
