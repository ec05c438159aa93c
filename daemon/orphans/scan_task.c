/* ZooKeeper may be the daemon itself (door.listen). The scan then reads a copy of the tree. For a
 * cleanup it is an ordinary client. That port closes with the lead, which ends the scan at once. */
#include "daemon/orphans/scan_task.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "daemon/common/orphan_sources.h"
#include "daemon/gc/root_loader.h"
#include "daemon/orphans/workloads.h"
#include "daemon/orphans/yarn_clusters.h"
#include "daemon/orphans/znode_copy.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "maintenance/orphans/batch.h"
#include "rpc/json.h"

#include <inttypes.h>
#include <string.h>

struct scan {
    struct hf_slot *slot;
    struct hf_scan_order order;
    struct hf_keyspace znodes;
    struct hf_flink_yarn yarn;
    json_t *workloads;
    bool keeps_files; /* orphans.policy: quarantine */
    struct hf_scan_summary summary;
    struct hf_wire findings;
};

/* From one scan to the next. The kind has one slot. */
static struct hf_file_reads reads;

/* Also false once memory for JSON has run out: what was seen may then lack a part. */
static bool cleans_on(void *arg)
{
    struct scan *scan = arg;

    return !hf_json_out_of_memory() && hf_slot_goes_on(scan->slot);
}

static void log_item(struct scan *scan, const struct hf_orphans *orphans, bool on_zookeeper,
                     const struct hf_batch_item *item)
{
    const char *id = on_zookeeper ? item->name : item->name + strcspn(item->name, "/") + 1;
    int namespace_size = on_zookeeper ? 0 : (int)(id - item->name - 1);

    if (item->outcome != HF_BATCH_DONE) {
        scan->summary.clean_failures += item->why.status != HF_CANCELED;
        hf_log_warn("orphans.not_cleaned", "namespace=%.*s cluster=%s error=%s", namespace_size,
                    item->name, id, item->why.text);
        return;
    }
    scan->summary.cleaned++;
    hf_log_warn(scan->keeps_files ? "orphans.quarantined" : "orphans.cleaned",
                "namespace=%.*s cluster=%s verdict=%s objects=%" PRIu64 " files=%" PRIu64
                " files_left=%" PRIu64 " why=%s archive=%s/archives/%s",
                namespace_size, item->name, id, item->verdict, item->objects, item->files,
                item->left, item->note, orphans->store.folder, item->archive);
}

/* Cleans up the orphans of one HA service as a batch (maintenance/orphans/batch.h). A failure
 * concerns its cluster only and is tried again with the next scan.
 *
 * A cluster whose objects have begun to go is brought to its end also without the lead: its
 * archive is in this replica's folder, where no other one looks. Its files are then kept, because
 * only the leader knows the daemon's roots. */
static void clean_all(struct scan *scan, struct hf_orphans *orphans, bool on_zookeeper)
{
    struct hf_orphans_batch batch = {.on_zookeeper = on_zookeeper, .go_on = cleans_on, .arg = scan};
    struct hf_error err = {0};

    if (!cleans_on(scan))
        return;
    enum hf_status status = hf_orphans_batch_plan(orphans, &batch, &err);
    if (status == HF_OK && batch.count > 0)
        status = hf_orphans_batch_clean(orphans, &batch, &err);
    for (size_t i = 0; i < batch.count; i++) {
        if (status != HF_OK)
            batch.items[i].why = err;
        log_item(scan, orphans, on_zookeeper, &batch.items[i]);
    }
    hf_orphans_batch_release(&batch);
}

/* The settings for the election's servers, as far as the own port understands them. */
static struct hf_zk_login login_of(const struct scan *scan)
{
    const struct hf_config *config = scan->slot->config;

    if (scan->order.is_own_door)
        return (struct hf_zk_login){.hosts = scan->order.zookeeper,
                                    .timeout_ms = HF_ORPHAN_SESSION_MS,
                                    .auth_file = config->zookeeper_auth_file,
                                    .identity = scan->order.door_identity,
                                    .stop = scan->slot->stop};
    return hf_zk_login_of(config, scan->order.zookeeper, HF_ORPHAN_SESSION_MS);
}

/* False: no memory. */
static bool findings_write(struct scan *scan, const struct hf_orphans *orphans)
{
    json_auto_t *pairs = json_array();
    bool is_whole = true;

    for (size_t i = 0; i < orphans->pair_count; i++)
        json_array_append_new(pairs, json_string(orphans->pairs[i].text));
    hf_wire_json(&scan->findings, &pairs);
    for (size_t i = 0; i < orphans->count; i++) {
        json_auto_t *cluster = hf_orphans_json(orphans, i);
        const uint64_t read_ms = hf_file_reads_read_ms(&reads, &orphans->evidences[i]->cluster);
        json_object_set_new(cluster, "files_read_ms", json_integer((json_int_t)read_ms));
        scan->summary.files_not_read += read_ms == 0;
        scan->summary.verdicts[orphans->verdicts[i].kind]++;
        is_whole = is_whole && cluster != NULL;
        hf_wire_json(&scan->findings, &cluster);
        hf_background_yield();
    }
    return is_whole && hf_wire_is_good(&scan->findings) && !hf_json_out_of_memory();
}

static enum hf_status scan_with(struct scan *scan, struct hf_orphans *orphans, struct hf_error *err)
{
    const struct hf_config *config = scan->slot->config;
    const struct hf_zk_login login = login_of(scan);
    const struct hf_znode_copy copy = hf_znode_copy_of(&scan->znodes);
    struct hf_orphans_settings settings =
        hf_orphan_sources_of(config, scan->order.zookeeper[0] != '\0' ? &login : NULL);

    reads.interval_ms = config->orphans_interval;
    settings.reads = &reads;
    settings.yarn = &scan->yarn;
    settings.owner_namespaces = config->orphans_namespace;
    settings.owner_kinds = strcmp(config->orphans_policy, "report") == 0 ? HF_OWNERS_FOR_REPORT
                                                                         : HF_OWNERS_FOR_DELETION;
    settings.znodes = scan->order.is_own_door ? &copy : NULL;
    settings.state_dir = scan->order.state_dir;
    settings.keeps_files = scan->keeps_files = strcmp(config->orphans_policy, "quarantine") == 0;
    if (strcmp(config->orphans_policy, "clean") == 0 && !HF_MUTANT(cleanup_ignores_the_catalog))
        settings.more_roots = hf_root_loader_of_daemon(scan->slot);
    enum hf_status status = hf_orphans_open(orphans, &settings, err);
    if (status == HF_OK)
        status = hf_orphans_scan(orphans, err);
    if (status == HF_OK && orphans->found.skipped[0] != '\0')
        hf_log_warn("orphans.not_checked", "what=%s", orphans->found.skipped);
    const struct hf_ev_failure *unlisted =
        status == HF_OK ? hf_orphans_unlisted_kind(orphans) : NULL;
    if (unlisted != NULL)
        hf_log_warn("orphans.not_checked", "what=%s", unlisted->why);
    if (status == HF_OK && !findings_write(scan, orphans))
        status = hf_error_set(err, HF_NO_MEMORY, "no memory for the scan results");
    if (status == HF_OK && settings.kubernetes)
        hf_workloads_answer(scan->workloads, orphans);
    if (status == HF_OK && scan->order.cleans && settings.kubernetes)
        clean_all(scan, orphans, false);
    if (status == HF_OK && scan->order.cleans && settings.zookeeper != NULL)
        clean_all(scan, orphans, true);
    hf_orphans_close(orphans);
    return status;
}

static void scan_run(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *result)
{
    hf_auto_free struct hf_orphans *orphans = hf_calloc(1, sizeof *orphans);
    const uint64_t begin_ms = hf_clock_now_ms();
    const struct hf_orphans_settings sources = hf_orphan_sources_of(slot->config, NULL);
    struct scan scan = {.slot = slot,
                        .yarn = {.config = slot->config,
                                 .skips_rest = sources.skips_rest,
                                 .keeps_away = sources.keeps_away},
                        .summary.at_ms = hf_clock_wall_ms(),
                        .findings = hf_wire_writer()};
    struct hf_error *err = &scan.summary.error;

    HF_WIRE(request, scan.order);
    hf_wire_json(request, &scan.workloads);
    hf_yarn_clusters_answer(request, &scan.yarn, scan.order.is_own_door, result);
    hf_znode_copy_read(request, &scan.znodes);
    if (orphans == NULL || !hf_wire_is_good(request))
        hf_error_set(err, HF_NO_MEMORY, "no memory for an orphan scan");
    else if (scan.order.has_sources)
        err->status = scan_with(&scan, orphans, err);
    hf_flink_yarn_release(&scan.yarn);
    scan.summary.took_ms = hf_clock_now_ms() - begin_ms;
    hf_wire_json(result, &scan.workloads);
    json_decref(scan.workloads);
    HF_WIRE(result, scan.summary);
    if (err->status == HF_OK)
        hf_wire_plain(result, scan.findings.message.data, scan.findings.message.size);
    hf_wire_release(&scan.findings);
    hf_keyspace_unref(scan.znodes);
}

static void scan_release(struct hf_slot *slot)
{
    (void)slot;
    hf_file_reads_release(&reads);
}

const struct hf_task_kind hf_scan_kind = {.name = "orphans",
                                          .slots = 1,
                                          .slots_per_storage = 1,
                                          .retry_ms = 1000,
                                          .retry_max_ms = HF_NEVER,
                                          .runs_on_standby = true,
                                          .uses_state_dirs = true,
                                          .run = scan_run,
                                          .release = scan_release};
