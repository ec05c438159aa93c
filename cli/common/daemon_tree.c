#include "cli/common/daemon_tree.h"

#include "cli/common/client.h"
#include "cli/common/daemon_api.h"

#include <curl/curl.h>
#include <string.h>

bool hf_daemon_tree_is_named(const char *hosts)
{
    size_t size = strlen(HF_DAEMON_TREE);

    return hosts != NULL && strncmp(hosts, HF_DAEMON_TREE, size) == 0 &&
           (hosts[size] == '\0' || hosts[size] == '@');
}

/* All requests share a connection. */
static enum hf_status tree_send(void *arg, const char *path, const char *body, json_t **out,
                                struct hf_error *err)
{
    const struct hf_cli_request request = {
        .method = body != NULL ? "POST" : "GET", .path = path, .body = body};
    const struct hf_daemon_tree *tree = arg;
    struct hf_cli *cli = tree->cli;
    void *before = cli->connection;

    cli->connection = tree->connection;
    enum hf_status status = hf_cli_send(cli, &request, out, err);
    cli->connection = before;
    return status;
}

static enum hf_status tree_get(void *arg, const char *path, json_t **out, struct hf_error *err)
{
    return tree_send(arg, path, NULL, out, err);
}

enum hf_status hf_daemon_tree_open(struct hf_daemon_tree *tree, struct hf_cli *cli,
                                   const char *hosts, struct hf_error *err)
{
    const struct hf_daemon_api api = {.get = tree_get, .post = tree_send, .arg = tree};
    enum hf_status status = HF_OK;

    if (tree->znodes.name[0] == '\0') {
        hf_daemon_tree_close(tree);
        curl_global_init(CURL_GLOBAL_DEFAULT);
        tree->cli = cli;
        tree->connection = curl_easy_init();
        status = hf_daemon_znodes_open(&tree->znodes, &api, err);
    }
    if (status == HF_OK && strchr(hosts, '@') != NULL && strcmp(hosts, tree->znodes.name) != 0)
        return hf_error_set(err, HF_CONFLICT,
                            "%.100s is another installation than %s at %s; select it with "
                            "--endpoint or --holdfast-context",
                            hosts, tree->znodes.name, cli->answered);
    return status;
}

void hf_daemon_tree_close(struct hf_daemon_tree *tree)
{
    if (tree->connection != NULL)
        curl_easy_cleanup(tree->connection);
    hf_daemon_znodes_close(&tree->znodes);
    *tree = (struct hf_daemon_tree){0};
}

const char *hf_daemon_tree_find(struct hf_cli *cli, const char *name)
{
    const struct hf_daemon_api api = hf_cli_daemon_api(cli);

    return hf_daemon_znodes_find(&api, name);
}

bool hf_daemon_tree_has_clusters(struct hf_cli *cli)
{
    return hf_daemon_tree_find(cli, "") != NULL;
}
