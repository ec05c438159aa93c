/* gc/formats/handle.h: reads what Flink's HA stores keep in a ConfigMap or znode: a serialized
 * Java object that says in which file the payload is, and the address of a leader.
 * Pure; over gc/formats/java.h. */
#ifndef HF_GC_FORMATS_HANDLE_H
#define HF_GC_FORMATS_HANDLE_H

#include "base/bytes.h"
#include "base/error.h"

/* Bytes with their NUL. A handle with a longer path is refused, and so keeps its
 * cluster. */
enum { HF_HANDLE_PATH_MAX = 4096, HF_HANDLE_ADDRESS_MAX = 1024 };

enum hf_handle_kind {
    /* FileStateHandle: the payload is in a file of its own. */
    HF_HANDLE_FILE,
    /* ByteStreamStateHandle: the payload is within the handle. */
    HF_HANDLE_INLINE,
};

struct hf_handle {
    enum hf_handle_kind kind;
    /* Flink is about to delete the entry and passes over it. Only Kubernetes has this mark. */
    bool is_marked;
    /* Bytes of the payload, as Flink wrote them down. A shorter file is cut off. */
    uint64_t size;
    /* A URI without percent-encoding, such as
     * "s3://bucket/ha/orders/completedCheckpoint0a1b2c3d4e5f"; "" for an inline handle. */
    char path[HF_HANDLE_PATH_MAX];
};

/* Reads a RetrievableStreamStateHandle: as it is (ZooKeeper, and Kubernetes up to Flink
 * 1.14), or within a StateHandleWithDeleteMarker. HF_INVALID: another Java object, or
 * none at all. HF_NO_MEMORY. After a failure *out_handle is as it was. */
HF_MUST_USE enum hf_status hf_handle_read(struct hf_bytes bytes, struct hf_handle *out_handle,
                                          struct hf_error *err);

/* Reads ZooKeeper's connection_info, which holds the leader's address and the UUID of
 * its session. HF_INVALID: something else is in it, or nothing. It is empty while nobody
 * leads, so look at the size first to tell that from damage. HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_handle_leader_read(struct hf_bytes bytes,
                                                 char out_address[HF_HANDLE_ADDRESS_MAX],
                                                 struct hf_error *err);

#endif
