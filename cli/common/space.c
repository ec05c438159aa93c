#include "cli/common/space.h"

#include "base/date.h"
#include "cli/common/follow_up.h"
#include "cli/common/output.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"

enum { DATE_SIZE = 32, DAY_S = 24 * 3600 };

/* The last storage that may retain deleted objects decides. */
static struct hf_files_retention retention_of(const struct hf_cli_space *space)
{
    struct hf_files_retention all = {HF_FILES_FREED, 0};
    size_t count = space->storages != NULL ? space->storages->count : 0;

    for (size_t i = 0; space->deleted_bytes > 0 && i <= count; i++) {
        struct hf_gc_files *files = i < count ? space->storages->open[i] : space->files;
        if (files == NULL || files == hf_files_folder())
            continue;
        struct hf_files_retention one = hf_files_object_retention(files);
        if (one.kind != HF_FILES_FREED)
            all = one;
    }
    return all;
}

static uint64_t purge_ms(const struct hf_cli_space *space)
{
    return (space->trashed_ms != 0 ? space->trashed_ms : hf_clock_wall_ms()) + HF_CLI_PURGE_MS;
}

static const char *purge_date(const struct hf_cli_space *space, char out[DATE_SIZE])
{
    return hf_date_text(purge_ms(space), HF_DATE_RFC3339, out, DATE_SIZE);
}

const char *hf_cli_trash_arguments(const struct hf_cli *cli, const char *option, const char *folder,
                                   char out[HF_CLI_TRASH_ARGUMENTS_SIZE])
{
    hf_auto_buf struct hf_buf line = HF_BUF(HF_CLI_TRASH_ARGUMENTS_SIZE);

    hf_cli_location_add(&line, option, folder);
    hf_cli_access_add(cli, HF_ACCESS_STORAGE, &line);
    snprintf(out, HF_CLI_TRASH_ARGUMENTS_SIZE, "%s",
             hf_buf_append_u8(&line, 0) ? (const char *)line.data + 1 : "DIR");
    return out;
}

void hf_cli_purge_command_print(const struct hf_cli *cli, const char *arguments)
{
    char sources[HF_CLI_ACCESS_SIZE];
    hf_auto_buf struct hf_buf unrelated = HF_BUF(HF_CLI_ACCESS_SIZE);

    hf_cli_options_add(cli, "unrelated", &unrelated);
    hf_cli_print(cli->out, "`holdfast gc purge %s%s%s`", arguments,
                 hf_cli_access_text(cli, HF_ACCESS_SOURCES, sources),
                 hf_buf_append_u8(&unrelated, 0) ? (const char *)unrelated.data : "");
}

void hf_cli_space_print(struct hf_cli *cli, const struct hf_cli_space *space)
{
    const struct hf_files_retention retention = retention_of(space);
    char bytes[32];
    char date[DATE_SIZE];

    hf_cli_bytes((json_int_t)space->deleted_bytes, bytes);
    switch (retention.kind) {
    case HF_FILES_FREED:
        hf_cli_print(cli->out, "Freed %s.", bytes);
        break;
    case HF_FILES_VERSIONED:
        hf_cli_print(cli->out,
                     "Deleted %s, which the bucket retains as object versions until a lifecycle "
                     "rule removes them.",
                     bytes);
        break;
    case HF_FILES_SOFT_DELETED:
        hf_cli_print(cli->out, "Deleted %s, which the bucket retains for %u day(s) (soft delete).",
                     bytes, (unsigned)((retention.seconds + DAY_S - 1) / DAY_S));
        break;
    case HF_FILES_NOT_CHECKED:
        hf_cli_print(cli->out,
                     "Deleted %s; not checked: whether the bucket retains deleted objects "
                     "(versioning or soft delete).",
                     bytes);
        break;
    }
    if (space->held_bytes > 0)
        hf_cli_print(cli->out, " The trash still holds %s, which cannot be purged yet.",
                     hf_cli_bytes((json_int_t)space->held_bytes, bytes));
    if (space->trash_bytes > 0) {
        hf_cli_print(cli->out, " The trash holds %s%s until you run ",
                     space->held_bytes > 0 ? "another " : "",
                     hf_cli_bytes((json_int_t)space->trash_bytes, bytes));
        hf_cli_purge_command_print(cli, space->purge_arguments);
        if (purge_ms(space) > hf_clock_wall_ms())
            hf_cli_print(cli->out, ", which keeps it until %s unless you add `--older-than 0s`",
                         purge_date(space, date));
        hf_cli_print(cli->out, ".");
    }
    if (space->archive_bytes > 0)
        hf_cli_print(cli->out, " The local archive holds %s until you delete it.",
                     hf_cli_bytes((json_int_t)space->archive_bytes, bytes));
    hf_cli_print(cli->out, "\n");
}

json_t *hf_cli_space_json(json_t *object, const struct hf_cli_space *space)
{
    static const char *const names[] = {[HF_FILES_FREED] = NULL,
                                        [HF_FILES_VERSIONED] = "versioning",
                                        [HF_FILES_SOFT_DELETED] = "soft_delete",
                                        [HF_FILES_NOT_CHECKED] = "not_checked"};
    const struct hf_files_retention retention = retention_of(space);
    char date[DATE_SIZE];

    json_object_set_new(
        object, "space",
        json_pack("{s:I, s:I, s:s?, s:I, s:s?, s:I}", "deleted_bytes",
                  (json_int_t)space->deleted_bytes, "freed_bytes",
                  (json_int_t)(retention.kind == HF_FILES_FREED ? space->deleted_bytes : 0),
                  "retained_by", names[retention.kind], "trash_bytes",
                  (json_int_t)space->trash_bytes, "trash_until",
                  space->trash_bytes > 0 ? purge_date(space, date) : NULL, "archive_bytes",
                  (json_int_t)space->archive_bytes));
    return object;
}
