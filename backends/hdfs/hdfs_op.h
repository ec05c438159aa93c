/* backends/hdfs/hdfs_op.h: one operation on HDFS, for the files behind blob_hdfs.h.
 *
 * Each call of the port is one `struct hf_hdfs_op`, which goes through steps; a step is one HTTP
 * request and a function that looks at its answer, chooses the next step, or ends the call.
 *
 *   hdfs_op.c        an operation's beginning and end, its pauses, the store's end
 *   hdfs_request.c   one request: the NameNode, who we are, what the answer means
 *   hdfs_create.c    create, move, writers
 *   hdfs_list.c      list
 *   hdfs_access.c    owners and modes
 *   blob_hdfs.c      read, remove, and the store's beginning
 *
 * All of it runs on the loop's thread, so nothing here is locked.
 */
#ifndef HF_BACKENDS_HDFS_HDFS_OP_H
#define HF_BACKENDS_HDFS_HDFS_OP_H

#include "backends/common/backend.h"
#include "backends/hdfs/blob_hdfs.h"
#include "backends/common/blob_deferred.h"
#include "backends/common/blob_list_window.h"
#include "backends/common/retry.h"
#include "loop/http_client.h"

#include <jansson.h>

/* In bytes, except for DEPTH_MAX. */
enum {
    ROOT_MAX = 512,
    COOKIE_MAX = 2048,
    TOKEN_MAX = 1024,
    ANSWER_MAX = 4 * 1024 * 1024, /* of a NameNode: a page of a folder is some 1000 entries */
    ERROR_ANSWER_MAX = 64 * 1024, /* of a DataNode */
    DEPTH_MAX = 32,               /* folders within each other, in a list */
};

/* Below the root of a store: files that have no name yet. */
#define TEMP_FOLDER ".temporary"

/* What an answer means for the call. Only ANSWER_LOST leaves open whether the request was carried
 * out. */
enum hf_hdfs_answer {
    ANSWER_OK,
    ANSWER_NOT_FOUND,
    ANSWER_EXISTS,
    ANSWER_ELSEWHERE, /* not done: ask another NameNode, or the same one later */
    ANSWER_LOST,      /* may have been done, or may still be */
    ANSWER_FULL,
    ANSWER_REFUSED, /* not done, and asking again changes nothing */
};

struct hf_hdfs;
struct hf_hdfs_op;
struct hf_hdfs_writer; /* hdfs_create.c */
/* The function that looks at the answer of a request: the end of one step, and the choice of the
 * next. */
typedef void (*hf_hdfs_step)(struct hf_hdfs_op *op, enum hf_hdfs_answer answer);

/* A folder on the way of a list. The names that are wanted are gathered from all of the NameNode's
 * pages, then used from the first on. */
struct hf_hdfs_level {
    char folder[HF_BLOB_PATH_MAX + 2];      /* "" or with '/' at its end */
    struct hf_blob_list_window window;      /* full names */
    size_t at;                              /* the next one of them */
    char start_after[HF_BLOB_PATH_MAX + 2]; /* for the next page of the NameNode */
};

/* One call of the port, or an errand of the store's own (removing a temporary file, the sweep).
 *
 * Made by hf_hdfs_op_new, freed by hf_hdfs_op_finish. In between it is in one of three places: a
 * request is under way (`http`), it sleeps before the next try (`retry`), or one of its own
 * functions runs. So it never ends twice, and its fields need no lock. */
struct hf_hdfs_op {
    struct hf_hdfs *hdfs;
    /* NULL for errands and for writers, which answer their own requests. */
    struct hf_blob_req *req;
    struct hf_retry retry;
    void (*again)(struct hf_hdfs_op *op); /* where it goes on after its pause */

    /* The request under way, and all that the HTTP client borrows until its end. */
    hf_hdfs_step then;
    struct hf_http_request http;
    struct hf_http_field fields[2];
    char cookie[COOKIE_MAX];
    char url[HF_HTTP_URL_MAX + 1];
    struct hf_http_header headers[3];
    size_t header_count;
    json_t *answer; /* of a NameNode; NULL: none, or no JSON. Freed by the next request */
    /* Index of the NameNode that the present request went to. It may have been left meanwhile. */
    unsigned node;
    bool to_datanode; /* the present request */
    /* The present request was sent with SPNEGO, so a 401 is final. */
    bool has_negotiated;
    struct hf_error error; /* the last failure */

    /* Of a create or a move. The data goes into a temporary file first, and a rename gives it its
     * name. HDFS refuses a rename to a name that is taken: on that rests "put if absent". */
    char name[HF_BLOB_PATH_MAX + 2];
    /* The file that the rename gives its name: temporary, or with `moves` the source of a move. */
    char temp[HF_BLOB_PATH_MAX + 64];
    /* hf_blob_hdfs_move: `temp` is a file of its own, which a failure leaves in place. */
    bool moves;
    bool overwrites;
    /* The result of the create, while its temporary file is being deleted. */
    struct hf_error outcome;
    struct hf_bytes body;
    /* The folder of the name has been made, so a second "not found" means that the file itself is
     * gone. */
    bool made_parent;
    bool locating; /* the present request is the first step of a CREATE */
    /* Where to go on after the NameNode has shown whether it is active (create_locate). */
    hf_hdfs_step located;
    unsigned data_tries; /* requests to DataNodes */
    bool renaming;       /* the present request */
    bool is_refused;     /* ... was answered with "false" */
    bool too_large;      /* the answer */
    bool no_memory;      /* no memory for the answer */

    /* Of a read, which takes a request to the NameNode and one to a DataNode. */
    uint64_t offset;
    uint64_t length;
    size_t limit;
    uint64_t file_size;
    /* 1 + the index of the NameNode that has shown itself active since the read began; 0: none. */
    unsigned active;

    /* Of hf_hdfs_access. */
    enum hf_access_call access_call;
    struct hf_file_access *access;

    /* Of a list: the folders from the root down to the one whose entries are being used. */
    char after[HF_BLOB_PATH_MAX + 8];
    struct hf_hdfs_level *levels[DEPTH_MAX];
    size_t depth;
    struct hf_hdfs_writer *writer; /* NULL: it is no writer's */
    /* Set together with `writer`. Called when the operation has ended and has been freed. */
    void (*writer_ended)(struct hf_hdfs_writer *writer, enum hf_status status,
                         const struct hf_error *err);
};

/* One store. */
struct hf_hdfs {
    struct hf_blob base;
    struct hf_http_client *client;
    struct hf_blob_turn turn;
    struct hf_retries retries;
    char namenodes[HF_BLOB_HDFS_NAMENODES_MAX][256];
    unsigned namenode_count;
    /* The present NameNode has answered something that a standby refuses. */
    bool is_active_known;
    /* Index of the NameNode to ask. All calls move on together when it turns out not to serve. */
    unsigned active;
    char root[ROOT_MAX]; /* the store's folder; all names are below it */
    char user[128];      /* without Kerberos and token HDFS believes it */
    bool plain;          /* for garbage collection: see hf_blob_hdfs_open */
    /* Something else renews the token, so its file is looked at now and then. */
    char token_file[1024];
    char token[TOKEN_MAX];
    uint64_t token_looked_ms;
    uint64_t token_written_ms; /* time of its file at the last look */
    bool kerberos;
    /* "hadoop.auth=…" once SPNEGO has succeeded: saves the negotiation with each request. */
    char cookie[COOKIE_MAX];
    /* 24 random hex digits for this process, so that temporary names of replicas never meet. */
    char temp_prefix[40];
    uint64_t temp_count;
    uint64_t request_ms;
    bool has_warned; /* about an HttpFS, see destination_keep */
    /* For the metrics. */
    uint64_t requests;
    uint64_t failovers; /* turns to another NameNode */
    uint64_t doubts;    /* renames whose answer was lost */
};

/* ------------------------------------------------------------------------- hdfs_op.c */

struct hf_hdfs *hf_hdfs_of(const struct hf_blob *blob);

/* Makes an operation. NULL: no memory; req is then answered by this function. */
struct hf_hdfs_op *hf_hdfs_op_new(struct hf_hdfs *hdfs, struct hf_blob_req *req, const char *name);
void hf_hdfs_op_free(struct hf_hdfs_op *op);
/* Frees the operation, and answers its request on the next turn of the loop. */
void hf_hdfs_op_finish(struct hf_hdfs_op *op, enum hf_status status);
/* The port's status for a failure, of which op->error tells. Only for steps that a rename does not
 * depend on: ANSWER_LOST becomes HF_UNAVAILABLE, "not written". */
enum hf_status hf_hdfs_status_of(const struct hf_hdfs_op *op, enum hf_hdfs_answer answer);
/* Calls `again` after a pause. False when there is no time for another try: the caller has to end
 * the operation. */
bool hf_hdfs_op_again(struct hf_hdfs_op *op, void (*again)(struct hf_hdfs_op *op));
/* A step that does no harm when repeated has failed: begins again at `again`, or ends the call. */
void hf_hdfs_op_failed(struct hf_hdfs_op *op, enum hf_hdfs_answer answer,
                       void (*again)(struct hf_hdfs_op *op));
void hf_hdfs_level_free(struct hf_hdfs_level *level);

/* -------------------------------------------------------------------- hdfs_request.c */

/* Reads the delegation token again now and then: something outside renews it. */
void hf_hdfs_token_refresh(struct hf_hdfs *hdfs);

/* Begins op->url for a path below the root ("" is the root itself), up to "?op=OP" and the user,
 * and remembers which NameNode it is for. Parameters follow with the next two. */
void hf_hdfs_url_begin(struct hf_hdfs_op *op, const char *path, const char *operation);
/* A URL that becomes too long ends the process, here and below: all parts of it are bounded. */
void hf_hdfs_url_add(struct hf_hdfs_op *op, const char *format, ...) HF_PRINTF(2, 3);
/* Percent-encodes all but letters, digits and what is in `also`. */
void hf_hdfs_url_add_text(struct hf_hdfs_op *op, const char *text, const char *also);

/* Sets up a request to op->url, whose answer goes to `then` and may have up to `limit` bytes. The
 * caller may change op->http before hf_hdfs_request_send. */
void hf_hdfs_request_prepare(struct hf_hdfs_op *op, const char *method, bool to_datanode,
                             size_t limit, hf_hdfs_step then);
/* The same to the DataNode whose URL hf_hdfs_location_keep left in op->url, with a bound on its
 * silence. */
void hf_hdfs_datanode_prepare(struct hf_hdfs_op *op, const char *method, size_t limit,
                              hf_hdfs_step then);
/* Sends what was prepared; after a 401 a second time, with SPNEGO. Ends the operation as canceled
 * when the store is closing. */
void hf_hdfs_request_send(struct hf_hdfs_op *op);
/* Prepares and sends a request to the NameNode. */
void hf_hdfs_namenode_call(struct hf_hdfs_op *op, const char *method, hf_hdfs_step then);

/* Takes the DataNode's URL from the answer to OPEN or CREATE into op->url. False: the answer has
 * none, which op->error tells; asking again changes nothing. */
bool hf_hdfs_location_keep(struct hf_hdfs_op *op);
/* {"RemoteException": {"exception": "StandbyException", …}}; "" for any other answer. */
const char *hf_hdfs_exception_of(const json_t *answer);

/* ------------------------------------------------------- calls of the port, hdfs_create.c */

/* Removes a temporary file without anybody waiting for the result. What stays after a failure is
 * swept by a later start. */
void hf_hdfs_temp_forget(struct hf_hdfs *hdfs, const char *temp);
/* The port's `create`. Each try sends the whole body again, which is borrowed until the answer. */
void hf_hdfs_create(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                    struct hf_bytes body);
/* The port's writer: one long PUT to a DataNode. Its operation is made here, so that the later
 * calls need no memory for one. */
struct hf_blob_writer *hf_hdfs_writer_open(struct hf_blob *blob, const char *name);
/* Answers once all of the piece has been taken for sending. The piece is gone then, so a failure of
 * the PUT ends the writer: nothing is tried again, and every later call answers that failure. */
void hf_hdfs_writer_write(struct hf_blob_writer *writer, struct hf_blob_req *req,
                          struct hf_bytes piece);
/* Both free the writer before they answer. An abort is always HF_OK. */
void hf_hdfs_writer_commit(struct hf_blob_writer *writer, struct hf_blob_req *req);
void hf_hdfs_writer_abort(struct hf_blob_writer *writer, struct hf_blob_req *req);

/* --------------------------------------------------------------------- hdfs_list.c */

/* Asks for a page of a folder's entries, behind the name `after`; "" is the root, and the first. */
void hf_hdfs_folder_ask(struct hf_hdfs_op *op, const char *folder, const char *after,
                        hf_hdfs_step then);
/* The entries in the answer, borrowed from it, and the last of their names for the next page. */
json_t *hf_hdfs_folder_take(const struct hf_hdfs_op *op, char *after, size_t size, bool *out_more);
/* The `list_folder` of backends/common/backend.h. */
void hf_hdfs_list_folder(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                         const char *after, hf_blob_cb cb);
/* The port's `list`. A NameNode lists one folder at a time, so a page of names in several folders
 * takes a request for each. HF_NO_MEMORY also when folders lie deeper than DEPTH_MAX. */
void hf_hdfs_list(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                  const char *after);

/* ------------------------------------------------------------------- hdfs_access.c */

/* The `access` of backends/common/backend.h. */
void hf_hdfs_access(struct hf_blob *blob, struct hf_blob_req *req, enum hf_access_call call,
                    const char *name, struct hf_file_access *access, hf_blob_cb cb);

#endif
