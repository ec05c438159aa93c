/* cli/common/options.h: every option of `holdfast`, and the struct that holds their parsed values.
 *
 * An option has one name and one type in all commands. A command's row (cli/common/command.h) says
 * which options the command takes, and may describe an option in its own words. */
#ifndef HF_CLI_COMMON_OPTIONS_H
#define HF_CLI_COMMON_OPTIONS_H

#include "base/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The most options on one command line. */
enum { HF_CLI_OPTIONS_MAX = 48 };

enum hf_cli_option_type {
    HF_OPTION_FLAG,
    /* If the option is repeated, the last value counts. */
    HF_OPTION_TEXT,
    /* Text that names what the command acts on. A second, different value is a usage problem,
     * because the user may expect the command to act on both. */
    HF_OPTION_TARGET,
    /* A repeatable option: every value counts. */
    HF_OPTION_LIST,
    /* As with a target, a second, different value is a usage problem. */
    HF_OPTION_TIME,
    HF_OPTION_COUNT,
};

enum hf_cli_option_class {
    /* Says how to reach the daemon or how to print. Such an option cannot alter what a command
     * changes, and wrappers pass it to every command, so an unused one draws only a warning. */
    HF_OPTION_GLOBAL,
    /* -n and -A. Every command knows them, but they select what the command acts on. */
    HF_OPTION_SCOPE,
    /* Known only to the commands that list it. */
    HF_OPTION_OWN,
};

/* Columns: member of struct hf_cli_options, name, letter, type, class, value in --help, help.
 *
 * Append new options at the end: an abbreviation selects the first name that it matches. */
/* clang-format off */
#define HF_CLI_OPTIONS(X) \
    X(endpoint, "endpoint", 0, TEXT, GLOBAL, "URLS", \
      "addresses of holdfastd, separated by commas (default: $HOLDFAST_ENDPOINT, the context, or http://127.0.0.1:7070)") \
    X(holdfast_context, "holdfast-context", 0, TEXT, GLOBAL, "NAME", \
      "installation to use, as saved by `holdfast context` (default: $HOLDFAST_CONTEXT, or the current context)") \
    X(namespace_, "namespace", 'n', TEXT, SCOPE, "NS", \
      "namespace of the cluster (default: $HOLDFAST_NAMESPACE, the context's namespace, or `default`)") \
    X(all_namespaces, "all-namespaces", 'A', FLAG, SCOPE, NULL, "include the clusters of all namespaces") \
    X(output, "output", 'o', TEXT, GLOBAL, "FORM", \
      "output format: table, wide, json, yaml or name; each command's help lists its formats") \
    X(no_headers, "no-headers", 0, FLAG, GLOBAL, NULL, "omit the header line of tables") \
    X(quiet, "quiet", 'q', FLAG, GLOBAL, NULL, "print only names, like -o name, and no notes") \
    X(timeout, "timeout", 0, TEXT, GLOBAL, "SECONDS", "time limit of each request (default: 10)") \
    X(ca_file, "ca-file", 0, TEXT, GLOBAL, "FILE", \
      "PEM file with the CA of the daemon's certificate (default: $HOLDFAST_CA_FILE)") \
    X(cert_file, "cert-file", 0, TEXT, GLOBAL, "FILE", \
      "PEM file with the client certificate (default: $HOLDFAST_CERT_FILE)") \
    X(key_file, "key-file", 0, TEXT, GLOBAL, "FILE", \
      "PEM file with the key of the client certificate (default: $HOLDFAST_KEY_FILE)") \
    X(token_file, "token-file", 0, TEXT, GLOBAL, "FILE", \
      "file with the bearer token (default: the token in $HOLDFAST_TOKEN, or $HOLDFAST_TOKEN_FILE)") \
    X(yes, "yes", 'y', FLAG, GLOBAL, NULL, "do not ask for confirmation") \
    X(version, "version", 'v', FLAG, GLOBAL, NULL, "print the version of this program") \
    X(help, "help", 'h', FLAG, GLOBAL, NULL, "show this help, or the help of a command") \
    X(selector, "selector", 'l', TARGET, OWN, "KEY=VALUE", \
      "list only matching entries, such as state=running,type!=SAVEPOINT; the keys are those of -o json") \
    X(watch, "watch", 'w', FLAG, OWN, NULL, "poll every second and print changes") \
    X(job_folder, "job-folder", 0, TARGET, OWN, "DIR", \
      "the job's checkpoint directory, if the daemon does not know it or it is mounted at another path here") \
    X(ha_folder, "ha-folder", 0, TARGET, OWN, "DIR", \
      "the high-availability.storageDir directory, to scan for files that clusters left behind") \
    X(ended_cluster, "ended-cluster", 0, TARGET, OWN, "CLUSTER", \
      "a cluster in --ha-folder that will never start again") \
    X(ended_store, "ended-store", 0, TARGET, OWN, "ID", \
      "a metadata store that is lost or out of use, whose submission records in --ha-folder are deleted") \
    X(holdfast, "holdfast", 0, FLAG, OWN, NULL, "read HA metadata from the Holdfast daemon") \
    X(sole, "sole", 0, FLAG, OWN, NULL, "no other HA service references files in --ha-folder") \
    X(changelog_folder, "changelog-folder", 0, LIST, OWN, "DIR", \
      "a directory with the job's state changelog (repeatable)") \
    X(folder, "folder", 0, TARGET, OWN, "DIR", \
      "the checkpoint directory that contains the directories of all jobs") \
    X(also, "also", 0, LIST, OWN, "DIR", \
      "a savepoint or checkpoint to keep, with all files that it references (repeatable)") \
    X(unclaimed, "unclaimed", 0, FLAG, OWN, NULL, \
      "confirm that no job has claimed the shared files that are kept as MAYBE_CLAIMED, or waits to start from an expired snapshot") \
    X(unrelated, "unrelated", 0, LIST, OWN, "CLUSTER", \
      "confirm that the unreadable checkpoints or the unknown restore path of this NAMESPACE/CLUSTER or NAMESPACE/*, an unreadable DIR, or the unreadable other-namespaces do not use the files (repeatable)") \
    X(config, "config", 0, TEXT, OWN, "FILE", \
      "holdfastd configuration file that provides storage addresses and credentials") \
    X(state_dir, "state-dir", 0, TEXT, OWN, "DIR", \
      "directory for plans, archives and undo data (default: ~/.local/state/holdfast)") \
    X(min_age, "min-age", 0, TIME, OWN, "TIME", "keep everything that is younger than this") \
    X(file, "file", 'f', LIST, OWN, "FILE", \
      "read the output of `kubectl get -o yaml` from a file, a directory or - (stdin) instead of the API server (repeatable)") \
    X(complete, "complete", 0, FLAG, OWN, NULL, \
      "the files of -f are complete: a workload that is not in them does not exist") \
    X(older_than, "older-than", 0, TIME, OWN, "TIME", "include only what is older than this") \
    X(kubeconfig, "kubeconfig", 0, TEXT, OWN, "FILE", \
      "kubeconfig file (default: $KUBECONFIG, ~/.kube/config, or the pod's service account)") \
    X(context, "context", 0, TEXT, OWN, "NAME", "kubeconfig context (default: the current context)") \
    X(zookeeper, "zookeeper", 0, TARGET, OWN, "HOSTS", \
      "read HA metadata from this ZooKeeper ensemble (host:port,...), with the credentials of --config; `daemon` selects the daemon's own tree, through --endpoint") \
    X(zookeeper_root, "zookeeper-root", 0, TARGET, OWN, "PATH", \
      "high-availability.zookeeper.path.root (default: /flink, or for `daemon` its orphans.zookeeper.path.root)") \
    X(standalone, "standalone", 0, FLAG, OWN, NULL, \
      "the clusters run outside Kubernetes, so a JobManager without a ZooKeeper session counts as stopped") \
    X(wait, "wait", 0, FLAG, OWN, NULL, "wait up to 10 minutes for the cluster to stop") \
    X(all, "all", 0, FLAG, OWN, NULL, "also list clusters that are running or suspended") \
    X(no_rest, "no-rest", 0, FLAG, OWN, NULL, "do not query the REST API of JobManagers") \
    X(keep_files, "keep-files", 0, FLAG, OWN, NULL, \
      "delete only the HA metadata, and keep the files that it references") \
    X(rate, "rate", 0, COUNT, OWN, "N", "delete at most N files per second") \
    X(ended, "ended", 0, FLAG, OWN, NULL, "the job has terminated and will not be started again") \
    X(unlisted, "unlisted", 0, FLAG, OWN, NULL, \
      "also delete completed checkpoints that the daemon does not list") \
    X(delete_, "delete", 0, FLAG, OWN, NULL, \
      "delete permanently instead of moving to the trash; cannot be undone") \
    X(channel, "channel", 0, TARGET, OWN, "NAME", \
      "use only this channel: webhook, dingtalk, wecom, feishu, slack or email") \
    X(dry_run, "dry-run", 0, FLAG, OWN, NULL, "show what the command would do, and write nothing") \
    X(apply, "apply", 0, FLAG, OWN, NULL, \
      "delete files of a cluster on Kubernetes HA or ZooKeeper HA; without it the run is a dry run") \
    X(recover_now, "recover-now", 0, FLAG, OWN, NULL, \
      "force a new election, so that the JobManager recovers the jobs immediately") \
    X(kubernetes, "kubernetes", 0, FLAG, OWN, NULL, \
      "read HA metadata from Kubernetes ConfigMaps, with the same access as kubectl") \
    X(flink_conf, "flink-conf", 0, TARGET, OWN, "FILE", \
      "Flink configuration that provides access to storage and ZooKeeper: config.yaml, flink-conf.yaml, their directory, or a FlinkDeployment") \
    X(from, "from", 0, TARGET, OWN, "STORE", \
      "where the HA metadata is: holdfast, kubernetes[:CONTEXT] or zookeeper[:HOSTS[/ROOT]]; zookeeper:daemon is the daemon's own tree") \
    X(to_config, "to-config", 0, TARGET, OWN, "FILE", "holdfastd configuration file of the target store") \
    X(to, "to", 0, TARGET, OWN, "STORE", \
      "where to write: holdfast, kubernetes[:CONTEXT] or zookeeper[:HOSTS[/ROOT]]; zookeeper:daemon is the daemon's own tree") \
    X(keep, "keep", 0, COUNT, OWN, "N", "keep the newest N backups in DIR, and delete older backups") \
    X(overwrite, "overwrite", 0, FLAG, OWN, NULL, "replace FILE if it exists") \
    X(only, "only", 0, TARGET, OWN, "IDS", "run only these checks or groups, such as store,tls.expiry") \
    X(list, "list", 0, FLAG, OWN, NULL, "list the checks without running them") \
    X(save, "save", 0, TARGET, OWN, "FILE", \
      "write the token to this new file; if the file exists, use the token in it") \
    X(strict, "strict", 0, FLAG, OWN, NULL, "exit with code 1 if there are warnings") \
    X(no_write, "no-write", 0, FLAG, OWN, NULL, "do not write test objects to the storage") \
    X(pid, "pid", 0, TARGET, OWN, "PID", "check the resource limits of this holdfastd process") \
    X(summary, "summary", 0, FLAG, OWN, NULL, "print totals only") \
    X(move, "move", 0, FLAG, OWN, NULL, "after the import, archive and delete the HA metadata at --from") \
    X(in, "in", 0, TARGET, OWN, "STORE", "alias of --from") \
    X(cluster_id, "cluster-id", 0, TARGET, OWN, "CLUSTER", \
      "the cluster: its Flink cluster-id, or NAMESPACE/CLUSTER") \
    X(storage_dir, "storage-dir", 0, TARGET, OWN, "URI", "high-availability.storageDir of the cluster") \
    X(rewrite, "rewrite", 0, LIST, OWN, "OLD=NEW", \
      "replace the prefix OLD of storage paths with NEW (repeatable)") \
    X(skew, "skew", 0, TIME, OWN, "TIME", \
      "maximum clock skew; a lease counts as valid for this long after it expires (default: 60s)") \
    X(with_files, "with-files", 0, FLAG, OWN, NULL, "include the checkpoint files") \
    X(flink, "flink", 0, TEXT, OWN, "1|2", "major Flink version of the cluster, if no job shows it") \
    X(raise_counter, "raise-counter", 0, FLAG, OWN, NULL, \
      "only raise checkpoint ID counters above the checkpoints in the jobs' directories") \
    X(drop_job, "drop-job", 0, TEXT, OWN, "JOB_ID", \
      "only remove this unrestorable job (on Flink's own HA) or application (Flink 2.3); intact checkpoints stay") \
    X(undo, "undo", 0, FLAG, OWN, NULL, "undo the operation, unless the cluster has run since") \
    X(uid, "uid", 0, LIST, OWN, "TEXT", "label the operator that has this uid in the job's code (repeatable)") \
    X(savepoints_older_than, "savepoints-older-than", 0, TIME, OWN, "TIME", \
      "below --folder, also delete the savepoints that are older than this and that no job needs") \
    X(no_ha, "no-ha", 0, FLAG, OWN, NULL, "confirm that the jobs below --folder use no HA service") \
    X(operator_conf, "operator-conf", 0, TARGET, OWN, "FILE", \
      "default configuration of the Flink Kubernetes Operator: its Helm values, ConfigMap or configuration file") \
    X(follow, "follow", 0, FLAG, OWN, NULL, "keep running, and copy each new checkpoint") \
    X(interval, "interval", 0, TIME, OWN, "TIME", "how often to check for a new checkpoint (default: 5s)") \
    X(keep_every, "keep-every", 0, TIME, OWN, "TIME", "also keep one restore point for each period of this length") \
    X(keep_for, "keep-for", 0, TIME, OWN, "TIME", "how long to keep the restore points of --keep-every") \
    X(bandwidth, "bandwidth", 0, TEXT, OWN, "SIZE", "copy at most this much per second, such as 50MiB") \
    X(storage, "storage", 0, LIST, OWN, "DIR", \
      "a storage root of the installation, whose checkpoints keep the files that they reference; it is only read (repeatable)") \
    X(mirror, "mirror", 0, TARGET, OWN, "DIR", "the mirror with the cluster's restore points (default: the daemon's mirror.target)") \
    X(allow_missing_notes, "allow-missing-notes", 0, FLAG, OWN, NULL, \
      "succeed even if a note cannot be written beside the checkpoints; first name the new HA service in each cleanup there")
/* clang-format on */

struct hf_cli_values {
    const char *at[HF_CLI_OPTIONS_MAX];
    size_t count;
};

/* A count, or a time in milliseconds. */
struct hf_cli_number {
    bool given;
    uint64_t value;
};

#define HF_OPTION_MEMBER_FLAG bool
#define HF_OPTION_MEMBER_TEXT const char *
#define HF_OPTION_MEMBER_TARGET const char *
#define HF_OPTION_MEMBER_LIST struct hf_cli_values
#define HF_OPTION_MEMBER_TIME struct hf_cli_number
#define HF_OPTION_MEMBER_COUNT struct hf_cli_number

/* An option that was not given is false, NULL or empty. Texts are borrowed. */
struct hf_cli_options { /* NOLINT(clang-analyzer-optin.performance.Padding): in the table's order */
#define X(member, name, letter, type, class, value, help) HF_OPTION_MEMBER_##type member;
    HF_CLI_OPTIONS(X)
#undef X
};

struct hf_cli_option {
    const char *name;
    /* What --help calls the value; NULL for a flag. The completion offers file names for FILE and
     * DIR. */
    const char *value;
    const char *help;
    size_t offset; /* in struct hf_cli_options */
    enum hf_cli_option_type type;
    enum hf_cli_option_class class;
    char letter; /* 0: none */
};

/* Ends with a row without a name. */
extern const struct hf_cli_option hf_cli_options[];

/* NULL: there is no such option. */
const struct hf_cli_option *hf_cli_option_named(const char *name);

/* Parses a value into its member. HF_INVALID: the value is not a time or a count. */
HF_MUST_USE enum hf_status hf_cli_option_set(struct hf_cli_options *options,
                                             const struct hf_cli_option *option, const char *value,
                                             struct hf_error *err);
bool hf_cli_option_is_set(const struct hf_cli_options *options, const struct hf_cli_option *option);

/* The option's value, or `fallback` if the option was not given. */
static inline uint64_t hf_cli_number_or(struct hf_cli_number number, uint64_t fallback)
{
    return number.given ? number.value : fallback;
}

/* Parses a whole number that consists of digits only. */
bool hf_cli_count(const char *text, uint64_t *out);

#endif
