package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.connector.source.lib.NumberSequenceSource;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.checkpoint.CheckpointRecoveryFactory;
import org.apache.flink.runtime.checkpoint.StandaloneCheckpointRecoveryFactory;
import org.apache.flink.runtime.metrics.groups.JobManagerJobMetricGroup;
import org.apache.flink.runtime.metrics.groups.UnregisteredMetricGroups;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.graph.StreamGraph;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.NOPLogger;

import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;

/**
 * A standby has Flink make the scheduler of a job that does not exist, and drops it: the JVM has run that code when the first job is
 * recovered, which takes a quarter of the time then.
 *
 * <p>The scheduler is not started. What it could reach of this JobManager are stand-ins that do nothing: slots, blobs, metrics,
 * partitions. It has no checkpoint, and its checkpoints would be kept in memory, so it touches no file.
 *
 * <p>{@code DefaultSchedulerFactory.createInstance} takes other things on each line of Flink, so it gets them by their types.
 */
final class JobRehearsal {
    private static final Logger LOG = LoggerFactory.getLogger(JobRehearsal.class);
    private static final String FACTORY = "org.apache.flink.runtime.scheduler.DefaultSchedulerFactory";

    private final StreamGraph plan;
    private final Map<Class<?>, Object> known = new HashMap<>();

    private JobRehearsal(ScheduledExecutorService executor) {
        Configuration configuration = new Configuration();
        configuration.setString("execution.checkpointing.interval", "1 h");
        configuration.setString("execution.checkpointing.storage", "jobmanager");
        configuration.setString("state.checkpoint-storage", "jobmanager"); /* its name up to Flink 1.19 */
        plan = plan(configuration);
        known.put(Logger.class, NOPLogger.NOP_LOGGER);
        known.put(Executor.class, (Executor) Runnable::run);
        known.put(ScheduledExecutorService.class, executor);
        known.put(Configuration.class, configuration);
        known.put(ClassLoader.class, JobRehearsal.class.getClassLoader());
        known.put(CheckpointRecoveryFactory.class, new StandaloneCheckpointRecoveryFactory());
        known.put(JobManagerJobMetricGroup.class, UnregisteredMetricGroups.createUnregisteredJobManagerJobMetricGroup());
        known.put(Duration.class, Duration.ofSeconds(1));
        known.put(Collection.class, Collections.emptyList());
        known.put(long.class, System.currentTimeMillis());
    }

    /** Fails where this Flink makes its schedulers in another way. */
    static void run() throws ReflectiveOperationException {
        ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor(Cluster.threads("holdfast-rehearsal"));
        try {
            new JobRehearsal(executor).createScheduler();
        } finally {
            executor.shutdownNow();
        }
    }

    private static StreamGraph plan(Configuration configuration) {
        StreamExecutionEnvironment environment = new StreamExecutionEnvironment(configuration);
        environment.setParallelism(1);
        environment
                .fromSource(new NumberSequenceSource(0, 1), WatermarkStrategy.noWatermarks(), "numbers")
                .keyBy(number -> number)
                .filter(number -> true);
        StreamGraph plan = environment.getStreamGraph();
        plan.setJobName("holdfast-rehearsal");
        return plan;
    }

    private void createScheduler() throws ReflectiveOperationException {
        Class<?> factory = Class.forName(FACTORY);
        Method create = Arrays.stream(factory.getMethods())
                .filter(method -> method.getName().equals("createInstance") && !method.isBridge())
                .findAny()
                .orElseThrow(() -> new NoSuchMethodException(FACTORY + ".createInstance"));
        Class<?>[] types = create.getParameterTypes();
        Object[] arguments = new Object[types.length];
        for (int i = 0; i < types.length; i++) {
            arguments[i] = argument(types[i]);
        }
        create.invoke(factory.getConstructor().newInstance(), arguments);
    }

    private Object argument(Class<?> type) throws ReflectiveOperationException {
        if (known.containsKey(type)) {
            return known.get(type);
        }
        switch (type.getSimpleName()) {
            case "ExecutionPlan": /* from Flink 2.0 on */
                return named(plan, "setJobId");
            case "JobGraph":
                return named(plan.getJobGraph(), "setJobID");
            case "Time": /* is gone in Flink 2.0 */
                return type.getMethod("seconds", long.class).invoke(null, 1L);
            default:
                return standIn(type);
        }
    }

    /** Flink logs some lines about the job. */
    private static Object named(Object job, String setter) throws ReflectiveOperationException {
        JobID id = new JobID();
        job.getClass().getMethod(setter, JobID.class).invoke(job, id);
        LOG.info("Holdfast: this standby rehearses the start of a job; {} is a placeholder and never runs", id);
        return job;
    }

    /** Does nothing, and answers with as little as the caller can work with. */
    private static Object standIn(Class<?> type) {
        return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
            switch (method.getName()) {
                case "castInto": /* the pool of slots */
                    return Optional.of(standIn((Class<?>) arguments[0]));
                case "getMinOffloadingSize": /* the store of blobs gets none */
                    return Integer.MAX_VALUE;
                case "hashCode":
                    return System.identityHashCode(proxy);
                case "equals":
                    return proxy == arguments[0];
                default:
                    return nothing(method.getReturnType());
            }
        });
    }

    private static Object nothing(Class<?> type) {
        if (type == CompletableFuture.class) {
            return CompletableFuture.completedFuture(null);
        }
        if (type == Optional.class) {
            return Optional.empty();
        }
        if (type == boolean.class) {
            return false;
        }
        if (type == int.class) {
            return 0;
        }
        return type == long.class ? (Object) 0L : null;
    }
}
