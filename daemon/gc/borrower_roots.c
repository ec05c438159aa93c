#include "daemon/gc/borrower_roots.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "store/borrowed_files.h"

#include <stdio.h>
#include <string.h>

static void add_borrowers_of(struct hf_keyspace ks, const char *job, struct hf_roots *roots)
{
    struct hf_borrower borrower;
    struct hf_walk walk;

    hf_borrowers_walk(&walk, ks, job);
    while (hf_borrowers_next(&walk, &borrower)) {
        if (borrower.root.size == 0 && !borrower.is_unreadable)
            continue;
        hf_auto_free char *uri = borrower.is_unreadable
                                     ? hf_strdup("")
                                     : hf_strndup(borrower.root.data, borrower.root.size);
        if (uri == NULL)
            hf_roots_fail(roots, HF_NO_MEMORY, "no memory for the list of restored jobs");
        else
            hf_roots_add(
                roots, &(struct hf_root){
                           .kind = HF_ROOT_BORROWER, .uri = uri, .source = "holdfast", .job = job});
    }
}

void hf_borrower_roots(struct hf_keyspace ks, struct hf_roots *roots)
{
    char job[HF_JOB_ID_SIZE] = "";
    struct hf_walk walk;

    hf_walk_init(&walk, ks, "/borrowed/", "");
    while (hf_walk_step(&walk) && !HF_MUTANT(roots_skip_borrowers)) {
        if (strncmp(walk.rest, job, sizeof job - 1) == 0)
            continue;
        snprintf(job, sizeof job, "%.32s", walk.rest);
        add_borrowers_of(ks, job, roots);
    }
}
