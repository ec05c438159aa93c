/* Turns the options of `gc` and `checkpoints` into a request for one job
 * (maintenance/request/request.h), and supplies the connections and settings that it needs.
 *
 *   CLUSTER JOB                 the daemon knows the directory, the state and the discards
 *   CLUSTER JOB --zookeeper …   Flink's own HA metadata knows the directory and the state
 *   --job-folder DIR            only the directory is known */
#include "base/memory.h"
#include "base/uri.h"
#include "cli/checkpoints/gc.h"
#include "cli/checkpoints/job_owner.h"
#include "cli/common/client.h"
#include "cli/common/daemon_api.h"
#include "cli/common/ha_sources.h"
#include "cli/common/installation.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "cli/common/settings.h"
#include "maintenance/roots/locations.h"

#include <string.h>
#include <unistd.h>

/* Only a bucket needs settings and the state folder; a mounted folder works
 * without either. */
enum hf_status hf_gc_add_root(struct hf_cli *cli, struct hf_gc_target *target, const char *uri,
                              struct hf_error *err)
{
    char local[HF_GC_FILES_PATH_MAX] = "";
    hf_auto_free struct hf_config *config = NULL;

    if (hf_uri_is_remote(uri) &&
        (hf_cli_state_dir(cli, local, err) != HF_OK || hf_cli_config(cli, &config, err) != HF_OK))
        return err->status;
    return hf_gc_target_root(target, uri, config, local, err);
}

enum hf_status hf_gc_add_checkpoint(struct hf_cli *cli, struct hf_gc_target *target,
                                    const char *uri, char out_folder[HF_GC_FILES_PATH_MAX],
                                    struct hf_error *err)
{
    char parent[HF_GC_FILES_PATH_MAX];
    size_t size = hf_path_size(uri, 0);

    /* Flink takes a checkpoint's folder and the file in it, and so do we. */
    if (size > 10 && strncmp(uri + size - 10, "/_metadata", 10) == 0)
        size -= 10;
    const char *name = memrchr(uri, '/', size);
    if (name == NULL || size >= sizeof parent)
        return hf_error_set(err, HF_INVALID, "'%s' is not a checkpoint directory", uri);
    snprintf(parent, sizeof parent, "%.*s", (int)(name - uri), uri);
    enum hf_status status = hf_gc_add_root(cli, target, parent, err);
    if (status != HF_OK)
        return status;
    int n = snprintf(out_folder, HF_GC_FILES_PATH_MAX, "%s%.*s", target->roots[0],
                     (int)(size - (size_t)(name - uri)), name);
    if (n < 0 || n >= HF_GC_FILES_PATH_MAX)
        return hf_error_set(err, HF_INVALID, "'%.200s…' is too long", uri);
    return HF_OK;
}

/* ---------------------------------------------------------------------------- the evidence */

struct visiting {
    hf_registration_visit visit;
    void *arg;
};

static void on_storage_root(void *arg, const char *uri)
{
    const struct visiting *visiting = arg;

    visiting->visit(visiting->arg, uri, true);
}

/* A command works with resolved paths, so only its argument shows that the checkpoint directory has a link. */
static void visit_link(const char *argument, hf_registration_visit visit, void *visit_arg)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char target[HF_GC_FILES_PATH_MAX];

    if (argument == NULL)
        return;
    const bool is_relative = argument[0] != '/' && strchr(argument, ':') == NULL;
    if (is_relative && (getcwd(directory, sizeof directory) == NULL ||
                        hf_gc_path_in(target, NULL, directory, argument) != HF_OK))
        return;
    const char *uri = is_relative ? target : argument;
    if (!hf_location_spell(HF_BYTES_OF_STRING(uri), directory) || directory[0] != '/')
        return;
    size_t job_at = strlen(directory);
    if (hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(directory))))
        hf_location_parent(directory, directory);
    else if (hf_gc_path_job(HF_BYTES_OF_STRING(directory), &job_at))
        directory[job_at - 1] = '\0';
    if (hf_location_link_target(directory, target))
        visit(visit_arg, directory, false);
}

static enum hf_status each_registration(void *arg, const char *job, hf_registration_visit visit,
                                        void *visit_arg, struct hf_error *err)
{
    struct hf_cli *cli = arg;
    const struct hf_daemon_api api = hf_cli_daemon_api(cli);
    json_auto_t *answer = NULL;

    if (job == NULL) {
        hf_installation_each_root(cli, on_storage_root, &(struct visiting){visit, visit_arg});
        visit_link(cli->opt.folder, visit, visit_arg);
        visit_link(cli->opt.job_folder, visit, visit_arg);
        for (size_t i = 0; i < cli->arg_count; i++)
            visit_link(cli->args[i], visit, visit_arg);
    }
    enum hf_status status =
        hf_cli_daemon_is_source(cli) ? hf_cli_get_all(cli, "/v1/clusters", &answer, err) : HF_OK;
    hf_daemon_registrations_visit(&api, json_object_get(answer, "clusters"), job, visit, visit_arg);
    return status;
}

struct hf_registrations hf_gc_registrations(struct hf_cli *cli)
{
    return (struct hf_registrations){each_registration, cli};
}

enum hf_status hf_gc_evidence_open(struct hf_cli *cli, const char *directory,
                                   struct hf_gc_evidence *evidence, struct hf_error *err)
{
    if (evidence->config == NULL && hf_cli_config(cli, &evidence->config, err) != HF_OK)
        return err->status;
    return hf_gc_evidence_prepare(evidence, directory, hf_gc_registrations(cli), err);
}

enum hf_status hf_gc_evidence_load(struct hf_cli *cli, const char *directory,
                                   struct hf_gc_evidence *evidence, struct hf_error *err)
{
    const struct hf_roots_loader loader = hf_cli_roots_loader(cli);

    enum hf_status status = hf_gc_evidence_open(cli, directory, evidence, err);
    if (status == HF_OK)
        status = hf_gc_evidence_refresh(evidence, &loader, err);
    if (status == HF_OK)
        hf_cli_check_unrelated(cli, &evidence->roots);
    return status;
}

/* ---------------------------------------------------------------------------- the owner */

enum hf_status hf_gc_folder_of_cluster(struct hf_cli *cli, const char *cluster, const char *remedy,
                                       char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    json_auto_t *answer = NULL;
    enum hf_status status = hf_cli_get_cluster(cli, cluster, &answer, err);

    if (status != HF_OK)
        return status;
    snprintf(out, HF_GC_FILES_PATH_MAX, "%s", hf_cli_text(answer, "checkpoint_dir", ""));
    return out[0] != '\0'
               ? HF_OK
               : hf_error_set(err, HF_NOT_FOUND,
                              "the cluster has not registered a checkpoint directory%s", remedy);
}

/* Without `needs_leader`, the owner lacks the time of the last restart. */
static enum hf_status ask_daemon(struct hf_cli *cli, const char *cluster, const char *job,
                                 bool needs_leader, struct hf_job_owner *owner,
                                 struct hf_error *err)
{
    struct hf_daemon_job_responses responses = {.cluster = NULL};
    char path[HF_CLI_PATH_MAX];

    enum hf_status status = hf_cli_get_cluster(cli, cluster, &responses.cluster, err);
    if (status != HF_OK)
        return status;
    const bool is_valid = hf_cli_cluster_path(cli, cluster, path, sizeof path);
    hf_assert(is_valid);
    if (needs_leader)
        status = hf_cli_leader_of(cli, path, &responses.leader, err);
    if (status == HF_OK)
        status = hf_gc_get_job(cli, cluster, job, &responses.job, err);
    if (status == HF_OK)
        status =
            hf_cli_get_at(cli, &responses.checkpoints, err, "%s/jobs/%s/checkpoints", path, job);
    if (status == HF_OK)
        hf_job_owner_of_daemon(owner, job, &responses);
    hf_daemon_job_responses_release(&responses);
    return status;
}

static enum hf_status ask_sources(struct hf_cli *cli, const char *cluster, const char *job,
                                  struct hf_job_owner *owner, struct hf_error *err)
{
    struct hf_ha_sources *sources = NULL;
    const struct hf_evidence *e = NULL;

    enum hf_status status = hf_ha_sources_observe(cli, cluster, &sources, &e, err);
    if (status == HF_OK)
        status = hf_job_owner_of_evidence(owner, job, e, cluster, &sources->orphans.places, err);
    hf_ha_sources_close(sources);
    return status;
}

enum hf_status hf_gc_folder_of_job(struct hf_cli *cli, const char *cluster, const char *job,
                                   char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    struct hf_job_owner owner = {.source = NULL};

    enum hf_status status = ask_daemon(cli, cluster, job, false, &owner, err);
    if (status == HF_OK && owner.directory[0] == '\0')
        status = hf_error_set(err, owner.no_directory.status, "%s", owner.no_directory.text);
    memcpy(out, owner.directory, sizeof owner.directory);
    hf_job_owner_release(&owner);
    return status;
}

/* ---------------------------------------------------------------------------- the request */

uint64_t hf_gc_min_age(const struct hf_cli *cli, uint64_t fallback_ms)
{
    const struct hf_cli_options *opt = &cli->opt;

    if (!opt->min_age.given && !opt->older_than.given)
        return fallback_ms;
    return opt->min_age.value > opt->older_than.value ? opt->min_age.value : opt->older_than.value;
}

static enum hf_status add_directory(void *cli, struct hf_gc_target *target, const char *uri,
                                    struct hf_error *err)
{
    return hf_gc_add_root(cli, target, uri, err);
}

static enum hf_status load_evidence(void *cli, const char *directory,
                                    struct hf_gc_evidence *evidence, struct hf_error *err)
{
    return hf_gc_evidence_load(cli, directory, evidence, err);
}

struct hf_gc_target *hf_gc_find(struct hf_cli *cli, const struct hf_gc_scope *scope,
                                struct hf_gc_evidence *evidence, struct hf_error *err)
{
    const struct hf_cli_options *opt = &cli->opt;
    struct hf_job_owner owner = {.source = NULL};
    const struct hf_gc_request request = {
        .owner = &owner,
        .directory = scope->job_folder,
        .changelog_directories = opt->changelog_folder.at,
        .changelog_count = opt->changelog_folder.count,
        .also = opt->also.at,
        .also_count = opt->also.count,
        .has_min_age = opt->min_age.given || opt->older_than.given,
        .min_age_ms = hf_gc_min_age(cli, 0),
        .is_ended = opt->ended,
        .is_unclaimed = opt->unclaimed,
        .discards_unlisted = opt->unlisted,
        .add_directory = add_directory,
        .load_evidence = load_evidence,
        .arg = cli,
    };
    enum hf_status status = HF_OK;

    if (scope->job != NULL && hf_ha_sources_given(cli))
        status = ask_sources(cli, scope->cluster, scope->job, &owner, err);
    else if (scope->job != NULL)
        status = ask_daemon(cli, scope->cluster, scope->job, true, &owner, err);
    else if (scope->cluster != NULL || scope->job_folder == NULL)
        status = hf_error_set(err, HF_INVALID,
                              "specify one job: CLUSTER JOB, or the job's checkpoint directory");
    struct hf_gc_target *target =
        status == HF_OK ? hf_gc_request_target(&request, evidence, err) : NULL;
    if (status != HF_OK)
        err->status = status;
    hf_job_owner_release(&owner);
    return target;
}
