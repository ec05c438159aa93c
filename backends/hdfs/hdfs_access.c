/* The `access` call of backends/common/backend.h. Each request can be repeated. */
#include "backends/common/json_buf.h"
#include "backends/hdfs/hdfs_op.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void access_begin(struct hf_hdfs_op *op);

static void access_take(const json_t *status, struct hf_file_access *out)
{
    snprintf(out->owner, sizeof out->owner, "%s", hf_json_text(status, "owner"));
    snprintf(out->group, sizeof out->group, "%s", hf_json_text(status, "group"));
    out->mode = (unsigned)strtoul(hf_json_text(status, "permission"), NULL, 8) & 01777;
    out->is_directory = strcmp(hf_json_text(status, "type"), "DIRECTORY") == 0;
}

static void access_done(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    const bool is_setting =
        op->access_call == HF_ACCESS_SET_OWNER || op->access_call == HF_ACCESS_SET_MODE;

    if (answer == ANSWER_OK && op->access_call == HF_ACCESS_GET)
        access_take(json_object_get(op->answer, "FileStatus"), op->access);
    if (answer == ANSWER_REFUSED && is_setting && !op->hdfs->base.is_closing)
        hf_hdfs_op_finish(op, HF_FORBIDDEN);
    else
        hf_hdfs_op_failed(op, answer, access_begin);
}

static void name_add(struct hf_hdfs_op *op, const char *parameter, const char *name)
{
    if (name[0] == '\0')
        return;
    hf_hdfs_url_add(op, "&%s=", parameter);
    hf_hdfs_url_add_text(op, name, "-_.");
}

static void access_begin(struct hf_hdfs_op *op)
{
    static const char *const operations[] = {[HF_ACCESS_GET] = "GETFILESTATUS",
                                             [HF_ACCESS_MAKE_DIRECTORY] = "MKDIRS",
                                             [HF_ACCESS_SET_OWNER] = "SETOWNER",
                                             [HF_ACCESS_SET_MODE] = "SETPERMISSION"};

    hf_hdfs_url_begin(op, op->name, operations[op->access_call]);
    if (op->access_call == HF_ACCESS_SET_OWNER) {
        name_add(op, "owner", op->access->owner);
        name_add(op, "group", op->access->group);
    } else if (op->access_call != HF_ACCESS_GET) {
        hf_hdfs_url_add(op, "&permission=%o", op->access->mode & 01777);
    }
    hf_hdfs_namenode_call(op, op->access_call == HF_ACCESS_GET ? "GET" : "PUT", access_done);
}

void hf_hdfs_access(struct hf_blob *blob, struct hf_blob_req *req, enum hf_access_call call,
                    const char *name, struct hf_file_access *access, hf_blob_cb cb)
{
    hf_blob_req_begin(blob, req, call == HF_ACCESS_GET ? HF_BLOB_READ : HF_BLOB_CREATE, 0, cb);
    struct hf_hdfs_op *op = hf_hdfs_op_new(hf_hdfs_of(blob), req, name);
    if (op == NULL)
        return;
    op->access_call = call;
    op->access = access;
    access_begin(op);
}
