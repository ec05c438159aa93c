/* Makes a plan and writes it down.
 *
 * 1. Create plans/<id>/plan. Its first line says which folders, which settings, and
 *    whether there will be a trash.
 * 2. Mark: read the checkpoints. If listed ones are gone before they could be read, get
 *    a fresh list and start again, up to TRIES times.
 * 3. Judge every file. Those that are to be deleted become lines of the plan.
 * 4. Flush the plan to disk. Only after that may maintenance/executor/apply.h carry it out.
 *
 * For leftovers in high-availability.storageDir, gc/sweep/storage_dir.h judges in place of
 * the checkpoints. It has to see every file once before it can judge any, so the folder
 * is listed twice. */
#include "maintenance/sweep/planning.h"

#include "base/date.h"
#include "maintenance/executor/apply.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/executor/plan_readers.h"
#include "maintenance/sweep/leftovers.h"
#include "maintenance/sweep/review.h"

#include <string.h>

/* Attempts to read what the catalog lists. A job with short checkpoint intervals
 * deletes old ones all the time. */
enum { TRIES = 10 };

/* Counts a file, and writes it into the plan if it is to be deleted. A name that no
 * plan can hold counts as foreign, and stays. */
static enum hf_status on_judged(void *arg, size_t root, const struct hf_gc_entry *entry,
                                enum hf_gc_reason reason)
{
    struct hf_gc_planning *p = arg;

    p->waiting += reason == HF_GC_RELEASED_YOUNG;
    if (p->discarded && reason != HF_GC_DISCARDED &&
        !(p->released && (reason == HF_GC_RELEASED || reason == HF_GC_UNREADABLE)))
        return HF_OK;
    if (p->file != NULL && hf_gc_reason_verdict(reason) == HF_GC_DELETE) {
        hf_plan_readers_check(p->readers, p->file, p->target->sweep.roots[root], entry->path);
        enum hf_status status = hf_gc_plan_line(p->file, root, entry, reason);
        if (status == HF_INVALID)
            reason = HF_GC_FOREIGN;
        else if (status != HF_OK)
            return status;
    }
    p->count[reason]++;
    p->bytes[reason] += entry->size;
    return p->judged != NULL ? p->judged(p->arg, root, entry, reason) : HF_OK;
}

uint64_t hf_gc_planning_sum(const uint64_t list[HF_GC_REASON_COUNT], enum hf_gc_verdict verdict)
{
    uint64_t total = 0;

    for (int reason = 0; reason < HF_GC_REASON_COUNT; reason++) {
        if (hf_gc_reason_verdict((enum hf_gc_reason)reason) == verdict)
            total += list[reason];
    }
    return total;
}

/* First shows all files, then judges them. */
static enum hf_status make_leftovers(struct hf_gc_planning *p, struct hf_error *err)
{
    struct hf_gc_files *files = p->target->sweep.files;
    const char *root = p->target->sweep.roots[0];

    enum hf_status status = hf_storage_dir_check(p->leftovers, err);
    if (status == HF_OK)
        status = hf_leftovers_scan(p->leftovers, files, root, &p->fallbacks, err);
    if (status == HF_OK && p->marked != NULL)
        p->marked(p->arg);
    return status == HF_OK ? hf_leftovers_judge(p->leftovers, files, root, on_judged, p, err)
                           : status;
}

static enum hf_status judge(struct hf_gc_planning *p, const struct hf_gc_plan *plan,
                            struct hf_error *err)
{
    if (p->marked != NULL)
        p->marked(p->arg);
    p->marks = hf_gc_plan_marks(plan);
    enum hf_status status = hf_gc_sweep_list(&p->target->sweep, plan, on_judged, p, err);
    return status == HF_OK ? hf_gc_review_end(p->target, &p->marks, err) : status;
}

enum hf_status hf_gc_planning_make(struct hf_gc_planning *p, struct hf_error *err)
{
    struct hf_gc_plan *plan = NULL;

    if (p->leftovers != NULL)
        return make_leftovers(p, err);
    if (p->marked_plan != NULL)
        return judge(p, p->marked_plan, err);
    enum hf_status status = hf_gc_sweep_mark(&p->target->sweep, &plan, err);
    for (int tries = 1; status == HF_CONFLICT && p->again != NULL && tries < TRIES; tries++) {
        struct hf_gc_target *target = p->again(p->arg, err);
        if (target == NULL)
            return err->status;
        p->target = target;
        status = hf_gc_sweep_mark(&p->target->sweep, &plan, err);
    }
    if (status != HF_OK)
        return status;
    status = judge(p, plan, err);
    hf_gc_plan_free(plan);
    return status;
}

/* The first line. HF_INVALID: a folder's name is not UTF-8, or the line could not be
 * written. */
static enum hf_status write_head(FILE *file, const struct hf_gc_target *target, const char *id,
                                 bool trash, bool inside)
{
    static const char *const states[] = {"unknown", "running", "ended"};
    char created[HF_GC_TIME_SIZE];
    json_t *roots = json_array();

    hf_date_text(hf_clock_wall_ms(), HF_DATE_RFC3339, created, sizeof created);
    for (size_t i = 0; i < target->sweep.root_count; i++)
        json_array_append_new(roots, json_string(target->sweep.roots[i]));
    json_auto_t *head = json_pack("{s:s, s:s, s:o, s:b, s:b, s:s, s:I}", "plan", id, "created",
                                  created, "roots", roots, "trash", trash, "inside", inside, "job",
                                  states[target->sweep.settings.state], "min_age_ms",
                                  (json_int_t)target->sweep.settings.min_age_ms);
    if (target->removes_last)
        json_object_set_new(head, "removes_last", json_true());
    bool written = head != NULL &&
                   json_array_size(json_object_get(head, "roots")) == target->sweep.root_count &&
                   json_dumpf(head, file, JSON_COMPACT) == 0 && fputc('\n', file) != EOF;
    return written ? HF_OK : HF_INVALID;
}

enum hf_status hf_gc_planning_store(struct hf_gc_planning *p, const char *id, bool trash,
                                    struct hf_error *err)
{
    struct hf_plan_readers readers = {.files = p->target->store.files};
    char path[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_plan_create(&p->target->store, id, path, &p->file, err);
    if (status != HF_OK)
        return status;
    p->readers = &readers;
    status = write_head(p->file, p->target, id, trash, p->leftovers != NULL);
    if (status != HF_OK)
        hf_error_set(err, status, "cannot write %s, or a directory name is not UTF-8", path);
    else
        status = hf_gc_planning_make(p, err);
    if (status == HF_OK)
        status = hf_gc_store_sync(p->file, path, err);
    fclose(p->file);
    p->file = NULL;
    p->readers = NULL;
    hf_plan_readers_release(&readers);
    return status;
}

enum hf_status hf_gc_planning_forget(struct hf_gc_planning *p, const char *id, struct hf_error *err)
{
    return hf_gc_plan_forget(&p->target->store, id, err);
}

struct tidying {
    struct hf_gc_planning *planning;
    uint64_t gone;
    struct hf_error *err;
};

/* Removes a folder if it is empty and judged to be unused. */
static enum hf_status on_tidy(void *arg, size_t root, const struct hf_gc_entry *entry,
                              enum hf_gc_reason reason)
{
    struct tidying *t = arg;
    struct hf_gc_target *target = t->planning->target;
    char path[HF_GC_FILES_PATH_MAX];

    if (reason != HF_GC_EMPTY)
        return HF_OK;
    int n = snprintf(path, sizeof path, "%s/%s", target->sweep.roots[root], entry->path);
    if (n < 0 || (size_t)n >= sizeof path)
        return HF_OK;
    enum hf_status status = hf_gc_remove_empty_directory(target->sweep.files, path, t->err);
    t->gone += status == HF_OK;
    return status == HF_CONFLICT ? HF_OK : status;
}

enum hf_status hf_gc_planning_tidy(struct hf_gc_planning *p, uint64_t *folders,
                                   struct hf_error *err)
{
    const struct hf_gc_sweep *sweep = &p->target->sweep;
    struct tidying t = {.planning = p, .gone = 1, .err = err};
    enum hf_status status = HF_OK;

    /* A folder becomes empty when those in it are removed, so repeat until nothing is left. */
    while (status == HF_OK && t.gone > 0) {
        t.gone = 0;
        status = hf_leftovers_judge(p->leftovers, sweep->files, sweep->roots[0], on_tidy, &t, err);
        *folders += t.gone;
    }
    return status;
}
