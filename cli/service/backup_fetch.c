/* The call POST /v1/backup, which is repeated while another replica may take over. */
#include "cli/service/backup_fetch.h"

#include "cli/common/client.h"
#include "cli/common/output.h"

#include <unistd.h>

enum {
    TRIES = 3,
    /* How long, and how often, the next leader is looked for. */
    PATIENCE_MS = 30000,
    PAUSE_MS = 250,
};

struct fetch {
    struct hf_cli *cli;
    struct hf_backup_target *target;
    struct hf_cli_progress progress;
};

static enum hf_status on_bytes(void *arg, struct hf_bytes bytes, struct hf_error *err)
{
    struct fetch *f = arg;
    enum hf_status status = hf_backup_target_write(f->target, bytes, err);

    if (status == HF_OK)
        hf_cli_progress(&f->progress, f->target->reader.offset >> 20, 0);
    return status;
}

static enum hf_status fetch_once(struct fetch *f, struct hf_error *err)
{
    static const char *const headers[] = {NULL};
    struct hf_cli_stream stream = {.take = on_bytes, .arg = f};
    const struct hf_cli_request request = {
        .method = "POST", .path = "/v1/backup", .stream = &stream, .headers = headers};
    json_t *none;
    enum hf_status status = hf_backup_target_begin(f->target, err);

    return status == HF_OK ? hf_cli_send(f->cli, &request, &none, err) : status;
}

/* Whether it is worth asking again after an answer that broke off: another
 * replica takes over within seconds. */
static bool may_pass(enum hf_status status)
{
    return status == HF_UNAVAILABLE || status == HF_NOT_LEADER || status == HF_LIMIT;
}

enum hf_status hf_backup_fetch(struct hf_cli *cli, struct hf_backup_target *target,
                               struct hf_error *err)
{
    struct fetch f = {.cli = cli, .target = target, .progress = {.what = "MiB"}};
    uint64_t until_ms = 0;
    int begun = 0;

    enum hf_status status = fetch_once(&f, err);
    while (may_pass(status)) {
        if (target->reader.offset > 0) {
            begun++;
            until_ms = hf_clock_now_ms() + PATIENCE_MS;
        }
        if (begun == TRIES || hf_clock_now_ms() >= until_ms)
            break;
        usleep(PAUSE_MS * 1000);
        status = fetch_once(&f, err);
    }
    hf_cli_progress_end(&f.progress);
    return status;
}
