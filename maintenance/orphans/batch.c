/* A batch has two phases.
 *
 * 1. For each cluster: archive it, check that it is still orphaned, and delete its objects. One
 *    more scan serves as that check for all clusters until it expires. In between, each cluster
 *    gets a lookup of its usual owners by name, and a hit causes a new scan. A JobManager that has
 *    started makes the conditional deletion fail.
 * 2. For all clusters concurrently: delete their files. The roots no longer contain any cluster of
 *    the batch, so one reading of them serves all.
 *
 * A kill leaves at most one cluster half deleted, and archives without the mark "cleaned". The next
 * batch finishes those. */
#include "maintenance/orphans/orphans_parts.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "maintenance/orphans/root_cache.h"
#include "maintenance/sources/flink_kubernetes.h"
#include "maintenance/storage/concurrent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------------------------- items */

struct hf_batch_item *hf_orphans_batch_add(struct hf_orphans_batch *batch, const char *name)
{
    struct hf_batch_item *items = hf_grow(batch->items, batch->count, sizeof *items);

    if (items == NULL)
        return NULL;
    batch->items = items;
    items[batch->count] = (struct hf_batch_item){.name = hf_strdup(name), .index = SIZE_MAX};
    return items[batch->count].name != NULL ? &items[batch->count++] : NULL;
}

void hf_orphans_batch_release(struct hf_orphans_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++)
        hf_free(batch->items[i].name);
    hf_free(batch->items);
    json_decref(batch->unfinished);
    batch->unfinished = NULL;
    batch->items = NULL;
    batch->count = 0;
}

void hf_batch_item_end(struct hf_batch_item *item, enum hf_status status)
{
    item->outcome = status == HF_OK                                  ? HF_BATCH_DONE
                    : status == HF_CONFLICT || status == HF_CANCELED ? HF_BATCH_SKIPPED
                                                                     : HF_BATCH_FAILED;
    item->why.status = status;
    if (status == HF_OK)
        item->why.text[0] = '\0';
}

enum hf_status hf_orphans_batch_open(struct hf_orphans *o, const struct hf_batch_item *item,
                                     struct hf_cleanup *c, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_archive archive;
    enum hf_status status = hf_gc_store_path(&o->store, "archives", item->archive, "", path, err);

    if (status == HF_OK)
        status = hf_archive_open(&archive, path, HF_ARCHIVE_CLEAN_UP, err);
    return status == HF_OK ? hf_orphans_cleanup_of(o, &archive, c, err) : status;
}

void hf_orphans_batch_progress(const struct hf_orphans_batch *batch, const char *what, size_t done)
{
    if (batch->progress != NULL)
        batch->progress(batch->arg, what, done, batch->count);
}

/* SIZE_MAX: the scan has not found the cluster. */
static size_t index_of(const struct hf_orphans *o, const struct hf_orphans_batch *batch,
                       const char *name)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    const char *id = hf_orphans_split(batch->on_zookeeper, name, namespace_);
    size_t index;

    return hf_orphans_find(o, namespace_, id, &index) ? index : SIZE_MAX;
}

/* Nothing but the wait for a second scan keeps such a cluster from being orphaned. */
static bool is_unconfirmed(const struct hf_verdict *verdict)
{
    return verdict->kind == HF_VERDICT_UNKNOWN && verdict->again_ms != 0;
}

static enum hf_status not_orphaned(const struct hf_verdict *verdict, const char *what,
                                   struct hf_error *err)
{
    return hf_error_set(err, HF_CONFLICT, "%s (%s): %s", what, hf_verdict_name(verdict->kind),
                        hf_orphans_first_reason(verdict));
}

/* HF_CONFLICT: the cluster of an interrupted clean-up has an owner, or may have one. A half-deleted
 * cluster has changed, so it cannot have the verdict of an orphan. `owners` is the result of
 * hf_orphans_absent_owners for the clusters that the scan has not found. */
static enum hf_status check_ownerless(const struct hf_orphans *o, size_t index,
                                      const json_t *owners, const char *name, struct hf_error *err)
{
    const char *owner = json_string_value(json_object_get(owners, name));

    if (index == SIZE_MAX)
        return owner == NULL || HF_MUTANT(resume_skips_owners_without_metadata)
                   ? HF_OK
                   : hf_error_set(err, HF_CONFLICT, "it is not orphaned: %s", owner);
    return o->verdicts[index].orphan || is_unconfirmed(&o->verdicts[index]) ||
                   HF_MUTANT(batch_resumes_owned_cluster)
               ? HF_OK
               : not_orphaned(&o->verdicts[index], "it is not orphaned", err);
}

/* ----------------------------------------------------------------------------------- plan */

struct planner {
    struct hf_orphans *orphans;
    struct hf_orphans_batch *batch;
    json_t *names;        /* of the items */
    const json_t *owners; /* see check_ownerless */
};

static struct hf_batch_item *plan_item(struct planner *p, const char *name, size_t index,
                                       const char *verdict)
{
    struct hf_batch_item *item = json_object_set_new_nocheck(p->names, name, json_true()) == 0
                                     ? hf_orphans_batch_add(p->batch, name)
                                     : NULL;

    if (item != NULL) {
        item->index = index;
        snprintf(item->verdict, sizeof item->verdict, "%s", verdict);
    }
    return item;
}

/* Whether the scan would have found the cluster. */
static bool is_in_scope(const struct planner *p, const char *name)
{
    const struct hf_orphans_settings *s = &p->orphans->settings;
    char its[HF_KUBE_NAMESPACE_MAX + 1];
    char scanned[HF_KUBE_NAMESPACE_MAX + 1];
    bool is_scanned = p->batch->on_zookeeper || s->namespace_ == NULL;

    (void)hf_orphans_split(p->batch->on_zookeeper, name, its);
    for (const char *at = s->namespace_; !is_scanned && hf_kube_next_namespace(&at, scanned);)
        is_scanned = strcmp(its, scanned) == 0;
    return is_scanned && (s->only == NULL || json_object_get(s->only, name) != NULL);
}

/* What is left of the objects of an archive. */
struct remainder {
    size_t archived;
    size_t existing;
    /* An object of the cluster is not in the archive, or has another version there. */
    bool has_changed;
};

/* evidence NULL: the cluster has no HA metadata. */
static struct remainder remainder_of(const struct hf_evidence *evidence, const json_t *manifest)
{
    json_auto_t *archived = json_object();
    const json_t *ref;
    size_t i;

    json_array_foreach(json_object_get(manifest, "objects"), i, ref)
    {
        const char *path = hf_json_text(ref, "path");
        json_object_set(archived, path[0] != '\0' ? path : hf_json_text(ref, "name"),
                        (json_t *)(uintptr_t)ref);
    }
    struct remainder left = {.archived = json_object_size(archived)};
    for (i = 0; evidence != NULL && i < evidence->count_object; i++) {
        const struct hf_ev_object *object = &evidence->rows_object[i];
        bool is_znode = evidence->cluster.backend == HF_EV_ZOOKEEPER;
        if (!hf_orphans_removes(object))
            continue;
        ref = json_object_get(archived, object->name);
        bool exists = ref != NULL &&
                      (is_znode ? hf_json_int(ref, "created_zxid") == strtoll(object->uid, NULL, 10)
                                : strcmp(hf_json_text(ref, "uid"), object->uid) == 0);
        bool has_version =
            is_znode ? hf_json_int(ref, "version") == strtoll(object->version, NULL, 10)
                     : strcmp(hf_json_text(ref, "resource_version"), object->version) == 0;
        left.existing += exists;
        left.has_changed |= !exists || !has_version;
    }
    return left;
}

/* Collects the interrupted clean-ups in the scope of the scan as [{id, manifest, is_last}], and the
 * names of their clusters that the scan has not found. False: no memory. */
static bool find_interrupted(const struct planner *p, json_t *out, json_t *out_absent)
{
    const struct hf_orphans *o = p->orphans;
    json_auto_t *ids = hf_archive_ids(&o->store);
    bool ok = ids != NULL;

    for (size_t i = 0; ok && i < json_array_size(ids); i++) {
        const char *id = json_string_value(json_array_get(ids, i));
        struct hf_archive archive = {0};
        if (hf_gc_store_path(&o->store, "archives", id, "", archive.path, NULL) != HF_OK ||
            !hf_archive_is_interrupted(&archive))
            continue;
        json_auto_t *manifest = hf_archive_manifest(archive.path);
        const char *name = hf_json_text(manifest, "cluster");
        if (hf_json_int(manifest, "version") != HF_ARCHIVE_CLEAN_UP ||
            !hf_orphans_is_store(o, p->batch->on_zookeeper, hf_json_text(manifest, "store")) ||
            !is_in_scope(p, name))
            continue;
        ok = json_array_append_new(out, json_pack("{s:s, s:O, s:b}", "id", id, "manifest", manifest,
                                                  "is_last", hf_archive_has(&archive, "last"))) ==
                 0 &&
             (index_of(o, p->batch, name) != SIZE_MAX ||
              json_array_append_new(out_absent, json_string(name)) == 0);
    }
    return ok;
}

static enum hf_status check_resumable(const struct planner *p, const json_t *interrupted,
                                      size_t index, const struct remainder *left,
                                      struct hf_error *err)
{
    const struct hf_orphans *o = p->orphans;
    const char *name = hf_json_text(json_object_get(interrupted, "manifest"), "cluster");
    char batch[HF_GC_ID_SIZE];

    if (index == SIZE_MAX && !json_is_true(json_object_get(interrupted, "is_last")))
        return hf_error_set(err, HF_NOT_FOUND,
                            "none of its remaining HA metadata was found, so this may be another "
                            "server at the same address");
    if (check_ownerless(o, index, p->owners, name, err) != HF_OK)
        return err->status;
    if (left->has_changed)
        return hf_error_set(err, HF_CONFLICT, "its HA metadata has changed since");
    if (index != SIZE_MAX && left->existing == left->archived &&
        (!o->verdicts[index].orphan || !hf_orphans_is_older(o, index, p->batch->older_than_ms)))
        return hf_error_set(err, HF_CONFLICT, "nothing was deleted, and it must be kept now");
    if (!p->batch->only_resumes &&
        hf_archive_member_of(hf_json_text(interrupted, "id"), batch) == 0)
        return hf_error_set(err, HF_CONFLICT,
                            "only the command that was interrupted can finish it");
    return HF_OK;
}

/* An archive that cannot be finished is left for an undo. False: no memory. */
static bool plan_interrupted(struct planner *p, const json_t *interrupted)
{
    const struct hf_orphans *o = p->orphans;
    const json_t *manifest = json_object_get(interrupted, "manifest");
    const char *name = hf_json_text(manifest, "cluster");
    const char *id = hf_json_text(interrupted, "id");
    size_t index = index_of(o, p->batch, name);
    const struct remainder left =
        remainder_of(index != SIZE_MAX ? o->evidences[index] : NULL, manifest);
    /* One transaction deletes all znodes, after the mark "last". */
    bool has_deleted =
        left.existing < left.archived &&
        (!p->batch->on_zookeeper || json_is_true(json_object_get(interrupted, "is_last")));
    struct hf_error why = {0};

    if (json_object_get(p->names, name) != NULL)
        return true;
    enum hf_status status = check_resumable(p, interrupted, index, &left, &why);
    /* Without any HA metadata, a later clean-up has usually deleted the rest. */
    if (status == HF_NOT_FOUND ? !p->batch->only_resumes : status != HF_OK && !has_deleted)
        return true;
    if (status != HF_OK)
        return json_array_append_new(p->batch->unfinished,
                                     json_pack("{s:s, s:s, s:o}", "cluster", name, "archive", id,
                                               "reason", json_string_nocheck(why.text))) == 0;
    struct hf_batch_item *item = plan_item(p, name, index, hf_json_text(manifest, "verdict"));
    if (item == NULL)
        return false;
    item->is_resumed = true;
    item->has_deleted = has_deleted;
    item->objects = left.existing;
    snprintf(item->archive, sizeof item->archive, "%s", id);
    return true;
}

/* A concurrent task. The archive also lists the files whose pointers are already deleted. */
static enum hf_status count_resumed_files(void *arg, size_t index, struct hf_error *err)
{
    const struct planner *p = arg;
    struct hf_batch_item *item = &p->batch->items[index];
    char path[HF_GC_FILES_PATH_MAX];
    const json_t *ref;
    size_t i;

    if (hf_gc_store_path(&p->orphans->store, "archives", item->archive, "", path, err) != HF_OK)
        return err->status;
    json_auto_t *manifest = hf_archive_manifest(path);
    if (p->orphans->settings.keeps_files || json_is_true(json_object_get(manifest, "keeps_files")))
        return HF_OK;
    json_array_foreach(json_object_get(manifest, "files"), i, ref)
    {
        struct hf_gc_entry entry;
        struct hf_error ignored;
        if (!hf_archive_is_kept(ref) ||
            hf_files_by_uri_look(&p->orphans->places, hf_json_text(ref, "uri"), &entry, &ignored) ==
                HF_NOT_FOUND)
            continue;
        item->files++;
        item->bytes += (uint64_t)hf_json_int(ref, "size");
    }
    return HF_OK;
}

static void skip(struct hf_batch_item *item, enum hf_status status, const char *why)
{
    item->outcome = HF_BATCH_SKIPPED;
    hf_error_set(&item->why, status, "%s", why);
}

/* False: no memory. */
static bool plan_scanned(struct planner *p, size_t index)
{
    const struct hf_evidence *evidence = p->orphans->evidences[index];
    const struct hf_verdict *verdict = &p->orphans->verdicts[index];
    bool is_old = hf_orphans_is_older(p->orphans, index, p->batch->older_than_ms) ||
                  HF_MUTANT(batch_ignores_age);
    char name[HF_ORPHANS_NAME_SIZE];

    hf_orphans_name(&evidence->cluster, name);
    if ((evidence->cluster.backend == HF_EV_ZOOKEEPER) != p->batch->on_zookeeper ||
        json_object_get(p->names, name) != NULL)
        return true;
    if (p->orphans->settings.only == NULL && !(verdict->orphan && is_old)) {
        p->batch->young_count += verdict->orphan;
        p->batch->unconfirmed_count += is_old && is_unconfirmed(verdict);
        return true;
    }
    struct hf_batch_item *item = plan_item(p, name, index, hf_verdict_name(verdict->kind));
    if (item != NULL && !verdict->orphan)
        hf_batch_item_end(item, not_orphaned(verdict, "it is not orphaned", &item->why));
    else if (item != NULL && !is_old)
        skip(item, HF_CONFLICT, "it ran or changed more recently than --older-than allows");
    else if (item != NULL && hf_orphans_check_namespace(p->orphans, index, &item->why) != HF_OK)
        item->outcome = HF_BATCH_SKIPPED;
    return item != NULL;
}

enum hf_status hf_orphans_batch_plan(struct hf_orphans *o, struct hf_orphans_batch *batch,
                                     struct hf_error *err)
{
    json_auto_t *interrupted = json_array();
    json_auto_t *absent = json_array();
    json_auto_t *names = json_object();
    struct planner p = {o, batch, names, NULL};
    bool ok = find_interrupted(&p, interrupted, absent);
    json_auto_t *owners = hf_orphans_absent_owners(o, batch->on_zookeeper, absent, true);
    const char *name;
    json_t *value;

    p.owners = owners;
    batch->unfinished = json_array();
    ok = ok && owners != NULL;
    for (size_t i = 0; ok && i < json_array_size(interrupted); i++)
        ok = plan_interrupted(&p, json_array_get(interrupted, i));
    if (ok && hf_concurrent_each(batch->count, count_resumed_files, &p, err) != HF_OK)
        return err->status;
    if (ok && batch->only_resumes)
        return HF_OK;
    for (size_t i = 0; ok && i < o->count; i++)
        ok = plan_scanned(&p, i);
    json_object_foreach((json_t *)(uintptr_t)o->settings.only, name, value)
    {
        if (!ok || json_object_get(names, name) != NULL)
            continue;
        struct hf_batch_item *item =
            plan_item(&p, name, SIZE_MAX, hf_verdict_name(HF_VERDICT_NOTHING));
        ok = item != NULL;
        if (ok && check_ownerless(o, SIZE_MAX, owners, name, &item->why) != HF_OK)
            item->outcome = HF_BATCH_SKIPPED;
        else if (ok)
            skip(item, HF_NOT_FOUND, "no HA metadata was found");
    }
    return ok ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory while planning");
}

/* -------------------------------------------------------------------------------- objects */

struct run {
    struct hf_orphans *orphans;
    struct hf_orphans_batch *batch;
    unsigned members; /* the highest number of an archive */
    /* The newest scan. It is valid until expires_ms; 0: there is none. */
    struct hf_orphans again;
    uint64_t expires_ms;
    json_t *owners; /* see check_ownerless */
    /* Why no further cluster may be deleted. */
    struct hf_error stopped;
    struct hf_root_cache roots;
};

static bool has_expired(const struct run *r)
{
    return r->expires_ms == 0 ||
           (hf_clock_now_ms() >= r->expires_ms && !HF_MUTANT(batch_scans_once));
}

static void scan_again(struct run *r)
{
    uint64_t began_ms = hf_clock_now_ms();
    struct hf_error err = {0};
    enum hf_status status = hf_orphans_rescan(r->orphans, &r->again, &err);
    json_auto_t *absent = json_array();

    for (size_t i = 0; status == HF_OK && i < r->batch->count; i++) {
        const struct hf_batch_item *item = &r->batch->items[i];
        if (item->is_resumed && index_of(&r->again, r->batch, item->name) == SIZE_MAX &&
            json_array_append_new(absent, json_string(item->name)) != 0)
            status = hf_error_set(&err, HF_NO_MEMORY, "out of memory");
    }
    json_decref(r->owners);
    r->owners = hf_orphans_absent_owners(r->orphans, r->batch->on_zookeeper, absent, true);
    if (status == HF_OK && r->owners == NULL)
        status = hf_error_set(&err, HF_NO_MEMORY, "out of memory");
    r->expires_ms = hf_orphans_expiry(began_ms);
    if (status != HF_OK)
        hf_error_set(&r->stopped, status, "the clusters could not be scanned again: %s", err.text);
}

static bool may_have_new_owner(const struct run *r, const struct hf_batch_item *item)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
    const char *id = hf_orphans_split(r->batch->on_zookeeper, item->name, namespace_);
    const char *slash = strrchr(id, '/');

    return r->orphans->kube != NULL && !HF_MUTANT(batch_skips_owner_lookup) &&
           hf_flink_kubernetes_may_have_owner(r->orphans->kube,
                                              r->batch->on_zookeeper ? NULL : namespace_,
                                              slash != NULL ? slash + 1 : id);
}

/* HF_OK: nothing that is known so far forbids the deletion. */
static enum hf_status check_known(struct run *r, struct hf_batch_item *item)
{
    if (r->stopped.status == HF_OK && r->batch->go_on != NULL && !r->batch->go_on(r->batch->arg))
        hf_error_set(&r->stopped, HF_CANCELED, "the clean-up was cancelled. Nothing was changed");
    if (r->stopped.status != HF_OK) {
        item->why = r->stopped;
        return r->stopped.status;
    }
    if (r->expires_ms == 0)
        return HF_OK;
    size_t index = index_of(&r->again, r->batch, item->name);
    const struct hf_verdict *now = index != SIZE_MAX ? &r->again.verdicts[index] : NULL;
    bool was_orphan = item->index != SIZE_MAX && r->orphans->verdicts[item->index].orphan;
    if (!was_orphan)
        return check_ownerless(&r->again, index, r->owners, item->name, &item->why);
    if (now != NULL && now->orphan &&
        now->sighting.still_ms == r->orphans->verdicts[item->index].sighting.still_ms)
        return HF_OK;
    return now != NULL ? not_orphaned(now, "it has changed since the plan", &item->why)
                       : hf_error_set(&item->why, HF_CONFLICT,
                                      "its HA metadata was deleted since the plan");
}

static enum hf_status archive_item(struct run *r, struct hf_batch_item *item, struct hf_cleanup *c)
{
    struct hf_orphans *o = r->orphans;
    char id[HF_GC_ID_SIZE + 16];

    if (item->is_resumed) {
        enum hf_status status = hf_orphans_batch_open(o, item, c, &item->why);
        return status != HF_OK || hf_archive_is_interrupted(&c->archive)
                   ? status
                   : hf_error_set(&item->why, HF_CONFLICT,
                                  "another command has finished or undone its clean-up");
    }
    if (r->members == HF_ARCHIVE_MEMBERS_MAX)
        return hf_error_set(&item->why, HF_LIMIT, "the batch is full; repeat the command");
    snprintf(id, sizeof id, "%s-%06u", r->batch->id, ++r->members);
    hf_orphans_cleanup_init(o, c, r->batch->on_zookeeper);
    enum hf_status status = hf_orphans_write_archive(
        o->evidences[item->index], id, hf_orphans_manifest_head(o, item->index), c, &item->why);
    if (status == HF_OK)
        memcpy(item->archive, c->archive.id, sizeof item->archive);
    return status;
}

/* The item stays planned if its files are to be deleted next. */
static void delete_objects(struct run *r, struct hf_batch_item *item)
{
    struct hf_cleanup c = {0};
    enum hf_status status = check_known(r, item);

    if (status == HF_OK)
        status = archive_item(r, item, &c);
    /* Also after a failure, so that a server that is down stops the batch. */
    if (r->stopped.status == HF_OK &&
        (has_expired(r) || (status == HF_OK && may_have_new_owner(r, item))))
        scan_again(r);
    if (status == HF_OK) {
        status = check_known(r, item);
        if (status == HF_OK)
            status = hf_cleanup_run_objects(&c, item->is_resumed, &item->why);
        else if (!item->is_resumed)
            hf_archive_drop(c.archive.path);
    }
    item->objects = c.objects;
    item->has_deleted |= c.objects > 0;
    item->files = item->bytes = 0;
    if (status != HF_OK)
        hf_batch_item_end(item, status);
    if (status != HF_OK && !item->is_resumed &&
        (!hf_archive_has(&c.archive, "manifest.json") || hf_archive_has(&c.archive, "undone")))
        item->archive[0] = '\0';
    hf_archive_release(&c.archive);
}

/* ---------------------------------------------------------------------------------- files */

/* A concurrent task. A failure is the item's outcome, and does not stop the other tasks. */
static enum hf_status delete_files(void *arg, size_t index, struct hf_error *err)
{
    struct run *r = arg;
    struct hf_batch_item *item = &r->batch->items[index];
    struct hf_root_cache *cache = &r->roots;
    struct hf_cleanup c = {0};

    (void)err;
    hf_orphans_batch_progress(r->batch, "Deleting files", index);
    if (item->outcome != HF_BATCH_PLANNED)
        return HF_OK;
    enum hf_status status = hf_orphans_batch_open(r->orphans, item, &c, &item->why);
    if (status == HF_OK) {
        json_auto_t *compared = json_copy(json_object_get(c.archive.manifest, "files"));
        struct hf_root_query query = {cache, compared};
        c.compared = compared;
        cache->source = c.roots;
        if (r->batch->go_on != NULL && !r->batch->go_on(r->batch->arg) && cache->status == HF_OK)
            cache->expires_ms = 0; /* the source decides whether its roots are still known */
        c.roots = (struct hf_roots_loader){hf_root_cache_load, &query};
        status = compared != NULL ? hf_cleanup_run_files(&c, &item->why)
                                  : hf_error_set(&item->why, HF_NO_MEMORY, "out of memory");
    }
    item->files = c.files;
    item->bytes = c.bytes;
    item->left = c.left;
    snprintf(item->note, sizeof item->note, "%s", c.left > 0 ? c.left_why : "");
    hf_batch_item_end(item, status);
    if (status != HF_OK)
        item->outcome = HF_BATCH_FAILED; /* its objects are deleted */
    hf_archive_release(&c.archive);
    return HF_OK;
}

/* ------------------------------------------------------------------------------ the batch */

/* Chooses the ID, and the clusters of the further scans. */
static enum hf_status run_prepare(struct run *r, json_t *only, struct hf_error *err)
{
    struct hf_orphans_batch *batch = r->batch;
    char id[HF_GC_ID_SIZE];
    bool ok = true;

    hf_gc_store_id(batch->id);
    for (size_t i = 0; ok && i < batch->count; i++) {
        const struct hf_batch_item *item = &batch->items[i];
        if (item->is_resumed && batch->continues)
            (void)hf_archive_member_of(item->archive, batch->id);
        ok = json_object_set_new_nocheck(only, item->name, json_true()) == 0;
    }
    json_auto_t *members = hf_archive_members(&r->orphans->store, batch->id);
    size_t count = json_array_size(members);
    if (count > 0)
        r->members =
            hf_archive_member_of(json_string_value(json_array_get(members, count - 1)), id);
    r->again.settings.only = only;
    r->again.settings.skips_running_files = true;
    return ok && members != NULL ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

enum hf_status hf_orphans_batch_clean(struct hf_orphans *o, struct hf_orphans_batch *batch,
                                      struct hf_error *err)
{
    struct run r = {
        .orphans = o,
        .batch = batch,
        .again = {.settings = o->settings,
                  .kube = o->kube,
                  .zk = batch->on_zookeeper ? o->zk : NULL},
    };
    json_auto_t *only = json_object();
    enum hf_status status = hf_orphans_check_more_roots(&o->settings, err);

    if (status == HF_OK)
        status = hf_orphans_store_open(o, err);
    if (status == HF_OK) {
        hf_archive_drop_incomplete(&o->store);
        status = run_prepare(&r, only, err);
    }
    for (size_t i = 0; status == HF_OK && i < batch->count; i++) {
        hf_orphans_batch_progress(batch, "Deleting HA metadata", i);
        if (batch->items[i].outcome == HF_BATCH_PLANNED)
            delete_objects(&r, &batch->items[i]);
    }
    hf_orphans_forget(&r.again);
    json_decref(r.owners);
    if (status == HF_OK)
        status = hf_concurrent_each(batch->count, delete_files, &r, err);
    hf_root_cache_release(&r.roots);
    hf_gc_store_close(&o->store);
    return status;
}
