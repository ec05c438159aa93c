#include "znode/edit.h"

#include "znode/client.h"
#include "znode/fence.h"

/* In the fence, session ID 0 means "no leader". Administrative changes use another unused ID. */
#define NO_SESSION UINT64_MAX

static enum hf_status prepare(struct hf_znode_core *core, struct hf_znode_edit *edit,
                              struct hf_znode_write *write)
{
    static const struct hf_znode_auth anonymous = {0};
    const struct hf_znode_caller caller = {.is_administrator = true,
                                           .auth = &anonymous,
                                           .login = &edit->login,
                                           .now_ms = core->times.wall_ms,
                                           .quotas = core->options.quotas};
    struct hf_znode_asker asker = {NO_SESSION, HF_ZNODE_ROLE_OWNER, hf_znode_session_is_connected,
                                   core};
    struct hf_keyspace pending = hf_znode_core_pending(core);
    struct hf_znode_request request;

    if (!hf_znode_decode(edit->frame, &request) || request.type != HF_ZNODE_OP_MULTI)
        return HF_INVALID;
    enum hf_status status = hf_znode_prepare(write, pending, &request, &caller);
    edit->is_fenced = status == HF_OK && write->txn.op_count > 0 &&
                      core->options.config->door_fence &&
                      hf_znode_fence(pending, &request, &asker) != 0;
    if (edit->is_fenced) {
        core->fenced++;
        request.error = HF_ZNODE_NO_AUTH;
        status = hf_znode_prepare(write, pending, &request, &caller);
    }
    edit->error = write->error != HF_ZNODE_OK ? write->error : write->part_error;
    edit->failed_part = write->error != HF_ZNODE_OK ? UINT32_MAX : write->failed_part;
    return status;
}

void hf_znode_core_edit(struct hf_znode_core *core, struct hf_znode_edit *edit)
{
    struct hf_znode_call *call = hf_znode_call_new(NULL, HF_ZNODE_CALL_EDIT, (struct hf_bytes){0});

    hf_znode_core_enter(core);
    edit->status = call != NULL ? prepare(core, edit, &call->write) : HF_NO_MEMORY;
    if (call != NULL && edit->status == HF_OK) {
        call->edit = edit;
        hf_znode_call_record(core, call, NO_SESSION, "released", core->times.wall_ms);
        hf_znode_call_submit(core, call);
    } else {
        if (call != NULL)
            hf_znode_call_free(call);
        edit->done(edit);
    }
    hf_znode_core_leave(core);
}
