#include "rpc/routes/admission_subject.h"

#include "base/text.h"
#include "rpc/routes/admission_pod.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define FIXED_JOB_ID "$internal.pipeline.job-id"

enum { VALUE_SIZE = HF_ADMISSION_NAME_MAX + 1 };

/* The value at a path such as "metadata.labels.type". A key may itself contain dots, as in
 * flinkConfiguration, which can be flat or nested. */
static const json_t *value_at(const json_t *object, const char *path)
{
    const json_t *value = json_object_get(object, path);

    for (const char *dot = strchr(path, '.'); value == NULL && dot != NULL;
         dot = strchr(dot + 1, '.')) {
        const json_t *inner = json_object_getn(object, path, (size_t)(dot - path));
        value = json_is_object(inner) ? value_at(inner, dot + 1) : NULL;
    }
    return value;
}

/* "": there is no string at the path. */
static const char *text_at(const json_t *object, const char *path)
{
    const char *text = json_string_value(value_at(object, path));

    return text != NULL ? text : "";
}

/* An unset type may be Kubernetes HA by the image or the operator's defaults, and so may a variable.
 * The plugin has a class whose name differs from Flink's only in case. */
static bool is_other_ha(const char *type)
{
    return type[0] != '\0' && strchr(type, '$') == NULL && strcasecmp(type, "kubernetes") != 0 &&
           strcmp(type,
                  "org.apache.flink.kubernetes.highavailability.KubernetesHaServicesFactory") != 0;
}

static void job_set(struct hf_start *start, const char *id)
{
    if (strlen(id) != sizeof start->job - 1 || id[strspn(id, "0123456789abcdefABCDEF")] != '\0')
        return;
    for (size_t i = 0; i < sizeof start->job; i++)
        start->job[i] = (char)tolower((unsigned char)id[i]);
}

static bool cluster_add(struct hf_admission_subject *out, const char *name, const char *suffix,
                        struct hf_start start)
{
    if (name[0] == '\0' ||
        snprintf(out->clusters[out->count], VALUE_SIZE, "%s%s", name, suffix) >= VALUE_SIZE)
        return false;
    out->starts[out->count++] = start;
    return true;
}

/* ---------------------------------------------------------------- the operator's resources */

/* 120 for "v1_20"; 0 for anything else. */
static unsigned version_of(const char *text)
{
    char *end = NULL;
    unsigned long major = text[0] == 'v' ? strtoul(text + 1, &end, 10) : 0;
    unsigned long minor = major > 0 && *end == '_' ? strtoul(end + 1, &end, 10) : 100;

    return major < 100 && minor < 100 ? (unsigned)(major * 100 + minor) : 0;
}

static struct hf_start start_of_spec(const json_t *spec)
{
    const json_t *settings = json_object_get(spec, "flinkConfiguration");
    const char *type = hf_text_or(text_at(settings, "high-availability.type"),
                                  text_at(settings, "high-availability"));
    struct hf_start start = {
        .mode = HF_START_OPERATOR_SESSION,
        .has_other_ha = is_other_ha(type),
        .has_no_ha = strcasecmp(type, "none") == 0,
        .has_savepoint = text_at(spec, "job.initialSavepointPath")[0] != '\0',
        .flink = version_of(text_at(spec, "flinkVersion")),
    };

    if (json_is_object(json_object_get(spec, "job"))) {
        start.mode = HF_START_OPERATOR_APPLICATION;
        job_set(&start, text_at(settings, FIXED_JOB_ID));
    }
    return start;
}

/* The operator starts NAME-blue first. NAME-green later gets its state from NAME-blue. */
static bool blue_green_add(struct hf_admission_subject *out, const char *name, const json_t *spec)
{
    struct hf_start blue = start_of_spec(spec);
    struct hf_start green = blue;

    green.has_savepoint = true;
    return cluster_add(out, name, "-blue", blue) && cluster_add(out, name, "-green", green);
}

/* -------------------------------------------------------------------------------- workloads */

static bool is_of_flink_deployment(const json_t *object)
{
    const json_t *owners = value_at(object, "metadata.ownerReferences");
    const json_t *owner;
    size_t i;

    json_array_foreach(owners, i, owner)
    {
        if (strcmp(text_at(owner, "kind"), "FlinkDeployment") == 0)
            return true;
    }
    return false;
}

/* Native Flink names its Deployment after the cluster ID. So do the manifests in Flink's
 * documentation, unless their containers set one. */
static bool workload_add(struct hf_admission_subject *out, const char *name, const json_t *object,
                         struct hf_error *unknown)
{
    const char *component = text_at(object, "metadata.labels.component");
    struct hf_pod_settings s;

    if (strcmp(component, "taskmanager") == 0 || is_of_flink_deployment(object) ||
        !hf_pod_settings_read(value_at(object, "spec.template.spec"), &s))
        return false;
    struct hf_start start = {.mode = HF_START_WORKLOAD,
                             .has_other_ha = is_other_ha(s.ha_type.value),
                             .has_no_ha = strcasecmp(s.ha_type.value, "none") == 0,
                             .has_savepoint = s.has_savepoint};
    job_set(&start, s.job.value);
    if (strcmp(text_at(object, "metadata.labels.type"), "flink-native-kubernetes") == 0)
        return cluster_add(out, name, "", start);
    bool is_named = s.cluster.value[0] == '\0' && strcmp(component, "jobmanager") == 0;
    if (!cluster_add(out, is_named ? name : s.cluster.value, "", start))
        return false;
    if (s.cluster.is_unresolved ||
        s.ns.value[strspn(s.ns.value, "abcdefghijklmnopqrstuvwxyz0123456789-")] != '\0') {
        hf_error_set(unknown, HF_INVALID, "'%s' cannot be resolved from the submitted object",
                     s.cluster.is_unresolved ? s.cluster.value : s.ns.value);
        return false;
    }
    if (s.ns.value[0] != '\0')
        snprintf(out->ns, sizeof out->ns, "%s", s.ns.value);
    return true;
}

bool hf_admission_subject_of(const json_t *request, struct hf_admission_subject *out,
                             struct hf_error *unknown)
{
    const json_t *object = json_object_get(request, "object");
    const char *kind = text_at(request, "kind.kind");
    const char *name = text_at(object, "metadata.name");
    const char *ns = text_at(request, "namespace");

    *out = (struct hf_admission_subject){.count = 0};
    if (ns[0] == '\0' || snprintf(out->ns, sizeof out->ns, "%s", ns) >= (int)sizeof out->ns)
        return false;
    if (strcmp(kind, "FlinkDeployment") == 0)
        return cluster_add(out, name, "", start_of_spec(json_object_get(object, "spec")));
    if (strcmp(kind, "FlinkBlueGreenDeployment") == 0)
        return blue_green_add(out, name, value_at(object, "spec.template.spec"));
    return workload_add(out, name, object, unknown);
}
