package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/** The storage fails during the checks before a job's start. */
@Timeout(60)
class StorageCheckTest extends Leading {
    private static final String NAME = JOB.toHexString();
    private static final String RESULTS = "job-result-store.storage-path";

    @Override
    Configuration configuration() {
        Configuration configuration = super.configuration();
        configuration.setString(HighAvailabilityOptions.HA_STORAGE_PATH.key(), faulty(storageDir));
        return configuration;
    }

    private static String faulty(Path directory) {
        return FaultyStorage.SCHEME + ":" + directory;
    }

    @AfterEach
    void heal() {
        FaultyStorage.HOOKS.remove(storageDir.toString());
    }

    private void fail(String operation, int times, IOException failure) {
        AtomicInteger left = new AtomicInteger(times);
        FaultyStorage.HOOKS.put(storageDir.toString(), (done, file) -> {
            if (done.equals(operation) && left.getAndDecrement() > 0) {
                throw failure;
            }
        });
    }

    private void outage(String operation) {
        fail(operation, Integer.MAX_VALUE, new SocketTimeoutException("Read timed out"));
    }

    private void submit() throws Exception {
        new PayloadStore<JobGraph>(cluster, "graphs").addAndLock(NAME, new JobGraph(JOB, "job"));
    }

    private List<String> recoverable() throws Exception {
        return List.copyOf(new PayloadStore<>(cluster, "graphs").getAllHandles());
    }

    private void restoreBackup(boolean isOutdated, String... settings) throws Exception {
        submit();
        add(store(), 1);
        Path first = object(JOB, 1);
        if (isOutdated) {
            Files.createFile(first.resolveSibling(first.getFileName().toString().replace("checkpoint-1-", "checkpoint-2-")));
        }
        daemon.storeMadeMs = 3000;
        daemon.raiseTokens(1_000_000_000L);
        leadAgain(settings);
    }

    private void application() throws Exception {
        leadAgain("execution.target", "embedded");
        cluster.halt = () -> {
            throw new IllegalStateException("halted");
        };
    }

    @Test
    void a_job_from_a_backup_waits_for_the_storage() throws Exception {
        restoreBackup(false);
        outage("list");
        assertEquals(List.of(), recoverable());
        assertTrue(daemon.quarantined("graphs", NAME).endsWith("Read timed out"));
        heal();
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void a_waiting_job_gets_the_answer_of_a_later_check() throws Exception {
        restoreBackup(true);
        outage("list");
        PayloadStore<JobGraph> graphs = new PayloadStore<>(cluster, "graphs");
        assertEquals(List.of(), List.copyOf(graphs.getAllHandles()));
        heal();
        graphs.watchSetAside(job -> {});
        try {
            Await.until("the reason is replaced", () -> daemon.quarantined("graphs", NAME).contains("written checkpoint 2"));
        } finally {
            graphs.close();
        }
    }

    @Test
    void one_failed_listing_neither_stops_an_application_nor_skips_the_check() throws Exception {
        restoreBackup(true, "execution.target", "embedded");
        fail("list", 1, new SocketTimeoutException());
        assertTrue(assertThrows(IOException.class, this::recoverable).getMessage().contains("written checkpoint 2"));
        Files.delete(object(JOB, 2));
        fail("list", 1, new SocketTimeoutException());
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void a_file_that_is_deleted_during_a_local_listing_hides_no_other() throws Exception {
        restoreBackup(true);
        fail("list", Integer.MAX_VALUE, new FileNotFoundException("checkpoint-0"));
        assertEquals(List.of(), recoverable());
        assertTrue(daemon.quarantined("graphs", NAME).contains("written checkpoint 2"));
    }

    @Test
    void a_local_error_is_not_an_empty_directory() throws Exception {
        Path loop = Files.createSymbolicLink(folder.resolve("loop"), folder.resolve("loop"));
        assertThrows(IOException.class, () -> StateFiles.list(new org.apache.flink.core.fs.Path("file:" + loop)));
        assertThrows(IOException.class, () -> StateFiles.exists(new org.apache.flink.core.fs.Path("file:" + loop + "/file")));
        assertEquals(List.of(), StateFiles.list(new org.apache.flink.core.fs.Path("file:" + folder + "/absent")));
    }

    @Test
    void a_denied_listing_does_not_skip_the_check() throws Exception {
        restoreBackup(true);
        fail("list", Integer.MAX_VALUE, new AccessDeniedException("test"));
        assertEquals(List.of(), recoverable());
    }

    @Test
    void a_silent_listing_does_not_delay_the_retries_of_other_jobs() throws Exception {
        List<JobID> jobs = List.of(new JobID(0, 1), new JobID(0, 2), new JobID(0, 3));
        PayloadStore<JobGraph> graphs = new PayloadStore<>(cluster, "graphs");
        for (JobID job : jobs) {
            graphs.addAndLock(job.toHexString(), new JobGraph(job, "job"));
        }
        leadAgain();
        graphs = new PayloadStore<>(cluster, "graphs");
        outage("list");
        assertEquals(List.of(), List.copyOf(graphs.getAllHandles()));
        CountDownLatch recovered = new CountDownLatch(jobs.size() - 1);
        AtomicBoolean isFirst = new AtomicBoolean(true);
        FaultyStorage.HOOKS.put(storageDir.toString(), (operation, file) -> {
            if (isFirst.getAndSet(false)) {
                new CountDownLatch(1).await();
            }
        });
        graphs.watchSetAside(job -> recovered.countDown());
        try {
            Await.until("the other jobs are recovered", () -> recovered.getCount() == 0);
        } finally {
            graphs.close();
        }
    }

    @Test
    void a_job_without_checkpoints_waits_unless_older_state_is_allowed() throws Exception {
        submit();
        application();
        outage("list");
        assertTrue(assertThrows(IOException.class, this::recoverable).getMessage().contains(HoldfastOptions.ALLOW_OLDER.key()));
        assertNull(daemon.quarantined("graphs", NAME));
        leadAgain(HoldfastOptions.ALLOW_OLDER.key(), "true");
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void an_application_exits_instead_of_an_unchecked_submission() throws Exception {
        application();
        outage("list");
        assertEquals("halted", assertThrows(IllegalStateException.class, this::submit).getMessage());
        heal();
        assertEquals(List.of(), recoverable());
        submit();
    }

    @Test
    void an_application_exits_if_the_storage_does_not_respond() throws Exception {
        application();
        CountDownLatch responds = new CountDownLatch(1);
        FaultyStorage.HOOKS.put(storageDir.toString(), (operation, file) -> responds.await());
        try {
            assertEquals("halted", assertThrows(IllegalStateException.class,
                    () -> MissingJobCheck.beforeSubmission(cluster, NAME, new JobGraph(JOB, "job"), Duration.ofMillis(100))).getMessage());
        } finally {
            responds.countDown();
        }
    }

    @Test
    void a_job_waits_for_a_result_store_in_the_storage_dir() throws Exception {
        submit();
        leadAgain(RESULTS, faulty(storageDir.resolve("results")));
        outage("exists");
        assertEquals(List.of(), recoverable());
        heal();
        assertEquals(List.of(NAME), recoverable());
    }

    @Test
    void only_an_imported_job_waits_for_a_result_store_elsewhere() throws Exception {
        submit();
        leadAgain(RESULTS, faulty(storageDir.resolve("results")), HighAvailabilityOptions.HA_STORAGE_PATH.key(), "file:" + storageDir);
        outage("exists");
        assertEquals(List.of(NAME), recoverable());
        add(store(), 1);
        Path object = object(JOB, 1);
        Path imported = Files.move(object, object.resolveSibling("checkpoint-1-" + "0".repeat(12) + "-0-12345678"));
        daemon.setObject(NAME, 1, imported.toUri().toString());
        assertEquals(List.of(), recoverable());
    }
}
