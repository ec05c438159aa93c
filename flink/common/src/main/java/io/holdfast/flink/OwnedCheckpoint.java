package io.holdfast.flink;

import org.apache.flink.runtime.checkpoint.CheckpointProperties;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.state.CompletedCheckpointStorageLocation;
import org.apache.flink.runtime.state.StateObject;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/**
 * Flink's checkpoint with unchanged content, and an order of deletion that a successor can resume after a crash: first its
 * exclusive files, then the shared files that are no longer used, then {@code _metadata} and the directory, and last its object.
 */
final class OwnedCheckpoint extends CompletedCheckpoint {
    private static final Logger LOG = LoggerFactory.getLogger(OwnedCheckpoint.class);
    private static final long serialVersionUID = 1L;
    private static final int TRIES = 3;
    private static final Field LOCATION = locationField();

    private final transient CheckpointProperties restoredProperties;
    private final transient DeletionTracker tracker;
    private final transient JobState job;
    /** Null unless an earlier leader has left the deletion. */
    private final transient DiscardedMetadata leftover;

    OwnedCheckpoint(CompletedCheckpoint from, DeletionTracker tracker, JobState job) {
        this(from, tracker, job, null);
    }

    OwnedCheckpoint(CompletedCheckpoint from, DeletionTracker tracker, JobState job, DiscardedMetadata leftover) {
        super(
                from.getJobId(), from.getCheckpointID(), from.getTimestamp(), from.getCompletionTimestamp(), from.getOperatorStates(),
                from.getMasterHookStates(), from.getProperties(), locationOf(from), from.getStatistic());
        this.restoredProperties = restoredPropertiesOf(from);
        this.tracker = tracker;
        this.job = job;
        this.leftover = leftover;
    }

    /** Flink has no getter for it. The name is part of the serialized form, and is the same in all versions. */
    private static Field locationField() {
        try {
            Field field = CompletedCheckpoint.class.getDeclaredField("storageLocation");
            field.setAccessible(true);
            return field;
        } catch (NoSuchFieldException e) {
            throw new IllegalStateException("this Flink version has an unsupported class for completed checkpoints", e);
        }
    }

    private static CompletedCheckpointStorageLocation locationOf(CompletedCheckpoint checkpoint) {
        try {
            return (CompletedCheckpointStorageLocation) LOCATION.get(checkpoint);
        } catch (IllegalAccessException e) {
            throw new IllegalStateException(e);
        }
    }

    private static CheckpointProperties restoredPropertiesOf(CompletedCheckpoint checkpoint) {
        try {
            return checkpoint.getRestoredProperties().orElse(null);
        } catch (NoSuchMethodError e) {
            return null; /* Flink 1.15 */
        }
    }

    /** Overridden because the constructor of Flink 1.15 does not take them. */
    @Override
    public Optional<CheckpointProperties> getRestoredProperties() {
        return Optional.ofNullable(restoredProperties);
    }

    @Override
    public DiscardObject markAsDiscarded() {
        super.markAsDiscarded();
        return new Discard();
    }

    private static void patiently(StateObject object) {
        for (int left = TRIES - 1; ; left--) {
            try {
                object.discardState();
                return;
            } catch (Exception e) {
                if (left == 0) {
                    throw new CompletionException(e);
                }
                Client.sleep(100);
            }
        }
    }

    private final class Discard implements DiscardObject {
        @Override
        public void discard() {
            discardAsync(Runnable::run);
        }

        /** Completes when the last step is over, so that the end of a job waits for it. */
        @Override
        public CompletableFuture<Void> discardAsync(Executor executor) {
            job.discards.begun(getCheckpointID());
            List<CompletableFuture<Void>> each = new ArrayList<>();
            for (StateObject object : own()) {
                Runnable deletion = () -> patiently(object);
                try {
                    each.add(CompletableFuture.runAsync(deletion, executor));
                } catch (RejectedExecutionException e) {
                    each.add(CompletableFuture.runAsync(deletion, Runnable::run));
                }
            }
            CompletableFuture<Void> last = new CompletableFuture<>();
            CompletableFuture.allOf(each.toArray(new CompletableFuture[0]))
                    .whenComplete((nothing, failure) -> ownFilesDeleted(failure, last));
            return last;
        }

        private List<StateObject> own() {
            List<StateObject> own = new ArrayList<>();
            getOperatorStates().values().forEach(operator -> own.addAll(parts(operator)));
            return own;
        }

        /** Up to 1.18 Flink deletes the state of an operator only as a whole. */
        private List<StateObject> parts(OperatorState operator) {
            try {
                return operator.getDiscardables();
            } catch (NoSuchMethodError e) {
                return List.of(operator);
            }
        }

        private void ownFilesDeleted(Throwable failure, CompletableFuture<Void> last) {
            getOperatorStates().clear();
            if (failure != null) {
                failed(failure, last);
                return;
            }
            tracker.afterPending(
                    () -> {
                        try {
                            if (leftover == null || !leftover.mayBeReplaced(false)) {
                                patiently(getMetadataHandle());
                                removeFolder();
                            }
                            job.objects.release(getCheckpointID());
                            job.discards.finished(getCheckpointID());
                            last.complete(null);
                        } catch (Throwable e) {
                            failed(e, last);
                        }
                    });
        }

        private void failed(Throwable failure, CompletableFuture<Void> last) {
            LOG.warn("Holdfast: checkpoint {} of job {} at {} was not completely deleted; the deletion is retried later",
                    getCheckpointID(), getJobId(), getExternalPointer(), failure);
            job.discards.failed(getCheckpointID());
            last.completeExceptionally(failure);
        }

        private void removeFolder() {
            try {
                locationOf(OwnedCheckpoint.this).disposeStorageLocation();
            } catch (IOException e) {
                LOG.warn("Holdfast: the directory {} is kept, because it contains files that do not belong to checkpoint {}: {}",
                        getExternalPointer(), getCheckpointID(), e.toString());
            }
        }
    }
}
