/* maintenance/sources/restore_words.h: finds restore paths in the words of command lines, scripts and settings. It runs no
 * script. */
#ifndef HF_MAINTENANCE_SOURCES_RESTORE_WORDS_H
#define HF_MAINTENANCE_SOURCES_RESTORE_WORDS_H

#include <jansson.h>
#include <stdbool.h>

enum { HF_RESTORE_KEY_SIZE = 96 };

/* Set `paths` and `variables` to empty objects, and zero the other members. */
struct hf_restore_words {
    /* {path: is_renamed} */
    json_t *paths;
    bool has_failed, has_unknown_variable;
    /* {name: path} of the variables that a script has assigned. */
    json_t *variables;
    /* What the preceding words have shown. `section` is the last YAML key that had nested keys. */
    char previous[HF_RESTORE_KEY_SIZE], section[HF_RESTORE_KEY_SIZE];
    /* Whose option a "-s" would be. A wrapper script or a variable can pass it on to Flink. */
    enum { HF_OPTION_OF_ANY, HF_OPTION_OF_FLINK, HF_OPTION_OF_ANOTHER_PROGRAM } owner;
    bool is_in_comment, has_client;
    /* The --savepointPath of `flink stop` is a target, unlike that of Beam and of the REST API. */
    bool has_stop;
};

/* `arg` is the struct. Takes the next word; "" ends a line. */
void hf_restore_words_take(void *arg, const char *word);
/* Parses Flink's configuration files, given as {name: text}, because words do not show every form of YAML. */
void hf_restore_words_take_files(struct hf_restore_words *s, json_t *files);

#endif
