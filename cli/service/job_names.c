/* Names of jobs, which people know better than ids of 32 digits. The daemon does not keep them:
 * they are in the job graph that the JobManager has stored, as a field of a serialized Java object.
 *
 * A graph is read once, also with --watch. What cannot be read, or only by others, has no name. */
#include "cli/service/job_names.h"

#include "base/memory.h"
#include "base/text.h"
#include "cli/common/client.h"
#include "cli/common/output.h"
#include "gc/formats/java.h"

#include <string.h>

/* One command reads at most GRAPHS_MAX graphs of at most BYTES_MAX each, unless it selects by name. */
enum { GRAPHS_MAX = 200, BYTES_MAX = 4 * 1024 * 1024 };

/* A text, or null if the graph has no name. */
static json_t *name_in(struct hf_bytes graph)
{
    const struct hf_metadata_source source = hf_metadata_source_of(&graph);
    struct hf_java_stream *stream = NULL;
    struct hf_error ignored;
    const struct hf_java *name = NULL;
    hf_auto_free char *text = NULL;

    if (hf_java_read_outline(&source, &stream, &ignored) == HF_OK && hf_java_count(stream) > 0)
        name = hf_java_child(hf_java_at(stream, 0), "jobName");
    if (name != NULL && name->kind == HF_JAVA_STRING && name->text.size > 0)
        text = hf_calloc(name->text.size + 1, 1);
    if (text != NULL) {
        memcpy(text, name->text.data, name->text.size);
        hf_text_mend(text);
    }
    hf_java_stream_free(stream);
    return text != NULL ? json_string(text) : json_null();
}

/* As name_in. NULL: the daemon does not return the graph. */
static json_t *name_of(struct hf_cli *cli, const char *cluster, const json_t *graph)
{
    char path[HF_CLI_PATH_MAX + 64];
    hf_auto_buf struct hf_buf bytes = HF_BUF((size_t)hf_json_int(graph, "size") + BYTES_MAX);
    struct hf_error ignored;

    snprintf(path, sizeof path, "%s/graphs/%.32s", cluster, hf_cli_text(graph, "id", ""));
    enum hf_status status =
        hf_cli_get_bytes(cli, path, hf_cli_text(graph, "digest", ""), &bytes, &ignored);
    return status == HF_OK ? name_in(hf_buf_bytes(&bytes)) : NULL;
}

/* Warns at the first graph that exceeds a limit. */
static bool exceeds_limits(const struct hf_cli *cli, const json_t *graph, size_t graphs_read)
{
    static bool has_warned;

    if ((cli->opt.selector != NULL && strcasestr(cli->opt.selector, "name") != NULL) ||
        (graphs_read < GRAPHS_MAX && hf_json_int(graph, "size") <= BYTES_MAX))
        return false;
    if (!has_warned)
        hf_cli_warn(
            "some job names are not shown: at most %d job graphs of up to %d MiB are read "
            "(limits GRAPHS_MAX and BYTES_MAX). A selector on `name` reads all job graphs",
            GRAPHS_MAX, BYTES_MAX / (1024 * 1024));
    has_warned = true;
    return true;
}

void hf_cli_job_names(struct hf_cli *cli, const char *cluster, json_t *jobs)
{
    static json_t *names; /* by id, for the next look of --watch */
    struct hf_error ignored;
    json_auto_t *answer = NULL;
    json_t *entry;
    size_t i;
    bool missing = false;

    if (names == NULL)
        names = json_object();
    json_array_foreach(jobs, i, entry) missing =
        missing || (json_is_object(json_object_get(entry, "graph")) &&
                    json_object_get(names, hf_cli_text(entry, "id", "")) == NULL);
    if (missing && hf_cli_get_at(cli, &answer, &ignored, "%s/graphs", cluster) == HF_OK) {
        json_array_foreach(json_object_get(answer, "graphs"), i, entry)
        {
            const char *id = hf_cli_text(entry, "id", "");
            if (json_object_get(names, id) != NULL)
                continue;
            json_t *name = exceeds_limits(cli, entry, json_object_size(names))
                               ? json_null()
                               : name_of(cli, cluster, entry);
            if (name == NULL)
                break;
            json_object_set_new(names, id, name);
        }
    }
    json_array_foreach(jobs, i, entry)
    {
        json_t *name = json_object_get(names, hf_cli_text(entry, "id", ""));
        json_object_set_new(entry, "name", name != NULL ? json_incref(name) : json_null());
    }
}
