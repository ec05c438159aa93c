#include "maintenance/roots/roots.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "gc/newest.h"
#include "base/memory.h"
#include "base/yarn.h"
#include "loop/background.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* In the order of their enums. These names are part of the HTTP API. */
static const char *const kinds[] = {"checkpoint", "handle", "files", "writer", "borrower"};
static const char *const states[] = {"active", "quarantined", "trash", "declared", "pinned"};

/* All texts of a root share one allocation, which begins at `uri`. */
void hf_roots_add(struct hf_roots *roots, const struct hf_root *root)
{
    struct hf_root copy = *root;
    const char **texts[] = {&copy.uri,     &copy.source, &copy.cluster,     &copy.job,
                            &copy.lender,  &copy.object, &copy.application, &copy.workload,
                            &copy.own_job, &copy.owner};
    size_t size = 0;

    hf_background_yield();
    for (size_t i = 0; i < HF_COUNT_OF(texts); i++) {
        if (*texts[i] == NULL)
            *texts[i] = "";
        size += strlen(*texts[i]) + 1;
    }
    struct hf_root *at = hf_grow(roots->at, roots->count, sizeof *at);
    if (at != NULL)
        roots->at = at;
    char *next = at != NULL ? hf_malloc(size) : NULL;
    if (next == NULL) {
        hf_roots_fail(roots, HF_NO_MEMORY, "out of memory while listing the retained checkpoints");
        return;
    }
    for (size_t i = 0; i < HF_COUNT_OF(texts); i++) {
        size_t length = strlen(*texts[i]) + 1;
        *texts[i] = memcpy(next, *texts[i], length);
        next += length;
    }
    roots->at[roots->count++] = copy;
}

bool hf_root_is_of_resource(const struct hf_root *root)
{
    return root->kind == HF_ROOT_CHECKPOINT && strcmp(root->source, "kubernetes") == 0;
}

const char *hf_root_unrelated_name(const struct hf_root *root)
{
    const char *blank = strchr(root->workload, ' ');

    return blank != NULL ? blank + 1 : root->cluster;
}

static const char *last_name(const char *cluster)
{
    const char *slash = strrchr(cluster, '/');

    return slash != NULL ? slash + 1 : cluster;
}

/* The name of a cluster on ZooKeeper omits the root that was read. */
static bool is_own_job(const char *own_job, const struct hf_root *other)
{
    const size_t source_size = strcspn(own_job, " ");
    const char *rest = own_job + source_size + 1;
    char tail[HF_ERROR_TEXT_MAX];

    if (strlen(other->source) != source_size || strncmp(own_job, other->source, source_size) != 0)
        return false;
    snprintf(tail, sizeof tail, "/%s %s", other->cluster + strspn(other->cluster, "/"), other->job);
    if (strcmp(other->source, "zookeeper") == 0 && strlen(rest) > strlen(tail))
        rest += strlen(rest) - strlen(tail);
    return strcmp(rest, tail) == 0;
}

/* A resource does not show under which namespace its cluster is registered, but a random job ID is unique. The cluster
 * ID alone counts only for a running application, because a stopped one can be the standby of another namespace. */
bool hf_root_shares_job(const struct hf_root *root, const struct hf_root *other)
{
    const bool is_resource = hf_root_is_of_resource(root);
    const bool has_job = strcmp(other->job, root->job) == 0;

    if (root->own_job != NULL && root->own_job[0] != '\0' && !HF_MUTANT(workloads_trust_any_job))
        return is_own_job(root->own_job, other);
    return (is_resource && has_job && !hf_job_id_is_fixed(root->job)) ||
           ((strcmp(other->cluster, root->cluster) == 0 ||
             (root->activity == HF_OF_RUNNING_APPLICATION &&
              strcmp(last_name(other->cluster), last_name(root->cluster)) == 0)) &&
            (has_job || (is_resource && root->job[0] == '\0')));
}

void hf_root_note_superseded(struct hf_root *root, const struct hf_roots *all)
{
    if (!hf_root_is_of_resource(root) || root->start == HF_START_NEXT ||
        HF_MUTANT(references_keep_superseded_start))
        return;
    for (size_t i = 0; i < all->count && !root->is_superseded; i++)
        root->is_superseded = all->at[i].state == HF_ROOT_ACTIVE &&
                              hf_root_has_checkpoint(&all->at[i]) &&
                              hf_root_shares_job(root, &all->at[i]);
}

const char *hf_root_application(const struct hf_root *root)
{
    if (root->application[0] != '\0' || !hf_yarn_is_cluster(root->cluster))
        return root->application;
    return last_name(root->cluster);
}

void hf_roots_add_retirement(struct hf_roots *roots, const char *run)
{
    char **all = hf_grow((void *)roots->retirements, roots->retirement_count, sizeof *all);

    if (all != NULL)
        roots->retirements = all;
    if (all != NULL && (all[roots->retirement_count] = hf_strdup(run)) != NULL)
        roots->retirement_count++;
    else
        hf_roots_fail(roots, HF_NO_MEMORY, "out of memory");
}

void hf_roots_append_retirements(struct hf_roots *roots, const struct hf_roots *more)
{
    for (size_t i = 0; i < more->retirement_count; i++)
        hf_roots_add_retirement(roots, more->retirements[i]);
    roots->lacks_retirements |= more->lacks_retirements;
}

bool hf_roots_has_retirement(const struct hf_roots *roots, const char *run)
{
    for (size_t i = 0; i < roots->retirement_count; i++) {
        if (strcmp(roots->retirements[i], run) == 0)
            return true;
    }
    return false;
}

void hf_roots_append(struct hf_roots *roots, const struct hf_roots *more)
{
    for (size_t i = 0; i < more->count; i++)
        hf_roots_add(roots, &more->at[i]);
    roots->source_count += more->source_count;
    hf_roots_append_retirements(roots, more);
    hf_services_append(&roots->services, &more->services);
    if (more->objects > roots->objects)
        roots->objects = more->objects;
    if (more->incomplete.status != HF_OK)
        hf_roots_fail(roots, more->incomplete.status, "%s", more->incomplete.text);
    hf_roots_not_checked(roots, "%s", more->not_checked);
}

void hf_roots_fail(struct hf_roots *roots, enum hf_status status, const char *format, ...)
{
    va_list args;

    if (roots->incomplete.status != HF_OK)
        return;
    va_start(args, format);
    hf_error_vset(&roots->incomplete, status, format, args);
    va_end(args);
}

void hf_roots_not_checked(struct hf_roots *roots, const char *format, ...)
{
    const size_t used = strlen(roots->not_checked);
    char text[sizeof roots->not_checked];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (strstr(roots->not_checked, text) == NULL)
        snprintf(roots->not_checked + used, sizeof roots->not_checked - used, "%s%s",
                 used > 0 ? "; " : "", text);
}

void hf_roots_expire_origins(struct hf_roots *roots, uint64_t age_ms, uint64_t wall_ms)
{
    size_t kept = 0;

    for (size_t i = 0; i < roots->count; i++) {
        const uint64_t ended_ms = roots->at[i].ended_ms;
        if (ended_ms != 0 && (wall_ms > ended_ms ? wall_ms - ended_ms : 0) >= age_ms)
            hf_free((char *)(uintptr_t)roots->at[i].uri);
        else
            roots->at[kept++] = roots->at[i];
    }
    roots->count = kept;
}

void hf_roots_release(struct hf_roots *roots)
{
    for (size_t i = 0; i < roots->count; i++)
        hf_free((char *)(uintptr_t)roots->at[i].uri);
    hf_free(roots->at);
    for (size_t i = 0; i < roots->retirement_count; i++)
        hf_free(roots->retirements[i]);
    hf_free((void *)roots->retirements);
    *roots = (struct hf_roots){.count = 0};
}

json_t *hf_root_to_json(const struct hf_root *root)
{
    json_t *entry = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:b, s:I, s:I, s:b}", "kind",
        kinds[root->kind], "state", states[root->state], "uri", root->uri, "source", root->source,
        "cluster", root->cluster, "job", root->job, "lender",
        root->lender != NULL ? root->lender : "", "object",
        root->object != NULL ? root->object : "", "checkpoint", (json_int_t)root->checkpoint,
        "has_checkpoint", hf_root_has_checkpoint(root), "started_ms", (json_int_t)root->started_ms,
        "run", (json_int_t)root->run, "self_contained", root->self_contained);

    if (root->application != NULL && root->application[0] != '\0')
        json_object_set_new(entry, "application", json_string(root->application));
    if (root->is_unverified)
        json_object_set_new(entry, "unverified", json_true());
    if (root->is_led)
        json_object_set_new(entry, "led", json_true());
    if (root->owner != NULL && root->owner[0] != '\0')
        json_object_set_new(entry, "owner", json_string(root->owner));
    if (root->ended_ms != 0)
        json_object_set_new(entry, "ended_ms", json_integer((json_int_t)root->ended_ms));
    return entry;
}

bool hf_roots_job_is_deleted(const struct hf_roots *roots, const char *cluster, const char *job)
{
    bool is_in_trash = false;

    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (root->kind == HF_ROOT_BORROWER || strcmp(root->job, job) != 0 ||
            strcmp(root->cluster, cluster) != 0)
            continue;
        if (root->state == HF_ROOT_IN_TRASH)
            is_in_trash = true;
        else if (root->state != HF_ROOT_DECLARED || strcmp(root->source, "holdfast") != 0)
            return false;
    }
    return is_in_trash;
}

const char *hf_root_text(const struct hf_root *root, char *out, size_t size)
{
    static const char *const notes[] = {"", ", quarantined", ", in the trash", ", restore path",
                                        ", pinned"};
    char what[64] = "";

    if (hf_root_has_checkpoint(root))
        snprintf(what, sizeof what, "checkpoint %" PRIu64 "%s", root->checkpoint,
                 root->job[0] != '\0' ? " of " : "");
    bool has_subject = hf_root_has_checkpoint(root) || root->job[0] != '\0';
    if (root->kind == HF_ROOT_BORROWER)
        snprintf(out, size, "the job in %s, which was restored from %s%s",
                 root->uri[0] != '\0' ? root->uri : "an unknown directory",
                 root->job[0] != '\0' ? "job " : "",
                 root->job[0] != '\0' ? root->job : root->lender);
    else if (!has_subject && strcmp(root->source, HF_SOURCE_STORAGE) == 0 &&
             root->cluster[0] != '\0')
        snprintf(out, size,
                 "cluster %s, whose HA files point to it and whose HA service was not named",
                 root->cluster);
    else if (!has_subject && root->cluster[0] == '\0')
        snprintf(out, size, "%s (%s%s)", root->uri, root->source, notes[root->state]);
    else
        snprintf(out, size, "%s%s%s%s%s%s (%s%s)", what, root->job[0] != '\0' ? "job " : "",
                 root->job, has_subject && root->cluster[0] != '\0' ? " in " : "",
                 root->cluster[0] != '\0' ? "cluster " : "", root->cluster, root->source,
                 root->ended_ms != 0
                     ? ", restore path of a job that ended before its first checkpoint"
                     : notes[root->state]);
    return out;
}

/* `count` if the name is not in the list. */
static size_t index_of(const char *const *names, size_t count, const char *name)
{
    size_t i = 0;

    while (i < count && strcmp(names[i], name) != 0)
        i++;
    return i;
}

void hf_roots_add_json(struct hf_roots *roots, const json_t *entry)
{
    size_t kind = index_of(kinds, HF_COUNT_OF(kinds), hf_json_text(entry, "kind"));
    size_t state = index_of(states, HF_COUNT_OF(states), hf_json_text(entry, "state"));
    const char *uri = json_string_value(json_object_get(entry, "uri"));
    uint64_t checkpoint = (uint64_t)hf_json_int(entry, "checkpoint");

    if (kind == HF_COUNT_OF(kinds) || state == HF_COUNT_OF(states) || uri == NULL) {
        hf_roots_fail(roots, HF_FOREIGN,
                      "the daemon lists a root that this program does not understand; use the "
                      "holdfast of the daemon's version");
        return;
    }
    hf_roots_add(roots,
                 &(struct hf_root){
                     .kind = (enum hf_root_kind)kind,
                     .state = (enum hf_root_state)state,
                     .uri = uri,
                     .source = hf_json_text(entry, "source"),
                     .cluster = hf_json_text(entry, "cluster"),
                     .job = hf_json_text(entry, "job"),
                     .application = hf_json_text(entry, "application"),
                     .owner = hf_json_text(entry, "owner"),
                     .lender = hf_json_text(entry, "lender"),
                     .object = hf_json_text(entry, "object"),
                     .checkpoint = checkpoint,
                     .is_checkpoint_zero =
                         checkpoint == 0 && json_is_true(json_object_get(entry, "has_checkpoint")),
                     .started_ms = (uint64_t)hf_json_int(entry, "started_ms"),
                     .ended_ms = (uint64_t)hf_json_int(entry, "ended_ms"),
                     .run = (uint64_t)hf_json_int(entry, "run"),
                     .is_unverified = json_is_true(json_object_get(entry, "unverified")),
                     .is_led = json_is_true(json_object_get(entry, "led")),
                     .self_contained = json_is_true(json_object_get(entry, "self_contained")),
                 });
}
