/* Command line of holdfastd: finds out the settings, then either prints something and ends, or runs
 * the daemon. The exit code is 0, or that of the status that went
 * wrong (base/status.h).
 */
#include "daemon/daemon.h"

#include "base/install_path.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/version.h"
#include "daemon/check.h"
#include "daemon/limits.h"
#include "daemon/settings.h"
#include "daemon/systemd.h"
#include "daemon/tasks/task_process.h"
#include "rpc/routes/table.h"

#include <getopt.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { OPT_CONFIG = 256, OPT_PRINT, OPT_CHECK, OPT_REFERENCE, OPT_MANUAL, OPT_ROUTES };

static void print_usage(FILE *out)
{
    char manual[PATH_MAX];

    fprintf(
        out,
        "holdfastd: high availability and state storage for Apache Flink\n\n"
        "  holdfastd [--config FILE] [-D key=value]...\n\n"
        "  -c, --config FILE    Read settings from a YAML file (docs/reference/settings.md).\n"
        "                       Without --config and -D, " HF_SETTINGS_FILE
        " is read\n"
        "                       if it exists, or else that path below the installation prefix.\n"
        "  -D key=value         Set one setting. Overrides the file and the environment.\n"
        "  --check              Validate the settings and the files they refer to, and exit.\n"
        "  --print-config       Print the effective settings and exit.\n"
        "  --config-reference   Print the settings reference in Markdown and exit.\n"
        "  --config-manual      Print the manual page holdfastd.yaml(5) and exit.\n"
        "  --routes             Print every HTTP route with its required access, and exit.\n"
        "  -v, --version; -h, --help\n\n"
        "Example: listen on 127.0.0.1:7070, and keep the metadata store in a directory\n"
        "  holdfastd -D store=/path/to/directory\n\n" HF_MANUAL_NOTE,
        hf_manual_index("holdfastd", manual));
}

/* One line for each route, for documents and tests: "GET /v1/status any reads". */
static void print_routes(void)
{
    for (const struct hf_route *route = hf_routes; route->method != NULL; route++)
        printf("%s %s %s %s\n", route->method, route->pattern, hf_access_need_name(route->need),
               (route->flags & HF_ROUTE_MUTATES) != 0 ? "mutates" : "reads");
}

/* In the journal with the priority of an error. */
static int print_error(const struct hf_error *err)
{
    fprintf(stderr, "%sholdfastd: %s\n", hf_log_priority(HF_LOG_ERROR), err->text);
    return hf_status_exit(err->status);
}

/* What the command line asks for instead of a daemon. */
struct wish {
    bool print;
    bool check;
    bool end; /* everything was said */
};

/* Options that print something of the program itself. */
static bool print_option(int option)
{
    switch (option) {
    case OPT_REFERENCE:
        hf_config_markdown(stdout);
        return true;
    case OPT_MANUAL:
        hf_config_manual(stdout);
        return true;
    case OPT_ROUTES:
        print_routes();
        return true;
    case 'v':
        printf("holdfastd %s%s (commit %s)\n", HF_VERSION, hf_version_suffix(),
               hf_version_commit());
        return true;
    case 'h':
        print_usage(stdout);
        return true;
    default:
        return false;
    }
}

/* The file that is read without --config and -D, or NULL. */
static const char *default_settings_file(void)
{
    static char below_prefix[PATH_MAX];

    if (access(HF_SETTINGS_FILE, F_OK) == 0)
        return HF_SETTINGS_FILE;
    return hf_install_path(&HF_SETTINGS_FILE[1], below_prefix) ? below_prefix : NULL;
}

static enum hf_status arguments_parse(int argc, char **argv, struct hf_settings_given *given,
                                      struct wish *wish, struct hf_error *err)
{
    static const struct option options[] = {
        {"config", required_argument, NULL, OPT_CONFIG},
        {"print-config", no_argument, NULL, OPT_PRINT},
        {"check", no_argument, NULL, OPT_CHECK},
        {"config-reference", no_argument, NULL, OPT_REFERENCE},
        {"config-manual", no_argument, NULL, OPT_MANUAL},
        {"routes", no_argument, NULL, OPT_ROUTES},
        {"version", no_argument, NULL, 'v'},
        {"help", no_argument, NULL, 'h'},
        {NULL, 0, NULL, 0},
    };
    int option;

    opterr = 0;
    while (!wish->end && (option = getopt_long(argc, argv, "c:D:hv", options, NULL)) != -1) {
        if (option == OPT_CONFIG || option == 'c')
            given->files[given->file_count++] = optarg;
        else if (option == 'D')
            given->defines[given->define_count++] = optarg;
        else if (option == OPT_PRINT)
            wish->print = true;
        else if (option == OPT_CHECK)
            wish->check = true;
        else if (option == '?')
            return hf_error_set(err, HF_INVALID,
                                "unknown option or missing value: '%s'; see --help",
                                argv[optind - 1]);
        else
            wish->end = print_option(option);
    }
    if (!wish->end && optind < argc)
        return hf_error_set(err, HF_INVALID,
                            "'%s' is not an option; settings are read from --config FILE",
                            argv[optind]);
    const char *file =
        given->file_count == 0 && given->define_count == 0 ? default_settings_file() : NULL;
    if (file != NULL)
        given->files[given->file_count++] = file;
    return HF_OK;
}

/* Clients read the leader's address from ZooKeeper and send their tokens there. Where
 * everybody may write to ZooKeeper, only the certificate at that address can prove to clients
 * that it is a replica of Holdfast. */
static void warn_of_open_election(const struct hf_config *config)
{
    if (strcmp(config->election, "zookeeper") == 0 && strcmp(config->zookeeper_acl, "open") == 0 &&
        config->tls_certificate[0] == '\0')
        hf_log_warn(
            "election.unprotected",
            "missing=\"election.zookeeper.acl: creator, or listen.tls.certificate-file\" "
            "meanwhile=\"any ZooKeeper client can redirect Holdfast's clients and their tokens\"");
}

static struct hf_config config;
static struct hf_settings_given given;

static void settings_reload(void)
{
    hf_settings_reload(&config, &given);
}

/* Takes over what the log shall be like, or says what is wrong with the settings. */
static enum hf_status settings_take(struct hf_error *err)
{
    enum hf_status status = hf_settings_read(&config, &given, err);

    if (status == HF_OK)
        status = hf_config_check(&config, err);
    if (status != HF_OK)
        return status;
    hf_log_set_level_name(config.log_level);
    hf_log_set_form(strcmp(config.log_format, "json") == 0, hf_systemd_reads_log());
    return HF_OK;
}

int main(int argc, char **argv)
{
    struct hf_error err;
    struct wish wish = {0};
    char implied[2 * HF_CONFIG_TEXT_MAX];

    /* No core dumps, and no other process of the same user may read this one's memory: it
     * will hold secrets. security.core-dumps permits both again, once the settings are known. */
    prctl(PR_SET_DUMPABLE, 0);
    if (hf_task_process_is_meant(argc, argv))
        return hf_task_process_main(hf_daemon_task_kinds, argv);
    hf_log_set_form(false, hf_systemd_reads_log());
    given.defines = hf_calloc((size_t)argc, sizeof *given.defines);
    given.files = hf_calloc((size_t)argc + 1, sizeof *given.files);
    hf_assert(given.defines != NULL && given.files != NULL);
    if (arguments_parse(argc, argv, &given, &wish, &err) != HF_OK)
        return print_error(&err);
    if (wish.end)
        return 0;
    if (settings_take(&err) != HF_OK)
        return print_error(&err);
    if (wish.print) {
        hf_config_print(&config, stdout);
        return 0;
    }
    if (wish.check) {
        const char *warning;
        hf_log_set_level(HF_LOG_ERROR);
        if (hf_settings_check(&config, &warning, &err) != HF_OK)
            return print_error(&err);
        puts(
            "The settings are valid. Run `holdfast doctor --config FILE` to test the metadata "
            "store and the election.");
        hf_config_implied(&config, implied, sizeof implied);
        if (implied[0] != '\0')
            printf("Because door.listen is set, these settings are implied: %s.\n", implied);
        /* `holdfast doctor` reads this line. */
        if (warning != NULL)
            fprintf(stderr, "Warning: %s. Add `folder` rules (docs/operations/security.md).\n",
                    warning);
        return 0;
    }
    hf_limits_derive(&config, hf_machine_get());
    if (config.core_dumps)
        prctl(PR_SET_DUMPABLE, 1);
    hf_settings_tell(&config, &given);
    warn_of_open_election(&config);
    int code = hf_daemon_run(&config, given.files, settings_reload);
    hf_free(given.defines);
    hf_free(given.files);
    return code;
}
