/* gc/formats/ha_factories.h: the classes that high-availability.type can name. */
#ifndef HF_GC_FORMATS_HA_FACTORIES_H
#define HF_GC_FORMATS_HA_FACTORIES_H

/* Values of high-availability.type. The plugin's class for the operator differs from Flink's own
 * class only in case, so compare the two case-sensitively. */
#define HF_FLINK_PLUGIN_FACTORY "io.holdfast.flink.HoldfastHaServicesFactory"
#define HF_FLINK_OPERATOR_FACTORY \
    "org.apache.flink.kubernetes.highavailability.KubernetesHAServicesFactory"
#define HF_FLINK_KUBERNETES_FACTORY \
    "org.apache.flink.kubernetes.highavailability.KubernetesHaServicesFactory"

#endif
