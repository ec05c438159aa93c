/* Azure Blob Storage and Data Lake Storage: the registry row, and the advice in errors. */
#include "backends/azure/account.h"
#include "backends/azure/directory.h"
#include "backends/azure/protocol.h"
#include "backends/azure/sources.h"

#include <stdio.h>
#include <string.h>

#define ROLE "the role Storage Blob Data Contributor"

static const struct hf_object_advice azure_advice[] = {
    {"ContainerNotFound", 0, "; check the container in the URI"},
    {"InvalidResourceName", 0, "; check the container in the URI"},
    {"AuthenticationFailed", 0,
     "; the key or SAS is wrong or has expired, or this host's clock is wrong"},
    {"InvalidAuthenticationInfo", 0, "; the token has expired or is for another tenant"},
    {"AuthorizationPermissionMismatch", 0,
     "; assign " ROLE ", or use a SAS with permissions rcwdl"},
    {"AuthorizationFailure", 0,
     "; check the account's network rules and the scope of the credentials"},
    {"KeyBasedAuthenticationNotPermitted", 0, "; use a workload identity or a managed identity"},
    {"BlobArchived", 0, "; rehydrate the blob from the archive tier"},
    {"BlobBeingRehydrated", 0, "; wait until the blob has left the archive tier"},
    {"SnapshotsPresent", 0, "; delete the blob's snapshots first"},
    {NULL, 401, "; check azure.credentials"},
    {NULL, 403, "; check azure.credentials"},
    {"", 400, "; check that azure.endpoint is a Blob service"},
    {"", 404, "; check that azure.endpoint is a Blob service"},
    {NULL, 0, NULL},
};

static const struct hf_object_dialect azure_dialect = {
    .name = "azure",
    .protocol = &hf_azure_protocol,
    .request_id_field = "x-ms-request-id",
    .version_field = "x-ms-version-id",
    .copy_max = UINT64_MAX,
    .advice = azure_advice,
};

static enum hf_status account_open(struct hf_blob **out_blob, uv_loop_t *loop,
                                   const struct hf_azure_account *account, const char *prefix,
                                   struct hf_error *err)
{
    const struct hf_config *config = account->config;
    const struct hf_object_options options = {
        .dialect = &azure_dialect,
        .style = HF_OBJECT_PATH,
        .endpoint = account->endpoint,
        .endpoint_path = account->endpoint_path,
        .bucket = account->container,
        .prefix = prefix,
        .credentials = {.chain = &hf_azure_sources,
                        .chain_options = account,
                        .source = config->azure_credentials,
                        .file = config->azure_credentials_file,
                        .sts_endpoint = config->azure_authority_host},
        .ca_file = config->azure_ca_file,
        .proxy = config->azure_proxy,
        .connections_max = (unsigned)config->azure_connections,
        .request_ms = config->azure_timeout,
        .retry_ms = config->azure_retry_time,
        .part_bytes = config->azure_part_size,
    };

    return hf_object_store_open(out_blob, loop, &options, err);
}

static enum hf_status open_url(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                               const struct hf_backend_options *options, struct hf_error *err)
{
    const struct hf_uri uri = hf_uri_parse(url);
    const char *path = uri.path + (uri.path_size > 0);
    struct hf_azure_account account;
    char prefix[HF_OBJECT_PREFIX_MAX + 2]; /* a longer prefix remains too long, and is rejected */

    snprintf(prefix, sizeof prefix, "%.*s", (int)hf_path_size(path, 0), path);
    enum hf_status status = hf_azure_account_find(&account, &uri, options->config, err);
    if (status == HF_OK)
        status = account_open(out_blob, loop, &account, prefix, err);
    explicit_bzero(&account, sizeof account);
    return status;
}

const struct hf_backend hf_backend_azure = {
    .scheme = "abfss",
    .aliases = {"abfs", "wasbs", "wasb"},
    .canonical_authority = hf_azure_canonical_authority,
    .example = "abfss://container@account.dfs.core.windows.net/prefix",
    .kind = HF_BACKEND_OBJECT_STORE,
    .open = open_url,
    .bucket = &hf_object_store_bucket_ops,
    .lists_from_start = true,
    .remove_directory = hf_azure_remove_directory,
    .permissions = {.create = ROLE, .read = ROLE, .list = ROLE, .remove = ROLE},
    .soft_delete_remedy =
        "az storage account blob-service-properties update --account-name ACCOUNT "
        "--enable-delete-retention false",
};
