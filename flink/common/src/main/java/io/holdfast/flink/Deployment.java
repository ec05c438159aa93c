package io.holdfast.flink;

import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.PipelineOptionsInternal;
import org.apache.flink.runtime.highavailability.JobResultStoreOptions;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Locale;
import java.util.UUID;

/**
 * Tells the daemon which deployment of an application this JobManager belongs to, so that it quarantines the jobs of an
 * earlier deployment. The Flink Kubernetes Operator deletes old job graphs before each deployment, but only in ConfigMaps
 * and ZooKeeper.
 *
 * <p>Two settings identify a deployment: the configured job ID, and job-result-store.storage-path, which the operator
 * changes each time. If the operator has deleted the {@link Marker}, the earlier deployment's data moves to the trash.
 */
final class Deployment {
    private static final Logger LOG = LoggerFactory.getLogger(Deployment.class);
    private static final Duration LOOKUP_TIME = Duration.ofSeconds(5);

    private final Cluster cluster;
    private final ObjectNode identity = Client.object();
    private Leadership declaredUnder;
    /** The daemon's time of the cluster's latest deletion, or 0. */
    private volatile long deletedMs;

    /** Reads the settings now: Flink later writes a derived job ID into the same configuration. */
    Deployment(Cluster cluster) {
        this.cluster = cluster;
        Configuration configuration = cluster.configuration;
        configuration.getOptional(PipelineOptionsInternal.PIPELINE_FIXED_JOB_ID)
                .map(job -> job.toLowerCase(Locale.ROOT))
                .filter(job -> job.matches("[0-9a-f]{32}"))
                .ifPresent(job -> identity.put("job", job));
        /* A hash, because the URI can be long and can contain credentials. */
        configuration.getOptional(JobResultStoreOptions.STORAGE_PATH)
                .ifPresent(path -> identity.put("id", UUID.nameUUIDFromBytes(path.getBytes(StandardCharsets.UTF_8)).toString()));
    }

    /** Adds to an application's waiting result what {@link #isOwn} compares. */
    ObjectNode sign(ObjectNode result) {
        return result.put("deployment", identity.toString()).put("opened_ms", cluster.openedMs);
    }

    /**
     * A deployment after the cluster's deletion can have the same identity, and its application the same ID. A cluster with a session cannot
     * be deleted, so the session's start can stand for the application's end, and both times are from the daemon's clock.
     */
    boolean isOwn(JsonNode result) {
        return result.path("deployment").asText().equals(identity.toString())
                && deletedMs <= result.path("opened_ms").asLong(result.path("ended_ms").asLong());
    }

    /** Call before listing anything that the dispatcher recovers. One request per leadership; none in a session cluster. */
    synchronized void declare() throws IOException {
        if (!cluster.isApplication()) {
            return;
        }
        Leadership now = cluster.requireLeadership("deployment");
        if (declaredUnder != null && declaredUnder.same(now)) {
            return;
        }
        /* An earlier deployment's job must not be quarantined as unfinished if it has ended. */
        cluster.pending.reportJobsOrFail();
        try {
            JsonNode answer = cluster.operator.usesMarker ? putWithMarker(now) : put(identity, now);
            deletedMs = answer.path("deleted_ms").asLong();
            if (answer.path("trash").isTextual()) {
                LOG.warn("Holdfast: the operator has deleted {}, so the HA data of the previous deployment is in the trash. To move it to "
                        + "a quarantine, run: holdfast clusters undo {}", cluster.marker, answer.get("trash").asText());
            }
            if (answer.path("quarantine").isTextual()) {
                report(answer.get("quarantine").asText());
            }
        } catch (HoldfastException e) {
            if (!e.is("NOT_FOUND")) {
                throw e;
            }
            LOG.warn("Holdfast: this holdfastd is older than the plugin and cannot tell deployments apart. All stored jobs are "
                    + "recovered, including those of an earlier deployment. Upgrade holdfastd");
        }
        declaredUnder = now;
    }

    private JsonNode put(ObjectNode body, Leadership now) throws IOException {
        Client.Call call = new Client.Call("PUT", cluster.path + "/deployment").json(body).fenced(now);
        return cluster.write(call, cluster.commitTimeout, "deployment").json();
    }

    /** The marker is read only if the daemon's decision depends on it, so a failover does not need the API server. */
    private JsonNode putWithMarker(Leadership now) throws IOException {
        try {
            return put(identity.deepCopy().put("marker", cluster.operator.isLastState() ? "present" : "unchecked"), now);
        } catch (HoldfastException e) {
            if (e.is("CONFLICT")) {
                return put(identity.deepCopy().put("marker", cluster.marker.exists() ? "present" : "missing"), now);
            }
            if (!e.is("INVALID")) {
                throw e;
            }
            LOG.warn("Holdfast: this holdfastd is older than the plugin and keeps HA data that the operator has discarded. A job with a "
                    + "fixed ID resumes from its latest checkpoint, even in a stateless or savepoint upgrade. Upgrade holdfastd");
            return put(identity, now);
        }
    }

    private JsonNode quarantines(Duration timeout) throws IOException {
        return cluster.find(cluster.path + "/quarantines", timeout).path("quarantines");
    }

    private void report(String id) throws IOException {
        for (JsonNode quarantine : quarantines(cluster.commitTimeout)) {
            if (quarantine.path("id").asText().equals(id)) {
                quarantine.path("jobs").forEach(job -> report(id, job.path("id").asText(), job.path("state").asText()));
            }
        }
    }

    private void report(String quarantine, String job, String state) {
        if (state.equals("ending") || state.equals("ended")) {
            LOG.warn("Holdfast: job {} ended in an earlier deployment. Its remaining HA data is quarantined as {}", job, quarantine);
        } else if (job.equals(identity.path("job").asText()) && cluster.operator.isLastState()) {
            LOG.info("Holdfast: last-state deployment: job {} resumes from its latest checkpoint with the graph that main() submits", job);
        } else if (job.equals(identity.path("job").asText()) || !identity.has("job")) {
            LOG.warn(
                    "Holdfast: the graph of job {} belongs to an earlier deployment and is quarantined as {}. If main() submits this "
                            + "job ID, the new graph resumes from the job's checkpoints, and a configured savepoint path is ignored. To "
                            + "start from a savepoint or without state, use a new job ID",
                    job, quarantine);
        } else {
            LOG.error(
                    "Holdfast: job {} belongs to an earlier deployment and is quarantined as {}; this deployment runs job {}. The "
                            + "checkpoints and JARs of the quarantined job are kept. To resume it, redeploy with "
                            + "$internal.pipeline.job-id: {}. To inspect or delete it, use `holdfast clusters show` or `holdfast clusters "
                            + "discard`",
                    job, quarantine, identity.path("job").asText(), job);
        }
    }

    /** Whether a quarantine has the job or application {@code id}. True if the daemon cannot be asked. */
    boolean mayBeQuarantined(String id) {
        try {
            for (JsonNode quarantine : quarantines(LOOKUP_TIME)) {
                if (contains(quarantine.path("graphs"), id) || contains(quarantine.path("applications"), id)) {
                    return true;
                }
            }
            return false;
        } catch (IOException e) {
            LOG.warn("Holdfast: the JARs of {} are kept, because the quarantines could not be checked: {}", id, e.toString());
            return true;
        }
    }

    private static boolean contains(JsonNode ids, String id) {
        for (JsonNode each : ids) {
            if (each.asText().equals(id)) {
                return true;
            }
        }
        return false;
    }
}
