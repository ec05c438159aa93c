/* cli/common/flink_compose.h: the Flink options of a service in a Compose file, as the entry point
 * of Flink's image reads them from FLINK_PROPERTIES and from the command. */
#ifndef HF_CLI_COMMON_FLINK_COMPOSE_H
#define HF_CLI_COMMON_FLINK_COMPOSE_H

#include <jansson.h>
#include <stdbool.h>

enum hf_compose_role {
    HF_COMPOSE_OTHER,
    /* It has FLINK_PROPERTIES, and its command does not show what it runs. */
    HF_COMPOSE_FLINK,
    HF_COMPOSE_JOBMANAGER,
    HF_COMPOSE_TASKMANAGER,
};
enum hf_compose_role hf_compose_role(const json_t *service);

/* The version in the tag of a Flink image, as 120 for "flink:1.20.1-java17"; 0: not known. */
int hf_compose_flink_version(const json_t *service);

/* The options as an object of strings, for the caller to release; NULL: no memory. out_unknown: NULL,
 * or a constant text that says why the file does not determine the options. */
json_t *hf_compose_options(const json_t *service, const char **out_unknown);

/* The containers (flink_volumes.h) of the cluster whose JobManager is the service `name` of this
 * Compose file, for the caller to release. */
json_t *hf_compose_containers(const json_t *document, const char *name);

#endif
