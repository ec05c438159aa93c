#include "maintenance/mirror/plan.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/formats/blank_files.h"
#include "loop/clock.h"
#include "maintenance/roots/locations.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { KEY_AT = sizeof "files/" + HF_MIRROR_TAG_SIZE };

/* A range of a source file: one that the checkpoint needs, or one that the series has. */
struct range {
    /* "<key of the directory>/<name>" */
    char *key;
    uint64_t start;
    uint64_t end;
    /* Of a needed range. */
    char *source;
    bool is_segment;
    bool is_shared;
    bool rejects_zeros;
    /* The file in the series that contains the range, and the offset in the source at which that
     * file begins. */
    const char *name;
    uint64_t base;
    const struct hf_mirror_point *lender;
};

struct ranges {
    struct range *at;
    size_t count;
};

struct planning {
    struct hf_mirror_plan *plan;
    const struct hf_mirror_series *series;
    const char *from;
    struct ranges needed;
    struct ranges present;
    struct hf_error *err;
};

static enum hf_status ranges_add(struct ranges *list, struct range range, const char *key)
{
    struct range *at = hf_grow(list->at, list->count, sizeof *at);

    if (at == NULL)
        return HF_NO_MEMORY;
    list->at = at;
    range.key = hf_strdup(key);
    at[list->count++] = range;
    return range.key != NULL ? HF_OK : HF_NO_MEMORY;
}

static void ranges_release(struct ranges *list)
{
    for (size_t i = 0; i < list->count; i++) {
        hf_free(list->at[i].key);
        hf_free(list->at[i].source);
    }
    hf_free(list->at);
}

static int by_place(const void *a, const void *b)
{
    const struct range *one = a;
    const struct range *other = b;
    int order = strcmp(one->key, other->key);

    if (order == 0)
        order = (one->start > other->start) - (one->start < other->start);
    return order != 0 ? order : (one->end > other->end) - (one->end < other->end);
}

/* A file that was copied again comes before the copy that it has replaced. */
static int by_place_and_age(const void *a, const void *b)
{
    const struct range *one = a;
    const struct range *other = b;
    const int order = by_place(a, b);

    return order != 0 || one->lender == NULL
               ? order
               : (one->lender < other->lender) - (one->lender > other->lender);
}

static void ranges_sort(struct ranges *list)
{
    if (list->count > 0)
        qsort(list->at, list->count, sizeof *list->at, by_place_and_age);
}

/* ---------------------------------------------------------------------------- the checkpoint */

bool hf_mirror_source_key(const char *source, char key[HF_GC_FILES_PATH_MAX])
{
    char digest[HF_DIGEST_SIZE];

    hf_location_parent(source, key);
    hf_digest_of(HF_BYTES_OF_STRING(key), digest);
    return hf_gc_path(key, NULL, "%.*s/%s", HF_MIRROR_KEY_SIZE, digest, hf_location_name(source)) ==
           HF_OK;
}

const char *hf_mirror_whole_copy_key(const char *name)
{
    return strncmp(name, "files/", 6) == 0 && strlen(name) > KEY_AT + HF_MIRROR_KEY_SIZE &&
                   strrchr(name, '/') == name + KEY_AT + HF_MIRROR_KEY_SIZE
               ? name + KEY_AT
               : NULL;
}

static bool source_of(const char *from, const struct hf_metadata_handle *handle,
                      char source[HF_GC_FILES_PATH_MAX], char key[HF_GC_FILES_PATH_MAX])
{
    struct hf_bytes path = handle->path;

    if (handle->kind == HF_METADATA_RELATIVE) {
        if (hf_gc_path(key, NULL, "%s/%.*s", from, (int)path.size, (const char *)path.data) !=
            HF_OK)
            return false;
        path = HF_BYTES_OF_STRING(key);
    }
    return hf_location_spell(path, source) && hf_gc_path_is_plain(hf_location_name(source)) &&
           hf_mirror_source_key(source, key);
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct planning *p = arg;
    char source[HF_GC_FILES_PATH_MAX];
    char key[HF_GC_FILES_PATH_MAX];

    if (!source_of(p->from, handle, source, key))
        return hf_error_set(p->err, HF_FOREIGN,
                            "%.200s/_metadata references '%.*s', which is too long or is not the "
                            "path of a state file",
                            p->from, handle->path.size < 200 ? (int)handle->path.size : 200,
                            (const char *)handle->path.data);
    const bool is_segment = handle->kind == HF_METADATA_SEGMENT;
    const struct range range = {.start = handle->offset,
                                .end = handle->offset + handle->size,
                                .is_segment = is_segment,
                                .rejects_zeros = hf_blank_is_fault(handle),
                                .is_shared = is_segment ? strstr(source, "/shared/") != NULL
                                                        : handle->role == HF_METADATA_SHARED};
    if (ranges_add(&p->needed, range, key) != HF_OK)
        return HF_NO_MEMORY;
    p->needed.at[p->needed.count - 1].source = hf_strdup(source);
    return p->needed.at[p->needed.count - 1].source != NULL ? HF_OK : HF_NO_MEMORY;
}

/* ---------------------------------------------------------------------------- the series */

static enum hf_status add_present(struct planning *p, const struct hf_mirror_file *file,
                                  const struct hf_mirror_point *lender)
{
    const char *rest = file->name + KEY_AT + HF_MIRROR_KEY_SIZE;
    const char *name = strrchr(file->name, '/');
    const uint64_t start = name > rest ? strtoull(rest + 1, NULL, 10) : 0;
    const struct range range = {
        .start = start, .end = start + file->size, .name = file->name, .lender = lender};
    char key[HF_GC_FILES_PATH_MAX];

    snprintf(key, sizeof key, "%.*s%s", HF_MIRROR_KEY_SIZE, file->name + KEY_AT, name);
    return ranges_add(&p->present, range, key);
}

/* Only the newest restore point is verified before a copy. */
static bool is_replaced_unchecked(const struct hf_mirror_series *s,
                                  const struct hf_mirror_file *file,
                                  const struct hf_mirror_point *point)
{
    return s->storage->ops->flat && point->is_visible && point != hf_mirror_series_newest(s) &&
           file->modified_ms > point->published_ms;
}

/* A file that no restore point has is never used again, because a cleanup may be deleting it. The
 * newest restore point that has a file is the least likely to be deleted soon. */
static enum hf_status list_present(struct planning *p)
{
    const struct hf_mirror_series *s = p->series;
    enum hf_status status = HF_OK;

    for (size_t k = 0; status == HF_OK && k < s->file_count; k++) {
        const struct hf_mirror_file *file = &s->files[k];
        size_t i = s->point_count;
        while (i > 0 &&
               (s->points[i - 1].record == NULL || !hf_mirror_point_has(&s->points[i - 1], k)))
            i--;
        if (i > 0 && strncmp(file->name, "files/", 6) == 0 && !file->is_directory &&
            !is_replaced_unchecked(s, file, &s->points[i - 1]) && !file->is_unusable &&
            (!file->is_claimed || HF_MUTANT(mirror_reuses_claimed_files)))
            status = add_present(p, file, &s->points[i - 1]);
    }
    ranges_sort(&p->present);
    return status;
}

/* ---------------------------------------------------------------------------- the copies */

static enum hf_status add_copy(struct planning *p, const struct range *r)
{
    struct hf_mirror_plan *plan = p->plan;
    struct hf_copy_file *copies = hf_grow(plan->copies, plan->copy_count, sizeof *copies);
    char name[HF_GC_FILES_PATH_MAX + 64];
    char offset[24] = "";

    if (copies == NULL)
        return HF_NO_MEMORY;
    plan->copies = copies;
    if (r->start > 0)
        snprintf(offset, sizeof offset, "/%" PRIu64, r->start);
    snprintf(name, sizeof name, "files/%s-%.*s%s%s", plan->tag, HF_MIRROR_KEY_SIZE, r->key, offset,
             r->key + HF_MIRROR_KEY_SIZE);
    struct hf_copy_file *copy = &copies[plan->copy_count++];
    *copy = (struct hf_copy_file){.source = hf_strdup(r->source),
                                  .name = hf_strdup(name),
                                  .is_range = r->is_segment,
                                  .offset = r->start,
                                  .rejects_zeros = r->rejects_zeros,
                                  .is_shared = true};
    return copy->source != NULL && copy->name != NULL ? HF_OK : HF_NO_MEMORY;
}

/* Ranges come in order. A new range extends the previous copy unless the series has bytes in between,
 * so no byte is sent twice. */
static enum hf_status place(struct planning *p, struct range *r, const struct range **last_copied)
{
    struct hf_mirror_plan *plan = p->plan;
    const struct range *last = *last_copied;
    bool extends = last != NULL && strcmp(last->key, r->key) == 0;
    size_t at = hf_search(&(struct range){.key = r->key}, p->present.at, p->present.count,
                          sizeof *r, by_place);

    for (; at < p->present.count && strcmp(p->present.at[at].key, r->key) == 0; at++) {
        const struct range *has = &p->present.at[at];
        if (has->start <= r->start && r->end <= has->end) {
            r->name = has->name;
            r->base = has->start;
            r->lender = has->lender;
            return json_object_set_new(plan->lenders, has->lender->name, json_true()) == 0
                       ? HF_OK
                       : HF_NO_MEMORY;
        }
        extends = extends && !(last->end <= has->start && has->start < r->start);
    }
    if (!extends && add_copy(p, r) != HF_OK)
        return HF_NO_MEMORY;
    struct hf_copy_file *copy = &plan->copies[plan->copy_count - 1];
    if (r->end - copy->offset > copy->size) {
        plan->copy_bytes += r->end - copy->offset - copy->size;
        copy->size = r->end - copy->offset;
    }
    copy->is_shared = copy->is_shared && r->is_shared;
    r->name = copy->name;
    r->base = copy->offset;
    *last_copied = r;
    return HF_OK;
}

static enum hf_status place_all(struct planning *p)
{
    const struct range *last_copied = NULL;

    ranges_sort(&p->needed);
    for (size_t i = 0; i < p->needed.count; i++) {
        struct range *r = &p->needed.at[i];
        if (place(p, r, &last_copied) != HF_OK)
            return HF_NO_MEMORY;
        const json_int_t size = (json_int_t)(r->end - r->base);
        if (size >= json_integer_value(json_object_get(p->plan->files, r->name)) &&
            json_object_set_new(p->plan->files, r->name, json_integer(size)) != 0)
            return HF_NO_MEMORY;
        if ((r->lender == NULL || r->lender->state != HF_POINT_COMPLETE) &&
            json_object_set_new(p->plan->unproven, r->name, json_true()) != 0)
            return HF_NO_MEMORY;
    }
    return HF_OK;
}

/* Each storage takes a client with its connections. */
static enum hf_status list_sources(const struct planning *p)
{
    struct hf_mirror_plan *plan = p->plan;
    json_auto_t *storages = json_object();
    char storage[HF_GC_FILES_PATH_MAX];

    for (size_t i = 0; i < plan->copy_count; i++) {
        const struct hf_copy_file *copy = &plan->copies[i];
        if (json_object_set_new_nocheck(plan->sources[copy->is_shared], copy->source,
                                        json_true()) != 0 ||
            (hf_uri_is_remote(copy->source) &&
             hf_uri_storage(copy->source, storage, sizeof storage) &&
             json_object_set_new_nocheck(storages, storage, json_true()) != 0))
            return HF_NO_MEMORY;
    }
    return json_object_size(storages) <= HF_MIRROR_STORAGES_MAX
               ? HF_OK
               : hf_error_set(
                     p->err, HF_FOREIGN,
                     "%.300s has files in more than %d buckets (limit HF_MIRROR_STORAGES_MAX)",
                     p->from, HF_MIRROR_STORAGES_MAX);
}

bool hf_mirror_plan_copies(const struct hf_mirror_plan *plan, const char *from,
                           const struct hf_metadata_handle *handle, bool is_shared)
{
    char source[HF_GC_FILES_PATH_MAX];
    char key[HF_GC_FILES_PATH_MAX];

    return json_object_size(plan->sources[is_shared]) > 0 && source_of(from, handle, source, key) &&
           json_object_get(plan->sources[is_shared], source) != NULL;
}

/* ---------------------------------------------------------------------------- _metadata */

static bool move_handle(const void *arg, const struct hf_metadata_handle *handle, uint64_t *offset,
                        struct hf_buf *out)
{
    const struct planning *p = arg;
    char source[HF_GC_FILES_PATH_MAX];
    char key[HF_GC_FILES_PATH_MAX];
    const struct range wanted = {
        .key = key, .start = handle->offset, .end = handle->offset + handle->size};
    const struct range *r =
        source_of(p->from, handle, source, key)
            ? bsearch(&wanted, p->needed.at, p->needed.count, sizeof wanted, by_place)
            : NULL;

    hf_assert(r != NULL);
    hf_buf_append_format(out, "%s/%s", p->series->uri, r->name);
    *offset -= r->base;
    return true;
}

/* A job that claims the restore point deletes its directories of merged files recursively. Those of
 * this attempt contain only files of this restore point. */
static bool move_directory(const void *arg, struct hf_bytes uri, bool is_directory,
                           struct hf_buf *out)
{
    const struct planning *p = arg;
    char spelled[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];

    (void)is_directory;
    hf_digest_of(hf_location_spell(uri, spelled) ? HF_BYTES_OF_STRING(spelled) : uri, digest);
    hf_buf_append_format(out, "%s/files/%s-%.*s", p->series->uri, p->plan->tag, HF_MIRROR_KEY_SIZE,
                         digest);
    return !HF_MUTANT(mirror_keeps_merged_directories);
}

enum hf_status hf_mirror_plan(struct hf_mirror_plan *plan, const struct hf_mirror_series *series,
                              const char *from, const struct hf_outline *outline,
                              struct hf_error *err)
{
    struct planning p = {.plan = plan, .series = series, .from = from, .err = err};

    *plan = (struct hf_mirror_plan){.files = json_object(),
                                    .lenders = json_object(),
                                    .unproven = json_object(),
                                    .sources = {json_object(), json_object()}};
    hf_random_hex(plan->tag, HF_MIRROR_TAG_SIZE / 2);
    enum hf_status status =
        hf_outline_visit(outline, &(struct hf_metadata_visitor){.arg = &p, .handle = on_handle});
    if (status == HF_OK &&
        (plan->files == NULL || list_present(&p) != HF_OK || place_all(&p) != HF_OK ||
         hf_outline_copy(outline, &plan->outline) != HF_OK))
        status = HF_NO_MEMORY;
    if (status == HF_OK)
        status = list_sources(&p);
    if (status == HF_OK)
        status = hf_outline_relocate(&plan->outline,
                                     &(struct hf_relocation){move_directory, &p, move_handle}, err);
    ranges_release(&p.needed);
    ranges_release(&p.present);
    return status == HF_NO_MEMORY ? hf_error_set(err, status, "out of memory") : status;
}

void hf_mirror_plan_release(struct hf_mirror_plan *plan)
{
    for (size_t i = 0; i < plan->copy_count; i++) {
        hf_free(plan->copies[i].source);
        hf_free(plan->copies[i].name);
    }
    hf_free(plan->copies);
    json_decref(plan->files);
    json_decref(plan->lenders);
    json_decref(plan->unproven);
    json_decref(plan->sources[0]);
    json_decref(plan->sources[1]);
    hf_outline_release(&plan->outline);
    *plan = (struct hf_mirror_plan){0};
}
