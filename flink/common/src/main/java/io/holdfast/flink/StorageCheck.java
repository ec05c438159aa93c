package io.holdfast.flink;

import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.core.fs.UnsupportedFileSystemSchemeException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.io.InterruptedIOException;

/**
 * Runs a check that reads the storage before a job starts. After a failure the answer is unknown, and the job waits. That includes a
 * denial, because Flink's own writes to a bucket need the permission to list it.
 */
final class StorageCheck {
    /** The beginning of the reason for a failure. base/quarantine_reason.h interprets it. */
    static final String FAILED = "the storage ";

    private static final Logger LOG = LoggerFactory.getLogger(StorageCheck.class);
    private static final long[] PAUSES_MS = {200, 800};

    /** Returns why the job must not start, or null. */
    interface Search {
        String run() throws IOException;
    }

    private StorageCheck() {}

    /** Returns why the job must not start, or null. {@code question} completes "it is unknown whether". */
    static String ofStorageDir(Cluster cluster, String question, Search search) throws InterruptedIOException {
        return run(HighAvailabilityOptions.HA_STORAGE_PATH.key(), question,
                cluster.allowOlder ? null : "set " + HoldfastOptions.ALLOW_OLDER.key() + ": true", search);
    }

    /** {@code waiver} tells the user how to start without the check. Null: no failure stops the job. */
    static String run(String option, String question, String waiver, Search search) throws InterruptedIOException {
        for (int attempt = 0; ; attempt++) {
            try {
                return search.run();
            } catch (IOException | RuntimeException e) {
                boolean isLast = attempt == PAUSES_MS.length || e instanceof UnsupportedFileSystemSchemeException;
                if (isLast && waiver == null) {
                    LOG.warn("Holdfast: {} was not checked, so it is unknown whether {}: {}", option, question, e.toString());
                    return null;
                }
                if (isLast) {
                    return FAILED + "of " + option + " has failed, so it is unknown whether " + question
                            + ". The check is repeated. To start without it, " + waiver + ". Cause: " + e;
                }
                pause(PAUSES_MS[attempt]);
            }
        }
    }

    private static void pause(long ms) throws InterruptedIOException {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("a check of the storage was interrupted");
        }
    }
}
