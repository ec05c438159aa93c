#include "cli/common/daemon_api.h"

#include "cli/common/client.h"

static enum hf_status get(void *arg, const char *path, json_t **out, struct hf_error *err)
{
    return hf_cli_get(arg, path, out, err);
}

static enum hf_status get_bytes(void *arg, const char *path, const char *digest, struct hf_buf *out,
                                struct hf_error *err)
{
    const struct hf_cli_request request = {.method = "GET", .path = path, .payload = out};
    json_auto_t *answer = NULL;

    return digest != NULL ? hf_cli_get_bytes(arg, path, digest, out, err)
                          : hf_cli_send(arg, &request, &answer, err);
}

struct hf_daemon_api hf_cli_daemon_api(struct hf_cli *cli)
{
    return (struct hf_daemon_api){.get = get, .get_bytes = get_bytes, .arg = cli};
}
