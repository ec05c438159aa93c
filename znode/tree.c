/* Each part of a write is checked against a private reference of the pending state, its operations
 * are appended to the transaction, and then applied to that reference by the same function that
 * applies them later in the journal. So the Stat in the answer is read from the state that the
 * part left.
 *
 * The revision of the transaction is not known yet: HF_ZNODE_OWN stands for it in the private
 * state, and `places` remembers where it came into the answer. */
#include "znode/work.h"

#include "base/mutant.h"
#include "znode/quota.h"

#include <string.h>

/* Limits that no request and no session's end comes near; what they hold is bounded by the size of
 * a frame, and by ENDING_MAX. */
enum { ANSWER_MAX = 16 * 1024 * 1024, EVENTS_MAX = 256 * 1024 * 1024 };

void hf_znode_write_init(struct hf_znode_write *write)
{
    *write = (struct hf_znode_write){0};
    hf_txn_init(&write->txn);
    hf_buf_init(&write->events, EVENTS_MAX);
    hf_buf_init(&write->answer, ANSWER_MAX);
    hf_buf_init(&write->places, ANSWER_MAX);
}

void hf_znode_write_release(struct hf_znode_write *write)
{
    hf_txn_release(&write->txn);
    hf_buf_release(&write->events);
    hf_buf_release(&write->answer);
    hf_buf_release(&write->places);
}

/* Forgets what would be written, not the answer. */
static void drop_changes(struct hf_znode_write *write)
{
    hf_buf_clear(&write->txn.compares);
    hf_buf_clear(&write->txn.ops);
    write->txn.op_count = 0;
    hf_buf_clear(&write->events);
    write->makes_room = false;
}

static struct hf_znode_work begin(struct hf_znode_write *write, struct hf_keyspace pending,
                                  const struct hf_znode_caller *caller)
{
    struct hf_znode_work work = {
        .write = write,
        .caller = caller,
        .ks = hf_keyspace_ref(pending),
    };

    drop_changes(write);
    hf_buf_clear(&write->answer);
    hf_buf_clear(&write->places);
    write->error = write->part_error = HF_ZNODE_OK;
    hf_buf_init(&work.value, HF_VALUE_SIZE_MAX + 1);
    hf_buf_init(&work.acl, 2 * HF_ZNODE_ACL_SIZE_MAX);
    return work;
}

static enum hf_status finish(struct hf_znode_work *work)
{
    const struct hf_znode_write *write = work->write;

    hf_keyspace_unref(work->ks);
    hf_buf_release(&work->value);
    hf_buf_release(&work->acl);
    if (work->status != HF_OK || hf_txn_status(&write->txn) != HF_OK ||
        write->answer.failed != HF_OK || write->places.failed != HF_OK ||
        write->events.failed != HF_OK)
        return HF_NO_MEMORY;
    return HF_OK;
}

/* Carries the operations since the last call out in the private state. */
static enum hf_znode_error apply(struct hf_znode_work *work)
{
    struct hf_txn *txn = &work->write->txn;
    enum hf_status status = hf_txn_status(txn);
    size_t at;

    if (status == HF_OK && work->applied < txn->ops.size)
        status = hf_txn_apply(
            (struct hf_bytes){txn->ops.data + work->applied, txn->ops.size - work->applied},
            &work->ks, HF_ZNODE_OWN, &at);
    work->applied = txn->ops.size;
    if (status == HF_TOO_LARGE)
        return HF_ZNODE_BAD_ARGUMENTS;
    if (status != HF_OK)
        work->status = HF_NO_MEMORY;
    return HF_ZNODE_OK;
}

/* As hf_znode_append_stat, whose three zxids stand at these offsets. */
static void append_stat(struct hf_znode_work *work, struct hf_bytes path)
{
    enum { CZXID_AT = 0, MZXID_AT = 8, PZXID_AT = 60 };
    struct hf_znode_write *write = work->write;
    struct hf_znode_node node;

    if (work->status != HF_OK || !hf_znode_node_get(work->ks, path, &node))
        return;
    struct hf_znode_stat stat = hf_znode_stat_of(work->ks, path, &node);
    uint32_t at = (uint32_t)write->answer.size;
    if (stat.czxid == HF_ZNODE_OWN)
        hf_buf_append_u32(&write->places, at + CZXID_AT);
    if (stat.mzxid == HF_ZNODE_OWN)
        hf_buf_append_u32(&write->places, at + MZXID_AT);
    if (stat.pzxid == HF_ZNODE_OWN)
        hf_buf_append_u32(&write->places, at + PZXID_AT);
    hf_znode_append_stat(&write->answer, &stat);
}

/* Carries one change out, and appends what it is answered with. In a `multi` the part's type stands
 * before that: a create that answers a Stat is a create2 there. */
static enum hf_znode_error do_one(struct hf_znode_work *work,
                                  const struct hf_znode_request *request, bool is_part)
{
    struct hf_buf *answer = &work->write->answer;
    struct hf_bytes path;
    enum hf_znode_error error = hf_znode_change(work, request, &path);

    if (error == HF_ZNODE_OK)
        error = apply(work);
    if (error != HF_ZNODE_OK)
        return error;
    bool creates = request->type != HF_ZNODE_OP_DELETE && request->type != HF_ZNODE_OP_SET_DATA &&
                   request->type != HF_ZNODE_OP_SET_ACL && request->type != HF_ZNODE_OP_CHECK;
    bool has_stat = request->type != HF_ZNODE_OP_DELETE && request->type != HF_ZNODE_OP_CHECK &&
                    request->type != HF_ZNODE_OP_CREATE;
    if (is_part)
        hf_znode_append_part(answer, creates && has_stat ? HF_ZNODE_OP_CREATE2 : request->type);
    if (creates)
        hf_znode_append_text(answer, path);
    if (has_stat)
        append_stat(work, path);
    return HF_ZNODE_OK;
}

/* Begins the frame anew, whatever is there. */
static size_t begin_answer(struct hf_znode_write *write, int32_t xid, enum hf_znode_error error)
{
    enum { ZXID_AT = 8 }; /* behind size and xid */

    hf_buf_clear(&write->answer);
    hf_buf_clear(&write->places);
    hf_buf_append_u32(&write->places, ZXID_AT);
    write->error = error;
    return hf_znode_answer_begin(&write->answer, xid, HF_ZNODE_OWN, error);
}

/* What failed is said part by part: 0 before it, its code, and "not tried" behind it. */
static void refuse_parts(struct hf_znode_write *write, const struct hf_znode_request *request,
                         uint32_t failed, enum hf_znode_error error)
{
    struct hf_reader parts;
    struct hf_znode_request part;

    if (!HF_MUTANT(failed_multi_keeps_parts))
        drop_changes(write);
    write->part_error = error;
    write->failed_part = failed;
    size_t begun = begin_answer(write, request->xid, HF_ZNODE_OK);
    hf_reader_init(&parts, request->parts);
    for (uint32_t i = 0; hf_znode_decode_part(&parts, &part); i++)
        hf_znode_append_part_error(&write->answer, i < failed    ? HF_ZNODE_OK
                                                   : i == failed ? error
                                                                 : HF_ZNODE_NOT_TRIED);
    hf_znode_append_parts_end(&write->answer);
    hf_znode_answer_end(&write->answer, begun);
}

static void do_multi(struct hf_znode_work *work, const struct hf_znode_request *request)
{
    struct hf_reader parts;
    struct hf_znode_request part;
    size_t begun = begin_answer(work->write, request->xid, HF_ZNODE_OK);

    hf_reader_init(&parts, request->parts);
    for (uint32_t i = 0; work->status == HF_OK && hf_znode_decode_part(&parts, &part); i++) {
        enum hf_znode_error error = do_one(work, &part, true);
        if (error != HF_ZNODE_OK) {
            refuse_parts(work->write, request, i, error);
            return;
        }
    }
    hf_znode_append_parts_end(&work->write->answer);
    hf_znode_answer_end(&work->write->answer, begun);
}

enum hf_status hf_znode_prepare(struct hf_znode_write *write, struct hf_keyspace pending,
                                const struct hf_znode_request *request,
                                const struct hf_znode_caller *caller)
{
    struct hf_znode_session session;
    struct hf_znode_work work = begin(write, pending, caller);
    enum hf_znode_error error = request->error;

    write->makes_room = true; /* until a part says otherwise */
    if (error == HF_ZNODE_OK && !caller->is_administrator &&
        !hf_znode_session_get(pending, caller->session, &session))
        error = HF_ZNODE_SESSION_EXPIRED;
    if (error == HF_ZNODE_OK && request->type == HF_ZNODE_OP_MULTI) {
        do_multi(&work, request);
    } else if (error == HF_ZNODE_OK) {
        size_t begun = begin_answer(write, request->xid, HF_ZNODE_OK);
        error = do_one(&work, request, false);
        hf_znode_answer_end(&write->answer, begun);
    }
    write->is_over_quota = error == HF_ZNODE_OK && write->txn.op_count > 0 &&
                           hf_znode_quota_rejects(pending, work.ks, request, caller);
    if (write->is_over_quota)
        error = HF_ZNODE_TIMEOUT;
    if (error != HF_ZNODE_OK) {
        drop_changes(write);
        hf_znode_answer_end(&write->answer, begin_answer(write, request->xid, error));
    }
    return finish(&work);
}

/* Nodes of one session stand in the order of their paths. The counts of a parent are written when
 * the next one has another parent. */
static void delete_ephemerals(struct hf_znode_work *work, uint64_t session)
{
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    struct hf_znode_key key = hf_znode_key_ephemeral(session, (struct hf_bytes){0});
    struct hf_bytes prefix = HF_BYTES_OF_STRING(key.text);
    struct hf_bytes parent = {0};
    struct hf_znode_counts counts = {0};
    struct hf_keyspace from = hf_keyspace_ref(work->ks);

    hf_keyspace_seek(&iter, from, prefix);
    while (work->status == HF_OK && hf_keyspace_next(&iter, &entry) &&
           hf_bytes_start_with(entry.key, prefix)) {
        struct hf_bytes path = {entry.key.data + prefix.size, entry.key.size - prefix.size};
        struct hf_bytes next = hf_znode_parent(path);
        if (parent.data == NULL || !hf_bytes_equal(next, parent)) {
            if (parent.data != NULL)
                hf_znode_counts_put(&work->write->txn, parent, counts);
            apply(work);
            parent = next;
            counts = hf_znode_counts_get(work->ks, parent);
        }
        hf_znode_remove(work, path);
        counts.children--;
    }
    if (parent.data != NULL)
        hf_znode_counts_put(&work->write->txn, parent, counts);
    hf_keyspace_unref(from);
}

enum hf_status hf_znode_prepare_end(struct hf_znode_write *write, struct hf_keyspace pending,
                                    uint64_t session, int32_t xid)
{
    struct hf_znode_session stored;
    struct hf_znode_work work = begin(write, pending, NULL);

    hf_znode_answer_end(&write->answer, begin_answer(write, xid, HF_ZNODE_OK));
    write->makes_room = true;
    if (hf_znode_session_get(pending, session, &stored)) {
        struct hf_znode_key marks = hf_znode_key_ephemeral(session, (struct hf_bytes){0});
        const struct hf_znode_key rare[] = {hf_znode_key_session('w', session),
                                            hf_znode_key_session('p', session),
                                            hf_znode_key_session('j', session)};
        struct hf_entry entry;
        if (!HF_MUTANT(ephemerals_outlive_session))
            delete_ephemerals(&work, session);
        if (write->txn.op_count > 0)
            hf_txn_delete_prefix(&write->txn, marks.text);
        for (size_t i = 0; i < HF_COUNT_OF(rare); i++) {
            if (hf_key_get(pending, rare[i].text, &entry))
                hf_txn_delete(&write->txn, rare[i].text);
        }
        hf_txn_delete(&write->txn, hf_znode_key_session('s', session).text);
    }
    return finish(&work);
}

/* A container that had children and has none. */
static bool is_idle(struct hf_keyspace ks, struct hf_bytes path)
{
    struct hf_znode_counts counts = hf_znode_counts_get(ks, path);
    struct hf_znode_node node;

    return counts.creates > 0 && counts.children == 0 && hf_znode_node_get(ks, path, &node) &&
           node.is_container;
}

enum hf_status hf_znode_prepare_container(struct hf_znode_write *write, struct hf_keyspace pending,
                                          struct hf_bytes path)
{
    struct hf_znode_work work = begin(write, pending, NULL);

    write->makes_room = true;
    if (hf_znode_path_is_valid(path) && is_idle(pending, path))
        hf_znode_remove_child(&work, path);
    return finish(&work);
}

bool hf_znode_idle_container(struct hf_keyspace ks, struct hf_buf *in_out_path, unsigned *steps)
{
    static const char prefix[] = "/zk/c";
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    struct hf_znode_key key = {.text = "/zk/c/"};

    if (in_out_path->size > 0)
        key = hf_znode_key_counts(hf_buf_bytes(in_out_path));
    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING(key.text));
    while (*steps > 0 && hf_keyspace_next(&iter, &entry) &&
           hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING(prefix))) {
        struct hf_bytes path = {entry.key.data + strlen(prefix), entry.key.size - strlen(prefix)};
        if (hf_bytes_equal(path, hf_buf_bytes(in_out_path)))
            continue;
        hf_buf_clear(in_out_path);
        if (!hf_buf_append(in_out_path, path.data, path.size))
            return false;
        --*steps;
        if (is_idle(ks, path))
            return true;
    }
    return false;
}

/* ZooKeeper has these from its first start, with counts that no create has changed. */
enum hf_status hf_znode_prepare_root(struct hf_znode_write *write, struct hf_keyspace pending)
{
    static const char *const paths[] = {"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"};
    static const uint8_t anyone_reads[] = "\0\0\0\1\0\0\0\1\0\0\0\5world\0\0\0\6anyone";
    struct hf_znode_work work = begin(write, pending, NULL);
    struct hf_znode_node node;
    struct hf_txn *txn = &write->txn;

    if (!hf_znode_node_get(pending, HF_BYTES_OF_STRING("/"), &node)) {
        node = (struct hf_znode_node){.data = {(const uint8_t *)"", 0}};
        for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
            hf_znode_node_put(txn, HF_BYTES_OF_STRING(paths[i]), &node, &work.value);
        hf_znode_counts_put(txn, HF_BYTES_OF_STRING("/"), (struct hf_znode_counts){.children = 1});
        hf_znode_counts_put(txn, HF_BYTES_OF_STRING("/zookeeper"),
                            (struct hf_znode_counts){.children = 2});
        hf_znode_access_put(
            txn, HF_BYTES_OF_STRING("/zookeeper/config"),
            (struct hf_znode_access){.version = -1, .acl = {anyone_reads, sizeof anyone_reads - 1}},
            &work.value);
    }
    return finish(&work);
}

struct hf_bytes hf_znode_write_done(struct hf_znode_write *write, uint64_t zxid)
{
    struct hf_reader places;

    hf_reader_init(&places, hf_buf_bytes(&write->places));
    while (hf_reader_left(&places) > 0) {
        uint32_t at = hf_reader_u32(&places);
        hf_set_number(write->answer.data + at, 8, zxid);
    }
    return hf_buf_bytes(&write->answer);
}
