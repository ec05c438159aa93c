package io.holdfast.flink;

import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.checkpoint.CheckpointRecoveryFactory;
import org.apache.flink.runtime.jobmanager.ExecutionPlanStore;

import java.util.concurrent.Executor;

/** The services as Flink 2.0 to 2.2 want them. All that matters is in the common part. */
public final class HaServicesV20 extends HaServices {
    public HaServicesV20(Configuration configuration, Executor executor) throws Exception {
        super(configuration, executor, Cluster.ofServices(configuration));
    }

    @Override
    protected CheckpointRecoveryFactory createCheckpointRecoveryFactory() {
        return JobStores.checkpoints(cluster.recovery);
    }

    @Override
    protected ExecutionPlanStore createExecutionPlanStore() {
        return JobStores.plans(new PayloadStore<>(cluster, "graphs"));
    }
}
