/* Judges the directories that are not a job's. Only an expired savepoint or result directory has
 * reclaimable files. Leftovers in high-availability.storageDir need more evidence than the roots,
 * which `gc --ha-folder` gathers. */
#include "maintenance/usage/links.h"

#include "base/mutant.h"
#include "base/text.h"
#include "gc/sweep/storage_dir.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/usage/layout.h"

#include <string.h>

struct judging {
    struct hf_surveying *s;
    struct hf_surveyed *d;
    struct hf_storage_dir *ha;
    /* Into the expired savepoints. */
    struct hf_references *references;
    struct hf_need need;
};

static enum hf_status ha_open(struct judging *j, struct hf_error *err)
{
    const struct hf_roots *roots = &j->s->roots;
    const struct hf_roots *given = j->s->options->roots;
    enum hf_status status = HF_OK;

    j->ha = hf_storage_dir_new(
        &(struct hf_storage_dir_settings){.now_ms = j->s->is.now_ms,
                                          .stores = hf_services_stores(&j->s->is.services),
                                          .looked = given != NULL && given->source_count > 0});
    for (size_t i = 0; j->ha != NULL && status == HF_OK && i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->object[0] != '\0')
            status = hf_storage_dir_name(j->ha, HF_BYTES_OF_STRING(root->object));
        if (status != HF_OK || (root->kind != HF_ROOT_HANDLE && root->kind != HF_ROOT_FILES))
            continue;
        status = hf_storage_dir_name(j->ha, HF_BYTES_OF_STRING(root->uri));
        if (status == HF_OK && root->job[0] != '\0')
            status = hf_storage_dir_job(j->ha, HF_BYTES_OF_STRING(root->job));
    }
    return j->ha != NULL && status == HF_OK ? HF_OK : hf_surveying_no_memory(err);
}

static enum hf_status references_open(struct judging *j, struct hf_error *err)
{
    struct hf_surveying *s = j->s;
    hf_auto_free const char **scope = hf_calloc(s->is.count + 1, sizeof *scope);
    struct hf_references_options options = {.storages = s->options->storages,
                                            .scope = scope,
                                            .cache = s->cache,
                                            .go_on = s->options->go_on,
                                            .arg = s->options->arg};
    char uri[HF_GC_FILES_PATH_MAX];

    if (scope == NULL)
        return hf_surveying_no_memory(err);
    for (size_t i = 0; i < s->is.count; i++) {
        const struct hf_survey_directory *d = s->is.directories[i];
        if (d->kind != HF_SURVEY_SAVEPOINT || !d->is_expired)
            continue;
        scope[options.scope_count] = hf_surveying_text(s, hf_survey_uri(&s->is, d, uri));
        if (scope[options.scope_count++] == NULL)
            return hf_surveying_no_memory(err);
    }
    return options.scope_count > 0 ? hf_references_read(&s->roots, &options, &j->references, err)
                                   : HF_OK;
}

static enum hf_status find_need(void *arg, const struct hf_gc_entry *entry,
                                enum hf_gc_reason *reason)
{
    struct judging *j = arg;
    char directory[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];

    (void)reason;
    hf_gc_path_in(uri, NULL, hf_survey_uri(&j->s->is, &j->d->is, directory), entry->path);
    j->need = hf_references_find(j->references, uri);
    return j->need.kind == HF_NOT_NEEDED ? HF_OK : HF_EXISTS;
}

/* A job that has claimed a native savepoint continues to use its files. */
static enum hf_status find_claim(void *arg, const struct hf_gc_entry *entry,
                                 enum hf_gc_reason *reason)
{
    const struct judging *j = arg;
    char directory[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];

    (void)reason;
    if (hf_gc_path_in(path, NULL, hf_survey_path(&j->s->is, &j->d->is, directory), entry->path) !=
        HF_OK)
        return HF_EXISTS;
    const struct hf_need need =
        hf_stored_roots_find(hf_survey_links_stored(j->s), j->s->is.uri, path, NULL);
    return need.kind == HF_NOT_NEEDED || HF_MUTANT(survey_ignores_claimed_savepoints) ? HF_OK
                                                                                      : HF_EXISTS;
}

/* A savepoint is deleted completely or not at all. */
static void review_savepoint(struct judging *j)
{
    char why[2 * HF_ERROR_TEXT_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    char id[HF_DIGEST_SIZE];
    const char *note = hf_stored_roots_unfollowed(
        hf_survey_links_stored(j->s), hf_lender_id(hf_survey_path(&j->s->is, &j->d->is, path), id));

    if (note != NULL) {
        hf_surveying_skip(j->s, note, false);
        note = hf_surveying_text(j->s, note);
    } else if (j->s->blocked != NULL || hf_records_each(&j->d->records, find_claim, j) != HF_OK) {
        const char *cluster =
            hf_stored_roots_user(hf_survey_links_stored(j->s), j->s->is.uri, path);
        note = cluster != NULL ? hf_survey_links_explain(j->s, cluster)
                               : hf_text_or(j->s->blocked, "a checkpoint references its files");
    } else if (hf_records_each(&j->d->records, find_need, j) != HF_OK) {
        note = hf_surveying_text(j->s, hf_need_text(&j->need, why, sizeof why));
        j->d->is.is_postponed |= j->need.kind == HF_NEED_UNKNOWN;
    } else {
        return;
    }
    j->d->is.is_expired = false;
    j->d->is.note = hf_text_or(note, "");
}

/* Without a job's directory, a file in shared/ may be any job's. */
static enum hf_gc_reason reason_without_job(const struct hf_surveyed *d, const char *path)
{
    const struct hf_bytes first = {(const uint8_t *)path, strcspn(path, "/")};
    uint64_t id = 0;

    if (path[first.size] == '/' && !hf_gc_chk_parse(first, &id))
        return HF_GC_NO_CHECKPOINT;
    return hf_surveyed_checkpoint(d, id) != NULL ? HF_GC_METADATA : HF_GC_NO_CHECKPOINT;
}

/* The cleanup of a storageDir does not see a fallback record, which is beside the job's snapshots. */
static bool is_of_other_store(const struct judging *j, const struct hf_gc_entry *entry)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];

    return hf_gc_path_in(uri, NULL, hf_survey_uri(&j->s->is, &j->d->is, directory), entry->path) ==
               HF_OK &&
           hf_stored_roots_holds_ha_file(hf_survey_links_stored(j->s), uri);
}

static enum hf_status judge_file(void *arg, const struct hf_gc_entry *entry,
                                 enum hf_gc_reason *reason)
{
    const struct judging *j = arg;
    const struct hf_survey_directory *d = &j->d->is;
    const struct hf_bytes name = HF_BYTES_OF_STRING(entry->path);
    char path[HF_GC_FILES_PATH_MAX];
    uint8_t uuid[16];

    if (entry->kind == HF_GC_OTHER) {
        *reason = HF_GC_FOREIGN;
    } else if (entry->kind == HF_GC_DIRECTORY) {
        *reason = d->is_expired ? HF_GC_EMPTY : HF_GC_FOLDER;
    } else if (d->kind == HF_SURVEY_CHECKPOINTS) {
        *reason = reason_without_job(j->d, entry->path);
    } else if (d->kind == HF_SURVEY_HA) {
        hf_gc_path_in(path, NULL, "cluster", entry->path);
        *reason = hf_storage_dir_judge(
            j->ha, &(struct hf_gc_file){HF_BYTES_OF_STRING(path), entry->modified_ms, false});
        if (j->s->options->judge_ha_file != NULL &&
            hf_gc_reason_verdict(*reason) == HF_GC_UNCERTAIN)
            j->s->options->judge_ha_file(j->s->options->judge_arg, &j->s->is, d, entry, reason);
        if (hf_gc_reason_verdict(*reason) == HF_GC_DELETE && is_of_other_store(j, entry))
            *reason = HF_GC_HA_OTHER_JOB;
    } else if (d->kind == HF_SURVEY_RESULTS) {
        *reason = d->is_expired && hf_layout_is_result(name) ? HF_GC_EXPIRED : HF_GC_HA_RESULT;
    } else if (strcmp(entry->path, "_metadata") == 0 || hf_layout_uuid(name, uuid)) {
        *reason = d->is_expired ? HF_GC_EXPIRED : HF_GC_METADATA;
    }
    return HF_OK;
}

enum hf_status hf_survey_judge_others(struct hf_surveying *s, struct hf_error *err)
{
    struct judging j = {.s = s};
    enum hf_status status = ha_open(&j, err);

    if (status == HF_OK)
        status = references_open(&j, err);
    for (size_t i = 0; status == HF_OK && i < s->is.count; i++) {
        struct hf_survey_directory *d = s->is.directories[i];
        j.d = HF_SURVEYED(d);
        if (d->job[0] != '\0')
            continue;
        if (d->kind == HF_SURVEY_SAVEPOINT && d->is_expired)
            review_savepoint(&j);
        else if (d->kind != HF_SURVEY_RESULTS)
            d->is_expired = false;
        if (d->kind < HF_SURVEY_TRASH)
            hf_records_each(&j.d->records, judge_file, &j);
    }
    hf_references_free(j.references);
    hf_storage_dir_free(j.ha);
    return status;
}
