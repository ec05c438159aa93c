/* backends/folder/blob_folder.h: the folder that a folder store keeps its objects in. Only the
 * store itself (blob_file.c) includes this; each part has a file of its own:
 *
 *   blob_folder.c        folders, made and flushed; what is said of a failure
 *   blob_folder_claim.c  the start: locks, and what dead processes left
 *   blob_folder_space.c   room on a full disk
 *   blob_folder_write.c  files on their way to becoming objects
 *   blob_folder_reuse.c  files of removed records that are written into again
 *   blob_folder_list.c   lists of objects
 *
 * All but the claim and the release run on worker threads. */
#ifndef HF_BACKENDS_FOLDER_BLOB_FOLDER_H
#define HF_BACKENDS_FOLDER_BLOB_FOLDER_H

#include "backends/folder/file_owner.h"
#include "store/blob.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

enum {
    HF_FOLDER_PATH_MAX = 4096,
    /* Beyond these, a create in an older folder flushes its parent again. */
    HF_FOLDER_KNOWN_MAX = 64,
    /* Spare files that are kept, and the bytes of the largest: some MiB at most, of which a disk
     * that becomes full gets all back. */
    HF_FOLDER_SPARES_MAX = 1024,
    HF_FOLDER_SPARE_SIZE_MAX = 16 * 1024
};

/* The file tmp/<number>; of size 0: none. */
struct hf_folder_spare {
    uint64_t number;
    uint32_t size;
};

/* One for each open store, used by all its threads. What is neither atomic nor below `lock` does
 * not change once hf_folder_claim has returned. */
struct hf_folder {
    char path[HF_FOLDER_PATH_MAX / 2];
    /* `lock` in the folder: held exclusively by a daemon that stands alone, shared by replicas. */
    int lock_fd;
    /* Of replicas: the locked file tmp/<token>. While it is locked, other processes leave the
     * temporary files of this one alone. */
    int alive_fd;
    /* Of replicas: 32 hex digits that begin the names of this process's temporary files; "" when
     * alone. */
    char token[33];
    _Atomic uint64_t last_temp;
    /* A flush of a folder failed: every call is refused until the process starts again. */
    _Atomic bool poisoned;
    uint64_t ballast_bytes;
    /* The ballast is not on the disk: it was given up, or there was no room to make it. */
    _Atomic bool ballast_is_out;
    /* How often the ballast was given up. Several writes may meet the full disk together; one of
     * them removes the file, and the others see by this number that there is room to try again. */
    _Atomic uint64_t ballast_releases;
    bool has_spares;
    /* How often a file was written into again. */
    _Atomic uint64_t rewrites;
    /* Held while the ballast or folders are made or removed, and for the fields below. */
    pthread_mutex_t lock;
    /* Paths of folders that are durable in their parents, so that a create need not flush those
     * again. A ring: the oldest is replaced. */
    char *known[HF_FOLDER_KNOWN_MAX];
    unsigned known_next;
    /* A ring as well. */
    struct hf_folder_spare spares[HF_FOLDER_SPARES_MAX];
    unsigned spare_next;
};

/* One call to the store, as far as the folder has to do with it. */
struct hf_folder_call {
    struct hf_folder *folder;
    /* The daemon cannot do without it: it may use the room of the ballast. */
    bool uses_reserve;
    /* The folder's counter when this call last looked at it. */
    uint64_t ballast_releases;
    /* Gets the results, and the text of a failure: nobody else looks at it meanwhile. */
    struct hf_blob_req *req;
};

/* ------------------------------------------------------------------------------- paths, failures */

/* The path of an object; `out` holds HF_FOLDER_PATH_MAX bytes, here and below. */
void hf_folder_path(const struct hf_folder *folder, const char *name, char *out);
void hf_folder_parent(const char *path, char *out);
/* "what 'path': error" as the call's error; error is an errno. EACCES also sets req->denied, and
 * the text then says whose the path is and how to give it away. Returns the status. */
enum hf_status hf_folder_fail(struct hf_folder_call *call, enum hf_status status, const char *what,
                              const char *path, int error);
/* The disk, or the user's part of it. */
bool hf_folder_is_full(int error);

/* --------------------------------------------------------------------------------------- flushes */

/* A descriptor of the folder, to flush it; -1 with errno. */
int hf_folder_open(const char *path);
/* The same, with the folder and those above it made and durable before. An object in a folder whose
 * own name is not durable would be lost with it, whatever was flushed of the object. */
int hf_folder_open_made(struct hf_folder *folder, const char *path);
/* Flushes and closes, the latter also after a failure; 0, or -1 with errno. A failure poisons: the
 * kernel forgets what it could not write, so a later flush that succeeds would prove nothing. */
int hf_folder_flush(struct hf_folder *folder, int fd, const char *path);
/* Refuses every later call, and logs the first reason. There is no way back but a new process. */
void hf_folder_poison(struct hf_folder *folder, const char *path, int error);

/* ------------------------------------------------------------------------------------------ room */

/* Removes the ballast. True when that, or another thread's removal since the call last looked, made
 * room: then the write is worth another try. */
bool hf_folder_space_release(struct hf_folder_call *call);
/* Makes the ballast: at the start from any free space, later only when twice as much is free, so
 * that making it does not fill the disk again. */
void hf_folder_space_make(struct hf_folder *folder, bool at_start);
/* While the ballast is out, the room it left is for writes with uses_reserve only: the rest is
 * refused with HF_FULL until the ballast is back. Tries to make it first, so the first write after
 * somebody has cleaned up the disk goes through. */
enum hf_status hf_folder_space_check(struct hf_folder_call *call);

/* ---------------------------------------------------------------------------------------- writing */

/* Opens a new file "tmp/<n>", or "tmp/<token>-<n>" in a folder that is shared. -1 with errno. */
int hf_folder_temp_open(struct hf_folder *folder, char *out_path);
/* Writes the whole body; 0, or -1 with errno. An object with uses_reserve gives up the ballast when
 * the disk is full, and continues at the byte where it stopped. */
int hf_folder_write(struct hf_folder_call *call, int fd, struct hf_bytes body);
/* hf_folder_fail with HF_FULL or HF_UNAVAILABLE, which both promise that nothing was written: only
 * for failures before an object has its name. On a full disk it also deletes the spare files. */
enum hf_status hf_folder_fail_write(struct hf_folder_call *call, const char *what, const char *path,
                                    int error);
/* The complete and flushed temporary file gets its name, durably. The temporary name is gone
 * afterwards in any case. HF_EXISTS: the name is taken. HF_UNKNOWN: it may be durable or not. */
enum hf_status hf_folder_publish(struct hf_folder_call *call, const char *temp, const char *name);

/* ------------------------------------------------------------------------------------ spare files */

/* Decides whether there will be any: on file systems where it was measured to help, and never in a
 * shared folder, where another process might read the file by its old name. */
void hf_folder_spares_begin(struct hf_folder *folder, bool shared);
/* Whether the file of an object of this name and size may be written into after its removal. */
bool hf_folder_may_be_spare(const struct hf_folder *folder, const char *name, uint64_t size);
/* Before an object is removed: saves its file, by a second name. *out has size 0 if it goes. */
void hf_folder_spare_save(struct hf_folder *folder, const char *name, const char *path,
                          struct hf_folder_spare *out);
/* The removal is durable, and the file may be written into. A spare of size 0 is fine, here and
 * below. */
void hf_folder_spare_add(struct hf_folder *folder, const struct hf_folder_spare *spare);
/* The removal failed. */
void hf_folder_spare_drop(const struct hf_folder *folder, const struct hf_folder_spare *spare);
/* Opens a spare file of exactly this size, to write an object of that name. The caller publishes
 * out_path or deletes it. Its bytes are durable by fdatasync. -1: there is none. */
int hf_folder_spare_open(struct hf_folder *folder, const char *name, size_t size, char *out_path);
/* Deletes all of them: at the end, and when the disk is full. */
void hf_folder_spares_clear(struct hf_folder *folder);

/* ----------------------------------------------------------------------------------------- lists */

/* Adds the objects whose names begin with the prefix, after the name `after`, to the request, in
 * the order of their names. */
enum hf_status hf_folder_list(struct hf_folder_call *call, const char *prefix, const char *after);

/* --------------------------------------------------------------------------------- start and end */

/* Makes the folder, or takes the one that is there, and removes what dead processes left in tmp/.
 * The struct is zeroed before, except for ballast_bytes.
 * HF_INVALID, HF_UNAVAILABLE, HF_FULL, HF_EXISTS (another process holds the lock), with a text that
 * says what to change. Release the folder in any case. */
HF_MUST_USE enum hf_status hf_folder_claim(struct hf_folder *folder, const char *path, bool shared,
                                           struct hf_error *err);
/* Makes the checks of an exclusive claim, but writes nothing and holds no lock. With `shared`, a
 * daemon may be using the folder. */
HF_MUST_USE enum hf_status hf_folder_inspect(struct hf_folder *folder, const char *path,
                                             bool shared, struct hf_error *err);
/* After the last thread has ended. Closing a descriptor releases its lock. */
void hf_folder_release(struct hf_folder *folder);

#endif
