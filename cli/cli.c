/* The command line of `holdfast`: which verbs and options there are, and who
 * runs.
 *
 *   holdfast -n flink gc plan orders --min-age 2h
 *            |        |  |           |
 *            |        |  arguments   an option of the verb, by hf_cli_option
 *            |        verb: a row of hf_cli_verbs
 *            an option of all verbs: a member of struct hf_cli
 *
 * Options may stand anywhere. They are parsed first, and checked against the
 * verb after that, since getopt meets them before the verb is known. A new verb
 * is one row here, its function in a cmd_*.c, and rows for the options that are
 * new. */
#include "cli/cli.h"
#include "cli/common/contexts.h"

#include "base/memory.h"
#include "base/quantity.h"
#include "base/text.h"

#include <errno.h>
#include <getopt.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The key of options without a letter, above all characters. */
enum { OPT_LONG = 256 };

const struct hf_cli_verb hf_cli_verbs[] = {
    {"status", "", "the state of this installation: who leads, what it stores, what is wrong",
     hf_cmd_status, NULL},
    {"clusters", "[list|show|adopt|discard|undo] [CLUSTER|ID] [ID]",
     "registered Flink clusters; and the jobs that an earlier owner of a cluster-id left: "
     "hand them over (adopt), or end them (discard)",
     hf_cmd_clusters, "recover-now selector watch"},
    {"jobs", "[CLUSTER]", "jobs of a cluster, or of all, with their graphs and checkpoints",
     hf_cmd_jobs, "selector watch"},
    {"checkpoints", "list|show|verify|pin|unpin|delete|restore-advice [WHAT] [JOB] [ID]",
     "checkpoints that a job can be restored from. `checkpoints CLUSTER JOB` is short for "
     "`checkpoints list CLUSTER JOB`",
     hf_cmd_checkpoints,
     "config state-dir job-folder folder file kubernetes kubeconfig context zookeeper "
     "zookeeper-root delete dry-run rate summary selector watch"},
    {"gc", "plan|run|status|undo|purge [CLUSTER|ID] [JOB]",
     "deletes files that no checkpoint needs any more. `plan` shows which and why, `undo` "
     "brings them back from the trash",
     hf_cmd_gc,
     "config state-dir job-folder changelog-folder folder ha-folder holdfast sole ended-cluster "
     "kubernetes kubeconfig context zookeeper zookeeper-root also min-age older-than rate ended "
     "unlisted delete apply dry-run"},
    {"orphans", "list|explain|clean|undo [CLUSTER|ARCHIVE]",
     "finds HA metadata of Flink clusters that are gone, tells which jobs it would start "
     "again, removes it, and can undo that",
     hf_cmd_orphans,
     "file complete kubeconfig context zookeeper zookeeper-root standalone config ha-folder "
     "state-dir min-age "
     "older-than "
     "wait "
     "all no-rest keep-files storage-dir dry-run"},
    {"alerts", "[list|test]",
     "lists present alerts, or sends a test message through every configured channel",
     hf_cmd_alerts, "channel selector watch"},
    {"export", "ARCHIVE", "writes the HA state of a stopped cluster into an archive, for `import`",
     hf_cmd_export,
     "from cluster-id kubernetes kubeconfig context zookeeper zookeeper-root config state-dir "
     "storage-dir flink with-files wait skew"},
    {"import", "[ARCHIVE]",
     "brings the HA state of a stopped cluster into Holdfast, Kubernetes HA or ZooKeeper HA, from "
     "an archive, or with --from straight from where it is",
     hf_cmd_import,
     "from move with-files flink to cluster-id kubernetes kubeconfig context zookeeper "
     "zookeeper-root config state-dir "
     "storage-dir rewrite wait skew dry-run undo"},
    {"repair", "[ARCHIVE]",
     "takes pointers to checkpoints whose files are gone out of use, so that a stopped cluster "
     "starts "
     "from its newest complete one",
     hf_cmd_repair,
     "in cluster-id file complete kubernetes kubeconfig context zookeeper zookeeper-root config "
     "state-dir storage-dir wait skew dry-run undo"},
    {"undo", "[ID|ARCHIVE]",
     "takes back what any of these commands has removed or written; without an ID it lists what "
     "can be undone",
     hf_cmd_undo,
     "state-dir config job-folder changelog-folder folder ha-folder kubernetes kubeconfig context "
     "zookeeper zookeeper-root standalone storage-dir to in cluster-id rewrite skew"},
    {"leaders", "[CLUSTER]", "which JobManager leads each cluster, or this one", hf_cmd_leaders,
     "selector watch"},
    {"observed", "[CLUSTER|forget] [JOB|CLUSTER]",
     "clusters without the plugin that Holdfast watches through their REST API, with their "
     "jobs and checkpoints",
     hf_cmd_observed, "selector watch"},
    {"drill", "[CLUSTER]",
     "makes the replicas of holdfastd, or a cluster's JobManagers, fail over, and measures how "
     "long it takes",
     hf_cmd_drill, NULL},
    {"metadata", "show FILE", "shows what a checkpoint's _metadata contains; needs no daemon",
     hf_cmd_metadata, "config summary"},
    {"doctor", "",
     "checks settings, storage, election, certificates, daemons and Flink's settings, and "
     "says what to change",
     hf_cmd_doctor, "config flink-conf only list strict no-write pid"},
    {"backup", "FILE|DIR|-|show [FILE]",
     "writes the whole state of a running installation into one file; `show` checks a backup and "
     "says what is in it",
     hf_cmd_backup, "keep overwrite"},
    {"restore", "FILE", "makes a new store of a backup; no daemon may run on it", hf_cmd_restore,
     "to to-config"},
    {"store", "copy", "copies a stopped store into another one of any kind, to move it",
     hf_cmd_store, "config from to-config to"},
    {"context", "[list|use|set|delete] [NAME]",
     "installations by name: `set` keeps the endpoint, namespace and files of the options given, "
     "`use` makes one the default",
     hf_cmd_context, NULL},
    {"completion", "bash|zsh|fish", "prints a script that completes commands, clusters and jobs",
     hf_cmd_completion, NULL},
    {"manual", "", "prints the manual page", hf_cmd_manual, NULL},
    {"token", "WHO jobmanager|read-only|admin CLUSTERS",
     "draws a token, and prints the line of the daemon's access file that lets it in", hf_cmd_token,
     "save"},
    {"audit", "", "changes that people made through Holdfast: what, when and by whom", hf_cmd_audit,
     "selector watch"},
    {"version", "", "versions of this program and of the daemon", hf_cmd_version, NULL},
    {NULL, NULL, NULL, NULL, NULL},
};

#define ANY "" /* verb that names the option */

/* clang-format off: a table is read by its columns. */
const struct hf_cli_option_row hf_cli_options[] = {
    {"endpoint", "URLS", OPT_LONG, NULL,
     "addresses of holdfastd, separated by commas; default: $HOLDFAST_ENDPOINT, or "
     "http://127.0.0.1:7070"},
    {"holdfast-context", "NAME", OPT_LONG, NULL,
     "the installation of that name (`holdfast context`); default: $HOLDFAST_CONTEXT, or the one "
     "in use"},
    {"namespace", "NS", 'n', NULL,
     "namespace of the cluster; default: $HOLDFAST_NAMESPACE, that of the context, or `default`"},
    {"all-namespaces", NULL, 'A', NULL, "list the clusters of all namespaces"},
    {"output", "FORM", 'o', NULL,
     "output format: table, wide (all columns on a narrow terminal too, and dates), json, yaml or "
     "name; `metadata show` also has tree"},
    {"no-headers", NULL, OPT_LONG, NULL, "leave the headers of lists out"},
    {"quiet", NULL, 'q', NULL, "only names, as with -o name, and no notes about empty lists"},
    {"timeout", "SECONDS", OPT_LONG, NULL, "time limit of each request; default 10"},
    {"ca-file", "FILE", OPT_LONG, NULL,
     "PEM file with the CA of the daemon's certificate; default: $HOLDFAST_CA_FILE"},
    {"cert-file", "FILE", OPT_LONG, NULL,
     "PEM file with the client certificate; default: $HOLDFAST_CERT_FILE"},
    {"key-file", "FILE", OPT_LONG, NULL,
     "PEM file with the key of the client certificate; default: $HOLDFAST_KEY_FILE"},
    {"token-file", "FILE", OPT_LONG, NULL,
     "file with the bearer token to send; default: $HOLDFAST_TOKEN, or $HOLDFAST_TOKEN_FILE"},
    {"yes", NULL, 'y', NULL, "do not ask for confirmation"},
    {"version", NULL, 'v', NULL, "print the version of this program"},
    {"help", NULL, 'h', NULL, "show this help; after a command, that command's"},
    {"selector", "KEY=VALUE", 'l', ANY,
     "lists: only entries with this value, such as state=running or type!=SAVEPOINT; several with "
     "commas between. -o json has the names of the keys"},
    {"watch", NULL, 'w', ANY, "lists: look every second, and print what has changed"},
    {"job-folder", "DIR", OPT_LONG, ANY,
     "the job's checkpoint folder, if no daemon knows it or it is mounted elsewhere here"},
    {"ha-folder", "DIR", OPT_LONG, ANY,
     "the folder high-availability.storageDir: look for files that clusters left there"},
    {"ended-cluster", "CLUSTER", OPT_LONG, ANY,
     "a cluster in --ha-folder that will never start again"},
    {"holdfast", NULL, OPT_LONG, ANY,
     "with --ha-folder: ask the daemon which files its clusters need"},
    {"sole", NULL, OPT_LONG, ANY,
     "with --ha-folder: no HA metadata elsewhere refers to files in it"},
    {"changelog-folder", "DIR", OPT_LONG, ANY,
     "a folder with the job's state changelog; can be repeated"},
    {"folder", "DIR", OPT_LONG, ANY,
     "the checkpoint directory that contains the folders of all jobs"},
    {"also", "DIR", OPT_LONG, ANY,
     "a savepoint or checkpoint to keep, with all files that it needs; can be repeated"},
    {"config", "FILE", OPT_LONG, ANY,
     "a daemon's settings file, to take access keys and addresses of storages from"},
    {"state-dir", "DIR", OPT_LONG, ANY,
     "where plans, archives and undo data are kept; default: ~/.local/state/holdfast"},
    {"min-age", "TIME", OPT_LONG, "gc",
     "keep files younger than this, which must be longer than any checkpoint takes; default 1h, "
     "or 24h for a job that nobody knows"},
    {"min-age", "TIME", OPT_LONG, "orphans", "time between two looks; default 15m"},
    {"file", "FILE", 'f', ANY,
     "read what `kubectl get -o yaml` has written, or a folder of it, or - for standard input, "
     "instead of asking Kubernetes; can be repeated"},
    {"complete", NULL, OPT_LONG, ANY,
     "the files show everything: a workload that is not in them does not exist"},
    {"older-than", "TIME", OPT_LONG, ANY, "only what is older than this"},
    {"kubeconfig", "FILE", OPT_LONG, ANY,
     "kubeconfig file; default: $KUBECONFIG, the pod's service account, or ~/.kube/config"},
    {"context", "NAME", OPT_LONG, ANY, "context of the kubeconfig; default: its current one"},
    {"zookeeper", "HOSTS", OPT_LONG, ANY,
     "read HA metadata from this ZooKeeper ensemble, as host:port,…; certificates and "
     "passwords come from --config"},
    {"zookeeper-root", "PATH", OPT_LONG, ANY,
     "high-availability.zookeeper.path.root; default /flink"},
    {"standalone", NULL, OPT_LONG, ANY,
     "with --zookeeper: the clusters run outside of Kubernetes, so a JobManager without a "
     "ZooKeeper session counts as stopped"},
    {"wait", NULL, OPT_LONG, "orphans",
     "wait for --min-age and look a second time, which the proof that a cluster is gone needs"},
    {"wait", NULL, OPT_LONG, "export import repair",
     "wait up to 10 minutes until the cluster has stopped"},
    {"all", NULL, OPT_LONG, ANY, "also list clusters that run or were stopped on purpose"},
    {"no-rest", NULL, OPT_LONG, ANY, "do not ask JobManagers through their REST API"},
    {"keep-files", NULL, OPT_LONG, ANY,
     "clean: remove the metadata only, and leave the files that it refers to"},
    {"rate", "N", OPT_LONG, ANY, "delete at most N files a second"},
    {"ended", NULL, OPT_LONG, ANY, "the job has ended and will not be started again"},
    {"unlisted", NULL, OPT_LONG, ANY,
     "also delete complete checkpoints that the daemon does not list"},
    {"delete", NULL, OPT_LONG, ANY,
     "delete at once instead of moving to the trash; cannot be undone"},
    {"channel", "NAME", OPT_LONG, ANY,
     "only this channel: webhook, dingtalk, wecom, feishu, slack or email"},
    {"dry-run", NULL, OPT_LONG, ANY, "show what would be done, and change nothing"},
    {"apply", NULL, OPT_LONG, ANY,
     "really delete files of clusters that Holdfast only watches; without it they get a dry run"},
    {"recover-now", NULL, OPT_LONG, ANY,
     "adopt: make the cluster's JobManager recover the jobs at once, by a new election"},
    {"kubernetes", NULL, OPT_LONG, ANY,
     "read HA metadata from Kubernetes ConfigMaps, with the access that kubectl has"},
    {"flink-conf", "FILE", OPT_LONG, ANY,
     "check Flink's settings: config.yaml, flink-conf.yaml, their folder, or a FlinkDeployment"},
    {"from", "URL", OPT_LONG, "store", "the store to copy; default: that of --config"},
    {"to-config", "FILE", OPT_LONG, ANY, "settings file of the store to write to"},
    {"to", "URL", OPT_LONG, "store restore", "the store to write to; default: that of --to-config"},
    {"keep", "N", OPT_LONG, ANY, "with a DIR: keep the newest N backups there, and delete older"},
    {"overwrite", NULL, OPT_LONG, ANY, "replace FILE if it is there"},
    {"only", "IDS", OPT_LONG, ANY, "run only these checks or groups, such as store,tls.expiry"},
    {"list", NULL, OPT_LONG, ANY, "list the checks without running them"},
    {"save", "FILE", OPT_LONG, ANY,
     "keep the token in this new file; if the file is there, take the token that it holds"},
    {"strict", NULL, OPT_LONG, ANY, "exit with 1 for warnings too"},
    {"no-write", NULL, OPT_LONG, ANY, "do not write test objects to the storage"},
    {"pid", "PID", OPT_LONG, ANY, "check the limits of this holdfastd process"},
    {"summary", NULL, OPT_LONG, ANY, "print totals only"},
    {"from", "STORE", OPT_LONG, "export import",
     "where the HA state is: holdfast, kubernetes[:CONTEXT] or zookeeper[:HOSTS[/ROOT]]"},
    {"to", "STORE", OPT_LONG, "import undo",
     "where to write: holdfast, kubernetes[:CONTEXT] or zookeeper[:HOSTS[/ROOT]]"},
    {"move", NULL, OPT_LONG, ANY,
     "with --from: remove the HA state there, after an archive has it, once it is at --to"},
    {"in", "STORE", OPT_LONG, ANY,
     "where the HA state is: holdfast, kubernetes[:CONTEXT] or zookeeper[:HOSTS[/ROOT]]"},
    {"cluster-id", "ID", OPT_LONG, ANY, "cluster-id in that HA store"},
    {"storage-dir", "URI", OPT_LONG, ANY, "high-availability.storageDir of that cluster"},
    {"rewrite", "OLD=NEW", OPT_LONG, ANY,
     "replace OLD by NEW at the start of storage paths; can be repeated"},
    {"skew", "TIME", OPT_LONG, ANY,
     "largest difference between clocks; a lease counts as valid for this long after its end; "
     "default 60s"},
    {"with-files", NULL, OPT_LONG, ANY, "include the files of the checkpoints"},
    {"flink", "1|2", OPT_LONG, ANY,
     "major version of the cluster's Flink, if it has no job that shows it"},
    {"undo", NULL, OPT_LONG, ANY, "undo an import or a repair, unless the cluster has run since"},
    {NULL, NULL, 0, NULL, NULL},
};
/* clang-format on */

/* Prints what is wrong with the command line; returns the exit code of
 * HF_INVALID. */
static HF_PRINTF(1, 2) int bad_usage(const char *format, ...)
{
    va_list args;

    hf_cli_print(stderr, "holdfast: ");
    va_start(args, format);
    hf_cli_vprint(stderr, format, args);
    va_end(args);
    hf_cli_print(stderr, "; `holdfast --help` lists what there is\n");
    return hf_status_exit(HF_INVALID);
}

/* The names are in the order of enum hf_cli_output. */
static bool parse_output(const char *text, struct hf_cli *cli)
{
    static const char *const names[] = {"table", "wide", "json", "name", "tree"};

    cli->yaml = strcasecmp(text, "yaml") == 0;
    if (cli->yaml)
        text = "json";
    for (size_t i = 0; i < HF_COUNT_OF(names); i++) {
        if (strcasecmp(names[i], text) == 0) {
            cli->output = (enum hf_cli_output)i;
            return true;
        }
    }
    return false;
}

/* What getopt_long has not taken: a name that does not exist, with the nearest one that does, or
 * one without its value. */
static int unknown_option(const char *typed)
{
    size_t size = strcspn(typed, "=");
    char name[64];
    struct hf_text_near near = {.typed = name + 2, .distance = 3};

    snprintf(name, sizeof name, "%.*s", (int)size, typed);
    if (strncmp(name, "--", 2) != 0 || size >= sizeof name)
        return bad_usage("unknown option or missing value: '%s'", typed);
    for (const struct hf_cli_option_row *row = hf_cli_options; row->name != NULL; row++) {
        if (strcmp(row->name, near.typed) == 0)
            return bad_usage("'%s' %s", name,
                             row->value != NULL ? "needs a value" : "takes no value");
        hf_text_near(&near, row->name);
    }
    return near.word != NULL
               ? bad_usage("unknown option '%s' (did you mean '--%s'?)", name, near.word)
               : bad_usage("unknown option '%s'", name);
}

static const char *name_of_letter(int letter)
{
    const struct hf_cli_option_row *row = hf_cli_options;

    while (row->key != letter)
        row++;
    return row->name;
}

/* Fills cli->options and leaves optind at the verb, as getopt_long moves what is
 * no option to the end. What follows --help or --version does not count. Returns
 * 0, or the exit code of bad usage. */
static int options_parse(struct hf_cli *cli, int argc, char **argv)
{
    struct option options[HF_COUNT_OF(hf_cli_options)];
    int option;
    int which = 0;

    for (size_t i = 0; i < HF_COUNT_OF(options); i++) {
        const struct hf_cli_option_row *row = &hf_cli_options[i];
        options[i] = (struct option){
            row->name, row->value != NULL ? required_argument : no_argument, NULL, row->key};
    }
    opterr = 0;
    optind = 1;
    while ((option = getopt_long(argc, argv, "n:Ao:yhvqf:l:w", options, &which)) != -1) {
        if (option == '?')
            return unknown_option(argv[optind - 1]);
        const char *name = option == OPT_LONG ? options[which].name : name_of_letter(option);
        if (cli->option_count == HF_CLI_OPTIONS_MAX)
            return bad_usage("too many options, from --%s on", name);
        cli->options[cli->option_count++] =
            (struct hf_cli_option){name, optarg != NULL ? optarg : ""};
        if (option == 'h' || option == 'v')
            return 0;
    }
    return 0;
}

/* Takes one of the options that all verbs have, if its value can be wrong. Returns 0, or the exit
 * code of bad usage. */
static int common_option_take(struct hf_cli *cli, const char *name, const char *value)
{
    uint64_t timeout_ms;

    if (strcmp(name, "endpoint") == 0 && !hf_cli_endpoints_take(cli, value))
        return bad_usage("--endpoint '%s' is not a list of http://host:port", value);
    if (strcmp(name, "timeout") == 0) {
        if (!hf_time_parse(value, 1000, &timeout_ms) || timeout_ms == 0 || timeout_ms > 3600000)
            return bad_usage("--timeout '%s' is not a time up to 1h, such as 5 or 5s", value);
        cli->timeout_ms = (long)timeout_ms;
    }
    /* An unset variable of a script must not mean all namespaces. */
    if (strcmp(name, "namespace") == 0 && value[0] == '\0')
        return bad_usage("-n needs a namespace; -A means all of them");
    if (strcmp(name, "output") == 0 && !parse_output(value, cli))
        return bad_usage("-o '%s' is none of table, wide, json, yaml, name, tree", value);
    return 0;
}

/* Takes the options that all verbs have. Of one that is given twice the last value counts, and all
 * are checked. Returns 0, or the exit code of bad usage. */
static int common_options_take(struct hf_cli *cli)
{
    int code = 0;

    for (size_t i = 0; code == 0 && i < cli->option_count; i++)
        code = common_option_take(cli, cli->options[i].name, cli->options[i].value);
    cli->access.ca_file = hf_cli_option(cli, "ca-file");
    cli->access.cert_file = hf_cli_option(cli, "cert-file");
    cli->access.key_file = hf_cli_option(cli, "key-file");
    cli->access.token_file = hf_cli_option(cli, "token-file");
    cli->context = hf_cli_option(cli, "holdfast-context");
    cli->namespace_ = hf_cli_option(cli, "namespace");
    cli->all_namespaces = hf_cli_option(cli, "all-namespaces") != NULL;
    cli->no_headers = hf_cli_option(cli, "no-headers") != NULL;
    cli->quiet = hf_cli_option(cli, "quiet") != NULL;
    cli->yes = hf_cli_option(cli, "yes") != NULL;
    if (cli->quiet && cli->output != HF_CLI_JSON)
        cli->output = HF_CLI_NAME;
    return code;
}

bool hf_cli_has_word(const char *words, const char *word)
{
    size_t size = strlen(word);

    for (; words != NULL && *words != '\0'; words += *words == ' ') {
        size_t n = strcspn(words, " ");
        if (n == size && memcmp(words, word, size) == 0)
            return true;
        words += n;
    }
    return false;
}

const char *hf_cli_option(const struct hf_cli *cli, const char *name)
{
    const char *value = NULL;

    for (size_t i = 0; i < cli->option_count; i++) {
        if (strcmp(cli->options[i].name, name) == 0)
            value = cli->options[i].value;
    }
    return value;
}

const struct hf_cli_verb *hf_cli_verb_of(const char *name)
{
    size_t size = strlen(name);

    for (const struct hf_cli_verb *verb = hf_cli_verbs; verb->name != NULL; verb++) {
        if (strcmp(verb->name, name) == 0 || (size > 1 && strncmp(verb->name, name, size) == 0 &&
                                              strcmp(verb->name + size, "s") == 0))
            return verb;
    }
    return NULL;
}

/* The error names the command that was meant: the one behind it, as in `get clusters`, or the one
 * that is nearest in spelling. */
static int unknown_verb(const struct hf_cli *cli, const char *name)
{
    /* Beyond two changes, or as many as it has characters, it is rather another command. */
    struct hf_text_near near = {.typed = name, .distance = strlen(name) < 3 ? strlen(name) : 3};

    const struct hf_cli_verb *behind = cli->arg_count > 0 ? hf_cli_verb_of(cli->args[0]) : NULL;
    for (const struct hf_cli_verb *verb = hf_cli_verbs; verb->name != NULL; verb++)
        hf_text_near(&near, verb->name);
    if (behind != NULL)
        near.word = behind->name;
    return near.word != NULL
               ? bad_usage("unknown command '%s' (did you mean '%s'?)", name, near.word)
               : bad_usage("unknown command '%s'", name);
}

bool hf_cli_is_word_of(const struct hf_cli_verb *verb, const char *word)
{
    size_t size = strlen(word);

    for (const char *c = verb->args; *c != '\0' && *c != ' ';) {
        c += *c == '[' || *c == '|';
        size_t n = strcspn(c, "|] ");
        if (n == size && memcmp(c, word, n) == 0)
            return true;
        c += n + (c[n] == ']');
    }
    return false;
}

/* Whether the verb lists with these arguments. Only a list can be watched: that repeats the verb,
 * which must not change anything. */
static bool is_list(const struct hf_cli *cli, const struct hf_cli_verb *verb)
{
    return cli->arg_count == 0 || strcmp(cli->args[0], "list") == 0 ||
           !hf_cli_is_word_of(verb, cli->args[0]);
}

static bool is_common(const char *option)
{
    const struct hf_cli_option_row *row = hf_cli_options;

    while (strcmp(row->name, option) != 0)
        row++;
    return row->verbs == NULL;
}

/* Checks the number of arguments and the options against the verb's row. */
static int check_usage(const struct hf_cli *cli, const struct hf_cli_verb *verb, const char *name)
{
    /* "show CLUSTER [ID]" takes two or three: each word counts, and those in brackets may be left
     * out. */
    size_t most = verb->args[0] == '\0' ? 0 : 1;
    size_t optional = 0; /* in brackets, and last */

    for (const char *c = verb->args; *c != '\0'; c++) {
        most += *c == ' ';
        optional += *c == '[';
    }
    if (most == 0 && cli->arg_count > 0)
        return bad_usage("'%s' takes no arguments", name);
    if (cli->arg_count > most || cli->arg_count + optional < most)
        return bad_usage("too %s arguments: say `holdfast %s %s`",
                         cli->arg_count > most ? "many" : "few", verb->name, verb->args);
    for (size_t i = 0; i < cli->option_count; i++) {
        const char *option = cli->options[i].name;
        if (!is_common(option) && !hf_cli_has_word(verb->options, option))
            return bad_usage("'%s' has no option --%s", name, option);
    }
    if (cli->output == HF_CLI_TREE && verb->run != hf_cmd_metadata)
        return bad_usage("'%s' has no form -o tree", name);
    if (!is_list(cli, verb) &&
        (hf_cli_option(cli, "watch") != NULL || hf_cli_option(cli, "selector") != NULL))
        return bad_usage("--watch and --selector are for lists, not for '%s %s'", name,
                         cli->args[0]);
    return 0;
}

/* All checks come before the verb does anything, so that a mistyped command changes nothing. */
static int run_verb(struct hf_cli *cli, int argc, char **argv)
{
    struct hf_error err;
    int code = common_options_take(cli);

    if (code != 0)
        return code;
    if (optind >= argc)
        return bad_usage("no verb given");
    const char *name = argv[optind++];
    for (; optind < argc; optind++) {
        if (cli->arg_count == HF_CLI_ARGS_MAX)
            return bad_usage("too many arguments, from '%s' on", argv[optind]);
        cli->args[cli->arg_count++] = argv[optind];
    }
    const struct hf_cli_verb *verb = hf_cli_verb_of(name);
    if (verb == NULL)
        return unknown_verb(cli, name);
    code = check_usage(cli, verb, name);
    if (code != 0)
        return code;
    if (verb->run != hf_cmd_context && hf_cli_installation_take(cli, &err) != HF_OK)
        return hf_cli_fail(&err);
    return hf_cli_option(cli, "watch") != NULL ? hf_cli_watch(cli, verb->run) : verb->run(cli);
}

/* `holdfast gc --help` has the options of gc; without a verb in the line all
 * verbs are listed. An argument with the name of a verb counts as that verb. */
static void print_help(int argc, char **argv)
{
    const struct hf_cli_verb *verb = NULL;

    for (int i = 1; i < argc && verb == NULL; i++)
        verb = hf_cli_verb_of(argv[i]);
    if (verb != NULL)
        hf_cli_verb_usage(verb, stdout);
    else
        hf_cli_usage(stdout);
}

/* Takes endpoints, tokens and the namespace from the words that were typed, as far as they are
 * right. options_parse() moves words about, so it gets a copy. */
static int words_complete(struct hf_cli *cli, int count, char **words)
{
    char **copy = hf_calloc((size_t)count + 1, sizeof *copy);
    struct hf_error err;

    hf_assert(copy != NULL);
    memcpy(copy, words, (size_t)count * sizeof *copy);
    copy[count - 1] = NULL;
    options_parse(cli, count - 1, copy);
    common_options_take(cli);
    hf_free(copy);
    return hf_cli_installation_take(cli, &err) == HF_OK ? hf_cli_complete(cli, count, words)
                                                        : hf_cli_fail(&err);
}

/* jansson leaves out of lists and copies what it has no memory for. A command that went on would
 * take what is left for all there is, and remove or write by that. So it ends here, as if it had
 * been killed. */
static void *json_malloc(size_t size)
{
    static const char why[] = "holdfast: no memory\n";
    void *memory = hf_malloc(size);

    if (memory == NULL) {
        hf_cli_print_made(stderr, why, sizeof why - 1);
        _exit(hf_status_exit(HF_NO_MEMORY));
    }
    return memory;
}

/* The order matters: jansson's memory first, since texts of json_dumps are
 * freed by hf_free. */
int hf_cli_main(int argc, char **argv)
{
    struct hf_cli cli = {.output = HF_CLI_TABLE,
                         .timeout_ms = 10000,
                         .out = stdout,
                         .notes = stderr,
                         .terminal_width = hf_cli_terminal_width(stdout)};
    int code;

    json_set_alloc_funcs(json_malloc, hf_free);
    if (argc > 2 && strcmp(argv[1], "__complete") == 0) {
        code = words_complete(&cli, argc - 2, argv + 2);
    } else {
        code = options_parse(&cli, argc, argv);
        if (hf_cli_option(&cli, "version") != NULL)
            hf_cli_print(stdout, "holdfast %s\n", HF_VERSION);
        else if (hf_cli_option(&cli, "help") != NULL ||
                 (code == 0 && optind < argc && strcmp(argv[optind], "help") == 0))
            print_help(argc, argv);
        else if (code == 0)
            code = run_verb(&cli, argc, argv);
    }
    hf_free(cli.endpoint_storage);
    json_decref(cli.contexts);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        hf_cli_print(stderr, "holdfast: the answer cannot be written: %s\n", strerror(errno));
        code = hf_status_exit(HF_INTERNAL);
    }
    return code;
}

int hf_cli_fail(const struct hf_error *err)
{
    hf_cli_print(stderr, "holdfast: %s\n", err->text);
    return hf_status_exit(err->status);
}

int hf_cli_refuse(enum hf_status status, const char *format, ...)
{
    struct hf_error err;
    va_list args;

    va_start(args, format);
    hf_error_vset(&err, status, format, args);
    va_end(args);
    return hf_cli_fail(&err);
}

int hf_cli_end(enum hf_status status, struct hf_error *err)
{
    if (status == HF_OK)
        return 0;
    err->status = status;
    return hf_cli_fail(err);
}
