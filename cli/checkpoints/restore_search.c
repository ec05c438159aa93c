#include "cli/checkpoints/restore_search.h"

#include "base/memory.h"
#include "base/text.h"
#include "cli/checkpoints/restore_output.h"
#include "cli/checkpoints/scope.h"
#include "cli/common/command.h"
#include "cli/common/daemon_api.h"
#include "cli/common/flink_access.h"
#include "cli/common/follow_up.h"
#include "cli/common/ha_sources.h"
#include "cli/common/installation.h"
#include "cli/common/roots.h"
#include "cli/common/settings.h"
#include "maintenance/inventory/daemon_search.h"
#include "maintenance/mirror/series.h"

#include <unistd.h>

/* ---------------------------------------------------------------------------- the storage */

static bool is_in_mirror(const void *arg, const char *uri)
{
    const struct hf_restore_access *access = arg;

    return hf_mirror_series_part(uri) != NULL || hf_is_within_directory(uri, access->mirror);
}

enum hf_status hf_restore_access_open(struct hf_cli *cli, struct hf_restore_access *access,
                                      struct hf_error *err)
{
    enum hf_status status = hf_cli_config(cli, &access->config, err);

    if (status == HF_OK && cli->opt.to_config != NULL)
        status = hf_cli_store_settings(cli, cli->opt.to_config, NULL, "--to-config FILE",
                                       &access->mirror_config, err);
    if (status != HF_OK)
        return status;
    /* The defaults take credentials from the environment. */
    if (access->config == NULL) {
        access->config = hf_calloc(1, sizeof *access->config);
        if (access->config == NULL)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory");
        hf_config_init(access->config);
    }
    access->places = (struct hf_files_by_uri){.config = access->config, .shows_placeholders = true};
    access->mirrors = access->places;
    if (access->mirror_config != NULL) {
        access->mirrors.config = access->mirror_config;
        access->places.detour = &access->mirrors;
        access->places.takes_detour = is_in_mirror;
        access->places.detour_arg = access;
    }
    return HF_OK;
}

void hf_restore_access_close(struct hf_restore_access *access)
{
    hf_files_by_uri_release(&access->places);
    hf_files_by_uri_release(&access->mirrors);
    hf_free(access->config);
    hf_free(access->mirror_config);
}

/* Flink writes a cluster ID as a path too, and on ZooKeeper it may have several segments. */
bool hf_restore_is_directory(struct hf_cli *cli, const char *text)
{
    return text != NULL && !hf_ha_sources_given(cli) && !cli->opt.holdfast &&
           (hf_gc_is_location(text) ? text[0] != '/' || access(text, F_OK) == 0
                                    : hf_gc_is_relative_directory(cli, text));
}

static bool has_other_daemon(const struct hf_cli *cli)
{
    return cli->installation != NULL && cli->installation->has_other_daemon;
}

static void on_root(void *index, const char *uri)
{
    hf_storage_index_add_root(index, uri);
}

/* hf_restore_access_open has reported a file that cannot be read. */
void hf_restore_add_savepoints(struct hf_restore_visitor *visitor)
{
    const json_t *access = NULL;
    struct hf_error ignored;

    if (hf_installation_flink_access(visitor->cli, &access, &ignored) == HF_OK)
        visitor->is.savepoint_directories = hf_flink_access_savepoints(access);
}

void hf_restore_add_roots(struct hf_restore_visitor *visitor)
{
    struct hf_cli own = *visitor->cli;

    own.installation = has_other_daemon(&own) ? NULL : own.installation;
    hf_installation_each_root(&own, on_root, &visitor->is.index);
    hf_restore_add_savepoints(visitor);
}

/* ---------------------------------------------------------------------------- the daemon */

/* A job ID is unique in all namespaces, and a name with a slash may begin with one. NULL: all. */
static const char *namespace_of(const struct hf_cli *cli, const char *name)
{
    const bool is_global =
        name != NULL &&
        (strchr(name, '/') != NULL ||
         (cli->args[1] == NULL && hf_may_be_job_id(name) && strlen(name) == HF_GC_JOB_SIZE));

    return cli->opt.all_namespaces || (is_global && cli->opt.namespace_ == NULL) ? NULL
                                                                                 : cli->namespace_;
}

enum hf_status hf_restore_add_records(struct hf_restore_visitor *visitor,
                                      struct hf_restore_access *access, const char *name,
                                      struct hf_error *err)
{
    const struct hf_daemon_api api = hf_cli_daemon_api(visitor->cli);

    return hf_daemon_records_load(&visitor->is, &api, namespace_of(visitor->cli, name),
                                  access->mirror, err);
}

/* The files of -f cannot be read again if they are stdin. */
static bool reads_stdin(const struct hf_cli *cli)
{
    for (size_t i = 0; i < cli->opt.file.count; i++) {
        if (strcmp(cli->opt.file.at[i], "-") == 0)
            return true;
    }
    return false;
}

void hf_restore_peers_attach(struct hf_peers *peers, struct hf_restore_visitor *visitor,
                             struct hf_inventory_job *job)
{
    struct hf_cli *cli = visitor->cli;
    const struct hf_peer_sources sources = {
        .roots = hf_cli_roots_loader(cli),
        .no_roots = reads_stdin(cli) ? "standard input cannot be read twice; use -f FILE" : NULL,
        .api = hf_cli_daemon_api(cli),
        .has_daemon = hf_cli_daemon_is_source(cli),
        .is_from_stock_flink = hf_ha_sources_given(cli)};

    hf_peers_attach(peers, &sources, &visitor->is, job);
}

struct search {
    struct hf_restore_visitor visitor;
    struct hf_peers peers;
    struct hf_job_search is;
    struct hf_restore_access *access;
    /* The options with the context's Kubernetes and ZooKeeper. */
    struct hf_cli stock;
    bool has_searched_daemon;
    char folder[HF_GC_FILES_PATH_MAX];
    char directory[HF_GC_FILES_PATH_MAX];
};

static void visit(struct hf_inventory *inventory, struct hf_inventory_job *job)
{
    struct search *s = HF_CONTAINER_OF(inventory, struct search, visitor.is);

    hf_restore_peers_attach(&s->peers, &s->visitor, job);
    hf_job_search_add(&s->is, job);
}

/* ---------------------------------------------------------------------------- the search */

/* A job's name can contain a slash too. */
static enum hf_status search_stock_flink(struct search *s, struct hf_error *err)
{
    struct hf_cli *cli = s->visitor.cli;
    const char *first = cli->args[0];
    enum hf_status status = HF_NOT_FOUND;

    s->visitor.cli = &s->stock;
    if (s->is.cluster != NULL || strchr(first, '/') != NULL)
        status = hf_restore_from_stock_flink(&s->visitor, first, false, err);
    if (status == HF_NOT_FOUND && s->is.cluster == NULL)
        status = hf_restore_from_stock_flink(&s->visitor, NULL, true, err);
    s->visitor.cli = cli;
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static void note_unread(struct search *s, const char *source, const struct hf_error *why)
{
    hf_error_set(&s->is.unread, HF_UNAVAILABLE,
                 "%s was not searched: %.330s. To rely on the storage alone, specify the job's "
                 "checkpoint directory",
                 source, why->text);
}

static enum hf_status search_sources(struct search *s, struct hf_error *err)
{
    struct hf_cli *cli = s->visitor.cli;
    const struct hf_daemon_api api = hf_cli_daemon_api(cli);
    const bool names_source = hf_ha_sources_given(cli) || cli->opt.holdfast;
    struct hf_error why = {0};

    if (!names_source && !has_other_daemon(cli))
        s->stock.opt = hf_installation_sources(cli);
    const bool has_stock = hf_ha_sources_given(&s->stock);
    const bool has_roots = json_object_size(s->visitor.is.index.roots) > (s->folder[0] != '\0');
    const bool has_daemon = hf_cli_daemon_is_source(cli);
    const bool has_other_ha = has_stock || hf_installation_options(cli)->no_ha;
    bool asks_daemon = cli->opt.holdfast || (!names_source && (has_daemon || !has_other_ha));

    enum hf_status status = asks_daemon || has_daemon
                                ? hf_restore_add_records(&s->visitor, s->access, cli->args[0], &why)
                                : HF_OK;
    if (has_stock) {
        const enum hf_status found = search_stock_flink(s, err);
        if (found == HF_INVALID || found == HF_CONFLICT)
            return found;
        if (found != HF_OK)
            note_unread(s, "Flink's HA metadata", err);
    }
    /* No daemon has to be at the default address. */
    if (status == HF_UNAVAILABLE && !has_daemon && (has_roots || s->folder[0] != '\0')) {
        asks_daemon = false;
    } else if (status != HF_OK && !has_daemon && has_roots) {
        hf_cli_warn("the daemon at the default address was not searched: %s", why.text);
        asks_daemon = false;
    }
    if (asks_daemon && status == HF_OK)
        status = hf_daemon_search(&s->is, &api, namespace_of(cli, cli->args[0]), &why);
    if (asks_daemon && status != HF_OK && status != HF_UNAVAILABLE)
        return hf_error_set(err, status, "%s", why.text);
    if (asks_daemon && status != HF_OK)
        note_unread(s, "the daemon", &why);
    s->has_searched_daemon = asks_daemon && status == HF_OK;
    hf_job_search_storage(&s->is);
    return HF_OK;
}

static enum hf_status search_directory(struct search *s, struct hf_error *err)
{
    struct hf_cli *cli = s->visitor.cli;

    enum hf_status status = hf_gc_without_cluster(cli, err);
    if (status == HF_OK && cli->opt.all_namespaces)
        status = hf_cli_unused(cli, err, "--all-namespaces for a directory");
    if (status == HF_OK)
        status = hf_gc_location(cli->args[0], s->directory, err);
    if (status != HF_OK)
        return status;
    s->directory[hf_path_size(s->directory, 1)] = '\0';
    s->is.name = cli->args[1];
    return hf_job_search_directory(&s->is, s->directory, err);
}

/* A GC run may have removed the directory. */
static bool names_directory(struct hf_cli *cli)
{
    const char *text = cli->args[0];
    char parent[HF_GC_FILES_PATH_MAX];

    snprintf(parent, sizeof parent, "%.*s", text[0] == '/' ? (int)strcspn(text + 1, "/") + 1 : 0,
             text);
    return hf_restore_is_directory(cli, text) ||
           (!hf_ha_sources_given(cli) && !cli->opt.holdfast && hf_gc_is_location(text) &&
            access(parent, F_OK) == 0);
}

static enum hf_status explain_absence(const struct search *s, struct hf_error *err)
{
    const struct hf_cli *cli = s->visitor.cli;
    const char *name = cli->args[cli->arg_count - 1];

    if (s->directory[0] != '\0')
        return hf_error_set(
            err, HF_NOT_FOUND, "no checkpoint or savepoint%s%.100s was found in %.300s",
            s->is.name != NULL ? " of job " : "", hf_text_or(s->is.name, ""), s->directory);
    if (hf_gc_is_location(cli->args[0]) && (hf_ha_sources_given(cli) || cli->opt.holdfast))
        return hf_error_set(err, HF_NOT_FOUND,
                            "no job '%.150s' is known. If %.150s is a directory, omit the options "
                            "that name an HA service",
                            name, cli->args[0]);
    const bool has_similar = s->is.similar[0] != '\0';
    return hf_error_set(err, HF_NOT_FOUND,
                        "no job '%.150s' is known%s%.150s%s%s%s. Search all namespaces with -A, or "
                        "specify the job's checkpoint directory or its mirror",
                        name, s->is.cluster != NULL ? " in cluster " : "",
                        hf_text_or(s->is.cluster, ""), has_similar ? " (did you mean " : "",
                        s->is.similar, has_similar ? "?)" : "");
}

static enum hf_status run_search(struct search *s, struct hf_restore_result *out,
                                 struct hf_error *err)
{
    struct hf_cli *cli = s->visitor.cli;
    enum hf_status status =
        cli->opt.folder != NULL ? hf_gc_location(cli->opt.folder, s->folder, err) : HF_OK;

    if (status != HF_OK)
        return status;
    hf_restore_add_roots(&s->visitor);
    if (s->folder[0] != '\0')
        hf_storage_index_add_root(&s->visitor.is.index, s->folder);
    if (names_directory(cli)) {
        status = search_directory(s, err);
    } else {
        s->is.name = cli->args[cli->arg_count - 1];
        s->is.cluster = cli->arg_count > 1 ? cli->args[0] : NULL;
        status = search_sources(s, err);
    }
    if (status != HF_OK)
        return status;
    if (cli->opt.older_than.given &&
        (s->is.count == 0 ? !s->visitor.is.has_mirror : s->is.runs[0]->job.restore_points == NULL))
        status = hf_cli_unused(cli, err, "--older-than unless DIR is a mirror");
    if (status == HF_OK)
        status = hf_job_search_answer(&s->is, &out->answer, err);
    return status == HF_NOT_FOUND ? explain_absence(s, err) : status;
}

enum hf_status hf_restore_search(struct hf_cli *cli, struct hf_restore_access *access,
                                 struct hf_restore_result *out, struct hf_error *err)
{
    struct search s = {.visitor = hf_restore_visitor_of(cli, &access->places, visit),
                       .access = access,
                       .stock = *cli};

    *out = (struct hf_restore_result){.status = HF_OK};
    s.is = (struct hf_job_search){.inventory = &s.visitor.is, .folder = s.folder};
    enum hf_status status = cli->args[cli->arg_count - 1][0] != '\0' && cli->args[0][0] != '\0'
                                ? run_search(&s, out, err)
                                : hf_error_set(err, HF_INVALID, "the job's name is empty");
    if (status == HF_OK) {
        const struct hf_daemon_api api = hf_cli_daemon_api(cli);
        char options[HF_CLI_ACCESS_SIZE];
        if (s.has_searched_daemon)
            hf_daemon_note_deletion(&api, hf_cli_access_text(cli, HF_ACCESS_DAEMON, options),
                                    out->answer);
        out->status = s.is.runs[0]->advice.status;
        out->put_back = json_incref(s.is.runs[0]->advice.put_back);
    }
    if (out->answer != NULL)
        hf_restore_add_commands(cli, &s.stock, hf_text_or(s.directory, NULL), out->answer);
    hf_job_search_release(&s.is);
    hf_inventory_release(&s.visitor.is);
    hf_peers_release(&s.peers);
    return status;
}

void hf_restore_result_release(struct hf_restore_result *result)
{
    json_decref(result->answer);
    json_decref(result->put_back);
    *result = (struct hf_restore_result){.status = HF_OK};
}
