/* Requests of ZooKeeper's clients, each prepared and carried out or answered from the state: every
 * answer is a whole frame, and the tree stays one: parents are there, counts are right, ephemeral
 * nodes belong to a session. */
#include "store/txn.h"
#include "tests/fuzz/fuzz.h"
#include "znode/storage_format.h"

#include <string.h>

static struct hf_keyspace ks;
static uint64_t revision;

static void apply(struct hf_txn *txn)
{
    size_t at;

    if (txn->op_count == 0)
        return;
    hf_assert(hf_txn_status(txn) == HF_OK);
    hf_assert(hf_txn_apply(hf_buf_bytes(&txn->ops), &ks, ++revision, &at) == HF_OK);
}

static void check_frame(struct hf_bytes frame)
{
    struct hf_reader reader;

    hf_reader_init(&reader, frame);
    hf_assert(hf_reader_u32(&reader) == frame.size - 4 && frame.size >= 20);
}

/* One node: `key` behind "/zk/n". Returns whether it is ephemeral. */
static bool check_node(struct hf_bytes key)
{
    char path[HF_KEY_SIZE_MAX];
    size_t size = 0;
    struct hf_znode_node node;

    for (size_t i = 0; i < key.size; i++) {
        if (i + 1 == key.size || key.data[i] != '/' || key.data[i + 1] != '/')
            path[size++] = (char)key.data[i];
    }
    struct hf_bytes bytes = {(const uint8_t *)path, size};
    hf_assert(hf_znode_path_is_valid(bytes) && hf_znode_node_get(ks, bytes, &node));
    if (size == 1)
        return false;
    struct hf_bytes parent = hf_znode_parent(bytes);
    struct hf_znode_key mark = hf_znode_key_ephemeral(node.owner, bytes);
    struct hf_znode_node above;
    struct hf_entry entry;
    hf_assert(hf_znode_node_get(ks, parent, &above) && above.owner == 0);
    hf_assert(hf_znode_counts_get(ks, parent).children > 0);
    hf_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(mark.text), &entry) == (node.owner != 0));
    return node.owner != 0;
}

/* Each child is counted once, and nothing is left of a node that went. */
static void check_tree(void)
{
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    uint64_t nodes = 0, counted = 0, ephemeral = 0, marks = 0;

    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING("/zk/"));
    while (hf_keyspace_next(&iter, &entry)) {
        struct hf_bytes rest = {entry.key.data + 5, entry.key.size - 5};
        struct hf_znode_node node;
        switch (entry.key.data[4]) {
        case 'n':
            ephemeral += check_node(rest);
            nodes++;
            break;
        case 'c':
            hf_assert(hf_znode_node_get(ks, rest, &node));
            counted += hf_znode_counts_get(ks, rest).children;
            break;
        case 'a':
            hf_assert(hf_znode_node_get(ks, rest, &node));
            break;
        case 'e':
            marks++;
            break;
        default:
            break;
        }
    }
    hf_assert(counted == nodes - 1 && marks == ephemeral);
}

static void ask(struct hf_znode_write *write, struct hf_bytes frame,
                const struct hf_znode_caller *caller)
{
    struct hf_znode_request request;
    struct hf_znode_event event;
    struct hf_reader events;
    struct hf_buf answer;

    if (!hf_znode_decode(frame, &request))
        return;
    if (request.kind == HF_ZNODE_KIND_READ || request.kind == HF_ZNODE_KIND_SYNC) {
        hf_buf_init(&answer, 1024 * 1024);
        hf_znode_read(ks, &request, caller, revision, &answer);
        if (answer.failed == HF_OK)
            check_frame(hf_buf_bytes(&answer));
        hf_buf_release(&answer);
    } else if (request.kind == HF_ZNODE_KIND_WRITE || request.kind == HF_ZNODE_KIND_REFUSED) {
        hf_assert(hf_znode_prepare(write, ks, &request, caller) == HF_OK);
        apply(&write->txn);
        hf_reader_init(&events, hf_buf_bytes(&write->events));
        while (hf_znode_event_next(&events, &event))
            hf_assert(event.path.size > 0 && event.path.data[0] == '/');
        hf_assert(!events.failed && (write->error == HF_ZNODE_OK || write->txn.op_count == 0));
        check_frame(hf_znode_write_done(write, revision));
    } else if (request.kind == HF_ZNODE_KIND_CLOSE) {
        hf_assert(hf_znode_prepare_end(write, ks, caller->session, request.xid) == HF_OK);
        apply(&write->txn);
    } else if (request.kind == HF_ZNODE_KIND_WATCHES) {
        struct hf_bytes path;
        for (int i = 0; i < HF_ZNODE_WATCHES_COUNT; i++)
            while (hf_znode_texts_next(&request.watches[i], &path))
                hf_assert(path.size < frame.size);
    }
}

/* The input is a row of requests: u16 size, frame. They come from two sessions in turn. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hf_znode_auth auth;
    struct hf_znode_write write;
    struct hf_znode_caller caller = {.auth = &auth};

    revision = 0;
    hf_assert(hf_znode_auth_init(&auth, "127.0.0.1"));
    hf_assert(hf_znode_auth_add(&auth, HF_BYTES_OF_STRING("digest"), HF_BYTES_OF_STRING("a:b")) ==
              HF_ZNODE_OK);
    hf_assert(hf_znode_auth_add_principal(&auth, HF_BYTES_OF_STRING("a/b@C")));
    hf_znode_write_init(&write);
    hf_assert(hf_znode_prepare_root(&write, ks) == HF_OK);
    for (uint64_t id = 1; id <= 2; id++)
        hf_znode_session_put(&write.txn, &(struct hf_znode_session){.id = id});
    apply(&write.txn);
    for (size_t at = 0; size - at >= 2;) {
        size_t n = (size_t)data[at] << 8 | data[at + 1];
        at += 2;
        if (n > size - at)
            n = size - at;
        caller.session = 1 + caller.now_ms++ % 2;
        ask(&write, (struct hf_bytes){data + at, n}, &caller);
        at += n;
    }
    check_tree();
    hf_znode_write_release(&write);
    hf_znode_auth_release(&auth);
    hf_keyspace_unref(ks);
    ks = (struct hf_keyspace){0};
    return 0;
}
