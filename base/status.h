/* base/status.h: every outcome the program can report, in one table.
 *
 * The daemon's HTTP answers, the CLI's exit codes, the plugin's retry rules and
 * docs/reference/http-api.md section 8 all come from here. Names follow what the caller can do, not where
 * the failure was. A new status is one row. */
#ifndef HF_BASE_STATUS_H
#define HF_BASE_STATUS_H

#include <stdbool.h>

/* The columns: status code of the HTTP answer, exit code of the CLI, whether the same request can
 * succeed later without a change, and a sentence for people. */
/* clang-format off: a table is read by its columns. */
/*    name          http  exit  retry  text */
#define HF_STATUS_TABLE(X)                                                         \
    X(OK, 200, 0, false, "ok")                                                     \
    X(INVALID, 400, 2, false, "the request is not valid")                          \
    X(UNAUTHENTICATED, 401, 3, false, "authentication is required")                \
    X(FORBIDDEN, 403, 3, false, "permission denied")                               \
    X(NOT_FOUND, 404, 4, false, "no such entry")                                   \
    X(METHOD, 405, 2, false, "the path does not support this method")              \
    X(TIMEOUT, 408, 8, true, "the request did not arrive in time")                 \
    X(EXISTS, 409, 5, false, "the entry exists with different content")            \
    X(CONFLICT, 409, 5, false, "the revision does not match")                      \
    X(FENCED, 409, 6, false, "a newer leader has taken over; nothing was written") \
    X(GONE, 410, 4, false, "the session has ended")                                \
    X(TOO_LARGE, 413, 2, false, "the body is too large")                           \
    X(WRONG_TYPE, 415, 2, false, "the content type is not supported")              \
    X(NOT_LEADER, 421, 7, true, "this replica is not the leader")                  \
    X(UNFENCED, 428, 2, false, "the fencing headers are missing")                  \
    X(LIMIT, 429, 8, true, "a limit has been reached")                             \
    X(HEADERS, 431, 2, false, "the header section is too large")                   \
    X(CORRUPT, 500, 10, false, "stored data is corrupt")                           \
    X(FOREIGN, 500, 10, false,                                                     \
      "stored data belongs to another store or has an unsupported format")         \
    X(INTERNAL, 500, 70, false, "internal error")                                  \
    X(NO_MEMORY, 503, 8, true, "out of memory; nothing was written")               \
    X(UNAVAILABLE, 503, 8, true, "temporarily unavailable; nothing was written")   \
    X(CANCELED, 503, 8, true, "canceled; nothing was written")                     \
    X(UNKNOWN, 504, 9, true, "the outcome of the write is unknown")                \
    X(FULL, 507, 8, true, "the storage is full; nothing was written")
/* clang-format on */

/* Statuses that are easily mixed up, by what the caller can do:
 *   EXISTS        other content is there; with the same content the answer is OK
 *   CONFLICT      the entry has changed since it was read: read it again and decide anew
 *   FENCED        the caller's leadership is over: stop writing, for good
 *   GONE          the session has ended: open a new one, with a new id
 *   NOT_LEADER    ask the replica that leads
 *   LIMIT         wait, or have a limit raised
 *   FULL          the storage has no room; deletions may still succeed
 *   UNAVAILABLE   nothing was written: send the same request again
 *   UNKNOWN       it may have been written: look before anything else
 *   CORRUPT       stored bytes are damaged: a person must look
 *   FOREIGN       stored bytes are whole, but of another store or a newer format
 *
 * HF_UNKNOWN is not a kind of timeout. After a create whose answer was lost the object may be
 * there or not; taking it for a failure or for a success both break the log (decision 2). */
enum hf_status {
#define HF_STATUS_ENUM(name, http, exit, retry, text) HF_##name,
    HF_STATUS_TABLE(HF_STATUS_ENUM) HF_STATUS_COUNT
#undef HF_STATUS_ENUM
};

/* For functions whose status or result must not be ignored: a failure would go unnoticed. */
#define HF_MUST_USE __attribute__((warn_unused_result))

/* "FENCED": the stable name, in JSON answers and logs. */
const char *hf_status_name(enum hf_status status);
/* A sentence for people, for when there is no better one in a struct hf_error. */
const char *hf_status_text(enum hf_status status);
/* Status code of the answer (RFC 9110). */
int hf_status_http(enum hf_status status);
/* Exit code of the CLI. */
int hf_status_exit(enum hf_status status);
/* Whether the same request can succeed later without a change. */
bool hf_status_retry(enum hf_status status);

/* Finds a status by its name ("FENCED"); false when there is none. */
bool hf_status_parse(const char *name, enum hf_status *out_status);

#endif
