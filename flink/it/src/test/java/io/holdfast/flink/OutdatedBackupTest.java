package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.api.common.JobID;
import org.apache.flink.runtime.blob.PermanentBlobKey;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Set;

/** The daemon lists checkpoint 1, which has completed at 2001 ms. */
@Timeout(60)
class OutdatedBackupTest extends Leading {
    private static final String NAME = JOB.toHexString();
    private static final long STEP = 1_000_000_000L;

    @BeforeEach
    void checkpointOnce() throws Exception {
        new PayloadStore<JobGraph>(cluster, "graphs").addAndLock(NAME, new JobGraph(JOB, "job"));
        add(store(), 1);
    }

    private List<String> recoverable() throws Exception {
        return List.copyOf(new PayloadStore<>(cluster, "graphs").getAllHandles());
    }

    private void newStore(long madeMs, long step, String... settings) throws Exception {
        daemon.storeMadeMs = madeMs;
        daemon.raiseTokens(step);
        leadAgain(settings);
    }

    private Path secondObject() throws IOException {
        Path first = object(JOB, 1);
        return Files.createFile(first.resolveSibling(first.getFileName().toString().replace("checkpoint-1-", "checkpoint-2-")));
    }

    private void objectOfAnotherRun(long id, long laterMs) throws IOException {
        Path first = object(JOB, 1);
        Path other = Files.createFile(first.resolveSibling("checkpoint-" + id + "-" + "0".repeat(12) + "-1-12345678"));
        Files.setLastModifiedTime(other, FileTime.fromMillis(Files.getLastModifiedTime(first).toMillis() + laterMs));
    }

    @Test
    void a_job_resumes_behind_its_newer_checkpoint_only_with_the_option() throws Exception {
        secondObject();
        newStore(3000, STEP);
        assertEquals(List.of(), recoverable());
        leadAgain(HoldfastOptions.ALLOW_OLDER.key(), "true");
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void an_application_records_its_refusal_until_it_starts() throws Exception {
        secondObject();
        newStore(3000, STEP, "execution.target", "embedded");
        String message = assertThrows(IOException.class, this::recoverable).getMessage();
        assertTrue(message.contains("written checkpoint 2"), message);
        assertEquals(message, "Holdfast: " + daemon.quarantined("graphs", NAME));
        leadAgain("execution.target", "embedded", HoldfastOptions.ALLOW_OLDER.key(), "true");
        assertEquals(List.of(NAME), recoverable());
        assertNull(daemon.quarantined("graphs", NAME));
    }

    @Test
    void a_job_that_has_ended_since_the_backup_resumes_only_with_the_option() throws Exception {
        Files.delete(object(JOB, 1));
        newStore(3000, STEP);
        assertEquals(List.of(), recoverable());
        assertTrue(daemon.quarantined("graphs", NAME).contains("`holdfast jobs delete default/test " + NAME + "`"));
        leadAgain(HoldfastOptions.ALLOW_OLDER.key(), "true");
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void a_new_storage_dir_does_not_show_the_end_of_a_job() throws Exception {
        newStore(3000, STEP, "high-availability.storageDir", folder.resolve("other").toUri().toString());
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void the_copy_that_an_import_has_made_is_no_newer_checkpoint() throws Exception {
        Path copy = Files.createFile(object(JOB, 1).resolveSibling("checkpoint-1-" + "f".repeat(12) + "-0-12345678"));
        Files.setLastModifiedTime(copy, FileTime.fromMillis(System.currentTimeMillis() + 5000));
        newStore(3000, STEP);
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void an_ended_job_without_its_jar_does_not_stop_the_other_jobs() throws Exception {
        JobGraph ended = new JobGraph(new JobID(3, 4), "ended");
        ended.addUserJarBlobKey(new PermanentBlobKey());
        String id = ended.getJobID().toHexString();
        new PayloadStore<JobGraph>(cluster, "graphs").addAndLock(id, ended);
        newStore(3000, STEP);
        assertEquals(List.of(NAME), recoverable());
        assertEquals(List.of(NAME), recoverable());
        Files.createFile(Files.createDirectories(storageDir.resolve("test/blob/job_" + id)).resolve("blob_" + ended.getUserJarBlobKeys().get(0)));
        assertEquals(Set.of(NAME, id), Set.copyOf(recoverable()));
    }

    @Test
    void a_redeployed_application_exits_and_keeps_the_newer_object() throws Exception {
        Path second = secondObject();
        newStore(3000, STEP, "execution.target", "embedded");
        cluster.halt = () -> {
            throw new IllegalStateException("halted");
        };
        assertEquals("halted", assertThrows(IllegalStateException.class, this::store).getMessage());
        assertTrue(Files.exists(second));
    }

    @Test
    void another_run_counts_by_its_time_and_not_by_its_ids() throws Exception {
        objectOfAnotherRun(9, -5000);
        newStore(3000, STEP);
        assertEquals(List.of(NAME), recoverable());
        objectOfAnotherRun(0, 5000);
        assertEquals(List.of(), recoverable());
    }

    @Test
    void a_failed_first_commit_on_the_restored_store_stops_no_job() throws Exception {
        newStore(3000, STEP);
        Path second = secondObject();
        Files.move(second, second.resolveSibling(second.getFileName().toString().replaceFirst("-\\d+-\\w+$", "-" + STEP + "-12345678")));
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void an_uncommitted_object_stops_no_job_on_a_copy_of_the_store() throws Exception {
        secondObject();
        newStore(3000, 0);
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void an_uncommitted_object_stops_no_job_after_a_very_long_leadership() throws Exception {
        secondObject();
        newStore(1000, STEP);
        assertEquals(List.of(NAME), recoverable());
    }
}
