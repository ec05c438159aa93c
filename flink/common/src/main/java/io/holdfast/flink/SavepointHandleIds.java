package io.holdfast.flink;

import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.state.KeyGroupsSavepointStateHandle;
import org.apache.flink.runtime.state.StateHandleID;
import org.apache.flink.runtime.state.filesystem.FileStateHandle;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;

/**
 * With the changelog, checkpoints reuse the keyed state of a canonical savepoint, and Flink tracks that use by the ID of the handle.
 * {@code _metadata} does not store this ID, and each read draws a new one. If two checkpoints had different IDs for one handle, Flink
 * would delete its file together with the older checkpoint.
 */
final class SavepointHandleIds {
    private SavepointHandleIds() {}

    /** The ID of each handle, by its file's random name and its key groups. */
    static Map<String, StateHandleID> of(Collection<OperatorState> operators) throws IOException {
        Map<String, StateHandleID> ids = new HashMap<>();
        StateFiles.visit(operators, OutputStream.nullOutputStream(), each -> {
            if (each instanceof KeyGroupsSavepointStateHandle) {
                KeyGroupsSavepointStateHandle handle = (KeyGroupsSavepointStateHandle) each;
                if (handle.getDelegateStateHandle() instanceof FileStateHandle) {
                    String file = ((FileStateHandle) handle.getDelegateStateHandle()).getFilePath().getName();
                    ids.put(file + " " + handle.getKeyGroupRange(), handle.getStateHandleId());
                }
            }
            return each;
        });
        return ids;
    }

    /** Returns a copy in which each handle has its ID in {@code known}, or else an ID that every other read derives too. */
    static Collection<OperatorState> restored(Collection<OperatorState> operators, Map<String, StateHandleID> known) throws IOException {
        Map<StateHandleID, StateHandleID> changes = new HashMap<>();
        of(operators).forEach((handle, drawn) -> changes.put(drawn,
                known.getOrDefault(handle, new StateHandleID(UUID.nameUUIDFromBytes(handle.getBytes(StandardCharsets.UTF_8)).toString()))));
        return StateFiles.copy(operators, each -> each instanceof StateHandleID && changes.containsKey(each) ? changes.get(each) : each);
    }
}
