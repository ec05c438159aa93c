package io.holdfast.flink;

import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.FileSystem;
import org.apache.flink.core.fs.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The markers, records and withdrawals of one cluster, in {@code <storageDir>/holdfast-failsafe/<namespace>/<cluster-id>}. They are outside the
 * cluster's own directory, which Flink can delete at the end of an application, because markers must stay.
 */
final class FailsafeDirectory {
    private static final Logger LOG = LoggerFactory.getLogger(FailsafeDirectory.class);
    private static final Pattern MARKER = Pattern.compile("leader-(\\d{1,18})");
    private static final Pattern RECORD = Pattern.compile("record-([0-9a-f]{32})-(\\d{1,18})-(\\d{1,18})");
    private static final Pattern WITHDRAWAL = Pattern.compile("withdrawal-(\\d{1,18})-(\\d{1,18})");
    private static final int LISTING_ATTEMPTS = 5;
    private static final int LOOKUP_SECONDS = 5;

    /** The name of a record or, without a job, of a withdrawal. */
    static final class Name {
        static final Comparator<Name> NEWEST_FIRST = Comparator.<Name>comparingLong(each -> each.token).thenComparingLong(each -> each.sequence).reversed();

        final String job;
        final long token;
        final long sequence;

        Name(String job, long token, long sequence) {
            this.job = job;
            this.token = token;
            this.sequence = sequence;
        }

        @Override
        public String toString() {
            return (job == null ? "withdrawal-" : "record-" + job + "-") + token + "-" + sequence;
        }
    }

    static final class Listing {
        final TreeSet<Long> markers = new TreeSet<>();
        final List<Name> records = new ArrayList<>();
        final List<Name> withdrawals = new ArrayList<>();
    }

    final Path path;

    FailsafeDirectory(Path path) {
        this.path = path;
    }

    static FailsafeDirectory of(Cluster cluster) {
        Path storage = new Path(cluster.configuration.get(HighAvailabilityOptions.HA_STORAGE_PATH));
        return new FailsafeDirectory(new Path(storage, "holdfast-failsafe/" + cluster.label));
    }

    /** Whether a leader of the cluster has ever used the mode in this storageDir. A JobManager without the option starts despite a failure. */
    static boolean existsFor(Cluster cluster) {
        if (cluster.configuration.getOptional(HighAvailabilityOptions.HA_STORAGE_PATH).isEmpty()) {
            return false;
        }
        FutureTask<Boolean> lookup = new FutureTask<>(() -> {
            Path path = of(cluster).path;
            return path.getFileSystem().exists(path);
        });
        Cluster.threads("holdfast-failsafe-lookup").newThread(lookup).start();
        try {
            return lookup.get(LOOKUP_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            LOG.warn("Holdfast: high-availability.storageDir was not checked for records of failsafe mode, which matter after a restore or a "
                    + "downgrade of holdfastd: {}", e.toString());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    boolean hasMarker(long token) throws IOException {
        return path.getFileSystem().exists(marker(token));
    }

    Path marker(long token) {
        return new Path(path, "leader-" + token);
    }

    void mark(long token) throws IOException {
        path.getFileSystem().create(marker(token), FileSystem.WriteMode.OVERWRITE).close();
    }

    void withdraw(Name name) throws IOException {
        path.getFileSystem().create(new Path(path, name.toString()), FileSystem.WriteMode.OVERWRITE).close();
    }

    /** A listing counts only if it has the caller's own marker. */
    Listing list(long token) throws IOException {
        for (int attempt = 0; attempt < LISTING_ATTEMPTS; attempt++) {
            Listing listing = new Listing();
            for (FileStatus each : StateFiles.list(path)) {
                Matcher marker = MARKER.matcher(each.getPath().getName());
                Matcher record = RECORD.matcher(each.getPath().getName());
                Matcher withdrawal = WITHDRAWAL.matcher(each.getPath().getName());
                if (marker.matches()) {
                    listing.markers.add(Long.parseLong(marker.group(1)));
                } else if (record.matches()) {
                    listing.records.add(new Name(record.group(1), Long.parseLong(record.group(2)), Long.parseLong(record.group(3))));
                } else if (withdrawal.matches()) {
                    listing.withdrawals.add(new Name(null, Long.parseLong(withdrawal.group(1)), Long.parseLong(withdrawal.group(2))));
                }
            }
            if (listing.markers.contains(token)) {
                return listing;
            }
        }
        throw new IOException("the listing of " + path + " lacks " + marker(token).getName() + ", which this JobManager has written. "
                + "Failsafe mode requires a storage that lists every completed write");
    }

    void write(Name name, FailsafeRecord record) throws IOException {
        try (OutputStream out = path.getFileSystem().create(new Path(path, name.toString()), FileSystem.WriteMode.NO_OVERWRITE)) {
            out.write(record.encode());
        }
    }

    /** Null: it is partial or deleted. */
    FailsafeRecord read(Name name) throws IOException {
        Path file = new Path(path, name.toString());
        try (InputStream in = path.getFileSystem().open(file)) {
            return FailsafeRecord.decode(in.readAllBytes());
        } catch (FileNotFoundException e) {
            /* A local file that may not be read causes this exception too. */
            if (path.getFileSystem().exists(file)) {
                throw e;
            }
            return null;
        }
    }

    /** A file that remains is harmless, and the next leader deletes it. */
    void delete(Collection<Name> names) {
        for (Name each : names) {
            try {
                path.getFileSystem().delete(new Path(path, each.toString()), false);
            } catch (IOException | RuntimeException e) {
                LOG.warn("Holdfast: {} in {} cannot be deleted now: {}", each, path, e.toString());
            }
        }
    }
}
