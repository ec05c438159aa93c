/* bin/holdfast of the CLI archive. This static program starts lib/holdfast with the archive's own
 * dynamic loader and libraries, so the host's C library does not matter.
 *
 * Everything is passed to the loader as an argument. The environment stays unchanged, because
 * kubeconfig exec plugins inherit it and must load the host's libraries. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

enum { EXIT_INTERNAL = 70 }; /* as in base/status.h */

static int fail(const char *path)
{
    fprintf(stderr,
            "holdfast: cannot start %s: %s. bin/holdfast needs the rest of the extracted archive: "
            "create a symbolic link to it instead of a copy.\n",
            path, strerror(errno));
    return EXIT_INTERNAL;
}

int main(int argc, char **argv)
{
    /* The path that was given to execve(2). Unlike /proc/self/exe, it is always available. */
    const char *called = (const char *)getauxval(AT_EXECFN);
    char directory[PATH_MAX];
    char loader[PATH_MAX + 32];
    char program[PATH_MAX + 32];

    if (argc < 1 || called == NULL)
        return EXIT_INTERNAL;
    char *slash = realpath(called, directory) != NULL ? strrchr(directory, '/') : NULL;
    if (slash == NULL)
        return fail(called);
    *slash = '\0';
    snprintf(loader, sizeof loader, "%s/../lib/ld.so", directory);
    snprintf(program, sizeof program, "%s/../lib/holdfast", directory);

    /* The loader expands $ORIGIN to the program's directory. A literal path would be split at any
     * colon in it. */
    const char *first[] = {loader,    "--inhibit-cache", "--library-path",
                           "$ORIGIN", "--preload",       "libholdfast-nss.so",
                           "--argv0", argv[0],           program};
    size_t count = sizeof first / sizeof first[0];
    char **arguments = calloc(count + (size_t)argc, sizeof *arguments);

    if (arguments == NULL)
        return fail(loader);
    memcpy(arguments, first, sizeof first);
    memcpy(arguments + count, argv + 1, (size_t)argc * sizeof *arguments); /* with the NULL */
    execv(loader, arguments);
    int code = fail(loader);
    free(arguments);
    return code;
}
