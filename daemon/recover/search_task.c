#include "daemon/recover/search_task.h"

#include "backends/common/json_buf.h"
#include "base/config_mirror.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/memory_failures.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "base/uri.h"
#include "daemon/tasks/cluster_rules.h"
#include "maintenance/inventory/answer_commands.h"
#include "maintenance/inventory/daemon_roots.h"
#include "maintenance/inventory/daemon_search.h"
#include "maintenance/inventory/peers.h"
#include "maintenance/mirror/series.h"
#include "maintenance/roots/locations.h"

#include <stdarg.h>
#include <stdio.h>

enum { RESPONSE_MAX = 64 * 1024 * 1024 };

struct search {
    struct hf_slot *slot;
    struct hf_search_order order;
    struct hf_daemon_api api;
    struct hf_files_by_uri places;
    struct hf_files_by_uri mirrors;
    char mirror[HF_GC_FILES_PATH_MAX];
    struct hf_inventory inventory;
    struct hf_job_search is;
    struct hf_peers peers;
    struct hf_inventory_gate gate;
    /* The directories of the clusters in `entered`, and their series in the mirror. */
    struct hf_confinement confinement;
    struct hf_buf directories;
    json_t *entered;
};

/* ---------------------------------------------------------------------------- the daemon */

static enum hf_status ask(const struct search *s, enum hf_search_question kind, const char *text,
                          size_t limit, struct hf_wire *out, struct hf_error *err)
{
    *out = hf_wire_writer();
    hf_buf_append_u8(&out->message, (uint8_t)kind);
    hf_wire_borrowed(out, &text);
    HF_WIRE(out, limit);
    return hf_slot_ask(s->slot, out, err);
}

static json_t *json_of(struct hf_bytes body)
{
    return body.size > 0 ? json_loadb((const char *)body.data, body.size, 0, NULL) : NULL;
}

/* *out_body is borrowed from `reply`. */
static enum hf_status send_get(const struct search *s, const char *path, size_t limit,
                               struct hf_wire *reply, struct hf_bytes *out_body,
                               struct hf_error *err)
{
    int code = 0;

    enum hf_status status = ask(s, HF_SEARCH_GET, path, limit, reply, err);
    if (status != HF_OK)
        return status;
    HF_WIRE(reply, status);
    HF_WIRE(reply, code);
    hf_wire_bytes(reply, out_body);
    if (status != HF_OK)
        return hf_error_set(err, status, "GET %.300s: %s", path, hf_status_text(status));
    if (code == 200)
        return HF_OK;
    json_auto_t *refusal = json_of(*out_body);
    if (!hf_status_parse(hf_json_text(refusal, "status"), &status) || status == HF_OK)
        status = HF_UNAVAILABLE;
    return hf_error_set(err, status, "%s", hf_json_text(refusal, "message"));
}

static enum hf_status get(void *arg, const char *path, json_t **out, struct hf_error *err)
{
    hf_auto_wire struct hf_wire reply = hf_wire_writer();
    struct hf_bytes body = {0};

    enum hf_status status = send_get(arg, path, RESPONSE_MAX, &reply, &body, err);
    *out = status == HF_OK ? json_of(body) : NULL;
    return status == HF_OK && *out == NULL ? hf_error_set(err, HF_NO_MEMORY, "out of memory")
                                           : status;
}

static enum hf_status get_bytes(void *arg, const char *path, const char *digest, struct hf_buf *out,
                                struct hf_error *err)
{
    hf_auto_wire struct hf_wire reply = hf_wire_writer();
    char seen[sizeof "sha256=" + HF_DIGEST_SIZE] = "sha256=";
    struct hf_bytes body = {0};

    enum hf_status status = send_get(arg, path, out->limit, &reply, &body, err);
    if (status != HF_OK)
        return status;
    hf_digest_of(body, seen + strlen(seen));
    if (digest != NULL && strcmp(seen, digest) != 0)
        return hf_error_set(err, HF_CORRUPT, "%.300s: digest mismatch", path);
    hf_buf_clear(out);
    return hf_buf_append(out, body.data, body.size)
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

static enum hf_status load_roots(void *arg, struct hf_roots *out, struct hf_error *err)
{
    enum hf_status status = hf_daemon_roots_read(&((const struct search *)arg)->api, out, err);

    hf_roots_expire_origins(out, 0, 0);
    return status;
}

/* ---------------------------------------------------------------------------- the gate */

static bool sees_all(const struct search *s)
{
    return strcmp(s->order.clusters, "*") == 0;
}

static void allow(struct search *s, const void *directories, size_t size)
{
    hf_buf_append(&s->directories, directories, size);
    s->confinement.directories = hf_buf_bytes(&s->directories);
}

static bool sees(const struct search *s, const char *qualified)
{
    char ns[HF_RUN_CLUSTER_SIZE];
    const size_t size = strcspn(qualified, "/");

    snprintf(ns, sizeof ns, "%.*s", (int)size, qualified);
    return qualified[size] == '/' && hf_clusters_fit(s->order.clusters, ns, qualified + size + 1);
}

/* Adds the cluster's `folder` rules to the confinement. */
static void take_rules(struct search *s, const char *qualified)
{
    hf_auto_wire struct hf_wire reply = hf_wire_writer();

    if (json_object_get(s->entered, qualified) != NULL ||
        ask(s, HF_SEARCH_RULES, qualified, 0, &reply, NULL) != HF_OK)
        return;
    const struct hf_confinement rules = hf_cluster_rules_read(&reply);
    allow(s, rules.directories.data, rules.directories.size);
    json_object_set_new_nocheck(s->entered, qualified, json_true());
}

/* A cluster of the ZooKeeper tree has no namespace in its name, and may have slashes. It was entered
 * before its znodes were read. */
static bool enter(struct hf_inventory_gate *gate, const char *cluster, const char *directory)
{
    struct search *s = HF_CONTAINER_OF(gate, struct search, gate);
    char in_default[HF_RUN_CLUSTER_SIZE];

    if (cluster[0] == '\0')
        return sees_all(s) || hf_is_within_directory(directory, s->order.request.folder);
    snprintf(in_default, sizeof in_default, "default/%s", cluster);
    if (json_object_get(s->entered, in_default) != NULL)
        return true;
    const char *qualified = strchr(cluster, '/') != NULL ? cluster : in_default;
    if (!sees(s, qualified))
        return false;
    take_rules(s, qualified);
    return true;
}

/* The cluster that the newest record of a series names, or "". */
static const char *cluster_of(const struct hf_mirror_series *series)
{
    for (size_t i = series->point_count; i-- > 0;) {
        const json_t *names = json_object_get(series->points[i].record, "job");
        if (names != NULL)
            return hf_json_text(names, "cluster");
    }
    return "";
}

/* A series is in the directory of its namespace, or directly in the mirror. A directory whose name is
 * not the plain namespace may be of any team. */
static bool is_of_other_team(const struct search *s, const char *uri)
{
    char parent[HF_GC_FILES_PATH_MAX];

    if (sees_all(s) || !hf_location_spell(HF_BYTES_OF_STRING(uri), parent))
        return false;
    hf_location_parent(parent, parent);
    const char *ns = hf_location_name(parent);
    if (hf_is_same_directory(parent, s->mirror) || strpbrk(ns, "=%") != NULL)
        return false;
    for (const char *at = s->order.clusters; *at != '\0';
         at += strcspn(at, ","), at += *at == ',') {
        if (hf_pattern_fits(at, strcspn(at, "/,"), ns))
            return false;
    }
    return true;
}

static enum hf_status read_series(struct hf_inventory_gate *gate, struct hf_mirror_series *series,
                                  const char *uri, struct hf_error *err)
{
    struct search *s = HF_CONTAINER_OF(gate, struct search, gate);
    char canonical[HF_GC_FILES_PATH_MAX];

    *series = (struct hf_mirror_series){0};
    if (!hf_is_within_directory(uri, s->mirror))
        return hf_mirror_series_read(series, &s->places, uri, err);
    if (is_of_other_team(s, uri))
        return HF_OK;
    hf_confinement_set(NULL);
    enum hf_status status = hf_mirror_series_read(series, &s->places, uri, err);
    hf_confinement_set(&s->confinement);
    if (status == HF_OK && (sees_all(s) || sees(s, cluster_of(series))) &&
        hf_uri_canonical(uri, canonical, sizeof canonical)) {
        allow(s, canonical, strlen(canonical) + 1);
        return HF_OK;
    }
    hf_mirror_series_release(series);
    *series = (struct hf_mirror_series){0};
    return status;
}

/* ---------------------------------------------------------------------------- the search */

static void visit(struct hf_inventory *inventory, struct hf_inventory_job *job)
{
    struct search *s = HF_CONTAINER_OF(inventory, struct search, inventory);
    const struct hf_peer_sources sources = {
        .roots = {load_roots, s}, .api = s->api, .has_daemon = true};

    if (!hf_slot_goes_on(s->slot)) {
        inventory->is_incomplete = true;
        return;
    }
    hf_peers_attach(&s->peers, &sources, inventory, job);
    hf_job_search_add(&s->is, job);
}

HF_PRINTF(1, 2) static void log_warning(const char *format, ...)
{
    struct hf_error warning;
    va_list args;

    va_start(args, format);
    hf_error_vset(&warning, HF_UNAVAILABLE, format, args);
    va_end(args);
    hf_log_warn("recover.not_checked", "error=%s", hf_log_quote(warning.text).text);
}

static bool is_in_mirror(const void *arg, const char *uri)
{
    return hf_is_within_directory(uri, ((const struct search *)arg)->mirror);
}

static void add_options(const void *arg, bool is_directory, struct hf_buf *line)
{
    const struct hf_recover_request *request = arg;

    (void)is_directory;
    if (request->folder[0] == '\0')
        return;
    hf_buf_append_string(line, " --folder");
    hf_shell_word_add(line, request->folder);
}

static enum hf_status find(struct search *s, json_t **out, struct hf_error *err)
{
    const struct hf_recover_request *request = &s->order.request;
    const char *ns = hf_text_or(request->ns, NULL);

    if (request->folder[0] != '\0')
        hf_storage_index_add_root(&s->inventory.index, request->folder);
    enum hf_status status = hf_daemon_records_load(&s->inventory, &s->api, ns, s->mirror, err);
    if (status == HF_OK)
        status = hf_daemon_search(&s->is, &s->api, ns, err);
    if (status != HF_OK)
        return status;
    hf_job_search_storage(&s->is);
    status = hf_job_search_answer(&s->is, out, err);
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, status, "no job '%.150s' is known%s%.150s", request->name,
                            s->is.cluster != NULL ? " in cluster " : "", request->cluster);
    if (*out == NULL)
        return status;
    hf_daemon_note_deletion(&s->api, "", *out);
    hf_answer_add_commands(
        *out, &(struct hf_command_context){.add_recover_options = add_options, .arg = request});
    return HF_OK;
}

static void search_init(struct search *s, struct hf_slot *slot, const struct hf_config *target)
{
    const struct hf_recover_request *request = &s->order.request;

    s->slot = slot;
    s->api = (struct hf_daemon_api){.get = get, .get_bytes = get_bytes, .arg = s};
    s->mirrors = (struct hf_files_by_uri){.config = target, .shows_placeholders = true};
    s->places = (struct hf_files_by_uri){.config = slot->config,
                                         .shows_placeholders = true,
                                         .detour = target != NULL ? &s->mirrors : NULL,
                                         .takes_detour = is_in_mirror,
                                         .detour_arg = s};
    s->gate = (struct hf_inventory_gate){.enter = enter, .read_series = read_series};
    s->inventory = (struct hf_inventory){.places = &s->places,
                                         .gate = &s->gate,
                                         .has_directory = request->folder[0] != '\0',
                                         .visit = visit,
                                         .warn = log_warning};
    s->is = (struct hf_job_search){.inventory = &s->inventory,
                                   .name = request->name,
                                   .cluster = hf_text_or(request->cluster, NULL),
                                   .folder = request->folder};
    s->confinement = (struct hf_confinement){.has_rules = s->order.has_rules,
                                             .fixed_end = hf_mirror_series_part};
    s->directories = HF_BUF(HF_WIRE_MAX);
    s->entered = json_object();
}

static void search_release(struct search *s)
{
    hf_job_search_release(&s->is);
    hf_peers_release(&s->peers);
    hf_inventory_release(&s->inventory);
    hf_files_by_uri_release(&s->places);
    hf_files_by_uri_release(&s->mirrors);
    hf_buf_release(&s->directories);
    json_decref(s->entered);
}

static void search_run(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *result)
{
    const uint64_t failures = hf_memory_failures();
    hf_auto_free struct search *s = hf_calloc(1, sizeof *s);
    hf_auto_free struct hf_config *target = NULL;
    json_auto_t *answer = NULL;
    struct hf_bytes owners = {0};
    struct hf_error err = {0};

    if (s == NULL)
        return;
    HF_WIRE(request, s->order);
    hf_wire_bytes(request, &owners);
    if (!hf_wire_is_good(request))
        return;
    if (hf_config_mirror_target(slot->config, &target, &err) == HF_OK) {
        search_init(s, slot, target);
        s->confinement.owners = owners;
        hf_confinement_set(&s->confinement);
        err.status = find(s, &answer, &err);
        hf_confinement_set(NULL);
        search_release(s);
    }
    hf_wire_error(result, &err);
    hf_wire_json(result, &answer);
    /* jansson does not report every failed allocation. */
    if (hf_memory_failures() != failures)
        hf_wire_fail(result);
}

/* Clients choose when tasks run, so the CPU budget applies although they wait. A client counts as a
 * storage, and cannot occupy all slots. */
const struct hf_task_kind hf_recover_kind = {.name = "recover",
                                             .slots = HF_RECOVER_SLOTS,
                                             .slots_per_storage = HF_RECOVER_SLOTS / 2,
                                             .run = search_run};
