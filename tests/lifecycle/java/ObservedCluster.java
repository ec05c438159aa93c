import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.checkpoint.CheckpointRecoveryFactory;
import org.apache.flink.runtime.checkpoint.CompletedCheckpoint;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStore;
import org.apache.flink.runtime.highavailability.HighAvailabilityServices;
import org.apache.flink.runtime.jobgraph.JobResourceRequirements;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.runtime.rpc.RpcSystem;
import org.apache.flink.runtime.state.filemerging.EmptySegmentFileStateHandle;
import org.apache.flink.runtime.state.filemerging.SegmentFileStateHandle;
import org.apache.flink.runtime.state.filesystem.FileStateHandle;
import org.apache.flink.util.Reference;

import java.io.IOException;
import java.io.ObjectOutputStream;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;

/** A MiniCluster that shows what its HA services give to Flink. It uses only Flink's interfaces, so it treats all services alike. */
final class ObservedCluster extends MiniCluster {
    private final Map<JobID, CompletedCheckpointStore> stores = new ConcurrentHashMap<>();
    private final Map<JobID, CompletableFuture<?>> cleanups = new ConcurrentHashMap<>();
    private final AtomicInteger deletions = new AtomicInteger();

    ObservedCluster(MiniClusterConfiguration configuration, RpcSystem rpc) {
        super(configuration, () -> Reference.borrowed(rpc));
    }

    private <T> T observed(Class<T> type, Object target) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
            if (method.getName().equals("createRecoveredCompletedCheckpointStore")) {
                arguments[3] = counted((Executor) arguments[3]);
            }
            try {
                return observe(method.getName(), arguments, method.invoke(target, arguments));
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        }));
    }

    private Executor counted(Executor executor) {
        return task -> executor.execute(counted(task));
    }

    private Runnable counted(Runnable task) {
        deletions.incrementAndGet();
        return () -> {
            try {
                task.run();
            } finally {
                deletions.decrementAndGet();
            }
        };
    }

    /** Whether a checkpoint store is still deleting files. */
    boolean isDeleting() {
        return deletions.get() > 0;
    }

    @Override
    protected HighAvailabilityServices createHighAvailabilityServices(Configuration configuration, Executor executor) throws Exception {
        return observed(HighAvailabilityServices.class, super.createHighAvailabilityServices(configuration, executor));
    }

    private Object observe(String method, Object[] arguments, Object result) {
        if (result instanceof CheckpointRecoveryFactory) {
            return observed(CheckpointRecoveryFactory.class, result);
        }
        if (result instanceof CompletedCheckpointStore) {
            stores.put((JobID) arguments[0], (CompletedCheckpointStore) result);
        } else if (method.equals("globalCleanupAsync") && arguments[0] instanceof JobID) {
            cleanups.put((JobID) arguments[0], (CompletableFuture<?>) result);
        }
        return result;
    }

    CompletableFuture<?> require(JobID job, JobResourceRequirements requirements) {
        return getDispatcherGatewayFuture().thenCompose(dispatcher -> dispatcher.updateJobResourceRequirements(job, requirements));
    }

    boolean hasCleanedUp(JobID job) throws Exception {
        return cleanups.containsKey(job) && cleanups.get(job).isDone() && !isDeleting()
                && getHaServices().getJobResultStore().getDirtyResults().stream().noneMatch(result -> result.getJobId().equals(job));
    }

    /** The job's retained checkpoints, oldest first. Call it only while no checkpoint is in progress. */
    List<Map<String, Object>> retained(JobID job) throws Exception {
        List<Map<String, Object>> retained = new ArrayList<>();
        for (CompletedCheckpoint checkpoint : stores.get(job).getAllCheckpoints()) {
            retained.add(Map.of("id", checkpoint.getCheckpointID(), "pointer", checkpoint.getExternalPointer(), "files", files(checkpoint)));
        }
        return retained;
    }

    /** Serialization visits every handle, whatever state backend has nested it. */
    private static Set<String> files(CompletedCheckpoint checkpoint) throws IOException {
        Set<String> files = new TreeSet<>();
        try (ObjectOutputStream visitor = new ObjectOutputStream(OutputStream.nullOutputStream()) {
            {
                enableReplaceObject(true);
            }

            @Override
            protected Object replaceObject(Object object) {
                if (object instanceof FileStateHandle) {
                    files.add(((FileStateHandle) object).getFilePath().getPath());
                } else if (object instanceof SegmentFileStateHandle && !(object instanceof EmptySegmentFileStateHandle)) {
                    files.add(((SegmentFileStateHandle) object).getFilePath().getPath());
                }
                return object;
            }
        }) {
            visitor.writeObject(checkpoint);
        }
        return files;
    }
}
