/* store/catalog.h: Flink's things as keys and values: what each call of the protocol reads and
 * writes.
 *
 *   <c>, which is /clusters/<ns>/<cluster>   struct hf_cluster_info
 *   <c>/leader, <c>/leaders/<component>      who leads, and the addresses of its parts
 *   <c>/graphs/<job>, <c>/applications/<id>  struct hf_payload_info
 *   <c>/jobs/<job>/checkpoints/<id>          struct hf_checkpoint_info; beside it discards, counter
 *   <c>/results/<job>                        struct hf_result_info
 *   <c>/former/<id>                          all of that, as a former owner left it
 *   <c>/deployment                           struct hf_deployment_info
 *   /sessions/<id>                           struct hf_session_info
 *   /trash/<id>, /audit/<number>             what was deleted by hand, and who did what
 *
 * docs/internals/storage-format.md has the bytes of each, and the keys of other modules.
 *
 * Pure: every function looks at a keyspace and fills a transaction (struct hf_edit).
 *
 * Parameters that many functions share:
 *   job    32 hex digits, checked by the caller (hf_job_id_is_valid)
 *   kind   "graphs" or "applications" for payloads, "results" or "application-results" for results
 *
 * Results of the functions that fill a transaction:
 *   HF_OK          the transaction is to be submitted; when it is empty, what was asked for is
 *                  there already, with identical content, so a repeated call changes nothing
 *   anything else  refused; err says why and what to do. The transaction must not be submitted */
#ifndef HF_STORE_CATALOG_H
#define HF_STORE_CATALOG_H

#include "base/error.h"
#include "base/hash.h"
#include "store/txn.h"

/* Names and lists beyond these limits are refused, never cut. */
enum {
    HF_NAME_MAX = 200,         /* bytes of a namespace, cluster or component */
    HF_PATH_MAX = 768,         /* of a cluster's key, with both names encoded */
    HF_JOB_ID_SIZE = 33,       /* 32 hex digits and NUL */
    HF_CHECKPOINTS_MAX = 1000, /* per job */
    /* In a job's list, for its JobManager. Of more the oldest go to the daemon's list. */
    /* Checkpoints that a hold may retain in addition to a job's own number. */
    HF_HELD_MAX = 50,
    /* Checkpoints that one commit subsumes after a hold. Flink postpones the next checkpoint while
     * it deletes several. */
    HF_HELD_RELEASE_MAX = 3,
    HF_DISCARDS_MAX = 10000,
    HF_HANDED_MAX = 100000, /* in the daemon's list, per job; a commit that needs more is refused */
    HF_HANDED_BLOCK = 1000, /* that many go at a time */
    HF_RESERVE_MAX = 10000, /* ids in one call */
    HF_INLINE_MAX = 512 * 1024, /* bytes of a checkpoint without an external pointer */
};

/* The path of a cluster's keys: "/clusters/<ns>/<cluster>", both names percent-encoded. It can
 * also be the place where a former owner's data of the cluster are: the same keys are below it. */
struct hf_cluster_ref {
    char path[HF_PATH_MAX + 48];
};
/* Makes the path for names that a client sends. False: a name is empty, longer than HF_NAME_MAX,
 * "." or "..", has a '/', or is not visible text (base/text.h); or both are too long together.
 * `ref` is of no use then. */
bool hf_cluster_ref_init(struct hf_cluster_ref *ref, const char *ns, const char *cluster);
/* The same for a cluster that is looked for, not made. Clusters may be stored under names that
 * hf_cluster_ref_init refuses; they are found by their bytes, or by the text that is shown for
 * them.
 *
 * True does not say that the cluster exists: names that are valid always have a path. */
bool hf_cluster_ref_find(struct hf_cluster_ref *ref, struct hf_keyspace ks, const char *ns,
                         const char *cluster);
/* The names in the path of a cluster, or in any key below it, as hf_name_decode shows them.
 * `size` is that of each buffer. False: `path` is not below "/clusters/". */
bool hf_cluster_ref_names(const char *path, char *out_ns, char *out_cluster, size_t size);
/* "namespace/cluster" of such a path, for people: hf_cluster_label(path).text. Any other path is
 * shown as it is. */
struct hf_cluster_label {
    char text[2 * HF_NAME_MAX + 2];
};
struct hf_cluster_label hf_cluster_label(const char *path);
/* Percent-encodes a name for a key: all bytes but letters, digits and "-_.~". False: not a valid
 * name, or no room in `out`. With 3 * HF_NAME_MAX + 4 bytes there is always room. */
bool hf_name_encode(const char *name, char *out, size_t size);
/* The name as people may see it. Bytes that are not visible text stay %XX, so that no name can act
 * on a terminal or look like another one. False: `text` is empty or not percent-encoded, or `out`
 * is too small. */
bool hf_name_decode(const char *text, size_t size, char *out, size_t out_size);
/* 32 hex digits in lower case, as Flink writes them. Such an id can stand in a key as it is. */
bool hf_job_id_is_valid(const char *id);

/* Who writes: the session that holds the cluster's leadership, and the revision at which it was
 * granted. The revision makes the fence: a session that lost the leadership and got it again
 * has a new one. */
struct hf_fence {
    struct hf_session_id session;
    uint64_t revision; /* of the grant */
};

/* What a function works on, and where the change goes. */
struct hf_edit {
    /* The pending state, which has all submitted before: the transaction's compares are checked
     * against the same one. */
    struct hf_keyspace ks;
    const struct hf_cluster_ref *ref;
    /* The leadership of the JobManager that calls; HF_FENCED when it is not the current one. Not
     * looked at where people ask. */
    const struct hf_fence *fence;
    struct hf_txn *txn; /* initialised by the caller; functions append to it */
    struct hf_error *err;
};

/* ------------------------------------------------------------- what is stored */

/* A registered cluster, as its JobManagers described it. "" where none has said it. */
struct hf_cluster_info {
    char flink_version[64];
    char storage_dir[1024];
    char checkpoint_dir[1024];
    uint64_t registered_ms; /* wall clock of the first registration */
};

/* A session of a JobManager process (docs/reference/http-api.md, section 2). Renewals are not stored: how
 * long it still lives is known to election/sessions.h on the leader alone. */
struct hf_session_info {
    char cluster[HF_PATH_MAX]; /* path */
    char holder[256];          /* text for people, like host:port */
    uint64_t ttl_ms;           /* silence after which the session ends */
    uint64_t opened_ms;
};

/* The present leadership of a cluster. It stands until the end of its session is written, so its
 * JobManager may be dead already. */
struct hf_leader_info {
    struct hf_session_id session;
    /* A UUID, which Flink uses as fencing token between its own processes. */
    char leader_session[37];
    char holder[256];
    uint64_t granted_ms;
    uint64_t fence; /* revision of the grant: see hf_fence */
};

/* Where TaskManagers and clients find a component of the leader, like "dispatcher". Deleted with
 * the leadership, so that an address that is there is the present leader's. */
struct hf_address_info {
    char leader_session[37];
    char address[2048]; /* like pekko.tcp://flink@jm-1:6123/user/rpc/dispatcher_0 */
};

enum { HF_BLOB_REF_MAX = 96, HF_REASON_MAX = 1024 };

/* A job graph or application. Its bytes are an object of their own, since they can be larger
 * than a value. */
struct hf_payload_info {
    /* Name of the object, "payload/…"; used once, never written again. */
    char blob[HF_BLOB_REF_MAX];
    uint64_t size;
    /* SHA-256 of the object, so that an upload of the same content is recognised. */
    struct hf_hash digest;
    char quarantined[HF_REASON_MAX]; /* why no JobManager could read it; "": not quarantined */
    uint64_t revision;               /* of the last change of this entry */
    uint64_t create_revision;
};

/* A completed checkpoint in a job's list. All bytes are borrowed from the keyspace, or from the
 * request. */
struct hf_checkpoint_info {
    uint64_t id;
    uint64_t started_ms; /* wall clock of the JobManager, as the next one */
    uint64_t completed_ms;
    uint64_t size; /* bytes of its state, as Flink counts them */
    /* Its files belong to the job, so they are deleted when it leaves the list. */
    bool discard_on_subsume;
    bool is_savepoint;
    bool is_synchronous;         /* stop-with-savepoint */
    bool had_successor;          /* only in a discard; see store/discard_times.h */
    struct hf_bytes pointer;     /* external pointer, like file:/ckpt/<job>/chk-16 */
    struct hf_bytes properties;  /* JSON as the client sent it */
    struct hf_bytes inline_;     /* the metadata itself, where there is no external pointer */
    struct hf_bytes quarantined; /* reason, or empty */
};

/* Flink's job results. DIRTY: the job has ended and its clean-up is not finished. CLEAN: it is.
 * TOMBSTONE: the result was deleted, and what is left tells that job graphs stored before it
 * have ended. */
enum hf_result_state { HF_RESULT_DIRTY = 1, HF_RESULT_CLEAN = 2, HF_RESULT_TOMBSTONE = 3 };

/* The state, and what Flink stored for it. */
struct hf_result_info {
    enum hf_result_state state;
    /* Flink's JobResultEntry as it was sent; empty in a tombstone; borrowed. */
    struct hf_bytes json;
    struct hf_bytes quarantined;
    uint64_t mod_revision;
};

/* Readers. False: there is no such entry, or its value is damaged or of a later format; `out` is
 * undefined then. Texts are copied. What is a struct hf_bytes points into the keyspace, and is
 * valid as long as a reference to that is held. */
bool hf_cluster_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                    struct hf_cluster_info *out);
bool hf_session_get(struct hf_keyspace ks, struct hf_session_id sid, struct hf_session_info *out);
bool hf_session_decode(const struct hf_entry *entry, struct hf_session_id *out_sid,
                       struct hf_session_info *out);
bool hf_leader_get(struct hf_keyspace ks, const char *cluster_path, struct hf_leader_info *out);
bool hf_address_decode(struct hf_bytes value, struct hf_address_info *out);
/* Of the leader's component of that name, like "rest_server" for Flink's web page. */
bool hf_address_get(struct hf_keyspace ks, const char *cluster_path, const char *component,
                    struct hf_address_info *out);
bool hf_payload_decode(const struct hf_entry *entry, struct hf_payload_info *out);
bool hf_payload_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *kind,
                    const char *id, struct hf_payload_info *out);
bool hf_checkpoint_decode(struct hf_bytes value, struct hf_checkpoint_info *out);
/* How many checkpoints the job retains that can be read, with or without savepoints. `out_newest`
 * is the newest of them, and left as it was when there is none. */
uint64_t hf_checkpoints_of(struct hf_keyspace ks, const char *cluster_path, const char *job,
                           bool with_savepoints, struct hf_checkpoint_info *out_newest);
bool hf_result_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *kind,
                   const char *id, struct hf_result_info *out);
bool hf_result_decode(const struct hf_entry *entry, struct hf_result_info *out);
/* Whether the job of this payload has ended, so that it must never be offered for recovery (I5
 * in docs/reference/http-api.md). A tombstone ends only payloads stored before it: a job may run again
 * under its id. */
bool hf_payload_is_ended(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *kind,
                         const char *id, const struct hf_payload_info *payload);
/* The lowest checkpoint ID that the job's next reservation can return; 1 for a new run. */
uint64_t hf_counter_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *job);

/* Goes over the keys below "<path><suffix>" in their order. The keyspace must outlive the walk.
 * What is put or deleted meanwhile makes a new keyspace, so the walk does not see it. */
struct hf_walk {
    struct hf_entry entry;          /* the present one */
    char rest[HF_KEY_SIZE_MAX + 1]; /* what follows the prefix in its key */
    /* private */
    struct hf_keyspace_iter iter;
    char prefix[HF_KEY_SIZE_MAX];
};
void hf_walk_init(struct hf_walk *walk, struct hf_keyspace ks, const char *path,
                  const char *suffix);
/* False: that was all. */
bool hf_walk_step(struct hf_walk *walk);
/* Goes on to the next job id behind the prefix; the keys of one job follow each other. Begin with
 * id "". */
bool hf_walk_next_job(struct hf_walk *walk, char id[HF_JOB_ID_SIZE]);

/* Finds the next key "<prefix><32 characters>" and skips everything below the one before it, so
 * a large entry costs no more than a small one. Begin with id ""; it becomes the 32 characters
 * found. */
bool hf_named_next(struct hf_keyspace ks, const char *prefix, char id[33], struct hf_entry *out);

/* ------------------------------------------------------------------- sessions */

/* Opens a session, and registers its cluster or updates what is known of it; empty fields keep what
 * was known. HF_EXISTS: the session id is in use with other content, and the client has to draw a
 * new one. */
enum hf_status hf_catalog_session_open(struct hf_edit e, struct hf_session_id sid,
                                       const struct hf_session_info *session,
                                       const struct hf_cluster_info *cluster);
/* Ends a session, and with it the leadership and the addresses of its components if it leads.
 * No session: an empty transaction. */
void hf_catalog_session_end(struct hf_keyspace ks, struct hf_session_id sid, struct hf_txn *txn);
/* Grants the leadership to a session. Appends, so that the end of the former leader's session can
 * be in the same transaction. The submission ends with HF_GONE when the session has ended
 * meanwhile. `uuid`: 16 random bytes, which become Flink's leader session id.
 *
 * The revision of the transaction is the fence. Writes of the former leader that are submitted
 * behind it are refused. */
void hf_catalog_grant(struct hf_keyspace ks, const char *cluster_path, struct hf_session_id sid,
                      const uint8_t uuid[16], uint64_t wall_ms, struct hf_txn *txn);

/* Stores the address of a component of the leader. HF_FENCED also when address->leader_session is
 * not the one of the grant: the address would outlive a leadership that is over. HF_INVALID:
 * `component` is no valid name. */
enum hf_status hf_catalog_publish(struct hf_edit e, const char *component,
                                  const struct hf_address_info *address);
/* Deletes the address. *out_removed is false when there was none. */
enum hf_status hf_catalog_withdraw(struct hf_edit e, const char *component, bool *out_removed);

/* ------------------------------------------------------------------- payloads */

/* What must be there for a payload to be written: nothing, an entry of the given revision, or
 * anything. Identical content is accepted with the first as well, unless it is quarantined. */
enum hf_payload_if { HF_IF_ABSENT, HF_IF_REVISION, HF_IF_ANY };

/* Whether an upload would be accepted, as far as that is known. Ask before the client sends its
 * bytes. HF_OK promises nothing: fence and content are looked at again by
 * hf_catalog_payload_put. */
enum hf_status hf_catalog_payload_check(struct hf_edit e, const char *kind, const char *id,
                                        enum hf_payload_if condition);
/* Refers to the object that was uploaded, and drops the one that was referred to before.
 * HF_EXISTS (HF_IF_ABSENT) or HF_CONFLICT (HF_IF_REVISION): other content is there;
 * HF_NOT_FOUND: nothing is there to replace. With HF_OK and an empty transaction the content
 * was stored before, and the new object is not needed.
 *
 * The submission ends with HF_CONFLICT when the new object was given up for deletion meanwhile, as
 * uploads are that nothing refers to. The client then has to send its bytes again. */
enum hf_status hf_catalog_payload_put(struct hf_edit e, const char *kind, const char *id,
                                      enum hf_payload_if condition, uint64_t revision,
                                      const struct hf_payload_info *payload);
/* Deletes the entry and leaves a mark for its object, which is deleted once the mark is durable.
 * *out_removed is false when there was none. */
enum hf_status hf_catalog_payload_delete(struct hf_edit e, const char *kind, const char *id,
                                         bool *out_removed);
/* Keeps the payload but takes it out of recovery: a JobManager that fails on it at every start
 * would never run the other jobs. It ends when the payload is replaced. HF_NOT_FOUND. */
enum hf_status hf_catalog_payload_quarantine(struct hf_edit e, const char *kind, const char *id,
                                             const char *reason);

/* ---------------------------------------------------------------- checkpoints */

/* All that one completed checkpoint changes, in one transaction. The caller's memory is only read,
 * and not needed after the call. */
struct hf_commit {
    struct hf_checkpoint_info checkpoint;
    uint64_t num_retained;     /* Flink's limit of retained checkpoints; 0: only add */
    const uint64_t *discarded; /* ids whose files the JobManager has deleted */
    size_t discarded_count;
    uint64_t reserve; /* ids to reserve for the next checkpoints; 0: none */
    /* The client obeys `keep_from`, and a mirror may hold the job's checkpoints. */
    bool can_hold;
    /* The ID of the checkpoint that a mirror is copying; 0: none. Checkpoint 0 is never held,
     * because released plugins read a `keep_from` of 0 as none and would delete its files. */
    uint64_t held;
};

/* What the commit did beside adding the checkpoint. The client may be told of it only when the
 * transaction is durable. */
struct hf_commit_result {
    uint64_t subsumed[HF_CHECKPOINTS_MAX]; /* ids that left the list */
    size_t subsumed_count;
    /* This checkpoint and all newer ones stay in spite of num_retained; 0: none does. */
    uint64_t keep_from;
    uint64_t from; /* of the reserved ids; 0: none */
    uint64_t to;   /* the last one, included */
};

/* Adds a checkpoint, applies retention, strikes off finished discards and reserves ids.
 * HF_EXISTS: the id was committed with other content. Repeated after a lost answer, it changes
 * nothing but the reservation.
 *
 * HF_LIMIT: the job would retain HF_CHECKPOINTS_MAX, or its deletions are not carried out and the
 * list of those is full, too. HF_CORRUPT: an entry of the list cannot be read, so that retention
 * cannot be decided. */
enum hf_status hf_catalog_commit(struct hf_edit e, const char *job, const struct hf_commit *commit,
                                 struct hf_commit_result *out);
/* Takes one checkpoint out of the list. It becomes a discard, unless its files are not the job's.
 * *out_removed is false when it was not in the list. HF_LIMIT: as for hf_catalog_commit. */
enum hf_status hf_catalog_checkpoint_delete(struct hf_edit e, const char *job, uint64_t id,
                                            bool *out_removed);
/* Empties the list without making discards, as Flink's clearEntries does: the files stay. The
 * counter stays as well, so that no id comes twice. */
enum hf_status hf_catalog_checkpoints_clear(struct hf_edit e, const char *job,
                                            uint64_t *out_removed);
/* Marks a checkpoint that could not be read, with the reason. It stays in the list. The
 * reason "" removes the mark. HF_NOT_FOUND. */
enum hf_status hf_catalog_checkpoint_quarantine(struct hf_edit e, const char *job, uint64_t id,
                                                const char *reason);
/* Strikes off discards whose files the JobManager has deleted. Unknown ids are ignored; *out_struck
 * counts the known ones. Not before the files are gone: the discard is the last thing that names
 * them. */
enum hf_status hf_catalog_discards_done(struct hf_edit e, const char *job, const uint64_t *ids,
                                        size_t count, uint64_t *out_struck);
/* Reserves the IDs from *out_from to *out_to, both included. The run never gets them again, even if
 * the JobManager dies before it uses them, because an unfinished checkpoint may have written files.
 * The range is shorter than `count` if another run holds the next ID (store/catalog_counter.c).
 * `count` is 1 to HF_RESERVE_MAX, else HF_INVALID. */
enum hf_status hf_catalog_counter_reserve(struct hf_edit e, const char *job, uint64_t count,
                                          uint64_t *out_from, uint64_t *out_to);
/* Makes the next id at least `to`; the counter never goes down. *out_next is the higher of `to`
 * and the counter. */
enum hf_status hf_catalog_counter_raise(struct hf_edit e, const char *job, uint64_t to,
                                        uint64_t *out_next);

/* Flink's CheckpointSubsumeHelper as a pure rule. Marks in out_leaves which of `count` entries,
 * oldest first, leave the list, and returns how many. The newest entry always stays. So does the
 * newest that is no savepoint, unless the newest is of a stop-with-savepoint: a user may delete a
 * savepoint at any time, and the job could not recover without the other. A quarantined entry
 * does not count, and leaves when num_retained usable entries are newer. */
size_t hf_retention_plan(const struct hf_checkpoint_info *entries, size_t count,
                         uint64_t num_retained, bool *out_leaves);

/* -------------------------------------------------------------------- results */

/* Records that a job has ended, as DIRTY. HF_EXISTS: there is a result with other content. A
 * tombstone is replaced, since the job ran once more under its id. HF_TOO_LARGE: `json` has more
 * than 768 KiB. */
enum hf_status hf_catalog_result_put(struct hf_edit e, const char *kind, const char *id,
                                     struct hf_bytes json);
/* The clean-up of the job is finished: CLEAN with `keep`, else a tombstone. A tombstone stays one,
 * also with `keep`: its result is gone. HF_NOT_FOUND. */
enum hf_status hf_catalog_result_clean(struct hf_edit e, const char *kind, const char *id,
                                       bool keep);
/* Marks a result that a JobManager could not read. HF_NOT_FOUND, also for a tombstone. */
enum hf_status hf_catalog_result_quarantine(struct hf_edit e, const char *kind, const char *id,
                                            const char *reason);

/* ------------------------------------------------------------------- clean-up */

/* Removes checkpoints, counter and graph of a job. They go to the trash as `trash_id` (32 hex
 * digits, from hf_trash_id) when the job's end is not recorded, because Flink calls this after a
 * failed submission too; or when `keeps` asks for it. *out_trash says whether they did. Without the
 * trash, discards go to the daemon's list: the job's files are still to be deleted. */
enum hf_status hf_catalog_job_clean(struct hf_edit e, const char *job, bool keeps,
                                    const char *trash_id, uint64_t wall_ms, bool *out_removed,
                                    bool *out_trash);
/* Removes all jobs, graphs and results of a cluster after its application has ended. Jobs with a
 * quarantined graph, and jobs without a graph that still have checkpoints, move to the trash:
 * *out_trashed of them, under ids that begin like `trash_id`. If `trash_id` is NULL, they are
 * removed too. Registration, sessions and leadership remain, because the caller is still running. */
enum hf_status hf_catalog_cluster_delete(struct hf_edit e, const char *trash_id, uint64_t wall_ms,
                                         bool *out_removed, uint64_t *out_trashed);
/* Puts an entry of the trash back where it was. HF_NOT_FOUND. HF_EXISTS: the job has newer data.
 * There is no fence: people ask for this, and the cluster may have no leader. */
enum hf_status hf_catalog_trash_restore(struct hf_edit e, const char *trash_id);
/* Deletes an entry of the trash for good, and leaves marks for the objects of its payloads.
 * Discards go to the daemon's list; files of other checkpoints are not touched. */
void hf_catalog_trash_purge(struct hf_keyspace ks, const char *trash_id, struct hf_txn *txn);

/* The head of an entry in the trash. The daemon purges it when trash.keep has passed since
 * deleted_ms (wall clock). */
struct hf_trash_info {
    char cluster[HF_PATH_MAX];
    char job[HF_JOB_ID_SIZE]; /* "": all that a former owner left */
    uint64_t deleted_ms;
};
bool hf_trash_decode(struct hf_bytes value, struct hf_trash_info *out);
bool hf_catalog_trash_get(struct hf_keyspace ks, const char *trash_id, struct hf_trash_info *out);

/* Discards that no JobManager will finish, so the daemon does: those of jobs that are cleaned
 * up or purged from the trash, and the oldest of a list that is full.
 * "/discards/<ns>/<cluster>/<job>/<19 digits>". */
#define HF_HANDED_PREFIX "/discards/"
/* The prefix of a job's discards there, with '/' at its end. `out` holds HF_KEY_SIZE_MAX bytes. */
void hf_handed_path(const char *cluster_path, const char *job, char *out);

/* Whether a job has ended, as its graph and its result tell. Whether a JobManager runs it at this
 * moment is not stored. */
enum hf_job_state {
    HF_JOB_NO_GRAPH, /* it may be running, with its graph elsewhere */
    HF_JOB_RUNNING,
    HF_JOB_QUARANTINED, /* its graph cannot be read, so no JobManager runs it */
    HF_JOB_ENDING, /* its result is DIRTY: the JobManager is cleaning up, or died while it was */
    HF_JOB_ENDED,
};
enum hf_job_state hf_job_state_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                   const char *job);

/* Strikes off discards whose files the daemon has deleted, from the job's list and from the
 * daemon's own. The daemon does this itself, so there is no fence. */
void hf_catalog_discards_collected(struct hf_keyspace ks, const char *cluster_path, const char *job,
                                   const uint64_t *ids, size_t count, struct hf_txn *txn);

/* "/deleting/<name>": nothing refers to this object, and nothing will. It can be deleted once
 * the mark is durable; the mark goes when the object is gone. */
#define HF_DELETING_PREFIX "/deleting/"

/* ------------------------------------------------------------------------- owners
 * Whose JobManagers run a cluster: on Kubernetes the FlinkDeployment, else the Deployment. Two of
 * them with one cluster-id would take each other's jobs. "<c>/owner" is the present one. What a
 * former one left is below "<c>/former/<id>/", in the form that it had below "<c>/". */
enum { HF_OWNER_ID_MAX = 200, HF_OWNER_NAME_MAX = 400, HF_FORMERS_MAX = 100 };

/* On Kubernetes the id is the object's uid, so that one that was deleted and made again under its
 * name is another owner. Restarts and upgrades keep the uid. */
struct hf_cluster_owner {
    char id[HF_OWNER_ID_MAX + 1];
    char name[HF_OWNER_NAME_MAX + 1]; /* for people, like "FlinkDeployment prod/orders" */
    uint64_t since_ms;
};
bool hf_cluster_owner_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                          struct hf_cluster_owner *out);

enum hf_owner_change {
    HF_OWNER_SAME,        /* or none was named */
    HF_OWNER_FIRST,       /* none was recorded */
    HF_OWNER_REPLACED,    /* the former one left nothing */
    HF_OWNER_QUARANTINED, /* what it left is set aside */
    HF_OWNER_ADOPTED,     /* what it left is the new one's, as the caller said */
};
/* What the coming of an owner did, for the answer and the log. `before` is the owner that was
 * recorded; empty if there was none, or if the one that comes is not named. */
struct hf_owner_report {
    enum hf_owner_change change;
    struct hf_cluster_owner before;
    uint64_t graphs;  /* job graphs and applications that would have been recovered */
    uint64_t jobs;    /* with checkpoints or a counter */
    char trashed[33]; /* a set that moved to the trash, such as the oldest of too many; or "" */
    bool is_first;    /* no deployment was declared before this one */
};
/* Adds to the transaction that opens a session what its owner's coming means. When another
 * owner was recorded, the data it left are set aside as `id` (32 hex digits), so that the new
 * owner does not start its jobs; with `adopts` they stay. `living` is a session that the
 * cluster has, or NULL. HF_CONFLICT: a JobManager of another owner still lives, and the two
 * would take each other's jobs. */
enum hf_status hf_catalog_owner_comes(struct hf_edit e, const struct hf_cluster_owner *owner,
                                      bool adopts, const struct hf_session_id *living,
                                      const char *id, struct hf_owner_report *out);

/* A set of data that a former owner left. It stays until a person adopts or discards it, or until
 * the cluster has HF_FORMERS_MAX. */
struct hf_former_info {
    struct hf_cluster_owner owner;
    struct hf_cluster_owner next; /* the owner that came; the set was put aside at its since_ms */
};
/* The next set of data that a former owner left, after *id ("" for the first); *id becomes its
 * name. */
bool hf_former_next(struct hf_keyspace ks, const struct hf_cluster_ref *ref, char id[33],
                    struct hf_former_info *out);
/* Lets an adoption move the current owner's conflicting jobs to a new quarantine. */
struct hf_replacement {
    char id[33]; /* of that quarantine */
    uint64_t wall_ms;
    /* Results. A leader that was fenced still has its session, which the caller must end. */
    bool has_replaced;
    bool has_fenced;
    struct hf_session_id fenced;
};
/* Returns the quarantine's data to the cluster; the next leading JobManager recovers the jobs.
 * HF_NOT_FOUND. HF_EXISTS, if `replacement` is NULL: the current owner has a job or application with
 * the same ID that has not ended or is not cleaned up. The result of a cleaned-up job is deleted. */
enum hf_status hf_catalog_former_adopt(struct hf_edit e, const char *id,
                                       struct hf_replacement *replacement);

/* A forgotten bequest must not revive the jobs in a much later deployment. */
#define HF_BEQUEST_MS (24ull * 3600 * 1000)
/* Makes the next owner adopt the cluster's data if it arrives within HF_BEQUEST_MS. False: no owner is recorded, so any JobManager recovers the data. */
bool hf_catalog_bequeath(struct hf_edit e, uint64_t wall_ms);
/* The end of the cluster's bequest; 0 if it has no valid one. */
uint64_t hf_bequest_until(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                          uint64_t wall_ms);
/* hf_catalog_bequeath as a transaction of its own. HF_NOT_FOUND: the cluster has no jobs. */
enum hf_status hf_catalog_current_adopt(struct hf_edit e, uint64_t wall_ms);

/* Moves the set to the trash under the same id; hf_catalog_trash_restore sets it aside again. */
enum hf_status hf_catalog_former_discard(struct hf_edit e, const char *id, uint64_t wall_ms);
/* Finds all data that former owners of a cluster left, also those in the trash: "/jobs/…" and
 * the other parts are below `prefix`. Their checkpoints are needed like those of any job, since
 * they can be restored. Begin with {0}. */
struct hf_former_walk {
    char prefix[HF_PATH_MAX + 64];
    char id[33];
    bool in_trash;
};
bool hf_former_walk_next(struct hf_keyspace ks, const char *cluster_path,
                         struct hf_former_walk *walk);
/* When checkpoints of the job last moved to a quarantine or to the trash, or 0 if none are there. A later
 * deletion of the cluster counts too. */
uint64_t hf_job_set_aside_ms(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                             const char *job);

/* ------------------------------------------------------------------ deployments
 * An application cluster runs only the jobs that its main() submits, and a redeployment keeps the
 * owner. So its leader declares its deployment before recovery, and the data of an earlier
 * deployment is quarantined like that of a previous owner. Session clusters declare nothing. */
enum { HF_DEPLOYMENT_ID_MAX = 64 };

struct hf_deployment_info {
    char job[HF_JOB_ID_SIZE];          /* the configured job ID; "": Flink derives it */
    char id[HF_DEPLOYMENT_ID_MAX + 1]; /* differs between deployments; "": unknown */
    uint64_t fence;                    /* of the leadership that declared it */
    char quarantine[33];               /* what that declaration quarantined, or "" */
    struct {
        bool has_adopted; /* a quarantine was adopted since the declaration */
        bool has_marker;  /* the deployment maintains a marker ConfigMap */
        bool is_trashed;  /* `quarantine` went straight to the trash */
    } flags;
};

/* What a leader knows about the ConfigMap that stands for the cluster's HA data. The Flink
 * Kubernetes Operator deletes it to discard that data. */
enum hf_marker { HF_MARKER_UNUSED, HF_MARKER_UNCHECKED, HF_MARKER_PRESENT, HF_MARKER_MISSING };

/* False if the cluster is not known to be an application cluster: nothing was declared, or the
 * current leader has not declared it. */
bool hf_deployment_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                       struct hf_deployment_info *out);
/* Records `job` and `id` of *deployment and fills in its other fields. If there is evidence that
 * unfinished jobs belong to an earlier deployment, the cluster's data is quarantined as
 * `quarantine_id`. Without evidence it is kept.
 *
 * When this leader later stores the graph of a quarantined job that had not ended,
 * hf_catalog_payload_put moves the job's checkpoints back, so the job resumes from them.
 *
 * If the earlier deployment maintained a marker and the marker is missing, its data moves to the
 * trash instead, and no job resumes from it. HF_CONFLICT: that depends on an unchecked marker. */
enum hf_status hf_catalog_deployment_declare(struct hf_edit e,
                                             struct hf_deployment_info *deployment,
                                             enum hf_marker marker, const char *quarantine_id,
                                             uint64_t wall_ms, struct hf_owner_report *out);
/* Whether Flink 2.3 can have derived both job IDs from the base ID of one multi-job application.
 * It adds the same 32-bit index to both halves of the base ID. */
bool hf_job_ids_are_related(const char *a, const char *b);

/* ---------------------------------------------------------------------- audit trail */

/* Entries that are kept, and bytes of a request's path. */
enum { HF_AUDIT_MAX = 10000, HF_AUDIT_PATH_MAX = 511 };

/* A change that a person made through the API. */
struct hf_audit_info {
    uint64_t at_ms;
    char who[128];    /* name of the caller, from its credentials */
    char address[48]; /* of the client */
    char method[16];
    char path[HF_AUDIT_PATH_MAX + 1];
};
/* Adds an entry to the transaction that makes the change, so that neither exists without the other.
 * Drops what is older than the newest HF_AUDIT_MAX. Only one entry for each transaction: its number
 * follows from `ks`, which does not have the first one yet. */
void hf_catalog_audit(struct hf_keyspace ks, const struct hf_audit_info *info, struct hf_txn *txn);
/* The number that the next entry of the audit trail will have. */
uint64_t hf_audit_next_id(struct hf_keyspace ks);
/* *out_id: its number, one more than that of the entry before. */
bool hf_audit_decode(const struct hf_entry *entry, uint64_t *out_id, struct hf_audit_info *out);

#endif
