/* base/md5.h: MD5 of data that arrives in pieces. Object stores list this checksum. */
#ifndef HF_BASE_MD5_H
#define HF_BASE_MD5_H

#include "base/bytes.h"

struct hf_md5;

/* NULL: out of memory, or no provider of OpenSSL has MD5. */
struct hf_md5 *hf_md5_new(void);
void hf_md5_free(struct hf_md5 *md5); /* accepts NULL */
void hf_md5_update(struct hf_md5 *md5, struct hf_bytes bytes);
/* The first 8 bytes of the digest of the data so far, to which more can be added. 0: out of memory. */
uint64_t hf_md5_prefix(const struct hf_md5 *md5);

#endif
