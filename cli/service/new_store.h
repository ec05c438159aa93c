/* cli/service/new_store.h: the advice after a command that has created a metadata store from another one. */
#ifndef HF_CLI_SERVICE_NEW_STORE_H
#define HF_CLI_SERVICE_NEW_STORE_H

#include "cli/common/command.h"

/* `original` is the ID of the other store. */
void hf_print_new_store_advice(struct hf_cli *cli, const char *original);

#endif
