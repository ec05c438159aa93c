/* `holdfast store copy` (docs/operations/README.md, "Moving the store"). */
#include "backends/tools/store_copy.h"
#include "backends/tools/doctor_checks.h"
#include "base/memory.h"
#include "base/uri.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "cli/service/new_store.h"

#include <inttypes.h>
#include <string.h>

/* The copy is an outage, which a host that is switched off must not prolong by much. */
enum { STATUS_TIMEOUT_MS = 3000 };

/* Progress for people; true: the copy goes on. */
static bool print_progress(void *arg, const struct hf_store_copy *copy)
{
    hf_cli_progress(arg, copy->copied + copy->there, copy->all);
    return true;
}

static int print_copied(struct hf_cli *cli, const struct hf_store_copy *copy)
{
    char bytes[32];

    if (cli->output == HF_CLI_JSON)
        return hf_cli_end_json(
            cli, json_pack("{s:s, s:s, s:I, s:I, s:I, s:I, s:o*, s:o*}", "from", copy->from->store,
                           "to", copy->to->store, "objects", (json_int_t)copy->all, "copied",
                           (json_int_t)copy->copied, "copied_bytes", (json_int_t)copy->copied_bytes,
                           "already_there", (json_int_t)copy->there, "dry_run",
                           cli->opt.dry_run ? json_true() : NULL, "move",
                           copy->moves ? json_true() : NULL));
    hf_cli_print(cli->out,
                 "%" PRIu64 " object(s) (%s) copied and verified, %" PRIu64
                 " already present: %s is now a copy of %s\n",
                 copy->copied, hf_cli_bytes((json_int_t)copy->copied_bytes, bytes), copy->there,
                 copy->to_name, copy->from_name);
    if (copy->moves)
        hf_cli_print(
            cli->out,
            "The store has moved: no daemon can use %s any more. Keep its objects until every old "
            "replica is stopped; without them, a running replica accepts writes again.\n",
            copy->from_name);
    if (copy->moves || copy->log_fault.status != HF_OK)
        return 0;
    if (!copy->was_moved)
        hf_cli_print(cli->out,
                     "Daemons can still use the source. If the copy replaces it, repeat the "
                     "command with --move before you start a daemon.\n");
    if (copy->copied > 0) {
        hf_cli_print(cli->out,
                     "The copy has a new store ID, so cleanups treat it as a restored backup.\n");
        hf_print_new_store_advice(cli, copy->store_id[0] != '\0' ? copy->store_id : "ID");
    }
    return 0;
}

/* The destination has the corrupt objects too, and a copy never overwrites an object. */
#define EMPTY_FIRST "empty the destination before you repeat the copy"

static int report_faults(const struct hf_cli *cli, const struct hf_store_copy *copy, int code)
{
    if (code == 0 && copy->payload_fault.status != HF_OK)
        return hf_cli_refuse(
            HF_CORRUPT,
            "the %s is complete, but in both stores %s. Restore those objects from an earlier "
            "copy, or submit their jobs again from their latest checkpoints%s",
            copy->moves ? "move" : "copy", copy->payload_fault.text,
            copy->moves ? "" : "; " EMPTY_FIRST);
    if (code != 0 || copy->log_fault.status == HF_OK)
        return code;
    return hf_cli_refuse(
        HF_CORRUPT,
        "the source is corrupt, so no daemon can start on %s (see 'Data corruption' "
        "in docs/operations/README.md): %s",
        cli->opt.dry_run ? "a copy"
                         : "the copy, although it is complete. Repair the source, and " EMPTY_FIRST,
        copy->log_fault.text);
}

/* A moved store has the ID of its source, and on another server it can have the same URI. A daemon
 * that has started on it has a later epoch. */
static bool leads_on_source(const json_t *status, const struct hf_store_copy *copy)
{
    char used[HF_CONFIG_TEXT_MAX + HF_URI_AUTHORITY_SIZE];
    char source[sizeof used];

    return strcmp(hf_cli_text(status, "state", ""), "leading") == 0 &&
           strcmp(hf_cli_text(status, "store_id", "-"), copy->store_id) == 0 &&
           (uint64_t)hf_json_int(status, "epoch") == copy->log_end.epoch &&
           hf_uri_canonical(hf_cli_text(status, "store", ""), used, sizeof used) &&
           hf_uri_canonical(copy->from->store, source, sizeof source) && strcmp(used, source) == 0;
}

/* An idle leader leaves no trace in a store without a lock. A replica that becomes the leader
 * after this check extends the log, which hf_store_copy detects. */
static enum hf_status check_no_leader(struct hf_cli *cli, const struct hf_store_copy *copy,
                                      struct hf_error *err)
{
    if (cli->opt.timeout == NULL)
        cli->timeout_ms = STATUS_TIMEOUT_MS;
    for (size_t i = 0; i < cli->endpoint_count; i++) {
        json_auto_t *replica = NULL;
        json_auto_t *leader = NULL;
        char url[sizeof cli->answered];

        snprintf(url, sizeof url, "%s", cli->endpoints[i]);
        enum hf_status status = hf_cli_get_from(cli, url, "/v1/status", &replica, err);
        if (status == HF_OK && strcmp(hf_cli_text(replica, "state", ""), "leading") != 0 &&
            hf_cli_leader_take(cli, url, replica, url, sizeof url))
            status = hf_cli_get_from(cli, url, "/v1/status", &leader, err);
        if (status == HF_OK && leads_on_source(leader != NULL ? leader : replica, copy))
            return hf_error_set(err, HF_CONFLICT,
                                "%.200s is in use by the daemon at %.100s; stop all replicas, or "
                                "use `holdfast backup`",
                                copy->from_name, url);
        if (status != HF_OK && status != HF_UNAVAILABLE)
            hf_cli_warn("cannot check whether the daemon at %s uses the source: %s", url,
                        err->text);
    }
    return HF_OK;
}

/* A directory has a lock. The daemon's status would also match a volume snapshot that is mounted at
 * the same path. */
static enum hf_status check_source_is_stopped(struct hf_cli *cli, const struct hf_store_copy *copy,
                                              struct hf_error *err)
{
    const struct hf_cli_options *opt = &cli->opt;

    if (hf_trial_folder(copy->from) == NULL)
        return check_no_leader(cli, copy, err);
    if (opt->endpoint != NULL || opt->holdfast_context != NULL || opt->timeout != NULL ||
        opt->ca_file != NULL || opt->cert_file != NULL || opt->key_file != NULL ||
        opt->token_file != NULL)
        hf_cli_warn(
            "'store copy' does not use the daemon's connection options if the source is a "
            "directory");
    return HF_OK;
}

static int run_copy(struct hf_cli *cli)
{
    struct hf_cli_progress progress = {.what = "copying"};
    hf_auto_free struct hf_config *from = NULL;
    hf_auto_free struct hf_config *to = NULL;
    struct hf_error err = {0};
    char action[300];
    int code;

    if (cli->opt.flink_conf != NULL && cli->opt.config != NULL && cli->opt.to_config != NULL &&
        hf_cli_unused(cli, &err, "--flink-conf together with --config and --to-config") != HF_OK)
        return hf_cli_fail(&err);
    if (hf_cli_store_settings(cli, cli->opt.config, cli->opt.from, "--config FILE or --from URL",
                              &from, &err) != HF_OK ||
        hf_cli_store_settings(cli, cli->opt.to_config, cli->opt.to, "--to-config FILE or --to URL",
                              &to, &err) != HF_OK)
        return hf_cli_fail(&err);
    struct hf_store_copy copy = {
        .from = from, .to = to, .moves = cli->opt.move, .go_on = print_progress, .arg = &progress};
    if (hf_store_copy_plan(&copy, cli->opt.dry_run, &err) != HF_OK ||
        check_source_is_stopped(cli, &copy, &err) != HF_OK)
        return hf_cli_fail(&err);
    snprintf(action, sizeof action, "%s to %.250s", copy.moves ? "Move" : "Copy", copy.to_name);
    const char *warning =
        copy.moves       ? "no daemon can use the source after the move"
        : copy.was_moved ? "the source was moved to another store, so it lacks all later changes"
                         : NULL;
    const struct hf_cli_change change = {
        .action = action,
        .count = copy.copied,
        .unit = "object",
        .bytes = copy.copied_bytes,
        .scope = copy.from_name,
        .warnings = {"no daemon may run on either store", warning}};
    if (!hf_cli_confirm(cli, &change, &code))
        return report_faults(
            cli, &copy, code == 0 && cli->output == HF_CLI_JSON ? print_copied(cli, &copy) : code);
    enum hf_status status = hf_store_copy(&copy, &err);
    hf_cli_progress_end(&progress);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    code = print_copied(cli, &copy);
    if (cli->opt.to_config != NULL)
        hf_cli_tell_owner(to);
    return report_faults(cli, &copy, code);
}

const struct hf_cli_command hf_command_store_copy = {
    .name = "store copy",
    .summary = "Copy a stopped metadata store to another store of any type",
    .description =
        "Stop all daemons on both stores first. The command refuses a source that is locked, "
        "that gets new log records, or that the leader behind --endpoint uses. Every object is "
        "read back and compared. After an interruption, run the same command again to resume. It "
        "also updates an earlier copy that no daemon has used. "
        "Use --move if the copy replaces the source; without it, the source stays usable, and "
        "the copy gets a new store ID, as a restored backup does.",
    .run = run_copy,
    .options = HF_CLI_DAEMON "quiet config from to-config to move",
    .outputs = "json",
    .changes = true,
    .confirms = true,
    .tolerates_failed_requests = true,
    .rules = {{"quiet", .help = "do not print the summary before the copy"},
              {"timeout", .help = "time limit of each request to a daemon (default: 3)"},
              {"config", .help = "holdfastd configuration file of the source store"},
              {"from", .value = "URL", .help = "the source store; overrides `store` of --config"},
              {"to", .value = "URL", .help = "the target store; overrides `store` of --to-config"},
              {"move",
               .help = "close the source, so that no daemon can write to it or start on it"}},
    .examples = {{"store copy --move --config /etc/holdfast/holdfastd.yaml --to-config new.yaml",
                  "Move a store"},
                 {"store copy --from file:///var/lib/holdfast --to file:///mnt/copy --dry-run",
                  "Check both stores and count the objects"}},
    .exits = {{4, "the source is not a Holdfast store"},
              {5,
               "a store is in use or was moved, the target contains other data, or its puts are "
               "not atomic"},
              {8, "a store is unavailable"},
              {10,
               "an object was read back with different content, or an object of the source is "
               "missing or corrupt"}},
};
