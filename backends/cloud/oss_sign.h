/* backends/cloud/oss_sign.h: signs requests to Aliyun OSS, with version 4 (HMAC-SHA256, for one region
 * and day) or the older version 1 (HMAC-SHA1). Pure: no clock, no socket.
 *
 * Version 4 resembles AWS's (s3_sign.h). The differences:
 *   - the names of algorithm and scope
 *   - the signed path has the bucket in it, even when the host's name has it as well
 *   - a query's name without a value has no '='
 *   - only content-type, content-md5 and all x-oss-... headers are signed
 */
#ifndef HF_BACKENDS_CLOUD_OSS_SIGN_H
#define HF_BACKENDS_CLOUD_OSS_SIGN_H

#include "backends/cloud/s3_sign.h"

enum {
    HF_OSS_DATE_SIZE = 30, /* "Sun, 06 Nov 1994 08:49:37 GMT" and the end */
};

/* Value of x-oss-content-sha256. OSS signs no hash of the body; Content-MD5 protects it instead. */
#define HF_OSS_UNSIGNED_PAYLOAD "UNSIGNED-PAYLOAD"

/* Seconds since 1970 as a Date header has them (RFC 9110, 5.6.7). */
void hf_oss_date(uint64_t seconds, char out[HF_OSS_DATE_SIZE]);

/* The value of the Authorization header, as a string in out, which is emptied before. False: no
 * memory, a secret that is too long, or out's limit is passed. */
HF_MUST_USE bool hf_oss_sign_v4(const struct hf_s3_signing *signing, struct hf_buf *out);
HF_MUST_USE bool hf_oss_sign_v1(const struct hf_s3_signing *signing, struct hf_buf *out);

#endif
