#include "cli/checkpoints/restore_operator.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/text.h"
#include "cli/common/follow_up.h"
#include "cli/common/ha_service.h"
#include "gc/paths.h"

#include <string.h>

static bool append_option(struct hf_buf *line, const char *name, const char *value)
{
    char word[2 * HF_GC_FILES_PATH_MAX];

    if (value == NULL)
        return true;
    if (!hf_cli_shell_word(value, word, sizeof word))
        return false;
    hf_buf_append_format(line, " %s %s", name, word);
    return true;
}

static void add_notes(const json_t *resource, bool is_session_job, json_t *notes)
{
    json_array_append_new(
        notes, json_string(is_session_job
                               ? "the patch requires operator 1.8 or later and a running session "
                                 "cluster. The operator cancels the job and submits a new one"
                               : "the patch requires operator 1.8 or later. The operator cancels "
                                 "the job, deletes its HA metadata and deploys it again"));
    if (json_object_get(resource, "cluster") == NULL)
        json_array_append_new(
            notes, json_string("whether the FlinkDeployment still exists was not checked; use "
                               "--kubernetes. If it was deleted, create it again with this "
                               "initialSavepointPath"));
    if (json_is_true(json_object_get(resource, "suspended")))
        json_array_append_new(notes, json_string("the job is suspended, and the patch resumes it"));
    if (is_session_job && hf_json_text(resource, "job")[0] == '\0')
        json_array_append_new(
            notes, json_string("the status has no job ID, so the operator may fail to cancel the "
                               "job. Then create the resource again with initialSavepointPath"));
    if (strcmp(hf_json_text(resource, "parent"), "FlinkBlueGreenDeployment") == 0)
        json_array_append_new(
            notes, json_string("a FlinkBlueGreenDeployment manages this resource; set the same "
                               "fields in its spec.template.spec.job instead"));
}

/* The operator redeploys when the nonce changes. The time also differs from a value that was set
 * after the resource was saved to a file. */
json_t *hf_restore_patch_command(const struct hf_cli *cli, const json_t *resource, const char *path,
                                 bool claims, json_t *notes)
{
    bool is_session_job = strcmp(hf_json_text(resource, "kind"), "FlinkSessionJob") == 0;
    json_int_t nonce = (json_int_t)(hf_clock_wall_ms() / 1000);
    hf_auto_buf struct hf_buf line = HF_BUF((size_t)8 * HF_GC_FILES_PATH_MAX);

    json_auto_t *patch =
        json_pack("{s:{s:{s:s, s:I, s:s}}}", "spec", "job", "initialSavepointPath", path,
                  "savepointRedeployNonce", nonce + (nonce == hf_json_int(resource, "nonce")),
                  "state", "running");
    /* Flink 1.20 and later also accept this key of earlier versions. */
    if (claims)
        json_object_set_new(json_object_get(patch, "spec"), "flinkConfiguration",
                            json_pack("{s:s}", "execution.savepoint-restore-mode", "CLAIM"));
    hf_auto_free char *text = json_dumps(patch, JSON_COMPACT);
    hf_buf_append_string(&line, "kubectl");
    if (hf_ha_names_kubernetes(&cli->opt))
        hf_cli_access_add(cli, HF_ACCESS_KUBERNETES, &line);
    if (text == NULL ||
        !append_option(&line, is_session_job ? "patch flinksessionjob" : "patch flinkdeployment",
                       hf_json_text(resource, "name")) ||
        !append_option(&line, "-n", hf_text_or(hf_json_text(resource, "namespace"), NULL)) ||
        !append_option(&line, "--type merge -p", text) || line.failed != HF_OK)
        return NULL;
    add_notes(resource, is_session_job, notes);
    return json_stringn((const char *)line.data, line.size);
}
