package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.checkpoint.CheckpointRecoveryFactory;
import org.apache.flink.runtime.jobmanager.JobGraphStore;
import org.apache.flink.runtime.leaderelection.LeaderElection;

import java.util.concurrent.Executor;

/** The services as Flink 1.18 wants them: results while it waits, and elections that {@link ComponentElections} explains. */
public final class HaServicesV118 extends HaServices {
    private final ComponentElections elections;

    public HaServicesV118(Configuration configuration, Executor executor) throws Exception {
        this(configuration, executor, Cluster.ofServices(configuration));
    }

    private HaServicesV118(Configuration configuration, Executor executor, Cluster cluster) throws Exception {
        super(configuration, executor, cluster, new SynchronousResults(cluster));
        this.elections = new ComponentElections(cluster);
    }

    @Override
    protected CheckpointRecoveryFactory createCheckpointRecoveryFactory() {
        return new CheckpointRecovery(cluster.recovery);
    }

    @Override
    protected JobGraphStore createJobGraphStore() {
        return JobGraphs.of(cluster);
    }

    private static final class Election extends ComponentElections.Component implements LeaderElection {
        Election(ComponentElections all, String component) {
            super(all, component);
        }
    }

    @Override
    public LeaderElection getResourceManagerLeaderElection() {
        return new Election(elections, getLeaderPathForResourceManager());
    }

    @Override
    public LeaderElection getDispatcherLeaderElection() {
        return new Election(elections, getLeaderPathForDispatcher());
    }

    @Override
    public LeaderElection getJobManagerLeaderElection(JobID job) {
        return new Election(elections, getLeaderPathForJobManager(job));
    }

    @Override
    public LeaderElection getClusterRestEndpointLeaderElection() {
        return new Election(elections, getLeaderPathForRestServer());
    }
}
