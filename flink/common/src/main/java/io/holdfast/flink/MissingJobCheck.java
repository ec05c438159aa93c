package io.holdfast.flink;

import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * An application submits its job again whenever the daemon does not have it. After a mistyped store path, a wrong endpoint or the
 * restore of an old backup, the job would therefore start without state, although the storage shows that another store has it.
 */
final class MissingJobCheck {
    private static final Logger LOG = LoggerFactory.getLogger(MissingJobCheck.class);
    /** The dispatcher's main thread waits for this and then for the write of the job graph. */
    private static final Duration STORAGE_WAIT = Duration.ofSeconds(3);

    private MissingJobCheck() {}

    /** Call before the job graph is stored. A failed submission would end the application and delete its files, so this exits. */
    static void beforeSubmission(Cluster cluster, String job, Object graph) throws IOException, InterruptedException {
        if (!cluster.isApplication() || !"".equals(RunFacts.restorePath(graph))) {
            return;
        }
        FutureTask<Path> search = new FutureTask<>(() -> recordWithState(cluster, job));
        Cluster.threads("holdfast-missing-job").newThread(search).start();
        Path record;
        try {
            record = search.get(STORAGE_WAIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            LOG.warn("Holdfast: job {} is submitted, but high-availability.storageDir was not checked for its state in another "
                    + "metadata store: {}", job, e.toString());
            return;
        }
        if (record != null && !cluster.recovery.hasCheckpoints(job)) {
            cluster.exit("job " + job + " would start without state, although another metadata store has checkpoints of it. Check "
                    + HoldfastOptions.ENDPOINTS.key() + " and the daemon's store setting. If that store is lost, start the job from the "
                    + "checkpoint that `holdfast recover` finds in its checkpoint directory. To start without state, delete " + record);
        }
    }

    /** Null: only this store has had the job, or the job has no checkpoint. */
    private static Path recordWithState(Cluster cluster, String job) throws IOException {
        FileStatus record = cluster.submissions.onlyOfOtherStore(job);
        return record == null || StateFiles.list(CheckpointObjects.directory(cluster, job)).isEmpty() ? null : record.getPath();
    }
}
