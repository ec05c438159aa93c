/* base/config.h: every setting of holdfastd in one table, from which come the
 * struct, the defaults, the parser, the bounds and docs/reference/settings.md.
 *
 * The kind of a row determines how its value is parsed, documented and checked by the doctor:
 *
 *   UINT, BYTES, MSEC    a number from `low` to `high`
 *   BOOL                 `low` is 0 and `high` is 1
 *   STRING               text; for this and all following kinds, `low` and `high` limit the length
 *   SECRET               text that is never printed
 *   LIST                 entries separated by commas, or by semicolons as in Flink
 *   LONG_STRING, LONG_LIST
 *                        the same for values with an entry for each cluster or namespace. The
 *                        field points to a text that lives as long as the process
 *   ADDRESS              host:port; a URL is accepted too
 *   LISTEN_ADDRESS       an ADDRESS to bind; localhost:port and :port are accepted too
 *   STORAGE_URI          its scheme is made canonical (base/uri.h)
 *   FILE, SECRET_FILE, CERTIFICATE_FILE, CA_FILE
 *                        the path of an input file; see enum hf_config_file_kind
 *   CHOICE("a, b", "synonym=a, other=b")
 *                        one of the values, in any letter case
 *   BACKEND_CHOICE(...)  a CHOICE that its backend validates, so that a wrong value for an unused
 *                        backend does not prevent startup
 *
 * A description is plain text in complete sentences, for operators.
 *
 * Order of calls: hf_config_init, then the sources, of which the later one wins
 * (hf_config_load, hf_config_environment, hf_config_set), then hf_config_imply
 * and hf_config_check, once each. After that the daemon only reads the struct.
 */
#ifndef HF_BASE_CONFIG_H
#define HF_BASE_CONFIG_H

#include "base/error.h"

#include <stdint.h>
#include <stdio.h>

/* Bytes. Every text but a long one has a field of HF_CONFIG_TEXT_MAX, NUL included, so `high` of a
 * STRING is at most one less. A larger file is refused: the path may name a device without an end. */
enum {
    HF_CONFIG_TEXT_MAX = 1024,
    HF_CONFIG_SECRET_MAX = 8192, /* the field of a SECRET, for temporary tokens */
    HF_CONFIG_LONG_MAX = 4 * 1024 * 1024,
    HF_CONFIG_FILE_MAX = 16 * 1024 * 1024,
};

/* A test plants rows of its own here, before it includes this file. */
#ifndef HF_CONFIG_MORE
#define HF_CONFIG_MORE(X)
#endif

/* For the table: sizes in bytes, times in milliseconds. */
#define HF_KIB (1024ull)
#define HF_MIB (1024ull * 1024)
#define HF_SEC (1000ull)
#define HF_DAY (86400ull * 1000)

#define HF_CREDENTIAL_SOURCES \
    "auto, static, environment, file, web-identity, container, instance, anonymous"
#define HF_AZURE_CREDENTIAL_SOURCES                                                 \
    "auto, account-key, sas, file, workload-identity, client-secret, environment, " \
    "managed-identity, anonymous"

/* clang-format off: a table is read by its columns. */
/*    kind   field                  key                       default            low     high */
#define HF_CONFIG_TABLE(X)                                                                         \
    X(LISTEN_ADDRESS, listen, "listen", "127.0.0.1:7070", 1, 255,                                  \
      "IP address and port for JobManagers and the CLI. The only accepted host name is "           \
      "localhost. Port 0 selects a free port. A non-loopback address requires TLS and an access "  \
      "file.")                                                                                     \
    X(STRING, listen_port_file, "listen.port-file", "", 0, 1023,                                   \
      "File to which the daemon writes the port in use. Startup fails if the file cannot be "      \
      "written.")                                                                                  \
    X(ADDRESS, advertise, "advertise", "", 0, 255,                                                 \
      "The host:port to which standbys redirect clients. Every client must be able to reach it. "  \
      "If empty, the value of listen is used, with the host name in place of 0.0.0.0.")            \
    X(CERTIFICATE_FILE, tls_certificate, "listen.tls.certificate-file", "", 0, 1023,               \
      "PEM file with the server certificate, followed by its intermediate certificates. Enables "  \
      "TLS and requires listen.tls.key-file. Both files are reloaded when they change; if they "   \
      "do not match, the last valid pair stays in use.")                                           \
    X(SECRET_FILE, tls_key, "listen.tls.key-file", "", 0, 1023,                                    \
      "PEM file with the private key of the server certificate.")                                  \
    X(CA_FILE, tls_client_ca, "listen.tls.client-ca-file", "", 0, 1023,                            \
      "PEM file with the CAs that sign client certificates. Clients without a certificate can "    \
      "still connect unless listen.tls.client-certificate-required is true.")                      \
    X(BOOL, tls_client_required, "listen.tls.client-certificate-required", false, 0, 1,            \
      "Reject clients without a certificate, including health probes. Requires "                   \
      "listen.tls.client-ca-file.")                                                                \
    X(BOOL, http2, "rpc.http2", false, 0, 1,                                                       \
      "Has no effect. Clients that offer HTTP/2 fall back to HTTP/1.1.")                           \
    X(SECRET_FILE, access_file, "security.access-file", "", 0, 1023,                               \
      "File with the access rules (docs/operations/security.md). Reloaded when it changes; if "    \
      "the new file "                                                                              \
      "is invalid, the last valid rules stay in use. If empty, every client has full access.")     \
    X(SECRET_FILE, extra_access_file, "security.extra-access-file", "", 0, 1023,                   \
      "A second access file, for rules that a tool such as the Helm chart manages. Its rules "     \
      "follow those of security.access-file, and it is reloaded in the same way.")                 \
    X(BOOL, allow_unprotected, "security.allow-unprotected", false, 0, 1,                          \
      "Allow listen and door.listen on a non-loopback address without TLS or authentication. "     \
      "Without authentication, any client that can reach these ports can modify every cluster.")   \
    X(BOOL, core_dumps, "security.core-dumps", false, 0, 1,                                        \
      "Allow core dumps and debuggers. Both can expose keys and tokens.")                          \
    X(BOOL, page_open, "status-page.open", false, 0, 1,                                            \
      "Serve the static files of the status page without authentication. The data always "         \
      "requires authentication. If not set, an unauthenticated browser gets status 401 with the "  \
      "page's sign-in form. If set to false, a browser needs a client certificate.")               \
    X(STRING, token_audience, "security.kubernetes.audience", "", 0, 255,                          \
      "Accept Kubernetes service account tokens that were issued for this audience. Requires "     \
      "security.access-file with serviceaccount rules. If empty, service account tokens are not "  \
      "accepted.")                                                                                 \
    X(SECRET_FILE, token_kubeconfig, "security.kubernetes.kubeconfig", "", 0, 1023,                \
      "Kubeconfig for the API server that reviews tokens. Its user needs permission to create "    \
      "tokenreviews.authentication.k8s.io. If empty, the daemon uses KUBECONFIG, then the pod's "  \
      "service account, then ~/.kube/config.")                                                     \
    X(STRING, token_context, "security.kubernetes.context", "", 0, 255,                            \
      "Kubeconfig context for token reviews. If set, the pod's service account is not used. If "   \
      "empty, the current context is used.")                                                       \
    X(MSEC, token_cache, "security.kubernetes.cache", 60 * HF_SEC, 0, 600 * HF_SEC,                \
      "How long an accepted token is cached. A revoked token remains valid for up to this long. "  \
      "A rejection is cached for at most 10s.")                                                    \
    X(MSEC, token_stale, "security.kubernetes.stale", 600 * HF_SEC, 0, HF_DAY,                     \
      "How long an accepted token remains valid while the API server is unreachable, so that "     \
      "JobManagers keep their leadership during an outage. Has no effect if shorter than "         \
      "security.kubernetes.cache.")                                                                \
    X(STRING, replica_name, "replica.name", "holdfast", 1, 63,                                     \
      "Name of this replica in logs, on the status page and in the holder identity of the "        \
      "Kubernetes Lease.")                                                                         \
    X(STORAGE_URI, store, "store", "file:///var/lib/holdfast", 1, 1023,                            \
      "URI of the metadata store, for example file:///path or s3://bucket/prefix. See "            \
      "docs/concepts/stores.md for the supported schemes. A directory store is locked while in "   \
      "use. On "                                                                                   \
      "remote storage, a second daemon with the same URI takes over from the first.")              \
    X(BOOL, store_create, "store.create", true, 0, 1,                                              \
      "Create an empty store if none exists. Set to false after the first start, so that a "       \
      "mistyped path or an unmounted disk causes a startup error instead of an empty store.")      \
    X(BYTES, store_ballast, "store.ballast", 16 * HF_MIB, 0, 16384 * HF_MIB,                       \
      "Disk space that a directory store reserves so that it can still end sessions and delete "   \
      "data when the disk is full. With 0, a full disk also prevents JobManager failover.")        \
    X(UINT, store_workers, "store.workers", 4, 1, 64,                                              \
      "Number of I/O threads of a directory store. Other stores do not use this setting.")         \
    X(UINT, store_queue_max, "store.queue-max", 100000, 16, 10000000,                              \
      "Maximum number of transactions and reads that wait for the store. Further requests are "    \
      "rejected, and clients retry them.")                                                         \
    X(BYTES, store_batch_bytes, "store.batch-bytes", HF_MIB, 4 * HF_KIB, 8 * HF_MIB,               \
      "Maximum total size of the transactions in one log record. A single transaction may be "     \
      "larger.")                                                                                   \
    X(MSEC, store_batch_interval, "store.batch-interval", 175, 0, 2 * HF_SEC,                      \
      "On an object store with many active clusters, checkpoint writes wait up to this long and "  \
      "share a log record. A longer interval reduces the number of billed requests and increases " \
      "commit latency. 0 disables the wait. Other stores do not use this setting.")                \
    X(UINT, snapshot_records, "store.snapshot-records", 2000, 10, 100000000,                       \
      "Write a snapshot after this many log records. The snapshot is postponed while the state "   \
      "is larger than 8 KiB per record. A new leader replays all records since the last "          \
      "snapshot, so large values slow down failover.")                                             \
    X(BYTES, snapshot_bytes, "store.snapshot-bytes", 64 * HF_MIB, 64 * HF_KIB,                     \
      1024 * 1024 * HF_MIB,                                                                        \
      "Write a snapshot after this many bytes of log records, if store.snapshot-records has not "  \
      "triggered one earlier.")                                                                    \
    X(LIST, hdfs_namenodes, "hdfs.namenodes", "", 0, 1023,                                         \
      "HTTP addresses (not RPC addresses) of the NameNodes of one name service, for example "      \
      "http://nn1:9870,http://nn2:9870. They serve every hdfs:// URI, whatever its authority. If " \
      "empty, the authority is resolved with the files in hdfs.conf-dir.")                         \
    X(STRING, hdfs_conf_dir, "hdfs.conf-dir", "", 0, 1023,                                         \
      "Directory with core-site.xml and hdfs-site.xml, used if hdfs.namenodes is empty. If "       \
      "empty, "                                                                                    \
      "the daemon uses HADOOP_CONF_DIR, then the directory of HADOOP_HOME, then "                  \
      "/etc/hadoop/conf.")                                                                         \
    X(STRING, hdfs_user, "hdfs.user", "holdfast", 0, 127,                                          \
      "User name for HDFS without Kerberos. This user must own the directory of the store. If "    \
      "neither this nor hdfs.namenodes is set, HADOOP_USER_NAME or the login name is used.")       \
    X(SECRET_FILE, hdfs_keytab, "hdfs.kerberos.keytab", "", 0, 1023,                               \
      "Keytab for Kerberos authentication to HDFS. Its first principal is used. If empty, "        \
      "the ticket cache is used if the files in hdfs.conf-dir enable Kerberos.")                   \
    X(SECRET_FILE, hdfs_token_file, "hdfs.delegation-token-file", "", 0, 1023,                     \
      "File with an HDFS delegation token, reloaded when it changes. Takes precedence over "       \
      "hdfs.kerberos.keytab. Holdfast does not renew the token.")                                  \
    X(CA_FILE, hdfs_ca_file, "hdfs.ca-file", "", 0, 1023,                                          \
      "PEM file with the CAs to trust for HDFS. If empty, the system's CAs are used.")             \
    X(MSEC, hdfs_timeout, "hdfs.timeout", 20 * HF_SEC, 100, 600 * HF_SEC,                          \
      "Timeout for one HDFS request.")                                                             \
    X(MSEC, hdfs_retry_time, "hdfs.retry-time", 10 * HF_SEC, 100, 600 * HF_SEC,                    \
      "How long a failed HDFS operation is retried. Must be longer than a NameNode failover.")     \
    X(STRING, s3_endpoint, "s3.endpoint", "", 0, 255,                                              \
      "URL of the S3 server, as https://host:port. If empty, the daemon uses "                     \
      "AWS_ENDPOINT_URL_S3, then AWS_ENDPOINT_URL, then the AWS profile, then the AWS endpoint "   \
      "of "                                                                                        \
      "s3.region.")                                                                                \
    X(STRING, s3_region, "s3.region", "", 0, 63,                                                   \
      "Region for which requests are signed. If empty, the daemon uses AWS_REGION, then "          \
      "AWS_DEFAULT_REGION, then the AWS profile or the host name in s3.endpoint, then us-east-1.") \
    X(BACKEND_CHOICE("auto, true, false", "yes=true, no=false"), s3_path_style,                    \
      "s3.path.style.access", "auto", 0, 7,                                                        \
      "Addressing style. true uses https://host/bucket, which most servers other than AWS "        \
      "require. false uses https://bucket.host. auto uses https://bucket.host if the bucket can "  \
      "be part of the host name.")                                                                 \
    X(BACKEND_CHOICE(HF_CREDENTIAL_SOURCES, ""), s3_credentials, "s3.credentials", "auto", 0, 63,  \
      "Source of the S3 credentials. auto uses the first source that is configured, in the "       \
      "order of the AWS SDKs. Any other value uses only that source.")                             \
    X(STRING, s3_access_key, "s3.access-key", "", 0, 255, "Access key ID for static credentials.") \
    X(SECRET, s3_secret_key, "s3.secret-key", "", 0, 511,                                          \
      "Secret access key for static credentials.")                                                 \
    X(SECRET, s3_session_token, "s3.session-token", "", 0, 8191,                                   \
      "Session token for temporary static credentials.")                                           \
    X(SECRET_FILE, s3_credentials_file, "s3.credentials-file", "", 0, 1023,                        \
      "File with AWS credential profiles. If set, auto prefers it to credentials in the "          \
      "environment. If empty, the daemon reads AWS_SHARED_CREDENTIALS_FILE or "                    \
      "~/.aws/credentials, then AWS_CONFIG_FILE or ~/.aws/config.")                                \
    X(STRING, s3_profile, "s3.profile", "", 0, 63,                                                 \
      "Profile in the AWS credentials file. If empty, the daemon uses AWS_PROFILE, then the "      \
      "profile named default.")                                                                    \
    X(STRING, s3_role_arn, "s3.role-arn", "", 0, 1023,                                             \
      "IAM role to assume with the credentials that s3.credentials selects.")                      \
    X(STRING, s3_sts_endpoint, "s3.sts-endpoint", "", 0, 255,                                      \
      "STS endpoint for roles and web identity tokens. If empty, the daemon uses "                 \
      "AWS_ENDPOINT_URL_STS, then AWS_ENDPOINT_URL, then the AWS profile, then the AWS endpoint "  \
      "of s3.region.")                                                                             \
    X(STRING, s3_metadata_endpoint, "s3.metadata-endpoint", "", 0, 255,                            \
      "URL of the instance metadata service, which auto tries last and only once. If empty, the "  \
      "daemon uses AWS_EC2_METADATA_SERVICE_ENDPOINT, then http://169.254.169.254.")               \
    X(CA_FILE, s3_ca_file, "s3.ca-file", "", 0, 1023,                                              \
      "PEM file with the CAs to trust for S3. If empty, the system's CAs are used.")               \
    X(STRING, s3_proxy, "s3.proxy", "", 0, 255,                                                    \
      "URL of the proxy for S3. If empty, https_proxy, http_proxy and no_proxy apply.")            \
    X(UINT, s3_connections, "s3.connections", 32, 1, 1024,                                         \
      "Maximum number of concurrent connections to the S3 server.")                                \
    X(MSEC, s3_timeout, "s3.timeout", 10 * HF_SEC, 100, 600 * HF_SEC,                              \
      "Timeout for one S3 request, extended by 1s per MiB of the body. A write that times out "    \
      "must be read back before it is retried, so too short a timeout increases commit latency.")  \
    X(MSEC, s3_retry_time, "s3.retry-time", 10 * HF_SEC, 100, 600 * HF_SEC,                        \
      "How long a failed S3 operation is retried. After this time a starting daemon exits; a "     \
      "running leader keeps trying.")                                                              \
    X(BYTES, s3_part_size, "s3.part-size", 8 * HF_MIB, 5 * HF_MIB, 256 * HF_MIB,                   \
      "Part size for multipart uploads to S3. Each upload holds one part in memory. An upload "    \
      "has at most 10,000 parts, so the default limits an object to 78 GiB.")                      \
    X(BACKEND_CHOICE("none, sse-s3, sse-kms, dsse-kms",                                            \
                     "aes256=sse-s3, aws:kms=sse-kms, aws:kms:dsse=dsse-kms"),                     \
      s3_encryption, "s3.encryption", "none", 0, 15,                                               \
      "Server-side encryption to request for new objects, for a bucket whose policy requires "     \
      "the header. With none, the bucket's default applies. A file that moves to or from the "     \
      "trash keeps its own encryption.")                                                           \
    X(STRING, s3_kms_key, "s3.kms-key", "", 0, 255,                                                \
      "ARN of the KMS key for new objects. Selects sse-kms unless s3.encryption is dsse-kms.")     \
    X(BOOL, s3_requester_pays, "s3.requester-pays", false, 0, 1,                                   \
      "Accept the charges for requests to a Requester Pays bucket.")                               \
    X(LIST, s3_schemes, "s3.schemes", "", 0, 1023,                                                 \
      "Other URI schemes of checkpoint storage, each with its S3-compatible endpoint, for "        \
      "example cosn=https://cos.ap-guangzhou.myqcloud.com. The other s3 settings also apply to "   \
      "these endpoints. The metadata store cannot use these schemes.")                             \
    X(STRING, oss_endpoint, "oss.endpoint", "", 0, 255,                                            \
      "Host name or https://host:port of the OSS server. It must serve the native OSS API, "       \
      "because the S3-compatible API has no create-if-absent. If empty, the daemon uses "          \
      "OSS_ENDPOINT, then the Aliyun endpoint of oss.region.")                                     \
    X(STRING, oss_region, "oss.region", "", 0, 63,                                                 \
      "Region for which requests are signed. If empty, the daemon uses OSS_REGION, then the "      \
      "region in oss.endpoint.")                                                                   \
    X(BOOL, oss_internal, "oss.internal", false, 0, 1,                                             \
      "Use the region's internal endpoint if oss.endpoint is not set. STS requests still use "     \
      "the public endpoint unless oss.sts-endpoint is set.")                                       \
    X(BACKEND_CHOICE("virtual, cname, path", ""), oss_address_style, "oss.address-style",          \
      "virtual", 0, 15,                                                                            \
      "Addressing style. virtual uses bucket.host, which Aliyun's own endpoints require. cname "   \
      "is for a custom domain of the bucket. path uses host/bucket and is for test servers.")      \
    X(BACKEND_CHOICE("v4, v1", ""), oss_signature, "oss.signature", "v4", 0, 7,                    \
      "Signature version. Use v1 only for a private cloud that does not support v4.")              \
    X(BACKEND_CHOICE(HF_CREDENTIAL_SOURCES, ""), oss_credentials, "oss.credentials", "auto", 0,    \
      63,                                                                                          \
      "Source of the OSS credentials. auto uses the first source that is configured. "             \
      "web-identity is RRSA, and instance is the RAM role of the instance.")                       \
    X(STRING, oss_access_key, "oss.access-key", "", 0, 255,                                        \
      "AccessKey ID for static credentials.")                                                      \
    X(SECRET, oss_secret_key, "oss.secret-key", "", 0, 511,                                        \
      "AccessKey secret for static credentials.")                                                  \
    X(SECRET, oss_security_token, "oss.security-token", "", 0, 8191,                               \
      "STS token for temporary static credentials.")                                               \
    X(SECRET_FILE, oss_credentials_file, "oss.credentials-file", "", 0, 1023,                      \
      "File with Alibaba Cloud credential profiles, reloaded every minute. If empty, the daemon "  \
      "reads ALIBABA_CLOUD_CREDENTIALS_FILE or ~/.alibabacloud/credentials.")                      \
    X(STRING, oss_profile, "oss.profile", "", 0, 63,                                               \
      "Profile in the Alibaba Cloud credentials file. If empty, the daemon uses "                  \
      "ALIBABA_CLOUD_PROFILE, then the profile named default.")                                    \
    X(STRING, oss_sts_endpoint, "oss.sts-endpoint", "", 0, 255,                                    \
      "STS endpoint that exchanges an OIDC token for credentials. If empty, the daemon uses "      \
      "ALIBABA_CLOUD_STS_ENDPOINT, then the Aliyun endpoint of oss.region.")                       \
    X(STRING, oss_metadata_endpoint, "oss.metadata-endpoint", "", 0, 255,                          \
      "URL of the instance metadata service. If empty, http://100.100.100.200 is used.")           \
    X(CA_FILE, oss_ca_file, "oss.ca-file", "", 0, 1023,                                            \
      "PEM file with the CAs to trust for OSS. If empty, the system's CAs are used.")              \
    X(BACKEND_CHOICE("none, aes256, kms, sm4", ""), oss_encryption, "oss.encryption", "none", 0,   \
      15,                                                                                          \
      "Server-side encryption to request for new objects. With none, the bucket's default "        \
      "applies. A file that moves to or from the trash keeps its own encryption.")                 \
    X(STRING, oss_kms_key, "oss.kms-key", "", 0, 255,                                              \
      "ID of the KMS key for new objects. Selects kms as oss.encryption.")                         \
    X(BOOL, oss_requester_pays, "oss.requester-pays", false, 0, 1,                                 \
      "Accept the charges for requests to a pay-by-requester bucket.")                             \
    X(STRING, oss_proxy, "oss.proxy", "", 0, 255,                                                  \
      "URL of the proxy for OSS. If empty, https_proxy, http_proxy and no_proxy apply.")           \
    X(UINT, oss_connections, "oss.connections", 32, 1, 1024,                                       \
      "Maximum number of concurrent connections to the OSS server.")                               \
    X(MSEC, oss_timeout, "oss.timeout", 10 * HF_SEC, 100, 600 * HF_SEC,                            \
      "Timeout for one OSS request, extended by 1s per MiB of the body.")                          \
    X(MSEC, oss_retry_time, "oss.retry-time", 10 * HF_SEC, 100, 600 * HF_SEC,                      \
      "How long a failed OSS operation is retried.")                                               \
    X(BYTES, oss_part_size, "oss.part-size", 8 * HF_MIB, 5 * HF_MIB, 256 * HF_MIB,                 \
      "Part size for multipart uploads to OSS. Each upload holds one part in memory.")             \
    X(STRING, gcs_endpoint, "gcs.endpoint", "", 0, 255,                                            \
      "URL of the Google Cloud Storage JSON API, as https://host:port. If empty, the daemon uses " \
      "STORAGE_EMULATOR_HOST, then https://storage.googleapis.com.")                               \
    X(BACKEND_CHOICE("auto, file, gcloud, metadata, anonymous", ""), gcs_credentials,              \
      "gcs.credentials", "auto", 0, 63,                                                            \
      "Source of the Google credentials. auto uses the first source that is configured, in this "  \
      "order, or anonymous if the endpoint comes from STORAGE_EMULATOR_HOST.")                     \
    X(SECRET_FILE, gcs_credentials_file, "gcs.credentials-file", "", 0, 1023,                      \
      "JSON file with a service account key, a workload identity federation configuration or "     \
      "user credentials. If empty, the daemon uses GOOGLE_APPLICATION_CREDENTIALS.")               \
    X(STRING, gcs_metadata_endpoint, "gcs.metadata-endpoint", "", 0, 255,                          \
      "URL of the metadata server, which provides GKE Workload Identity. If empty, the daemon "    \
      "uses GCE_METADATA_HOST, then http://169.254.169.254.")                                      \
    X(STRING, gcs_kms_key, "gcs.kms-key", "", 0, 511,                                              \
      "Resource name of the Cloud KMS key for new objects. If empty, the bucket's default "        \
      "applies. A file that moves to or from the trash keeps its own key.")                        \
    X(STRING, gcs_user_project, "gcs.user-project", "", 0, 127,                                    \
      "Project that is billed for requests to a Requester Pays bucket.")                           \
    X(CA_FILE, gcs_ca_file, "gcs.ca-file", "", 0, 1023,                                            \
      "PEM file with the CAs to trust for GCS. If empty, the system's CAs are used.")              \
    X(STRING, gcs_proxy, "gcs.proxy", "", 0, 255,                                                  \
      "URL of the proxy for GCS. If empty, https_proxy, http_proxy and no_proxy apply.")           \
    X(UINT, gcs_connections, "gcs.connections", 32, 1, 1024,                                       \
      "Maximum number of concurrent connections to GCS.")                                          \
    X(MSEC, gcs_timeout, "gcs.timeout", 10 * HF_SEC, 100, 600 * HF_SEC,                            \
      "Timeout for one GCS request, extended by 1s per MiB of the body.")                          \
    X(MSEC, gcs_retry_time, "gcs.retry-time", 10 * HF_SEC, 100, 600 * HF_SEC,                      \
      "How long a failed GCS operation is retried.")                                               \
    X(BYTES, gcs_part_size, "gcs.part-size", 8 * HF_MIB, 5 * HF_MIB, 256 * HF_MIB,                 \
      "Chunk size for resumable uploads to GCS, rounded down to a multiple of 256 KiB. Each "      \
      "upload holds one chunk in memory.")                                                         \
    X(STRING, azure_account, "azure.account", "", 0, 63,                                           \
      "Storage account to which azure.endpoint, azure.account-key and azure.sas-token apply. If "  \
      "empty, the account is taken from azure.endpoint, and the key or token is used for every "   \
      "account.")                                                                                  \
    X(STRING, azure_endpoint, "azure.endpoint", "", 0, 255,                                        \
      "URL of the account's Blob service, as https://host:port or https://host:port/account. If "  \
      "empty, the daemon uses the connection string, then the host in the URI.")                   \
    X(BACKEND_CHOICE(HF_AZURE_CREDENTIAL_SOURCES, ""), azure_credentials, "azure.credentials",     \
      "auto", 0, 63,                                                                               \
      "Source of the Azure credentials. auto uses the first source that is configured, in this "   \
      "order. Any other value uses only that source.")                                             \
    X(SECRET, azure_account_key, "azure.account-key", "", 0, 511,                                  \
      "Access key of the storage account, in Base64.")                                             \
    X(SECRET, azure_sas_token, "azure.sas-token", "", 0, 2047,                                     \
      "Shared access signature (SAS) for the container or the account.")                           \
    X(SECRET_FILE, azure_credentials_file, "azure.credentials-file", "", 0, 1023,                  \
      "File with an Azure Storage connection string. It is read again when the server rejects "    \
      "the credentials.")                                                                          \
    X(STRING, azure_tenant_id, "azure.tenant-id", "", 0, 127,                                      \
      "Microsoft Entra tenant. If empty, the daemon uses AZURE_TENANT_ID.")                        \
    X(STRING, azure_client_id, "azure.client-id", "", 0, 127,                                      \
      "Client ID of the application or of the user-assigned managed identity. If empty, the "      \
      "daemon uses AZURE_CLIENT_ID.")                                                              \
    X(SECRET, azure_client_secret, "azure.client-secret", "", 0, 511,                              \
      "Client secret of the application. If empty, the daemon uses AZURE_CLIENT_SECRET.")          \
    X(STRING, azure_authority_host, "azure.authority-host", "", 0, 255,                            \
      "URL of Microsoft Entra ID. If empty, the daemon uses AZURE_AUTHORITY_HOST, then the "       \
      "authority of the account's cloud.")                                                         \
    X(STRING, azure_metadata_endpoint, "azure.metadata-endpoint", "", 0, 255,                      \
      "URL of the instance metadata service, which provides managed identities. If empty, the "    \
      "daemon uses IDENTITY_ENDPOINT, then AZURE_POD_IDENTITY_AUTHORITY_HOST, then "               \
      "http://169.254.169.254.")                                                                   \
    X(CA_FILE, azure_ca_file, "azure.ca-file", "", 0, 1023,                                        \
      "PEM file with the CAs to trust for Azure Storage. If empty, the system's CAs are used.")    \
    X(STRING, azure_proxy, "azure.proxy", "", 0, 255,                                              \
      "URL of the proxy for Azure. If empty, https_proxy, http_proxy and no_proxy apply.")         \
    X(UINT, azure_connections, "azure.connections", 32, 1, 1024,                                   \
      "Maximum number of concurrent connections to Azure Storage.")                                \
    X(MSEC, azure_timeout, "azure.timeout", 10 * HF_SEC, 100, 600 * HF_SEC,                        \
      "Timeout for one Azure Storage request, extended by 1s per MiB of the body.")                \
    X(MSEC, azure_retry_time, "azure.retry-time", 10 * HF_SEC, 100, 600 * HF_SEC,                  \
      "How long a failed Azure Storage operation is retried.")                                     \
    X(BYTES, azure_part_size, "azure.part-size", 8 * HF_MIB, 5 * HF_MIB, 256 * HF_MIB,             \
      "Block size for large uploads to Azure Storage. Each upload holds one block in memory.")     \
    X(BACKEND_CHOICE("standalone, zookeeper, kubernetes", "k8s=kubernetes, zk=zookeeper"),         \
      election, "election", "standalone", 1, 63,                                                   \
      "How replicas elect their leader. Use standalone only for a single daemon: in that mode, "   \
      "only the lock of a directory store prevents a second daemon from starting.")                \
    X(BOOL, election_proof_of_death, "election.proof-of-death", true, 0, 1,                        \
      "Replace a leader whose address refuses connections, without waiting for its lease to "      \
      "expire. A false detection causes a leader change but no data loss.")                        \
    X(LIST, zookeeper_quorum, "election.zookeeper.quorum", "", 0, 1023,                            \
      "ZooKeeper servers for the election, as host:port,host:port with an optional /chroot "       \
      "suffix.")                                                                                   \
    X(STRING, zookeeper_path_root, "election.zookeeper.path.root", "/holdfast", 1, 255,            \
      "Znode for the election. Each Holdfast installation needs its own znode; installations "     \
      "that share a znode elect only one leader.")                                                 \
    X(MSEC, zookeeper_session_timeout, "election.zookeeper.session-timeout", 15 * HF_SEC, 400,     \
      600 * HF_SEC,                                                                                \
      "Time after which an unresponsive leader is replaced. By default, ZooKeeper grants 2 to "    \
      "20 times its tickTime. A leader relies on only 70% of the granted timeout.")                \
    X(BACKEND_CHOICE("open, creator", ""), zookeeper_acl, "election.zookeeper.acl", "open", 1, 15, \
      "ACL of the election's znodes. With open, any ZooKeeper client can modify them and "         \
      "redirect Holdfast's clients and their tokens, unless listen uses TLS. creator allows "      \
      "only clients with the same credentials, and requires an auth file, SASL or TLS.")           \
    X(SECRET_FILE, zookeeper_auth_file, "election.zookeeper.auth-file", "", 0, 1023,               \
      "File with one line, digest:user:password. It is read for each new ZooKeeper session, so "   \
      "the password can be rotated.")                                                              \
    X(STRING, zookeeper_sasl_service, "election.zookeeper.sasl.service-name", "", 0, 255,          \
      "Kerberos service name of the ZooKeeper servers. Enables SASL, with the credentials from "   \
      "KRB5_CLIENT_KTNAME or KRB5CCNAME.")                                                         \
    X(CA_FILE, zookeeper_tls_ca, "election.zookeeper.tls.ca-file", "", 0, 1023,                    \
      "PEM file with the CAs to trust for ZooKeeper. Enables TLS and requires a client "           \
      "certificate and key. The ZooKeeper library verifies the chain but not the host name, and "  \
      "cannot combine TLS with SASL.")                                                             \
    X(CERTIFICATE_FILE, zookeeper_tls_cert, "election.zookeeper.tls.certificate-file", "", 0,      \
      1023, "PEM file with the client certificate for ZooKeeper.")                                 \
    X(SECRET_FILE, zookeeper_tls_key, "election.zookeeper.tls.key-file", "", 0, 1023,              \
      "PEM file with the private key of the ZooKeeper client certificate.")                        \
    X(SECRET_FILE, zookeeper_tls_key_password, "election.zookeeper.tls.key-password-file", "", 0,  \
      1023, "File with the password of election.zookeeper.tls.key-file.")                          \
    X(SECRET_FILE, kubernetes_kubeconfig, "election.kubernetes.kubeconfig", "", 0, 1023,           \
      "Kubeconfig for the API server that holds the Lease. If empty, the pod's service account "   \
      "is used.")                                                                                  \
    X(STRING, kubernetes_context, "election.kubernetes.context", "", 0, 255,                       \
      "Context in election.kubernetes.kubeconfig. If empty, the current context is used. "         \
      "Without that kubeconfig, the daemon ignores the context and logs a warning.")               \
    X(STRING, kubernetes_namespace, "election.kubernetes.namespace", "", 0, 63,                    \
      "Namespace of the Lease. If empty, the namespace of the context or the pod is used.")        \
    X(STRING, kubernetes_lease, "election.kubernetes.lease", "holdfast", 1, 253,                   \
      "Name of the Lease. Each Holdfast installation needs its own Lease; installations that "     \
      "share a Lease elect only one leader.")                                                      \
    X(MSEC, kubernetes_lease_duration, "election.kubernetes.lease-duration", 15 * HF_SEC, 1000,    \
      3600 * HF_SEC, "Time after which a leader that has not renewed its Lease is replaced.")      \
    X(MSEC, kubernetes_renew_deadline, "election.kubernetes.renew-deadline", 10 * HF_SEC, 100,     \
      3600 * HF_SEC,                                                                               \
      "Time after which a leader that cannot renew its Lease stops relying on it, and polls "      \
      "the store for a successor. Must be shorter than the lease duration; the difference is the " \
      "margin for clock drift. An API request times out after a third of this time.")              \
    X(MSEC, kubernetes_retry_period, "election.kubernetes.retry-period", 2 * HF_SEC, 100,          \
      600 * HF_SEC,                                                                                \
      "Interval between Lease renewals. The renew deadline must be at least 1.2 times this "       \
      "interval.")                                                                                 \
    X(MSEC, session_ttl_min, "session.ttl-min", 2 * HF_SEC, 100, HF_DAY,                           \
      "Minimum session time-to-live that a JobManager may request.")                               \
    X(MSEC, session_ttl_max, "session.ttl-max", 300 * HF_SEC, 1000, HF_DAY,                        \
      "Maximum session time-to-live that a JobManager may request. Must be longer than the "       \
      "election's lease, or sessions expire and jobs restart during a failover of the daemon.")    \
    X(MSEC, session_close_grace, "session.close-grace", 10 * HF_SEC, 0, 60 * HF_SEC,               \
      "Time after which a plugin session ends if its connection has closed and the JobManager "    \
      "cannot be probed. With less than three heartbeats, a live JobManager can lose its "         \
      "leadership; its data stays consistent. With 0, a closed connection never ends a session, "  \
      "even with proof of death. Does not apply to ZooKeeper sessions.")                           \
    X(BOOL, session_proof_of_death, "session.proof-of-death", true, 0, 1,                          \
      "Probe the RPC port of a JobManager, at the IP address from which it connected, and "        \
      "replace the JobManager immediately if it has crashed.")                                     \
    X(MSEC, session_heartbeat, "session.heartbeat", 2 * HF_SEC, 50, 60 * HF_SEC,                   \
      "Interval between heartbeats on an event stream. Clients treat three missed heartbeats as "  \
      "a broken connection. The idle timeout of a proxy must be longer than this interval.")       \
    X(UINT, sessions_max, "limit.sessions", 0, 0, 10000000,                                        \
      "Maximum number of concurrent JobManager sessions. ZooKeeper client sessions are counted "   \
      "separately, with the same limit. 0 means twice the larger connection limit, and at least "  \
      "20,000.")                                                                                   \
    X(UINT, namespace_sessions_max, "limit.namespace.sessions", 0, 0, 10000000,                    \
      "Maximum number of sessions per namespace. 0 means that the last tenth of limit.sessions "   \
      "is reserved for small namespaces.")                                                         \
    X(BYTES, state_max, "limit.state", 0, 0, 1024 * 1024 * HF_MIB,                                 \
      "Quota for the memory that the state of all clusters takes on every replica. 0 means half "  \
      "of the memory. At this or any other quota, new clusters and job graphs are rejected; "      \
      "running jobs continue up to a ceiling (docs/operations/security.md#quotas), and deletions " \
      "are always allowed.")                                                                       \
    X(BYTES, namespace_state_max, "limit.namespace.state", 0, 0, 1024 * 1024 * HF_MIB,             \
      "Quota for the state of the clusters in one namespace. For this and the other namespace "    \
      "quotas, 0 means that the last tenth of the global quota is reserved for small "             \
      "namespaces.")                                                                               \
    X(BYTES, graphs_max, "limit.graphs", 0, 0, 1024 * 1024 * 1024 * HF_MIB,                        \
      "Quota for the total size of job graphs in the store. 0 means no limit.")                    \
    X(BYTES, namespace_graphs_max, "limit.namespace.graphs", 0, 0, 1024 * 1024 * 1024 * HF_MIB,    \
      "Quota for the total size of job graphs in one namespace. For 0, see "                       \
      "limit.namespace.state.")                                                                    \
    X(UINT, clusters_max, "limit.clusters", 0, 0, 10000000,                                        \
      "Quota for the number of registered clusters. 0 means no limit.")                            \
    X(UINT, namespace_clusters_max, "limit.namespace.clusters", 0, 0, 10000000,                    \
      "Quota for the number of registered clusters in one namespace. For 0, see "                  \
      "limit.namespace.state.")                                                                    \
    X(UINT, results_max, "limit.results", 0, 0, 100000000,                                         \
      "Quota for the number of retained job results. 0 means no limit.")                           \
    X(UINT, namespace_results_max, "limit.namespace.results", 0, 0, 100000000,                     \
      "Quota for the number of retained job results in one namespace. For 0, see "                 \
      "limit.namespace.state.")                                                                    \
    X(UINT, connections_max, "limit.connections", 0, 0, 1000000,                                   \
      "Maximum number of client connections on the HTTP port. Health checks, administrators, "     \
      "replicas and existing sessions have a reserve beyond it. 0 derives the limit from the "     \
      "open file limit and the memory; both ports then share it.")                                 \
    X(UINT, address_max, "limit.connections-per-address", 15000, 0, 1000000,                       \
      "Maximum number of connections from one IPv4 address or one IPv6 /64 network. Raise it "     \
      "behind a proxy, where all clients share one address. 0 means no limit. If not set, it is "  \
      "at least three quarters of limit.connections, and loopback addresses are exempt.")          \
    X(UINT, rate_max, "limit.requests-per-second", 20000, 0, 10000000,                             \
      "Maximum request rate per client address; further requests are delayed. A TLS handshake "    \
      "or a 401 response counts as 50 requests. Raise it behind a proxy. 0 means no limit.")       \
    X(BYTES, bodies_max, "limit.bodies", 256 * HF_MIB, HF_MIB, 65536 * HF_MIB,                     \
      "Maximum total size of the JSON request bodies in memory. Uploads of job graphs have a "     \
      "second budget of this size, in which each upload counts with up to 8 MiB. The last tenth "  \
      "of each budget is reserved for small namespaces.")                                          \
    X(UINT, requests_max, "limit.requests", 50000, 8, 10000000,                                    \
      "Maximum number of requests that wait for the store. If not set, it is at least "            \
      "limit.connections.")                                                                        \
    X(BYTES, body_max, "limit.body", HF_MIB, 4 * HF_KIB, 16 * HF_MIB,                              \
      "Maximum size of one JSON request body.")                                                    \
    X(BYTES, payload_max, "limit.payload", 64 * HF_MIB, HF_KIB, 4096 * HF_MIB,                     \
      "Maximum size of a job graph. A proxy must allow request bodies of this size; nginx "        \
      "allows only 1 MiB by default.")                                                             \
    X(MSEC, header_timeout, "timeout.header", 10 * HF_SEC, 100, 600 * HF_SEC,                      \
      "Timeout for receiving the headers of a request, and for the TLS handshake. A handshake "    \
      "can wait three times as long for its turn on a busy daemon.")                               \
    X(MSEC, body_timeout, "timeout.body", 20 * HF_SEC, 100, 600 * HF_SEC,                          \
      "Maximum pause while receiving a request body.")                                             \
    X(MSEC, idle_timeout, "timeout.idle", 75 * HF_SEC, 100, HF_DAY,                                \
      "Time after which an idle connection is closed. Must be longer than the keep-alive "         \
      "timeout of a proxy, or the proxy occasionally returns 502 or 503.")                         \
    X(MSEC, stall_timeout, "timeout.stall", 30 * HF_SEC, 100, 600 * HF_SEC,                        \
      "Time after which a connection is closed if the client does not read the response.")         \
    X(MSEC, request_timeout, "timeout.request", 20 * HF_SEC, 100, 600 * HF_SEC,                    \
      "How long a request waits for the store before it fails with UNKNOWN or UNAVAILABLE. A "     \
      "write that failed with UNKNOWN may still be applied later.")                                \
    X(BOOL, orphans_kubernetes, "orphans.kubernetes", false, 0, 1,                                 \
      "Scan a Kubernetes API server for orphaned HA metadata of Flink clusters.")                  \
    X(SECRET_FILE, orphans_kubeconfig, "orphans.kubernetes.kubeconfig", "", 0, 1023,               \
      "Kubeconfig for the API server to scan. If empty, the daemon uses KUBECONFIG, then the "     \
      "pod's service account, then ~/.kube/config.")                                               \
    X(STRING, orphans_context, "orphans.kubernetes.context", "", 0, 255,                           \
      "Kubeconfig context for the scan. If set, the pod's service account is not used. If "        \
      "empty, the current context is used.")                                                       \
    X(LONG_LIST, orphans_namespace, "orphans.kubernetes.namespace", "", 0, HF_CONFIG_LONG_MAX,     \
      "Namespaces to scan. With a list, a Role in each namespace is sufficient, and the whole "    \
      "scan fails if one namespace is not readable. If empty, all namespaces are scanned. "        \
      "List every namespace with Flink workloads, because the daemon's cleanups treat the others " \
      "as unrelated.")                                                                             \
    X(LIST, orphans_zookeeper, "orphans.zookeeper.quorum", "", 0, 1023,                            \
      "ZooKeeper servers to scan for orphaned HA metadata, with the credentials of the "           \
      "election.zookeeper settings. If not set, door.listen is scanned when it runs in server "    \
      "mode.")                                                                                     \
    X(STRING, orphans_zookeeper_root, "orphans.zookeeper.path.root", "/flink", 1, 255,             \
      "The high-availability.zookeeper.path.root of the Flink clusters on the scanned ZooKeeper "  \
      "servers.")                                                                                  \
    X(MSEC, orphans_interval, "orphans.interval", 300 * HF_SEC, 1000, HF_DAY,                      \
      "Interval between orphan scans. The admission webhook uses the result of a scan for up to "  \
      "three intervals.")                                                                          \
    X(MSEC, orphans_min_age, "orphans.min-age", 900 * HF_SEC, 1000, 30 * HF_DAY,                   \
      "HA metadata is orphaned if two scans this far apart find it unchanged and without an "      \
      "owner. If the time is too short, a cluster can be reported as orphaned while its owner "    \
      "is being replaced.")                                                                        \
    X(BOOL, orphans_watch, "orphans.watch", true, 0, 1,                                            \
      "Also scan when an owner of HA metadata is created or deleted in Kubernetes.")               \
    X(CHOICE("on, any, off", "true=on, false=off"), orphans_rest, "orphans.rest", "on", 1, 7,      \
      "Query the JobManagers that the HA metadata references for their jobs. on skips loopback, "  \
      "link-local and cloud metadata addresses, because any writer of HA metadata can choose "     \
      "the address. any queries every address.")                                                   \
    X(CHOICE("report, quarantine, clean", ""), orphans_policy, "orphans.policy", "report", 1, 15,  \
      "Action for orphaned HA metadata. report only reports it. clean moves the metadata and "     \
      "its files to an archive. quarantine archives the metadata and leaves the files in place. "  \
      "Both require orphans.state-dir and run only on the leader.")                                \
    X(STRING, orphans_state_dir, "orphans.state-dir", "", 0, 1023,                                 \
      "Directory for archives and scan history. If empty, a temporary directory is used: "         \
      "nothing is cleaned up, and orphans.min-age starts again after a restart.")                  \
    X(CHOICE("quarantine, adopt", ""), orphans_on_new_owner, "orphans.on-new-owner", "quarantine", \
      1, 15,                                                                                       \
      "Action for the jobs of a cluster's previous owner when a new owner starts the cluster. "    \
      "adopt lets the new owner run them, as Flink's own HA services do.")                         \
    X(CHOICE("off, warn, refuse", "false=off"), admission_policy, "admission.policy", "off", 1,    \
      15,                                                                                          \
      "Response of the admission webhook to a cluster that would restart the jobs of an earlier "  \
      "cluster. Requires orphans.kubernetes. A cluster is admitted if the evidence is "            \
      "inconclusive.")                                                                             \
    X(MSEC, trash_keep, "trash.keep", 7 * HF_DAY, 1000, 3650 * HF_DAY,                             \
      "How long job data that was deleted without a recorded job result can be restored. "         \
      "Registrations of clusters without data or sessions also expire after this time.")           \
    X(CHOICE("off, report, clean", "false=off"), gc_policy, "gc.policy", "report", 1, 7,           \
      "Action for unreferenced checkpoint files. With off, the daemon also does not complete "     \
      "recorded checkpoint deletions, and the files of terminated jobs remain. It writes "         \
      "submission records only if a JobManager depends on that.")                                  \
    X(MSEC, gc_grace, "gc.discard-grace", 3600 * HF_SEC, 0, 30 * HF_DAY,                           \
      "How long a JobManager has to delete a discarded checkpoint before the daemon deletes it. "  \
      "Measured on the daemon's clock from when the deletion was recorded.")                       \
    X(MSEC, gc_interval, "gc.interval", 6 * 3600 * HF_SEC, 100, 30 * HF_DAY,                       \
      "Interval between sweeps of a job's checkpoint directory. On an object store, a sweep "      \
      "takes 6 to 8 requests per job, plus one per 1,000 files.")                                  \
    X(MSEC, gc_min_age, "gc.min-age", 3600 * HF_SEC, 0, 365 * HF_DAY,                              \
      "Minimum age of a file before a sweep may delete it. Must exceed the longest checkpoint "    \
      "duration plus clock skew, or files of a checkpoint in progress can be deleted. Files "      \
      "that TaskManagers own must be seven times as old.")                                         \
    X(UINT, gc_rate, "gc.rate", 500, 0, 1000000,                                                   \
      "Maximum number of files deleted per second. 0 means no limit.")                             \
    X(STRING, gc_state_dir, "gc.state-dir", "", 0, 1023,                                           \
      "Absolute path of the directory for the audit log of garbage collection on remote storage. " \
      "If empty, a temporary directory is used, and the log is lost when the daemon stops.")       \
    X(LIST, usage_directories, "usage.directories", "", 0, 1023,                                   \
      "Buckets or directories whose storage usage the leader measures for the status page and "    \
      "the metrics, as URIs or absolute paths. If empty, only retention.directories are "          \
      "measured.")                                                                                 \
    X(MSEC, usage_interval, "usage.interval", HF_DAY, 1000, 30 * HF_DAY,                           \
      "Interval between measurements of a directory, and between its retention runs. On an "       \
      "object store, a measurement takes one request per 1,000 files and about one per "           \
      "checkpoint.")                                                                               \
    X(LIST, retention_directories, "retention.directories", "", 0, 1023,                           \
      "Buckets or directories below which the daemon moves expired checkpoints and unreferenced "  \
      "files to the trash. Requires gc.policy: clean, retention.ha-services and a retention "      \
      "period.")                                                                                   \
    X(LIST, retention_ha_services, "retention.ha-services", "", 0, 63,                             \
      "All HA services that the jobs below retention.directories use: holdfast, kubernetes or "    \
      "zookeeper. A stopped job on any other service counts as ended.")                            \
    X(MSEC, retention_jobs, "retention.older-than", 0, 0, 3650 * HF_DAY,                           \
      "Time since the last write after which the checkpoints of an ended job expire, at least "    \
      "one "                                                                                       \
      "hour. 0 means never.")                                                                      \
    X(MSEC, retention_savepoints, "retention.savepoints-older-than", 0, 0, 3650 * HF_DAY,          \
      "Age at which a savepoint expires, at least one hour. 0 means never.")                       \
    X(UINT, retention_keep, "retention.keep", 0, 0, 1000000,                                       \
      "Number of the newest ended jobs, and of the newest savepoints, that never expire in each "  \
      "checkpoint or savepoint directory.")                                                        \
    X(MSEC, verify_interval, "verify.interval", 600 * HF_SEC, 0, 30 * HF_DAY,                      \
      "Interval between restorability checks of each unfinished job "                              \
      "(docs/concepts/restorability.md). 0 disables the periodic checks and their alert. If not "  \
      "set, it grows from 10 min at 200 jobs to 1 h at 1,200 jobs.")                               \
    X(STORAGE_URI, mirror_target, "mirror.target", "", 0, 1023,                                    \
      "Bucket or directory in which the leader keeps restorable copies of the checkpoints of "     \
      "running jobs, as a URI or an absolute path (docs/guides/disaster-recovery.md). Empty "      \
      "disables mirroring.")                                                                       \
    X(SECRET_FILE, mirror_target_config, "mirror.target-config", "", 0, 1023,                      \
      "File with the storage settings for mirror.target, such as s3.endpoint and credentials. If " \
      "empty, the settings of the daemon apply.")                                                  \
    X(LONG_LIST, mirror_clusters, "mirror.clusters", "*", 1, HF_CONFIG_LONG_MAX,                   \
      "Clusters to mirror, as namespace/cluster entries. Either part may end in *, and * alone "   \
      "selects all clusters.")                                                                     \
    X(UINT, mirror_keep, "mirror.keep", 3, 1, 1000,                                                \
      "Number of the newest restore points that the mirror keeps for each job.")                   \
    X(MSEC, mirror_keep_every, "mirror.keep-every", 0, 0, 365 * HF_DAY,                            \
      "Also keep the first restore point of each period of this length. Requires "                 \
      "mirror.keep-for.")                                                                          \
    X(MSEC, mirror_keep_for, "mirror.keep-for", 0, 0, 3650 * HF_DAY,                               \
      "How long the restore points of mirror.keep-every are kept.")                                \
    X(BYTES, mirror_bandwidth, "mirror.bandwidth", 0, 0, 1ULL << 40,                               \
      "Bytes per second that the mirror may copy, for all jobs together. 0 is no limit.")          \
    X(MSEC, mirror_hold, "mirror.hold", 900 * HF_SEC, 0, HF_DAY,                                   \
      "Longest time for which a job with the plugin retains a checkpoint that is being copied. 0 " \
      "disables holds.")                                                                           \
    X(MSEC, alerts_mirror_lag, "alerts.mirror-lag", 900 * HF_SEC, 1000, 30 * HF_DAY,               \
      "Raise an alert if a job has had a checkpoint for this long without the mirror completing "  \
      "a copy of that checkpoint or a newer one.")                                                 \
    X(BOOL, alerts_enabled, "alerts.enabled", true, 0, 1,                                          \
      "Send alerts to the configured channels (docs/operations/alerts.md). If false, alerts are "  \
      "available "                                                                                 \
      "only from GET /v1/alerts.")                                                                 \
    X(STRING, alerts_name, "alerts.name", "Holdfast", 1, 100,                                      \
      "Name of this installation, which begins each message. It can serve as the keyword of a "    \
      "DingTalk robot.")                                                                           \
    X(CHOICE("info, warning, critical", ""), alerts_severity, "alerts.severity", "warning", 1, 15, \
      "Minimum severity of the alerts that are sent.")                                             \
    X(LONG_STRING, alerts_silence, "alerts.silence", "", 0, HF_CONFIG_LONG_MAX,                    \
      "Comma-separated alerts that are not sent: RULE, RULE@NAMESPACE/CLUSTER or "                 \
      "@NAMESPACE/CLUSTER. The wildcards * and ? are supported.")                                  \
    X(MSEC, alerts_patience, "alerts.patience", 120 * HF_SEC, 0, HF_DAY,                           \
      "Maximum time for which a possibly transient condition must persist before its alert is "    \
      "sent. A rule with a shorter pending time uses its own.")                                    \
    X(MSEC, alerts_group_wait, "alerts.group-wait", 10 * HF_SEC, 0, 3600 * HF_SEC,                 \
      "Delay before the first message about a cluster, so that related alerts are grouped.")       \
    X(MSEC, alerts_group_interval, "alerts.group-interval", 60 * HF_SEC, 0, HF_DAY,                \
      "Minimum interval between messages about the same cluster.")                                 \
    X(MSEC, alerts_repeat, "alerts.repeat", 4 * 3600 * HF_SEC, 1000, 30 * HF_DAY,                  \
      "Interval after which an alert that is still firing is sent again.")                         \
    X(UINT, alerts_rate, "alerts.rate", 15, 1, 6000,                                               \
      "Maximum number of messages per minute and channel. Further alerts are summarized in one "   \
      "message.")                                                                                  \
    X(BOOL, alerts_recovery, "alerts.recovery", true, 0, 1,                                        \
      "Also send a message when an alert is resolved.")                                            \
    X(MSEC, alerts_timeout, "alerts.timeout", 10 * HF_SEC, 100, 120 * HF_SEC,                      \
      "Timeout for one attempt to send a message.")                                                \
    X(MSEC, alerts_retry, "alerts.retry-pause", 5 * HF_SEC, 10, 300 * HF_SEC,                      \
      "Delay after a failed attempt to send a message. It doubles after each failure, up to "      \
      "5min.")                                                                                     \
    X(STRING, alerts_proxy, "alerts.proxy", "", 0, 255,                                            \
      "URL of the proxy for alert messages. If empty, https_proxy, http_proxy and no_proxy "       \
      "apply.")                                                                                    \
    X(CA_FILE, alerts_ca_file, "alerts.ca-file", "", 0, 1023,                                      \
      "PEM file with the CAs to trust for alert channels. If empty, the system's CAs are used.")   \
    X(SECRET_FILE, alerts_webhook_url, "alerts.webhook.url-file", "", 0, 1023,                     \
      "File with the URL to which alerts are posted as JSON. The URL, token, secret and "          \
      "password files of all channels are read for each message, so they can be replaced "         \
      "without a restart.")                                                                        \
    X(FILE, alerts_webhook_template, "alerts.webhook.template-file", "", 0, 1023,                  \
      "File with a template for the webhook body, with placeholders such as {{title}}. If "        \
      "empty, the JSON document in docs/operations/alerts.md is sent.")                            \
    X(SECRET_FILE, alerts_webhook_token, "alerts.webhook.token-file", "", 0, 1023,                 \
      "File with a bearer token for the webhook.")                                                 \
    X(SECRET_FILE, alerts_dingtalk_url, "alerts.dingtalk.url-file", "", 0, 1023,                   \
      "File with the URL of a DingTalk robot, including its access_token.")                        \
    X(SECRET_FILE, alerts_dingtalk_secret, "alerts.dingtalk.secret-file", "", 0, 1023,             \
      "File with the signing secret (SEC...) of the DingTalk robot.")                              \
    X(SECRET_FILE, alerts_wecom_url, "alerts.wecom.url-file", "", 0, 1023,                         \
      "File with the URL of a WeCom robot, including its key.")                                    \
    X(SECRET_FILE, alerts_feishu_url, "alerts.feishu.url-file", "", 0, 1023,                       \
      "File with the URL of a Feishu or Lark robot.")                                              \
    X(SECRET_FILE, alerts_feishu_secret, "alerts.feishu.secret-file", "", 0, 1023,                 \
      "File with the signing secret of the Feishu or Lark robot.")                                 \
    X(SECRET_FILE, alerts_slack_url, "alerts.slack.url-file", "", 0, 1023,                         \
      "File with the URL of a Slack incoming webhook.")                                            \
    X(STRING, alerts_email_server, "alerts.email.server", "", 0, 255,                              \
      "SMTP server, as smtp://host:587 (STARTTLS) or smtps://host:465. If empty, no email is "     \
      "sent.")                                                                                     \
    X(STRING, alerts_email_from, "alerts.email.from", "", 0, 255,                                  \
      "Sender address of alert emails.")                                                           \
    X(LIST, alerts_email_to, "alerts.email.to", "", 0, 1023,                                       \
      "Recipient addresses of alert emails.")                                                      \
    X(STRING, alerts_email_user, "alerts.email.user", "", 0, 255,                                  \
      "User name for SMTP authentication. If empty, the daemon does not authenticate.")            \
    X(SECRET_FILE, alerts_email_password, "alerts.email.password-file", "", 0, 1023,               \
      "File with the password of alerts.email.user.")                                              \
    X(BOOL, alerts_email_plain, "alerts.email.allow-plaintext", false, 0, 1,                       \
      "Allow an SMTP server without TLS. Cannot be combined with alerts.email.user, because the "  \
      "password is never sent unencrypted.")                                                       \
    X(MSEC, alerts_window, "alerts.window", 1800 * HF_SEC, 1000, 7 * HF_DAY,                       \
      "Time window in which events such as leader changes, lost sessions and job restarts are "    \
      "counted.")                                                                                  \
    X(UINT, alerts_leader_changes, "alerts.leader-changes", 3, 1, 15,                              \
      "Number of changes of the leading replica above which the leader-changes alert fires.")      \
    X(UINT, alerts_jobmanager_changes, "alerts.jobmanager-changes", 3, 1, 15,                      \
      "Number of changes of a cluster's leading JobManager above which the "                       \
      "jobmanager-flapping alert fires.")                                                          \
    X(UINT, alerts_sessions_lost, "alerts.sessions-lost", 50, 1, 1000000,                          \
      "Number of sessions, ended by a timeout or a closed connection, that triggers the "          \
      "session-churn alert.")                                                                      \
    X(MSEC, alerts_checkpoint_age, "alerts.checkpoint-age", 1800 * HF_SEC, 1000, 30 * HF_DAY,      \
      "Age of the latest checkpoint that triggers the checkpoint-old alert if the checkpoint "     \
      "interval is unknown.")                                                                      \
    X(UINT, alerts_checkpoint_intervals, "alerts.checkpoint-intervals", 3, 2, 1000,                \
      "Age of the latest checkpoint, in checkpoint intervals, that triggers the checkpoint-old "   \
      "alert if the interval is known. The threshold is at least one minute.")                     \
    X(MSEC, alerts_checkpoint_duration, "alerts.checkpoint-duration", 60 * HF_SEC, 100, HF_DAY,    \
      "Checkpoint duration that triggers the checkpoint-slow alert.")                              \
    X(UINT, alerts_checkpoint_failures, "alerts.checkpoint-failures", 3, 1, 1000,                  \
      "Number of consecutive failed checkpoints that triggers the checkpoint-failing alert.")      \
    X(UINT, alerts_restarts, "alerts.restarts", 3, 1, 1000,                                        \
      "Number of restarts of one job that triggers the job-restarting alert.")                     \
    X(UINT, alerts_gc_failures, "alerts.gc-failures", 3, 1, 1000,                                  \
      "Number of consecutive failed garbage collections of one job that triggers the gc-failing "  \
      "alert.")                                                                                    \
    X(MSEC, alerts_discards_age, "alerts.discards-age", 6 * 3600 * HF_SEC, 1000, 365 * HF_DAY,     \
      "Age of an unfinished checkpoint deletion that triggers the discards-stuck alert. "          \
      "Measured from the end of gc.discard-grace.")                                                \
    X(MSEC, alerts_certificate_left, "alerts.certificate-left", 14 * HF_DAY, 1000, 365 * HF_DAY,   \
      "Remaining validity of a certificate that triggers the certificate-expiring alert.")         \
    X(LONG_STRING, observe_clusters, "observe.clusters", "", 0, HF_CONFIG_LONG_MAX,                \
      "Clusters to monitor through Flink's REST API, as comma-separated NAMESPACE/CLUSTER=URL "    \
      "entries (docs/concepts/observed.md).")                                                      \
    X(BOOL, observe_known, "observe.known", false, 0, 1,                                           \
      "Also monitor reachable clusters that use Holdfast or that the orphan scan finds. The "      \
      "daemon sends GET requests to the addresses in their HA metadata, so any writer of HA "      \
      "metadata can choose the address. If not set, true when door.listen runs in server mode.")   \
    X(MSEC, observe_interval, "observe.interval", 5 * HF_SEC, 100, 600 * HF_SEC,                   \
      "Maximum interval between polls of a job's checkpoints. The daemon polls sooner if "         \
      "checkpoints would otherwise drop out of the JobManager's history.")                         \
    X(MSEC, observe_interval_min, "observe.min-interval", 200, 20, 60 * HF_SEC,                    \
      "Minimum interval between polls of a job's checkpoints.")                                    \
    X(MSEC, observe_timeout, "observe.timeout", 10 * HF_SEC, 100, 120 * HF_SEC,                    \
      "Timeout for one request to a JobManager.")                                                  \
    X(CA_FILE, observe_ca_file, "observe.ca-file", "", 0, 1023,                                    \
      "PEM file with the CAs to trust for JobManagers. If empty, the system's CAs are used.")      \
    X(CERTIFICATE_FILE, observe_cert_file, "observe.certificate-file", "", 0, 1023,                \
      "PEM file with the client certificate for JobManagers that require mTLS.")                   \
    X(SECRET_FILE, observe_key_file, "observe.key-file", "", 0, 1023,                              \
      "PEM file with the private key of observe.certificate-file.")                                \
    X(UINT, observe_history_cluster, "observe.history.cluster-limit", 1000, 1, 100000,             \
      "Maximum number of checkpoints in the history of one cluster.")                              \
    X(UINT, observe_history, "observe.history.limit", 100000, 1000, 10000000,                      \
      "Maximum number of checkpoints in the history of all clusters. Each cluster gets an equal "  \
      "share, up to observe.history.cluster-limit.")                                               \
    X(LISTEN_ADDRESS, door_listen, "door.listen", "", 0, 255,                                      \
      "IP address and port of the ZooKeeper-compatible endpoint "                                  \
      "(docs/concepts/zookeeper-endpoint.md). If "                                                 \
      "empty, the endpoint is disabled.")                                                          \
    X(LIST, door_upstream, "door.upstream", "", 0, 1023,                                           \
      "ZooKeeper servers, as host:port, to which every replica forwards clients (proxy mode). "    \
      "If empty, the endpoint serves clients from the metadata store (server mode).")              \
    X(BOOL, door_ends_sessions, "door.close-ends-session", true, 0, 1,                             \
      "End the ZooKeeper session of a JobManager as soon as its crash is proven. If false, the "   \
      "session ends when it times out.")                                                           \
    X(BOOL, door_fence, "door.flink-fence", true, 0, 1,                                            \
      "Reject checkpoints and deletions from a JobManager while another JobManager leads its "     \
      "cluster. If false, a paused former leader can add a checkpoint, as on ZooKeeper, and the "  \
      "job may restore from it. Server mode only.")                                                \
    X(BOOL, door_standbys, "door.standbys-serve", true, 0, 1,                                      \
      "Standby replicas also accept ZooKeeper clients and forward their requests, so that these "  \
      "connections survive the loss of the leader. Server mode only.")                             \
    X(UINT, door_connections, "door.connections", 0, 0, 1000000,                                   \
      "Maximum number of concurrent ZooKeeper clients, with the same reserve and the same "        \
      "meaning of 0 as limit.connections. In proxy mode, the servers see all clients at the "      \
      "daemon's address, so their maxClientCnxns (60 by default) must allow as many "              \
      "connections.")                                                                              \
    X(MSEC, door_timeout_min, "door.session-timeout-min", 2 * HF_SEC, 100, HF_DAY,                 \
      "Minimum session timeout that a ZooKeeper client may request. Server mode only.")            \
    X(MSEC, door_timeout_max, "door.session-timeout-max", 30 * HF_SEC, 1000, HF_DAY,               \
      "Maximum session timeout that a ZooKeeper client may request. Server mode only.")            \
    X(UINT, door_watches, "door.watches", 1000000, 1000, 100000000,                                \
      "Maximum number of watched paths, summed over all ZooKeeper clients. If not set, it is at "  \
      "least 16 times door.connections. Server mode only.")                                        \
    X(BOOL, door_tls, "door.tls", false, 0, 1,                                                     \
      "Use TLS for ZooKeeper clients, with listen.tls.certificate-file. Clients on the same "      \
      "host may connect without TLS, so a local proxy must not forward remote clients. Server "    \
      "mode only.")                                                                                \
    X(BOOL, door_credentials, "door.credentials", false, 0, 1,                                     \
      "Require ZooKeeper clients to authenticate with Kerberos or a token (Flink 1.20 and "        \
      "later). A client can access only the clusters of its rule in security.access-file. "        \
      "Server mode only.")                                                                         \
    X(SECRET_FILE, door_keytab, "door.kerberos.keytab", "", 0, 1023,                               \
      "Keytab that enables Kerberos (SASL) authentication of ZooKeeper clients. It must contain "  \
      "zookeeper/HOST for the hosts of all replicas, because standbys forward their clients' "     \
      "tickets. Server mode only.")                                                                \
    X(STRING, door_principal, "door.kerberos.principal", "", 0, 255,                               \
      "The only principal of door.kerberos.keytab to use, as zookeeper/host@REALM. If empty, "     \
      "all its principals are used.")                                                              \
    X(STRING, door_path_root, "door.path.root", "/flink", 1, 255,                                  \
      "The high-availability.zookeeper.path.root of the Flink clusters, for door.credentials. "    \
      "If it is wrong, only access rules for all clusters grant access to Flink's znodes.")        \
    X(UINT, metrics_jobs, "metrics.jobs.limit", 1000, 0, 10000,                                    \
      "Maximum number of jobs with per-job metrics. With more jobs, only totals are exported.")    \
    X(CHOICE("debug, info, warn, error", "warning=warn"), log_level, "log.level", "info", 1, 15,   \
      "Minimum severity that is logged. This is the only setting that SIGHUP reloads; the log "    \
      "lists other changed settings, which require a restart.")                                    \
    X(CHOICE("text, json", "logfmt=text"), log_format, "log.format", "text", 1, 15,                \
      "Log format. text writes name=value pairs, and json writes one object per line.")            \
    HF_CONFIG_MORE(X)
/* Flink's names for what we have names of our own for: both are accepted. */
#define HF_CONFIG_ALIASES(X)                                                                      \
    X("high-availability.zookeeper.quorum", "election.zookeeper.quorum")                          \
    X("high-availability.zookeeper.path.root", "election.zookeeper.path.root")                    \
    X("high-availability.zookeeper.client.session-timeout", "election.zookeeper.session-timeout") \
    X("high-availability.zookeeper.client.acl", "election.zookeeper.acl")                         \
    X("zookeeper.sasl.service-name", "election.zookeeper.sasl.service-name")                      \
    X("fs.oss.endpoint", "oss.endpoint")                                                          \
    X("fs.oss.accessKeyId", "oss.access-key")                                                     \
    X("fs.oss.accessKeySecret", "oss.secret-key")                                                 \
    X("fs.oss.securityToken", "oss.security-token")
/* clang-format on */

/* Rows of the table. `is_given` has one flag for each, in the same order. */
#define HF_CONFIG_ONE(kind, name, key, fallback, low, high, text) +1
enum { HF_CONFIG_COUNT = 0 HF_CONFIG_TABLE(HF_CONFIG_ONE) };
#undef HF_CONFIG_ONE

/* One field for each row, under the row's name. Numbers are all 64 bits wide, a BOOL is 0 or 1, and
 * a text that is not set is "", never NULL. The struct has some 100 KB, mostly texts. */
struct hf_config {
#define HF_CONFIG_TEXT(name) char name[HF_CONFIG_TEXT_MAX];
#define HF_CONFIG_NUMBER(name) uint64_t name;
#define HF_CONFIG_FIELD_UINT HF_CONFIG_NUMBER
#define HF_CONFIG_FIELD_BYTES HF_CONFIG_NUMBER
#define HF_CONFIG_FIELD_MSEC HF_CONFIG_NUMBER
#define HF_CONFIG_FIELD_BOOL HF_CONFIG_NUMBER
#define HF_CONFIG_FIELD_STRING HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_SECRET(name) char name[HF_CONFIG_SECRET_MAX];
#define HF_CONFIG_FIELD_LIST HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_LONG_STRING(name) const char *name;
#define HF_CONFIG_FIELD_LONG_LIST(name) const char *name;
#define HF_CONFIG_FIELD_ADDRESS HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_LISTEN_ADDRESS HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_STORAGE_URI HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_FILE HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_SECRET_FILE HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_CERTIFICATE_FILE HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_CA_FILE HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_CHOICE(values, synonyms) HF_CONFIG_TEXT
#define HF_CONFIG_FIELD_BACKEND_CHOICE(values, synonyms) HF_CONFIG_TEXT
#define HF_CONFIG_FIELD(kind, name, key, fallback, low, high, text) HF_CONFIG_FIELD_##kind(name)
    HF_CONFIG_TABLE(HF_CONFIG_FIELD)
#undef HF_CONFIG_FIELD
    /* These are no settings. */
    size_t from_files; /* how many settings files have named */
    /* From --flink-conf: Hadoop properties that override the files in hdfs.conf-dir, one
     * "name=value" per line, and the secret "user:password" of Flink's ZooKeeper client. */
    char hadoop_properties[16 * HF_CONFIG_TEXT_MAX];
    char zookeeper_identity[HF_CONFIG_TEXT_MAX];
    /* From --flink-conf: why S3 cannot be opened, one "bucket reason" per line, where "*" is any
     * bucket; and the file that provided S3 settings. */
    char s3_refusals[8 * HF_CONFIG_TEXT_MAX];
    char s3_origin[HF_CONFIG_TEXT_MAX];
    /* Set by any source, also to the default. Only these are safe from hf_config_imply. */
    bool is_given[HF_CONFIG_COUNT];
};

/* Sets all defaults. There is nothing to release. */
void hf_config_init(struct hf_config *config);
/* Sets one setting, by its own name or Flink's. HF_INVALID: there is no such setting, or it does
 * not take this value; the struct is as it was. Settings that contradict each other are found by
 * hf_config_check only.
 *
 * "300ms", "15s", "10min", "2h", "7d" for times (a bare number is milliseconds); "64MiB", "4KiB"
 * or a bare number for bytes. The error names the key, the value and what is allowed. */
HF_MUST_USE enum hf_status hf_config_set(struct hf_config *config, const char *key,
                                         const char *value, struct hf_error *err);
/* For -D and the environment: as hf_config_set, but null and ~ leave the setting as it is, as
 * without quotes in YAML. */
HF_MUST_USE enum hf_status hf_config_set_plain(struct hf_config *config, const char *key,
                                               const char *value, struct hf_error *err);
/* Takes HOLDFASTD_LOG_LEVEL=debug for log.level, and so on; empty ones are not set. *out_unknown is
 * a variable that is like these and no setting's, or NULL: a typing error, to be logged. It is
 * borrowed from `variables`. Those that Kubernetes makes for a Service called holdfastd are
 * none. */
HF_MUST_USE enum hf_status hf_config_environment(struct hf_config *config, char *const *variables,
                                                 const char **out_unknown, struct hf_error *err);
/* Writes the names of settings that differ, "a, b", cut at the size. Secrets that `b` has not are
 * passed over. */
void hf_config_difference(const struct hf_config *a, const struct hf_config *b, char *out,
                          size_t size);
/* Whether it is a setting whose value nothing shows. The caller wipes such a value from the
 * arguments of the process, where other users could read it. */
bool hf_config_is_secret(const char *key);
/* Whether any SECRET has a value. */
bool hf_config_has_secret(const struct hf_config *config);

enum hf_config_file_kind {
    HF_CONFIG_NO_FILE,
    HF_CONFIG_PUBLIC_FILE,      /* other users may read it but must not write it */
    HF_CONFIG_SECRET_FILE,      /* other users must not read it */
    HF_CONFIG_CERTIFICATE_FILE, /* public; a chain, which expires with its first certificate */
    HF_CONFIG_CA_FILE,          /* public; a list of CAs, which expires with its last one */
};

struct hf_config_file {
    const char *key;
    const char *path; /* borrowed from the configuration */
    enum hf_config_file_kind kind;
};

/* Iterates over the input files whose settings are not empty. Start with *cursor 0. Returns false
 * at the end. */
bool hf_config_next_file(const struct hf_config *config, size_t *cursor,
                         struct hf_config_file *out);

/* A flat YAML mapping of at most HF_CONFIG_FILE_MAX bytes. The error starts with file:line; config
 * may then hold the lines before it. HF_INVALID also for a setting that stands there twice, under
 * whichever of its names: the second would win unseen. HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_config_load(struct hf_config *config, const char *path,
                                          struct hf_error *err);
/* Call once, when all was read: gives settings that nobody has given the value that follows from
 * others. With door.listen and without door.upstream these are orphans.zookeeper.quorum, which then
 * is this daemon's own port, and observe.known. */
void hf_config_imply(struct hf_config *config);
/* Whether any source has set this key, even to its default. */
bool hf_config_is_given(const struct hf_config *config, const char *key);
/* What hf_config_imply has set, "a.b: value, c.d: value"; empty: nothing. */
void hf_config_implied(const struct hf_config *config, char *out, size_t size);
/* Relations between settings, and words that a setting does not know. HF_INVALID with the first
 * mistake. Opens no file and no connection: whether a path or server is there shows at the
 * start. */
HF_MUST_USE enum hf_status hf_config_check(const struct hf_config *config, struct hf_error *err);
/* The protection that `listen` lacks, TLS or an access file, although other machines reach it;
 * NULL: it lacks none, or only this machine reaches it. */
const char *hf_config_unprotected(const struct hf_config *config);
/* Whether others reach door.listen, and not by TLS and with credentials only. */
bool hf_config_door_is_open(const struct hf_config *config);
/* The host:port by which the daemon itself reaches door.listen; empty: it serves no ZooKeeper
 * clients from its own store. */
void hf_config_own_door(const struct hf_config *config, char *out, size_t size);
/* The host:port by which clients and other replicas find the daemon: `advertise`, or the host of
 * `listen`. `port` is the one in use. */
void hf_config_address(const struct hf_config *config, int port, char *out, size_t size);
/* As a file that hf_config_load reads back, but with secrets as "***". */
void hf_config_print(const struct hf_config *config, FILE *out);
/* docs/reference/settings.md, from the table. */
void hf_config_markdown(FILE *out);
/* The same as a manual page, for groff. */
void hf_config_manual(FILE *out);

#endif
