/* cli/service/backup_contents.h: reads and describes a backup file. */
#ifndef HF_CLI_SERVICE_BACKUP_CONTENTS_H
#define HF_CLI_SERVICE_BACKUP_CONTENTS_H

#include "backends/tools/backup_file.h"
#include "cli/common/cli.h"

enum { HF_BACKUP_DATE_SIZE = 32 };

/* "2026-12-23 19:34:00 UTC" */
const char *hf_backup_date(uint64_t ms, char out[HF_BACKUP_DATE_SIZE]);
/* A path as a JSON string. A path that is not UTF-8 is percent-encoded. */
json_t *hf_backup_path_json(const char *path);

/* Opens and verifies the file. Also after a failure, close *out_file unless it is NULL, and call
 * hf_backup_file_release. */
HF_MUST_USE enum hf_status hf_backup_open(const char *path, FILE **out_file,
                                          struct hf_backup_file *out, struct hf_error *err);
json_t *hf_backup_json(const char *path, const struct hf_backup_file *b);
/* Reports on stderr the job graphs that the backup lacks, if there are any. */
void hf_backup_warn_unusable(const struct hf_backup_file *b);

#endif
