/* base/quarantine_reason.h: interprets the reasons that the plugin gives for a quarantine
 * (Recovery.java). */
#ifndef HF_BASE_QUARANTINE_REASON_H
#define HF_BASE_QUARANTINE_REASON_H

#include <stdbool.h>
#include <string.h>

/* The beginning of the reason of a checkpoint that the plugin retries if no other is left. */
#define HF_QUARANTINE_UNREADABLE "cannot be read"

/* The job's files may be intact, but a check before its start has found newer state or a result. The
 * reason begins with "job ID ". The verifier words its own findings of this kind in the same way. */
static inline bool hf_quarantine_is_refusal(const char *reason)
{
    return strncmp(reason, "job ", 4) == 0 && strspn(reason + 4, "0123456789abcdef") == 32 &&
           reason[36] == ' ';
}

/* The storage has failed during such a check (StorageCheck.java). */
static inline bool hf_quarantine_is_for_failed_check(const char *graph_reason)
{
    static const char storage[] = "the storage of ";

    return strncmp(graph_reason, storage, sizeof storage - 1) == 0;
}

/* Such a reason has its remedy after the first sentence, and `holdfast recover` cannot remove its cause. */
static inline bool hf_quarantine_is_for_start_check(const char *reason)
{
    return hf_quarantine_is_refusal(reason) || hf_quarantine_is_for_failed_check(reason);
}

/* The plugin also quarantines an intact job graph while it cannot read the job's checkpoint. */
static inline bool hf_quarantine_is_for_checkpoint(const char *graph_reason)
{
    static const char newest[] = "the newest checkpoint ";
    static const char storage[] = "the checkpoint storage ";

    return strncmp(graph_reason, newest, sizeof newest - 1) == 0 ||
           strncmp(graph_reason, storage, sizeof storage - 1) == 0;
}

/* Whether the quarantine of a graph shows that the job cannot be recovered now. Only a leader keeps
 * trying the storage, so without a leader the files decide. */
static inline bool hf_quarantine_is_obstacle(const char *graph_reason, bool is_led)
{
    return graph_reason[0] != '\0' &&
           (is_led || !(hf_quarantine_is_for_checkpoint(graph_reason) ||
                        hf_quarantine_is_for_failed_check(graph_reason)));
}

#endif
