/* maintenance/sources/flink_kubernetes_settings.h: finds the cluster-ids that the settings of a pod
 * give to Flink, wherever its manifest has them: arguments, environment (also `valueFrom` and
 * `envFrom`) and mounted ConfigMaps (also in projected volumes). Secrets are never read. */
#ifndef HF_MAINTENANCE_SOURCES_FLINK_KUBERNETES_SETTINGS_H
#define HF_MAINTENANCE_SOURCES_FLINK_KUBERNETES_SETTINGS_H

#include "backends/kubernetes/kubernetes_client.h"

/* A pod, or the template of a workload. All borrowed. */
struct hf_flink_pod {
    const char *namespace_;
    const json_t *labels;
    const json_t *spec; /* PodSpec */
};

/* A cache of ConfigMaps, as many pods refer to the same ones. Set `client`, leave the rest
 * zeroed. For one observation: a ConfigMap that has changed since it was read is not read again. */
struct hf_flink_settings {
    struct hf_kube_client *client;
    json_t *maps; /* "namespace/name": its data, or a text that says why there is none */
};
void hf_flink_settings_release(struct hf_flink_settings *settings);

enum { HF_FLINK_UNREAD_MAX = 255 }; /* bytes of the note */

struct hf_flink_ids {
    json_t *ids;   /* array of texts; the caller's to release */
    bool is_known; /* an id stood under a key of Flink's own: it has no other one */
    /* An unknown variable or a Secret may override the known one. */
    bool has_unknown;
    /* Names the first setting that could not be read; "": all were read. That setting may hold
     * another id, unless is_known. */
    char unread[HF_FLINK_UNREAD_MAX + 1];
};

/* Reads the settings of a pod. Makes calls for its ConfigMaps only when no id stands under a key of
 * Flink's own in the pod's specification. Variables within an id, such as $(NAME), are replaced; an
 * id with an unknown one counts as not read. False: no memory, and `out` is empty. */
HF_MUST_USE bool hf_flink_settings_read(struct hf_flink_settings *settings,
                                        const struct hf_flink_pod *pod, struct hf_flink_ids *out);

/* Whether a name ends in these letters, regardless of case and punctuation. "kubernetes.cluster-id" and
 * "FLINK_CFG_HIGH__AVAILABILITY_CLUSTER__ID" both end in "clusterid". */
bool hf_flink_setting_is_called(const char *name, const char *letters);

/* Whether a Secret can override the known value of a variable in the `environment` of hf_flink_word_visit. */
bool hf_flink_variable_is_default(const json_t *environment, const char *name);

/* Whether a Secret can add any variable to it. */
bool hf_flink_environment_has_secret(const json_t *environment);

/* `environment` is {name: value} of the pod's variables so far, with null for an unknown value. */
typedef void (*hf_flink_word_visit)(void *arg, const char *word, const json_t *environment);
/* Visits every word in the pod's settings. "$?" stands for an unknown value. The name of a variable and "=" precede
 * its value. "\n" ends a line, ";" a command, and "" an argument or a value. `files` is as in struct hf_flink_pod_option. False: a ConfigMap that exists could not be read, or no memory. */
HF_MUST_USE bool hf_flink_settings_visit(struct hf_flink_settings *settings,
                                         const struct hf_flink_pod *pod, hf_flink_word_visit visit,
                                         void *arg, json_t *files);

/* Set `key` and `files`, and leave the rest zeroed. */
struct hf_flink_pod_option {
    const char *key;
    json_t *files; /* receives the text of each of Flink's configuration files by its name */
    /* An argument or a variable sets the option, and overrides the files. */
    bool is_set;
    char value[2048]; /* "": it cannot be determined */
    bool is_default;  /* a Secret can override the value, or set the option in FLINK_PROPERTIES */
    bool is_complete; /* all settings of the pod were read */
};

/* Finds one of Flink's options in the pod's settings. False: no memory. */
HF_MUST_USE bool hf_flink_settings_option(struct hf_flink_settings *settings,
                                          const struct hf_flink_pod *pod,
                                          struct hf_flink_pod_option *option);
/* The value of an option that settings which were not read may set. */
#define HF_FLINK_VALUE_UNREAD "$?"
/* Writes the value of one of Flink's options, also from its configuration files. "": it is not set. An unknown value contains "$".
 * `out_is_complete` may be NULL. False: no memory. */
HF_MUST_USE bool hf_flink_settings_value(struct hf_flink_settings *settings,
                                         const struct hf_flink_pod *pod, const char *key, char *out,
                                         size_t size, bool *out_is_complete);

#endif
