package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;

import java.io.IOException;
import java.io.Serializable;
import java.util.concurrent.TimeUnit;

/**
 * A standby reads what a takeover reads, some times over: the JVM has initialized and compiled that code when it is needed.
 *
 * <p>All requests are GETs, and what was read is thrown away. What cannot be read is passed over, and nothing is set aside for it:
 * that is for who leads. What is large is passed over as well.
 */
final class Rehearsal {
    private static final int ROUNDS = 20;
    private static final int JOBS = 3;
    /** Between two rounds: Linux does not care for the priority of a JVM's threads. */
    private static final long BREATH_MILLIS = 10;
    /** Of one graph or one checkpoint object. */
    static final int SIZE_MAX = 2 * 1024 * 1024;
    private static final long BYTES_MAX = 32 * 1024 * 1024;
    private static final long NANOS_MAX = TimeUnit.SECONDS.toNanos(3);

    private final Cluster cluster;
    private final Warmup warmup;
    private int plans;
    private int checkpoints;
    private long bytes;
    private Exception unreadable;

    Rehearsal(Cluster cluster, Warmup warmup) {
        this.cluster = cluster;
        this.warmup = warmup;
    }

    /** Ends early when there is nothing to read, and by an exception when the daemon does not answer or there is other work. */
    void run() throws Exception {
        long end = System.nanoTime() + NANOS_MAX;
        int before = -1;
        for (int i = 0; i < ROUNDS && before < plans && bytes < BYTES_MAX && System.nanoTime() - end < 0; i++) {
            before = plans;
            read("applications");
            read("graphs");
            warmup.pause(BREATH_MILLIS);
        }
    }

    /** Whether it has read a checkpoint, and so all that a takeover reads. */
    boolean isComplete() {
        return checkpoints > 0;
    }

    private void read(String kind) throws Exception {
        PayloadStore<Serializable> store = new PayloadStore<>(cluster, kind);
        int left = JOBS;
        for (JsonNode each : warmup.waiting(store::list)) {
            if (left == 0) {
                return;
            }
            if (each.hasNonNull("quarantined") || each.path("size").asLong() > SIZE_MAX) {
                continue;
            }
            left--;
            String name = each.path("id").asText();
            Http.Answer answer = warmup.waiting(() -> store.download(name));
            bytes += answer.body.length;
            try {
                store.deserialize(name, answer);
                plans++;
                if (kind.equals("graphs")) {
                    readNewestCheckpoint(name);
                }
            } catch (HoldfastException e) {
                throw e;
            } catch (IOException | RuntimeException e) {
                unreadable = e;
            }
        }
    }

    private void readNewestCheckpoint(String job) throws Exception {
        Client.Call list = new Client.Call("GET", cluster.path + "/jobs/" + job + "/checkpoints");
        Http.Answer answer = warmup.waiting(() -> cluster.client.call(list, cluster.commitTimeout));
        bytes += answer.body.length;
        JsonNode entries = answer.json().path("checkpoints");
        JsonNode newest = entries.path(entries.size() - 1);
        if (CheckpointCodec.objectOf(newest).isEmpty()) {
            return;
        }
        Path object = new Path(CheckpointCodec.objectOf(newest));
        long size = object.getFileSystem().getFileStatus(object).getLen();
        if (size > SIZE_MAX) {
            throw new IOException(object + " has " + size + " bytes");
        }
        new CheckpointReader(cluster, JobID.fromHexString(job)).fromObject(newest);
        checkpoints++;
    }

    @Override
    public String toString() {
        return plans + " graphs and applications and " + checkpoints + " checkpoints read"
                + (unreadable == null ? "" : ", others skipped, such as " + unreadable);
    }
}
