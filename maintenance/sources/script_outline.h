/* maintenance/sources/script_outline.h: follows the commands of a pod's scripts, to find their functions and the files from
 * which they take variables. This module does no I/O. */
#ifndef HF_MAINTENANCE_SOURCES_SCRIPT_OUTLINE_H
#define HF_MAINTENANCE_SOURCES_SCRIPT_OUTLINE_H

#include "base/error.h"

#include <jansson.h>
#include <stdbool.h>

enum { HF_SCRIPT_WORD_SIZE = 256 };

/* Zeroed at first. */
struct hf_script_outline {
    /* The current command is a function, a script or a variable, so it can pass its options on to Flink. */
    bool calls_wrapper;
    /* The current command prints its arguments, as for a usage text. */
    bool is_printed;
    /* It prints them, or makes them the script's arguments. */
    bool builds_arguments;
    /* The command's name has been read. */
    bool is_in_command;
    /* A command sets variables from the output of another one. */
    bool has_evaluation;
    /* The command's name, and the last word. */
    char command[HF_SCRIPT_WORD_SIZE], previous[HF_SCRIPT_WORD_SIZE];
    /* Sets, which are NULL while they are empty. `entries` has the names of the ConfigMaps' entries, and `sourced` has paths. */
    json_t *functions, *entries, *sourced;
};

/* Takes the next word of hf_flink_settings_visit. False: no memory. */
HF_MUST_USE bool hf_script_outline_take(struct hf_script_outline *outline, const char *word);
/* Whether a script takes variables from a command, or from a file that is not in a ConfigMap. */
bool hf_script_outline_has_unread_variables(const struct hf_script_outline *outline);
void hf_script_outline_release(struct hf_script_outline *outline);

#endif
