#include "cli/ha/import_target.h"

#include "base/mutant.h"
#include "base/shell_word.h"
#include "cli/common/confirm.h"
#include "cli/common/follow_up.h"
#include "cli/common/output.h"
#include "cli/ha/orphans_output.h"
#include "maintenance/sources/flink_kubernetes.h"

#include <inttypes.h>
#include <string.h>

/* Without the lock, an undo could delete the state that a move has just found at the target, before
 * the move deletes the source. A server may have several names, so the lock is for the cluster. A
 * state directory that cannot be written has no note to undo. */
static enum hf_status lock_cluster(struct hf_import_target *t, struct hf_error *err)
{
    char digest[HF_DIGEST_SIZE];
    char name[64];
    struct hf_error why;

    hf_digest_of(HF_BYTES_OF_STRING(t->home.cluster), digest);
    snprintf(name, sizeof name, "lock-%s-%.16s", t->home.backend, digest);
    enum hf_status status =
        hf_gc_store_path(&t->place.sources->orphans.store, name, "", "", t->lock_path, &why);
    if (status == HF_OK)
        status = hf_gc_lock_take(&t->lock, t->lock_path, &why);
    t->is_locked = status == HF_OK;
    if (status != HF_CONFLICT || HF_MUTANT(migrate_no_lock))
        return HF_OK;
    return hf_error_set(err, status,
                        "another import or undo is changing cluster %.200s; wait until it has "
                        "finished, and then run this command again",
                        t->home.cluster);
}

/* The target may have a workload before it has HA metadata. */
static enum hf_status find_result_stores(struct hf_import_target *t, struct hf_error *err)
{
    struct hf_orphans *o = &t->place.sources->orphans;
    const char *namespace_ = t->place.kind == HF_HA_KUBERNETES ? o->settings.namespace_ : NULL;
    const struct hf_ev_cluster cluster = {
        .store = "", .namespace_ = namespace_ != NULL ? namespace_ : "", .id = t->place.cluster};
    struct hf_observation seen = {0};
    const struct hf_evidence *evidence = hf_observation_get(&seen, &cluster);

    if (evidence != NULL && o->kube != NULL)
        hf_flink_kubernetes_owners(o->kube, namespace_, HF_OWNERS_FOR_REPORT, &seen);
    if (evidence != NULL)
        hf_result_stores_find(o->kube, evidence, &t->import.result_stores);
    t->import.configurations = o->settings.configurations;
    /* The plan reports them, because a scan of the target sees no cluster before the import. */
    t->import.reports_ignored_options = o->settings.on_ignored_option != NULL;
    o->settings.on_ignored_option = NULL;
    hf_observation_release(&seen);
    return evidence != NULL ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

enum hf_status hf_import_target_open(struct hf_cli *cli, const struct hf_ha_address *address,
                                     struct hf_import_target *t, struct hf_error *err)
{
    struct hf_import *m = &t->import;

    t->cli = cli;
    enum hf_status status = hf_ha_check_flink(cli, err);
    if (status == HF_OK)
        status = hf_ha_place_open(cli, address, &t->place, err);
    for (size_t i = 0; status == HF_OK && i < cli->opt.rewrite.count; i++)
        status = hf_moves_add(&m->moves, cli->opt.rewrite.at[i], err);
    if (status == HF_OK && t->place.kind != HF_HA_HOLDFAST)
        status = find_result_stores(t, err);
    if (status != HF_OK)
        return status;
    struct hf_orphans *o = &t->place.sources->orphans;
    m->places = &o->places;
    m->target = t->place.kind;
    m->namespace_ = o->settings.namespace_;
    m->cluster_id = t->place.cluster;
    m->storage = address->storage;
    m->flink = cli->opt.flink;
    m->agreed = !cli->opt.yes; /* the files are listed before the confirmation */
    m->root = t->place.sources->settings.zookeeper_root;
    m->kube = t->place.kind == HF_HA_KUBERNETES ? o->kube : NULL;
    m->zookeeper = t->place.kind == HF_HA_ZOOKEEPER ? o->zk : NULL;
    hf_import_home_of(cli, &t->place, &t->home);
    m->home = &t->home;
    return cli->opt.dry_run ? HF_OK : lock_cluster(t, err);
}

void hf_import_target_close(struct hf_import_target *t)
{
    if (t->is_locked)
        hf_gc_lock_release(&t->lock, t->lock_path);
    hf_import_release(&t->import);
    hf_ha_place_close(&t->place);
}

/* Prints the warnings that have been added since the last call. */
static void print_warnings(struct hf_import_target *t, FILE *out)
{
    const json_t *warnings = json_object_get(t->import.plan, "warnings");

    for (; t->printed_warnings < json_array_size(warnings); t->printed_warnings++)
        hf_cli_print(out, "note: %s\n",
                     json_string_value(json_array_get(warnings, t->printed_warnings)));
}

bool hf_import_target_confirm(struct hf_import_target *t, const char *action, const char *warning,
                              int *out_code)
{
    char scope[HF_HA_SCOPE_SIZE];
    char replaced[256];

    snprintf(replaced, sizeof replaced,
             "the import replaces %" PRIu64
             " _metadata file(s) that may be the source's own. Until an undo, the source's "
             "checkpoints can then be restored only where the new paths work",
             t->import.source_metadata);
    const struct hf_cli_change change = {
        .action = action,
        .count = t->import.created,
        .unit = "object",
        .scope = hf_ha_place_scope(t->cli, &t->place, scope),
        .warnings = {warning, t->import.source_metadata > 0 ? replaced : NULL}};

    if (t->cli->output != HF_CLI_JSON)
        print_warnings(t, t->cli->out);
    else if (!t->cli->opt.yes && !t->cli->opt.dry_run)
        print_warnings(t, stderr);
    return hf_cli_confirm(t->cli, &change, out_code);
}

static bool is_kubernetes(const json_t *side)
{
    return strcmp(hf_cli_text(side, "backend", ""), hf_ha_kinds[HF_HA_KUBERNETES]) == 0;
}

/* The target and the source can be in different contexts, which only the note can express. */
static void kubernetes_add(const struct hf_import_target *t, struct hf_buf *line)
{
    json_auto_t *note = hf_archive_manifest(t->note);
    const json_t *source = json_object_get(note, "source");
    const char *context = hf_cli_text(is_kubernetes(note) ? note : source, "context", "");
    const struct hf_ha_service service = {.kind = HF_HA_KUBERNETES,
                                          .context = context[0] != '\0' ? context : NULL};

    if (is_kubernetes(note) || is_kubernetes(source))
        hf_cli_kubernetes_add(
            hf_ha_service_kubeconfig(t->cli, &service), context,
            !is_kubernetes(source) || strcmp(hf_cli_text(source, "context", ""), context) == 0,
            line);
    else
        hf_cli_location_add(line, "kubeconfig", t->cli->opt.kubeconfig);
}

/* The note records the servers, but not the files with which they are accessed. */
void hf_import_target_print_undo(const struct hf_import_target *t, FILE *out)
{
    hf_auto_buf struct hf_buf line = HF_BUF(HF_CLI_ACCESS_SIZE);
    char word[2 * HF_GC_FILES_PATH_MAX];

    if (t->note[0] == '\0' || !hf_shell_word(t->note, word, sizeof word))
        return;
    hf_cli_access_add(
        t->cli, (t->cli->answered[0] != '\0' ? HF_ACCESS_DAEMON : 0) | HF_ACCESS_STORAGE, &line);
    kubernetes_add(t, &line);
    hf_cli_print(out, "To undo the import, run: holdfast undo %s%s\n", word,
                 hf_buf_append_u8(&line, 0) ? (const char *)line.data : " OPTIONS");
}

int hf_import_target_report(struct hf_import_target *t, const char *result)
{
    const struct hf_import *m = &t->import;

    if (t->cli->output == HF_CLI_JSON)
        return hf_cli_end_json(
            t->cli,
            json_pack("{s:s, s:I, s:I, s:O, s:s*, s:O*}", "result", result, "changed",
                      (json_int_t)m->created, "there", (json_int_t)m->there, "plan", m->plan,
                      "undo", t->note[0] != '\0' ? t->note : NULL, "jobs", m->verdicts));
    if (strcmp(result, "imported") == 0)
        hf_cli_print_verdicts(t->cli->out, m->verdicts);
    print_warnings(t, t->cli->out);
    if (strcmp(result, "imported") == 0 && t->place.kind == HF_HA_HOLDFAST)
        hf_cli_print(t->cli->out,
                     "Start the cluster with the Flink option holdfast.namespace: %s\n",
                     m->namespace_);
    if (strcmp(result, "imported") == 0 && m->storage != NULL)
        hf_cli_print(t->cli->out,
                     "Start the cluster with the Flink option high-availability.storageDir: %s\n",
                     m->storage);
    hf_import_target_print_undo(t, t->cli->out);
    hf_cli_print(t->cli->out, "%s: %" PRIu64 " object(s) and file(s)", result, m->created);
    if (m->there > 0)
        hf_cli_print(t->cli->out, ", %" PRIu64 " more already existed", m->there);
    hf_cli_print(t->cli->out, "\n");
    return 0;
}
