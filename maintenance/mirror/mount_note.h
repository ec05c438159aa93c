/* maintenance/mirror/mount_note.h: a command has no metadata store, so it notes the mount point of its
 * target in the user's state directory. A later run can then recognize that the mount is absent. */
#ifndef HF_MAINTENANCE_MIRROR_MOUNT_NOTE_H
#define HF_MAINTENANCE_MIRROR_MOUNT_NOTE_H

#include "gc/paths.h"

struct hf_mirror_mount_note {
    char target[HF_GC_FILES_PATH_MAX]; /* "": the mirror is not local */
    char file[HF_GC_FILES_PATH_MAX];   /* "": there is no state directory */
    char mount[HF_GC_FILES_PATH_MAX];  /* "": none is known */
};

/* `cluster` selects the directory of a namespace, which may be a mount of its own. `state_dir` may be
 * NULL. */
void hf_mirror_mount_note_init(struct hf_mirror_mount_note *note, const char *to,
                               const char *cluster, const char *state_dir);
/* HF_UNAVAILABLE: the file system that the target was on is not mounted. */
HF_MUST_USE enum hf_status hf_mirror_mount_require(struct hf_mirror_mount_note *note,
                                                   struct hf_error *err);
/* Notes the present mount. A state directory that cannot be written is no failure. */
void hf_mirror_mount_remember(struct hf_mirror_mount_note *note);
/* Whether the target is below /mnt or /media, but on the root file system. Without a note, only this
 * suggests an absent mount. */
bool hf_mirror_mount_is_doubtful(const struct hf_mirror_mount_note *note);

#endif
