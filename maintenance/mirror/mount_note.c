#include "maintenance/mirror/mount_note.h"

#include "base/uri.h"
#include "maintenance/mirror/layout.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"

#include <stdio.h>
#include <string.h>

void hf_mirror_mount_note_init(struct hf_mirror_mount_note *note, const char *to,
                               const char *cluster, const char *state_dir)
{
    const char *top = hf_uri_local_path(to);
    char prefix[HF_MIRROR_PREFIX_SIZE];
    char digest[HF_DIGEST_SIZE];

    *note = (struct hf_mirror_mount_note){.target = ""};
    hf_mirror_prefix_of_cluster(cluster, prefix);
    if (top == NULL || hf_gc_path(note->target, NULL, "%.*s/%s", (int)hf_path_size(top, 0), top,
                                  prefix) != HF_OK) {
        note->target[0] = '\0';
        return;
    }
    hf_digest_of(HF_BYTES_OF_STRING(note->target), digest);
    if (state_dir == NULL ||
        hf_gc_path(note->file, NULL, "%s/mirror-mounts/%.32s", state_dir, digest) != HF_OK)
        note->file[0] = '\0';
}

static void note_read(struct hf_mirror_mount_note *note)
{
    FILE *file = fopen(note->file, "re");

    note->mount[0] = '\0';
    if (file == NULL)
        return;
    note->mount[fread(note->mount, 1, sizeof note->mount - 1, file)] = '\0';
    (void)fclose(file);
}

enum hf_status hf_mirror_mount_require(struct hf_mirror_mount_note *note, struct hf_error *err)
{
    char present[HF_GC_FILES_PATH_MAX];

    note_read(note);
    if (note->mount[0] == '\0' || !hf_mount_point_of(note->target, present) ||
        strlen(present) >= strlen(note->mount) ||
        (strcmp(present, "/") != 0 && !hf_path_is_below(note->mount, present)))
        return HF_OK;
    return hf_error_set(err, HF_UNAVAILABLE,
                        "the mirror was on the file system at %.150s, which is not mounted. Mount "
                        "it; or, to start a new mirror without it, delete %.200s",
                        note->mount, note->file);
}

/* A mount that has vanished during the run keeps its note. */
void hf_mirror_mount_remember(struct hf_mirror_mount_note *note)
{
    char present[HF_GC_FILES_PATH_MAX];

    if (note->file[0] == '\0' || !hf_mount_point_of(note->target, present) ||
        strcmp(present, "/") == 0 || hf_mirror_mount_require(note, NULL) != HF_OK ||
        strcmp(present, note->mount) == 0)
        return;
    if (hf_files_folder_create(note->file, HF_BYTES_OF_STRING(present), HF_FILES_PRIVATE, NULL) !=
        HF_EXISTS)
        return;
    FILE *file = fopen(note->file, "we");
    if (file == NULL)
        return;
    (void)fputs(present, file);
    (void)fclose(file);
}

bool hf_mirror_mount_is_doubtful(const struct hf_mirror_mount_note *note)
{
    char present[HF_GC_FILES_PATH_MAX];

    return (hf_path_is_below(note->target, "/mnt") || hf_path_is_below(note->target, "/media")) &&
           hf_mount_point_of(note->target, present) && strcmp(present, "/") == 0;
}
