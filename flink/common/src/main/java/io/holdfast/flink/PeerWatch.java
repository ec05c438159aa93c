package io.holdfast.flink;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * The plugin's half of lost-node detection. The leader and its first standby probe each other.
 *
 * <p>The <b>standby</b> only reports its results; holdfastd decides (election/detector.h). The <b>leader</b> applies the mirror
 * rule: once it has reached its standby, it promises holdfastd to exit when it reaches neither of them for the timeout. It is
 * then "armed", and holdfastd may replace it slightly later than that. A leader that loses only its standby withdraws the promise.
 * In {@link Failsafe} mode, it can also withdraw it through the storage.
 */
final class PeerWatch {
    /** What one renewal says. */
    static final class Report {
        final String query;
        private final String peer;
        private final boolean arms;
        private final long sentNanos;

        private Report(String query, String peer, boolean arms, long sentNanos) {
            this.query = query;
            this.peer = peer;
            this.arms = arms;
            this.sentNanos = sentNanos;
        }
    }

    private static final Logger LOG = LoggerFactory.getLogger(PeerWatch.class);
    private static final long PERIOD = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long FAILING_PERIOD = TimeUnit.MILLISECONDS.toNanos(Probe.TIMEOUT_MILLIS);
    private static final long SLOW_PERIOD = TimeUnit.SECONDS.toNanos(1);
    /** A longer gap between two probes is a pause of this JVM, in which it has observed nothing. */
    private static final long PAUSE = TimeUnit.SECONDS.toNanos(2);
    /** Failures are reported one by one for the timeout and this much longer. */
    private static final long REPORTING = TimeUnit.SECONDS.toNanos(15);
    /** Under heavy packet loss a single probe can succeed while all of the standby's fail. */
    private static final int ANSWERS_TO_RECOVER = 3;

    private final Duration timeout;
    private final Runnable renew;
    private final Runnable cutOff;

    /* Under this object's lock. */
    private boolean closed;
    private Thread prober;
    private String peer;
    private Probe.Result last = Probe.Result.NONE;
    private boolean hasWorked;
    private boolean hasReplied;
    private long lastStarted;
    private long sameSince; /* start of the first probe in a row with the last result */
    private int answers = ANSWERS_TO_RECOVER; /* probes in a row that the host has answered */
    private long unreachableSince; /* counts while there are fewer answers than that */
    private long reports;
    private long acknowledgedNanos = System.nanoTime(); /* when the latest acknowledged renewal was sent */
    private boolean armed; /* holdfastd may count on the promise */
    private boolean announced;

    /** `renew` requests a renewal, and `cutOff` ends the leadership. Neither runs under this object's lock. */
    PeerWatch(Duration timeout, Runnable renew, Runnable cutOff) {
        this.timeout = timeout;
        this.renew = renew;
        this.cutOff = cutOff;
    }

    /** From a "peer" event; null: there is none. holdfastd has dropped the promise about an earlier peer. */
    synchronized void watch(String session, String address) {
        if (Objects.equals(session, peer)) {
            return;
        }
        if (prober != null) {
            prober.interrupt();
        }
        prober = null;
        peer = closed ? null : session;
        last = Probe.Result.NONE;
        answers = ANSWERS_TO_RECOVER;
        hasWorked = false;
        hasReplied = false;
        armed = false;
        announced = false;
        Probe probe = peer == null || address == null ? null : Probe.of(address);
        if (probe != null) {
            prober = Cluster.threads("holdfast-peer").newThread(() -> run(session, probe));
            prober.start();
        }
    }

    synchronized void close() {
        closed = true;
        watch(null, null);
    }

    /** The event stream is new. Another replica may have taken over, and needs the failures one by one again. */
    synchronized void attached() {
        if (!last.isPresent()) {
            sameSince = System.nanoTime();
        }
    }

    /** For a renewal that is sent now. */
    synchronized Report report(boolean leads, long now) {
        if (peer == null) {
            return new Report("", null, false, now);
        }
        /* The promise is withdrawn only after a round trip without the standby. In a one-way partition the withdrawal alone would
         * arrive: this leader would step down, and holdfastd would wait for the session timeout. */
        boolean onlyStandbyIsLost = last == Probe.Result.UNREACHABLE && (!armed || acknowledgedNanos - unreachableSince > 0);
        boolean arms = leads && hasWorked && !onlyStandbyIsLost;
        armed |= arms;
        String query = "?report=" + ++reports + "&peer=" + Cluster.encode(peer) + "&probe=" + last.word();
        return new Report(query + (arms ? "&lost_node_ms=" + timeout.toMillis() : ""), peer, arms, now);
    }

    /** holdfastd has accepted the renewal. Renewals are sent one at a time. */
    synchronized void acknowledged(Report report) {
        acknowledgedNanos = report.sentNanos;
        if (peer == null || !peer.equals(report.peer)) {
            return;
        }
        armed = report.arms;
        if (armed && !announced) {
            announced = true;
            LOG.info("Holdfast: lost-node detection is active, with a timeout of {} ms", timeout.toMillis());
        }
    }

    /** Whether a quarter of the time until the promise is due has passed. */
    synchronized boolean isNearlyCutOff() {
        long quarter = timeout.toNanos() / 4;
        return armed && answers < ANSWERS_TO_RECOVER && lastStarted - unreachableSince >= quarter && lastStarted - acknowledgedNanos >= quarter;
    }

    private void run(String of, Probe probe) {
        try {
            while (!Thread.currentThread().isInterrupted()) {
                long started = System.nanoTime();
                Probe.Result result = probe.run();
                if (result == Probe.Result.UNREACHABLE) {
                    /* holdfastd's margin counts on this delay, also when the failure came at once. */
                    TimeUnit.NANOSECONDS.sleep(started + FAILING_PERIOD - System.nanoTime());
                }
                TimeUnit.NANOSECONDS.sleep(started + observed(of, result, started) - System.nanoTime());
            }
        } catch (InterruptedException e) {
            LOG.debug("Holdfast: session {} is no longer probed", of);
        }
    }

    /** Takes the result of the probe that began at `started`, and returns the nanoseconds from then to the next probe. */
    long observed(String of, Probe.Result result, long started) {
        boolean isReported;
        boolean isCutOff;
        long period;
        synchronized (this) {
            if (!of.equals(peer)) {
                return PERIOD;
            }
            boolean isNews = result.isPresent() != last.isPresent() || (result == Probe.Result.REPLIED && !hasReplied);
            boolean wasPaused = started - lastStarted > PAUSE;
            if (result != last || wasPaused) {
                sameSince = started;
            }
            if (answers >= ANSWERS_TO_RECOVER || wasPaused) {
                unreachableSince = started;
            }
            answers = result == Probe.Result.UNREACHABLE ? 0 : Math.min(answers + 1, ANSWERS_TO_RECOVER);
            last = result;
            lastStarted = started;
            hasWorked |= result.isPresent();
            hasReplied |= result == Probe.Result.REPLIED;
            long lasted = started - sameSince;
            boolean isFailing = hasWorked && !result.isPresent() && lasted < timeout.toNanos() + REPORTING;
            /* Connections pile up in the accept queue of a paused JVM, and a full queue looks like a lost node. An armed
             * leader keeps its pace nevertheless, or it would notice a cut later than its standby. */
            boolean isPaused = !armed && hasReplied && result == Probe.Result.ACCEPTED && lasted > PAUSE;
            isReported = isNews || isFailing;
            isCutOff = armed && result == Probe.Result.UNREACHABLE && started - unreachableSince >= timeout.toNanos()
                    && started + FAILING_PERIOD - acknowledgedNanos >= timeout.toNanos();
            period = isFailing ? FAILING_PERIOD : armed || (result.isPresent() && !isPaused) ? PERIOD : SLOW_PERIOD;
        }
        if (isCutOff) {
            cutOff.run();
        } else if (isReported) {
            renew.run();
        }
        return period;
    }
}
