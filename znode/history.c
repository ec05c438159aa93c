#include "znode/history.h"

#include "store/events.h"
#include "store/observed.h"
#include "store/runs.h"
#include "znode/flink_paths.h"
#include "znode/storage_format.h"

#include <stdio.h>
#include <string.h>

/* A JobManager changes one latch of a cluster. This bounds the work for other clients. */
enum { LATCHES_MAX = 16 };

struct history {
    struct hf_keyspace before;
    struct hf_keyspace after; /* made when it is first needed */
    struct hf_txn *txn;
    const struct hf_znode_author *author;
    struct hf_cluster_ref ref; /* of the node at hand */
    struct hf_bytes latch;     /* the last one that was compared */
    unsigned latches;
};

/* Sets h->ref. False: the cluster is outside Flink's root, or its name is not valid. */
static bool cluster_find(struct history *h, struct hf_bytes cluster)
{
    const char *root = h->author->root;
    size_t size = hf_path_size(root, 0);
    char name[HF_NAME_MAX + 1];

    return cluster.size > size + 1 && memcmp(cluster.data, root, size) == 0 &&
           cluster.data[size] == '/' &&
           hf_bytes_text((struct hf_bytes){cluster.data + size + 1, cluster.size - size - 1}, name,
                         sizeof name) &&
           hf_observed_ref_find(&h->ref, h->before, "default", name);
}

static bool job_match(struct history *h, struct hf_bytes path, enum hf_flink_znode kind,
                      struct hf_flink_path *out)
{
    return hf_flink_path_is(path, kind, out) && cluster_find(h, out->cluster);
}

/* The revision at which the job's node of this kind was last written; 0: there is none. */
static uint64_t job_node_revision(const struct history *h, const struct hf_flink_path *job,
                                  enum hf_flink_znode kind)
{
    struct hf_znode_node node;

    return hf_flink_node_get(h->before, job, kind, &node) ? node.modified : 0;
}

static uint64_t counter_revision(const struct history *h, const struct hf_flink_path *job)
{
    return job_node_revision(h, job, HF_FLINK_COUNTER);
}

/* False: no memory, and the write goes without this event. */
static bool after_make(struct history *h)
{
    size_t at;

    if (h->after.root != NULL)
        return true;
    h->after = hf_keyspace_ref(h->before);
    if (hf_txn_apply(hf_buf_bytes(&h->txn->ops), &h->after, UINT64_MAX, &at) == HF_OK)
        return true;
    hf_keyspace_unref(h->after);
    h->after = (struct hf_keyspace){0};
    return false;
}

/* -------------------------------------------------------------------------- leadership */

/* The client's address, in `out`. NULL for session 0. */
static const char *holder_of(struct hf_keyspace ks, uint64_t id, char *out, size_t size)
{
    struct hf_znode_session session;

    if (id == 0)
        return NULL;
    if (!hf_znode_session_get(ks, id, &session) || session.address.size == 0 ||
        !hf_bytes_text(session.address, out, size))
        snprintf(out, size, "unknown");
    return out;
}

static bool is_cluster_latch(struct history *h, struct hf_bytes path)
{
    struct hf_flink_path found;

    /* The latch of a job in Flink 1.14 ends like that of a cluster in later versions. */
    for (const struct hf_flink_form *form = NULL;
         (form = hf_flink_form_next(HF_FLINK_LATCH, form)) != NULL;) {
        if (strchr(form->path, '*') != NULL && hf_flink_path_match(path, form->path, &found))
            return false;
    }
    return job_match(h, path, HF_FLINK_LATCH, &found);
}

static void latch_changed(struct history *h, struct hf_bytes latch)
{
    const struct hf_znode_author *author = h->author;
    char holders[2][128];
    bool waits;

    if (hf_bytes_equal(latch, h->latch) || h->latches++ >= LATCHES_MAX || !after_make(h))
        return;
    h->latch = latch;
    uint64_t before = hf_flink_latch_first(h->before, latch, 0, &waits);
    uint64_t after = hf_flink_latch_first(h->after, latch, 0, &waits);
    if (before == after)
        return;
    bool is_own = before == author->session;
    struct hf_leader_change change = {
        .time_ms = author->wall_ms,
        .lost = holder_of(h->before, before, holders[0], sizeof holders[0]),
        .reason = is_own ? author->reason : "manual",
        .last_seen_ms = is_own ? author->last_seen_ms : 0,
        .elected = holder_of(h->before, after, holders[1], sizeof holders[1])};
    hf_events_leader_changed(h->before, h->ref.path, &change, h->txn);
}

/* -------------------------------------------------------------------------------- jobs */

/* The checkpoint number at the start of `text`; -1: there is none. */
static int64_t number_at(struct hf_bytes text)
{
    uint64_t number = 0;

    if (text.size < HF_FLINK_NUMBER_SIZE)
        return -1;
    for (size_t i = 0; i < HF_FLINK_NUMBER_SIZE; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return -1;
        number = number * 10 + (uint64_t)(text.data[i] - '0');
    }
    return number <= INT64_MAX ? (int64_t)number : -1;
}

/* Of the keys that continue `prefix` with a checkpoint number above `above`: returns how many there
 * are, and sets *out_highest if there are any. */
static uint64_t numbers_below(struct hf_keyspace ks, const char *prefix, int64_t above,
                              int64_t *out_highest)
{
    struct hf_walk walk;
    uint64_t count = 0;

    for (hf_walk_init(&walk, ks, prefix, ""); hf_walk_step(&walk);) {
        int64_t number = number_at(HF_BYTES_OF_STRING(walk.rest));
        if (number > above) {
            *out_highest = number;
            count++;
        }
    }
    return count;
}

/* A JobManager locks each checkpoint that it recovers with an ephemeral node, before it publishes
 * the job's address. It skips a checkpoint whose node is corrupt or marked for deletion. */
static void source_find(const struct history *h, const struct hf_flink_path *job,
                        struct hf_event *event)
{
    char text[HF_ZNODE_PATH_MAX + 1];
    int64_t locked = -1;
    int64_t newest;

    for (const struct hf_flink_form *form = NULL;
         (form = hf_flink_form_next(HF_FLINK_CHECKPOINT, form)) != NULL;) {
        struct hf_bytes any = hf_flink_path_make(job, form->path, text);
        if (any.size == 0)
            continue;
        struct hf_bytes below = {any.data, any.size - 1}; /* without the `#` */
        numbers_below(h->before, hf_znode_key_ephemeral(h->author->session, below).text, -1,
                      &locked);
        uint64_t newer = numbers_below(h->before, hf_znode_key_children(hf_znode_parent(any)).text,
                                       locked, &newest);
        if (locked >= 0) {
            event->checkpoint = (uint64_t)locked;
            event->source = HF_SOURCE_CHECKPOINT;
            event->skipped = newer;
            return;
        }
        if (newer > 0)
            event->source = HF_SOURCE_UNKNOWN;
    }
}

/* The address contains the leader's session ID, so it changes whenever the job starts again, even
 * where the latch does not. */
static void address_written(struct history *h, struct hf_bytes path,
                            const struct hf_flink_path *job)
{
    struct hf_event event = {.time_ms = h->author->wall_ms, .subject = job->id};
    struct hf_znode_node old;
    struct hf_znode_node new;

    if (!after_make(h) || !hf_znode_node_get(h->after, path, &new) || new.data.size == 0 ||
        new.owner != h->author->session ||
        (hf_znode_node_get(h->before, path, &old) && hf_bytes_equal(old.data, new.data)))
        return;
    source_find(h, job, &event);
    hf_events_job_started(h->before, h->ref.path, event, counter_revision(h, job), h->txn);
}

/* False: the job ID is malformed. */
static bool run_edit_init(const struct history *h, const struct hf_flink_path *job,
                          struct hf_run_edit *out, char out_id[HF_JOB_ID_SIZE])
{
    *out = (struct hf_run_edit){
        .ks = h->before, .cluster_path = h->ref.path, .txn = h->txn, .wall_ms = h->author->wall_ms};
    return hf_bytes_text(job->id, out_id, HF_JOB_ID_SIZE);
}

static bool author_leads(const struct history *h, const struct hf_flink_path *job)
{
    char text[HF_ZNODE_PATH_MAX + 1];
    struct hf_znode_node node;
    bool waits;
    const struct hf_bytes latch = hf_flink_node_find(h->before, job, HF_FLINK_LATCH, text, &node);

    return latch.size > 0 && h->author->session != 0 &&
           hf_flink_latch_first(h->before, latch, 0, &waits) == h->author->session;
}

/* The znodes do not show how a job ends. Flink deletes its graph in every case. A JobManager of the
 * operator outlives its job, so a poll will show the end. */
static void graph_changed(struct history *h, const struct hf_flink_path *job, bool is_created)
{
    struct hf_znode_node counter;
    struct hf_run_edit edit;
    char id[HF_JOB_ID_SIZE];

    if (!run_edit_init(h, job, &edit, id))
        return;
    if (is_created) {
        hf_runs_begin(&edit, id, HF_RUN_OF_ZOOKEEPER, 0);
        edit.run.flags.has_graph = edit.run.flags.is_start_known = true;
        edit.run.attempts_from =
            hf_flink_node_get(h->before, job, HF_FLINK_COUNTER, &counter) ? counter.puts : 1;
        hf_runs_save(&edit);
    } else if (hf_runs_open(&edit, id) && edit.run.source != HF_RUN_OF_PLUGIN) {
        edit.may_have_failed = edit.run.life_ms != 0 && edit.run.owner == 0 && author_leads(h, job);
        hf_runs_abandon(&edit, id);
    }
}

/* Flink adds a restored snapshot before it first sets the job's counter. */
static void checkpoint_record(struct history *h, const struct hf_flink_path *job, uint64_t number)
{
    struct hf_znode_node counter;
    struct hf_run_edit edit;
    char id[HF_JOB_ID_SIZE];

    if (!run_edit_init(h, job, &edit, id))
        return;
    if (!hf_flink_node_get(h->before, job, HF_FLINK_COUNTER, &counter))
        counter.puts = 0;
    if (!hf_runs_open(&edit, id) || edit.run.source == HF_RUN_OF_PLUGIN)
        hf_runs_begin(&edit, id, HF_RUN_OF_ZOOKEEPER, 0);
    edit.run.source = HF_RUN_OF_ZOOKEEPER;
    edit.run.attempts_from = counter.puts + (counter.puts == 1);
    if (counter.puts == 1)
        hf_runs_restored(&edit, (struct hf_bytes){0});
    else
        hf_runs_checkpoint(&edit, (struct hf_run_snapshot){.id = number, .time_ms = edit.wall_ms});
    hf_runs_save(&edit);
}

static void checkpoint_created(struct history *h, struct hf_bytes path,
                               const struct hf_flink_path *job)
{
    uint64_t wall_ms = h->author->wall_ms;
    int64_t id = number_at(
        (struct hf_bytes){path.data + path.size - HF_FLINK_NUMBER_SIZE, HF_FLINK_NUMBER_SIZE});

    if (id < 0)
        return;
    checkpoint_record(h, job, (uint64_t)id);
    /* The adaptive scheduler adds the snapshot of the restore path after the address is published.
     * It cannot be the job's own checkpoint, because the job has not used its counter yet. */
    if (hf_znode_counts_get(h->before, hf_znode_parent(path)).children == 0 &&
        counter_revision(h, job) < job_node_revision(h, job, HF_FLINK_JOB_ADDRESS)) {
        struct hf_event event = {.time_ms = wall_ms,
                                 .source = HF_SOURCE_CHECKPOINT,
                                 .checkpoint = (uint64_t)id,
                                 .subject = job->id};
        hf_events_job_started(h->before, h->ref.path, event, 0, h->txn);
    } else {
        hf_events_checkpoint_added(h->before, h->ref.path, job->id, (uint64_t)id, wall_ms, h->txn);
    }
}

void hf_znode_history_add(struct hf_znode_write *write, struct hf_keyspace pending,
                          const struct hf_znode_author *author)
{
    struct history h = {.before = pending, .txn = &write->txn, .author = author};
    struct hf_znode_event change;
    struct hf_flink_path job;
    struct hf_reader changes;

    hf_reader_init(&changes, hf_buf_bytes(&write->events));
    while (hf_znode_event_next(&changes, &change)) {
        if (change.type == HF_ZNODE_CHILDREN_CHANGED) {
            if (is_cluster_latch(&h, change.path))
                latch_changed(&h, change.path);
        } else if (change.type != HF_ZNODE_DELETED &&
                   job_match(&h, change.path, HF_FLINK_JOB_ADDRESS, &job)) {
            address_written(&h, change.path, &job);
        } else if (change.type == HF_ZNODE_CREATED &&
                   job_match(&h, change.path, HF_FLINK_CHECKPOINT, &job)) {
            checkpoint_created(&h, change.path, &job);
        } else if ((change.type == HF_ZNODE_CREATED || change.type == HF_ZNODE_DELETED) &&
                   job_match(&h, change.path, HF_FLINK_JOB_GRAPH, &job)) {
            graph_changed(&h, &job, change.type == HF_ZNODE_CREATED);
        }
    }
    hf_keyspace_unref(h.after);
}
