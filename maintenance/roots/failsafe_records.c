#include "maintenance/roots/failsafe_records.h"

#include "backends/common/json_buf.h"
#include "maintenance/roots/checkpoint_object.h"

#include <stdlib.h>
#include <string.h>

enum {
    RECORD_VERSION = 1,
    RECORD_BYTES_MAX = 256 * 1024 * 1024,
    SAVEPOINT_BYTES_MAX = 64 * 1024,
    /* A running leader deletes each record after it has written the next one. */
    ATTEMPTS = 3,
};

struct search {
    const char *job;
    uint64_t token; /* of the last adoption, which has closed all records with a lower one */
    bool has_marker;
    json_t *records; /* {name, token, sequence}, newest first */
};

static bool is_newer(const json_t *one, const json_t *other)
{
    const char *key =
        hf_json_int(one, "token") != hf_json_int(other, "token") ? "token" : "sequence";

    return hf_json_int(one, key) > hf_json_int(other, key);
}

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct search *s = arg;
    char prefix[64];
    char *end;
    size_t at = 0;

    if (strncmp(entry->path, "leader-", 7) == 0)
        s->has_marker |= strtoull(entry->path + 7, &end, 10) == s->token && *end == '\0';
    snprintf(prefix, sizeof prefix, "record-%.32s-", s->job);
    if (strncmp(entry->path, prefix, strlen(prefix)) != 0)
        return HF_OK;
    const uint64_t token = strtoull(entry->path + strlen(prefix), &end, 10);
    if (*end != '-' || token < s->token)
        return HF_OK;
    const uint64_t sequence = strtoull(end + 1, &end, 10);
    if (*end != '\0')
        return HF_OK;
    json_t *record = json_pack("{s:s, s:I, s:I}", "name", entry->path, "token", (json_int_t)token,
                               "sequence", (json_int_t)sequence);
    while (at < json_array_size(s->records) && is_newer(json_array_get(s->records, at), record))
        at++;
    return json_array_insert_new(s->records, at, record) == 0 ? HF_OK : HF_NO_MEMORY;
}

/* *out stays NULL if the record is partial. */
static enum hf_status record_read(struct hf_gc_files *files, const char *directory,
                                  const char *name, json_t **out, struct hf_error *err)
{
    static const char algorithm[] = "sha256=";
    const size_t head = sizeof algorithm - 1 + HF_DIGEST_SIZE;
    hf_auto_buf struct hf_buf bytes = HF_BUF(RECORD_BYTES_MAX);
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];

    enum hf_status status = hf_gc_path_in(path, err, directory, name);
    if (status == HF_OK)
        status = hf_files_read(files, path, &bytes, err);
    if (status != HF_OK || bytes.size < head)
        return status;
    const struct hf_bytes body = {bytes.data + head, bytes.size - head};
    hf_digest_of(body, digest);
    if (memcmp(bytes.data + sizeof algorithm - 1, digest, sizeof digest - 1) != 0)
        return HF_OK;
    *out = json_loadb((const char *)body.data, body.size, 0, NULL);
    if (hf_json_int(*out, "version") != RECORD_VERSION)
        return hf_error_set(err, HF_INVALID, "%s has an unknown format; upgrade holdfast", name);
    return HF_OK;
}

/* Without a token in `adoption`, all records count. *out stays NULL if the job has no complete record. HF_CONFLICT: a record was deleted meanwhile. */
static enum hf_status newest_read(struct hf_files_by_uri *places, const char *job,
                                  const json_t *adoption, json_t **out, struct hf_error *err)
{
    json_auto_t *records = json_array();
    struct search s = {job, (uint64_t)hf_json_int(adoption, "token"), false, records};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    enum hf_status status =
        hf_files_by_uri_find(places, hf_json_text(adoption, "directory"), &files, path, err);
    if (status == HF_OK)
        status = files->ops->list(files, path, false, on_entry, &s, err);
    if (status == HF_NOT_FOUND || (status == HF_OK && s.token != 0 && !s.has_marker))
        return hf_error_set(err, HF_NOT_FOUND, "the last leader's files are not there");
    for (size_t i = 0; status == HF_OK && *out == NULL && i < json_array_size(records); i++)
        status =
            record_read(files, path, hf_json_text(json_array_get(records, i), "name"), out, err);
    return status == HF_NOT_FOUND ? HF_CONFLICT : status;
}

static void append_newer(const json_t *record, json_t *checkpoints)
{
    json_t *entry;
    size_t i;

    json_array_foreach(json_object_get(record, "checkpoints"), i, entry)
    {
        const json_t *last = json_array_get(checkpoints, json_array_size(checkpoints) - 1);
        if (last != NULL && hf_json_int(last, "id") >= hf_json_int(entry, "id"))
            continue;
        json_object_set_new(entry, "unreported", json_true());
        json_array_append(checkpoints, entry);
    }
}

/* The record has the savepoint in the form of the header Holdfast-Run. */
static json_t *savepoint_of(const json_t *record)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(SAVEPOINT_BYTES_MAX);

    if (!hf_base64_decode(&bytes, hf_json_text(record, "savepoint")) || bytes.size == 0)
        return NULL;
    json_auto_t *facts = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
    const json_t *savepoint = json_object_get(facts, "savepoint");
    if (hf_json_text(savepoint, "path")[0] == '\0')
        return NULL;
    return json_pack("{s:s, s:I, s:I, s:b}", "path", hf_json_text(savepoint, "path"), "id",
                     hf_json_int(savepoint, "id"), "completed_ms", hf_json_int(savepoint, "time"),
                     "savepoint", true);
}

static const char *result_of(const json_t *record)
{
    const json_t *result = json_object_get(record, "result");
    const char *status = hf_json_text(result, "application-status");

    if (!json_is_object(result))
        return NULL;
    return strcmp(status, "SUCCEEDED") == 0  ? "finished"
           : strcmp(status, "CANCELED") == 0 ? "canceled"
           : strcmp(status, "FAILED") == 0   ? "failed"
                                             : "ending";
}

json_t *hf_unreported_end(const json_t *record)
{
    return json_pack("{s:o*, s:s*}", "savepoint", savepoint_of(record), "result",
                     result_of(record));
}

enum hf_status hf_failsafe_end_read(struct hf_files_by_uri *places, const char *directory,
                                    const char *job, json_t **out, struct hf_error *err)
{
    json_auto_t *adoption = json_pack("{s:s}", "directory", directory);
    json_auto_t *record = NULL;

    const enum hf_status status = newest_read(places, job, adoption, &record, err);
    if (status == HF_OK && result_of(record) != NULL)
        *out = hf_unreported_end(record);
    return status;
}

/* As hf_run_is_at: a run keeps one of the two parts of its name. */
static bool is_same_run(const char *one, const char *other)
{
    const size_t size = strcspn(one, "-");

    return one[size] == '-' && (strncmp(one, other, size + 1) == 0 ||
                                strcmp(one + size, other + strcspn(other, "-")) == 0);
}

enum hf_status hf_failsafe_records_add(struct hf_files_by_uri *places, const char *job,
                                       json_t *lists, struct hf_error *err)
{
    const json_t *adoption = json_object_get(lists, "failsafe");
    const bool is_needed = json_is_true(json_object_get(lists, "awaits_adoption"));
    json_auto_t *record = NULL;
    enum hf_status status = HF_CONFLICT;
    struct hf_error why = {0};

    if (adoption == NULL || places == NULL)
        return is_needed ? hf_error_set(err, HF_UNAVAILABLE, HF_AWAITS_ADOPTION) : HF_OK;
    for (int i = 0; i < ATTEMPTS && status == HF_CONFLICT; i++)
        status = newest_read(places, job, adoption, &record, &why);
    if (status != HF_OK && is_needed)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "the job may have a newer checkpoint from failsafe mode, but %.200s "
                            "was not checked: %s",
                            hf_json_text(adoption, "directory"), why.text);
    if (status != HF_OK || !is_same_run(hf_json_text(record, "run"), hf_json_text(adoption, "run")))
        return HF_OK;
    append_newer(record, json_object_get(lists, "checkpoints"));
    if (json_object_set_new(lists, "unreported", hf_unreported_end(record)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (hf_json_int(record, "next_id") > hf_json_int(lists, "next_id"))
        json_object_set(lists, "next_id", json_object_get(record, "next_id"));
    return HF_OK;
}
