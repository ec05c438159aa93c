/* `gc status` without a folder: what the leading replica collects by itself
 * (docs/gc.md, "What the daemon does by itself").
 *
 *   $ holdfast gc status
 *   policy report: 2 job(s), 5 discard(s) to finish, 0 failing; …
 *   CLUSTER          JOB     DISCARDS   GARBAGE   BYTES     GONE   SWEPT   NOTE
 *   default/orders   0a1b…   5          12        3.4 GiB   0      20m     plan …
 *
 * GARBAGE and BYTES are what the last sweep found, GONE what it removed: with
 * gc.policy `report` that is nothing. */
#include "cli/checkpoints/gc.h"
#include "cli/common/client.h"
#include "cli/common/list.h"
#include "cli/common/output.h"

#include <string.h>

/* The column NOTE: the message of a failure, files that are too young, or the
 * id of the last plan for `gc undo`. Discards come first, as they were ordered
 * and must be finished. */
static const char *note_cell(const json_t *job, char *out)
{
    static const char *const keys[] = {"last_discards", "last_sweep"};

    for (size_t i = 0; i < HF_COUNT_OF(keys); i++) {
        const json_t *last = json_object_get(job, keys[i]);
        const char *message = hf_cli_text(last, "message", NULL);
        if (message != NULL) {
            snprintf(out, HF_CLI_CELL_SIZE, "%s: %s", hf_cli_text(last, "what", ""), message);
            return out;
        }
        if (hf_json_int(last, "waiting") > 0) {
            snprintf(out, HF_CLI_CELL_SIZE, "waits for %lld shared file(s) that are too young",
                     (long long)hf_json_int(last, "waiting"));
            return out;
        }
    }
    const char *plan = hf_cli_text(json_object_get(job, "last_sweep"), "plan", NULL);
    snprintf(out, HF_CLI_CELL_SIZE, plan != NULL ? "plan %s" : "%s", plan != NULL ? plan : "");
    return out;
}

/* The sums, and the job that is being worked on. */
static void show_head(struct hf_cli *cli, const json_t *status)
{
    const json_t *now = json_object_get(status, "now");
    const json_t *totals = json_object_get(status, "totals");
    char bytes[32];

    hf_cli_print(
        cli->out,
        "policy %s: %lld job(s), %lld discard(s) to finish, %lld failing; %lld discard(s) "
        "finished, %lld file(s) gone, %s\n",
        hf_cli_text(status, "policy", "-"), (long long)hf_json_int(status, "jobs"),
        (long long)hf_json_int(status, "discards"), (long long)hf_json_int(status, "failing"),
        (long long)hf_json_int(totals, "discards_finished"),
        (long long)hf_json_int(totals, "files"), hf_cli_bytes(hf_json_int(totals, "bytes"), bytes));
    if (hf_json_int(status, "requests_expected") > 0)
        hf_cli_print(cli->out, "each gc.interval takes some %lld request(s) to the storage\n",
                     (long long)hf_json_int(status, "requests_expected"));
    if (json_is_object(now))
        hf_cli_print(cli->out, "at work: %s of %s/%s %s, %lld of %lld file(s), %lld s\n",
                     hf_cli_text(now, "what", "-"), hf_cli_text(now, "namespace", "-"),
                     hf_cli_text(now, "cluster", "-"), hf_cli_text(now, "job", "-"),
                     (long long)hf_json_int(now, "done"), (long long)hf_json_int(now, "planned"),
                     (long long)hf_json_int(now, "took_ms") / 1000);
}

/* "default/orders 0a1b…": both are needed to name a job. */
static const char *job_cell(const json_t *job, char *out)
{
    char name[512];

    snprintf(name, sizeof name, "%s", hf_cli_cluster_cell(job, out));
    snprintf(out, HF_CLI_CELL_SIZE, "%s %s", name, hf_cli_text(job, "job", "-"));
    return out;
}

int hf_gc_daemon_status(struct hf_cli *cli)
{
    /* A job that was not swept yet has "-" in place of zeros. */
    static const struct hf_cli_list jobs = {
        .name = {.cell = job_cell},
        .spare = "SWEPT,GONE,BYTES",
        .columns = {{"CLUSTER", .cell = hf_cli_cluster_cell},
                    {"JOB", .key = "job"},
                    {"DISCARDS", .key = "discards", HF_CLI_NUMBER},
                    {"GARBAGE", .key = "last_sweep.to_go", HF_CLI_NUMBER, "-"},
                    {"BYTES", .key = "last_sweep.to_go_bytes", HF_CLI_BYTES, "-"},
                    {"GONE", .key = "last_sweep.files", HF_CLI_NUMBER, "-"},
                    {"SWEPT", .key = "last_sweep.at_ms", HF_CLI_WHEN},
                    {"NOTE", .cell = note_cell}},
    };
    struct hf_error err;
    json_auto_t *status = NULL;
    json_t *answer;

    if (hf_cli_get(cli, "/v1/gc", &status, &err) != HF_OK ||
        hf_cli_get_all(cli, "/v1/gc/jobs", &answer, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE)
        show_head(cli, status);
    json_object_set(answer, "status", status);
    return hf_cli_list_print(cli, &jobs, answer, "jobs",
                             "the daemon looks after the files of no job");
}
