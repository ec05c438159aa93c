package io.holdfast.flink;

import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.util.List;

/** After the restore of a backup, the checkpoint objects show whether a job has newer state than the daemon lists. */
final class OutdatedBackup {
    private static final Logger LOG = LoggerFactory.getLogger(OutdatedBackup.class);
    /** A restore raises the fencing tokens by at least this much. A copy of the store continues them. */
    private static final long TOKEN_STEP = 1_000_000_000L;

    private OutdatedBackup() {}

    /** Null: the job can resume from the listed checkpoints. Only a job that has not checkpointed since a restore costs a request. */
    static String whyNotRecoverable(JobState job, JsonNode listed) {
        JsonNode entries = listed.path("checkpoints");
        JsonNode newest = entries.path(entries.size() - 1);
        CheckpointObjects.Name object = CheckpointObjects.nameOf(newest);
        if (entries.isEmpty() || newest.path("completed_ms").asLong() >= job.cluster.storeMadeMs
                || job.fence.fence - (object == null ? 0 : object.token) < TOKEN_STEP) {
            return null;
        }
        String id = job.job.toHexString();
        CheckpointObjects.Name later;
        try {
            later = latestAfter(job, StateFiles.list(CheckpointObjects.directory(job.cluster, id)), newest, object);
        } catch (IOException | RuntimeException e) {
            LOG.warn("Holdfast: job {} resumes from a restored backup, but high-availability.storageDir was not checked for newer "
                    + "checkpoints: {}", id, e.toString());
            return null;
        }
        if (later == null) {
            return null;
        }
        String state = "checkpoint " + newest.path("id") + " of a restored backup, although it has since written checkpoint " + later.id;
        if (job.cluster.allowOlder) {
            LOG.warn("Holdfast: job {} resumes from {}, because {} is true", id, state, HoldfastOptions.ALLOW_OLDER.key());
            return null;
        }
        return "job " + id + " would resume from " + state + ". To keep that state, " + MissingJobCheck.remedy(job.cluster, id)
                + ". To repeat the later output instead, set " + HoldfastOptions.ALLOW_OLDER.key() + ": true";
    }

    /** The IDs of different runs are not comparable, so the object of another series counts by its modification time. */
    private static CheckpointObjects.Name latestAfter(JobState job, List<FileStatus> files, JsonNode entry, CheckpointObjects.Name object) {
        long writtenMs = files.stream()
                .filter(each -> CheckpointCodec.objectOf(entry).endsWith("/" + each.getPath().getName()))
                .mapToLong(FileStatus::getModificationTime)
                .findAny()
                .orElse(entry.path("completed_ms").asLong());
        CheckpointObjects.Name latest = null;
        long latestMs = Long.MIN_VALUE;
        for (FileStatus each : files) {
            CheckpointObjects.Name name = CheckpointObjects.Name.parse(each.getPath().getName());
            long ms = each.getModificationTime();
            if (name == null || (ms >= job.cluster.storeMadeMs && job.fence.fence - name.token < TOKEN_STEP)) {
                continue; /* this store has not committed it */
            }
            boolean isLater = object != null && name.series.equals(object.series) ? name.id > object.id : ms > writtenMs;
            if (isLater && (latest == null || ms > latestMs || (ms == latestMs && name.id > latest.id))) {
                latest = name;
                latestMs = ms;
            }
        }
        return latest;
    }
}
