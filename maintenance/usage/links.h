/* maintenance/usage/links.h: reads the checkpoints and savepoints of a survey into the collector
 * (maintenance/roots/stored_roots.h). Private to this directory. */
#ifndef HF_MAINTENANCE_USAGE_LINKS_H
#define HF_MAINTENANCE_USAGE_LINKS_H

#include "maintenance/usage/survey_parts.h"

/* Call when the states are known. A job that unexplained HA files reference does not count as ended. */
HF_MUST_USE enum hf_status hf_survey_links_open(struct hf_surveying *s, struct hf_error *err);
void hf_survey_links_close(struct hf_surveying *s);

/* Reads the checkpoint in the directory `folder`, which belongs to `d` or, with NULL, to no surveyed
 * directory. If `plan` is not NULL, the checkpoint is marked in it as kept. An unreadable checkpoint
 * is recorded, and is not a failure. HF_NOT_FOUND: it has been deleted. */
HF_MUST_USE enum hf_status hf_survey_links_read(struct hf_surveying *s, struct hf_surveyed *d,
                                                const char *folder,
                                                const struct hf_gc_checkpoint *checkpoint,
                                                struct hf_gc_plan *plan, struct hf_error *err);
/* Reads the listed checkpoints of `d` that are not discarded. If one has been deleted meanwhile, or
 * with `lists_again`, it lists the directory until it has read all of them. */
HF_MUST_USE enum hf_status hf_survey_links_read_all(struct hf_surveying *s, struct hf_surveyed *d,
                                                    bool lists_again, struct hf_gc_plan *plan,
                                                    struct hf_error *err);
/* Call after the jobs were swept. Reads all remaining checkpoints and savepoints. */
HF_MUST_USE enum hf_status hf_survey_links_complete(struct hf_surveying *s, struct hf_error *err);
/* Call last. An expired job whose files are kept also keeps its checkpoints, so this reads them. */
HF_MUST_USE enum hf_status hf_survey_links_read_blocked(struct hf_surveying *s,
                                                        struct hf_error *err);

/* Returns the note for a directory that the unexplained HA files of this cluster keep. The survey reports the first one. */
const char *hf_survey_links_explain(struct hf_surveying *s, const char *cluster);
/* What was read. */
struct hf_stored_roots *hf_survey_links_stored(const struct hf_surveying *s);

#endif
