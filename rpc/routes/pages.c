#include "rpc/routes/pages.h"

#include "base/text.h"
#include "rpc/sliced_call.h"

#include <string.h>
#include <strings.h>

enum { PAGE_DEFAULT = 500, PAGE_MAX = 5000, PIECE = 32 };

uint64_t hf_page_limit(const struct hf_call *call)
{
    return hf_call_query_number(call, "limit", PAGE_DEFAULT, PAGE_MAX);
}

static bool text_of(struct hf_call *call, const char *name, const char *hint, char *out,
                    size_t size)
{
    const char *at = hf_http_query(call->req);
    size_t length = strlen(name);

    out[0] = '\0';
    if (hf_call_query(call, name, out, size))
        return true;
    for (; *at != '\0'; at += strcspn(at, "&"), at += *at == '&') {
        if (strncmp(at, name, length) == 0 && at[length] == '=')
            return hf_call_refuse(call, HF_INVALID, "?%s= is too long or malformed%s", name, hint);
    }
    return true;
}

bool hf_page_text(struct hf_call *call, const char *name, char *out, size_t size)
{
    return text_of(call, name, ", or contains a slash", out, size);
}

bool hf_page_filter(struct hf_call *call, const char *name, char *out, size_t size)
{
    if (!text_of(call, name, "; write a slash as %252F", out, size))
        return false;
    for (char *slash = out; (slash = strstr(slash, "%2F")) != NULL;) {
        *slash++ = '/';
        memmove(slash, slash + 2, strlen(slash + 2) + 1);
    }
    return true;
}

struct page {
    struct hf_sliced_call sliced;
    hf_jobs_fetch fetch;
    char after[HF_CALL_AFTER_SIZE];
    uint64_t left;
};

static bool page_step(struct hf_sliced_call *sliced)
{
    struct page *p = HF_CONTAINER_OF(sliced, struct page, sliced);
    uint64_t size = p->left < PIECE ? p->left : PIECE;
    json_auto_t *piece = p->fetch(sliced->call, p->after, size);
    json_t *next = json_object_get(piece, "next");
    json_t *job;
    size_t i;

    json_array_foreach(json_object_get(piece, "jobs"), i, job)
    {
        hf_sliced_item(sliced, json_incref(job));
    }
    p->left -= size;
    if (json_is_string(next) && p->left > 0) {
        hf_text_copy(p->after, sizeof p->after, json_string_value(next));
        return true;
    }
    hf_sliced_members(sliced, piece, "jobs");
    hf_sliced_member(sliced, "next", json_incref(next));
    return false;
}

void hf_page_of_jobs(struct hf_call *call, hf_jobs_fetch fetch)
{
    struct page *p = hf_sliced_new(call, sizeof *p, page_step);

    if (p == NULL)
        return;
    p->fetch = fetch;
    p->left = hf_page_limit(call);
    if (!hf_page_text(call, "after", p->after, sizeof p->after))
        return;
    hf_sliced_list(&p->sliced, "jobs");
    hf_sliced_run(&p->sliced);
}

/* ---------------------------------------------------------------------------- a complete page */

struct built {
    struct hf_sliced_call sliced;
    json_t *object;
    const char *list;
    bool (*is_shown)(const struct hf_call *call, const json_t *entry);
    size_t index;
};

static bool built_step(struct hf_sliced_call *sliced)
{
    struct built *b = HF_CONTAINER_OF(sliced, struct built, sliced);
    json_t *entry = json_array_get(json_object_get(b->object, b->list), b->index++);

    if (entry == NULL) {
        hf_sliced_members(sliced, b->object, b->list);
        hf_sliced_member(sliced, "next", json_incref(json_object_get(b->object, "next")));
    } else if (b->is_shown == NULL || b->is_shown(sliced->call, entry)) {
        hf_sliced_item(sliced, json_incref(entry));
    }
    return entry != NULL;
}

static void built_release(struct hf_sliced_call *sliced)
{
    json_decref(HF_CONTAINER_OF(sliced, struct built, sliced)->object);
}

void hf_page_answer(struct hf_call *call, json_t *object, const char *list,
                    bool (*is_shown)(const struct hf_call *call, const json_t *entry))
{
    if (call->req == NULL || json_array_size(json_object_get(object, list)) == 0) {
        hf_call_answer(call, object);
        return;
    }
    struct built *b = hf_sliced_new(call, sizeof *b, built_step);
    if (b == NULL) {
        json_decref(object);
        return;
    }
    b->object = object;
    b->list = list;
    b->is_shown = is_shown;
    b->sliced.release = built_release;
    hf_sliced_list(&b->sliced, list);
    hf_sliced_run(&b->sliced);
}

bool hf_page_form_decode(const char *text, size_t size, char *out, size_t out_size)
{
    size_t used = 0;

    for (size_t at = 0, length; at < size; at += length) {
        length = text[at] == '%' ? 3 : 1;
        if (at + length > size || used + 1 >= out_size)
            return false;
        if (text[at] == '/' || strncasecmp(text + at, "%2F", 3) == 0)
            out[used] = '/';
        else if (text[at] == '+')
            out[used] = ' ';
        else if (!hf_http_decode(text + at, length, out + used, 2))
            return false;
        used++;
    }
    out[used] = '\0';
    return used > 0 && hf_text_is_utf8(out);
}
