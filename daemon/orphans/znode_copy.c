#include "daemon/orphans/znode_copy.h"

#include "loop/background.h"
#include "znode/storage_format.h"

#include <string.h>

static enum hf_status node_find(struct hf_keyspace ks, struct hf_bytes path,
                                struct hf_znode_node *out)
{
    if (!hf_znode_path_is_valid(path) || path.size == 1)
        return HF_FOREIGN;
    if (!hf_znode_node_get(ks, path, out))
        return HF_NOT_FOUND;
    return hf_znode_access_get(ks, path).acl.size == 0 ? HF_OK : HF_FOREIGN;
}

static enum hf_status copy_read(const void *arg, const char *path, struct hf_zk_node *out_node)
{
    const struct hf_keyspace *ks = arg;
    struct hf_znode_node node;
    enum hf_status status = node_find(*ks, HF_BYTES_OF_STRING(path), &node);

    if (status != HF_OK)
        return status;
    const struct hf_znode_stat stat = hf_znode_stat_of(*ks, HF_BYTES_OF_STRING(path), &node);
    *out_node = (struct hf_zk_node){.data = node.data,
                                    .version = stat.version,
                                    .children = (int32_t)stat.children,
                                    .owner = (int64_t)node.owner,
                                    .created_zxid = (int64_t)stat.czxid,
                                    .changed_zxid = (int64_t)stat.mzxid,
                                    .modified_ms = (int64_t)node.mtime_ms};
    return HF_OK;
}

static enum hf_status copy_list(const void *arg, const char *path, struct hf_buf *names)
{
    const struct hf_keyspace *ks = arg;
    struct hf_keyspace_iter iter;
    struct hf_znode_node node;
    struct hf_entry entry;
    enum hf_status status = node_find(*ks, HF_BYTES_OF_STRING(path), &node);

    if (status != HF_OK)
        return status;
    const struct hf_znode_key key = hf_znode_key_children(HF_BYTES_OF_STRING(path));
    const struct hf_bytes prefix = HF_BYTES_OF_STRING(key.text);
    hf_keyspace_seek(&iter, *ks, prefix);
    while (hf_keyspace_next(&iter, &entry) && hf_bytes_start_with(entry.key, prefix)) {
        hf_buf_append(names, entry.key.data + prefix.size, entry.key.size - prefix.size);
        hf_buf_append_u8(names, 0);
    }
    return names->failed == HF_OK ? HF_OK : HF_FOREIGN;
}

struct hf_znode_copy hf_znode_copy_of(const struct hf_keyspace *ks)
{
    return (struct hf_znode_copy){ks, copy_read, copy_list};
}

static void entry_wire(struct hf_wire *w, struct hf_entry *entry)
{
    hf_background_yield();
    hf_wire_bytes(w, &entry->key);
    hf_wire_bytes(w, &entry->value);
    HF_WIRE(w, entry->create_revision);
    HF_WIRE(w, entry->mod_revision);
    HF_WIRE(w, entry->version);
    HF_WIRE(w, entry->owner);
}

/* The nodes, their counts and their ACLs, but not the sessions. */
void hf_znode_copy_write(struct hf_wire *w, struct hf_keyspace ks)
{
    static const char *const prefixes[] = {"/zk/a", "/zk/c", "/zk/n"};
    struct hf_keyspace_iter iter;
    struct hf_entry entry;

    for (size_t i = 0; i < HF_COUNT_OF(prefixes); i++) {
        const struct hf_bytes prefix = HF_BYTES_OF_STRING(prefixes[i]);
        hf_keyspace_seek(&iter, ks, prefix);
        while (hf_keyspace_next(&iter, &entry) && hf_bytes_start_with(entry.key, prefix))
            entry_wire(w, &entry);
    }
}

void hf_znode_copy_read(struct hf_wire *w, struct hf_keyspace *ks)
{
    struct hf_entry entry;

    while (hf_wire_has_more(w)) {
        entry_wire(w, &entry);
        if (hf_wire_is_good(w) && !hf_keyspace_restore(ks, &entry))
            hf_wire_fail(w);
    }
}
