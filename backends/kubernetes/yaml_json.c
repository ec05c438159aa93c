#include "backends/kubernetes/yaml_json.h"

#include <string.h>

enum { DEPTH_MAX = 64 }; /* of maps within maps */

static json_t *any_json(yaml_document_t *yaml, const yaml_node_t *node, bool is_typed,
                        unsigned depth, size_t *left);

static const char *scalar_json(const yaml_node_t *node)
{
    return (const char *)node->data.scalar.value; /* a text with a zero byte in it is cut there */
}

/* Without quotes, YAML writes "no value" as null, ~ or nothing. */
static bool is_null(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           (strcmp(scalar_json(node), "null") == 0 || strcmp(scalar_json(node), "~") == 0 ||
            scalar_json(node)[0] == '\0');
}

/* YAML writes numbers, true and false as JSON does. */
static json_t *typed_json(const yaml_node_t *node)
{
    json_t *value = NULL;

    if (node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE)
        value = json_loads(scalar_json(node), JSON_DECODE_ANY, NULL);
    return value != NULL ? value : json_string(scalar_json(node));
}

static json_t *list_json(yaml_document_t *yaml, const yaml_node_t *node, bool is_typed,
                         unsigned depth, size_t *left)
{
    json_t *list = json_array();
    const yaml_node_item_t *end = node->data.sequence.items.top;

    for (yaml_node_item_t *i = node->data.sequence.items.start; i < end; i++) {
        const yaml_node_t *item = yaml_document_get_node(yaml, *i);
        if (json_array_append_new(list, any_json(yaml, item, is_typed, depth + 1, left)) != 0) {
            json_decref(list);
            return NULL;
        }
    }
    return list;
}

static json_t *map_json(yaml_document_t *yaml, const yaml_node_t *node, bool is_typed,
                        unsigned depth, size_t *left)
{
    json_t *map = json_object();
    const yaml_node_pair_t *end = node->data.mapping.pairs.top;

    for (yaml_node_pair_t *pair = node->data.mapping.pairs.start; pair < end; pair++) {
        const yaml_node_t *key = yaml_document_get_node(yaml, pair->key);
        const yaml_node_t *value = yaml_document_get_node(yaml, pair->value);
        const char *name = key->type == YAML_SCALAR_NODE ? scalar_json(key) : "";
        bool typed = is_typed || strcmp(name, "extensions") == 0;
        if (json_object_set_new(map, name, any_json(yaml, value, typed, depth + 1, left)) != 0) {
            json_decref(map);
            return NULL;
        }
    }
    return map;
}

static json_t *any_json(yaml_document_t *yaml, const yaml_node_t *node, bool is_typed,
                        unsigned depth, size_t *left)
{
    size_t size = 16 + (node->type == YAML_SCALAR_NODE ? node->data.scalar.length : 0);

    if (depth > DEPTH_MAX || size > *left)
        return NULL;
    *left -= size;
    if (is_null(node))
        return json_null();
    if (node->type == YAML_SCALAR_NODE)
        return is_typed ? typed_json(node) : json_string(scalar_json(node));
    return node->type == YAML_SEQUENCE_NODE ? list_json(yaml, node, is_typed, depth, left)
                                            : map_json(yaml, node, is_typed, depth, left);
}

json_t *hf_yaml_json(yaml_document_t *yaml, const yaml_node_t *node, bool is_typed, size_t *left)
{
    return any_json(yaml, node, is_typed, 0, left);
}
