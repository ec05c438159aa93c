package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.RestoreMode;
import org.apache.flink.runtime.checkpoint.CheckpointIDCounter;
import org.apache.flink.runtime.checkpoint.CheckpointRecoveryFactory;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStore;
import org.apache.flink.runtime.jobmanager.JobGraphStore;
import org.apache.flink.runtime.state.SharedStateRegistryFactory;

import java.util.concurrent.Executor;

/** The services as Flink 1.20 wants them. All that matters is in the common part. */
public class HaServicesV120 extends HaServices {
    public HaServicesV120(Configuration configuration, Executor executor) throws Exception {
        super(configuration, executor, Cluster.ofServices(configuration));
    }

    @Override
    protected CheckpointRecoveryFactory createCheckpointRecoveryFactory() {
        Recovery recovery = cluster.recovery;
        return new CheckpointRecoveryFactory() {
            @Override
            public CompletedCheckpointStore createRecoveredCompletedCheckpointStore(
                    JobID job, int retained, SharedStateRegistryFactory registry, Executor io, RestoreMode mode)
                    throws Exception {
                /* A job's own recovered checkpoints are its own: without CLAIM their shared files are never deleted. */
                RestoreMode own = mode == RestoreMode.LEGACY ? mode : RestoreMode.CLAIM;
                return recovery.recover(job, retained, (deleter, known) -> registry.create(deleter, known, own), io);
            }

            @Override
            public CheckpointIDCounter createCheckpointIDCounter(JobID job) throws Exception {
                return recovery.counter(job);
            }
        };
    }

    @Override
    protected JobGraphStore createJobGraphStore() {
        return JobGraphs.of(cluster);
    }
}
