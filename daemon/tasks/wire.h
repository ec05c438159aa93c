/* daemon/tasks/wire.h: the messages between the daemon and its task processes.
 *
 * Each function writes a value or reads it, depending on the wire. One function therefore describes
 * a message for both sides. Both sides are the same executable, so structs without pointers are
 * copied as they are. After a failure, reads yield zero or NULL: check hf_wire_is_good once. */
#ifndef HF_DAEMON_TASKS_WIRE_H
#define HF_DAEMON_TASKS_WIRE_H

#include "base/bytes.h"
#include "base/error.h"

#include <jansson.h>

enum { HF_WIRE_MAX = 2047 * 1024 * 1024 };

struct hf_wire {
    struct hf_buf message;
    bool reads;
    /* private */
    struct hf_reader reader;
    bool has_failed;
};

struct hf_wire hf_wire_writer(void);
/* Takes over the message. */
struct hf_wire hf_wire_reader(struct hf_buf *message);
/* Returns the wire and leaves an empty writer. What was read from it stays valid. */
struct hf_wire hf_wire_take(struct hf_wire *w);
void hf_wire_release(struct hf_wire *w);
#define hf_auto_wire __attribute__((cleanup(hf_wire_release)))
bool hf_wire_is_good(const struct hf_wire *w);
void hf_wire_fail(struct hf_wire *w);
/* Of a reader. */
bool hf_wire_has_more(const struct hf_wire *w);
/* A reader of borrowed bytes. It needs no release. */
struct hf_wire hf_wire_over(struct hf_bytes bytes);

void hf_wire_plain(struct hf_wire *w, void *value, size_t size);
#define HF_WIRE(w, value) hf_wire_plain(w, &(value), sizeof(value))
/* A text in an array. */
void hf_wire_chars(struct hf_wire *w, char *text, size_t size);
#define HF_WIRE_CHARS(w, array) hf_wire_chars(w, array, sizeof(array))
void hf_wire_error(struct hf_wire *w, struct hf_error *error);

/* What these two read is borrowed from the message. The text may be NULL. */
void hf_wire_bytes(struct hf_wire *w, struct hf_bytes *bytes);
void hf_wire_borrowed(struct hf_wire *w, const char **text);

/* What these read is allocated, and replaces the previous value, which is freed. Each may be NULL. */
void hf_wire_text(struct hf_wire *w, char **text);
void hf_wire_json(struct hf_wire *w, json_t **json);
/* Elements without pointers, in a list for hf_grow. Returns the list. */
void *hf_wire_list(struct hf_wire *w, void *list, size_t *count, size_t size);
#define HF_WIRE_LIST(w, list, count) ((list) = hf_wire_list(w, list, &(count), sizeof *(list)))

#endif
