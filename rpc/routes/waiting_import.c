#include "rpc/routes/waiting_import.h"

#include "base/import_holder.h"
#include "base/log.h"
#include "base/uri.h"
#include "store/clusters.h"
#include "store/events.h"

#include <stdio.h>
#include <string.h>

enum { STORAGE_SIZE = 4096 };

/* A move or a deletion leaves the registration behind. */
static bool has_ha_data(struct hf_keyspace ks, const struct hf_cluster_ref *ref)
{
    static const char *const parts[] = {"/graphs/",  "/applications/",        "/jobs/",
                                        "/results/", "/application-results/", "/former/"};
    struct hf_leader_info leader;
    struct hf_walk walk;

    for (size_t i = 0; i < HF_COUNT_OF(parts); i++) {
        hf_walk_init(&walk, ks, ref->path, parts[i]);
        if (hf_walk_step(&walk))
            return true;
    }
    return hf_leader_get(ks, ref->path, &leader);
}

static bool is_same_directory(const char *a, const char *b)
{
    char one[STORAGE_SIZE];
    char other[STORAGE_SIZE];

    return a[0] != '\0' && hf_uri_canonical(a, one, sizeof one) &&
           hf_uri_canonical(b, other, sizeof other) && strcmp(one, other) == 0;
}

/* Whether a job's newest checkpoint is <directory>/<job>/chk-N or <directory>/chk-N. */
static bool has_checkpoint_in(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                              const char *directory)
{
    char job[HF_JOB_ID_SIZE] = "";
    char path[STORAGE_SIZE];
    struct hf_checkpoint_info newest;
    struct hf_walk walk;

    hf_walk_init(&walk, ks, ref->path, "/jobs/");
    while (hf_walk_next_job(&walk, job)) {
        if (hf_checkpoints_of(ks, ref->path, job, false, &newest) == 0 || newest.pointer.size == 0)
            continue;
        snprintf(path, sizeof path, "%.*s", (int)newest.pointer.size,
                 (const char *)newest.pointer.data);
        char *slash = strrchr(path, '/');
        while (slash != NULL) {
            *slash = '\0';
            if (is_same_directory(directory, path))
                return true;
            slash = strrchr(path, '/');
            slash = slash != NULL && strcmp(slash + 1, job) == 0 ? slash : NULL;
        }
    }
    return false;
}

/* The ID alone does not identify the cluster, because unrelated clusters in other namespaces have it too. */
static bool is_waiting(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                       const struct hf_cluster_info *starting)
{
    struct hf_cluster_info info;
    struct hf_event election;

    return hf_cluster_get(ks, ref, &info) && has_ha_data(ks, ref) &&
           hf_events_election_at(ks, ref->path, UINT64_MAX, &election) &&
           hf_bytes_equal(election.subject, HF_BYTES_OF_STRING(HF_IMPORT_HOLDER)) &&
           (is_same_directory(starting->storage_dir, info.storage_dir) ||
            has_checkpoint_in(ks, ref, starting->checkpoint_dir));
}

/* Another team's cluster must neither show nor keep a JobManager from starting. An import without -n
 * goes to "default", which belongs to no team. */
static bool concerns_caller(const struct hf_call *call, const char *ns, const char *id)
{
    return strcmp(ns, "default") == 0 || hf_identity_may(&call->who, HF_NEED_READ, ns, id);
}

enum hf_status hf_waiting_import_check(struct hf_call *call, const char *holder,
                                       const struct hf_cluster_info *starting)
{
    const struct hf_keyspace ks = hf_call_pending(call);
    const char *id = call->params[1];
    char ns[3 * HF_NAME_MAX + 4];
    char unused[sizeof ns];
    struct hf_cluster_ref at = {.path = ""};
    struct hf_cluster_ref other;
    struct hf_session_id standby;

    if (strcmp(holder, HF_IMPORT_HOLDER) == 0 || has_ha_data(ks, &call->ref) ||
        hf_sessions_living(call->service->sessions, call->ref.path, &standby))
        return HF_OK;
    while (hf_cluster_next(ks, &at)) {
        if (hf_cluster_ref_names(at.path, ns, unused, sizeof ns) &&
            hf_cluster_ref_init(&other, ns, id) && concerns_caller(call, ns, id) &&
            is_waiting(ks, &other, starting)) {
            hf_log_warn("session.wrong_namespace", "cluster=%s imported=%s",
                        hf_cluster_label(call->ref.path).text, hf_cluster_label(other.path).text);
            return hf_error_set(&call->error, HF_CONFLICT,
                                "this cluster's jobs were imported into the namespace '%.200s', so "
                                "it would start without them; set holdfast.namespace to that. "
                                "If the imported cluster is another one, start it first, undo its "
                                "import, or use another cluster ID",
                                ns);
        }
        /* '0' follows '/', so the walk continues in the next namespace. */
        memcpy(strrchr(at.path, '/'), "0", sizeof "0");
    }
    return HF_OK;
}
