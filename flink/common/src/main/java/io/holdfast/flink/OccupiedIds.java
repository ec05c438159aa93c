package io.holdfast.flink;

import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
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

    private OccupiedIds() {}

    /** Lists the job's directories in the background. The result is empty if that takes longer than holdfast.commit.timeout. */
    static CompletableFuture<Set<Long>> find(JobState job, JsonNode listed, Executor io) {
        return CompletableFuture.supplyAsync(() -> list(job, listed), io)
                .completeOnTimeout(Set.of(), job.cluster.commitTimeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    private static Set<Long> list(JobState job, JsonNode listed) {
        Set<Long> ids = new HashSet<>();
        try {
            for (Path directory : directories(job, listed)) {
                for (FileStatus each : StateFiles.list(directory)) {
                    Matcher name = NAME.matcher(each.getPath().getName());
                    if (name.matches()) {
                        ids.add(Long.parseLong(name.group(1)));
                    }
                }
            }
        } catch (IOException | RuntimeException e) {
            LOG.warn("Holdfast: the checkpoint directory of job {} cannot be listed, so the IDs of leftover checkpoints in it are not "
                    + "skipped: {}", job.job, e.toString());
        }
        return ids;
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
