/* gc/formats/blank_files.h: a crash of a host can leave a state file of the right size that contains
 * only zeros. */
#ifndef HF_GC_FORMATS_BLANK_FILES_H
#define HF_GC_FORMATS_BLANK_FILES_H

#include "gc/formats/metadata.h"

/* No file that Flink or RocksDB writes begins with this many zeros. */
enum { HF_BLANK_HEAD_SIZE = 4096 };

/* False: user code has written the state, or RocksDB does not read the file, so zeros are no fault. */
bool hf_blank_is_fault(const struct hf_metadata_handle *handle);

/* `head` has at least HF_BLANK_HEAD_SIZE bytes, or is the whole file. */
bool hf_blank_is_head(struct hf_bytes head);

#endif
