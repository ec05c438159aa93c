/* A persistent AVL tree. Nodes are shared between keyspaces and counted; an update copies the
 * path from the root to the place that it changes.
 *
 * The only failure is: no memory. An update works on a second reference to the root, so that
 * every node it touches is copied first (node_own). When it fails half-way the new tree is
 * released, whatever its shape, and the old one has not been touched.
 *
 * Ownership in the functions below: `at` points to a reference that the function may replace;
 * on failure the tree at `at` is still whole enough to be released. */
#include "store/keyspace.h"

#include "base/memory.h"

#include <string.h>

/* The children: keys before that of the node, and behind it. */
enum { LEFT, RIGHT };

struct hf_node {
    struct hf_node *child[2];
    struct payload *payload;
    uint64_t create_revision;
    uint64_t mod_revision;
    uint64_t version;
    struct hf_weight weight; /* of itself and all below it */
    struct hf_session_id owner;
    uint32_t refs;
    int32_t height;
};

/* Key and value in one allocation, shared by all copies of a node. There is one for each key of
 * the state, so its fields are small; the limits in the header make them fit. */
struct payload {
    uint32_t refs;
    uint32_t value_size;
    uint32_t stored_kib;
    uint16_t key_size;
    uint8_t clusters;
    uint8_t results;
    uint8_t bytes[]; /* key, then value */
};

/* glibc adds 8 bytes to an allocation, and rounds it up to 16. */
_Static_assert(sizeof(struct hf_node) + 8 + sizeof(struct payload) + 16 <= HF_ENTRY_OVERHEAD,
               "quotas must count what an entry takes");

static struct hf_bytes payload_key(const struct payload *payload)
{
    return (struct hf_bytes){payload->bytes, payload->key_size};
}

static struct payload *payload_new(struct hf_bytes key, struct hf_bytes value)
{
    struct payload *payload = hf_malloc(sizeof *payload + key.size + value.size);

    if (payload == NULL)
        return NULL;
    /* Computed once: later sums must not differ from it, or quotas would drift. */
    struct hf_weight weight = hf_weight_of(key, value);
    *payload = (struct payload){
        .refs = 1,
        .value_size = (uint32_t)value.size,
        .stored_kib = weight.stored_kib < UINT32_MAX ? (uint32_t)weight.stored_kib : UINT32_MAX,
        .key_size = (uint16_t)key.size,
        .clusters = (uint8_t)weight.clusters,
        .results = (uint8_t)weight.results,
    };
    memcpy(payload->bytes, key.data, key.size);
    if (value.size > 0)
        memcpy(payload->bytes + key.size, value.data, value.size);
    return payload;
}

static void payload_unref(struct payload *payload)
{
    hf_assert(payload->refs > 0);
    if (--payload->refs == 0)
        hf_free(payload);
}

static struct hf_node *node_ref(struct hf_node *node)
{
    if (node != NULL)
        node->refs++;
    return node;
}

static void node_unref(struct hf_node *node)
{
    /* Recursion goes to the left only and the loop to the right, so the stack is as deep as the
     * tree is high, never as deep as it is large. */
    while (node != NULL) {
        hf_assert(node->refs > 0);
        if (--node->refs > 0)
            return;
        struct hf_node *right = node->child[RIGHT];
        node_unref(node->child[LEFT]);
        payload_unref(node->payload);
        hf_free(node);
        node = right;
    }
}

/* Returns a node that may be changed: the given one when this is its only reference, else a
 * copy, and the reference to the original is given back. NULL: no memory, nothing changed. */
static struct hf_node *node_own(struct hf_node *node)
{
    if (node->refs == 1)
        return node;
    struct hf_node *copy = hf_malloc(sizeof *copy);
    if (copy == NULL)
        return NULL;
    *copy = *node;
    copy->refs = 1;
    copy->payload->refs++;
    node_ref(copy->child[LEFT]);
    node_ref(copy->child[RIGHT]);
    node->refs--;
    return copy;
}

static int node_height(const struct hf_node *node)
{
    return node == NULL ? 0 : node->height;
}

static struct hf_weight payload_weight(const struct payload *payload)
{
    return (struct hf_weight){.bytes = (uint64_t)payload->key_size + payload->value_size,
                              .entries = 1,
                              .jobs = payload->stored_kib > 0,
                              .stored_kib = payload->stored_kib,
                              .clusters = payload->clusters,
                              .results = payload->results};
}

/* Height and weight from the children. Needed after every change below a node, from the bottom
 * up. */
static void node_update(struct hf_node *node)
{
    int left = node_height(node->child[LEFT]);
    int right = node_height(node->child[RIGHT]);

    node->height = (left > right ? left : right) + 1;
    node->weight = payload_weight(node->payload);
    if (node->child[LEFT] != NULL)
        hf_weight_add(&node->weight, node->child[LEFT]->weight);
    if (node->child[RIGHT] != NULL)
        hf_weight_add(&node->weight, node->child[RIGHT]->weight);
}

/* Lifts the child on this side, which is owned, as `node` is. Returns the new top. */
static struct hf_node *node_rotate(struct hf_node *node, int side)
{
    struct hf_node *top = node->child[side];

    node->child[side] = top->child[!side];
    top->child[!side] = node;
    node_update(node);
    node_update(top);
    return top;
}

/* Restores the balance of an owned node whose children differ by at most two in height. False:
 * no memory to copy a child. The tree is then out of balance but still a correct search tree,
 * and the caller releases it. */
static bool node_rebalance(struct hf_node **at)
{
    struct hf_node *node = *at;

    node_update(node);
    int more = node_height(node->child[LEFT]) - node_height(node->child[RIGHT]);
    if (more >= -1 && more <= 1)
        return true;
    int side = more > 0 ? LEFT : RIGHT;
    struct hf_node *child = node_own(node->child[side]);
    if (child == NULL)
        return false;
    node->child[side] = child;
    if (node_height(child->child[!side]) > node_height(child->child[side])) {
        struct hf_node *inner = node_own(child->child[!side]);
        if (inner == NULL)
            return false;
        child->child[!side] = inner;
        node->child[side] = node_rotate(child, !side);
    }
    *at = node_rotate(node, side);
    return true;
}

/* What one update does, and how many keys more there are then. */
struct change {
    struct payload *payload; /* of a put */
    struct hf_bytes key;
    struct hf_session_id owner;
    uint64_t revision;
    const struct hf_entry *restore; /* all fields given, or NULL */
    int64_t count_change;
};

/* The old payload must have been released. */
static void node_set(struct hf_node *node, const struct change *change)
{
    node->payload = change->payload;
    node->payload->refs++;
    node->owner = change->owner;
    node->mod_revision = change->revision;
    node->version++;
    if (change->restore != NULL) {
        node->create_revision = change->restore->create_revision;
        node->mod_revision = change->restore->mod_revision;
        node->version = change->restore->version;
    }
}

/* Inserts or replaces below `at`, copying every node on the way. */
static bool node_put(struct hf_node **at, struct change *change)
{
    struct hf_node *node = *at;

    if (node == NULL) {
        node = hf_calloc(1, sizeof *node);
        if (node == NULL)
            return false;
        node->refs = 1;
        node->create_revision = change->revision;
        node_set(node, change);
        node_update(node);
        change->count_change = 1;
        *at = node;
        return true;
    }
    node = node_own(node);
    if (node == NULL)
        return false;
    *at = node;
    int order = hf_bytes_compare(change->key, payload_key(node->payload));
    if (order == 0) {
        payload_unref(node->payload);
        node_set(node, change);
        node_update(node);
        return true;
    }
    return node_put(&node->child[order < 0 ? LEFT : RIGHT], change) && node_rebalance(at);
}

/* Takes the smallest node out of the tree at `at` into *out_min, which the caller then owns. */
static bool node_take_min(struct hf_node **at, struct hf_node **out_min)
{
    struct hf_node *node = node_own(*at);

    if (node == NULL)
        return false;
    *at = node;
    if (node->child[LEFT] == NULL) {
        *out_min = node;
        *at = node->child[RIGHT];
        node->child[RIGHT] = NULL;
        return true;
    }
    if (!node_take_min(&node->child[LEFT], out_min))
        return false;
    if (!node_rebalance(at)) {
        node_unref(*out_min);
        return false;
    }
    return true;
}

static bool node_delete(struct hf_node **at, struct hf_bytes key)
{
    hf_assert(*at != NULL); /* the caller has looked: the key is there */
    struct hf_node *node = node_own(*at);

    if (node == NULL)
        return false;
    *at = node;
    int order = hf_bytes_compare(key, payload_key(node->payload));
    if (order != 0)
        return node_delete(&node->child[order < 0 ? LEFT : RIGHT], key) && node_rebalance(at);
    if (node->child[LEFT] == NULL || node->child[RIGHT] == NULL) {
        *at = node->child[LEFT] != NULL ? node->child[LEFT] : node->child[RIGHT];
        memset(node->child, 0, sizeof node->child);
        node_unref(node);
        return true;
    }
    /* With two children, the next larger node takes the place of the deleted one. */
    struct hf_node *min = NULL;
    if (!node_take_min(&node->child[RIGHT], &min))
        return false;
    memcpy(min->child, node->child, sizeof min->child);
    memset(node->child, 0, sizeof node->child);
    node_unref(node);
    *at = min;
    return node_rebalance(at);
}

struct hf_keyspace hf_keyspace_ref(struct hf_keyspace ks)
{
    node_ref(ks.root);
    return ks;
}

void hf_keyspace_unref(struct hf_keyspace ks)
{
    node_unref(ks.root);
}

/* Works on a second reference: the first one keeps the old state whole until all has succeeded. */
static bool keyspace_change(struct hf_keyspace *ks, struct change *change, bool put)
{
    struct hf_node *root = node_ref(ks->root);

    bool done = put ? node_put(&root, change) : node_delete(&root, change->key);
    if (!done) {
        node_unref(root);
        return false;
    }
    node_unref(ks->root);
    ks->root = root;
    ks->count = (uint64_t)((int64_t)ks->count + change->count_change);
    ks->bytes = root != NULL ? root->weight.bytes : 0;
    return true;
}

static bool keyspace_put(struct hf_keyspace *ks, struct change *change, struct hf_bytes value)
{
    hf_assert(change->key.size > 0);
    hf_assert(change->key.size <= HF_KEY_SIZE_MAX);
    hf_assert(value.size <= HF_VALUE_SIZE_MAX);
    change->payload = payload_new(change->key, value);
    if (change->payload == NULL)
        return false;
    bool done = keyspace_change(ks, change, true);
    payload_unref(change->payload);
    return done;
}

bool hf_keyspace_put(struct hf_keyspace *ks, struct hf_bytes key, struct hf_bytes value,
                     struct hf_session_id owner, uint64_t revision)
{
    struct change change = {.key = key, .owner = owner, .revision = revision};

    return keyspace_put(ks, &change, value);
}

bool hf_keyspace_restore(struct hf_keyspace *ks, const struct hf_entry *entry)
{
    struct change change = {.key = entry->key,
                            .owner = entry->owner,
                            .revision = entry->mod_revision,
                            .restore = entry};

    return keyspace_put(ks, &change, entry->value);
}

bool hf_keyspace_delete(struct hf_keyspace *ks, struct hf_bytes key)
{
    struct hf_entry entry;

    if (!hf_keyspace_get(*ks, key, &entry))
        return true;
    struct change change = {.key = key, .count_change = -1};
    return keyspace_change(ks, &change, false);
}

static void node_entry(const struct hf_node *node, struct hf_entry *out_entry)
{
    *out_entry = (struct hf_entry){
        .key = payload_key(node->payload),
        .value = {node->payload->bytes + node->payload->key_size, node->payload->value_size},
        .create_revision = node->create_revision,
        .mod_revision = node->mod_revision,
        .version = node->version,
        .owner = node->owner,
    };
}

bool hf_keyspace_get(struct hf_keyspace ks, struct hf_bytes key, struct hf_entry *out_entry)
{
    const struct hf_node *node = ks.root;

    while (node != NULL) {
        int order = hf_bytes_compare(key, payload_key(node->payload));
        if (order == 0) {
            node_entry(node, out_entry);
            return true;
        }
        node = order < 0 ? node->child[LEFT] : node->child[RIGHT];
    }
    return false;
}

/* Sum of all entries before `key`; with `through`, also of those that start with it. The
 * difference of the two is the weight of a prefix. */
static struct hf_weight node_weigh(const struct hf_node *node, struct hf_bytes key, bool through)
{
    struct hf_weight sum = {0};

    while (node != NULL) {
        struct hf_bytes own = payload_key(node->payload);
        if (hf_bytes_compare(own, key) >= 0 && !(through && hf_bytes_start_with(own, key))) {
            node = node->child[LEFT];
            continue;
        }
        hf_weight_add(&sum, payload_weight(node->payload));
        if (node->child[LEFT] != NULL)
            hf_weight_add(&sum, node->child[LEFT]->weight);
        node = node->child[RIGHT];
    }
    return sum;
}

struct hf_weight hf_keyspace_weight(struct hf_keyspace ks, struct hf_bytes prefix)
{
    return hf_weight_less(node_weigh(ks.root, prefix, true), node_weigh(ks.root, prefix, false));
}

void hf_keyspace_seek(struct hf_keyspace_iter *iter, struct hf_keyspace ks, struct hf_bytes from)
{
    const struct hf_node *node = ks.root;

    iter->depth = 0;
    while (node != NULL) {
        if (hf_bytes_compare(payload_key(node->payload), from) >= 0) {
            hf_assert(iter->depth < HF_KEYSPACE_DEPTH_MAX);
            iter->stack[iter->depth++] = node;
            node = node->child[LEFT];
        } else {
            node = node->child[RIGHT];
        }
    }
}

bool hf_keyspace_next(struct hf_keyspace_iter *iter, struct hf_entry *out_entry)
{
    if (iter->depth == 0)
        return false;
    const struct hf_node *node = iter->stack[--iter->depth];
    node_entry(node, out_entry);
    for (node = node->child[RIGHT]; node != NULL; node = node->child[LEFT]) {
        hf_assert(iter->depth < HF_KEYSPACE_DEPTH_MAX);
        iter->stack[iter->depth++] = node;
    }
    return true;
}
