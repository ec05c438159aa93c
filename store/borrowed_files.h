/* store/borrowed_files.h: which jobs use files of which other jobs.
 *
 * A job that is started from a checkpoint of another one with claim mode CLAIM goes on using
 * the files of that checkpoint, for months where RocksDB keeps them. Its own checkpoints may
 * lie in another folder, so a clean-up of the first job's folder would find no reference to
 * those files and delete them. Flink adds the checkpoint that a job is started from to the
 * job's own list, and its pointer shows whose it is. */
#ifndef HF_STORE_BORROWED_FILES_H
#define HF_STORE_BORROWED_FILES_H

#include "store/catalog.h"

/* Call when a job adds a checkpoint to its list. Records a loan if the checkpoint is in another job's
 * directory, and the job's directory if it is in its own. The loans of that other job are passed
 * on, because its checkpoint may reference files of the jobs that it was restored from. Savepoints
 * belong to no job, and a restore in NO_CLAIM mode reuses no file, so neither is a loan. */
void hf_borrowed_note(struct hf_keyspace ks, const char *job,
                      const struct hf_checkpoint_info *checkpoint, struct hf_txn *txn);

/* Call before a checkpoint is added to the list below `data`, the prefix of the job's keys. Marks
 * the job if the checkpoint shows that the job may use files outside its own directory. Also
 * records the loans between directories (store/directory_loans.h). Neither depends on job IDs.
 * `next_id` is the job's counter. */
void hf_restored_note(struct hf_keyspace ks, const char *data, uint64_t next_id,
                      const struct hf_checkpoint_info *checkpoint, struct hf_txn *txn);
/* Call when a JobManager reports that it has deleted the files of a discard, given as its stored
 * value. */
void hf_restored_note_deletion(struct hf_keyspace ks, struct hf_bytes discard, struct hf_txn *txn);
/* Call when the job's counter is raised, which only a restore or an import does. Marks the job
 * unless the restored snapshot, which Flink has added to the list before, is unclaimed. */
void hf_restored_note_raise(struct hf_keyspace ks, const char *data, uint64_t to,
                            struct hf_txn *txn);
/* Whether the job has that mark, or a loan. */
bool hf_job_may_borrow(struct hf_keyspace ks, const char *data, const char *job);

/* A job that may use files of another one. */
struct hf_borrower {
    char job[HF_JOB_ID_SIZE];
    /* URI of its folder, borrowed from the keyspace. Empty: it has no checkpoint of its own yet.
     * The one that it was started from, in the folder of `job`, still names the files that it
     * uses. */
    struct hf_bytes root;
    /* The entry cannot be read, so it is not known where the borrower's checkpoints are. No file of
     * `job` may be deleted until the borrower's next checkpoint writes the entry anew. */
    bool is_unreadable;
};

/* The jobs that may use files of `job`, one for each call of hf_borrowers_next. */
void hf_borrowers_walk(struct hf_walk *walk, struct hf_keyspace ks, const char *job);
bool hf_borrowers_next(struct hf_walk *walk, struct hf_borrower *out);

/* Ends the loan. Call when the borrower's folder is gone, and with it every reference to those
 * files. */
void hf_borrowed_return(const char *job, const char *borrower, struct hf_txn *txn);

#endif
