#include "cli/common/names.h"

#include "cli/common/client.h"
#include "cli/common/command.h"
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
    enum hf_status status = hf_cli_get_all(cli, "/v1/leaders", &answer, err);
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

enum hf_status hf_cli_job_complete(struct hf_cli *cli, const char *cluster, const char **job,
                                   char out[HF_CLI_JOB_SIZE], struct hf_error *err)
{
    char path[HF_CLI_PATH_MAX];
    char whole[ID_SIZE + 1] = "";
    size_t found = 0;
    json_auto_t *answer = NULL;
    json_t *entry;
    size_t i;

    size_t size = digits_copy(*job, out);
    if (size == ID_SIZE)
        *job = out;
    if (size < SHORTEST || size == ID_SIZE || !hf_cli_cluster_path(cli, cluster, path, sizeof path))
        return HF_OK;
    enum hf_status status = hf_cli_get_at(cli, &answer, err, "%s/jobs", path);
    if (status != HF_OK)
        return status;
    json_array_foreach(json_object_get(answer, "jobs"), i, entry)
    {
        const char *id = hf_cli_text(entry, "id", "");
        if (strncmp(id, out, size) == 0) {
            snprintf(whole, sizeof whole, "%s", id);
            found++;
        }
    }
    if (found > 1)
        return hf_error_set(err, HF_INVALID,
                            "the IDs of %zu jobs in %s begin with '%s'; use a longer prefix", found,
                            cluster, *job);
    if (found == 0)
        return hf_error_set(err, HF_NOT_FOUND, "no job in %s has an ID that begins with '%s'",
                            cluster, *job);
    memcpy(out, whole, sizeof whole);
    *job = out;
    return HF_OK;
}
