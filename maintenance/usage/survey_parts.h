/* maintenance/usage/survey_parts.h: the state that the steps of a survey share. Private to this
 * directory. survey.c runs the steps. */
#ifndef HF_MAINTENANCE_USAGE_SURVEY_PARTS_H
#define HF_MAINTENANCE_USAGE_SURVEY_PARTS_H

#include "base/hash_table.h"
#include "gc/sweep/checkpoints.h"
#include "maintenance/usage/records.h"
#include "maintenance/usage/survey.h"

#include <jansson.h>

enum { HF_SURVEY_HOUR_MS = 60 * 60 * 1000, HF_SURVEY_DAY_MS = 24 * HF_SURVEY_HOUR_MS };

struct hf_surveyed {
    struct hf_survey_directory is;
    struct hf_records records;
    /* TRASH: the part of the total that is deleted files. */
    struct hf_survey_sum trash;
    /* A JOB and its CHANGELOG point to each other. */
    struct hf_surveyed *partner;
    bool is_certain;
    bool has_changelog;
    bool has_state; /* anything but dstl/ */
    bool lacks_time;
    /* Another directory has the same job ID. */
    bool has_namesake;
    /* The end of the run that `result` is taken from. */
    uint64_t ended_ms;
    /* The state in which its plan has judged the files. */
    enum hf_gc_state planned_state;
    /* See hf_claim_idle_since. */
    uint64_t idle_since_ms;
    /* The highest retained checkpoint that is missing, but has a successor; 0: none. */
    uint64_t subsumed_id;
    /* One of its own checkpoints could not be read. */
    bool is_blocked;
    /* It is old enough to expire, but has the trace of a claim. */
    bool may_be_claimed;
    /* The listing lacks a file of its newest checkpoint. */
    bool may_lack_files;
    bool not_added;
    UT_hash_handle hh;
    /* The kind as it was first recognized, and the path. */
    char key[];
};

/* The roots of one job in one cluster. */
struct hf_survey_owner {
    struct hf_roots roots; /* borrowed */
    const char *name;
    /* It has a writer, and the daemon does not report that it has stopped. */
    bool may_run;
    /* The daemon reports a leader. In server mode, the daemon's roots have no writer. */
    bool is_led;
    enum hf_survey_end end;
    /* The directory that it writes to, or that has its latest checkpoint. */
    struct hf_surveyed *home;
    /* Another surveyed directory with one of its checkpoints. */
    struct hf_surveyed *lender;
    /* It has a writer or an active checkpoint, wherever that is. */
    bool has_directory;
    /* The survey has found a directory of its own, or one with its job ID. */
    bool is_surveyed;
    /* It has a checkpoint that is unreadable, or is in neither of these directories. */
    bool reaches_further;
};

struct hf_surveying {
    struct hf_survey is;
    /* Valid while the survey runs. */
    const struct hf_survey_options *options;
    /* The names of files that look like the trace of a claim, but that an expiring checkpoint references. */
    struct hf_gc_refs expiring;
    struct hf_reference_cache *cache;
    struct hf_location *top;
    /* The texts of the directories. */
    char **texts;
    size_t text_count;

    /* listing.c */
    struct hf_surveyed *by_key;
    /* JOB and CHANGELOG directories, sorted by job ID. */
    struct hf_surveyed **jobs;
    size_t job_count;
    /* "<parent>/<job>.chk-N" of each pin, as a path on the storage. */
    struct hf_gc_refs pins;
    /* Why nothing may be deleted anywhere; NULL: no such reason. */
    const char *blocked;

    /* owners.c */
    struct hf_roots roots; /* sorted by job and cluster */
    struct hf_survey_owner *owners;
    size_t owner_count;

    /* problems.c: what is known of each run, by "<directory>/<ID>". NULL: there is none. */
    json_t *runs;

    /* links.c */
    struct hf_survey_links *links;
};

#define HF_SURVEYED(directory) HF_CONTAINER_OF(directory, struct hf_surveyed, is)

/* ---------------------------------------------------------------------------- survey_parts.c */

enum hf_status hf_surveying_no_memory(struct hf_error *err);
HF_MUST_USE enum hf_status hf_surveying_go_on(const struct hf_surveying *s, struct hf_error *err);
/* A copy that lives as long as the survey. NULL: no memory. */
const char *hf_surveying_text(struct hf_surveying *s, const char *text);
/* Counts something that was not read. With `blocks`, it may reference any file. */
void hf_surveying_skip(struct hf_surveying *s, const char *why, bool blocks);
/* Whether `path` is a symbolic link to a directory outside the URI. */
bool hf_surveying_leads_outside(const struct hf_surveying *s, const char *path,
                                char out_target[HF_GC_FILES_PATH_MAX]);
/* Has the checkpoints behind such a link read. False: no memory. */
HF_MUST_USE bool hf_surveying_follow(struct hf_surveying *s, const char *path, const char *target);
/* `kind` is as hf_layout_of returns it. NULL: there is no such directory. */
struct hf_surveyed *hf_surveying_find(const struct hf_surveying *s, enum hf_survey_kind kind,
                                      struct hf_bytes path);
/* The part of a path or resolved URI below `top`; "" for `top` itself. NULL: it is outside. */
const char *hf_surveying_below(const char *top, const char *path);
/* NULL: the directory has no such checkpoint. */
struct hf_survey_checkpoint *hf_surveyed_checkpoint(const struct hf_surveyed *d, uint64_t id);

/* ---------------------------------------------------------------------------- the steps */

/* Calls `visit` for the entries below `directory` (maintenance/inventory/tree/walker.h). An unreadable
 * directory is reported as skipped; without `reports`, only the first one. */
HF_MUST_USE enum hf_status hf_survey_walk(struct hf_surveying *s, const char *directory,
                                          bool reports, hf_gc_visit visit, void *arg,
                                          struct hf_error *err);
/* Finds the directories. Only with `keeps_files` do they have records. */
HF_MUST_USE enum hf_status hf_survey_list(struct hf_surveying *s, bool keeps_files,
                                          struct hf_error *err);
/* Sets each owner's `end`, and `unread_results`. */
HF_MUST_USE enum hf_status hf_survey_find_ends(struct hf_surveying *s, struct hf_error *err);
/* Sets each directory's state, cluster and name. */
HF_MUST_USE enum hf_status hf_survey_identify(struct hf_surveying *s, struct hf_error *err);
/* Copies the roots with the directory's job ID that can affect it. */
void hf_survey_add_own_roots(const struct hf_surveying *s, const struct hf_surveyed *d,
                             struct hf_roots *out);
/* Judges the files of each job by its own checkpoints and the roots. */
HF_MUST_USE enum hf_status hf_survey_sweep_jobs(struct hf_surveying *s, struct hf_error *err);
/* Sets `may_be_claimed`, and keeps the files of those jobs. */
HF_MUST_USE enum hf_status hf_survey_keep_claimed(struct hf_surveying *s, struct hf_error *err);
/* Fills `expiring` for the jobs with `may_be_claimed`. */
HF_MUST_USE enum hf_status hf_survey_read_expiring(struct hf_surveying *s, struct hf_error *err);
/* Overrides the reasons of each job's files by the evidence on the storage. */
void hf_survey_review_jobs(struct hf_surveying *s);
/* Judges the files of all other directories. */
HF_MUST_USE enum hf_status hf_survey_judge_others(struct hf_surveying *s, struct hf_error *err);

#endif
