#include "maintenance/sweep/target_roots.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/sweep/discard_identity.h"
#include "maintenance/sweep/needs.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

static enum hf_status ids_add(uint64_t **ids, size_t *count, uint64_t id, struct hf_error *err)
{
    if (hf_gc_ids_have(*ids, *count, id))
        return HF_OK;
    uint64_t *more = hf_grow(*ids, *count, sizeof *more);
    if (more == NULL)
        return no_memory(err);
    *ids = more;
    more[(*count)++] = id;
    return HF_OK;
}

/* Splits "<directory>/chk-N" or "<directory>/chk-N/_metadata". */
static bool split_checkpoint(const char *uri, char directory[HF_GC_FILES_PATH_MAX],
                             uint64_t *out_id)
{
    if (!hf_location_spell(HF_BYTES_OF_STRING(uri), directory))
        return false;
    if (strcmp(hf_location_name(directory), "_metadata") == 0)
        hf_location_parent(directory, directory);
    if (!hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(directory)), out_id))
        return false;
    hf_location_parent(directory, directory);
    return true;
}

/* Compares a directory with the target's. id: a checkpoint that is expected in both, or 0. */
static enum hf_status compare(const struct hf_gc_needs *needs, const char *directory, uint64_t id,
                              enum hf_location_match *out, struct hf_error *err)
{
    struct hf_location other;
    char witness[64];

    *out = HF_LOCATION_DIFFERENT;
    if (!hf_location_may_be_in(directory, &needs->here))
        return HF_OK;
    if (!hf_location_init(&other, directory))
        return no_memory(err);
    snprintf(witness, sizeof witness, "chk-%" PRIu64 "/_metadata", id);
    *out = hf_location_compare(needs->storages, &needs->here, &other, id != 0 ? witness : NULL);
    if (*out == HF_LOCATION_PERHAPS && needs->registered.spelled != NULL &&
        strcmp(other.spelled, needs->registered.spelled) == 0)
        *out = HF_LOCATION_SAME;
    hf_location_release(&other);
    return HF_OK;
}

/* ---------------------------------------------------------------------------- discards */

struct search {
    const struct hf_gc_target *target;
    const char *directory;
    struct hf_need *need;
};

static enum hf_status stop_at_needed(void *arg, const struct hf_gc_entry *entry)
{
    const struct search *s = arg;
    char path[HF_GC_FILES_PATH_MAX];

    if (hf_gc_path(path, NULL, "%s/%s", s->directory, entry->path) != HF_OK)
        return HF_OK;
    *s->need = hf_references_find_path(s->target->needs->references, s->target->uri, path);
    return s->need->kind == HF_NOT_NEEDED ? HF_OK : HF_EXISTS;
}

/* Sets *need if a root uses a file in chk-<id> that it knows only by name. */
static enum hf_status find_misplaced(const struct hf_gc_target *target, uint64_t id,
                                     struct hf_need *need, struct hf_error *err)
{
    struct hf_gc_files *files = target->sweep.files;
    char directory[HF_GC_FILES_PATH_MAX];
    struct search search = {target, directory, need};
    struct hf_error why = {0};

    enum hf_status status = hf_gc_path(directory, &why, "%s/chk-%" PRIu64, target->roots[0], id);
    if (status == HF_OK)
        status = files->ops->list(files, directory, false, stop_at_needed, &search, &why);
    if (status == HF_OK || status == HF_EXISTS || status == HF_NOT_FOUND)
        return HF_OK;
    return hf_error_set(err, status, "%s", why.text);
}

enum hf_status hf_gc_target_add_discard(struct hf_gc_target *target, struct hf_gc_discard *discard,
                                        struct hf_error *err)
{
    struct hf_gc_needs *needs = target->needs;
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_location_match match = HF_LOCATION_DIFFERENT;
    uint64_t id = 0;
    enum hf_status status = HF_OK;

    discard->result = HF_GC_DISCARD_ELSEWHERE;
    if (!split_checkpoint(discard->uri, path, &id))
        return HF_OK;
    status = compare(needs, path, id, &match, err);
    if (status != HF_OK || (match != HF_LOCATION_SAME && !HF_MUTANT(gc_discard_by_number)))
        return status;
    status = hf_gc_path(path, err, "%s/chk-%" PRIu64 "/_metadata", needs->here.spelled, id);
    if (status != HF_OK)
        return status;
    discard->need = hf_references_find(needs->references, path);
    if (discard->need.kind == HF_NOT_NEEDED &&
        hf_references_have_misplaced_files(needs->references))
        status = find_misplaced(target, id, &discard->need, err);
    if (status != HF_OK)
        return status;
    discard->result = HF_GC_DISCARD_HELD;
    if (discard->need.kind != HF_NOT_NEEDED && !HF_MUTANT(gc_discards_a_root))
        return HF_OK;
    discard->result = HF_GC_DISCARD_ACCEPTED;
    struct hf_gc_limit *limits = hf_grow(needs->limits, needs->limit_count, sizeof *limits);
    if (limits == NULL)
        return no_memory(err);
    needs->limits = limits;
    struct hf_gc_limit *limit = &limits[needs->limit_count++];
    *limit = (struct hf_gc_limit){.id = id, .written_by_ms = discard->written_by_ms};
    hf_text_copy(limit->state_id, sizeof limit->state_id, hf_text_or(discard->state_id, ""));
    status = hf_gc_discard_prepare(target, limit, err);
    return status == HF_OK ? ids_add(&target->discards, &target->discard_count, id, err) : status;
}

/* ---------------------------------------------------------------------------- roots */

/* A root of a running job that is, or may be, in the target's directory. */
struct resident {
    const struct hf_root *root; /* in filling.copies, at the same index */
    enum hf_location_match match;
    uint64_t id;
    bool is_owners;
    bool is_present; /* a checkpoint whose _metadata was seen here */
};

struct filling {
    struct hf_gc_target *target;
    const struct hf_gc_target_facts *facts;
    struct hf_roots copies;
    struct resident *residents;
    enum hf_status status;
    struct hf_error *err;
};

static bool is_owners(const struct hf_gc_target_facts *facts, const struct hf_root *root)
{
    return facts->cluster != NULL && strcmp(root->cluster, facts->cluster) == 0 &&
           strcmp(root->job, facts->job) == 0 &&
           (facts->source == NULL || strcmp(root->source, facts->source) == 0);
}

static void note_newest(struct hf_gc_target *target, const struct hf_root *root)
{
    if (root->checkpoint <= target->newest_listed)
        return;
    target->newest_listed = root->checkpoint;
    target->sweep.settings.begun_ms = root->started_ms;
}

static void on_root(void *arg, const struct hf_root *root)
{
    struct filling *f = arg;
    struct resident resident = {.is_owners = is_owners(f->facts, root)};
    char directory[HF_GC_FILES_PATH_MAX];

    f->target->needs->has_recorded_claim |= hf_claim_is_recorded(root, f->target->uri);
    if (f->status != HF_OK || root->state != HF_ROOT_ACTIVE)
        return;
    if (resident.is_owners && root->kind == HF_ROOT_CHECKPOINT)
        note_newest(f->target, root);
    if (root->kind == HF_ROOT_WRITER ? !hf_location_spell(HF_BYTES_OF_STRING(root->uri), directory)
                                     : root->kind != HF_ROOT_CHECKPOINT ||
                                           !split_checkpoint(root->uri, directory, &resident.id))
        return;
    f->status = compare(f->target->needs, directory, resident.id, &resident.match, f->err);
    if (f->status != HF_OK || resident.match == HF_LOCATION_DIFFERENT)
        return;
    struct resident *all = hf_grow(f->residents, f->copies.count, sizeof *all);
    if (all != NULL) {
        f->residents = all;
        all[f->copies.count] = resident;
        hf_roots_add(&f->copies, root);
    }
    if (all == NULL || f->copies.incomplete.status != HF_OK)
        f->status = no_memory(f->err);
}

static bool is_same_job(const struct hf_root *a, const struct hf_root *b)
{
    return strcmp(a->cluster, b->cluster) == 0 && strcmp(a->job, b->job) == 0;
}

/* A directory that is only perhaps the target's counts if a checkpoint of its job is present. */
static bool writes_here(const struct filling *f, const struct resident *writer)
{
    if (writer->root->kind != HF_ROOT_WRITER)
        return false;
    for (size_t i = 0; writer->match != HF_LOCATION_SAME && i < f->copies.count; i++) {
        const struct resident *other = &f->residents[i];
        if (other->is_present && other->match == HF_LOCATION_PERHAPS &&
            is_same_job(other->root, writer->root))
            return true;
    }
    return writer->match == HF_LOCATION_SAME;
}

/* A checkpoint that its job still goes on from has to be read, so the sweep fails without it. The
 * others are read if they are present. */
static bool is_required(const struct filling *f, const struct resident *checkpoint)
{
    if (checkpoint->match != HF_LOCATION_SAME)
        return false;
    for (size_t i = 0; !checkpoint->is_owners && i < f->copies.count; i++) {
        const struct resident *writer = &f->residents[i];
        if (writer->root->kind == HF_ROOT_WRITER && writer->match == HF_LOCATION_SAME &&
            is_same_job(writer->root, checkpoint->root))
            return true;
    }
    return checkpoint->is_owners;
}

static enum hf_status list_checkpoint(struct filling *f, struct resident *checkpoint)
{
    struct hf_gc_target *target = f->target;
    struct hf_gc_files *files = target->sweep.files;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    enum hf_status status = HF_OK;

    if (!is_required(f, checkpoint)) {
        status = hf_gc_path(path, f->err, "%s/chk-%" PRIu64 "/_metadata", target->roots[0],
                            checkpoint->id);
        if (status == HF_OK)
            status = files->ops->stat(files, path, &entry, f->err);
        if (status != HF_OK)
            return status == HF_NOT_FOUND ? HF_OK : status;
        checkpoint->is_present = true;
    }
    if (f->facts->cluster == NULL)
        note_newest(target, checkpoint->root);
    return ids_add(&target->sweep.listed, &target->sweep.listed_count, checkpoint->id, f->err);
}

/* Ages count from the start of one job's newest checkpoint, which says nothing about what another
 * job is writing. */
static enum hf_status take_writers(struct filling *f)
{
    struct hf_gc_target *target = f->target;
    const char *cluster = f->facts->cluster;

    for (size_t i = 0; i < f->copies.count; i++) {
        const struct resident *writer = &f->residents[i];
        if (writer->is_owners || !writes_here(f, writer) || HF_MUTANT(gc_ignores_writers))
            continue;
        target->sweep.settings.state = HF_GC_RUNNING;
        hf_root_text(writer->root, target->writer, sizeof target->writer);
        if (cluster == NULL)
            cluster = writer->root->cluster;
        else if (strcmp(cluster, writer->root->cluster) != 0)
            snprintf(target->shared_with, sizeof target->shared_with, "%s",
                     hf_text_or(writer->root->cluster, "(hidden)"));
    }
    if (target->shared_with[0] == '\0' || f->facts->goal != HF_GC_SWEEP)
        return HF_OK;
    return hf_error_set(
        f->err, HF_CONFLICT,
        "a job of another cluster also writes to %.300s; the directory is not swept "
        "until one of the jobs has ended",
        target->uri);
}

static enum hf_status read_references(struct filling *f)
{
    struct hf_gc_target *target = f->target;
    hf_auto_free struct hf_gc_scope_uris *scope = NULL;
    struct hf_references_options options;

    enum hf_status status = hf_gc_needs_options(target, &scope, &options, f->err);
    if (status != HF_OK)
        return status;
    if (!hf_location_init(&target->needs->here, scope->uris[0]) ||
        (f->facts->registered_uri != NULL &&
         !hf_location_init(&target->needs->registered, f->facts->registered_uri)))
        return no_memory(f->err);
    options.finds_misplaced_files = f->facts->finds_misplaced_files;
    options.cache = f->facts->cache;
    options.loans =
        f->facts->stored != NULL ? hf_stored_roots_loans(f->facts->stored) : f->facts->loans;
    options.on_root = on_root;
    options.on_root_arg = f;
    status = hf_references_read(f->facts->roots, &options, &target->needs->references, f->err);
    return status != HF_OK ? status : f->status;
}

enum hf_status hf_gc_target_fill(struct hf_gc_target *target,
                                 const struct hf_gc_target_facts *facts, struct hf_error *err)
{
    struct filling f = {.target = target, .facts = facts, .err = err};

    hf_assert(target->needs == NULL && target->sweep.root_count > 0);
    target->needs = hf_calloc(1, sizeof *target->needs);
    if (target->needs == NULL)
        return no_memory(err);
    target->needs->storages = facts->storages;
    target->needs->registrations = facts->registrations;
    target->needs->stored = facts->stored;
    target->needs->goal = facts->goal;
    target->needs->is_unclaimed = facts->is_unclaimed;
    target->needs->unknown.cause = "";
    hf_gc_refs_init(&target->needs->unlisted_merged, HF_GC_REFS_MAX);
    enum hf_status status = read_references(&f);
    for (size_t i = 0; status == HF_OK && i < f.copies.count; i++)
        f.residents[i].root = &f.copies.at[i];
    for (size_t i = 0; status == HF_OK && i < f.copies.count; i++) {
        if (f.residents[i].root->kind == HF_ROOT_CHECKPOINT)
            status = list_checkpoint(&f, &f.residents[i]);
    }
    if (status == HF_OK)
        status = take_writers(&f);
    for (size_t i = 0; status == HF_OK && i < facts->discard_count; i++)
        status = hf_gc_target_add_discard(target, &facts->discards[i], err);
    hf_roots_release(&f.copies);
    hf_free(f.residents);
    return status;
}
