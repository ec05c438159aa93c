import org.apache.flink.api.common.JobID;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.runtime.execution.ExecutionState;
import org.apache.flink.runtime.executiongraph.AccessExecutionGraph;
import org.apache.flink.runtime.executiongraph.AccessExecutionJobVertex;
import org.apache.flink.runtime.executiongraph.AccessExecutionVertex;
import org.apache.flink.runtime.jobgraph.JobResourceRequirements;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.streaming.api.graph.StreamGraph;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Adds the requests of the life-cycle suite to MiniClusters. The jobs' classes are on the class path, so nothing is uploaded. */
public final class LifecycleClusters extends MiniClusters {
    private static final long WAIT_S = 60;
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Set<String> ENDED = Set.of("FAILED", "CANCELED", "FINISHED", "DOWN", "ABSENT");

    public static void main(String[] args) throws Exception {
        new LifecycleClusters().serveInput();
    }

    @Override
    MiniCluster create(MiniClusterConfiguration configuration) {
        Commands.reset();
        return new ObservedCluster(configuration, rpc);
    }

    @Override
    String serve(JsonNode request) throws Exception {
        ObservedCluster cluster = (ObservedCluster) clusters.get(request.path("cluster").asText());
        String name = request.path("job").asText();
        JobID job = request.has("job") ? JobID.fromHexString(name) : null;
        switch (request.path("do").asText()) {
            case "submit":
                return submit(cluster, job, Jobs.ledgers(name, operators(request), options(request)));
            case "bootstrap":
                return submit(cluster, job, Jobs.bootstrap(operators(request), commands(request), request.get("path").asText(), options(request)));
            case "await-running":
                return await(() -> runningOrEnded(cluster, job, request.get("parallelism").asInt()));
            case "await-end":
                return await(() -> ended(cluster, job));
            case "checkpoint-until-end":
                return checkpointUntilEnd(cluster, job);
            case "await-cleanup":
                return await(() -> cluster.hasCleanedUp(job) ? "" : null);
            case "send":
                commands(request).forEach(Commands.channel(name)::send);
                return JSON.writeValueAsString(replies(cluster, job, request.get("replies").asInt()));
            case "retained":
                return await(() -> cluster.isDeleting() ? null : JSON.writeValueAsString(cluster.retained(job)));
            case "failure":
                return rootCause(get(cluster.getArchivedExecutionGraph(job)).getFailureInfo().getException());
            case "rescale":
                rescale(cluster, job, request.get("parallelism").asInt());
                return "";
            case "stop-with-savepoint":
                return get(cluster.stopWithSavepoint(job, request.get("directory").asText(), false,
                        SavepointFormatType.valueOf(request.get("format").asText())));
            default:
                return super.serve(request);
        }
    }

    private static List<String> operators(JsonNode request) {
        return List.of(JSON.convertValue(request.get("operators"), String[].class));
    }

    private static List<int[]> commands(JsonNode request) {
        return List.of(JSON.convertValue(request.get("commands"), int[][].class));
    }

    private static <T> T get(CompletableFuture<T> future) throws Exception {
        return future.get(WAIT_S, TimeUnit.SECONDS);
    }

    /** The first result that is not null. */
    private static <T> T await(Callable<T> probe) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(WAIT_S);
        for (long pauseMs = 10; System.nanoTime() < deadline; pauseMs = Math.min(100, pauseMs + 5)) {
            T result = probe.call();
            if (result != null) {
                return result;
            }
            Thread.sleep(pauseMs);
        }
        throw new TimeoutException("no result after " + WAIT_S + " s");
    }

    private static String submit(MiniCluster cluster, JobID job, StreamGraph graph) throws Exception {
        get(cluster.submitJob(graph.getJobGraph(Jobs.class.getClassLoader(), job)));
        return "";
    }

    private static String rootCause(Throwable failure) {
        return failure.getCause() == null ? failure.toString() : rootCause(failure.getCause());
    }

    private static String ended(MiniCluster cluster, JobID job) {
        String status = status(cluster, job);
        return ENDED.contains(status) ? status : null;
    }

    /** Finished tasks wait for a last checkpoint, which the adaptive scheduler may not trigger. A trigger can outlive the job. */
    private static String checkpointUntilEnd(MiniCluster cluster, JobID job) throws Exception {
        CompletableFuture<?>[] trigger = {CompletableFuture.completedFuture(null)};
        return await(() -> {
            if (trigger[0].isDone()) {
                trigger[0] = cluster.triggerCheckpoint(job);
            }
            return ended(cluster, job);
        });
    }

    /** RUNNING once all tasks have restored their state. */
    private static String runningOrEnded(MiniCluster cluster, JobID job, int parallelism) throws Exception {
        String status = status(cluster, job);
        if (!status.equals("RUNNING")) {
            return ENDED.contains(status) ? status : null;
        }
        AccessExecutionGraph graph;
        try {
            graph = get(cluster.getExecutionGraph(job));
        } catch (ExecutionException | IllegalStateException e) {
            return null; // the next status has the reason
        }
        for (AccessExecutionVertex task : graph.getAllExecutionVertices()) {
            if (task.getExecutionState() != ExecutionState.RUNNING) {
                return null;
            }
        }
        int widest = graph.getAllVertices().values().stream().mapToInt(AccessExecutionJobVertex::getParallelism).max().orElse(0);
        return widest == parallelism ? status : null;
    }

    private static List<Map<String, Object>> replies(MiniCluster cluster, JobID job, int count) throws Exception {
        List<Map<String, Object>> replies = new ArrayList<>();
        return await(() -> {
            while (replies.size() < count) {
                Map<String, Object> reply = Commands.channel(job.toHexString()).replies.poll(500, TimeUnit.MILLISECONDS);
                if (reply == null) {
                    return ended(cluster, job) == null ? null : replies;
                }
                replies.add(reply);
            }
            return replies;
        });
    }

    /** For the adaptive scheduler, which stores the new requirements in the job graph. */
    private static void rescale(ObservedCluster cluster, JobID job, int parallelism) throws Exception {
        JobResourceRequirements.Builder requirements = JobResourceRequirements.newBuilder();
        get(cluster.getExecutionGraph(job)).getAllVertices().forEach((id, vertex) -> {
            int tasks = vertex.getName().startsWith("Source") ? 1 : parallelism;
            requirements.setParallelismForJobVertex(id, tasks, tasks);
        });
        get(cluster.require(job, requirements.build()));
    }
}
