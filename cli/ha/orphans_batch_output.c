#include "cli/ha/orphans_batch_output.h"

#include "cli/common/output.h"
#include "cli/common/space.h"
#include "cli/common/table.h"
#include "cli/ha/orphans_output.h"
#include "cli/service/trash_check.h"

#include <inttypes.h>
#include <string.h>

/* ---------------------------------------------------------------------------------- plans */

/* The items of interrupted clean-ups already have their counts. */
void hf_cli_batch_plan(struct hf_cli *cli, const struct hf_orphans *orphans,
                       struct hf_orphans_batch *batch, struct hf_cli_change *change)
{
    static const char *const headers[] = {"CLUSTER", "VERDICT", "CHANGED",
                                          "OBJECTS", "FILES",   "ACTION"};
    struct hf_cli_table *table = hf_cli_table_new(headers, HF_COUNT_OF(headers));
    bool keeps_files = orphans->settings.keeps_files;
    struct hf_orphans_done total = {0};

    for (size_t i = 0; i < batch->count; i++) {
        struct hf_batch_item *item = &batch->items[i];
        const struct hf_evidence *evidence =
            item->index != SIZE_MAX ? orphans->evidences[item->index] : NULL;
        bool is_planned = item->outcome == HF_BATCH_PLANNED;
        char texts[3][32];
        struct hf_orphans_done plan = {.objects = item->objects, .files = item->files};
        if (is_planned && !item->is_resumed && evidence != NULL) {
            plan = hf_cli_plan_count(evidence);
            item->objects = plan.objects;
            item->files = keeps_files ? 0 : plan.files;
            item->bytes = keeps_files ? 0 : hf_cli_plan_bytes(evidence);
        }
        total.objects += plan.objects;
        total.files += plan.files;
        change->files += item->files;
        change->bytes += item->bytes;
        change->count += is_planned;
        const char *cells[] = {
            item->name,
            item->verdict,
            hf_cli_age(evidence != NULL ? (json_int_t)hf_evidence_changed_ms(evidence) : 0,
                       texts[0]),
            hf_cli_number((json_int_t)item->objects, texts[1]),
            hf_cli_number((json_int_t)item->files, texts[2]),
            !is_planned        ? "skip"
            : item->is_resumed ? "finish the interrupted clean-up"
                               : "archive and delete",
        };
        hf_cli_table_row(table, cells);
    }
    if (cli->output != HF_CLI_JSON && change->count > 0) {
        hf_cli_table_print(table, cli->out);
        hf_cli_plan(cli->out, &total, keeps_files);
    }
    hf_cli_table_free(table);
}

void hf_cli_batch_warn_unfinished(const struct hf_cli *cli, const struct hf_orphans_batch *batch)
{
    const json_t *each;
    size_t i;

    json_array_foreach(batch->unfinished, i, each)
    {
        hf_cli_warn_half_deleted(cli, hf_json_text(each, "cluster"), hf_json_text(each, "archive"),
                                 hf_json_text(each, "reason"));
    }
}

void hf_cli_batch_warn_stopped(const struct hf_cli *cli, const struct hf_orphans_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        const struct hf_batch_item *item = &batch->items[i];
        if (item->has_deleted && item->why.status != HF_OK)
            hf_cli_warn_half_deleted(cli, item->name, item->archive, NULL);
    }
}

void hf_cli_batch_undo_plan(struct hf_cli *cli, const struct hf_orphans_batch *batch,
                            struct hf_cli_change *change)
{
    static const char *const headers[] = {"CLUSTER", "OBJECTS", "ARCHIVE"};
    struct hf_cli_table *table = hf_cli_table_new(headers, HF_COUNT_OF(headers));

    for (size_t i = batch->count; i-- > 0;) {
        const struct hf_batch_item *item = &batch->items[i];
        char objects[32];
        const char *cells[] = {item->name, hf_cli_number((json_int_t)item->objects, objects),
                               item->archive};
        if (item->outcome != HF_BATCH_PLANNED)
            continue;
        change->count++;
        hf_cli_table_row(table, cells);
    }
    if (cli->output != HF_CLI_JSON && change->count > 0)
        hf_cli_table_print(table, cli->out);
    hf_cli_table_free(table);
}

/* ------------------------------------------------------------------------------- progress */

static struct hf_cli_progress progress;

static void show_progress(void *arg, const char *what, size_t done, size_t total)
{
    (void)arg;
    progress.what = what;
    hf_cli_progress(&progress, done, total);
}

void hf_cli_batch_watch(struct hf_cli *cli, struct hf_orphans_batch *batch)
{
    batch->progress = show_progress;
    batch->arg = cli;
}

void hf_cli_batch_unwatch(struct hf_orphans_batch *batch)
{
    batch->progress = NULL;
    hf_cli_progress_end(&progress);
}

/* -------------------------------------------------------------------------------- results */

struct totals {
    /* Planned in a dry run, and otherwise done. */
    uint64_t clusters;
    uint64_t done_before;
    uint64_t skipped;
    uint64_t failed;
    uint64_t objects;
    uint64_t files;
    uint64_t bytes;
    uint64_t left;
    const char *left_why;
    /* For the exit code. */
    enum hf_status status;
    bool has_unchecked;
};

static struct totals totals_of(const struct hf_orphans_batch *batch)
{
    struct totals t = {.left_why = ""};
    enum hf_status first_skip = HF_OK;

    for (size_t i = 0; i < batch->count; i++) {
        const struct hf_batch_item *item = &batch->items[i];
        enum hf_status *first = item->outcome == HF_BATCH_SKIPPED ? &first_skip : &t.status;
        if (*first == HF_OK)
            *first = item->why.status;
        t.clusters += item->outcome == HF_BATCH_DONE || item->outcome == HF_BATCH_PLANNED;
        t.done_before += item->outcome == HF_BATCH_DONE_BEFORE;
        t.skipped += item->outcome == HF_BATCH_SKIPPED;
        t.failed += item->outcome == HF_BATCH_FAILED;
        t.objects += item->objects;
        t.files += item->files;
        t.bytes += item->bytes;
        if (t.left == 0 && item->left > 0)
            t.left_why = item->note;
        t.left += item->left;
        t.has_unchecked = t.has_unchecked || item->is_unchecked;
    }
    if (t.status == HF_OK)
        t.status = first_skip;
    return t;
}

/* A name or a reason from a server may not be UTF-8. */
static json_t *text_json(const char *text)
{
    json_t *json = json_string(text);

    return json != NULL ? json : json_string("?");
}

static json_t *item_json(const struct hf_orphans *orphans, const struct hf_batch_item *item,
                         const char *result)
{
    static const char *const results[] = {[HF_BATCH_DONE_BEFORE] = "already restored",
                                          [HF_BATCH_SKIPPED] = "skipped",
                                          [HF_BATCH_FAILED] = "failed"};

    return json_pack("{s:o, s:s, s:s*, s:o*, s:o*, s:I, s:I, s:I, s:b, s:o*}", "cluster",
                     text_json(item->name), "result",
                     results[item->outcome] != NULL ? results[item->outcome] : result, "verdict",
                     item->verdict[0] != '\0' ? item->verdict : NULL, "reason",
                     item->why.status != HF_OK ? text_json(item->why.text) : NULL, "note",
                     item->note[0] != '\0' ? text_json(item->note) : NULL, "objects",
                     (json_int_t)item->objects, "files", (json_int_t)item->files, "files_left",
                     (json_int_t)item->left, "completed", item->is_resumed, "archive",
                     item->archive[0] != '\0'
                         ? json_sprintf("%s/archives/%s", orphans->store.folder, item->archive)
                         : NULL);
}

static json_t *result_json(const struct hf_orphans *orphans, const struct hf_orphans_batch *batch,
                           const struct totals *t, const char *result, const char *id)
{
    json_t *clusters = json_array();

    for (size_t i = 0; i < batch->count; i++)
        json_array_append_new(clusters, item_json(orphans, &batch->items[i], result));
    return json_pack("{s:s, s:s?, s:I, s:I, s:I, s:I, s:I, s:o}", "result", result, "id", id,
                     "objects", (json_int_t)t->objects, "files", (json_int_t)t->files, "files_left",
                     (json_int_t)t->left, "skipped", (json_int_t)t->skipped, "failed",
                     (json_int_t)t->failed, "clusters", clusters);
}

static void print_result(FILE *out, const struct hf_orphans_batch *batch, const struct totals *t,
                         const char *result)
{
    for (size_t i = 0; i < batch->count; i++) {
        const struct hf_batch_item *item = &batch->items[i];
        if (item->why.status != HF_OK)
            hf_cli_print(out, "%s %s: %s\n",
                         item->outcome == HF_BATCH_SKIPPED  ? "skipped"
                         : item->outcome == HF_BATCH_FAILED ? "failed"
                                                            : "warning for",
                         item->name, item->why.text);
        else if (item->note[0] != '\0' && item->left == 0)
            hf_cli_print(out, "warning for %s: %s\n", item->name, item->note);
    }
    if (result != NULL)
        hf_cli_print(out,
                     "%s %" PRIu64 " cluster(s): %" PRIu64 " object(s) and %" PRIu64 " file(s)\n",
                     result, t->clusters, t->objects, t->files);
}

static int exit_code(struct hf_cli *cli, const struct totals *t, int printed)
{
    fflush(cli->out);
    if (printed != 0)
        return printed;
    if (t->status == HF_OK)
        return t->has_unchecked ? hf_cli_undo_not_checked(cli) : 0;
    if (t->skipped + t->failed == 0)
        return hf_cli_refuse(t->status, "a job that was restored cannot be recovered");
    return hf_cli_refuse(t->status, "%" PRIu64 " cluster(s) were skipped, and %" PRIu64 " failed",
                         t->skipped, t->failed);
}

/* The IDs that undo the command, as keys. There are several only if it has finished more than one
 * interrupted batch. */
static json_t *undo_ids(const struct hf_orphans_batch *batch)
{
    json_t *ids = json_object();
    char id[HF_GC_ID_SIZE];

    for (size_t i = 0; batch->id[0] != '\0' && i < batch->count; i++) {
        if (hf_archive_member_of(batch->items[i].archive, id) != 0)
            json_object_set_new(ids, id, json_true());
    }
    return ids;
}

int hf_cli_batch_cleaned(struct hf_cli *cli, const struct hf_orphans *orphans,
                         const struct hf_orphans_batch *batch)
{
    const struct totals t = totals_of(batch);
    json_auto_t *ids = undo_ids(batch);
    bool has_run = batch->id[0] != '\0';
    const struct hf_cli_space space = {
        .deleted_bytes = t.bytes, .storages = &orphans->places, .archive_bytes = t.bytes};
    const char *id;
    json_t *value;

    if (cli->output == HF_CLI_JSON) {
        json_t *result = result_json(orphans, batch, &t, cli->opt.dry_run ? "planned" : "removed",
                                     json_object_size(ids) > 0 ? batch->id : NULL);
        const struct hf_ev_failure *unlisted = hf_orphans_unlisted_kind(orphans);
        if (json_array_size(batch->unfinished) > 0)
            json_object_set(result, "unfinished", batch->unfinished);
        if (unlisted != NULL || orphans->found.skipped[0] != '\0')
            json_object_set_new(
                result, "not_checked",
                text_json(unlisted != NULL ? unlisted->why : orphans->found.skipped));
        return exit_code(
            cli, &t, hf_cli_end_json(cli, has_run ? hf_cli_space_json(result, &space) : result));
    }
    print_result(cli->out, batch, &t, has_run ? "removed" : NULL);
    hf_cli_files_left(cli->out, t.left, t.left_why);
    if (json_object_size(ids) > 0) {
        hf_cli_print(cli->out, "archives: %s/archives\n", orphans->store.folder);
        hf_cli_space_print(cli, &space);
    }
    json_object_foreach(ids, id, value)
    {
        hf_cli_cleanup_undo_hint(cli, id);
    }
    return exit_code(cli, &t, 0);
}

int hf_cli_batch_restored(struct hf_cli *cli, const struct hf_orphans *orphans,
                          const struct hf_orphans_batch *batch)
{
    const struct totals t = totals_of(batch);
    const char *result = cli->opt.dry_run ? "would restore" : "restored";

    if (cli->output == HF_CLI_JSON)
        return exit_code(cli, &t,
                         hf_cli_end_json(cli, result_json(orphans, batch, &t, result, batch->id)));
    print_result(cli->out, batch, &t, result);
    if (t.done_before > 0)
        hf_cli_print(cli->out, "%" PRIu64 " cluster(s) were already restored by an earlier undo\n",
                     t.done_before);
    return exit_code(cli, &t, 0);
}
