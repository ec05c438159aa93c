/* maintenance/sources/restore_words.h: finds restore paths in the words of command lines, scripts and settings. It runs no
 * script. */
#ifndef HF_MAINTENANCE_SOURCES_RESTORE_WORDS_H
#define HF_MAINTENANCE_SOURCES_RESTORE_WORDS_H

#include "gc/files.h"
#include "maintenance/sources/script_outline.h"

#include <jansson.h>
#include <stdbool.h>

enum { HF_RESTORE_KEY_SIZE = 96 };

/* Set `paths` and `variables` to empty objects, and zero the other members. */
struct hf_restore_words {
    /* {path: is_renamed} */
    json_t *paths;
    bool has_failed, has_unknown_variable;
    /* A restore option has a value that a script computes, or that is in an unknown variable. */
    bool has_unknown_path;
    /* Set by the caller: no script passes a "-s" on to Flink. */
    bool has_no_wrapper;
    /* Set by the caller: no "-s" is Flink's until a word starts Flink. */
    bool lacks_flink;
    bool follows_flink;
    /* A script reads its arguments, as in "$1". */
    bool has_parameter;
    /* The current word has a variable, and the value of a restore option had one. */
    bool has_variable, has_variable_path;
    /* Of script_variables.h. */
    json_t *variables;
    /* Of script_outline.h. */
    struct hf_script_outline outline;
    /* The value of --job-id. "$": it is unknown. */
    char job_id[HF_RESTORE_KEY_SIZE];
    /* That of the last word. */
    json_t *environment;
    /* A word starts a JobManager in application mode. */
    bool has_application;
    /* The command gets further arguments from xargs. */
    bool has_xargs;
    /* What the preceding words have shown. `section` is the last YAML key that had nested keys. */
    char previous[HF_RESTORE_KEY_SIZE], section[HF_RESTORE_KEY_SIZE];
    /* What has followed `previous`: the ends of arguments, of which a line end counts as two, and a "=" or ":". */
    unsigned distance;
    bool has_separator, is_continued;
    /* Whose option a "-s" would be. A wrapper script or a variable can pass it on to Flink. */
    enum { HF_OPTION_OF_ANY, HF_OPTION_OF_FLINK, HF_OPTION_OF_ANOTHER_PROGRAM } owner;
    /* In a "$(...)" among the options of Flink's command. */
    bool is_in_substitution;
    /* The line has an assignment, so a "-s" can be in a variable with options. */
    bool is_assigned;
    enum { HF_IN_CODE, HF_IN_LINE_COMMENT, HF_IN_BLOCK_COMMENT } comment;
    bool is_in_line, has_client;
    /* The --savepointPath of `flink stop` is a target, unlike that of Beam and of the REST API. */
    bool has_stop;
};

/* `arg` is the struct. Takes the next word of hf_flink_settings_visit. */
void hf_restore_words_take(void *arg, const char *word, const json_t *environment);
/* Takes the paths among a container's arguments from `first` on that follow no unrelated option, if a script may restore from one of them. */
void hf_restore_words_take_arguments(struct hf_restore_words *s, const json_t *arguments,
                                     size_t first);
/* Parses Flink's configuration files, given as {name: text}, because words do not show every form of YAML. */
void hf_restore_words_take_files(struct hf_restore_words *s, json_t *files);
/* Call it last. It completes `has_unknown_path`, and releases what the other functions have allocated. */
void hf_restore_words_finish(struct hf_restore_words *s);
/* Whether the text can be a relative path. Placeholders and the values that templates write for "no path" cannot. */
bool hf_restore_words_is_relative(const char *text);

enum hf_restore_text { HF_RESTORE_SNAPSHOT, HF_RESTORE_DIRECTORY, HF_RESTORE_OTHER };
/* For a path that a user has stated. Writes it without quotes, trailing blanks and slashes, and "/_metadata". Only an absolute
 * path without variables or wildcards is a snapshot or a directory. */
enum hf_restore_text hf_restore_words_classify(const char *text, size_t size,
                                               char out[HF_GC_FILES_PATH_MAX]);

#endif
