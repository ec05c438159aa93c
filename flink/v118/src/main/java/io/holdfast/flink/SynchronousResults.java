package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.runtime.highavailability.AbstractThreadsafeJobResultStore;
import org.apache.flink.runtime.highavailability.JobResultEntry;
import org.apache.flink.runtime.jobmaster.JobResult;

import java.io.IOException;
import java.util.Set;

/** Flink's job results in Holdfast, as Flink 1.15 to 1.18 ask for them: the caller waits. */
final class SynchronousResults extends AbstractThreadsafeJobResultStore {
    private final ResultRecords<JobResult> records;

    SynchronousResults(Cluster cluster) {
        this.records = ResultStore.ofJobs(cluster);
    }

    @Override
    protected void createDirtyResultInternal(JobResultEntry entry) throws IOException {
        records.createDirty(entry.getJobId().toHexString(), entry.getJobResult());
    }

    @Override
    protected void markResultAsCleanInternal(JobID job) throws IOException {
        records.markClean(job.toHexString());
    }

    @Override
    public boolean hasJobResultEntry(JobID job) throws IOException {
        return records.has(job.toHexString());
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
        return records.dirty();
    }
}
