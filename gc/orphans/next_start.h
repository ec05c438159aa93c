/* gc/orphans/next_start.h: what the HA metadata of an earlier cluster would do to one particular new
 * workload with the same cluster ID. A verdict covers any next start; the admission webhook knows
 * which one it is. Pure. */
#ifndef HF_GC_ORPHANS_NEXT_START_H
#define HF_GC_ORPHANS_NEXT_START_H

#include "gc/orphans/verdict.h"

enum hf_start_mode {
    HF_START_WORKLOAD, /* not of the operator; it may be a session or an application */
    HF_START_OPERATOR_SESSION,
    /* The operator first deletes the job graphs, sets a new directory for job results, and sets a
     * random job ID unless the resource has one. */
    HF_START_OPERATOR_APPLICATION,
};

struct hf_start {
    enum hf_start_mode mode;
    bool has_other_ha;  /* it sets an HA type other than Flink's Kubernetes HA */
    bool has_no_ha;     /* that type is "none" */
    bool has_savepoint; /* it names the state to start from */
    char job[33];       /* its fixed job ID, or "" */
    unsigned flink;     /* 120 for Flink 1.20; 0: unknown */
};

/* In rising order of severity. */
enum hf_start_effect {
    HF_START_UNAFFECTED,
    HF_START_IGNORES_STATE, /* the user may expect it to resume from a checkpoint, and it will not */
    HF_START_HARMED,        /* it would run old jobs, start from old state, or fail */
};

struct hf_start_finding {
    enum hf_start_effect effect;
    /* About the first job with that effect, without control characters. */
    char text[2 * HF_VERDICT_TEXT_MAX + HF_EVIDENCE_TEXT_MAX];
    size_t job_count; /* with that effect */
};

/* `verdict` is that of `evidence`. Whether the metadata has an owner is not considered. */
void hf_start_judge(const struct hf_start *start, const struct hf_evidence *evidence,
                    const struct hf_verdict *verdict, struct hf_start_finding *out);

#endif
