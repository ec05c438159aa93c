/* maintenance/storage/work_dir_owner.h: chooses the owner of a `.holdfast` that root creates. The
 * daemon uses the directory only if it is the owner (docs/decisions/0018). */
#ifndef HF_MAINTENANCE_STORAGE_WORK_DIR_OWNER_H
#define HF_MAINTENANCE_STORAGE_WORK_DIR_OWNER_H

#include "backends/common/new_entry.h"

#include <pwd.h>

bool hf_user_is_in_group(const struct passwd *user, gid_t group);

/* `directory` is the descriptor of the parent. False: the rules of new_entry.h apply. */
bool hf_work_dir_owner(int directory, struct hf_new_access *out);
/* Whether a `.holdfast` that this process creates in the directory gets the owner that root would choose. */
bool hf_work_dir_may_create(const char *directory);

#endif
