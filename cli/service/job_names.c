/* Names of jobs, which people know better than ids of 32 digits. The daemon does not keep them:
 * they are in the job graph that the JobManager has stored, as a field of a serialized Java object.
 *
 * A graph is read once, also with --watch. What cannot be read, or only by others, has no name. */
#include "cli/service/job_names.h"

#include "base/text.h"
#include "cli/common/client.h"
#include "cli/common/output.h"
#include "gc/formats/java.h"

#include <string.h>

/* GRAPHS_MAX: read by one command. Larger graphs than BYTES_MAX are passed over. */
enum { GRAPHS_MAX = 200, BYTES_MAX = 4 * 1024 * 1024, NAME_SIZE = 256 };

/* False: there is no name in it. */
static bool name_in(struct hf_bytes graph, char out[NAME_SIZE])
{
    struct hf_java_stream *stream = NULL;
    struct hf_error ignored;
    const struct hf_java *name = NULL;

    if (hf_java_read(graph, &stream, &ignored) == HF_OK && hf_java_count(stream) > 0)
        name = hf_java_child(hf_java_at(stream, 0), "jobName");
    bool found = name != NULL && name->kind == HF_JAVA_STRING && name->text.size > 0;
    if (found) {
        snprintf(out, NAME_SIZE, "%.*s", (int)name->text.size, (const char *)name->text.data);
        hf_text_mend(out);
    }
    hf_java_stream_free(stream);
    return found;
}

/* A text, or null when it has no name. NULL: the daemon does not give the graph. */
static json_t *name_of(struct hf_cli *cli, const char *cluster, const json_t *graph)
{
    char path[HF_CLI_PATH_MAX + 64];
    char name[NAME_SIZE];
    struct hf_buf bytes;
    struct hf_error ignored;

    if (hf_json_int(graph, "size") > BYTES_MAX)
        return json_null();
    snprintf(path, sizeof path, "%s/graphs/%.32s", cluster, hf_cli_text(graph, "id", ""));
    hf_buf_init(&bytes, BYTES_MAX);
    enum hf_status status =
        hf_cli_get_bytes(cli, path, hf_cli_text(graph, "digest", ""), &bytes, &ignored);
    bool found = status == HF_OK && name_in(hf_buf_bytes(&bytes), name);
    hf_buf_release(&bytes);
    return found ? json_string(name) : status == HF_OK ? json_null() : NULL;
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
            json_t *name =
                json_object_size(names) < GRAPHS_MAX ? name_of(cli, cluster, entry) : NULL;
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
