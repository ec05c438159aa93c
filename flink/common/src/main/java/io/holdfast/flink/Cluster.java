package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.DeploymentOptions;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.configuration.IllegalConfigurationException;
import org.apache.flink.configuration.JobManagerOptions;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.MissingNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What the parts of the plugin share in one process: settings, the client, and the present leadership. Making one does
 * no I/O and starts no thread, because TaskManagers and the CLI make one too.
 */
public final class Cluster {
    private static final Logger LOG = LoggerFactory.getLogger(Cluster.class);
    private static final Duration COMMIT_MAX = Duration.ofSeconds(20);
    /** Flink's default heartbeat.timeout is 50 s: a job whose task fails meanwhile waits for its coordinator. */
    private static final Duration HOLD_MAX = Duration.ofSeconds(40);
    /** How long a write is tried after its leadership has ended. Flink has suspended its jobs by then. */
    private static final Duration AFTER_LEADERSHIP = Duration.ofSeconds(1);
    /** As Flink's own for a fatal error. */
    private static final int FATAL_EXIT_CODE = 2;
    private static final Duration OWNER_PATIENCE = Duration.ofSeconds(15);
    private static final Duration PREPARATION_TIME = Duration.ofSeconds(2);
    private static final String ENTRYPOINT = "org.apache.flink.runtime.entrypoint.ClusterEntrypoint";
    private static final int REASON_MAX = 900;
    /* Names under which leaders publish their addresses. TaskManagers and clients ask for them. */
    static final String RESOURCE_MANAGER = "resource_manager";
    static final String DISPATCHER = "dispatcher";
    static final String REST_SERVER = "rest_server";
    static final String JOB_MASTER = "job-"; /* and the job's id */

    final Configuration configuration;
    final Client client;
    final String path;
    /** namespace/name */
    final String label;
    final Duration sessionTimeout;
    final Duration lostNodeTimeout;
    final Duration commitTimeout;
    final boolean allowOlder;
    /** When the daemon's metadata store was created, restored or copied. 0: the daemon is too old to report it. */
    volatile long storeMadeMs;
    /** When the daemon opened the latest session, by its clock. */
    volatile long openedMs;
    final boolean usesFailsafe;
    final LeaderWatch watch;
    final OperatorSettings operator;
    final Marker marker;
    final Deployment deployment;
    final Recovery recovery;
    final Warmup warmup;
    final SubmissionRecords submissions = new SubmissionRecords(this);
    final PendingResults pending = new PendingResults(this);
    final ApplicationEnd applicationEnd = new ApplicationEnd(this);
    /** Ends the process without shutdown hooks. Tests replace it. */
    volatile Runnable halt = () -> Runtime.getRuntime().halt(FATAL_EXIT_CODE);
    private volatile Leadership leadership;
    private volatile long leadershipChangedNanos;
    /** The last one. Who leads or has led has one. */
    private volatile ElectionDriver election;
    private final Object ownerLock = new Object();
    private Owner owner;
    private volatile boolean jarsAreNeeded;

    static String jobMaster(JobID job) {
        return JOB_MASTER + job.toHexString();
    }

    public Cluster(Configuration configuration) {
        this.configuration = configuration;
        String told = String.join(",", configuration.getOptional(HoldfastOptions.ENDPOINTS).orElse(List.of()));
        List<String> endpoints = Stream.of(told.split("[,\\s]+")).filter(each -> !each.isEmpty()).collect(Collectors.toList());
        if (endpoints.isEmpty()) {
            throw new IllegalConfigurationException(
                    "holdfast.endpoints is not set: specify at least one holdfastd address as http://host:port");
        }
        String id = configuration.get(HighAvailabilityOptions.HA_CLUSTER_ID);
        String name = id.startsWith("/") ? id.substring(1) : id;
        if (name.isEmpty() || name.contains("/")) {
            throw new IllegalConfigurationException(
                    "high-availability.cluster-id: '" + id + "' must be a single name without '/' (one leading '/' is allowed)");
        }
        Security security = new Security(configuration);
        try {
            this.client = new Client(endpoints, configuration.get(HoldfastOptions.REQUEST_TIMEOUT), security);
        } catch (IllegalArgumentException e) {
            throw new IllegalConfigurationException(HoldfastOptions.ENDPOINTS.key() + ": " + e.getMessage(), e);
        }
        this.path = "/v1/clusters/" + encode(configuration.get(HoldfastOptions.NAMESPACE)) + "/" + encode(name);
        this.label = configuration.get(HoldfastOptions.NAMESPACE) + "/" + name;
        this.sessionTimeout = configuration.get(HoldfastOptions.SESSION_TIMEOUT);
        this.lostNodeTimeout = configuration.get(HoldfastOptions.LOST_NODE_TIMEOUT);
        if (!lostNodeTimeout.isZero() && lostNodeTimeout.compareTo(Duration.ofSeconds(1)) < 0) {
            throw new IllegalConfigurationException(
                    "holdfast.lost-node.timeout: " + lostNodeTimeout.toMillis() + " ms is too short to tell a lost node from a few "
                            + "lost packets: set at least 1 s, or 0 to disable lost-node detection");
        }
        this.commitTimeout = configuration.get(HoldfastOptions.COMMIT_TIMEOUT);
        if (commitTimeout.compareTo(COMMIT_MAX) > 0 || commitTimeout.isNegative() || commitTimeout.isZero()) {
            throw new IllegalConfigurationException(
                    "holdfast.commit.timeout: " + commitTimeout.toMillis() + " ms must be more than 0 and at most "
                            + COMMIT_MAX.toMillis() + " ms, because a commit blocks the job's checkpoint coordinator");
        }
        this.allowOlder = configuration.get(HoldfastOptions.ALLOW_OLDER);
        this.usesFailsafe = configuration.get(HoldfastOptions.FAILSAFE);
        this.watch = new LeaderWatch(this);
        this.operator = new OperatorSettings(configuration, name);
        this.marker = new Marker(this);
        this.deployment = new Deployment(this);
        this.recovery = new Recovery(this);
        this.warmup = new Warmup(this);
    }

    /**
     * For the HA services. In a JobManager, the owner lookup and the first connection run while Flink starts its other services.
     * TaskManagers create HA services too, and only the caller tells them apart.
     */
    static Cluster ofServices(Configuration configuration) {
        Cluster cluster = new Cluster(configuration);
        if (StackWalker.getInstance().walk(frames -> frames.anyMatch(frame -> frame.getClassName().equals(ENTRYPOINT)))) {
            threads("holdfast-prepare").newThread(cluster::prepareElection).start();
        }
        return cluster;
    }

    private void prepareElection() {
        try {
            owner();
            find(path + "/leader", PREPARATION_TIME);
        } catch (IOException | RuntimeException e) {
            LOG.debug("Holdfast: the election could not be prepared: {}", e.toString());
        }
    }

    /** Threads that do not keep the process alive. */
    static ThreadFactory threads(String name) {
        return runnable -> {
            Thread thread = new Thread(runnable, name);
            thread.setDaemon(true);
            return thread;
        };
    }

    /** Has at most so many threads, and none while there is nothing to do. */
    static ExecutorService pool(int most, ThreadFactory threads) {
        ThreadPoolExecutor pool = new ThreadPoolExecutor(most, most, 10, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), threads);
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }

    static String encode(String name) {
        return URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");
    }

    String holder() {
        String address = configuration.getOptional(JobManagerOptions.ADDRESS).orElse("localhost")
                + ":" + configuration.get(JobManagerOptions.PORT);
        return Owner.holder(address, System.getenv(), ProcessHandle.current().pid());
    }

    /** Looked for when it is first needed, which takes a while. */
    Owner owner() {
        synchronized (ownerLock) {
            if (owner == null) {
                owner = Owner.find(configuration, System.getenv(), OWNER_PATIENCE, operator.usesMarker ? operator.owner() : Owner.NONE);
            }
            return owner;
        }
    }

    Leadership leadership() {
        return leadership;
    }

    void leadership(Leadership next) {
        leadershipChangedNanos = System.nanoTime();
        marker.leadership(next);
        leadership = next;
        if (next != null) {
            warmup.end();
            if (warmup.isWarm()) {
                recovery.readGraphsAhead(next);
            }
        }
        watch.apply();
    }

    /** Null: this process does not lead in that mode. */
    Failsafe failsafe() {
        Leadership now = leadership;
        return now == null ? null : now.failsafe;
    }

    /** The present leadership, for a store object that is made under it. */
    Leadership requireLeadership(String what) throws HoldfastException {
        Leadership now = leadership;
        if (now == null) {
            throw new HoldfastException("FENCED", false, what + ": this process does not hold the leadership", null);
        }
        return now;
    }

    /** For a failure that Flink's orderly shutdown would make worse. The JobManager's supervisor starts it again. */
    void exit(String reason) {
        LOG.error("Holdfast: this JobManager exits: {}", reason);
        halt.run();
    }

    /**
     * A fenced write. A refusal as fenced is logged, and ends the leadership it was written under.
     *
     * <p>Retries stop shortly after that leadership has ended. A JobMaster that waits for a write frees its slots late, when the
     * next leader may run tasks in them, and Flink does not fence that message.
     */
    Http.Answer write(Client.Call call, Duration timeout, String what) throws HoldfastException {
        if (call.fence.failsafe != null) {
            call.fence.failsafe.requireReported(call);
        }
        pending.sendBefore(call);
        return send(call, timeout, what);
    }

    /** The same without first reporting the records of failsafe mode, or a waiting result. */
    Http.Answer send(Client.Call call, Duration timeout, String what) throws HoldfastException {
        long begun = System.nanoTime();
        try {
            return client.call(call, () -> {
                long leads = call.fence.same(leadership)
                        ? System.nanoTime() + election.left().toNanos() - begun : Math.max(0, leadershipChangedNanos - begun);
                return begun + Math.min(timeout.toNanos(), leads + AFTER_LEADERSHIP.toNanos());
            });
        } catch (HoldfastException e) {
            if (e.is("FENCED")) {
                LOG.warn("Holdfast: write refused as fenced: {}", what);
                election.fenced(call.sentUnder);
                if (call.fence.failsafe != null && !call.fence.failsafe.isClosed()) {
                    throw new HoldfastException("UNAVAILABLE", true, what + ": the session has expired, and the leadership is about to resume", e);
                }
            }
            throw e;
        }
    }

    /**
     * How long a checkpoint's commit is tried. By default until the leadership has ended: one checkpoint that
     * fails before that restarts a job, because execution.checkpointing.tolerable-failed-checkpoints is 0.
     */
    Duration checkpointTimeout() {
        if (configuration.getOptional(HoldfastOptions.COMMIT_TIMEOUT).isPresent()) {
            return commitTimeout;
        }
        Duration left = election.left().plus(AFTER_LEADERSHIP);
        Duration most = left.compareTo(HOLD_MAX) < 0 ? left : HOLD_MAX;
        return most.compareTo(commitTimeout) > 0 ? most : commitTimeout;
    }

    JsonNode read(String from) throws IOException {
        return client.call(new Client.Call("GET", from), commitTimeout).json();
    }

    /** Like {@link #read}, but what is not there is a missing node. */
    JsonNode find(String from, Duration timeout) throws IOException {
        try {
            return client.call(new Client.Call("GET", from), timeout).json();
        } catch (HoldfastException e) {
            if (e.is("NOT_FOUND")) {
                return MissingNode.getInstance();
            }
            throw e;
        }
    }

    /**
     * A deletion for an ended job. Null: the leadership has ended, so the job's result leaves the deletion to the next leader. That must
     * not be a failure, because a stopping dispatcher never repeats the step, and the next dispatcher of this process would wait forever.
     */
    Http.Answer cleanUpUnder(Leadership under, String target, String what) throws HoldfastException {
        try {
            if (under != null && under.same(leadership)) {
                return write(new Client.Call("DELETE", target).fenced(under), checkpointTimeout(), what);
            }
        } catch (HoldfastException e) {
            if (under.same(leadership) && !e.is("FENCED")) {
                throw e;
            }
        }
        LOG.warn("Holdfast: the {} is left to the next leader", what);
        return null;
    }

    /** Deletes a job's HA data, or with "" the cluster's. Without the leadership there is nothing we may delete. */
    Http.Answer cleanUp(String below) throws IOException {
        return write(
                new Client.Call("DELETE", path + below).fenced(requireLeadership("clean-up")), commitTimeout,
                "clean-up of " + path + below);
    }

    /** Fails without the leadership: Flink deletes the job jars only when the data that need them are gone. */
    public void cleanUpAll() throws Exception {
        if (!applicationEnd.completeCleanups(recovery.leftCleanups())) {
            jarsAreNeeded = true;
            return;
        }
        Leadership fence = leadership;
        boolean keepsJobs = recovery.keepInTrash();
        jarsAreNeeded = keepsJobs;
        cleanUp("");
        if (!keepsJobs) {
            marker.clusterEnded(fence);
        }
        jarsAreNeeded |= hasFormerOwners();
    }

    private boolean hasFormerOwners() {
        try {
            return find(path, commitTimeout).path("quarantines").asInt() > 0;
        } catch (IOException e) {
            return true;
        }
    }

    /** After the clean-up of all data: whether jobs are left that {@code holdfast clusters} can bring back. */
    boolean jarsAreNeeded() {
        return jarsAreNeeded;
    }

    /** An application's process runs its {@code main()} at each start; a session's has nothing but the stored jobs. */
    boolean isApplication() {
        return "embedded".equals(configuration.get(DeploymentOptions.TARGET));
    }

    ElectionDriver elect(ElectionDriver.Candidate candidate) {
        if (usesFailsafe) {
            FailsafeRequirements.check(configuration);
        }
        releaseClosedElection();
        ElectionDriver next = new ElectionDriver(this, candidate);
        election = next;
        next.start();
        return next;
    }

    /** Whether this process is a JobManager that has joined the election. */
    boolean contends() {
        return election != null;
    }

    /** Whether Flink has closed the election, as it does when it shuts down. */
    boolean hasLeftElection() {
        ElectionDriver last = election;
        return last != null && last.isClosed();
    }

    /** A leader's keeps its session until the last writes are done. */
    private void releaseClosedElection() {
        ElectionDriver last = election;
        if (last != null && last.isClosed()) {
            last.release();
        }
    }

    /** What a request for a quarantine says. */
    static ObjectNode reason(String text) {
        return Client.object().put("reason", text.length() > REASON_MAX ? text.substring(0, REASON_MAX) : text);
    }

    public void close() {
        warmup.end();
        releaseClosedElection();
        marker.leadership(null);
        watch.close();
        client.close();
    }
}
