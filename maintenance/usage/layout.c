#include "maintenance/usage/layout.h"

#include "gc/sweep/storage_dir.h"
#include "maintenance/executor/copy_scratch.h"
#include "maintenance/inventory/tree/names.h"

#include <string.h>

/* Flink's layouts are recognized by the last segments of a path. */
enum { SEGMENTS_MAX = 8 };

struct segments {
    struct hf_bytes path;
    size_t top;
    /* at[0] is the last segment. Those before the path's first segment are empty. */
    struct hf_bytes at[SEGMENTS_MAX];
    /* The index of the last segment that is a directory. */
    size_t directory;
};

#define IS(name, text) \
    ((name).size == sizeof(text) - 1 && memcmp((name).data, text, sizeof(text) - 1) == 0)
#define BEGINS(name, text) \
    ((name).size >= sizeof(text) - 1 && memcmp((name).data, text, sizeof(text) - 1) == 0)

static void split(struct segments *s)
{
    const uint8_t *end = s->path.data + s->path.size;

    for (size_t i = 0; i < SEGMENTS_MAX; i++) {
        const uint8_t *slash = memrchr(s->path.data, '/', (size_t)(end - s->path.data));
        s->at[i] = slash != NULL ? (struct hf_bytes){slash + 1, (size_t)(end - slash - 1)}
                                 : (struct hf_bytes){s->path.data, 0};
        end = slash != NULL ? slash : s->path.data;
    }
}

static size_t end_of(const struct segments *s, size_t i)
{
    return (size_t)(s->at[i].data - s->path.data) + s->at[i].size;
}

/* Selects the directory that ends with segment i. False: it is above the surveyed directory. */
static bool take(const struct segments *s, size_t i, enum hf_survey_kind kind, bool is_certain,
                 struct hf_layout *out)
{
    *out = (struct hf_layout){.kind = kind, .size = end_of(s, i), .is_certain = is_certain};
    return out->size >= s->top;
}

bool hf_layout_uuid(struct hf_bytes name, uint8_t out[16])
{
    static const uint8_t offsets[16] = {0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34};
    /* The value of each digit, plus one. */
    static const uint8_t digits[256] = {
        ['0'] = 1,  ['1'] = 2,  ['2'] = 3,  ['3'] = 4,  ['4'] = 5,  ['5'] = 6,
        ['6'] = 7,  ['7'] = 8,  ['8'] = 9,  ['9'] = 10, ['a'] = 11, ['b'] = 12,
        ['c'] = 13, ['d'] = 14, ['e'] = 15, ['f'] = 16};
    const uint8_t *c = name.data;

    if (name.size != 36 || c[8] != '-' || c[13] != '-' || c[18] != '-' || c[23] != '-')
        return false;
    for (size_t i = 0; i < 16; i++) {
        unsigned high = digits[c[offsets[i]]];
        unsigned low = digits[c[offsets[i] + 1]];
        if (high == 0 || low == 0)
            return false;
        out[i] = (uint8_t)((high - 1) << 4 | (low - 1));
    }
    return true;
}

/* A user's own directory may also be called .holdfast, so the name alone does not count. */
static bool find_trash(const struct segments *s, struct hf_layout *out)
{
    static const char name[] = "/.holdfast/";
    const uint8_t *end = s->path.data + s->path.size;

    for (const uint8_t *at = s->path.data;
         (at = memmem(at, (size_t)(end - at), name, sizeof name - 1)) != NULL; at++) {
        struct hf_bytes next = {at + sizeof name - 1, (size_t)(end - at) - (sizeof name - 1)};
        const uint8_t *slash = memchr(next.data, '/', next.size);
        size_t size = (size_t)(next.data - 1 - s->path.data);
        if (slash != NULL)
            next.size = (size_t)(slash - next.data);
        if (hf_name_is_in_work_dir(next)) {
            *out = (struct hf_layout){
                .kind = HF_SURVEY_TRASH, .size = size > s->top ? size : s->top, .is_certain = true};
            return true;
        }
    }
    return false;
}

/* Whether the file belongs to a copy whose directory is segment i (docs/concepts/copying-state.md). */
static bool is_of_copy(const struct segments *s, size_t i)
{
    return s->directory == 1 &&
           ((i == 1 && IS(s->at[0], HF_COPY_LABEL)) || (i == 3 && IS(s->at[2], "files")));
}

static bool find_mirror(const struct segments *s, struct hf_layout *out)
{
    for (size_t i = s->directory; i < SEGMENTS_MAX; i++) {
        if (!hf_name_is_series(s->at[i]) || !take(s, i, HF_SURVEY_MIRROR, true, out))
            continue;
        out->is_metadata = i == 2 && IS(s->at[0], "_metadata");
        return true;
    }
    return false;
}

/* JOB/chk-N, JOB/shared, JOB/taskowned and JOB/dstl; or with `has_job` false, the same without JOB. */
static bool find_checkpoints(const struct segments *s, bool has_job, struct hf_layout *out)
{
    for (size_t i = s->directory; i + 1 < SEGMENTS_MAX; i++) {
        uint64_t id;
        const enum hf_job_part part = hf_job_part_of(s->at[i], &id);
        bool is_checkpoint = part == HF_PART_CHECKPOINT && (has_job || id > 0);
        bool is_changelog = part == HF_PART_CHANGELOG && has_job;
        if (!(is_checkpoint || is_changelog || part == HF_PART_STATE) ||
            has_job != hf_gc_job_is_valid(s->at[i + 1]))
            continue;
        bool is_metadata = is_checkpoint && i == 1 && IS(s->at[0], "_metadata");
        if (!take(s, i + 1, has_job ? HF_SURVEY_JOB : HF_SURVEY_CHECKPOINTS, has_job || is_metadata,
                  out))
            return false;
        out->is_changelog = is_changelog;
        out->is_of_copy = is_checkpoint && is_of_copy(s, i);
        out->is_metadata = is_metadata && s->directory == 1;
        out->id = id;
        return true;
    }
    return false;
}

/* A savepoint, or a checkpoint that was renamed. */
static bool find_savepoint(const struct segments *s, struct hf_layout *out)
{
    const size_t i = is_of_copy(s, 3) && BEGINS(s->at[3], "savepoint-") ? 3 : s->directory;
    const struct hf_bytes directory = s->at[i];
    bool is_metadata = i == 1 && IS(s->at[0], "_metadata");
    bool is_savepoint = BEGINS(directory, "savepoint-");
    uint8_t uuid[16];

    if (!(is_savepoint || is_metadata || (s->directory == 1 && hf_layout_uuid(s->at[0], uuid))) ||
        !take(s, i, is_savepoint ? HF_SURVEY_SAVEPOINT : HF_SURVEY_CHECKPOINTS,
              is_metadata || (hf_name_is_savepoint(directory)), out))
        return false;
    out->is_metadata = is_metadata;
    out->is_of_copy = is_of_copy(s, i);
    return true;
}

static bool find_ha(const struct segments *s, struct hf_layout *out)
{
    if (hf_storage_dir_state_name(s->at[0]) > 0)
        return take(s, 1, HF_SURVEY_HA, true, out);
    if (hf_storage_dir_is_object(s->at[1], s->at[0]))
        return take(s, 2, HF_SURVEY_HA, true, out);
    return BEGINS(s->at[0], "blob_") && IS(s->at[2], "blob") &&
           (BEGINS(s->at[1], "job_") || BEGINS(s->at[1], "application_") ||
            IS(s->at[1], "no_job")) &&
           take(s, 3, HF_SURVEY_HA, true, out);
}

const char *hf_layout_results(const char *path)
{
    static const char *const stores[] = {"/job-result-store/", "/application-result-store/"};

    for (size_t i = 0; i < HF_COUNT_OF(stores); i++) {
        const char *at = strstr(path, stores[i]);
        if (at != NULL)
            return at + strlen(stores[i]);
    }
    return NULL;
}

bool hf_layout_is_result(struct hf_bytes name)
{
    if (name.size <= HF_GC_JOB_SIZE)
        return false;
    const struct hf_bytes rest = {name.data + HF_GC_JOB_SIZE, name.size - HF_GC_JOB_SIZE};
    return hf_gc_job_is_valid((struct hf_bytes){name.data, HF_GC_JOB_SIZE}) &&
           (IS(rest, ".json") || IS(rest, "_DIRTY.json"));
}

static bool find_results(const struct segments *s, struct hf_layout *out)
{
    if (s->directory == 1 && !hf_layout_is_result(s->at[0]))
        return false;
    for (size_t i = s->directory + 1; i < SEGMENTS_MAX; i++) {
        if (hf_name_is_result_store(s->at[i]))
            return take(s, s->directory, HF_SURVEY_RESULTS, true, out);
    }
    return false;
}

/* docs/internals/storage-format.md */
static bool find_store(const struct segments *s, struct hf_layout *out)
{
    if (IS(s->at[0], "lock"))
        return take(s, 1, HF_SURVEY_STORE, false, out);
    if (IS(s->at[1], "meta") || IS(s->at[1], "snap") || IS(s->at[1], "tmp"))
        return take(s, 2, HF_SURVEY_STORE, IS(s->at[1], "meta") && IS(s->at[0], "store"), out);
    if (IS(s->at[2], "log") && hf_hex_is(s->at[1], 16))
        return take(s, 3, HF_SURVEY_STORE, false, out);
    for (size_t i = 1; i + 1 < SEGMENTS_MAX; i++) {
        if (IS(s->at[i], "payload"))
            return take(s, i + 1, HF_SURVEY_STORE, false, out);
    }
    return false;
}

struct hf_layout hf_layout_of(struct hf_bytes path, size_t top, bool is_directory)
{
    struct segments s = {.path = path, .top = top, .directory = is_directory ? 0 : 1};
    struct hf_layout layout;

    split(&s);
    if (find_trash(&s, &layout) || find_mirror(&s, &layout) ||
        find_checkpoints(&s, true, &layout) || find_results(&s, &layout) ||
        (!is_directory && find_ha(&s, &layout)))
        return layout;
    if (is_directory && hf_gc_job_is_valid(s.at[0]) && take(&s, 0, HF_SURVEY_JOB, true, &layout))
        return layout;
    /* A renamed checkpoint may lie below a directory called "shared". */
    bool is_flat = find_checkpoints(&s, false, &layout);
    if (is_flat && (layout.is_metadata ||
                    !(IS(s.at[0], "_metadata") || BEGINS(s.at[s.directory], "savepoint-"))))
        return layout;
    if (find_savepoint(&s, &layout) || (!is_directory && find_store(&s, &layout)))
        return layout;
    const uint8_t *slash =
        path.size > top ? memchr(path.data + top + 1, '/', path.size - top - 1) : NULL;
    return (struct hf_layout){.kind = HF_SURVEY_OTHER,
                              .size = slash != NULL ? (size_t)(slash - path.data) : top,
                              .is_certain = true};
}
