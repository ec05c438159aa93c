package io.holdfast.flink;

import org.apache.flink.configuration.ConfigOptions;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;

import java.io.IOException;

/**
 * The result stores of Flink's own HA. Flink does not record their location in the HA metadata, so an import can miss that a job has
 * ended. The JobManager's configuration has the location, and Flink itself would not recover a job with a dirty result there.
 */
final class FlinkResults {
    private static final String OPTION = "-result-store.storage-path";

    private FlinkResults() {}

    /** Null: the job can be recovered. A job that has completed a checkpoint on the plugin is not the ended one. */
    static String whyJobHasEnded(Cluster cluster, String job, JsonNode listed) throws IOException {
        return whyJobHasEnded(cluster, job, listed.path("checkpoints"), isImported(listed));
    }

    /** The same for a job that an application submits. After a change of its settings, the job resumes from a quarantine. */
    static String whyQuarantinedJobHasEnded(Cluster cluster, String job) throws IOException {
        return directory(cluster, "job").isBlank() || !cluster.deployment.mayBeQuarantined(job) ? null
                : whyJobHasEnded(cluster, job, cluster.read(cluster.path + "/jobs/" + job + "/checkpoints").path("of_former_owners"), false);
    }

    private static String whyJobHasEnded(Cluster cluster, String job, JsonNode checkpoints, boolean hasImportAsOrigin) throws IOException {
        boolean isImported = hasImportAsOrigin;
        for (JsonNode entry : checkpoints) {
            CheckpointObjects.Name object = CheckpointObjects.nameOf(entry);
            if (object != null && object.token != 0) {
                return null;
            }
            isImported |= object != null;
        }
        return why(cluster, "job", job, isImported);
    }

    private static boolean isImported(JsonNode listed) {
        return listed.path("origin").path("imported").asBoolean();
    }

    /** Null: the application can be recovered. A fixed ID can be reused, so the only application of a cluster runs if it has a job. */
    static String whyApplicationHasEnded(Cluster cluster, String application) throws IOException {
        String why = why(cluster, "application", application, !directory(cluster, "application").isBlank() && !hasStartedJob(cluster));
        return why != null && cluster.isApplication() && !cluster.read(cluster.path + "/graphs").path("graphs").isEmpty() ? null : why;
    }

    /** An application has no origin. If the cluster has only imported jobs, or none, it counts as imported. */
    private static boolean hasStartedJob(Cluster cluster) throws IOException {
        for (JsonNode graph : cluster.read(cluster.path + "/graphs").path("graphs")) {
            if (!isImported(cluster.read(cluster.path + "/jobs/" + graph.path("id").asText() + "/checkpoints"))) {
                return true;
            }
        }
        return false;
    }

    private static String directory(Cluster cluster, String kind) {
        return cluster.configuration.get(ConfigOptions.key(kind + OPTION).stringType().defaultValue(""));
    }

    private static String why(Cluster cluster, String kind, String id, boolean isImported) throws IOException {
        String directory = directory(cluster, kind);
        if (directory.isBlank()) {
            return null;
        }
        /* The plugin stores nothing there, so any other location may be out of use. */
        String waiver = isImported || isInStorageDir(cluster, directory) ? "remove that option" : null;
        return StorageCheck.run(kind + OPTION, kind + " " + id + " has ended", waiver, () -> {
            Path file = new Path(directory, id + "_DIRTY.json");
            return !StateFiles.exists(file) ? null : kind + " " + id + " has ended on Flink's own HA, and would run again. "
                    + remedy(cluster, kind, id) + ". To run it again, delete its result " + file;
        });
    }

    private static boolean isInStorageDir(Cluster cluster, String directory) {
        try {
            return (new Path(directory) + "/").startsWith(new Path(cluster.configuration.get(HighAvailabilityOptions.HA_STORAGE_PATH)) + "/");
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /** For a job whose files are missing, which a lost storage explains too. */
    static String remedyIfEnded(Cluster cluster, String job) {
        String remedy = remedy(cluster, "job", job);
        return "Check that " + HighAvailabilityOptions.HA_STORAGE_PATH.key() + " is mounted and was not lost. If the job has ended: "
                + Character.toLowerCase(remedy.charAt(0)) + remedy.substring(1);
    }

    /** After a deletion, an application's {@code main()} would submit the job again without its state. */
    static String remedy(Cluster cluster, String kind, String id) {
        if (cluster.isApplication()) {
            return "Do not start this cluster again, and remove it with `holdfast clusters delete " + cluster.label + "`";
        }
        return kind.equals("job") ? "To remove it, stop the JobManagers and run `holdfast jobs delete " + cluster.label + " " + id + "`"
                : "It stays quarantined";
    }
}
