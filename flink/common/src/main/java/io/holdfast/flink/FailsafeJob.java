package io.holdfast.flink;

import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;

/**
 * The writes of one job in failsafe mode, one at a time. Each is sent to the daemon or, if the daemon is unavailable, is confirmed by a
 * record. From the first record until its report, all writes of the job use records, so the daemon receives them in order.
 */
final class FailsafeJob {
    private static final Logger LOG = LoggerFactory.getLogger(FailsafeJob.class);
    /** A report subsumes nothing, and the daemon lists fewer than 1,000 checkpoints. */
    static final int RETAINED_MAX = 400;

    /** The ordinary request. */
    interface Request {
        JsonNode send(Duration timeout) throws IOException;
    }

    final String id;
    /** The daemon's name of the run. */
    volatile String run;
    private final Failsafe mode;
    private volatile boolean isUnreported;
    private volatile boolean mayHaveEnded;
    private volatile boolean hasEnded;

    /* Under this object's lock. */
    /** Confirmed, and not acknowledged by the daemon. */
    private TreeMap<Long, ObjectNode> checkpoints = new TreeMap<>();
    private ObjectNode result;
    private long nextId;
    /** The checkpoints that the daemon may list, so that their files must stay. */
    private final Set<Long> sent = new HashSet<>();
    private final List<FailsafeDirectory.Name> written = new ArrayList<>();

    FailsafeJob(Failsafe mode, String id, String run) {
        this.mode = mode;
        this.id = id;
        this.run = run;
    }

    boolean isUnreported() {
        return isUnreported;
    }

    boolean mayHaveEnded() {
        return mayHaveEnded;
    }

    boolean hasEnded() {
        return hasEnded;
    }

    private boolean usesDaemon() {
        return !isUnreported && !mode.isDaemonAway();
    }

    /** Null: the daemon is unavailable, and may still apply the request. */
    private JsonNode tryDaemon(Request request) throws IOException {
        return tryDaemon(request, mode.patience);
    }

    private JsonNode tryDaemon(Request request, Duration patience) throws IOException {
        try {
            JsonNode answer = request.send(patience);
            nextId = Math.max(nextId, answer.path("to").asLong() + 1);
            return answer;
        } catch (HoldfastException e) {
            if (!e.isTransient() || mode.isClosed()) {
                throw e;
            }
            isUnreported = true; /* a record follows, and the mode must not seem to end before it */
            mode.daemonFailed(e);
            return null;
        }
    }

    /**
     * Returns the daemon's response to the commit {@code body}. After a record, the response has "dropped" instead of "subsumed":
     * the IDs of the surplus checkpoints that the daemon has never received. {@code unused} is the job's lowest unused ID.
     */
    synchronized JsonNode commit(ObjectNode body, long unused, Request request) throws IOException {
        long checkpoint = body.path("id").asLong();
        boolean isSent = usesDaemon();
        JsonNode answer = isSent ? tryDaemon(request) : null;
        if (answer != null) {
            return answer;
        }
        /* Later checkpoints can use the files in a restored snapshot's directory. */
        if (isSent || CheckpointCodec.isRestored(body)) {
            sent.add(checkpoint);
        }
        TreeMap<Long, ObjectNode> next = new TreeMap<>(checkpoints);
        next.put(checkpoint, body.deepCopy().remove(List.of("num_retained", "discarded", "reserve")));
        List<Long> dropped = new ArrayList<>(next.keySet()).subList(0, Math.max(0, next.size() - body.path("num_retained").asInt()));
        dropped.removeAll(sent);
        dropped.forEach(next::remove);
        ObjectNode recorded = takeIds(Math.max(unused, checkpoint + 1), body.path("reserve").asInt()).put("keep_from", 0);
        dropped.forEach(recorded.putArray("dropped")::add);
        confirm(next, result);
        return recorded;
    }

    synchronized JsonNode reserve(long unused, int count, Request request) throws IOException {
        JsonNode answer = usesDaemon() ? tryDaemon(request) : null;
        if (answer == null) {
            answer = takeIds(unused, count);
            confirm(checkpoints, result);
        }
        return answer;
    }

    synchronized void raise(long to, Request request) throws IOException {
        nextId = Math.max(nextId, to);
        if (!usesDaemon() || tryDaemon(request) == null) {
            confirm(checkpoints, result);
        }
    }

    /** {@code shortened} is a form of the result that the daemon never rejects. */
    synchronized void end(ObjectNode shortened, Request request) throws IOException {
        mayHaveEnded = true;
        if (!usesDaemon() || tryDaemon(request, Collections.min(List.of(mode.patience, PendingResults.PATIENCE))) == null) {
            confirm(checkpoints, shortened);
        }
        hasEnded = true;
    }

    private ObjectNode takeIds(long unused, int count) {
        long from = Math.max(nextId, unused);
        nextId = from + count;
        return count == 0 ? Client.object() : Client.object().put("from", from).put("to", nextId - 1);
    }

    private FailsafeRecord record(TreeMap<Long, ObjectNode> entries, ObjectNode end) {
        return new FailsafeRecord(id, run, nextId, entries.values(), end, mode.cluster.recovery.savepointOf(id), mode.activeMillis())
                .ofStore(mode.cluster.submissions.storeId());
    }

    /** Stores the new state in a record or, if the storage fails, in the daemon. No failure is definite, because a record can arrive late. */
    private void confirm(TreeMap<Long, ObjectNode> entries, ObjectNode end) throws HoldfastException {
        long deadline = System.nanoTime() + mode.cluster.commitTimeout.toNanos();
        for (Backoff pause = new Backoff(20, 500); ; pause.sleep()) {
            try {
                FailsafeDirectory.Name name = mode.beginRecord(id, () -> isUnreported = true);
                written.add(name);
                mode.directory.write(name, record(entries, end));
                mode.checkMarkers();
                checkpoints = entries;
                result = end;
                deleteRecords(written.size() - 1);
                return;
            } catch (IOException | RuntimeException e) {
                if (!mode.isClosed() && tryReport(entries, end)) {
                    return;
                }
                if (mode.isClosed() || System.nanoTime() - deadline >= 0 || Thread.currentThread().isInterrupted()) {
                    throw new HoldfastException("UNKNOWN", true, "neither holdfastd nor " + mode.directory.path + " has confirmed a write of job "
                            + id + ": " + e, e);
                }
            }
        }
    }

    private void deleteRecords(int oldest) {
        List<FailsafeDirectory.Name> names = written.subList(0, oldest);
        mode.directory.delete(names);
        names.clear();
    }

    private boolean tryReport(TreeMap<Long, ObjectNode> entries, ObjectNode end) {
        try {
            report(entries, end);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** A first write without the lock shows that the daemon is back, so a long outage delays no checkpoint. */
    void report() throws IOException {
        FailsafeRecord probe;
        synchronized (this) {
            probe = record(checkpoints, result);
        }
        probe.sendCounter(mode.cluster, mode::send);
        synchronized (this) {
            if (isUnreported) {
                report(checkpoints, result);
            }
        }
    }

    private void report(TreeMap<Long, ObjectNode> entries, ObjectNode end) throws IOException {
        FailsafeRecord record = record(entries, end);
        record.sendCounter(mode.cluster, mode::send);
        sent.addAll(entries.keySet());
        record.sendRest(mode.cluster, mode::send);
        LOG.info("Holdfast: reported a record of failsafe mode: {}", record);
        checkpoints = new TreeMap<>();
        result = null;
        sent.clear();
        isUnreported = false;
        deleteRecords(written.size());
    }
}
