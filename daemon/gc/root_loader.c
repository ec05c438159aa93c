#include "daemon/gc/root_loader.h"

#include "base/config_usage.h"
#include "base/log.h"
#include "base/mutant.h"
#include "daemon/common/orphan_sources.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "maintenance/sources/yarn_starts.h"
#include "maintenance/storage/confinement.h"

#include <pthread.h>
#include <stdatomic.h>

/* How long the roots of external sources are reused. Without that, the load on an API server would
 * grow with the product of its clusters and the daemon's jobs. */
enum { EXTERNAL_MS = 5 * 1000 };

/* The slots of a process load in turn. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct hf_roots external;
static enum hf_workload_roots external_workloads;
/* When the read of `external` began, and until when it is reused; HF_NEVER during the read. Atomic, so
 * that hf_root_loader_reused_at does not wait for a slow source. */
static _Atomic uint64_t external_at;
static _Atomic uint64_t external_until;
/* A read that began at or before this time is not reused. */
static _Atomic uint64_t external_after;
/* The restore paths of Kubernetes resources, including workloads, and until when purges reuse them. */
static struct hf_roots declared;
static uint64_t declared_until;

struct hf_wire hf_question_of(enum hf_question_kind kind)
{
    struct hf_wire w = hf_wire_writer();

    hf_buf_append_u8(&w.message, (uint8_t)kind);
    return w;
}

void hf_roots_wire(struct hf_wire *w, struct hf_roots *roots)
{
    size_t count = roots->count;

    HF_WIRE(w, roots->source_count);
    HF_WIRE(w, roots->services);
    HF_WIRE(w, roots->objects);
    hf_wire_error(w, &roots->incomplete);
    HF_WIRE_CHARS(w, roots->not_checked);
    HF_WIRE(w, count);
    for (size_t i = 0; i < count && hf_wire_is_good(w); i++) {
        struct hf_root root = w->reads ? (struct hf_root){0} : roots->at[i];
        const char **texts[] = {&root.uri,     &root.source, &root.cluster,     &root.job,
                                &root.lender,  &root.object, &root.application, &root.workload,
                                &root.own_job, &root.owner};
        hf_background_yield();
        HF_WIRE(w, root); /* the next loop replaces its pointers */
        for (size_t k = 0; k < HF_COUNT_OF(texts); k++)
            hf_wire_borrowed(w, texts[k]);
        if (w->reads)
            hf_roots_add(roots, &root);
    }
    if (!hf_wire_is_good(w))
        hf_roots_fail(roots, HF_NO_MEMORY, "out of memory while listing the retained checkpoints");
}

/* Every reply begins with a status. */
static enum hf_status ask(struct hf_slot *slot, struct hf_wire *w, const char *what,
                          struct hf_error *err)
{
    enum hf_status status = hf_slot_ask(slot, w, NULL);

    if (status == HF_OK)
        HF_WIRE(w, status);
    return status == HF_OK ? HF_OK
                           : hf_error_set(err, status == HF_NOT_LEADER ? HF_CANCELED : status,
                                          "cannot confirm %s: %s", what, hf_status_text(status));
}

static enum hf_status refuse(const struct hf_slot *slot, const struct hf_roots *roots,
                             struct hf_error *err)
{
    hf_log_warn("gc.roots_incomplete", "error=%s", roots->incomplete.text);
    return hf_error_set(err, roots->incomplete.status, "nothing is deleted: %s",
                        slot->config->access_file[0] != '\0'
                            ? "not all retained checkpoints are known; the daemon's "
                              "log has the cause (gc.roots_incomplete)"
                            : roots->incomplete.text);
}

static enum hf_status load_with(struct hf_slot *slot, const struct hf_roots *more,
                                struct hf_roots *out, struct hf_error *err)
{
    hf_auto_wire struct hf_wire w = hf_question_of(HF_ASK_ROOTS);
    char door[HF_CONFIG_TEXT_MAX];
    enum hf_status status = ask(slot, &w, "which checkpoints are retained", err);

    if (status != HF_OK)
        return status;
    hf_roots_wire(&w, out);
    hf_roots_append(out, more);
    hf_config_own_door(slot->config, door, sizeof door);
    hf_services_add_own_tree(&out->services, door, slot->config->orphans_zookeeper_root);
    return out->incomplete.status == HF_OK ? HF_OK : refuse(slot, out, err);
}

static enum hf_status load_own(void *slot, struct hf_roots *out, struct hf_error *err)
{
    enum hf_status status = load_with(slot, &(struct hf_roots){0}, out, err);

    hf_roots_expire_origins(out, 0, 0);
    return status;
}

/* The daemon's roots are read last, because an import writes them before it deletes its source. */
static enum hf_status load_external(struct hf_slot *slot, enum hf_workload_roots workloads,
                                    struct hf_roots *out, struct hf_error *err)
{
    const struct hf_confinement *confinement = hf_confinement_set(NULL);

    hf_pulse_wait_begin();
    pthread_mutex_lock(&lock);
    hf_pulse_wait_end();
    if ((workloads == HF_WORKLOAD_ROOTS_ALL || workloads > external_workloads ||
         hf_clock_now_ms() >= external_until || external_at <= external_after) &&
        !HF_MUTANT(gc_daemon_ignores_scanner)) {
        external_until = HF_NEVER;
        external_at = hf_clock_now_ms();
        hf_roots_release(&external);
        hf_orphan_sources_add_roots(slot->config, workloads, &external);
        external_workloads = workloads;
        external_until = hf_clock_now_ms() + EXTERNAL_MS;
    }
    enum hf_status status = load_with(slot, &external, out, err);
    pthread_mutex_unlock(&lock);
    hf_confinement_set(confinement);
    return status;
}

uint64_t hf_root_loader_reused_at(void *slot, uint64_t rejected_until)
{
    uint64_t after = external_after;

    if (!hf_orphan_sources_are_external(((const struct hf_slot *)slot)->config))
        return HF_NEVER;
    while (after < rejected_until &&
           !atomic_compare_exchange_weak(&external_after, &after, rejected_until))
        continue;
    const uint64_t now = hf_clock_now_ms();
    if (now >= external_until)
        return HF_NEVER;
    const uint64_t at = external_at;
    return at > external_after ? at : external_after + 1;
}

static enum hf_status load_for_mirror(void *slot, struct hf_roots *out, struct hf_error *err)
{
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;
    const enum hf_status status = load_external(slot, HF_WORKLOAD_ROOTS_IN_MIRRORS, out, err);

    if (status == HF_OK && out->not_checked[0] != '\0' && !atomic_flag_test_and_set(&has_warned))
        hf_log_warn("mirror.not_checked", "cause=%s", hf_log_quote(out->not_checked).text);
    return status;
}

static enum hf_status load_all(void *slot, struct hf_roots *out, struct hf_error *err)
{
    enum hf_status status = load_external(slot, HF_WORKLOAD_ROOTS_NONE, out, err);

    hf_roots_expire_origins(out, 0, 0);
    return status;
}

/* A read costs a request for each workload's ConfigMap, and each discard can start a purge. The pause grows with the
 * duration of the read, so that the reads take at most a tenth of the time. */
static void read_declared(const struct hf_config *config)
{
    const uint64_t started_at = hf_clock_now_ms();
    struct hf_roots all = {0};

    hf_orphan_sources_add_roots(config, HF_WORKLOAD_ROOTS_ALL, &all);
    hf_roots_release(&declared);
    declared.incomplete = all.incomplete;
    for (size_t i = 0; i < all.count; i++) {
        if (hf_root_is_of_resource(&all.at[i]))
            hf_roots_add(&declared, &all.at[i]);
    }
    if (all.not_checked[0] != '\0')
        hf_log_warn("gc.not_checked", "cause=the purge does not cover %s", all.not_checked);
    hf_roots_release(&all);
    declared_until = hf_clock_now_ms() + EXTERNAL_MS + 9 * (hf_clock_now_ms() - started_at);
}

enum hf_status hf_root_loader_add_workloads(struct hf_slot *slot, struct hf_roots *out,
                                            struct hf_error *err)
{
    if (!slot->config->orphans_kubernetes || HF_MUTANT(daemon_purge_ignores_workloads))
        return HF_OK;
    const struct hf_confinement *confinement = hf_confinement_set(NULL);

    hf_pulse_wait_begin();
    pthread_mutex_lock(&lock);
    hf_pulse_wait_end();
    if (hf_clock_now_ms() >= declared_until)
        read_declared(slot->config);
    hf_roots_append(out, &declared);
    pthread_mutex_unlock(&lock);
    hf_confinement_set(confinement);
    return out->incomplete.status == HF_OK ? HF_OK : refuse(slot, out, err);
}

enum hf_status hf_root_loader_for_retention(struct hf_slot *slot, struct hf_roots *out,
                                            struct hf_error *err)
{
    const uint64_t jobs = slot->config->retention_jobs;
    const uint64_t savepoints = slot->config->retention_savepoints;
    enum hf_status status = load_external(slot, HF_WORKLOAD_ROOTS_ALL, out, err);

    hf_roots_expire_origins(out, jobs > savepoints ? jobs : savepoints, hf_clock_wall_ms());
    return status;
}

enum hf_status hf_root_loader_check_yarn(void *slot, uint64_t loaded_at, struct hf_roots *roots,
                                         struct hf_error *err)
{
    const struct hf_config *config = ((const struct hf_slot *)slot)->config;
    const struct hf_orphans_settings sources = hf_orphan_sources_of(config, NULL);
    struct hf_flink_yarn yarn = {.config = config,
                                 .is_discreet = true,
                                 .skips_rest = sources.skips_rest,
                                 .keeps_away = sources.keeps_away};
    enum hf_status status = hf_yarn_starts_check(&yarn, loaded_at - EXTERNAL_MS, roots, err);

    if (yarn.blocker[0] != '\0')
        hf_log_warn("gc.yarn_application", "application=%s", yarn.blocker);
    hf_flink_yarn_release(&yarn);
    return status;
}

struct hf_roots_loader hf_root_loader_of(struct hf_slot *slot)
{
    return (struct hf_roots_loader){load_all, slot};
}

struct hf_roots_loader hf_root_loader_for_mirror(struct hf_slot *slot)
{
    return (struct hf_roots_loader){load_for_mirror, slot};
}

struct hf_roots_loader hf_root_loader_of_daemon(struct hf_slot *slot)
{
    return (struct hf_roots_loader){load_own, slot};
}

static void visit_configured(const struct hf_slot *slot, hf_registration_visit visit, void *arg)
{
    struct hf_usage_directories all;
    struct hf_error ignored;

    if (hf_config_usage_directories(slot->config, &all, &ignored) != HF_OK)
        return;
    for (size_t i = 0; i < all.count; i++)
        visit(arg, all.at[i].uri, true);
}

/* The directories of other clusters are visited only to keep files. */
static enum hf_status each_registration(void *slot, const char *job, hf_registration_visit visit,
                                        void *visit_arg, struct hf_error *err)
{
    hf_auto_wire struct hf_wire w = hf_question_of(HF_ASK_REGISTRATIONS);
    const char *directory = NULL;
    bool has_had_job = false;

    if (job == NULL) {
        visit_configured(slot, visit, visit_arg);
        job = "";
    }
    hf_wire_borrowed(&w, &job);
    enum hf_status status = ask(slot, &w, "the clusters' checkpoint directories", err);
    const struct hf_confinement *confinement = hf_confinement_set(NULL);
    while (status == HF_OK && hf_wire_has_more(&w)) {
        hf_wire_borrowed(&w, &directory);
        HF_WIRE(&w, has_had_job);
        if (directory != NULL)
            visit(visit_arg, directory, has_had_job);
    }
    hf_confinement_set(confinement);
    return status;
}

struct hf_registrations hf_registrations_of(struct hf_slot *slot)
{
    return (struct hf_registrations){each_registration, slot};
}
