package io.holdfast.flink;

import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.List;

/**
 * The {@code _metadata} of a discard that an earlier leader has left. That leader may have deleted the file without reporting it, and
 * another cluster with the same job ID may have reused the path since. The completion of the next ID allows for clock skew.
 */
final class DiscardedMetadata {
    private static final long CLOCK_SKEW_MS = 60_000;

    private final String directory;
    private final long writtenByMs;

    /** {@code listed} is the job's checkpoint list. */
    DiscardedMetadata(JsonNode entry, JsonNode listed) {
        directory = entry.path("pointer").asText("");
        long own = Math.max(entry.path("completed_ms").asLong(), entry.path("started_ms").asLong());
        long next = entry.path("quarantined").asText("").isEmpty() ? completionOf(entry.path("id").asLong() + 1, listed) : 0;
        writtenByMs = own == 0 ? next : Math.max(own, Math.min(next, own + CLOCK_SKEW_MS));
    }

    private static long completionOf(long id, JsonNode listed) {
        for (String field : List.of("discards", "checkpoints")) {
            for (JsonNode each : listed.path(field)) {
                if (each.path("id").asLong() == id) {
                    return each.path("completed_ms").asLong();
                }
            }
        }
        return 0;
    }

    /** Whether the path has a file that may belong to a later checkpoint. Only {@code chk-N} directories are reused. */
    boolean mayBeReplaced() throws IOException {
        if (!directory.matches(".*/chk-\\d+(/|/_metadata)?")) {
            return false;
        }
        Path file = directory.endsWith("/_metadata") ? new Path(directory) : new Path(directory, "_metadata");
        try {
            return file.getFileSystem().getFileStatus(file).getModificationTime() > writtenByMs;
        } catch (FileNotFoundException e) {
            return false;
        } catch (RuntimeException e) {
            throw new IOException(e); /* the unchecked failure of a storage client must not stop a recovery */
        }
    }
}
