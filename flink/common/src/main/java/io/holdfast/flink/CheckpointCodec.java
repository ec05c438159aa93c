package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.JobStatus;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.core.fs.Path;
import org.apache.flink.runtime.checkpoint.CheckpointProperties;
import org.apache.flink.runtime.checkpoint.CheckpointType;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.SavepointType;
import org.apache.flink.runtime.checkpoint.SnapshotType;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ArrayNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;

import java.lang.reflect.Constructor;
import java.util.Base64;
import java.util.HashSet;
import java.util.Set;

/** Converts between Flink's checkpoints and the entries of the daemon's checkpoint list. */
final class CheckpointCodec {
    private static final int INLINE_MAX = 512 * 1024;
    /** Members of the properties, which released daemons store unchanged. They reject an unknown member of the entry itself. */
    private static final String OBJECT = "object";
    static final String STATE_ID = "state_id";

    private static final String NOT_ADDRESSABLE = "<checkpoint-not-externally-addressable>";

    private static final Constructor<CheckpointProperties> PROPERTIES = constructor();

    private CheckpointCodec() {}

    static boolean isAddressable(String pointer) {
        return pointer != null && !pointer.isEmpty() && !pointer.equals(NOT_ADDRESSABLE);
    }

    // ----------------------------------------------------------------- write

    static ObjectNode entry(CompletedCheckpoint checkpoint, Path object) {
        ObjectNode body = Client.object();
        body.put("id", checkpoint.getCheckpointID());
        if (isAddressable(checkpoint.getExternalPointer())) {
            body.put("pointer", checkpoint.getExternalPointer());
        } else {
            /* Only the fallback and older plugins read this copy of _metadata. Older daemons require the member. */
            body.put("inline", checkpoint.getMetadataHandle().asBytesIfInMemory().filter(bytes -> bytes.length <= INLINE_MAX)
                    .map(Base64.getEncoder()::encodeToString).orElse(""));
        }
        body.put("started_ms", checkpoint.getTimestamp());
        body.put("completed_ms", checkpoint.getCompletionTimestamp());
        body.put("size", checkpoint.getStateSize());
        body.set("properties", properties(checkpoint).put(OBJECT, object.toString()).put(STATE_ID, StateId.of(checkpoint)));
        return body;
    }

    private static ObjectNode properties(CompletedCheckpoint checkpoint) {
        CheckpointProperties props = checkpoint.getProperties();
        ObjectNode node = Client.object();
        SnapshotType type = props.getCheckpointType();
        /* A full checkpoint is known by its sharing; for retention there are checkpoints and savepoints. */
        node.put("type", type.isSavepoint() ? "SAVEPOINT" : "CHECKPOINT");
        node.put("sharing", type.getSharingFilesStrategy().name());
        if (type instanceof SavepointType) {
            node.put("format", ((SavepointType) type).getFormatType().name());
            node.put("post_action", ((SavepointType) type).getPostCheckpointAction().name());
        } else {
            node.putNull("format");
            node.putNull("post_action");
        }
        node.put("forced", false);
        node.put("unclaimed", props.isUnclaimed());
        ArrayNode on = node.putArray("discard_on");
        add(on, checkpoint.shouldBeDiscardedOnSubsume(), "subsumed");
        add(on, checkpoint.shouldBeDiscardedOnShutdown(JobStatus.FINISHED), "finished");
        add(on, checkpoint.shouldBeDiscardedOnShutdown(JobStatus.CANCELED), "canceled");
        add(on, checkpoint.shouldBeDiscardedOnShutdown(JobStatus.FAILED), "failed");
        add(on, checkpoint.shouldBeDiscardedOnShutdown(JobStatus.SUSPENDED), "suspended");
        /* Flink does not tell this one; all others being equal, it is the difference. */
        node.put("forced", !properties(node).equals(props));
        return node;
    }

    private static void add(ArrayNode to, boolean when, String name) {
        if (when) {
            to.add(name);
        }
    }

    // ------------------------------------------------------------------ read

    static CheckpointProperties properties(JsonNode node) {
        SnapshotType type;
        if (node.path("type").asText().equals("SAVEPOINT")) {
            SavepointFormatType format = SavepointFormatType.valueOf(node.path("format").asText("CANONICAL"));
            switch (node.path("post_action").asText("NONE")) {
                case "TERMINATE":
                    type = SavepointType.terminate(format);
                    break;
                case "SUSPEND":
                    type = SavepointType.suspend(format);
                    break;
                default:
                    type = SavepointType.savepoint(format);
            }
        } else if (node.path("sharing").asText().equals("FORWARD")) {
            type = CheckpointType.FULL_CHECKPOINT;
        } else {
            type = CheckpointType.CHECKPOINT;
        }
        Set<String> on = discardOn(node);
        try {
            return PROPERTIES.newInstance(
                    node.path("forced").asBoolean(), type, on.contains("subsumed"), on.contains("finished"),
                    on.contains("canceled"), on.contains("failed"), on.contains("suspended"),
                    node.path("unclaimed").asBoolean());
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Flink has it for everybody since 1.16 only. */
    private static Constructor<CheckpointProperties> constructor() {
        try {
            Constructor<CheckpointProperties> found =
                    CheckpointProperties.class.getDeclaredConstructor(
                            boolean.class, SnapshotType.class, boolean.class, boolean.class, boolean.class, boolean.class,
                            boolean.class, boolean.class);
            found.setAccessible(true);
            return found;
        } catch (NoSuchMethodException e) {
            throw new IllegalStateException("this Flink version has an unsupported constructor for checkpoint properties", e);
        }
    }

    private static Set<String> discardOn(JsonNode properties) {
        Set<String> on = new HashSet<>();
        properties.path("discard_on").forEach(each -> on.add(each.asText()));
        return on;
    }

    /** Whether the files belong to the job. Other files are never deleted. */
    static boolean isOurs(JsonNode entry) {
        return discardOn(entry.path("properties")).contains("subsumed")
                && !entry.path("properties").path("unclaimed").asBoolean();
    }

    /** Whether the entry is the snapshot that the job was started from. Flink gives that snapshot no timestamps. */
    static boolean isRestored(JsonNode entry) {
        return entry.path("started_ms").asLong() == 0 && entry.path("completed_ms").asLong() == 0;
    }

    /** The URI of the entry's checkpoint object. Empty if an earlier release stored the entry. */
    static String objectOf(JsonNode entry) {
        return entry.path("properties").path(OBJECT).asText("");
    }

    /** An import by an earlier release can change the pointer, and keep the object of the original. */
    static boolean describes(JsonNode entry, JobID job, CompletedCheckpoint checkpoint) {
        String pointer = entry.path("pointer").asText("");
        return job.equals(checkpoint.getJobId()) && entry.path("id").asLong() == checkpoint.getCheckpointID()
                && (isAddressable(pointer) ? pointer.equals(checkpoint.getExternalPointer()) : !isAddressable(checkpoint.getExternalPointer()));
    }
}
