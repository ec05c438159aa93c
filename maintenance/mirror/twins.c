#include "maintenance/mirror/twins.h"

#include "backends/common/json_buf.h"
#include "base/uri.h"
#include "loop/clock.h"
#include "maintenance/mirror/layout.h"
#include "maintenance/mirror/series.h"
#include "maintenance/roots/locations.h"

#include <string.h>

enum { LISTING_MS = 60 * 1000 };

/* The names of two series of one job differ only in their keys. */
static bool is_candidate(const char *uri, const char *to, const char *name)
{
    const char *own = hf_location_name(uri);

    return (size_t)(own - uri) > hf_path_size(to, 0) + 1 && strlen(own) == strlen(name) &&
           strncmp(own, name, strlen(name) - HF_MIRROR_KEY_SIZE) == 0;
}

static const json_t *names_of(struct hf_mirror_twins *t, struct hf_files_by_uri *places,
                              const char *uri)
{
    struct hf_mirror_series series;
    struct hf_error ignored;

    if (json_object_get(t->names, uri) != NULL)
        return json_object_get(t->names, uri);
    const enum hf_status status = hf_mirror_series_read(&series, places, uri, &ignored);
    for (size_t i = 0; status == HF_OK && i < series.point_count; i++) {
        json_t *names = json_object_get(series.points[i].record, "job");
        if (names != NULL)
            json_object_set_nocheck(t->names, uri, names);
    }
    hf_mirror_series_release(&series);
    return json_object_get(t->names, uri);
}

static bool is_same(const char *one, const char *other)
{
    char first[HF_GC_FILES_PATH_MAX];
    char second[HF_GC_FILES_PATH_MAX];

    return hf_location_spell(HF_BYTES_OF_STRING(one), first) &&
           hf_location_spell(HF_BYTES_OF_STRING(other), second) && strcmp(first, second) == 0;
}

enum hf_status hf_mirror_twins_refuse(struct hf_mirror_twins *t, struct hf_files_by_uri *places,
                                      const char *to, const char *name, const char *directory,
                                      struct hf_error *err)
{
    struct hf_error ignored;

    if (t->uris == NULL || hf_clock_now_ms() - t->listed_at > LISTING_MS) {
        hf_mirror_twins_release(t);
        *t = (struct hf_mirror_twins){json_array(), hf_clock_now_ms(), json_object()};
        (void)!hf_mirror_list_series(places, to, t->uris, &ignored);
    }
    for (size_t i = 0; i < json_array_size(t->uris); i++) {
        const char *uri = json_string_value(json_array_get(t->uris, i));
        const json_t *names = is_candidate(uri, to, name) ? names_of(t, places, uri) : NULL;
        if (names != NULL && is_same(hf_json_text(names, "directory"), directory))
            return hf_error_set(err, HF_INVALID,
                                "%.200s is already mirrored for the cluster %.100s. To continue "
                                "that mirror, specify that name with --cluster-id; for a separate "
                                "one, specify another",
                                directory, hf_json_text(names, "cluster"));
    }
    return HF_OK;
}

void hf_mirror_twins_release(struct hf_mirror_twins *t)
{
    json_decref(t->uris);
    json_decref(t->names);
    *t = (struct hf_mirror_twins){0};
}
