/* daemon/tasks/slot_storages.h: the storages that a slot keeps open between its tasks, in slot->state. */
#ifndef HF_DAEMON_TASKS_SLOT_STORAGES_H
#define HF_DAEMON_TASKS_SLOT_STORAGES_H

#include "daemon/tasks/kind.h"
#include "maintenance/storage/files_by_uri.h"

/* NULL: no memory. */
struct hf_files_by_uri *hf_slot_storages(struct hf_slot *slot);
/* Call after each task. Closes the storages if too many are open. */
void hf_slot_storages_trim(struct hf_slot *slot);
/* The `release` of struct hf_task_kind. */
void hf_slot_storages_free(struct hf_slot *slot);

#endif
