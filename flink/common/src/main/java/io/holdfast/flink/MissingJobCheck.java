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
import java.util.stream.Stream;

/**
 * After a mistyped store path, a wrong endpoint or the restore of an old backup, the daemon lacks a job or its checkpoints. The job
 * would start without that state, although the storage shows that another metadata store has it.
 */
final class MissingJobCheck {
    /** Below the default of client.timeout, after which an application fails and deletes its files. */
    static final Duration SUBMISSION_WAIT = Duration.ofSeconds(40);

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
            return ended != null ? ended : search(cluster, job, () -> whyWithoutState(cluster, job, unchosenRecords(cluster, job, restorePath)));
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
        boolean mayOwnObjects = Stream.of("checkpoints", "discards", "of_former_owners").anyMatch(field -> !listed.path(field).isEmpty());
        return mayOwnObjects ? null : search(cluster, job, () -> whyWithoutState(cluster, job, cluster.submissions.ofOtherStores(job)));
    }

    private static String search(Cluster cluster, String job, StorageCheck.Search search) throws IOException {
        return StorageCheck.ofStorageDir(cluster, "another metadata store has state of job " + job, search);
    }

    /** A restore path shows the user's choice only if the other store's job did not start from it too. */
    private static List<Path> unchosenRecords(Cluster cluster, String job, String restorePath) throws IOException {
        List<Path> records = cluster.submissions.ofOtherStores(job);
        boolean isChosen = records.isEmpty() || (cluster.submissions.hasOwn(job) && !continuesEmptyRun(cluster, job))
                || (!restorePath.isEmpty() && !SubmissionRecords.anyHasRestorePath(records, restorePath));
        return isChosen ? List.of() : records;
    }

    /** A redeployment has quarantined the job before its first checkpoint in this store, so its own record may come from a backup. */
    private static boolean continuesEmptyRun(Cluster cluster, String job) throws IOException {
        return cluster.deployment.mayBeQuarantined(job)
                && cluster.read(cluster.path + "/jobs/" + job + "/checkpoints").path("of_former_owners").isEmpty();
    }

    private static String whyWithoutState(Cluster cluster, String job, List<Path> records) throws IOException {
        if (records.isEmpty() || StateFiles.list(CheckpointObjects.directory(cluster, job)).isEmpty()) {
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
