/* The token itself is not kept, only its SHA-256: by that it is looked for again when the file has
 * changed. */
#include "znode/login.h"

#include <string.h>

static void login_find(struct hf_znode_login *login)
{
    const struct hf_znode_users *users = login->users;

    login->rights = login->is_principal ? users->find_principal(users->arg, login->user)
                                        : users->find(users->arg, login->user, &login->token);
    login->version = users->version;
}

/* Sets the name or principal. False: it is empty, or longer than any in the file. */
static bool user_set(struct hf_znode_login *login, struct hf_bytes user)
{
    return user.size > 0 && hf_bytes_text(user, login->user, sizeof login->user);
}

bool hf_znode_login_prove(struct hf_znode_login *login, struct hf_bytes proof)
{
    const uint8_t *colon = proof.size == 0 ? NULL : memchr(proof.data, ':', proof.size);

    if (login->users == NULL)
        return true;
    size_t size = colon == NULL ? 0 : (size_t)(colon - proof.data);
    if (!user_set(login, (struct hf_bytes){proof.data, size}))
        return false;
    login->is_principal = false;
    login->token = hf_hash_of((struct hf_bytes){colon + 1, proof.size - size - 1});
    login_find(login);
    return login->rights.clusters != NULL;
}

bool hf_znode_login_principal(struct hf_znode_login *login, struct hf_bytes principal)
{
    struct hf_znode_login before = *login;

    if (login->users == NULL)
        return true;
    if (!user_set(login, principal))
        return false;
    login->is_principal = true;
    login_find(login);
    bool is_known = login->rights.clusters != NULL;
    if (!is_known && before.user[0] != '\0')
        *login = before;
    return is_known;
}

static void login_refresh(struct hf_znode_login *login)
{
    if (login->user[0] != '\0' && login->version != login->users->version)
        login_find(login);
}

const char *hf_znode_login_team(struct hf_znode_login *login)
{
    if (login->users == NULL)
        return NULL;
    login_refresh(login);
    if (login->rights.clusters == NULL)
        return NULL;
    return login->rights.team != NULL ? login->rights.team : "";
}

/* Whether `path` is `top` or below it. */
static bool is_within(struct hf_bytes path, const char *top)
{
    size_t size = strlen(top);

    return hf_bytes_start_with(path, HF_BYTES_OF_STRING(top)) &&
           (path.size == size || path.data[size] == '/');
}

/* Whether `path` is the root or above it. An empty path is "/", as for ZooKeeper's reads. */
static bool is_shared(struct hf_bytes path, const char *root)
{
    if (path.size <= 1)
        return path.size == 0 || path.data[0] == '/';
    return path.size <= strlen(root) && memcmp(path.data, root, path.size) == 0 &&
           (root[path.size] == '/' || root[path.size] == '\0');
}

/* The part of `path` below the root. Empty: `path` is not below it. */
static struct hf_bytes below_root(struct hf_bytes path, const char *root)
{
    size_t begin = strcmp(root, "/") == 0 ? 1 : strlen(root) + 1;

    if (path.size <= begin || memcmp(path.data, root, begin - 1) != 0 ||
        path.data[begin - 1] != '/' || path.data[begin] == '/')
        return (struct hf_bytes){0};
    return (struct hf_bytes){path.data + begin, path.size - begin};
}

/* A cluster ID can have several segments, so each ancestor of the node may be the cluster's node. */
static bool clusters_permit(const struct hf_znode_login *login, struct hf_bytes below,
                            enum hf_znode_use use)
{
    char id[1024]; /* more than any valid path has */

    for (size_t size = 1; size <= below.size; size++) {
        if (size < below.size && below.data[size] != '/')
            continue;
        if (!hf_bytes_text((struct hf_bytes){below.data, size}, id, sizeof id))
            return false;
        if (login->users->fits(login->rights.clusters, id))
            return true;
        if (!login->users->is_parent(login->rights.clusters, id))
            return false;
    }
    return use != HF_ZNODE_USE_SET;
}

bool hf_znode_login_permits(struct hf_znode_login *login, struct hf_bytes path,
                            enum hf_znode_use use)
{
    if (login == NULL || login->users == NULL)
        return true;
    const struct hf_znode_users *users = login->users;
    login_refresh(login);
    const struct hf_znode_rights *rights = &login->rights;
    if (rights->clusters == NULL || (use != HF_ZNODE_USE_READ && !rights->may_write))
        return false;
    if (strcmp(rights->clusters, "*") == 0)
        return true;
    if (is_within(path, "/zookeeper"))
        return use == HF_ZNODE_USE_READ;
    struct hf_bytes below = below_root(path, users->root);
    if (below.size > 0)
        return clusters_permit(login, below, use);
    return is_shared(path, users->root) && use != HF_ZNODE_USE_SET;
}
