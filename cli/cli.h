/* cli/cli.h: what all verbs of `holdfast` share.
 *
 *   cli.c      parses the command line and finds the verb in hf_cli_verbs
 *   client.c   calls to the daemon, over all endpoints
 *   output.c   short forms of numbers, JSON, the question before a change
 *   table.c    tables, which fit the terminal
 *   list.c     what lists have in common: -n, -l, columns, and a note when they are empty
 *   watch.c    --watch: a list again and again
 *   print.c    the only way to the terminal (print.h)
 *   manual.c   --help and manual page, made from the two tables
 *   completion.c  what Tab offers in a shell
 *   examples.c one or two for each verb
 *
 * A verb is one function, `int hf_cmd_…(struct hf_cli *)`, in a cmd_*.c of its
 * own. Its result is the exit code: that of a status (base/status.h), or 0. */
#ifndef HF_CLI_CLI_H
#define HF_CLI_CLI_H

#include "backends/common/json_buf.h"
#include "base/bytes.h"
#include "base/error.h"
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
    HF_CLI_OPTIONS_MAX = 48,
    /* Columns of a table, and bytes of a cell that struct hf_cli_column makes. */
    HF_CLI_COLUMNS_MAX = 16,
    HF_CLI_CELL_SIZE = 1024,
    /* Bytes of a request's path: two names of 200 bytes take 1,200 when each
     * byte is percent-encoded. */
    HF_CLI_PATH_MAX = 2048
};

/* An option, as given: "--min-age 1h" is {"min-age", "1h"}. */
struct hf_cli_option {
    const char *name; /* "min-age" */
    /* "" for an option without a value: given is then told from NULL of
     * hf_cli_option */
    const char *value;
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
    bool all_namespaces;
    enum hf_cli_output output;
    /* With HF_CLI_JSON: hf_cli_print_json writes YAML. */
    bool yaml;
    /* Of --timeout, for each call to one endpoint: a command that tries three
     * takes up to three times this. */
    long timeout_ms;
    /* --no-headers: hf_cli_list_end leaves the headers of the table out. */
    bool no_headers;
    /* --quiet: names only, and no notes about empty lists. */
    bool quiet;
    /* The endpoint that answered hf_cli_send last, where the next call goes first. */
    char answered[512];
    /* The last hf_cli_send repeated a write that may have been carried out already. */
    bool was_repeated;
    /* A handle of libcurl (a CURL *) whose connection is kept from one call to the
     * next; NULL: each call has its own. */
    void *connection;
    /* Seconds that the clock of the daemon that answered last is ahead of this machine's. */
    long clock_ahead_s;
    /* --yes: hf_cli_confirm answers true without a question. */
    bool yes;
    /* What stands behind the verb: of `gc plan orders`, "plan" and "orders". */
    const char *args[HF_CLI_ARGS_MAX];
    size_t arg_count;
    /* All options, in the order given; one that can be repeated stands
     * here once for each time. hf_cli_option has the last. */
    struct hf_cli_option options[HF_CLI_OPTIONS_MAX];
    size_t option_count;
    /* Where answers go: stdout. Questions, progress and errors go to stderr, so
     * that a script can read the answer alone. */
    FILE *out;
    /* Of the terminal behind `out`, in cells; 0: there is none, or it does not say. */
    unsigned terminal_width;
    /* Where it is said that a list is empty: stderr. */
    FILE *notes;
    /* Of --holdfast-context, or NULL. */
    const char *context;
    /* The file of contexts, which texts above may point into. */
    json_t *contexts;
    /* The text that `endpoints` point into. */
    char *endpoint_storage;
};

/* One verb. The parser, --help, the manual page and the completion all read
 * this table. */
struct hf_cli_verb {
    const char *name;
    /* "plan|run [CLUSTER] [JOB]", as --help shows it. It is also the rule: each
     * word is one argument, and those in brackets, which come last, may be left
     * out. "": the verb takes none. */
    const char *args;
    const char *help;
    /* Returns the exit code. */
    int (*run)(struct hf_cli *cli);
    /* Names of the verb's own options, with blanks between: "config summary".
     * NULL: it has none. Any other option is refused, since one that is
     * silently ignored (a --dry-run, say) would do harm. */
    const char *options;
};

/* One option. A name stands in two rows when it means another thing for another
 * verb (--from of `store` and of `export`). */
struct hf_cli_option_row {
    const char *name;
    /* What --help calls the value: FILE, TIME, …. NULL: the option takes none.
     * The completion offers file names for FILE and DIR. */
    const char *value;
    /* The letter of the short form ('n'), or a number from 256 on for an option
     * that has none. */
    int key;
    /* NULL: all verbs take it. "": each verb that names it in
     * hf_cli_verb.options. Else the row holds for these verbs alone, with
     * blanks between. */
    const char *verbs;
    const char *help;
};

/* Both tables end with a row without a name. */
extern const struct hf_cli_verb hf_cli_verbs[];
extern const struct hf_cli_option_row hf_cli_options[];

/* Whether `word` is one of the words, which have blanks between them. words may
 * be NULL: no word is in it. */
bool hf_cli_has_word(const char *words, const char *word);
/* The verb of that name, also in the singular; NULL: there is none. */
const struct hf_cli_verb *hf_cli_verb_of(const char *name);
/* Whether the verb's row has this word to choose from, as `list` in "[list|show] [CLUSTER]". */
bool hf_cli_is_word_of(const struct hf_cli_verb *verb, const char *word);
/* Whether the verb takes the option itself; verb NULL: whether all verbs do. */
bool hf_cli_is_option_of(const struct hf_cli_verb *verb, const struct hf_cli_option_row *row);
/* Example `number` of a verb, from 0 on, without "holdfast" at its start. False: it has no more. */
bool hf_cli_example(const char *verb, size_t number, const char **out_line, const char **out_text);
/* `holdfast --help`, and `holdfast VERB --help`. */
void hf_cli_usage(FILE *out);
void hf_cli_verb_usage(const struct hf_cli_verb *verb, FILE *out);

/* Parses the command line, runs the verb, returns the exit code of the process.
 * A line that cannot be written (a full disk behind stdout) makes it that of
 * HF_INTERNAL. */
int hf_cli_main(int argc, char **argv);

/* Takes an answer that has no limit, and may last as long as it likes while bytes come. Once it has
 * begun, a failure is not made up for at another endpoint: the caller has to empty first what it
 * has filled. */
struct hf_cli_stream {
    enum hf_status (*take)(void *arg, struct hf_bytes bytes, struct hf_error *err);
    void *arg;
    bool begun; /* out */
};

/* A call to the daemon's HTTP interface (docs/protocol.md). */
struct hf_cli_request {
    const char *method;
    /* With its query, "/v1/clusters?limit=1"; names in it are encoded by
     * hf_cli_segment. */
    const char *path;
    const char *body; /* JSON, or NULL */
    /* A payload to send in the place of JSON, such as a job graph; or NULL. */
    const struct hf_bytes *bytes;
    /* Takes an answer that is a payload; or NULL. */
    struct hf_buf *payload;
    struct hf_cli_stream *stream; /* or NULL */
    /* Headers of a client that is no person (cli/common/synthetic_client.h), ended by NULL. Without
     * them the daemon notes a change in its audit. */
    const char *const *headers;
    /* For the whole call to one endpoint; 0: that of --timeout. */
    long timeout_ms;
};

/* Sends a request to each endpoint in turn until one answers, and follows
 * NOT_LEADER to the leader that it names. HF_UNAVAILABLE: no endpoint answered;
 * other statuses are the daemon's. The object belongs to the caller, and is set
 * with HF_OK only.
 *
 * A write whose answer is lost goes to the next endpoint again. The protocol
 * allows that: the same content a second time is answered with success. If it
 * fails there too, the result is HF_UNKNOWN. A response that is not the daemon's
 * counts as a lost one. */
HF_MUST_USE enum hf_status hf_cli_send(struct hf_cli *cli, const struct hf_cli_request *request,
                                       json_t **out_object, struct hf_error *err);
/* A GET from this endpoint alone, which may be a standby: for what a replica
 * says of itself. The object belongs to the caller; NULL unless HF_OK. */
HF_MUST_USE enum hf_status hf_cli_get_from(struct hf_cli *cli, const char *endpoint,
                                           const char *path, json_t **out_object,
                                           struct hf_error *err);
/* Gives certificates and token to an easy handle of libcurl (a CURL *), and
 * forbids TLS below 1.2. HF_INVALID: the file of the token cannot be read, or
 * holds something else. */
HF_MUST_USE enum hf_status hf_cli_access_set(const struct hf_cli_access *access, void *curl,
                                             struct hf_error *err);
/* Makes a URL of "host:port", as NOT_LEADER names the leader, with the scheme
 * of the endpoint that named it, whose place it may take. */
void hf_cli_leader_url(const char *endpoint, const char *leader, char *out, size_t size);
/* Bytes of a token's file. Tokens of Kubernetes have about 1,000. */
enum { HF_CLI_TOKEN_MAX = 16 * 1024 };
/* The one word of a token's file. */
HF_MUST_USE enum hf_status hf_cli_token_read(const char *path, char *out, size_t size,
                                             struct hf_error *err);

/* hf_cli_send of a GET. A read that gets no answer for a second is also sent to
 * another endpoint that leads: see client.c. */
HF_MUST_USE enum hf_status hf_cli_get(struct hf_cli *cli, const char *path, json_t **out_object,
                                      struct hf_error *err);
/* hf_cli_get of a path that is made as printf does: "%s/jobs/%s". */
HF_MUST_USE enum hf_status hf_cli_get_at(struct hf_cli *cli, json_t **out_object,
                                         struct hf_error *err, const char *format, ...)
    HF_PRINTF(4, 5);
/* Reads a payload, such as a job graph, into `out`, in the place of what is in
 * it. digest: "sha256=<64 hex digits>", as the daemon lists it. HF_CORRUPT:
 * other bytes came. */
HF_MUST_USE enum hf_status hf_cli_get_bytes(struct hf_cli *cli, const char *path,
                                            const char *digest, struct hf_buf *out,
                                            struct hf_error *err);
/* Reads all pages of a list and returns one object with the whole list, whose name is the
 * path's last segment. path: without a query, as "?after=" is appended for the following
 * pages. */
HF_MUST_USE enum hf_status hf_cli_get_all(struct hf_cli *cli, const char *path, json_t **out_object,
                                          struct hf_error *err);
/* The list in such an answer, which keeps it. */
json_t *hf_cli_list_of(const json_t *answer, const char *path);

/* Asks on the terminal before something is changed; the caller has printed what
 * would happen. True: "y", or --yes was given. Without a terminal and without
 * --yes nobody can answer: false, and the message names --yes. */
bool hf_cli_confirm(struct hf_cli *cli, const char *format, ...) HF_PRINTF(2, 3);

/* Percent-encodes one segment of a path (RFC 3986, section 2.3: letters, digits
 * and "-._~" stay). False: the text is empty or does not fit. */
bool hf_cli_segment(const char *text, char *out, size_t size);
/* "/v1/clusters/<ns>/<cluster>" of `cluster` or `ns/cluster`; without a
 * namespace that of -n counts. False: a name is empty, or the path too long. */
bool hf_cli_cluster_path(const struct hf_cli *cli, const char *cluster, char *out, size_t size);
/* The same of an entry of a list, by its members "namespace" and "cluster". */
bool hf_cli_entry_path(const struct hf_cli *cli, const json_t *entry, char *out, size_t size);
/* Asks the daemon for the cluster that was typed, so that a slip in its name is no empty answer.
 * *out_cluster is the caller's. HF_INVALID: it is no name; HF_NOT_FOUND; as hf_cli_get. */
enum hf_status hf_cli_get_cluster(struct hf_cli *cli, const char *name, json_t **out_cluster,
                                  struct hf_error *err);

enum { HF_CLI_JOB_SIZE = 33 };
/* Completes the id of a job as typed: capitals become small letters, and the
 * beginning of an id that one job of the cluster alone has becomes the whole.
 * *job then is `out`. What is no id stays as it is, for the caller to refuse; so does every id
 * with --kubernetes or --zookeeper, whose clusters the daemon need not know.
 * HF_NOT_FOUND or HF_INVALID: none or several begin like this. */
HF_MUST_USE enum hf_status hf_cli_job_complete(struct hf_cli *cli, const char *cluster,
                                               const char **job, char out[HF_CLI_JOB_SIZE],
                                               struct hf_error *err);

/* The JobManager that leads the cluster of this path, as GET /v1/leaders lists it; the caller's.
 * NULL: there is none. */
HF_MUST_USE enum hf_status hf_cli_leader_of(struct hf_cli *cli, const char *cluster,
                                            json_t **out_leader, struct hf_error *err);

/* Adds a member "name" to each job of a cluster, whose path is given: Flink's name of it, or null
 * where it is not known. */
void hf_cli_job_names(struct hf_cli *cli, const char *cluster, json_t *jobs);
/* What the column STATE has of a job: its state as the daemon stores it, and "no leader" for one
 * that would run if its cluster had a JobManager. */
const char *hf_cli_job_state(const json_t *job, bool led);

/* What -o takes. */
#define HF_CLI_FORMS "table wide json yaml name tree"
/* `holdfast __complete WORDS…`, which the scripts of `completion` call. The last word is being
 * typed. */
int hf_cli_complete(struct hf_cli *cli, int count, char **words);

/* --watch: runs a verb that lists every second, until the user interrupts it. A terminal has the
 * whole list, written over again; elsewhere lines that are new are appended. A daemon that is away
 * is waited for, once it has answered. Returns the exit code of what ended it. */
int hf_cli_watch(struct hf_cli *cli, int (*list)(struct hf_cli *cli));

/* The value of an option; the last one counts. NULL: not given. */
const char *hf_cli_option(const struct hf_cli *cli, const char *name);

/* Prints "holdfast: <text>" on stderr and returns the exit code of the status. */
int hf_cli_fail(const struct hf_error *err);
/* The same for a text that is made as printf does. */
int hf_cli_refuse(enum hf_status status, const char *format, ...) HF_PRINTF(2, 3);
/* The exit code of a command that has come to its end: 0, or that of hf_cli_fail. */
int hf_cli_end(enum hf_status status, struct hf_error *err);

/* A table for people. All rows are kept until it is printed, since a column is
 * as wide as its longest cell; for lists without a bound print several tables,
 * as cmd_metadata.c does. Cells are copied. Without memory the program ends. */
struct hf_cli_table;
struct hf_cli_table *hf_cli_table_new(const char *const *headers, size_t columns);
void hf_cli_table_row(struct hf_cli_table *table, const char *const *cells);
/* Names the columns that a narrow terminal goes without, by their headers with commas between, the
 * least useful first. The text is borrowed. */
void hf_cli_table_spare(struct hf_cli_table *table, const char *headers);
/* Leaves a column out, by its header: it would say the same in each row. */
void hf_cli_table_hide(struct hf_cli_table *table, const char *header);
void hf_cli_table_print(const struct hf_cli_table *table, FILE *out);
void hf_cli_table_free(struct hf_cli_table *table);

/* Removes from a list of the daemon what -l does not ask for. Its keys are members of the entries.
 * HF_INVALID: it cannot be read, or no entry has such a member. */
HF_MUST_USE enum hf_status hf_cli_select(const struct hf_cli *cli, json_t *list,
                                         struct hf_error *err);
/* Removes what is in other namespaces than that of -n, unless -A is given. */
void hf_cli_select_namespace(const struct hf_cli *cli, json_t *list);
/* hf_cli_get_all, and leaves in the list what -n and -l ask for. out_looked_at: how many there
 * were. */
HF_MUST_USE enum hf_status hf_cli_get_list(struct hf_cli *cli, const char *path,
                                           json_t **out_answer, size_t *out_looked_at,
                                           struct hf_error *err);
/* What stderr says if the list stays empty: "no jobs of default/orders". */
void hf_cli_list_empty(struct hf_cli_table *table, const char *format, ...) HF_PRINTF(2, 3);
/* The same for a list of one namespace or all: "no clusters in namespace default (3 looked at)". */
void hf_cli_list_empty_in(const struct hf_cli *cli, struct hf_cli_table *table, const char *what,
                          size_t looked_at);

/* How a member of an entry becomes a cell. */
enum hf_cli_form { HF_CLI_TEXT, HF_CLI_NUMBER, HF_CLI_BYTES, HF_CLI_WHEN };

/* One column of a list whose entries are JSON objects. */
struct hf_cli_column {
    const char *header;
    /* "state"; or "graph.size", the member of an object in the entry. */
    const char *key;
    enum hf_cli_form form;
    /* Stands where the member is missing or "". NULL: "-", or 0 for a number. */
    const char *none;
    /* Makes the cell in the place of key and form, in `out` (HF_CLI_CELL_SIZE bytes) or not. */
    const char *(*cell)(const json_t *entry, char *out);
};

/* The columns of a list, and its names. */
struct hf_cli_list {
    /* The name that -o name prints of each entry, one a line; without a header. Zeroed: none, as the
     * table is a part of some other text. */
    struct hf_cli_column name;
    /* Of hf_cli_table_spare, or NULL. */
    const char *spare;
    /* The last one has no header. */
    struct hf_cli_column columns[HF_CLI_COLUMNS_MAX + 1];
};
/* Makes the table, with a row for each entry; with -o name the names are printed at once. End it
 * with hf_cli_list_end. */
struct hf_cli_table *hf_cli_list_table(struct hf_cli *cli, const struct hf_cli_list *list,
                                       const json_t *entries);
/* Adds rows of other entries, whose cells are in other members. */
void hf_cli_list_rows(struct hf_cli *cli, struct hf_cli_table *table,
                      const struct hf_cli_list *list, const json_t *entries);
/* A cell: "namespace/cluster" of the entry's members. */
const char *hf_cli_cluster_cell(const json_t *entry, char *out);

/* A whole command that lists: leaves in the member `field` of the answer what -l asks for, and
 * prints it. format: what stderr says if nothing is left. Releases the answer; returns the exit
 * code. */
int hf_cli_list_print(struct hf_cli *cli, const struct hf_cli_list *list, json_t *answer,
                      const char *field, const char *format, ...) HF_PRINTF(5, 6);
/* The same for a whole list of the daemon, by hf_cli_get_list. what: as for hf_cli_list_empty_in. */
int hf_cli_list_all(struct hf_cli *cli, const struct hf_cli_list *list, const char *path,
                    const char *what);

/* The width of the terminal that the stream goes to, in cells; 0: none, or not known. */
unsigned hf_cli_terminal_width(FILE *out);
/* Ends a command that lists: prints the answer as JSON, or the table, in the width of the terminal
 * unless it is for -o wide. With -o name nothing, as
 * the caller has printed each name itself. A table without rows is not printed, headers neither:
 * what hf_cli_list_empty was given goes to stderr. Frees both; returns the exit code. */
int hf_cli_list_end(struct hf_cli *cli, struct hf_cli_table *table, json_t *answer);

/* A line of progress on stderr, written over again and again. Without a
 * terminal there is none, so that logs of scripts stay readable. */
struct hf_cli_progress {
    const char *what;
    /* When the line was written last; 0: there is none to take away. */
    uint64_t told_ms;
};
/* Call it as often as there is news: it writes five times a second at most. of:
 * how many there will be, shown as a bar; 0: not known. */
void hf_cli_progress(struct hf_cli_progress *progress, uint64_t done, uint64_t of);
/* Takes the line away. Call it before anything else is printed. */
void hf_cli_progress_end(struct hf_cli_progress *progress);

/* Whether `out` is a terminal that shows colours, and NO_COLOR (no-color.org)
 * is not set. */
bool hf_cli_has_colors(FILE *out);

/* Short forms for cells: "1.5 MiB", "3h" since a moment in milliseconds since
 * 1970 ("-" for 0), "42". out holds 32 bytes at least, and is returned so that
 * the call can stand in a list of cells. */
const char *hf_cli_bytes(json_int_t bytes, char *out);
const char *hf_cli_age(json_int_t wall_ms, char *out);
/* The age of a moment that the daemon told, by the daemon's clock; with -o wide its date. */
const char *hf_cli_when(const struct hf_cli *cli, json_int_t wall_ms, char *out);
const char *hf_cli_number(json_int_t number, char *out);
/* The text of a member, or `none` when there is no text. It belongs to the
 * object. */
const char *hf_cli_text(const json_t *object, const char *key, const char *none);

/* Prints the object as JSON, or as YAML with -o yaml. The exit code: 0 unless
 * there was no memory. */
int hf_cli_print_json(struct hf_cli *cli, const json_t *object);
/* Ends a command with an object that was made for it: prints that, and releases it. */
int hf_cli_end_json(struct hf_cli *cli, json_t *object);

/* The verbs, one for each row of hf_cli_verbs. */
int hf_cmd_status(struct hf_cli *cli);
int hf_cmd_clusters(struct hf_cli *cli);
int hf_cmd_jobs(struct hf_cli *cli);
int hf_cmd_checkpoints(struct hf_cli *cli);
int hf_cmd_gc(struct hf_cli *cli);
int hf_cmd_leaders(struct hf_cli *cli);
int hf_cmd_observed(struct hf_cli *cli);
/* `checkpoints restore-advice`, which is no verb of its own. */
int hf_cmd_restore_advice(struct hf_cli *cli);
int hf_cmd_drill(struct hf_cli *cli);
int hf_cmd_metadata(struct hf_cli *cli);
int hf_cmd_orphans(struct hf_cli *cli);
int hf_cmd_store(struct hf_cli *cli);
int hf_cmd_backup(struct hf_cli *cli);
int hf_cmd_restore(struct hf_cli *cli);
int hf_cmd_doctor(struct hf_cli *cli);
int hf_cmd_export(struct hf_cli *cli);
int hf_cmd_import(struct hf_cli *cli);
int hf_cmd_repair(struct hf_cli *cli);
int hf_cmd_undo(struct hf_cli *cli);
int hf_cmd_context(struct hf_cli *cli);
int hf_cmd_completion(struct hf_cli *cli);
int hf_cmd_manual(struct hf_cli *cli);
int hf_cmd_alerts(struct hf_cli *cli);
int hf_cmd_audit(struct hf_cli *cli);
int hf_cmd_token(struct hf_cli *cli);
int hf_cmd_version(struct hf_cli *cli);

#endif
