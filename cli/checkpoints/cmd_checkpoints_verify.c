/* `holdfast checkpoints verify`: checks that all files of a checkpoint exist. */
#include "cli/checkpoints/checkpoint.h"
#include "cli/common/output.h"

#include <inttypes.h>

static int checkpoint_verify(struct hf_cli *cli, struct hf_cli_checkpoint *c)
{
    struct hf_cli_verify v;
    struct hf_error err = {0};
    const json_t *one;
    char bytes[32];
    size_t i;
    int code = 0;

    enum hf_status status = hf_cli_checkpoint_read(&v, c->target, c->folder, true, &err);
    size_t count = json_array_size(v.wrong);
    if (status == HF_OK && cli->output == HF_CLI_JSON) {
        code = hf_cli_end_json(cli, json_pack("{s:s, s:s, s:I, s:I, s:I, s:O}", "folder", c->folder,
                                              "type", v.type, "id", (json_int_t)v.checkpoint_id,
                                              "references", (json_int_t)v.references, "bytes",
                                              (json_int_t)v.bytes, "problems", v.wrong));
    } else if (status == HF_OK) {
        json_array_foreach(v.wrong, i, one) hf_cli_print(
            cli->out, "%s %s\n", hf_cli_text(one, "path", "-"), hf_cli_text(one, "problem", "-"));
        hf_cli_print(cli->out, "%s %" PRIu64 ": %" PRIu64 " reference(s), %s: %s\n", v.type,
                     v.checkpoint_id, v.references, hf_cli_bytes((json_int_t)v.bytes, bytes),
                     count == 0            ? "all files exist and have the expected size"
                     : count > v.unchecked ? "NOT INTACT"
                                           : "NOT CHECKED");
    }
    json_decref(v.wrong);
    if (status != HF_OK)
        return hf_cli_end(status, &err);
    return count > 0 ? hf_status_exit(count > v.unchecked ? HF_CORRUPT : HF_UNAVAILABLE) : code;
}

static int run_verify(struct hf_cli *cli)
{
    return hf_cli_checkpoint_run(cli, checkpoint_verify);
}

const struct hf_cli_command hf_command_checkpoints_verify = {
    .name = "checkpoints verify",
    .args = HF_CLI_CHECKPOINT_ARGS,
    .summary = "Check that every file of a checkpoint exists and has the right size",
    .description =
        "DIR is the path or URI of a checkpoint or savepoint. Without ID, the job's latest "
        "checkpoint is verified; JOB is optional if the cluster has one job. File contents are not "
        "read.",
    .run = run_verify,
    .options = HF_CLI_CHECKPOINT_OPTIONS,
    .outputs = "json",
    .examples = {{"checkpoints verify /checkpoints/JOB_ID/chk-16",
                  "Verify a checkpoint without a daemon"},
                 {"checkpoints verify flink/orders",
                  "Verify the latest checkpoint of the cluster's job"}},
    .exits = {{4, "the cluster, job or checkpoint does not exist"},
              {8, "a file could not be checked"},
              {10, "a file is missing or has the wrong size, or _metadata is corrupt"}},
};
