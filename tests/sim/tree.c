/* ZooKeeper's tree as the transactions on H make it, with every state that a node ever had. What a
 * client is answered bears a zxid, and has to be what ZooKeeper's rules say of the tree at that
 * revision. The keys and values are read by docs/internals/storage-format.md; nothing of znode/ is asked. */
#include "zk.h"

#include "base/memory.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { BUCKETS = 256, OPS = 32768, SESSIONS = 2048 };
/* Operations of a transaction on H. */
enum { PUT = 1, DELETE = 2, MOVE = 4 };

struct state { /* from one revision on */
    struct state *before;
    struct state *earlier; /* of any node */
    struct node *node;
    uint64_t revision;
    bool exists;
    bool is_container;
    uint64_t owner;
    uint64_t data;
    size_t size;
    uint64_t created;
    uint64_t puts;
};

struct node {
    char path[ZK_PATH];
    struct node *next;
    struct node *parent;
    struct node *child;
    struct node *sibling;
    struct state *now;
    bool is_let_go; /* somebody has asked to delete it */
};

struct session {
    uint64_t id;
    uint64_t opened;
    uint64_t ended; /* 0: it lives */
};

struct tree {
    struct node *buckets[BUCKETS];
    struct state *newest;
    struct zk_op *ops[OPS];
    uint64_t op_count;
    struct session sessions[SESSIONS];
    size_t session_count;
};

static struct tree *t(void)
{
    return sim->tree;
}

void tree_start(void)
{
    sim->tree = sim_alloc(sizeof *sim->tree);
}

/* ------------------------------------------------------------------------------ nodes */

static struct node **bucket_of(const char *path)
{
    uint32_t hash = 5381;

    for (const char *at = path; *at != '\0'; at++)
        hash = hash * 33 + (uint8_t)*at;
    return &t()->buckets[hash % BUCKETS];
}

static struct node *node_find(const char *path)
{
    for (struct node *node = *bucket_of(path); node != NULL; node = node->next) {
        if (strcmp(node->path, path) == 0)
            return node;
    }
    return NULL;
}

static void parent_of(const char *path, char out[ZK_PATH])
{
    size_t size = (size_t)(strrchr(path, '/') - path);

    snprintf(out, ZK_PATH, "%.*s", size == 0 ? 1 : (int)size, path);
}

static struct node *node_make(const char *path)
{
    struct node *node = node_find(path);
    char parent[ZK_PATH];

    if (node != NULL)
        return node;
    node = sim_alloc(sizeof *node);
    snprintf(node->path, sizeof node->path, "%s", path);
    struct node **bucket = bucket_of(path);
    node->next = *bucket;
    *bucket = node;
    if (strcmp(path, "/") == 0)
        return node;
    parent_of(path, parent);
    node->parent = node_make(parent);
    node->sibling = node->parent->child;
    node->parent->child = node;
    return node;
}

static const struct state *state_at(const struct node *node, uint64_t revision)
{
    static const struct state none;
    const struct state *state = node != NULL ? node->now : NULL;

    while (state != NULL && state->revision > revision)
        state = state->before;
    return state != NULL ? state : &none;
}

static const struct state *look(const char *path, uint64_t revision)
{
    return state_at(node_find(path), revision);
}

static int32_t children_at(const struct node *node, uint64_t revision)
{
    int32_t count = 0;

    for (const struct node *child = node != NULL ? node->child : NULL; child != NULL;
         child = child->sibling)
        count += state_at(child, revision)->exists;
    return count;
}

/* ---------------------------------------------------------------------------- sessions */

static struct session *session_find(uint64_t id)
{
    for (size_t i = t()->session_count; i-- > 0;) {
        if (t()->sessions[i].id == id)
            return &t()->sessions[i];
    }
    return NULL;
}

bool tree_session_lives(uint64_t id)
{
    const struct session *session = session_find(id);

    return session != NULL && session->ended == 0;
}

static struct zk *client_of(uint64_t session)
{
    for (int i = 0; i < CLIENTS_MAX; i++) {
        struct zk *c = sim->zks[i];
        if (c != NULL && c->session == session && sim->procs[REPLICAS + i].alive)
            return c;
    }
    return NULL;
}

bool tree_sessions_are_used(void)
{
    for (size_t i = 0; i < t()->session_count; i++) {
        if (t()->sessions[i].ended == 0 && client_of(t()->sessions[i].id) == NULL)
            return false;
    }
    return true;
}

static void session_put(uint64_t id, uint64_t revision)
{
    if (session_find(id) != NULL)
        return;
    hf_assert(t()->session_count < SESSIONS);
    t()->sessions[t()->session_count++] = (struct session){.id = id, .opened = revision};
}

/* By the client's own reckoning its session was not over. */
static void session_ended(uint64_t id, uint64_t revision)
{
    struct session *session = session_find(id);
    const struct zk *c = client_of(id);

    if (session == NULL)
        return;
    session->ended = revision;
    if (c != NULL && zk_counts_on_session(c))
        fail("zk session ended early", "client %d counts on session %016" PRIx64, c->index, id);
}

/* ------------------------------------------------------------------------- how it grows */

static struct zk_part *part_of(uint64_t data)
{
    uint64_t op = data / ZK_PARTS;

    return op > 0 && op <= t()->op_count ? &t()->ops[op]->parts[data % ZK_PARTS] : NULL;
}

void tree_op_new(struct zk_op *op)
{
    hf_assert(t()->op_count + 1 < OPS);
    t()->ops[++t()->op_count] = op;
    op->floor = history_seen();
    for (unsigned i = 0; i < op->count; i++) {
        struct zk_part *part = &op->parts[i];
        part->data = t()->op_count * ZK_PARTS + i;
        if (part->type == ZK_DELETE)
            node_make(part->path)->is_let_go = true;
    }
}

static uint64_t number_at(const uint8_t *at)
{
    uint64_t number = 0;

    for (int i = 0; i < 8; i++)
        number = number << 8 | at[i];
    return number;
}

struct change {
    uint8_t kind;
    struct hf_bytes key;
    uint64_t owner;
    struct hf_bytes value;
};

static bool change_next(struct hf_reader *reader, struct change *out)
{
    if (hf_reader_left(reader) == 0)
        return false;
    *out = (struct change){.kind = hf_reader_u8(reader)};
    out->key = hf_reader_sized(reader);
    if (out->kind == PUT)
        out->owner = number_at(hf_reader_take(reader, HF_SESSION_ID_SIZE).data);
    if (out->kind == PUT || out->kind == MOVE)
        out->value = hf_reader_sized(reader);
    return true;
}

/* Of a node: u8 version, u8 flags (1: container), u64 made at, u64 changed at, data. */
enum { VALUE_HEAD = 18 };

/* All data here is one number. */
static uint64_t data_of(struct hf_bytes value)
{
    return value.size == VALUE_HEAD + 8 ? number_at(value.data + VALUE_HEAD) : 0;
}

/* Where a node is stored: /zk/n<parent>//<name>. */
static struct node *node_of_key(struct hf_bytes key)
{
    char path[ZK_PATH];
    const char *text = (const char *)key.data + strlen("/zk/n");
    int size = (int)(key.size - strlen("/zk/n"));
    const char *slashes = memmem(text, (size_t)size, "//", 2);
    int before = (int)(slashes - text);

    snprintf(path, sizeof path, "%.*s%.*s", before, text, size - before - 1, slashes + 1);
    return node_make(path);
}

static void state_push(struct node *node, struct state next)
{
    struct state *state = sim_alloc(sizeof *state);

    *state = next;
    state->node = node;
    state->before = node->now;
    state->earlier = t()->newest;
    node->now = state;
    t()->newest = state;
}

static void node_put(struct node *node, uint64_t revision, uint64_t owner, struct hf_bytes value)
{
    const struct state *old = state_at(node, revision);
    struct state state = {.revision = revision,
                          .exists = true,
                          .is_container = value.data[1] & 1,
                          .owner = owner,
                          .size = value.size - VALUE_HEAD,
                          .data = data_of(value),
                          .created = old->exists ? old->created : revision,
                          .puts = old->exists ? old->puts + 1 : 1};

    state_push(node, state);
    struct zk_part *part = part_of(state.data);
    if (part == NULL)
        return;
    if (part->on_h != 0)
        fail("zk exactly once", "%s was written at %" PRIu64 " and at %" PRIu64, node->path,
             part->on_h, revision);
    if (t()->ops[state.data / ZK_PARTS]->is_refused)
        fail("zk refused means refused", "%s is on H at %" PRIu64, node->path, revision);
    part->on_h = revision;
}

/* ---- what holds for every transaction */

static long number_of(const char *path)
{
    size_t size = strlen(path);

    return size > 10 ? strtol(path + size - 10, NULL, 10) : 0;
}

static bool is_numbered(const struct state *state)
{
    const struct zk_part *part = part_of(state->data);

    return part != NULL && (part->flags & ZK_SEQUENTIAL) != 0;
}

static void check_number(const struct node *node)
{
    uint64_t since = node->parent->now->created;

    for (const struct node *other = node->parent->child; other != NULL; other = other->sibling) {
        const struct state *state = other->now;
        while (state != NULL && !state->exists)
            state = state->before;
        if (state != NULL && state->created >= since && state->created < node->now->created &&
            is_numbered(state) && number_of(other->path) >= number_of(node->path))
            fail("zk numbers only rise", "%s comes after %s", node->path, other->path);
    }
    if (node->now->before != NULL && node->now->before->revision >= since)
        fail("zk numbers only rise", "%s was there before", node->path);
}

static void check_state(const struct state *state)
{
    const struct node *node = state->node;
    const struct state *old = state_at(node, state->revision - 1);

    if (node->now != state)
        return; /* a later part of the same `multi` changed it again */
    if (!state->exists) {
        if (old->owner != 0 && tree_session_lives(old->owner) && !node->is_let_go)
            fail("zk ephemeral", "%s is gone, and its session %016" PRIx64 " lives", node->path,
                 old->owner);
        if (children_at(node, state->revision) > 0)
            fail("zk tree", "%s is deleted and has children", node->path);
        return;
    }
    if (node->parent != NULL && !node->parent->now->exists)
        fail("zk tree", "%s has no parent", node->path);
    if (state->owner != 0 && !tree_session_lives(state->owner))
        fail("zk ephemeral", "%s belongs to no living session", node->path);
    if (state->created == state->revision && is_numbered(state))
        check_number(node);
}

static void check_ended(uint64_t session, uint64_t revision)
{
    for (size_t i = 0; i < BUCKETS; i++) {
        for (const struct node *node = t()->buckets[i]; node != NULL; node = node->next) {
            const struct state *state = state_at(node, revision);
            if (state->exists && state->owner == session)
                fail("zk ephemeral", "%s outlives its session %016" PRIx64, node->path, session);
        }
    }
}

/* /zk/s/<16 hexadecimal digits> */
static uint64_t session_of_key(struct hf_bytes key)
{
    char text[17];

    snprintf(text, sizeof text, "%.*s", (int)key.size - 6, (const char *)key.data + 6);
    return strtoull(text, NULL, 16);
}

void tree_grow(uint64_t revision, struct hf_bytes ops)
{
    struct hf_reader reader;
    struct change change;
    uint64_t ended = 0;

    hf_reader_init(&reader, ops);
    while (change_next(&reader, &change)) {
        bool is_node = hf_bytes_start_with(change.key, HF_BYTES_OF_STRING("/zk/n"));
        bool is_session = hf_bytes_start_with(change.key, HF_BYTES_OF_STRING("/zk/s/"));
        if (is_node && change.kind == PUT)
            node_put(node_of_key(change.key), revision, change.owner, change.value);
        else if (is_node && change.kind == DELETE)
            state_push(node_of_key(change.key), (struct state){.revision = revision});
        else if (is_session && change.kind == PUT)
            session_put(session_of_key(change.key), revision);
        else if (is_session && change.kind == DELETE)
            session_ended(ended = session_of_key(change.key), revision);
    }
    for (const struct state *state = t()->newest; state != NULL && state->revision == revision;
         state = state->earlier)
        check_state(state);
    if (ended != 0)
        check_ended(ended, revision);
}

void tree_rewind(uint64_t revision)
{
    while (t()->newest != NULL && t()->newest->revision > revision) {
        const struct state *state = t()->newest;
        struct zk_part *part = part_of(state->data);
        if (part != NULL && part->on_h == state->revision)
            part->on_h = 0;
        state->node->now = state->before;
        t()->newest = state->earlier;
    }
    while (t()->session_count > 0 && t()->sessions[t()->session_count - 1].opened > revision)
        t()->session_count--;
    for (size_t i = 0; i < t()->session_count; i++) {
        if (t()->sessions[i].ended > revision)
            t()->sessions[i].ended = 0;
    }
}

/* --------------------------------------------------------------- what ZooKeeper would do */

/* The nodes that one request meets, as its parts leave them. */
struct scratch {
    uint64_t revision;
    unsigned count;
    struct seen {
        char path[ZK_PATH + 24];
        bool exists;
        uint64_t owner;
        int32_t version;
        int32_t children;
    } nodes[2 * ZK_PARTS];
};

static struct seen *see(struct scratch *s, const char *path)
{
    for (unsigned i = 0; i < s->count; i++) {
        if (strcmp(s->nodes[i].path, path) == 0)
            return &s->nodes[i];
    }
    const struct node *node = node_find(path);
    const struct state *state = state_at(node, s->revision);
    struct seen *seen = &s->nodes[s->count++];
    snprintf(seen->path, sizeof seen->path, "%s", path);
    seen->exists = state->exists;
    seen->owner = state->owner;
    seen->version = (int32_t)state->puts - 1;
    seen->children = children_at(node, s->revision);
    return seen;
}

static int32_t try_create(const struct zk_part *part, struct seen *parent, struct seen *node,
                          uint64_t session)
{
    if (!parent->exists)
        return ZK_NO_NODE;
    if (node->exists)
        return ZK_NODE_EXISTS;
    if (parent->owner != 0)
        return ZK_NO_CHILDREN_FOR_EPHEMERALS;
    parent->children++;
    node->exists = true;
    node->version = 0;
    node->children = 0;
    node->owner = (part->flags & ZK_EPHEMERAL) != 0 ? session : 0;
    return ZK_OK;
}

static int32_t try_part(struct scratch *s, const struct zk_part *part, uint64_t session)
{
    char above[ZK_PATH];
    char path[ZK_PATH + 24];

    parent_of(part->path, above);
    if (part->made[0] != '\0')
        snprintf(path, sizeof path, "%s", part->made);
    else if ((part->flags & ZK_SEQUENTIAL) != 0) /* a name that nobody has */
        snprintf(path, sizeof path, "%s#%" PRIu64, part->path, part->data);
    else
        snprintf(path, sizeof path, "%s", part->path);
    struct seen *parent = see(s, above);
    struct seen *node = see(s, path);
    bool has_version = part->version == -1 || part->version == node->version;
    switch (part->type) {
    case ZK_CREATE:
    case ZK_CONTAINER:
        return try_create(part, parent, node, session);
    case ZK_DELETE:
        if (!node->exists || !has_version || node->children > 0)
            return !node->exists ? ZK_NO_NODE : !has_version ? ZK_BAD_VERSION : ZK_NOT_EMPTY;
        node->exists = false;
        parent->children--;
        return ZK_OK;
    default:
        if (!node->exists || !has_version)
            return !node->exists ? ZK_NO_NODE : ZK_BAD_VERSION;
        node->version += part->type == ZK_SET;
        return ZK_OK;
    }
}

/* The answer that the store owes in this state. *out_failed: the part that fails. */
static int32_t try_op(const struct zk_op *op, uint64_t revision, unsigned *out_failed)
{
    struct scratch s = {.revision = revision};

    for (*out_failed = 0; *out_failed < op->count; ++*out_failed) {
        int32_t error = try_part(&s, &op->parts[*out_failed], op->session);
        if (error != ZK_OK)
            return error;
    }
    return ZK_OK;
}

/* The session of the node with the lowest number. */
static uint64_t latch_first(struct hf_keyspace ks)
{
    static const char latch[] = "/zk/n/flink/c/leader/latch//";
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    long lowest = 0;
    uint64_t session = 0;

    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING(latch));
    while (hf_keyspace_next(&iter, &entry) &&
           hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING(latch))) {
        char name[ZK_PATH];
        snprintf(name, sizeof name, "%.*s", (int)entry.key.size, (const char *)entry.key.data);
        if (session != 0 && number_of(name) > lowest)
            continue;
        lowest = number_of(name);
        session = number_at(entry.owner.bytes);
    }
    return session;
}

/* -------------------------------------------------------------------------- answers */

static const char *name_of(const struct zk_op *op)
{
    static char text[ZK_PATH + 40];

    snprintf(text, sizeof text, "%s%d %s", op->is_multi ? "multi " : "", (int)op->parts[0].type,
             op->parts[0].path);
    return text;
}

static void check_stat(const struct zk_part *part, const char *path, uint64_t revision)
{
    const struct node *node = node_find(path);
    const struct state *state = state_at(node, revision);
    const struct zk_stat *stat = &part->stat;
    uint64_t child_changed = state->created;

    for (const struct node *child = node != NULL ? node->child : NULL; child != NULL;
         child = child->sibling) {
        for (const struct state *s = state_at(child, revision);
             s != NULL && s->revision > child_changed; s = s->before) {
            if (s->exists && s->created != s->revision)
                continue;
            child_changed = s->revision;
            break;
        }
    }
    if (!state->exists || stat->created != state->created || stat->modified != state->revision ||
        stat->version != (int32_t)state->puts - 1 || stat->owner != state->owner ||
        stat->size != (int32_t)state->size || stat->children != children_at(node, revision) ||
        stat->child_changed != child_changed)
        fail("zk answer",
             "%s at %" PRIu64 ": created %" PRIu64 ", %" PRIu64 "; changed %" PRIu64 ", %" PRIu64
             "; version %d, %d; children %d, %d, changed %" PRIu64 ", %" PRIu64,
             path, revision, stat->created, state->created, stat->modified, state->revision,
             stat->version, (int)state->puts - 1, stat->children, children_at(node, revision),
             stat->child_changed, child_changed);
}

/* The revision by which H has it; 0: none. Without data on H, a deletion is looked for. */
static uint64_t revision_of(const struct zk_op *op, uint64_t upto)
{
    unsigned failed;

    for (unsigned i = 0; i < op->count; i++) {
        if (op->parts[i].type != ZK_DELETE && op->parts[i].type != ZK_CHECK)
            return op->parts[i].on_h <= upto ? op->parts[i].on_h : 0;
    }
    for (unsigned i = 0; i < op->count; i++) {
        if (op->parts[i].type != ZK_DELETE)
            continue;
        for (const struct state *s = state_at(node_find(op->parts[i].path), upto);
             s != NULL && s->revision > op->floor; s = s->before) {
            if (!s->exists && try_op(op, s->revision - 1, &failed) == ZK_OK)
                return s->revision;
        }
        return 0;
    }
    return upto + 1; /* checks alone change nothing */
}

static void check_done(const struct zk_op *op, uint64_t zxid)
{
    uint64_t revision = revision_of(op, zxid);
    unsigned failed;

    if (revision == 0) {
        fail("zk answered means on H", "%s was answered at %" PRIu64, name_of(op), zxid);
        return;
    }
    int32_t error = try_op(op, revision - 1, &failed);
    if (error != ZK_OK) {
        fail("zk answer", "%s was carried out at %" PRIu64 ", and part %u had to get %d",
             name_of(op), revision, failed, error);
        return;
    }
    for (unsigned i = 0; i < op->count; i++) {
        const struct zk_part *part = &op->parts[i];
        const char *path = part->made[0] != '\0' ? part->made : part->path;
        bool leaves_data = part->type != ZK_DELETE && part->type != ZK_CHECK;
        if (leaves_data && part->on_h != revision)
            fail("zk answer", "part %u of %s is on H at %" PRIu64 ", not at %" PRIu64, i,
                 name_of(op), part->on_h, revision);
        else if (part->type == ZK_CREATE && !op->is_multi &&
                 look(path, revision)->data != part->data)
            fail("zk answer", "%s is not the node that was made", path);
        else if (part->type == ZK_CONTAINER && !op->is_multi && !look(path, revision)->is_container)
            fail("zk answer", "%s is no container", path);
        else if (part->has_stat && !op->is_multi)
            check_stat(part, path, revision);
    }
}

/* The folder of a job's checkpoints, or their counter. */
static bool is_of_leader(const struct zk_op *op)
{
    return strstr(op->parts[0].path, "/checkpoint") != NULL;
}

static void check_refused(struct zk_op *op, const struct zk_answer *answer)
{
    unsigned failed;

    op->is_refused = true;
    for (unsigned i = 0; i < op->count; i++) {
        if (op->parts[i].on_h != 0)
            fail("zk refused means refused", "%s is on H at %" PRIu64, name_of(op),
                 op->parts[i].on_h);
    }
    bool is_fenced =
        (answer->error == ZK_NO_AUTH || answer->error == ZK_SYSTEM_ERROR) && is_of_leader(op);
    if (is_fenced && latch_first(history_state(answer->zxid)) == op->session)
        fail("zk fence", "%s is refused, and its session leads", name_of(op));
    int32_t unfenced = is_fenced ? try_op(op, answer->zxid, &failed) : ZK_OK;
    if (unfenced != ZK_OK && unfenced != ZK_NOT_EMPTY)
        fail("zk fence", "%s is fenced, but ZooKeeper returns %d", name_of(op), unfenced);
    if (is_fenced || answer->error == ZK_TIMEOUT ||
        (answer->error == ZK_SESSION_EXPIRED && !tree_session_lives(op->session)))
        return;
    if (answer->zxid < op->floor)
        fail("zk linearizable", "%s is refused by revision %" PRIu64 ", and %" PRIu64 " was known",
             name_of(op), answer->zxid, op->floor);
    int32_t error = try_op(op, answer->zxid, &failed);
    int32_t told = answer->error;
    for (unsigned i = 0; op->is_multi && told == ZK_OK && i < op->count; i++) {
        if (op->parts[i].error != (i < failed ? ZK_OK : i == failed ? error : ZK_NOT_TRIED))
            told = ZK_NOT_TRIED;
        else if (i == failed)
            told = error;
    }
    if (error == ZK_OK || told != error)
        fail("zk answer", "%s was refused with %d at %" PRIu64 ", and had to get %d at part %u",
             name_of(op), told, answer->zxid, error, failed);
}

static void check_names(const struct zk_op *op, const struct zk_answer *answer)
{
    struct hf_reader names;
    char path[2 * ZK_PATH];
    const char *above = op->parts[0].path;
    int32_t there = children_at(node_find(above), answer->zxid);

    if (there != (int32_t)answer->name_count)
        fail("zk answer", "%s has %d children at %" PRIu64 ", not %u", above, there, answer->zxid,
             answer->name_count);
    hf_reader_init(&names, answer->names);
    for (uint32_t i = 0; i < answer->name_count; i++) {
        struct hf_bytes name = hf_reader_sized(&names);
        snprintf(path, sizeof path, "%s/%.*s", above[1] == '\0' ? "" : above, (int)name.size,
                 (const char *)name.data);
        if (!look(path, answer->zxid)->exists)
            fail("zk answer", "%s is listed at %" PRIu64 ", and is not there", path, answer->zxid);
    }
}

static void check_read(const struct zk_op *op, const struct zk_answer *answer)
{
    const struct zk_part *part = &op->parts[0];
    const struct state *state = look(part->path, answer->zxid);

    if (part->type == ZK_SYNC) {
        if (answer->error == ZK_OK && answer->zxid < op->floor)
            fail("zk linearizable", "a sync shows revision %" PRIu64 ", and %" PRIu64 " was known",
                 answer->zxid, op->floor);
        return;
    }
    if (answer->error != (state->exists ? ZK_OK : ZK_NO_NODE)) {
        fail("zk answer", "%s gets %d at %" PRIu64 ", where it is%s there", name_of(op),
             answer->error, answer->zxid, state->exists ? "" : " not");
        return;
    }
    if (answer->error != ZK_OK)
        return;
    check_stat(part, part->path, answer->zxid);
    if (part->type == ZK_GET && answer->data != state->data)
        fail("zk answer", "%s has other data at %" PRIu64, part->path, answer->zxid);
    if (part->type == ZK_CHILDREN)
        check_names(op, answer);
}

void tree_answered(struct zk_op *op, const struct zk_answer *answer)
{
    enum zk_type type = op->parts[0].type;
    bool is_read = type == ZK_EXISTS || type == ZK_GET || type == ZK_CHILDREN || type == ZK_SYNC;
    bool is_done = answer->error == ZK_OK;

    sim->counters->checks++;
    if (type == ZK_CLOSE)
        return;
    for (unsigned i = 0; i < op->count; i++)
        is_done = is_done && op->parts[i].error == ZK_OK;
    if (answer->zxid > history_revision())
        fail("zk answer", "%s shows revision %" PRIu64 ", H is at %" PRIu64, name_of(op),
             answer->zxid, history_revision());
    else if (is_read)
        check_read(op, answer);
    else if (is_done)
        check_done(op, answer->zxid);
    else
        check_refused(op, answer);
}

bool tree_changed(const char *path, enum zk_watch_kind kind, uint64_t after, uint64_t upto)
{
    const struct node *node = node_find(path);

    if (node == NULL)
        return false;
    /* Made and deleted again while the client was away: nobody tells it. */
    if (kind == WATCH_MISSING)
        return state_at(node, upto)->exists;
    for (const struct state *s = state_at(node, upto); s != NULL && s->revision > after;
         s = s->before) {
        if (kind == WATCH_DATA || !s->exists)
            return true;
    }
    for (const struct node *child = kind == WATCH_CHILD ? node->child : NULL; child != NULL;
         child = child->sibling) {
        for (const struct state *s = state_at(child, upto); s != NULL && s->revision > after;
             s = s->before) {
            if (!s->exists || s->created == s->revision)
                return true;
        }
    }
    return false;
}

/* --------------------------------------------------------------------------- the fence */

/* Only the leader adds checkpoints and raises their counter, if it is connected. */
void tree_fence_check(struct hf_keyspace pending, struct hf_bytes ops,
                      bool (*is_connected)(void *arg, uint64_t session), void *arg)
{
    struct hf_reader reader;
    struct change change;

    hf_reader_init(&reader, ops);
    while (change_next(&reader, &change)) {
        struct hf_bytes key = change.key;
        bool is_added = memmem(key.data, key.size, "/checkpoints//", 14) != NULL;
        bool is_counted = memmem(key.data, key.size, "//checkpoint_id_counter", 23) != NULL;
        if (change.kind != PUT || (!is_added && !is_counted))
            continue;
        const struct zk_part *part = part_of(data_of(change.value));
        if (part == NULL || part->type != (is_added ? ZK_CREATE : ZK_SET))
            continue;
        uint64_t writer = t()->ops[part->data / ZK_PARTS]->session;
        uint64_t leader = latch_first(pending);
        if (leader != 0 && leader != writer && is_connected(arg, leader))
            fail("zk fence", "session %016" PRIx64 " writes %s while %016" PRIx64 " leads", writer,
                 part->path, leader);
    }
}
