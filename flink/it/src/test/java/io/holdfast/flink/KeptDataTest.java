package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.JobStatus;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.runtime.blob.BlobStoreService;
import org.apache.flink.runtime.checkpoint.CheckpointProperties;
import org.apache.flink.runtime.checkpoint.CheckpointRetentionPolicy;
import org.apache.flink.runtime.checkpoint.Checkpoints;
import org.apache.flink.runtime.checkpoint.CheckpointsCleaner;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStore;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.checkpoint.OperatorSubtaskState;
import org.apache.flink.runtime.checkpoint.metadata.CheckpointMetadata;
import org.apache.flink.runtime.highavailability.ClientHighAvailabilityServices;
import org.apache.flink.runtime.state.OperatorStreamStateHandle;
import org.apache.flink.runtime.state.SharedStateRegistry;
import org.apache.flink.runtime.state.SharedStateRegistryImpl;
import org.apache.flink.runtime.state.filesystem.AbstractFsCheckpointStorageAccess;
import org.apache.flink.runtime.state.filesystem.FileStateHandle;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.flink.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.DataOutputStream;
import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** What cannot be read now may be readable in a minute: nothing goes because of it, and no job begins at zero. */
@Timeout(60)
class KeptDataTest extends Leading {
    /** Made anew for each leadership, as Flink does. */
    private PayloadStore<String> plans() {
        return new PayloadStore<>(cluster, "graphs");
    }

    /** As if the volume with the checkpoint and its object were not mounted. */
    private void hide(long checkpoint) throws IOException {
        Files.move(folder.resolve("chk-" + checkpoint), folder.resolve("hidden-" + checkpoint));
        Files.move(storageDir.resolve("test"), storageDir.resolve("hidden"));
    }

    private void bringBack(long checkpoint) throws IOException {
        Files.move(folder.resolve("hidden-" + checkpoint), folder.resolve("chk-" + checkpoint));
        Files.move(storageDir.resolve("hidden"), storageDir.resolve("test"));
    }

    private String job() {
        return JOB.toHexString();
    }

    @Test
    void job_is_set_aside_while_its_checkpoint_is_away_and_comes_back_at_the_next_start() throws Exception {
        add(store(), 1);
        plans().addAndLock(job(), "plan");
        hide(1);
        assertEquals(List.of(), List.copyOf(plans().getAllHandles()));
        assertTrue(daemon.quarantined("graphs", job()).contains("newest checkpoint 1"));
        bringBack(1);
        leadAgain();
        assertEquals(List.of(job()), List.copyOf(plans().getAllHandles()));
        assertEquals("plan", plans().getAndLock(job()).retrieveState());
        assertEquals(1, store().getLatestCheckpoint().getCheckpointID());
    }

    @Test
    void second_submission_does_not_end_a_job_that_waits_for_its_checkpoint() throws Exception {
        add(store(), 1);
        PayloadStore<String> plans = plans();
        plans.addAndLock(job(), "plan");
        hide(1);
        plans.getAllHandles();
        assertTrue(assertThrows(IOException.class, () -> plans.addAndLock(job(), "new plan")).getMessage().contains("new job ID"));
        plans.releaseAndTryRemove(job());
        cluster.recovery.cleanUp(JOB);
        bringBack(1);
        leadAgain();
        assertEquals(List.of(job()), List.copyOf(plans().getAllHandles()));
        assertEquals("plan", plans().getAndLock(job()).retrieveState());
    }

    @Test
    void storage_of_one_job_that_cannot_be_opened_holds_up_no_other() throws Exception {
        add(store(), 1);
        String sound = new JobID(3, 4).toHexString();
        plans().addAndLock(job(), "plan");
        plans().addAndLock(sound, "other plan");
        daemon.pointer(job(), 1, "nosuchstorage://bucket/chk-1");
        assertEquals(List.of(sound), List.copyOf(plans().getAllHandles()));
        assertEquals(List.of(1L), daemon.checkpoints(job()));
    }

    @Test
    void storage_that_hangs_for_many_jobs_does_not_hold_up_the_start() throws Exception {
        for (int i = 0; i <= Readers.MOST; i++) {
            JobID job = new JobID(7, i);
            Path files = folder.resolve(job.toHexString());
            store(cluster, job).addCheckpointAndSubsumeOldestOne(checkpoint(job, files, 1), new CheckpointsCleaner(), () -> {});
            plans().addAndLock(job.toHexString(), "plan");
            Path object = object(job, 1);
            Files.delete(object);
            assertEquals(0, new ProcessBuilder("mkfifo", object.toString()).start().waitFor()); /* opening it blocks */
        }
        assertEquals(List.of(), List.copyOf(plans().getAllHandles()));
        assertTrue(daemon.quarantined("graphs", new JobID(7, 0).toHexString()).contains("did not respond"));
    }

    @Test
    void application_does_not_start_without_its_checkpoint() throws Exception {
        add(store(), 1);
        plans().addAndLock(job(), "plan");
        hide(1);
        leadAgain("execution.target", "embedded");
        IOException e = assertThrows(IOException.class, () -> plans().getAllHandles());
        assertTrue(e.getMessage().contains("newest checkpoint 1"), e.getMessage());
        assertEquals(null, daemon.quarantined("graphs", job()), "main() would submit the job anew");
        bringBack(1);
        assertEquals(List.of(job()), List.copyOf(plans().getAllHandles()));
    }

    @Test
    void redeployed_application_exits_instead_of_failing_its_job_while_the_checkpoint_is_away() throws Exception {
        add(store(), 1);
        hide(1);
        leadAgain("execution.target", "embedded");
        cluster.halt = () -> {
            throw new IllegalStateException("halted");
        };
        assertEquals("halted", assertThrows(IllegalStateException.class, this::store).getMessage());
    }

    @Test
    void redeployed_job_that_fails_keeps_its_checkpoints_until_it_has_completed_one() throws Exception {
        add(store(), 1);
        leadAgain("execution.target", "embedded");
        plans().addAndLock(job(), "plan");
        store().shutdown(JobStatus.FAILED, new CheckpointsCleaner());
        cluster.recovery.cleanUp(JOB);
        assertEquals(0, daemon.count("DELETE " + cluster.path + "/jobs/"));
        CompletedCheckpointStore resumed = store();
        assertEquals(1, resumed.getLatestCheckpoint().getCheckpointID());
        add(resumed, 2);
        resumed.shutdown(JobStatus.FAILED, new CheckpointsCleaner());
        cluster.recovery.cleanUp(JOB);
        assertTrue(daemon.count("DELETE " + cluster.path + "/jobs/") > 0);
    }

    @Test
    void only_checkpoint_is_not_passed_over_even_when_older_ones_are_allowed() throws Exception {
        add(store(), 1);
        hide(1);
        leadAgain(HoldfastOptions.ALLOW_OLDER.key(), "true");
        IOException e = assertThrows(IOException.class, this::store);
        assertTrue(e.getMessage().contains("no older checkpoint"), e.getMessage());
        assertFalse(daemon.quarantinedCheckpoint(job(), 1));
        bringBack(1);
        assertEquals(1, store().getLatestCheckpoint().getCheckpointID());
    }

    @Test
    void only_checkpoint_that_an_older_plugin_quarantined_is_taken_when_it_can_be_read() throws Exception {
        CompletedCheckpointStore store = store();
        add(store, 1);
        ((JobState) cluster.recovery.counter(JOB)).call(
                "POST", "/checkpoints/1/quarantine", Client.object().put("reason", "cannot be read: chk-1"), "quarantine");
        assertEquals(1, store().getLatestCheckpoint().getCheckpointID());
        hide(1);
        assertThrows(IOException.class, this::store);
    }

    @Test
    void jars_and_data_of_a_job_that_is_set_aside_outlive_every_clean_up() throws Exception {
        add(store(), 1);
        plans().addAndLock(job(), "plan");
        hide(1);
        plans().getAllHandles();
        List<String> deleted = new ArrayList<>();
        BlobStoreService jars = Jars.keep(jarStore(deleted), cluster);
        assertTrue(jars.deleteAll(JOB));
        assertTrue(jars.deleteAll(new JobID(3, 4)));
        cluster.recovery.cleanUp(JOB);
        assertEquals(List.of(1L), daemon.checkpoints(job()));
        cluster.cleanUpAll();
        cleanUpAll(jars);
        deleted.remove("close");
        assertEquals(List.of("deleteAll"), deleted, "only of the other job");
        assertEquals(1, daemon.count("DELETE /v1/clusters/default/test/jobs/" + job()), "into the trash");
    }

    @Test
    void application_declares_its_deployment_once_before_it_recovers() throws Exception {
        plans().getAllHandles();
        assertEquals(0, daemon.count("/deployment"), "a session cluster");
        leadAgain("execution.target", "embedded", "$internal.pipeline.job-id", job(), "job-result-store.storage-path", "s3://b/1");
        int before = daemon.requests().size();
        ResultStore.ofJobs(cluster).dirty();
        assertTrue(daemon.requests().get(before).contains("/deployment"), daemon.requests().toString());
        plans().getAllHandles();
        assertEquals(1, daemon.count("/deployment"));
        assertEquals(job(), daemon.declared.path("job").asText());
        String first = daemon.declared.path("id").asText();

        leadAgain("execution.target", "embedded", "job-result-store.storage-path", "s3://b/2");
        cluster.configuration.setString("$internal.pipeline.job-id", job()); /* as Flink does with the ID that it derives */
        plans().getAllHandles();
        assertTrue(!daemon.declared.has("job") && !daemon.declared.path("id").asText().equals(first), daemon.declared.toString());
    }

    @Test
    void application_recovers_its_job_from_an_older_daemon() throws Exception {
        plans().addAndLock(job(), "plan");
        daemon.quarantines = null;
        leadAgain("execution.target", "embedded");
        assertEquals(List.of(job()), List.copyOf(plans().getAllHandles()));
    }

    @Test
    void jars_of_a_quarantined_job_stay() throws Exception {
        daemon.quarantines = Client.JSON.readTree("[{\"id\":\"q\",\"graphs\":[\"" + job() + "\"]}]");
        List<String> deleted = new ArrayList<>();
        BlobStoreService jars = Jars.keep(jarStore(deleted), cluster);
        assertTrue(jars.deleteAll(JOB));
        assertEquals(List.of(), deleted);
        assertTrue(jars.deleteAll(new JobID(3, 4)));
        assertEquals(List.of("deleteAll"), deleted);
    }

    @Test
    void jars_stay_when_this_process_leads_no_more() throws Exception {
        List<String> deleted = new ArrayList<>();
        BlobStoreService jars = Jars.keep(jarStore(deleted), cluster);
        driver.close();
        cluster.close();
        assertTrue(jars.deleteAll(JOB));
        assertEquals(List.of(), deleted);
    }

    /** Up to 1.18 it has another name, and closes the store too. */
    static void cleanUpAll(BlobStoreService jars) throws ReflectiveOperationException {
        for (Method method : BlobStoreService.class.getMethods()) {
            if (method.getName().toLowerCase(Locale.ROOT).endsWith("cleanupalldata")) {
                method.invoke(jars);
                return;
            }
        }
        throw new NoSuchMethodException("cleanupAllData");
    }

    private static BlobStoreService jarStore(List<String> deleted) {
        return (BlobStoreService)
                Proxy.newProxyInstance(
                        KeptDataTest.class.getClassLoader(), new Class<?>[] {BlobStoreService.class},
                        (proxy, method, arguments) -> {
                            deleted.add(method.getName());
                            return method.getReturnType() == boolean.class ? true : null;
                        });
    }

    @Test
    void clean_up_without_the_leadership_fails_so_that_the_jars_stay() throws Exception {
        driver.close();
        cluster.close();
        assertThrows(HoldfastException.class, () -> cluster.cleanUpAll());
    }

    // -------------------------------------------------------------- deletion

    /** With one file of its own and one that it shares. */
    private CompletedCheckpoint checkpoint(long id, Path own, Path shared) throws Exception {
        OperatorState operator = States.operator(1);
        operator.putState(
                0,
                OperatorSubtaskState.builder()
                        .setManagedKeyedState(
                                States.incremental(id, States.file(shared), States.file(folder.resolve("chk-" + id + "/meta"))))
                        .setManagedOperatorState(
                                new OperatorStreamStateHandle(
                                        Map.of(), new FileStateHandle(new org.apache.flink.core.fs.Path(own.toUri()), 10)))
                        .build());
        Path chk = Files.createDirectories(folder.resolve("chk-" + id));
        try (DataOutputStream out = new DataOutputStream(Files.newOutputStream(chk.resolve("_metadata")))) {
            Checkpoints.storeCheckpointMetadata(new CheckpointMetadata(id, List.of(operator), List.of()), out);
        }
        return new CompletedCheckpoint(
                JOB, id, 1000 + id, 2000 + id, Map.of(operator.getOperatorID(), operator), null,
                CheckpointProperties.forCheckpoint(CheckpointRetentionPolicy.RETAIN_ON_CANCELLATION),
                AbstractFsCheckpointStorageAccess.resolveCheckpointPointer(chk.toUri().toString()), null);
    }

    @Test
    void deletion_that_failed_once_costs_a_retained_checkpoint_nothing_and_holds_up_no_end() throws Exception {
        SharedStateRegistry[] registry = {null};
        CompletedCheckpointStore store =
                cluster.recovery.recover(
                        JOB, 1, (deleter, known) -> registry[0] = new SharedStateRegistryImpl(deleter),
                        Executors.directExecutor());
        Path shared = folder.resolve("shared/sst");
        Path stubborn = folder.resolve("chk-1/own"); /* a folder with something in it cannot be deleted as a file */
        Files.createDirectories(stubborn);
        Files.write(stubborn.resolve("x"), new byte[1]);
        Path own = folder.resolve("chk-2/own");
        States.file(own);
        CheckpointsCleaner cleaner = new CheckpointsCleaner();
        for (CompletedCheckpoint each : List.of(checkpoint(1, stubborn, shared), checkpoint(2, own, shared))) {
            registry[0].registerAll(each.getOperatorStates().values(), each.getCheckpointID());
            store.addCheckpointAndSubsumeOldestOne(each, cleaner, () -> {});
        }
        assertEquals(List.of(1L), daemon.discards(job()), "checkpoint 1 is not wholly deleted");
        Files.delete(stubborn.resolve("x"));
        store.shutdown(JobStatus.CANCELED, cleaner);
        cluster.recovery.cleanUp(JOB);
        assertTrue(Files.exists(shared), "the retained checkpoint needs it");
        assertTrue(Files.exists(own));
        assertTrue(Files.exists(folder.resolve("chk-2/_metadata")));
    }

    // --------------------------------------------------------------- results

    @Test
    void end_of_a_job_is_on_record_whatever_its_result_holds() throws Exception {
        ResultRecords<JsonNode> records = new ResultRecords<>(cluster, "results", true, null, JsonNode.class, Client.JSON);
        ObjectNode result = Client.object();
        result.put("id", job());
        result.putObject("failure-cause").put("stack-trace", "NumberFormatException: For input string: \"\0\"");
        records.createDirty(job(), result);
        assertTrue(records.has(job(), "dirty"));

        String other = new JobID(3, 4).toHexString();
        result.put("id", other);
        result.putObject("accumulator-results").put("rows", "row".repeat(1 << 20));
        result.putObject("failure-cause").put("stack-trace", "out of luck " + "at X.y(X.java:1)\n".repeat(1 << 16));
        records.createDirty(other, result);
        for (JsonNode each : records.dirty()) {
            if (each.path("id").asText().equals(other)) {
                assertEquals(0, each.path("accumulator-results").size());
                assertTrue(each.path("failure-cause").path("stack-trace").asText().contains("out of luck"));
                return;
            }
        }
        throw new AssertionError("no result of " + other);
    }

    // ---------------------------------------------------------------- client

    @Test
    void flink_command_needs_no_file_system_of_the_jobmanagers() throws Exception {
        org.apache.flink.configuration.Configuration configuration = configuration();
        configuration.setString(HighAvailabilityOptions.HA_STORAGE_PATH.key(), "nosuchstorage://bucket/ha");
        try (ClientHighAvailabilityServices client =
                new HoldfastHaServicesFactory().createClientHAServices(configuration)) {
            assertTrue(client.getClusterRestEndpointLeaderRetriever() != null);
        }
    }

    private ResultRecords<JsonNode> deployment(String storagePath) {
        return new ResultRecords<>(cluster, "results", false, storagePath, JsonNode.class, Client.JSON);
    }

    /** The Flink Kubernetes Operator gives each deployment a folder for results, and the job may have a fixed id. */
    @Test
    void job_with_a_fixed_id_can_be_deployed_again_after_its_end() throws Exception {
        ResultRecords<JsonNode> first = deployment("s3://bucket/job-result-store/a");
        first.createDirty(job(), Client.object().put("id", job()));
        first.markClean(job());
        assertTrue(first.has(job(), "clean"), "a restart of that deployment does not run it again");
        assertTrue(deployment(null).has(job(), "clean"));
        ResultRecords<JsonNode> second = deployment("s3://bucket/job-result-store/b");
        assertFalse(second.has(job(), "clean"));
        second.createDirty(job(), Client.object().put("id", job()));
        assertTrue(second.has(job(), "dirty"));
    }
}
