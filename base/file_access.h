/* base/file_access.h: the owner, the group and the mode of a file or directory. */
#ifndef HF_BASE_FILE_ACCESS_H
#define HF_BASE_FILE_ACCESS_H

#include <stdbool.h>

enum { HF_FILE_ACCESS_NAME_SIZE = 128 };

struct hf_file_access {
    /* Names on HDFS, and decimal IDs on a mounted file system. */
    char owner[HF_FILE_ACCESS_NAME_SIZE];
    char group[HF_FILE_ACCESS_NAME_SIZE];
    unsigned mode;
    bool is_directory;
};

#endif
