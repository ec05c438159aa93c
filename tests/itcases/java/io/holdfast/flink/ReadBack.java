package io.holdfast.flink;

import io.holdfast.itcases.Difference;
import io.holdfast.itcases.Events;
import org.apache.flink.core.fs.Path;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.checkpoint.OperatorSubtaskState;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.util.InstantiationUtil;

import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Paths;

/** Reads each commit back as a recovery would, and compares it with the object that Flink handed over. */
public final class ReadBack {
    /** Whether to change each stored object before it is read, to show that the comparison can fail. */
    public static volatile boolean plantsDifference;

    private ReadBack() {}

    /** The agent calls this when a commit returns. It throws nothing, so the test continues as it would without the comparison. */
    static void committed(JobState job, CompletedCheckpoint handedOver) {
        String what = "checkpoint " + handedOver.getCheckpointID() + " of job " + job.job;
        try {
            JsonNode entry = entry(job.list(), handedOver.getCheckpointID());
            if (plantsDifference) {
                plant(job, entry);
            }
            String difference = Difference.inFields(CompletedCheckpoint.class, handedOver, job.reader.fromObject(entry));
            Events.send("compared", what);
            if (difference != null) {
                Events.send("difference", what + " differs in " + difference);
            }
        } catch (Throwable e) {
            e.printStackTrace();
            Events.send("difference", what + " cannot be read back: " + e);
        }
    }

    private static JsonNode entry(JsonNode listed, long id) throws IOException {
        for (JsonNode entry : listed.path("checkpoints")) {
            if (entry.path("id").asLong(-1) == id) {
                return entry;
            }
        }
        throw new IOException("the daemon does not list it: " + listed);
    }

    /** Changes one nested field in the stored file. */
    private static void plant(JobState job, JsonNode entry) throws IOException, ReflectiveOperationException {
        CompletedCheckpoint stored = job.reader.fromObject(entry);
        Field size = OperatorSubtaskState.class.getDeclaredField("stateSize");
        size.setAccessible(true);
        for (OperatorState operator : stored.getOperatorStates().values()) {
            for (OperatorSubtaskState subtask : operator.getStates()) {
                size.setLong(subtask, subtask.getStateSize() + 1);
            }
        }
        Files.write(Paths.get(new Path(CheckpointCodec.objectOf(entry)).getPath()), InstantiationUtil.serializeObject(stored));
    }
}
