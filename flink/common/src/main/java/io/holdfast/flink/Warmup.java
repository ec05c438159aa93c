package io.holdfast.flink;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.util.concurrent.Callable;

/**
 * What a standby JobManager does while it has nothing to do, since a cold JVM spends most of a takeover on running each line for the
 * first time: it loads the classes that a takeover needs ({@link TakeoverClasses}), has Flink prepare a job that does not exist
 * ({@link JobRehearsal}), and then reads what a takeover reads ({@link Rehearsal}), again when the cluster has its first job. The
 * thread ends with that, or as soon as this JobManager leads.
 */
final class Warmup {
    private static final Logger LOG = LoggerFactory.getLogger(Warmup.class);
    /** Who does not lead by then is a standby, and has started. */
    private static final long BEGIN_MILLIS = 3000;
    /** From the first job to the next rehearsal, which finds a checkpoint perhaps; then twice as long each time. */
    private static final long PAUSE_MILLIS = 5000;
    private static final int PAUSES = 10;

    private final Cluster cluster;
    private final long beginMillis;
    private final long pauseMillis;
    /** Kept, since it holds what the JVM would forget. */
    private TakeoverClasses classes;
    private Thread thread;
    private boolean isWaiting;
    private volatile boolean isOver;
    private volatile boolean isWarm;

    Warmup(Cluster cluster) {
        this(cluster, BEGIN_MILLIS, PAUSE_MILLIS);
    }

    Warmup(Cluster cluster, long beginMillis, long pauseMillis) {
        this.cluster = cluster;
        this.beginMillis = beginMillis;
        this.pauseMillis = pauseMillis;
    }

    /** Only the first call does anything. */
    synchronized void begin() {
        if (thread != null || isOver || !cluster.configuration.get(HoldfastOptions.WARM_UP)) {
            return;
        }
        thread = Cluster.threads("holdfast-warmup").newThread(this::run);
        thread.setPriority(Thread.MIN_PRIORITY);
        thread.start();
    }

    /** There is other work: this JobManager leads, or is about to end. */
    synchronized void end() {
        isOver = true;
        if (isWaiting) {
            thread.interrupt();
        }
    }

    /** Whether this JobManager has been a standby for long enough to load all classes. */
    boolean isWarm() {
        return isWarm;
    }

    /**
     * For what does nothing but wait: only there {@link #end} interrupts it. Elsewhere an interrupt could meet a class that is just
     * being initialized, and leave it unusable for the life of the process.
     */
    <T> T waiting(Callable<T> what) throws Exception {
        synchronized (this) {
            if (isOver) {
                throw new InterruptedException();
            }
            isWaiting = thread == Thread.currentThread();
        }
        try {
            return what.call();
        } finally {
            synchronized (this) {
                isWaiting = false;
                if (isOver) {
                    Thread.interrupted();
                }
            }
        }
    }

    void pause(long millis) throws Exception {
        waiting(() -> {
            Thread.sleep(millis);
            return null;
        });
    }

    private void run() {
        try {
            pause(beginMillis);
            loadClasses();
            rehearseJob();
            for (int i = 0; i < PAUSES && !rehearse(); i++) {
                waiting(() -> {
                    cluster.watch.awaitJob();
                    return null;
                });
                pause(pauseMillis << i);
            }
        } catch (Throwable e) { /* An error that nobody catches may end the JobManager: cluster.uncaught-exception-handling */
            if (!isOver) {
                LOG.debug("Holdfast: the warm-up of this standby has stopped", e);
            }
        }
    }

    /** True: there is nothing more to rehearse. */
    private boolean rehearse() {
        Rehearsal rehearsal = new Rehearsal(cluster, this);
        long begin = System.nanoTime();
        String failure = "";
        try {
            rehearsal.run();
        } catch (Exception e) {
            failure = ", stopped by " + e;
        }
        if (!isOver) {
            LOG.debug("Holdfast: rehearsed a takeover in {} ms: {}{}", (System.nanoTime() - begin) / 1_000_000, rehearsal, failure);
        }
        return rehearsal.isComplete();
    }

    private void rehearseJob() {
        if (isOver) {
            return;
        }
        try {
            JobRehearsal.run();
        } catch (Exception | LinkageError e) {
            LOG.debug("Holdfast: the start of a job cannot be rehearsed on this Flink", e);
        }
    }

    private void loadClasses() {
        long begin = System.nanoTime();
        classes = new TakeoverClasses();
        if (classes.load(() -> isOver)) {
            isWarm = true;
            LOG.info("Holdfast: {} preloaded in {} ms", classes, (System.nanoTime() - begin) / 1_000_000);
        }
    }
}
