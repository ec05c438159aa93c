/* maintenance/inventory/daemon_search.h: the daemon as a source of job_search.h, for `holdfast recover`
 * and GET /v1/recover. namespace_ NULL: all namespaces. All calls block. */
#ifndef HF_MAINTENANCE_INVENTORY_DAEMON_SEARCH_H
#define HF_MAINTENANCE_INVENTORY_DAEMON_SEARCH_H

#include "maintenance/inventory/job_search.h"

/* Adds the daemon's records of runs and its mirror to the inventory. Writes the mirror's URI, or "". */
HF_MUST_USE enum hf_status hf_daemon_records_load(struct hf_inventory *inventory,
                                                  const struct hf_daemon_api *api,
                                                  const char *namespace_,
                                                  char out_mirror[HF_GC_FILES_PATH_MAX],
                                                  struct hf_error *err);
/* Then visits the matching jobs and runs. */
HF_MUST_USE enum hf_status hf_daemon_search(struct hf_job_search *search,
                                            const struct hf_daemon_api *api, const char *namespace_,
                                            struct hf_error *err);
/* Changes the state in the answer to "deleted" if the job is in the daemon's trash, and adds a note with
 * the undo, followed by `options`. Not every token may list the trash. */
void hf_daemon_note_deletion(const struct hf_daemon_api *api, const char *options, json_t *answer);

#endif
