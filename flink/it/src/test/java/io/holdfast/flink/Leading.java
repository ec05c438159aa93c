package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.runtime.checkpoint.CheckpointProperties;
import org.apache.flink.runtime.checkpoint.CheckpointRetentionPolicy;
import org.apache.flink.runtime.checkpoint.Checkpoints;
import org.apache.flink.runtime.checkpoint.CheckpointsCleaner;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStore;
import org.apache.flink.runtime.checkpoint.metadata.CheckpointMetadata;
import org.apache.flink.runtime.state.SharedStateRegistryImpl;
import org.apache.flink.runtime.state.filesystem.AbstractFsCheckpointStorageAccess;
import org.apache.flink.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A test that leads a cluster on the daemon in memory, with a folder for checkpoints. */
abstract class Leading {
    static final JobID JOB = new JobID(1, 2);

    @TempDir Path folder;
    @TempDir Path storageDir;
    FakeDaemon daemon;
    Cluster cluster;
    Events events;
    ElectionDriver driver;

    /** Notes what Flink is told, and that grants and revokes alternate. */
    static final class Events implements ElectionDriver.Candidate {
        final List<String> told = Collections.synchronizedList(new ArrayList<>());
        volatile UUID granted;

        @Override
        public void granted(UUID session) {
            granted = session;
            told.add("grant");
        }

        @Override
        public void revoked() {
            granted = null;
            told.add("revoke");
        }

        void expect(String... wanted) throws Exception {
            Await.until("told " + List.of(wanted) + ", is " + told, () -> told.size() >= wanted.length);
            assertEquals(List.of(wanted), new ArrayList<>(told));
        }
    }

    Configuration configuration() {
        Configuration configuration = new Configuration();
        configuration.setString(HoldfastOptions.ENDPOINTS.key(), daemon.endpoint());
        configuration.setString(HighAvailabilityOptions.HA_CLUSTER_ID.key(), "/test");
        configuration.setString(HighAvailabilityOptions.HA_STORAGE_PATH.key(), storageDir.toUri().toString());
        configuration.setString(HoldfastOptions.SESSION_TIMEOUT.key(), "10 s");
        configuration.setString(HoldfastOptions.COMMIT_TIMEOUT.key(), "2 s");
        return configuration;
    }

    Cluster newCluster(Configuration configuration) {
        return new Cluster(configuration);
    }

    @BeforeEach
    void lead() throws Exception {
        daemon = new FakeDaemon();
        daemon.ttl = 10000;
        cluster = new Cluster(configuration());
        events = new Events();
        driver = cluster.elect(events);
        events.expect("grant");
        assertTrue(driver.leads());
    }

    @AfterEach
    void stop() throws Exception {
        driver.close();
        cluster.close();
        daemon.close();
    }

    CompletedCheckpoint checkpoint(long id) throws Exception {
        return checkpoint(JOB, folder, id);
    }

    static CompletedCheckpoint checkpoint(JobID job, Path below, long id) throws Exception {
        Path chk = Files.createDirectories(below.resolve("chk-" + id));
        try (DataOutputStream out = new DataOutputStream(Files.newOutputStream(chk.resolve("_metadata")))) {
            Checkpoints.storeCheckpointMetadata(
                    new CheckpointMetadata(id, Collections.emptyList(), Collections.emptyList()), out);
        }
        Files.setLastModifiedTime(chk.resolve("_metadata"), FileTime.fromMillis(2000 + id));
        return new CompletedCheckpoint(
                job, id, 1000 + id, 2000 + id, Collections.emptyMap(), null,
                CheckpointProperties.forCheckpoint(CheckpointRetentionPolicy.NEVER_RETAIN_AFTER_TERMINATION),
                AbstractFsCheckpointStorageAccess.resolveCheckpointPointer(chk.toUri().toString()), null);
    }

    CompletedCheckpointStore store() throws Exception {
        return store(cluster, JOB);
    }

    static CompletedCheckpointStore store(Cluster of, JobID job) throws Exception {
        return of.recovery.recover(
                job, 1, (deleter, known) -> new SharedStateRegistryImpl(deleter), Executors.directExecutor());
    }

    void add(CompletedCheckpointStore store, long id) throws Exception {
        store.addCheckpointAndSubsumeOldestOne(checkpoint(id), new CheckpointsCleaner(), () -> {});
    }

    /** The checkpoint objects of a job, sorted by name. */
    List<Path> objects(JobID job) throws IOException {
        Path directory = storageDir.resolve("test").resolve("checkpoints_" + job.toHexString());
        if (!Files.exists(directory)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.sorted().collect(Collectors.toList());
        }
    }

    Path object(JobID job, long id) throws IOException {
        return objects(job).stream().filter(each -> each.getFileName().toString().startsWith("checkpoint-" + id + "-")).findAny().orElseThrow();
    }

    /** Ends the leadership, and takes it again with these settings, as a JobManager that is started anew. */
    void leadAgain(String... settings) throws Exception {
        driver.close();
        cluster.close();
        Configuration configuration = configuration();
        for (int i = 0; i < settings.length; i += 2) {
            configuration.setString(settings[i], settings[i + 1]);
        }
        cluster = newCluster(configuration);
        events = new Events();
        driver = cluster.elect(events);
        events.expect("grant");
    }
}
