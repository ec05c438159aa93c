/* `holdfast token` (docs/operations/security.md). */
#include "base/hash.h"
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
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
    return hf_error_set(err, HF_INVALID, "--save %s: cannot write the file", path);
}

static enum hf_status token_take(const char *path, char *token, size_t size, struct hf_error *err)
{
    uint8_t drawn[TOKEN_BYTES];

    if (path != NULL && access(path, F_OK) == 0) {
        enum hf_status status = hf_cli_token_read(path, token, size, err);
        if (status == HF_OK && strlen(token) < TOKEN_MIN)
            status =
                hf_error_set(err, HF_INVALID,
                             "--save %s: the token in this file must have at least %d characters",
                             path, TOKEN_MIN);
        return status;
    }
    hf_random_bytes(drawn, sizeof drawn);
    hf_hex_encode(drawn, sizeof drawn, token);
    return path != NULL ? token_save(path, token, err) : HF_OK;
}

/* Prints no access rule: in an access file, it would refer to a token that was never saved. */
static int dry_run(struct hf_cli *cli, const char *path)
{
    char token[HF_CLI_TOKEN_MAX];
    char directory[PATH_MAX];
    struct hf_error err;
    bool exists = access(path, F_OK) == 0;
    const struct hf_cli_change change = {
        .action = exists ? "Reuse" : "Generate", .count = 1, .unit = "token", .scope = path};

    snprintf(directory, sizeof directory, "%s", path);
    if (exists && token_take(path, token, sizeof token, &err) != HF_OK)
        return hf_cli_fail(&err);
    if (!exists && access(dirname(directory), W_OK | X_OK) != 0)
        return hf_cli_refuse(HF_INVALID, "--save %s: %s", path, strerror(errno));
    return hf_cli_dry_run(cli, &change);
}

static int run_token(struct hf_cli *cli)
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
        hf_error_set(&err, HF_INVALID, "'%s' is not a role; use jobmanager, read-only or admin",
                     cli->args[1]);
    else if (cli->args[0][strcspn(cli->args[0], " \t\r\n#\"'")] != '\0' || cli->args[0][0] == '\0')
        hf_error_set(&err, HF_INVALID,
                     "'%s' is not a valid name: it is empty, or contains a space, a quote or #",
                     cli->args[0]);
    else if (strcmp(cli->args[2], "*") != 0 && strchr(cli->args[2], '/') == NULL)
        hf_error_set(&err, HF_INVALID,
                     "'%s' is not a cluster pattern; use '*' or NAMESPACE/CLUSTER, where each part "
                     "may end in "
                     "'*'",
                     cli->args[2]);
    else if (cli->opt.dry_run && path != NULL)
        return dry_run(cli, path);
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
    .args = "NAME jobmanager|read-only|admin CLUSTERS",
    .summary = "Generate a token and print its access rule",
    .description =
        "Append the rule to the daemon's access file; it contains only the token's digest. "
        "CLUSTERS is '*' or NAMESPACE/CLUSTER, where each part may end in '*'. Without --save, "
        "the token is printed on stderr. The command does not contact the daemon.",
    .run = run_token,
    .options = "save",
    .changes = true,
    .rules = {{"dry-run", .needs = "save"}},
    .examples = {{"token ops admin '*' --save ops.token >>/etc/holdfast/access",
                  "Add an administrator"},
                 {"token flink jobmanager 'prod/*' --save flink.token >>/etc/holdfast/access",
                  "Admit the JobManagers of the namespace prod"}},
};
