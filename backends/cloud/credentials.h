/* backends/cloud/credentials.h: the keys that requests to S3 or OSS are signed with. Sources are the
 * settings, the environment, a credentials file, a web identity token that STS takes for keys
 * (Kubernetes service accounts), the agent of a container, or the metadata service of the machine.
 * Keys that expire are replaced before they do, while the old ones still serve. Other clouds bring
 * their own chain of sources (keys.h), whose keys may be OAuth tokens (oauth.h).
 *
 * One caller, the store, asks hf_s3_credentials_now for each request, and waits with
 * hf_s3_credentials_wait when there are no keys yet. All on the loop. No timer fetches keys: a
 * refresh begins with a request that wants some, so an idle store asks nobody.
 *
 * Credentials with the same settings share what a server or a program has returned, across all
 * threads and loops of the process (shared_keys.h).
 */
#ifndef HF_BACKENDS_CLOUD_CREDENTIALS_H
#define HF_BACKENDS_CLOUD_CREDENTIALS_H

#include "base/error.h"

#include <stdbool.h>
#include <uv.h>

/* Bytes, each with the end of the string. AWS's session tokens have no documented bound. */
enum {
    HF_S3_ACCESS_KEY_MAX = 256,
    HF_S3_SECRET_KEY_MAX = 512,
    HF_S3_SESSION_TOKEN_MAX = 8192,
};

struct hf_s3_credentials;
struct hf_credentials_chain; /* keys.h */

/* The cloud that the keys are for: decides on names of variables, addresses and forms of answers.
 */
enum hf_s3_vendor { HF_S3_AWS, HF_S3_ALIYUN };

/* One set of keys. Secret: never logged, and wiped before its memory is freed. */
struct hf_s3_keys {
    char access_key[HF_S3_ACCESS_KEY_MAX]; /* "": requests are not signed */
    char secret_key[HF_S3_SECRET_KEY_MAX];
    /* Belongs to temporary keys, and is sent with each request; "" for lasting ones. */
    char session_token[HF_S3_SESSION_TOKEN_MAX];
    /* session_token is an OAuth token for "Authorization: Bearer", and there are no other keys. */
    bool is_bearer;
    /* Seconds since 1970; 0: never, or not known. */
    uint64_t expires_s;
};

/* NULL and "" mean the default. Everything is copied. The variables named here are AWS's; those of
 * Aliyun are in keys.c and in docs/concepts/stores.md. */
struct hf_s3_credentials_options {
    enum hf_s3_vendor vendor;
    /* The sources of another cloud; NULL: those of `vendor`. `chain_options` is for their
     * `is_there` and `prepare`. Neither is copied, and the chain must be constant. */
    const struct hf_credentials_chain *chain;
    const void *chain_options;
    /* "auto" takes the first source that is set up: static, environment, web-identity, file,
     * container, and last instance. A name takes that source and no other; "anonymous" signs
     * nothing. */
    const char *source;
    /* For "static": all three come from settings; the token only with temporary keys. */
    const char *access_key;
    const char *secret_key;
    const char *session_token;
    /* Path of the credentials file. NULL: AWS_SHARED_CREDENTIALS_FILE, then ~/.aws/credentials;
     * AWS_CONFIG_FILE or ~/.aws/config is then searched as well. */
    const char *file;
    const char *profile; /* NULL: AWS_PROFILE, then "default" */
    /* AWS: assume this role with the keys of the source. */
    const char *role_arn;
    unsigned role_depth;           /* private: how many profiles' roles lead here */
    const char *sts_endpoint;      /* NULL: https://sts.REGION.amazonaws.com */
    const char *metadata_endpoint; /* NULL: http://169.254.169.254 */
    const char *region;
    /* PEM to trust for sts_endpoint; AWS's own STS is checked against the system's list. */
    const char *ca_file;
    bool ca_is_for_aws; /* ca_file applies to AWS's own services as well */
    /* For STS only: the container's agent and the metadata service are asked directly. */
    const char *proxy;
};

/* Chooses the source and checks its settings, without asking any server. HF_INVALID names the
 * setting or the variable. Ends with hf_s3_credentials_close. */
HF_MUST_USE enum hf_status hf_s3_credentials_new(struct hf_s3_credentials **out_credentials,
                                                 uv_loop_t *loop,
                                                 const struct hf_s3_credentials_options *options,
                                                 struct hf_error *err);

/* Whether the source has never provided keys, and a retry would fail in the same way. */
bool hf_s3_credentials_are_refused(const struct hf_s3_credentials *credentials);

/* Keys to sign with, or NULL: wait for them. Starts to fetch new ones when these end within five
 * minutes. Keys may be past their end while their source is unreachable, since the clouds accept
 * them then. The pointer is good until the loop turns. */
const struct hf_s3_keys *hf_s3_credentials_now(struct hf_s3_credentials *credentials);

/* One caller that waits for keys; in the caller's memory until cb has been entered. */
struct hf_s3_wait {
    void (*cb)(struct hf_s3_wait *wait, enum hf_status status, const struct hf_error *err);
    struct hf_s3_wait *next; /* private */
};

/* Calls back once, on a later turn of the loop. HF_OK: there are keys, ask hf_s3_credentials_now.
 * HF_UNAVAILABLE: there are none, with a text that names the source. HF_CANCELED: the credentials
 * were closed. */
void hf_s3_credentials_wait(struct hf_s3_credentials *credentials, struct hf_s3_wait *wait);

/* To be called when the server refuses the keys as expired or unknown. New ones are then fetched,
 * at most every ten seconds, and these serve no longer than to their end. False: the source cannot
 * have others (static, environment), so another try is pointless. */
bool hf_s3_credentials_reject(struct hf_s3_credentials *credentials);

/* Name of the source in use, as in s3.credentials: "file", "instance". A constant; the same for the
 * whole life of the credentials, also where "auto" has chosen it. */
const char *hf_s3_credentials_source(const struct hf_s3_credentials *credentials);

/* The source in use and, if "auto" chose it from a chain, the earlier sources that were not
 * configured: "client-secret (not configured: static, workload-identity)". For errors. */
const char *hf_s3_credentials_origin(const struct hf_s3_credentials *credentials);

/* Answers waiting callers with HF_CANCELED, wipes the keys, and calls closed (may be NULL) once, on
 * the loop, after the memory is gone. */
void hf_s3_credentials_close(struct hf_s3_credentials *credentials, void (*closed)(void *arg),
                             void *arg);

/* Parsers of the sources, public for their tests and fuzzers: a profile of a credentials file
 * (which is not changed), an answer of STS, and one of a metadata service or a container's agent.
 * HF_NOT_FOUND: no keys in the profile. HF_CORRUPT: malformed. HF_FORBIDDEN: the metadata service
 * says why it gives none. HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_s3_keys_of_file(enum hf_s3_vendor vendor, char *text,
                                              const char *profile, struct hf_s3_keys *out,
                                              struct hf_error *err);
HF_MUST_USE enum hf_status hf_s3_keys_of_sts(enum hf_s3_vendor vendor, const void *data,
                                             size_t size, struct hf_s3_keys *out,
                                             struct hf_error *err);
HF_MUST_USE enum hf_status hf_s3_keys_of_instance(enum hf_s3_vendor vendor, const void *data,
                                                  size_t size, struct hf_s3_keys *out,
                                                  struct hf_error *err);
/* The output of a credential_process, and the response of GetRoleCredentials. */
HF_MUST_USE enum hf_status hf_s3_keys_of_process(const void *data, size_t size,
                                                 struct hf_s3_keys *out, struct hf_error *err);
HF_MUST_USE enum hf_status hf_s3_keys_of_sso(const void *data, size_t size, struct hf_s3_keys *out,
                                             struct hf_error *err);
/* Splits a command line in place, with the quotes and backslashes of a shell. `out` holds max + 1
 * entries and ends with NULL. False: no words, too many, or an unclosed quote. */
bool hf_s3_command_split(char *text, char **out, size_t max);

#endif
