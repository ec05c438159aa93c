/* Decides whether a cluster's HA metadata is left over, and what the next cluster of
 * the same id would do with it. Input is one observation (gc/orphans/evidence.h) and what
 * earlier ones showed; output is a kind, the reasons, and one entry for each job.
 *
 * 1. Compare with the earlier observation: since when has nothing changed?
 *    (hf_sighting_next)
 * 2. Collect every sign that the cluster runs, starts, rests on purpose, or cannot be
 *    judged. Each sign sets the bit of its kind in judge->shown.
 * 3. Work out for each job what the next JobManager would do (verdict_jobs.c).
 * 4. Decide. One sign is enough to keep the metadata. Without any, it has to be
 *    unchanged and old enough before it is called left over.
 * 5. Go through the signs again, this time writing them down as reasons, because their
 *    order depends on the decision.
 *
 * Failing to see something counts as a sign, so less knowledge never makes a verdict
 * more dangerous. */
#include "gc/orphans/verdict.h"

#include "gc/orphans/verdict_parts.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/yarn.h"

#include <stdlib.h>
#include <string.h>

/* -------------------------------------------------------------------------- who lives, who owns */

/* "Deployment": the word for the `kind` of a workload or a resource. */
static const char *kind_word(enum hf_ev_list list, const void *row)
{
    const struct hf_ev_field *kind = hf_evidence_field(list, "kind");
    unsigned value;

    memcpy(&value, (const char *)row + kind->offset, sizeof value);
    return kind->words[value];
}

/* Leases and ZooKeeper sessions. An ephemeral znode proves a living process. A
 * Kubernetes lease counts until it has run out by more than the difference of the
 * clocks. An empty holder is what a JobManager leaves when it stops in order, and shows
 * nothing. */
static void look_at_leaders(struct hf_verdict_judge *judge)
{
    char text[SHORT_TEXT];

    for (size_t i = 0; i < judge->evidence->count_leader; i++) {
        const struct hf_ev_leader *leader = &judge->evidence->rows_leader[i];
        uint64_t lease_ms = leader->lease_ms == 0 ? LEASE_DEFAULT_MS : leader->lease_ms;

        if (leader->ephemeral && !HF_MUTANT(verdict_no_sessions))
            hf_verdict_show(judge, HF_VERDICT_FOR_LATCH, "session %s holds %s", leader->session,
                            leader->holder);
        else if (leader->holder[0] == '\0')
            continue;
        else if (leader->renewed_ms == 0)
            hf_verdict_show(judge, HF_VERDICT_FOR_NOT_UNDERSTOOD,
                            "the last lease renewal of leader %s is unknown", leader->holder);
        else if (hf_verdict_add(hf_verdict_add(leader->renewed_ms, lease_ms),
                                HF_MUTANT(verdict_no_skew) ? 0 : judge->skew_ms) >= judge->now_ms)
            hf_verdict_show(judge, HF_VERDICT_FOR_LEASE, "leader %s renewed its lease on %s",
                            leader->holder, hf_verdict_when(leader->renewed_ms, text));
    }
}

/* A Deployment, StatefulSet or Job of this cluster-id. Apart from the annotation
 * holdfast.io/keep, one sign is taken from each, the strongest first: ready replicas
 * prove a running process, a deletion under way proves nothing yet, and a wish for
 * replicas means that Kubernetes will start the cluster again. */
static void look_at_workload(struct hf_verdict_judge *judge, const struct hf_ev_workload *workload)
{
    const char *kind = kind_word(HF_EV_LIST_workload, workload);

    if (workload->kind == HF_EV_YARN_APPLICATION) {
        if (workload->unread[0] != '\0')
            hf_verdict_show(judge, HF_VERDICT_FOR_WANTED, "%s", workload->unread);
        else
            hf_verdict_show(judge, HF_VERDICT_FOR_WANTED, "the YARN application '%s' has not ended",
                            workload->name);
        return;
    }
    /* The settings of this workload name no cluster-id that could be read. While it rests,
     * it may own any cluster of its namespace, so it keeps them all. */
    if (workload->unread[0] != '\0' && workload->ready == 0) {
        if (!HF_MUTANT(verdict_unread_is_none))
            hf_verdict_show(judge, HF_VERDICT_FOR_SETTINGS_UNREAD, "%s %s/%s may own it: %s", kind,
                            workload->namespace_, workload->name, workload->unread);
        return;
    }
    if (workload->kept_for[0] != '\0')
        hf_verdict_show(judge, HF_VERDICT_FOR_KEPT, "%s %s is marked to be kept: %s", kind,
                        workload->name, workload->kept_for);
    if (workload->component == HF_EV_TASK_MANAGER && workload->wanted > 0)
        hf_verdict_show(judge, HF_VERDICT_FOR_TASK_MANAGERS, "TaskManager %s %s exists", kind,
                        workload->name);
    else if (workload->ready > 0)
        hf_verdict_show(judge, HF_VERDICT_FOR_READY, "%s %s/%s has %llu ready replica(s)", kind,
                        workload->namespace_, workload->name, (unsigned long long)workload->ready);
    else if (workload->deleted_ms != 0)
        hf_verdict_show(judge, HF_VERDICT_FOR_BEING_DELETED, "%s %s/%s is being deleted", kind,
                        workload->namespace_, workload->name);
    else if (workload->ended)
        hf_verdict_show(judge, HF_VERDICT_FOR_OWNER_ENDED,
                        "%s %s/%s has terminated but still exists", kind, workload->namespace_,
                        workload->name);
    else if (workload->wanted == 0 && HF_MUTANT(verdict_zero_is_gone))
        return;
    else if (workload->wanted == 0)
        hf_verdict_show(
            judge, HF_VERDICT_FOR_SCALED_TO_ZERO, "%s %s/%s %s", kind, workload->namespace_,
            workload->name,
            workload->kind == HF_EV_CRON_JOB ? "can start it again" : "is scaled to zero");
    else
        hf_verdict_show(judge, HF_VERDICT_FOR_WANTED,
                        "%s %s/%s has %llu desired replica(s), but none is ready", kind,
                        workload->namespace_, workload->name, (unsigned long long)workload->wanted);
}

/* A pod shows more than its owner: a container may still run after the Deployment is
 * gone. The phase Unknown means that the node does not answer, and then the process may
 * still be alive. */
static void look_at_pod(struct hf_verdict_judge *judge, const struct hf_ev_pod *pod)
{
    bool over = strcmp(pod->phase, "Succeeded") == 0 || strcmp(pod->phase, "Failed") == 0;
    bool known = strcmp(pod->phase, "Pending") == 0 || strcmp(pod->phase, "Running") == 0;

    if (over && !pod->started)
        return;
    if (pod->component == HF_EV_TASK_MANAGER)
        hf_verdict_show(judge, HF_VERDICT_FOR_TASK_MANAGERS, "TaskManager pod %s exists",
                        pod->name);
    else if (pod->started && !(HF_MUTANT(verdict_deleted_is_gone) && pod->deleted_ms != 0))
        hf_verdict_show(judge, HF_VERDICT_FOR_POD_RUNS, "pod %s/%s is running%s", pod->namespace_,
                        pod->name, pod->deleted_ms != 0 ? ", though it is being deleted" : "");
    else if (!known)
        hf_verdict_show(judge, HF_VERDICT_FOR_POD_LOST,
                        "pod %s/%s: its node does not report whether it is running",
                        pod->namespace_, pod->name);
    else if (pod->deleted_ms != 0)
        hf_verdict_show(judge, HF_VERDICT_FOR_BEING_DELETED, "pod %s/%s is being deleted",
                        pod->namespace_, pod->name);
    else
        hf_verdict_show(judge, HF_VERDICT_FOR_POD_STARTS, "pod %s/%s is starting", pod->namespace_,
                        pod->name);
}

/* A FlinkDeployment or FlinkSessionJob. Its presence alone keeps the metadata: the
 * operator deletes the Deployment during an upgrade and starts the jobs again from this
 * metadata. The state only decides whether the cluster counts as starting or as
 * suspended. */
static void look_at_resource(struct hf_verdict_judge *judge, const struct hf_ev_resource *resource)
{
    const char *kind = kind_word(HF_EV_LIST_resource, resource);
    enum hf_verdict_code code = HF_VERDICT_FOR_OWNED;
    const char *state = "exists";

    if (HF_MUTANT(verdict_no_suspended) && resource->suspended)
        return;
    if (resource->kept_for[0] != '\0')
        hf_verdict_show(judge, HF_VERDICT_FOR_KEPT, "%s %s is marked to be kept: %s", kind,
                        resource->name, resource->kept_for);
    if (resource->deleted_ms != 0) {
        code = HF_VERDICT_FOR_BEING_DELETED;
        state = "is being deleted";
    } else if (strcmp(resource->desired, "suspended") == 0) {
        code = HF_VERDICT_FOR_SUSPENDED;
        state = "is being suspended";
    } else if (resource->upgrading) {
        code = HF_VERDICT_FOR_UPGRADING;
        state = "is being upgraded";
    } else if (resource->suspended) {
        code = HF_VERDICT_FOR_SUSPENDED;
        state = "is suspended";
    } else if (resource->moved) {
        code = HF_VERDICT_FOR_MOVED;
        state = "runs on another HA service, where it may use the same files";
    }
    hf_verdict_show(judge, code, "%s %s/%s %s%s%s", kind, resource->namespace_, resource->name,
                    state, resource->lifecycle[0] == '\0' ? "" : ", ", resource->lifecycle);
}

/* JobManagers that answer at an address from the HA metadata. Silence proves nothing
 * where processes cannot be listed. On Kubernetes the pods show whether one runs, so
 * silence is ignored. */
static void look_at_rests(struct hf_verdict_judge *judge)
{
    for (size_t i = 0; i < judge->evidence->count_rest; i++) {
        const struct hf_ev_rest *rest = &judge->evidence->rows_rest[i];

        if (rest->outcome == HF_EV_REST_ANSWERED)
            hf_verdict_show(judge, HF_VERDICT_FOR_REST, "a JobManager responds at %s", rest->url);
        else if (rest->outcome == HF_EV_REST_SILENT &&
                 judge->evidence->cluster.place != HF_EV_ON_KUBERNETES)
            hf_verdict_show(judge, HF_VERDICT_FOR_REST_SILENT,
                            "a JobManager may be running at %s: %s", rest->url, rest->why);
    }
}

/* All signs that can show a running cluster. Also used alone, by hf_verdict_is_living. */
static void look_at_life(struct hf_verdict_judge *judge)
{
    look_at_leaders(judge);
    for (size_t i = 0; i < judge->evidence->count_workload; i++)
        look_at_workload(judge, &judge->evidence->rows_workload[i]);
    for (size_t i = 0; i < judge->evidence->count_pod; i++)
        look_at_pod(judge, &judge->evidence->rows_pod[i]);
    look_at_rests(judge);
}

/* The uids of all workloads, resources and pods that were seen, sorted for bsearch. The
 * array is the caller's, the texts belong to the evidence. HF_NO_MEMORY. */
static enum hf_status list_owners(const struct hf_evidence *evidence, const char ***out_uids,
                                  size_t *out_count)
{
    size_t count = 0;
    size_t max = evidence->count_workload + evidence->count_resource + evidence->count_pod;
    const char **uids = hf_malloc((max + 1) * sizeof *uids);

    if (uids == NULL)
        return HF_NO_MEMORY;
    for (size_t i = 0; i < evidence->count_workload; i++)
        uids[count++] = evidence->rows_workload[i].uid;
    for (size_t i = 0; i < evidence->count_resource; i++)
        uids[count++] = evidence->rows_resource[i].uid;
    for (size_t i = 0; i < evidence->count_pod; i++)
        uids[count++] = evidence->rows_pod[i].uid;
    qsort(uids, count, sizeof *uids, hf_verdict_text_compare);
    *out_uids = uids;
    *out_count = count;
    return HF_OK;
}

/* What the HA objects say about themselves: a deletion under way, an owner that was not
 * among the owners that were looked for, the annotation holdfast.io/keep, and contents
 * that Flink does not write. Each of these keeps the metadata. */
static enum hf_status look_at_objects(struct hf_verdict_judge *judge)
{
    const struct hf_evidence *evidence = judge->evidence;
    hf_auto_free const char **uids = NULL;
    size_t uid_count = 0;
    enum hf_status status = list_owners(evidence, &uids, &uid_count);

    if (status != HF_OK)
        return status;
    for (size_t i = 0; i < evidence->count_object; i++) {
        const struct hf_ev_object *object = &evidence->rows_object[i];
        const char *uid = object->owner_uid;

        if (object->deleted_ms != 0)
            hf_verdict_show(judge, HF_VERDICT_FOR_BEING_DELETED, "%s is being deleted",
                            object->name);
        if (uid[0] != '\0' &&
            bsearch(&uid, uids, uid_count, sizeof *uids, hf_verdict_text_compare) == NULL)
            hf_verdict_show(judge, HF_VERDICT_FOR_FOREIGN_OWNER,
                            "%s is owned by a %s that the scan did not find", object->name,
                            object->owner_kind);
        if (!HF_MUTANT(verdict_not_kept) && object->kept_for[0] != '\0')
            hf_verdict_show(judge, HF_VERDICT_FOR_KEPT, "%s is marked to be kept: %s", object->name,
                            object->kept_for);
        if (object->foreign)
            hf_verdict_show(judge, HF_VERDICT_FOR_NOT_UNDERSTOOD,
                            "%s contains data that is not Flink's", object->name);
    }
    return HF_OK;
}

/* Gaps in the observation. Without them counted, an API server that refuses to list
 * pods would make every cluster look abandoned. */
static void look_at_what_is_not_known(struct hf_verdict_judge *judge)
{
    const struct hf_evidence *evidence = judge->evidence;
    /* Domains that have to be looked at before the absence of an owner means anything. */
    unsigned needed =
        1u << HF_EV_DOMAIN_OBJECTS | 1u << HF_EV_DOMAIN_LEADERS | 1u << HF_EV_DOMAIN_ENTRIES;

    if (evidence->incomplete != HF_OK)
        hf_verdict_show(judge, HF_VERDICT_FOR_INCOMPLETE, "the scan is incomplete: %s",
                        hf_status_text(evidence->incomplete));
    for (size_t i = 0; i < evidence->count_failure && !HF_MUTANT(verdict_failures_pass); i++) {
        const struct hf_ev_failure *failure = &evidence->rows_failure[i];
        hf_verdict_show(judge, HF_VERDICT_FOR_FAILED, "%s: %s: %s",
                        hf_evidence_domain_name(failure->domain), failure->what, failure->why);
    }
    if (evidence->cluster.place == HF_EV_PLACE_UNKNOWN &&
        (hf_yarn_is_cluster(evidence->cluster.id) ||
         (evidence->count_object > 0 && hf_yarn_is_cluster(evidence->rows_object[0].uid))))
        hf_verdict_show(
            judge, HF_VERDICT_FOR_PLACE,
            "no ResourceManager has confirmed the end of its last YARN application; set "
            "HADOOP_CONF_DIR, or if it has ended, name the cluster with --standalone");
    else if (evidence->cluster.place == HF_EV_PLACE_UNKNOWN)
        hf_verdict_show(
            judge, HF_VERDICT_FOR_PLACE,
            "it is unknown where its JobManagers would run, so its owner cannot be determined");
    if (evidence->cluster.place == HF_EV_ON_KUBERNETES)
        needed |=
            1u << HF_EV_DOMAIN_WORKLOADS | 1u << HF_EV_DOMAIN_PODS | 1u << HF_EV_DOMAIN_RESOURCES;
    for (enum hf_ev_domain domain = 0; domain < HF_EV_DOMAIN_COUNT; domain++) {
        if (!HF_MUTANT(verdict_unlooked_is_empty) && (needed & 1u << domain) != 0 &&
            (evidence->looked & 1u << domain) == 0)
            hf_verdict_show(judge, HF_VERDICT_FOR_NOT_LOOKED, "not checked: its %s",
                            hf_evidence_domain_name(domain));
    }
    if (evidence->cluster.observed_ms == 0)
        hf_verdict_show(judge, HF_VERDICT_FOR_NOT_UNDERSTOOD, "the time of the scan is unknown");
}

/* Runs JobManagers, and has existed for the minimum age: during a rolling upgrade two
 * Deployments may run side by side for a moment. */
static bool is_settled(const struct hf_verdict_judge *judge, const struct hf_ev_workload *workload)
{
    return workload->component == HF_EV_JOB_MANAGER && workload->ready > 0 &&
           workload->deleted_ms == 0 && !workload->ended && workload->created_ms != 0 &&
           hf_verdict_add(workload->created_ms, judge->min_age_ms) <= judge->now_ms;
}

/* Two Deployments that run JobManagers of one cluster-id share its jobs and its leader
 * lease. */
static void look_for_two_owners(struct hf_verdict_judge *judge)
{
    const struct hf_evidence *evidence = judge->evidence;
    /* The smallest uid, so that the order of the rows does not change the text. */
    const struct hf_ev_workload *first = NULL;

    for (size_t i = 0; i < evidence->count_workload; i++) {
        const struct hf_ev_workload *workload = &evidence->rows_workload[i];
        if (is_settled(judge, workload) && (first == NULL || strcmp(workload->uid, first->uid) < 0))
            first = workload;
    }
    for (size_t i = 0; first != NULL && i < evidence->count_workload; i++) {
        const struct hf_ev_workload *workload = &evidence->rows_workload[i];
        if (is_settled(judge, workload) && strcmp(workload->uid, first->uid) != 0)
            hf_verdict_show(judge, HF_VERDICT_FOR_TWO_OWNERS,
                            "%s/%s and %s/%s both run JobManagers of this cluster",
                            first->namespace_, first->name, workload->namespace_, workload->name);
    }
}

/* By name, then by id: jobs of one name stand beside each other. */
static int rest_job_compare(const void *a, const void *b)
{
    const struct hf_ev_rest_job *left = *(const struct hf_ev_rest_job *const *)a;
    const struct hf_ev_rest_job *right = *(const struct hf_ev_rest_job *const *)b;
    int difference = strcmp(left->name, right->name);

    return difference != 0 ? difference : strcmp(left->job, right->job);
}

/* Two running jobs of one name in one application. Up to Flink 2.2 an application with
 * HA has exactly one job, so the second was revived from old metadata: a zombie pair.
 * Elsewhere two jobs may share a name on purpose, and only a note is made. */
static enum hf_status look_for_job_twice(struct hf_verdict_judge *judge)
{
    const struct hf_evidence *evidence = judge->evidence;
    bool sole = evidence->cluster.mode == HF_EV_APPLICATION;
    size_t count = 0;

    if (evidence->cluster.mode == HF_EV_SESSION || evidence->count_rest_job < 2)
        return HF_OK;
    for (size_t i = 0; i < evidence->count_object; i++)
        sole = sole && evidence->rows_object[i].layout != HF_EV_LAYOUT_2_3;
    hf_auto_free const struct hf_ev_rest_job **jobs =
        hf_malloc(evidence->count_rest_job * sizeof *jobs);
    if (jobs == NULL)
        return HF_NO_MEMORY;
    for (size_t i = 0; i < evidence->count_rest_job; i++) {
        const struct hf_ev_rest_job *job = &evidence->rows_rest_job[i];
        if (hf_verdict_job_is_active(job->state) && job->name[0] != '\0' && job->job[0] != '\0')
            jobs[count++] = job;
    }
    qsort(jobs, count, sizeof *jobs, rest_job_compare);
    for (size_t i = 1; i < count; i++) {
        if (strcmp(jobs[i - 1]->name, jobs[i]->name) == 0 &&
            strcmp(jobs[i - 1]->job, jobs[i]->job) != 0)
            hf_verdict_show(judge, sole ? HF_VERDICT_FOR_JOB_TWICE : HF_VERDICT_FOR_NAME_TWICE,
                            "jobs %s and %s run concurrently with the name %s", jobs[i - 1]->job,
                            jobs[i]->job, jobs[i]->name);
    }
    return HF_OK;
}

/* Collects every sign that the cluster runs, rests, or cannot be judged. Only if there
 * is none may the cluster be called left over. HF_NO_MEMORY. */
static enum hf_status evidence_look(struct hf_verdict_judge *judge)
{
    look_at_life(judge);
    for (size_t i = 0; i < judge->evidence->count_resource; i++)
        look_at_resource(judge, &judge->evidence->rows_resource[i]);
    enum hf_status status = look_at_objects(judge);
    look_at_what_is_not_known(judge);
    look_for_two_owners(judge);
    return status != HF_OK ? status : look_for_job_twice(judge);
}

/* ---------------------------------------------------------------------------- the verdict */

/* Takes the settings, with defaults for zeros. The minimum age is raised to twice the
 * longest lease that was seen, so that a JobManager that still renews cannot look
 * unchanged in two observations. */
static void judge_init(struct hf_verdict_judge *judge, const struct hf_evidence *evidence,
                       const struct hf_verdict_settings *settings)
{
    *judge =
        (struct hf_verdict_judge){.evidence = evidence, .now_ms = evidence->cluster.observed_ms};
    judge->min_age_ms = settings->min_age_ms != 0 ? settings->min_age_ms : HF_VERDICT_MIN_AGE_MS;
    judge->skew_ms = settings->skew_ms != 0 ? settings->skew_ms : HF_VERDICT_SKEW_MS;
    for (size_t i = 0; i < evidence->count_leader; i++) {
        uint64_t twice_ms =
            hf_verdict_add(evidence->rows_leader[i].lease_ms, evidence->rows_leader[i].lease_ms);
        if (twice_ms > judge->min_age_ms)
            judge->min_age_ms = twice_ms;
    }
}

/* Whether `since_ms` lies at least the minimum age back. If not, again_ms is moved to
 * the moment at which it will: the caller tells people when to look again. */
static bool is_old(struct hf_verdict_judge *judge, uint64_t since_ms)
{
    uint64_t then_ms = hf_verdict_add(since_ms, judge->min_age_ms);

    /* `then_ms` saturates at UINT64_MAX, which means "never", whatever the clock says. */
    if (then_ms <= judge->now_ms && then_ms != UINT64_MAX)
        return true;
    if (then_ms > judge->out->again_ms)
        judge->out->again_ms = then_ms;
    return false;
}

static bool has_next(const struct hf_verdict *verdict, enum hf_verdict_next next)
{
    for (size_t i = 0; i < verdict->job_count; i++) {
        if (verdict->jobs[i].next == next)
            return true;
    }
    return false;
}

/* Whether JobManagers would fail on a file, now or at the next failover. A missing file
 * counts only when it was missed in two observations, because a running JobManager
 * replaces its checkpoints all the time. *out_waits: one is missing, and the second
 * observation is still to come. */
static bool is_broken(struct hf_verdict_judge *judge, bool *out_waits)
{
    struct hf_verdict *out = judge->out;
    bool broken = false;

    *out_waits = false;
    for (size_t i = 0; i < out->job_count; i++) {
        if (out->jobs[i].next != HF_VERDICT_NEXT_FAILS)
            continue;
        /* Fails without a missing file: a damaged result. That counts only for a leftover,
         * because a JobManager that runs may be writing the result at this moment. */
        if (judge->facts[i].missing == NULL)
            broken = broken || out->orphan;
        else if (HF_MUTANT(verdict_missed_once) ||
                 (out->sighting.broken_ms != 0 && is_old(judge, out->sighting.broken_ms)))
            broken = true;
        else
            *out_waits = true;
    }
    return broken;
}

/* The kind of a cluster without any sign: NOTHING if no object and no job was found.
 * Otherwise UNKNOWN until it is old enough and was seen unchanged for long enough;
 * after that `orphan` is set, and the kind is the worst that any of its jobs would do. */
static enum hf_verdict_kind kind_of_leftover(struct hf_verdict_judge *judge)
{
    struct hf_verdict *out = judge->out;
    const struct hf_evidence *evidence = judge->evidence;
    bool waits;

    if (evidence->count_object == 0 && out->job_count == 0)
        return HF_VERDICT_NOTHING;
    bool still = HF_MUTANT(verdict_one_look) ||
                 (out->sighting.still_ms != 0 && is_old(judge, out->sighting.still_ms));
    if ((!is_old(judge, hf_evidence_changed_ms(evidence)) && !HF_MUTANT(verdict_young_is_old)) ||
        !still)
        return HF_VERDICT_UNKNOWN;
    out->orphan = true;
    bool broken = is_broken(judge, &waits);
    if (broken)
        return HF_VERDICT_BROKEN_POINTER;
    /* A missing file may turn out to be a broken pointer next time: the metadata is not
     * offered for clean-up before that is known. */
    if (waits) {
        out->orphan = false;
        return HF_VERDICT_UNKNOWN;
    }
    if (has_next(out, HF_VERDICT_NEXT_REVIVED))
        return HF_VERDICT_LEFTOVER_WOULD_REVIVE;
    return has_next(out, HF_VERDICT_NEXT_OVERRIDES) ? HF_VERDICT_LEFTOVER_WOULD_OVERRIDE
                                                    : HF_VERDICT_LEFTOVER_HARMLESS;
}

/* The strongest sign decides, in the order of this list: a cluster that runs stays LIVE
 * even if parts of it could not be seen. A broken pointer replaces the kind of a
 * cluster that runs, starts or rests, because its next failover would fail; `living`
 * still tells that it runs. */
static void verdict_decide(struct hf_verdict_judge *judge)
{
    static const enum hf_verdict_kind order[] = {HF_VERDICT_ZOMBIE_PAIR, HF_VERDICT_LIVE,
                                                 HF_VERDICT_STARTING, HF_VERDICT_SUSPENDED,
                                                 HF_VERDICT_UNKNOWN};
    struct hf_verdict *out = judge->out;
    bool waits;

    out->living = (judge->shown & (1u << HF_VERDICT_LIVE | 1u << HF_VERDICT_ZOMBIE_PAIR)) != 0;
    for (size_t i = 0; i < HF_COUNT_OF(order); i++) {
        if ((judge->shown & 1u << order[i]) == 0)
            continue;
        out->kind = order[i];
        if (order[i] != HF_VERDICT_ZOMBIE_PAIR && order[i] != HF_VERDICT_UNKNOWN &&
            is_broken(judge, &waits))
            out->kind = HF_VERDICT_BROKEN_POINTER;
        return;
    }
    out->kind = kind_of_leftover(judge);
}

/* Reasons that follow from the decision: that nothing owns the metadata, or until when
 * it has to stay unchanged. */
static void tell_leftover(struct hf_verdict_judge *judge)
{
    struct hf_verdict *out = judge->out;
    const struct hf_sighting *sighting = &out->sighting;
    char since[SHORT_TEXT];
    char text[SHORT_TEXT];

    if (out->orphan)
        hf_verdict_show(judge, HF_VERDICT_FOR_NO_OWNER,
                        "%s, and its HA metadata has not changed for %s",
                        judge->evidence->cluster.place == HF_EV_ON_KUBERNETES
                            ? "no workload, pod or resource owns it"
                            : "it has no leading JobManager",
                        hf_verdict_span(judge->now_ms - sighting->still_ms, text));
    if (out->again_ms == 0 || out->kind != HF_VERDICT_UNKNOWN)
        return;
    if (sighting->still_ms != 0)
        hf_verdict_show(
            judge, HF_VERDICT_FOR_SEEN_ONCE, "unchanged since %s; a verdict is possible at %s",
            hf_verdict_when(sighting->still_ms, since), hf_verdict_when(out->again_ms, text));
    if (hf_verdict_add(hf_evidence_changed_ms(judge->evidence), judge->min_age_ms) > judge->now_ms)
        hf_verdict_show(judge, HF_VERDICT_FOR_YOUNG, "part of its HA metadata is younger than %s",
                        hf_verdict_span(judge->min_age_ms, text));
}

/* Adds what would happen to a job as a reason, where that supports the verdict. Jobs of
 * a cluster that runs are in out->jobs only: being recovered is what they are for. */
static void tell_job(struct hf_verdict_judge *judge, const struct hf_verdict_job *job,
                     const struct hf_verdict_facts *facts)
{
    bool broken = judge->out->kind == HF_VERDICT_BROKEN_POINTER;

    if (job->next == HF_VERDICT_NEXT_FAILS && facts->missing == NULL && broken)
        hf_verdict_show(judge, HF_VERDICT_FOR_RESULT_DAMAGED, "%s", job->text);
    else if (job->next == HF_VERDICT_NEXT_FAILS && facts->missing != NULL)
        hf_verdict_show(judge,
                        broken ? HF_VERDICT_FOR_FILE_MISSING : HF_VERDICT_FOR_FILE_MISSING_ONCE,
                        "%s", job->text);
    else if (judge->out->orphan && job->next == HF_VERDICT_NEXT_REVIVED)
        hf_verdict_show(judge, HF_VERDICT_FOR_PLAN, "%s", job->text);
    else if (judge->out->orphan && job->next == HF_VERDICT_NEXT_OVERRIDES)
        hf_verdict_show(judge,
                        facts->result != NULL ? HF_VERDICT_FOR_RESULT : HF_VERDICT_FOR_CHECKPOINTS,
                        "%s", job->text);
}

/* judge.out stays NULL, so signs are collected and no reasons are written. */
bool hf_verdict_is_living(const struct hf_evidence *evidence,
                          const struct hf_verdict_settings *settings)
{
    struct hf_verdict_judge judge;

    judge_init(&judge, evidence, settings);
    look_at_life(&judge);
    return (judge.shown & 1u << HF_VERDICT_LIVE) != 0;
}

bool hf_verdict_may_run(const struct hf_evidence *evidence)
{
    const struct hf_verdict_settings defaults = {0};

    if (!hf_evidence_knows(evidence, HF_EV_DOMAIN_LEADERS) || evidence->count_pod > 0)
        return true;
    for (size_t i = 0; i < evidence->count_leader; i++) {
        if (evidence->rows_leader[i].holder[0] != '\0' && evidence->rows_leader[i].renewed_ms == 0)
            return true;
    }
    return hf_verdict_is_living(evidence, &defaults);
}

/* Steps 2 to 5 of the story above. `out` may be half filled after HF_NO_MEMORY;
 * hf_verdict_of clears it. */
static enum hf_status judge_all(struct hf_verdict_judge *judge, struct hf_verdict *out)
{
    enum hf_status status = evidence_look(judge);

    if (status != HF_OK)
        return status;
    judge->out = out;
    out->reasons = hf_malloc(HF_VERDICT_REASONS_MAX * sizeof *out->reasons);
    if (out->reasons == NULL)
        return HF_NO_MEMORY;
    status = hf_verdict_list_jobs(judge);
    if (status != HF_OK)
        return status;
    hf_verdict_take_rows(judge);
    for (size_t i = 0; i < out->job_count; i++)
        hf_verdict_judge_job(&out->jobs[i], &judge->facts[i]);
    verdict_decide(judge);
    for (size_t i = 0; i < out->job_count; i++)
        hf_verdict_write_job(&out->jobs[i], &judge->facts[i], out->orphan);
    /* The second pass writes the reasons; only here is it known which of them support the
     * verdict. */
    status = evidence_look(judge);
    tell_leftover(judge);
    for (size_t i = 0; i < out->job_count; i++)
        tell_job(judge, &out->jobs[i], &judge->facts[i]);
    hf_verdict_tell_ended(judge);
    hf_verdict_show_more(judge);
    /* Most verdicts have a few reasons, and a scan may keep thousands of verdicts: gives
     * back the rest. */
    struct hf_verdict_reason *fewer =
        hf_realloc(out->reasons, (out->reason_count + 1) * sizeof *out->reasons);
    if (fewer == NULL)
        return HF_NO_MEMORY;
    out->reasons = fewer;
    return status;
}

/* A failure leaves a zeroed verdict: kind UNKNOWN, which means keep. */
enum hf_status hf_verdict_of(const struct hf_evidence *evidence, const struct hf_sighting *previous,
                             const struct hf_verdict_settings *settings,
                             struct hf_verdict *out_verdict)
{
    struct hf_verdict_judge judge;

    memset(out_verdict, 0, sizeof *out_verdict);
    enum hf_status status = hf_sighting_next(previous, evidence, &out_verdict->sighting);
    if (status != HF_OK)
        return status;
    judge_init(&judge, evidence, settings);
    status = judge_all(&judge, out_verdict);
    hf_free(judge.facts);
    if (status != HF_OK) {
        hf_verdict_free(out_verdict);
        memset(out_verdict, 0, sizeof *out_verdict);
    }
    return status;
}

void hf_verdict_free(struct hf_verdict *verdict)
{
    hf_free(verdict->reasons);
    hf_free(verdict->jobs);
    verdict->reasons = NULL;
    verdict->reason_count = 0;
    verdict->jobs = NULL;
    verdict->job_count = 0;
}
