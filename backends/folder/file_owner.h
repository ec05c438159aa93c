/* backends/folder/file_owner.h: the error for a directory store that this user may not access. */
#ifndef HF_BACKENDS_FOLDER_FILE_OWNER_H
#define HF_BACKENDS_FOLDER_FILE_OWNER_H

#include "base/error.h"

/* For EACCES: says whose the path is, or the folder above it that keeps us out, and how to give the
 * store to the present user. The status in err is HF_UNAVAILABLE. */
void hf_file_owner_refused(const char *store, const char *path, struct hf_error *err);

#endif
