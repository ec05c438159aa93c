/* rpc/access.h: who may do what. The access file (docs/operations/security.md) names people and programs:
 * how they prove who they are, their role, and the clusters for which it holds. Each route says
 * which role it takes (the table in rpc/routes/table.c).
 *
 * A loaded file does not change. After an edit the daemon loads it again and swaps the pointer.
 */
#ifndef HF_RPC_ACCESS_H
#define HF_RPC_ACCESS_H

#include "base/error.h"
#include "base/hash.h"
#include "rpc/patterns.h"

/* Limits of the file; what exceeds one makes hf_access_load fail. */
enum {
    HF_ACCESS_FILE_MAX = 16 * 1024 * 1024, /* bytes */
    HF_ACCESS_RULES_MAX = 100000,          /* lines with a proof */
    HF_ACCESS_NAME_MAX = 127,              /* bytes, without the NUL */
    HF_ACCESS_CLUSTERS_MAX = 511,          /* the same, for the patterns of one line */
    HF_ACCESS_TOKEN_MIN = 16,              /* characters: shorter tokens could be guessed */
};

/* What a caller may do in general; enum hf_access_need has the details. NONE: no rule fits the
 * caller. JOBMANAGER: reads and writes HA data of its clusters. HF_ROLE_READ_ONLY: reads, also
 * lists across clusters. ADMIN: all of this, and the calls for people. */
enum hf_role { HF_ROLE_NONE, HF_ROLE_JOBMANAGER, HF_ROLE_READ_ONLY, HF_ROLE_ADMIN };

/* What a route asks of its caller. The namespace and cluster of the path must be among the
 * caller's own, whatever the need. */
enum hf_access_need {
    /* Not even credentials: /healthz, for the kubelet. */
    HF_NEED_NOTHING = 1,
    /* Any caller that the access file names. */
    HF_NEED_ANY,
    /* Read one cluster: every role. */
    HF_NEED_READ,
    /* Write HA data of one cluster: its JobManagers and admins. */
    HF_NEED_WRITE,
    /* Look across clusters: readers and admins. Lists leave out clusters that the caller may not
     * see. */
    HF_NEED_OVERVIEW,
    /* Admins. Where the path names no cluster, the handler checks the cluster that is meant. */
    HF_NEED_ADMIN,
    /* Admins whose rule holds for all clusters ("*"): what concerns the whole installation. */
    HF_NEED_ADMIN_ALL,
};
/* Names as the documentation has them: "admin-all", "read-only". Static texts. */
const char *hf_access_need_name(enum hf_access_need need);
const char *hf_role_name(enum hf_role role);

/* A caller, as the rule that fits describes it. A copy: stays valid when the file is loaded
 * again. */
struct hf_identity {
    char name[HF_ACCESS_NAME_MAX + 1];
    enum hf_role role;
    char clusters[HF_ACCESS_CLUSTERS_MAX + 1]; /* "*", or patterns "ns/cluster" between commas */
};

struct hf_access;

/* Reads and checks the whole file, and then `extra_path` unless it is empty. HF_INVALID: a file
 * cannot be read, a line is wrong, or `path` has no rule; the error names the file and the line, and
 * never contains a token. HF_NO_MEMORY. *out_access is set on HF_OK only. */
HF_MUST_USE enum hf_status hf_access_load(struct hf_access **out_access, const char *path,
                                          const char *extra_path, struct hf_error *err);
void hf_access_free(struct hf_access *access);
/* Number of rules, for the log. */
size_t hf_access_count(const struct hf_access *access);

/* Finds the first rule whose proof fits, in the order of the file: the SHA-256 of its token.
 * Borrowed from `access`; NULL: no rule fits. */
const struct hf_identity *hf_access_by_hash(const struct hf_access *access,
                                            const struct hf_hash *hash);
/* The same for NAME@REALM, which Kerberos has proven (door/server/kerberos.h). */
const struct hf_identity *hf_access_by_principal(const struct hf_access *access,
                                                 const char *principal);
/* `names` as hf_tls_names gives them: any of a certificate's names may fit. */
const struct hf_identity *hf_access_by_certificate(const struct hf_access *access,
                                                   const char *names);
/* For an account that Kubernetes has confirmed. Copies the rule to `out`, and {namespace} in its
 * clusters becomes `ns`. False: no rule fits. */
bool hf_access_by_service_account(const struct hf_access *access, const char *ns, const char *name,
                                  struct hf_identity *out);
/* Whether unknown tokens are worth a question to Kubernetes. */
bool hf_access_has_service_accounts(const struct hf_access *access);
/* Whether a rule covers only some clusters. Accepts NULL. */
bool hf_access_has_teams(const struct hf_access *access);
/* Whether several teams can write, and no `folder` rule separates their directories. Accepts NULL. */
bool hf_access_lacks_folders(const struct hf_access *access);

/* Whether the `folder` lines of the file let a cluster keep its state there: rpc/folders.h. */
bool hf_access_allows_folder(const struct hf_access *access, const char *ns, const char *cluster,
                             const char *uri);
/* As hf_folders_of. */
bool hf_access_folders_of(const struct hf_access *access, const char *ns, const char *cluster,
                          struct hf_buf *out);

/* Whether the caller may use a route. `ns` NULL: the route is of no cluster, and `cluster` is
 * ignored. */
bool hf_identity_may(const struct hf_identity *identity, enum hf_access_need need, const char *ns,
                     const char *cluster);

#endif
