#include "base/md5.h"

#include "base/assert.h"

#include <openssl/evp.h>
#include <string.h>

/* A checksum is no security function, so a FIPS host may take MD5 from another provider. */
struct hf_md5 *hf_md5_new(void)
{
    EVP_MD *type = EVP_MD_fetch(NULL, "MD5", "-fips");
    EVP_MD_CTX *context = type != NULL ? EVP_MD_CTX_new() : NULL;

    if (context != NULL && EVP_DigestInit_ex(context, type, NULL) != 1) {
        EVP_MD_CTX_free(context);
        context = NULL;
    }
    EVP_MD_free(type);
    return (struct hf_md5 *)context;
}

void hf_md5_free(struct hf_md5 *md5)
{
    EVP_MD_CTX_free((EVP_MD_CTX *)md5);
}

void hf_md5_update(struct hf_md5 *md5, struct hf_bytes bytes)
{
    int ok = EVP_DigestUpdate((EVP_MD_CTX *)md5, bytes.data, bytes.size);
    hf_assert(ok == 1);
}

uint64_t hf_md5_prefix(const struct hf_md5 *md5)
{
    EVP_MD_CTX *copy = EVP_MD_CTX_new();
    uint8_t digest[EVP_MAX_MD_SIZE];
    uint64_t prefix = 0;

    if (copy != NULL && EVP_MD_CTX_copy_ex(copy, (const EVP_MD_CTX *)md5) == 1 &&
        EVP_DigestFinal_ex(copy, digest, NULL) == 1)
        memcpy(&prefix, digest, sizeof prefix);
    EVP_MD_CTX_free(copy);
    return prefix;
}
