/* daemon/gc/collect_folder.h: the folder that several jobs have their checkpoints in. Jobs of one
 * folder are collected together (daemon/gc/collect_pass.h). */
#ifndef HF_DAEMON_GC_COLLECT_FOLDER_H
#define HF_DAEMON_GC_COLLECT_FOLDER_H

#include "base/bytes.h"

/* Identifies the folder; 0: it is not known. Slashes at the end do not count, but other spellings
 * of a folder give other numbers. That costs a second pass over the folder, and no file: each pass
 * reads all jobs that it finds there. */
uint64_t hf_collect_folder(const char *checkpoint_dir);

/* Requests to the storage that a sweep or plan of one job takes, as part of a pass: files is how
 * many the last one found, 0 if there was none. 0 for a folder on a disk. An estimate, from which
 * people can tell what gc.interval costs them. */
uint64_t hf_collect_requests(const char *checkpoint_dir, uint64_t files);

#endif
