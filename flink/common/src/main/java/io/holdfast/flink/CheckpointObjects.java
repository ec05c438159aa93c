package io.holdfast.flink;

import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.FileSystem;
import org.apache.flink.core.fs.Path;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.highavailability.HighAvailabilityServicesUtils;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.util.InstantiationUtil;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.ObjectStreamException;
import java.io.OutputStream;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Writes and deletes the checkpoint objects of one job: Flink's serialized {@link CompletedCheckpoint}, one file for each
 * checkpoint, in {@code <storageDir>/<cluster-id>/checkpoints_<job ID>}.
 *
 * <p>A crash between the write and the commit leaves an unreferenced object, which the next leader deletes. The file name shows
 * whether that is safe. The <i>series</i> identifies one run of the job, because other namespaces, installations and quarantined
 * runs can use the same directory. The <i>fencing token</i> identifies the writer, so that a deposed leader never deletes an object
 * of its successor.
 */
final class CheckpointObjects {
    private static final Logger LOG = LoggerFactory.getLogger(CheckpointObjects.class);
    private static final int SERIES_DIGITS = 12;
    /** As many as Flink's own HA services make. */
    private static final int WRITE_ATTEMPTS = 10;

    /** checkpoint-ID-SERIES-TOKEN-RANDOM. Released sweeps delete unreferenced files with Flink's own names, but not these. */
    static final class Name {
        private static final Pattern FORM = Pattern.compile("checkpoint-(\\d{1,18})-([0-9a-f]{12})-(\\d{1,18})-[0-9a-f]{8}");

        final long id;
        final String series;
        /** 0: an import has written the object. */
        final long token;

        private Name(Matcher match) {
            id = Long.parseLong(match.group(1));
            series = match.group(2);
            token = Long.parseLong(match.group(3));
        }

        /** Null for any other name. */
        static Name parse(String text) {
            Matcher match = FORM.matcher(text);
            return match.matches() ? new Name(match) : null;
        }
    }

    private final JobState job;
    private final Path directory;
    private final Map<Long, Path> committed = new ConcurrentHashMap<>();
    private final Set<String> ownSeries = ConcurrentHashMap.newKeySet();
    private volatile String series;

    CheckpointObjects(JobState job) {
        this.job = job;
        this.directory = directory(job.cluster, job.job.toHexString());
    }

    static Path directory(Cluster cluster, String job) {
        return new Path(HighAvailabilityServicesUtils.getClusterHighAvailableStoragePath(cluster.configuration), "checkpoints_" + job);
    }

    /** Null: the entry has no object, or one with a name of Flink's own HA. */
    static Name nameOf(JsonNode entry) {
        String object = CheckpointCodec.objectOf(entry);
        return Name.parse(object.substring(object.lastIndexOf('/') + 1));
    }

    /** Takes over the objects of the job's checkpoint list, and continues their series. Call before the first write. */
    void adopt(JsonNode listed) throws IOException {
        for (String field : List.of("discards", "checkpoints")) {
            for (JsonNode entry : listed.path(field)) {
                Name name = nameOf(entry);
                Path file = name == null ? null : new Path(CheckpointCodec.objectOf(entry));
                if (name != null && isInDirectory(file)) {
                    committed.put(entry.path("id").asLong(), file);
                    series = name.series;
                    ownSeries.add(series);
                }
            }
        }
        if (series == null) {
            series = firstSeries();
            ownSeries.add(series);
        }
    }

    /** An import may spell the scheme and the authority differently. */
    boolean isInDirectory(Path file) {
        return file.getParent() != null && file.getParent().getPath().equals(directory.getPath());
    }

    /** The job graph's digest lets a successor find the series after a crash during the job's first commit. */
    private String firstSeries() throws IOException {
        Cluster cluster = job.cluster;
        String digest = cluster.find(cluster.path + "/graphs/" + job.job.toHexString() + "/info", cluster.commitTimeout)
                .path("digest").asText("");
        String digits = digest.isEmpty() ? String.format("%016x", ThreadLocalRandom.current().nextLong()) : digest;
        return digits.substring(digits.length() - SERIES_DIGITS);
    }

    /** Each attempt uses a new name, so no file is ever replaced. */
    Path write(CompletedCheckpoint checkpoint) throws IOException {
        for (int attempt = 1; ; attempt++) {
            String random = Long.toHexString(ThreadLocalRandom.current().nextLong() | Long.MIN_VALUE).substring(8);
            Path file = new Path(
                    directory, "checkpoint-" + checkpoint.getCheckpointID() + "-" + series + "-" + job.fence.fence + "-" + random);
            try {
                try (OutputStream out = new BufferedOutputStream(file.getFileSystem().create(file, FileSystem.WriteMode.NO_OVERWRITE))) {
                    InstantiationUtil.serializeObject(out, checkpoint);
                }
                return file;
            } catch (IOException | RuntimeException e) {
                delete(file);
                if (attempt == WRITE_ATTEMPTS || e instanceof ObjectStreamException || Thread.currentThread().isInterrupted()) {
                    throw new IOException("checkpoint " + checkpoint.getCheckpointID() + " of job " + job.job + " cannot be written to "
                            + directory + ": check that the JobManager can write to high-availability.storageDir. Cause: " + e, e);
                }
            }
        }
    }

    /** The daemon has, or may have, an entry that references the file. */
    void committed(long id, Path file) {
        committed.put(id, file);
    }

    /** Call when no recovery can need the checkpoint's object any more. */
    void release(long id) {
        Path file = committed.remove(id);
        if (file != null) {
            delete(file);
        }
    }

    /** A failure leaves an unreferenced object, which is deleted at the next recovery or at the end of the job. */
    void delete(Path file) {
        try {
            file.getFileSystem().delete(file, false);
        } catch (IOException | RuntimeException e) {
            LOG.warn("Holdfast: the checkpoint object {} cannot be deleted now: {}", file, e.toString());
        }
    }

    /** Deletes what earlier leaders wrote but did not commit, or did not delete. {@code listed} was read under this leadership. */
    void deleteUnreferenced(JsonNode listed) {
        Set<String> referenced = new HashSet<>();
        for (String field : List.of("checkpoints", "discards", "of_former_owners")) {
            for (JsonNode entry : listed.path(field)) {
                String object = CheckpointCodec.objectOf(entry);
                referenced.add(object.substring(object.lastIndexOf('/') + 1));
            }
        }
        deleteOwn(referenced, job.fence.fence - 1);
    }

    /** Call after the daemon has deleted the job's entries. */
    void deleteAll() {
        committed.clear();
        if (deleteOwn(Set.of(), job.fence.fence)) {
            try {
                directory.getFileSystem().delete(directory, false);
            } catch (IOException | RuntimeException e) {
                LOG.debug("Holdfast: the directory {} is kept", directory, e);
            }
        }
    }

    /** Returns whether the directory is now empty. */
    private boolean deleteOwn(Set<String> except, long newestToken) {
        boolean isEmpty = true;
        try {
            for (FileStatus each : StateFiles.list(directory)) {
                Name name = Name.parse(each.getPath().getName());
                if (name != null && ownSeries.contains(name.series) && name.token <= newestToken && !except.contains(each.getPath().getName())) {
                    delete(each.getPath());
                } else {
                    isEmpty = false;
                }
            }
            return isEmpty;
        } catch (IOException | RuntimeException e) {
            LOG.warn("Holdfast: {} cannot be listed, so unreferenced checkpoint objects may remain; `holdfast gc run --ha-folder` "
                    + "deletes them: {}", directory, e.toString());
            return false;
        }
    }
}
