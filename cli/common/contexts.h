/* cli/common/contexts.h: which installation a command is about. Options come first, then the environment
 * (HOLDFAST_ENDPOINT and others), then the context that is in use: settings with a name, kept in
 * $XDG_CONFIG_HOME/holdfast/contexts.yaml.
 *
 *   current: prod
 *   contexts:
 *     prod:
 *       endpoint: https://hf-0:7070,https://hf-1:7070
 *       namespace: flink
 *       token-file: ~/ops.token
 *       storage: [s3://bucket/flink]
 *       ha-services: [holdfast, "zookeeper:zk:2181"] */
#ifndef HF_CLI_COMMON_CONTEXTS_H
#define HF_CLI_COMMON_CONTEXTS_H

#include "cli/common/cli.h"

enum { HF_CONTEXTS_PATH_SIZE = 4096 + 32 };
/* The path of the file, which need not exist. HF_NOT_FOUND: $HOME is not set. */
HF_MUST_USE enum hf_status hf_contexts_path(char out[HF_CONTEXTS_PATH_SIZE], struct hf_error *err);
/* A context of the loaded file. NULL, with HF_NOT_FOUND in err: there is no such context. */
const json_t *hf_contexts_find(const json_t *contexts, const char *name, struct hf_error *err);

/* Reads the file: YAML or JSON, in any encoding of Unicode. A file that is not there has no
 * contexts. The caller frees the object, which always has an object "contexts". HF_INVALID: err
 * names the file and what is wrong in it. */
HF_MUST_USE enum hf_status hf_contexts_load(json_t **out_contexts, struct hf_error *err);
/* Writes the file anew, readable for its owner alone; at no moment is there half a file. Comments
 * in it are lost. */
HF_MUST_USE enum hf_status hf_contexts_save(const json_t *contexts, struct hf_error *err);

/* Splits "http://a:7070,http://b:7070" into cli->endpoints, in the place of what is there. False:
 * it is no such list. */
bool hf_cli_endpoints_take(struct hf_cli *cli, const char *text);
/* Fills what no option has set from the environment and the context. HF_INVALID, HF_NOT_FOUND:
 * one of them is wrong, and err says which. */
HF_MUST_USE enum hf_status hf_cli_installation_take(struct hf_cli *cli, struct hf_error *err);

#endif
