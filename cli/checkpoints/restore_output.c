#include "cli/checkpoints/restore_output.h"

#include "base/date.h"
#include "base/text.h"
#include "cli/checkpoints/restore_operator.h"
#include "cli/common/output.h"

#include <stdlib.h>

/* The option is --claimMode since Flink 1.20 and --restoreMode since 1.15. NULL: an older version. */
static const char *claim_option(const char *version)
{
    long major = strtol(version, NULL, 10);
    const char *dot = strchr(version, '.');
    long minor = dot != NULL ? strtol(dot + 1, NULL, 10) : 0;

    if (version[0] == '\0' || major >= 2 || (major == 1 && minor >= 20))
        return "--claimMode";
    return major == 1 && minor >= 15 ? "--restoreMode" : NULL;
}

static bool requires_claim(const json_t *candidate)
{
    return json_is_true(json_object_get(candidate, "requires_claim"));
}

/* With NO_CLAIM, Flink leaves the checkpoint intact for another attempt. */
static json_t *command_of(const struct hf_cli *cli, const struct hf_inventory_job *job,
                          const json_t *chosen, json_t *notes)
{
    const char *path = hf_json_text(chosen, "path");
    const char *option = claim_option(hf_text_or(job->flink_version, ""));
    char quoted[HF_GC_FILES_PATH_MAX];

    if (job->resource != NULL)
        return hf_restore_patch_command(cli, job->resource, path, requires_claim(chosen), notes);
    if (!hf_cli_shell_word(path, quoted, sizeof quoted))
        return NULL;
    if (option == NULL)
        return json_sprintf("flink run -d -s %s JAR [ARGUMENTS]", quoted);
    if (!json_is_true(json_object_get(chosen, "savepoint")) && !job->history.runs &&
        !requires_claim(chosen))
        json_array_append_new(notes,
                              json_string("with NO_CLAIM, Flink never deletes the checkpoint's "
                                          "files; delete them when they are no longer needed"));
    return json_sprintf("flink run -d -s %s %s %s JAR [ARGUMENTS]", quoted, option,
                        requires_claim(chosen) ? "CLAIM" : "NO_CLAIM");
}

/* A copy without the members that only the selection uses. JSON null for NULL. */
static json_t *candidate_json(json_t *candidate)
{
    static const char *const internal[] = {"origin",    "written_ms", "handle",         "unread",
                                           "why",       "warning",    "doubt",          "demoted",
                                           "displaced", "rival",      "is_rival_higher"};
    json_t *copy = json_copy(candidate);

    for (size_t i = 0; i < HF_COUNT_OF(internal); i++)
        json_object_del(copy, internal[i]);
    if (json_object_get(copy, "path") == NULL)
        json_object_set_new(copy, "path", json_null());
    return copy != NULL ? copy : json_null();
}

static void describe_restore(const struct hf_inventory_job *job, const struct hf_selection *s,
                             json_t *entry)
{
    json_t *restore = hf_json_member(entry, "restore");

    json_object_set_new(restore, "from", candidate_json(s->chosen));
    json_object_set_new(restore, "runs", json_boolean(job->history.runs));
    json_object_set_new(
        restore, "why",
        json_string(s->chosen != NULL ? hf_json_text(s->chosen, "why") : s->reason.text));
    json_object_update_existing_new(restore, json_pack("{s:n}", "or_else"));
    if (s->fallback != NULL)
        json_object_set_new(restore, "or_else", candidate_json(s->fallback));
    if (s->verdict == HF_NOT_CHECKED || s->incomplete.status != HF_OK)
        json_object_set_new(restore, "not_checked", json_true());
    if (s->is_undecided)
        json_object_set_new(restore, "undecided", json_true());
    if (json_object_get(s->chosen, "rival") != NULL)
        json_object_set(restore, "rival", json_object_get(s->chosen, "rival"));
}

static json_t *notes_of(const struct hf_inventory_job *job, const struct hf_advice *advice)
{
    const struct hf_selection *s = &advice->selection;
    json_t *notes = json_array();

    if (advice->lost_program.status != HF_OK)
        json_array_append_new(
            notes, json_sprintf("a JobManager cannot recover the job, so it must be resubmitted "
                                "with its JAR: %s",
                                advice->lost_program.text));
    if (s->chosen != NULL && job->restore_points != NULL)
        json_array_append_new(
            notes, json_string("the job repeats the output that it wrote after this checkpoint"));
    if (s->chosen == NULL)
        json_array_append_new(notes, json_string("to search for a savepoint of the job, use "
                                                 "--folder SAVEPOINT_DIR"));
    if (job->history.runs && s->verdict == HF_RESTORABLE && json_array_size(s->skipped) > 0)
        json_array_append_new(
            notes, json_string("the job appears to be running. If it keeps restarting, do not "
                               "cancel it unless it has RETAIN_ON_CANCELLATION: Flink would delete "
                               "this checkpoint"));
    else if (job->history.runs)
        json_array_append_new(
            notes, json_string("the job appears to be running. If it still completes checkpoints, "
                               "stop it with `flink stop JOB`, which takes a newer savepoint. A "
                               "job that keeps restarting cannot take one"));
    if (json_is_true(
            json_object_get(json_object_get(job->observed, "restore"), "savepoint_under_way")))
        json_array_append_new(notes,
                              json_string("a savepoint was in progress at the last poll; pass its "
                                          "target directory with --folder to consider it"));
    return notes;
}

static json_t *entry_of(const struct hf_inventory_job *job)
{
    json_t *entry = job->observed != NULL
                        ? json_incref(job->observed)
                        : json_pack("{s:s, s:s, s:s*}", "id", job->history.job, "state", job->state,
                                    "name", hf_text_or(job->name, NULL));

    json_object_update_new(entry, json_pack("{s:s*, s:s*, s:s*, s:O*}", "cluster",
                                            hf_text_or(job->shown_cluster, NULL), "original",
                                            hf_text_or(job->original, NULL), "directory",
                                            job->found_in, "restore_points", job->restore_points));
    return entry;
}

json_t *hf_restore_describe(const struct hf_cli *cli, const struct hf_inventory_job *job,
                            const struct hf_advice *advice)
{
    const struct hf_selection *s = &advice->selection;
    json_t *entry = entry_of(job);
    json_t *skipped = json_array();
    json_t *warnings = json_copy(s->warnings);
    json_t *notes = notes_of(job, advice);
    json_t *candidate;
    size_t i;

    json_array_foreach(s->skipped, i, candidate)
        json_array_append_new(skipped, candidate_json(candidate));
    if (s->verdict == HF_RESTORABLE && s->incomplete.status != HF_OK)
        json_array_insert_new(
            warnings, 0,
            json_sprintf("%s%s", s->is_undecided ? "" : "a newer checkpoint may exist: ",
                         s->incomplete.text));
    if (requires_claim(s->chosen))
        json_array_append_new(
            warnings,
            json_string("the checkpoint has changelog state, so it requires the claim mode "
                        "CLAIM. The restored job then owns the checkpoint and deletes it"));
    describe_restore(job, s, entry);
    json_object_set_new(entry, "verdict", json_string(hf_restorability_name(s->verdict)));
    json_object_set_new(entry, "reason", json_string(s->reason.text));
    json_object_set_new(entry, "skipped", skipped);
    json_object_set_new(entry, "warnings", warnings);
    json_object_set_new(entry, "notes", notes);
    if (job->resource != NULL)
        json_object_set_new(
            entry, "resource",
            json_pack("{s:s, s:s, s:s}", "kind", hf_json_text(job->resource, "kind"), "namespace",
                      hf_json_text(job->resource, "namespace"), "name",
                      hf_json_text(job->resource, "name")));
    json_object_set_new(
        entry, "readable",
        s->verdict == HF_RESTORABLE
            ? json_string("yes: all its files exist")
            : json_sprintf("%s: %s", s->verdict == HF_NOT_CHECKED ? "not seen" : "no",
                           hf_json_text(entry, "reason")));
    if (s->chosen != NULL && !s->is_undecided)
        json_object_set_new(entry, "command", command_of(cli, job, s->chosen, notes));
    return entry;
}

/* ---------------------------------------------------------------------------------- text */

static const char *kind_of(const json_t *candidate)
{
    return json_is_true(json_object_get(candidate, "savepoint")) ? "savepoint" : "checkpoint";
}

/* "checkpoint 812", or the path if the ID is unknown. */
static const char *name_of(const json_t *candidate, char out[HF_CLI_CELL_SIZE])
{
    if (hf_json_int(candidate, "id") == 0)
        return hf_cli_text(candidate, "path", "-");
    snprintf(out, HF_CLI_CELL_SIZE, "%s %lld", kind_of(candidate),
             (long long)hf_json_int(candidate, "id"));
    return out;
}

static void print_path(const struct hf_cli *cli, const json_t *entry, const json_t *from)
{
    const char *id = hf_text_or(hf_json_text(entry, "id"), "-");
    char name[HF_CLI_CELL_SIZE];
    const json_t *each;
    size_t i;

    json_array_foreach(json_object_get(entry, "skipped"), i, each)
        hf_cli_warn("job %s: skipped %s, %s: %s", id, name_of(each, name),
                    hf_json_text(each, "verdict"), hf_json_text(each, "reason"));
    json_array_foreach(json_object_get(entry, "warnings"), i, each)
        hf_cli_warn("job %s: %s", id, json_string_value(each));
    if (hf_json_text(entry, "reason")[0] != '\0')
        hf_cli_warn("job %s: %s: %s", id, hf_json_text(entry, "verdict"),
                    hf_json_text(entry, "reason"));
    if (json_is_object(from) &&
        json_object_get(json_object_get(entry, "restore"), "undecided") == NULL)
        hf_cli_print(cli->out, "%s\n", hf_json_text(from, "path"));
}

static void print_choice(FILE *out, const json_t *entry, const json_t *from)
{
    const char *reason = hf_json_text(entry, "reason");
    bool has_size = json_object_get(from, "size") != NULL;
    bool has_age = hf_json_int(from, "completed_ms") != 0;
    char name[HF_CLI_CELL_SIZE];
    char age[32];
    char size[32];

    hf_cli_print(out, "from      %s\n", hf_cli_text(from, "path", "none"));
    if (json_is_object(from)) {
        hf_cli_print(out, "which is  %s%s%s%s%s%s%s\n",
                     hf_json_int(from, "id") != 0 ? name_of(from, name) : kind_of(from),
                     has_age ? ", " : "",
                     has_age ? hf_cli_age(hf_json_int(from, "completed_ms"), age) : "",
                     has_age ? " old" : "", has_size ? ", " : "",
                     has_size ? hf_cli_bytes(hf_json_int(from, "size"), size) : "",
                     has_size ? " of state" : "");
        hf_cli_print(out, "because   %s\n", hf_json_text(json_object_get(entry, "restore"), "why"));
    }
    hf_cli_print(out, "verdict   %s%s%s\n", hf_json_text(entry, "verdict"),
                 reason[0] != '\0' ? ": " : "", reason);
}

static void print_points(FILE *out, const json_t *entry)
{
    const json_t *point;
    size_t i;

    json_array_foreach(json_object_get(entry, "restore_points"), i, point)
    {
        char time[32];
        hf_cli_print(out, "point     %s  checkpoint %lld, %s: %s\n",
                     hf_date_text((uint64_t)hf_json_int(point, "completed_ms"), HF_DATE_RFC3339,
                                  time, sizeof time),
                     (long long)hf_json_int(point, "id"), hf_json_text(point, "state"),
                     hf_json_text(point, "path"));
    }
}

void hf_restore_print(const struct hf_cli *cli, const json_t *entry)
{
    const json_t *restore = json_object_get(entry, "restore");
    const json_t *fallback = json_object_get(restore, "or_else");
    const json_t *resource = json_object_get(entry, "resource");
    const char *job_name = hf_json_text(entry, "name");
    bool has_name = job_name[0] != '\0';
    char name[HF_CLI_CELL_SIZE];
    const json_t *each;
    size_t i;

    if (cli->output == HF_CLI_NAME) {
        print_path(cli, entry, json_object_get(restore, "from"));
        return;
    }
    if (json_object_get(entry, "cluster") != NULL)
        hf_cli_print(cli->out, "cluster   %s\n", hf_json_text(entry, "cluster"));
    hf_cli_print(cli->out, "job       %s%s%s%s, %s\n", hf_text_or(hf_json_text(entry, "id"), "-"),
                 has_name ? " (" : "", job_name, has_name ? ")" : "",
                 hf_cli_text(entry, "state", "-"));
    if (resource != NULL)
        hf_cli_print(cli->out, "resource  %s %s/%s\n", hf_json_text(resource, "kind"),
                     hf_json_text(resource, "namespace"), hf_json_text(resource, "name"));
    if (json_object_get(entry, "original") != NULL)
        hf_cli_print(cli->out, "original  %s\n", hf_json_text(entry, "original"));
    print_choice(cli->out, entry, json_object_get(restore, "from"));
    json_array_foreach(json_object_get(entry, "skipped"), i, each)
        hf_cli_print(cli->out, "skipped   %s, %s: %s\n", name_of(each, name),
                     hf_json_text(each, "verdict"), hf_json_text(each, "reason"));
    if (json_object_get(restore, "rival") != NULL)
        hf_cli_print(cli->out, "or        %s, which may be newer\n",
                     hf_json_text(restore, "rival"));
    if (json_is_object(fallback))
        hf_cli_print(cli->out, "or else   %s, which is older but restorable\n",
                     hf_json_text(fallback, "path"));
    if (cli->opt.all)
        print_points(cli->out, entry);
    if (json_object_get(entry, "command") != NULL)
        hf_cli_print(cli->out, "command   %s\n", hf_json_text(entry, "command"));
    json_array_foreach(json_object_get(entry, "warnings"), i, each)
        hf_cli_print(cli->out, "warning   %s\n", json_string_value(each));
    json_array_foreach(json_object_get(entry, "notes"), i, each)
        hf_cli_print(cli->out, "note      %s\n", json_string_value(each));
}
