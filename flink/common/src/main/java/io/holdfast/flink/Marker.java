package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.flink.util.function.SupplierWithException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * The ConfigMap that shows the Flink Kubernetes Operator that a cluster has HA metadata. The operator reads it before a
 * last-state upgrade or a rollback, and deletes it to discard the metadata. Only clusters with
 * {@link OperatorSettings#usesMarker} have one.
 *
 * <p>A background thread writes it, so neither a checkpoint nor a failover waits for the API server. Each leader writes it
 * once, which changes its resourceVersion. A write reads that version, confirms the leadership with the daemon, and is
 * conditional on the version. A replaced leader therefore cannot undo its successor's write.
 */
final class Marker {
    private static final Logger LOG = LoggerFactory.getLogger(Marker.class);
    private static final String LABEL = "holdfast.io/marker";
    /** The operator looks for the prefix "checkpointID-". */
    private static final String CHECKPOINT_KEY = "checkpointID-holdfast";
    private static final String REMEDY =
            "Check that the API server is reachable, and that the JobManager's service account may get, create, update and delete ConfigMaps";
    private static final Duration REMOVAL_TIME = Duration.ofSeconds(5);
    private static final long PAUSE_MIN_MS = 250;
    private static final long PAUSE_MAX_MS = 60_000;

    private enum Form { ABSENT, WITHOUT_CHECKPOINT, WITH_CHECKPOINT }

    /** Tests replace it. */
    volatile SupplierWithException<KubernetesApi, IOException> api = () -> KubernetesApi.ofPod(System.getenv());
    private final Cluster cluster;
    private final OperatorSettings operator;
    /** The application's jobs that a last-state deployment can resume, and whether each has a checkpoint. */
    private final Map<JobID, Boolean> jobs = new HashMap<>();
    private Leadership under;
    /** Null: leave the ConfigMap as it is. */
    private Form wanted;
    /** Null: unknown. */
    private Form written;
    private boolean isWriting;

    Marker(Cluster cluster) {
        this.cluster = cluster;
        this.operator = cluster.operator;
    }

    /** The operator requires the suffix "-config-map". Flink's own names have "cluster" or a job ID before it. */
    private String name() {
        return operator.name + "-holdfast-config-map";
    }

    private String collection() {
        return "/api/v1/namespaces/" + Cluster.encode(operator.namespace) + "/configmaps";
    }

    private String path() {
        return collection() + "/" + Cluster.encode(name());
    }

    @Override
    public String toString() {
        return "marker ConfigMap " + operator.namespace + "/" + name();
    }

    /** Null: the leadership has ended. A session cluster always has a marker, so its jobs cause no requests. */
    synchronized void leadership(Leadership next) {
        if (!operator.usesMarker) {
            if (next != null && !operator.uid.isEmpty()) {
                LOG.warn("Holdfast: the Flink Kubernetes Operator cannot see this cluster's HA metadata, so it cannot roll back, or "
                        + "upgrade a job whose JobManager is down. Set high-availability.type: {}", OperatorSettings.HA_TYPE);
            }
            return;
        }
        under = next;
        jobs.clear();
        written = null;
        want(next == null || cluster.isApplication() ? null : Form.WITHOUT_CHECKPOINT);
    }

    /**
     * A job that still has to restore its savepoint gets no marker: the operator would redeploy it without the savepoint.
     * If the operator expected a checkpoint and there is none, the marker stays, so that a redeployment fails too.
     */
    synchronized void jobStarts(JobState job, boolean hasCheckpoint) {
        if (!follows(job.fence) || (!hasCheckpoint && operator.isLastState())) {
            return;
        }
        if (hasCheckpoint || !operator.hasSavepointPath()) {
            jobs.put(job.job, hasCheckpoint);
        }
        wantJobs();
    }

    synchronized void checkpointStored(JobState job) {
        if (follows(job.fence) && !Boolean.TRUE.equals(jobs.put(job.job, true))) {
            wantJobs();
        }
    }

    /** Call after the job's HA metadata was deleted under {@code fence}. */
    synchronized void jobEnded(JobID job, Leadership fence) {
        if (follows(fence)) {
            jobs.remove(job);
            wantJobs();
            awaitWritten(REMOVAL_TIME);
        }
    }

    /** Call after all HA metadata was deleted under {@code fence}. */
    synchronized void clusterEnded(Leadership fence) {
        if (under != null && under.same(fence)) {
            want(Form.ABSENT);
            awaitWritten(REMOVAL_TIME);
        }
    }

    private boolean follows(Leadership fence) {
        return under != null && under.same(fence) && cluster.isApplication();
    }

    private void wantJobs() {
        want(jobs.isEmpty() ? Form.ABSENT : jobs.containsValue(true) ? Form.WITH_CHECKPOINT : Form.WITHOUT_CHECKPOINT);
    }

    private void want(Form form) {
        wanted = form;
        notifyAll();
        if (isPending() && !isWriting) {
            isWriting = true;
            Cluster.threads("holdfast-marker").newThread(this::writeUntilCurrent).start();
        }
    }

    private boolean isPending() {
        return wanted != null && wanted != written;
    }

    /** False: the write is still being retried. */
    synchronized boolean awaitWritten(Duration limit) {
        long deadline = System.nanoTime() + limit.toNanos();
        try {
            while (isPending() && deadline - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return !isPending();
    }

    private void writeUntilCurrent() {
        for (long pause = PAUSE_MIN_MS; ; ) {
            Form form;
            Leadership fence;
            synchronized (this) {
                isWriting = isPending();
                if (!isWriting) {
                    return;
                }
                form = wanted;
                fence = under;
                written = null; /* a write that fails may still take effect */
            }
            boolean isDone = tryWrite(form, fence);
            synchronized (this) {
                if (isDone && fence.same(under)) {
                    written = form;
                    notifyAll();
                } else if (form == wanted && fence.same(under)) {
                    pause(pause);
                }
            }
            pause = isDone ? PAUSE_MIN_MS : Math.min(2 * pause, PAUSE_MAX_MS);
        }
    }

    /** Ends early if something else is wanted. */
    private void pause(long ms) {
        try {
            wait(ms);
        } catch (InterruptedException e) {
            LOG.debug("Holdfast: the writer of {} was interrupted", this);
        }
    }

    private boolean tryWrite(Form form, Leadership fence) {
        try (KubernetesApi server = api.get()) {
            return write(server, form, fence);
        } catch (KubernetesApi.Conflict | HoldfastException e) {
            LOG.info("Holdfast: the update of {} is retried: {}", this, e.getMessage());
        } catch (IOException | RuntimeException e) {
            LOG.error("Holdfast: cannot update {}, retrying: {}. Jobs are not affected, but the operator needs the marker for last-state "
                    + "upgrades and rollbacks. {}", this, e, REMEDY);
        }
        return false;
    }

    /** Null: it does not exist. */
    private ObjectNode read(KubernetesApi server) throws IOException {
        try {
            return (ObjectNode) server.get(path());
        } catch (KubernetesApi.NotFound e) {
            return null;
        }
    }

    /** False: another JobManager leads. */
    private boolean write(KubernetesApi server, Form form, Leadership fence) throws IOException {
        ObjectNode found = read(server);
        if (found == null && form == Form.ABSENT) {
            return true;
        }
        if (found != null && !found.path("metadata").path("labels").has(LABEL)) {
            throw new IOException("it exists without the label " + LABEL + "=true, so it is not changed; add the label or delete it");
        }
        if (!cluster.read(cluster.path + "/leader").path("leader_session").asText().equals(fence.leaderSession.toString())) {
            return false;
        }
        if (form == Form.ABSENT) {
            ObjectNode options = Client.object().put("apiVersion", "v1").put("kind", "DeleteOptions");
            options.putObject("preconditions")
                    .put("uid", found.path("metadata").path("uid").asText())
                    .put("resourceVersion", found.path("metadata").path("resourceVersion").asText());
            try {
                server.send("DELETE", path(), options);
            } catch (KubernetesApi.NotFound e) {
                LOG.debug("Holdfast: the operator has already deleted {}", this);
            }
        } else if (found == null) {
            server.send("POST", collection(), filled(Client.object(), form, fence));
        } else {
            server.send("PUT", path(), filled(found, form, fence));
        }
        LOG.info("Holdfast: {} is {}", this,
                form == Form.ABSENT ? "deleted" : form == Form.WITH_CHECKPOINT ? "written, with a checkpoint" : "written");
        return true;
    }

    private static ObjectNode member(ObjectNode parent, String name) {
        return parent.path(name).isObject() ? (ObjectNode) parent.get(name) : parent.putObject(name);
    }

    /** Keeps the resourceVersion, and the labels and annotations of other tools. */
    private ObjectNode filled(ObjectNode map, Form form, Leadership fence) {
        ObjectNode metadata = member(map.put("apiVersion", "v1").put("kind", "ConfigMap"), "metadata").put("name", name());
        member(metadata, "labels").put("app", operator.name).put("type", "flink-native-kubernetes").put(LABEL, "true")
                .put("configmap-type", "high-availability"); /* operators up to 1.10 select HA ConfigMaps by this label */
        if (!operator.uid.isEmpty()) {
            metadata.putArray("ownerReferences").addObject().put("apiVersion", "flink.apache.org/v1beta1").put("kind", "FlinkDeployment")
                    .put("name", operator.name).put("uid", operator.uid);
        }
        ObjectNode data = map.putObject("data").put("cluster", cluster.label).put("leader", fence.leaderSession.toString());
        if (form == Form.WITH_CHECKPOINT) {
            data.put(CHECKPOINT_KEY, "The checkpoint pointers are stored in Holdfast.");
        }
        return map;
    }

    /** Only the API server's own "not found" counts as absent. Fails if there is no clear response within the commit timeout. */
    boolean exists() throws IOException {
        long deadline = System.nanoTime() + cluster.commitTimeout.toNanos();
        for (;;) {
            try (KubernetesApi server = api.get()) {
                ObjectNode found = read(server);
                return found != null && !found.path("metadata").hasNonNull("deletionTimestamp");
            } catch (IOException | RuntimeException e) {
                if (e instanceof KubernetesApi.Refused || System.nanoTime() - deadline > 0 || Thread.currentThread().isInterrupted()) {
                    throw new IOException(
                            "Holdfast: cannot read " + this + ", which shows whether the operator has discarded the previous deployment's "
                                    + "state: " + e + ". The state is kept, and the next start retries. " + REMEDY, e);
                }
            }
            Client.sleep(PAUSE_MIN_MS);
        }
    }
}
