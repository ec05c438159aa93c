/* `holdfast doctor`: runs the checks and prints their findings.
 * docs/operations/doctor.md has the list for users.
 *
 *   $ holdfast doctor --config /etc/holdfast/holdfastd.yaml --only tls
 *   WARN     tls.expiry                 listen.tls.certificate-file: … holds for 12 more day(s)
 *            why     an expired certificate cuts off all JobManagers at once
 *            change  a new certificate in that file (no restart needed)
 *   OK       tls.name                   it is for hf-0.example.com
 *
 * A new check is a row in findings.c and in docs/operations/doctor.md, a call of hf_doctor_find in
 * its group, and a broken piece in tests/doctor that makes it fail. Exit codes:
 * 2 when a check fails, 1 for a warning with --strict, else 0. */
#include "base/memory.h"
#include "base/text.h"
#include "cli/common/command.h"
#include "cli/common/list.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/doctor/doctor.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The file that the packages install. */
#define DEFAULT_CONFIG "/etc/holdfast/holdfastd.yaml"

static const struct {
    const char *prefix;
    void (*run)(struct hf_doctor *doctor);
    /* It says nothing without the daemon's settings. */
    bool needs_config;
} groups[] = {
    {"config.", hf_doctor_config, true},  {"secrets.", hf_doctor_secrets, false},
    {"tls.", hf_doctor_tls, false},       {"limits.", hf_doctor_limits, false},
    {"store.", hf_doctor_store, true},    {"election.", hf_doctor_election, true},
    {"door.", hf_doctor_door, false},     {"daemon.", hf_doctor_daemon, false},
    {"mirror.", hf_doctor_mirror, false}, {"flink.", hf_doctor_flink, false},
};

/* In the order of enum hf_doctor_state. */
static const char *const names[] = {"OK", "WARN", "FAIL", "SKIPPED"};

/* ---------------------------------------------------------------------------- output */

static size_t count_of(const struct hf_doctor *doctor, enum hf_doctor_state state)
{
    size_t count = 0;

    for (size_t i = 0; i < doctor->count; i++)
        count += doctor->findings[i].state == state;
    return count;
}

static json_t *bound_json(int64_t ms)
{
    return ms == HF_DOCTOR_NO_BOUND ? json_null() : json_integer(ms);
}

static json_t *downtime_json(const struct hf_doctor_downtime *downtime)
{
    if (downtime->loss == NULL)
        return NULL;
    return json_pack("{s:s, s:o, s:o, s:s?, s:s?, s:s?}", "loss", downtime->loss, "min_ms",
                     bound_json(downtime->min_ms), "max_ms", bound_json(downtime->max_ms),
                     "excludes", downtime->excludes, "shorten", downtime->shorten, "price",
                     downtime->price);
}

static int print_json(struct hf_doctor *doctor)
{
    json_t *answer = json_pack("{s:[], s:I, s:I, s:I, s:I}", "checks", "ok",
                               (json_int_t)count_of(doctor, HF_DOCTOR_OK), "warn",
                               (json_int_t)count_of(doctor, HF_DOCTOR_WARN), "fail",
                               (json_int_t)count_of(doctor, HF_DOCTOR_FAIL), "skipped",
                               (json_int_t)count_of(doctor, HF_DOCTOR_SKIPPED));
    hf_assert(answer != NULL);
    for (size_t i = 0; i < doctor->count; i++) {
        const struct hf_doctor_finding *f = &doctor->findings[i];
        json_array_append_new(
            json_object_get(answer, "checks"),
            json_pack("{s:s, s:s, s:s, s:s, s:s, s:s*, s:o*}", "id", f->check->id, "state",
                      names[f->state], "seen", f->seen, "why", f->check->why, "change", f->change,
                      "object", f->object[0] != '\0' ? f->object : NULL, "downtime",
                      downtime_json(&f->downtime)));
    }
    return hf_cli_end_json(doctor->cli, answer);
}

/* How many findings from `from` on are of one group and were skipped for the
 * same reason. They are printed as one line, "tls.* (3)"; with -o wide each has
 * its own. */
static size_t count_alike(const struct hf_doctor *doctor, size_t from)
{
    const struct hf_doctor_finding *first = &doctor->findings[from];
    size_t group = strcspn(first->check->id, ".") + 1;
    size_t count = 1;

    if (first->state != HF_DOCTOR_SKIPPED || doctor->cli->output == HF_CLI_WIDE)
        return 1;
    while (from + count < doctor->count) {
        const struct hf_doctor_finding *next = &doctor->findings[from + count];
        if (next->state != HF_DOCTOR_SKIPPED || strcmp(next->seen, first->seen) != 0 ||
            strncmp(next->check->id, first->check->id, group) != 0)
            break;
        count++;
    }
    return count;
}

static void print_finding(FILE *out, const struct hf_doctor_finding *finding, size_t count,
                          bool colored)
{
    char name[64];

    if (count == 1)
        snprintf(name, sizeof name, "%s", finding->check->id);
    else
        snprintf(name, sizeof name, "%.*s.* (%zu)", (int)strcspn(finding->check->id, "."),
                 finding->check->id, count);
    hf_cli_print(out,
                 !colored                           ? "%-7s"
                 : finding->state == HF_DOCTOR_OK   ? "\033[32m%-7s\033[0m"
                 : finding->state == HF_DOCTOR_WARN ? "\033[33m%-7s\033[0m"
                 : finding->state == HF_DOCTOR_FAIL ? "\033[31m%-7s\033[0m"
                                                    : "\033[2m%-7s\033[0m",
                 names[finding->state]);
    hf_cli_print(out, "  %-26s %s\n", name, finding->seen);
}

/* The reason of a check is printed only where there is something to do, or with
 * -o wide. */
static void print_text(struct hf_doctor *doctor)
{
    FILE *out = doctor->cli->out;
    bool colored = hf_cli_has_colors(out);
    bool wide = doctor->cli->output == HF_CLI_WIDE;

    for (size_t i = 0; i < doctor->count;) {
        const struct hf_doctor_finding *f = &doctor->findings[i];
        size_t count = count_alike(doctor, i);
        print_finding(out, f, count, colored);
        if (f->state == HF_DOCTOR_WARN || f->state == HF_DOCTOR_FAIL || wide)
            hf_cli_print(out, "%9swhy     %s\n", "", f->check->why);
        if (f->change[0] != '\0')
            hf_cli_print(out, "%9schange  %s\n", "", f->change);
        if (f->downtime.excludes != NULL)
            hf_cli_print(out, "%9splus    %s\n", "", f->downtime.excludes);
        if (f->downtime.shorten != NULL)
            hf_cli_print(out, "%9sshorten %s\n%9sprice   %s\n", "", f->downtime.shorten, "",
                         f->downtime.price);
        i += count;
    }
    hf_cli_print(out, "%zu ok, %zu with warnings, %zu failed, %zu skipped\n",
                 count_of(doctor, HF_DOCTOR_OK), count_of(doctor, HF_DOCTOR_WARN),
                 count_of(doctor, HF_DOCTOR_FAIL), count_of(doctor, HF_DOCTOR_SKIPPED));
}

/* --list: the checks, without making them. */
static int print_list(struct hf_cli *cli)
{
    static const struct hf_cli_list checks = {
        .name = {.key = "id"},
        .columns = {{"ID", .key = "id"}, {"CHECKS", .key = "what"}, {"WHY", .key = "why"}},
    };
    json_t *list = json_array();

    for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++)
        json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "id", check->id, "what",
                                              check->what, "why", check->why));
    struct hf_cli_table *table = hf_cli_list_table(cli, &checks, list);
    return hf_cli_list_end(cli, table, json_pack("{s:o}", "checks", list));
}

/* ---------------------------------------------------------------------------- the verb */

/* Whether --only takes any check of the group: if not, the group is not run at
 * all, since some connect to servers. */
static bool wants_group(const struct hf_doctor *doctor, const char *prefix)
{
    for (const struct hf_doctor_check *check = hf_doctor_checks; check->id != NULL; check++) {
        if (strncmp(check->id, prefix, strlen(prefix)) == 0 && hf_doctor_wants(doctor, check->id))
            return true;
    }
    return false;
}

/* Warns about options whose checks --only excludes, and about -o name, which is for --list. */
static enum hf_status options_check(const struct hf_doctor *doctor, struct hf_error *err)
{
    const struct hf_cli *cli = doctor->cli;
    const struct {
        bool is_unused;
        const char *text;
    } cases[] = {
        {cli->opt.flink_conf != NULL && !wants_group(doctor, "flink."),
         "--flink-conf without a flink check in --only"},
        {cli->opt.pid != NULL && !wants_group(doctor, "limits."),
         "--pid without a limits check in --only"},
        {cli->opt.no_write && !wants_group(doctor, "store.") && !wants_group(doctor, "mirror."),
         "--no-write without a store or mirror check in --only"},
        {cli->output == HF_CLI_NAME, "--quiet or -o name without --list"},
    };
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < HF_COUNT_OF(cases); i++) {
        if (cases[i].is_unused)
            status = hf_cli_unused(cli, err, "%s", cases[i].text);
    }
    return status;
}

/* Runs the groups, prints the report, and returns the exit code. */
static int groups_run(struct hf_doctor *doctor)
{
    struct hf_cli_progress progress = {.what = "checking"};

    for (size_t i = 0; i < HF_COUNT_OF(groups); i++) {
        if (!wants_group(doctor, groups[i].prefix))
            continue;
        hf_cli_progress(&progress, i, HF_COUNT_OF(groups));
        if (!groups[i].needs_config || doctor->config_is_good)
            groups[i].run(doctor);
        else
            hf_doctor_skip(doctor, groups[i].prefix,
                           doctor->config_path == NULL
                               ? "no configuration to check; use --config FILE"
                               : "the settings cannot be read");
        /* Checks of the group that have found nothing, good or bad, were not made. */
        hf_doctor_skip(doctor, groups[i].prefix, "an earlier check failed or was skipped");
    }
    hf_cli_progress_end(&progress);
    if (doctor->cli->output == HF_CLI_JSON) {
        int code = print_json(doctor);
        if (code != 0)
            return code;
    } else {
        print_text(doctor);
    }
    if (count_of(doctor, HF_DOCTOR_FAIL) > 0)
        return 2;
    bool strict = doctor->cli->opt.strict;
    return strict && count_of(doctor, HF_DOCTOR_WARN) > 0 ? 1 : 0;
}

/* Settings that cannot be read do not end it: that is a finding of config.file,
 * and other groups can still look. */
static int run_doctor(struct hf_cli *cli)
{
    struct hf_doctor doctor = {.cli = cli,
                               .only = cli->opt.only,
                               .writes = !cli->opt.no_write,
                               .config_path = cli->opt.config};
    struct hf_error err = {0};

    if (cli->opt.list)
        return print_list(cli);
    if (hf_doctor_only_check(&doctor, &err) != HF_OK || options_check(&doctor, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (doctor.config_path == NULL && access(DEFAULT_CONFIG, F_OK) == 0)
        doctor.config_path = DEFAULT_CONFIG;
    doctor.config = hf_calloc(1, sizeof *doctor.config);
    hf_assert(doctor.config != NULL);
    hf_config_init(doctor.config);
    if (doctor.config_path != NULL) {
        doctor.config_is_good = hf_config_load(doctor.config, doctor.config_path, &err) == HF_OK;
        if (!doctor.config_is_good)
            hf_doctor_fail(&doctor, "config.file",
                           "correct the file; docs/reference/settings.md lists all settings", "%s",
                           err.text);
    }
    int code = groups_run(&doctor);
    hf_free(doctor.findings);
    hf_free(doctor.config);
    return code;
}

const struct hf_cli_command hf_command_doctor = {
    .name = "doctor",
    .summary =
        "Check the configuration, storage, election, certificates, daemons and Flink's "
        "configuration",
    .description =
        "Each finding shows what was observed, why it matters and what to change. The store and "
        "mirror "
        "checks write test objects and delete them again, unless --no-write is given.",
    .run = run_doctor,
    .options =
        HF_CLI_DAEMON "no-headers config flink-conf operator-conf only list strict no-write pid",
    .outputs = "wide json name",
    .checks_flink_conf = true,
    .tolerates_failed_requests = true,
    .rules = {{"config", .excludes = "list",
               .help = "holdfastd configuration file to check (default: " DEFAULT_CONFIG
                       ", if it exists)"},
              {"flink-conf", .excludes = "list",
               .help = "Flink configuration to check: config.yaml, flink-conf.yaml, their "
                       "directory, a FlinkDeployment or a Compose file"},
              {"operator-conf", .needs = "flink-conf"},
              {"only", .excludes = "list"},
              {"strict", .excludes = "list"},
              {"no-write", .excludes = "list"},
              {"pid", .excludes = "list"},
              {"no-headers", .needs = "list"}},
    .examples =
        {{"doctor --config /etc/holdfast/holdfastd.yaml", "Check an installation"},
         {"doctor --flink-conf conf/config.yaml --only flink", "Check only Flink's configuration"},
         {"doctor --only flink --flink-conf orders.yaml --operator-conf operator-values.yaml",
          "Check a FlinkDeployment with the operator's defaults"}},
    .exits = {{0, "no check failed"},
              {1, "with --strict: no check failed, but there are warnings"},
              {2, "a check failed, or invalid usage"}},
};
