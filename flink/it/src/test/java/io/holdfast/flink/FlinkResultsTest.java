package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.runtime.jobgraph.JobGraph;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** An import has missed a result in a result store of Flink's own HA. */
@Timeout(60)
class FlinkResultsTest extends Leading {
    private static final String NAME = JOB.toHexString();

    @TempDir Path results;

    private List<String> recover(String kind) throws Exception {
        return List.copyOf(new PayloadStore<>(cluster, kind).getAllHandles());
    }

    private Path ended(String kind) throws Exception {
        new PayloadStore<JobGraph>(cluster, kind).addAndLock(NAME, new JobGraph(JOB, "job"));
        return Files.createFile(results.resolve(NAME + "_DIRTY.json"));
    }

    @Test
    void a_job_with_a_dirty_result_runs_only_after_the_result_is_deleted() throws Exception {
        Path result = ended("graphs");
        leadAgain("job-result-store.storage-path", results.toUri().toString(), "execution.target", "embedded");
        String message = assertThrows(IOException.class, () -> recover("graphs")).getMessage();
        assertTrue(message.contains(result.toString()) && message.contains("`holdfast clusters delete default/test`"), message);
        leadAgain("job-result-store.storage-path", results.toUri().toString());
        assertEquals(List.of(), recover("graphs"));
        Files.delete(result);
        assertEquals(List.of(NAME), recover("graphs"));
    }

    @Test
    void a_job_with_a_checkpoint_of_the_plugin_is_another_run() throws Exception {
        ended("graphs");
        add(store(), 1);
        leadAgain("job-result-store.storage-path", results.toUri().toString());
        assertEquals(List.of(NAME), recover("graphs"));
    }

    @Test
    void a_checkpoint_from_the_import_is_of_the_ended_run() throws Exception {
        ended("graphs");
        add(store(), 1);
        Path object = object(JOB, 1);
        Path imported = Files.move(object, object.resolveSibling("checkpoint-1-" + "0".repeat(12) + "-0-12345678"));
        daemon.setObject(NAME, 1, imported.toUri().toString());
        leadAgain();
        assertEquals(List.of(NAME), recover("graphs"));
        leadAgain("job-result-store.storage-path", results.toUri().toString());
        assertEquals(List.of(), recover("graphs"));
    }

    @Test
    void an_inaccessible_result_store_stops_no_job() throws Exception {
        ended("graphs");
        leadAgain("job-result-store.storage-path", "no-such-scheme://bucket/results");
        assertEquals(List.of(NAME), recover("graphs"));
    }

    @Test
    void an_imported_job_waits_for_an_inaccessible_result_store_until_its_first_start() throws Exception {
        String[] inaccessible = {"job-result-store.storage-path", "no-such-scheme://bucket/results"};
        ended("graphs");
        Await.until("the job's origin", () -> !daemon.origin(NAME).isEmpty());
        daemon.markImported(NAME);
        leadAgain(inaccessible);
        assertEquals(List.of(), recover("graphs"));
        assertTrue(daemon.quarantined("graphs", NAME).contains("remove that option"));
        leadAgain();
        assertEquals(List.of(NAME), recover("graphs"));
        new PayloadStore<>(cluster, "graphs").getAndLock(NAME).retrieveState();
        Await.until("the job's origin", () -> !daemon.origin(NAME).isEmpty());
        leadAgain(inaccessible);
        assertEquals(List.of(NAME), recover("graphs"));
    }

    @Test
    void an_application_does_not_submit_its_ended_job_after_a_change_of_settings() throws Exception {
        Files.createFile(results.resolve(NAME + "_DIRTY.json"));
        daemon.quarantines = Client.JSON.readTree("[{\"id\": \"1\", \"graphs\": [\"" + NAME + "\"]}]");
        leadAgain("job-result-store.storage-path", results.toUri().toString(), "execution.target", "embedded");
        cluster.halt = () -> {
            throw new IllegalStateException("halted");
        };
        PayloadStore<JobGraph> graphs = new PayloadStore<>(cluster, "graphs");
        assertEquals("halted", assertThrows(IllegalStateException.class, () -> graphs.addAndLock(NAME, new JobGraph(JOB, "job"))).getMessage());
    }

    @Test
    void an_application_waits_for_an_inaccessible_result_store_unless_a_job_has_started() throws Exception {
        ended("applications");
        leadAgain("application-result-store.storage-path", "no-such-scheme://bucket/results");
        assertEquals(List.of(), recover("applications"));
        new PayloadStore<JobGraph>(cluster, "graphs").addAndLock(NAME, new JobGraph(JOB, "job"));
        assertEquals(List.of(NAME), recover("applications"));
    }

    @Test
    void an_application_with_a_dirty_result_runs_only_if_it_has_a_job() throws Exception {
        ended("applications");
        leadAgain("application-result-store.storage-path", results.toUri().toString());
        assertEquals(List.of(), recover("applications"));
        leadAgain("application-result-store.storage-path", results.toUri().toString(), "execution.target", "embedded");
        assertThrows(IOException.class, () -> recover("applications"));
        new PayloadStore<JobGraph>(cluster, "graphs").addAndLock(NAME, new JobGraph(JOB, "job"));
        assertEquals(List.of(NAME), recover("applications"));
    }
}
