/* backends/kubernetes/yaml_json.h: turns a part of a YAML document into JSON, so that what reads
 * objects of Kubernetes needs to know no YAML. */
#ifndef HF_BACKENDS_KUBERNETES_YAML_JSON_H
#define HF_BACKENDS_KUBERNETES_YAML_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <yaml.h>

/* The node with all below it. is_typed: numbers, true and false keep their types. Else they become
 * texts, except below a key `extensions`, which programs of kubeconfigs read as JSON.
 *
 * *left is the memory that the tree may still take: aliases can make a small file a huge tree, or
 * one without an end. It goes down with each call, so one amount can bound several trees. NULL: no
 * memory, nested too deeply, or *left is used up. Else the caller releases the value, which borrows
 * nothing from the document. */
json_t *hf_yaml_json(yaml_document_t *yaml, const yaml_node_t *node, bool is_typed, size_t *left);

#endif
