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
import java.nio.file.Files;
import java.nio.file.Path;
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
        daemon.faults(request -> request.contains("/results/") && files().length == 0 ? Fault.UNAVAILABLE : Fault.NONE);
        results().createDirty(NAME, result("CANCELED"));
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
        new PayloadStore<JobGraph>(cluster, "graphs").releaseAndTryRemove(NAME);
        submit();
        assertEquals(Set.of(), dirtyAtNextLeader());
        assertEquals(0, files().length);
    }

    @Test
    void a_result_does_not_end_a_job_that_has_checkpointed_since() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        add(store(), 1);
        Path file = files()[0].toPath();
        Files.writeString(file, ((ObjectNode) Client.JSON.readTree(file.toFile())).put("ended_ms", 1).toString());
        assertEquals(Set.of(), dirtyAtNextLeader());
    }

    @Test
    void a_damaged_file_stops_no_leader() throws Exception {
        endDuringOutage(Fault.UNAVAILABLE, "CANCELED");
        Files.writeString(files()[0].toPath(), "{");
        assertEquals(Set.of(), dirtyAtNextLeader());
    }
}
