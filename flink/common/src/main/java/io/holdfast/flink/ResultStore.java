package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.runtime.highavailability.AbstractThreadsafeJobResultStore;
import org.apache.flink.runtime.highavailability.JobResultEntry;
import org.apache.flink.runtime.highavailability.JobResultStoreOptions;
import org.apache.flink.runtime.jobmaster.JobResult;
import org.apache.flink.runtime.rest.messages.json.JobResultDeserializer;
import org.apache.flink.runtime.rest.messages.json.JobResultSerializer;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.module.SimpleModule;
import org.apache.flink.util.concurrent.FutureUtils;

import java.io.IOException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/** Flink's job results, in Holdfast. */
public final class ResultStore extends AbstractThreadsafeJobResultStore {
    private final ResultRecords<JobResult> records;
    private final Executor executor;
    private final Consumer<JobResult> check;

    public ResultStore(Cluster cluster, Executor executor) {
        this(cluster, executor, result -> {});
    }

    /** {@code check} throws for a dirty result that this Flink version cannot recover. That result is quarantined. */
    public ResultStore(Cluster cluster, Executor executor, Consumer<JobResult> check) {
        super(executor);
        this.check = check;
        this.executor = executor;
        this.records = ofJobs(cluster);
    }

    static ResultRecords<JobResult> ofJobs(Cluster cluster) {
        SimpleModule module = new SimpleModule();
        module.addSerializer(JobResult.class, new JobResultSerializer());
        module.addDeserializer(JobResult.class, new JobResultDeserializer());
        return new ResultRecords<>(
                cluster, "results", cluster.configuration.get(JobResultStoreOptions.DELETE_ON_COMMIT),
                cluster.configuration.get(JobResultStoreOptions.STORAGE_PATH), JobResult.class,
                new ObjectMapper().registerModule(module));
    }

    @Override
    protected void createDirtyResultInternal(JobResultEntry entry) throws IOException {
        records.createDirty(entry.getJobId().toHexString(), entry.getJobResult());
    }

    @Override
    protected void markResultAsCleanInternal(JobID job) throws IOException {
        records.markClean(job.toHexString());
    }

    /** One request. Flink would ask for a dirty one and then for a clean one, and each recovered job waits for that. */
    @Override
    public CompletableFuture<Boolean> hasJobResultEntryAsync(JobID job) {
        return FutureUtils.supplyAsync(() -> records.has(job.toHexString()), executor);
    }

    @Override
    protected boolean hasDirtyJobResultEntryInternal(JobID job) throws IOException {
        return records.has(job.toHexString(), "dirty");
    }

    @Override
    protected boolean hasCleanJobResultEntryInternal(JobID job) throws IOException {
        return records.has(job.toHexString(), "clean");
    }

    @Override
    protected Set<JobResult> getDirtyResultsInternal() throws IOException {
        return records.dirty(check);
    }
}
