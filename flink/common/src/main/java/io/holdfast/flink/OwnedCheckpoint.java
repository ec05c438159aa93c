package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.core.fs.Path;
import org.apache.flink.runtime.checkpoint.CheckpointProperties;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStats;
import org.apache.flink.runtime.checkpoint.MasterState;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.runtime.state.CompletedCheckpointStorageLocation;
import org.apache.flink.runtime.state.StateObject;
import org.apache.flink.runtime.state.StreamStateHandle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/**
 * A completed checkpoint that is deleted in an order which a kill cannot turn into a leak: first its own files, then,
 * when the shared files that went out of use with it are gone too, its {@code _metadata} and its folder.
 */
final class OwnedCheckpoint extends CompletedCheckpoint {
    private static final Logger LOG = LoggerFactory.getLogger(OwnedCheckpoint.class);
    private static final long serialVersionUID = 1L;
    private static final int TRIES = 3;

    private final transient CheckpointProperties written;
    private final transient CompletedCheckpointStorageLocation location;
    private final transient DeletionTracker tracker;
    private final transient Discards discards;

    /** As Flink hands it to the store, with its statistics. */
    OwnedCheckpoint(CompletedCheckpoint from, DeletionTracker tracker, Discards discards) {
        this(
                from.getJobId(), from.getCheckpointID(), from.getTimestamp(), from.getCompletionTimestamp(),
                from.getOperatorStates(), from.getMasterHookStates(), from.getProperties(),
                new Folder(from.getExternalPointer(), from.getMetadataHandle()), from.getStatistic(), null, tracker, discards);
    }

    /** As it is read back from its files, then without statistics. */
    OwnedCheckpoint(
            JobID job, long id, long started, long completed,
            Map<OperatorID, OperatorState> operators, Collection<MasterState> masters, CheckpointProperties properties,
            CompletedCheckpointStorageLocation location, CompletedCheckpointStats statistics, CheckpointProperties written,
            DeletionTracker tracker, Discards discards) {
        super(job, id, started, completed, operators, masters, properties, location, statistics);
        this.written = written;
        this.location = location;
        this.tracker = tracker;
        this.discards = discards;
    }

    /** Asked since Flink 1.16, whose constructor would take them too. */
    @Override
    public Optional<CheckpointProperties> getRestoredProperties() {
        return Optional.ofNullable(written);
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
            discards.begun(getCheckpointID());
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
                            patiently(getMetadataHandle());
                            removeFolder();
                            discards.finished(getCheckpointID());
                            last.complete(null);
                        } catch (Throwable e) {
                            failed(e, last);
                        }
                    });
        }

        private void failed(Throwable failure, CompletableFuture<Void> last) {
            LOG.warn("Holdfast: checkpoint {} of job {} at {} was not completely deleted; the deletion is retried later",
                    getCheckpointID(), getJobId(), getExternalPointer(), failure);
            discards.failed(getCheckpointID());
            last.completeExceptionally(failure);
        }

        private void removeFolder() {
            try {
                location.disposeStorageLocation();
            } catch (IOException e) {
                LOG.warn("Holdfast: the directory {} is kept, because it contains files that do not belong to checkpoint {}: {}",
                        getExternalPointer(), getCheckpointID(), e.toString());
            }
        }
    }

    /** The folder that a pointer names, without asking the file system about it. */
    static final class Folder implements CompletedCheckpointStorageLocation {
        private static final long serialVersionUID = 1L;
        private final String pointer;
        private final StreamStateHandle metadata;

        Folder(String pointer, StreamStateHandle metadata) {
            this.pointer = pointer;
            this.metadata = metadata;
        }

        @Override
        public String getExternalPointer() {
            return pointer;
        }

        @Override
        public StreamStateHandle getMetadataHandle() {
            return metadata;
        }

        @Override
        public void disposeStorageLocation() throws IOException {
            if (CheckpointCodec.isAddressable(pointer)) {
                Path folder = new Path(pointer);
                folder.getFileSystem().delete(folder, false);
            }
        }
    }
}
