package io.holdfast.flink;

import org.apache.flink.runtime.leaderelection.LeaderContender;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * The elections of Flink 1.15 to 1.18, one for each component. The components of a process lead together or not at all, so
 * one session with holdfastd stands behind all of them. It begins with the first component that stands, and ends with the
 * last.
 *
 * <p>Flink 1.18 has a class of its own for this. With that one a JobManager that loses the leadership and gets it back at
 * once ends itself: its job runners are told of the loss, ask whether they still lead, and hear of the new leadership.
 */
final class ComponentElections implements ElectionDriver.Candidate {
    private static final Logger LOG = LoggerFactory.getLogger(ComponentElections.class);

    private final Cluster cluster;
    private final Map<String, Component> standing = new LinkedHashMap<>();
    private ElectionDriver driver;
    private UUID granted;

    ComponentElections(Cluster cluster) {
        this.cluster = cluster;
    }

    private void tellAll(UUID leaderSession) {
        List<Component> all;
        synchronized (this) {
            granted = leaderSession;
            all = new ArrayList<>(standing.values());
        }
        all.forEach(Component::tell);
    }

    @Override
    public void granted(UUID leaderSession) {
        tellAll(leaderSession);
    }

    @Override
    public void revoked() {
        tellAll(null);
    }

    /** What Flink asks of the election of one component, under the names of 1.18. */
    static class Component {
        private final ComponentElections all;
        private final String name;
        private LeaderContender contender;
        private volatile UUID told; /* written by the thread of the notifications only */

        Component(ComponentElections all, String name) {
            this.all = all;
            this.name = name;
        }

        private UUID granted() {
            synchronized (all) {
                return all.standing.get(name) == this ? all.granted : null;
            }
        }

        /** Brings the component up to date. Without a lock of ours, since Flink holds its own meanwhile. */
        private void tell() {
            UUID now = granted();
            try {
                if (told != null && !told.equals(now)) {
                    told = null;
                    contender.revokeLeadership();
                }
                if (now != null && told == null) {
                    told = now;
                    contender.grantLeadership(now);
                }
            } catch (RuntimeException e) {
                LOG.error("Holdfast: {} failed to handle a leadership change", name, e);
                contender.handleError(e);
            }
        }

        public void startLeaderElection(LeaderContender leaderContender) {
            contender = leaderContender;
            synchronized (all) {
                if (all.standing.isEmpty()) {
                    all.granted = null;
                    all.driver = all.cluster.elect(all);
                }
                if (all.standing.put(name, this) != null) {
                    throw new IllegalStateException(name + " is already registered for leader election");
                }
                all.driver.inTurn(this::tell);
            }
        }

        public void close() {
            ElectionDriver last = null;
            synchronized (all) {
                if (!all.standing.remove(name, this)) {
                    return;
                }
                all.driver.deleteAddress(name);
                if (all.standing.isEmpty()) {
                    last = all.driver;
                    all.driver = null;
                }
            }
            if (last != null) {
                last.close();
            }
        }

        public void confirmLeadership(UUID leaderSession, String address) {
            synchronized (all) {
                if (hasLeadership(leaderSession)) {
                    all.driver.publishAddress(name, leaderSession, address);
                }
            }
        }

        public boolean hasLeadership(UUID leaderSession) {
            synchronized (all) {
                return leaderSession.equals(granted()) && all.driver.leads();
            }
        }
    }
}
