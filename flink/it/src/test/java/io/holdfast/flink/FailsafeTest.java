package io.holdfast.flink;

import static io.holdfast.flink.Leading.JOB;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.JobStatus;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.IllegalConfigurationException;
import org.apache.flink.runtime.checkpoint.CheckpointsCleaner;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStore;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.checkpoint.OperatorSubtaskState;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.persistence.PossibleInconsistentStateException;
import org.apache.flink.runtime.state.filesystem.AbstractFsCheckpointStorageAccess;
import org.apache.flink.runtime.state.memory.ByteStreamStateHandle;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;

/** Failsafe mode against holdfastd. A comment names the counterexample of docs/decisions/0037-failsafe-mode.md that a test excludes. */
@Tag("failsafe")
@Timeout(180)
class FailsafeTest {
    private static final String NAME = JOB.toHexString();
    private static final JobID OTHER = new JobID(3, 4);
    private static final long LEASE_MILLIS = 8000;

    @TempDir Path folder;
    private RealDaemon daemon;
    /** Reads the daemon directly. */
    private Cluster observer;
    private final List<JobManager> all = new ArrayList<>();
    private JobManager first;

    private final class JobManager {
        final Cable cable = new Cable(daemon.endpoint());
        final Leading.Events events = new Leading.Events();
        final Map<JobID, CompletedCheckpointStore> stores = new HashMap<>();
        final CheckpointsCleaner cleaner = new CheckpointsCleaner();
        final Cluster cluster;
        final ElectionDriver driver;
        final ResultRecords<ObjectNode> results;

        JobManager(String... settings) throws Exception {
            cluster = new Cluster(configuration(cable.endpoint(), settings));
            results = new ResultRecords<>(cluster, "results", true, null, ObjectNode.class, Client.JSON);
            driver = cluster.elect(events);
            all.add(this);
        }

        /** As Flink's dispatcher does. Returns the jobs. */
        Collection<String> recover() throws Exception {
            events.expect("grant");
            Collection<String> jobs = graphs().getAllHandles();
            for (String each : jobs) {
                stores.put(JobID.fromHexString(each), Leading.store(cluster, JobID.fromHexString(each)));
            }
            return jobs;
        }

        PayloadStore<JobGraph> graphs() {
            return new PayloadStore<>(cluster, "graphs");
        }

        void submit(JobID job) throws Exception {
            graphs().addAndLock(job.toHexString(), new JobGraph(job, "job"));
            stores.put(job, Leading.store(cluster, job));
        }

        long nextId(JobID job) throws Exception {
            return cluster.recovery.counter(job).getAndIncrement();
        }

        /** Each checkpoint has a shared file of its own. */
        void complete(JobID job, long id) throws Exception {
            CompletedCheckpoint empty = Leading.checkpoint(job, folder.resolve(job.toHexString()), id);
            OperatorState operator = States.operator(1);
            operator.putState(0, OperatorSubtaskState.builder().setManagedKeyedState(
                    States.incremental(id, id + ".sst", States.file(shared(job, id)), new ByteStreamStateHandle("meta", new byte[1]))).build());
            CompletedCheckpoint checkpoint = new CompletedCheckpoint(job, id, 1000 + id, 2000 + id, Map.of(operator.getOperatorID(), operator), null,
                    empty.getProperties(), AbstractFsCheckpointStorageAccess.resolveCheckpointPointer(empty.getExternalPointer()), null);
            stores.get(job).getSharedStateRegistry().registerAll(List.of(operator), id);
            stores.get(job).addCheckpointAndSubsumeOldestOne(checkpoint, cleaner, () -> {});
        }

        long checkpoint(JobID job) throws Exception {
            long id = nextId(job);
            complete(job, id);
            return id;
        }

        long checkpoint() throws Exception {
            return checkpoint(JOB);
        }

        long newest(JobID job) throws Exception {
            return stores.get(job).getLatestCheckpoint().getCheckpointID();
        }

        void cancel() throws Exception {
            assertFalse(results.has(NAME));
            results.createDirty(NAME, Client.object().put("id", NAME).put("application-status", "CANCELED"));
            assertTrue(results.has(NAME, "dirty"));
        }

        void cleanUp() throws Exception {
            stores.get(JOB).shutdown(JobStatus.CANCELED, cleaner);
            graphs().releaseAndTryRemove(NAME);
            cluster.recovery.cleanUp(JOB);
            results.markClean(NAME);
        }

        void awaitReport() throws Exception {
            cable.mend();
            Await.until("the report", () -> !cluster.failsafe().isActive() && records().isEmpty());
        }

        void stop() throws Exception {
            driver.close();
            cluster.close();
        }
    }

    private Configuration configuration(String endpoint, String... settings) {
        Configuration configuration = new Configuration();
        configuration.setString("holdfast.endpoints", endpoint);
        configuration.setString("holdfast.failsafe", "true");
        configuration.setString("holdfast.session.timeout", 3 * LEASE_MILLIS + " ms");
        configuration.setString("holdfast.lost-node.timeout", "0 s");
        configuration.setString("holdfast.standby.warm-up", "false");
        configuration.setString("high-availability.cluster-id", "test");
        configuration.setString("high-availability.storageDir", FaultyStorage.SCHEME + "://" + folder.resolve("ha"));
        for (int i = 0; i < settings.length; i += 2) {
            configuration.setString(settings[i], settings[i + 1]);
        }
        return configuration;
    }

    /** The daemon ends a session soon after its cable is cut. */
    @BeforeEach
    void start() throws Exception {
        daemon = new RealDaemon(System.getProperty("holdfast.it.daemon"), folder.resolve("daemon"), "session.close-grace=2s", "gc.policy=off",
                "verify.interval=0");
        observer = new Cluster(configuration(daemon.endpoint()));
        first = new JobManager();
        first.recover();
        first.submit(JOB);
        assertEquals(1, first.checkpoint());
    }

    @AfterEach
    void stop() throws Exception {
        FaultyStorage.HOOKS.remove(directory().toString());
        for (JobManager each : all) {
            each.cable.mend();
            each.driver.close();
        }
        for (JobManager each : all) {
            each.cluster.close();
            each.cable.close();
        }
        observer.close();
        daemon.close();
    }

    private Path directory() {
        return folder.resolve("ha/holdfast-failsafe/default/test");
    }

    /** Flink's "create" includes an "exists", which is no operation of its own here. */
    private void hook(FaultyStorage.Hook hook) {
        FaultyStorage.HOOKS.put(directory().toString(), (operation, file) -> {
            if (!operation.equals("exists")) {
                hook.before(operation, file);
            }
        });
    }

    private static List<String> names(Path directory, String prefix) {
        return Arrays.stream(directory.toFile().list()).filter(each -> each.startsWith(prefix)).sorted().collect(Collectors.toList());
    }

    private List<String> records() {
        return names(directory(), "record-");
    }

    private Path shared(JobID job, long id) {
        return folder.resolve(job.toHexString()).resolve("shared/" + id);
    }

    private List<Long> onStorage() {
        return names(folder.resolve(NAME), "chk-").stream().map(each -> Long.parseLong(each.substring(4))).sorted().collect(Collectors.toList());
    }

    private JsonNode get(String path) throws IOException {
        return observer.read(observer.path + path);
    }

    private List<Long> listed() throws IOException {
        List<Long> ids = new ArrayList<>();
        get("/jobs/" + NAME + "/checkpoints").path("checkpoints").forEach(each -> ids.add(each.path("id").asLong()));
        return ids;
    }

    private void awaitNoLeader() throws Exception {
        Await.until("the session's end", () -> get("/leader").path("holder").isNull());
    }

    private JobManager successor(String... settings) throws Exception {
        JobManager next = new JobManager(settings);
        next.recover();
        return next;
    }

    // ---------------------------------------------------------------- the leader

    @Test
    void normal_operation_does_not_touch_the_storage() throws Exception {
        List<String> operations = new CopyOnWriteArrayList<>();
        hook((operation, file) -> operations.add(operation));
        first.checkpoint();
        first.checkpoint();
        assertEquals(List.of(3L), listed());
        assertEquals(List.of(), operations);
    }

    @Test
    void checkpoints_complete_while_the_store_is_unavailable_and_are_reported() throws Exception {
        first.cable.blocks = "Holdfast-Fence";
        for (long id = 2; id <= 7; id++) {
            assertEquals(id, first.checkpoint());
        }
        assertTrue(first.cluster.failsafe().isActive());
        assertEquals(List.of(1L), listed());
        assertEquals(List.of(1L, 2L, 7L), onStorage(), "the daemon's, the unanswered and the newest one");
        assertTrue(Files.exists(shared(JOB, 1)) && Files.exists(shared(JOB, 2)));
        assertEquals(1, records().size());
        assertTrue(assertThrows(IOException.class, () -> first.results.has(OTHER.toHexString())).getMessage().contains("failsafe mode"));
        first.awaitReport();
        assertEquals(List.of(1L, 2L, 7L), listed());
        assertEquals(7, get("/events").path("events").findValue("checkpoint").asLong());
        assertEquals(8, first.checkpoint());
        assertEquals(List.of(8L), listed());
        assertEquals(List.of(8L), onStorage());
        assertEquals(List.of("8"), names(shared(JOB, 8).getParent(), ""));
        first.events.expect("grant");
    }

    @Test
    void result_waits_for_the_daemon_no_longer_than_without_the_mode() throws Exception {
        first.cluster.failsafe().job(NAME).end(Client.object(), timeout -> {
            assertEquals(PendingResults.PATIENCE, timeout);
            return Client.object();
        });
        assertTrue(first.cluster.failsafe().job(NAME).hasEnded());
    }

    /** KEEP */
    @Test
    void checkpoint_of_an_unanswered_commit_stays() throws Exception {
        first.cable.losesResponseTo = "/checkpoints HTTP";
        for (int i = 0; i < 3; i++) {
            first.checkpoint();
        }
        assertEquals(List.of(2L), listed());
        assertEquals(List.of(1L, 2L, 4L), onStorage());
        assertTrue(Files.exists(shared(JOB, 2)));
    }

    /** DELETE_LAST */
    @Test
    void record_stays_until_its_replacement_is_confirmed() throws Exception {
        first.cable.blocks = "Holdfast-Fence";
        first.checkpoint();
        List<Integer> counts = new CopyOnWriteArrayList<>();
        hook((operation, file) -> counts.add(records().size()));
        first.checkpoint();
        assertEquals(List.of(1, 2), counts, "at the write and at the listing");
        assertEquals(1, records().size());
    }

    @Test
    void daemon_confirms_a_write_that_the_storage_rejects() throws Exception {
        first.cable.blocks = "Holdfast-Fence";
        hook((operation, file) -> {
            if (operation.equals("create")) {
                first.cable.mend();
            }
            throw new IOException("unavailable");
        });
        assertEquals(2, first.checkpoint());
        assertEquals(List.of(1L, 2L), listed());
    }

    @Test
    void leader_without_daemon_and_storage_steps_down() throws Exception {
        hook((operation, file) -> {
            throw new IOException("unavailable");
        });
        first.cable.cut();
        assertThrows(PossibleInconsistentStateException.class, () -> first.checkpoint());
        first.events.expect("grant", "revoke");
        assertEquals(List.of(1L, 2L), onStorage());
    }

    @Test
    void leadership_outlasts_its_session_and_resumes() throws Exception {
        first.driver.publishAddress("dispatcher", first.events.granted, "pekko://dispatcher");
        Await.until("the address", () -> get("/leader").path("components").has("dispatcher"));
        JsonNode before = get("/leader");
        first.cable.cut();
        awaitNoLeader();
        first.checkpoint();
        Thread.sleep(3 * LEASE_MILLIS);
        long last = first.checkpoint();
        first.awaitReport();
        assertEquals(before.path("components"), get("/leader").path("components"));
        assertEquals(before.path("leader_session"), get("/leader").path("leader_session"));
        assertEquals(last + 1, first.checkpoint());
        assertEquals(List.of(last + 1), listed());
        first.events.expect("grant");
    }

    @Test
    void cleanup_of_a_cancelled_job_waits_for_the_daemon() throws Exception {
        first.cable.blocks = "Holdfast-Fence";
        first.cancel();
        assertThrows(HoldfastException.class, () -> first.graphs().releaseAndTryRemove(NAME));
        FutureTask<Void> cleanup = new FutureTask<>(() -> {
            first.cleanUp();
            return null;
        });
        Thread thread = new Thread(cleanup);
        thread.start();
        Await.until("the cleanup to wait", () -> thread.getState() == Thread.State.TIMED_WAITING);
        assertEquals(List.of(1L), onStorage());
        first.cable.mend();
        cleanup.get();
        assertEquals(List.of(), onStorage());
        assertEquals(0, observer.read("/v1/trash").path("trash").size());
    }

    // ------------------------------------------------------------- the successor

    /** RESERVE, WAIT_FIRST */
    @Test
    void successor_resumes_all_jobs_from_their_records() throws Exception {
        first.submit(OTHER);
        first.cable.cut();
        long[] newest = new long[2];
        for (int i = 0; i < 4; i++) {
            newest = new long[] {first.checkpoint(JOB), first.checkpoint(OTHER)};
        }
        first.nextId(JOB);
        first.nextId(JOB);
        long used = first.nextId(JOB);
        long begun = System.nanoTime();
        JobManager second = successor();
        assertTrue(System.nanoTime() - begun >= LEASE_MILLIS * 1_000_000, "it has waited for the lease");
        assertEquals(newest[0], second.newest(JOB));
        assertEquals(newest[1], second.newest(OTHER));
        assertTrue(second.nextId(JOB) > used);
        first.events.expect("grant", "revoke");
        Await.until("the deletion of the records", () -> records().isEmpty());
    }

    /** IN_DOUBT */
    @Test
    void leader_that_finds_a_marker_confirms_nothing_and_keeps_the_files() throws Exception {
        first.cable.blocks = "Holdfast-Fence";
        first.checkpoint();
        hook((operation, file) -> Files.write(directory().resolve("leader-1000000"), new byte[0]));
        assertThrows(PossibleInconsistentStateException.class, () -> first.checkpoint());
        Await.until("the revocation", () -> first.events.told.contains("revoke"));
        assertEquals(List.of(1L, 2L, 3L), onStorage());
        assertEquals(3, names(folder.resolve("ha/test/checkpoints_" + NAME), "").size());
    }

    /** FRESH, PARTIAL */
    @Test
    void partial_record_is_skipped_and_an_unreadable_one_is_not() throws Exception {
        first.cable.cut();
        List<Path> attempts = new CopyOnWriteArrayList<>();
        hook((operation, file) -> {
            if (operation.equals("create") && attempts.add(file) && attempts.size() == 1) {
                throw new IOException("timeout");
            }
        });
        first.checkpoint();
        assertEquals(2, attempts.stream().distinct().count());
        byte[] whole = Files.readAllBytes(attempts.get(1));
        Files.write(attempts.get(0), new byte[0]);
        Files.write(Path.of(attempts.get(1) + "0"), Arrays.copyOf(whole, whole.length - 1));
        AtomicInteger reads = new AtomicInteger();
        hook((operation, file) -> {
            if (operation.equals("open") && file.equals(attempts.get(1)) && reads.incrementAndGet() == 1) {
                throw new IOException("timeout");
            }
        });
        assertEquals(2, successor().newest(JOB));
    }

    /** CLOSE */
    @Test
    void late_record_is_never_adopted() throws Exception {
        first.cable.cut();
        first.checkpoint();
        Path record = directory().resolve(records().get(0));
        Path late = Files.move(record, folder.resolve("late"));
        JobManager second = successor();
        assertEquals(1, second.newest(JOB));
        second.cable.cut();
        Files.move(late, record);
        assertEquals(1, successor().newest(JOB));
    }

    /** ARMED, MARKERS_STAY */
    @Test
    void successor_without_the_option_does_not_revive_a_cancelled_job() throws Exception {
        first.cable.cut();
        first.cancel();
        JobManager second = new JobManager("holdfast.failsafe", "false");
        assertEquals(List.of(), second.recover());
        assertTrue(second.results.has(NAME, "dirty"));
        assertNull(second.cluster.failsafe());
        second.cluster.cleanUpAll();
        second.stop();
        assertEquals(2, names(directory(), "leader-").size());
        successor("holdfast.failsafe", "false");
        assertEquals(2, names(directory(), "leader-").size(), "the flag is cleared");
    }

    /** REJOIN */
    @Test
    void expired_leader_does_not_resume_after_a_successor() throws Exception {
        JobManager second = new JobManager("holdfast.failsafe", "false", "high-availability.storageDir", folder.resolve("ha").toUri().toString());
        hook((operation, file) -> {
            throw new IOException("unavailable");
        });
        long token = first.cluster.leadership().fence;
        first.cable.cut();
        second.recover();
        second.cable.cut();
        awaitNoLeader();
        String session = "f".repeat(32);
        observer.client.call(new Client.Call("POST", observer.path + "/sessions").json(
                Client.object().put("session", session).put("holder", "first").put("ttl_ms", 60_000)), observer.commitTimeout);
        ObjectNode body = Client.object().put("token", token);
        body.putObject("addresses");
        body.putObject("runs");
        Client.Call resume = new Client.Call("POST", observer.path + "/sessions/" + session + "/resume").json(body);
        assertTrue(assertThrows(HoldfastException.class, () -> observer.client.call(resume, observer.commitTimeout)).is("CONFLICT"));
    }

    @Test
    void record_of_an_earlier_run_does_not_end_the_next() throws Exception {
        first.cable.blocks = "Holdfast-Fence";
        first.cancel();
        Path record = directory().resolve(records().get(0));
        byte[] late = Files.readAllBytes(record);
        first.awaitReport();
        first.cleanUp();
        first.submit(JOB);
        Files.write(record, late);
        first.cable.cut();
        assertEquals(List.of(NAME), new JobManager().recover());
    }

    @Test
    void successor_with_another_storage_directory_finds_the_records() throws Exception {
        first.cable.cut();
        first.checkpoint();
        assertEquals(2, successor("high-availability.storageDir", folder.resolve("moved").toUri().toString()).newest(JOB));
        first.events.expect("grant", "revoke");
    }

    @Test
    void copy_of_the_storage_directory_does_not_hide_a_later_record() throws Exception {
        Path copy = Files.createDirectories(folder.resolve("moved/holdfast-failsafe/default/test"));
        Files.write(copy.resolve("leader-" + first.cluster.leadership().fence), new byte[0]);
        first.cable.cut();
        first.checkpoint();
        assertEquals(2, successor("high-availability.storageDir", folder.resolve("moved").toUri().toString()).newest(JOB));
    }

    @Test
    void new_owner_with_another_storage_directory_adopts_the_records_into_the_quarantine() throws Exception {
        first.stop();
        JobManager owner = successor("holdfast.owner", "one");
        owner.cable.cut();
        long newest = owner.checkpoint();
        awaitNoLeader();
        successor("holdfast.owner", "two", "high-availability.storageDir", folder.resolve("moved").toUri().toString());
        assertTrue(get("/jobs/" + NAME + "/checkpoints").path("of_former_owners").findValuesAsText("id").contains(Long.toString(newest)));
    }

    /** FORGET. The daemon knows of no adoption in that cluster, as after the restore of a backup from before the first use of the mode. */
    @Test
    void successor_without_the_option_adopts_records_that_the_daemon_does_not_expect() throws Exception {
        String[] settings = {"high-availability.cluster-id", "restored", "holdfast.failsafe", "false"};
        JobManager before = successor(settings);
        before.submit(OTHER);
        long revision = observer.read(before.cluster.path + "/graphs/" + OTHER + "/info").path("revision").asLong();
        before.stop();
        FailsafeDirectory forgotten = FailsafeDirectory.of(before.cluster);
        forgotten.mark(1);
        forgotten.write(new FailsafeDirectory.Name(OTHER.toHexString(), 1, 1),
                new FailsafeRecord(OTHER.toHexString(), revision + "-", 50, List.of(), null, null, 1));
        assertEquals(50, successor(settings).nextId(OTHER));
    }

    @Test
    void successor_deletes_no_record_of_another_store() throws Exception {
        FailsafeDirectory shared = FailsafeDirectory.of(first.cluster);
        FailsafeRecord record = new FailsafeRecord(OTHER.toHexString(), "1-", 50, List.of(), null, null, 1);
        FailsafeDirectory.Name foreign = new FailsafeDirectory.Name(OTHER.toHexString(), 1, 1);
        FailsafeDirectory.Name own = new FailsafeDirectory.Name(OTHER.toHexString(), 1, 2);
        first.cable.cut();
        first.checkpoint();
        assertFalse(shared.read(shared.list(first.cluster.leadership().fence).records.get(0)).isOfOtherStoreThan(first.cluster.submissions.storeId()));
        assertTrue(shared.read(shared.list(first.cluster.leadership().fence).records.get(0)).isOfOtherStoreThan("5".repeat(32)));
        shared.write(foreign, record.ofStore("5".repeat(32)));
        shared.write(own, record.ofStore(first.cluster.submissions.storeId()));
        successor();
        Await.until("the cleanup", () -> records().size() <= 1 && !Files.exists(directory().resolve(own.toString())));
        assertTrue(Files.exists(directory().resolve(foreign.toString())));
    }

    @Test
    void records_keep_a_jobmanager_from_leading_beside_an_older_daemon() throws Exception {
        first.cable.cut();
        first.checkpoint();
        AtomicInteger attempts = new AtomicInteger();
        hook((operation, file) -> attempts.addAndGet(operation.equals("open") ? 1 : 0));
        try (FakeDaemon older = new FakeDaemon()) {
            JobManager beside = new JobManager("holdfast.endpoints", older.endpoint(), "holdfast.failsafe", "false");
            Await.until("a second attempt", () -> attempts.get() >= 2 || !beside.events.told.isEmpty());
            assertEquals(List.of(), beside.events.told);
            Files.delete(directory().resolve(records().get(0)));
            beside.events.expect("grant");
            beside.stop();
        }
    }

    // ------------------------------------------------------------- the lost node

    /** Gives the leader's watch the probes of a standby that answers, and then does not for {@code millis}. */
    private static final class Standby {
        private final PeerWatch watch;
        private long now = System.nanoTime();

        Standby(JobManager leader) {
            watch = leader.driver.peer;
            watch.watch("standby", null);
            watch.observed("standby", Probe.Result.REPLIED, now);
            watch.report(true, now);
        }

        void answers(Probe.Result result, long millis) {
            for (long end = now + millis * 1_000_000; now - end < 0; now += 200_000_000) {
                watch.observed("standby", result, now);
            }
        }
    }

    private JobManager leaderInOutage(AtomicInteger exits) throws Exception {
        first.stop();
        JobManager leader = successor("holdfast.lost-node.timeout", "5 s");
        leader.cluster.halt = exits::incrementAndGet;
        leader.cable.cut();
        Await.until("the outage", () -> !leader.driver.isAttached());
        return leader;
    }

    /** WITHDRAW */
    @Test
    void leader_outlasts_its_standby_in_an_outage() throws Exception {
        AtomicInteger exits = new AtomicInteger();
        JobManager leader = leaderInOutage(exits);
        Standby standby = new Standby(leader);
        standby.answers(Probe.Result.UNREACHABLE, 3000);
        Await.until("the withdrawal", () -> leader.cluster.failsafe().hasWithdrawn());
        standby.answers(Probe.Result.UNREACHABLE, 20_000);
        leader.checkpoint();
        leader.awaitReport();
        standby.answers(Probe.Result.REPLIED, 1000);
        Await.until("the deletion of the withdrawal", () -> names(directory(), "withdrawal-").isEmpty());
        assertEquals(0, exits.get());
        leader.events.expect("grant");
    }

    /** PROMISE */
    @Test
    void leader_without_its_standby_exits_unless_it_has_withdrawn_and_is_not_replaced() throws Exception {
        AtomicInteger exits = new AtomicInteger();
        JobManager leader = leaderInOutage(exits);
        hook((operation, file) -> {
            if (operation.equals("create")) {
                throw new IOException("read-only");
            }
        });
        Standby standby = new Standby(leader);
        standby.answers(Probe.Result.UNREACHABLE, 6000);
        assertTrue(exits.getAndSet(0) > 0);
        hook((operation, file) -> {});
        Await.until("the withdrawal", () -> leader.cluster.failsafe().hasWithdrawn());
        standby.answers(Probe.Result.UNREACHABLE, 1000);
        assertEquals(0, exits.get());
        Files.write(directory().resolve("leader-1000000"), new byte[0]);
        Await.until("the exit", () -> exits.get() > 0);
    }

    /** WITHDRAW */
    @Test
    void successor_of_a_lost_node_waits_for_the_lease_after_a_withdrawal() throws Exception {
        Leadership grant = first.cluster.leadership();
        Files.write(directory().resolve("withdrawal-" + (grant.fence - 1) + "-1"), new byte[0]);
        long begun = System.nanoTime();
        new FailsafeAdoption(first.cluster, grant, Client.object().put("enabled", true).put("stopped", true).put("lost", true).put("token", 0)).run();
        assertTrue(System.nanoTime() - begun >= LEASE_MILLIS * 1_000_000);
        Await.until("the deletion of the withdrawal", () -> names(directory(), "withdrawal-").isEmpty());
    }

    @Test
    void orderly_stop_clears_the_flag() throws Exception {
        first.stop();
        assertEquals(1, successor("holdfast.failsafe", "false").newest(JOB));
        assertEquals(1, names(directory(), "leader-").size());
    }

    // ------------------------------------------------------------------ refusals

    @Test
    void storage_that_may_hide_a_write_is_refused() {
        assertTrue(assertThrows(IllegalConfigurationException.class, () -> new JobManager("high-availability.storageDir", "swift://ha/flink"))
                .getMessage().contains("swift://"));
        assertThrows(IllegalConfigurationException.class, () -> FailsafeRequirements.checkLocal(new org.apache.flink.core.fs.Path("/ha"), "nfs4"));
        assertThrows(IllegalConfigurationException.class, () -> new JobManager("execution.target", "yarn-per-job"));
    }

    @Test
    void mode_is_off_beside_an_older_daemon_or_another_installation() throws Exception {
        try (FakeDaemon older = new FakeDaemon()) {
            JobManager beside = new JobManager("holdfast.endpoints", older.endpoint());
            beside.events.expect("grant");
            assertNull(beside.cluster.failsafe());
            beside.stop();
        }
        first.stop();
        Files.write(directory().resolve("leader-1000000"), new byte[0]);
        assertNull(successor().cluster.failsafe());
    }
}
