package io.holdfast.flink;

import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.FileSystem;
import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.flink.util.function.BiConsumerWithException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A job can be cancelled or finish during an outage that outlasts the leadership. Its result then waits on the storage, where Flink's
 * own HA keeps all results, and the next leader reports it to the daemon.
 *
 * <p>A failure is never kept in this way, because a replaced leader takes a job for failed that its successor is running.
 */
final class PendingResults {
    /** How long each request to the daemon may delay the write of the file. */
    static final Duration PATIENCE = Duration.ofSeconds(1);

    private static final Logger LOG = LoggerFactory.getLogger(PendingResults.class);
    /** Followed by the run's ID. Cleanups treat the file as a JAR of no job, which they keep until its cluster has ended. */
    private static final String PREFIX = "blob_holdfast_result-";
    private static final Duration READ_WAIT = Duration.ofSeconds(5);

    private final Cluster cluster;

    PendingResults(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Whether this process has started the job, so that the job's result can wait. */
    boolean covers(String job) {
        return cluster.submissions.runs.knownRun(job) != null;
    }

    boolean accepts(String job, ObjectNode result) {
        return covers(job) && result.path("application-status").asText().matches("SUCCEEDED|CANCELED");
    }

    /** False: the result is not kept. */
    boolean keep(String job, ObjectNode result) {
        String run = cluster.submissions.runs.knownRun(job);
        if (run == null) {
            return false;
        }
        ObjectNode content = Client.object().put("format", 1).put("job", job).put("run", run).put("ended_ms", System.currentTimeMillis());
        Path file = fileOf(run);
        try (OutputStream out = file.getFileSystem().create(file, FileSystem.WriteMode.OVERWRITE)) {
            out.write(Client.JSON.writeValueAsBytes(content.set("result", result)));
        } catch (IOException | RuntimeException e) {
            LOG.error("Holdfast: the result of job {} cannot be written to {} either: {}", job, file, e.toString());
            return false;
        }
        LOG.warn("Holdfast: job {} has ended, but holdfastd has not accepted its result, which waits in {}", job, file);
        return true;
    }

    /** Call if the daemon has stored the result after all. */
    void delete(String job) {
        delete(fileOf(cluster.submissions.runs.knownRun(job)));
    }

    private Path fileOf(String run) {
        return new Path(cluster.submissions.directoryOfNoJob(), PREFIX + run);
    }

    private static void delete(Path file) {
        try {
            file.getFileSystem().delete(file, false);
        } catch (IOException e) {
            LOG.warn("Holdfast: {} was not deleted: {}", file, e.toString());
        }
    }

    /** Call before the dirty results are listed. */
    void report(BiConsumerWithException<String, ObjectNode, IOException> store) throws IOException {
        for (Map.Entry<Path, JsonNode> each : readInTime().entrySet()) {
            String job = each.getValue().path("job").asText();
            if (isCurrent(job, each.getValue())) {
                store.accept(job, (ObjectNode) each.getValue().path("result"));
                LOG.info("Holdfast: job {} has ended during an outage, and is not recovered", job);
            }
            delete(each.getKey());
        }
    }

    /** The job may have been submitted again, or another leader may have continued it before the result was written. */
    private boolean isCurrent(String job, JsonNode pending) throws IOException {
        JsonNode listed = cluster.read(cluster.path + "/jobs/" + job + "/checkpoints");
        JsonNode entries = listed.path("checkpoints");
        return listed.path("origin").path("run").equals(pending.path("run"))
                && entries.path(entries.size() - 1).path("completed_ms").asLong() <= pending.path("ended_ms").asLong()
                && !cluster.find(cluster.path + "/results/" + job, cluster.commitTimeout).path("state").asText().equals("dirty");
    }

    /** Such files are rare, so a failing storage must not keep the cluster's jobs from starting. */
    private Map<Path, JsonNode> readInTime() throws InterruptedIOException {
        FutureTask<Map<Path, JsonNode>> reading = new FutureTask<>(this::read);
        Cluster.threads("holdfast-pending-results").newThread(reading).start();
        try {
            return reading.get(READ_WAIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            LOG.warn("Holdfast: high-availability.storageDir was not checked for jobs that have ended during an outage: {}", e.toString());
            return Map.of();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the search for pending results was interrupted");
        }
    }

    private Map<Path, JsonNode> read() throws IOException {
        Map<Path, JsonNode> found = new LinkedHashMap<>();
        for (FileStatus each : StateFiles.list(cluster.submissions.directoryOfNoJob())) {
            if (!each.getPath().getName().startsWith(PREFIX)) {
                continue;
            }
            try (InputStream in = each.getPath().getFileSystem().open(each.getPath())) {
                JsonNode pending = Client.JSON.readTree(in);
                if (pending.path("format").asInt() == 1 && pending.path("job").asText().matches("[0-9a-f]{32}") && pending.path("result").isObject()) {
                    found.put(each.getPath(), pending);
                }
            } catch (IOException e) {
                LOG.warn("Holdfast: the pending result {} cannot be read: {}", each.getPath(), e.toString());
            }
        }
        return found;
    }
}
