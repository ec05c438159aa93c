/* door/server/four_letter_words.h: what administrators' four-letter commands are answered. Pure.
 */
#ifndef HF_DOOR_SERVER_FOUR_LETTER_WORDS_H
#define HF_DOOR_SERVER_FOUR_LETTER_WORDS_H

#include "znode/core.h"

/* For all answers together. An answer shows some of them. */
struct hf_words_facts {
    struct hf_znode_stats core;
    uint64_t nodes;
    uint64_t received; /* frames */
    uint64_t sent;
    bool follows;   /* another replica leads, and knows the rest */
    char built[32]; /* when the program was made */
};

/* Whether the answer has `nodes`, which take a walk over all of them. */
bool hf_words_has_nodes(uint32_t word);
/* `word`: the four letters as the size of a first frame, see hf_frame_is_word. Appends text without
 * a frame around it, as ZooKeeper sends it. An unknown word is answered with those that are
 * known. */
void hf_words_answer(uint32_t word, const struct hf_words_facts *facts, struct hf_buf *out);

#endif
