/* Reads append their body behind a header that says "fine", and what they appended is taken back
 * when the answer turns out to be an error. */
#include "znode/storage_format.h"

#include "base/gaps_znode.h"
#include "base/mutant.h"
#include "store/progress_record.h"

#include <string.h>

/* The ids of a request, and the state that it is answered from. */
struct view {
    struct hf_keyspace ks;
    const struct hf_znode_caller *caller;
    struct hf_buf *out;
};

bool hf_znode_look(struct hf_keyspace ks, struct hf_bytes path, struct hf_znode_stat *out_stat,
                   struct hf_bytes *out_acl)
{
    struct hf_znode_node node;

    if (!hf_znode_node_get(ks, path, &node))
        return false;
    *out_stat = hf_znode_stat_of(ks, path, &node);
    if (out_acl != NULL)
        *out_acl = hf_znode_access_get(ks, path).acl;
    return true;
}

/* A node that may be read by one of the permissions. */
static enum hf_znode_error find(const struct view *view, struct hf_bytes path, int permissions,
                                struct hf_znode_node *out_node)
{
    if (!hf_znode_login_permits(view->caller->login, path, HF_ZNODE_USE_READ))
        return HF_ZNODE_NO_AUTH;
    if (!hf_znode_node_get(view->ks, path, out_node))
        return HF_ZNODE_NO_NODE;
    return hf_znode_acl_permits(hf_znode_access_get(view->ks, path).acl, permissions,
                                view->caller->auth)
               ? HF_ZNODE_OK
               : HF_ZNODE_NO_AUTH;
}

static void append_stat(const struct view *view, struct hf_bytes path,
                        const struct hf_znode_node *node)
{
    struct hf_znode_stat stat = hf_znode_stat_of(view->ks, path, node);

    hf_znode_append_stat(view->out, &stat);
}

static enum hf_znode_error read_exists(const struct view *view, struct hf_bytes path)
{
    struct hf_znode_node node;

    if (path.size > 0 && memchr(path.data, '\0', path.size) != NULL)
        return HF_ZNODE_BAD_ARGUMENTS;
    enum hf_znode_error error = find(view, path, HF_ZNODE_MAY_READ, &node);
    if (error == HF_ZNODE_OK)
        append_stat(view, path, &node);
    return error;
}

static enum hf_znode_error read_data(const struct view *view, struct hf_bytes path)
{
    struct hf_znode_node node;
    struct hf_entry gaps;
    enum hf_znode_error error = find(view, path, HF_ZNODE_MAY_READ, &node);

    if (error != HF_ZNODE_NO_AUTH && hf_bytes_equal(path, HF_BYTES_OF_STRING(HF_GAPS_ZNODE)) &&
        hf_key_get(view->ks, HF_GAPS_KEY, &gaps)) {
        node = (struct hf_znode_node){.data = gaps.value, .puts = 1};
        error = HF_ZNODE_OK;
    }
    if (error == HF_ZNODE_OK) {
        hf_znode_append_text(view->out, node.data);
        append_stat(view, path, &node);
    }
    return error;
}

static enum hf_znode_error read_acl(const struct view *view, struct hf_bytes path)
{
    struct hf_znode_node node;
    enum hf_znode_error error = find(view, path, HF_ZNODE_MAY_READ | HF_ZNODE_MAY_ADMIN, &node);

    if (error == HF_ZNODE_OK) {
        struct hf_bytes acl = hf_znode_access_get(view->ks, path).acl;
        hf_znode_acl_append(view->out, acl,
                            hf_znode_acl_permits(acl, HF_ZNODE_MAY_ADMIN, view->caller->auth));
        append_stat(view, path, &node);
    }
    return error;
}

static enum hf_znode_error read_children(const struct view *view, struct hf_bytes path,
                                         bool with_stat)
{
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    struct hf_znode_node node;
    enum hf_znode_error error = find(view, path, HF_ZNODE_MAY_READ, &node);

    if (error != HF_ZNODE_OK)
        return error;
    struct hf_znode_key key = hf_znode_key_children(path);
    struct hf_bytes prefix = HF_BYTES_OF_STRING(key.text);
    hf_buf_append_u32(view->out, hf_znode_counts_get(view->ks, path).children);
    hf_keyspace_seek(&iter, view->ks, prefix);
    while (hf_keyspace_next(&iter, &entry) && hf_bytes_start_with(entry.key, prefix)) {
        /* The root itself stands among its children, without a name. */
        if (entry.key.size > prefix.size)
            hf_buf_append_sized(view->out, (struct hf_bytes){entry.key.data + prefix.size,
                                                             entry.key.size - prefix.size});
    }
    if (with_stat)
        append_stat(view, path, &node);
    return HF_ZNODE_OK;
}

/* Blanks and a single slash mean "all". */
static struct hf_bytes ephemerals_asked_for(struct hf_bytes path)
{
    struct hf_bytes word = path;

    while (word.size > 0 && word.data[0] <= ' ') {
        word.data++;
        word.size--;
    }
    while (word.size > 0 && word.data[word.size - 1] <= ' ')
        word.size--;
    bool all = word.size == 0 || (word.size == 1 && word.data[0] == '/');
    return all ? (struct hf_bytes){0} : path;
}

static void read_ephemerals(const struct view *view, struct hf_bytes path)
{
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    struct hf_znode_key key = hf_znode_key_ephemeral(view->caller->session, (struct hf_bytes){0});
    struct hf_bytes prefix = HF_BYTES_OF_STRING(key.text);
    struct hf_bytes wanted = ephemerals_asked_for(path);
    size_t at = view->out->size;
    uint32_t count = 0;

    hf_buf_append_u32(view->out, 0);
    hf_keyspace_seek(&iter, view->ks, prefix);
    while (hf_keyspace_next(&iter, &entry) && hf_bytes_start_with(entry.key, prefix)) {
        struct hf_bytes found = {entry.key.data + prefix.size, entry.key.size - prefix.size};
        if (!hf_bytes_start_with(found, wanted))
            continue;
        hf_buf_append_sized(view->out, found);
        count++;
    }
    if (view->out->failed == HF_OK)
        hf_set_number(view->out->data + at, 4, count);
}

/* All that is below a node. */
static enum hf_znode_error read_descendants(const struct view *view, struct hf_bytes path)
{
    struct hf_znode_node node;
    enum hf_znode_error error = find(view, path, HF_ZNODE_MAY_READ, &node);

    if (error != HF_ZNODE_OK)
        return error;
    /* Without the second slash: the keys of their children begin with it as well. */
    struct hf_znode_key key = hf_znode_key_children(path);
    struct hf_bytes prefix = {(const uint8_t *)key.text, strlen(key.text) - 1};
    uint32_t count = (uint32_t)hf_keyspace_weight(view->ks, prefix).entries;
    /* ZooKeeper leaves the root out where it is asked for "/", and counts it for an empty path. */
    hf_buf_append_u32(view->out, path.size == 1 ? count - 1 : count);
    return HF_ZNODE_OK;
}

static enum hf_znode_error read_one(const struct view *view, const struct hf_znode_request *request)
{
    switch (request->type) {
    case HF_ZNODE_OP_EXISTS:
        return read_exists(view, request->path);
    case HF_ZNODE_OP_GET_DATA:
        return read_data(view, request->path);
    case HF_ZNODE_OP_GET_ACL:
        return read_acl(view, request->path);
    case HF_ZNODE_OP_GET_CHILDREN:
        return read_children(view, request->path, false);
    case HF_ZNODE_OP_GET_CHILDREN2:
        return read_children(view, request->path, true);
    case HF_ZNODE_OP_GET_EPHEMERALS:
        read_ephemerals(view, request->path);
        return HF_ZNODE_OK;
    case HF_ZNODE_OP_COUNT_DESCENDANTS:
        return read_descendants(view, request->path);
    case HF_ZNODE_OP_WHO_AM_I:
        hf_znode_auth_append(view->out, view->caller->auth);
        return HF_ZNODE_OK;
    case HF_ZNODE_OP_SYNC:
        hf_znode_append_text(view->out, request->path);
        return HF_ZNODE_OK;
    default:
        return HF_ZNODE_UNIMPLEMENTED;
    }
}

/* Takes back what was appended since. */
static void forget(struct hf_buf *out, size_t size)
{
    if (out->failed == HF_OK)
        out->size = size;
}

/* Each part has its own error. */
static void read_multi(const struct view *view, struct hf_bytes encoded)
{
    struct hf_reader parts;
    struct hf_znode_request part;

    hf_reader_init(&parts, encoded);
    while (hf_znode_decode_part(&parts, &part)) {
        size_t begun = view->out->size;
        hf_znode_append_part(view->out, part.type);
        enum hf_znode_error error = read_one(view, &part);
        if (error != HF_ZNODE_OK) {
            forget(view->out, begun);
            hf_znode_append_part_error(view->out, error);
        }
    }
    hf_znode_append_parts_end(view->out);
}

static enum hf_znode_watch watch_of(const struct hf_znode_request *request,
                                    enum hf_znode_error error)
{
    if (!request->watch)
        return HF_ZNODE_WATCH_NONE;
    if (request->type == HF_ZNODE_OP_EXISTS && error == HF_ZNODE_NO_NODE &&
        !HF_MUTANT(missing_node_not_watched))
        return HF_ZNODE_WATCH_DATA;
    if (error != HF_ZNODE_OK)
        return HF_ZNODE_WATCH_NONE;
    return request->type == HF_ZNODE_OP_GET_CHILDREN || request->type == HF_ZNODE_OP_GET_CHILDREN2
               ? HF_ZNODE_WATCH_CHILD
               : HF_ZNODE_WATCH_DATA;
}

enum hf_znode_watch hf_znode_read(struct hf_keyspace ks, const struct hf_znode_request *request,
                                  const struct hf_znode_caller *caller, uint64_t zxid,
                                  struct hf_buf *out)
{
    struct view view = {ks, caller, out};
    enum hf_znode_error error = HF_ZNODE_OK;
    size_t begun = hf_znode_answer_begin(out, request->xid, zxid, HF_ZNODE_OK);

    if (request->type == HF_ZNODE_OP_MULTI_READ)
        read_multi(&view, request->parts);
    else
        error = read_one(&view, request);
    if (error != HF_ZNODE_OK) {
        forget(out, begun);
        hf_znode_answer(out, request->xid, zxid, error);
    } else {
        hf_znode_answer_end(out, begun);
    }
    return watch_of(request, error);
}
