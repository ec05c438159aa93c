package io.holdfast.flink;

import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.runtime.util.EnvironmentInformation;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.math.BigInteger;
import java.net.SocketTimeoutException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * One session with holdfastd and its place in the line for the cluster's leadership.
 *
 * <p>Four threads, each with one duty: <i>stream</i> reads the events and reconnects; <i>renew</i> keeps the session
 * alive and notices when its life has run out; <i>notify</i> tells Flink, grant and revoke strictly in turn, and may
 * block behind Flink's locks without stopping the others; <i>publish</i> writes the components' addresses, each in order.
 *
 * <p>Life is counted from the moment a request was <b>sent</b>, less 5 % for clock rates. While it lasts the leadership
 * is kept, whatever happens to connections and daemons, unless this process is cut off from its standby too ({@link PeerWatch}).
 * With {@link Failsafe}, the leadership also lasts for the lease from the storage, and can resume under a new session.
 */
final class ElectionDriver implements AutoCloseable {
    /** Who stands for the leadership. Grants and revokes come strictly in turn, from one thread. */
    interface Candidate {
        void granted(UUID leaderSession);

        void revoked();
    }

    private static final Logger LOG = LoggerFactory.getLogger(ElectionDriver.class);
    static final double RATE_MARGIN = 0.95;
    /** With less than this share of the session timeout left, a renewal is overdue by a whole period. */
    private static final double CUT_OFF_SHARE = 0.55;
    private static final long LINGER_SECONDS = 10;
    private static final int PUBLISHERS = 16;
    private static final Duration SESSION_TIME = Duration.ofSeconds(5);
    /** Until the daemon has said its own. */
    private static final Duration HEARTBEAT = Duration.ofSeconds(2);
    private static final SecureRandom RANDOM = new SecureRandom();

    private final Cluster cluster;
    private final Candidate candidate;
    private final ExecutorService notify = Executors.newSingleThreadExecutor(Cluster.threads("holdfast-notify"));
    private final ExecutorService publish = Cluster.pool(PUBLISHERS, Cluster.threads("holdfast-publish"));
    /** The last write of each component that is not done yet; under its own lock. */
    private final Map<String, CompletableFuture<Void>> writes = new HashMap<>();
    private final ScheduledExecutorService renew =
            Executors.newSingleThreadScheduledExecutor(Cluster.threads("holdfast-renew"));
    private final AtomicBoolean renewalQueued = new AtomicBoolean();
    final PeerWatch peer;
    private final Thread stream;
    private final Object lock = new Object();

    private volatile String session; /* written under the lock */
    /* Under the lock. */
    private long endNanos;
    /** Distinguishes sessions with the same ID. 0: an older daemon has opened the session. */
    private long openedMs;
    private long wallOffset;
    private Leadership held;
    /** A session that this process has given up and holdfastd may still keep. */
    private String abandoned;
    /** A grant whose {@link FailsafeAdoption} is running. */
    private Leadership adopting;
    /** The addresses of the leadership, as Flink has last set them. */
    private final ObjectNode addresses = Client.object();
    private long standBackUntilNanos = System.nanoTime();
    /** The leader has outlived its promise to exit, and the daemon has not renewed a session since. */
    private boolean isIsolated;

    private volatile boolean closed; /* Flink is told nothing more */
    private volatile boolean released; /* the session is given back, everything stops */
    private volatile EventStream open;
    private volatile boolean attached;
    private boolean declaresFailsafe; /* by the stream's thread only */
    private long complained; /* by the stream's thread only */

    ElectionDriver(Cluster cluster, Candidate candidate) {
        this.cluster = cluster;
        this.candidate = candidate;
        this.declaresFailsafe = cluster.usesFailsafe;
        this.peer = new PeerWatch(cluster.lostNodeTimeout, this::renewSoon, this::cutOff);
        this.stream = Cluster.threads("holdfast-events").newThread(this::runStream);
    }

    void start() {
        stream.start();
        long period = Math.max(50, cluster.sessionTimeout.toMillis() / 5);
        /* At a fixed rate: a renewal that fails takes a whole period, and the next one must follow at once. */
        renew.scheduleAtFixedRate(this::renewOnce, period, period, TimeUnit.MILLISECONDS);
        /* Expiry is noticed on its own clock, not behind a renewal that hangs. */
        ScheduledExecutorService watch = Executors.newSingleThreadScheduledExecutor(Cluster.threads("holdfast-expiry"));
        watch.scheduleWithFixedDelay(() -> checkLife(watch), 50, 50, TimeUnit.MILLISECONDS);
    }

    // ------------------------------------------------------------------ life

    private void lifeUntil(String of, long sentNanos, JsonNode response) {
        synchronized (lock) {
            if (!of.equals(session)) {
                return;
            }
            if (openedMs != 0 && response.path("opened_ms").asLong(openedMs) != openedMs) {
                ended(of, "the session has ended, and a delayed request has opened another with its ID");
                return;
            }
            long end = sentNanos + (long) (response.path("remaining_ms").asLong() * RATE_MARGIN * 1_000_000);
            if (end - endNanos > 0) {
                endNanos = end;
                isIsolated = false;
            }
        }
    }

    /** For how long the leadership is safe without another word from holdfastd. */
    Duration left() {
        synchronized (lock) {
            return held == null ? Duration.ZERO : Duration.ofNanos(Math.max(0, leadershipEndLocked() - System.nanoTime()));
        }
    }

    private boolean needsResumeLocked() {
        return held != null && !held.current.session.equals(session);
    }

    private long leadershipEndLocked() {
        if (held.failsafe == null) {
            return endNanos;
        }
        long lease = held.failsafe.leaseEndNanos();
        return needsResumeLocked() || lease - endNanos > 0 ? lease : endNanos;
    }

    /** Whether the leader's session has ended, or has not been renewed for two periods. */
    boolean isCutOff() {
        synchronized (lock) {
            return needsResumeLocked() || endNanos - System.nanoTime() < cluster.sessionTimeout.toNanos() * CUT_OFF_SHARE;
        }
    }

    /** Whether the daemon may take this leader for a lost node, now or soon. */
    boolean mayBeLost() {
        boolean isNearly = peer.isNearlyCutOff();
        synchronized (lock) {
            return isNearly || isIsolated;
        }
    }

    boolean isAttached() {
        return attached;
    }

    private void checkLife(ScheduledExecutorService self) {
        if (released) {
            self.shutdown();
            return;
        }
        synchronized (lock) {
            long nano = System.nanoTime();
            long offset = System.currentTimeMillis() - nano / 1_000_000;
            /* nanoTime stands still while a machine is suspended; the wall clock shows it afterwards. */
            boolean jumped = offset - wallOffset > cluster.sessionTimeout.toMillis() / 4;
            wallOffset = offset;
            if (held != null && (jumped || nano - leadershipEndLocked() >= 0)) {
                stepDown(held, jumped ? "the clock jumped: the host may have been suspended" : "the session's time-to-live has expired");
            }
        }
    }

    private void breakStream() {
        EventStream events = open;
        open = null;
        if (events != null) {
            events.close();
        }
    }

    private void renewSoon() {
        if (!renewalQueued.getAndSet(true)) {
            try {
                renew.execute(this::renewOnce);
            } catch (RejectedExecutionException e) {
                LOG.debug("Holdfast: renewal skipped, the session is closed");
            }
        }
    }

    private void renewOnce() {
        renewalQueued.set(false);
        String of = session;
        if (of == null || released) {
            return;
        }
        long sent = System.nanoTime();
        PeerWatch.Report report = peer.report(cluster.leadership() != null, sent);
        try {
            JsonNode answer =
                    cluster.client
                            .call(new Client.Call("POST", cluster.path + "/sessions/" + of + "/renew" + report.query),
                                    Duration.ofMillis(Math.max(200, cluster.sessionTimeout.toMillis() / 5)))
                            .json();
            /* Retries happen within the call; the time of the first try is the safe one to count from. */
            lifeUntil(of, sent, answer);
            peer.acknowledged(report);
        } catch (HoldfastException e) {
            if (e.is("GONE")) {
                ended(of, "holdfastd has ended the session");
            } else {
                LOG.debug("Holdfast: renewal failed: {}", e.getMessage());
            }
        } catch (Exception e) {
            LOG.debug("Holdfast: renewal failed", e);
        }
    }

    /** A write under this leadership was refused: whatever the clock says, it is over. */
    void fenced(Leadership lost) {
        synchronized (lock) {
            if (held != null && held.current.same(lost)) {
                ended(lost.session, "a write was rejected because a newer leader has taken over");
            }
        }
    }

    void stepDown(Leadership lost, String reason) {
        synchronized (lock) {
            if (!lost.same(held)) {
                return;
            }
            revokeLocked(reason);
            abandonLocked();
        }
        disconnect();
    }

    /**
     * A revocation would make Flink free its slots. That message would arrive when the network recovers, and fail the tasks that
     * the next leader runs in those slots. A job without a restart attempt left would lose its state.
     *
     * <p>After a withdrawal through the storage, the leadership depends on the lease alone, because the daemon may have ended the session.
     */
    private void cutOff() {
        synchronized (lock) {
            if (held != null && held.failsafe != null && held.failsafe.hasWithdrawn()) {
                isIsolated = true;
                endNanos = System.nanoTime();
                return;
            }
        }
        if (leads()) {
            cluster.exit("this leader has reached neither holdfastd nor its standby for " + cluster.lostNodeTimeout.toMillis()
                    + " ms (holdfast.lost-node.timeout), and the standby is about to take over");
        }
    }

    /** The daemon no longer accepts the session. A leader with a lease from the storage continues, and tries to resume. */
    private void ended(String of, String reason) {
        synchronized (lock) {
            if (!of.equals(session)) {
                return;
            }
            if (held == null && cluster.usesFailsafe) {
                /* The leader's session has probably expired too, and a grant to this standby would restart its jobs. */
                standBackUntilNanos = System.nanoTime() + Failsafe.lease(cluster).toNanos();
            }
            if (held == null || held.failsafe == null || held.failsafe.leaseEndNanos() - System.nanoTime() <= 0) {
                revokeLocked(reason);
            }
            abandonLocked();
        }
        disconnect();
    }

    private void abandonLocked() {
        if (session != null) {
            abandoned = session;
            session = null;
        }
    }

    private void disconnect() {
        peer.watch(null, null);
        breakStream();
    }

    // ---------------------------------------------------------------- events

    private void runStream() {
        Backoff pause = new Backoff(10, 500);
        while (!released) {
            attached = false;
            try {
                attach();
            } catch (Exception e) {
                complain(e);
            }
            if (attached) {
                pause.reset();
                complained = 0;
                renewSoon(); /* the daemon may have failed over, and the whole fleet is about to reconnect */
            }
            if (!released) {
                pause.sleep();
            }
        }
    }

    /** Once, and then every half minute: without a session this process can never lead. */
    private void complain(Exception e) {
        long now = System.nanoTime();
        if (!closed && !attached && (complained == 0 || now - complained > 30_000_000_000L)) {
            complained = now;
            LOG.warn("Holdfast: cannot open a session with holdfastd, retrying: {}", e.toString());
        } else {
            LOG.debug("Holdfast: the event stream was interrupted: {}", e.toString());
        }
    }

    /** This process is alive, so holdfastd would otherwise keep the session and its leadership until the timeout. */
    private void closeAbandoned() throws HoldfastException {
        String of;
        synchronized (lock) {
            of = abandoned;
        }
        if (of == null) {
            return;
        }
        try {
            cluster.client.call(new Client.Call("DELETE", cluster.path + "/sessions/" + of), SESSION_TIME);
        } catch (HoldfastException e) {
            if (!e.is("GONE") && !e.is("NOT_FOUND")) {
                throw e;
            }
        }
        synchronized (lock) {
            abandoned = null;
        }
    }

    private String openSession() throws IOException {
        String id;
        synchronized (lock) {
            if (session != null) {
                return session;
            }
            if (closed) {
                throw new IOException("closed");
            }
            id = String.format("%032x", new BigInteger(128, RANDOM));
        }
        closeAbandoned();
        /* A restored or downgraded daemon may not know that the cluster has used the mode. */
        declaresFailsafe = declaresFailsafe || FailsafeDirectory.existsFor(cluster);
        ObjectNode body = Client.object();
        body.put("session", id);
        body.put("holder", cluster.holder());
        body.put("ttl_ms", cluster.sessionTimeout.toMillis());
        body.put("flink_version", EnvironmentInformation.getVersion());
        cluster.configuration.getOptional(HighAvailabilityOptions.HA_STORAGE_PATH)
                .ifPresent(dir -> body.put("storage_dir", dir));
        cluster.configuration.getOptional(CheckpointingOptions.CHECKPOINTS_DIRECTORY)
                .ifPresent(dir -> body.put("checkpoint_dir", dir));
        Owner owner = cluster.owner();
        if (owner != Owner.NONE) {
            body.put("owner", owner.id);
            body.put("owner_name", owner.name);
        }
        long sent = System.nanoTime();
        JsonNode answer = postSession(body, owner);
        cluster.submissions.useStore(answer.path("store_id").asText(""));
        cluster.storeMadeMs = answer.path("store_made_ms").asLong();
        cluster.openedMs = answer.path("opened_ms").asLong();
        synchronized (lock) {
            session = id;
            openedMs = answer.path("opened_ms").asLong();
            endNanos = sent + (long) (answer.path("remaining_ms").asLong() * RATE_MARGIN * 1_000_000);
            wallOffset = System.currentTimeMillis() - System.nanoTime() / 1_000_000;
        }
        return id;
    }

    private JsonNode postSession(ObjectNode body, Owner owner) throws IOException {
        JsonNode answer;
        try {
            answer = cluster.client.call(new Client.Call("POST", cluster.path + "/sessions").json(body), SESSION_TIME).json();
        } catch (HoldfastException e) {
            if (!e.is("INVALID") || owner == Owner.NONE) {
                throw e;
            }
            LOG.warn("Holdfast: this holdfastd is older than the plugin and does not support owners: {}", e.getMessage());
            body.remove(List.of("owner", "owner_name"));
            return cluster.client.call(new Client.Call("POST", cluster.path + "/sessions").json(body), SESSION_TIME).json();
        }
        JsonNode left = answer.path("quarantine");
        if (left.isObject()) {
            LOG.error(
                    "Holdfast: {} job graph(s) and the checkpoints of {} job(s) under this cluster-id belong to another owner, {} ({}). "
                            + "They are quarantined and not recovered. To resume them in this cluster, run: "
                            + "holdfast clusters adopt {} {} --recover-now",
                    left.path("graphs").asLong(), left.path("jobs").asLong(), left.path("owner_name").asText(),
                    left.path("owner").asText(), cluster.label, left.path("id").asText());
        }
        return answer;
    }

    /** Continues a leadership whose session has expired, unless another leader has recovered the jobs since. */
    private void resume(String of) throws IOException {
        Leadership expired;
        ObjectNode body = Client.object();
        synchronized (lock) {
            if (!needsResumeLocked()) {
                return;
            }
            expired = held;
            body.put("token", held.fence).set("addresses", addresses.deepCopy());
        }
        body.set("runs", expired.failsafe.runs());
        try {
            Client.Call call = new Client.Call("POST", cluster.path + "/sessions/" + of + "/resume").json(body);
            long fence = cluster.client.call(call, SESSION_TIME).json().path("fence").asLong();
            expired.current = new Leadership(of, fence, expired.leaderSession);
            LOG.info("Holdfast: the leadership has resumed under a new session, fence {}", fence);
        } catch (HoldfastException e) {
            if (!e.isTransient() && !e.is("GONE")) {
                stepDown(expired, e.getMessage());
            }
            throw e;
        }
    }

    private void standBack() {
        long nanos;
        synchronized (lock) {
            nanos = standBackUntilNanos - System.nanoTime();
        }
        if (nanos > 0) {
            Client.sleep(nanos / 1_000_000);
        }
    }

    /** One connection, until it ends. */
    private void attach() throws IOException {
        standBack();
        String of = openSession();
        long sent = System.nanoTime();
        Duration silence = HEARTBEAT.multipliedBy(3);
        String query = "?contend=true" + (cluster.lostNodeTimeout.isZero() ? "" : Probe.ownAddressQuery(cluster.configuration))
                + (declaresFailsafe ? "&failsafe=true" : "");
        EventStream events = null;
        try {
            resume(of);
            events = cluster.client.stream(cluster.path + "/sessions/" + of + "/events" + query);
            breakStream();
            open = events;
            for (JsonNode event = events.next(silence); event != null && !released; event = events.next(silence)) {
                if (event.hasNonNull("heartbeat_ms")) {
                    silence = Duration.ofMillis(3 * event.get("heartbeat_ms").asLong());
                }
                event(of, sent, event);
            }
        } catch (HoldfastException e) {
            if (e.is("CONFLICT") && !declaresFailsafe) {
                declaresFailsafe = true; /* the cluster's last leader had the option */
                return;
            }
            if (!e.is("GONE") && !e.is("NOT_FOUND")) {
                throw e;
            }
            ended(of, "holdfastd has ended the session");
        } catch (SocketTimeoutException e) {
            if (attached) {
                LOG.info("Holdfast: the event stream is silent, reconnecting");
            }
            /* Stays open until the next stream has replaced it: its close could arrive first, and look like a crash. */
            events = null;
            throw e;
        } finally {
            if (events != null) {
                events.close();
            }
        }
    }

    private void event(String of, long sent, JsonNode event) {
        switch (event.path("event").asText()) {
            case "attached":
                attached = true;
                lifeUntil(of, sent, event);
                peer.attached();
                cluster.warmup.begin();
                break;
            case "granted":
                granted(
                        new Leadership(of, event.path("fence").asLong(), UUID.fromString(event.path("leader_session").asText())),
                        event.path("failsafe"));
                break;
            case "peer":
                if (of.equals(session)) {
                    peer.watch(event.path("session").textValue(), event.path("address").textValue());
                    renewSoon();
                }
                break;
            case "revoked":
                synchronized (lock) {
                    revokeLocked(event.path("reason").asText());
                }
                break;
            case "ended":
                ended(of, event.path("reason").asText());
                break;
            default:
                break; /* heartbeat, replaced */
        }
    }

    private void granted(Leadership grant, JsonNode lastAdoption) {
        synchronized (lock) {
            if (closed || !grant.session.equals(session) || grant.same(adopting) || held != null && grant.same(held.current)) {
                return;
            }
            revokeLocked("replaced by a newer leadership grant");
            FailsafeAdoption adoption = declaresFailsafe ? new FailsafeAdoption(cluster, grant, lastAdoption) : null;
            adopting = adoption != null && adoption.isNeeded() ? grant : null;
            if (adopting == null) {
                leadLocked(grant);
            } else {
                Cluster.threads("holdfast-failsafe-adoption").newThread(() -> adopt(grant, adoption)).start();
            }
        }
    }

    private void leadLocked(Leadership grant) {
        held = grant;
        addresses.removeAll();
        cluster.leadership(grant);
        LOG.info("Holdfast: leadership granted, leader session {}, fence {}", grant.leaderSession, grant.fence);
        notify.execute(() -> candidate.granted(grant.leaderSession));
    }

    private boolean isAdopting(Leadership grant) {
        synchronized (lock) {
            return !closed && adopting == grant && grant.session.equals(session);
        }
    }

    /** If it fails for a session timeout, another JobManager may do better. */
    private void adopt(Leadership grant, FailsafeAdoption adoption) {
        long deadline = System.nanoTime() + cluster.sessionTimeout.toNanos();
        for (Backoff pause = new Backoff(100, 5000); isAdopting(grant) && deadline - System.nanoTime() > 0; pause.sleep()) {
            try {
                boolean isEnabled = adoption.run();
                synchronized (lock) {
                    if (!isAdopting(grant) || endNanos - System.nanoTime() <= 0) {
                        break;
                    }
                    if (isEnabled) {
                        grant.failsafe = new Failsafe(cluster, this, grant);
                        grant.failsafe.start();
                    }
                    leadLocked(grant);
                }
                return;
            } catch (IOException | RuntimeException | LinkageError e) {
                LOG.error("Holdfast: this JobManager cannot take over yet: {}", e.toString());
                if (e instanceof HoldfastException && ((HoldfastException) e).is("FENCED")) {
                    break;
                }
            }
        }
        synchronized (lock) {
            if (!isAdopting(grant)) {
                return;
            }
            abandonLocked();
        }
        disconnect();
    }

    /** Ends the leadership, if there is one. */
    private void revokeLocked(String reason) {
        if (held == null) {
            return;
        }
        if (held.failsafe != null) {
            held.failsafe.close();
        }
        if (isIsolated && !closed) { /* see cutOff */
            cluster.exit("this leader reaches neither holdfastd nor its standby, and " + reason);
        }
        isIsolated = false;
        held = null;
        cluster.leadership(null);
        if (!closed) {
            LOG.info("Holdfast: leadership lost: {}", reason);
            notify.execute(candidate::revoked);
        }
    }

    // ----------------------------------------------------------------- Flink

    boolean isClosed() {
        return closed;
    }

    boolean leads() {
        return !closed && cluster.leadership() != null;
    }

    /** Runs a step between two notifications of the candidate, or never if Flink is told nothing more. */
    void inTurn(Runnable step) {
        synchronized (lock) {
            if (!closed) {
                notify.execute(step);
            }
        }
    }

    void publishAddress(String component, UUID leaderSession, String address) {
        Leadership now = cluster.leadership();
        /* What is confirmed late, of an earlier leadership, would be refused and end this one. */
        if (now != null && !closed && now.leaderSession.equals(leaderSession)) {
            ObjectNode body = Client.object().put("leader_session", leaderSession.toString()).put("address", address);
            noteAddress(now, component, address);
            publish(component, () -> write(now, "PUT", component, body));
        }
    }

    void deleteAddress(String component) {
        Leadership now = cluster.leadership();
        if (now != null && !closed) {
            noteAddress(now, component, null);
            publish(component, () -> write(now, "DELETE", component, null));
        }
    }

    private void noteAddress(Leadership under, String component, String address) {
        if (under.failsafe == null) {
            return;
        }
        synchronized (lock) {
            if (under == held && address == null) {
                addresses.remove(component);
            } else if (under == held) {
                addresses.put(component, address);
            }
        }
    }

    /** Components wait for their own last write only: a takeover publishes an address for each job. */
    private void publish(String component, Runnable write) {
        synchronized (writes) {
            CompletableFuture<Void> last = writes.getOrDefault(component, CompletableFuture.completedFuture(null));
            CompletableFuture<Void> next = last.handleAsync((done, failure) -> {
                write.run();
                return null;
            }, publish);
            writes.put(component, next);
            next.whenComplete((done, failure) -> {
                synchronized (writes) {
                    writes.remove(component, next);
                }
            });
        }
    }

    /** Tried for as long as that leadership lasts. */
    private void write(Leadership under, String method, String component, ObjectNode body) {
        while (under.same(cluster.leadership()) && !released) {
            try {
                Client.Call call = new Client.Call(method, cluster.path + "/leader/" + Cluster.encode(component)).json(body);
                cluster.write(call.fenced(under), cluster.commitTimeout, "address of " + component);
                return;
            } catch (HoldfastException e) {
                if (e.is("FENCED")) {
                    return;
                }
                if (!released) {
                    LOG.warn("Holdfast: the address of {} could not be published, retrying: {}", component, e.getMessage());
                }
                Client.sleep(200);
            } catch (IOException e) {
                LOG.error("Holdfast: the address of {} cannot be published", component, e);
                return;
            }
        }
    }

    /**
     * Flink closes its election before it has finished: results of jobs that just ended are still to be written, their
     * data and at the end of an application all data to be removed. So a leader keeps its session for that, until the HA
     * services are closed too, or for {@link #LINGER_SECONDS}. A killed process has given it back by then anyway.
     */
    @Override
    public void close() {
        boolean leads;
        synchronized (lock) {
            if (closed) {
                return;
            }
            closed = true;
            leads = held != null;
        }
        notify.shutdown();
        if (leads) {
            renew.schedule(this::release, LINGER_SECONDS, TimeUnit.SECONDS);
        } else {
            release();
        }
    }

    /** A leader that leaves no record spares its successor the wait, and admits older plugins again. */
    private void clearFlag(Leadership reported) {
        try {
            if (reported != null) {
                cluster.client.call(Failsafe.declaration(cluster, false).fenced(reported), SESSION_TIME);
            }
        } catch (IOException e) {
            LOG.info("Holdfast: the next leader will wait for the lease of failsafe mode: {}", e.getMessage());
        }
    }

    /** Gives the session back; the next in line leads. */
    void release() {
        String of;
        Leadership reported = null;
        synchronized (lock) {
            closed = true;
            if (released) {
                return;
            }
            released = true;
            of = session;
            session = null;
            if (held != null && held.same(cluster.leadership())) {
                cluster.leadership(null);
            }
            if (held != null && held.failsafe != null && held.failsafe.close()) {
                reported = held;
            }
            held = null;
        }
        peer.close();
        notify.shutdown();
        publish.shutdown();
        if (of != null) {
            clearFlag(reported);
            try {
                /* Long enough for a change of the leading replica, which a node drain can cause at the same moment. */
                cluster.client.call(new Client.Call("DELETE", cluster.path + "/sessions/" + of), SESSION_TIME);
            } catch (HoldfastException e) {
                LOG.info("Holdfast: the session could not be closed and will expire: {}", e.getMessage());
            }
        }
        breakStream();
        stream.interrupt();
        renew.shutdownNow();
    }
}
