package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.core.fs.Path;
import org.apache.flink.core.fs.UnsupportedFileSystemSchemeException;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.state.filesystem.FileStateHandle;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.util.InstantiationUtil;
import org.apache.flink.util.function.SupplierWithException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.ObjectStreamClass;
import java.io.ObjectStreamException;
import java.io.ObjectStreamField;
import java.io.UTFDataFormatException;
import java.time.Duration;
import java.util.List;

/** Reads the checkpoints of one job for a recovery: from their objects, or else from {@code _metadata}. It writes nothing. */
final class CheckpointReader {
    private static final Logger LOG = LoggerFactory.getLogger(CheckpointReader.class);

    private final Cluster cluster;
    private final JobID job;
    private final MetadataFallback fallback;

    /** A checkpoint, and how it was read. */
    static final class Loaded {
        final CompletedCheckpoint checkpoint;
        final boolean isFromMetadata;
        /** It is from {@code _metadata}, and is the snapshot that the stored job graph starts from. */
        final boolean isRestorePath;

        Loaded(CompletedCheckpoint checkpoint, boolean isFromMetadata, boolean isRestorePath) {
            this.checkpoint = checkpoint;
            this.isFromMetadata = isFromMetadata;
            this.isRestorePath = isRestorePath;
        }
    }

    CheckpointReader(Cluster cluster, JobID job) {
        this.cluster = cluster;
        this.job = job;
        this.fallback = new MetadataFallback(cluster, job, this::fromObject);
    }

    /**
     * Reads a retained checkpoint of the list {@code listed}, and retries storage errors for {@code holdfast.commit.timeout}.
     * {@link Unreadable}: its files are missing or corrupt.
     */
    Loaded retained(JsonNode entry, JsonNode listed) throws IOException {
        long deadline = System.nanoTime() + cluster.commitTimeout.toNanos();
        Loaded loaded = load(entry, listed, true, deadline);
        return loaded.isFromMetadata ? loaded : retrying(entry, deadline, () -> {
            requireStateFiles(loaded.checkpoint);
            return loaded;
        });
    }

    /** Reads a subsumed checkpoint, whose files may be partly deleted. Storage errors are not retried. */
    Loaded discarded(JsonNode entry, JsonNode listed) throws IOException {
        return load(entry, listed, false, System.nanoTime());
    }

    private Loaded load(JsonNode entry, JsonNode listed, boolean isRetained, long deadline) throws IOException {
        String object = CheckpointCodec.objectOf(entry);
        String why = "it was stored without a checkpoint object";
        CompletedCheckpoint ofOlderFlink = null;
        if (!object.isEmpty()) {
            try {
                /* The other half of the time is left for _metadata, which may be on another storage. */
                Duration half = Duration.ofNanos(deadline - System.nanoTime()).dividedBy(2);
                return new Loaded(retrying(entry, deadline - half.toNanos(), () -> fromObject(entry)), false, false);
            } catch (IOException e) {
                why = "its object " + object + " cannot be used: " + e.getMessage();
                ofOlderFlink = e instanceof Incomplete ? ((Incomplete) e).checkpoint : null;
            }
        }
        try {
            Loaded loaded = retrying(entry, deadline, () ->
                    new Loaded(fallback.rebuild(entry, listed, isRetained), true, isRetained && fallback.isRestorePath(entry)));
            if (isRetained) { /* the previous leader may have deleted a discard's object without reporting it */
                LOG.warn("Holdfast: checkpoint {} of job {} is read from _metadata, because {}", entry.path("id"), job, why);
            }
            return loaded;
        } catch (Unreadable e) {
            if (ofOlderFlink != null) {
                return new Loaded(ofOlderFlink, false, false); /* as Flink's own HA would */
            }
            throw object.isEmpty() ? e : new Unreadable(e.getMessage() + ", and " + why, e.getCause());
        }
    }

    private <T> T retrying(JsonNode entry, long deadline, SupplierWithException<T, IOException> read) throws IOException {
        for (long pause = 100; ; pause = Math.min(2 * pause, 2000)) {
            try {
                return read.get();
            } catch (Unreadable e) {
                throw e;
            } catch (IOException e) {
                if (System.nanoTime() - deadline >= 0 || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                LOG.warn("Holdfast: checkpoint {} of job {} could not be read, retrying: {}", entry.path("id"), job, e.toString());
                Client.sleep(pause);
            }
        }
    }

    /**
     * A job whose volume is not mounted yet would use up its restart attempts, fail, and lose its checkpoints. The object shows
     * nothing about that volume. {@code _metadata} does, with one request; only without it are the state files checked.
     */
    private static void requireStateFiles(CompletedCheckpoint checkpoint) throws IOException {
        if (!(checkpoint.getMetadataHandle() instanceof FileStateHandle)) {
            return;
        }
        Path metadata = ((FileStateHandle) checkpoint.getMetadataHandle()).getFilePath();
        if (!metadata.getFileSystem().exists(metadata)) {
            List<Path> missing = StateFiles.missing(StateFiles.all(checkpoint.getOperatorStates().values()));
            if (!missing.isEmpty()) {
                throw new Unreadable("its state file " + missing.get(0) + " is missing", null);
            }
        }
    }

    /** Deserializes the entry's object. {@link Unreadable}: it is missing or corrupt, or another Flink version wrote it. */
    CompletedCheckpoint fromObject(JsonNode entry) throws IOException {
        CompletedCheckpoint checkpoint;
        String absentField;
        try {
            Path file = new Path(CheckpointCodec.objectOf(entry));
            try (InputStream in = new BufferedInputStream(file.getFileSystem().open(file))) {
                Deserializer objects = new Deserializer(in);
                checkpoint = (CompletedCheckpoint) objects.readObject();
                absentField = objects.absentField;
            }
        } catch (FileNotFoundException | UnsupportedFileSystemSchemeException e) {
            throw new Unreadable(e.getMessage(), e);
        } catch (ObjectStreamException | EOFException | UTFDataFormatException | ClassNotFoundException | RuntimeException | LinkageError e) {
            throw new Unreadable("it is corrupt or from another Flink version: " + e, e);
        }
        if (checkpoint == null || !CheckpointCodec.describes(entry, job, checkpoint)) {
            throw new Unreadable("it contains another checkpoint: " + checkpoint, null);
        }
        if (absentField != null) {
            throw new Incomplete(absentField, checkpoint);
        }
        return checkpoint;
    }

    /** Java leaves a field null that an older Flink did not write, and the job could fail on it later. */
    private static final class Incomplete extends Unreadable {
        private static final long serialVersionUID = 1L;
        final CompletedCheckpoint checkpoint;

        Incomplete(String field, CompletedCheckpoint checkpoint) {
            super("it is from another Flink version, and lacks " + field, null);
            this.checkpoint = checkpoint;
        }
    }

    private static final class Deserializer extends InstantiationUtil.ClassLoaderObjectInputStream {
        /** A field of Flink's classes that the stream does not have, or null. */
        String absentField;

        Deserializer(InputStream in) throws IOException {
            super(in, Thread.currentThread().getContextClassLoader());
        }

        @Override
        public Class<?> resolveClass(ObjectStreamClass written) throws IOException, ClassNotFoundException {
            Class<?> type = super.resolveClass(written);
            ObjectStreamClass local = written.getName().startsWith("org.apache.flink.") ? ObjectStreamClass.lookup(type) : null;
            if (local != null) {
                for (ObjectStreamField field : local.getFields()) {
                    if (written.getField(field.getName()) == null) {
                        absentField = type.getSimpleName() + "." + field.getName();
                    }
                }
            }
            return type;
        }
    }
}
