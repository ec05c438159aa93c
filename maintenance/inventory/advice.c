#include "maintenance/inventory/advice.h"

#include "base/text.h"

/* A running job can subsume its checkpoint while the checkpoint is verified. */
enum { ATTEMPTS_WHILE_RUNNING = 3 };

/* `folder` replaces a directory that is unknown, and an assumed one if it has checkpoints of the
 * job. It may be the job's own directory. */
static void take_folder(struct hf_files_by_uri *places, const char *folder,
                        struct hf_job_history *history, char directory[HF_GC_FILES_PATH_MAX])
{
    size_t size = hf_path_size(folder, 1);
    bool is_own = size > HF_GC_JOB_SIZE &&
                  strncmp(folder + size - HF_GC_JOB_SIZE, history->job, HF_GC_JOB_SIZE) == 0;
    json_auto_t *found = json_array();
    struct hf_error err = {0};

    if (hf_gc_path(directory, &err, "%.*s%s%s", (int)size, folder, is_own ? "" : "/",
                   is_own ? "" : history->job) != HF_OK)
        return;
    if (history->assumption != NULL &&
        hf_checkpoints_list(places, directory, "chk-", found, &(struct hf_error){0}, &err) ==
            HF_OK &&
        json_array_size(found) > 0) {
        history->assumption = NULL;
        history->other_directory = NULL;
        history->directory = NULL;
    }
    if (hf_text_or(history->directory, NULL) == NULL)
        history->directory = directory;
}

/* With only a checkpoint ID, the verifier checks just the job graph and its JARs. */
static void check_program(struct hf_files_by_uri *places, const struct hf_inventory_job *job,
                          struct hf_error *lost)
{
    struct hf_verification v;

    if (job->recovery == NULL)
        return;
    const struct hf_job_recovery program = {.job = job->history.job,
                                            .graph = job->recovery->graph,
                                            .graph_uri = job->recovery->graph_uri,
                                            .blob_dir = job->recovery->blob_dir,
                                            .checkpoint_id = 1};
    struct hf_verifier *verifier = hf_verifier_new(places);
    hf_verify_job(verifier, &program, &v);
    if (v.verdict == HF_NOT_RESTORABLE)
        *lost = v.reason;
    hf_verification_release(&v);
    hf_verifier_free(verifier);
}

static void select_for(struct hf_files_by_uri *places, const struct hf_inventory_job *job,
                       const char *folder, struct hf_selection *out)
{
    struct hf_job_history history = job->history;
    json_auto_t *savepoint_directories = json_array();
    char directory[HF_GC_FILES_PATH_MAX];

    json_array_extend(savepoint_directories, history.savepoint_directories);
    history.savepoint_directories = savepoint_directories;
    if (folder[0] != '\0' && history.job[0] != '\0') {
        json_array_append_new(savepoint_directories, json_string(folder));
        take_folder(places, folder, &history, directory);
    }
    hf_select_checkpoint(places, &history, out);
    for (int attempt = 1; attempt < ATTEMPTS_WHILE_RUNNING && history.runs &&
                          out->verdict == HF_NOT_RESTORABLE && json_array_size(out->skipped) > 0;
         attempt++) {
        hf_selection_release(out);
        hf_select_checkpoint(places, &history, out);
    }
}

void hf_advise(const struct hf_inventory *inventory, const struct hf_inventory_job *job,
               const char *folder, struct hf_advice *out)
{
    struct hf_selection *s = &out->selection;

    *out = (struct hf_advice){.status = HF_OK};
    select_for(inventory->places, job, folder, s);
    check_program(inventory->places, job, &out->lost_program);
    if (json_array_size(job->history.recorded) == 0 && inventory->has_min_age &&
        json_array_size(job->restore_points) > 0)
        hf_error_set(&s->reason, HF_NOT_FOUND,
                     "no restore point is as old as --older-than requires; --all lists them");
    if (s->verdict == HF_NOT_RESTORABLE)
        out->status = s->has_metadata ? HF_CORRUPT : HF_NOT_FOUND;
    else if (s->verdict == HF_NOT_CHECKED || s->incomplete.status != HF_OK)
        out->status = HF_UNAVAILABLE;
}
