/* `holdfast audit`: what was changed by hand, by whom and from which address;
 * the newest last. The daemon keeps the newest 10,000 entries, each written in
 * the transaction of the change itself. */
#include "base/text.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/list.h"
#include "cli/common/output.h"

#include <string.h>

enum { NAME_SIZE = 256, WHAT_SIZE = HF_CLI_CELL_SIZE };

/* Calls, and what each has done in words. The paths are those of the daemon's
 * routes; those of a cluster lack the part that names it. '*' stands for a name,
 * and the last one goes behind the text. */
static const struct act {
    const char *method;
    const char *path;
    const char *text;
} acts[] = {
    {"DELETE", "", "removed the cluster"},
    {"POST", "sessions", "opened a session"},
    {"DELETE", "sessions/*", "ended session"},
    {"POST", "sessions/*/resume", "resumed the leadership with session"},
    {"PUT", "failsafe", "closed the records of failsafe mode"},
    {"PUT", "leader/*", "published the address of"},
    {"DELETE", "leader/*", "withdrew the address of"},
    {"PUT", "graphs/*", "stored the graph of job"},
    {"DELETE", "graphs/*", "removed the graph of job"},
    {"POST", "graphs/*/quarantine", "quarantined the graph of job"},
    {"PUT", "applications/*", "stored application"},
    {"DELETE", "applications/*", "removed application"},
    {"POST", "applications/*/quarantine", "quarantined application"},
    {"POST", "jobs/*/checkpoints", "added a checkpoint of job"},
    {"DELETE", "jobs/*/checkpoints", "removed all checkpoints of job"},
    {"DELETE", "jobs/*/checkpoints/*", "removed checkpoint"},
    {"POST", "jobs/*/checkpoints/*/quarantine", "quarantined checkpoint"},
    {"POST", "jobs/*/checkpoints/*/release", "ended the quarantine of checkpoint"},
    {"POST", "jobs/*/discards/done", "confirmed checkpoint deletions of job"},
    {"POST", "jobs/*/counter/reserve", "reserved checkpoint IDs of job"},
    {"POST", "jobs/*/counter/raise", "raised the checkpoint counter of job"},
    {"POST", "jobs/*/origin", "recorded the origin of job"},
    {"PUT", "results/*", "stored the result of job"},
    {"POST", "results/*/clean", "cleaned up after job"},
    {"POST", "results/*/quarantine", "quarantined the result of job"},
    {"PUT", "application-results/*", "stored the result of application"},
    {"POST", "application-results/*/clean", "cleaned up after application"},
    {"POST", "application-results/*/quarantine", "quarantined the result of application"},
    {"DELETE", "jobs/*", "removed job"},
    {"POST", "jobs/*/gc/run", "collected garbage of job"},
    {"PUT", "deployment", "declared a deployment"},
    {"POST", "quarantines/*/adopt", "adopted quarantine"},
    {"POST", "quarantines/*/discard", "discarded quarantine"},
    {"POST", "deletion", "deleted the cluster"},
    {"POST", "jobs/*/deletion", "deleted job"},
    {"POST", "applications/*/deletion", "deleted application"},
    {"DELETE", "observed", "deleted the observed history"},
    {"POST", "/v1/trash/*/restore", "restored from the trash:"},
    {"POST", "/v1/step-down", "made the leading replica step down"},
    {"POST", "/v1/backup", "took a backup"},
    {"POST", "/v1/znodes", "changed znodes"},
};

/* Whether the path fits the pattern; `name` is then what stands for the last '*'. */
static bool path_fits(const char *pattern, const char *path, char name[NAME_SIZE])
{
    name[0] = '\0';
    for (;; pattern++, path++) {
        size_t n = strcspn(path, "/");
        size_t wanted = strcspn(pattern, "/");
        if (pattern[0] == '*' && n > 0)
            snprintf(name, NAME_SIZE, "%.*s", (int)n, path);
        else if (n != wanted || memcmp(pattern, path, n) != 0)
            return false;
        pattern += wanted;
        path += n;
        if (*pattern == '\0' || *path == '\0')
            return *pattern == *path;
    }
}

/* "default/orders: removed checkpoint 16". A call that this version does not
 * know stays as it is. */
static void act_describe(const char *method, const char *path, char out[WHAT_SIZE])
{
    static const char clusters[] = "/v1/clusters/";
    char cluster[WHAT_SIZE / 2] = "";
    char name[NAME_SIZE];
    char route[WHAT_SIZE];
    const char *rest = path;

    if (strncmp(path, clusters, sizeof clusters - 1) == 0) {
        const char *both = path + sizeof clusters - 1;
        size_t size = strcspn(both, "/");
        size += both[size] == '/' ? 1 + strcspn(both + size + 1, "/") : 0;
        snprintf(cluster, sizeof cluster, "%.*s: ", (int)size, both);
        hf_percent_decode(cluster, "");
        rest = both + size + (both[size] == '/');
    }
    const char *trash = strstr(rest, " trash ");
    snprintf(route, sizeof route, "%.*s", trash != NULL ? (int)(trash - rest) : WHAT_SIZE - 1,
             rest);
    for (size_t i = 0; i < HF_COUNT_OF(acts); i++) {
        if (strcmp(acts[i].method, method) == 0 && path_fits(acts[i].path, route, name)) {
            snprintf(out, WHAT_SIZE, "%s%s%s%s%s%.40s", cluster, acts[i].text,
                     name[0] != '\0' ? " " : "", name, trash != NULL ? "," : "",
                     trash != NULL ? trash : "");
            return;
        }
    }
    snprintf(out, WHAT_SIZE, "%s %s", method, path);
}

static const char *what_cell(const json_t *entry, char *out)
{
    act_describe(hf_cli_text(entry, "method", "-"), hf_cli_text(entry, "path", "-"), out);
    return out;
}

static const char *call_cell(const json_t *entry, char *out)
{
    snprintf(out, HF_CLI_CELL_SIZE, "%s %s", hf_cli_text(entry, "method", "-"),
             hf_cli_text(entry, "path", "-"));
    return out;
}

static int run_audit(struct hf_cli *cli)
{
    static const struct hf_cli_list audit = {
        .name = {.key = "id", .form = HF_CLI_NUMBER},
        .spare = "CALL,REVISION,ID",
        .columns = {{"ID", .key = "id", HF_CLI_NUMBER},
                    {"WHEN", .key = "at_ms", HF_CLI_WHEN},
                    {"WHO", .key = "who"},
                    {"FROM", .key = "address"},
                    {"WHAT", .cell = what_cell},
                    {"REVISION", .key = "revision", HF_CLI_NUMBER},
                    {"CALL", .cell = call_cell}},
    };
    struct hf_error err;
    json_t *answer;

    if (hf_cli_get_all(cli, "/v1/audit", &answer, &err) != HF_OK)
        return hf_cli_fail(&err);
    return hf_cli_list_print(cli, &audit, answer, "audit",
                             "no manual changes (%zu entries checked)",
                             json_array_size(json_object_get(answer, "audit")));
}

const struct hf_cli_command hf_command_audit = {
    .name = "audit",
    .summary = "List manual changes with their time and author",
    .description = "The daemon keeps the latest 10,000 entries, for all namespaces together.",
    .run = run_audit,
    .options = HF_CLI_DAEMON HF_CLI_LIST,
    .outputs = "wide json name",
    .examples = {{"audit -o wide", "Show dates instead of ages"},
                 {"audit -l who=ops", "List the changes of one user"}},
};
