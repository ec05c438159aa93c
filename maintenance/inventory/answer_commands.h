/* maintenance/inventory/answer_commands.h: adds the member "command", as a line for a shell, to an entry
 * of answer.h, its "put_back" and its "runs". */
#ifndef HF_MAINTENANCE_INVENTORY_ANSWER_COMMANDS_H
#define HF_MAINTENANCE_INVENTORY_ANSWER_COMMANDS_H

#include "base/bytes.h"

#include <jansson.h>

struct hf_command_context {
    /* The directory that was searched, and the cluster that the user has named. Both may be NULL. */
    const char *directory;
    const char *cluster;
    /* "put_back" gets a command. */
    bool names_put_back;
    /* They append the user's options. The first may be NULL. */
    void (*add_kubectl_options)(const void *arg, struct hf_buf *line);
    void (*add_recover_options)(const void *arg, bool is_directory, struct hf_buf *line);
    const void *arg;
};

void hf_answer_add_commands(json_t *entry, const struct hf_command_context *context);

#endif
