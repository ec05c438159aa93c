/* gc/formats/uri_rewrite.h: rewrites URIs of files that have moved, by rules "this prefix becomes
 * that one" (`--rewrite OLD=NEW`). The first rule that fits counts. A prefix fits only
 * up to the end of a path segment, so /data/a does not match /data/ab. file:///x and
 * file:/x are the same, and file:/x is written, as Flink does. Pure. */
#ifndef HF_GC_FORMATS_URI_REWRITE_H
#define HF_GC_FORMATS_URI_REWRITE_H

#include "base/bytes.h"
#include "base/error.h"

/* Rules that a command may give. */
enum { HF_MOVES_MAX = 16 };

/* All zeros: no rule, and every file stays where it is. Holds no memory of its own. */
struct hf_moves {
    struct {
        /* Both without a slash at their end. They point into the text given to hf_moves_add. */
        struct hf_bytes from;
        struct hf_bytes to;
    } rules[HF_MOVES_MAX];
    size_t count;
    /* If set, hf_moves_apply records each rule that it applies, by its index. */
    bool *applied;
};

/* Adds the rule "OLD=NEW". The text is borrowed, and has to live as long as `moves`.
 * HF_INVALID: not of this form. HF_LIMIT: HF_MOVES_MAX rules are there. */
HF_MUST_USE enum hf_status hf_moves_add(struct hf_moves *moves, const char *text,
                                        struct hf_error *err);

/* Looks for a rule that fits `uri`. False: it stays where it is, and `out` is
 * untouched. True: `out` is cleared and holds the new URI; check out->failed, as there
 * may have been no room. The caller initialises `out`, and may use it again for the next URI. */
bool hf_moves_apply(const struct hf_moves *moves, struct hf_bytes uri, struct hf_buf *out);

#endif
