/* gc/formats/blank_files.h: a crash of a host can leave a state file of the right size that contains
 * only zeros, or whose end does. */
#ifndef HF_GC_FORMATS_BLANK_FILES_H
#define HF_GC_FORMATS_BLANK_FILES_H

#include "gc/formats/ha_files.h"

/* No stream that Flink or RocksDB writes begins with this many zeros. A merged file may, because its
 * first segment can be raw state. */
enum { HF_BLANK_HEAD_SIZE = 4096 };

/* False: user code has written the state, or RocksDB does not read the file, so zeros are no fault. */
bool hf_blank_is_fault(const struct hf_metadata_handle *handle);

/* `head` has at least HF_BLANK_HEAD_SIZE bytes, or is the whole file. */
bool hf_blank_is_head(struct hf_bytes head);

/* Bytes of a file that must contain data according to its format. */
struct hf_blank_probe {
    /* The bytes to read. size is at most HF_BLANK_HEAD_SIZE, and 0 if the format has no such bytes. */
    uint64_t at;
    uint32_t size;
    /* The bytes may be zeros in an intact file too. hf_blank_is_in_change_set then decides. */
    bool is_changelog;
    uint64_t change_set;
};

/* `bytes` were read for the probe. False if they are incomplete. */
bool hf_blank_probe_is_zero(const struct hf_blank_probe *probe, struct hf_bytes bytes);

/* The first bytes of a handle. Its size is 0 for raw state and for RocksDB's OPTIONS. */
struct hf_blank_probe hf_blank_head_of(const struct hf_state_file *file);

/* For several handles of one file: keeps the head that is nearer to its start. */
void hf_blank_head_merge(struct hf_blank_probe *head, const struct hf_blank_probe *other);

/* The last such bytes of a handle. */
struct hf_blank_probe hf_blank_probe_of(const struct hf_state_file *file);

/* For several handles of one file: keeps the probe that is nearer to its end. */
void hf_blank_probe_merge(struct hf_blank_probe *probe, const struct hf_blank_probe *other);

/* Reads a changelog file from its start. Sets *out_is_blank if the file has only zeros from one of the
 * counts or lengths of that change set onwards. Returns the source's failure. */
HF_MUST_USE enum hf_status hf_blank_is_in_change_set(const struct hf_metadata_source *source,
                                                     uint64_t change_set, bool *out_is_blank,
                                                     struct hf_error *err);

#endif
