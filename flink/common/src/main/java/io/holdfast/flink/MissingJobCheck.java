package io.holdfast.flink;

import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.core.fs.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;

/**
 * After a mistyped store path, a wrong endpoint or the restore of an old backup, the daemon lacks a job or its checkpoints. The job
 * would start without that state, although the storage shows that another metadata store has it.
 */
final class MissingJobCheck {
    private static final Logger LOG = LoggerFactory.getLogger(MissingJobCheck.class);
    /** The dispatcher's main thread waits for this and then for the write of the job graph. */
    private static final Duration STORAGE_WAIT = Duration.ofSeconds(3);

    private MissingJobCheck() {}

    /**
     * An application submits its job again whenever the daemon does not have it. A restore path shows the user's choice only if the
     * other store's job did not start from it too. A failed submission would end the application and delete its files, so this exits.
     */
    static void beforeSubmission(Cluster cluster, String job, Object graph) throws IOException {
        String restorePath = RunFacts.restorePath(graph);
        if (!cluster.isApplication() || restorePath == null) {
            return;
        }
        String why = search(cluster, job, () -> {
            List<Path> records = cluster.submissions.ofOtherStores(job);
            boolean isChosen = records.isEmpty() || cluster.submissions.hasOwn(job)
                    || (!restorePath.isEmpty() && !SubmissionRecords.anyHasRestorePath(records, restorePath));
            return isChosen ? List.of() : records;
        });
        if (why != null && !cluster.recovery.hasCheckpoints(job)) {
            cluster.exit(why);
        }
    }

    /** For a job whose graph the daemon has, without a checkpoint. Null: it can be recovered. */
    static String whyNotRecoverable(Cluster cluster, String job) throws IOException {
        return search(cluster, job, () -> cluster.submissions.ofOtherStores(job));
    }

    private static String search(Cluster cluster, String job, Callable<List<Path>> otherRecords) throws IOException {
        FutureTask<String> search = new FutureTask<>(() -> {
            List<Path> records = otherRecords.call();
            return records.isEmpty() || StateFiles.list(CheckpointObjects.directory(cluster, job)).isEmpty()
                    ? null : reason(cluster, job, records);
        });
        Cluster.threads("holdfast-missing-job").newThread(search).start();
        try {
            return search.get(STORAGE_WAIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            LOG.warn("Holdfast: job {} starts, but high-availability.storageDir was not checked for its state in another metadata "
                    + "store: {}", job, e.toString());
            return null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the check of job " + job + " was interrupted");
        }
    }

    private static String reason(Cluster cluster, String job, List<Path> records) {
        String directory = cluster.configuration.getOptional(CheckpointingOptions.CHECKPOINTS_DIRECTORY).orElse("CHECKPOINT_DIRECTORY");
        return "job " + job + " would start without its latest state, although another metadata store has checkpoints of it. Check "
                + HoldfastOptions.ENDPOINTS.key() + " and the daemon's store setting. If that store is lost, stop the TaskManagers, "
                + "delete the job if `holdfast jobs` lists it, and start it from the checkpoint that `holdfast recover " + directory + " "
                + job + "` names. To start without that state, delete "
                + records.stream().map(Path::toString).collect(Collectors.joining(" "));
    }
}
