package io.holdfast.flink;

import org.apache.flink.api.common.ApplicationID;
import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.blob.BlobUtils;
import org.apache.flink.runtime.checkpoint.CheckpointRecoveryFactory;
import org.apache.flink.runtime.highavailability.AbstractHaServices;
import org.apache.flink.runtime.jobmanager.ApplicationStore;
import org.apache.flink.runtime.jobmanager.ApplicationStoreUtil;
import org.apache.flink.runtime.jobmanager.DefaultApplicationStore;
import org.apache.flink.runtime.jobmanager.ExecutionPlanStore;
import org.apache.flink.runtime.leaderretrieval.DefaultLeaderRetrievalService;
import org.apache.flink.runtime.leaderretrieval.LeaderRetrievalService;

import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.Executor;

/** The services as Flink 2.3 wants them. All that matters is in the common part. */
public final class HaServicesV23 extends AbstractHaServices {
    private final Cluster cluster;

    public HaServicesV23(Configuration configuration, Executor executor) throws Exception {
        this(configuration, executor, Cluster.ofServices(configuration));
    }

    private HaServicesV23(Configuration configuration, Executor executor, Cluster cluster) throws Exception {
        super(
                configuration,
                listener -> new ProcessElection(cluster, listener),
                executor,
                Jars.keep(BlobUtils.createBlobStoreFromConfig(configuration), cluster),
                new ResultStore(cluster, executor, result -> required(result.getApplicationId())),
                new ApplicationResults(cluster, executor));
        this.cluster = cluster;
    }

    /** Flink ends the JobManager if a recovered plan or job result has no application ID. */
    private static String required(Optional<ApplicationID> id) {
        return id.orElseThrow(() -> new NoSuchElementException("it has no application ID, which Flink 2.3 requires")).toHexString();
    }

    @Override
    protected LeaderRetrievalService createLeaderRetrievalService(String leaderName) {
        return new DefaultLeaderRetrievalService((handler, fatal) -> cluster.watch.retrieve(leaderName, handler));
    }

    @Override
    protected CheckpointRecoveryFactory createCheckpointRecoveryFactory() {
        return JobStores.checkpoints(cluster.recovery);
    }

    @Override
    protected ExecutionPlanStore createExecutionPlanStore() {
        return JobStores.plans(
                new PayloadStore<>(cluster, "graphs", plan -> required(plan.getApplicationId())));
    }

    @Override
    protected ApplicationStore createApplicationStore() {
        return new DefaultApplicationStore<>(
                new PayloadStore<>(cluster, "applications"),
                new ApplicationStoreUtil() {
                    @Override
                    public String applicationIdToName(ApplicationID id) {
                        return id.toHexString();
                    }

                    @Override
                    public ApplicationID nameToApplicationId(String name) {
                        return ApplicationID.fromHexString(name);
                    }
                });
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
