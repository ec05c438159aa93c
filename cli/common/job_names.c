/* An older daemon reports no names. A current one reports "name_unread" for a graph that it has not
 * read yet or that exceeds its limits. A graph is read once, also with --watch. */
#include "cli/common/job_names.h"

#include "cli/common/daemon_api.h"
#include "cli/common/output.h"
#include "maintenance/inventory/daemon_jobs.h"

#include <string.h>

enum { GRAPHS_MAX = 200, BYTES_MAX = 4 * 1024 * 1024 };

/* Warns at the first graph that exceeds a limit. */
static bool exceeds_limits(const json_t *graph, size_t graphs_read)
{
    static bool has_warned;

    if (graphs_read < GRAPHS_MAX && hf_json_int(graph, "size") <= BYTES_MAX)
        return false;
    if (!has_warned)
        hf_cli_warn(
            "some job names are not shown: the daemon has not read them, and this command reads "
            "at most %d job graphs of up to %d MiB (limits GRAPHS_MAX and BYTES_MAX). A selector "
            "on `name` reads all job graphs",
            GRAPHS_MAX, BYTES_MAX / (1024 * 1024));
    has_warned = true;
    return true;
}

void hf_cli_job_name_fill(struct hf_cli *cli, const char *cluster, json_t *job, bool is_unlimited)
{
    static json_t *names; /* by the path of the graph */
    char path[HF_CLI_PATH_MAX + 64];
    const json_t *graph = json_object_get(job, "graph");

    if (json_object_get(job, "name") == NULL)
        json_object_set_new(job, "name", json_null());
    else if (!json_is_true(json_object_get(job, "name_unread")))
        return;
    if (!json_is_object(graph))
        return;
    if (names == NULL)
        names = json_object();
    snprintf(path, sizeof path, "%s/graphs/%.32s", cluster, hf_cli_text(job, "id", ""));
    if (json_object_get(names, path) == NULL &&
        (is_unlimited || !exceeds_limits(graph, json_object_size(names)))) {
        const struct hf_daemon_api api = hf_cli_daemon_api(cli);
        json_t *name = hf_daemon_graph_name(&api, path);
        json_object_set_new(names, path, name != NULL ? name : json_null());
    }
    if (json_object_get(names, path) != NULL) {
        json_object_set(job, "name", json_object_get(names, path));
        json_object_del(job, "name_unread");
    }
}
