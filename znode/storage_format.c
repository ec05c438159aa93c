/* Names of nodes have no slash, so "//" in a key can only be what stands between a parent and its
 * child: all children of a node, and only they, stand side by side. */
#include "znode/storage_format.h"

#include "base/text.h"

#include <stdio.h>
#include <string.h>

/* First byte of each value. */
enum { VALUE_VERSION = 1 };
enum { FLAG_CONTAINER = 1, FLAG_NULL = 2 };

static const struct hf_session_id nobody;

static struct hf_znode_key key_of(const char *prefix, struct hf_bytes a, const char *between,
                                  struct hf_bytes b)
{
    struct hf_znode_key key;
    int size = snprintf(key.text, sizeof key.text, "%s%.*s%s%.*s", prefix, (int)a.size,
                        a.size == 0 ? "" : (const char *)a.data, between, (int)b.size,
                        b.size == 0 ? "" : (const char *)b.data);

    hf_assert(size >= 0 && (size_t)size < sizeof key.text);
    return key;
}

struct hf_bytes hf_znode_parent(struct hf_bytes path)
{
    size_t size = path.size;

    do {
        hf_assert(size > 0);
        size--;
    } while (path.data[size] != '/');
    return (struct hf_bytes){path.data, size};
}

struct hf_znode_key hf_znode_key_node(struct hf_bytes path)
{
    struct hf_bytes parent = hf_znode_parent(path);

    return key_of("/zk/n", parent, "//",
                  (struct hf_bytes){path.data + parent.size + 1, path.size - parent.size - 1});
}

struct hf_bytes hf_znode_key_path(struct hf_bytes key, char text[HF_ZNODE_PATH_MAX + 1])
{
    static const char prefix[] = "/zk/n";
    const uint8_t *end = key.data + key.size;

    if (!hf_bytes_start_with(key, HF_BYTES_OF_STRING(prefix)))
        return (struct hf_bytes){0};
    const uint8_t *parent = key.data + strlen(prefix);
    const uint8_t *slashes = memmem(parent, (size_t)(end - parent), "//", 2);
    if (slashes == NULL || end - parent - 1 > HF_ZNODE_PATH_MAX)
        return (struct hf_bytes){0};
    size_t before = (size_t)(slashes - parent);
    size_t size = (size_t)(end - parent) - 1;
    memcpy(text, parent, before);
    memcpy(text + before, slashes + 1, size - before);
    return (struct hf_bytes){(const uint8_t *)text, size};
}

struct hf_znode_key hf_znode_key_children(struct hf_bytes path)
{
    return key_of("/zk/n", path.size == 1 ? (struct hf_bytes){0} : path, "//",
                  (struct hf_bytes){0});
}

struct hf_znode_key hf_znode_key_counts(struct hf_bytes path)
{
    return key_of("/zk/c", path, "", (struct hf_bytes){0});
}

struct hf_znode_key hf_znode_key_acl(struct hf_bytes path)
{
    return key_of("/zk/a", path, "", (struct hf_bytes){0});
}

struct hf_znode_key hf_znode_key_ephemeral(uint64_t session, struct hf_bytes path)
{
    char prefix[32];

    snprintf(prefix, sizeof prefix, "/zk/e/%016llx", (unsigned long long)session);
    return key_of(prefix, path, "", (struct hf_bytes){0});
}

struct hf_znode_key hf_znode_key_session(char kind, uint64_t session)
{
    struct hf_znode_key key;

    snprintf(key.text, sizeof key.text, "/zk/%c/%016llx", kind, (unsigned long long)session);
    return key;
}

/* What Java has as one char of these ranges, or as two: no character above U+FFFF is allowed. */
static bool is_allowed(unsigned code)
{
    return code > 0x1f && !(code >= 0x7f && code <= 0x9f) && !(code >= 0xd800 && code <= 0xf8ff) &&
           code < 0xfff0;
}

/* "", "." and ".." are none. */
static bool is_name(const char *name, size_t size)
{
    return size > 2 || (size > 0 && name[0] != '.') || (size == 2 && name[1] != '.');
}

bool hf_znode_path_is_valid(struct hf_bytes path)
{
    char text[HF_ZNODE_PATH_MAX + 1];

    if (path.size == 0 || path.data[0] != '/' || !hf_bytes_text(path, text, sizeof text))
        return false;
    if (path.size == 1)
        return true;
    for (const char *at = text; *at != '\0';) {
        size_t size = hf_text_character(at);
        if (size == 0 || !is_allowed(hf_text_code(at)))
            return false;
        at += size;
    }
    for (const char *slash = text; *slash != '\0';) {
        size_t size = strcspn(slash + 1, "/");
        if (!is_name(slash + 1, size))
            return false;
        slash += 1 + size;
    }
    return true;
}

/* The value behind its version; false: there is no such key, or this version cannot read it. */
static bool get(struct hf_keyspace ks, const struct hf_znode_key *key, struct hf_entry *out_entry,
                struct hf_reader *out_value)
{
    if (!hf_key_get(ks, key->text, out_entry))
        return false;
    hf_reader_init(out_value, out_entry->value);
    return hf_reader_u8(out_value) == VALUE_VERSION;
}

uint64_t hf_znode_session_of(const struct hf_session_id *id)
{
    uint64_t session = 0;

    for (int i = 0; i < 8; i++)
        session = session << 8 | id->bytes[i];
    return session;
}

struct hf_session_id hf_znode_session_id(uint64_t session)
{
    struct hf_session_id id = {{0}};

    hf_set_number(id.bytes, 8, session);
    return id;
}

static const struct hf_bytes root = {(const uint8_t *)"/", 1};

bool hf_znode_node_get(struct hf_keyspace ks, struct hf_bytes path, struct hf_znode_node *out_node)
{
    struct hf_entry entry;
    struct hf_reader value;

    if (path.size == 0)
        path = root;
    if (path.size > HF_ZNODE_PATH_MAX || path.data[0] != '/' ||
        memchr(path.data, '\0', path.size) != NULL)
        return false;
    struct hf_znode_key key = hf_znode_key_node(path);
    if (!get(ks, &key, &entry, &value))
        return false;
    uint8_t flags = hf_reader_u8(&value);
    *out_node = (struct hf_znode_node){
        .is_container = flags & FLAG_CONTAINER,
        .ctime_ms = hf_reader_u64(&value),
        .owner = hf_znode_session_of(&entry.owner),
        .created = entry.create_revision,
        .modified = entry.mod_revision,
        .puts = entry.version,
    };
    out_node->mtime_ms = hf_reader_u64(&value);
    out_node->data = hf_reader_take(&value, hf_reader_left(&value));
    if (flags & FLAG_NULL)
        out_node->data = (struct hf_bytes){0};
    return !value.failed;
}

void hf_znode_node_put(struct hf_txn *txn, struct hf_bytes path, const struct hf_znode_node *node,
                       struct hf_buf *value)
{
    hf_buf_clear(value);
    hf_buf_append_u8(value, VALUE_VERSION);
    hf_buf_append_u8(value, (uint8_t)((node->is_container ? FLAG_CONTAINER : 0) |
                                      (node->data.data == NULL ? FLAG_NULL : 0)));
    hf_buf_append_u64(value, node->ctime_ms);
    hf_buf_append_u64(value, node->mtime_ms);
    hf_buf_append(value, node->data.data, node->data.size);
    hf_txn_put_buf(txn, hf_znode_key_node(path).text, value, hf_znode_session_id(node->owner));
}

struct hf_znode_counts hf_znode_counts_get(struct hf_keyspace ks, struct hf_bytes path)
{
    struct hf_znode_key key = hf_znode_key_counts(path.size == 0 ? root : path);
    struct hf_znode_counts counts = {0};
    struct hf_entry entry;
    struct hf_reader value;

    if (get(ks, &key, &entry, &value)) {
        counts.creates = hf_reader_u32(&value);
        counts.children = hf_reader_u32(&value);
        counts.revision = entry.mod_revision;
    }
    return counts;
}

void hf_znode_counts_put(struct hf_txn *txn, struct hf_bytes path, struct hf_znode_counts counts)
{
    struct hf_znode_key key = hf_znode_key_counts(path.size == 0 ? root : path);
    uint8_t value[9] = {VALUE_VERSION};

    hf_set_number(value + 1, 4, counts.creates);
    hf_set_number(value + 5, 4, counts.children);
    hf_txn_put(txn, key.text, (struct hf_bytes){value, sizeof value});
}

struct hf_znode_access hf_znode_access_get(struct hf_keyspace ks, struct hf_bytes path)
{
    struct hf_znode_key key = hf_znode_key_acl(path.size == 0 ? root : path);
    struct hf_znode_access access = {0};
    struct hf_entry entry;
    struct hf_reader value;

    if (get(ks, &key, &entry, &value)) {
        access.version = (int32_t)hf_reader_u32(&value);
        access.acl = hf_reader_take(&value, hf_reader_left(&value));
    }
    return access;
}

void hf_znode_access_put(struct hf_txn *txn, struct hf_bytes path, struct hf_znode_access access,
                         struct hf_buf *value)
{
    hf_buf_clear(value);
    hf_buf_append_u8(value, VALUE_VERSION);
    hf_buf_append_u32(value, (uint32_t)access.version);
    hf_buf_append(value, access.acl.data, access.acl.size);
    hf_txn_put_buf(txn, hf_znode_key_acl(path).text, value, nobody);
}

void hf_znode_ephemeral_put(struct hf_txn *txn, uint64_t session, struct hf_bytes path)
{
    static const uint8_t value = VALUE_VERSION;

    hf_txn_put(txn, hf_znode_key_ephemeral(session, path).text, (struct hf_bytes){&value, 1});
}

/* ZooKeeper counts the creates of children, and takes what is missing for deletes: so each child
 * that comes or goes adds one. */
struct hf_znode_stat hf_znode_stat_of(struct hf_keyspace ks, struct hf_bytes path,
                                      const struct hf_znode_node *node)
{
    struct hf_znode_counts counts = hf_znode_counts_get(ks, path);

    return (struct hf_znode_stat){
        .czxid = node->created,
        .mzxid = node->modified,
        .ctime_ms = node->ctime_ms,
        .mtime_ms = node->mtime_ms,
        .version = (int32_t)(node->puts - 1),
        .cversion = (int32_t)(2 * counts.creates - counts.children),
        .aversion = hf_znode_access_get(ks, path).version,
        .owner = node->owner,
        .data_size = (int32_t)node->data.size,
        .children = (int32_t)counts.children,
        .pzxid = counts.revision != 0 ? counts.revision : node->created,
    };
}

static const struct hf_field session_fields[] = {HF_FIELD(RAW, struct hf_znode_session, password),
                                                 HF_FIELD(U64, struct hf_znode_session, timeout_ms),
                                                 HF_FIELD(U64, struct hf_znode_session, opened_ms),
                                                 HF_FIELD(REST, struct hf_znode_session, address),
                                                 {0}};

void hf_znode_session_put(struct hf_txn *txn, const struct hf_znode_session *session)
{
    hf_value_put(txn, hf_znode_key_session('s', session->id).text, session_fields, session, nobody);
}

struct proven {
    uint64_t relay;
    struct hf_bytes principal;
};
static const struct hf_field proven_fields[] = {HF_FIELD(U64, struct proven, relay),
                                                HF_FIELD(REST, struct proven, principal),
                                                {0}};

void hf_znode_proven_put(struct hf_txn *txn, uint64_t session, uint64_t relay,
                         struct hf_bytes principal)
{
    struct proven proven = {relay, principal};

    hf_value_put(txn, hf_znode_key_session('p', session).text, proven_fields, &proven, nobody);
}

struct hf_bytes hf_znode_proven_get(struct hf_keyspace ks, uint64_t session, uint64_t relay)
{
    struct proven proven;
    bool is_there =
        hf_value_get(ks, hf_znode_key_session('p', session).text, proven_fields, &proven);

    return is_there && proven.relay == relay ? proven.principal : (struct hf_bytes){0};
}

bool hf_znode_session_get(struct hf_keyspace ks, uint64_t id, struct hf_znode_session *out_session)
{
    out_session->id = id;
    return hf_value_get(ks, hf_znode_key_session('s', id).text, session_fields, out_session);
}

bool hf_znode_session_next(struct hf_keyspace ks, uint64_t after,
                           struct hf_znode_session *out_session)
{
    static const char prefix[] = "/zk/s/";
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    struct hf_session_id id;

    if (after == UINT64_MAX)
        return false;
    struct hf_znode_key key = hf_znode_key_session('s', after + 1);
    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING(key.text));
    while (hf_keyspace_next(&iter, &entry) &&
           hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING(prefix))) {
        const char *hex = (const char *)entry.key.data + strlen(prefix);
        if (!hf_hex_decode(hex, entry.key.size - strlen(prefix), id.bytes, 8))
            continue;
        out_session->id = hf_znode_session_of(&id);
        if (hf_value_read(entry.value, session_fields, out_session))
            return true;
    }
    return false;
}

bool hf_znode_probe_get(struct hf_keyspace ks, uint64_t session, struct hf_probe_record *out)
{
    return hf_probe_record_get(ks, hf_znode_key_session('j', session).text, out);
}

bool hf_znode_probe_next(struct hf_keyspace ks, uint64_t *session)
{
    static const char prefix[] = "/zk/j/";
    struct hf_znode_key key = hf_znode_key_session('j', *session + 1);
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    struct hf_session_id id;

    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING(key.text));
    if (*session == UINT64_MAX || !hf_keyspace_next(&iter, &entry) ||
        !hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING(prefix)) ||
        !hf_hex_decode((const char *)entry.key.data + strlen(prefix),
                       entry.key.size - strlen(prefix), id.bytes, 8))
        return false;
    *session = hf_znode_session_of(&id);
    return true;
}
