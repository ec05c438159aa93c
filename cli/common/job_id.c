/* Ids of jobs have 32 digits, which nobody types: a beginning that only one job
 * of the cluster has will do, as with git and docker. */
#include "cli/common/ha_sources.h"

#include <ctype.h>
#include <string.h>

enum { ID_SIZE = 32, SHORTEST = 4 };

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

    if (hf_ha_sources_given(cli)) /* the daemon does not know these clusters */
        return HF_OK;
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
        return hf_error_set(err, HF_INVALID, "the ids of %zu jobs of %s begin with '%s': give more",
                            found, cluster, *job);
    if (found == 0)
        return hf_error_set(err, HF_NOT_FOUND, "no job of %s has an id that begins with '%s'",
                            cluster, *job);
    memcpy(out, whole, sizeof whole);
    *job = out;
    return HF_OK;
}
