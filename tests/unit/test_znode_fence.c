/* Whose checkpoints are refused, on trees as each line of Flink makes them. What becomes of a refused request is in
 * test_znode_core.c. */
#include "tests/lib/hf_test.h"
#include "tests/lib/znode_world.h"

#include "znode/fence.h"

#include <stdio.h>
#include <string.h>

#define CLUSTER "/flink/team/orders"
#define JOB "bd79460f04e33bcd8732c2cf6d4260d3"
#define NUMBER "0000000000000000017"

/* Sessions. */
enum { A = 11, B = 12, A_AGAIN = 13 };

struct line {
    const char *flink;
    const char *latch;
    const char *checkpoints;
    const char *counter;
};

static const struct line lines[] = {
    {"1.13", "/leaderlatch/" JOB "/job_manager_lock", "/checkpoints/" JOB,
     "/checkpoint-counter/" JOB},
    {"1.14", "/jobs/" JOB "/leader/latch", "/jobs/" JOB "/checkpoints",
     "/jobs/" JOB "/checkpoint_id_counter"},
    {"1.15 to 2.3", "/leader/latch", "/jobs/" JOB "/checkpoints",
     "/jobs/" JOB "/checkpoint_id_counter"},
};

static struct hf_znode_world world;
static uint64_t away; /* a session without a connection */

static bool is_connected(void *arg, uint64_t session)
{
    (void)arg;
    return session != away;
}

/* Makes a folder of the cluster, with those above it. */
static void folder(const char *path)
{
    char words[512];
    char whole[256];

    snprintf(whole, sizeof whole, CLUSTER "%s", path);
    for (char *slash = strchr(whole + 1, '/');; slash = strchr(slash + 1, '/')) {
        int size = slash != NULL ? (int)(slash - whole) : (int)strlen(whole);
        snprintf(words, sizeof words, "create %.*s .", size, whole);
        const char *answer = hf_znode_world_ask(&world, words);
        cr_assert(answer[0] == '/' || strcmp(answer, "node-exists") == 0, "%s: %s", words, answer);
        if (slash == NULL)
            return;
    }
}

/* Stands in line, as Curator does: behind a random id. */
static void latch(const char *path, const char *id, uint64_t session)
{
    char words[512];

    folder(path);
    world.session = session;
    snprintf(words, sizeof words, "create " CLUSTER "%s/_c_%s-latch- . es", path, id);
    cr_assert_eq(hf_znode_world_ask(&world, words)[0], '/');
}

static void session_end(uint64_t session)
{
    cr_assert_eq(hf_znode_prepare_end(&world.write, world.ks, session, 1), HF_OK);
    hf_znode_world_confirm(&world);
}

/* Who keeps this request from being carried out; 0: nobody. */
static uint64_t asks(struct hf_znode_asker *asker, const char *words)
{
    struct hf_znode_request request;
    struct hf_buf frame;

    hf_buf_init(&frame, 4096);
    hf_znode_world_encode(words, 1, &frame);
    cr_assert(hf_znode_decode(hf_buf_bytes(&frame), &request));
    uint64_t leader = hf_znode_fence(world.ks, &request, asker);
    hf_buf_release(&frame);
    return leader;
}

/* The same for a session of which nothing is known. */
static uint64_t fenced(uint64_t session, const char *words)
{
    return asks(&(struct hf_znode_asker){.session = session, .is_connected = is_connected}, words);
}

/* All three ways in which a leader adds checkpoints have the same answer. */
static uint64_t leads_instead(const struct line *line, uint64_t session)
{
    char words[1024];

    snprintf(words, sizeof words,
             "multi create " CLUSTER "%s/" NUMBER " x; create " CLUSTER "%s/" NUMBER
             "/locks .; create " CLUSTER "%s/" NUMBER "/locks/1 . e",
             line->checkpoints, line->checkpoints, line->checkpoints);
    uint64_t leader = fenced(session, words);
    snprintf(words, sizeof words, "create " CLUSTER "%s/" NUMBER " x", line->checkpoints);
    cr_assert_eq(fenced(session, words), leader);
    snprintf(words, sizeof words, "set " CLUSTER "%s 0018", line->counter);
    cr_assert_eq(fenced(session, words), leader);
    return leader;
}

static void open_with_sessions(void)
{
    away = 0;
    hf_znode_world_open(&world);
    hf_znode_world_session(&world, A);
    hf_znode_world_session(&world, B);
    hf_znode_world_session(&world, A_AGAIN);
}

HF_TEST(znode_fence, only_the_first_in_the_latch_adds_checkpoints_on_each_line_of_flink)
{
    for (size_t i = 0; i < HF_COUNT_OF(lines); i++) {
        const struct line *line = &lines[i];
        open_with_sessions();
        cr_assert_eq(leads_instead(line, A), 0, "%s: nobody leads", line->flink);
        latch(line->latch, "f0", A);
        latch(line->latch, "10", B); /* its name is the lower one, its number is not */
        cr_assert_eq(leads_instead(line, A), 0, "%s: A leads", line->flink);
        cr_assert_eq(leads_instead(line, B), A, "%s: B waits", line->flink);
        session_end(A);
        cr_assert_eq(leads_instead(line, B), 0, "%s: B leads", line->flink);
        cr_assert_eq(leads_instead(line, A_AGAIN), B, "%s: A is back, and has no node yet",
                     line->flink);
        latch(line->latch, "00", A_AGAIN);
        cr_assert_eq(leads_instead(line, A_AGAIN), B, "%s: A waits", line->flink);
        session_end(B);
        cr_assert_eq(leads_instead(line, A_AGAIN), 0, "%s: A leads again", line->flink);
        session_end(A_AGAIN);
        cr_assert_eq(leads_instead(line, 1), 0, "%s: a tool, while the cluster rests", line->flink);
        hf_znode_world_close(&world);
    }
}

HF_TEST(znode_fence, a_leader_without_a_connection_keeps_nobody_out)
{
    open_with_sessions();
    latch(lines[2].latch, "f0", A);
    away = A; /* the session that A had before an outage; its node has not gone yet */
    cr_assert_eq(leads_instead(&lines[2], A_AGAIN), 0);
    away = 0;
    cr_assert_eq(leads_instead(&lines[2], A_AGAIN), A);
    hf_znode_world_close(&world);
}

/* Flink 1.12 adds the savepoint from which a job starts before it leads that job. */
HF_TEST(znode_fence, up_to_1_14_who_leads_the_dispatcher_is_not_kept_out_by_the_latch_of_a_job)
{
    static const char *const dispatchers[] = {"/leaderlatch/dispatcher_lock",
                                              "/leader/dispatcher/latch"};

    for (size_t i = 0; i < HF_COUNT_OF(dispatchers); i++) {
        open_with_sessions();
        latch(lines[i].latch, "f0", A);
        cr_assert_eq(leads_instead(&lines[i], B), A);
        latch(dispatchers[i], "f0", B);
        cr_assert_eq(leads_instead(&lines[i], B), 0);
        cr_assert_eq(leads_instead(&lines[i], A), 0);
        cr_assert_neq(leads_instead(&lines[i], A_AGAIN), 0);
        hf_znode_world_close(&world);
    }
}

/* ------------------------------------------------------------------------------- deletions */

/* HA data of a job in each line of Flink, beside those of its checkpoints. */
static const char *const owned[] = {"", "/jobs/" JOB, "/jobgraphs/" JOB, "/execution-plans/" JOB,
                                    "/running_job_registry/" JOB};

static void own(const char *path)
{
    for (size_t i = 1; i < HF_COUNT_OF(owned); i++)
        folder(owned[i]);
    folder(path);
}

static uint64_t deletes(struct hf_znode_asker *asker, const char *path)
{
    char words[512];

    snprintf(words, sizeof words, "delete " CLUSTER "%s", path);
    return asks(asker, words);
}

/* Gives its node in the latch back. */
static void leave(struct hf_znode_asker *asker, const char *node)
{
    char words[512];

    cr_assert_eq(deletes(asker, node), 0);
    snprintf(words, sizeof words, "delete " CLUSTER "%s", node);
    cr_assert_str_eq(hf_znode_world_ask(&world, words), "");
}

HF_TEST(znode_fence, who_waits_in_line_deletes_nothing_that_the_leader_needs)
{
    static const char *const dispatchers[] = {"/leader/latch", "/leader/dispatcher/latch",
                                              "/leaderlatch/dispatcher_lock"};

    for (size_t i = 0; i < HF_COUNT_OF(dispatchers); i++) {
        struct hf_znode_asker a = {.session = A, .is_connected = is_connected};
        struct hf_znode_asker b = {.session = B, .is_connected = is_connected};
        open_with_sessions();
        own("/jobs/" JOB "/checkpoints/" NUMBER "/locks");
        latch(dispatchers[i], "f0", A);
        latch(dispatchers[i], "10", B);
        for (size_t j = 0; j < HF_COUNT_OF(owned); j++) {
            cr_assert_eq(deletes(&b, owned[j]), A, "%s, %s", dispatchers[i], owned[j]);
            cr_assert_eq(deletes(&a, owned[j]), 0, "%s, %s", dispatchers[i], owned[j]);
        }
        cr_assert_eq(deletes(&b, "/jobs/" JOB "/checkpoints/" NUMBER "/locks"), A);
        cr_assert_eq(deletes(&b, "/jobs/" JOB "/checkpoints/0000000000000000018"), 0, "not there");
        session_end(A);
        cr_assert_eq(deletes(&b, "/jobs/" JOB), 0, "B leads");
        hf_znode_world_close(&world);
    }
}

HF_TEST(znode_fence, locks_of_the_leader_stay_and_all_others_may_go)
{
    struct hf_znode_asker b = {.session = B, .is_connected = is_connected};

    open_with_sessions();
    latch("/leader/latch", "f0", A);
    latch("/leader/latch", "10", B);
    folder("/jobgraphs/" JOB "/locks");
    world.session = A;
    hf_znode_world_ask(&world, "create " CLUSTER "/jobgraphs/" JOB "/locks/a . e");
    world.session = B;
    hf_znode_world_ask(&world, "create " CLUSTER "/jobgraphs/" JOB "/locks/b . e");
    world.session = A_AGAIN;
    hf_znode_world_ask(&world, "create " CLUSTER "/jobgraphs/" JOB "/locks/c . e");
    cr_assert_eq(deletes(&b, "/jobgraphs/" JOB "/locks/a"), A);
    cr_assert_eq(deletes(&b, "/jobgraphs/" JOB "/locks/b"), 0);
    cr_assert_eq(deletes(&b, "/jobgraphs/" JOB "/locks/c"), 0);
    hf_znode_world_close(&world);
}

/* Each puts its own address in the place of the one before, and up to 1.14 the web interface and the
 * dispatcher have leaders of their own. */
HF_TEST(znode_fence, who_waits_in_line_may_delete_addresses_and_latches)
{
    struct hf_znode_asker b = {.session = B, .is_connected = is_connected};

    open_with_sessions();
    latch("/leader/latch", "f0", A);
    latch("/leader/latch", "10", B);
    folder("/leader/dispatcher/connection_info");
    folder("/leaderlatch/rest_server_lock");
    cr_assert_eq(deletes(&b, "/jobs"), 0);
    cr_assert_eq(deletes(&b, "/leader/latch/_c_f0-latch-0000000000"), 0);
    cr_assert_eq(deletes(&b, "/leader/dispatcher/connection_info"), 0);
    cr_assert_eq(deletes(&b, "/leaderlatch/rest_server_lock"), 0);
    cr_assert_eq(deletes(&b, ""), A);
    hf_znode_world_close(&world);
}

/* In application mode a JobManager that ends gives its latch back, and then deletes all. */
HF_TEST(znode_fence, who_left_the_line_as_its_first_cleans_up_and_who_waited_does_not)
{
    struct hf_znode_asker a = {.session = A, .is_connected = is_connected};
    struct hf_znode_asker b = {.session = B, .is_connected = is_connected};
    struct hf_znode_asker c = {.session = A_AGAIN, .is_connected = is_connected};

    open_with_sessions();
    folder("/jobs/" JOB);
    latch("/leader/latch", "a", A);
    latch("/leader/latch", "b", B);
    latch("/leader/latch", "c", A_AGAIN);
    leave(&a, "/leader/latch/_c_a-latch-0000000000");
    leave(&c, "/leader/latch/_c_c-latch-0000000002");
    cr_assert_eq(deletes(&a, ""), 0);
    cr_assert_eq(deletes(&a, "/jobs/" JOB), 0);
    cr_assert_eq(deletes(&c, ""), B);
    cr_assert_eq(deletes(&c, "/jobs/" JOB), B);
    cr_assert_eq(deletes(&b, ""), 0);
    away = B;
    cr_assert_eq(deletes(&c, ""), 0, "B may be dead");
    hf_znode_world_close(&world);
}

static void reads(struct hf_znode_asker *asker, const char *words)
{
    struct hf_znode_request request;
    struct hf_buf frame;

    hf_buf_init(&frame, 4096);
    hf_znode_world_encode(words, 1, &frame);
    cr_assert(hf_znode_decode(hf_buf_bytes(&frame), &request));
    asker->role = hf_znode_role_after_read(world.ks, &request, asker->role);
    hf_buf_release(&frame);
}

static struct hf_znode_asker new_session(void)
{
    return (struct hf_znode_asker){.session = A_AGAIN, .is_connected = is_connected};
}

/* B leads the cluster, and its job has one checkpoint. Returns the checkpoint's path. */
static const char *led_by_b(size_t line, const char *graph)
{
    static const char *const dispatchers[] = {"/leaderlatch/dispatcher_lock",
                                              "/leader/dispatcher/latch", "/leader/latch"};
    static char checkpoint[256];

    open_with_sessions();
    snprintf(checkpoint, sizeof checkpoint, "%s/" NUMBER, lines[line].checkpoints);
    folder(checkpoint);
    folder(lines[line].counter);
    folder(graph);
    latch(dispatchers[line], "b", B);
    return checkpoint;
}

/* After a pause, Flink's clean-up and Curator's return to the latch run in different threads. */
HF_TEST(znode_fence, a_replaced_leader_cannot_clean_up_before_it_has_joined_the_latch_again)
{
    static const char *const graphs[] = {"/jobgraphs/" JOB, "/execution-plans/" JOB};
    char words[512];

    for (size_t i = 0; i < HF_COUNT_OF(lines) * HF_COUNT_OF(graphs); i++) {
        const struct line *line = &lines[i / 2];
        const char *first[] = {led_by_b(i / 2, graphs[i % 2]), line->checkpoints, line->counter};
        for (size_t j = 0; j < HF_COUNT_OF(first); j++) {
            struct hf_znode_asker old = new_session();
            snprintf(words, sizeof words, "children " CLUSTER "%s", line->checkpoints);
            reads(&old, words);
            reads(&old, "children " CLUSTER " w");
            cr_assert_eq(deletes(&old, first[j]), B, "%s: %s", line->flink, first[j]);
            reads(&old, "children " CLUSTER);
            cr_assert_eq(deletes(&old, graphs[i % 2]), B, "%s: the job graph", line->flink);
            cr_assert_eq(deletes(&old, ""), B, "%s: the cluster", line->flink);
        }
        hf_znode_world_close(&world);
    }
}

/* The leader's machine has lost power, so its connection still appears to be open. */
HF_TEST(znode_fence, the_operator_deletes_a_whole_cluster_despite_its_leader)
{
    for (size_t i = 0; i < HF_COUNT_OF(lines); i++) {
        struct hf_znode_asker tool = new_session();
        const char *checkpoint = led_by_b(i, "/jobgraphs/" JOB);
        reads(&tool, "children " CLUSTER);
        cr_assert_eq(deletes(&tool, checkpoint), 0, "%s", lines[i].flink);
        cr_assert_eq(deletes(&tool, lines[i].counter), 0, "%s", lines[i].flink);
        cr_assert_eq(deletes(&tool, ""), 0, "%s", lines[i].flink);
        hf_znode_world_close(&world);
    }
}

HF_TEST(znode_fence, a_tool_deletes_a_job_graph_and_then_the_checkpoints_of_that_job)
{
    struct hf_znode_asker tool = new_session();
    const char *checkpoint = led_by_b(2, "/jobgraphs/" JOB);

    away = B;
    cr_assert_eq(deletes(&tool, checkpoint), 0, "the leader may be dead");
    away = 0;
    leave(&tool, "/jobgraphs/" JOB);
    cr_assert_eq(deletes(&tool, checkpoint), 0);
    cr_assert_eq(deletes(&tool, lines[2].counter), 0);
    hf_znode_world_close(&world);
}

/* ---------------------------------------------------------------------------------- the rest */

HF_TEST(znode_fence, all_other_writes_pass)
{
    static const char *const others[] = {
        "create " CLUSTER "/jobgraphs/" JOB " x",
        "multi create " CLUSTER "/execution-plans/" JOB " x; create " CLUSTER
        "/execution-plans/" JOB "/locks .",
        "create " CLUSTER "/applications/" JOB " x",
        "create " CLUSTER "/leader/latch/_c_1-latch- . es",
        "create " CLUSTER "/jobs/" JOB "/checkpoints .",
        "create " CLUSTER "/jobs/" JOB "/checkpoint_id_counter .",
        "create " CLUSTER "/jobs/" JOB "/checkpoints/" NUMBER "/locks/1 . e",
        "delete " CLUSTER "/jobs/" JOB "/checkpoints/" NUMBER,
        "create " CLUSTER "/jobs/" JOB "/checkpoints/17 x",
        "create " CLUSTER "/jobs/orders/checkpoints/" NUMBER " x",
        "create /flink/team/others/jobs/" JOB "/checkpoints/" NUMBER " x",
        "set " CLUSTER "/jobs/" JOB " x",
        "create /a x",
        "set / x",
    };

    open_with_sessions();
    latch("/leader/latch", "f0", A);
    cr_assert_eq(leads_instead(&lines[2], B), A);
    for (size_t i = 0; i < HF_COUNT_OF(others); i++)
        cr_assert_eq(fenced(B, others[i]), 0, "%s", others[i]);
    hf_znode_world_close(&world);
}

/* So that a request costs no more than a look at so many nodes. */
HF_TEST(znode_fence, a_latch_with_a_thousand_nodes_keeps_nobody_out)
{
    open_with_sessions();
    for (int i = 0; i < 1000; i++)
        latch("/leader/latch", "f0", A);
    cr_assert_eq(leads_instead(&lines[2], B), A);
    latch("/leader/latch", "f0", A);
    cr_assert_eq(leads_instead(&lines[2], B), 0);
    hf_znode_world_close(&world);
}

HF_TEST(znode_fence, paths_that_no_node_can_have_are_left_to_the_tree)
{
    char words[2048];
    char name[950];

    open_with_sessions();
    latch("/leader/latch", "f0", A);
    memset(name, 'x', sizeof name);
    snprintf(words, sizeof words, "create /%.*s/jobs/" JOB "/checkpoints/" NUMBER " x",
             (int)sizeof name, name);
    cr_assert_eq(fenced(B, words), 0);
    cr_assert_eq(fenced(B, "create //jobs/" JOB "/checkpoints/" NUMBER " x"), 0);
    cr_assert_eq(fenced(B, "create /jobs/" JOB "/checkpoints/" NUMBER " x"), 0);
    cr_assert_eq(fenced(B, "create . x"), 0);
    cr_assert_eq(fenced(B, "create - x"), 0);
    hf_znode_world_close(&world);
}
