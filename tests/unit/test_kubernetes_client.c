/* Calls to an API server that answers "try later", beside a clock that does not wait. */
#include "tests/lib/hf_test.h"

#include "backends/kubernetes/kubernetes_client.h"
#include "base/text.h"

#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { CALL_MS = 2000, HOLD_MS = 2000 };

struct server {
    int listener;
    pthread_t client;
    unsigned requests;
};

/* Holds the client's thread up, as a busy machine does. */
static void hold(int number)
{
    (void)number;
    poll(NULL, 0, HOLD_MS);
}

/* Refuses each request, and holds the client up while it pauses after the first one. Ends when the
 * listener is shut down. */
static void *serve(void *arg)
{
    static const char answer[] =
        "HTTP/1.1 429 Text\r\nRetry-After: 1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
    struct server *server = arg;
    char request[4096];
    int fd;

    while ((fd = accept(server->listener, NULL, NULL)) >= 0) {
        cr_assert_gt(read(fd, request, sizeof request), 0);
        cr_assert_eq(write(fd, answer, sizeof answer - 1), sizeof answer - 1);
        close(fd);
        if (server->requests++ == 0) {
            poll(NULL, 0, 300); /* of the second that the pause takes */
            pthread_kill(server->client, SIGUSR1);
        }
    }
    return NULL;
}

static void kubeconfig_write(const char *path, int port)
{
    FILE *file = fopen(path, "we");

    cr_assert_not_null(file);
    fprintf(file,
            "apiVersion: v1\nkind: Config\ncurrent-context: one\n"
            "contexts:\n- name: one\n  context: {cluster: c}\n"
            "clusters:\n- name: c\n  cluster: {server: \"http://127.0.0.1:%d\"}\n",
            port);
    cr_assert_eq(fclose(file), 0);
}

HF_TEST(kubernetes_client, tries_no_more_when_a_pause_has_taken_all_the_time)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct server server = {.listener = socket(AF_INET, SOCK_STREAM, 0), .client = pthread_self()};
    const struct sigaction action = {.sa_handler = hold, .sa_flags = SA_RESTART};
    socklen_t size = sizeof address;
    const char *folder = hf_test_folder();
    char path[300];
    struct hf_kube_client *client;
    struct hf_error err = {0};
    pthread_t thread;

    cr_assert_eq(bind(server.listener, (struct sockaddr *)&address, sizeof address), 0);
    cr_assert_eq(listen(server.listener, 8), 0);
    cr_assert_eq(getsockname(server.listener, (struct sockaddr *)&address, &size), 0);
    cr_assert_eq(sigaction(SIGUSR1, &action, NULL), 0);
    cr_assert_eq(pthread_create(&thread, NULL, serve, &server), 0);
    snprintf(path, sizeof path, "%s/config", folder);
    kubeconfig_write(path, ntohs(address.sin_port));

    const struct hf_kube_client_options options = {.kubeconfig = path, .call_ms = CALL_MS};
    struct hf_kube_call call = {.method = "GET", .path = "/version"};
    cr_assert_eq(hf_kube_client_open(&client, &options, &err), HF_OK, "%s", err.text);
    cr_expect_eq(hf_kube_call(client, &call, &err), HF_UNAVAILABLE);
    cr_expect_eq(call.code, 429, "%s", err.text);
    hf_kube_client_close(client);
    shutdown(server.listener, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(server.listener);
    hf_test_folder_remove(folder);
    cr_expect_eq(server.requests, 1);
}
