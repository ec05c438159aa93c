/* Finds out which job a directory belongs to, and its state. The roots of each job are read once,
 * which shows the job's directories and fills the cache for the sweeps that follow. */
#include "maintenance/usage/survey_parts.h"

#include "base/text.h"
#include "base/uri.h"
#include "gc/formats/job_name.h"
#include "gc/newest.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/file_source.h"

#include <stdlib.h>
#include <string.h>

enum { JOB_NAME_SIZE = 256 };

/* ---------------------------------------------------------------------------- roots */

/* The survey reads the checkpoints below its URI itself, and knows which of them have expired. */
static bool is_surveyed_borrower(const struct hf_surveying *s, const struct hf_root *root)
{
    struct hf_location location;

    if (root->kind != HF_ROOT_BORROWER || root->uri[0] == '\0' ||
        !hf_location_init(&location, root->uri))
        return false;
    bool is_below = hf_surveying_below(s->top->resolved, location.resolved) != NULL;
    hf_location_release(&location);
    return is_below;
}

static int by_owner(const void *a, const void *b)
{
    const struct hf_root *one = a;
    const struct hf_root *other = b;
    int order = strcmp(one->job, other->job);

    if (order == 0)
        order = (one->kind == HF_ROOT_BORROWER) - (other->kind == HF_ROOT_BORROWER);
    return order != 0 ? order : strcmp(one->cluster, other->cluster);
}

static enum hf_status group_roots(struct hf_surveying *s, struct hf_error *err)
{
    const struct hf_roots *given = s->options->roots;

    for (size_t i = 0; given != NULL && i < given->count; i++) {
        if (!is_surveyed_borrower(s, &given->at[i]) && given->at[i].workload[0] == '\0')
            hf_roots_add(&s->roots, &given->at[i]);
    }
    s->owners = hf_calloc(s->roots.count + 1, sizeof *s->owners);
    if (s->owners == NULL || s->roots.incomplete.status != HF_OK)
        return hf_surveying_no_memory(err);
    if (s->roots.count > 0)
        qsort(s->roots.at, s->roots.count, sizeof *s->roots.at, by_owner);
    for (size_t i = 0; i < s->roots.count; i++) {
        struct hf_root *root = &s->roots.at[i];
        if (i == 0 || by_owner(root - 1, root) != 0)
            s->owners[s->owner_count++] = (struct hf_survey_owner){.roots.at = root, .name = ""};
        struct hf_survey_owner *owner = &s->owners[s->owner_count - 1];
        owner->roots.count++;
        owner->may_run = owner->may_run || root->kind == HF_ROOT_WRITER;
    }
    return HF_OK;
}

struct placing {
    struct hf_surveying *s;
    struct hf_survey_owner *owner;
};

static struct hf_surveyed *directory_at(const struct hf_surveying *s, const char *uri)
{
    struct hf_location location;
    struct hf_surveyed *d = NULL;

    if (!hf_location_init(&location, uri))
        return NULL;
    const char *path = hf_surveying_below(s->top->resolved, location.resolved);
    if (path != NULL)
        d = hf_surveying_find(s, HF_SURVEY_JOB, HF_BYTES_OF_STRING(path));
    if (path != NULL && d == NULL)
        d = hf_surveying_find(s, HF_SURVEY_CHECKPOINTS, HF_BYTES_OF_STRING(path));
    hf_location_release(&location);
    return d;
}

static void on_root(void *arg, const struct hf_root *root)
{
    const struct placing *p = arg;
    struct hf_survey_owner *owner = p->owner;
    char directory[HF_GC_FILES_PATH_MAX] = "";
    uint64_t id = 0;

    if (root->kind != HF_ROOT_WRITER && root->kind != HF_ROOT_CHECKPOINT)
        return;
    bool is_spelled = hf_location_spell(HF_BYTES_OF_STRING(root->uri), directory);
    if (root->kind == HF_ROOT_CHECKPOINT) {
        if (strcmp(hf_location_name(directory), "_metadata") == 0)
            hf_location_parent(directory, directory);
        if (strncmp(hf_location_name(directory), "savepoint-", 10) == 0)
            return;
        if (hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(directory)), &id))
            hf_location_parent(directory, directory);
    }
    struct hf_surveyed *d = is_spelled ? directory_at(p->s, directory) : NULL;
    bool is_own =
        root->kind == HF_ROOT_WRITER ||
        (root->state != HF_ROOT_DECLARED && strcmp(hf_location_name(directory), root->job) == 0);
    owner->has_directory = owner->has_directory || is_own;
    if (d != NULL && is_own && owner->home == NULL)
        owner->home = d;
    else if (d != NULL && d != owner->home && owner->lender == NULL)
        owner->lender = d;
    else if (d == NULL || (d != owner->home && d != owner->lender))
        owner->reaches_further = true;
}

/* Flink's own HA has the name only in the job graph. A name that cannot be read is unknown. */
static void read_name(struct hf_surveying *s, struct hf_survey_owner *owner)
{
    for (size_t i = 0; owner->name[0] == '\0' && i < owner->roots.count; i++) {
        const struct hf_root *root = &owner->roots.at[i];
        char name[JOB_NAME_SIZE];
        struct hf_file_source file;
        struct hf_error ignored;
        if (root->kind != HF_ROOT_HANDLE || hf_root_has_checkpoint(root) || root->uri[0] == '\0' ||
            hf_file_source_open(&file, s->options->storages, root->uri, 0, &ignored) != HF_OK)
            continue;
        if (hf_job_name_stream(&file.source, name, sizeof name) == HF_OK)
            owner->name = hf_text_or(hf_surveying_text(s, name), "");
        hf_file_source_close(&file);
    }
}

static int by_directorys_job(const void *job, const void *d)
{
    return strcmp(job, (*(struct hf_surveyed *const *)d)->is.job);
}

static bool has_directory_of(const struct hf_surveying *s, const char *job)
{
    return bsearch(job, (const void *)s->jobs, s->job_count, sizeof *s->jobs, by_directorys_job) !=
           NULL;
}

static enum hf_status place_owner(void *arg, size_t index, struct hf_error *err)
{
    struct hf_surveying *s = arg;
    struct placing p = {s, &s->owners[index]};
    char nowhere[HF_GC_FILES_PATH_MAX];
    const char *scope = nowhere;
    struct hf_references *references = NULL;
    const struct hf_references_options options = {.storages = s->options->storages,
                                                  .scope = &scope,
                                                  .scope_count = 1,
                                                  .cache = s->cache,
                                                  .go_on = s->options->go_on,
                                                  .arg = s->options->arg,
                                                  .on_root = on_root,
                                                  .on_root_arg = &p};

    enum hf_status status = hf_gc_path_in(nowhere, err, s->is.uri, ".holdfast/no-such-job");
    if (status == HF_OK)
        status = hf_references_read(&p.owner->roots, &options, &references, err);
    if (status != HF_OK)
        return status;
    if (p.owner->roots.at[0].kind == HF_ROOT_BORROWER ||
        hf_references_unknown(references).kind != HF_NOT_NEEDED ||
        hf_references_not_checked(references)[0] != '\0')
        p.owner->reaches_further = true;
    /* The sweep of a job reads only some of the roots. */
    for (size_t i = 0; p.owner->reaches_further && i < p.owner->roots.count; i++)
        hf_root_note_superseded(&p.owner->roots.at[i], &s->roots);
    hf_references_free(references);
    p.owner->is_surveyed = p.owner->home != NULL || has_directory_of(s, p.owner->roots.at[0].job);
    if (p.owner->is_surveyed)
        read_name(s, p.owner);
    return HF_OK;
}

static int by_owners_job(const void *job, const void *owner)
{
    return strcmp(job, ((const struct hf_survey_owner *)owner)->roots.at[0].job);
}

/* The owners with a job ID are those from the result up to *out_end. */
static size_t owners_of(const struct hf_surveying *s, const char *job, size_t *out_end)
{
    size_t first = hf_search(job, s->owners, s->owner_count, sizeof *s->owners, by_owners_job);

    for (*out_end = first;
         *out_end < s->owner_count && by_owners_job(job, &s->owners[*out_end]) == 0;)
        (*out_end)++;
    return first;
}

/* Many applications may have one job ID. What the checkpoints of the others reference here is known
 * from their own directories. */
void hf_survey_add_own_roots(const struct hf_surveying *s, const struct hf_surveyed *d,
                             struct hf_roots *out)
{
    size_t end;

    for (size_t i = owners_of(s, d->is.job, &end); i < end; i++) {
        const struct hf_survey_owner *owner = &s->owners[i];
        if (owner->home == NULL || owner->home == d || owner->lender == d || owner->reaches_further)
            hf_roots_append(out, &owner->roots);
    }
}

/* ---------------------------------------------------------------------------- states */

static void take_owner(struct hf_surveying *s, struct hf_surveyed *d,
                       const struct hf_survey_owner *owner)
{
    if (d->is.state == HF_SURVEY_UNKNOWN || owner->end < d->is.end)
        d->is.end = owner->end;
    if (d->is.state == HF_SURVEY_RUNNING)
        return;
    d->is.state = owner->may_run ? HF_SURVEY_RUNNING : HF_SURVEY_SUSPENDED;
    d->is.cluster = hf_text_or(hf_surveying_text(s, owner->roots.at[0].cluster), "");
    d->is.name = owner->name;
}

static bool is_quiet(const struct hf_surveying *s, const struct hf_surveyed *d)
{
    const uint64_t age = s->options->has_min_age ? s->options->min_age_ms : HF_SURVEY_HOUR_MS;

    return !d->lacks_time && d->is.last_write_ms <= s->is.now_ms &&
           s->is.now_ms - d->is.last_write_ms >= age;
}

/* For a directory that is no owner's home. A directory without checkpoints may hold the changelog of
 * a job, or its files behind an entropy key. */
static void identify_by_id(struct hf_surveying *s, struct hf_surveyed *d)
{
    const struct hf_roots *given = s->options->roots;
    const struct hf_survey_owner *only = NULL;
    size_t count = 0;
    size_t end;

    for (size_t i = owners_of(s, d->is.job, &end); i < end; i++) {
        if (s->owners[i].roots.at[0].kind != HF_ROOT_BORROWER) {
            only = &s->owners[i];
            count++;
        }
    }
    if (count == 1 && (!d->has_namesake || (only->home != NULL && d->is.checkpoint_count == 0)) &&
        (!only->has_directory || strspn(d->is.job, "0") < HF_GC_JOB_SIZE))
        take_owner(s, d, only);
    if (count > 0 || !(s->options->is_without_ha || (given != NULL && given->source_count > 0)))
        return;
    if (is_quiet(s, d))
        d->is.state = HF_SURVEY_ENDED;
    else
        d->is.holds = HF_SURVEY_WITHIN_MIN_AGE;
}

static void set_state(struct hf_survey_directory *d, enum hf_survey_state state)
{
    d->state = state;
    d->holds = 0;
}

void hf_survey_known_job_set_state(struct hf_survey_known_job *job, const char *state, bool is_led)
{
    static const char *const at_rest[] = {"no leader", "stopped", "quarantined", "failed"};
    bool is_suspended = !is_led && (strcmp(state, "no graph") == 0 || strcmp(state, "ending") == 0);

    for (size_t i = 0; i < HF_COUNT_OF(at_rest); i++)
        is_suspended = is_suspended || strcmp(state, at_rest[i]) == 0;
    job->has_ended = strcmp(state, "ended") == 0;
    job->is_ending = strcmp(state, "ending") == 0;
    job->state = is_suspended                                      ? HF_SURVEY_SUSPENDED
                 : job->has_ended || strcmp(state, "unknown") == 0 ? HF_SURVEY_UNKNOWN
                                                                   : HF_SURVEY_RUNNING;
}

/* Of the daemon's declared roots, only those of its observed history have a checkpoint ID and a run. */
static bool is_only_observed(const struct hf_roots *roots)
{
    for (const struct hf_root *root = roots->at; root < roots->at + roots->count; root++) {
        if (root->kind != HF_ROOT_CHECKPOINT || root->state != HF_ROOT_DECLARED ||
            strcmp(root->source, "holdfast") != 0 || !hf_root_has_checkpoint(root) ||
            root->run == 0)
            return false;
    }
    return true;
}

/* A job on the plugin has a writer until it ends, because a JobManager may start at any time. */
static void note_stopped(struct hf_surveying *s, const struct hf_survey_known_job *known)
{
    size_t end;

    for (size_t i = owners_of(s, known->job, &end); i < end; i++) {
        const struct hf_roots *roots = &s->owners[i].roots;
        bool is_same = known->state == HF_SURVEY_SUSPENDED;
        for (size_t k = 0; is_same && k < roots->count; k++)
            is_same = roots->at[k].kind != HF_ROOT_WRITER ||
                      (strcmp(roots->at[k].source, "holdfast") == 0 &&
                       strcmp(roots->at[k].cluster, known->cluster) == 0);
        s->owners[i].may_run = s->owners[i].may_run && !is_same;
        if (strcmp(roots->at[0].cluster, known->cluster) != 0)
            continue;
        if (known->has_ended && is_only_observed(roots))
            s->owners[i].end = HF_SURVEY_OBSERVED;
        if (known->is_run)
            continue;
        s->owners[i].is_led |= known->state == HF_SURVEY_RUNNING;
        if (known->is_ending)
            s->owners[i].end = HF_SURVEY_ENDING;
    }
}

static void take_known(struct hf_surveying *s, const struct hf_survey_known_job *known)
{
    size_t i = hf_search(known->job, (const void *)s->jobs, s->job_count, sizeof *s->jobs,
                         by_directorys_job);

    for (; i < s->job_count && strcmp(s->jobs[i]->is.job, known->job) == 0; i++) {
        struct hf_survey_directory *d = &s->jobs[i]->is;
        bool is_unique = !s->jobs[i]->has_namesake || s->jobs[i]->partner != NULL;
        if (known->is_run) {
            if (d->name[0] == '\0' &&
                (d->cluster[0] == '\0' ? is_unique : strcmp(d->cluster, known->cluster) == 0))
                d->name = hf_text_or(hf_surveying_text(s, known->name), "");
            continue;
        }
        if (hf_survey_is_unlisted(d) && !known->has_ended) {
            set_state(d, is_unique ? known->state : HF_SURVEY_UNKNOWN);
            d->end = is_unique && known->is_ending ? HF_SURVEY_ENDING : HF_SURVEY_MAY_RESUME;
        }
        if (d->cluster[0] == '\0' && is_unique)
            d->cluster = hf_text_or(hf_surveying_text(s, known->cluster), "");
        if (strcmp(d->cluster, known->cluster) != 0)
            continue;
        if (d->end >= HF_SURVEY_DELETED && known->state == HF_SURVEY_RUNNING)
            d->end = HF_SURVEY_MAY_RESUME;
        if (d->state == HF_SURVEY_SUSPENDED && known->state == HF_SURVEY_RUNNING)
            d->state = HF_SURVEY_RUNNING;
        if (d->state == HF_SURVEY_SUSPENDED && known->is_abandoned && d->note[0] == '\0')
            d->note = HF_SURVEY_ABANDONED_NOTE;
        if (known->name[0] != '\0')
            d->name = hf_text_or(hf_surveying_text(s, known->name), "");
    }
}

/* Many clusters have a fixed ID, so only the recorded directory identifies such a run. */
static struct hf_surveyed *directory_of_run(const struct hf_surveying *s,
                                            const struct hf_survey_known_job *run)
{
    struct hf_surveyed *const *found = (struct hf_surveyed *const *)bsearch(
        run->job, (const void *)s->jobs, s->job_count, sizeof *s->jobs, by_directorys_job);
    char uri[HF_GC_FILES_PATH_MAX];

    if (found == NULL)
        return NULL;
    if (!(*found)->has_namesake && !hf_job_id_is_fixed(run->job))
        return *found;
    struct hf_surveyed *d =
        run->directory[0] != '\0' && hf_location_spell(HF_BYTES_OF_STRING(run->directory), uri)
            ? directory_at(s, uri)
            : NULL;
    return d != NULL && strcmp(d->is.job, run->job) == 0 ? d : NULL;
}

/* A checkpoint from after the end is that of a later run, possibly on another HA service. */
static void take_result(struct hf_surveying *s, const struct hf_survey_known_job *run)
{
    struct hf_surveyed *d = run->ended_ms != 0 ? directory_of_run(s, run) : NULL;

    if (d == NULL || !hf_survey_is_unlisted(&d->is) || run->ended_ms <= d->ended_ms ||
        (d->is.newest != NULL ? d->is.newest->written_ms : d->is.last_write_ms) >
            run->ended_ms + HF_NEWEST_SAME_TIME_MS)
        return;
    d->ended_ms = run->ended_ms;
    d->is.result = hf_text_or(hf_surveying_text(s, run->status), "");
    if (run->name[0] != '\0')
        d->is.name = hf_text_or(hf_surveying_text(s, run->name), "");
}

/* A job that no source lists may be on the service that was not read, and may use any savepoint. */
static void check_sources(struct hf_surveying *s)
{
    struct hf_error *why = &s->is.unread_source;
    bool may_expire = false;

    for (size_t i = 0; i < s->is.count; i++) {
        const struct hf_survey_directory *d = s->is.directories[i];
        may_expire = may_expire || d->state == HF_SURVEY_ENDED || d->kind == HF_SURVEY_SAVEPOINT;
    }
    if (s->options->check_sources == NULL || !may_expire ||
        (hf_services_are_none(&s->is.services) && !s->options->is_without_ha))
        return;
    why->status = s->options->check_sources(&s->is, why);
    for (size_t i = 0; why->status != HF_OK && i < s->job_count; i++) {
        struct hf_survey_directory *d = &s->jobs[i]->is;
        if (hf_survey_is_unlisted(d)) {
            set_state(d, HF_SURVEY_UNKNOWN);
            d->note = why->text;
        }
    }
}

/* A cluster without jobs has no roots, so a cluster is never known to have ended. */
static enum hf_status identify_clusters(struct hf_surveying *s, struct hf_error *err)
{
    struct hf_gc_refs running;
    struct hf_gc_refs listed[HF_SURVEY_DELETED + 1]; /* by enum hf_survey_end */
    enum hf_status status = HF_OK;

    hf_gc_refs_init(&running, HF_GC_REFS_MAX);
    for (size_t end = 0; end < HF_COUNT_OF(listed); end++)
        hf_gc_refs_init(&listed[end], HF_GC_REFS_MAX);
    for (size_t i = 0; status == HF_OK && i < s->owner_count; i++) {
        const char *id = hf_location_name(s->owners[i].roots.at[0].cluster);
        if (s->owners[i].roots.at[0].kind != HF_ROOT_BORROWER &&
            s->owners[i].end != HF_SURVEY_OBSERVED)
            status = hf_gc_refs_add(s->owners[i].may_run ? &running : &listed[s->owners[i].end],
                                    HF_BYTES_OF_STRING(id));
    }
    for (size_t i = 0; status == HF_OK && i < s->is.count; i++) {
        struct hf_survey_directory *d = s->is.directories[i];
        if (d->kind != HF_SURVEY_HA && d->kind != HF_SURVEY_RESULTS)
            continue;
        const struct hf_bytes id = HF_BYTES_OF_STRING(hf_location_name(d->cluster));
        d->state = hf_gc_refs_has(&running, id) ? HF_SURVEY_RUNNING : HF_SURVEY_UNKNOWN;
        for (size_t end = 0; d->state == HF_SURVEY_UNKNOWN && end < HF_COUNT_OF(listed); end++) {
            if (hf_gc_refs_has(&listed[end], id)) {
                d->state = HF_SURVEY_SUSPENDED;
                d->end = (enum hf_survey_end)end;
            }
        }
    }
    hf_gc_refs_release(&running);
    for (size_t end = 0; end < HF_COUNT_OF(listed); end++)
        hf_gc_refs_release(&listed[end]);
    return status == HF_OK ? HF_OK : hf_surveying_no_memory(err);
}

enum hf_status hf_survey_identify(struct hf_surveying *s, struct hf_error *err)
{
    enum hf_status status = group_roots(s, err);

    if (status == HF_OK)
        status = hf_concurrent_each(s->owner_count, place_owner, s, err);
    if (status != HF_OK)
        return status;
    for (size_t i = 0; i < s->options->known_count; i++)
        note_stopped(s, &s->options->known[i]);
    status = hf_survey_find_ends(s, err);
    if (status != HF_OK)
        return status;
    for (size_t i = 0; i < s->owner_count; i++) {
        if (s->owners[i].home != NULL)
            take_owner(s, s->owners[i].home, &s->owners[i]);
    }
    for (size_t i = 0; i < s->job_count; i++) {
        if (s->jobs[i]->is.state == HF_SURVEY_UNKNOWN)
            identify_by_id(s, s->jobs[i]);
    }
    for (size_t i = 0; i < s->options->known_count; i++)
        take_known(s, &s->options->known[i]);
    /* A job that has written its changelog recently has not ended, and the other way round. */
    for (size_t i = 0; i < s->job_count; i++) {
        struct hf_surveyed *d = s->jobs[i];
        if (d->partner != NULL && d->is.state == HF_SURVEY_ENDED) {
            d->is.state = d->partner->is.state;
            d->is.holds = d->partner->is.holds;
        }
    }
    for (size_t i = 0; i < s->job_count; i++) {
        if (s->jobs[i]->is.end == HF_SURVEY_OBSERVED)
            s->jobs[i]->is.note = HF_SURVEY_OBSERVED_NOTE;
    }
    for (size_t i = 0; i < s->options->known_count; i++)
        take_result(s, &s->options->known[i]);
    check_sources(s);
    return identify_clusters(s, err);
}
