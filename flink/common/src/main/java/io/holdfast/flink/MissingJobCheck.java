package io.holdfast.flink;

import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.List;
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
    /** Below the default of client.timeout, after which an application fails and deletes its files. */
    static final Duration SUBMISSION_WAIT = Duration.ofSeconds(40);

    private static final long NEVER = Long.MIN_VALUE;
    private static final long ALWAYS = Long.MAX_VALUE;

    private MissingJobCheck() {}

    /**
     * An application submits its job again whenever the daemon does not have it. A failed submission would end the application and
     * delete its files, so this exits. It blocks the dispatcher's main thread, as the write of a job graph does on Flink's own HA.
     */
    static void beforeSubmission(Cluster cluster, String job, Object graph, Duration wait) throws IOException {
        String restorePath = RunFacts.restorePath(graph);
        if (!cluster.isApplication() || restorePath == null || cluster.recovery.hasCheckpoints(job)) {
            return;
        }
        FutureTask<String> search = new FutureTask<>(() -> {
            String ended = FlinkResults.whyQuarantinedJobHasEnded(cluster, job);
            return ended != null ? ended : search(cluster, job, () -> whyNotSubmitted(cluster, job, restorePath));
        });
        Cluster.threads("holdfast-missing-job").newThread(search).start();
        String why;
        try {
            why = search.get(wait.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            why = "high-availability.storageDir did not respond within " + wait.toSeconds() + " s, so it is unknown whether "
                    + "another metadata store has state of job " + job + ". The next start repeats the check";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the check of job " + job + " was interrupted");
        }
        if (why != null) {
            cluster.exit(why);
        }
    }

    /** For a job whose graph the daemon has. Null: it can be recovered. The caller limits the time. */
    static String whyNotRecoverable(Cluster cluster, String job, JsonNode listed) throws IOException {
        long explainedMs = explainedUntil(cluster, listed);
        return explainedMs == ALWAYS ? null : search(cluster, job, () -> whyWithoutState(cluster, job, cluster.submissions.ofOtherStores(job), explainedMs));
    }

    /**
     * The time up to which this store's entries of the job explain its checkpoint objects. A quarantine or a deletion from a backup does not
     * explain those of a later run.
     */
    private static long explainedUntil(Cluster cluster, JsonNode listed) {
        if (!listed.path("checkpoints").isEmpty() || !listed.path("discards").isEmpty()) {
            return ALWAYS;
        }
        long setAsideMs = listed.path("set_aside_ms").asLong(ALWAYS);
        return listed.path("of_former_owners").isEmpty() ? NEVER : setAsideMs < cluster.storeMadeMs ? setAsideMs : ALWAYS;
    }

    private static String search(Cluster cluster, String job, StorageCheck.Search search) throws IOException {
        return StorageCheck.ofStorageDir(cluster, "another metadata store has state of job " + job, search);
    }

    /** A restore path shows the user's choice only if the other store's job did not start from it too. */
    private static String whyNotSubmitted(Cluster cluster, String job, String restorePath) throws IOException {
        List<Path> records = cluster.submissions.ofOtherStores(job);
        if (records.isEmpty() || (!restorePath.isEmpty() && !SubmissionRecords.anyHasRestorePath(records, restorePath))) {
            return null;
        }
        if (!cluster.submissions.hasOwn(job)) {
            return whyWithoutState(cluster, job, records, NEVER);
        }
        /* The daemon also writes a record for a job that it has only from a backup, in a quarantine or in the trash. */
        return !cluster.deployment.mayBeQuarantined(job) ? null
                : whyWithoutState(cluster, job, records, explainedUntil(cluster, cluster.read(cluster.path + "/jobs/" + job + "/checkpoints")));
    }

    private static String whyWithoutState(Cluster cluster, String job, List<Path> records, long explainedMs) throws IOException {
        if (records.isEmpty()
                || StateFiles.list(CheckpointObjects.directory(cluster, job)).stream().noneMatch(each -> each.getModificationTime() > explainedMs)) {
            return null;
        }
        return "job " + job + " would start without its latest state, although another metadata store has checkpoints of it. Check "
                + HoldfastOptions.ENDPOINTS.key() + " and the daemon's store setting. If that store is lost, " + remedy(cluster, job)
                + ". To start without that state, delete " + records.stream().map(Path::toString).collect(Collectors.joining(" "));
    }

    static String remedy(Cluster cluster, String job) {
        String directory = cluster.configuration.getOptional(CheckpointingOptions.CHECKPOINTS_DIRECTORY).orElse("CHECKPOINT_DIRECTORY");
        return "stop the cluster, delete the job if `holdfast jobs` lists it, and start it from the checkpoint that `holdfast recover "
                + directory + " " + job + "` names";
    }
}
