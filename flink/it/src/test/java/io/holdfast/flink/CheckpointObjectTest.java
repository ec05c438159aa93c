package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.flink.FakeDaemon.Fault;

import org.apache.flink.api.common.JobStatus;
import org.apache.flink.runtime.checkpoint.CheckpointProperties;
import org.apache.flink.runtime.checkpoint.CheckpointRetentionPolicy;
import org.apache.flink.runtime.checkpoint.Checkpoints;
import org.apache.flink.runtime.checkpoint.CheckpointsCleaner;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStore;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.checkpoint.OperatorSubtaskState;
import org.apache.flink.runtime.checkpoint.metadata.CheckpointMetadata;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.apache.flink.runtime.persistence.PossibleInconsistentStateException;
import org.apache.flink.runtime.state.CheckpointMetadataOutputStream;
import org.apache.flink.runtime.state.KeyGroupRangeOffsets;
import org.apache.flink.runtime.state.KeyGroupsSavepointStateHandle;
import org.apache.flink.runtime.state.OperatorStreamStateHandle;
import org.apache.flink.runtime.state.StreamStateHandle;
import org.apache.flink.runtime.state.filesystem.AbstractFsCheckpointStorageAccess;
import org.apache.flink.runtime.state.filesystem.RelativeFileStateHandle;
import org.apache.flink.runtime.state.memory.ByteStreamStateHandle;
import org.apache.flink.runtime.state.memory.NonPersistentMetadataCheckpointStorageLocation;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.flink.util.InstantiationUtil;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Recovery from checkpoint objects and from {@code _metadata}, and the deletion of objects. */
@Timeout(60)
class CheckpointObjectTest extends Leading {
    private static final String NAME = JOB.toHexString();
    private static final CheckpointProperties OWNED =
            CheckpointProperties.forCheckpoint(CheckpointRetentionPolicy.NEVER_RETAIN_AFTER_TERMINATION);

    private static OperatorState keyed(int id, StreamStateHandle file) throws Exception {
        OperatorState operator = States.operator(id);
        operator.putState(0, OperatorSubtaskState.builder()
                .setManagedKeyedState(States.incremental(id, file, new ByteStreamStateHandle("meta", new byte[1]))).build());
        return operator;
    }

    /** A file of a savepoint, as Flink references it. */
    private StreamStateHandle savepointFile() throws IOException {
        return new RelativeFileStateHandle(States.file(folder.resolve("savepoint/sst")).getFilePath(), "sst", 10);
    }

    /** Writes {@code _metadata} with all operators, and returns a checkpoint with only the first. {@code time} 0: it was restored. */
    private CompletedCheckpoint snapshot(String name, long id, long time, CheckpointProperties properties, OperatorState... operators)
            throws IOException {
        Path directory = Files.createDirectories(folder.resolve(name));
        try (DataOutputStream out = new DataOutputStream(Files.newOutputStream(directory.resolve("_metadata")))) {
            Checkpoints.storeCheckpointMetadata(new CheckpointMetadata(id, List.of(operators), List.of()), out);
        }
        return new CompletedCheckpoint(JOB, id, time, time, Map.of(operators[0].getOperatorID(), operators[0]), null, properties,
                AbstractFsCheckpointStorageAccess.resolveCheckpointPointer(directory.toUri().toString()), null);
    }

    private static void add(CompletedCheckpointStore store, CompletedCheckpoint checkpoint) throws Exception {
        store.addCheckpointAndSubsumeOldestOne(checkpoint, new CheckpointsCleaner(), () -> {});
    }

    private void submit(Path restorePath) throws Exception {
        JobGraph graph = new JobGraph(JOB, "job");
        graph.setSavepointRestoreSettings(SavepointRestoreSettings.forPath(restorePath.toString(), true));
        new PayloadStore<JobGraph>(cluster, "graphs").addAndLock(NAME, graph);
    }

    private CompletedCheckpoint recovered() throws Exception {
        leadAgain();
        return store().getLatestCheckpoint();
    }

    private static Set<String> files(CompletedCheckpoint checkpoint) throws IOException {
        return StateFiles.all(checkpoint.getOperatorStates().values()).stream().map(each -> each.getPath()).collect(Collectors.toSet());
    }

    /** Writes an object as a leader does that crashes before its commit. */
    private void writeWithoutCommit(long id) throws Exception {
        ((JobState) cluster.recovery.counter(JOB)).objects.write(checkpoint(id));
    }

    // ---------------------------------------------------------------- state IDs

    /** Each kind of exclusive state, with new random names. */
    private List<OperatorState> exclusiveStates() throws Exception {
        StreamStateHandle file = States.file(folder.resolve(UUID.randomUUID().toString()));
        StreamStateHandle inline = new ByteStreamStateHandle(folder + "/" + UUID.randomUUID(), new byte[1]);
        List<OperatorState> operators = new ArrayList<>(List.of(keyed(1, savepointFile())));
        for (OperatorSubtaskState.Builder each : List.of(
                OperatorSubtaskState.builder().setManagedOperatorState(new OperatorStreamStateHandle(Map.of(), inline)),
                OperatorSubtaskState.builder().setRawOperatorState(new OperatorStreamStateHandle(Map.of(), file)),
                OperatorSubtaskState.builder().setManagedKeyedState(new KeyGroupsSavepointStateHandle(new KeyGroupRangeOffsets(0, 1), file)))) {
            OperatorState operator = States.operator(1);
            operator.setCoordinatorState(new ByteStreamStateHandle("coordinator", new byte[200_000]));
            operator.putState(0, each.build());
            operators.add(operator);
        }
        return operators;
    }

    @Test
    void discard_recognizes_its_metadata_by_content() throws Exception {
        List<OperatorState> own = exclusiveStates();
        List<OperatorState> later = exclusiveStates();
        for (int i = 0; i < own.size(); i++) {
            CompletedCheckpoint checkpoint = snapshot("chk-1", 1, Long.MAX_VALUE, OWNED, own.get(i));
            ObjectNode entry = CheckpointCodec.entry(checkpoint, new org.apache.flink.core.fs.Path("object"));
            DiscardedMetadata committed = new DiscardedMetadata(entry, null);
            entry.remove("properties");
            DiscardedMetadata imported = new DiscardedMetadata(entry, checkpoint);
            assertFalse(committed.mayBeReplaced(true));
            assertFalse(imported.mayBeReplaced(false));
            assertTrue(new DiscardedMetadata(entry, null).mayBeReplaced(true));
            snapshot("chk-1", 1, 5, OWNED, later.get(i));
            assertTrue(committed.mayBeReplaced(true));
            assertTrue(imported.mayBeReplaced(false));
        }
    }

    @Test
    void discard_without_state_spares_a_checkpoint_with_state() throws Exception {
        CompletedCheckpoint empty = snapshot("chk-1", 1, Long.MAX_VALUE, OWNED, States.operator(1));
        DiscardedMetadata metadata = new DiscardedMetadata(CheckpointCodec.entry(empty, new org.apache.flink.core.fs.Path("object")), empty);
        assertFalse(metadata.mayBeReplaced(false));
        snapshot("chk-1", 1, 5, OWNED, exclusiveStates().get(0));
        assertTrue(metadata.mayBeReplaced(false));
    }

    // ---------------------------------------------------------------- objects

    @Test
    void object_is_flinks_serialized_checkpoint() throws Exception {
        CompletedCheckpoint checkpoint = snapshot("chk-1", 1, 5, OWNED, keyed(1, savepointFile()));
        add(store(), checkpoint);
        assertArrayEquals(InstantiationUtil.serializeObject(checkpoint), Files.readAllBytes(object(JOB, 1)));
    }

    @Test
    void removed_operator_stays_removed() throws Exception {
        CompletedCheckpoint restored = snapshot("savepoint", 0, 0, OWNED, keyed(1, savepointFile()), keyed(2, savepointFile()));
        add(store(), restored);
        assertEquals(restored.getOperatorStates().keySet(), recovered().getOperatorStates().keySet());
    }

    @Test
    void file_of_a_claimed_savepoint_keeps_its_path() throws Exception {
        add(store(), snapshot("chk-2", 2, 5, OWNED, keyed(1, savepointFile())));
        assertEquals(Set.of(folder.resolve("savepoint/sst").toString()), files(recovered()));
    }

    @Test
    void large_checkpoint_without_a_directory_is_recovered() throws Exception {
        OperatorState operator = keyed(1, new ByteStreamStateHandle("state", new byte[600_000]));
        CheckpointMetadataOutputStream metadata = new NonPersistentMetadataCheckpointStorageLocation(1).createMetadataOutputStream();
        Checkpoints.storeCheckpointMetadata(new CheckpointMetadata(1, List.of(operator), List.of()), metadata);
        add(store(), new CompletedCheckpoint(
                JOB, 1, 5, 5, Map.of(operator.getOperatorID(), operator), null, OWNED, metadata.closeAndFinalizeCheckpoint(), null));
        assertEquals(operator.getStateSize(), recovered().getStateSize());
        Files.delete(object(JOB, 1));
        assertTrue(assertThrows(IOException.class, this::recovered).getMessage().contains("no directory"));
    }

    @Test
    void metadata_is_not_needed_but_state_files_are_waited_for() throws Exception {
        submit(folder.resolve("savepoint"));
        add(store(), snapshot("chk-2", 2, 5, OWNED, keyed(1, savepointFile())));
        Files.delete(folder.resolve("chk-2/_metadata"));
        assertEquals(2, recovered().getCheckpointID());
        Files.delete(folder.resolve("savepoint/sst"));
        leadAgain();
        assertEquals(List.of(), List.copyOf(new PayloadStore<>(cluster, "graphs").getAllHandles()));
        assertTrue(daemon.quarantined("graphs", NAME).contains("savepoint/sst is missing"), daemon.quarantined("graphs", NAME));
    }

    @Test
    void checkpoint_fails_without_a_commit_if_its_object_cannot_be_written() throws Exception {
        CompletedCheckpointStore store = store();
        Files.write(storageDir.resolve("test"), new byte[1]);
        assertTrue(assertThrows(IOException.class, () -> add(store, 1)).getMessage().contains("high-availability.storageDir"));
        assertEquals(List.of(), daemon.checkpoints(NAME));
    }

    // --------------------------------------------------------------- fallback

    @Test
    void damaged_or_foreign_object_is_replaced_by_metadata() throws Exception {
        CompletedCheckpoint checkpoint = snapshot("chk-2", 2, 5, OWNED, keyed(1, States.file(folder.resolve("shared/sst"))));
        add(store(), checkpoint);
        Path object = object(JOB, 2);
        byte[] bytes = Files.readAllBytes(object);
        byte[] ofOtherFlink = new String(bytes, StandardCharsets.ISO_8859_1).replace("operatorStates", "operatorStatez")
                .getBytes(StandardCharsets.ISO_8859_1);
        for (byte[] content : List.of(new byte[0], new byte[bytes.length], Arrays.copyOf(bytes, bytes.length / 2), ofOtherFlink,
                InstantiationUtil.serializeObject("text"), InstantiationUtil.serializeObject(checkpoint(7)))) {
            Files.write(object, content);
            CompletedCheckpoint recovered = recovered();
            assertEquals(2, recovered.getCheckpointID());
            assertEquals(files(checkpoint), files(recovered));
        }
    }

    @Test
    void metadata_of_another_run_does_not_replace_the_object() throws Exception {
        add(store(), snapshot("chk-2", 2, 5, OWNED, keyed(1, States.file(folder.resolve("shared/sst")))));
        Files.delete(object(JOB, 2));
        snapshot("chk-2", 2, 5, OWNED, keyed(1, States.file(folder.resolve("shared/other"))));
        assertTrue(assertThrows(IOException.class, this::recovered).getMessage().contains("another job or run"));
    }

    @Test
    void restored_snapshot_without_an_object_is_left_to_flink() throws Exception {
        CompletedCheckpoint restored = snapshot("savepoint", 3, 0, OWNED, keyed(1, savepointFile()), keyed(2, savepointFile()));
        submit(folder.resolve("savepoint/_metadata"));
        add(store(), restored);
        Files.delete(object(JOB, 3));
        leadAgain();
        CompletedCheckpointStore store = store();
        assertNull(store.getLatestCheckpoint());
        assertEquals(List.of(), daemon.discards(NAME));
        assertTrue(Files.exists(folder.resolve("savepoint/sst")));
        add(store, restored);
        assertEquals(restored.getOperatorStates().keySet(), recovered().getOperatorStates().keySet());
    }

    @Test
    void restored_snapshot_is_kept_if_the_graph_starts_elsewhere() throws Exception {
        CompletedCheckpoint restored = snapshot("savepoint", 3, 0, OWNED, keyed(1, savepointFile()), States.operator(2));
        submit(folder.resolve("last-state"));
        add(store(), restored);
        Files.delete(object(JOB, 3));
        assertEquals(restored.getOperatorStates().keySet(), recovered().getOperatorStates().keySet());
    }

    @Test
    void wrong_path_in_metadata_is_corrected_or_the_job_waits() throws Exception {
        submit(folder.resolve("savepoint"));
        add(store(), snapshot("chk-2", 2, 5, OWNED, keyed(1, savepointFile())));
        Files.delete(object(JOB, 2));
        assertEquals(Set.of(folder.resolve("savepoint/sst").toString()), files(recovered()));
        Files.move(folder.resolve("savepoint"), folder.resolve("moved"));
        leadAgain();
        assertEquals(List.of(), List.copyOf(new PayloadStore<>(cluster, "graphs").getAllHandles()));
        assertEquals(List.of(2L), daemon.checkpoints(NAME));
    }

    @Test
    void job_that_fails_after_the_fallback_keeps_its_state() throws Exception {
        add(store(), snapshot("chk-2", 2, 5, OWNED, keyed(1, States.file(folder.resolve("shared/sst")))));
        Files.delete(object(JOB, 2));
        leadAgain();
        store().shutdown(JobStatus.FAILED, new CheckpointsCleaner());
        cluster.recovery.cleanUp(JOB);
        assertEquals(List.of(2L), daemon.checkpoints(NAME));
        assertTrue(Files.exists(folder.resolve("chk-2/_metadata")));
    }

    // --------------------------------------------------------------- deletion

    @Test
    void objects_are_deleted_with_their_entries() throws Exception {
        CompletedCheckpointStore store = store();
        add(store, snapshot("savepoint", 1, 0, CheckpointProperties.forUnclaimedSnapshot(), keyed(1, savepointFile())));
        add(store, 2);
        add(store, snapshot("chk-3", 3, 5, CheckpointProperties.forCheckpoint(CheckpointRetentionPolicy.RETAIN_ON_CANCELLATION),
                States.operator(1)));
        assertEquals(List.of(object(JOB, 3)), objects(JOB));
        store.shutdown(JobStatus.CANCELED, new CheckpointsCleaner());
        assertEquals(List.of(), objects(JOB));
        cluster.recovery.cleanUp(JOB);
        try (Stream<Path> left = Files.list(storageDir.resolve("test"))) {
            assertEquals(0, left.count());
        }
        assertTrue(Files.exists(folder.resolve("savepoint/sst")) && Files.exists(folder.resolve("chk-3/_metadata")));
    }

    @Test
    void object_is_kept_if_the_commit_is_in_doubt_and_deleted_if_it_is_refused() throws Exception {
        CompletedCheckpointStore store = store();
        daemon.faults(request -> request.endsWith("/checkpoints") ? Fault.LOSE_ANSWER : Fault.NONE);
        assertThrows(PossibleInconsistentStateException.class, () -> add(store, 1));
        daemon.faults(request -> Fault.NONE);
        daemon.fenceSilently();
        assertThrows(HoldfastException.class, () -> add(store, 2));
        assertEquals(List.of(object(JOB, 1)), objects(JOB));
    }

    @Test
    void successor_deletes_an_uncommitted_object_even_the_first() throws Exception {
        submit(folder);
        store();
        writeWithoutCommit(1);
        leadAgain();
        add(store(), 2);
        assertEquals(List.of(object(JOB, 2)), objects(JOB));
        writeWithoutCommit(3);
        assertEquals(2, recovered().getCheckpointID());
        assertEquals(List.of(object(JOB, 2)), objects(JOB));
    }

    @Test
    void objects_of_another_run_or_a_later_leader_are_kept() throws Exception {
        add(store(), 1);
        Path own = object(JOB, 1);
        String series = own.getFileName().toString().split("-")[2];
        List<Path> others = Stream.of("checkpoint-5-000000000000-1-00000000", "checkpoint-6-" + series + "-999999-00000000", "notes")
                .map(own::resolveSibling).collect(Collectors.toList());
        for (Path other : others) {
            Files.copy(own, other, StandardCopyOption.COPY_ATTRIBUTES);
        }
        leadAgain();
        store().shutdown(JobStatus.FINISHED, new CheckpointsCleaner());
        cluster.recovery.cleanUp(JOB);
        assertFalse(Files.exists(own));
        assertEquals(others, objects(JOB));
    }
}
