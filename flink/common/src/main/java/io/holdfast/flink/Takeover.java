package io.holdfast.flink;

import java.io.InterruptedIOException;
import java.util.concurrent.TimeUnit;

/**
 * Whether the leading replica has just been replaced. All processes of a fleet then connect to its successor, which can need
 * many seconds for their TLS handshakes. A client that gives up and starts again only lengthens that queue.
 */
final class Takeover {
    private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** The replica that answered last as the leader. Null: none has answered since it was lost. */
    private Endpoint leader;
    private long lostNanos = System.nanoTime() - RECENT_NANOS;
    private int calls;

    synchronized void answered(Endpoint endpoint) {
        leader = endpoint;
        notifyAll();
    }

    /** The endpoint does not lead. Silence is no evidence for that. Returns whether it was the leader. */
    synchronized boolean ruleOut(Endpoint endpoint) {
        if (!endpoint.equals(leader)) {
            return false;
        }
        leader = null;
        lostNanos = System.nanoTime();
        return true;
    }

    synchronized long ageNanos() {
        return System.nanoTime() - lostNanos;
    }

    boolean isRecent() {
        return ageNanos() < RECENT_NANOS;
    }

    synchronized void callBegins() {
        calls++;
    }

    synchronized void callEnds() {
        calls--;
        notifyAll();
    }

    /** Waits while a call, usually a renewal, searches for the new leader. Event streams would repeat that search. */
    synchronized void awaitSearch() throws InterruptedIOException {
        try {
            while (leader == null && calls > 0 && isRecent()) {
                TimeUnit.NANOSECONDS.timedWait(this, lostNanos + RECENT_NANOS - System.nanoTime());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted before anything was sent");
        }
    }
}
