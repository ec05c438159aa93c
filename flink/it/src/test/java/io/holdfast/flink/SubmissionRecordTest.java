package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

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
        return names == null ? List.of() : List.of(names);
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

    /** Returns the name of the job's only file. */
    private String awaitRecord(String restorePath) throws Exception {
        String content = "{\"format\":1,\"restore_path\":\"" + restorePath + "\"}";
        Await.until("a record with " + content, () -> {
            List<String> names = names();
            try {
                return names.size() == 1 && names.get(0).startsWith("blob_holdfast-" + daemon.storeId + "-")
                        && Files.readString(directory().resolve(names.get(0))).equals(content);
            } catch (IOException e) {
                return false;
            }
        });
        return names().get(0);
    }

    @Test
    void each_submission_replaces_the_record() throws Exception {
        String earlier = "";
        for (String restorePath : List.of("", "s3://b/savepoint-1", "s3://b/savepoint-1")) {
            submit(restorePath);
            String replaced = earlier;
            Await.until("the new record", () -> !names().contains(replaced));
            String name = awaitRecord(restorePath);
            assertNotEquals(earlier, name);
            earlier = name;
            graphs().releaseAndTryRemove(NAME);
        }
    }

    @Test
    void recovery_keeps_its_own_record_and_replaces_any_other() throws Exception {
        submit("/savepoint");
        String own = awaitRecord("/savepoint");
        Files.writeString(directory().resolve("blob_holdfast-" + "5".repeat(32) + "-0-0"), "{}");
        leadAgain();
        graphs().getAndLock(NAME).retrieveState();
        assertEquals(own, awaitRecord("/savepoint"));

        Files.writeString(directory().resolve(own), "{");
        leadAgain();
        graphs().getAndLock(NAME).retrieveState();
        awaitRecord("/savepoint");

        daemon.storeId = "7".repeat(32);
        leadAgain();
        graphs().getAndLock(NAME).retrieveState();
        awaitRecord("/savepoint");
    }

    @Test
    void record_of_an_import_is_left_to_its_daemon() throws Exception {
        String target = "5".repeat(32);
        Path imported = Files.createDirectories(directory()).resolve("blob_holdfast-" + target + "-12345678-00000000");
        Path earlier = Files.createFile(directory().resolve("blob_holdfast-" + target + "-12345678-00000001"));
        Files.createFile(imported);
        submit("/savepoint");
        Await.until("the replacement", () -> !Files.exists(earlier));
        assertTrue(Files.exists(imported));
        String first = daemon.storeId;
        daemon.storeId = target;
        leadAgain();
        graphs().getAndLock(NAME).retrieveState();
        Await.until("the target's record", () -> names().stream().noneMatch(each -> each.contains(first)));
        assertEquals(2, names().size());
        assertTrue(Files.exists(imported));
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
