/* cli/common/follow_up.h: the options of a command that another command suggests, such as its undo.
 * The suggested command must have the same effect for a user without this context, environment and
 * working directory, so it spells out their values. */
#ifndef HF_CLI_COMMON_FOLLOW_UP_H
#define HF_CLI_COMMON_FOLLOW_UP_H

#include "base/bytes.h"
#include "cli/common/cli.h"

enum hf_access_kind {
    HF_ACCESS_DAEMON = 1,
    HF_ACCESS_STORAGE = 2,    /* also ZooKeeper's login and the state directory */
    HF_ACCESS_KUBERNETES = 4, /* only for a command that has used Kubernetes */
    HF_ACCESS_SOURCES =
        8, /* every HA source and storage root that protects files, with its access */
};

/* Appends " --NAME VALUE" for each value in effect that provides a kind of access in the mask
 * `access`. */
void hf_cli_access_add(const struct hf_cli *cli, unsigned access, struct hf_buf *line);
enum { HF_CLI_ACCESS_SIZE = 32 * 1024 };
/* Writes these options. Returns `out`. */
const char *hf_cli_access_text(const struct hf_cli *cli, unsigned access,
                               char out[HF_CLI_ACCESS_SIZE]);
/* Prints these options, and ends the line. */
void hf_cli_access_print(const struct hf_cli *cli, unsigned access, FILE *out);

/* Appends the kubeconfig and the context in effect. NULL stands for the default. Without
 * has_one_context, the command uses several contexts, so none is appended. */
void hf_cli_kubernetes_add(const char *kubeconfig, const char *context, bool has_one_context,
                           struct hf_buf *line);

/* Appends " --OPTION VALUE", or nothing if the value is NULL. */
void hf_cli_option_add(struct hf_buf *line, const char *option, const char *value);
/* The same for a URI or a path, which becomes absolute. A pipe cannot be read again, so its value is
 * "FILE". */
void hf_cli_location_add(struct hf_buf *line, const char *option, const char *location);
/* Appends those of the named options that are set. `names` is separated by spaces. */
void hf_cli_options_add(const struct hf_cli *cli, const char *names, struct hf_buf *line);

#endif
