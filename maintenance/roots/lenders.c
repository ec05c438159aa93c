#include "maintenance/roots/lenders.h"

#include <string.h>

static bool is_within(const char *inner, const char *outer)
{
    return strcmp(inner, outer) == 0 || hf_path_is_below(inner, outer);
}

static enum hf_location_match match_one(const struct hf_root_reader *r,
                                        const struct hf_location *scope,
                                        const struct hf_location *lender)
{
    if (is_within(scope->resolved, lender->resolved) ||
        is_within(lender->resolved, scope->resolved))
        return HF_LOCATION_SAME;
    enum hf_location_match match = hf_location_compare(r->options->storages, scope, lender, NULL);
    if (match != HF_LOCATION_DIFFERENT ||
        strcmp(hf_location_name(scope->spelled), hf_location_name(lender->spelled)) == 0)
        return match;
    return hf_location_may_be_in(lender->spelled, scope) ||
                   hf_location_may_contain(lender->spelled, scope)
               ? HF_LOCATION_PERHAPS
               : HF_LOCATION_DIFFERENT;
}

static bool scope_has_job(const struct hf_root_reader *r, const char *job)
{
    for (size_t i = 0; i < r->scope_count; i++) {
        if (strstr(r->scope[i].spelled, job) != NULL || strstr(r->scope[i].resolved, job) != NULL)
            return true;
    }
    return false;
}

enum hf_location_match hf_lender_match(const struct hf_root_reader *r,
                                       const struct hf_root *borrower)
{
    enum hf_location_match best = HF_LOCATION_DIFFERENT;
    struct hf_location lender;

    if (r->scope_count == 0)
        return HF_LOCATION_SAME;
    if (!scope_has_job(r, borrower->job))
        return HF_LOCATION_DIFFERENT;
    if (borrower->lender[0] == '\0' || !hf_location_init(&lender, borrower->lender))
        return HF_LOCATION_SAME;
    for (size_t i = 0; best != HF_LOCATION_SAME && i < r->scope_count; i++) {
        enum hf_location_match match = match_one(r, &r->scope[i], &lender);
        if (match != HF_LOCATION_DIFFERENT)
            best = match;
    }
    hf_location_release(&lender);
    return best;
}

bool hf_scope_is_named(const struct hf_root_reader *r, const struct hf_roots *roots)
{
    char uri[HF_GC_FILES_PATH_MAX];

    for (size_t i = 0; r->scope_count > 0 && i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->kind == HF_ROOT_WRITER && hf_location_spell(HF_BYTES_OF_STRING(root->uri), uri) &&
            strcmp(uri, r->scope[0].spelled) == 0)
            return true;
    }
    return false;
}
