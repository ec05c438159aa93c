/* The tree of the ZooKeeper-compatible endpoint, for the CLI's maintenance commands.
 *
 *    GET /v1/znodes   a znode and those that follow it in a depth-first walk, from one state
 *    POST /v1/znodes  conditional changes, all or none (znode/edit.h)
 *
 * The caller's access rule selects the same znodes as on the ZooKeeper port (znode/login.h). */
#include "rpc/routes/handlers.h"

#include "base/memory.h"
#include "base/text.h"
#include "znode/edit.h"
#include "znode/storage_format.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum {
    ZNODES_PAGE_MAX = 1000,
    /* A page ends after the znode with which its data and names reach this size. */
    ZNODES_PAGE_BYTES = 2 * 1024 * 1024,
    ZNODES_NAMES_MAX = 4 * 1024 * 1024, /* bytes of the names of one znode's children */
    ZNODES_DEPTH_MAX = 16,              /* of one page; deeper znodes take another request */
    ZNODES_OPERATIONS_MAX = 4000,
};

/* False: the call has been refused. */
static bool login_of(struct hf_call *call, struct hf_znode_login *out)
{
    const struct hf_service_ops *ops = call->service->ops;

    *out = (struct hf_znode_login){
        .users = ops->znode_users != NULL ? ops->znode_users(call->service) : NULL,
        .rights = {.clusters = call->who.clusters, .may_write = true}};
    return out->users != NULL ||
           hf_call_refuse(call, HF_CONFLICT,
                          "this daemon stores no ZooKeeper tree, because door.listen is not set or "
                          "door.upstream is; specify the hosts of the ZooKeeper ensemble");
}

/* ------------------------------------------------------------------------------------ reads */

struct page {
    struct hf_keyspace ks;
    struct hf_znode_login login;
    bool shows_digests;
    json_t *znodes;
    uint64_t limit;
    size_t bytes;
    bool lacks_memory;
    char path[HF_ZNODE_PATH_MAX + 1];
};

static bool page_is_full(const struct page *p)
{
    return json_array_size(p->znodes) >= p->limit || p->bytes >= ZNODES_PAGE_BYTES ||
           p->lacks_memory || hf_json_out_of_memory();
}

static bool page_may_read(struct page *p)
{
    return hf_znode_login_permits(&p->login, HF_BYTES_OF_STRING(p->path), HF_ZNODE_USE_READ);
}

static json_t *base64_of(struct hf_bytes bytes)
{
    hf_auto_buf struct hf_buf text = HF_BUF(SIZE_MAX);

    return hf_base64_encode(&text, bytes) && hf_buf_append_u8(&text, 0)
               ? json_string((const char *)text.data)
               : NULL;
}

/* The children of one znode, in the order of their names. */
struct children {
    struct hf_keyspace_iter iter;
    struct hf_znode_key prefix;
    size_t parent_size; /* of its path; 0 for "/" */
};

/* Starts at the znode p->path, or at the first child of p->path. */
static void children_init(struct children *c, const struct page *p, bool is_child)
{
    struct hf_bytes path = HF_BYTES_OF_STRING(p->path);
    struct hf_bytes parent = is_child ? hf_znode_parent(path) : path;

    c->prefix = hf_znode_key_children(parent);
    c->parent_size = parent.size > 1 ? parent.size : 0;
    struct hf_znode_key first = is_child ? hf_znode_key_node(path) : c->prefix;
    hf_keyspace_seek(&c->iter, p->ks, HF_BYTES_OF_STRING(first.text));
}

/* Makes p->path the path of the next child. */
static bool children_next(struct children *c, struct page *p)
{
    struct hf_bytes prefix = HF_BYTES_OF_STRING(c->prefix.text);
    struct hf_entry entry;

    while (hf_keyspace_next(&c->iter, &entry) && hf_bytes_start_with(entry.key, prefix)) {
        /* "/" is stored among its own children, without a name. */
        if (entry.key.size == prefix.size)
            continue;
        snprintf(p->path + c->parent_size, sizeof p->path - c->parent_size, "/%.*s",
                 (int)(entry.key.size - prefix.size), (const char *)entry.key.data + prefix.size);
        return true;
    }
    return false;
}

static void names_add(struct page *p, json_t *znode)
{
    json_auto_t *names = json_array();
    size_t size = strlen(p->path);
    size_t bytes = 0;
    struct children c;

    children_init(&c, p, false);
    while (bytes <= ZNODES_NAMES_MAX && children_next(&c, p)) {
        const char *name = p->path + c.parent_size + 1;
        if (!page_may_read(p)) {
            json_object_set_new(znode, "hides_children", json_true());
            continue;
        }
        bytes += strlen(name) + 1;
        json_array_append_new(names, json_string(name));
    }
    p->path[size] = '\0';
    p->bytes += bytes;
    json_object_set(znode, "children", bytes <= ZNODES_NAMES_MAX ? names : json_null());
}

/* Adds the znode p->path and its descendants, as far as they fit. Overwrites the end of p->path. */
static void subtree_add(struct page *p, int depth)
{
    struct hf_bytes path = HF_BYTES_OF_STRING(p->path);
    hf_auto_buf struct hf_buf acl = HF_BUF(2 * HF_ZNODE_ACL_SIZE_MAX);
    struct hf_znode_node node;
    struct children c;

    if (!page_may_read(p) || !hf_znode_node_get(p->ks, path, &node))
        return;
    struct hf_znode_stat stat = hf_znode_stat_of(p->ks, path, &node);
    hf_znode_acl_append(&acl, hf_znode_access_get(p->ks, path).acl, p->shows_digests);
    json_t *znode = json_pack(
        "{s:s, s:o, s:o, s:i, s:I, s:I, s:I, s:I}", "path", p->path, "data", base64_of(node.data),
        "acl", acl.failed == HF_OK ? base64_of(hf_buf_bytes(&acl)) : NULL, "version", stat.version,
        "owner", (json_int_t)stat.owner, "created_zxid", (json_int_t)stat.czxid, "changed_zxid",
        (json_int_t)stat.mzxid, "modified_ms", (json_int_t)stat.mtime_ms);
    p->lacks_memory = p->lacks_memory || znode == NULL;
    p->bytes += node.data.size + acl.size;
    names_add(p, znode);
    json_array_append_new(p->znodes, znode);
    children_init(&c, p, false);
    while (depth < ZNODES_DEPTH_MAX && !page_is_full(p) && children_next(&c, p))
        subtree_add(p, depth + 1);
}

/* hf_call_query accepts no slashes, encoded or not. */
static bool path_of_query(const char *query, char out[HF_ZNODE_PATH_MAX + 1])
{
    const char *at = strncmp(query, "path=", 5) == 0 ? query : strstr(query, "&path=");
    size_t size = 0;

    if (at == NULL)
        return false;
    out[0] = '\0';
    for (at = strchr(at, '=') + 1; *at != '\0' && *at != '&';) {
        size_t length = *at == '%' ? strnlen(at, 3) : 1;
        if (size == HF_ZNODE_PATH_MAX)
            return false;
        if (*at == '/' || strncasecmp(at, "%2F", 3) == 0)
            memcpy(out + size, "/", 2);
        else if (!hf_http_decode(at, length, out + size, 2))
            return false;
        size++;
        at += length;
    }
    return hf_znode_path_is_valid(HF_BYTES_OF_STRING(out));
}

static void describe(struct hf_call *call)
{
    const struct hf_config *config = call->service->config;
    json_auto_t *status = call->service->ops->status(call->service);

    hf_call_answer(
        call, json_pack("{s:[], s:O, s:s, s:I, s:i}", "znodes", "store_id",
                        json_object_get(status, "store_id"), "root", config->orphans_zookeeper_root,
                        "body_bytes_max", (json_int_t)config->body_max, "operations_max",
                        ZNODES_OPERATIONS_MAX));
}

void hf_handler_znodes(struct hf_call *call)
{
    struct page p = {.ks = hf_call_confirmed(call),
                     .shows_digests = call->who.role == HF_ROLE_ADMIN,
                     .limit = hf_call_query_number(call, "limit", 1, ZNODES_PAGE_MAX)};
    struct hf_znode_node node;
    struct children siblings;

    if (!login_of(call, &p.login))
        return;
    if (hf_http_query(call->req)[0] == '\0') {
        describe(call);
        return;
    }
    if (!path_of_query(hf_http_query(call->req), p.path)) {
        hf_call_refuse(call, HF_INVALID,
                       "path must be a znode path of up to %d bytes, such as /flink",
                       HF_ZNODE_PATH_MAX);
        return;
    }
    if (!page_may_read(&p)) {
        hf_call_refuse(call, HF_FORBIDDEN, "%s is not allowed to read the znode %.300s",
                       call->who.name, p.path);
        return;
    }
    p.znodes = json_array();
    if (hf_call_query_true(call, "siblings") && p.path[1] != '\0' &&
        hf_znode_node_get(p.ks, HF_BYTES_OF_STRING(p.path), &node)) {
        children_init(&siblings, &p, true);
        while ((json_array_size(p.znodes) == 0 || !page_is_full(&p)) &&
               children_next(&siblings, &p))
            subtree_add(&p, 0);
    } else {
        subtree_add(&p, 0);
    }
    json_auto_t *znodes = p.znodes;
    if (p.lacks_memory)
        hf_call_fail(call, HF_NO_MEMORY);
    else
        hf_call_answer(call, json_pack("{s:O}", "znodes", znodes));
}

/* ----------------------------------------------------------------------------------- writes */

struct edit_call {
    struct hf_znode_edit edit;
    struct hf_call *call;
    struct hf_buf frame;
    json_t *operations; /* borrowed from the body */
};

static void edit_free(void *arg)
{
    struct edit_call *e = arg;

    hf_buf_release(&e->frame);
    hf_free(e);
}

/* The ACL becomes part of the frame, so it must end where its entries end. */
static bool acl_append(struct hf_buf *frame, const char *text)
{
    hf_auto_buf struct hf_buf acl = HF_BUF(HF_ZNODE_ACL_SIZE_MAX);
    struct hf_reader reader;

    if (text == NULL) {
        hf_znode_acl_append(frame, (struct hf_bytes){0}, true);
        return true;
    }
    if (!hf_base64_decode(&acl, text)) {
        frame->failed = acl.failed == HF_NO_MEMORY ? HF_NO_MEMORY : frame->failed;
        return acl.failed == HF_NO_MEMORY;
    }
    hf_reader_init(&reader, hf_buf_bytes(&acl));
    for (uint32_t left = hf_reader_u32(&reader); left > 0 && !reader.failed; left--) {
        hf_reader_u32(&reader);
        hf_reader_sized(&reader);
        hf_reader_sized(&reader);
    }
    hf_buf_append(frame, acl.data, acl.size);
    return !reader.failed && hf_reader_left(&reader) == 0;
}

static enum hf_status operation_append(struct edit_call *e, json_t *operation, struct hf_error *err)
{
    static const struct kind {
        const char *name;
        enum hf_znode_op type;
        enum hf_znode_use use;
        bool has_data;
    } kinds[] = {{"create", HF_ZNODE_OP_CREATE, HF_ZNODE_USE_MAKE, true},
                 {"delete", HF_ZNODE_OP_DELETE, HF_ZNODE_USE_MAKE, false},
                 {"set", HF_ZNODE_OP_SET_DATA, HF_ZNODE_USE_SET, true},
                 {"check", HF_ZNODE_OP_CHECK, HF_ZNODE_USE_READ, false}};
    hf_auto_buf struct hf_buf data = HF_BUF(SIZE_MAX);
    const struct kind *kind = kinds;
    const char *name;
    const char *path;
    const char *encoded = NULL;
    const char *acl = NULL;
    json_int_t version = -1;
    json_error_t where;

    if (json_unpack_ex(operation, &where, JSON_STRICT, "{s:s, s:s, s?s, s?s, s?I}", "op", &name,
                       "path", &path, "data", &encoded, "acl", &acl, "version", &version) != 0)
        return hf_error_set(err, HF_INVALID, "%s", where.text);
    while (kind < kinds + HF_COUNT_OF(kinds) && strcmp(kind->name, name) != 0)
        kind++;
    if (kind == kinds + HF_COUNT_OF(kinds))
        return hf_error_set(err, HF_INVALID, "op must be create, delete, set or check");
    bool creates = kind->type == HF_ZNODE_OP_CREATE;
    if (creates ? version != -1 : version < 0 || version > INT32_MAX || acl != NULL)
        return hf_error_set(err, HF_INVALID,
                            "create takes no version; all others require the znode's version and "
                            "take no acl");
    if (encoded != NULL && (!kind->has_data || !hf_base64_decode(&data, encoded)))
        return hf_error_set(err, data.failed != HF_OK ? HF_NO_MEMORY : HF_INVALID,
                            "data must be base64, and only create and set take it");
    if (!hf_znode_path_is_valid(HF_BYTES_OF_STRING(path)))
        return hf_error_set(err, HF_INVALID, "path must be a znode path of up to %d bytes",
                            HF_ZNODE_PATH_MAX);
    if (!hf_znode_login_permits(&e->edit.login, HF_BYTES_OF_STRING(path), kind->use))
        return hf_error_set(err, HF_FORBIDDEN, "%s is not allowed to change the znode %.300s",
                            e->call->who.name, path);
    hf_znode_append_part(&e->frame, kind->type);
    hf_buf_append_sized(&e->frame, HF_BYTES_OF_STRING(path));
    if (kind->has_data)
        hf_buf_append_sized(&e->frame, hf_buf_bytes(&data));
    if (creates && !acl_append(&e->frame, acl))
        return hf_error_set(err, HF_INVALID, "acl must be a value that GET /v1/znodes returns");
    /* For a create these are the flags of a persistent znode. */
    hf_buf_append_u32(&e->frame, creates ? 0 : (uint32_t)version);
    return HF_OK;
}

static void edit_refuse(const struct edit_call *e)
{
    static const struct {
        enum hf_znode_error error;
        enum hf_status status;
        const char *text;
    } causes[] = {
        {HF_ZNODE_NO_NODE, HF_CONFLICT, "the znode or its parent does not exist"},
        {HF_ZNODE_BAD_VERSION, HF_CONFLICT, "the znode has another version"},
        {HF_ZNODE_NOT_EMPTY, HF_CONFLICT, "the znode has children"},
        {HF_ZNODE_NO_CHILDREN_FOR_EPHEMERALS, HF_CONFLICT, "the znode's parent is ephemeral"},
        {HF_ZNODE_NODE_EXISTS, HF_EXISTS, "the znode exists"},
        {HF_ZNODE_NO_AUTH, HF_FORBIDDEN, "the access rule does not cover the znode"},
        {HF_ZNODE_INVALID_ACL, HF_INVALID, "the ACL is not valid"},
        {HF_ZNODE_TIMEOUT, HF_LIMIT, "the metadata store has reached limit.state"},
        {HF_ZNODE_BAD_ARGUMENTS, HF_INVALID, "the change is too large, or the znode is built in"},
    };
    const struct hf_znode_edit *edit = &e->edit;
    const json_t *failed =
        json_array_get(e->operations, edit->failed_part != UINT32_MAX ? edit->failed_part : 0);
    const char *path = json_string_value(json_object_get(failed, "path"));
    size_t i = 0;

    while (i + 1 < HF_COUNT_OF(causes) && causes[i].error != edit->error)
        i++;
    hf_call_refuse(
        e->call, edit->is_fenced ? HF_CONFLICT : causes[i].status,
        "%.300s: %s; nothing was written", path,
        edit->is_fenced ? "a JobManager leads the cluster; stop it first" : causes[i].text);
}

static void edit_done(struct hf_znode_edit *edit)
{
    struct edit_call *e = HF_CONTAINER_OF(edit, struct edit_call, edit);

    hf_json_begin();
    if (edit->status != HF_OK)
        hf_call_fail(e->call, edit->status);
    else if (edit->error != HF_ZNODE_OK)
        edit_refuse(e);
    else
        hf_call_answer(e->call, json_pack("{s:I}", "revision", (json_int_t)edit->revision));
}

/* A client that has given up may have read the znodes again, so the change must not follow. */
static void edit_audited(struct hf_call *call)
{
    struct edit_call *e = call->arg;

    if (call->req == NULL)
        hf_call_free(call);
    else
        call->service->ops->znodes_edit(call->service, &e->edit);
}

void hf_handler_znodes_edit(struct hf_call *call)
{
    struct edit_call *e = hf_calloc(1, sizeof *e);
    enum hf_status status = HF_OK;

    if (e == NULL) {
        hf_call_fail(call, HF_NO_MEMORY);
        return;
    }
    *e = (struct edit_call){.edit.done = edit_done, .call = call, .frame = HF_BUF(SIZE_MAX)};
    call->arg = e;
    call->arg_free = edit_free;
    if (!login_of(call, &e->edit.login) ||
        !hf_call_unpack(call, "{s:o}", "operations", &e->operations))
        return;
    size_t count = json_array_size(e->operations);
    if (count == 0 || count > ZNODES_OPERATIONS_MAX)
        status =
            hf_error_set(&call->error, HF_INVALID, "operations must be a list of 1 to %d objects",
                         ZNODES_OPERATIONS_MAX);
    hf_buf_append_u32(&e->frame, 0); /* xid */
    hf_buf_append_u32(&e->frame, HF_ZNODE_OP_MULTI);
    for (size_t i = 0; status == HF_OK && i < count; i++) {
        status = operation_append(e, json_array_get(e->operations, i), &call->error);
        if (status == HF_INVALID)
            hf_error_wrap(&call->error, status, "operation %zu", i);
    }
    hf_znode_append_parts_end(&e->frame);
    if (status != HF_OK || e->frame.failed != HF_OK) {
        hf_call_fail(call, status != HF_OK ? status : HF_NO_MEMORY);
        return;
    }
    e->edit.frame = hf_buf_bytes(&e->frame);
    const json_t *last = json_array_get(e->operations, count - 1);
    snprintf(call->note, sizeof call->note, " %zu: %s %s", count,
             json_string_value(json_object_get(last, "op")),
             json_string_value(json_object_get(last, "path")));
    hf_text_mend(call->note);
    hf_call_audit(call, edit_audited);
}
