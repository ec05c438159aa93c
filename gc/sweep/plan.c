/* The rules of garbage collection for one job; gc/sweep/plan.h lists them.
 *
 * The plan holds six sets of hashes, which the marks fill: files that kept checkpoints
 * name (`named`); files that discarded checkpoints own (`own`) or share (`released`);
 * folders of merged files in use (`folders`); and the ids of kept and discarded
 * checkpoints. hf_gc_plan_judge then puts a file through these questions, and the first
 * answer counts:
 *
 * 1. Was a `_metadata` unreadable? Then it stays, unless it is the `_metadata` itself and its
 *    checkpoint is discarded: with it gone, the next plan can judge the rest.
 * 2. Does a kept checkpoint name it? Then it stays.
 * 3. Does its name have a form that Flink writes? If not, it stays.
 * 4. Did a discarded checkpoint own it? Then it goes.
 * 5. judge_chk or judge_shared, by the folder that it is in.
 *
 * Where a path can be read in two ways, a kept checkpoint counts for both, a discarded
 * one for one of them. */
#include "gc/sweep/plan.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "gc/formats/misplaced_files.h"
#include "gc/sweep/checkpoints.h"

#include <stdio.h>
#include <string.h>

/* URI_MAX is far beyond any path that a file system takes. */
enum { JOB_SIZE = HF_GC_JOB_SIZE, URI_MAX = 64 * 1024 };

struct hf_gc_plan {
    struct hf_gc_settings settings;
    /* Files of this job that kept checkpoints name. A misplaced file is here without a directory. */
    struct hf_gc_refs named;
    /* Files that only a discarded checkpoint owned. They go with it, whatever their age. */
    struct hf_gc_refs own;
    /* Files that discarded checkpoints shared with others. They go once they are old
     * enough, unless they are in `named` too. */
    struct hf_gc_refs released;
    struct hf_gc_refs folders;        /* of merged files, that kept checkpoints use */
    struct hf_gc_refs kept;           /* ids, of complete checkpoints in the job's folder */
    struct hf_gc_refs discarded;      /* ids */
    struct hf_gc_refs damaged;        /* ids of discarded ones whose `_metadata` was unreadable */
    struct hf_gc_checkpoints written; /* the kept checkpoints with their times */
    struct hf_gc_marks marks;
    struct hf_gc_found *found; /* may be NULL */
    /* The checkpoint that is being marked. */
    bool marking;
    bool mark_discarded;
    bool mark_inside; /* its folder is one of this job's */
    bool mark_has_id; /* as a checkpoint of this job */
    uint64_t mark_id;
    char mark_name[32]; /* the last segment of its folder, possibly truncated */
    size_t mark_size;
    char mark_path[HF_GC_PATH_MAX]; /* below the job's folder */
};

static const struct {
    const char *name;
    const char *text;
    enum hf_gc_verdict verdict;
} reasons[] = {
#define REASON_ROW(name, verdict, text) {#name, text, HF_GC_##verdict},
    HF_GC_REASONS(REASON_ROW)
#undef REASON_ROW
};

const char *hf_gc_reason_name(enum hf_gc_reason reason)
{
    return reasons[reason].name;
}

const char *hf_gc_reason_text(enum hf_gc_reason reason)
{
    return reasons[reason].text;
}

enum hf_gc_verdict hf_gc_reason_verdict(enum hf_gc_reason reason)
{
    return reasons[reason].verdict;
}

/* ---------------------------------------------------------------------------- names */

/* The part of a URI or path behind the job's folder. A path may contain a folder of
 * that name more than once; the last one before *limit counts, and its offset becomes
 * the new *limit, so that repeated calls go through all of them. False: there is none,
 * or *out_bad: the rest is no usable path. */
static bool below_job(const struct hf_gc_plan *plan, struct hf_bytes uri, size_t *limit, char *out,
                      size_t *out_size, bool *out_bad)
{
    *out_bad = false;
    do {
        if (!hf_gc_path_job(uri, limit))
            return false;
    } while (memcmp(uri.data + *limit, plan->settings.job, JOB_SIZE) != 0);
    size_t at = *limit + JOB_SIZE + 1;
    *out_bad = !hf_gc_path_canonical((struct hf_bytes){uri.data + at, uri.size - at}, out,
                                     HF_GC_PATH_MAX, out_size);
    return !*out_bad;
}

/* Adds a name in every way in which it can be read, and none of another job's file. A job's folder
 * may lie below another folder of the same name, and a kept file must not be missed because of
 * that. */
static enum hf_status keep_below_job(const struct hf_gc_plan *plan, struct hf_gc_refs *refs,
                                     struct hf_bytes uri)
{
    char path[HF_GC_PATH_MAX];
    size_t limit = uri.size;
    size_t size;
    bool bad;

    while (below_job(plan, uri, &limit, path, &size, &bad)) {
        enum hf_status status =
            hf_gc_refs_add(refs, (struct hf_bytes){(const uint8_t *)path, size});
        if (status != HF_OK)
            return status;
    }
    return bad ? HF_INVALID : HF_OK;
}

/* ---------------------------------------------------------------------------- marks */

struct hf_gc_plan *hf_gc_plan_new(const struct hf_gc_settings *settings)
{
    struct hf_gc_plan *plan = hf_calloc(1, sizeof *plan);

    if (plan == NULL)
        return NULL;
    hf_assert(hf_gc_job_is_valid(HF_BYTES_OF_STRING(settings->job)));
    plan->settings = *settings;
    size_t refs_max = settings->refs_max != 0 ? settings->refs_max : HF_GC_REFS_MAX;
    hf_gc_refs_init(&plan->named, refs_max);
    hf_gc_refs_init(&plan->own, refs_max);
    hf_gc_refs_init(&plan->released, refs_max);
    hf_gc_refs_init(&plan->folders, refs_max);
    hf_gc_refs_init(&plan->kept, refs_max);
    hf_gc_refs_init(&plan->discarded, refs_max);
    hf_gc_refs_init(&plan->damaged, refs_max);
    return plan;
}

void hf_gc_plan_free(struct hf_gc_plan *plan)
{
    if (plan == NULL)
        return;
    hf_gc_refs_release(&plan->named);
    hf_gc_refs_release(&plan->own);
    hf_gc_refs_release(&plan->released);
    hf_gc_refs_release(&plan->folders);
    hf_gc_refs_release(&plan->kept);
    hf_gc_refs_release(&plan->discarded);
    hf_gc_refs_release(&plan->damaged);
    hf_free(plan->written.list);
    hf_free(plan);
}

static struct hf_bytes id_bytes(const uint64_t *id)
{
    return (struct hf_bytes){(const uint8_t *)id, sizeof *id};
}

/* A file that the checkpoint at hand names. Files of a kept checkpoint go into `named`;
 * those of a discarded one into `own` or `released`, depending on their role in
 * `_metadata`. */
static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct hf_gc_plan *plan = arg;
    char path[HF_GC_PATH_MAX];
    size_t limit = handle->path.size;
    size_t size;
    bool bad;

    if (handle->kind == HF_METADATA_INLINE ||
        (HF_MUTANT(gc_segments_unseen) && handle->kind == HF_METADATA_SEGMENT))
        return HF_OK;
    if (!plan->mark_discarded && hf_handle_may_be_misplaced(handle, plan->mark_name)) {
        plan->marks.misplaced++;
        return hf_gc_refs_add(&plan->named, handle->path);
    }
    if (handle->kind == HF_METADATA_RELATIVE) {
        if (!plan->mark_inside)
            return HF_OK; /* relative to a _metadata elsewhere: no file of this job */
        size = plan->mark_size;
        memcpy(path, plan->mark_path, size);
        if (size > 0)
            path[size++] = '/';
        size_t more;
        if (!hf_gc_path_canonical(handle->path, path + size, sizeof path - size, &more) ||
            more == 0)
            return HF_INVALID;
        size += more;
    } else if (!plan->mark_discarded) {
        return keep_below_job(plan, &plan->named, handle->path);
    } else if (!below_job(plan, handle->path, &limit, path, &size, &bad)) {
        return bad ? HF_INVALID : HF_OK; /* of another job */
    }
    struct hf_bytes name = {(const uint8_t *)path, size};
    if (!plan->mark_discarded)
        return hf_gc_refs_add(&plan->named, name);
    if (handle->role != HF_METADATA_EXCLUSIVE && !HF_MUTANT(gc_shared_is_own))
        return hf_gc_refs_add(&plan->released, name);
    /* Parts of one merged file are told once. */
    if (plan->found != NULL && !hf_gc_refs_has(&plan->own, name))
        hf_gc_found_owned(plan->found, name, handle->size);
    return hf_gc_refs_add(&plan->own, name);
}

/* Folders of merged files count only for kept checkpoints: a discarded one keeps
 * nothing alive. */
static enum hf_status on_folder(void *arg, struct hf_bytes uri, bool shared)
{
    struct hf_gc_plan *plan = arg;

    (void)shared;
    return plan->mark_discarded ? HF_OK : keep_below_job(plan, &plan->folders, uri);
}

/* A checkpoint whose place cannot be told may name any file, so nothing is deleted. */
static enum hf_status mark_refused(struct hf_gc_plan *plan)
{
    plan->marks.unreadable++;
    return HF_INVALID;
}

enum hf_status hf_gc_plan_mark(struct hf_gc_plan *plan, const char *folder, bool discarded,
                               struct hf_metadata_visitor *out_visitor)
{
    char uri[URI_MAX];
    uint64_t id;
    bool bad;

    hf_assert(!plan->marking);
    /* The slash lets the job's own folder be found as well. */
    int n = snprintf(uri, sizeof uri, "%s/", folder);
    if (n < 0 || (size_t)n >= sizeof uri)
        return mark_refused(plan);
    struct hf_bytes bytes = {(const uint8_t *)uri, (size_t)n};
    size_t limit = bytes.size;
    plan->mark_inside = below_job(plan, bytes, &limit, plan->mark_path, &plan->mark_size, &bad);
    if (bad || plan->mark_size + 2 >= sizeof plan->mark_path)
        return mark_refused(plan);
    plan->marking = true;
    plan->mark_discarded = discarded;
    const char *slash = memrchr(folder, '/', hf_path_size(folder, 0));
    const char *name = slash != NULL ? slash + 1 : folder;
    snprintf(plan->mark_name, sizeof plan->mark_name, "%.*s", (int)strcspn(name, "/"), name);
    *out_visitor =
        (struct hf_metadata_visitor){.arg = plan, .handle = on_handle, .folder = on_folder};
    struct hf_bytes path = {(const uint8_t *)plan->mark_path, plan->mark_size};
    /* A savepoint, or a checkpoint of another job. What it names counts; its id does not. */
    plan->mark_has_id = plan->mark_inside && hf_gc_chk_parse(path, &id);
    if (!plan->mark_has_id) {
        plan->marks.elsewhere++;
        return HF_OK;
    }
    plan->mark_id = id;
    enum hf_status status =
        hf_gc_refs_add(discarded ? &plan->discarded : &plan->kept, id_bytes(&id));
    if (status != HF_OK) {
        plan->marking = false;
        return status;
    }
    *(discarded ? &plan->marks.discarded : &plan->marks.kept) += 1;
    if (plan->marks.newest < id)
        plan->marks.newest = id;
    return HF_OK;
}

enum hf_status hf_gc_plan_written(struct hf_gc_plan *plan,
                                  const struct hf_gc_checkpoint *checkpoint)
{
    struct hf_gc_settings *s = &plan->settings;
    const uint64_t modified_ms = checkpoint->modified_ms;
    bool is_recent = modified_ms > s->now_ms || s->now_ms - modified_ms < s->min_age_ms;

    /* The recorded end and the last restart may be those of another job with the same ID. */
    if (s->state != HF_GC_RUNNING && modified_ms != 0 && is_recent &&
        !HF_MUTANT(gc_trusts_the_end)) {
        s->state = HF_GC_UNKNOWN;
        s->restarted_ms = 0;
    }
    return hf_gc_checkpoints_add(&plan->written, checkpoint);
}

struct hf_gc_checkpoints *hf_gc_plan_checkpoints(struct hf_gc_plan *plan)
{
    return &plan->written;
}

enum hf_status hf_gc_plan_order(struct hf_gc_plan *plan, uint64_t newest)
{
    if (newest != 0) {
        plan->marks.newest = newest;
        return HF_OK;
    }
    return plan->written.count == 0 ||
                   hf_gc_checkpoints_newest(&plan->written, plan->settings.job, &plan->marks.newest)
               ? HF_OK
               : HF_NO_MEMORY;
}

bool hf_gc_plan_keeps(const struct hf_gc_plan *plan, uint64_t id)
{
    return hf_gc_refs_has(&plan->kept, id_bytes(&id));
}

void hf_gc_plan_mark_end(struct hf_gc_plan *plan, enum hf_status status)
{
    hf_assert(plan->marking);
    plan->marking = false;
    plan->marks.unreadable += status != HF_OK;
    plan->marks.names = plan->named.count;
    if (status != HF_OK && plan->mark_discarded && plan->mark_has_id) {
        enum hf_status noted = hf_gc_refs_add(&plan->damaged, id_bytes(&plan->mark_id));
        (void)noted; /* what is not noted stays */
    }
}

enum hf_status hf_gc_plan_discarded(struct hf_gc_plan *plan, uint64_t id)
{
    hf_assert(!plan->marking);
    if (hf_gc_refs_has(&plan->kept, id_bytes(&id)))
        return HF_OK;
    return hf_gc_refs_add(&plan->discarded, id_bytes(&id));
}

void hf_gc_plan_found(struct hf_gc_plan *plan, struct hf_gc_found *found)
{
    plan->found = found;
}

bool hf_gc_plan_releases(const struct hf_gc_plan *plan)
{
    return !hf_gc_refs_are_in(&plan->released, &plan->named);
}

size_t hf_gc_plan_size(const struct hf_gc_plan *plan)
{
    return plan->named.count + plan->own.count + plan->released.count + plan->folders.count;
}

const char *hf_gc_plan_job(const struct hf_gc_plan *plan)
{
    return plan->settings.job;
}

struct hf_gc_marks hf_gc_plan_marks(const struct hf_gc_plan *plan)
{
    return plan->marks;
}

/* ---------------------------------------------------------------------------- judgement */

/* The top folder below the job's. dstl/ is the changelog's folder, and counts as owned
 * by TaskManagers. */
enum area { AREA_NONE, AREA_CHK, AREA_SHARED, AREA_TASK_OWNED };

struct place {
    enum area area;
    uint64_t id;            /* AREA_CHK */
    struct hf_bytes folder; /* that holds it, e.g. "shared/job_…"; empty at the top */
    struct hf_bytes name;   /* the last segment */
    unsigned depth;         /* segments */
};

/* Takes a canonical path apart. The result points into it. */
static struct place place_of(struct hf_bytes path)
{
    struct place place = {.depth = path.size > 0};
    size_t first = path.size;
    size_t last = 0;

    for (size_t i = 0; i < path.size; i++) {
        if (path.data[i] != '/')
            continue;
        first = first == path.size ? i : first;
        last = i + 1;
        place.depth++;
    }
    struct hf_bytes top = {path.data, first};
    place.folder = (struct hf_bytes){path.data, last > 0 ? last - 1 : 0};
    place.name = (struct hf_bytes){path.data + last, path.size - last};
    if (hf_gc_chk_parse(top, &place.id))
        place.area = AREA_CHK;
    else if (hf_bytes_equal(top, HF_BYTES_OF_STRING("shared")))
        place.area = AREA_SHARED;
    else if (hf_bytes_equal(top, HF_BYTES_OF_STRING("taskowned")) ||
             hf_bytes_equal(top, HF_BYTES_OF_STRING("dstl")))
        place.area = AREA_TASK_OWNED;
    return place;
}

static bool name_starts(struct hf_bytes name, const char *prefix)
{
    return hf_bytes_start_with(name, HF_BYTES_OF_STRING(prefix));
}

/* ForSt's working database, "shared/op_<operator>_attempt_<n>/db". Every attempt of a
 * task has one, and uses its files until the task is restarted. */
static bool is_database(struct hf_bytes folder)
{
    struct place db = place_of(folder);
    struct place attempt = place_of(db.folder);

    return db.area == AREA_SHARED && db.depth == 3 &&
           hf_bytes_equal(db.name, HF_BYTES_OF_STRING("db")) && name_starts(attempt.name, "op_") &&
           memmem(attempt.name.data, attempt.name.size, "_attempt_", 9) != NULL;
}

/* Whether Flink gives such a name, or a killed import left it for such a file. Files that people or other programs put there have
 * other names, and are never deleted. */
static bool is_flinks(const struct place *place)
{
    bool has_uuid = hf_gc_is_uuid(hf_gc_name_intended(place->name));

    if (place->area == AREA_CHK)
        return place->depth == 2 && (has_uuid || name_starts(place->name, "_metadata") ||
                                     name_starts(place->name, "._metadata.inprogress."));
    if (place->depth == 2 || is_database(place->folder))
        return has_uuid;
    /* File merging: shared/job_<id>_op_…/<uuid>, taskowned/job_<id>_tm_…/<uuid>. */
    struct place folder = place_of(place->folder);
    return place->depth == 3 && name_starts(folder.name, "job_") && has_uuid;
}

/* Whether a file is too old for a checkpoint under way to name it. A file from the
 * future is not old: clocks differ, and a wrong one must not delete anything. */
static bool is_old(const struct hf_gc_plan *plan, uint64_t modified_ms, enum area area)
{
    const struct hf_gc_settings *s = &plan->settings;
    uint64_t moment = s->now_ms;
    uint64_t age = s->min_age_ms;

    if (HF_MUTANT(gc_no_age))
        return true;
    if (HF_MUTANT(gc_future_is_old) && modified_ms > moment)
        return true;
    /* Of a running job ages are counted from the start of the newest checkpoint. */
    if (s->state == HF_GC_RUNNING && s->begun_ms != 0 && s->begun_ms < moment &&
        !HF_MUTANT(gc_age_from_now))
        moment = s->begun_ms;
    /* Materializing a changelog may take hours, and only checkpoints after it name its
     * files. */
    if (area == AREA_TASK_OWNED && s->state != HF_GC_ENDED && s->task_owned_age_ms > age &&
        !HF_MUTANT(gc_task_owned_soon))
        age = s->task_owned_age_ms;
    return modified_ms <= moment && moment - modified_ms >= age;
}

/* A file or folder of chk-N. `_metadata` stays unless the discard of N is recorded, and
 * so does everything while N may be under way. */
static enum hf_gc_reason judge_chk(const struct hf_gc_plan *plan, const struct place *place,
                                   const struct hf_gc_file *file)
{
    bool kept = hf_gc_refs_has(&plan->kept, id_bytes(&place->id));
    bool discarded = !kept && hf_gc_refs_has(&plan->discarded, id_bytes(&place->id));

    if (discarded)
        return file->folder ? HF_GC_EMPTY : HF_GC_DISCARDED;
    if (file->folder && kept)
        return HF_GC_FOLDER;
    /* Kept even without a mark: the checkpoint may have been completed since the marks were
     * made. */
    if (!file->folder && hf_bytes_equal(place->name, HF_BYTES_OF_STRING("_metadata")))
        return HF_MUTANT(gc_metadata_goes) ? HF_GC_UNNAMED : HF_GC_METADATA;
    if (!kept && plan->settings.state != HF_GC_ENDED &&
        (plan->marks.kept + plan->marks.discarded == 0 || place->id >= plan->marks.newest))
        return HF_GC_PENDING;
    if (file->modified_ms == 0)
        return HF_GC_NO_TIME;
    if (!is_old(plan, file->modified_ms, place->area))
        return HF_GC_YOUNG;
    if (file->folder)
        return HF_GC_EMPTY;
    return kept ? HF_GC_UNNAMED : HF_GC_ABORTED;
}

/* Whether a TaskManager may still append to the merged files of this folder, or use
 * ForSt's database in it. */
static bool folder_in_use(const struct hf_gc_plan *plan, struct hf_bytes folder,
                          uint64_t modified_ms)
{
    const struct hf_gc_settings *s = &plan->settings;

    /* After the job's end no process has the file open. The same holds for a file that was
     * last written before all tasks were restarted. Files that checkpoints name were kept
     * before this. */
    if (s->state == HF_GC_ENDED || HF_MUTANT(gc_folder_is_free) ||
        (s->restarted_ms != 0 && modified_ms <= s->restarted_ms &&
         s->restarted_ms - modified_ms >= s->min_age_ms))
        return false;
    return is_database(folder) || hf_gc_refs_has(&plan->folders, folder);
}

/* A file or folder of shared/, taskowned/ or dstl/ that no kept checkpoint names.
 * Without any complete checkpoint there is nothing to compare its age with, so it stays
 * while the job may run. */
static enum hf_gc_reason judge_shared(const struct hf_gc_plan *plan, const struct place *place,
                                      const struct hf_gc_file *file)
{
    if (file->folder && place->depth == 1)
        return plan->settings.state == HF_GC_ENDED && plan->marks.kept == 0 ? HF_GC_EMPTY
                                                                            : HF_GC_FOLDER;
    if (file->modified_ms == 0)
        return HF_GC_NO_TIME;
    if (folder_in_use(plan, file->folder ? file->path : place->folder, file->modified_ms))
        return HF_GC_FOLDER_IN_USE;
    if (plan->settings.state != HF_GC_ENDED && plan->marks.kept == 0)
        return HF_GC_NO_CHECKPOINT;
    if (!is_old(plan, file->modified_ms, place->area))
        return HF_GC_YOUNG;
    return file->folder ? HF_GC_EMPTY : HF_GC_UNNAMED;
}

/* The `_metadata` of a discarded checkpoint that could not be read. No other checkpoint
 * names that file. */
static bool is_damaged(const struct hf_gc_plan *plan, const struct hf_gc_file *file)
{
    struct place place = place_of(file->path);

    return !file->folder && place.area == AREA_CHK && place.depth == 2 &&
           hf_bytes_equal(place.name, HF_BYTES_OF_STRING("_metadata")) &&
           hf_gc_refs_has(&plan->damaged, id_bytes(&place.id)) &&
           !hf_gc_refs_has(&plan->kept, id_bytes(&place.id));
}

enum hf_gc_reason hf_gc_plan_judge(const struct hf_gc_plan *plan, const struct hf_gc_file *file)
{
    char buffer[HF_GC_PATH_MAX];
    struct hf_bytes path = {(const uint8_t *)buffer, 0};
    struct hf_gc_file same = *file;

    hf_assert(!plan->marking);
    if (!hf_gc_path_canonical(file->path, buffer, sizeof buffer, &path.size))
        return HF_GC_FOREIGN;
    same.path = path;
    if (plan->marks.unreadable > 0 && !HF_MUTANT(gc_skips_unreadable))
        return is_damaged(plan, &same) ? HF_GC_DISCARDED : HF_GC_UNREADABLE;
    if (HF_MUTANT(gc_own_first) && hf_gc_refs_has(&plan->own, path))
        return HF_GC_DISCARDED;
    if (hf_gc_refs_has(&plan->named, path))
        return HF_GC_NAMED;
    if (file->folder && path.size == 0)
        return plan->settings.state == HF_GC_ENDED && plan->marks.kept == 0 ? HF_GC_EMPTY
                                                                            : HF_GC_FOLDER;
    struct place place = place_of(path);
    if (place.area == AREA_CHK && place.depth == 2 && hf_gc_refs_has(&plan->named, place.name))
        return HF_GC_NAMED;
    /* Percent signs are resolved only to compare names. Flink writes none, so a file whose
     * own name has one is foreign. */
    if (place.area == AREA_NONE ||
        (file->path.size > 0 && memchr(file->path.data, '%', file->path.size) != NULL))
        return HF_GC_FOREIGN;
    if (file->folder ? place.depth > (place.area == AREA_CHK ? 1u : 2u) && !is_database(path)
                     : !is_flinks(&place))
        return HF_GC_FOREIGN;
    if (!file->folder && hf_gc_refs_has(&plan->own, path))
        return HF_GC_DISCARDED;
    if (place.area == AREA_CHK)
        return judge_chk(plan, &place, &same);
    /* A shared file that discarded checkpoints named goes by the same rules as any other;
     * only the reason is more exact. */
    enum hf_gc_reason reason = judge_shared(plan, &place, &same);
    if (!file->folder && hf_gc_refs_has(&plan->released, path) && !HF_MUTANT(gc_released_stays)) {
        if (reason == HF_GC_UNNAMED)
            return HF_GC_RELEASED;
        if (reason == HF_GC_YOUNG)
            return HF_GC_RELEASED_YOUNG;
    }
    return reason;
}
