/* Turns `store` and `election` into open backends. Each has a row in a table. A bucket has options
 * of its own, and a function here that fills them. HDFS and the elections read their settings
 * themselves. */
#include "backends/registry.h"

#include "backends/hdfs/blob_hdfs.h"
#include "backends/common/blob_memory.h"
#include "backends/oss/blob_oss.h"
#include "backends/s3/blob_s3.h"
#include "backends/kubernetes/election_kubernetes.h"
#include "backends/election_standalone.h"
#include "backends/zookeeper/election_zookeeper.h"

#include <stdio.h>
#include <string.h>

static enum hf_status open_file(struct hf_blob **out_blob, uv_loop_t *loop, const char *rest,
                                const struct hf_registry_options *options, struct hf_error *err)
{
    /* file:///path has an empty host; file:/path is allowed as well (RFC 8089). */
    if (strncmp(rest, "//", 2) == 0)
        rest += 2;
    return hf_blob_file_open(out_blob, loop, rest, &options->folder, err);
}

static enum hf_status open_memory(struct hf_blob **out_blob, uv_loop_t *loop, const char *rest,
                                  const struct hf_registry_options *options, struct hf_error *err)
{
    (void)rest;
    (void)options;
    return hf_blob_memory_open(out_blob, loop, err);
}

typedef enum hf_status (*bucket_open)(struct hf_blob **out_blob, uv_loop_t *loop,
                                      const struct hf_object_options *options,
                                      struct hf_error *err);

/* Opens "//bucket/prefix"; a '/' at the end is dropped. The store itself checks both names: a
 * bucket that does not fit becomes "", which it refuses by name. */
static enum hf_status open_bucket(struct hf_blob **out_blob, uv_loop_t *loop, const char *scheme,
                                  const char *rest, struct hf_object_options options,
                                  bucket_open open, struct hf_error *err)
{
    char bucket[256];
    char prefix[HF_OBJECT_PREFIX_MAX + 2];

    if (strncmp(rest, "//", 2) != 0)
        return hf_error_set(err, HF_INVALID, "store: '%s:%.200s' is not %s://bucket/prefix", scheme,
                            rest, scheme);
    rest += 2;
    size_t size = strcspn(rest, "/");
    snprintf(bucket, sizeof bucket, "%.*s", (int)(size < sizeof bucket ? size : 0), rest);
    snprintf(prefix, sizeof prefix, "%s", rest[size] == '/' ? rest + size + 1 : "");
    size = strlen(prefix);
    if (size > 0 && prefix[size - 1] == '/')
        prefix[size - 1] = '\0';
    options.bucket = bucket;
    options.prefix = prefix;
    return open(out_blob, loop, &options, err);
}

/* The settings of S3 and OSS have the same names behind "s3." and "oss.", with few exceptions. */
#define OBJECT_OPTIONS(config, dialect, style, token)                                          \
    (struct hf_object_options)                                                                 \
    {                                                                                          \
        .endpoint = (config)->dialect##_endpoint, .region = (config)->dialect##_region,        \
        .address_style = (config)->dialect##_##style,                                          \
        .credentials =                                                                         \
            {                                                                                  \
                .source = (config)->dialect##_credentials,                                     \
                .access_key = (config)->dialect##_access_key,                                  \
                .secret_key = (config)->dialect##_secret_key,                                  \
                .session_token = (config)->dialect##_##token,                                  \
                .file = (config)->dialect##_credentials_file,                                  \
                .profile = (config)->dialect##_profile,                                        \
                .sts_endpoint = (config)->dialect##_sts_endpoint,                              \
                .metadata_endpoint = (config)->dialect##_metadata_endpoint,                    \
            },                                                                                 \
        .ca_file = (config)->dialect##_ca_file, .proxy = (config)->dialect##_proxy,            \
        .connections_max = (unsigned)(config)->dialect##_connections,                          \
        .request_ms = (config)->dialect##_timeout, .retry_ms = (config)->dialect##_retry_time, \
        .part_bytes = (config)->dialect##_part_size,                                           \
    }

static enum hf_status open_s3(struct hf_blob **out_blob, uv_loop_t *loop, const char *rest,
                              const struct hf_registry_options *options, struct hf_error *err)
{
    struct hf_object_options s3 = OBJECT_OPTIONS(options->config, s3, path_style, session_token);

    return open_bucket(out_blob, loop, "s3", rest, s3, hf_blob_s3_open, err);
}

static enum hf_status open_oss(struct hf_blob **out_blob, uv_loop_t *loop, const char *rest,
                               const struct hf_registry_options *options, struct hf_error *err)
{
    struct hf_object_options oss =
        OBJECT_OPTIONS(options->config, oss, address_style, security_token);

    oss.is_internal = options->config->oss_internal != 0;
    oss.signature = options->config->oss_signature;
    return open_bucket(out_blob, loop, "oss", rest, oss, hf_blob_oss_open, err);
}

static enum hf_status open_hdfs(struct hf_blob **out_blob, uv_loop_t *loop, const char *rest,
                                const struct hf_registry_options *options, struct hf_error *err)
{
    /* hdfs://nameservice/path: the name is not resolved; hdfs.namenodes has the addresses. */
    if (strncmp(rest, "//", 2) != 0 || strchr(rest + 2, '/') == NULL)
        return hf_error_set(err, HF_INVALID,
                            "store: 'hdfs:%.200s' is not hdfs://nameservice/folder", rest);
    return hf_blob_hdfs_open(out_blob, loop, strchr(rest + 2, '/'), options->plain, options->config,
                             err);
}

static const struct {
    const char *scheme;
    enum hf_status (*open)(struct hf_blob **out_blob, uv_loop_t *loop, const char *rest,
                           const struct hf_registry_options *options, struct hf_error *err);
} blob_table[] = {
    {"file", open_file}, {"memory", open_memory}, {"s3", open_s3},
    {"oss", open_oss},   {"hdfs", open_hdfs},
};

/* The index of the store's kind in blob_table. A bare path is a file:// URL. */
static enum hf_status blob_find(const char *url, size_t *out, struct hf_error *err)
{
    size_t scheme_size = strcspn(url, ":");

    for (*out = 0; *out < HF_COUNT_OF(blob_table); ++*out) {
        const char *scheme = blob_table[*out].scheme;
        if (url[0] == '/' || (url[scheme_size] == ':' && strlen(scheme) == scheme_size &&
                              memcmp(scheme, url, scheme_size) == 0))
            return HF_OK;
    }
    return hf_error_set(err, HF_INVALID,
                        "store: '%.200s' names no store that this build knows; use file:///path, "
                        "s3://bucket/prefix, oss://bucket/prefix or hdfs://nameservice/folder (or "
                        "\"memory:\", in quotes, which forgets everything at its end)",
                        url);
}

enum hf_status hf_registry_blob_open(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                                     const struct hf_registry_options *options,
                                     struct hf_error *err)
{
    size_t kind;
    enum hf_status status = blob_find(url, &kind, err);

    return status == HF_OK ? blob_table[kind].open(
                                 out_blob, loop, url[0] == '/' ? url : url + strcspn(url, ":") + 1,
                                 options, err)
                           : status;
}

static const struct {
    const char *name;
    enum hf_status (*open)(struct hf_lease **out_lease, uv_loop_t *loop,
                           const struct hf_config *config, const struct hf_lease_listener *listener,
                           struct hf_error *err);
} election_table[] = {
    {"standalone", hf_election_standalone_open},
    {"zookeeper", hf_election_zookeeper_open},
    {"kubernetes", hf_election_kubernetes_open},
};

static enum hf_status election_find(const char *name, size_t *out, struct hf_error *err)
{
    for (*out = 0; *out < HF_COUNT_OF(election_table); ++*out) {
        if (strcmp(election_table[*out].name, name) == 0)
            return HF_OK;
    }
    return hf_error_set(
        err, HF_INVALID,
        "election: '%.64s' is not known to this build; use standalone, zookeeper or "
        "kubernetes",
        name);
}

enum hf_status hf_registry_election_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                         const struct hf_config *config,
                                         const struct hf_lease_listener *listener,
                                         struct hf_error *err)
{
    size_t kind;
    enum hf_status status = election_find(config->election, &kind, err);

    return status == HF_OK ? election_table[kind].open(out_lease, loop, config, listener, err)
                           : status;
}

enum hf_status hf_registry_check(const struct hf_config *config, struct hf_error *err)
{
    size_t kind;
    enum hf_status status = blob_find(config->store, &kind, err);

    return status == HF_OK ? election_find(config->election, &kind, err) : status;
}
