package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.holdfast.flink.FakeDaemon.Fault;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.runtime.checkpoint.CheckpointIDCounter;
import org.apache.flink.runtime.checkpoint.CheckpointsCleaner;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** What a takeover asks for when there are several jobs. */
@Timeout(60)
class RecoveryTest extends Leading {
    @Test
    void graphs_and_checkpoints_of_all_jobs_are_read_side_by_side_and_once() throws Exception {
        Map<String, JobID> jobs = new TreeMap<>();
        PayloadStore<String> before = new PayloadStore<>(cluster, "graphs");
        Path files = folder.resolve("files");
        for (int i = 0; i < 5; i++) {
            JobID job = new JobID(7, i);
            String name = job.toHexString();
            jobs.put(name, job);
            before.addAndLock(name, "plan of " + name);
            store(cluster, job).addCheckpointAndSubsumeOldestOne(
                    checkpoint(job, files.resolve(name), 3), new CheckpointsCleaner(), () -> {});
        }
        leadAgain();
        daemon.forgetRequests();
        daemon.meeting = new CyclicBarrier(jobs.size()); /* no graph is answered before all are asked for */
        daemon.faults(request -> request.contains("/graphs/") ? Fault.MEET : Fault.NONE);
        PayloadStore<String> plans = new PayloadStore<>(cluster, "graphs");
        assertEquals(jobs.keySet(), new TreeSet<>(plans.getAllHandles()));
        daemon.faults(request -> Fault.NONE);
        Path hidden = Files.move(files, folder.resolve("hidden")); /* a second read of a checkpoint would find nothing */
        Path hiddenObjects = Files.move(storageDir.resolve("test"), folder.resolve("hidden-objects"));
        for (Map.Entry<String, JobID> each : jobs.entrySet()) {
            assertEquals("plan of " + each.getKey(), plans.getAndLock(each.getKey()).retrieveState());
            assertEquals(3, store(cluster, each.getValue()).getLatestCheckpoint().getCheckpointID());
            assertEquals(1, daemon.count("/graphs/" + each.getKey()));
            assertEquals(1, daemon.count("/jobs/" + each.getKey()));
        }
        /* Flink may have changed what it was given, and the job goes on: later everything is read anew. */
        Files.move(hidden, files);
        Files.move(hiddenObjects, storageDir.resolve("test"));
        String name = jobs.keySet().iterator().next();
        assertEquals("plan of " + name, plans.getAndLock(name).retrieveState());
        assertEquals(3, store(cluster, jobs.get(name)).getLatestCheckpoint().getCheckpointID());
        assertEquals(2, daemon.count("/jobs/" + name));
    }

    @Test
    void ids_of_existing_directories_are_skipped_and_no_others() throws Exception {
        Path own = folder.resolve("own");
        store().addCheckpointAndSubsumeOldestOne(checkpoint(JOB, own, 1), new CheckpointsCleaner(), () -> {});
        leadAgain(CheckpointingOptions.CHECKPOINTS_DIRECTORY.key(), folder.toUri().toString());
        long next = ((JobState) cluster.recovery.counter(JOB)).list().path("next_id").asLong();
        checkpoint(JOB, own, next + 1); /* retained by a cancelled run */
        checkpoint(JOB, own, next + 2);
        checkpoint(JOB, folder.resolve(JOB.toHexString()), next + 4);
        store();
        CheckpointIDCounter counter = cluster.recovery.counter(JOB);
        assertEquals(List.of(next, next + 3, next + 5), List.of(counter.getAndIncrement(), counter.getAndIncrement(), counter.getAndIncrement()));
    }

    @Test
    void an_existing_checkpoint_is_found_while_the_listing_hangs() throws Exception {
        checkpoint(JOB, folder, 2);
        AtomicBoolean isListing = new AtomicBoolean(true);
        OccupiedIds ids = new OccupiedIds(new org.apache.flink.core.fs.Path(folder.toUri()), Duration.ZERO, task -> {
            if (!isListing.getAndSet(false)) {
                task.run();
            }
        });
        assertEquals(List.of(false, true, false), List.of(ids.has(1), ids.has(2), ids.has(3)));
    }

    @Test
    void addresses_of_all_jobs_are_published_side_by_side() throws Exception {
        daemon.meeting = new CyclicBarrier(5); /* none is answered before all are sent */
        daemon.faults(request -> request.contains("/leader/job-") ? Fault.MEET : Fault.NONE);
        for (int i = 0; i < 5; i++) {
            driver.publishAddress(Cluster.jobMaster(new JobID(7, i)), events.granted, "akka://jm/" + i);
        }
        for (int i = 0; i < 5; i++) {
            String component = Cluster.jobMaster(new JobID(7, i));
            Await.until(component + " published", () -> daemon.published(component));
        }
    }

    @Test
    void what_else_a_job_has_is_read_while_flink_starts() throws Exception {
        new PayloadStore<>(cluster, "graphs").addAndLock(JOB.toHexString(), "plan");
        CompletedCheckpointStore store = store();
        add(store, 1);
        add(store, 2);
        assertEquals(List.of(1L), daemon.discards(JOB.toHexString()));
        checkpoint(1); /* as if the leader had been killed before it deleted the files */
        leadAgain();
        Path metadata = folder.resolve("chk-1").resolve("_metadata");
        byte[] bytes = Files.readAllBytes(metadata);
        Files.delete(metadata);
        assertEquals(0, new ProcessBuilder("mkfifo", metadata.toString()).start().waitFor());
        new PayloadStore<>(cluster, "graphs").getAllHandles();
        CompletableFuture<Path> reader = CompletableFuture.supplyAsync(() -> {
            try {
                return Files.write(metadata, bytes); /* waits until somebody reads */
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        reader.get(30, TimeUnit.SECONDS);
        assertEquals(2, store().getLatestCheckpoint().getCheckpointID());
    }

    @Test
    void look_that_ends_after_the_recovery_brings_no_old_checkpoint_back() throws Exception {
        add(store(), 1);
        leadAgain();
        CompletedCheckpointStore running = store();
        assertNull(cluster.recovery.whyNotRecoverable(JOB.toHexString()));
        add(running, 2);
        assertEquals(2, store().getLatestCheckpoint().getCheckpointID());
    }
}
