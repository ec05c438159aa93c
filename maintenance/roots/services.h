/* maintenance/roots/services.h: identifies the HA services that a run has read. A run reads at most
 * one of each kind. This module does no I/O.
 *
 * An identity is a text of lines, which is also its stored form (recorded_sources.h):
 *
 *   id 3f9a…                    what the service calls itself; the same from every host
 *   address zk-0:2181/flink     one way to reach it, without credentials
 *
 * Two identities with IDs are compared by those, because different services can have one address. */
#ifndef HF_MAINTENANCE_ROOTS_SERVICES_H
#define HF_MAINTENANCE_ROOTS_SERVICES_H

#include <stdbool.h>
#include <stddef.h>

enum hf_service_kind {
    HF_SERVICE_HOLDFAST,
    HF_SERVICE_KUBERNETES,
    HF_SERVICE_ZOOKEEPER,
    HF_SERVICE_KINDS,
};

enum { HF_SERVICE_IDENTITY_SIZE = 1024 };

/* Zeroed: none was read. */
struct hf_services {
    /* "": no service of this kind. */
    char identities[HF_SERVICE_KINDS][HF_SERVICE_IDENTITY_SIZE];
};

bool hf_services_are_none(const struct hf_services *services);
/* "holdfast", "kubernetes" or "zookeeper". */
const char *hf_service_kind_name(enum hf_service_kind kind);

/* These ignore a line that is empty, is already there or does not fit. */
void hf_services_add_id(struct hf_services *services, enum hf_service_kind kind, const char *id);
void hf_services_add_url(struct hf_services *services, enum hf_service_kind kind, const char *url);
/* `hosts` is a quorum, or the name "daemon@STORE_ID" of a daemon's own tree. */
void hf_services_add_zookeeper(struct hf_services *services, const char *hosts, const char *root);
void hf_services_append(struct hf_services *services, const struct hf_services *more);

/* Whether the service with the identity `other` was read. "" stands for any service of the kind. */
bool hf_services_include(const struct hf_services *services, enum hf_service_kind kind,
                         const char *other);
/* Writes the line that `other` lacks if it is the service of this kind that was read. */
void hf_services_missing_line(const struct hf_services *services, enum hf_service_kind kind,
                              const char *other, char *out, size_t size);
/* Writes the first address of an identity, or else its ID. */
void hf_service_show(const char *identity, char *out, size_t size);

#endif
