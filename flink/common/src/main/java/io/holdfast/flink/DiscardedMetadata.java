package io.holdfast.flink;

import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;

import java.io.FileNotFoundException;
import java.io.IOException;

/**
 * The {@code _metadata} of a discard that an earlier leader has left. That leader may have deleted the file without reporting it, and
 * another cluster with the same job ID may have reused the path since.
 */
final class DiscardedMetadata {
    private final String directory;
    private final long writtenByMs;

    /** An older daemon reports no limit, so the checkpoint's own time applies. */
    DiscardedMetadata(JsonNode entry) {
        directory = entry.path("pointer").asText("");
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
            return file.getFileSystem().getFileStatus(file).getModificationTime() > writtenByMs;
        } catch (FileNotFoundException e) {
            return wasRead;
        } catch (RuntimeException e) {
            throw new IOException(e); /* the unchecked failure of a storage client must not stop a recovery */
        }
    }
}
