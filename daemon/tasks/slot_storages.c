#include "daemon/tasks/slot_storages.h"

#include "base/memory.h"

enum { OPEN_STORAGES_MAX = 2 };

struct hf_files_by_uri *hf_slot_storages(struct hf_slot *slot)
{
    if (slot->state == NULL)
        slot->state = hf_calloc(1, sizeof(struct hf_files_by_uri));
    struct hf_files_by_uri *storages = slot->state;
    if (storages != NULL)
        storages->config = slot->config;
    return storages;
}

void hf_slot_storages_trim(struct hf_slot *slot)
{
    hf_files_by_uri_trim(slot->state, OPEN_STORAGES_MAX);
}

void hf_slot_storages_free(struct hf_slot *slot)
{
    if (slot->state != NULL)
        hf_files_by_uri_release(slot->state);
    hf_free(slot->state);
}
