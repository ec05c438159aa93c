package io.holdfast.flink;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/**
 * An executor that knows when the deletions handed to it so far are finished.
 *
 * <p>Flink deletes a checkpoint's {@code _metadata} first and its files after it, so a killed JobManager leaves files
 * that nobody can name any more. Here the last step of a discard, removing {@code _metadata} and the folder, waits
 * until every deletion that was scheduled before it is over; until then whoever comes next can read what is to go.
 */
final class DeletionTracker implements Executor {
    private final Executor executor;
    private final Set<CompletableFuture<Void>> running = new HashSet<>();
    private final List<Runnable> waitingForRelease = new ArrayList<>();
    private int holds;

    DeletionTracker(Executor executor) {
        this.executor = executor;
    }

    @Override
    public void execute(Runnable task) {
        CompletableFuture<Void> end = new CompletableFuture<>();
        synchronized (this) {
            running.add(end);
        }
        try {
            executor.execute(
                    () -> {
                        try {
                            task.run();
                        } finally {
                            over(end);
                        }
                    });
        } catch (RuntimeException e) {
            over(end);
            throw e;
        }
    }

    private void over(CompletableFuture<Void> end) {
        synchronized (this) {
            running.remove(end);
        }
        end.complete(null);
    }

    /** Runs {@code step} when all that was scheduled until now is over; while held, until the hold is released. */
    void afterPending(Runnable step) {
        CompletableFuture<?>[] pending;
        synchronized (this) {
            if (holds > 0) {
                waitingForRelease.add(step);
                return;
            }
            pending = running.toArray(new CompletableFuture<?>[0]);
        }
        CompletableFuture.allOf(pending).thenRun(() -> runLast(step));
    }

    private void runLast(Runnable step) {
        try {
            executor.execute(step);
        } catch (RejectedExecutionException e) {
            step.run(); /* the process is ending; what is due is still done */
        }
    }

    /** For the time in which Flink is still scheduling deletions that belong together. */
    synchronized void hold() {
        holds++;
    }

    void release() {
        List<Runnable> due;
        synchronized (this) {
            if (--holds > 0) {
                return;
            }
            due = new ArrayList<>(waitingForRelease);
            waitingForRelease.clear();
        }
        due.forEach(this::afterPending);
    }
}
