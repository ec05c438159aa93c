/* cli/context_sources.h: turns the HA services of the context into options of a command, as its
 * row's `context_sources` says. docs/reference/cli.md has the rules. */
#ifndef HF_CLI_CONTEXT_SOURCES_H
#define HF_CLI_CONTEXT_SOURCES_H

#include "cli/common/cli.h"

/* Supplies the address of a source that the command line names only by its kind. Call it before
 * hf_ha_source_take. */
HF_MUST_USE enum hf_status hf_cli_context_addresses_take(struct hf_cli *cli, struct hf_error *err);

/* Call it after the rules are checked, because a context never makes a command line invalid. It may
 * ask the daemon whether it has the command's cluster. */
void hf_cli_context_sources_take(struct hf_cli *cli);

#endif
