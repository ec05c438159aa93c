/* The steps of a walk over the jobs of one cluster or namespace do not depend on the other
 * clusters. */
#include "tests/lib/hf_test.h"

#include "rpc/jobs/job_walk.h"

#include <stdio.h>

#define JOB "00000000000000000000000000000001"

static void put(struct hf_keyspace *ks, const char *suffix, int number)
{
    char key[128];

    snprintf(key, sizeof key, "/clusters/n%d/c%d%s", number / 10, number, suffix);
    cr_assert(hf_keyspace_put(ks, HF_BYTES_OF_STRING(key), HF_BYTES_OF_STRING(""),
                              (struct hf_session_id){{0}}, 1));
}

/* Returns the number of steps. */
static int steps_of(int clusters, struct hf_job_walk walk, int jobs)
{
    static const struct hf_config config;
    static const struct hf_service_ops ops;
    struct hf_service service = {.ops = &ops, .config = &config};
    enum hf_job_step step;
    int steps = 0;

    walk.service = &service;
    for (int i = 0; i < clusters; i++) {
        put(&walk.ks, "", i);
        put(&walk.ks, "/jobs/" JOB "/counter", i);
    }
    for (; (step = hf_job_walk_step(&walk)) != HF_JOBS_ENDED; steps++)
        jobs -= step == HF_JOB_FOUND;
    cr_assert_eq(jobs, 0);
    hf_keyspace_unref(walk.ks);
    return steps;
}

HF_TEST(job_walk, a_selection_costs_the_same_in_a_larger_fleet)
{
    static const struct {
        const char *clusters;
        const char *ns;
        const char *name;
        const char *job;
        int jobs;
    } cases[] = {
        {"*", "n1", "c12", NULL, 1},     {"*", "n1", "c12", JOB, 1},
        {"*", "n1", "c1", NULL, 0},      {"*", "n1", NULL, NULL, 10},
        {"*", "n", NULL, NULL, 0},       {"n1/*", NULL, NULL, NULL, 10},
        {"n1/c12", NULL, NULL, NULL, 1}, {"n1/*", "n0", NULL, NULL, 0},
    };

    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        const struct hf_job_walk walk = {.clusters = cases[i].clusters,
                                         .ns = cases[i].ns,
                                         .name = cases[i].name,
                                         .job = cases[i].job};
        cr_assert_eq(steps_of(2000, walk, cases[i].jobs), steps_of(20, walk, cases[i].jobs),
                     "case %zu", i);
    }
}

HF_TEST(job_walk, several_patterns_find_all_their_clusters)
{
    steps_of(40, (struct hf_job_walk){.clusters = "n3/*,n0/c1"}, 11);
    steps_of(40, (struct hf_job_walk){.clusters = "n*/c21"}, 1);
}
