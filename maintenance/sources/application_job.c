#include "maintenance/sources/application_job.h"

#include "base/text.h"
#include "gc/orphans/verdict.h"
#include "gc/paths.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { VALUE_SIZE = 256 };

/* Writes the name that the roots of the pod's HA service have as their source, or "". False: no memory. */
static bool read_service(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                         const char **out)
{
    static const char *const keys[] = {"high-availability.type", "high-availability"};
    char type[VALUE_SIZE] = "";
    bool ok = true;

    for (size_t i = 0; ok && type[0] == '\0' && i < HF_COUNT_OF(keys); i++)
        ok = hf_flink_settings_value(settings, pod, keys[i], type, sizeof type, NULL);
    /* The plugin's class for the operator differs from Flink's own only in the case of "HA". */
    *out =
        strcasestr(type, "holdfast") != NULL || strstr(type, ".KubernetesHAServicesFactory") != NULL
            ? "holdfast"
        : strcasecmp(type, "kubernetes") == 0 ||
                strstr(type, ".KubernetesHaServicesFactory") != NULL
            ? "kubernetes"
        : strcasecmp(type, "zookeeper") == 0 ? "zookeeper"
                                             : "";
    return ok;
}

bool hf_application_namespace(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                              char *out, size_t size)
{
    const char *service = "";
    bool is_complete = true;
    const bool ok =
        hf_flink_settings_value(settings, pod, "kubernetes.namespace", out, size, &is_complete) &&
        (out[0] != '\0' || read_service(settings, pod, &service));

    if (out[0] == '\0' && !is_complete &&
        (service[0] == '\0' || strcmp(service, "kubernetes") == 0))
        hf_text_copy(out, size, HF_FLINK_VALUE_UNREAD);
    else if (strcmp(service, "kubernetes") == 0)
        hf_text_copy(out, size, "default");
    return ok;
}

/* False: the value is unknown, or the option is not set and has no default. */
static bool read_option(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                        const char *key, const char *fallback, char out[VALUE_SIZE])
{
    if (!hf_flink_settings_value(settings, pod, key, out, VALUE_SIZE, NULL))
        return false;
    if (out[0] == '\0')
        hf_text_copy(out, VALUE_SIZE, fallback);
    return out[0] != '\0' && strchr(out, '$') == NULL;
}

bool hf_application_job(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                        const char *argument, char out[HF_APPLICATION_JOB_SIZE])
{
    char parent[VALUE_SIZE];
    char cluster[VALUE_SIZE];
    char job[VALUE_SIZE];
    char derived[HF_GC_JOB_SIZE + 1] = "";
    const char *service;

    if (!read_service(settings, pod, &service) || service[0] == '\0' ||
        !read_option(settings, pod, "high-availability.cluster-id", "/default", cluster))
        return false;
    (void)hf_verdict_derived_job(cluster, derived);
    hf_text_copy(job, sizeof job, argument);
    if ((job[0] == '\0' &&
         !read_option(settings, pod, "$internal.pipeline.job-id", derived, job)) ||
        strlen(job) != HF_GC_JOB_SIZE)
        return false;
    const bool is_placed =
        strcmp(service, "zookeeper") == 0
            ? read_option(settings, pod, "high-availability.zookeeper.path.root", "/flink", parent)
        : strcmp(service, "holdfast") == 0
            ? read_option(settings, pod, "holdfast.namespace", "default", parent)
            : read_option(settings, pod, "kubernetes.namespace", "default", parent) &&
                  read_option(settings, pod, "kubernetes.cluster-id", "", cluster);
    if (!is_placed)
        return false;
    for (char *at = job; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    const char *path = parent + strspn(parent, "/");
    snprintf(out, HF_APPLICATION_JOB_SIZE, "%s /%.*s/%s %.32s", service, (int)hf_path_size(path, 0),
             path, cluster + strspn(cluster, "/"), job);
    return true;
}
