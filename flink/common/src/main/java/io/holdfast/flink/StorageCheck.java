package io.holdfast.flink;

import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.core.fs.UnsupportedFileSystemSchemeException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Runs a check that reads the storage before a job starts. Flink does not require the access that these checks need, so a job must
 * start if it is denied. After any other failure the answer is unknown, and the job waits.
 */
final class StorageCheck {
    /** The beginning of the reason for a failure. base/quarantine_reason.h interprets it. */
    static final String FAILED = "the storage ";

    private static final Logger LOG = LoggerFactory.getLogger(StorageCheck.class);
    private static final long[] PAUSES_MS = {200, 800};
    /** The classes of Hadoop and the vendors are in other class loaders, and some report a denial only in their message. */
    private static final Pattern DENIAL = Pattern.compile("AccessDenied|AccessControlException|Permission denied|[Ss]tatus [Cc]ode:? 403"
            + "|403 Forbidden|AuthorizationPermissionMismatch|not authorized to perform this operation");
    /** These come with the status of a denial, but end without a change of permissions. */
    private static final Pattern CREDENTIALS = Pattern.compile("RequestTimeTooSkewed|ExpiredToken|TokenExpired|InvalidAccessKeyId"
            + "|SignatureDoesNotMatch|NoAuthWithAWS|NoAwsCredentials|Unable to load AWS credentials|cannot authenticate|GSS initiate");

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
                boolean isLast = attempt == PAUSES_MS.length;
                if (isDenial(e) || (isLast && waiver == null)) {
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

    static boolean isDenial(Throwable failure) {
        Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        boolean isDenial = false;
        for (Throwable each = failure; each != null && seen.add(each); each = each.getCause()) {
            if (CREDENTIALS.matcher(each.toString()).find()) {
                return false;
            }
            isDenial |= each instanceof UnsupportedFileSystemSchemeException || DENIAL.matcher(each.toString()).find();
        }
        return isDenial;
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
