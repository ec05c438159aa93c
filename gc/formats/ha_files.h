/* gc/formats/ha_files.h: reads what a JobManager needs from the two files that it deserializes to
 * recover a job: the job graph (or execution plan) and the completedCheckpoint file.
 *
 * Both functions stream their input. HF_CORRUPT: Java cannot deserialize it either, or it is
 * another object. Any other failure says nothing about the content. */
#ifndef HF_GC_FORMATS_HA_FILES_H
#define HF_GC_FORMATS_HA_FILES_H

#include "gc/formats/metadata.h"
#include "gc/paths.h"

struct hf_blob_key {
    /* "blob_p-<hash>-<random>" */
    char name[128];
    uint8_t hash[32];
    size_t hash_size;
};

struct hf_graph_file {
    /* In: called for each user JAR and each artifact of the distributed cache. */
    enum hf_status (*blob)(void *arg, const struct hf_blob_key *key, struct hf_error *err);
    void *arg;
    /* In: the file is an entry of Flink 2.3's application store, which has a JAR but no job. */
    bool is_application;
    /* Out. "": the graph has none. */
    char job[HF_GC_JOB_SIZE + 1];
    char application[HF_GC_JOB_SIZE + 1];
    char restore_path[HF_GC_FILES_PATH_MAX];
    bool is_restore_path_unknown;
};
HF_MUST_USE enum hf_status hf_graph_file_read(const struct hf_metadata_source *source,
                                              struct hf_graph_file *graph, struct hf_error *err);

/* A reference to a state file. */
struct hf_state_file {
    const char *uri;
    uint64_t offset; /* of a segment of a merged file */
    uint64_t size;
    bool is_segment;
    /* The name in a RocksDB or ForSt database, or empty. A completedCheckpoint file reports such a
     * file twice: first without this name, and then with it. */
    struct hf_bytes local_name;
    /* Raw state, which user code has written. */
    bool is_raw;
    struct hf_stream_layout layout;
};

struct hf_completed_file {
    /* In: called for each state file, but not for `_metadata`. May be NULL. */
    enum hf_status (*file)(void *arg, const struct hf_state_file *file, struct hf_error *err);
    /* In, optional: called after `file` for each handle that shows the layout of its file. */
    enum hf_status (*layout)(void *arg, const struct hf_state_file *file, struct hf_error *err);
    void *arg;
    /* Out. */
    char job[HF_GC_JOB_SIZE + 1]; /* "": not known */
    uint64_t id;
    uint64_t completed_ms;
    bool is_savepoint;
    /* False: the operator states have an unknown form, so the state files were not reported. */
    bool has_states;
    /* The external pointer. "": the checkpoint has no directory. */
    char directory[HF_GC_FILES_PATH_MAX];
    /* 0: not known. */
    uint64_t metadata_size;
};
HF_MUST_USE enum hf_status hf_completed_file_read(const struct hf_metadata_source *source,
                                                  struct hf_completed_file *completed,
                                                  struct hf_error *err);

/* As a restore path, Flink accepts a checkpoint's directory, with or without a final slash, or its _metadata. Returns the directory. */
struct hf_bytes hf_restore_directory(struct hf_bytes path);

/* Writes the directory of a cluster's user JARs. With the ID "", `storage` includes it. Flink percent-encodes this one path and then uses it
 * literally: with the storageDir "/flink ha", the JARs are in "/flink%20ha/<cluster-id>/blob".
 * False: the result is too long, or there is no memory. */
bool hf_ha_blob_directory(const char *storage, const char *cluster_id, char *out, size_t size);
/* Writes the percent-encoded storageDir. False: it is `storage` itself, or as above. */
bool hf_ha_encoded_storage(const char *storage, char *out, size_t size);
/* As hf_ha_blob_directory, from the path of a job graph's or a checkpoint's file in <storageDir>/<cluster-id>. */
bool hf_ha_blob_directory_beside(const char *file, char *out, size_t size);
/* The subdirectory of one "job" or "application". Writes "" if hf_ha_blob_directory fails. */
void hf_ha_jar_directory(const char *storage, const char *cluster_id, const char *kind,
                         const char *id, char *out, size_t size);

#endif
