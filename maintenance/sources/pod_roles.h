/* maintenance/sources/pod_roles.h: what a pod runs, judged by its labels, images and arguments. This module does no I/O. */
#ifndef HF_MAINTENANCE_SOURCES_POD_ROLES_H
#define HF_MAINTENANCE_SOURCES_POD_ROLES_H

#include "gc/orphans/evidence.h"

#include <jansson.h>

/* Whether any text in this part of a PodSpec contains the word, in any case. */
bool hf_pod_spec_has(const json_t *value, const char *word);
bool hf_pod_has_job_manager(const json_t *containers);
/* Whether each container runs Holdfast's CLI, or has the image of a tool that cannot run Flink, and none sets a cluster ID. */
bool hf_pod_is_chore(const json_t *containers);
/* By the label `component`, or else by the arguments. It is unknown if those name both components or neither. */
enum hf_ev_component hf_pod_component(const json_t *labels, const json_t *containers);

#endif
