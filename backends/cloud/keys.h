/* backends/cloud/keys.h: the sources of keys, for credentials.c, which decides when a source
 * is asked and which keys serve meanwhile. A source has its keys for good (keys_static.c), reads
 * them on the spot (keys_file.c), gets them from a program (keys_process.c), or asks a server in one
 * request or several (keys_sts.c, keys_sso.c, keys_metadata.c).
 *
 * A source makes no request by itself: `next` fills in what to ask, credentials.c sends it, and
 * `next` gets the answer. So each source can be tested without a server.
 */
#ifndef HF_BACKENDS_CLOUD_KEYS_H
#define HF_BACKENDS_CLOUD_KEYS_H

#include "backends/cloud/credentials.h"
#include "backends/cloud/profile.h"
#include "backends/cloud/sdk_variable.h"
#include "base/bytes.h"
#include "loop/http_client.h"

/* Names that AWS and Aliyun have for the same things: variables, fields, paths, headers. NULL: the
 * cloud has no such thing. The values are in keys.c. */
struct hf_s3_words {
    enum hf_s3_vendor vendor;
    /* "s3" or "oss": the first part of the settings' names, for errors. */
    const char *settings;
    /* The same index in these three belongs together. */
    const char *access_key_variables[2];
    const char *secret_key_variables[2];
    const char *session_token_variables[2];
    const char *file_variable;
    const char *file_at_home;
    /* Names a second file, whose profiles count after those of the first. Only AWS has one.
     * `..._at_home` are the defaults of both, below $HOME. */
    const char *config_variable;
    const char *config_at_home;
    const char *file_fields[3]; /* access key, secret key, token */
    /* Names the profile; without it the profile is "default". */
    const char *profile_variable;
    const char *old_profile_variable;
    /* For web identities: the role, and below it the file with the token. */
    const char *role_variable;
    /* ARN of the identity provider, which Aliyun wants beside the role. */
    const char *provider_variable;
    const char *token_file_variable;
    /* The name under which the cloud's audit log shows requests with these keys; "holdfast" when it
     * is not set. */
    const char *session_name_variable;
    /* Where the keys are in STS's answer: path of their elements, with '/' at its end. */
    const char *sts_path;
    const char *sts_fields[3];
    /* A whole URL that answers with keys; the next one is a path at ECS's fixed address. */
    const char *container_variable;
    const char *container_path_variable;
    const char *container_token_variable;
    const char *container_token_file_variable;
    const char *metadata_endpoint;
    const char *metadata_variable;
    /* "true" forbids to ask the machine's metadata service. */
    const char *metadata_off_variable;
    /* A list of roles, and with a role's name behind it that role's keys. */
    const char *metadata_path;
    /* Access key, secret key and token in the JSON of the metadata service and of the container's
     * agent. */
    const char *metadata_fields[3];
    /* Headers of the token request and of all later ones. */
    const char *metadata_ttl_header;
    const char *metadata_token_header;
    /* A refusal of the token request means an older service that needs none. */
    bool metadata_token_is_optional;
    const char *no_role; /* the error for a machine without a role */
};

/* Bytes of a credentials or token file. */
enum { HF_S3_FILE_MAX = 256 * 1024 };

struct hf_s3_source_type;

/* One source at work. The upper half comes from settings and variables, allocated; the lower half
 * is the request that the source wants to be made. */
struct hf_s3_source {
    const struct hf_s3_source_type *type;
    const struct hf_s3_words *words;
    /* Good until `prepare` has returned. */
    const struct hf_s3_credentials_options *options;
    char *file;
    char *config_file;
    char *profile;
    /* A setting or a variable names the profile: then it has to exist. */
    bool profile_is_named;
    /* The profile, until `prepare` has returned. */
    struct hf_profile loaded;
    /* Set by `prepare` if a program provides the keys. `next` then gets its output as the answer. */
    char **arguments;
    /* Set by `prepare` if requests are signed with the keys of other credentials. `base_keys` are
     * those keys, while `next` begins. */
    const struct hf_s3_credentials_options *base;
    const struct hf_s3_keys *base_keys;
    /* Scheme and host of the server to ask. Errors show it, so no path is in it. */
    char *endpoint;
    /* Path of the container's URL. May be a secret, so errors leave it out. */
    char *path;
    /* Whether an address may be connected to (hf_http_client_options); NULL: every address. */
    bool (*may_connect)(const struct sockaddr *address);
    /* Of a source with several requests: which one is under way. */
    int step;
    /* The source's own: type->state_size bytes, zeroed before `prepare` and wiped at the end. */
    void *state;
    /* A token that goes into a header, as a string; no size: none. Wiped at the end. */
    struct hf_buf token;

    const char *method;
    /* Built by hf_s3_ask and the source; credentials.c adds the end of the string. */
    struct hf_buf url;
    struct hf_buf body;
    struct hf_http_header headers[5];
    size_t header_count;
};

/* What a source is, as constants and functions. */
struct hf_s3_source_type {
    const char *name;
    /* Milliseconds to a connection, and for a whole request. total_ms 0: the source asks no server.
     */
    uint64_t connect_ms;
    uint64_t total_ms;
    /* On this machine or next to it: asked without the proxy. */
    bool is_nearby;
    /* The profile describes it, so errors name the profile. */
    bool is_of_profile;
    /* `is_there` is true without evidence, as for a metadata service. A failure is then reported
     * as missing credentials, and the source is not asked again for a minute. */
    bool is_guess;
    size_t state_size;
    /* The bytes at the start of the state that identify the source after `prepare`, if pointers
     * follow them. 0: the whole state. */
    size_t identity_size;
    /* Whether the source is set up, so that "auto" takes it. Makes no request. NULL: it never does.
     */
    bool (*is_there)(const struct hf_s3_source *source);
    /* Checks and copies the settings. HF_INVALID names the setting or the variable. A source whose
     * keys never change sets them here. NULL: it needs none. */
    enum hf_status (*prepare)(struct hf_s3_source *source, struct hf_s3_keys *keys,
                              struct hf_error *err);
    /* Begins (answer is NULL) or takes the answer to the last request, whatever its code.
     *   HF_OK          `out` has keys, or `out` is empty and the next request is to be made
     *   HF_FORBIDDEN   the source refuses: old keys serve no longer than to their end
     *   any other      the source cannot tell at the moment: old keys serve on
     * NULL: the keys never change. */
    enum hf_status (*next)(struct hf_s3_source *source, const struct hf_http_request *answer,
                           struct hf_s3_keys *out, struct hf_error *err);
};

enum { HF_CREDENTIALS_CHAIN_MAX = 12 };

/* The sources of a cloud other than AWS and Aliyun. */
struct hf_credentials_chain {
    struct hf_s3_words words; /* only `settings` is required */
    /* In the order in which "auto" tries them; the rest is NULL. */
    const struct hf_s3_source_type *types[HF_CREDENTIALS_CHAIN_MAX];
    /* Optional, for errors: credentials that are set but do not apply, or "". */
    const char *(*ignored)(const struct hf_s3_source *source);
};

/* Each has the name by which s3.credentials and oss.credentials choose it. */
extern const struct hf_s3_source_type hf_s3_keys_anonymous;
extern const struct hf_s3_source_type hf_s3_keys_static;
extern const struct hf_s3_source_type hf_s3_keys_environment;
extern const struct hf_s3_source_type hf_s3_keys_web_identity;
extern const struct hf_s3_source_type hf_s3_keys_file;
extern const struct hf_s3_source_type hf_s3_keys_container;
extern const struct hf_s3_source_type hf_s3_keys_instance;
/* For hf_s3_credentials_options.role_arn. */
extern const struct hf_s3_source_type hf_s3_keys_role;
/* These replace "file" if the AWS profile describes how to obtain keys. */
extern const struct hf_s3_source_type hf_s3_keys_profile_role;
extern const struct hf_s3_source_type hf_s3_keys_profile_web_identity;
extern const struct hf_s3_source_type hf_s3_keys_process;
extern const struct hf_s3_source_type hf_s3_keys_sso;

/* The source for source->loaded: one of those four, or "file". */
const struct hf_s3_source_type *hf_s3_profile_type(const struct hf_s3_source *source);

/* Fills a zeroed source from the options and the environment, and reads its profile. Release it
 * after a failure too. HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_s3_source_init(struct hf_s3_source *source,
                                             const struct hf_s3_credentials_options *options,
                                             struct hf_error *err);
void hf_s3_source_release(struct hf_s3_source *source);
/* Wipes the buffer and releases it. */
void hf_s3_secret_release(struct hf_buf *buf);

/* Reads the source's files. With HF_OK, err says why the credentials file is unreadable, if it is.
 * Release the profile after a failure too. HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_s3_profile_read(const struct hf_s3_source *source,
                                              struct hf_profile *out, struct hf_error *err);
void hf_s3_profile_release(struct hf_profile *profile);
/* Has no values, so that only the variables apply. */
extern const struct hf_profile hf_s3_no_profile;
/* Whether the address keys of the profile apply: it is named, or it provides the credentials. An
 * unnamed profile may be meant for another server than the credentials from elsewhere. */
bool hf_s3_takes_profile_settings(const struct hf_s3_source *source);

/* ------------------------------------------------------------------------- for the sources */

/* Constant, and never NULL. */
const struct hf_s3_words *hf_s3_words(enum hf_s3_vendor vendor);

/* Copies a text that goes into a header. False when it is too long or has an end of line in it,
 * which would let it add headers. */
bool hf_s3_text_copy(char *out, size_t size, const char *text);
/* Copies all three, with the same check. session_token may be NULL. */
bool hf_s3_keys_set(struct hf_s3_keys *keys, const char *access_key, const char *secret_key,
                    const char *session_token);

/* Reads a whole file as a string, which goes back with hf_s3_file_free. HF_UNAVAILABLE: not
 * readable, or longer than HF_S3_FILE_MAX. HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_s3_file_read(const char *path, char **out_text, struct hf_error *err);
/* Wipes the text and frees it: it holds keys or a token. NULL is fine. */
void hf_s3_file_free(char *text);

/* Begins the source's next request, to `endpoint` and `path`. The caller may add to the URL,
 * headers and body. */
void hf_s3_ask(struct hf_s3_source *source, const char *method, const char *path);
/* HF_OK for an answer 200. HF_FORBIDDEN for a refusal, HF_UNAVAILABLE when another try may help;
 * the text has the server's own words. */
HF_MUST_USE enum hf_status hf_s3_answer_check(const struct hf_s3_source *source,
                                              const struct hf_http_request *answer,
                                              struct hf_error *err);

#endif
