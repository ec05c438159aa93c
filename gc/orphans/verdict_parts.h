/* gc/orphans/verdict_parts.h: what the files verdict.c, verdict_jobs.c and verdict_text.c
 * share. Include gc/orphans/verdict.h elsewhere. */
#ifndef HF_GC_ORPHANS_VERDICT_PARTS_H
#define HF_GC_ORPHANS_VERDICT_PARTS_H

#include "gc/orphans/verdict.h"

enum {
    /* For a leader annotation that names no leaseDuration. */
    LEASE_DEFAULT_MS = 60 * 1000,
    MINUTE_MS = 60 * 1000,
    HOUR_MS = 60 * MINUTE_MS,
    DAY_MS = 24 * HOUR_MS,
    /* Room for a time or a duration in words. */
    SHORT_TEXT = 64,
};

/* The rows of the evidence that decide about one job, chosen by hf_verdict_take_rows.
 * All point into the evidence; NULL: there is none. */
struct hf_verdict_facts {
    /* What lets a JobManager start the job: a job graph, an execution plan or an
     * application. Plans that are marked for deletion do not count. */
    const struct hf_ev_pointer *plan;
    /* The newest checkpoint, and the newest one whose files can be read. */
    const struct hf_ev_pointer *newest;
    const struct hf_ev_pointer *readable;
    /* A pointer whose file is gone or cut off. A plan is preferred to a checkpoint, and
     * among checkpoints the newest. */
    const struct hf_ev_pointer *missing;
    /* A result that the next JobManager would find, so not one in the folder of a single
     * deployment. */
    const struct hf_ev_result *result;
    /* Flink 1.14 and older keep this in the running jobs registry, in place of results. */
    bool done;
    /* The next application of this cluster-id has this job id again. */
    bool derived;
    /* A JobManager has answered that it runs the job. */
    bool runs;
};

/* The state of one judgement. `out` decides what hf_verdict_show does: NULL collects
 * signs only, otherwise reasons are written too. */
struct hf_verdict_judge {
    const struct hf_evidence *evidence;
    uint64_t min_age_ms;
    uint64_t skew_ms;
    uint64_t now_ms;
    /* Bits 1u << enum hf_verdict_kind: the kinds that signs speak for. */
    unsigned shown;
    struct hf_verdict *out;
    /* Reasons that found no room in out->reasons. */
    size_t more;
    /* One for each of out->jobs, at the same index. Freed by hf_verdict_of. */
    struct hf_verdict_facts *facts;
};

/* gc/orphans/verdict_text.c */
/* A point in time, such as "3 Nov 2026 14:05 UTC"; "an unknown time" for 0. Returns
 * out. */
const char *hf_verdict_when(uint64_t ms, char out[SHORT_TEXT]);
/* A duration in its largest useful unit, such as "3 h". Returns out. */
const char *hf_verdict_span(uint64_t ms, char out[SHORT_TEXT]);
/* The sum of two times; UINT64_MAX, which means never, when it does not fit. */
uint64_t hf_verdict_add(uint64_t a, uint64_t b);
/* For qsort and bsearch, of texts. */
int hf_verdict_text_compare(const void *a, const void *b);
/* Adds a reason, and notes which kind of verdict it speaks for. */
HF_PRINTF(3, 4)
void hf_verdict_show(struct hf_verdict_judge *judge, enum hf_verdict_code code, const char *format,
                     ...);
/* After all other reasons: says that there were more than fit. */
void hf_verdict_show_more(struct hf_verdict_judge *judge);

/* gc/orphans/verdict_jobs.c */
/* Fills out->jobs with every id that a row names, sorted, and makes room for their
 * facts. HF_NO_MEMORY. */
enum hf_status hf_verdict_list_jobs(struct hf_verdict_judge *judge);
/* Chooses for each job the rows that decide about it. Call after hf_verdict_list_jobs. */
void hf_verdict_take_rows(struct hf_verdict_judge *judge);
/* Fills everything of the job but its text. */
void hf_verdict_judge_job(struct hf_verdict_job *job, const struct hf_verdict_facts *facts);
/* Writes job->text. Call after ownership has been decided: `orphan` makes the
 * difference between "recovered" and "revived". */
void hf_verdict_write_job(struct hf_verdict_job *job, const struct hf_verdict_facts *facts,
                          bool orphan);
/* Notes which ConfigMaps a cluster that runs has left of jobs that ended. */
void hf_verdict_tell_ended(struct hf_verdict_judge *judge);

#endif
