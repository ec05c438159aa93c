/* Loans of files between jobs, kept from both sides:
 *
 *   /borrowed/<job>/<borrower>   version 1, folder of the borrower's checkpoints (empty: none yet)
 *   /borrows/<borrower>/<job>    the same, looked up from the borrower
 *
 * A clean-up of <job> walks the first kind and looks for references in each borrower's folder.
 * The second kind answers two questions when a job adds a checkpoint: which loans need its
 * folder, and, when a third job starts from its checkpoint, whose files that job borrows as
 * well. */
#include "store/borrowed_files.h"

#include "base/mutant.h"
#include "store/catalog_parts.h"
#include "store/directory_loans.h"

#include <stdio.h>
#include <string.h>

#define BORROWED "/borrowed/"
#define BORROWS "/borrows/"

enum { PAIR_SIZE = 128 };

/* Of a struct hf_bytes. */
static const struct hf_field root_fields[] = {{HF_FIELD_BYTES, 0, sizeof(struct hf_bytes)}, {0}};

static void pair_key(char out[PAIR_SIZE], const char *prefix, const char *one, const char *other)
{
    snprintf(out, PAIR_SIZE, "%s%s/%s", prefix, one, other);
}

/* Splits "<folder>/chk-N" into the folder and its last part, the job's id. Flink names the
 * folder of a job's checkpoints by its id. False for savepoints: their files belong to no job. */
static bool job_of(struct hf_bytes pointer, char out_job[HF_JOB_ID_SIZE], struct hf_bytes *out_root)
{
    enum { ID = HF_JOB_ID_SIZE - 1 };
    const char *text = (const char *)pointer.data;
    size_t size = pointer.size;

    while (size > 0 && text[size - 1] == '/')
        size--;
    size_t slash = size;
    while (slash > 0 && text[slash - 1] != '/')
        slash--;
    if (size - slash < 5 || memcmp(text + slash, "chk-", 4) != 0 || slash < ID + 2 ||
        text[slash - 2 - ID] != '/')
        return false;
    snprintf(out_job, HF_JOB_ID_SIZE, "%.*s", (int)ID, text + slash - 1 - ID);
    *out_root = (struct hf_bytes){pointer.data, slash - 1};
    return hf_job_id_is_valid(out_job);
}

static struct hf_bytes parent_of(struct hf_bytes pointer)
{
    while (pointer.size > 0 && pointer.data[pointer.size - 1] == '/')
        pointer.size--;
    while (pointer.size > 0 && pointer.data[pointer.size - 1] != '/')
        pointer.size--;
    return pointer;
}

/* Whether the pointer is "<directory>/chk-N", as with execution.checkpointing.create-subdir: false. */
static bool is_flat(struct hf_bytes pointer, struct hf_bytes *out_root)
{
    struct hf_bytes parent = parent_of(pointer);

    if (parent.size < 2 || pointer.size - parent.size < 5 ||
        memcmp(pointer.data + parent.size, "chk-", 4) != 0)
        return false;
    *out_root = (struct hf_bytes){parent.data, parent.size - 1};
    return true;
}

static void put_root(struct hf_txn *txn, const char *key, struct hf_bytes root)
{
    hf_value_put(txn, key, root_fields, &root, (struct hf_session_id){0});
}

/* Notes that `borrower` may use files of `job`. A loan that is known stays as it is, with its
 * folder. */
static void files_lend(struct hf_keyspace ks, const char *job, const char *borrower,
                       struct hf_txn *txn)
{
    char key[PAIR_SIZE];
    struct hf_entry entry;

    pair_key(key, BORROWED, job, borrower);
    if (strcmp(job, borrower) == 0 || hf_key_get(ks, key, &entry))
        return;
    put_root(txn, key, (struct hf_bytes){0});
    pair_key(key, BORROWS, borrower, job);
    hf_txn_put(txn, key, HF_BYTES_OF_STRING("1"));
}

/* Flink does not reuse the files of a snapshot that it restored in NO_CLAIM mode. The properties
 * are compact JSON. */
static bool is_unclaimed(const struct hf_checkpoint_info *checkpoint)
{
    static const char field[] = "\"unclaimed\":true";
    struct hf_bytes json = checkpoint->properties;

    return json.size > 0 && memmem(json.data, json.size, field, sizeof field - 1) != NULL;
}

void hf_borrowed_note(struct hf_keyspace ks, const char *job,
                      const struct hf_checkpoint_info *checkpoint, struct hf_txn *txn)
{
    const struct hf_bytes pointer = checkpoint->pointer;
    char of[HF_JOB_ID_SIZE];
    char key[PAIR_SIZE];
    struct hf_bytes root;
    struct hf_bytes known;
    struct hf_walk walk;

    if (is_unclaimed(checkpoint) && !HF_MUTANT(trial_restore_is_a_loan))
        return;
    if (!job_of(pointer, of, &root)) {
        if (!is_flat(pointer, &root) || HF_MUTANT(loan_needs_job_directory))
            return;
        snprintf(of, sizeof of, "%s", job);
    }
    bool own = strcmp(of, job) == 0;
    if (!own)
        files_lend(ks, of, job, txn);
    /* All jobs whose files the owner of this folder borrows. If the folder is the job's own,
     * these loans learn where the borrower's checkpoints are. If it is another job's, that
     * job's loans are passed on: its checkpoint may name files of the jobs it was started from. */
    pair_key(key, BORROWS, of, "");
    hf_walk_init(&walk, ks, key, "");
    while (hf_walk_step(&walk)) {
        if (!own) {
            files_lend(ks, walk.rest, job, txn);
            continue;
        }
        pair_key(key, BORROWED, walk.rest, job);
        if (!hf_value_get(ks, key, root_fields, &known) || !hf_bytes_equal(known, root))
            put_root(txn, key, root);
    }
}

/* A first checkpoint whose ID the job did not reserve may be a restored or imported one. */
static bool shows_restore(struct hf_keyspace ks, const char *data, uint64_t next_id,
                          const struct hf_checkpoint_info *checkpoint)
{
    struct hf_checkpoint_info oldest;
    struct hf_walk walk;

    if (checkpoint->pointer.size == 0 || is_unclaimed(checkpoint))
        return false;
    hf_walk_init(&walk, ks, data, "/checkpoints/");
    if (!hf_walk_step(&walk))
        return checkpoint->id == 0 || (checkpoint->id > 1 && checkpoint->id >= next_id) ||
               checkpoint->is_savepoint;
    return !checkpoint->is_savepoint && hf_checkpoint_decode(walk.entry.value, &oldest) &&
           !oldest.is_savepoint && !is_unclaimed(&oldest) &&
           !hf_bytes_equal(parent_of(oldest.pointer), parent_of(checkpoint->pointer));
}

/* Flink gives a restored snapshot no completion time. */
static bool is_claimed_savepoint(const struct hf_checkpoint_info *info)
{
    struct hf_bytes directory;

    return info->completed_ms == 0 && info->discard_on_subsume && info->pointer.size > 0 &&
           !is_flat(info->pointer, &directory);
}

/* The directory whose files the checkpoint `id` may reuse: that of the snapshot before it in the
 * list. Empty if there is no such snapshot, or if the job does not reuse its files. */
static struct hf_bytes previous_directory(struct hf_keyspace ks, const char *data, uint64_t id)
{
    struct hf_bytes previous = {0};
    struct hf_bytes directory;
    struct hf_checkpoint_info info;
    struct hf_walk walk;

    hf_walk_init(&walk, ks, data, "/checkpoints/");
    while (hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &info) || info.id >= id)
            continue;
        if (is_flat(info.pointer, &directory))
            previous = is_unclaimed(&info) ? (struct hf_bytes){0} : directory;
        else if (is_claimed_savepoint(&info))
            previous = info.pointer;
    }
    return previous;
}

void hf_restored_note_deletion(struct hf_keyspace ks, struct hf_bytes discard, struct hf_txn *txn)
{
    struct hf_checkpoint_info info;

    if (hf_checkpoint_decode(discard, &info) && is_claimed_savepoint(&info))
        hf_loans_end_of(ks, info.pointer, txn);
}

void hf_restored_note(struct hf_keyspace ks, const char *data, uint64_t next_id,
                      const struct hf_checkpoint_info *checkpoint, struct hf_txn *txn)
{
    struct hf_key key = hf_key_of(data, "/restored");
    struct hf_entry entry;

    if (!HF_MUTANT(loan_needs_job_directory))
        hf_loans_note(ks, previous_directory(ks, data, checkpoint->id), checkpoint->pointer, txn);
    if (shows_restore(ks, data, next_id, checkpoint) && !hf_key_get(ks, key.text, &entry) &&
        !HF_MUTANT(restore_not_recorded))
        hf_txn_put(txn, key.text, HF_BYTES_OF_STRING("1"));
}

void hf_restored_note_raise(struct hf_keyspace ks, const char *data, uint64_t to,
                            struct hf_txn *txn)
{
    struct hf_key key = hf_key_of(data, "/restored");
    struct hf_checkpoint_info info;
    struct hf_entry entry;
    struct hf_walk walk;

    if (to <= 1 || hf_key_get(ks, key.text, &entry) || HF_MUTANT(raise_not_recorded))
        return;
    hf_walk_init(&walk, ks, data, "/checkpoints/");
    while (hf_walk_step(&walk)) {
        if (hf_checkpoint_decode(walk.entry.value, &info) && info.id == to - 1 &&
            is_unclaimed(&info))
            return;
    }
    hf_txn_put(txn, key.text, HF_BYTES_OF_STRING("1"));
}

bool hf_job_may_borrow(struct hf_keyspace ks, const char *data, const char *job)
{
    char loans[PAIR_SIZE];
    struct hf_entry entry;

    pair_key(loans, BORROWS, job, "");
    return hf_key_get(ks, hf_key_of(data, "/restored").text, &entry) || hf_any_below(ks, loans);
}

void hf_borrowers_walk(struct hf_walk *walk, struct hf_keyspace ks, const char *job)
{
    char key[PAIR_SIZE];

    pair_key(key, BORROWED, job, "");
    hf_walk_init(walk, ks, key, "");
}

bool hf_borrowers_next(struct hf_walk *walk, struct hf_borrower *out)
{
    if (!hf_walk_step(walk))
        return false;
    snprintf(out->job, sizeof out->job, "%.32s", walk->rest);
    out->is_unreadable = !hf_value_read(walk->entry.value, root_fields, &out->root);
    if (out->is_unreadable)
        out->root = (struct hf_bytes){0};
    return true;
}

void hf_borrowed_return(const char *job, const char *borrower, struct hf_txn *txn)
{
    char key[PAIR_SIZE];

    pair_key(key, BORROWED, job, borrower);
    hf_txn_delete(txn, key);
    pair_key(key, BORROWS, borrower, job);
    hf_txn_delete(txn, key);
}
