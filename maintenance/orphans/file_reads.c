#include "maintenance/orphans/file_reads.h"

#include "base/text.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

enum state { STATE_RUNNING, STATE_STOPPED, STATE_BROKEN };

/* Stored as the bytes of a JSON string. Zeroed: a running cluster whose files are due. */
struct known {
    uint64_t state;
    uint64_t read_ms;
    uint64_t fingerprint;
};

struct key {
    char text[2 * HF_EVIDENCE_TEXT_MAX + 2];
};

static void key_make(const struct hf_ev_cluster *cluster, struct key *out)
{
    snprintf(out->text, sizeof out->text, "%s/%s", cluster->namespace_, cluster->id);
}

static struct known known_of(const struct hf_file_reads *reads, const struct key *key)
{
    const char *bytes = json_string_value(json_object_get(reads->known, key->text));
    struct known known = {0};

    if (bytes != NULL)
        memcpy(&known, bytes, sizeof known);
    return known;
}

static bool is_wanted(void *arg, const struct hf_ev_cluster *cluster)
{
    struct hf_file_reads *reads = arg;
    struct key key;

    key_make(cluster, &key);
    if (json_object_get(reads->decided, key.text) != NULL)
        return true;
    const struct known known = known_of(reads, &key);
    bool is_due = known.state == STATE_RUNNING && reads->left > 0 &&
                  known.read_ms + HF_FILE_READS_INTERVALS * reads->interval_ms <= reads->began_ms;
    if (!is_due && known.state != STATE_BROKEN)
        return false;
    /* Without memory, nothing further is added, so the answers stay the same. */
    if (reads->is_full || json_object_set_new_nocheck(reads->decided, key.text, json_true()) != 0) {
        reads->is_full = true;
        return false;
    }
    reads->left -= is_due;
    return true;
}

void hf_file_reads_release(struct hf_file_reads *reads)
{
    json_decref(reads->known);
    json_decref(reads->decided);
    reads->known = reads->decided = NULL;
}

void hf_file_reads_begin(struct hf_file_reads *reads, struct hf_flink_files *files)
{
    json_decref(reads->decided);
    reads->decided = json_object();
    reads->left = HF_FILE_READS_MAX;
    reads->is_full = false;
    reads->began_ms = hf_clock_wall_ms();
    files->wants = is_wanted;
    files->wants_arg = reads;
}

static uint64_t hash_of(const char *text)
{
    return hf_text_hash(HF_TEXT_HASH, text, strlen(text));
}

/* A sum, because the rows have no order. New checkpoints are no change. */
static uint64_t fingerprint_of(const struct hf_evidence *evidence)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < evidence->count_leader; i++)
        sum += hash_of(evidence->rows_leader[i].holder) + hash_of(evidence->rows_leader[i].session);
    for (size_t i = 0; i < evidence->count_pointer; i++) {
        if (evidence->rows_pointer[i].kind != HF_EV_CHECKPOINT)
            sum += hash_of(evidence->rows_pointer[i].path);
    }
    return sum;
}

static bool lacks_a_file(const struct hf_evidence *evidence)
{
    for (size_t i = 0; i < evidence->count_pointer; i++) {
        const struct hf_ev_pointer *row = &evidence->rows_pointer[i];
        if (row->file == HF_EV_MISSING || row->file == HF_EV_SHORT || row->file == HF_EV_DAMAGED ||
            row->file == HF_EV_CORRUPT || row->metadata == HF_EV_MISSING)
            return true;
    }
    return false;
}

void hf_file_reads_end(struct hf_file_reads *reads, const struct hf_evidence *const *evidences,
                       const struct hf_verdict *verdicts, size_t count)
{
    json_t *all = json_object();
    struct key key;

    for (size_t i = 0; i < count; i++) {
        const struct hf_evidence *evidence = evidences[i];
        key_make(&evidence->cluster, &key);
        const struct known before = known_of(reads, &key);
        struct known now = {.fingerprint = fingerprint_of(evidence)};
        if ((evidence->looked & 1u << HF_EV_DOMAIN_FILES) != 0)
            now.read_ms = reads->began_ms;
        else if (before.state == STATE_RUNNING && before.fingerprint == now.fingerprint)
            now.read_ms = before.read_ms;
        now.state = !verdicts[i].living      ? STATE_STOPPED
                    : lacks_a_file(evidence) ? STATE_BROKEN
                                             : STATE_RUNNING;
        json_object_set_new_nocheck(all, key.text,
                                    json_stringn_nocheck((const char *)&now, sizeof now));
    }
    hf_file_reads_release(reads);
    reads->known = all;
}

uint64_t hf_file_reads_read_ms(const struct hf_file_reads *reads,
                               const struct hf_ev_cluster *cluster)
{
    struct key key;

    key_make(cluster, &key);
    return known_of(reads, &key).read_ms;
}
