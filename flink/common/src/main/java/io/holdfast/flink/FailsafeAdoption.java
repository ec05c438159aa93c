package io.holdfast.flink;

import org.apache.flink.core.fs.Path;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * What a new leader does before Flink learns of its leadership (docs/decisions/0037-failsafe-mode.md): it writes its marker, reads the
 * records of its predecessor, waits for that leader's lease, and commits the records.
 */
final class FailsafeAdoption {
    private static final Logger LOG = LoggerFactory.getLogger(FailsafeAdoption.class);

    private final Cluster cluster;
    private final Leadership grant;
    /** The member "failsafe" of the grant. A daemon without the mode sends none. */
    private final JsonNode last;
    /** The directories in which this leader has written its marker, with the listing after that. */
    private final Map<FailsafeDirectory, FailsafeDirectory.Listing> entered = new LinkedHashMap<>();
    private long markedNanos;

    /** Only for a JobManager that has declared its support of the mode. */
    FailsafeAdoption(Cluster cluster, Leadership grant, JsonNode last) {
        this.cluster = cluster;
        this.grant = grant;
        this.last = last;
    }

    boolean isNeeded() {
        return cluster.usesFailsafe || isFlagSet() || !last.has("token");
    }

    private boolean isFlagSet() {
        return last.path("enabled").asBoolean();
    }

    /** Can be repeated after a failure. Returns whether this leader may write records. */
    boolean run() throws IOException {
        FailsafeDirectory own = FailsafeDirectory.of(cluster);
        entered.clear();
        if (!last.isObject()) {
            leadWithOlderDaemon(own);
            return false;
        }
        FailsafeDirectory.Listing listing = enter(own);
        /* A successor's marker is newer too, but then the daemon rejects the adoption. */
        long newest = listing.markers.last();
        boolean isEnabled = cluster.usesFailsafe && newest == grant.fence;
        if (isFlagSet()) {
            findPredecessor(own, listing);
        }
        /* A store that was restored from a backup may not know that the cluster has used the mode. */
        boolean isForgotten = !last.has("token") && listing.markers.first() < grant.fence;
        Collection<FailsafeRecord> records = isFlagSet() || isForgotten ? readRecords() : List.of();
        if (isForgotten || isFlagSet() && !hasPredecessorStopped()) {
            awaitLease();
        }
        for (FailsafeRecord each : records) {
            each.sendCounter(cluster, this::send);
            each.sendRest(cluster, this::send);
            LOG.info("Holdfast: adopted a record of failsafe mode: {}", each);
        }
        send(Failsafe.declaration(cluster, isEnabled));
        if (newest == grant.fence) {
            deleteClosed();
        } else if (cluster.usesFailsafe) {
            LOG.error("Holdfast: failsafe mode is off, because {} is from another Holdfast installation or metadata store. Check {} and the "
                    + "daemon's store setting. {} can have the newest checkpoints and the results of that store's jobs. Only if that store is out "
                    + "of use, delete the directory and restart the JobManagers", own.marker(newest), HoldfastOptions.ENDPOINTS.key(), own.path);
        }
        return isEnabled;
    }

    /** That daemon can neither merge a record nor tell whether the previous leader has stopped. */
    private void leadWithOlderDaemon(FailsafeDirectory own) throws IOException {
        if (own.path.getFileSystem().exists(own.path)) {
            enter(own);
            Collection<FailsafeRecord> records = readRecords();
            if (!records.isEmpty()) {
                throw new IOException(own.path + " has records of failsafe mode " + records + ", which this holdfastd is too old to adopt. Upgrade "
                        + "holdfastd. To resume from the older checkpoints in Holdfast instead, delete that directory");
            }
            awaitLease();
        }
        if (cluster.usesFailsafe) {
            LOG.error("Holdfast: failsafe mode is off, because this holdfastd is older than the plugin. Jobs restart after an outage. "
                    + "Upgrade holdfastd, and then restart the JobManagers");
        }
    }

    private FailsafeDirectory.Listing enter(FailsafeDirectory directory) throws IOException {
        directory.mark(grant.fence);
        markedNanos = System.nanoTime();
        FailsafeDirectory.Listing listing = directory.list(grant.fence);
        entered.put(directory, listing);
        return listing;
    }

    /**
     * Without the predecessor's marker, an absent record proves nothing: storageDir may have changed, or may not be mounted. A marker in
     * a new storageDir may be a copy, which is older than the last record.
     */
    private void findPredecessor(FailsafeDirectory own, FailsafeDirectory.Listing listing) throws IOException {
        long token = last.path("token").asLong();
        String former = last.path("directory").asText();
        String cause = "";
        if (token == 0 || listing.markers.contains(token) && former.equals(own.path.toString())) {
            return;
        }
        try {
            FailsafeDirectory directory = new FailsafeDirectory(new Path(former));
            if (directory.hasMarker(token)) {
                enter(directory);
                return;
            }
        } catch (IOException | RuntimeException e) {
            cause = " (" + e + ")";
        }
        String unknown = "the previous leader's files are not in " + former + cause + ", so its newest checkpoints are unknown";
        if (!listing.markers.contains(token) && last.path("has_jobs").asBoolean()) {
            throw new IOException(unknown + ". Make that directory accessible. If it is lost, create the empty file " + own.marker(token)
                    + " to resume from the checkpoints in Holdfast");
        }
        LOG.warn("Holdfast: {}, unless they are in {}", unknown, own.path);
    }

    private boolean isOpen(FailsafeDirectory.Name name) {
        return name.token >= last.path("token").asLong() && (name.token < grant.fence || !last.isObject());
    }

    /** A lost node has promised to exit, unless it has withdrawn that promise through the storage. */
    private boolean hasPredecessorStopped() {
        return last.path("stopped").asBoolean()
                && !(last.path("lost").asBoolean() && entered.values().stream().flatMap(each -> each.withdrawals.stream()).anyMatch(this::isOpen));
    }

    /** The newest complete record of each job that is not closed. */
    private Collection<FailsafeRecord> readRecords() throws IOException {
        List<Map.Entry<FailsafeDirectory.Name, FailsafeDirectory>> all = new ArrayList<>();
        entered.forEach((directory, listing) -> listing.records.forEach(each -> all.add(Map.entry(each, directory))));
        all.sort(Map.Entry.comparingByKey(FailsafeDirectory.Name.NEWEST_FIRST));
        Map<String, FailsafeRecord> records = new LinkedHashMap<>();
        for (Map.Entry<FailsafeDirectory.Name, FailsafeDirectory> each : all) {
            if (isOpen(each.getKey()) && !records.containsKey(each.getKey().job)) {
                FailsafeRecord record = each.getValue().read(each.getKey());
                if (record != null) {
                    records.put(each.getKey().job, record);
                }
            }
        }
        return records.values();
    }

    private void awaitLease() throws IOException {
        long millis = Math.max(last.path("lease_ms").asLong(), Failsafe.lease(cluster).toMillis());
        long end = markedNanos + Duration.ofMillis(millis).toNanos();
        LOG.info("Holdfast: the takeover waits for {} ms, because the previous leader may still be running in failsafe mode", millis);
        while (end - System.nanoTime() > 0) {
            Client.sleep((end - System.nanoTime()) / 1_000_000 + 1);
            if (Thread.currentThread().isInterrupted()) {
                throw new IOException("interrupted");
            }
        }
    }

    private void send(Client.Call call) throws IOException {
        cluster.client.call(call.fenced(grant), cluster.commitTimeout);
    }

    private void deleteClosed() {
        entered.forEach((directory, listing) -> {
            List<FailsafeDirectory.Name> closed = new ArrayList<>(listing.records);
            closed.addAll(listing.withdrawals);
            closed.removeIf(each -> each.token >= grant.fence);
            if (!closed.isEmpty()) {
                Cluster.threads("holdfast-failsafe-cleanup").newThread(() -> {
                    closed.removeIf(each -> each.job != null && mayBeOfOtherStore(directory, each));
                    directory.delete(closed);
                }).start();
            }
        });
    }

    /** The daemon may have the wrong store. The right one would then need the record, and tokens of two stores are not comparable. */
    private boolean mayBeOfOtherStore(FailsafeDirectory directory, FailsafeDirectory.Name name) {
        try {
            FailsafeRecord record = directory.read(name);
            if (record == null || !record.isOfOtherStoreThan(cluster.submissions.storeId())) {
                return false;
            }
            LOG.warn("Holdfast: {} in {} is kept, because it is from another metadata store. If that store is out of use, delete it", name, directory.path);
        } catch (IOException | RuntimeException e) {
            LOG.warn("Holdfast: {} in {} is kept, because it cannot be read: {}", name, directory.path, e.toString());
        }
        return true;
    }
}
