/* "next" is "<list ID>-<index of the next root>", which reveals no name. */
#include "daemon/gc/root_pages.h"

#include "base/memory.h"
#include "base/text.h"
#include "maintenance/roots/hidden_clusters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KEEP_MS = 60 * 1000 };

struct first_page {
    struct hf_root_request request;
    struct hf_root_pages *pages;
    struct hf_roots_query *query;
};

static void list_release(struct hf_root_list *list)
{
    hf_roots_release(&list->roots);
    hf_free(list->clusters);
    *list = (struct hf_root_list){.used_ms = 0};
}

static void query_fail(struct hf_roots_query *query, enum hf_status status, const char *text)
{
    hf_json_begin();
    hf_error_set(&query->error, status, "%s", text);
    query->done(query, NULL);
}

/* null for an empty text. */
static json_t *message_json(const char *text)
{
    char mended[HF_ERROR_TEXT_MAX];

    snprintf(mended, sizeof mended, "%s", text);
    hf_text_mend(mended);
    return text[0] != '\0' ? json_string(mended) : json_null();
}

static json_t *gaps_json(const struct hf_store_gaps *gaps)
{
    json_t *list = json_array();

    for (const struct hf_store_gap *gap = gaps->at; gap < gaps->at + gaps->count; gap++)
        json_array_append_new(list, json_pack("{s:I, s:I}", "from_ms", (json_int_t)gap->from_ms,
                                              "until_ms", (json_int_t)gap->until_ms));
    return list;
}

static json_t *retirements_json(const struct hf_roots *roots)
{
    json_t *list = json_array();

    for (size_t i = 0; i < roots->retirement_count; i++)
        json_array_append_new(list, json_string(roots->retirements[i]));
    return list;
}

static void page_send(struct hf_service *service, struct hf_roots_query *query,
                      const struct hf_root_list *list, size_t from)
{
    const struct hf_roots *roots = &list->roots;
    const char *incomplete = roots->incomplete.status != HF_OK ? roots->incomplete.text : "";
    size_t end = roots->count - from > query->limit ? from + query->limit : roots->count;

    hf_json_begin();
    json_t *entries = json_array();
    for (size_t i = from; i < end; i++) {
        json_t *entry = hf_root_to_json(&roots->at[i]);
        if (hf_cluster_is_alias(roots->at[i].cluster))
            json_object_set_new(entry, "hidden", json_true());
        if (json_array_append_new(entries, entry) != 0)
            incomplete = "the path of a root is not valid UTF-8";
    }
    json_t *page =
        json_pack("{s:o, s:b, s:I, s:o, s:o}", "roots", entries, "objects", true, "revision",
                  (json_int_t)list->revision, "incomplete", message_json(incomplete), "not_checked",
                  message_json(roots->not_checked));
    if (from == 0) {
        json_auto_t *about = service->ops->status(service);
        json_object_set(page, "store_id", json_object_get(about, "store_id"));
        json_object_set_new(page, "retirements", retirements_json(roots));
    }
    if (from == 0 && roots->services.gaps.count > 0)
        json_object_set_new(page, "gaps", gaps_json(&roots->services.gaps));
    if (roots->services.knows_yarn)
        json_object_set_new(page, "yarn", json_true());
    if (end < roots->count)
        json_object_set_new(page, "next", json_sprintf("%s-%zu", list->id, end));
    query->done(query, page);
}

/* Takes the place of the list that was used least recently. NULL: no memory. */
static struct hf_root_list *list_keep(struct hf_root_pages *pages, struct hf_root_list *list,
                                      const char *clusters)
{
    struct hf_service *service = pages->service;
    struct hf_root_list *oldest = &pages->lists[0];
    uint8_t random[16];

    list->clusters = hf_strdup(clusters);
    if (list->clusters == NULL)
        return NULL;
    for (size_t i = 1; i < HF_ROOT_LISTS_MAX; i++) {
        if (pages->lists[i].used_ms < oldest->used_ms)
            oldest = &pages->lists[i];
    }
    list_release(oldest);
    service->ops->random(service, random, sizeof random);
    hf_hex_encode(random, sizeof random, list->id);
    list->used_ms = service->ops->now_ms(service);
    *oldest = *list;
    *list = (struct hf_root_list){.used_ms = 0};
    return oldest;
}

static void listed(struct hf_root_request *request, enum hf_status status)
{
    hf_auto_free struct first_page *first = HF_CONTAINER_OF(request, struct first_page, request);
    struct hf_roots_query *query = first->query;
    struct hf_root_list list = {.roots = request->roots, .revision = request->revision};
    const struct hf_root_list *source = &list;

    if (status == HF_OK && list.roots.count > query->limit)
        source = list_keep(first->pages, &list, query->clusters);
    if (status != HF_OK || source == NULL)
        query_fail(query, status != HF_OK ? status : HF_NO_MEMORY, "");
    else
        page_send(first->pages->service, query, source, 0);
    list_release(&list);
}

static void later_page_send(struct hf_root_pages *pages, struct hf_roots_query *query)
{
    const char *dash = strchr(query->after, '-');
    char *end = NULL;
    unsigned long long from = dash != NULL ? strtoull(dash + 1, &end, 10) : 0;

    for (size_t i = 0; dash == query->after + 32 && *end == '\0' && i < HF_ROOT_LISTS_MAX; i++) {
        struct hf_root_list *list = &pages->lists[i];
        if (strncmp(list->id, query->after, 32) != 0 || from > list->roots.count ||
            strcmp(list->clusters, query->clusters) != 0)
            continue;
        list->used_ms = pages->service->ops->now_ms(pages->service);
        page_send(pages->service, query, list, (size_t)from);
        return;
    }
    query_fail(query, HF_CONFLICT,
               "the list that 'after' refers to has expired; request the first page again");
}

void hf_root_pages_get(struct hf_root_pages *pages, struct hf_roots_query *query)
{
    if (query->limit == 0)
        query->limit = 1;
    if (query->after[0] != '\0') {
        later_page_send(pages, query);
        return;
    }
    struct first_page *first = hf_calloc(1, sizeof *first);
    if (first == NULL) {
        query_fail(query, HF_NO_MEMORY, "");
        return;
    }
    first->request.clusters = query->clusters;
    first->request.done = listed;
    first->pages = pages;
    first->query = query;
    hf_root_lister_request(pages->lister, &first->request);
}

void hf_root_pages_expire(struct hf_root_pages *pages, bool all)
{
    uint64_t now = pages->service->ops->now_ms(pages->service);

    for (size_t i = 0; i < HF_ROOT_LISTS_MAX; i++) {
        if (all || pages->lists[i].used_ms + KEEP_MS < now)
            list_release(&pages->lists[i]);
    }
}
