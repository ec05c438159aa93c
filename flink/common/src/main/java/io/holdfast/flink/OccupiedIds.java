package io.holdfast.flink;

import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The IDs whose {@code chk-N} directory already exists when a job starts or recovers. The daemon has no record of a checkpoint
 * that an ended run retained, or that is newer than a restored backup. Flink would fail a checkpoint with that ID, restart the job,
 * and delete the existing directory.
 */
final class OccupiedIds {
    private static final Logger LOG = LoggerFactory.getLogger(OccupiedIds.class);
    private static final Pattern NAME = Pattern.compile("chk-(\\d{1,18})");

    private final Path directory;
    private final Executor io;
    private final long timeoutNanos;
    private final long listingDeadline;
    private CompletableFuture<Set<Long>> listing;
    private CompletableFuture<Boolean> probe = CompletableFuture.completedFuture(false);
    private volatile boolean hasWarned;

    /** Lists the directory in the background. */
    OccupiedIds(Path directory, Duration timeout, Executor io) {
        this.directory = directory;
        this.io = io;
        this.timeoutNanos = timeout.toNanos();
        this.listingDeadline = System.nanoTime() + timeoutNanos;
        this.listing = CompletableFuture.supplyAsync(this::list, io);
    }

    /** One for each directory of the job. */
    static List<OccupiedIds> find(JobState job, JsonNode listed, Executor io) {
        List<OccupiedIds> all = new ArrayList<>();
        for (Path directory : directories(job, listed)) {
            all.add(new OccupiedIds(directory, job.cluster.commitTimeout, io));
        }
        return all;
    }

    /**
     * Until a listing has succeeded, this looks for the ID's own {@code _metadata}. If that fails too, the ID counts as free: a job
     * must keep checkpointing although an earlier directory is unreachable, or although it may only write.
     */
    synchronized boolean has(long id) throws InterruptedException {
        Set<Long> ids = await(listing, listingDeadline - System.nanoTime());
        if (ids != null) {
            return ids.contains(id);
        }
        if (listing.isDone()) {
            listing = CompletableFuture.supplyAsync(this::list, io);
        }
        if (!probe.isDone()) {
            return false;
        }
        probe = CompletableFuture.supplyAsync(() -> hasMetadata(id), io);
        return Boolean.TRUE.equals(await(probe, timeoutNanos));
    }

    private <T> T await(CompletableFuture<T> result, long nanos) throws InterruptedException {
        try {
            return result.get(nanos, TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            warn(e);
            return null;
        }
    }

    private void warn(Exception cause) {
        if (!hasWarned) {
            hasWarned = true;
            LOG.warn("Holdfast: {} cannot be listed, so each checkpoint first looks for a leftover with its ID: {}", directory,
                    cause.toString());
        }
    }

    /** Null: the listing has failed. */
    private Set<Long> list() {
        Set<Long> ids = new HashSet<>();
        try {
            for (FileStatus each : StateFiles.list(directory)) {
                Matcher name = NAME.matcher(each.getPath().getName());
                if (name.matches()) {
                    ids.add(Long.parseLong(name.group(1)));
                }
            }
        } catch (IOException e) {
            warn(e);
            return null;
        }
        return ids;
    }

    private boolean hasMetadata(long id) {
        try {
            return directory.getFileSystem().exists(new Path(directory, "chk-" + id + "/_metadata"));
        } catch (IOException e) {
            return false;
        }
    }

    /** The job may set a directory of its own, which only its checkpoints show. A new deployment may have another directory. */
    private static Set<Path> directories(JobState job, JsonNode listed) {
        Set<Path> directories = new HashSet<>();
        for (String field : List.of("checkpoints", "of_former_owners")) {
            for (JsonNode entry : listed.path(field)) {
                String pointer = entry.path("pointer").asText("");
                if (CheckpointCodec.isAddressable(pointer) && !CheckpointCodec.isRestored(entry)) {
                    directories.add(new Path(pointer).getParent());
                }
            }
        }
        job.cluster.configuration.getOptional(CheckpointingOptions.CHECKPOINTS_DIRECTORY)
                .ifPresent(configured -> directories.add(new Path(configured, job.job.toHexString())));
        return directories;
    }
}
