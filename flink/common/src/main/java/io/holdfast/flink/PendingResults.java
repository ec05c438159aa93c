package io.holdfast.flink;

import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.FileSystem;
import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.JsonProcessingException;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.MissingNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.flink.util.function.BiConsumerWithException;
import org.apache.flink.util.function.FunctionWithException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A job or an application can be cancelled or finish during an outage that outlasts the leadership. Its result then waits on the
 * storage, where Flink's own HA keeps all results, and the next leader reports it to the daemon.
 *
 * <p>A failure is never kept in this way, because a replaced leader takes a job for failed that its successor is running.
 */
final class PendingResults {
    /** How long a write to the daemon may delay the write of the file. If the process dies in that time, the job runs again. */
    static final Duration PATIENCE = Duration.ofSeconds(1);
    /** The same for the lookups that Flink makes before it stores a result. */
    static final Duration LOOKUP_PATIENCE = Duration.ofMillis(300);

    private static final Logger LOG = LoggerFactory.getLogger(PendingResults.class);
    /** Followed by the ID of the run or the application. Cleanups treat the file as a JAR of no job, which they keep until its cluster has ended. */
    private static final String PREFIX = "blob_holdfast_result-";
    private static final Duration READ_WAIT = Duration.ofSeconds(5);
    private static final Duration OUTAGE_MEMORY = Duration.ofSeconds(2);

    private final Cluster cluster;
    private final AtomicReference<Search> search = new AtomicReference<>();
    /** The leadership under which each job's result was reported. */
    private final Map<String, Leadership> reported = new ConcurrentHashMap<>();
    /** By job: the results that this leader has written to the storage, and sends when the daemon is back. */
    private final Map<String, Unsent> unsent = new ConcurrentHashMap<>();
    private volatile long outageEndNanos = System.nanoTime();

    PendingResults(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Call when a request for a result has timed out. Flink stores one result at a time, so the next ones must not wait again. */
    void noteOutage() {
        outageEndNanos = System.nanoTime() + OUTAGE_MEMORY.toNanos();
    }

    boolean isInOutage() {
        Failsafe failsafe = cluster.failsafe();
        return outageEndNanos - System.nanoTime() > 0 || (failsafe != null && failsafe.isDaemonAway());
    }

    /** Whether this process has started the job, so that the job's result can wait. */
    boolean covers(String job) {
        return cluster.submissions.runs.knownRun(job) != null;
    }

    boolean accepts(String job, ObjectNode result) {
        return covers(job) && result.path("application-status").asText().matches("SUCCEEDED|CANCELED");
    }

    /** False: the result is not kept. {@code savepoint} is from {@link RunFacts}, or null. */
    boolean keep(String job, ObjectNode result, String savepoint) {
        String run = cluster.submissions.runs.knownRun(job);
        return run != null && write(fileOf(run), "job " + job, Client.object().put("job", job).put("run", run).put("savepoint", savepoint), result);
    }

    /** False: the result is not kept. */
    boolean keepApplication(String id, ObjectNode result) {
        return write(fileOf(id), "application " + id, cluster.deployment.sign(Client.object().put("application", id)), result);
    }

    /** Call if the daemon has stored the result after all. */
    void deleteApplication(String id) {
        delete(fileOf(id));
    }

    private static boolean write(Path file, String of, ObjectNode head, ObjectNode result) {
        try (OutputStream out = file.getFileSystem().create(file, FileSystem.WriteMode.OVERWRITE)) {
            out.write(Client.JSON.writeValueAsBytes(head.put("format", 1).put("ended_ms", System.currentTimeMillis()).set("result", result)));
        } catch (IOException | RuntimeException e) {
            LOG.error("Holdfast: the result of {} cannot be written to {} either: {}", of, file, e.toString());
            return false;
        }
        LOG.warn("Holdfast: {} has ended, but holdfastd has not accepted its result, which waits in {}", of, file);
        return true;
    }

    /** Call after {@link #keep}. The daemon may refuse {@code whole} for its content. */
    void sendLater(String job, Leadership under, ObjectNode whole, ObjectNode shortened, String savepoint) throws IOException {
        List<Client.Call> forms = List.of(put(job, whole).run(savepoint).fenced(under), put(job, shortened).run(savepoint).fenced(under));
        unsent.put(job, new Unsent(under, fileOf(cluster.submissions.runs.knownRun(job)), forms));
    }

    private Client.Call put(String job, JsonNode result) throws IOException {
        return new Client.Call("PUT", cluster.path + "/results/" + job).json(Client.object().set("result", result));
    }

    /** The daemon must have a job's result before any later write for that job. */
    void sendBefore(Client.Call next) throws HoldfastException {
        for (Map.Entry<String, Unsent> each : unsent.entrySet()) {
            String job = each.getKey();
            if (next.path.contains(job) || next.path.equals(cluster.path)) {
                if (each.getValue().under.same(next.fence)) {
                    each.getValue().send(job);
                }
                unsent.remove(job, each.getValue());
            }
        }
    }

    /** False: the job's result still waits, so its checkpoints must not be deleted. */
    boolean awaitSent(String job) {
        Unsent result = unsent.get(job);
        try {
            if (result != null && result.under.same(cluster.leadership())) {
                result.send(job);
            }
        } catch (HoldfastException e) {
            LOG.debug("Holdfast: the result of job {} was not sent", job, e);
        }
        return result == null || result.isSent;
    }

    /** Call when a dispatcher starts. The previous one may have written a file since the leadership began. */
    void beginAgain() {
        unsent.clear();
        outageEndNanos = System.nanoTime();
        search.set(null);
    }

    private final class Unsent {
        final Leadership under;
        volatile boolean isSent;
        private final Path file;
        private final List<Client.Call> forms;

        Unsent(Leadership under, Path file, List<Client.Call> forms) {
            this.under = under;
            this.file = file;
            this.forms = forms;
        }

        synchronized void send(String job) throws HoldfastException {
            for (int i = 0; !isSent; i++) {
                try {
                    cluster.send(forms.get(i), cluster.checkpointTimeout(), "result " + job);
                    isSent = true;
                    delete(file);
                } catch (HoldfastException e) {
                    if (i == forms.size() - 1 || (!e.is("INVALID") && !e.is("TOO_LARGE"))) {
                        throw e;
                    }
                }
            }
        }
    }

    private Path fileOf(String id) {
        return new Path(cluster.submissions.directoryOfNoJob(), PREFIX + id);
    }

    private static void delete(Path file) {
        try {
            file.getFileSystem().delete(file, false);
        } catch (IOException e) {
            LOG.warn("Holdfast: {} was not deleted: {}", file, e.toString());
        }
    }

    /** Call before the dirty job results are listed. After a failure of the storage, {@link #whyNotRecoverable} protects each job. */
    void reportJobs() throws IOException {
        for (Map.Entry<String, JsonNode> each : search().readable("job").entrySet()) {
            report(fileOf(each.getKey()), each.getValue());
        }
    }

    /** For a step that moves the stored jobs out of reach of {@link #whyNotRecoverable}. Fails if a job's end remains unknown. */
    void reportJobsOrFail() throws IOException {
        reportJobs();
        if (!search().hasFailed()) {
            return;
        }
        JsonNode graphs = cluster.read(cluster.path + "/graphs").path("graphs");
        try (Readers readers = new Readers(graphs.size())) {
            Map<String, Future<String>> looks = new LinkedHashMap<>();
            for (JsonNode graph : graphs) {
                String job = graph.path("id").asText();
                looks.put(job, readers.read(() -> whyNotRecoverable(job, cluster.read(cluster.path + "/jobs/" + job + "/checkpoints"))));
            }
            for (String why : cluster.recovery.notRecoverable(looks).values()) {
                if (!Recovery.isRefusal(why)) {
                    throw new IOException("Holdfast: " + why);
                }
            }
        } catch (IOException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException(e);
        }
    }

    /**
     * Flink cannot add an application to a running dispatcher, so none can wait for the storage. This call blocks or fails instead, as
     * Flink's own result store does. {@code applications} has the IDs that the dispatcher would run, and {@code counts} tells whether a
     * waiting result would end one.
     */
    void requireSearch(Collection<String> applications, FunctionWithException<String, Boolean, IOException> counts) throws IOException {
        Search current = search();
        String why = !current.hasFailed() ? null : StorageCheck.ofStorageDir(cluster, "an application has ended during an outage", current::repeat);
        if (why != null) {
            throw new IOException("Holdfast: " + why);
        }
        for (String id : applications) {
            if (current.hasFailed() || current.excludes(id) || current.readable("application").containsKey(id)) {
                continue;
            }
            if (counts.apply(id)) {
                throw new IOException("Holdfast: application " + id + " has ended during an outage, but its result cannot be read. To run it "
                        + "again, delete " + fileOf(id));
            }
            delete(fileOf(id));
        }
    }

    /** {@code store} receives the ID and the result of each application of this deployment. Call after {@link #reportJobs}. */
    void reportApplications(BiConsumerWithException<String, ObjectNode, IOException> store) throws IOException {
        for (Map.Entry<String, JsonNode> each : search().readable("application").entrySet()) {
            JsonNode pending = each.getValue();
            if (!cluster.isApplication() || cluster.deployment.isOwn(pending)) {
                store.accept(pending.path("application").asText(), (ObjectNode) pending.path("result"));
            }
            delete(fileOf(each.getKey()));
        }
    }

    /** Null: the job has no waiting result, or {@link #hasReported} it. This costs a request only if the search has failed or found one. */
    String whyNotRecoverable(String job, JsonNode listed) throws IOException {
        String run = RunFiles.runIn(listed);
        if (run.isEmpty() || search().excludes(run)) {
            return null;
        }
        Path file = fileOf(run);
        AtomicReference<JsonNode> found = new AtomicReference<>();
        String why = StorageCheck.ofStorageDir(cluster, "job " + job + " has ended during an outage", () -> {
            found.set(StateFiles.exists(file) ? read(file) : null);
            /* A bucket's times have whole seconds. */
            boolean isDamaged = found.get() != null && !isOf("job", found.get())
                    && lastCheckpointMs(listed) / 1000 <= file.getFileSystem().getFileStatus(file).getModificationTime() / 1000;
            return !isDamaged ? null : "job " + job + " has ended during an outage, but its result cannot be read. "
                    + FlinkResults.remedy(cluster, "job", job) + ". To run it again, delete " + file;
        });
        if (found.get() != null && isOf("job", found.get())) {
            report(file, found.get());
        }
        if (hasReported(job)) {
            deleteRunFiles(job);
        }
        return why;
    }

    /** Flink may clean up only at the next takeover. Until then, the run file would let a backup revive the job. */
    private void deleteRunFiles(String job) {
        try {
            cluster.submissions.deleteRunFiles(job);
        } catch (IOException e) {
            LOG.warn("Holdfast: the run file of job {} was not deleted: {}", job, e.toString());
        }
    }

    /** Whether this leader has reported the job's result, perhaps after it had listed the job or the dirty results. */
    boolean hasReported(String job) {
        Leadership under = reported.get(job);
        return under != null && under.same(cluster.leadership());
    }

    private void report(Path file, JsonNode pending) throws IOException {
        String job = pending.path("job").asText();
        synchronized (reported) {
            if (!hasReported(job) && isCurrent(job, pending)) {
                Leadership now = cluster.requireLeadership("result " + job);
                Client.Call call = put(job, pending.path("result")).run(pending.path("savepoint").textValue());
                cluster.write(call.fenced(now), cluster.commitTimeout, "result " + job);
                reported.put(job, now);
                LOG.info("Holdfast: job {} has ended during an outage, and is not recovered", job);
            }
        }
        /* A job can return from a quarantine or the trash, and `holdfast recover` reads the result of a deleted job. */
        if (hasReported(job) || !(cluster.deployment.mayBeQuarantined(job) || mayBeDeleted(job))) {
            delete(file);
        }
    }

    private boolean mayBeDeleted(String job) throws IOException {
        return cluster.find(cluster.path + "/graphs/" + job + "/info", cluster.commitTimeout).isMissingNode()
                && cluster.find(cluster.path + "/results/" + job, cluster.commitTimeout).isMissingNode();
    }

    /** The job may have been submitted again, or another leader may have continued it before the result was written. */
    private boolean isCurrent(String job, JsonNode pending) throws IOException {
        JsonNode listed = cluster.read(cluster.path + "/jobs/" + job + "/checkpoints");
        return RunFiles.runIn(listed).equals(pending.path("run").asText(null)) && lastCheckpointMs(listed) <= pending.path("ended_ms").asLong()
                && !cluster.find(cluster.path + "/results/" + job, cluster.commitTimeout).path("state").asText().equals("dirty");
    }

    private static long lastCheckpointMs(JsonNode listed) {
        JsonNode entries = listed.path("checkpoints");
        return entries.path(entries.size() - 1).path("completed_ms").asLong();
    }

    /** {@code kind} is job or application. */
    private static boolean isOf(String kind, JsonNode pending) {
        return pending.path("format").asInt() == 1 && pending.path(kind).asText().matches("[0-9a-f]{32}") && pending.path("result").isObject();
    }

    /** A missing node: the file is not JSON. */
    private static JsonNode read(Path file) throws IOException {
        try (InputStream in = file.getFileSystem().open(file)) {
            return Client.JSON.readTree(in);
        } catch (JsonProcessingException e) {
            return MissingNode.getInstance();
        }
    }

    private Search search() {
        Leadership now = cluster.leadership();
        return search.updateAndGet(last -> last != null && last.under == now ? last : new Search(now));
    }

    /** Lists the directory once for all jobs. Such files are rare, so a failing storage must not keep the dispatcher from starting. */
    private final class Search {
        final Leadership under;
        private boolean isDone;
        /** By the ID in the file's name. Null: the search has failed. */
        private Map<String, JsonNode> files;

        Search(Leadership under) {
            this.under = under;
        }

        synchronized boolean hasFailed() throws InterruptedIOException {
            complete();
            return files == null;
        }

        /** Has no time limit, and so does not hold the lock. */
        String repeat() throws IOException {
            Map<String, JsonNode> found = readAll();
            synchronized (this) {
                files = found;
            }
            return null;
        }

        synchronized boolean excludes(String run) throws InterruptedIOException {
            complete();
            return files != null && !files.containsKey(run);
        }

        synchronized Map<String, JsonNode> readable(String kind) throws InterruptedIOException {
            complete();
            Map<String, JsonNode> found = new LinkedHashMap<>(files == null ? Map.of() : files);
            found.values().removeIf(each -> !isOf(kind, each));
            return found;
        }

        private void complete() throws InterruptedIOException {
            if (isDone) {
                return;
            }
            FutureTask<Map<String, JsonNode>> reading = new FutureTask<>(this::readAll);
            Cluster.threads("holdfast-pending-results").newThread(reading).start();
            try {
                files = reading.get(READ_WAIT.toMillis(), TimeUnit.MILLISECONDS);
            } catch (ExecutionException | TimeoutException e) {
                LOG.warn("Holdfast: high-availability.storageDir cannot be listed, so each job is checked for an end during an outage: {}", e.toString());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("the search for pending results was interrupted");
            }
            isDone = true;
        }

        private Map<String, JsonNode> readAll() throws IOException {
            Map<String, JsonNode> found = new LinkedHashMap<>();
            for (FileStatus each : StateFiles.list(cluster.submissions.directoryOfNoJob())) {
                String name = each.getPath().getName();
                if (!name.startsWith(PREFIX)) {
                    continue;
                }
                try {
                    found.put(name.substring(PREFIX.length()), read(each.getPath()));
                } catch (IOException e) {
                    LOG.warn("Holdfast: the pending result {} cannot be read: {}", each.getPath(), e.toString());
                    found.put(name.substring(PREFIX.length()), MissingNode.getInstance());
                }
            }
            return found;
        }
    }
}
