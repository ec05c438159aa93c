/* The lists of storage backends and elections. */
#include "backends/registry.h"

#include "backends/election_standalone.h"
#include "backends/kubernetes/election_kubernetes.h"
#include "backends/s3/s3_schemes.h"
#include "backends/zookeeper/election_zookeeper.h"
#include "base/uri.h"

#include <stdio.h>
#include <string.h>

/* A test program defines an additional line here, before it includes this file. */
#ifndef HF_BACKENDS_MORE
#define HF_BACKENDS_MORE(X)
#endif

/* One line per backend. X(NAME) refers to the row hf_backend_NAME in the backend's directory. */
#define HF_BACKENDS(X) \
    X(file)            \
    X(s3)              \
    X(oss)             \
    X(azure)           \
    X(gcs)             \
    X(hdfs)            \
    X(memory)          \
    HF_BACKENDS_MORE(X)

#define DECLARATION(name) extern const struct hf_backend hf_backend_##name;
HF_BACKENDS(DECLARATION)
#define ADDRESS(name) &hf_backend_##name,
static const struct hf_backend *const backends[] = {HF_BACKENDS(ADDRESS)};

static const struct hf_backend *backend_of_scheme(const char *scheme)
{
    for (size_t i = 0; i < HF_COUNT_OF(backends); i++) {
        const struct hf_backend *backend = backends[i];
        if (strcmp(backend->scheme, scheme) == 0)
            return backend;
        for (size_t k = 0; k < HF_BACKEND_ALIASES_MAX && backend->aliases[k] != NULL; k++) {
            if (strcmp(backend->aliases[k], scheme) == 0)
                return backend;
        }
    }
    return NULL;
}

void hf_registry_prepare(const struct hf_config *config)
{
    for (size_t i = 0; i < HF_COUNT_OF(backends); i++) {
        if (backends[i]->prepare != NULL)
            backends[i]->prepare(config);
    }
}

static const char *resolve_alias(const char *scheme)
{
    const struct hf_backend *backend = backend_of_scheme(scheme);

    return backend != NULL ? backend->scheme : NULL;
}

static bool resolve_authority(const struct hf_uri *uri, char out[HF_URI_AUTHORITY_SIZE])
{
    const struct hf_backend *backend = backend_of_scheme(uri->scheme);

    return backend != NULL && backend->canonical_authority != NULL &&
           backend->canonical_authority(uri, out);
}

/* An incomplete row, or a scheme that two rows claim, aborts every program at startup. */
static void assert_complete(const struct hf_backend *backend)
{
    const struct hf_backend_permissions *permissions = &backend->permissions;

    hf_assert(backend->scheme != NULL && backend->example != NULL && backend->open != NULL);
    hf_assert(backend->kind >= HF_BACKEND_MEMORY);
    hf_assert((backend->kind == HF_BACKEND_OBJECT_STORE) == (backend->bucket != NULL));
    hf_assert((backend->kind == HF_BACKEND_FILE_SYSTEM) == (backend->rename != NULL));
    hf_assert((backend->kind == HF_BACKEND_FILE_SYSTEM) == (backend->list_folder != NULL));
    hf_assert((backend->kind == HF_BACKEND_FILE_SYSTEM) == (backend->access != NULL));
    hf_assert(backend->kind == HF_BACKEND_MEMORY ||
              (permissions->create != NULL && permissions->read != NULL &&
               permissions->list != NULL && permissions->remove != NULL));
    hf_assert(backend_of_scheme(backend->scheme) == backend);
    for (size_t k = 0; k < HF_BACKEND_ALIASES_MAX && backend->aliases[k] != NULL; k++)
        hf_assert(backend_of_scheme(backend->aliases[k]) == backend);
}

/* Runs before main, so that a program that can open a storage cannot compare URIs without the
 * aliases. The modules below backends/ see the aliases through base/uri.h. */
__attribute__((constructor)) static void registry_init(void)
{
    for (size_t i = 0; i < HF_COUNT_OF(backends); i++)
        assert_complete(backends[i]);
    hf_uri_set_alias_resolver(resolve_alias);
    hf_uri_set_authority_resolver(resolve_authority);
}

const struct hf_backend *hf_registry_find(const char *url)
{
    const struct hf_uri uri = hf_uri_parse(url);

    return backend_of_scheme(url[0] == '/' ? hf_backend_file.scheme : uri.scheme);
}

void hf_registry_examples(bool only_remote, char out[HF_REGISTRY_EXAMPLES_SIZE])
{
    const char *examples[HF_COUNT_OF(backends)];
    size_t count = 0;
    size_t used = 0;

    for (size_t i = 0; i < HF_COUNT_OF(backends); i++) {
        if (!only_remote || backends[i]->kind == HF_BACKEND_FILE_SYSTEM ||
            backends[i]->kind == HF_BACKEND_OBJECT_STORE)
            examples[count++] = backends[i]->example;
    }
    out[0] = '\0';
    for (size_t i = 0; i < count && used < HF_REGISTRY_EXAMPLES_SIZE; i++) {
        const char *separator = i + 1 < count ? ", " : " or ";
        used += (size_t)snprintf(out + used, HF_REGISTRY_EXAMPLES_SIZE - used, "%s%s",
                                 i > 0 ? separator : "", examples[i]);
    }
}

static bool is_built_in(const char *scheme)
{
    return backend_of_scheme(scheme) != NULL;
}

/* HF_OK: s3.schemes maps the scheme of `url`. HF_NOT_FOUND: it does not. HF_INVALID: the setting is
 * wrong, for whichever scheme. */
static enum hf_status mapping_check(const struct hf_config *config, const char *url,
                                    struct hf_error *err)
{
    const struct hf_uri uri = hf_uri_parse(url);
    struct hf_s3_mapping mapping;

    return config != NULL ? hf_s3_schemes_find(config, uri.scheme, is_built_in, &mapping, err)
                          : HF_NOT_FOUND;
}

static enum hf_status store_check(const struct hf_config *config, const char *url,
                                  struct hf_error *err)
{
    char examples[HF_REGISTRY_EXAMPLES_SIZE];
    enum hf_status mapped = mapping_check(config, url, err);

    if (mapped == HF_INVALID)
        return mapped;
    if (hf_registry_find(url) != NULL)
        return HF_OK;
    hf_registry_examples(false, examples);
    if (mapped == HF_OK)
        return hf_error_set(err, HF_INVALID,
                            "store: '%.100s' cannot hold the metadata store: s3.schemes is only "
                            "for checkpoint storage, because these services may not enforce "
                            "create-if-absent; use %s",
                            url, examples);
    return hf_error_set(err, HF_INVALID,
                        "store: '%.200s' is not a store URI that this build supports; use %s", url,
                        examples);
}

static enum hf_status backend_open(const struct hf_backend *backend, struct hf_blob **out_blob,
                                   uv_loop_t *loop, const char *url,
                                   const struct hf_backend_options *options, struct hf_error *err)
{
    enum hf_status status = backend->open(out_blob, loop, url, options, err);

    if (status == HF_OK)
        (*out_blob)->is_object_store = backend->kind == HF_BACKEND_OBJECT_STORE;
    return status;
}

enum hf_status hf_registry_blob_open(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                                     const struct hf_backend_options *options, struct hf_error *err)
{
    enum hf_status status = store_check(options->config, url, err);

    return status == HF_OK ? backend_open(hf_registry_find(url), out_blob, loop, url, options, err)
                           : status;
}

const struct hf_backend *hf_registry_find_storage(const char *url, const struct hf_config *config)
{
    const struct hf_backend *backend = hf_registry_find(url);

    return backend == NULL && mapping_check(config, url, NULL) != HF_NOT_FOUND ? &hf_backend_s3
                                                                               : backend;
}

enum hf_status hf_registry_storage_open(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                                        const struct hf_backend_options *options,
                                        struct hf_error *err)
{
    return mapping_check(options->config, url, NULL) == HF_OK
               ? backend_open(&hf_backend_s3, out_blob, loop, url, options, err)
               : hf_registry_blob_open(out_blob, loop, url, options, err);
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
        "election: '%.64s' is not supported by this build; use standalone, zookeeper or kubernetes",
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
    enum hf_status status = store_check(config, config->store, err);

    return status == HF_OK ? election_find(config->election, &kind, err) : status;
}
