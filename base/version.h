/* The commit that this program was built from. The version number is the macro HF_VERSION. */
#ifndef HF_BASE_VERSION_H
#define HF_BASE_VERSION_H

#define HF_COMMIT_UNKNOWN "unknown"

/* 12 hex digits, followed by "-dirty" if tracked files were modified, or HF_COMMIT_UNKNOWN.
 * base/version.cmake generates the definition. */
const char *hf_version_commit(void);

#endif
