#include "maintenance/inventory/daemon_znodes.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

enum {
    TREE_PAGE_ZNODES = 500,
    /* Flink soon replaces the files that the znodes of a running job reference. */
    TREE_PAGE_AGE_MS = 250,
    TARGET_SIZE = 2048,
};

/* A POST if there is a body. HF_NOT_FOUND concerns the route, and never a znode. */
static enum hf_status tree_send(struct hf_daemon_znodes *tree, const char *path, const char *body,
                                json_t **out_object, struct hf_error *err)
{
    const struct hf_daemon_api *api = &tree->api;

    tree->remote.requests++;
    enum hf_status status = body != NULL ? api->post(api->arg, path, body, out_object, err)
                                         : api->get(api->arg, path, out_object, err);
    if (status != HF_NOT_FOUND)
        return status;
    return hf_error_set(
        err, HF_UNAVAILABLE,
        "the daemon is too old to serve its ZooKeeper tree through --endpoint "
        "(/v1/znodes); upgrade holdfastd, or specify the address of its door.listen "
        "in place of `" HF_DAEMON_TREE "`");
}

static struct hf_daemon_znodes *tree_of(struct hf_zk_remote *remote)
{
    return HF_CONTAINER_OF(remote, struct hf_daemon_znodes, remote);
}

/* ------------------------------------------------------------------------------------ reads */

static void page_drop(struct hf_daemon_znodes *tree)
{
    json_decref(tree->page);
    tree->page = NULL;
}

static enum hf_status page_read(struct hf_daemon_znodes *tree, const char *path,
                                struct hf_error *err)
{
    char encoded[TARGET_SIZE - 64] = "";
    char target[TARGET_SIZE];
    json_auto_t *answer = NULL;
    json_t *znode;
    size_t i;

    page_drop(tree);
    if (path[0] == '\0' || !hf_percent_encode(encoded, sizeof encoded, path, HF_UNRESERVED))
        return hf_error_set(err, HF_TOO_LARGE, "the znode path %.200s… is too long for a request",
                            path);
    snprintf(target, sizeof target, "/v1/znodes?path=%s&limit=%d%s", encoded,
             tree->reads_ahead ? TREE_PAGE_ZNODES : 1,
             tree->reads_siblings ? "&siblings=true" : "");
    enum hf_status status = tree_send(tree, target, NULL, &answer, err);
    if (status == HF_FORBIDDEN) {
        if (err != NULL)
            err->status = HF_FOREIGN;
        return HF_FOREIGN;
    }
    if (status != HF_OK)
        return status;
    json_auto_t *page = json_object();
    bool is_whole = json_object_set_new_nocheck(page, path, json_null()) == 0;
    json_array_foreach(json_object_get(answer, "znodes"), i, znode) is_whole =
        is_whole && json_object_set(page, hf_json_text(znode, "path"), znode) == 0;
    if (!is_whole)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while reading znodes");
    tree->page = json_incref(page);
    tree->page_ms = hf_clock_now_ms();
    return HF_OK;
}

/* The znode, or null if the page shows that it or an ancestor is missing. NULL: it must be read. */
static const json_t *page_find(const struct hf_daemon_znodes *tree, const char *path)
{
    if (!tree->reads_ahead || hf_clock_now_ms() - tree->page_ms > TREE_PAGE_AGE_MS)
        return NULL;
    for (const char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        const json_t *above = json_object_getn(tree->page, path, (size_t)(slash - path));
        if (json_is_null(above))
            return above;
    }
    return json_object_get(tree->page, path);
}

/* *out_znode is borrowed until the next call. */
static enum hf_status znode_get(struct hf_daemon_znodes *tree, const char *path,
                                const json_t **out_znode, struct hf_error *err)
{
    hf_buf_clear(&tree->result);
    *out_znode = path[0] != '\0' ? page_find(tree, path) : NULL;
    if (*out_znode == NULL) {
        enum hf_status status = page_read(tree, path, err);
        if (status != HF_OK)
            return status;
        *out_znode = json_object_get(tree->page, path);
    }
    return json_is_object(*out_znode)
               ? HF_OK
               : hf_error_set(err, HF_NOT_FOUND, "ZooKeeper %s: no node", path);
}

static enum hf_status undecodable(const char *path, struct hf_error *err)
{
    return hf_error_set(err, HF_UNAVAILABLE, "ZooKeeper %s: cannot decode the daemon's response",
                        path);
}

static void tree_read_ahead(struct hf_zk_remote *remote, const char *path, bool with_siblings)
{
    struct hf_daemon_znodes *tree = tree_of(remote);
    struct hf_error ignored; /* the next read reports it */

    page_drop(tree);
    tree->reads_ahead = path != NULL;
    tree->reads_siblings = false;
    if (path != NULL)
        (void)!page_read(tree, path, &ignored);
    tree->reads_siblings = path != NULL && with_siblings;
}

static enum hf_status tree_read(struct hf_zk_remote *remote, const char *path,
                                struct hf_zk_node *out_node, struct hf_error *err)
{
    struct hf_daemon_znodes *tree = tree_of(remote);
    const json_t *znode;
    enum hf_status status = znode_get(tree, path, &znode, err);

    if (status != HF_OK)
        return status;
    if (!hf_base64_decode(&tree->result, hf_json_text(znode, "data")))
        return undecodable(path, err);
    const json_t *children = json_object_get(znode, "children");
    *out_node = (struct hf_zk_node){
        .data = hf_buf_bytes(&tree->result),
        .version = (int32_t)hf_json_int(znode, "version"),
        .children = json_is_array(children) ? (int32_t)json_array_size(children) : INT32_MAX,
        .owner = hf_json_int(znode, "owner"),
        .created_zxid = hf_json_int(znode, "created_zxid"),
        .changed_zxid = hf_json_int(znode, "changed_zxid"),
        .modified_ms = hf_json_int(znode, "modified_ms"),
    };
    return HF_OK;
}

static enum hf_status tree_list(struct hf_zk_remote *remote, const char *path,
                                struct hf_bytes *out_names, struct hf_error *err)
{
    struct hf_daemon_znodes *tree = tree_of(remote);
    const json_t *znode;
    const json_t *name;
    size_t i;
    enum hf_status status = znode_get(tree, path, &znode, err);

    if (status != HF_OK)
        return status;
    const json_t *children = json_object_get(znode, "children");
    if (!json_is_array(children))
        return hf_error_set(err, HF_TOO_LARGE,
                            "ZooKeeper %s was not checked: it has too many children (limit "
                            "ZNODES_NAMES_MAX)",
                            path);
    json_array_foreach(children, i, name)
    {
        if (!json_is_string(name) ||
            !hf_buf_append(&tree->result, json_string_value(name), json_string_length(name) + 1))
            return undecodable(path, err);
    }
    remote->partial_lists += json_is_true(json_object_get(znode, "hides_children"));
    *out_names = hf_buf_bytes(&tree->result);
    return HF_OK;
}

/* Converts the ACL from ZooKeeper's wire format to that of hf_zk_op.access. */
static enum hf_status tree_access(struct hf_zk_remote *remote, const char *path,
                                  struct hf_bytes *out_access, struct hf_error *err)
{
    struct hf_daemon_znodes *tree = tree_of(remote);
    hf_auto_buf struct hf_buf wire = HF_BUF(SIZE_MAX);
    struct hf_reader reader;
    const json_t *znode;
    enum hf_status status = znode_get(tree, path, &znode, err);

    if (status != HF_OK)
        return status;
    if (!hf_base64_decode(&wire, hf_json_text(znode, "acl")))
        return undecodable(path, err);
    hf_reader_init(&reader, hf_buf_bytes(&wire));
    for (uint32_t left = hf_reader_u32(&reader); left > 0 && !reader.failed; left--) {
        hf_buf_append_u32(&tree->result, hf_reader_u32(&reader));
        for (int i = 0; i < 2; i++) {
            struct hf_bytes text = hf_reader_sized(&reader);
            hf_buf_append(&tree->result, text.data, text.size);
            hf_buf_append_u8(&tree->result, 0);
        }
    }
    if (reader.failed || tree->result.failed != HF_OK)
        return undecodable(path, err);
    *out_access = hf_buf_bytes(&tree->result);
    return HF_OK;
}

/* ----------------------------------------------------------------------------------- writes */

static json_t *base64_of(struct hf_bytes bytes)
{
    hf_auto_buf struct hf_buf text = HF_BUF(SIZE_MAX);

    return hf_base64_encode(&text, bytes) && hf_buf_append_u8(&text, 0)
               ? json_string((const char *)text.data)
               : NULL;
}

/* NULL: no memory, or the ACL is corrupt. */
static json_t *acl_of(struct hf_bytes access)
{
    hf_auto_buf struct hf_buf wire = HF_BUF(SIZE_MAX);
    struct hf_reader reader;
    uint32_t count = 0;

    hf_reader_init(&reader, access);
    hf_buf_append_u32(&wire, 0);
    for (; hf_reader_left(&reader) > 0 && !reader.failed; count++) {
        hf_buf_append_u32(&wire, hf_reader_u32(&reader));
        for (int i = 0; i < 2; i++) {
            size_t size = strnlen((const char *)access.data + reader.at, hf_reader_left(&reader));
            hf_buf_append_sized(&wire, hf_reader_take(&reader, size));
            hf_reader_u8(&reader);
        }
    }
    if (reader.failed || wire.failed != HF_OK)
        return NULL;
    hf_set_number(wire.data, 4, count);
    return base64_of(hf_buf_bytes(&wire));
}

static json_t *operation_of(const struct hf_zk_op *op)
{
    if (op->kind == HF_ZK_OP_CREATE)
        return json_pack("{s:s, s:s, s:o, s:o}", "op", "create", "path", op->path, "data",
                         base64_of(op->data), "acl", acl_of(op->access));
    if (op->kind == HF_ZK_OP_SET)
        return json_pack("{s:s, s:s, s:o, s:i}", "op", "set", "path", op->path, "data",
                         base64_of(op->data), "version", op->version);
    return json_pack("{s:s, s:s, s:i}", "op", op->kind == HF_ZK_OP_REMOVE ? "delete" : "check",
                     "path", op->path, "version", op->version);
}

/* The transport repeats a request whose response was lost. Every operation is conditional, so a second
 * copy of a stored change fails, and the result is HF_UNKNOWN. */
static enum hf_status tree_multi(struct hf_zk_remote *remote, const struct hf_zk_op *ops,
                                 size_t count, struct hf_error *err)
{
    struct hf_daemon_znodes *tree = tree_of(remote);
    hf_auto_buf struct hf_buf text = HF_BUF(SIZE_MAX);
    json_auto_t *body = json_pack("{s:[]}", "operations");
    json_auto_t *answer = NULL;
    bool is_built = true;

    page_drop(tree);
    if (count == 0)
        return HF_OK;
    for (size_t i = 0; is_built && i < count; i++)
        is_built =
            json_array_append_new(json_object_get(body, "operations"), operation_of(&ops[i])) == 0;
    if (!is_built || !hf_json_append(&text, body, JSON_COMPACT) || !hf_buf_append_u8(&text, 0))
        return hf_error_set(err, HF_NO_MEMORY, "no memory for znodes, or an ACL is corrupt");
    if (text.size > tree->body_bytes_max || count > tree->operations_max)
        return hf_error_set(err, HF_LIMIT,
                            "%zu znode(s), starting at %s, exceed the daemon's limit of %zu bytes "
                            "(limit.body) or %zu znodes for one request",
                            count, ops[0].path, tree->body_bytes_max, tree->operations_max);
    return tree_send(tree, "/v1/znodes", (const char *)text.data, &answer, err);
}

/* ------------------------------------------------------------------------------ open, close */

enum hf_status hf_daemon_znodes_open(struct hf_daemon_znodes *tree, const struct hf_daemon_api *api,
                                     struct hf_error *err)
{
    json_auto_t *about = NULL;

    *tree = (struct hf_daemon_znodes){.remote = {.read_ahead = tree_read_ahead,
                                                 .read = tree_read,
                                                 .list = tree_list,
                                                 .access = tree_access,
                                                 .multi = tree_multi},
                                      .api = *api,
                                      .result = HF_BUF(SIZE_MAX)};
    enum hf_status status = tree_send(tree, "/v1/znodes", NULL, &about, err);
    if (status != HF_OK)
        return status;
    snprintf(tree->name, sizeof tree->name, HF_DAEMON_TREE "@%.32s",
             hf_json_text(about, "store_id"));
    snprintf(tree->root, sizeof tree->root, "%s", hf_json_text(about, "root"));
    tree->body_bytes_max = (size_t)hf_json_int(about, "body_bytes_max");
    tree->operations_max = (size_t)hf_json_int(about, "operations_max");
    return HF_OK;
}

void hf_daemon_znodes_close(struct hf_daemon_znodes *tree)
{
    page_drop(tree);
    hf_buf_release(&tree->result);
    *tree = (struct hf_daemon_znodes){0};
}

static bool has_children(struct hf_daemon_znodes *tree, const char *below_root)
{
    char path[TARGET_SIZE];
    struct hf_error ignored;
    struct hf_zk_node node = {0};

    snprintf(path, sizeof path, "%.*s/%s", (int)hf_path_size(tree->root, 0), tree->root,
             below_root);
    path[hf_path_size(path, 1)] = '\0';
    return tree_read(&tree->remote, path, &node, &ignored) == HF_OK && node.children > 0;
}

const char *hf_daemon_znodes_find(const struct hf_daemon_api *api, const char *name)
{
    static const char namespace_[] = "default/";
    struct hf_daemon_znodes tree = {0};
    struct hf_error ignored;
    const char *id = name + strspn(name, "/");
    const char *found = NULL;

    if (hf_daemon_znodes_open(&tree, api, &ignored) == HF_OK) {
        if (has_children(&tree, id))
            found = id;
        else if (strncmp(id, namespace_, strlen(namespace_)) == 0 &&
                 has_children(&tree, id + strlen(namespace_)))
            found = id + strlen(namespace_);
    }
    hf_daemon_znodes_close(&tree);
    return found;
}
