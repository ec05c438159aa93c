/* daemon/tasks/directory_owners.h: infers from the run records which team owns a job's directory, for an
 * access file with several teams and no `folder` rule. A team is a namespace. The rules are in
 * docs/operations/security.md. Loop thread only. */
#ifndef HF_DAEMON_TASKS_DIRECTORY_OWNERS_H
#define HF_DAEMON_TASKS_DIRECTORY_OWNERS_H

#include "rpc/service.h"

/* Appends the value of hf_confinement.owners, or nothing for another kind of access file. It omits the namespaces
 * of `except`, which are patterns as in hf_identity, or "". False: no memory. */
HF_MUST_USE bool hf_directory_owners_append(struct hf_service *service, const char *except,
                                            struct hf_buf *out);
/* The value of hf_confinement.team. */
uint64_t hf_directory_team(const char *ns);

/* Frees service->owners. Accepts NULL. */
void hf_directory_owners_free(struct hf_directory_owners *owners);

#endif
