/* Gathers the evidence of Flink clusters in ZooKeeper.
 *
 *    1. Find the clusters below the root (folder_take): a cluster is a node with a child that
 *       Flink makes. Others are folders, as a cluster-id can have slashes ("team/orders").
 *    2. Read the whole tree of each one (tree_walk), parents before children.
 *    3. Tell what each node is by its path alone (known_of). A path that no version of Flink writes
 *       is foreign, and keeps the cluster from being deleted.
 *    4. Add a row for the node, and what its data says: a leader's address, a pointer, a
 *       counter.
 *
 * A node that may not be read becomes a failure in the evidence; one that has gone meanwhile is
 * passed over. */
#include "maintenance/sources/flink_zookeeper.h"

#include "base/flink_znodes.h"
#include "base/memory.h"
#include "base/text.h"
#include "gc/formats/handle.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Flink's own trees are at most six levels deep, and cluster-ids have few slashes. */
enum { DEPTH_MAX = 12, FOLDERS_MAX = 4, PATH_SIZE = 2048, SEGMENTS_MAX = 8 };

struct observer {
    struct hf_zk_client *client;
    const struct hf_flink_zookeeper *options;
    struct hf_observation *out;
    struct hf_error *err;
    const struct hf_znode_copy *copy; /* for the current cluster; may be NULL */
};

/* A node's path below its cluster, in parts: jobs/<id>/checkpoints has three. */
struct segments {
    char text[PATH_SIZE];
    const char *at[SEGMENTS_MAX];
    size_t count; /* SEGMENTS_MAX: so many or more, which Flink never writes */
};

static void segments_parse(struct segments *s, const char *path)
{
    char *save = NULL;

    s->count = 0;
    snprintf(s->text, sizeof s->text, "%s", path);
    for (char *part = strtok_r(s->text, "/", &save); part != NULL && s->count < SEGMENTS_MAX;
         part = strtok_r(NULL, "/", &save))
        s->at[s->count++] = part;
}

/* What a node holds. */
enum node {
    NODE_FOREIGN,
    NODE_FOLDER, /* data of no interest */
    NODE_LATCH,  /* the same, and so is all below */
    NODE_LEADER, /* connection_info */
    /* pointers */
    NODE_JOB_GRAPH,
    NODE_PLAN,
    NODE_APPLICATION,
    NODE_CHECKPOINT,
    NODE_COUNTER,  /* id of the next checkpoint */
    NODE_REGISTRY, /* state of a job, up to 1.14 */
};

/* Names below a cluster. One such child makes a node a cluster. */
static bool is_of_flink(const char *name)
{
    size_t size;

    return hf_flink_form_of(&name, 1, &size) != NULL;
}

/* What the path of a node tells. The texts point into the segments. */
struct known {
    enum node node;
    enum hf_ev_role role;
    enum hf_ev_layout layout;
    const char *job;       /* "": of none */
    const char *component; /* whose leader it is about; "": nobody's */
};

static struct known known_of_form(const struct hf_flink_form *form)
{
    static const struct {
        enum node node;
        enum hf_ev_role role;
    } kinds[] = {
        [HF_FLINK_JOB_GRAPH] = {NODE_JOB_GRAPH, HF_EV_ROLE_ENTRY},
        [HF_FLINK_APPLICATION] = {NODE_APPLICATION, HF_EV_ROLE_ENTRY},
        [HF_FLINK_CHECKPOINT] = {NODE_CHECKPOINT, HF_EV_ROLE_ENTRY},
        [HF_FLINK_COUNTER] = {NODE_COUNTER, HF_EV_ROLE_ENTRY},
        [HF_FLINK_JOB_STATE] = {NODE_REGISTRY, HF_EV_ROLE_ENTRY},
        [HF_FLINK_JOB_GRAPHS] = {NODE_FOLDER, HF_EV_ROLE_OTHER},
        [HF_FLINK_CHECKPOINTS] = {NODE_FOLDER, HF_EV_ROLE_OTHER},
        [HF_FLINK_DIRECTORY] = {NODE_FOLDER, HF_EV_ROLE_OTHER},
        [HF_FLINK_NOT_A_JOB] = {NODE_FOREIGN, HF_EV_ROLE_OTHER},
        [HF_FLINK_ELECTION] = {NODE_FOLDER, HF_EV_ROLE_LEADER},
        [HF_FLINK_CONTENDERS] = {NODE_LATCH, HF_EV_ROLE_LEADER},
        [HF_FLINK_ADDRESS] = {NODE_LEADER, HF_EV_ROLE_LEADER},
    };
    static const enum hf_ev_layout layouts[] = {
        [HF_FLINK_ANY_VERSION] = HF_EV_LAYOUT_UNKNOWN,
        [HF_FLINK_UP_TO_1_14] = HF_EV_LAYOUT_1_14,
        [HF_FLINK_1_X] = HF_EV_LAYOUT_1_15,
        [HF_FLINK_SINCE_2_0] = HF_EV_LAYOUT_2_0,
        [HF_FLINK_SINCE_2_3] = HF_EV_LAYOUT_2_3,
    };
    hf_assert((size_t)form->kind < HF_COUNT_OF(kinds));
    struct known known = {kinds[form->kind].node, kinds[form->kind].role, layouts[form->era], "",
                          ""};

    if (known.node == NODE_JOB_GRAPH && form->era == HF_FLINK_SINCE_2_0)
        known.node = NODE_PLAN;
    if (known.role == HF_EV_ROLE_OTHER && strncmp(form->path, "/jobs/", 6) == 0)
        known.role = HF_EV_ROLE_JOB;
    return known;
}

/* An entry of one of Flink's stores has the child "locks", and no other. */
static struct known known_of(const struct segments *s)
{
    struct known known = {NODE_FOLDER, s->count == 0 ? HF_EV_ROLE_CLUSTER : HF_EV_ROLE_OTHER,
                          HF_EV_LAYOUT_UNKNOWN, "", ""};
    size_t size = 0;
    const struct hf_flink_form *form =
        s->count < SEGMENTS_MAX ? hf_flink_form_of(s->at, s->count, &size) : NULL;

    if (form != NULL)
        known = known_of_form(form);
    if (size > 1 && strcmp(s->at[0], "leader") == 0)
        known.component = known.node != NODE_LATCH ? s->at[1] : "";
    else if (size > 0 && s->count > 1 && hf_observation_is_id(s->at[1]))
        known.job = s->at[1];
    if (size > 1 && known.role == HF_EV_ROLE_LEADER && known.job[0] != '\0')
        known.component = "job";
    if (known.role == HF_EV_ROLE_ENTRY && s->count == size + 1 && strcmp(s->at[size], "locks") == 0)
        known.node = NODE_FOLDER;
    else if (s->count > size && known.node != NODE_LATCH)
        known.node = NODE_FOREIGN;
    return known;
}

/* ------------------------------------------------------------------------------ one node */

/* The tree of one cluster, and the node of it that is being read. */
struct tree {
    struct observer *o;
    struct hf_evidence *evidence;
    size_t root_size; /* length of the path of the cluster's node */
    size_t nodes;
    bool has_locks; /* an entry has a child "locks": written since 1.15 */
    char path[PATH_SIZE];
    struct segments segments; /* of the path, below the cluster */
    struct known known;
    struct hf_zk_node node;
    struct hf_buf data; /* a copy, since the client keeps it only until its next call */
};

static enum hf_status node_read(struct tree *t, struct hf_error *err)
{
    const struct hf_znode_copy *copy = t->o->copy;
    enum hf_status status = copy != NULL ? copy->read(copy->arg, t->path, &t->node) : HF_FOREIGN;

    if (status == HF_FOREIGN)
        status = hf_zk_client_read(t->o->client, t->path, &t->node, err);
    hf_buf_clear(&t->data);
    if (status == HF_OK && !hf_buf_append(&t->data, t->node.data.data, t->node.data.size))
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory while reading a znode");
    return status;
}

/* Adds the session that made an ephemeral node as a living leader: ZooKeeper removes the node
 * when the session ends. The row refers to the parent, as the node itself gets none. */
static void add_ephemeral(struct tree *t, uint64_t parent)
{
    char session[20];
    struct hf_ev_leader row = {.object = parent,
                               .component = t->known.component,
                               .holder = strrchr(t->path, '/') + 1,
                               .acquired_ms = (uint64_t)t->node.modified_ms,
                               .ephemeral = true,
                               .session = session};

    snprintf(session, sizeof session, "%" PRIx64, (uint64_t)t->node.owner);
    (void)hf_evidence_add_leader(t->evidence, &row);
}

/* Adds the address in a connection_info. */
static void add_address(struct tree *t, uint64_t parent)
{
    char address[HF_HANDLE_ADDRESS_MAX];
    struct hf_error err;
    struct hf_ev_address row = {
        .object = parent, .component = t->known.component, .job = t->known.job, .address = address};

    if (t->data.size == 0)
        return; /* empty: there is no leader */
    if (hf_handle_leader_read(hf_buf_bytes(&t->data), address, &err) != HF_OK) {
        hf_evidence_fail(t->evidence, HF_EV_DOMAIN_LEADERS, t->path, "%s", err.text);
        return;
    }
    hf_observation_add_address(t->evidence, &row);
}

/* Adds the node itself, with what shows a later change: czxid tells it from a node that was made
 * anew, mzxid and version from another state. Returns its row. */
static uint64_t add_object(struct tree *t)
{
    char uid[24];
    char version[16];
    char changed[24];
    struct hf_ev_object row = {
        .role = t->known.role,
        .layout = t->known.layout,
        .name = t->path,
        .uid = uid,
        .version = version,
        .mzxid = changed,
        .children = (uint64_t)t->node.children,
        .modified_ms = (uint64_t)t->node.modified_ms,
        .job = t->known.job,
        .size = t->data.size,
        .foreign = t->known.node == NODE_FOREIGN,
        .hides_file =
            t->known.node == NODE_FOREIGN && hf_observation_names_file(hf_buf_bytes(&t->data)),
    };

    snprintf(uid, sizeof uid, "%" PRId64, t->node.created_zxid);
    snprintf(version, sizeof version, "%" PRId32, t->node.version);
    snprintf(changed, sizeof changed, "%" PRId64, t->node.changed_zxid);
    (void)hf_evidence_add_object(t->evidence, &row);
    return t->evidence->count_object - 1;
}

/* For hf_observation_pointer.again: HF_OK: the znode at the tree's path still has the same data. */
static enum hf_status read_again(void *arg, const char *key, struct hf_error *err)
{
    const struct tree *t = arg;
    struct hf_zk_node now;

    (void)key;
    hf_zk_client_read_ahead(t->o->client, t->path, t->o->options->cluster == NULL);
    enum hf_status status = hf_zk_client_read(t->o->client, t->path, &now, err);
    if (status == HF_OK && !hf_bytes_equal(now.data, hf_buf_bytes(&t->data)))
        status = hf_error_set(err, HF_CONFLICT, "it changed during the scan");
    return status;
}

/* Adds a pointer to a plan or a checkpoint. An entry without children is marked: Flink removes
 * the locks of an entry before it deletes it, and passes over one without any. */
static void add_pointer(struct tree *t, uint64_t object, bool newest)
{
    static const enum hf_ev_pointer_kind kinds[] = {
        [NODE_JOB_GRAPH] = HF_EV_JOB_GRAPH,
        [NODE_PLAN] = HF_EV_EXECUTION_PLAN,
        [NODE_APPLICATION] = HF_EV_POINTER_APPLICATION,
        [NODE_CHECKPOINT] = HF_EV_CHECKPOINT,
    };
    const char *name = strrchr(t->path, '/') + 1;
    bool is_checkpoint = t->known.node == NODE_CHECKPOINT;
    struct hf_observation_pointer pointer = {
        .row = {.object = object,
                .kind = kinds[t->known.node],
                .key = name,
                .job = t->known.job,
                .checkpoint = is_checkpoint ? strtoull(name, NULL, 10) : 0,
                .marked = t->node.children == 0},
        .bytes = hf_buf_bytes(&t->data),
        .whole = newest || !is_checkpoint,
        .files = t->o->options->files,
        .again = read_again,
        .again_arg = t,
    };

    hf_observation_add_pointer(t->evidence, &pointer);
}

/* Adds the id of the next checkpoint: 4 bytes, big-endian, as Curator's SharedCount writes it. */
static void add_counter(struct tree *t, uint64_t object)
{
    struct hf_reader reader;

    hf_reader_init(&reader, hf_buf_bytes(&t->data));
    struct hf_ev_counter row = {object, t->known.job, hf_reader_u32(&reader)};
    if (reader.failed)
        hf_evidence_fail(t->evidence, HF_EV_DOMAIN_ENTRIES, t->path,
                         "the counter has an invalid size of %zu bytes", t->data.size);
    else
        (void)hf_evidence_add_counter(t->evidence, &row);
}

/* Adds PENDING, RUNNING or DONE. */
static void add_registry(struct tree *t, uint64_t object)
{
    char state[32];
    struct hf_ev_registry row = {object, t->known.job, state};

    snprintf(state, sizeof state, "%.*s", (int)(t->data.size < 31 ? t->data.size : 31),
             (const char *)t->data.data);
    (void)hf_evidence_add_registry(t->evidence, &row);
}

/* Reads the node at t->path and adds what it is. *out_object: its row, or that of its parent
 * when it is ephemeral. newest: the file behind its pointer is read as well. False: it has no
 * children to read, or *status is a failure that ends the observation. */
static bool node_take(struct tree *t, uint64_t parent, bool newest, uint64_t *out_object,
                      enum hf_status *status)
{
    struct hf_error err;

    *status = node_read(t, &err);
    hf_observation_count(t->o->out);
    if (*status == HF_NOT_FOUND || *status == HF_FOREIGN) {
        if (*status == HF_FOREIGN)
            hf_evidence_fail(t->evidence, HF_EV_DOMAIN_OBJECTS, t->path, "%s", err.text);
        *status = HF_OK; /* not found: it has gone since its parent was read */
        return false;
    }
    if (*status != HF_OK) {
        hf_error_set(t->o->err, *status, "%s", err.text);
        return false;
    }
    segments_parse(&t->segments, t->path + t->root_size);
    t->known = known_of(&t->segments);
    enum node kind = t->known.node;
    t->has_locks |= t->known.role == HF_EV_ROLE_ENTRY && kind == NODE_FOLDER;
    if (kind == NODE_LEADER)
        add_address(t, parent);
    if (t->node.owner != 0)
        add_ephemeral(t, parent);
    else
        *out_object = add_object(t);
    bool held = t->node.owner == 0 && t->evidence->incomplete == HF_OK;
    if (held && kind >= NODE_JOB_GRAPH && kind <= NODE_CHECKPOINT)
        add_pointer(t, *out_object, newest);
    else if (held && kind == NODE_COUNTER)
        add_counter(t, *out_object);
    else if (held && kind == NODE_REGISTRY)
        add_registry(t, *out_object);
    return t->node.children > 0;
}

/* -------------------------------------------------------------------------------- trees */

/* Returns a copy of the children's names, each with a NUL behind it. NULL: there are none, or
 * *status is set. */
static char *children_of(struct observer *o, const char *path, size_t *out_size,
                         enum hf_status *status)
{
    hf_auto_buf struct hf_buf listed = HF_BUF(HF_ZK_NAMES_MAX);
    char *copy = NULL;

    *out_size = 0;
    *status = o->copy != NULL ? o->copy->list(o->copy->arg, path, &listed) : HF_FOREIGN;
    struct hf_bytes names = hf_buf_bytes(&listed);
    if (*status == HF_FOREIGN)
        *status = hf_zk_client_list(o->client, path, &names, o->err);
    if (*status == HF_NOT_FOUND)
        *status = HF_OK;
    else if (*status == HF_OK && names.size > 0) {
        copy = hf_memdup(names.data, names.size);
        *out_size = names.size;
        if (copy == NULL)
            *status = hf_error_set(o->err, HF_NO_MEMORY, "out of memory while listing znodes");
    }
    return copy;
}

/* Appends a name to the path. False: too long, and the path is as before. */
static bool path_push(char path[PATH_SIZE], const char *name)
{
    size_t size = strlen(path);
    bool at_root = size == 1;
    int n = snprintf(path + size, PATH_SIZE - size, "%s%s", at_root ? "" : "/", name);

    if (n > 0 && (size_t)n < PATH_SIZE - size)
        return true;
    path[size] = '\0';
    return false;
}

/* The greatest name: among checkpoints that of the newest one, as all have 19 digits. */
static const char *greatest_name(const char *names, size_t size)
{
    const char *best = "";

    for (size_t at = 0; at < size; at += strlen(names + at) + 1) {
        if (strcmp(names + at, best) > 0)
            best = names + at;
    }
    return best;
}

/* Reads a node and all below it. Past a limit the evidence gets a failure, and the cluster is
 * not judged. */
static enum hf_status tree_walk(struct tree *t, uint64_t parent, bool newest, int depth)
{
    uint64_t object = parent;
    enum hf_status status;
    size_t size = strlen(t->path);
    size_t names_size;

    if (++t->nodes > HF_FLINK_ZNODES_MAX || depth > DEPTH_MAX) {
        hf_evidence_fail(t->evidence, HF_EV_DOMAIN_OBJECTS, t->path,
                         "not checked: the cluster has more than %d znodes or %d levels",
                         HF_FLINK_ZNODES_MAX, DEPTH_MAX);
        return HF_OK;
    }
    if (!node_take(t, parent, newest, &object, &status))
        return status;
    hf_auto_free char *names = children_of(t->o, t->path, &names_size, &status);
    if (status == HF_FOREIGN) {
        hf_evidence_fail(t->evidence, HF_EV_DOMAIN_OBJECTS, t->path, "%s", t->o->err->text);
        return HF_OK;
    }
    const char *best = greatest_name(names, names_size);
    for (size_t at = 0; status == HF_OK && at < names_size; at += strlen(names + at) + 1) {
        if (!path_push(t->path, names + at))
            hf_evidence_fail(t->evidence, HF_EV_DOMAIN_OBJECTS, t->path, "a path is too long");
        else
            status = tree_walk(t, object, strcmp(names + at, best) == 0, depth + 1);
        t->path[size] = '\0';
    }
    return status;
}

/* Gathers the evidence of one cluster. */
static enum hf_status cluster_take(struct observer *o, const char *path, const char *id)
{
    const struct hf_ev_cluster cluster = {
        .store = o->options->store,
        .namespace_ = "",
        .id = id,
        .backend = HF_EV_ZOOKEEPER,
        .place = o->options->place,
        .observed_ms = o->options->now_ms,
    };
    struct tree t = {.o = o, .root_size = strlen(path)};

    if (o->options->cluster != NULL && strcmp(o->options->cluster, id) != 0)
        return HF_OK;
    t.evidence = hf_observation_get(o->out, &cluster);
    if (t.evidence == NULL)
        return hf_error_set(o->err, HF_NO_MEMORY,
                            "out of memory, or more than %d clusters; use a deeper ZooKeeper root",
                            HF_OBSERVATION_CLUSTERS_MAX);
    snprintf(t.path, sizeof t.path, "%s", path);
    hf_buf_init(&t.data, HF_ZK_NAMES_MAX * 4);
    if (hf_flink_files_want(o->options->files, &cluster))
        o->copy = NULL;
    enum hf_status status = tree_walk(&t, 0, false, 0);
    o->copy = o->options->copy;
    hf_buf_release(&t.data);
    if (status != HF_OK)
        return status;
    /* Since 1.15 each entry in use has a child "locks", so one without children is being
     * deleted. Up to 1.14 a lock is an ephemeral child of the entry itself, and no entry of a
     * cluster at rest has a child. Without any "locks" in the tree, no entry counts as marked. */
    for (uint64_t i = 0; i < t.evidence->count_pointer && !t.has_locks; i++)
        t.evidence->rows_pointer[i].marked = false;
    hf_observation_finish(t.evidence, o->options->files);
    return HF_OK;
}

static void skip(const struct observer *o, const char *path, const char *cause)
{
    if (o->out->skipped[0] == '\0')
        snprintf(o->out->skipped, sizeof o->out->skipped, "znodes below %.100s (%s)", path, cause);
}

/* Whether a path below the root is the cluster that was asked for, or one of its ancestors. */
static bool leads_to_cluster(const struct observer *o, const char *path)
{
    const char *id = o->options->cluster;
    size_t size = strlen(path);

    return id == NULL || (strncmp(id, path, size) == 0 && (id[size] == '\0' || id[size] == '/'));
}

/* Searches for clusters, FOLDERS_MAX levels deep. The root itself is never a cluster. Only a root
 * that cannot be read is a failure. */
static enum hf_status folder_take(struct observer *o, char path[PATH_SIZE], size_t root_size,
                                  int depth)
{
    enum hf_status status;
    size_t size = strlen(path);
    size_t names_size;
    hf_auto_free char *names = children_of(o, path, &names_size, &status);
    bool is_cluster = false;

    if (status == HF_FOREIGN && depth > 0) {
        skip(o, path, "no permission to read them");
        return HF_OK;
    }
    if (status != HF_OK)
        return status;
    for (size_t at = 0; at < names_size; at += strlen(names + at) + 1)
        is_cluster = is_cluster || is_of_flink(names + at);
    if (is_cluster && depth > 0) {
        status = cluster_take(o, path, path + root_size + 1);
    } else if (depth == FOLDERS_MAX && names_size > 0) {
        skip(o, path, "more than 4 levels below the root; use a deeper ZooKeeper root");
    } else {
        for (size_t at = 0; status == HF_OK && at < names_size; at += strlen(names + at) + 1) {
            if (!path_push(path, names + at))
                skip(o, path, "a path is longer than 2047 bytes");
            else if (leads_to_cluster(o, path + root_size + 1))
                status = folder_take(o, path, root_size, depth + 1);
            path[size] = '\0';
        }
    }
    return status;
}

enum hf_status hf_flink_zookeeper_observe(struct hf_zk_client *client,
                                          const struct hf_flink_zookeeper *options,
                                          struct hf_observation *out, struct hf_error *err)
{
    struct hf_error own;
    struct observer o = {client, options, out, err != NULL ? err : &own, options->copy};
    char path[PATH_SIZE];
    uint64_t requests = hf_zk_client_requests(client);

    int n = snprintf(path, sizeof path, "%s", options->root);
    while (n > 1 && path[n - 1] == '/')
        path[--n] = '\0';
    if (n < 1 || (size_t)n >= sizeof path || path[0] != '/')
        return hf_error_set(err, HF_INVALID, "'%.200s' is not a valid znode path", options->root);
    size_t clusters = out->count;
    struct hf_bytes names;
    bool is_exact = options->has_exact_path && path_push(path, options->cluster);
    uint64_t partial_lists = hf_zk_client_partial_lists(client);
    hf_zk_client_read_ahead(client, path, options->cluster == NULL);
    enum hf_status status = folder_take(&o, path, n == 1 ? 0 : (size_t)n, is_exact);
    if (status == HF_OK && out->count == clusters && !is_exact) {
        status = hf_zk_client_list(client, path, &names, o.err);
        out->lacks_zookeeper_root = status == HF_NOT_FOUND;
        status = status == HF_NOT_FOUND ? HF_OK : status;
    }
    hf_zk_client_read_ahead(client, NULL, false);
    if (hf_zk_client_partial_lists(client) > partial_lists &&
        (options->cluster == NULL || out->count == clusters))
        skip(&o, path, "your access rule does not cover all clusters");
    out->requests += hf_zk_client_requests(client) - requests;
    return status;
}
