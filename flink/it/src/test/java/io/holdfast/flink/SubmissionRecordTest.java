package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.runtime.blob.BlobStoreService;
import org.apache.flink.runtime.blob.BlobUtils;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The file that shows a job's metadata store and restore path on the storage. */
@Timeout(60)
class SubmissionRecordTest extends Leading {
    private static final String NAME = JOB.toHexString();

    @Override
    Configuration configuration() {
        Configuration configuration = super.configuration();
        configuration.setString(HighAvailabilityOptions.HA_STORAGE_PATH.key(), "file:" + storageDir + "/flink ha");
        return configuration;
    }

    /** Flink percent-encodes this path. */
    private Path directory() {
        return storageDir.resolve("flink%20ha/test/blob/job_" + NAME);
    }

    private List<String> names() {
        String[] names = directory().toFile().list();
        return names == null ? List.of() : Stream.of(names).filter(name -> !name.startsWith("blob_holdfast_run-")).collect(Collectors.toList());
    }

    private PayloadStore<JobGraph> graphs() {
        return new PayloadStore<>(cluster, "graphs");
    }

    private void submit(String restorePath) throws Exception {
        JobGraph graph = new JobGraph(JOB, "job");
        if (!restorePath.isEmpty()) {
            graph.setSavepointRestoreSettings(SavepointRestoreSettings.forPath(restorePath, true));
        }
        graphs().addAndLock(NAME, graph);
    }

    /** Returns the name of the store's only record with that content. */
    private String awaitRecord(String restorePath) throws Exception {
        String content = "{\"format\":1,\"restore_path\":\"" + restorePath + "\"}";
        List<String> found = new ArrayList<>();
        Await.until("a record with " + content, () -> {
            found.clear();
            try {
                for (String name : names()) {
                    if (name.startsWith("blob_holdfast-" + daemon.storeId + "-") && Files.readString(directory().resolve(name)).equals(content)) {
                        found.add(name);
                    }
                }
                return found.size() == 1;
            } catch (IOException e) {
                return false;
            }
        });
        return found.get(0);
    }

    @Test
    void a_submission_replaces_only_a_record_with_its_restore_path() throws Exception {
        submit("");
        String deleted = awaitRecord("");
        graphs().releaseAndTryRemove(NAME);
        submit("s3://b/savepoint-1");
        String first = awaitRecord("s3://b/savepoint-1");
        graphs().releaseAndTryRemove(NAME);
        submit("s3://b/savepoint-1");
        Await.until("the replacement", () -> !names().contains(first));
        String second = awaitRecord("s3://b/savepoint-1");
        assertNotEquals(first, second);
        assertEquals(Set.of(deleted, second), Set.copyOf(names()));
    }

    @Test
    void recovery_keeps_its_own_record_and_replaces_a_damaged_one() throws Exception {
        submit("/savepoint");
        String own = awaitRecord("/savepoint");
        leadAgain();
        graphs().getAndLock(NAME).retrieveState();
        assertEquals(own, awaitRecord("/savepoint"));

        Files.writeString(directory().resolve(own), "{");
        leadAgain();
        graphs().getAndLock(NAME).retrieveState();
        Await.until("the replacement", () -> !names().contains(own));
        assertEquals(List.of(awaitRecord("/savepoint")), names());
    }

    @Test
    void each_store_keeps_its_record() throws Exception {
        submit("/savepoint");
        String first = awaitRecord("/savepoint");
        daemon.storeId = "7".repeat(32);
        leadAgain();
        graphs().getAndLock(NAME).retrieveState();
        String recovered = awaitRecord("/savepoint");
        graphs().releaseAndTryRemove(NAME);
        submit("/savepoint");
        Await.until("the replacement", () -> !names().contains(recovered));
        assertEquals(Set.of(first, awaitRecord("/savepoint")), Set.copyOf(names()));
    }

    /** Returns the record of a store that has a checkpoint of the job. The daemon then has another store. */
    private Path lostJob(String target) throws Exception {
        Files.createFile(Files.createDirectories(storageDir.resolve("flink ha/test/checkpoints_" + NAME)).resolve("checkpoint-1"));
        leadAgain("execution.target", target);
        cluster.halt = () -> {
            throw new IllegalStateException("halted");
        };
        return Files.createFile(Files.createDirectories(directory()).resolve("blob_holdfast-" + "5".repeat(32) + "-12345678-12345678"));
    }

    @Test
    void an_application_exits_instead_of_starting_without_the_state_that_another_store_has() throws Exception {
        Path record = lostJob("embedded");
        assertEquals("halted", assertThrows(IllegalStateException.class, () -> submit("")).getMessage());
        assertEquals(List.of(), List.copyOf(graphs().getAllHandles()));
        Files.delete(record);
        submit("");
    }

    @Test
    void an_application_starts_from_a_restore_path_and_is_then_a_job_of_this_store() throws Exception {
        lostJob("embedded");
        submit("/savepoint");
        awaitRecord("/savepoint");
        graphs().releaseAndTryRemove(NAME);
        submit("");
    }

    @Test
    void a_redeployment_does_not_start_a_job_from_a_backup_without_its_checkpoints() throws Exception {
        submit("");
        awaitRecord("");
        graphs().releaseAndTryRemove(NAME);
        lostJob("embedded");
        daemon.quarantines = Client.JSON.readTree("[{\"id\": \"1\", \"graphs\": [\"" + NAME + "\"]}]");
        assertEquals("halted", assertThrows(IllegalStateException.class, () -> submit("")).getMessage());
        submit("/chk-9");
    }

    @Test
    void a_deletion_from_a_backup_explains_only_older_checkpoints() throws Exception {
        submit("");
        awaitRecord("");
        daemon.storeMadeMs = Long.MAX_VALUE - 2;
        daemon.setAsideMs = 1000;
        daemon.quarantines = Client.JSON.readTree("[{\"id\": \"1\", \"graphs\": [\"" + NAME + "\"]}]");
        Path record = lostJob("embedded");
        assertTrue(assertThrows(IOException.class, () -> graphs().getAllHandles()).getMessage().contains(record.getFileName().toString()));
        graphs().releaseAndTryRemove(NAME);
        assertEquals("halted", assertThrows(IllegalStateException.class, () -> submit("")).getMessage());
        daemon.setAsideMs = daemon.storeMadeMs - 1;
        submit("");
    }

    @Test
    void a_deletion_after_the_restore_is_the_choice_to_start_without_state() throws Exception {
        submit("");
        awaitRecord("");
        graphs().releaseAndTryRemove(NAME);
        daemon.storeMadeMs = 1000;
        daemon.setAsideMs = 2000;
        daemon.quarantines = Client.JSON.readTree("[{\"id\": \"1\", \"graphs\": [\"" + NAME + "\"]}]");
        lostJob("embedded");
        submit("");
        assertEquals(List.of(NAME), List.copyOf(graphs().getAllHandles()));
    }

    @Test
    void the_restore_path_from_which_the_other_store_started_the_job_is_no_choice() throws Exception {
        Files.writeString(lostJob("embedded"), "{\"format\":1,\"restore_path\":\"/initial\"}");
        assertEquals("halted", assertThrows(IllegalStateException.class, () -> submit("/initial")).getMessage());
        submit("/chk-9");
    }

    @Test
    void a_job_from_a_backup_without_its_checkpoints_is_not_recovered() throws Exception {
        submit("");
        awaitRecord("");
        Path record = lostJob("embedded");
        assertTrue(assertThrows(IOException.class, () -> graphs().getAllHandles()).getMessage().contains(record.getFileName().toString()));
        leadAgain("execution.target", "remote");
        assertEquals(List.of(), List.copyOf(graphs().getAllHandles()));
        Files.delete(record);
        assertEquals(List.of(NAME), List.copyOf(graphs().getAllHandles()));
    }

    @Test
    void an_application_starts_if_the_other_store_has_no_checkpoint() throws Exception {
        lostJob("embedded");
        Files.delete(storageDir.resolve("flink ha/test/checkpoints_" + NAME + "/checkpoint-1"));
        submit("");
        awaitRecord("");
    }

    @Test
    void an_application_resumes_from_the_checkpoints_of_this_store() throws Exception {
        add(store(), 1);
        lostJob("embedded");
        submit("");
        awaitRecord("");
    }

    @Test
    void a_session_accepts_a_job_that_another_store_has() throws Exception {
        lostJob("remote");
        submit("");
        awaitRecord("");
    }

    @Test
    void the_end_of_a_job_leaves_the_files_of_another_store() throws Exception {
        submit("/savepoint");
        awaitRecord("/savepoint");
        Files.createFile(directory().resolve("blob_p-1"));
        Path other = Files.createFile(directory().resolve("blob_holdfast-" + "5".repeat(32) + "-12345678-12345678"));
        Path alone = Files.createDirectories(directory().resolveSibling("job_" + new JobID(3, 4)));
        Configuration withHa = configuration();
        withHa.setString(HighAvailabilityOptions.HA_MODE.key(), "zookeeper");
        BlobStoreService jars = Jars.keep(BlobUtils.createBlobStoreFromConfig(withHa), cluster);
        assertTrue(jars.deleteAll(JOB) && jars.deleteAll(new JobID(3, 4)));
        KeptDataTest.cleanUpAll(jars);
        assertEquals(Set.of("blob_p-1", other.getFileName().toString()), Set.copyOf(names()));
        assertTrue(Files.notExists(alone));

        Files.delete(other);
        KeptDataTest.cleanUpAll(jars);
        assertTrue(Files.notExists(directory()));
    }

    @Test
    void failed_write_does_not_fail_the_submission_and_is_repeated() throws Exception {
        Files.createDirectories(directory().getParent());
        Files.createFile(directory());
        submit("/savepoint");
        assertTrue(graphs().exists(NAME).isExisting());
        Files.delete(directory());
        awaitRecord("/savepoint");
    }

    @Test
    void jars_are_not_touched_and_an_older_daemon_gets_no_record() throws Exception {
        Files.createFile(Files.createDirectories(directory()).resolve("blob_p-1"));
        submit("");
        Await.until("the record beside the JAR", () -> names().size() == 2);
        List<String> before = names();
        graphs().releaseAndTryRemove(NAME);
        daemon.storeId = null;
        leadAgain();
        submit("/savepoint");
        assertTrue(before.contains("blob_p-1"));
        assertEquals(before, names());
    }
}
