package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.blob.BlobUtils;
import org.apache.flink.runtime.checkpoint.CheckpointRecoveryFactory;
import org.apache.flink.runtime.highavailability.AbstractHaServices;
import org.apache.flink.runtime.jobmanager.JobGraphStore;
import org.apache.flink.runtime.leaderelection.LeaderContender;
import org.apache.flink.runtime.leaderelection.LeaderElectionService;
import org.apache.flink.runtime.leaderretrieval.DefaultLeaderRetrievalService;
import org.apache.flink.runtime.leaderretrieval.LeaderRetrievalService;

import java.util.concurrent.Executor;

/** The services as Flink 1.15 to 1.17 want them. All that matters is in the common part. */
public final class HaServicesV117 extends AbstractHaServices {
    private final Cluster cluster;
    private final ComponentElections elections;

    public HaServicesV117(Configuration configuration, Executor executor) throws Exception {
        this(configuration, executor, Cluster.ofServices(configuration));
    }

    private HaServicesV117(Configuration configuration, Executor executor, Cluster cluster) throws Exception {
        super(
                configuration,
                executor,
                Jars.keep(BlobUtils.createBlobStoreFromConfig(configuration), cluster),
                new SynchronousResults(cluster));
        this.cluster = cluster;
        this.elections = new ComponentElections(cluster);
    }

    @Override
    protected LeaderElectionService createLeaderElectionService(String component) {
        return new Election(elections, component);
    }

    private static final class Election extends ComponentElections.Component implements LeaderElectionService {
        Election(ComponentElections all, String component) {
            super(all, component);
        }

        @Override
        public void start(LeaderContender contender) {
            startLeaderElection(contender);
        }

        @Override
        public void stop() {
            close();
        }
    }

    @Override
    protected LeaderRetrievalService createLeaderRetrievalService(String component) {
        return new DefaultLeaderRetrievalService((handler, fatal) -> cluster.watch.retrieve(component, handler));
    }

    @Override
    protected CheckpointRecoveryFactory createCheckpointRecoveryFactory() {
        return new CheckpointRecovery(cluster.recovery);
    }

    @Override
    protected JobGraphStore createJobGraphStore() {
        return JobGraphs.of(cluster);
    }

    @Override
    protected void internalClose() {
        cluster.close();
    }

    @Override
    protected void internalCleanup() throws Exception {
        cluster.cleanUpAll();
    }

    @Override
    protected void internalCleanupJobData(JobID job) throws Exception {
        cluster.recovery.cleanUp(job);
    }

    @Override
    protected String getLeaderPathForResourceManager() {
        return Cluster.RESOURCE_MANAGER;
    }

    @Override
    protected String getLeaderPathForDispatcher() {
        return Cluster.DISPATCHER;
    }

    @Override
    protected String getLeaderPathForJobManager(JobID job) {
        return Cluster.jobMaster(job);
    }

    @Override
    protected String getLeaderPathForRestServer() {
        return Cluster.REST_SERVER;
    }
}
