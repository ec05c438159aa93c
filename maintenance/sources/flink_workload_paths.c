#include "maintenance/sources/flink_workload_paths.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "base/mutant.h"
#include "base/text.h"
#include "maintenance/roots/roots.h"
#include "maintenance/sources/application_job.h"
#include "maintenance/sources/pod_roles.h"
#include "maintenance/sources/restore_words.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { KEY_SIZE = 640 };

static bool may_start_flink(const json_t *spec)
{
    return hf_pod_spec_has(spec, "flink") || hf_pod_spec_has(spec, "savepoint") ||
           hf_pod_has_job_manager(spec);
}

/* A resource that repeats an owner which is read too. */
static bool is_redundant(const struct hf_workload_kind *kind, const json_t *workload)
{
    static const char *const owners[] = {"FlinkDeployment", "StatefulSet", "Job"};
    const json_t *meta = json_object_get(workload, "metadata");
    const char *owner = hf_json_text(hf_kube_owner(meta), "kind");

    for (size_t i = 0; i < HF_COUNT_OF(owners); i++) {
        if (strcmp(owner, owners[i]) == 0)
            return true;
    }
    if (hf_workload_is_revision(kind->evidence, workload))
        return true;
    /* Only a ReplicaSet that a Deployment has created has that label. */
    return strcmp(owner, "ReplicaSet") == 0 &&
           hf_kube_below(meta, "labels", "pod-template-hash") != NULL;
}

/* It does not start again. */
static bool has_succeeded(const json_t *workload)
{
    const json_t *status = json_object_get(workload, "status");

    return json_is_string(json_object_get(status, "completionTime")) ||
           strcmp(hf_json_text(status, "phase"), "Succeeded") == 0;
}

static bool is_running(const json_t *workload)
{
    const json_t *status = json_object_get(workload, "status");

    return hf_json_int(status, "readyReplicas") > 0 || hf_json_int(status, "ready") > 0 ||
           hf_json_int(status, "numberReady") > 0 ||
           strcmp(hf_json_text(status, "phase"), "Running") == 0;
}

static void take_arguments(struct hf_restore_words *s, const json_t *containers)
{
    const json_t *container;
    size_t i;

    json_array_foreach(containers, i, container)
    {
        hf_restore_words_take_arguments(s, json_object_get(container, "command"), 1);
        hf_restore_words_take_arguments(s, json_object_get(container, "args"), 0);
    }
}

/* Whether a word of a container's command line, without its directory, is one of `words`, which ends with NULL. */
static bool has_command_word(const json_t *container, const char *const *words)
{
    static const char *const lists[] = {"command", "args"};
    static const char separators[] = " \t\r\n'\";/";
    const json_t *argument;
    size_t i;

    for (size_t list = 0; list < HF_COUNT_OF(lists); list++) {
        json_array_foreach(json_object_get(container, lists[list]), i, argument)
        {
            const char *text = hf_text_or(json_string_value(argument), "");
            for (size_t size; *(text += strspn(text, separators)) != '\0'; text += size) {
                size = strcspn(text, separators);
                for (const char *const *word = words; *word != NULL && text[size] != '/'; word++) {
                    if (strlen(*word) == size && strncmp(text, *word, size) == 0)
                        return true;
                }
            }
        }
    }
    return false;
}

/* A TaskManager, a history server or a cleanup often has the JobManager's configuration, but starts no job. */
static bool is_bystander(const struct hf_flink_pod *pod)
{
    static const char *const bystanders[] = {"taskmanager",      "taskmanager.sh", "history-server",
                                             "historyserver.sh", "prune",          NULL};
    static const char *const starters[] = {
        "jobmanager", "jobmanager.sh",   "standalone-job", "standalone-job.sh",
        "run",        "run-application", "sql-client.sh",  NULL};
    const json_t *container;
    bool is_found = false;
    size_t i;

    if (strcmp(hf_json_text(pod->labels, "component"), "taskmanager") == 0)
        return true;
    json_array_foreach(json_object_get(pod->spec, "containers"), i, container)
    {
        if (has_command_word(container, starters))
            return false;
        is_found |= has_command_word(container, bystanders);
    }
    return is_found;
}

/* A workload, a pod, or a resource of the operator. */
struct object {
    const char *kind;
    const json_t *meta;
    /* Of hf_workload_cluster_id. */
    const char *cluster_id;
    struct hf_flink_pod pod;
    /* The operator starts the job, so the pod submits none, and the resource shows its cluster. */
    bool is_resource;
    bool is_running;
    /* It is a workload or a pod with a JobManager in application mode, and no client. */
    bool has_application;
    /* The value of --job-id, or "". */
    char job_argument[HF_RESTORE_KEY_SIZE];
    /* The values of HF_RESTORE_PATH_ANNOTATION on it and on its pod templates, or else on its owner. NULL: it has none. */
    json_t *annotation;
    /* It or its owner has reported an unknown path. */
    bool has_unknown_path;
};

static const char *key_of(const char *kind, const json_t *meta, const char *name,
                          char out[KEY_SIZE])
{
    snprintf(out, KEY_SIZE, "%s %s/%s", kind, hf_json_text(meta, "namespace"), name);
    return out;
}

/* False: no memory. */
static bool take_annotation(struct object *o, const json_t *annotated, size_t level)
{
    const char *text = hf_workload_annotation(annotated, level, HF_RESTORE_PATH_ANNOTATION);
    json_auto_t *before = o->annotation;

    o->annotation = text[strspn(text, ", \t\r\n")] == '\0'
                        ? json_incref(before)
                        : json_sprintf("%s,%s", hf_text_or(json_string_value(before), ""), text);
    return o->annotation != NULL || text[strspn(text, ", \t\r\n")] == '\0';
}

/* Both texts have a comma before each value. */
static bool has_values(const char *all, const char *values)
{
    for (const char *at = strstr(all, values); at != NULL; at = strstr(at + 1, values)) {
        if (strcspn(at + strlen(values), ",") == 0)
            return true;
    }
    return false;
}

/* Returns whether the object's own annotation adds something to that of its owner. */
static bool inherit(const struct hf_workload_reader *r, struct object *o)
{
    const json_t *owner = hf_kube_owner(o->meta);
    char key[KEY_SIZE];
    json_t *noted = json_object_get(
        r->owners, key_of(hf_json_text(owner, "kind"), o->meta, hf_json_text(owner, "name"), key));

    o->has_unknown_path = json_is_true(noted);
    if (o->annotation == NULL && json_is_string(noted))
        o->annotation = json_incref(noted);
    return o->annotation != NULL &&
           !has_values(hf_text_or(json_string_value(noted), ""), json_string_value(o->annotation));
}

/* Records it for the objects that it owns, and takes its annotation. False: no memory. */
static bool note_owner(struct hf_workload_reader *r, struct object *o)
{
    char key[KEY_SIZE];

    if (o->annotation == NULL && !o->has_unknown_path)
        return true;
    if (r->owners == NULL)
        r->owners = json_object();
    return json_object_set_new(r->owners,
                               key_of(o->kind, o->meta, hf_json_text(o->meta, "name"), key),
                               o->annotation != NULL ? o->annotation : json_true()) == 0;
}

static void report(struct hf_workload_reader *r, const struct object *o,
                   struct hf_workload_path found)
{
    char own_job[HF_APPLICATION_JOB_SIZE];
    char owner[KEY_SIZE];
    struct hf_flink_ids ids = {0};

    if (o->has_application && hf_application_job(&r->settings, &o->pod, o->job_argument, own_job) &&
        hf_flink_settings_value(&r->settings, &o->pod, "holdfast.owner", owner, sizeof owner,
                                NULL)) {
        const json_t *workload = strcmp(o->kind, "Pod") == 0 ? hf_kube_owner(o->meta) : o->meta;
        found.own_job = own_job;
        found.owner =
            owner[0] == '\0' || strcmp(owner, "auto") == 0 ? hf_json_text(workload, "uid") : owner;
    }
    if (!o->is_resource && (found.path == NULL || found.is_renamed)) {
        const bool is_read = hf_flink_settings_read(&r->settings, &o->pod, &ids);
        found.cluster_id = hf_text_or(
            o->cluster_id, ids.is_known ? json_string_value(json_array_get(ids.ids, 0)) : NULL);
        found.runs_application &= found.own_job != NULL && is_read && !ids.has_unknown;
    }
    r->visit(r->arg, &found);
    json_decref(ids.ids);
}

/* A relative path or a pattern shows no directory, so it counts as any. */
static void report_annotation(struct hf_workload_reader *r, const struct object *o,
                              struct hf_workload_path found)
{
    char path[HF_GC_FILES_PATH_MAX];
    const char *text = json_string_value(o->annotation);

    for (size_t size; *(text += strspn(text, ", \t\r\n")) != '\0'; text += size) {
        size = strcspn(text, ",\r\n");
        const enum hf_restore_text kind = hf_restore_words_classify(text, size, path);
        found.path = kind == HF_RESTORE_SNAPSHOT ? path : NULL;
        found.directory = kind == HF_RESTORE_DIRECTORY ? path : "";
        if (strcasecmp(path, "none") != 0)
            report(r, o, found);
    }
}

static bool visit_paths(struct hf_workload_reader *r, struct object *o)
{
    json_auto_t *paths = json_object();
    json_auto_t *variables = json_object();
    json_auto_t *files = json_object();
    const struct hf_flink_pod *pod = &o->pod;
    struct hf_restore_words s = {.paths = paths,
                                 .variables = variables,
                                 .has_no_wrapper = o->is_resource,
                                 .lacks_flink = !o->is_resource && !may_start_flink(pod->spec)};
    bool is_read = hf_flink_settings_visit(&r->settings, pod, hf_restore_words_take, &s, files);
    json_t *is_renamed;

    /* A script can read its variables and functions from a later file. */
    if (is_read && s.has_unknown_variable &&
        (json_object_size(variables) > 0 || s.outline.functions != NULL)) {
        s.job_id[0] = '\0';
        s.has_unknown_path = false;
        is_read = hf_flink_settings_visit(&r->settings, pod, hf_restore_words_take, &s, files);
    }
    take_arguments(&s, json_object_get(pod->spec, "initContainers"));
    take_arguments(&s, json_object_get(pod->spec, "containers"));
    hf_restore_words_take_files(&s, files);
    hf_restore_words_finish(&s);
    memcpy(o->job_argument, s.job_id, sizeof o->job_argument);
    const bool is_submitted = s.has_client && !o->is_resource;
    o->has_application = s.has_application && !s.has_client && !o->is_resource;
    struct hf_workload_path found = {
        .directory = "",
        .is_submitted = is_submitted,
        .runs_application = o->is_running && (o->is_resource || o->has_application)};
    const bool starts_no_job = !o->is_resource && is_bystander(pod);
    r->is_annotated = o->annotation != NULL;
    if (r->is_annotated) {
        report_annotation(r, o, found);
    } else if (s.has_unknown_path && !o->has_unknown_path && !starts_no_job) {
        o->has_unknown_path = true;
        report(r, o, found);
    }
    found.is_mention = s.lacks_flink;
    json_object_foreach(paths, found.path, is_renamed)
    {
        found.is_renamed = json_is_true(is_renamed);
        found.is_overridden = found.is_renamed && (r->is_annotated || starts_no_job);
        report(r, o, found);
    }
    return is_read && !s.has_failed;
}

bool hf_flink_workload_paths(struct hf_workload_reader *r, const struct hf_workload_kind *kind,
                             const json_t *workload)
{
    const json_t *meta = json_object_get(workload, "metadata");
    const json_t *template = hf_workload_template(workload);
    struct object o = {
        .kind = kind->name,
        .meta = meta,
        .cluster_id = hf_workload_cluster_id(workload),
        .pod = {hf_json_text(meta, "namespace"), hf_kube_below(template, "metadata", "labels"),
                json_object_get(template, "spec")},
        .is_running = is_running(workload)};
    bool is_read = true;

    for (size_t level = 0; level < HF_WORKLOAD_LEVELS; level++)
        is_read &= take_annotation(&o, workload, level);
    const bool is_annotated_pod =
        inherit(r, &o) && template == workload && !HF_MUTANT(pods_follow_only_their_owner);
    is_read &= has_succeeded(workload) || (is_redundant(kind, workload) && !is_annotated_pod) ||
               visit_paths(r, &o);
    return note_owner(r, &o) && is_read;
}

/* One PodSpec with the lists of all templates, and a container with the job's arguments and settings. NULL: no memory. */
static json_t *pod_of_resource(const json_t *spec)
{
    static const char *const lists[] = {"initContainers", "containers", "volumes"};
    const json_t *const owners[] = {spec, json_object_get(spec, "jobManager"),
                                    json_object_get(spec, "taskManager")};
    json_auto_t *pod = json_pack("{s:[], s:[], s:[]}", lists[0], lists[1], lists[2]);

    for (size_t i = 0; i < HF_COUNT_OF(owners) * HF_COUNT_OF(lists); i++) {
        const char *name = lists[i % HF_COUNT_OF(lists)];
        json_t *list = json_object_get(
            hf_kube_below(owners[i / HF_COUNT_OF(lists)], "podTemplate", "spec"), name);
        if (json_is_array(list) && json_array_extend(json_object_get(pod, name), list) != 0)
            return NULL;
    }
    const json_t *settings = json_object_get(spec, "flinkConfiguration");
    /* An image can substitute variables there. The operator's own rules cover a literal path. */
    const char *path = hf_text_or(hf_json_text(settings, "execution.state-recovery.path"),
                                  hf_json_text(settings, "execution.savepoint.path"));
    json_t *container = json_pack(
        "{s:O*, s:O*, s:o*}", "args", json_object_get(json_object_get(spec, "job"), "args"),
        "settings", settings, "restore",
        strchr(path, '$') != NULL ? json_sprintf("-Dexecution.savepoint.path=%s", path) : NULL);
    return json_array_append_new(json_object_get(pod, "containers"), container) == 0
               ? json_incref(pod)
               : NULL;
}

bool hf_flink_resource_paths(struct hf_workload_reader *r, const char *kind, const json_t *resource)
{
    const json_t *meta = json_object_get(resource, "metadata");
    const json_t *spec = json_object_get(resource, "spec");
    json_auto_t *pod = pod_of_resource(spec);
    const char *state = hf_json_text(hf_kube_below(resource, "status", "jobStatus"), "state");
    struct object o = {.kind = kind,
                       .meta = meta,
                       .pod = {hf_json_text(meta, "namespace"), NULL, pod},
                       .is_resource = true,
                       .is_running = strcmp(state, "RUNNING") == 0};
    const bool is_read = pod != NULL && take_annotation(&o, resource, 0) &&
                         take_annotation(&o, json_object_get(spec, "podTemplate"), 0) &&
                         take_annotation(&o, hf_kube_below(spec, "jobManager", "podTemplate"), 0) &&
                         visit_paths(r, &o);

    return note_owner(r, &o) && is_read;
}

void hf_workload_reader_release(struct hf_workload_reader *r)
{
    hf_flink_settings_release(&r->settings);
    json_decref(r->owners);
    r->owners = NULL;
}
