/* store/catalog_events.h: the events (store/events.h) of clusters on the plugin. Pure.
 *
 * Each function adds to the transaction that a function of store/catalog.h has filled. */
#ifndef HF_STORE_CATALOG_EVENTS_H
#define HF_STORE_CATALOG_EVENTS_H

#include "store/catalog.h"

/* The job ID in the name of a JobMaster's component. NULL: it is another component. */
const char *hf_component_job(const char *component);
/* After hf_catalog_publish. A JobMaster publishes its address once it has loaded the job's
 * checkpoints and quarantined the unreadable ones, so the list shows what the job resumes from. */
void hf_catalog_publish_events(struct hf_edit e, const char *job, uint64_t wall_ms);
/* After hf_catalog_commit. */
void hf_catalog_commit_events(struct hf_edit e, const char *job,
                              const struct hf_checkpoint_info *checkpoint, uint64_t wall_ms);

#endif
