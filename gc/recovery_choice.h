/* gc/recovery_choice.h: which of a job's checkpoints in the daemon a JobManager with the plugin tries
 * first (Recovery.java). It is the highest ID that is not quarantined. If there is none, it is the highest
 * that was quarantined as unreadable. Pure. */
#ifndef HF_GC_RECOVERY_CHOICE_H
#define HF_GC_RECOVERY_CHOICE_H

#include "base/bytes.h"
#include "base/quarantine_reason.h"

/* The best that was offered so far. */
enum hf_recovery_choice { HF_RECOVERS_NOTHING, HF_RECOVERS_BY_RETRY, HF_RECOVERS_NORMALLY };

/* Call for each checkpoint in the order of IDs, with the reason of its quarantine. True: it replaces
 * the one that was chosen before. */
static inline bool hf_recovery_choice_offer(enum hf_recovery_choice *choice,
                                            struct hf_bytes quarantined)
{
    if (quarantined.size == 0)
        *choice = HF_RECOVERS_NORMALLY;
    else if (*choice != HF_RECOVERS_NORMALLY &&
             hf_bytes_start_with(quarantined, HF_BYTES_OF_STRING(HF_QUARANTINE_UNREADABLE)))
        *choice = HF_RECOVERS_BY_RETRY;
    else
        return false;
    return true;
}

#endif
