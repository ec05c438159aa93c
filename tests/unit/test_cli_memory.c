/* A command that has no memory for a part of what it stores does not store the rest. */
#include "tests/lib/hf_test.h"

#include "base/bytes.h"
#include "cli/dispatch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ALL_WENT_WELL = 99, TEXT_MAX = 2048 };

static char path[300];

static void contexts_write(const char *text)
{
    FILE *file = fopen(path, "we");

    cr_assert_not_null(file);
    fputs(text, file);
    cr_assert_eq(fclose(file), 0);
}

static void contexts_read(char out[TEXT_MAX])
{
    FILE *file = fopen(path, "re");

    cr_assert_not_null(file);
    out[fread(out, 1, TEXT_MAX - 1, file)] = '\0';
    fclose(file);
}

/* `holdfast context set three …`, in a process of its own, where allocation k fails. */
static int command_run(long k)
{
    const char *argv[] = {"holdfast",           "context", "set", "three",   "--endpoint",
                          "http://127.0.0.1:3", "-n",      "c",   "--quiet", NULL};
    int status = 0;
    pid_t child = fork();

    cr_assert_geq(child, 0);
    if (child == 0) {
        cr_assert_not_null(freopen("/dev/null", "w", stderr));
        hf_test_fail_allocation(k);
        int code = hf_cli_main(HF_COUNT_OF(argv) - 1, (char **)(uintptr_t)argv);
        _exit(hf_test_allocations_restore() ? code : ALL_WENT_WELL);
    }
    cr_assert_eq(waitpid(child, &status, 0), child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

HF_TEST(cli_memory, a_context_is_stored_whole_or_not_at_all)
{
    static const char before[] =
        "current: one\n"
        "contexts:\n"
        "  one: {endpoint: \"http://127.0.0.1:1\", namespace: a}\n"
        "  two: {endpoint: \"http://127.0.0.1:2\", namespace: b}\n";
    const char *folder = hf_test_folder();
    char whole[TEXT_MAX];
    char text[TEXT_MAX];
    int code = 0;

    setenv("XDG_CONFIG_HOME", folder, 1);
    snprintf(path, sizeof path, "%s/holdfast", folder);
    cr_assert_eq(mkdir(path, 0700), 0);
    snprintf(path, sizeof path, "%s/holdfast/contexts.yaml", folder);
    contexts_write(before);
    cr_assert_eq(command_run(-1), ALL_WENT_WELL);
    contexts_read(whole);
    for (long k = 0; code != ALL_WENT_WELL; k++) {
        contexts_write(before);
        code = command_run(k);
        contexts_read(text);
        cr_expect_str_eq(text, code == 0 || code == ALL_WENT_WELL ? whole : before,
                         "allocation %ld, exit code %d: %s", k, code, text);
    }
    hf_test_folder_remove(folder);
}
