/* The roots of Kubernetes HA, ZooKeeper HA and the operator's resources. */
#include "tests/lib/hf_test.h"

#include "backends/kubernetes/kubernetes_files.h"
#include "maintenance/sources/flink_operator.h"
#include "maintenance/sources/ha_roots.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define JOB "0123456789abcdef0123456789abcdef"
#define HANDLE "s3://b/ha/c1/completedCheckpoint0a1b2c3d4e5f"

static struct hf_observation seen;
static struct hf_roots roots;

static const struct hf_root *root_of(enum hf_root_kind kind, const char *uri)
{
    for (size_t i = 0; i < roots.count; i++) {
        if (roots.at[i].kind == kind && strcmp(roots.at[i].uri, uri) == 0)
            return &roots.at[i];
    }
    return NULL;
}

static void end(void)
{
    hf_observation_release(&seen);
    hf_roots_release(&roots);
}

/* A cluster with one checkpoint. */
static struct hf_evidence *observe(bool has_leader, struct hf_ev_pointer pointer)
{
    const struct hf_ev_cluster cluster = {.namespace_ = "ns", .id = "c1", .observed_ms = 1};
    const struct hf_ev_object object = {.role = HF_EV_ROLE_JOB, .name = "map", .job = JOB};
    const struct hf_ev_leader leader = {.holder = "8e2a", .ephemeral = true};
    struct hf_evidence *evidence = hf_observation_get(&seen, &cluster);

    pointer.kind = HF_EV_CHECKPOINT;
    pointer.job = JOB;
    pointer.checkpoint = 7;
    pointer.path = HANDLE;
    pointer.external = "s3://b/cp/" JOB "/chk-7";
    cr_assert_eq(hf_evidence_add_object(evidence, &object), HF_OK);
    cr_assert_eq(hf_evidence_add_pointer(evidence, &pointer), HF_OK);
    if (has_leader)
        cr_assert_eq(hf_evidence_add_leader(evidence, &leader), HF_OK);
    hf_observation_finish(evidence, NULL);
    return evidence;
}

HF_TEST(ha_roots, a_running_job_has_a_handle_jars_and_a_directory)
{
    observe(true, (struct hf_ev_pointer){.file = HF_EV_THERE});
    hf_observation_add_roots(&seen, &roots);
    const struct hf_root *handle = root_of(HF_ROOT_HANDLE, HANDLE);
    cr_assert_not_null(handle);
    cr_expect_eq(handle->checkpoint, 7);
    cr_expect_str_eq(handle->cluster, "ns/c1");
    cr_expect_not_null(root_of(HF_ROOT_FILES, "s3://b/ha/c1/blob/job_" JOB));
    cr_expect_not_null(root_of(HF_ROOT_WRITER, "s3://b/cp/" JOB));
    cr_expect_eq(roots.incomplete.status, HF_OK);
    hf_roots_reduce_to_ha_files(&roots);
    cr_expect_eq(roots.count, 2);
    cr_expect_not_null(root_of(HF_ROOT_FILES, HANDLE));
    end();
}

HF_TEST(ha_roots, a_missing_file_of_a_stopped_cluster_is_no_error)
{
    observe(false, (struct hf_ev_pointer){.file = HF_EV_MISSING});
    hf_observation_add_roots(&seen, &roots);
    cr_expect_null(root_of(HF_ROOT_WRITER, "s3://b/cp/" JOB));
    cr_expect_eq(root_of(HF_ROOT_HANDLE, HANDLE)->state, HF_ROOT_DECLARED);
    end();
}

HF_TEST(ha_roots, a_marked_entry_keeps_only_its_file)
{
    observe(true, (struct hf_ev_pointer){.marked = true});
    hf_observation_add_roots(&seen, &roots);
    cr_expect_null(root_of(HF_ROOT_HANDLE, HANDLE));
    cr_expect_not_null(root_of(HF_ROOT_FILES, HANDLE));
    end();
}

HF_TEST(ha_roots, metadata_that_is_not_understood_makes_them_incomplete)
{
    hf_evidence_fail(observe(false, (struct hf_ev_pointer){0}), HF_EV_DOMAIN_ENTRIES, "key", "bad");
    hf_observation_add_roots(&seen, &roots);
    hf_roots_reduce_to_ha_files(&roots);
    cr_expect_eq(roots.incomplete.status, HF_FOREIGN);
    end();
}

static void add_resources(const char *yaml)
{
    char path[] = "/tmp/holdfast-resources-XXXXXX";
    const char *paths[] = {path};
    struct hf_kube_client_options options = {0};
    struct hf_kube_client *client;
    struct hf_error err;
    int fd = mkstemp(path);

    cr_assert_eq(write(fd, yaml, strlen(yaml)), (ssize_t)strlen(yaml));
    close(fd);
    enum hf_status status = hf_kube_files_open(&options.files, paths, 1, true, &err);
    unlink(path);
    cr_assert_eq(status, HF_OK, "%s", err.text);
    cr_assert_eq(hf_kube_client_open(&client, &options, &err), HF_OK);
    hf_flink_operator_add_roots(client, NULL, NULL, false, &roots);
    hf_kube_client_close(client);
    hf_kube_files_close(options.files);
}

#define RESOURCE(kind, name)                                 \
    "---\napiVersion: flink.apache.org/v1beta1\nkind: " kind \
    "\nmetadata: {namespace: ns, "                           \
    "name: " name "}\n"

HF_TEST(ha_roots, every_restore_path_of_the_operator_counts)
{
    static const char *const paths[] = {"/initial", "/option",  "/nested",   "/upgrade",
                                        "/last",    "/history", "/rollback", "/snapshot"};

    /* clang-format off */
    add_resources(
        RESOURCE("FlinkDeployment", "a")
        "spec:\n"
        "  job: {initialSavepointPath: /initial}\n"
        "  flinkConfiguration:\n"
        "    execution.savepoint.path: /option\n"
        "    execution: {state-recovery: {path: /nested}}\n"
        "status:\n"
        "  reconciliationStatus:\n"
        "    lastStableSpec: '{\"spec\": {\"job\": {\"initialSavepointPath\": \"/rollback\"}}}'\n"
        "  jobStatus:\n"
        "    upgradeSavepointPath: /upgrade\n"
        "    savepointInfo:\n"
        "      lastSavepoint: {location: /last}\n"
        "      savepointHistory: [{location: /history}, {location: KUBERNETES_OPERATOR_LAST_STATE}]\n"
        RESOURCE("FlinkStateSnapshot", "b")
        "spec: {savepoint: {path: /savepoints}}\n"
        "status: {path: /snapshot}\n");
    /* clang-format on */
    for (size_t i = 0; i < HF_COUNT_OF(paths); i++)
        cr_expect_not_null(root_of(HF_ROOT_CHECKPOINT, paths[i]), "%s", paths[i]);
    cr_expect_eq(roots.count, HF_COUNT_OF(paths));
    cr_expect_eq(roots.incomplete.status, HF_OK);
    end();
}

HF_TEST(ha_roots, a_session_job_uses_the_directories_of_its_cluster)
{
    /* clang-format off */
    add_resources(
        RESOURCE("FlinkDeployment", "session")
        "spec:\n"
        "  flinkConfiguration: {state.checkpoints.dir: /cp, high-availability.storageDir: /ha}\n"
        RESOURCE("FlinkSessionJob", "job")
        "spec: {deploymentName: session, job: {}}\n"
        "status: {jobStatus: {jobId: '" JOB "', state: RUNNING}}\n");
    /* clang-format on */
    cr_expect_not_null(root_of(HF_ROOT_WRITER, "/cp/" JOB));
    cr_expect_not_null(root_of(HF_ROOT_FILES, "/ha/session/blob/job_" JOB));
    end();
}
