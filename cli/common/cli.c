#include "cli/common/cli.h"

#include <stdarg.h>

void hf_cli_warn(const char *format, ...)
{
    va_list args;

    hf_cli_print(stderr, "holdfast: warning: ");
    va_start(args, format);
    hf_cli_vprint(stderr, format, args);
    va_end(args);
    fputc('\n', stderr);
}

int hf_cli_fail(const struct hf_error *err)
{
    hf_cli_print(stderr, "holdfast: %s\n", err->text);
    return hf_status_exit(err->status);
}

int hf_cli_refuse(enum hf_status status, const char *format, ...)
{
    struct hf_error err;
    va_list args;

    va_start(args, format);
    hf_error_vset(&err, status, format, args);
    va_end(args);
    return hf_cli_fail(&err);
}

int hf_cli_end(enum hf_status status, struct hf_error *err)
{
    if (status == HF_OK)
        return 0;
    err->status = status;
    return hf_cli_fail(err);
}
