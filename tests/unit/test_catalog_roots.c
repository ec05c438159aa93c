/* The daemon's roots. The oracle of the random catalogs searches all stored values for pointers, so
 * it does not depend on the layout of the keys. */
#include "tests/lib/catalog_world.h"

#include "base/memory.h"
#include "daemon/gc/catalog_roots.h"

static struct hf_roots roots;
static struct hf_unstarted_graphs graphs;

static void roots_release(void)
{
    hf_roots_release(&roots);
    hf_free(graphs.at);
    graphs = (struct hf_unstarted_graphs){.count = 0};
}

static void roots_list(void)
{
    roots_release();
    hf_catalog_roots(ks, "/flink", &roots, &graphs);
}

static const struct hf_root *root_find(enum hf_root_kind kind, const char *uri)
{
    for (size_t i = 0; i < roots.count; i++) {
        if (roots.at[i].kind == kind && strcmp(roots.at[i].uri, uri) == 0)
            return &roots.at[i];
    }
    return NULL;
}

static enum hf_status pointer_commit(const char *job, uint64_t id, const char *pointer,
                                     const char *properties)
{
    struct hf_commit c = checkpoint(id);

    c.checkpoint.pointer = HF_BYTES_OF_STRING(pointer);
    c.checkpoint.properties = HF_BYTES_OF_STRING(properties);
    c.checkpoint.inline_ = (struct hf_bytes){0};
    return hf_catalog_commit(EDIT, job, &c, &result);
}

/* Makes the cluster the current one, with a new leader. */
static void lead(const char *ns, const char *name)
{
    static const uint8_t uuid[16] = {9};
    struct hf_session_id id = {{7, (uint8_t)revision, (uint8_t)(revision >> 8)}};

    cr_assert(hf_cluster_ref_init(&ref, ns, name));
    if (hf_leader_get(ks, ref.path, &leader)) {
        hf_catalog_session_end(ks, leader.session, &txn);
        apply(HF_OK);
    }
    apply(hf_catalog_session_open(EDIT, id, &session, &cluster));
    hf_catalog_grant(ks, ref.path, id, uuid, 7, &txn);
    apply(HF_OK);
    cr_assert(hf_leader_get(ks, ref.path, &leader));
    fence = (struct hf_fence){id, leader.fence};
}

static void finish(void)
{
    roots_release();
    end();
}

Test(catalog_roots, a_running_job_has_checkpoints_jars_and_a_directory)
{
    begin();
    apply(graph_put(HF_IF_ABSENT, 0, '1'));
    roots_list();
    cr_assert_eq(graphs.count, 1, "without a checkpoint the restore path counts");
    cr_assert_str_eq(graphs.at[0].job, JOB);
    apply(pointer_commit(JOB, 1, "s3://other/" JOB "/chk-1", "{}"));
    roots_list();
    cr_assert_eq(graphs.count, 0);
    cr_assert_eq(roots.count, 4);
    cr_assert_str_eq(root_find(HF_ROOT_CHECKPOINT, "s3://other/" JOB "/chk-1")->cluster,
                     "flink/a b");
    cr_assert_not_null(root_find(HF_ROOT_FILES, "s3://a/a%20b/blob/job_" JOB));
    cr_assert_not_null(root_find(HF_ROOT_WRITER, "s3://b/" JOB));
    cr_assert_not_null(root_find(HF_ROOT_WRITER, "s3://other/" JOB));
    apply(hf_catalog_checkpoint_quarantine(EDIT, JOB, 1, "unreadable"));
    roots_list();
    cr_assert_eq(graphs.count, 1, "Flink skips a quarantined checkpoint");
    clean_job();
    roots_list();
    cr_assert_eq(root_find(HF_ROOT_FILES, "s3://a/a%20b/blob/job_" JOB)->state, HF_ROOT_IN_TRASH);
    cr_assert_null(root_find(HF_ROOT_WRITER, "s3://b/" JOB));
    finish();
}

Test(catalog_roots, only_a_job_that_claimed_nothing_is_self_contained)
{
    static const struct {
        uint64_t id;
        const char *first;
        const char *properties;
        bool is_self_contained;
    } cases[] = {
        {1, "s3://b/" JOB "/chk-1", "{}", true},
        {5, "s3://old/" JOB "/chk-5", "{\"unclaimed\":true}", true},
        {1, "s3://old/" JOB "/chk-1", "{}", false},
        {1, "s3://old/chk-1", "{}", false},
        {5, "s3://b/" JOB "/chk-5", "{}", false}, /* an import */
    };

    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        begin();
        apply(pointer_commit(JOB, cases[i].id, cases[i].first, cases[i].properties));
        apply(pointer_commit(JOB, 7, "s3://b/" JOB "/chk-7", "{}"));
        apply(pointer_commit(JOB, 8, "s3://b/" JOB "/chk-8", "{}"));
        roots_list();
        cr_assert_eq(root_find(HF_ROOT_CHECKPOINT, "s3://b/" JOB "/chk-8")->self_contained,
                     cases[i].is_self_contained, "case %zu", i);
        finish();
    }
}

Test(catalog_roots, a_corrupt_entry_makes_the_roots_incomplete)
{
    static const char *const keys[] = {
        "/clusters/x/y/jobs/" JOB "/checkpoints/0000000000000000001",
        "/clusters/x/y/former/" TRASH "/graphs/" JOB,
        ("/trash/" TRASH),
        "/zk/n/flink//orders",
    };

    for (size_t i = 0; i < HF_COUNT_OF(keys); i++) {
        begin();
        put_raw(keys[i], HF_BYTES_OF_STRING("damaged"));
        roots_list();
        cr_assert_eq(roots.incomplete.status, HF_CORRUPT, "%s", keys[i]);
        hf_catalog_roots_restrict(&roots, "flink/*");
        cr_assert_eq(roots.incomplete.status, HF_CORRUPT);
        cr_assert_null(strstr(roots.incomplete.text, "x/y"));
        finish();
    }
}

Test(catalog_roots, a_restricted_client_gets_all_roots_without_other_clusters_names)
{
    begin();
    apply(pointer_commit(JOB, 9, "s3://b/" JOB "/chk-9", "{}"));
    lead("secret", "payroll");
    apply(pointer_commit(OTHER_JOB, 3, "S3://b/" JOB "/chk-3/", "{}"));
    apply(pointer_commit(OTHER_JOB, 4, "s3://b/" OTHER_JOB "/chk-4", "{}"));
    roots_list();
    hf_catalog_roots_restrict(&roots, "flink/*");
    cr_assert_not_null(root_find(HF_ROOT_CHECKPOINT, "S3://b/" JOB "/chk-3/"));
    cr_assert_not_null(root_find(HF_ROOT_CHECKPOINT, "s3://b/" OTHER_JOB "/chk-4"));
    cr_assert_str_empty(roots.not_checked);
    for (size_t i = 0; i < roots.count; i++)
        cr_assert_null(strstr(roots.at[i].cluster, "secret"));
    finish();
}

static uint64_t seed;

static unsigned draw(unsigned below)
{
    seed = seed * 6364136223846793005ULL + 1442695040888963407ULL;
    return (unsigned)(seed >> 33) % below;
}

static enum hf_status random_edit(unsigned step)
{
    const char *job = draw(2) == 0 ? JOB : OTHER_JOB;
    struct hf_cluster_owner owner = {.since_ms = step};
    struct hf_owner_report report;
    struct hf_payload_info graph = payload((char)step);
    char pointer[128];
    char fresh[33];
    char whole[33];
    char earlier[33];

    snprintf(pointer, sizeof pointer, "s3://b%u/%s/chk-%u", draw(2), draw(4) ? job : "any", step);
    snprintf(graph.blob, sizeof graph.blob, "payload/%u", step);
    snprintf(fresh, sizeof fresh, "%032x", step);
    snprintf(whole, sizeof whole, "%024x00000000", step);
    snprintf(earlier, sizeof earlier, "%032x", step - draw(step < 6 ? step : 6));
    snprintf(owner.id, sizeof owner.id, "%u", draw(3));
    switch (draw(14)) {
    case 8:
        return draw(4) == 0 ? hf_catalog_cluster_delete(EDIT, whole, step, &removed, &trashed_jobs)
                            : HF_OK;
    case 0:
        return hf_catalog_job_clean(EDIT, job, false, fresh, step, &removed, &trashed);
    case 1:
        return hf_catalog_owner_comes(EDIT, &owner, false, NULL, fresh, &report);
    case 2:
        return hf_catalog_former_discard(EDIT, earlier, step);
    case 3:
        return hf_catalog_former_adopt(EDIT, earlier, NULL);
    case 4:
        return hf_catalog_trash_restore(EDIT, earlier);
    case 5:
        return hf_catalog_checkpoint_quarantine(EDIT, job, step - 1, "unreadable");
    case 6:
        return hf_catalog_result_put(EDIT, "results", job, HF_BYTES_OF_STRING("{}"));
    case 7:
        return draw(2) ? hf_catalog_payload_put(EDIT, "graphs", job, HF_IF_ANY, 0, &graph)
                       : hf_catalog_result_clean(EDIT, "results", job, draw(2) == 0);
    default:
        return pointer_commit(job, step, pointer, "{}");
    }
}

/* Counts the roots by their state. */
static void pointers_check(unsigned states[HF_ROOT_PINNED + 1])
{
    struct hf_checkpoint_info info;
    struct hf_walk walk;
    char pointer[128];
    size_t stored = 0;
    size_t listed = 0;

    roots_list();
    cr_assert_eq(roots.incomplete.status, HF_OK, "%s", roots.incomplete.text);
    hf_walk_init(&walk, ks, "", "");
    while (hf_walk_step(&walk)) {
        if (!hf_checkpoint_decode(walk.entry.value, &info) ||
            strstr(walk.rest, "/discards/") != NULL)
            continue;
        cr_assert(hf_bytes_text(info.pointer, pointer, sizeof pointer));
        const struct hf_root *root = root_find(HF_ROOT_CHECKPOINT, pointer);
        cr_assert_not_null(root, "%s is not a root", walk.rest);
        states[root->state]++;
        stored++;
    }
    for (size_t i = 0; i < roots.count; i++)
        listed += roots.at[i].kind == HF_ROOT_CHECKPOINT;
    cr_assert_eq(listed, stored, "a discard or a duplicate is among the roots");
}

Test(catalog_roots, every_stored_pointer_of_a_random_catalog_is_a_root)
{
    static const char *const names[] = {"a", "a-b", "a b", "jobs", "former"};
    unsigned states[HF_ROOT_PINNED + 1] = {0};

    for (uint64_t catalog = 1; catalog <= 100; catalog++) {
        seed = catalog;
        begin();
        for (unsigned step = 1; step <= 80; step++) {
            if (draw(8) == 0)
                lead(names[draw(2) * 3], names[draw(HF_COUNT_OF(names))]);
            if (random_edit(step) != HF_OK) {
                hf_txn_release(&txn);
                hf_txn_init(&txn);
            }
            apply(HF_OK);
            pointers_check(states);
        }
        finish();
    }
    cr_assert(states[HF_ROOT_ACTIVE] > 0 && states[HF_ROOT_QUARANTINED] > 0 &&
              states[HF_ROOT_IN_TRASH] > 0);
}

Test(catalog_roots, ten_thousand_clusters_are_listed_completely)
{
    char name[16];

    begin();
    for (unsigned i = 0; i < 10000; i++) {
        snprintf(name, sizeof name, "c%u", i);
        lead("fleet", name);
        apply(pointer_commit(JOB, 1, "s3://b/" JOB "/chk-1", "{}"));
    }
    roots_list();
    cr_assert_eq(roots.incomplete.status, HF_OK);
    cr_assert_eq(roots.count, 30000, "a checkpoint, a JAR directory and a writer for each");
    finish();
}
