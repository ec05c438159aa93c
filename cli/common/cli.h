/* cli/common/cli.h: the parsed command line that every command receives, and how a command reports
 * errors. */
#ifndef HF_CLI_COMMON_CLI_H
#define HF_CLI_COMMON_CLI_H

#include "backends/common/json_buf.h"
#include "base/bytes.h"
#include "base/error.h"
#include "cli/common/options.h"
#include "cli/common/print.h"
#include "loop/clock.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* The form of -o. HF_CLI_WIDE is a table with more in it; HF_CLI_NAME prints
 * one name a line, for xargs; HF_CLI_TREE is for `metadata show` alone. -o yaml
 * is HF_CLI_JSON with hf_cli.yaml set, so that a verb needs no branch for it. */
enum hf_cli_output { HF_CLI_TABLE, HF_CLI_WIDE, HF_CLI_JSON, HF_CLI_NAME, HF_CLI_TREE };

enum {
    HF_CLI_ENDPOINTS_MAX = 16,
    HF_CLI_ARGS_MAX = 8,
    HF_CLI_HOSTS_SIZE = 4096,
    /* Columns of a table, and bytes of a cell that struct hf_cli_column makes. */
    HF_CLI_COLUMNS_MAX = 16,
    HF_CLI_CELL_SIZE = 1024,
    /* Bytes of a request's path: two names of 200 bytes take 1,200 when each
     * byte is percent-encoded. */
    HF_CLI_PATH_MAX = 2048
};

/* Certificates and token for calls to the daemon: names of files, or NULL. They
 * come from options (--ca-file) or from the environment (HOLDFAST_CA_FILE). */
struct hf_cli_access {
    const char *ca_file;
    const char *cert_file;
    const char *key_file;
    /* Read again for each call, as Kubernetes replaces the tokens of pods while
     * they run. */
    const char *token_file;
    /* Of $HOLDFAST_TOKEN, which counts instead of a file; or NULL. */
    const char *token;
};

/* The parsed command line. Texts point into argv, the environment or
 * endpoint_storage, and live as long as the program. */
struct hf_cli {
    /* The command that is running, and all commands (ends with NULL). */
    const struct hf_cli_command *command;
    const struct hf_cli_command *const *commands;
    /* The arguments after the command's name: "orders" of `gc plan orders`. Unused entries are
     * NULL. */
    const char *args[HF_CLI_ARGS_MAX];
    size_t arg_count;
    /* The same without a limit, for a command whose last argument is repeated. */
    const char *const *all_args;
    size_t all_arg_count;
    /* The options as typed. The members below combine some of them with the environment and the
     * context. */
    struct hf_cli_options opt;
    struct hf_cli_access access;
    /* Of --endpoint, "http://host:port", tried in this order. */
    const char *endpoints[HF_CLI_ENDPOINTS_MAX];
    size_t endpoint_count;
    /* By --endpoint, $HOLDFAST_ENDPOINT or a context. False: it is the default,
     * http://127.0.0.1:7070, where no daemon has to be. `doctor` then skips a
     * silent one instead of failing. */
    bool endpoints_are_given;
    /* Of -n, else "default". Verbs that look at Kubernetes take the namespace
     * of the kubeconfig's context instead, unless namespace_is_given. */
    const char *namespace_;
    bool namespace_is_given;
    enum hf_cli_output output;
    /* With HF_CLI_JSON: hf_cli_print_json writes YAML. */
    bool yaml;
    /* Of --timeout, for each call to one endpoint: a command that tries three
     * takes up to three times this. */
    long timeout_ms;
    /* The endpoint that answered hf_cli_send last, where the next call goes first. */
    char answered[512];
    /* "host:port:ip:port": where the leading replica is, according to a standby; "": use DNS. */
    char leader_route[384];
    /* The last hf_cli_send repeated a write that may have been carried out already. */
    bool was_repeated;
    /* A handle of libcurl (a CURL *) whose connection is kept from one call to the
     * next; NULL: each call has its own. */
    void *connection;
    /* Seconds that the clock of the daemon that answered last is ahead of this machine's. */
    long clock_ahead_s;
    /* Where answers go: stdout. Questions, progress and errors go to stderr, so
     * that a script can read the answer alone. */
    FILE *out;
    /* Of the terminal behind `out`, in cells; 0: there is none, or it does not say. */
    unsigned terminal_width;
    /* Where it is said that a list is empty: stderr. */
    FILE *notes;
    /* The file of contexts, which texts above may point into. */
    json_t *contexts;
    /* The context in use (cli/common/installation.h), or NULL. Copies of this struct share it. */
    struct hf_cli_installation *installation;
    /* The command answers for all jobs, but does not read one of the context's services. */
    bool skips_service;
    /* What --flink-conf provides (cli/common/flink_access.h); NULL without that option. */
    json_t *flink_access;
    /* The text that `endpoints` point into. */
    char *endpoint_storage;
    /* The HOSTS of --from zookeeper:HOSTS/ROOT, which opt.zookeeper then points to. */
    char zookeeper_hosts[HF_CLI_HOSTS_SIZE];
};

/* Prints "holdfast: warning: <text>" on stderr. */
void hf_cli_warn(const char *format, ...) HF_PRINTF(1, 2);

/* Prints "holdfast: <text>" on stderr and returns the exit code of the status. */
int hf_cli_fail(const struct hf_error *err);
/* The same for a text that is made as printf does. */
int hf_cli_refuse(enum hf_status status, const char *format, ...) HF_PRINTF(2, 3);
/* The exit code of a command that has come to its end: 0, or that of hf_cli_fail. */
int hf_cli_end(enum hf_status status, struct hf_error *err);

#endif
