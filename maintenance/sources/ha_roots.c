#include "maintenance/sources/ha_roots.h"

#include "base/mutant.h"
#include "gc/formats/ha_files.h"
#include "gc/orphans/verdict.h"
#include "gc/paths.h"

#include <stdio.h>
#include <string.h>

enum { TEXT_SIZE = 2 * HF_EVIDENCE_TEXT_MAX + 64 };

struct cluster {
    const struct hf_evidence *evidence;
    struct hf_roots *roots;
    /* The fields that all roots of the cluster share. */
    struct hf_root root;
    bool may_run;
};

/* Without a known storageDir the URI is "", and only the ID identifies the directory. */
static void add_jars(const struct cluster *c, const char *kind, const char *id)
{
    const struct hf_ev_cluster *cluster = &c->evidence->cluster;
    struct hf_root root = c->root;
    char uri[TEXT_SIZE] = "";

    if (cluster->storage[0] != '\0')
        hf_ha_jar_directory(cluster->storage, cluster->id, kind, id, uri, sizeof uri);
    root.kind = HF_ROOT_FILES;
    root.uri = uri;
    root.job = id;
    if (!HF_MUTANT(sources_forget_jars))
        hf_roots_add(c->roots, &root);
}

static void add_writer(const struct cluster *c, const struct hf_ev_pointer *pointer)
{
    const char *slash = strrchr(pointer->external, '/');
    struct hf_root root = c->root;
    char uri[TEXT_SIZE];
    uint64_t id;

    if (slash == NULL || !hf_gc_chk_parse(HF_BYTES_OF_STRING(slash + 1), &id))
        return;
    snprintf(uri, sizeof uri, "%.*s", (int)(slash - pointer->external), pointer->external);
    root.kind = HF_ROOT_WRITER;
    root.uri = uri;
    root.job = pointer->job;
    hf_roots_add(c->roots, &root);
}

static void add_pointer(const struct cluster *c, const struct hf_ev_pointer *pointer)
{
    bool is_application = pointer->kind == HF_EV_POINTER_APPLICATION;
    struct hf_root root = c->root;

    if (pointer->kind != HF_EV_CHECKPOINT)
        add_jars(c, is_application ? "application" : "job", pointer->job);
    /* Flink does not restore from a marked entry, and an application has no restore path. */
    root.kind = pointer->marked || is_application ? HF_ROOT_FILES : HF_ROOT_HANDLE;
    /* No later checkpoint can have replaced the missing file of a stopped cluster. What a
     * corrupt file references is unknown. */
    if (!c->may_run && hf_ev_pointer_is_broken(pointer) && pointer->file != HF_EV_CORRUPT)
        root.state = HF_ROOT_DECLARED;
    root.uri = pointer->path;
    root.job = pointer->job;
    root.checkpoint = pointer->checkpoint;
    root.is_checkpoint_zero = pointer->kind == HF_EV_CHECKPOINT && pointer->checkpoint == 0;
    root.started_ms = pointer->triggered_ms;
    hf_roots_add(c->roots, &root);
    if (root.kind != HF_ROOT_HANDLE)
        return;
    if (pointer->file == HF_EV_INLINE)
        hf_roots_not_checked(c->roots, "state that cluster %s stores inline in its HA metadata",
                             root.cluster);
    if (c->may_run)
        add_writer(c, pointer);
}

static void check_understood(const struct cluster *c)
{
#define UNREAD "cannot read all HA metadata of cluster %.100s: "
    const struct hf_evidence *e = c->evidence;

    if (e->incomplete != HF_OK)
        hf_roots_fail(c->roots, e->incomplete, UNREAD "%s", c->root.cluster,
                      hf_status_text(e->incomplete));
    for (size_t i = 0; i < e->count_failure; i++) {
        const struct hf_ev_failure *failure = &e->rows_failure[i];
        if (failure->domain == HF_EV_DOMAIN_OBJECTS || failure->domain == HF_EV_DOMAIN_ENTRIES)
            hf_roots_fail(c->roots, HF_FOREIGN, UNREAD "%.100s: %s; see 'holdfast orphans explain'",
                          c->root.cluster, failure->what, failure->why);
    }
    for (size_t i = 0; i < e->count_object; i++) {
        if (e->rows_object[i].hides_file)
            hf_roots_fail(c->roots, HF_FOREIGN,
                          UNREAD
                          "%.100s references a file in an unknown form; use a Holdfast "
                          "version that supports this Flink version",
                          c->root.cluster, e->rows_object[i].name);
    }
}

static void add_cluster(const struct hf_evidence *e, struct hf_roots *roots)
{
    const struct hf_ev_cluster *cluster = &e->cluster;
    char name[TEXT_SIZE];
    const struct cluster c = {
        .evidence = e,
        .roots = roots,
        .root = {.source = cluster->backend == HF_EV_ZOOKEEPER ? "zookeeper" : "kubernetes",
                 .cluster = name},
        .may_run = hf_verdict_may_run(e),
    };

    snprintf(name, sizeof name, "%s%s%s", cluster->namespace_,
             cluster->namespace_[0] != '\0' ? "/" : "", cluster->id);
    if (!HF_MUTANT(sources_unread_is_empty))
        check_understood(&c);
    for (size_t i = 0; i < e->count_pointer; i++)
        add_pointer(&c, &e->rows_pointer[i]);
    /* An application cluster stores no job graph before Flink 1.15, so every trace of a job counts. */
    for (size_t i = 0; i < e->count_object; i++) {
        if (e->rows_object[i].role == HF_EV_ROLE_JOB && e->rows_object[i].job[0] != '\0')
            add_jars(&c, "job", e->rows_object[i].job);
    }
    for (size_t i = 0; i < e->count_address; i++) {
        if (e->rows_address[i].job[0] != '\0')
            add_jars(&c, "job", e->rows_address[i].job);
    }
    for (size_t i = 0; i < e->count_counter; i++)
        add_jars(&c, "job", e->rows_counter[i].job);
}

void hf_observation_add_roots(const struct hf_observation *observation, struct hf_roots *roots)
{
    for (size_t i = 0; i < observation->count; i++)
        add_cluster(observation->clusters[i], roots);
    if (observation->skipped[0] != '\0')
        hf_roots_not_checked(roots, "%s", observation->skipped);
}

void hf_roots_reduce_to_ha_files(struct hf_roots *roots)
{
    struct hf_roots reduced = *roots;

    reduced.at = NULL;
    reduced.retirements = NULL;
    reduced.count = reduced.retirement_count = 0;
    for (size_t i = 0; i < roots->count; i++) {
        struct hf_root root = roots->at[i];
        if (root.kind != HF_ROOT_HANDLE && root.kind != HF_ROOT_FILES) {
            if (root.object[0] == '\0')
                continue;
            root.uri = root.job = ""; /* a checkpoint does not keep the JARs of its job */
        }
        root.kind = HF_ROOT_FILES;
        hf_roots_add(&reduced, &root);
    }
    hf_roots_release(roots);
    *roots = reduced;
}
