/* maintenance/roots/references.h on a mounted directory: the scope, the cache, and roots that are
 * replaced or cannot be read. tests/deletion/test_references.py covers the commands. */
#include "maintenance/roots/references.h"
#include "maintenance/storage/files_folder.h"
#include "tests/lib/hf_test.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define A "/blue/aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "/green/bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define USED A "/shared/00000000-0000-0000-0000-000000000001"
#define UNUSED A "/shared/00000000-0000-0000-0000-000000000002"
#define OWN B "/shared/00000000-0000-0000-0000-000000000003"

static const char *top;
static struct hf_files_by_uri storages;
static struct hf_reference_cache *cache;
static struct hf_roots roots;

/* The result is valid for the next three calls. */
static const char *at(const char *path)
{
    static char texts[4][512];
    static unsigned next;
    char *text = texts[next++ % 4];

    snprintf(text, sizeof texts[0], "%s%s", top, path);
    return text;
}

static void create(const char *path, struct hf_bytes body)
{
    unlink(path);
    cr_assert_eq(hf_files_folder_create(path, body, 0600, NULL), HF_OK);
}

/* A _metadata of version 3 whose only state is a keyed handle in `file`. */
static void checkpoint(const char *directory, const char *file)
{
    static const uint8_t zeros[16];
    hf_auto_buf struct hf_buf out = HF_BUF(4096);
    const char *uri = at(file);
    char path[512];

    hf_buf_append(&out, "\x49\x60\x67\x2d\0\0\0\3", 8);
    hf_buf_append(&out, zeros, 12);                        /* the ID; no master state */
    hf_buf_append_u32(&out, 1);                            /* operators */
    hf_buf_append(&out, zeros, 16);                        /* its ID */
    hf_buf_append(&out, "\0\0\0\1\0\0\0\1\0\0\0\0\1", 13); /* parallelism; one subtask */
    hf_buf_append(&out, zeros, 12);                        /* its index; no operator state */
    hf_buf_append(&out, "\3\0\0\0\0\0\0\0\1", 9);          /* one key group */
    hf_buf_append(&out, zeros, 8);                         /* its offset */
    hf_buf_append(&out, "\2\0\0\0\0\0\0\0\1", 9);          /* a file of one byte */
    hf_buf_append_u8(&out, (uint8_t)(strlen(uri) >> 8));
    hf_buf_append_u8(&out, (uint8_t)strlen(uri));
    hf_buf_append_string(&out, uri);
    hf_buf_append(&out, zeros, 9); /* no raw keyed state, no channel state */
    snprintf(path, sizeof path, "%s%s/_metadata", top, directory);
    create(path, hf_buf_bytes(&out));
}

static void begin(void)
{
    top = hf_test_folder();
    cache = hf_reference_cache_new();
    create(at(USED), HF_BYTES_OF_STRING("x"));
    create(at(OWN), HF_BYTES_OF_STRING("x"));
}

static void end(void)
{
    hf_roots_release(&roots);
    hf_reference_cache_free(cache);
    hf_test_folder_remove(top);
}

/* Replaces the roots. */
static void only(struct hf_root root)
{
    root.cluster = "default/green";
    hf_roots_release(&roots);
    hf_roots_add(&roots, &root);
}

/* Reads the roots for a deletion in blue's directory. */
static enum hf_need_kind need(const char *path)
{
    const char *scope = at(A);
    const struct hf_references_options options = {
        .storages = &storages, .scope = &scope, .scope_count = 1, .cache = cache};
    struct hf_references *references = NULL;

    cr_assert_eq(hf_references_read(&roots, &options, &references, NULL), HF_OK);
    enum hf_need_kind kind = hf_references_find(references, at(path)).kind;
    hf_references_free(references);
    return kind;
}

HF_TEST(references, only_the_scope_is_known)
{
    begin();
    checkpoint(B "/chk-2", USED);
    only((struct hf_root){.uri = at(B "/chk-2"), .checkpoint = 2});
    cr_assert_eq(need(USED), HF_NEEDED);
    cr_assert_eq(need(UNUSED), HF_NOT_NEEDED);
    cr_assert_eq(need(OWN), HF_NEED_UNKNOWN);
    end();
}

HF_TEST(references, a_directory_is_needed_with_its_contents)
{
    begin();
    only((struct hf_root){.kind = HF_ROOT_FILES, .uri = at(A "/shared")});
    cr_assert_eq(need(A "/shared"), HF_NEEDED);
    cr_assert_eq(need(A "/shared/any/file"), HF_NEEDED);
    cr_assert_eq(need(A "/shared2/file"), HF_NOT_NEEDED);
    only((struct hf_root){.kind = HF_ROOT_FILES, .uri = at("/blue")});
    cr_assert_eq(need(UNUSED), HF_NEEDED);
    end();
}

/* chk-3 is damaged, so the result shows whether it was read. */
HF_TEST(references, later_checkpoints_of_a_run_are_not_read)
{
    begin();
    checkpoint(B "/chk-2", OWN);
    create(at(B "/chk-3/_metadata"), HF_BYTES_OF_STRING("damaged"));
    only((struct hf_root){.uri = at(B "/chk-2"), .checkpoint = 2, .run = 1});
    cr_assert_eq(need(USED), HF_NOT_NEEDED);
    only((struct hf_root){.uri = at(B "/chk-3"), .checkpoint = 3, .run = 1});
    cr_assert_eq(need(USED), HF_NOT_NEEDED);
    only((struct hf_root){.uri = at(B "/chk-3"), .checkpoint = 3});
    cr_assert_eq(need(USED), HF_NEED_UNKNOWN);
    end();
}

HF_TEST(references, the_cache_does_not_hide_a_claim)
{
    begin();
    checkpoint(B "/chk-1", USED);
    checkpoint(B "/chk-2", OWN);
    checkpoint(B "/chk-3", USED);
    only((struct hf_root){.uri = at(B "/chk-2"), .checkpoint = 2, .run = 1});
    cr_assert_eq(need(USED), HF_NOT_NEEDED);
    only((struct hf_root){.uri = at(B "/chk-1"), .checkpoint = 1, .run = 1});
    cr_assert_eq(need(USED), HF_NEEDED, "an earlier checkpoint");
    only((struct hf_root){.uri = at(B "/chk-2"), .checkpoint = 2, .run = 2});
    cr_assert_eq(need(USED), HF_NOT_NEEDED);
    only((struct hf_root){.uri = at(B "/chk-3"), .checkpoint = 3, .run = 3});
    cr_assert_eq(need(USED), HF_NEEDED, "after a restore");
    cr_assert_eq(need(USED), HF_NEEDED, "when it is cached");
    end();
}

HF_TEST(references, an_unreachable_root_keeps_shared_state_only)
{
    begin();
    only((struct hf_root){.uri = "unknown://storage" B "/chk-2", .checkpoint = 2});
    cr_assert_eq(need(UNUSED), HF_NEED_UNKNOWN);
    cr_assert_eq(need(A "/chk-2/_metadata"), HF_NOT_NEEDED);
    only((struct hf_root){
        .uri = "unknown://storage" B "/chk-2", .checkpoint = 2, .self_contained = true});
    cr_assert_eq(need(UNUSED), HF_NOT_NEEDED);
    only((struct hf_root){
        .uri = "unknown://storage" A "/chk-2", .checkpoint = 2, .self_contained = true});
    cr_assert_eq(need(UNUSED), HF_NEED_UNKNOWN, "it may be this directory");
    cr_assert_eq(need(A "/chk-2/_metadata"), HF_NEEDED);
    only((struct hf_root){.kind = HF_ROOT_HANDLE,
                          .uri = "unknown://storage/ha/completedCheckpoint1",
                          .checkpoint = 2});
    cr_assert_eq(need(A "/chk-2/_metadata"), HF_NEED_UNKNOWN);
    cr_assert_eq(need(A "/chk-1/_metadata"), HF_NOT_NEEDED);
    end();
}

HF_TEST(references, a_mount_stands_in_for_a_root_but_a_namesake_does_not)
{
    begin();
    only((struct hf_root){.uri = at("/mnt" A "/chk-2"), .checkpoint = 2});
    checkpoint(A "/chk-3", USED);
    cr_assert_eq(need(UNUSED), HF_NEED_UNKNOWN, "a later checkpoint of a namesake");
    checkpoint(A "/chk-3", "/mnt" USED);
    cr_assert_eq(need(UNUSED), HF_NOT_NEEDED);
    cr_assert_eq(need(USED), HF_NEEDED);
    checkpoint(A "/chk-3", USED);
    checkpoint(A "/chk-2", USED);
    cr_assert_eq(need(UNUSED), HF_NEED_UNKNOWN, "a namesake's checkpoint of the same number");
    checkpoint(A "/chk-2", "/mnt" USED);
    cr_assert_eq(need(UNUSED), HF_NOT_NEEDED);
    cr_assert_eq(need(USED), HF_NEEDED);
    end();
}

HF_TEST(references, only_an_active_root_is_missed)
{
    static const enum hf_root_state states[] = {HF_ROOT_QUARANTINED, HF_ROOT_IN_TRASH,
                                                HF_ROOT_DECLARED, HF_ROOT_PINNED};

    begin();
    for (size_t i = 0; i < HF_COUNT_OF(states); i++) {
        only((struct hf_root){.state = states[i], .uri = at(B "/chk-2"), .checkpoint = 2});
        cr_assert_eq(need(UNUSED), HF_NOT_NEEDED);
    }
    only((struct hf_root){.uri = at(B "/chk-2"), .checkpoint = 2});
    cr_assert_eq(need(UNUSED), HF_NEED_UNKNOWN);
    end();
}

/* The job has replaced its restore path by a checkpoint between the first two loads. */
static enum hf_status load(void *arg, struct hf_roots *out, struct hf_error *err)
{
    int *loads = arg;

    (void)err;
    if ((*loads)++ == 0)
        hf_roots_add(out, &(struct hf_root){.state = HF_ROOT_DECLARED, .uri = at(A "/chk-1")});
    else
        hf_roots_add(out, &(struct hf_root){.uri = at(B "/chk-2"), .checkpoint = 2});
    return HF_OK;
}

HF_TEST(references, a_vanished_root_causes_a_new_load)
{
    int loads = 0;
    const struct hf_roots_loader loader = {load, &loads};
    const struct hf_references_options options = {.storages = &storages};
    struct hf_references *references = NULL;

    begin();
    checkpoint(B "/chk-2", USED);
    cr_assert_eq(hf_references_load(&loader, &options, &references, NULL), HF_OK);
    cr_assert_eq(hf_references_find(references, at(USED)).kind, HF_NEEDED);
    cr_assert_eq(loads, 2);
    hf_references_free(references);
    hf_roots_fail(&roots, HF_UNAVAILABLE, "a source is down");
    cr_assert_eq(hf_references_read(&roots, &options, &references, NULL), HF_UNAVAILABLE);
    end();
}
