/* cli/checkpoints/known_fallbacks.h: asks the daemon where fallback records may be (maintenance/roots/fallbacks.h). */
#ifndef HF_CLI_CHECKPOINTS_KNOWN_FALLBACKS_H
#define HF_CLI_CHECKPOINTS_KNOWN_FALLBACKS_H

#include "cli/common/cli.h"
#include "maintenance/roots/fallbacks.h"

struct hf_known_fallbacks {
    struct hf_fallbacks is;
    /* The answers of GET /v1/clusters and GET /v1/runs. An older daemon has no runs. */
    json_t *clusters;
    json_t *runs;
    struct hf_files_by_uri storages;
    struct hf_config *config;
};

/* `uri` is the directory that the command cleans. Free the result also after a failure. */
HF_MUST_USE enum hf_status hf_known_fallbacks_load(struct hf_cli *cli, const char *uri,
                                                   const struct hf_roots *roots,
                                                   struct hf_known_fallbacks **out,
                                                   struct hf_error *err);
void hf_known_fallbacks_free(struct hf_known_fallbacks *known); /* accepts NULL */

#endif
