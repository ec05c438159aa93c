#include "cli/common/names.h"

#include "base/text.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/job_names.h"
#include "cli/common/output.h"

#include <ctype.h>
#include <string.h>

enum { ID_SIZE = 32, SHORTEST = 4 };

bool hf_cli_cluster_parse(const struct hf_cli *cli, const char *text, struct hf_cli_cluster *out)
{
    const char *slash = text[0] != '/' ? strchr(text, '/') : NULL;
    const char *namespace_ = slash != NULL ? text : cli->namespace_;
    size_t size = slash != NULL ? (size_t)(slash - text) : strlen(namespace_);

    snprintf(out->namespace_, sizeof out->namespace_, "%.*s", (int)size, namespace_);
    out->namespace_is_given = slash != NULL || cli->namespace_is_given;
    out->id = slash != NULL ? slash + 1 : text + strspn(text, "/");
    return size < sizeof out->namespace_ && out->id[0] != '\0';
}

const char *hf_cli_cluster_name(const struct hf_cli *cli, const char *text,
                                char out[HF_CLI_CELL_SIZE])
{
    struct hf_cli_cluster parsed;

    hf_cli_cluster_parse(cli, text, &parsed);
    snprintf(out, HF_CLI_CELL_SIZE, "%s/%s", parsed.namespace_, parsed.id);
    return out;
}

enum hf_status hf_cli_namespace_check(const struct hf_cli *cli, const char *text,
                                      struct hf_error *err)
{
    struct hf_cli_cluster parsed;

    if (cli->opt.namespace_ == NULL || !hf_cli_cluster_parse(cli, text, &parsed) ||
        strcmp(parsed.namespace_, cli->opt.namespace_) == 0)
        return HF_OK;
    return hf_cli_unused(cli, err, "--namespace %s for the cluster %s", cli->opt.namespace_, text);
}

bool hf_cli_cluster_path(const struct hf_cli *cli, const char *cluster, char *out, size_t size)
{
    struct hf_cli_cluster parsed;
    char ns_encoded[768];
    char encoded[768];
    char name[256] = "";

    if (!hf_cli_cluster_parse(cli, cluster, &parsed))
        return false;
    /* A slash in the id is escaped twice, because no segment of a path may contain one. */
    for (size_t used = 0; *parsed.id != '\0'; parsed.id++) {
        int n = snprintf(name + used, sizeof name - used, *parsed.id == '/' ? "%%2F" : "%c",
                         *parsed.id);
        used += (size_t)n;
        if (used >= sizeof name)
            return false;
    }
    if (!hf_cli_segment(parsed.namespace_, ns_encoded, sizeof ns_encoded) ||
        !hf_cli_segment(name, encoded, sizeof encoded))
        return false;
    return (size_t)snprintf(out, size, "/v1/clusters/%s/%s", ns_encoded, encoded) < size;
}

enum hf_status hf_cli_observed_path(struct hf_cli *cli, const char *name,
                                    char path[HF_CLI_PATH_MAX], struct hf_error *err)
{
    char whole[HF_CLI_PATH_MAX];
    struct hf_error ignored;
    json_auto_t *answer = NULL;

    snprintf(whole, sizeof whole, "%s/%s", cli->namespace_, name);
    if (strchr(name, '/') != NULL && hf_cli_cluster_path(cli, whole, path, HF_CLI_PATH_MAX) &&
        hf_cli_get_at(cli, &answer, &ignored, "%s/observed", path) == HF_OK)
        return HF_OK;
    if (!hf_cli_cluster_path(cli, name, path, HF_CLI_PATH_MAX))
        return hf_error_set(err, HF_INVALID,
                            "'%s' is not a valid cluster name; use CLUSTER or NAMESPACE/CLUSTER",
                            name);
    return hf_cli_namespace_check(cli, name, err);
}

bool hf_cli_entry_path(const struct hf_cli *cli, const json_t *entry, char *out, size_t size)
{
    char name[HF_CLI_CELL_SIZE];

    return hf_cli_cluster_path(cli, hf_cli_cluster_cell(entry, name), out, size);
}

/* Adds to `err` the clusters with this ID in other namespaces. The daemon lists only clusters that
 * the caller may read. */
static void suggest_namespaces(struct hf_cli *cli, const char *id, struct hf_error *err)
{
    char match[768];
    char name[HF_CLI_CELL_SIZE];
    char found[256] = "";
    struct hf_error cause = *err;
    struct hf_error ignored;
    json_auto_t *answer = NULL;
    const json_t *cluster;
    size_t i;

    if (!hf_cli_segment(id, match, sizeof match) ||
        hf_cli_get_at(cli, &answer, &ignored, "/v1/clusters?limit=5000&match=%s", match) != HF_OK)
        return;
    json_array_foreach(json_object_get(answer, "clusters"), i, cluster)
    {
        size_t used = strlen(found);
        if (strcmp(hf_cli_text(cluster, "cluster", ""), id) == 0 &&
            used + strlen(hf_cli_cluster_cell(cluster, name)) + sizeof " or " <= sizeof found)
            snprintf(found + used, sizeof found - used, "%s%.250s", used > 0 ? " or " : "", name);
    }
    if (found[0] != '\0')
        hf_error_set(err, cause.status, "%s (did you mean %s?)", cause.text, found);
}

enum hf_status hf_cli_get_cluster(struct hf_cli *cli, const char *name, json_t **out_cluster,
                                  struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];

    if (!hf_cli_cluster_path(cli, name, path, sizeof path))
        return hf_error_set(err, HF_INVALID,
                            "'%s' is not a valid cluster name; use CLUSTER or NAMESPACE/CLUSTER",
                            name);
    enum hf_status status = hf_cli_get(cli, path, out_cluster, err);
    const char *id = name + strspn(name, "/");
    if (status == HF_NOT_FOUND && strchr(id, '/') == NULL)
        suggest_namespaces(cli, id, err);
    return status;
}

enum hf_status hf_cli_leader_of(struct hf_cli *cli, const char *cluster, json_t **out_leader,
                                struct hf_error *err)
{
    json_auto_t *answer = NULL;
    json_t *leader;
    size_t i;
    char path[HF_CLI_PATH_MAX];

    *out_leader = NULL;
    /* The path is "/v1/clusters/NAMESPACE/CLUSTER". An older daemon ignores the filters. */
    const char *ns = cluster + strlen("/v1/clusters/");
    const int ns_size = (int)strcspn(ns, "/");
    snprintf(path, sizeof path, "/v1/leaders?namespace=%.*s&cluster=%s", ns_size, ns,
             ns + ns_size + 1);
    /* A filter cannot express every name that has an escaped percent sign. */
    enum hf_status status =
        hf_cli_get_all(cli, strstr(ns, "%25") == NULL ? path : "/v1/leaders", &answer, err);
    if (status != HF_OK)
        return status;
    json_array_foreach(json_object_get(answer, "leaders"), i, leader)
    {
        if (hf_cli_entry_path(cli, leader, path, sizeof path) && strcmp(path, cluster) == 0)
            *out_leader = json_incref(leader);
    }
    return HF_OK;
}

enum hf_status hf_cli_job_expect_absent(struct hf_cli *cli, const char *path, const char *job,
                                        struct hf_error *err)
{
    json_auto_t *now = NULL;

    enum hf_status status = hf_cli_get_at(cli, &now, err, "%s/jobs/%s", path, job);
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : status;
    if (json_is_object(json_object_get(now, "graph")) || hf_json_int(now, "checkpoints") > 0 ||
        hf_json_int(now, "discards") > 0)
        return hf_error_set(err, HF_EXISTS,
                            "the cluster has newer data of job %s; cancel or delete that job first",
                            job);
    return HF_OK;
}

static enum hf_status jobs_get(struct hf_cli *cli, const char *query, const char *namespace_,
                               const char *cluster, json_t **out_jobs, struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];
    const char *const filters[][2] = {{"&namespace=", namespace_}, {"&cluster=", cluster}};
    json_auto_t *answer = NULL;

    snprintf(path, sizeof path, "/v1/jobs?limit=5000%s", query);
    for (size_t i = 0; i < HF_COUNT_OF(filters); i++) {
        bool fits =
            filters[i][1] == NULL || hf_percent_encode(path, sizeof path, filters[i][0], "&=");
        /* A slash is escaped twice, as in a path. */
        for (const char *at = filters[i][1]; fits && at != NULL && *at != '\0'; at++)
            fits = hf_percent_encode(path, sizeof path, *at == '/' ? "%2F" : (char[]){*at, '\0'},
                                     HF_UNRESERVED);
        if (!fits)
            return hf_error_set(err, HF_INVALID, "the name '%s' is too long", filters[i][1]);
    }
    enum hf_status status = hf_cli_get_all(cli, path, &answer, err);
    if (status == HF_OK)
        *out_jobs = json_incref(json_object_get(answer, "jobs"));
    return status;
}

enum hf_status hf_cli_jobs_get(struct hf_cli *cli, const char *namespace_, const char *cluster,
                               json_t **out_jobs, struct hf_error *err)
{
    return jobs_get(cli, "", namespace_, cluster, out_jobs, err);
}

enum hf_status hf_cli_jobs_get_with_failed(struct hf_cli *cli, const char *namespace_,
                                           const char *cluster, json_t **out_jobs,
                                           struct hf_error *err)
{
    return jobs_get(cli, "&failed=true", namespace_, cluster, out_jobs, err);
}

json_t *hf_cli_unregistered_jobs(struct hf_cli *cli, const char *cluster)
{
    struct hf_cli_cluster parsed;
    struct hf_error ignored;
    json_t *jobs = NULL;

    if (hf_cli_cluster_parse(cli, cluster, &parsed) &&
        hf_cli_jobs_get(cli, parsed.namespace_, parsed.id, &jobs, &ignored) == HF_OK &&
        json_array_size(jobs) > 0)
        return jobs;
    json_decref(jobs);
    return NULL;
}

const char *hf_cli_job_state(const json_t *job, bool led)
{
    const char *state = hf_cli_text(job, "state", "-");

    return !led && strcmp(state, "running") == 0 ? "no leader" : state;
}

/* Copies hex digits in small letters. 0: there is something else in the text,
 * or more than an id. */
static size_t digits_copy(const char *text, char out[ID_SIZE + 1])
{
    size_t n = 0;

    for (; text[n] != '\0'; n++) {
        if (n == ID_SIZE || !isxdigit((unsigned char)text[n]))
            return 0;
        out[n] = (char)tolower((unsigned char)text[n]);
    }
    out[n] = '\0';
    return n;
}

/* Counts the jobs that have this name, or whose ID begins with `prefix`, and copies the last one's
 * ID. Without `with_ended`, the names of ended jobs do not count. */
static size_t jobs_match(const json_t *jobs, const char *name, const char *prefix, bool with_ended,
                         char out[ID_SIZE + 1])
{
    size_t found = 0;
    const json_t *job;
    size_t i;

    json_array_foreach(jobs, i, job)
    {
        const char *id = hf_cli_text(job, "id", "");
        if ((prefix[0] != '\0' && strncmp(id, prefix, strlen(prefix)) == 0) ||
            (name[0] != '\0' && strcmp(hf_cli_text(job, "name", ""), name) == 0 &&
             (with_ended || strcmp(hf_cli_text(job, "state", ""), "ended") != 0))) {
            snprintf(out, ID_SIZE + 1, "%s", id);
            found++;
        }
    }
    return found;
}

enum hf_status hf_cli_job_complete(struct hf_cli *cli, const char *cluster, const char **job,
                                   char out[HF_CLI_JOB_SIZE], struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];
    char whole[ID_SIZE + 1] = "";
    json_auto_t *answer = NULL;
    json_t *entry;
    size_t i;

    size_t size = digits_copy(*job, out);
    if (size == ID_SIZE)
        *job = out;
    if (size == ID_SIZE || !hf_cli_cluster_path(cli, cluster, path, sizeof path))
        return HF_OK;
    const char *prefix = size >= SHORTEST ? out : "";
    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/jobs", path);
    if (status != HF_OK)
        return status;
    json_t *stored = json_object_get(answer, "jobs");
    json_auto_t *jobs =
        json_array_size(stored) > 0 ? json_incref(stored) : hf_cli_unregistered_jobs(cli, cluster);
    size_t by_id = jobs_match(jobs, "", prefix, false, whole);
    if (by_id > 1)
        return hf_error_set(err, HF_INVALID,
                            "the IDs of %zu jobs in %s begin with '%s'; use a longer prefix", by_id,
                            cluster, *job);
    /* A name that is not known could hide a second job of the same name. */
    json_array_foreach(stored, i, entry) hf_cli_job_name_fill(cli, path, entry, true);
    size_t found = jobs_match(jobs, *job, prefix, false, whole);
    if (found == 0)
        found = jobs_match(jobs, *job, prefix, true, whole);
    if (found > 1)
        return hf_error_set(err, HF_INVALID,
                            "'%s' matches %zu jobs in %s; use a job ID from `holdfast jobs %s`",
                            *job, found, cluster, cluster);
    if (found == 0 && prefix[0] != '\0')
        return hf_error_set(err, HF_NOT_FOUND, "no job in %s has an ID that begins with '%s'",
                            cluster, *job);
    if (found == 1) {
        memcpy(out, whole, sizeof whole);
        *job = out;
    }
    return HF_OK;
}
