package io.holdfast.flink;

import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.checkpoint.OperatorSubtaskState;
import org.apache.flink.runtime.state.KeyGroupsStateHandle;
import org.apache.flink.runtime.state.KeyedStateHandle;
import org.apache.flink.runtime.state.OperatorStateHandle;
import org.apache.flink.runtime.state.StreamStateHandle;
import org.apache.flink.runtime.state.memory.ByteStreamStateHandle;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;

/**
 * A random name from a checkpoint's exclusive state. The checkpoint's {@code _metadata} contains it, and that of another checkpoint
 * at the same path does not. Unlike a digest, it needs no read during the commit, and survives a rewrite of the paths.
 */
final class StateId {
    private static final Pattern UUID = Pattern.compile("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");

    private StateId() {}

    /** Empty if no subtask has operator state or keyed state. */
    static String of(CompletedCheckpoint checkpoint) {
        for (OperatorState operator : checkpoint.getOperatorStates().values()) {
            for (OperatorSubtaskState subtask : operator.getStates()) {
                for (String name : names(subtask)) {
                    String last = name.substring(name.lastIndexOf('/') + 1);
                    if (UUID.matcher(last).matches()) {
                        return last;
                    }
                }
            }
        }
        return "";
    }

    private static List<String> names(OperatorSubtaskState subtask) {
        List<String> names = new ArrayList<>();
        List<OperatorStateHandle> unkeyed = new ArrayList<>(subtask.getManagedOperatorState());
        unkeyed.addAll(subtask.getRawOperatorState());
        unkeyed.stream().filter(Objects::nonNull).forEach(each -> names.add(nameOf(each.getDelegateStateHandle())));
        List<KeyedStateHandle> keyed = new ArrayList<>(subtask.getManagedKeyedState());
        keyed.addAll(subtask.getRawKeyedState());
        for (KeyedStateHandle each : keyed) {
            if (each instanceof KeyGroupsStateHandle) { /* a canonical savepoint does not store the handle's ID */
                names.add(nameOf(((KeyGroupsStateHandle) each).getDelegateStateHandle()));
            } else if (each != null) {
                names.add(String.valueOf(each.getStateHandleId()));
            }
        }
        return names;
    }

    private static String nameOf(StreamStateHandle handle) {
        return handle instanceof ByteStreamStateHandle ? ((ByteStreamStateHandle) handle).getHandleName() : String.valueOf(StateFiles.pathOf(handle));
    }
}
