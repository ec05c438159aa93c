#include "cli/checkpoints/restore_peers.h"

#include "base/uri.h"
#include "cli/common/ha_sources.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "gc/orphans/cluster_path.h"
#include "maintenance/inventory/namesakes.h"

/* The files of -f cannot be read again if they are stdin. */
static bool reads_stdin(const struct hf_cli *cli)
{
    for (size_t i = 0; i < cli->opt.file.count; i++) {
        if (strcmp(cli->opt.file.at[i], "-") == 0)
            return true;
    }
    return false;
}

static void load(struct hf_restore_peers *p)
{
    struct hf_cli *cli = p->visitor->cli;
    const struct hf_roots_loader loader = hf_cli_roots_loader(cli);
    struct hf_roots roots = {0};
    struct hf_error err = {0};
    struct hf_error why = {0};

    if (p->is_loaded)
        return;
    p->is_loaded = true;
    if (reads_stdin(cli))
        hf_error_set(&err, HF_INVALID, "standard input cannot be read twice; use -f FILE");
    else if (loader.load(loader.arg, &roots, &err) == HF_OK)
        err = roots.incomplete;
    if (hf_cli_daemon_is_source(cli) &&
        hf_cli_jobs_get(cli, NULL, NULL, &p->at_daemon, &why) != HF_OK && err.status == HF_OK)
        err = why;
    if (err.status != HF_OK)
        hf_cli_warn("whether another cluster has the same job ID was not checked: %s", err.text);
    hf_roots_append(&p->visitor->is.roots, &roots);
    hf_roots_release(&roots);
}

/* The daemon's namespaces need not be those of Kubernetes, and ZooKeeper has none. */
static bool is_own_entry(const struct hf_restore_peers *p, const json_t *entry, const char *name)
{
    return strcmp(name, p->job->cluster) == 0 ||
           ((hf_ha_sources_given(p->visitor->cli) ||
             strcmp(hf_json_text(entry, "ha"), "zookeeper") == 0) &&
            strcmp(hf_cluster_path_name(name), hf_cluster_path_name(p->job->cluster)) == 0);
}

/* The roots decide for a job that has checkpoints in the daemon. Another cluster's default directory
 * is weak evidence, and counts only if this job has no recorded checkpoint to advise instead. */
static bool may_write_to(const struct hf_restore_peers *p, json_t *entry, const char *directory)
{
    char theirs[HF_GC_FILES_PATH_MAX];
    char wanted[HF_GC_FILES_PATH_MAX];

    if (hf_json_int(entry, "checkpoints") > 0)
        return false;
    if (json_object_get(entry, "directory") == NULL) {
        bool is_known = hf_restore_directory_at_daemon(p->visitor->cli, entry, theirs);
        json_object_set_new(entry, "is_known", json_boolean(is_known));
        json_object_set_new(entry, "directory", json_string(theirs));
    }
    return hf_json_text(entry, "directory")[0] == '\0' ||
           !hf_uri_canonical(hf_json_text(entry, "directory"), theirs, sizeof theirs) ||
           !hf_uri_canonical(directory, wanted, sizeof wanted) || strcmp(theirs, wanted) == 0 ||
           (!json_is_true(json_object_get(entry, "is_known")) &&
            json_array_size(p->job->history.recorded) > 0);
}

static const char *among_daemon_jobs(struct hf_restore_peers *p, const char *job,
                                     const char *directory)
{
    json_t *entry;
    size_t i;

    json_array_foreach(p->at_daemon, i, entry)
    {
        if (strncmp(hf_json_text(entry, "id"), job, HF_SAVEPOINT_PREFIX_SIZE) != 0)
            continue;
        bool has_same_id = strcmp(hf_json_text(entry, "id"), job) == 0;
        const char *name = hf_cli_cluster_cell(entry, p->name);
        if (has_same_id && is_own_entry(p, entry, name))
            continue;
        if (directory == NULL || (has_same_id && may_write_to(p, entry, directory)))
            return name;
    }
    return NULL;
}

const char *hf_restore_other_cluster(void *arg, const char *job, const char *directory)
{
    struct hf_restore_peers *p = arg;

    load(p);
    const char *other = hf_namesake_among_roots(&p->visitor->is.roots, p->job, directory);
    return other != NULL ? other : among_daemon_jobs(p, job, directory);
}
