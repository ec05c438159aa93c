package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.flink.FakeDaemon.Fault;

import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** A job ends while the daemon does not accept its result. */
@Timeout(60)
class PendingResultTest extends Leading {
    private static final String NAME = JOB.toHexString();

    @BeforeEach
    void submit() throws Exception {
        long before = daemon.count("/origin");
        new PayloadStore<JobGraph>(cluster, "graphs").addAndLock(NAME, new JobGraph(JOB, "job"));
        Await.until("the job's origin", () -> daemon.count("/origin") > before && !daemon.origin(NAME).isEmpty());
    }

    private ResultRecords<JsonNode> results() {
        return new ResultRecords<>(cluster, "results", true, null, JsonNode.class, Client.JSON);
    }

    private static ObjectNode result(String status) {
        return Client.object().put("id", NAME).put("application-status", status);
    }

    private void endDuringOutage(Fault fault, String status) throws Exception {
        daemon.faults(request -> request.contains("/results/") ? fault : Fault.NONE);
        results().createDirty(NAME, result(status));
        daemon.faults(request -> Fault.NONE);
    }

    private File[] files() {
        File[] files = storageDir.resolve("test/blob/no_job").toFile().listFiles();
        return files == null ? new File[0] : files;
    }

    private Set<JsonNode> dirtyAtNextLeader() throws Exception {
        leadAgain();
        return results().dirty();
    }

    @Test
    void the_next_leader_reports_a_cancellation() throws Exception {
        daemon.faults(request -> request.contains("/results/") ? Fault.UNAVAILABLE : Fault.NONE);
        assertFalse(results().has(NAME));
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        assertEquals(Set.of(result("CANCELED")), dirtyAtNextLeader());
        assertEquals(0, files().length);
    }

    @Test
    void one_failed_lookup_spares_the_result_all_further_waits() throws Exception {
        daemon.faults(request -> request.contains("/results/") ? Fault.UNAVAILABLE : Fault.NONE);
        assertFalse(results().has(NAME, "clean"));
        long requests = daemon.count("/results/" + NAME);
        assertFalse(results().has(NAME, "dirty"));
        assertFalse(results().has(NAME));
        results().createDirty(NAME, result("CANCELED"));
        assertEquals(List.of(requests, 1L), List.of((long) daemon.count("/results/" + NAME), (long) files().length));
    }

    @Test
    void the_result_of_a_deleted_job_keeps_waiting() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "SUCCEEDED");
        leadAgain();
        new PayloadStore<JobGraph>(cluster, "graphs").releaseAndTryRemove(NAME);
        daemon.markImported(NAME); /* holdfastd deletes the origin with the graph */
        assertEquals(Set.of(), dirtyAtNextLeader());
        assertEquals(1, files().length);
    }

    @Test
    void a_fenced_leader_keeps_a_success() throws Exception {
        endDuringOutage(Fault.FENCED, "SUCCEEDED");
        events.expect("grant", "revoke", "grant");
        cluster.recovery.cleanUp(JOB);
        assertEquals(Set.of(result("SUCCEEDED")), dirtyAtNextLeader());
    }

    @Test
    void an_application_does_not_submit_the_job_again_after_its_cleanup() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "SUCCEEDED");
        leadAgain("execution.target", "embedded");
        ResultRecords<JsonNode> results = results();
        assertEquals(1, results.dirty().size());
        results.markClean(NAME);
        assertTrue(results.has(NAME));
    }

    @Test
    void the_file_is_deleted_if_the_daemon_returns_in_time() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        new PayloadStore<JobGraph>(cluster, "graphs").releaseAndTryRemove(NAME);
        assertEquals("dirty", daemon.result(NAME));
        assertEquals(0, files().length);
    }

    @Test
    void a_fenced_leader_keeps_no_failure() {
        assertTrue(assertThrows(HoldfastException.class, () -> endDuringOutage(Fault.FENCED, "FAILED")).is("FENCED"));
        assertEquals(0, files().length);
    }

    @Test
    void a_result_does_not_end_a_later_submission() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        leadAgain();
        new PayloadStore<JobGraph>(cluster, "graphs").releaseAndTryRemove(NAME);
        submit();
        assertEquals(Set.of(), dirtyAtNextLeader());
        assertEquals(0, files().length);
    }

    @Test
    void a_result_does_not_end_a_job_that_has_checkpointed_since() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        leadAgain();
        add(store(), 1);
        Path file = files()[0].toPath();
        Files.writeString(file, ((ObjectNode) Client.JSON.readTree(file.toFile())).put("ended_ms", 1).toString());
        assertEquals(Set.of(), dirtyAtNextLeader());
    }

    private List<String> recovered() throws Exception {
        return List.copyOf(new PayloadStore<JobGraph>(cluster, "graphs").getAllHandles());
    }

    @Test
    void a_damaged_file_stops_only_its_job() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        Files.writeString(files()[0].toPath(), "{");
        assertEquals(Set.of(), dirtyAtNextLeader());
        assertEquals(List.of(), recovered());
        assertTrue(daemon.quarantined("graphs", NAME).contains("To run it again, delete file:"));
        Files.delete(files()[0].toPath());
        assertEquals(List.of(NAME), recovered());
    }

    /** Replaces the directory with a link to itself, and returns the directory's new path. */
    private Path breakStorage() throws Exception {
        Path directory = storageDir.resolve("test/blob/no_job");
        Path moved = Files.move(Files.createDirectories(directory), storageDir.resolve("moved"));
        Files.createSymbolicLink(directory, directory);
        return moved;
    }

    private void repairStorage(Path moved) throws Exception {
        Files.delete(storageDir.resolve("test/blob/no_job"));
        Files.move(moved, storageDir.resolve("test/blob/no_job"));
    }

    @Test
    void a_job_waits_for_a_failing_storage_and_then_ends() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        Path moved = breakStorage();
        assertEquals(Set.of(), dirtyAtNextLeader());
        assertEquals(List.of(), recovered());
        assertTrue(daemon.quarantined("graphs", NAME).contains("unknown whether job " + NAME + " has ended during an outage"));
        repairStorage(moved);
        assertEquals(List.of(), recovered());
        assertEquals("dirty", daemon.result(NAME));
        assertEquals(0, storageDir.resolve("test/blob/job_" + NAME).toFile().list((parent, name) -> name.contains("_run-")).length);
    }

    @Test
    void a_job_that_has_not_ended_starts_when_the_storage_is_back() throws Exception {
        Path moved = breakStorage();
        assertEquals(Set.of(), dirtyAtNextLeader());
        repairStorage(moved);
        assertEquals(List.of(NAME), recovered());
    }

    @Test
    void a_standby_that_reads_ahead_does_not_recover_the_job() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        leadAgain("execution.target", "embedded");
        assertEquals(List.of(), recovered());
        assertEquals(Set.of(result("CANCELED")), results().dirty());
    }

    @Test
    void a_new_deployment_reports_the_result_before_it_quarantines_the_job() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        leadAgain("execution.target", "embedded");
        List<String> seen = new ArrayList<>();
        daemon.faults(request -> {
            if (request.endsWith("/deployment")) {
                seen.add(daemon.result(NAME));
            }
            return Fault.NONE;
        });
        results().dirty();
        assertEquals(List.of("dirty"), seen);
    }

    @Test
    void a_new_deployment_is_not_declared_while_a_job_may_have_ended() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        Path moved = breakStorage();
        leadAgain("execution.target", "embedded");
        assertTrue(assertThrows(IOException.class, () -> results().dirty()).getMessage().contains("has ended during an outage"));
        assertEquals(0, daemon.count("/deployment"));
        repairStorage(moved);
        assertEquals(Set.of(result("CANCELED")), results().dirty());
    }

    @Test
    void applications_do_not_start_while_one_may_have_ended() throws Exception {
        String application = "a".repeat(32);
        Path moved = breakStorage();
        leadAgain();
        assertThrows(IOException.class, () -> cluster.pending.requireSearch(List.of(application), id -> true));
        repairStorage(moved);
        cluster.pending.requireSearch(List.of(application), id -> true);
        Files.writeString(storageDir.resolve("test/blob/no_job/blob_holdfast_result-" + application), "{");
        leadAgain();
        assertTrue(assertThrows(IOException.class, () -> cluster.pending.requireSearch(List.of(application), id -> true)).getMessage()
                .contains("delete file:"));
        cluster.pending.requireSearch(List.of(application), id -> false);
        assertEquals(0, files().length);
    }

    @Test
    void the_result_of_a_quarantined_job_keeps_waiting() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        daemon.markImported(NAME); /* the cluster itself no longer has the run */
        daemon.quarantines = Client.JSON.readTree("[{\"id\": \"1\", \"graphs\": [\"" + NAME + "\"]}]");
        assertEquals(Set.of(), dirtyAtNextLeader());
        assertEquals(1, files().length);
    }

    /** Whether the next leader reports the result. The daemon has no record of the first deployment, as with an empty store. */
    private boolean endsApplication(String nextPath, long deletedAfterMs) throws Exception {
        daemon.deletedMs = 0;
        leadAgain("execution.target", "embedded", "job-result-store.storage-path", "file:///first");
        cluster.deployment.declare();
        daemon.faults(request -> request.contains("/application-results/") ? Fault.UNAVAILABLE : Fault.NONE);
        new ResultRecords<>(cluster, "application-results", true, null, JsonNode.class, Client.JSON)
                .createDirty(NAME, Client.object().put("application-state", "CANCELED"));
        daemon.faults(request -> Fault.NONE);
        daemon.deletedMs = deletedAfterMs == 0 ? 0 : cluster.openedMs + deletedAfterMs;
        leadAgain("execution.target", "embedded", "job-result-store.storage-path", nextPath);
        cluster.deployment.declare();
        List<String> reported = new ArrayList<>();
        cluster.pending.reportApplications((id, result) -> reported.add(id));
        assertEquals(0, files().length);
        return reported.contains(NAME);
    }

    @Test
    void the_result_of_an_application_waits_for_its_own_deployment() throws Exception {
        assertTrue(endsApplication("file:///first", 0));
        assertFalse(endsApplication("file:///second", 0));
    }

    @Test
    void only_a_later_deletion_voids_the_result_of_an_application() throws Exception {
        assertFalse(endsApplication("file:///first", 1));
        assertTrue(endsApplication("file:///first", -1));
    }
}
