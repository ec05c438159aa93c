/* maintenance/sources/script_variables.h: the values that a word of a script can have. The order and the conditions of
 * the assignments are not known, so a word can have two values, and others that are unknown. This module does no I/O. */
#ifndef HF_MAINTENANCE_SOURCES_SCRIPT_VARIABLES_H
#define HF_MAINTENANCE_SOURCES_SCRIPT_VARIABLES_H

#include "gc/files.h"

#include <jansson.h>
#include <stdbool.h>

struct hf_script_word {
    /* The first prefers the environment, and the second the script's assignments. A value that cannot be expanded is the
     * word itself. */
    char values[2][HF_GC_FILES_PATH_MAX];
    size_t count;
    /* It can have another value. */
    bool is_computed;
    /* It uses an argument of the script, as in "$1". */
    bool has_parameter;
    /* No memory. */
    bool has_failed;
};

/* `assigned` is an object that only the functions here change. `environment` is that of hf_flink_word_visit. */
void hf_script_word_expand(json_t *assigned, const json_t *environment, const char *word,
                           struct hf_script_word *out);
/* Records an assignment to the first `size` bytes of `name`, if those are a variable's name. False: no memory. */
HF_MUST_USE bool hf_script_assign(json_t *assigned, const char *name, size_t size,
                                  const char *value, bool is_computed);

#endif
