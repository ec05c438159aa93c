package io.holdfast.flink;

import org.apache.flink.runtime.rest.messages.json.SerializedThrowableSerializer;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.module.SimpleModule;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.MissingNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.flink.util.FlinkException;
import org.apache.flink.util.SerializedThrowable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** Results of jobs or of applications in Holdfast: an unreadable one is quarantined, the dispatcher goes on. */
public final class ResultRecords<T> {
    private static final Logger LOG = LoggerFactory.getLogger(ResultRecords.class);

    private static final String ACCUMULATORS = "accumulator-results";
    private static final String FAILURE = "failure-cause";
    private static final String STORED_FOR = "holdfast-stored-for"; /* Flink passes over fields that it does not know */
    private static final int FAILURE_MAX = 8192;
    private static final int WHOLE_MAX = 700 * 1024;
    private static final ObjectMapper FAILURES =
            new ObjectMapper()
                    .registerModule(
                            new SimpleModule().addSerializer(SerializedThrowable.class, new SerializedThrowableSerializer()));

    private final Cluster cluster;
    private final String kind;
    private final boolean keep;
    private final String storedFor;
    private final Class<T> type;
    private final ObjectMapper mapper;
    /** Null: these are not the results of jobs. */
    private final PendingResults pending;
    /** The jobs that an application has found ended. Their cleanup can finish before {@code main()} submits them again. */
    private final Set<String> endedEarlier = ConcurrentHashMap.newKeySet();

    /**
     * {@code mapper} knows how Flink writes {@code type}; {@code kind} is the protocol's name.
     *
     * <p>Nothing is stored at {@code storagePath}, which may be null. But the Flink Kubernetes Operator gives each
     * deployment another one, so that a job with a fixed id can be deployed again after it has ended.
     */
    public ResultRecords(
            Cluster cluster, String kind, boolean deleteOnCommit, String storagePath, Class<T> type, ObjectMapper mapper) {
        this.cluster = cluster;
        this.kind = kind;
        this.keep = !deleteOnCommit;
        this.storedFor = storagePath;
        this.type = type;
        this.mapper = mapper;
        this.pending = kind.equals("results") ? cluster.pending : null;
    }

    private void write(Client.Call call, String what) throws IOException {
        request(call, what).send(cluster.commitTimeout);
    }

    private FailsafeJob.Request request(Client.Call call, String what) {
        String said = what + " in " + kind;
        return timeout -> cluster.write(call.fenced(cluster.requireLeadership(said)), timeout, said).json();
    }

    /** Null: the result is not that of a job which can end without the daemon. */
    private FailsafeJob failsafeJob(Failsafe failsafe, String id) {
        return failsafe != null && kind.equals("results") ? failsafe.job(id) : null;
    }

    private String path(String id) {
        return cluster.path + "/" + kind + "/" + id;
    }

    /**
     * That a job has ended must always be on record: Flink ends the process otherwise, and the next one runs the job
     * again. So a result that Holdfast refuses is stored without what Flink does not need after a restart.
     */
    public void createDirty(String id, T result) throws IOException {
        ObjectNode whole = mapper.valueToTree(result);
        if (storedFor != null) {
            whole.put(STORED_FOR, storedFor);
        }
        int size = Client.JSON.writeValueAsBytes(whole).length;
        String why = "it has " + size + " bytes";
        if (size <= WHOLE_MAX) {
            try {
                put(id, whole);
                return;
            } catch (HoldfastException e) {
                if (!e.is("INVALID") && !e.is("TOO_LARGE")) {
                    throw e;
                }
                why = e.getMessage();
            }
        }
        LOG.warn("Holdfast: result {} in {} is stored without its accumulators, and with a shortened failure: {}",
                id, kind, why);
        put(id, shortened(whole));
    }

    private void put(String id, ObjectNode result) throws IOException {
        String savepoint = kind.equals("results") ? cluster.recovery.savepointOf(id) : null;
        Client.Call call = new Client.Call("PUT", path(id)).json(Client.object().set("result", result)).run(savepoint);
        FailsafeJob.Request request = request(call, "result " + id);
        Failsafe failsafe = cluster.failsafe();
        FailsafeJob job = failsafeJob(failsafe, id);
        if (job != null) {
            job.end(shortened(result), request);
        } else if (pending == null) {
            sendOrKeepApplication(id, result, request, failsafe);
        } else if (failsafe != null) {
            failsafe.patiently(id, () -> request.send(cluster.commitTimeout));
        } else if (pending.accepts(id, result)) {
            sendOrKeep(id, result, request, savepoint);
        } else {
            request.send(cluster.commitTimeout);
        }
    }

    /** Stores a result that has waited on the storage. */
    void report(String id, ObjectNode result) throws IOException {
        write(new Client.Call("PUT", path(id)).json(Client.object().set("result", result)), "result " + id);
    }

    /** This process may not outlive the outage, and Flink stores one result at a time, so only the job's cleanup waits for the daemon. */
    private void sendOrKeep(String id, ObjectNode result, FailsafeJob.Request request, String savepoint) throws IOException {
        Leadership under = cluster.leadership();
        boolean maySend = under != null;
        if (!pending.isInOutage()) {
            HoldfastException refusal = trySend(request, PendingResults.PATIENCE);
            if (refusal == null) {
                return;
            }
            maySend &= refusal.isTransient();
        }
        if (!pending.keep(id, shortened(result), savepoint)) {
            request.send(cluster.checkpointTimeout());
            return;
        }
        noteEnd(id);
        cluster.recovery.limitCleanup(id, maySend ? under : null);
        if (maySend) {
            pending.sendLater(id, under, result, shortened(result), savepoint);
        }
    }

    /** Flink deletes the results of the application's jobs next, so this waits for the daemon after it has written the file. */
    private void sendOrKeepApplication(String id, ObjectNode result, FailsafeJob.Request request, Failsafe failsafe) throws IOException {
        if (!cluster.pending.isInOutage() && trySend(request, PendingResults.PATIENCE) == null) {
            return;
        }
        boolean isKept = result.path("application-state").asText().matches("FINISHED|CANCELED") && cluster.pending.keepApplication(id, result);
        FailsafeJob.Request patient = failsafe == null ? request : timeout -> failsafe.patiently(id, () -> request.send(cluster.commitTimeout));
        HoldfastException refusal = trySend(patient, cluster.checkpointTimeout());
        if (refusal == null) {
            cluster.pending.deleteApplication(id);
        } else if (!isKept) {
            throw refusal;
        } else if (refusal.is("FENCED") || cluster.leadership() == null) {
            cluster.applicationEnd.awaitNextDispatcher();
        }
    }

    private void noteEnd(String id) {
        if (pending != null && cluster.isApplication()) {
            endedEarlier.add(id);
        }
    }

    /** Null: the daemon has stored the result. */
    private HoldfastException trySend(FailsafeJob.Request request, Duration timeout) throws IOException {
        try {
            request.send(timeout);
            return null;
        } catch (HoldfastException e) {
            if (e.isTransient()) {
                cluster.pending.noteOutage();
            } else if (!e.is("FENCED")) {
                throw e;
            }
            return e;
        }
    }

    /** Flink exits unless it learns that an ended job has no result yet. The write of the result decides instead. */
    private JsonNode findOrAssumeNone(String id, boolean isAtEnd) throws IOException {
        if (cluster.leadership() == null || cluster.pending.isInOutage()) {
            return MissingNode.getInstance();
        }
        try {
            return cluster.find(path(id), isAtEnd ? PendingResults.LOOKUP_PATIENCE : PendingResults.PATIENCE);
        } catch (HoldfastException e) {
            if (!e.isTransient()) {
                throw e;
            }
            cluster.pending.noteOutage();
            return MissingNode.getInstance();
        }
    }

    private static ObjectNode shortened(ObjectNode whole) {
        ObjectNode result = whole.deepCopy();
        if (result.has(ACCUMULATORS)) {
            result.set(ACCUMULATORS, Client.object());
        }
        if (result.has(FAILURE)) {
            String trace = result.path(FAILURE).path("stack-trace").asText();
            String text = trace.substring(0, Math.min(trace.length(), FAILURE_MAX)).replaceAll("[{\\[,:\0]", " ");
            result.set(FAILURE, FAILURES.valueToTree(new SerializedThrowable(new FlinkException(text))));
        }
        return result;
    }

    public void markClean(String id) throws IOException {
        if (pending == null || !cluster.recovery.isCleanupLeft(id)) {
            markClean(id, keep);
        }
    }

    private void markClean(String id, boolean keep) throws IOException {
        try {
            write(new Client.Call("POST", path(id) + "/clean").json(Client.object().put("keep", keep)), "clean result " + id);
        } catch (HoldfastException e) {
            if (e.is("NOT_FOUND")) {
                throw new NoSuchElementException("there is no result " + id + " in " + kind);
            }
            throw e;
        }
    }

    /** Flink asks before it stores a result, and exits if that fails. It also asks first when a job is submitted. */
    private JsonNode get(String id, boolean isAtEnd) throws IOException {
        Failsafe failsafe = cluster.failsafe();
        FailsafeJob job = failsafeJob(failsafe, id);
        if (job != null && (!job.hasEnded() || job.isUnreported())) {
            return Client.object().put("state", job.hasEnded() ? "dirty" : "none");
        }
        if (failsafe != null && (cluster.isApplication() || !kind.equals("results"))) {
            return failsafe.patiently(id, () -> cluster.find(path(id), cluster.commitTimeout));
        }
        if (failsafe != null && failsafe.isDaemonAway()) {
            throw failsafe.unavailable("the submission of job " + id);
        }
        return failsafe == null && pending != null && pending.covers(id) ? findOrAssumeNone(id, isAtEnd) : cluster.find(path(id), cluster.commitTimeout);
    }

    /** Dirty or clean. */
    public boolean has(String id) throws IOException {
        if (endedEarlier.contains(id)) {
            return true;
        }
        JsonNode record = get(id, false);
        return is("dirty", id, record) || is("clean", id, record);
    }

    /** Flink asks for one state when a job has ended. */
    public boolean has(String id, String state) throws IOException {
        return is(state, id, get(id, true));
    }

    /** The same for an application that has just ended, so that an outage is no error. */
    boolean hasAtEnd(String id, String state) throws IOException {
        return is(state, id, findOrAssumeNone(id, true));
    }

    private boolean is(String state, String id, JsonNode record) throws IOException {
        if (!record.path("state").asText().equals(state)) {
            return false;
        }
        if (state.equals("clean") && isOfAnotherDeployment(record.path("result"))) {
            LOG.info("Holdfast: {} {} belongs to an earlier deployment and is deleted", kind, id);
            markClean(id, false);
            return false;
        }
        return true;
    }

    private boolean isOfAnotherDeployment(JsonNode result) {
        return storedFor != null && result.hasNonNull(STORED_FOR) && !result.path(STORED_FOR).asText().equals(storedFor);
    }

    /** The result if it is there and clean, else null. */
    public T clean(String id) throws IOException {
        JsonNode record = get(id, false);
        return record.path("state").asText().equals("clean") ? mapper.treeToValue(record.path("result"), type) : null;
    }

    public Set<T> dirty() throws IOException {
        return dirty(result -> {});
    }

    /** {@code check} throws for a result that would stop the dispatcher. */
    Set<T> dirty(Consumer<T> check) throws IOException {
        cluster.deployment.declare();
        if (pending != null && cluster.leadership() != null) {
            pending.reportJobs();
        }
        if (!endedEarlier.isEmpty()) {
            /* Another leader may have continued the job. */
            cluster.read(cluster.path + "/graphs").path("graphs").forEach(graph -> endedEarlier.remove(graph.path("id").asText()));
        }
        Set<T> results = new HashSet<>();
        for (JsonNode each : cluster.read(cluster.path + "/" + kind + "?state=dirty").path(kind)) {
            String id = each.path("id").asText();
            if (each.hasNonNull("quarantined")) {
                LOG.error("Holdfast: {} {} is quarantined, so its cleanup is not resumed: {}",
                        kind, id, each.path("quarantined").asText());
                continue;
            }
            try {
                T result = mapper.treeToValue(each.path("result"), type);
                check.accept(result);
                results.add(result);
                noteEnd(id);
            } catch (IOException | RuntimeException e) {
                LOG.error(
                        "Holdfast: {} {} cannot be read and is quarantined; the job has ended and is not restarted, but its cleanup is not "
                                + "resumed automatically. Other jobs are not affected",
                        kind, id, e);
                ObjectNode body = Cluster.reason("cannot be read by this Flink: " + e.getMessage());
                write(new Client.Call("POST", path(id) + "/quarantine").json(body), "quarantine of result " + id);
            }
        }
        return results;
    }
}
