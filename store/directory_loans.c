/*   /loans/<lender>/<borrower>     the URIs of both directories
 *   /lenders/<borrower>/<lender>   the reverse index, through which a chain of restores is followed
 *
 * In a key, a directory is represented by a digest of its canonical URI. */
#include "store/directory_loans.h"

#include "base/hash.h"
#include "base/uri.h"
#include "store/catalog_parts.h"

#include <stdio.h>
#include <string.h>

#define LOANS "/loans/"
#define LENDERS "/lenders/"

enum { DIGITS = 32, KEY_SIZE = 96, URI_SIZE = 4096 };

static const struct hf_field loan_fields[] = {HF_FIELD(BYTES, struct hf_loan, lender),
                                              HF_FIELD(BYTES, struct hf_loan, borrower),
                                              {0}};

struct digest {
    char text[DIGITS + 1];
};

/* A URI that is too long for a canonical form is hashed as it is. */
static struct digest digest_of(struct hf_bytes directory)
{
    char text[URI_SIZE];
    char canonical[URI_SIZE];
    struct digest digest;

    if (hf_bytes_text(directory, text, sizeof text) &&
        hf_uri_canonical(text, canonical, sizeof canonical)) {
        /* Stored keys have the digest of Flink's spelling, hdfs:/a. */
        if (strncmp(canonical, "hdfs:///", 8) == 0)
            memmove(canonical + 5, canonical + 7, strlen(canonical + 7) + 1);
        directory = HF_BYTES_OF_STRING(canonical);
    }
    const struct hf_hash hash = hf_hash_of(directory);
    hf_hex_encode(hash.bytes, DIGITS / 2, digest.text);
    return digest;
}

/* The directory of "<directory>/chk-N". Empty for any other pointer, such as a savepoint's. */
static struct hf_bytes directory_of(struct hf_bytes pointer)
{
    while (pointer.size > 0 && pointer.data[pointer.size - 1] == '/')
        pointer.size--;
    size_t name = pointer.size;
    while (name > 0 && pointer.data[name - 1] != '/')
        name--;
    if (name < 2 || pointer.size - name < 5 || memcmp(pointer.data + name, "chk-", 4) != 0)
        return (struct hf_bytes){0};
    return (struct hf_bytes){pointer.data, name - 1};
}

static void loan_put(const char *lender, const char *borrower, const struct hf_loan *loan,
                     struct hf_txn *txn)
{
    char key[KEY_SIZE];

    snprintf(key, sizeof key, LOANS "%.32s/%.32s", lender, borrower);
    hf_value_put(txn, key, loan_fields, loan, (struct hf_session_id){0});
    snprintf(key, sizeof key, LENDERS "%.32s/%.32s", borrower, lender);
    hf_txn_put(txn, key, HF_BYTES_OF_STRING("1"));
}

void hf_loans_note(struct hf_keyspace ks, struct hf_bytes lender_uri, struct hf_bytes pointer,
                   struct hf_txn *txn)
{
    struct hf_loan loan = {.lender = lender_uri, .borrower = directory_of(pointer)};
    struct hf_loan earlier;
    struct hf_walk walk;
    char key[KEY_SIZE];

    if (loan.lender.size == 0 || loan.borrower.size == 0 ||
        hf_bytes_equal(loan.lender, loan.borrower))
        return;
    const struct digest lender = digest_of(loan.lender);
    const struct digest borrower = digest_of(loan.borrower);
    if (strcmp(lender.text, borrower.text) == 0)
        return;
    loan_put(lender.text, borrower.text, &loan, txn);
    snprintf(key, sizeof key, LENDERS "%s/", lender.text);
    hf_walk_init(&walk, ks, key, "");
    while (hf_walk_step(&walk)) {
        snprintf(key, sizeof key, LOANS "%.32s/%s", walk.rest, lender.text);
        if (strcmp(walk.rest, borrower.text) == 0 || !hf_value_get(ks, key, loan_fields, &earlier))
            continue;
        loan.lender = earlier.lender;
        loan_put(walk.rest, borrower.text, &loan, txn);
    }
}

void hf_loans_walk(struct hf_walk *walk, struct hf_keyspace ks, const char *lender)
{
    char key[KEY_SIZE] = LOANS;

    if (lender != NULL)
        snprintf(key, sizeof key, LOANS "%s/", digest_of(HF_BYTES_OF_STRING(lender)).text);
    hf_walk_init(walk, ks, key, "");
}

bool hf_loans_next(struct hf_walk *walk, struct hf_loan *out)
{
    if (!hf_walk_step(walk))
        return false;
    *out = (struct hf_loan){.is_corrupt = false};
    if (!hf_value_read(walk->entry.value, loan_fields, out))
        *out = (struct hf_loan){.is_corrupt = true};
    snprintf(out->name, sizeof out->name, "%.*s", (int)(walk->entry.key.size - strlen(LOANS)),
             (const char *)walk->entry.key.data + strlen(LOANS));
    out->revision = walk->entry.mod_revision;
    return true;
}

void hf_loans_end_of(struct hf_keyspace ks, struct hf_bytes lender, struct hf_txn *txn)
{
    char prefix[KEY_SIZE];
    struct hf_loan loan;
    struct hf_walk walk;

    snprintf(prefix, sizeof prefix, LOANS "%s/", digest_of(lender).text);
    hf_walk_init(&walk, ks, prefix, "");
    while (hf_loans_next(&walk, &loan))
        hf_loan_end(ks, loan.name, loan.revision, txn);
}

void hf_loan_end(struct hf_keyspace ks, const char *name, uint64_t revision, struct hf_txn *txn)
{
    struct hf_entry entry;
    char key[KEY_SIZE];

    snprintf(key, sizeof key, LOANS "%s", name);
    if (strlen(name) != HF_LOAN_NAME_SIZE - 1 || !hf_key_get(ks, key, &entry) ||
        entry.mod_revision != revision)
        return;
    hf_txn_delete(txn, key);
    snprintf(key, sizeof key, LENDERS "%.32s/%.32s", name + DIGITS + 1, name);
    hf_txn_delete(txn, key);
}
