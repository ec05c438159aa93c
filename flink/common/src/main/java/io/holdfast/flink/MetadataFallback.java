package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.core.fs.Path;
import org.apache.flink.runtime.checkpoint.CheckpointProperties;
import org.apache.flink.runtime.checkpoint.Checkpoints;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.checkpoint.OperatorSubtaskState;
import org.apache.flink.runtime.checkpoint.metadata.CheckpointMetadata;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.apache.flink.runtime.state.CheckpointMetadataOutputStream;
import org.apache.flink.runtime.state.CompletedCheckpointStorageLocation;
import org.apache.flink.runtime.state.StateHandleID;
import org.apache.flink.runtime.state.filesystem.AbstractFsCheckpointStorageAccess;
import org.apache.flink.runtime.state.memory.NonPersistentMetadataCheckpointStorageLocation;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.util.function.FunctionWithException;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.Serializable;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Rebuilds a checkpoint from its {@code _metadata} if it has no usable object. That file differs from Flink's object in three ways:
 *
 * <ul>
 *   <li>A restored snapshot still has the operators that the job graph lacks. See {@link #isRestorePath}.
 *   <li>A checkpoint that reuses files of a claimed snapshot references them relative to its own directory (FLINK-39964).
 *   <li>The keyed state of a canonical savepoint has no IDs. See {@link SavepointHandleIds}.
 * </ul>
 */
final class MetadataFallback {
    private final Cluster cluster;
    private final JobID job;
    private final FunctionWithException<JsonNode, CompletedCheckpoint, IOException> objects;

    MetadataFallback(Cluster cluster, JobID job, FunctionWithException<JsonNode, CompletedCheckpoint, IOException> objects) {
        this.objects = objects;
        this.cluster = cluster;
        this.job = job;
    }

    /**
     * {@code listed} is the job's checkpoint list. Throws {@link Unreadable} if {@code _metadata} is missing, corrupt or foreign, or if the
     * location of a file is unknown and the checkpoint {@code mustBeComplete}. After any other exception, a retry may succeed.
     */
    CompletedCheckpoint rebuild(JsonNode entry, JsonNode listed, boolean mustBeComplete) throws IOException {
        CompletedCheckpointStorageLocation location;
        byte[] bytes;
        try {
            location = locate(entry);
            try (InputStream in = location.getMetadataHandle().openInputStream()) {
                bytes = in.readAllBytes();
            }
        } catch (FileNotFoundException e) {
            throw new Unreadable(e.getMessage(), e);
        }
        CheckpointMetadata metadata;
        try {
            metadata = Checkpoints.loadCheckpointMetadata(
                    new DataInputStream(new ByteArrayInputStream(bytes)), Thread.currentThread().getContextClassLoader(),
                    location.getExternalPointer());
        } catch (IOException | RuntimeException e) {
            throw new Unreadable("its _metadata of " + bytes.length + " bytes is corrupt: " + e, e);
        }
        if (metadata.getCheckpointId() != entry.path("id").asLong()) {
            throw new Unreadable("its _metadata belongs to checkpoint " + metadata.getCheckpointId(), null);
        }
        boolean isRestored = CheckpointCodec.isRestored(entry);
        /* Flink may have given the handles of a restored snapshot new IDs. */
        String stateId = isRestored ? "" : entry.path("properties").path(CheckpointCodec.STATE_ID).asText("");
        if (!stateId.isEmpty() && !new String(bytes, StandardCharsets.ISO_8859_1).contains(stateId)) {
            throw new Unreadable("its _metadata belongs to another job or run: it lacks the state ID " + stateId, null);
        }
        Map<OperatorID, OperatorState> operators = new HashMap<>();
        for (OperatorState each : withHandleIds(withCorrectPaths(metadata.getOperatorStates(), listed, mustBeComplete), listed)) {
            if (!isRestored || hasState(each)) { /* Flink rejects an unknown operator even if it has no state */
                operators.put(each.getOperatorID(), each);
            }
        }
        return assemble(entry, operators, metadata, location, isRestored);
    }

    private static CompletedCheckpointStorageLocation locate(JsonNode entry) throws IOException {
        if (!entry.path("inline").asText("").isEmpty()) {
            CheckpointMetadataOutputStream inMemory = new NonPersistentMetadataCheckpointStorageLocation(1).createMetadataOutputStream();
            inMemory.write(Base64.getDecoder().decode(entry.path("inline").asText()));
            return inMemory.closeAndFinalizeCheckpoint();
        }
        if (!CheckpointCodec.isAddressable(entry.path("pointer").asText(""))) {
            throw new FileNotFoundException("it has no directory, and therefore no _metadata");
        }
        return AbstractFsCheckpointStorageAccess.resolveCheckpointPointer(entry.path("pointer").asText());
    }

    private static boolean hasState(OperatorState operator) {
        return operator.isFullyFinished() || operator.getCoordinatorState() != null
                || operator.getStates().stream().anyMatch(OperatorSubtaskState::hasState);
    }

    private CompletedCheckpoint assemble(
            JsonNode entry, Map<OperatorID, OperatorState> operators, CheckpointMetadata metadata,
            CompletedCheckpointStorageLocation location, boolean isRestored) {
        long id = entry.path("id").asLong();
        long started = entry.path("started_ms").asLong();
        long completed = entry.path("completed_ms").asLong();
        CheckpointProperties properties = CheckpointCodec.properties(entry.path("properties"));
        try {
            return new CompletedCheckpoint(job, id, started, completed, operators, metadata.getMasterStates(), properties, location,
                    null, isRestored ? metadata.getCheckpointProperties() : null);
        } catch (NoSuchMethodError e) { /* Flink 1.15 has no restored properties */
            return new CompletedCheckpoint(job, id, started, completed, operators, metadata.getMasterStates(), properties, location, null);
        }
    }

    /** The objects of the job's other entries have the IDs that Flink already uses. */
    private Collection<OperatorState> withHandleIds(Collection<OperatorState> operators, JsonNode listed) throws IOException {
        if (SavepointHandleIds.of(operators).isEmpty()) {
            return operators;
        }
        Map<String, StateHandleID> known = new HashMap<>();
        for (String field : List.of("discards", "checkpoints")) {
            for (JsonNode other : listed.path(field)) {
                try {
                    if (!CheckpointCodec.objectOf(other).isEmpty()) {
                        known.putAll(SavepointHandleIds.of(objects.apply(other).getOperatorStates().values()));
                    }
                } catch (IOException e) {
                    continue; /* that entry is rebuilt too */
                }
            }
        }
        return SavepointHandleIds.restored(operators, known);
    }

    /** State files have random names, so a file of the same name in another snapshot of the job is the same file. */
    private Collection<OperatorState> withCorrectPaths(Collection<OperatorState> operators, JsonNode listed, boolean mustBeComplete)
            throws IOException {
        List<Path> missing = StateFiles.missing(StateFiles.relative(operators));
        Map<Path, Path> moves = new HashMap<>();
        for (String field : List.of("discards", "checkpoints")) {
            for (JsonNode other : listed.path(field)) {
                search(other.path("pointer").asText(""), missing, moves);
            }
        }
        if (!missing.isEmpty() && mustBeComplete) {
            search(restorePath(), missing, moves);
        }
        if (!missing.isEmpty() && mustBeComplete) {
            throw new Unreadable("its state file " + missing.get(0) + " is missing", null);
        }
        return moves.isEmpty() ? operators : StateFiles.relocated(operators, moves);
    }

    /** Moves each file that exists in the snapshot's directory from {@code missing} to {@code moves}. */
    private static void search(String snapshot, List<Path> missing, Map<Path, Path> moves) throws IOException {
        if (missing.isEmpty() || !CheckpointCodec.isAddressable(snapshot)) {
            return;
        }
        Path directory = directoryOf(snapshot);
        List<Path> candidates = missing.stream().map(file -> new Path(directory, file.getName())).collect(Collectors.toList());
        Set<Path> absent = new HashSet<>(StateFiles.missing(candidates));
        List<Path> searched = new ArrayList<>(missing);
        missing.clear();
        for (int i = 0; i < searched.size(); i++) {
            if (absent.contains(candidates.get(i))) {
                missing.add(searched.get(i));
            } else {
                moves.put(searched.get(i), candidates.get(i));
            }
        }
    }

    /** A restore path may name the directory or its {@code _metadata}, and need not have a scheme. */
    private static Path directoryOf(String snapshot) throws IOException {
        Path path = new Path(snapshot);
        Path directory = path.getName().equals(AbstractFsCheckpointStorageAccess.METADATA_FILE_NAME) ? path.getParent() : path;
        return directory.makeQualified(directory.getFileSystem());
    }

    /**
     * Whether the entry is the snapshot that the stored job graph starts from. Flink can then restore the snapshot again, and drop
     * the operators that the graph lacks as it did the first time.
     */
    boolean isRestorePath(JsonNode entry) throws IOException {
        String pointer = entry.path("pointer").asText("");
        if (!CheckpointCodec.isRestored(entry) || !CheckpointCodec.isAddressable(pointer)) {
            return false;
        }
        String restorePath = restorePath();
        try {
            return !restorePath.isEmpty() && AbstractFsCheckpointStorageAccess.resolveCheckpointPointer(restorePath)
                    .getExternalPointer().equals(locate(entry).getExternalPointer());
        } catch (IOException e) {
            return false; /* the operator sets a path that does not exist for a last-state upgrade */
        }
    }

    /** Empty if the job has no readable graph, or the graph has no restore path. */
    private String restorePath() throws IOException {
        PayloadStore<Serializable> graphs = new PayloadStore<>(cluster, "graphs");
        try {
            Object graph = graphs.deserialize(job.toHexString(), graphs.download(job.toHexString()));
            /* JobGraph and, since Flink 2.0, StreamGraph have no common type that exists in all versions. */
            SavepointRestoreSettings settings =
                    (SavepointRestoreSettings) graph.getClass().getMethod("getSavepointRestoreSettings").invoke(graph);
            return settings != null && settings.restoreSavepoint() ? settings.getRestorePath() : "";
        } catch (ReflectiveOperationException | Unreadable e) {
            return "";
        } catch (HoldfastException e) {
            if (e.is("NOT_FOUND")) {
                return "";
            }
            throw e;
        }
    }
}
