/* maintenance/roots/services.h: identifies the HA services that a run has read. A run selects at most
 * one of each kind, and also reads the context's if that is another one. This module does no I/O.
 *
 * An identity is a text of lines, which is also its stored form (recorded_sources.h):
 *
 *   id 3f9a…                    what the service calls itself; the same from every host
 *   address zk-0:2181/flink     one way to reach it, without credentials
 *   seen 4294967890@1767225…    ZooKeeper: a zxid that the ensemble had reached, and when
 *   member zk-0.zk:2888         ZooKeeper: a server in the ensemble's own configuration
 *
 * Two identities with IDs are compared by those, because different services can have one address.
 * ZooKeeper has no ID, so the last write to the root znode serves as one. Flink deletes an empty root,
 * so a root at the same address that was written after `seen` counts as the same service too,
 * unless the two ensembles have no member in common. */
#ifndef HF_MAINTENANCE_ROOTS_SERVICES_H
#define HF_MAINTENANCE_ROOTS_SERVICES_H

#include "base/bytes.h"
#include "base/error.h"
#include "gc/formats/submission_record.h"
#include "gc/store_gaps.h"
#include "maintenance/roots/kubernetes_scope.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum hf_service_kind {
    HF_SERVICE_HOLDFAST,
    HF_SERVICE_KUBERNETES,
    HF_SERVICE_ZOOKEEPER,
    /* No HA service: the ResourceManager lists the applications that are about to restore. */
    HF_SERVICE_YARN,
    HF_SERVICE_KINDS,
};

enum { HF_SERVICE_IDENTITY_SIZE = 1024 };

/* Zeroed: none was read. */
struct hf_services {
    /* "": no service of this kind. */
    char identities[HF_SERVICE_KINDS][HF_SERVICE_IDENTITY_SIZE];
    /* The context's service, if an option has selected another one (cli/common/replaced_services.h). */
    char replaced[HF_SERVICE_KINDS][HF_SERVICE_IDENTITY_SIZE];
    /* In a daemon: the address of its own ZooKeeper-compatible endpoint. It satisfies a record of
     * ZooKeeper, but is no further service. */
    char own_tree[HF_SERVICE_IDENTITY_SIZE];
    struct hf_kubernetes_scope kubernetes;
    /* Of the daemons that were read. */
    struct hf_store_gaps gaps;
    /* The run deletes what an application could be about to restore. Only then does YARN count. */
    bool needs_yarn;
    /* A daemon has a ResourceManager, or the history of a cluster on YARN. */
    bool knows_yarn;
    /* One line for each YARN application that the user has declared unrelated. A final '*' matches any suffix.
     * A line "directory URI" does the same for a directory that may not be read. */
    char unrelated[HF_SERVICE_IDENTITY_SIZE];
};

/* A point in the history of a ZooKeeper ensemble. */
struct hf_zookeeper_moment {
    uint64_t zxid;
    uint64_t ms;
};

/* Whether no HA service was read. */
bool hf_services_are_none(const struct hf_services *services);
/* "holdfast", "kubernetes", "zookeeper" or "yarn". */
const char *hf_service_kind_name(enum hf_service_kind kind);

/* These ignore a line that is empty, is already there or does not fit. */
void hf_services_add_id(struct hf_services *services, enum hf_service_kind kind, const char *id);
void hf_services_add_url(struct hf_services *services, enum hf_service_kind kind, const char *url);
/* `hosts` is a quorum, or the name "daemon@STORE_ID" of a daemon's own tree. */
void hf_services_add_zookeeper(struct hf_services *services, const char *hosts, const char *root);
void hf_services_add_zookeeper_root(struct hf_services *services,
                                    struct hf_zookeeper_moment written,
                                    struct hf_zookeeper_moment seen);
/* `config` is the data of /zookeeper/config. Call it last, because only the addresses must fit. */
void hf_services_add_zookeeper_members(struct hf_services *services, struct hf_bytes config);
void hf_services_add_own_tree(struct hf_services *services, const char *host, const char *root);
void hf_services_append(struct hf_services *services, const struct hf_services *more);

/* Returns the number of services of this kind that were read and that no other one covers, and writes
 * their identities, the context's first. A daemon covers its tree. */
size_t hf_services_separate(const struct hf_services *services, enum hf_service_kind kind,
                            const char *out[2]);
/* Whether `own`, which was just read, is the service that was recorded as `other`. */
bool hf_service_is(enum hf_service_kind kind, const char *own, const char *other);
/* Whether the service with the identity `other` was read. "" stands for any service of the kind. */
bool hf_services_include(const struct hf_services *services, enum hf_service_kind kind,
                         const char *other);
struct hf_store_ids hf_services_stores(const struct hf_services *services);
/* Writes the line that `other` lacks if it is the service of this kind that was read. */
void hf_services_missing_line(const struct hf_services *services, enum hf_service_kind kind,
                              const char *other, char *out, size_t size);
/* Ignores a name that is not that of a YARN application, or that does not fit. */
void hf_services_add_unrelated(struct hf_services *services, const char *name);
bool hf_services_is_unrelated(const struct hf_services *services, const char *cluster);
/* `uri` is resolved (locations.h). The second function also matches the directories below it. */
void hf_services_add_unrelated_directory(struct hf_services *services, const char *uri);
bool hf_services_is_unrelated_directory(const struct hf_services *services, const char *uri);
/* Whether the run must stop at any evidence that YARN is in use, because it has no ResourceManager. */
bool hf_services_lack_yarn(const struct hf_services *services);
/* Returns HF_UNAVAILABLE. `evidence` is a path that shows the use of YARN, or NULL if a source does. */
enum hf_status hf_services_refuse_without_yarn(const char *evidence, struct hf_error *err);
/* Writes the first address of an identity, or else its ID. */
void hf_service_show(const char *identity, char *out, size_t size);

#endif
