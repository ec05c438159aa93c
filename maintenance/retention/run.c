/* The executor's own last check sees only the roots. A job that no source lists, or that has started
 * and ended since the plan was made, shows only in the storage. The survey is therefore repeated
 * before the first deletion and during a long run, and a file is deleted only if both agree. */
#include "maintenance/retention/run.h"

#include "base/date.h"
#include "base/mutant.h"
#include "base/yarn.h"
#include "maintenance/executor/local_place.h"
#include "maintenance/executor/nested_directories.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/executor/plan_readers.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/distant_loans.h"
#include "maintenance/roots/recorded_sources.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/sweep/target.h"

#include <inttypes.h>
#include <string.h>

/* A run spends at most one part in this many on repeated surveys. */
enum { SURVEY_SHARE = 10 };

/* Each `.holdfast` of the listing may have a record, and so may each directory above the URI. */
enum hf_status hf_retention_check_sources(const struct hf_survey *survey, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char id[HF_YARN_ID_SIZE];

    if (survey->extent.yarn.status != HF_OK)
        return hf_error_set(err, HF_UNAVAILABLE, "%s", survey->extent.yarn.text);
    enum hf_status status = hf_recorded_sources_check(survey->files, survey->uri, survey->path,
                                                      true, &survey->services, err);
    for (size_t i = 0; status == HF_OK && i < survey->count; i++) {
        const struct hf_survey_directory *directory = survey->directories[i];
        if (hf_services_lack_yarn(&survey->services) &&
            hf_yarn_application_in(hf_survey_uri(survey, directory, path), id)[0] != '\0')
            return hf_services_refuse_without_yarn(path, err);
        if (!directory->has_recorded_sources || strchr(directory->path, '/') == NULL)
            continue;
        hf_survey_path(survey, directory, path);
        *strrchr(path, '/') = '\0';
        status = hf_recorded_sources_check(survey->files, survey->uri, path, false,
                                           &survey->services, err);
    }
    return status;
}

bool hf_retention_has_new_sources(const struct hf_survey *survey)
{
    return survey->count > 0 &&
           hf_recorded_sources_lack(survey->files, survey->path, &survey->services);
}

static enum hf_status record(const struct hf_survey *survey, bool with_sources,
                             struct hf_error *err)
{
    enum hf_status status =
        with_sources ? hf_recorded_sources_add(survey->files, survey->path, &survey->services, err)
                     : HF_OK;

    if (status != HF_OK)
        return hf_error_wrap(err, status, "cannot record the HA services");
    status = hf_borrower_notes_write(survey->loans, survey->files, survey->uri, survey->path, err);
    hf_distant_loans_note(survey->loans, survey->storages, survey->uri);
    return status;
}

enum hf_status hf_retention_record(const struct hf_survey *survey, struct hf_error *err)
{
    return record(survey, !hf_services_are_none(&survey->services), err);
}

static enum hf_status survey_with(struct hf_retention_run *run, struct hf_survey_options options,
                                  struct hf_survey **out, struct hf_error *err)
{
    struct hf_survey *survey = NULL;

    options.is_without_ha = run->retention.is_without_ha;
    options.retention_ms = hf_retention_longest_ms(&run->retention);
    enum hf_status status = run->survey(run->arg, options, &survey, err);
    if (status != HF_OK)
        return status;
    status = run->retention.failure.status;
    if (status != HF_OK) {
        hf_survey_free(survey);
        *err = run->retention.failure;
        return status;
    }
    *out = survey;
    return HF_OK;
}

enum hf_status hf_retention_survey(struct hf_retention_run *run, struct hf_survey **out,
                                   struct hf_error *err)
{
    const struct hf_survey_options options = {.expire = hf_retention_expire,
                                              .expire_arg = &run->retention};

    return survey_with(run, options, out, err);
}

void hf_retention_run_release(struct hf_retention_run *run)
{
    hf_gc_refs_release(&run->expired);
}

enum hf_status hf_retention_store_init(struct hf_gc_store *store, const struct hf_survey *survey,
                                       const char *state_dir, struct hf_error *err)
{
    char inside[HF_GC_FILES_PATH_MAX];
    char place[HF_GC_FILES_PATH_MAX];

    for (size_t i = 0; i < survey->count && survey->directories[i]->path[0] == '\0'; i++) {
        if (survey->directories[i]->job[0] != '\0')
            return hf_error_set(err, HF_INVALID,
                                "%.300s is the directory of one job; specify a directory above it",
                                survey->uri);
    }
    enum hf_status status = hf_gc_path(inside, err, "%s/x", survey->uri);
    if (status == HF_OK && survey->files != hf_files_folder())
        status = hf_gc_target_place(inside, state_dir, place, err);
    if (status == HF_OK)
        status = hf_gc_path(inside, err, "%s/x", survey->path);
    if (status != HF_OK)
        return status;
    hf_gc_store_init(store, survey->files != hf_files_folder() ? place : inside);
    hf_gc_store_attach(store, survey->files, inside);
    return HF_OK;
}

/* Writes the path of an entry below the survey's URI. False: it is too long. */
static bool path_below(const struct hf_survey_directory *directory, const struct hf_gc_entry *entry,
                       char out[HF_GC_FILES_PATH_MAX])
{
    const bool has_both = directory->path[0] != '\0' && entry->path[0] != '\0';

    return hf_gc_path(out, NULL, "%s%s%s", directory->path, has_both ? "/" : "", entry->path) ==
           HF_OK;
}

enum { IDENTITY_SIZE = HF_GC_FILES_PATH_MAX + 64 };

static struct hf_bytes identity_of(const struct hf_survey_directory *directory, size_t index,
                                   char out[IDENTITY_SIZE])
{
    const struct hf_survey_checkpoint *checkpoint = &directory->checkpoints[index];

    snprintf(out, IDENTITY_SIZE, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %s", checkpoint->id,
             checkpoint->size, checkpoint->modified_ms, directory->path);
    return HF_BYTES_OF_STRING(out);
}

/* ---------------------------------------------------------------------------- the plan */

struct planning {
    const struct hf_survey *survey;
    const struct hf_survey_directory *directory;
    FILE *file; /* NULL: only count */
    struct hf_plan_readers readers;
    struct hf_retention_planned *planned;
    /* The directory of the previous entry. */
    char parent[HF_GC_FILES_PATH_MAX];
};

/* Plans the removal of the directories above an entry, which succeeds once they are empty. A job
 * that may be running keeps all but its chk-N directories. */
static enum hf_status plan_parents(struct planning *p, char *path)
{
    const struct hf_survey_directory *directory = p->directory;
    const bool has_ended = directory->is_expired || directory->state == HF_SURVEY_ENDED;
    const size_t top = strlen(directory->path);
    enum hf_status status = HF_OK;
    bool is_first = true;
    uint64_t id;

    for (char *slash; status == HF_OK && (slash = strrchr(path + top, '/')) != NULL;) {
        *slash = '\0';
        if (is_first && strcmp(path, p->parent) == 0)
            break;
        if (is_first)
            snprintf(p->parent, sizeof p->parent, "%s", path);
        is_first = false;
        if (has_ended ||
            (slash > path + top && hf_gc_chk_parse(HF_BYTES_OF_STRING(path + top + 1), &id)))
            status = hf_gc_plan_line(p->file, 0,
                                     &(struct hf_gc_entry){.path = path, .kind = HF_GC_DIRECTORY},
                                     HF_GC_EMPTY);
    }
    return status;
}

static enum hf_status plan_entry(void *arg, const struct hf_gc_entry *entry,
                                 enum hf_gc_reason reason)
{
    struct planning *p = arg;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry planned = *entry;
    const bool is_file = entry->kind == HF_GC_FILE;

    p->planned->maybe_claimed += reason == HF_GC_MAYBE_CLAIMED;
    if (reason == HF_GC_UNREADABLE && p->planned->unreadable++ == 0)
        p->planned->unreadable_why = p->directory->note;
    if (hf_gc_reason_verdict(reason) != HF_GC_DELETE)
        return HF_OK;
    if (!path_below(p->directory, entry, path) || !hf_gc_plan_can_hold(path)) {
        p->planned->left_out += is_file;
        return HF_OK;
    }
    p->planned->files += is_file;
    p->planned->bytes += is_file ? entry->size : 0;
    p->planned->empty_directories += !is_file;
    if (p->file == NULL)
        return HF_OK;
    planned.path = path;
    hf_plan_readers_check(&p->readers, p->file, p->survey->path[0] != '\0' ? p->survey->path : "/",
                          path);
    enum hf_status status = hf_gc_plan_line(p->file, 0, &planned, reason);
    if (status != HF_OK)
        return status;
    if (!is_file)
        p->parent[0] = '\0'; /* its parents can be removed only after it */
    return plan_parents(p, path);
}

/* A bucket does not list empty directories, whose markers would keep the job's directory. */
static enum hf_status plan_unlisted(struct planning *p)
{
    static const char *const below[] = {"/shared", "/taskowned", "/dstl", ""};
    const struct hf_survey_directory *directory = p->directory;
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;

    if (p->file == NULL || !p->survey->files->ops->flat || directory->kind != HF_SURVEY_JOB ||
        !(directory->is_expired || directory->state == HF_SURVEY_ENDED))
        return HF_OK;
    for (size_t i = 0; status == HF_OK && i < HF_COUNT_OF(below); i++) {
        if (hf_gc_path(path, NULL, "%s%s", directory->path, below[i]) == HF_OK &&
            hf_gc_plan_can_hold(path))
            status = hf_gc_plan_line(p->file, 0,
                                     &(struct hf_gc_entry){.path = path, .kind = HF_GC_DIRECTORY},
                                     HF_GC_EMPTY);
    }
    return status;
}

static bool write_head(FILE *file, const struct hf_survey *survey, const char *id, bool trash)
{
    char created[HF_GC_TIME_SIZE];

    hf_date_text(hf_clock_wall_ms(), HF_DATE_RFC3339, created, sizeof created);
    json_auto_t *head = json_pack("{s:s, s:s, s:[s], s:b, s:b, s:b}", "plan", id, "created",
                                  created, "roots", survey->path[0] != '\0' ? survey->path : "/",
                                  "trash", trash, "inside", true, "tree", true);
    return head != NULL && json_dumpf(head, file, JSON_COMPACT) == 0 && fputc('\n', file) != EOF;
}

static enum hf_status plan_directories(struct hf_retention_run *run, struct planning *p)
{
    char identity[IDENTITY_SIZE];
    enum hf_status status = HF_OK;

    hf_gc_refs_release(&run->expired);
    hf_gc_refs_init(&run->expired, HF_GC_REFS_MAX);
    for (size_t i = 0; status == HF_OK && i < p->survey->count; i++) {
        const struct hf_survey_directory *directory = p->directory = p->survey->directories[i];
        const uint64_t files_before = p->planned->files;
        status = hf_survey_each_file(directory, plan_entry, p);
        if (status == HF_OK && p->planned->files > files_before)
            status = plan_unlisted(p);
        for (size_t k = 0;
             status == HF_OK && directory->is_expired && k < directory->checkpoint_count; k++)
            status = hf_gc_refs_add(&run->expired, identity_of(directory, k, identity));
    }
    return status;
}

enum hf_status hf_retention_write_plan(struct hf_retention_run *run, const struct hf_survey *survey,
                                       const struct hf_gc_store *store, const char *id, bool trash,
                                       struct hf_retention_planned *out, struct hf_error *err)
{
    struct planning p = {.survey = survey, .readers.files = survey->files, .planned = out};
    char path[HF_GC_FILES_PATH_MAX];

    *out = (struct hf_retention_planned){0};
    enum hf_status status =
        store != NULL ? hf_gc_plan_create(store, id, path, &p.file, err) : HF_OK;
    if (status != HF_OK)
        return status;
    status = p.file == NULL || write_head(p.file, survey, id, trash) ? plan_directories(run, &p)
                                                                     : HF_FULL;
    if (status != HF_OK)
        hf_error_set(err, status, "cannot write the plan for %.300s: %s", survey->uri,
                     hf_status_text(status));
    if (p.file == NULL)
        return status;
    if (status == HF_OK)
        status = hf_gc_store_sync(p.file, path, err);
    fclose(p.file);
    hf_plan_readers_release(&p.readers);
    return status;
}

/* ---------------------------------------------------------------------------- the last check */

struct applying {
    struct hf_retention_run *run;
    const struct hf_gc_apply *apply;
    struct hf_nested_directories nested;
    /* The paths below the URI that the last survey found reclaimable. */
    struct hf_gc_refs reclaimable;
    const struct hf_survey_directory *directory;
    const struct hf_gc_done *done;
    bool has_surveyed;
    /* The last survey was made after the run had skipped a checkpoint. */
    bool knows_of_skip;
    uint64_t next_survey_ms;
};

/* A checkpoint that is not in the plan stays, so it must keep its files even if it has expired. */
static void expire_planned(void *arg, struct hf_survey *survey)
{
    struct hf_retention_run *run = arg;
    char identity[IDENTITY_SIZE];

    hf_retention_expire(&run->retention, survey);
    for (size_t i = 0; i < survey->count && !HF_MUTANT(retention_expires_unplanned); i++) {
        struct hf_survey_directory *directory = survey->directories[i];
        for (size_t k = 0; directory->is_expired && k < directory->checkpoint_count; k++)
            directory->is_expired =
                hf_gc_refs_has(&run->expired, identity_of(directory, k, identity));
    }
}

static enum hf_status note_reclaimable(void *arg, const struct hf_gc_entry *entry,
                                       enum hf_gc_reason reason)
{
    struct applying *a = arg;
    char path[HF_GC_FILES_PATH_MAX];

    if (hf_gc_reason_verdict(reason) != HF_GC_DELETE || !path_below(a->directory, entry, path))
        return HF_OK;
    return hf_gc_refs_add(&a->reclaimable, HF_BYTES_OF_STRING(path));
}

static enum hf_status survey_again(struct applying *a, struct hf_error *err)
{
    const struct hf_survey_options options = {.expire = expire_planned,
                                              .expire_arg = a->run,
                                              .is_for_deletion = true,
                                              .store = a->apply->store,
                                              .run_id = a->apply->id};
    const uint64_t begin_ms = hf_clock_now_ms();
    struct hf_survey *survey = NULL;

    hf_gc_refs_release(&a->reclaimable);
    enum hf_status status = survey_with(a->run, options, &survey, err);
    if (status != HF_OK)
        return status;
    status = hf_retention_check_sources(survey, err);
    if (status == HF_OK)
        status = record(survey, !a->has_surveyed, err);
    if (status != HF_OK) {
        hf_survey_free(survey);
        return status;
    }
    for (size_t i = 0; status == HF_OK && i < survey->count; i++) {
        a->directory = survey->directories[i];
        status = hf_survey_each_file(a->directory, note_reclaimable, a);
    }
    hf_survey_free(survey);
    a->has_surveyed = true;
    a->knows_of_skip = a->done->has_skipped_checkpoint;
    a->next_survey_ms = begin_ms + SURVEY_SHARE * (hf_clock_now_ms() - begin_ms);
    return status == HF_OK
               ? HF_OK
               : hf_error_set(err, status, "cannot check the plan: %s", hf_status_text(status));
}

/* The executor calls this before the first file, and then every HF_RECHECK_MS. Borrowers are left to
 * the survey, which knows whether their own checkpoints have expired. */
static enum hf_status load_roots(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct applying *a = arg;
    const struct hf_roots_loader *loader = a->apply->sources.roots;
    struct hf_roots all = {0};
    bool has_lapsed = false;

    enum hf_status status = hf_nested_directories_announce(&a->nested, &has_lapsed, err);
    if (status == HF_OK &&
        (!a->has_surveyed || has_lapsed || a->knows_of_skip != a->done->has_skipped_checkpoint ||
         hf_clock_now_ms() >= a->next_survey_ms))
        status = survey_again(a, err);
    if (status == HF_OK && loader != NULL)
        status = loader->load(loader->arg, &all, err);
    for (size_t i = 0; status == HF_OK && i < all.count; i++) {
        if (all.at[i].kind != HF_ROOT_BORROWER)
            hf_roots_add(out, &all.at[i]);
    }
    if (all.incomplete.status != HF_OK)
        hf_roots_fail(out, all.incomplete.status, "%s", all.incomplete.text);
    hf_roots_release(&all);
    return status;
}

/* A file that no longer exists is not reported as kept. */
static const char *objection_to(void *arg, const char *path)
{
    const struct applying *a = arg;
    const struct hf_gc_store *store = a->apply->store;
    const char *below = path + (strrchr(store->home, '/') + 1 - store->home);
    struct hf_gc_entry entry;
    struct hf_error ignored;

    if (hf_gc_refs_has(&a->reclaimable, HF_BYTES_OF_STRING(below)) ||
        HF_MUTANT(retention_surveys_once) ||
        store->files->ops->stat(store->files, path, &entry, &ignored) == HF_NOT_FOUND)
        return NULL;
    return "it is no longer reclaimable, because a job, a checkpoint or a pin has appeared since "
           "the plan was made";
}

enum hf_status hf_retention_apply(struct hf_retention_run *run, const struct hf_gc_apply *apply,
                                  struct hf_gc_done *done, struct hf_error *err)
{
    struct applying a = {.run = run, .apply = apply, .done = done};
    const struct hf_roots_loader loader = {load_roots, &a};
    struct hf_gc_apply checked = *apply;

    *done = (struct hf_gc_done){0};
    checked.sources.roots = &loader;
    checked.sources.objection = objection_to;
    checked.sources.objection_arg = &a;
    hf_gc_refs_init(&a.reclaimable, HF_GC_REFS_MAX);
    enum hf_status status = hf_nested_directories_lock(&a.nested, apply->store, apply->id, err);
    if (status == HF_OK)
        status = hf_gc_apply(&checked, done, err);
    hf_nested_directories_release(&a.nested);
    hf_gc_refs_release(&a.reclaimable);
    return status;
}
