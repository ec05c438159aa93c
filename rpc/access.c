/* The access file, read once and then only searched. Each line is a rule:
 *
 *    NAME ROLE CLUSTERS KIND PROOF      ops admin * token-sha256 9f86d0…
 *    folder CLUSTERS FOLDER             folder default/orders s3://flink/{namespace}
 *
 * The first rule whose proof fits a caller decides. Tokens are kept as SHA-256 only, so that
 * neither memory dumps nor messages show them.
 */
#include "rpc/access.h"

#include "base/encoding.h"
#include "base/hash.h"
#include "base/memory.h"
#include "base/text.h"
#include "rpc/folders.h"
#include "store/catalog.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* Columns of the two kinds of line; PROOF_MAX bytes for the last column. */
enum { FIELDS = 5, FOLDER_FIELDS = 3, PROOF_MAX = 511 };

enum proof { PROOF_TOKEN, PROOF_CERTIFICATE, PROOF_SERVICE_ACCOUNT, PROOF_PRINCIPAL, PROOF_COUNT };

/* One line. `token` is for PROOF_TOKEN, `text` for the others. */
struct rule {
    struct hf_identity identity;
    enum proof proof;
    struct hf_hash token;
    char text[PROOF_MAX + 1]; /* "cn:NAME", "dns:NAME", ..., "NAMESPACE/NAME" or "NAME@REALM" */
};

struct hf_access {
    size_t count;
    bool has_service_accounts;
    bool has_teams;
    bool has_several_writers;
    struct rule *rules;
    struct hf_prefix_index by_proof[PROOF_COUNT];
    struct hf_folders folders;
};

static const char *const role_names[] = {
    [HF_ROLE_NONE] = "none",
    [HF_ROLE_JOBMANAGER] = "jobmanager",
    [HF_ROLE_READ_ONLY] = "read-only",
    [HF_ROLE_ADMIN] = "admin",
};

static const char *const need_names[] = {
    [HF_NEED_NOTHING] = "nothing",     [HF_NEED_ANY] = "any",           [HF_NEED_READ] = "read",
    [HF_NEED_WRITE] = "write",         [HF_NEED_OVERVIEW] = "overview", [HF_NEED_ADMIN] = "admin",
    [HF_NEED_ADMIN_ALL] = "admin-all",
};

const char *hf_role_name(enum hf_role role)
{
    return role_names[role];
}

const char *hf_access_need_name(enum hf_access_need need)
{
    return need_names[need];
}

/* docs/operations/security.md has this as a table. */
bool hf_identity_may(const struct hf_identity *identity, enum hf_access_need need, const char *ns,
                     const char *cluster)
{
    enum hf_role role = identity->role;

    if (need == HF_NEED_NOTHING)
        return true;
    if (role == HF_ROLE_NONE || (ns != NULL && !hf_clusters_fit(identity->clusters, ns, cluster)))
        return false;
    switch (need) {
    case HF_NEED_ANY:
        return true;
    case HF_NEED_READ:
        return ns != NULL;
    case HF_NEED_WRITE:
        return ns != NULL && (role == HF_ROLE_JOBMANAGER || role == HF_ROLE_ADMIN);
    case HF_NEED_OVERVIEW:
        return role == HF_ROLE_READ_ONLY || role == HF_ROLE_ADMIN;
    case HF_NEED_ADMIN:
        return role == HF_ROLE_ADMIN;
    case HF_NEED_ADMIN_ALL:
        return role == HF_ROLE_ADMIN && strcmp(identity->clusters, "*") == 0;
    default:
        return false;
    }
}

/* ------------------------------------------------------------------------------ lookup */

/* What a caller has proven: a hash, a name of a certificate, or a name in a namespace or realm. */
struct search {
    const struct hf_access *access;
    const char *name;
    const char *scope;
};

static const struct hf_identity *identity_at(const struct hf_access *access, size_t rule)
{
    return rule != SIZE_MAX ? &access->rules[rule].identity : NULL;
}

/* All hashes have one length, so a prefix is the whole hash. */
static bool token_fits(const void *arg, size_t rule)
{
    (void)arg;
    (void)rule;
    return true;
}

const struct hf_identity *hf_access_by_hash(const struct hf_access *access,
                                            const struct hf_hash *hash)
{
    struct hf_bytes key = {hash->bytes, sizeof hash->bytes};

    return identity_at(
        access, hf_prefix_index_first(&access->by_proof[PROOF_TOKEN], key, token_fits, NULL));
}

static bool principal_fits(const void *arg, size_t rule)
{
    const struct search *search = arg;
    const char *text = search->access->rules[rule].text;
    size_t size = strcspn(text, "@");

    return strcmp(text + size, search->scope) == 0 && hf_pattern_fits(text, size, search->name);
}

/* A name may have anything in it behind a backslash, also what looks like the end of another
 * one. */
const struct hf_identity *hf_access_by_principal(const struct hf_access *access,
                                                 const char *principal)
{
    const char *realm = strchr(principal, '@');
    char name[PROOF_MAX + 1];

    if (realm == NULL || strchr(principal, '\\') != NULL ||
        (size_t)(realm - principal) >= sizeof name)
        return NULL;
    snprintf(name, sizeof name, "%.*s", (int)(realm - principal), principal);
    return identity_at(access, hf_prefix_index_first(&access->by_proof[PROOF_PRINCIPAL],
                                                     HF_BYTES_OF_STRING(principal), principal_fits,
                                                     &(struct search){access, name, realm}));
}

static bool certificate_fits(const void *arg, size_t rule)
{
    const struct search *search = arg;
    const char *text = search->access->rules[rule].text;
    bool is_dns = strncmp(text, "dns:", 4) == 0; /* where letter case means nothing */

    return (is_dns ? strcasecmp : strcmp)(text, search->name) == 0;
}

/* The key of a certificate's name in the index. */
static struct hf_bytes lower_case(const char *name, uint8_t out[PROOF_MAX])
{
    size_t size = strnlen(name, PROOF_MAX);

    for (size_t i = 0; i < size; i++)
        out[i] = (uint8_t)tolower((unsigned char)name[i]);
    return (struct hf_bytes){out, size};
}

const struct hf_identity *hf_access_by_certificate(const struct hf_access *access,
                                                   const char *names)
{
    uint8_t key[PROOF_MAX];
    size_t first = SIZE_MAX;

    for (const char *name = names; *name != '\0'; name += strlen(name) + 1) {
        size_t rule =
            hf_prefix_index_first(&access->by_proof[PROOF_CERTIFICATE], lower_case(name, key),
                                  certificate_fits, &(struct search){access, name, NULL});
        first = rule < first ? rule : first;
    }
    return identity_at(access, first);
}

/* The namespace and the name can both be patterns, so they are matched separately. */
static bool account_fits(const void *arg, size_t rule)
{
    const struct search *search = arg;
    const char *text = search->access->rules[rule].text;
    size_t size = strcspn(text, "/");

    return hf_pattern_fits(text, size, search->scope) &&
           hf_pattern_fits(text + size + 1, strlen(text + size + 1), search->name);
}

bool hf_access_by_service_account(const struct hf_access *access, const char *ns, const char *name,
                                  struct hf_identity *out)
{
    char key[PROOF_MAX + 1];

    snprintf(key, sizeof key, "%s/%s", ns, name);
    const struct hf_identity *found =
        identity_at(access, hf_prefix_index_first(&access->by_proof[PROOF_SERVICE_ACCOUNT],
                                                  HF_BYTES_OF_STRING(key), account_fits,
                                                  &(struct search){access, name, ns}));
    if (found == NULL)
        return false;
    *out = *found;
    return hf_namespace_fill(found->clusters, ns, out->clusters, sizeof out->clusters);
}

bool hf_access_has_service_accounts(const struct hf_access *access)
{
    return access->has_service_accounts;
}

bool hf_access_has_teams(const struct hf_access *access)
{
    return access != NULL && access->has_teams;
}

bool hf_access_lacks_folders(const struct hf_access *access)
{
    return access != NULL && access->has_several_writers && access->folders.count == 0;
}

bool hf_access_folders_of(const struct hf_access *access, const char *ns, const char *cluster,
                          struct hf_buf *out)
{
    return hf_folders_of(&access->folders, ns, cluster, out);
}

bool hf_access_allows_folder(const struct hf_access *access, const char *ns, const char *cluster,
                             const char *uri)
{
    return hf_folders_allow(&access->folders, ns, cluster, uri);
}

size_t hf_access_count(const struct hf_access *access)
{
    return access->count;
}

/* ----------------------------------------------------------------------------- reading */

/* Returns what is wrong with a column CLUSTERS, or NULL. {namespace} needs an account whose
 * namespace is known. */
static const char *clusters_check(const char *text, bool is_account)
{
    const char *at = text;

    if (strcmp(text, "*") == 0)
        return NULL;
    if (strstr(text, "{namespace}") != NULL && !is_account)
        return "{namespace} is allowed only in serviceaccount rules";
    while (*at != '\0') {
        size_t size = strcspn(at, ",");
        const char *slash = memchr(at, '/', size);
        /* The ID of a cluster on ZooKeeper HA can have several segments; none may be empty. */
        if (slash == NULL || slash == at || at[size - 1] == '/' ||
            memmem(at, size, "//", 2) != NULL ||
            memmem(slash, (size_t)(at + size - slash), "*/", 2) != NULL)
            return "the clusters must be '*' or a comma-separated list of NAMESPACE/CLUSTER, each "
                   "of which may end in '*'";
        at += size;
        at += *at == ',';
    }
    return NULL;
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 && text[strlen(prefix)] != '\0';
}

/* Reads the columns KIND and PROOF. Returns what is wrong, or NULL. The texts never contain the
 * proof itself, since they go to the log. */
static const char *proof_read(struct rule *rule, const char *kind, const char *text)
{
    if (strlen(text) > PROOF_MAX)
        return "the last column is too long";
    snprintf(rule->text, sizeof rule->text, "%s", text);
    if (strcasecmp(kind, "token") == 0) {
        rule->proof = PROOF_TOKEN;
        rule->token = hf_hash_of(HF_BYTES_OF_STRING(text));
        rule->text[0] = '\0';
        return strlen(text) < HF_ACCESS_TOKEN_MIN ? "a token must have at least 16 characters"
                                                  : NULL;
    }
    if (strcasecmp(kind, "token-sha256") == 0) {
        rule->proof = PROOF_TOKEN;
        return hf_hex_decode(text, strlen(text), rule->token.bytes, sizeof rule->token.bytes)
                   ? NULL
                   : "token-sha256 must be followed by 64 hex digits";
    }
    if (strcasecmp(kind, "certificate") == 0) {
        rule->proof = PROOF_CERTIFICATE;
        for (char *at = rule->text; *at != '\0' && *at != ':'; at++)
            *at = (char)tolower((unsigned char)*at);
        text = rule->text;
        return starts_with(text, "cn:") || starts_with(text, "dns:") || starts_with(text, "uri:") ||
                       starts_with(text, "email:")
                   ? NULL
                   : "certificate must be followed by cn:NAME, dns:NAME, uri:NAME or email:NAME";
    }
    if (strcasecmp(kind, "serviceaccount") == 0) {
        const char *slash = strchr(text, '/');
        rule->proof = PROOF_SERVICE_ACCOUNT;
        return slash != NULL && slash != text && slash[1] != '\0' && strchr(slash + 1, '/') == NULL
                   ? NULL
                   : "serviceaccount must be followed by NAMESPACE/NAME, each of which may end in "
                     "'*'";
    }
    if (strcasecmp(kind, "kerberos") == 0) {
        const char *realm = strchr(text, '@');
        rule->proof = PROOF_PRINCIPAL;
        return realm != NULL && realm != text && realm[1] != '\0' && strchr(realm + 1, '@') == NULL
                   ? NULL
                   : "kerberos must be followed by NAME@REALM, where NAME may end in '*'";
    }
    return "the fourth column must be token, token-sha256, certificate, serviceaccount or kerberos";
}

/* Fills a rule from its five columns. Returns what is wrong, or NULL. */
static const char *rule_read(struct rule *rule, char *fields[FIELDS])
{
    struct hf_identity *identity = &rule->identity;

    if (strlen(fields[0]) > HF_ACCESS_NAME_MAX)
        return "the name is too long";
    for (const char *c = fields[0]; *c != '\0'; c++) {
        if (*c < '!' || *c > '~')
            return "the name must consist of printable ASCII characters";
    }
    snprintf(identity->name, sizeof identity->name, "%s", fields[0]);
    for (size_t i = HF_ROLE_JOBMANAGER; i < HF_COUNT_OF(role_names); i++) {
        if (strcasecmp(role_names[i], fields[1]) == 0)
            identity->role = (enum hf_role)i;
    }
    if (strcasecmp(fields[1], "readonly") == 0)
        identity->role = HF_ROLE_READ_ONLY;
    if (identity->role == HF_ROLE_NONE)
        return "the role must be jobmanager, read-only or admin";
    if (strlen(fields[2]) > HF_ACCESS_CLUSTERS_MAX)
        return "the cluster list is too long; split it across several lines with the same name";
    snprintf(identity->clusters, sizeof identity->clusters, "%s", fields[2]);
    const char *wrong = proof_read(rule, fields[3], fields[4]);
    return wrong != NULL ? wrong : clusters_check(fields[2], rule->proof == PROOF_SERVICE_ACCOUNT);
}

/* Cuts the next column out of the line; NULL: there is none. In quotes it may have blanks, as names
 * of clusters do; so may lists of clusters, after a comma. */
static char *column_next(char **line)
{
    static const char blanks[] = " \t\r";
    char *column = *line + strspn(*line, blanks);
    char *end = column[0] == '"' || column[0] == '\'' ? strchr(column + 1, column[0]) : NULL;

    if (column[0] == '\0' || column[0] == '#')
        return NULL;
    if (end != NULL && strchr(blanks, end[1]) != NULL) { /* or the end of the line */
        column++;
    } else {
        end = column + strcspn(column, blanks);
        while (end[-1] == ',' && memchr(column, '/', (size_t)(end - column)) != NULL &&
               end[-2] != ',') {
            const char *more = end + strspn(end, blanks);
            size_t size = *more == '#' ? 0 : strcspn(more, blanks);
            if (size == 0)
                break;
            memmove(end, more, strlen(more) + 1);
            end += size;
        }
    }
    *line = *end != '\0' ? end + 1 : end;
    *end = '\0';
    return column;
}

/* Reads one line; '#' begins a comment. Returns what is wrong, or NULL. "folder" in the first
 * column with three columns is a folder line, with five it is a rule for a caller of that name. */
static const char *line_read(struct hf_access *access, char *line)
{
    char *fields[FIELDS];
    size_t count = 0;

    for (char *at = column_next(&line); at != NULL; at = column_next(&line)) {
        if (count == FIELDS)
            return "there are more than the five columns NAME ROLE CLUSTERS KIND PROOF";
        fields[count++] = at;
    }
    if (count == 0)
        return NULL;
    if (count == FOLDER_FIELDS && strcmp(fields[0], "folder") == 0) {
        hf_percent_decode(fields[1], "*,/%{");
        const char *wrong = clusters_check(fields[1], false);
        return wrong != NULL ? wrong : hf_folders_add(&access->folders, fields[1], fields[2]);
    }
    if (count != FIELDS)
        return "expected the columns NAME ROLE CLUSTERS KIND PROOF, or: folder CLUSTERS FOLDER";
    if (access->count == HF_ACCESS_RULES_MAX)
        return "there are more than 100,000 rules";
    struct rule *grown = hf_grow(access->rules, access->count, sizeof *grown);
    if (grown == NULL)
        return "no memory";
    access->rules = grown;
    hf_percent_decode(fields[2], "*,/%{");
    struct rule *rule = &access->rules[access->count];
    memset(rule, 0, sizeof *rule);
    const char *wrong = rule_read(rule, fields);
    if (wrong != NULL)
        return wrong;
    uint8_t lower[PROOF_MAX];
    struct hf_bytes key = hf_pattern_prefix(rule->text, strlen(rule->text));
    if (rule->proof == PROOF_TOKEN)
        key = (struct hf_bytes){rule->token.bytes, sizeof rule->token.bytes};
    else if (rule->proof == PROOF_CERTIFICATE)
        key = lower_case(rule->text, lower);
    if (!hf_prefix_index_add(&access->by_proof[rule->proof], key, access->count))
        return "no memory";
    access->has_service_accounts |= rule->proof == PROOF_SERVICE_ACCOUNT;
    access->has_teams |= strcmp(rule->identity.clusters, "*") != 0;
    access->count++;
    return NULL;
}

/* An admin of all clusters is no team. */
static bool has_several_writers(const struct hf_access *access)
{
    const char *first = NULL;

    for (size_t i = 0; i < access->count; i++) {
        const struct hf_identity *who = &access->rules[i].identity;
        if (who->role == HF_ROLE_READ_ONLY ||
            (who->role == HF_ROLE_ADMIN && strcmp(who->clusters, "*") == 0))
            continue;
        first = first != NULL ? first : who->clusters;
        if (strcmp(first, who->clusters) != 0)
            return true;
        /* {namespace} stands for another team in each rule, and in each namespace of a wildcard. */
        const char *account = access->rules[i].text;
        if (strstr(who->clusters, "{namespace}") != NULL &&
            (first != who->clusters || memchr(account, '*', strcspn(account, "/")) != NULL))
            return true;
    }
    return false;
}

/* One wrong line refuses the whole file: with a rule left out, a caller could match a later one
 * with other rights. */
static enum hf_status text_read(struct hf_access *access, char *text, const char *setting,
                                const char *path, struct hf_error *err)
{
    unsigned number = 1;

    for (char *line = text; line != NULL; number++) {
        char *end = strchr(line, '\n');
        if (end != NULL)
            *end = '\0';
        const char *wrong = line_read(access, line);
        if (wrong != NULL)
            return hf_error_set(err, HF_INVALID, "%s: %s:%u: %s", setting, path, number, wrong);
        line = end != NULL ? end + 1 : NULL;
    }
    if (access->count == 0)
        return hf_error_set(err, HF_INVALID,
                            "%s: %s: contains no access rules, so every client would be rejected",
                            setting, path);
    return HF_OK;
}

static enum hf_status file_read(struct hf_access *access, const char *setting, const char *path,
                                struct hf_error *err)
{
    hf_auto_free char *text = hf_malloc(HF_ACCESS_FILE_MAX + 1);

    if (text == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for %s", path);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return hf_error_set(err, HF_INVALID, "%s: %s: %s", setting, path, strerror(errno));
    size_t size = fread(text, 1, HF_ACCESS_FILE_MAX + 1, file);
    const char *wrong = ferror(file)                ? strerror(errno)
                        : size > HF_ACCESS_FILE_MAX ? "the file is larger than 16 MiB"
                                                    : NULL;
    if (wrong == NULL) {
        size = hf_encoding_mend(text, size, HF_ACCESS_FILE_MAX + 1);
        wrong = memchr(text, '\0', size) != NULL ? "the file is not a text file" : NULL;
    }
    enum hf_status status = wrong == NULL
                                ? text_read(access, text, setting, path, err)
                                : hf_error_set(err, HF_INVALID, "%s: %s: %s", setting, path, wrong);
    explicit_bzero(text, size); /* may hold tokens in plain text */
    fclose(file);
    return status;
}

enum hf_status hf_access_load(struct hf_access **out_access, const char *path,
                              const char *extra_path, struct hf_error *err)
{
    struct hf_access *access = hf_calloc(1, sizeof *access);

    if (access == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for %s", path);
    enum hf_status status = file_read(access, "security.access-file", path, err);
    if (status == HF_OK && extra_path[0] != '\0')
        status = file_read(access, "security.extra-access-file", extra_path, err);
    if (status != HF_OK) {
        hf_access_free(access);
        return status;
    }
    for (int i = 0; i < PROOF_COUNT; i++)
        hf_prefix_index_sort(&access->by_proof[i]);
    hf_prefix_index_sort(&access->folders.by_cluster);
    access->has_several_writers = has_several_writers(access);
    *out_access = access;
    return HF_OK;
}

void hf_access_free(struct hf_access *access)
{
    if (access == NULL)
        return;
    hf_folders_release(&access->folders);
    for (int i = 0; i < PROOF_COUNT; i++)
        hf_prefix_index_release(&access->by_proof[i]);
    hf_free(access->rules);
    hf_free(access);
}
