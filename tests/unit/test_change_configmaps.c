/* Removes ConfigMaps at an API server that allows no deletion, while memory runs out. */
#include "tests/lib/hf_test.h"

#include "base/memory.h"
#include "maintenance/orphans/change_set.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct server {
    int listener;
    unsigned tries;     /* deletions with dryRun */
    unsigned deletions; /* without */
};

/* Whether a request is there with its body. */
static bool is_whole(const char *request)
{
    const char *body = strstr(request, "\r\n\r\n");
    const char *size = strcasestr(request, "\r\nContent-Length:");

    return body != NULL && (size == NULL || strlen(body + 4) >= strtoul(size + 17, NULL, 10));
}

static void *serve(void *arg)
{
    static const char map[] =
        "{\"metadata\": {\"namespace\": \"n\", \"name\": \"m\", \"uid\": \"u\", "
        "\"resourceVersion\": \"7\"}}";
    struct server *server = arg;
    char text[8192];
    int fd;

    while ((fd = accept(server->listener, NULL, NULL)) >= 0) {
        size_t size = 0;
        ssize_t n = 1;
        text[0] = '\0';
        while (n > 0 && !is_whole(text)) {
            n = read(fd, text + size, sizeof text - 1 - size);
            size += n > 0 ? (size_t)n : 0;
            text[size] = '\0';
        }
        bool deletes = strncmp(text, "DELETE ", 7) == 0;
        if (deletes)
            *(strstr(text, "\"dryRun\":[\"All\"]") != NULL ? &server->tries : &server->deletions) +=
                1;
        dprintf(fd, "HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s",
                deletes ? "403 No" : "200 OK", deletes ? 2 : sizeof map - 1, deletes ? "{}" : map);
        close(fd);
    }
    return NULL;
}

static struct hf_kube_client *client_open(const char *folder, int port)
{
    char config[300];
    struct hf_kube_client *client;
    struct hf_error err = {0};

    snprintf(config, sizeof config, "%s/config", folder);
    FILE *file = fopen(config, "we");
    cr_assert_not_null(file);
    fprintf(file,
            "current-context: one\ncontexts: [{name: one, context: {cluster: c}}]\n"
            "clusters: [{name: c, cluster: {server: \"http://127.0.0.1:%d\"}}]\n",
            port);
    cr_assert_eq(fclose(file), 0);
    const struct hf_kube_client_options options = {.kubeconfig = config, .call_ms = 2000};
    cr_assert_eq(hf_kube_client_open(&client, &options, &err), HF_OK, "%s", err.text);
    return client;
}

static enum hf_status gone(void *arg, const json_t *map, json_t *now, json_t **out_next,
                           struct hf_error *err)
{
    (void)arg, (void)map, (void)now, (void)err;
    *out_next = NULL;
    return HF_OK;
}

HF_TEST(change_configmaps, a_try_deletes_nothing_when_memory_runs_out)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct server server = {.listener = socket(AF_INET, SOCK_STREAM, 0)};
    socklen_t size = sizeof address;
    const char *folder = hf_test_folder();
    pthread_t thread;

    json_set_alloc_funcs(hf_malloc, hf_free);
    cr_assert_eq(bind(server.listener, (struct sockaddr *)&address, sizeof address), 0);
    cr_assert_eq(listen(server.listener, 8), 0);
    cr_assert_eq(getsockname(server.listener, (struct sockaddr *)&address, &size), 0);
    cr_assert_eq(pthread_create(&thread, NULL, serve, &server), 0);
    struct hf_kube_client *client = client_open(folder, ntohs(address.sin_port));
    json_t *maps = json_pack("[{s:s, s:s}]", "namespace", "n", "name", "m");

    int failed = 1;
    for (long k = 0; failed; k++) {
        struct hf_change_set set = {.whole = true};
        hf_test_fail_allocation(k);
        enum hf_status status = hf_change_maps(&set, client, maps, false, gone, NULL, NULL);
        failed = hf_test_allocations_restore();
        cr_expect_neq(status, HF_OK, "allocation %ld", k);
    }
    json_decref(maps);
    hf_kube_client_close(client);
    shutdown(server.listener, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(server.listener);
    hf_test_folder_remove(folder);
    cr_expect_gt(server.tries, 0);
    cr_expect_eq(server.deletions, 0);
}
