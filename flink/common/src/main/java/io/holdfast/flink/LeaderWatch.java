package io.holdfast.flink;

import org.apache.flink.runtime.leaderelection.LeaderInformation;
import org.apache.flink.runtime.leaderretrieval.LeaderRetrievalDriver;
import org.apache.flink.runtime.leaderretrieval.LeaderRetrievalEventHandler;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Executor;

/**
 * The cluster's leader map, followed over one connection for the whole process.
 *
 * <p>The last known address is kept while Holdfast is away and while nobody leads: on a TaskManager "no leader" fails the
 * job's tasks, so it is never said because of an outage. It is said when a component was removed by its leader, and when
 * somebody else has been granted the leadership: then the old address is certainly wrong, and a ResourceManager that
 * still believed in it would turn the new JobMaster away for half a minute.
 */
final class LeaderWatch {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderWatch.class);
    /** The daemon sends a heartbeat each 2 s, unless its session.heartbeat says otherwise. */
    private static final Duration SILENCE = Duration.ofSeconds(8);

    private final Cluster cluster;
    private final Map<String, LeaderInformation> known = new HashMap<>();
    private final Set<Retrieval> retrievals = new HashSet<>();
    /** One thread, so that an older address never arrives after a newer one; gone when there is nothing to tell. */
    private final Executor tellers = Cluster.pool(1, Cluster.threads("holdfast-watch-notify"));
    private JsonNode last;
    private Thread thread;
    private volatile boolean closed;
    private volatile EventStream open;

    LeaderWatch(Cluster cluster) {
        this.cluster = cluster;
    }

    /** One name that one service wants to know. */
    final class Retrieval implements LeaderRetrievalDriver, AutoCloseable {
        final String component;
        final LeaderRetrievalEventHandler handler;
        LeaderInformation told = LeaderInformation.empty(); /* under the watch's lock */

        Retrieval(String component, LeaderRetrievalEventHandler handler) {
            this.component = component;
            this.handler = handler;
        }

        @Override
        public void close() {
            synchronized (LeaderWatch.this) {
                retrievals.remove(this);
            }
        }
    }

    Retrieval retrieve(String component, LeaderRetrievalEventHandler handler) {
        Retrieval retrieval = new Retrieval(component, handler);
        synchronized (this) {
            retrievals.add(retrieval);
            if (thread == null && !closed) {
                thread = Cluster.threads("holdfast-watch").newThread(this::run);
                thread.start();
            }
            /* What is known already is told from another thread: the service is not listening yet. */
            tellers.execute(this::tell);
        }
        return retrieval;
    }

    /** TaskManagers and clients wait longer: there are more of them, and they have no session to lose. */
    private Backoff backoff() {
        return cluster.contends() ? new Backoff(10, 1000) : new Backoff(50, 1500);
    }

    private void run() {
        Backoff pause = backoff();
        while (!closed) {
            try (EventStream events = cluster.client.stream(cluster.path + "/leader/watch")) {
                open = events;
                pause = backoff();
                for (JsonNode event = events.next(SILENCE); event != null && !closed; event = events.next(SILENCE)) {
                    take(event);
                    cluster.client.refreshAddresses();
                }
            } catch (Exception e) {
                if (pause.isLongest() && !closed) {
                    cluster.client.warn("cannot watch the leader of " + cluster.path + ": " + e);
                } else {
                    LOG.debug("Holdfast: the watch of the leader map was interrupted: {}", e.toString());
                }
            } finally {
                open = null;
            }
            if (!closed) {
                pause.sleep();
            }
        }
    }

    private void take(JsonNode map) {
        if (map.path("event").asText().equals("leader")) {
            synchronized (this) {
                last = map;
                apply();
                notifyAll();
            }
        }
    }

    /** Returns when the cluster has a job: its JobMaster has published its address. */
    synchronized void awaitJob() throws InterruptedException {
        while (known.keySet().stream().noneMatch(component -> component.startsWith(Cluster.JOB_MASTER))) {
            wait();
        }
    }

    /** Also for a grant or its end in this process: that is known here before the map says so. */
    synchronized void apply() {
        Leadership own = cluster.leadership();
        if (own != null) {
            known.values().removeIf(each -> !own.leaderSession.equals(each.getLeaderSessionID()));
        }
        String leader = last == null ? null : last.path("leader_session").asText(null);
        if (leader != null && (own == null || own.leaderSession.toString().equals(leader))) {
            known.clear();
            last.path("components")
                    .fields()
                    .forEachRemaining(
                            field ->
                                    known.put(
                                            field.getKey(),
                                            LeaderInformation.known(
                                                    UUID.fromString(field.getValue().path("leader_session").asText()),
                                                    field.getValue().path("address").asText())));
        }
        if (!closed) {
            tellers.execute(this::tell);
        }
    }

    /** Tells each service what it does not know yet; outside the lock, since it takes locks of its own. */
    private void tell() {
        Map<Retrieval, LeaderInformation> news = new HashMap<>();
        synchronized (this) {
            for (Retrieval retrieval : retrievals) {
                LeaderInformation now = known.getOrDefault(retrieval.component, LeaderInformation.empty());
                if (!now.equals(retrieval.told)) {
                    retrieval.told = now;
                    news.put(retrieval, now);
                }
            }
        }
        news.forEach((retrieval, now) -> retrieval.handler.notifyLeaderAddress(now));
    }

    synchronized void close() {
        closed = true;
        EventStream events = open;
        if (events != null) {
            events.close();
        }
        if (thread != null) {
            thread.interrupt();
        }
    }
}
