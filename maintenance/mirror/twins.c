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
    json_t *names = status == HF_OK ? json_copy(hf_mirror_series_names(&series)) : NULL;
    if (names != NULL) {
        const uint64_t newest_ms = hf_mirror_point_time(&series.points[series.point_count - 1]);
        json_object_set_new(names, "newest_ms", json_integer((json_int_t)newest_ms));
        json_object_set_new_nocheck(t->names, uri, names);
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

static bool is_better(const json_t *names, const json_t *than, const char *cluster)
{
    const int own = strcmp(hf_json_text(names, "cluster"), cluster) == 0;
    const int other = strcmp(hf_json_text(than, "cluster"), cluster) == 0;

    return own != other ? own > other
                        : hf_json_int(names, "newest_ms") > hf_json_int(than, "newest_ms");
}

const json_t *hf_mirror_twins_find(struct hf_mirror_twins *t, struct hf_files_by_uri *places,
                                   const char *to, const char *name, const char *directory,
                                   const char *cluster, const char **out_uri)
{
    const json_t *best = NULL;
    struct hf_error ignored;

    if (t->uris == NULL || hf_clock_now_ms() - t->listed_at > LISTING_MS) {
        hf_mirror_twins_release(t);
        *t = (struct hf_mirror_twins){json_array(), hf_clock_now_ms(), json_object()};
        (void)!hf_mirror_list_series(places, to, t->uris, &ignored);
    }
    for (size_t i = 0; i < json_array_size(t->uris); i++) {
        const char *uri = json_string_value(json_array_get(t->uris, i));
        const json_t *names = is_candidate(uri, to, name) ? names_of(t, places, uri) : NULL;
        if (names != NULL && is_same(hf_json_text(names, "directory"), directory) &&
            (best == NULL || is_better(names, best, cluster))) {
            best = names;
            *out_uri = uri;
        }
    }
    return best;
}

void hf_mirror_twins_release(struct hf_mirror_twins *t)
{
    json_decref(t->uris);
    json_decref(t->names);
    *t = (struct hf_mirror_twins){0};
}
