/* `holdfast token`: draws a token and prints the line of the access file that
 * lets it in (docs/security.md). Asks no daemon.
 *
 *   $ holdfast token ops admin '*' --save ops.token >>/etc/holdfast/access
 *
 * The line has the token's digest only. A token that is in the file already is
 * taken, so that the line can be made for one from elsewhere. */
#include "base/hash.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/verbs.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum { TOKEN_BYTES = 24, TOKEN_MIN = 16 };

/* The file is made for its owner alone, and never written twice. */
static enum hf_status token_save(const char *path, const char *token, struct hf_error *err)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;

    if (file == NULL)
        return hf_error_set(err, HF_INVALID, "--save %s: %s", path, strerror(errno));
    hf_cli_print(file, "%s\n", token);
    if (fclose(file) == 0)
        return HF_OK;
    unlink(path);
    return hf_error_set(err, HF_INVALID, "--save %s: it cannot be written", path);
}

static enum hf_status token_take(const char *path, char *token, size_t size, struct hf_error *err)
{
    uint8_t drawn[TOKEN_BYTES];

    if (path != NULL && access(path, F_OK) == 0) {
        enum hf_status status = hf_cli_token_read(path, token, size, err);
        if (status == HF_OK && strlen(token) < TOKEN_MIN)
            status = hf_error_set(err, HF_INVALID, "--save %s: a token has at least %d characters",
                                  path, TOKEN_MIN);
        return status;
    }
    hf_random_bytes(drawn, sizeof drawn);
    hf_hex_encode(drawn, sizeof drawn, token);
    return path != NULL ? token_save(path, token, err) : HF_OK;
}

int hf_cmd_token(struct hf_cli *cli)
{
    static const char *const roles[] = {"jobmanager", "read-only", "admin"};
    const char *path = cli->opt.save;
    char token[HF_CLI_TOKEN_MAX];
    char digest[2 * sizeof(struct hf_hash) + 1];
    struct hf_error err = {0};
    const char *role = NULL;

    for (size_t i = 0; i < HF_COUNT_OF(roles); i++)
        if (strcasecmp(roles[i], cli->args[1]) == 0)
            role = roles[i];
    if (role == NULL)
        hf_error_set(&err, HF_INVALID, "'%s' is no role: jobmanager, read-only or admin",
                     cli->args[1]);
    else if (cli->args[0][strcspn(cli->args[0], " \t\r\n#\"'")] != '\0' || cli->args[0][0] == '\0')
        hf_error_set(&err, HF_INVALID, "'%s' is no name: it has a blank, a quote or a #",
                     cli->args[0]);
    else if (strcmp(cli->args[2], "*") != 0 && strchr(cli->args[2], '/') == NULL)
        hf_error_set(
            &err, HF_INVALID,
            "'%s' are no clusters: say '*', or NAMESPACE/CLUSTER, each of which may end in "
            "'*'",
            cli->args[2]);
    else
        token_take(path, token, sizeof token, &err);
    if (err.status != HF_OK)
        return hf_cli_fail(&err);
    struct hf_hash hash = hf_hash_of(HF_BYTES_OF_STRING(token));
    hf_hex_encode(hash.bytes, sizeof hash.bytes, digest);
    if (path == NULL)
        hf_cli_print(stderr, "token: %s\n", token);
    const char *quote = strchr(cli->args[2], ' ') != NULL ? "\"" : "";
    hf_cli_print(cli->out, "%s %s %s%s%s token-sha256 %s\n", cli->args[0], role, quote,
                 cli->args[2], quote, digest);
    return 0;
}

const struct hf_cli_command hf_command_token = {
    .name = "token",
    .args = "WHO jobmanager|read-only|admin CLUSTERS",
    .summary = "draws a token, and prints the line of the daemon's access file that lets it in",
    .run = hf_cmd_token,
    .options = HF_CLI_DAEMON "namespace all-namespaces no-headers yes save",
    .outputs = "wide json name",
    .examples = {{"token ops admin '*' --save ops.token >> /etc/holdfast/access",
                  "lets somebody in who may do everything"},
                 {"token ops admin '*' --save ops.token >>access",
                  "for who runs the installation"}},
};
