package io.holdfast.flink;

import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.Path;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/**
 * The {@code _metadata} of a discard that an earlier leader has left. That leader may have deleted the file without reporting it, and
 * another cluster with the same job ID may have reused the path since.
 */
final class DiscardedMetadata {
    private final String directory;
    private final long writtenByMs;
    private final String stateId;
    /** Distinguishes a checkpoint without state from one with state. -1: unknown. */
    private final long size;

    /**
     * {@code stored} is null if the checkpoint was read from the file in question, and has state to lose. An older daemon reports
     * no limit, so the checkpoint's own time applies.
     */
    DiscardedMetadata(JsonNode entry, CompletedCheckpoint stored) {
        directory = entry.path("pointer").asText("");
        stateId = entry.path("properties").path(CheckpointCodec.STATE_ID).asText(stored == null ? "" : StateId.of(stored));
        size = stored == null ? -1 : stored.getMetadataHandle().getStateSize();
        long completed = entry.path("completed_ms").asLong();
        writtenByMs = entry.path("written_by_ms").asLong(completed != 0 ? completed : entry.path("started_ms").asLong());
    }

    /**
     * Whether the file may belong to a later checkpoint. Only {@code chk-N} directories are reused. If the caller has read the file
     * ({@code wasRead}) and it is missing now, nothing shows which checkpoint the caller has read.
     */
    boolean mayBeReplaced(boolean wasRead) throws IOException {
        if (!directory.matches(".*/chk-\\d+(/|/_metadata)?")) {
            return false;
        }
        Path file = directory.endsWith("/_metadata") ? new Path(directory) : new Path(directory, "_metadata");
        try {
            FileStatus status = file.getFileSystem().getFileStatus(file);
            return status.getModificationTime() > writtenByMs || (stateId.isEmpty() ? status.getLen() != size : !hasStateId(file));
        } catch (FileNotFoundException e) {
            return wasRead;
        } catch (RuntimeException e) {
            throw new IOException(e); /* the unchecked failure of a storage client must not stop a recovery */
        }
    }

    private boolean hasStateId(Path file) throws IOException {
        try (InputStream in = file.getFileSystem().open(file)) {
            String window = "";
            while (!window.contains(stateId)) {
                byte[] next = in.readNBytes(64 * 1024);
                if (next.length == 0) {
                    return false;
                }
                window = window.substring(Math.max(0, window.length() - stateId.length())) + new String(next, StandardCharsets.ISO_8859_1);
            }
            return true;
        }
    }
}
