/* Files of removed records that are written into again. A new file costs two commits of the file
 * system's journal: one for its size, which the flush of the file waits for, and one for its name.
 * A file that has its size already costs the second alone, and on ext4 the create takes about half
 * the time. With another size nothing would be won, so only a file of exactly that size is taken;
 * most records of a job are equally long.
 *
 *   a record is removed     its file gets a second name below tmp/, loses the first, and the folder is
 *                           flushed. From then on no loss of power brings the first name back, and the
 *                           file is spare.
 *   a record is created     in a spare file as in a new one
 *
 * Nobody may read a file meanwhile by its old name. Other processes could, so replicas that share a
 * folder do without; a thread of our own sees by `rewrites` that it has to read again. */
#include "backends/folder/blob_file.h"
#include "backends/folder/blob_folder.h"

#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

/* Where it was measured to help, and in memory, where tests are. File systems that copy on write
 * would win nothing, and NFS may show an old file to others. */
void hf_folder_spares_begin(struct hf_folder *folder, bool shared)
{
    struct statfs fs;

    folder->has_spares =
        !shared && statfs(folder->path, &fs) == 0 &&
        (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC || fs.f_type == TMPFS_MAGIC);
}

bool hf_folder_may_be_spare(const struct hf_folder *folder, const char *name, uint64_t size)
{
    return folder->has_spares && strncmp(name, "log/", 4) == 0 && size > 0 &&
           size <= HF_FOLDER_SPARE_SIZE_MAX;
}

static void spare_path(const struct hf_folder *folder, const struct hf_folder_spare *spare,
                       char *out)
{
    char name[64];

    snprintf(name, sizeof name, "tmp/%" PRIu64, spare->number);
    hf_folder_path(folder, name, out);
}

void hf_folder_spare_drop(const struct hf_folder *folder, const struct hf_folder_spare *spare)
{
    char path[HF_FOLDER_PATH_MAX];

    if (spare->size == 0)
        return;
    spare_path(folder, spare, path);
    hf_file_calls.unlink(path);
}

/* A file with a further name is somebody's copy by links. While the ballast is out, room is needed
 * more than time. */
void hf_folder_spare_save(struct hf_folder *folder, const char *name, const char *path,
                          struct hf_folder_spare *out)
{
    char temp[HF_FOLDER_PATH_MAX];
    struct stat st;

    *out = (struct hf_folder_spare){0};
    if (!hf_folder_may_be_spare(folder, name, 1) || atomic_load(&folder->ballast_is_out) ||
        lstat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_nlink != 1 ||
        !hf_folder_may_be_spare(folder, name, (uint64_t)st.st_size))
        return;
    struct hf_folder_spare spare = {atomic_fetch_add(&folder->last_temp, 1), (uint32_t)st.st_size};
    spare_path(folder, &spare, temp);
    if (hf_file_calls.link(path, temp) == 0)
        *out = spare;
}

void hf_folder_spare_add(struct hf_folder *folder, const struct hf_folder_spare *spare)
{
    if (spare->size == 0)
        return;
    pthread_mutex_lock(&folder->lock);
    struct hf_folder_spare *slot = &folder->spares[folder->spare_next++ % HF_FOLDER_SPARES_MAX];
    struct hf_folder_spare oldest = *slot;
    *slot = *spare;
    pthread_mutex_unlock(&folder->lock);
    hf_folder_spare_drop(folder, &oldest);
}

static struct hf_folder_spare spare_of_size(struct hf_folder *folder, size_t size)
{
    struct hf_folder_spare found = {0};

    pthread_mutex_lock(&folder->lock);
    for (size_t i = 0; i < HF_FOLDER_SPARES_MAX && found.size == 0; i++) {
        if (folder->spares[i].size != size)
            continue;
        found = folder->spares[i];
        folder->spares[i].size = 0;
    }
    pthread_mutex_unlock(&folder->lock);
    return found;
}

int hf_folder_spare_open(struct hf_folder *folder, const char *name, size_t size, char *out_path)
{
    struct stat st;

    if (!hf_folder_may_be_spare(folder, name, size))
        return -1;
    struct hf_folder_spare spare = spare_of_size(folder, size);
    if (spare.size == 0)
        return -1;
    spare_path(folder, &spare, out_path);
    int fd = hf_file_calls.open(out_path, O_WRONLY | O_CLOEXEC, 0);
    if (fd >= 0 && fstat(fd, &st) == 0 && st.st_nlink == 1 && (size_t)st.st_size == size) {
        atomic_fetch_add(&folder->rewrites, 1);
        return fd;
    }
    if (fd >= 0)
        close(fd);
    hf_file_calls.unlink(out_path);
    return -1;
}

void hf_folder_spares_clear(struct hf_folder *folder)
{
    for (size_t i = 0; i < HF_FOLDER_SPARES_MAX; i++) {
        pthread_mutex_lock(&folder->lock);
        struct hf_folder_spare spare = folder->spares[i];
        folder->spares[i].size = 0;
        pthread_mutex_unlock(&folder->lock);
        hf_folder_spare_drop(folder, &spare);
    }
}
