/* Cleans up one cluster: archives it, scans it once more, and removes it only if the verdict is the
 * same and nothing has changed since the first sighting. */
#include "maintenance/orphans/orphans_parts.h"

#include "backends/common/json_buf.h"
#include "maintenance/orphans/pending_notes.h"
#include "maintenance/orphans/recovery.h"
#include "maintenance/sources/ha_roots.h"
#include "maintenance/storage/files_folder.h"

#include <stdio.h>
#include <string.h>

bool hf_orphans_removes(const struct hf_ev_object *object)
{
    return object->role != HF_EV_ROLE_RESULT && object->role != HF_EV_ROLE_FILE;
}

/* Archives the ConfigMaps in the order in which they are to go: the cluster's first,
 * because it has the plans that revive jobs. If the clean-up stops half way,
 * checkpoints without a plan are left, which start nothing. The other way round, a plan
 * without checkpoints would run the job from its beginning. */
static enum hf_status keep_maps(struct hf_cleanup *c, const struct hf_evidence *evidence,
                                struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (int jobs = 0; jobs < 2; jobs++) {
        for (size_t i = 0; status == HF_OK && i < evidence->count_object; i++) {
            const struct hf_ev_object *object = &evidence->rows_object[i];
            if (hf_orphans_removes(object) && (object->role == HF_EV_ROLE_JOB) == (jobs == 1))
                status = hf_cleanup_keep(c, evidence, object, err);
        }
    }
    return status;
}

/* Archives the znodes, children before their parents, as ZooKeeper removes only nodes
 * without children. The observer has listed them in the opposite order. */
static enum hf_status keep_znodes(struct hf_cleanup *c, const struct hf_evidence *evidence,
                                  struct hf_error *err)
{
    enum hf_status status = HF_OK;

    if (evidence->count_object > 0)
        hf_zk_client_read_ahead(c->zookeeper, evidence->rows_object[0].name, false);
    for (size_t i = evidence->count_object; status == HF_OK && i-- > 0;) {
        if (hf_orphans_removes(&evidence->rows_object[i]))
            status = hf_cleanup_keep(c, evidence, &evidence->rows_object[i], err);
    }
    hf_zk_client_read_ahead(c->zookeeper, NULL, false);
    return status;
}

static json_t *reasons_of(const struct hf_verdict *verdict)
{
    json_t *reasons = json_array();

    for (size_t i = 0; i < verdict->reason_count; i++)
        json_array_append_new(reasons, json_string(verdict->reasons[i].text));
    for (size_t i = 0; i < verdict->job_count; i++)
        json_array_append_new(reasons, json_string(verdict->jobs[i].text));
    return reasons;
}

/* The head of the manifest, by which people understand the archive later: which cluster,
 * which verdict, and why. `reasons` is taken over. */
static json_t *manifest_head(const struct hf_evidence *evidence, const char *verdict,
                             bool keeps_files, json_t *reasons)
{
    char name[HF_ORPHANS_NAME_SIZE];

    hf_orphans_name(&evidence->cluster, name);
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:I, s:b, s:o}", "holdfast", HF_VERSION, "cluster",
                     name, "store", evidence->cluster.store, "backend",
                     evidence->cluster.backend == HF_EV_ZOOKEEPER ? "zookeeper" : "kubernetes",
                     "verdict", verdict, "planned_ms", (json_int_t)hf_clock_wall_ms(),
                     "keeps_files", keeps_files, "reasons", reasons);
}

/* A cluster in any namespace may reference a handle file, so what was not checked makes these roots
 * incomplete. */
static enum hf_status load_ha_files(void *arg, struct hf_roots *out, struct hf_error *err)
{
    const struct hf_orphans *o = arg;
    const struct hf_roots_loader *more = &o->settings.more_roots;
    struct hf_orphans all = {.settings = o->settings, .kube = o->kube, .zk = o->zk};

    all.settings.namespace_ = NULL;
    hf_orphans_add_roots(&all, HF_ORPHANS_HA_FILES, out);
    if (o->kube != NULL && out->incomplete.status == HF_FORBIDDEN)
        hf_error_wrap(&out->incomplete, HF_FORBIDDEN,
                      "cannot list the ConfigMaps of all namespaces");
    if (out->not_checked[0] != '\0')
        hf_roots_fail(out, HF_FORBIDDEN, "not checked: %s", out->not_checked);
    struct hf_roots further = {0};
    enum hf_status status = more->load != NULL ? more->load(more->arg, &further, err) : HF_OK;
    hf_roots_append(out, &further);
    hf_roots_release(&further);
    hf_roots_reduce_to_ha_files(out);
    return status;
}

enum hf_status hf_orphans_check_more_roots(const struct hf_orphans_settings *s,
                                           struct hf_error *err)
{
    struct hf_roots roots = {0};

    if (s->more_roots.load == NULL || s->keeps_files)
        return HF_OK;
    enum hf_status status = s->more_roots.load(s->more_roots.arg, &roots, err);
    if (status == HF_OK && roots.incomplete.status != HF_OK)
        status = hf_error_set(err, roots.incomplete.status,
                              "nothing was deleted: %s. Retry, or use --keep-files",
                              roots.incomplete.text);
    hf_roots_release(&roots);
    return status;
}

void hf_orphans_cleanup_init(struct hf_orphans *o, struct hf_cleanup *c, bool on_zookeeper)
{
    *c = (struct hf_cleanup){.store = &o->store,
                             .places = &o->places,
                             .kube = on_zookeeper ? NULL : o->kube,
                             .zookeeper = on_zookeeper ? o->zk : NULL,
                             .roots = {load_ha_files, o},
                             .needed = o->settings.needed,
                             .keeps_files = o->settings.keeps_files,
                             .storage = o->settings.storage,
                             .agreed = o->settings.agreed};
}

json_t *hf_orphans_manifest_head(struct hf_orphans *o, size_t index)
{
    const struct hf_verdict *verdict = &o->verdicts[index];
    json_t *head = manifest_head(o->evidences[index], hf_verdict_name(verdict->kind),
                                 o->settings.keeps_files, reasons_of(verdict));
    json_t *jars = hf_recovery_list_jars(&o->places, o->evidences[index]);

    if (jars != NULL)
        json_object_set_new(head, "jars", jars);
    return head;
}

enum hf_status hf_orphans_write_archive(const struct hf_evidence *evidence, const char *id,
                                        json_t *head, struct hf_cleanup *c, struct hf_error *err)
{
    /* A move has checked the notes itself. */
    if (strcmp(hf_json_text(head, "verdict"), "moved") != 0 &&
        hf_pending_notes_settle(c->store, c->places, hf_json_text(head, "backend"),
                                hf_json_text(head, "cluster"), err) != HF_OK) {
        json_decref(head);
        return err->status;
    }
    enum hf_status status = hf_archive_begin_as(&c->archive, c->store, id, err);
    if (status == HF_OK)
        status = c->zookeeper != NULL ? keep_znodes(c, evidence, err) : keep_maps(c, evidence, err);
    if (status == HF_OK)
        status = hf_archive_seal(&c->archive, json_incref(head), err);
    json_decref(head);
    if (status != HF_OK)
        hf_archive_forget(&c->archive);
    return status;
}

/* Scans the cluster once more, because an owner may have appeared while the archive was
 * made. HF_CONFLICT: the verdict or the sighting differs. The results that the caller
 * has seen stay as they are. */
static enum hf_status look_again(struct hf_orphans *o, size_t index, struct hf_error *err)
{
    const struct hf_ev_cluster *cluster = &o->evidences[index]->cluster;
    uint64_t still_ms = o->verdicts[index].sighting.still_ms;
    struct hf_orphans again = {.settings = o->settings, .kube = o->kube, .zk = o->zk};
    size_t now;

    again.settings.cluster = cluster->id;
    again.settings.namespace_ = cluster->namespace_[0] != '\0' ? cluster->namespace_ : NULL;
    enum hf_status status = hf_orphans_rescan(o, &again, err);
    if (status == HF_OK &&
        (!hf_orphans_find(&again, cluster->namespace_, cluster->id, &now) ||
         !again.verdicts[now].orphan || again.verdicts[now].sighting.still_ms != still_ms))
        status = hf_error_set(err, HF_CONFLICT,
                              "%s has changed since the plan was made. Nothing was changed",
                              cluster->id);
    hf_orphans_forget(&again);
    return status;
}

void hf_orphans_tell(struct hf_orphans_done *done, const struct hf_cleanup *c)
{
    done->objects = c->objects;
    done->files = c->files;
    done->bytes = c->bytes;
    done->left = c->left;
    snprintf(done->left_why, sizeof done->left_why, "%s", c->left > 0 ? c->left_why : "");
    snprintf(done->archive, sizeof done->archive, "%s", c->archive.path);
}

enum hf_status hf_orphans_store_open(struct hf_orphans *o, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = hf_gc_store_path(&o->store, "audit", "", "", path, err);

    /* Created here first, readable for the owner only: hf_gc_store_open would leave that to
     * the umask. */
    if (status == HF_OK)
        status = hf_files_folder_create(path, (struct hf_bytes){0}, HF_FILES_PRIVATE, err);
    return status == HF_OK || status == HF_EXISTS ? hf_gc_store_open(&o->store, err) : status;
}

/* Looks whether a planned clean-up may begin. If not, the archive is marked as undone. */
static enum hf_status check_planned(struct hf_orphans *o, size_t index, const struct hf_cleanup *c,
                                    struct hf_error *err)
{
    struct hf_error more;
    enum hf_status status = look_again(o, index, err);

    if (status != HF_OK && hf_archive_mark(&c->archive, "undone", &more) != HF_OK)
        hf_error_set(err, more.status, "%s", more.text);
    return status;
}

/* Archives a cluster and removes it. index: of one that the last scan found to be left over, and
 * that is looked at once more; NULL: the caller knows. head: taken over. */
static enum hf_status clean(struct hf_orphans *o, const struct hf_evidence *evidence,
                            const size_t *index, json_t *head, struct hf_orphans_done *done,
                            struct hf_error *err)
{
    struct hf_cleanup c;
    enum hf_status status = hf_orphans_store_open(o, err);

    hf_orphans_cleanup_init(o, &c, evidence->cluster.backend == HF_EV_ZOOKEEPER);
    if (status == HF_OK)
        status = hf_orphans_write_archive(evidence, NULL, json_incref(head), &c, err);
    json_decref(head);
    if (status == HF_OK && index != NULL)
        status = check_planned(o, *index, &c, err);
    if (status == HF_OK) {
        status = hf_cleanup_run(&c, false, err);
        hf_orphans_tell(done, &c);
        done->is_partial = status != HF_OK && c.objects > 0;
    }
    hf_archive_release(&c.archive);
    hf_gc_store_close(&o->store);
    return status;
}

enum hf_status hf_orphans_clean(struct hf_orphans *o, size_t index, struct hf_orphans_done *done,
                                struct hf_error *err)
{
    const struct hf_evidence *evidence = o->evidences[index];
    const struct hf_verdict *verdict = &o->verdicts[index];

    *done = (struct hf_orphans_done){0};
    if (!verdict->orphan)
        return hf_error_set(err, HF_CONFLICT, "%s is not orphaned: %s", evidence->cluster.id,
                            hf_verdict_sentence(verdict->kind));
    if (hf_orphans_check_namespace(o, index, err) != HF_OK ||
        hf_orphans_check_more_roots(&o->settings, err) != HF_OK)
        return err->status;
    return clean(o, evidence, &index, hf_orphans_manifest_head(o, index), done, err);
}

enum hf_status hf_orphans_remove_moved(struct hf_orphans *o, const struct hf_evidence *evidence,
                                       const char *reason, struct hf_orphans_done *done,
                                       struct hf_error *err)
{
    *done = (struct hf_orphans_done){0};
    return clean(o, evidence, NULL,
                 manifest_head(evidence, "moved", true, json_pack("[s]", reason)), done, err);
}

/* An archive belongs to one server. Another one may have a cluster of the same name,
 * which the archive must not be restored into. */
static enum hf_status check_store(const struct hf_orphans *o, const struct hf_cleanup *c,
                                  struct hf_error *err)
{
    const char *store = json_string_value(json_object_get(c->archive.manifest, "store"));

    if (c->kube == NULL && c->zookeeper == NULL)
        return hf_error_set(err, HF_INVALID,
                            "the archive belongs to %s; select that HA service with --from",
                            store != NULL ? store : "?");
    if (store != NULL && hf_orphans_is_store(o, c->kube == NULL, store))
        return HF_OK;
    if (c->kube != NULL)
        return hf_error_set(err, HF_CONFLICT,
                            "the archive belongs to %s, but the options select %s",
                            store != NULL ? store : "?", hf_kube_client_server(c->kube));
    return hf_error_set(err, HF_CONFLICT,
                        "the archive belongs to %s, but the options select zookeeper:%s%s",
                        store != NULL ? store : "?", o->settings.zookeeper->hosts,
                        hf_orphans_zookeeper_root(&o->settings));
}

/* Znodes are restored only below the root that this command was given, whatever the
 * manifest says. */
static enum hf_status check_root(const struct hf_orphans *o, const struct hf_cleanup *c,
                                 struct hf_error *err)
{
    const char *root = hf_orphans_zookeeper_root(&o->settings);
    const json_t *ref;
    size_t i;

    json_array_foreach(json_object_get(c->archive.manifest, "objects"), i, ref)
    {
        const char *path = hf_json_text(ref, "path");
        if (c->zookeeper != NULL && !hf_path_is_below(path, root))
            return hf_error_set(err, HF_CORRUPT,
                                "the archive's manifest.json was changed: znode %.200s is not "
                                "below %.200s",
                                path, root);
    }
    return HF_OK;
}

enum hf_status hf_orphans_cleanup_of(struct hf_orphans *o, const struct hf_archive *archive,
                                     struct hf_cleanup *c, struct hf_error *err)
{
    hf_orphans_cleanup_init(o, c,
                            strcmp(hf_json_text(archive->manifest, "backend"), "zookeeper") == 0);
    c->archive = *archive;
    c->look_only = o->settings.look_only;
    enum hf_status status = check_store(o, c, err);
    return status == HF_OK ? check_root(o, c, err) : status;
}

enum hf_status hf_orphans_resume(struct hf_orphans *o, const char *namespace_, const char *id,
                                 struct hf_orphans_done *done, struct hf_error *err)
{
    const struct hf_ev_cluster cluster = {.namespace_ = namespace_ != NULL ? namespace_ : "",
                                          .id = id};
    char name[HF_ORPHANS_NAME_SIZE];
    struct hf_archive archive = {0};
    struct hf_cleanup c;
    enum hf_status status = o->settings.look_only ? HF_OK : hf_orphans_store_open(o, err);

    *done = (struct hf_orphans_done){.resumed = true};
    hf_orphans_name(&cluster, name);
    if (status == HF_OK)
        status = hf_archive_resume(&archive, &o->store, name, err);
    if (status == HF_OK) {
        status = hf_orphans_cleanup_of(o, &archive, &c, err);
        if (status == HF_OK)
            status = hf_cleanup_run(&c, true, err);
        hf_orphans_tell(done, &c);
        hf_archive_release(&c.archive);
    }
    hf_gc_store_close(&o->store);
    return status;
}
