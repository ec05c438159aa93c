import org.apache.flink.api.connector.source.Boundedness;
import org.apache.flink.api.connector.source.ReaderOutput;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.api.connector.source.SourceReader;
import org.apache.flink.api.connector.source.SourceReaderContext;
import org.apache.flink.api.connector.source.SourceSplit;
import org.apache.flink.api.connector.source.SplitEnumerator;
import org.apache.flink.api.connector.source.SplitEnumeratorContext;
import org.apache.flink.core.io.InputStatus;
import org.apache.flink.core.io.SimpleVersionedSerializer;

import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;

/** A source that is idle until the test, in the same JVM, sends it commands. A command is {operation, key, round, bytes}. */
final class Commands implements Source<int[], SourceSplit, Integer> {
    static final int READ = 0;
    static final int WRITE = 1;
    static final int FAIL = 2;
    static final int FINISH = 3;

    private static final long serialVersionUID = 1;
    private static final Map<String, Channel> CHANNELS = new ConcurrentHashMap<>();

    private final String job;
    private final int keys;

    /** The source begins with a read of each key below {@code keys}. */
    Commands(String job, int keys) {
        this.job = job;
        this.keys = keys;
    }

    static Channel channel(String job) {
        return CHANNELS.computeIfAbsent(job, name -> new Channel());
    }

    /** Drops the commands and replies of a cluster that has stopped. */
    static void reset() {
        CHANNELS.clear();
    }

    static final class Channel {
        final BlockingQueue<Map<String, Object>> replies = new LinkedBlockingQueue<>();
        private final Queue<int[]> commands = new ConcurrentLinkedQueue<>();
        private CompletableFuture<Void> available = new CompletableFuture<>();

        synchronized void send(int... command) {
            commands.add(command);
            available.complete(null);
        }

        private synchronized CompletableFuture<Void> available() {
            if (commands.isEmpty() && available.isDone()) {
                available = new CompletableFuture<>();
            }
            return available;
        }
    }

    @Override
    public Boundedness getBoundedness() {
        return Boundedness.CONTINUOUS_UNBOUNDED;
    }

    @Override
    public SourceReader<int[], SourceSplit> createReader(SourceReaderContext context) {
        for (int key = 0; key < keys; key++) {
            channel(job).send(READ, key, 0, 0);
        }
        return new Reader(channel(job));
    }

    @Override
    public SplitEnumerator<SourceSplit, Integer> createEnumerator(SplitEnumeratorContext<SourceSplit> context) {
        return new NoSplits();
    }

    @Override
    public SplitEnumerator<SourceSplit, Integer> restoreEnumerator(SplitEnumeratorContext<SourceSplit> context, Integer state) {
        return new NoSplits();
    }

    @Override
    public SimpleVersionedSerializer<SourceSplit> getSplitSerializer() {
        return new Constant<>(null);
    }

    @Override
    public SimpleVersionedSerializer<Integer> getEnumeratorCheckpointSerializer() {
        return new Constant<>(0);
    }

    private static final class Reader implements SourceReader<int[], SourceSplit> {
        private final Channel channel;

        Reader(Channel channel) {
            this.channel = channel;
        }

        @Override
        public InputStatus pollNext(ReaderOutput<int[]> output) {
            int[] command = channel.commands.poll();
            if (command == null) {
                return InputStatus.NOTHING_AVAILABLE;
            }
            if (command[0] == FAIL) {
                throw new IllegalStateException("the test fails this job");
            }
            if (command[0] == FINISH) {
                return InputStatus.END_OF_INPUT;
            }
            output.collect(command);
            return InputStatus.MORE_AVAILABLE;
        }

        @Override
        public CompletableFuture<Void> isAvailable() {
            return channel.available();
        }

        @Override
        public List<SourceSplit> snapshotState(long checkpoint) {
            return List.of();
        }

        @Override public void start() {}
        @Override public void addSplits(List<SourceSplit> splits) {}
        @Override public void notifyNoMoreSplits() {}
        @Override public void close() {}
    }

    private static final class NoSplits implements SplitEnumerator<SourceSplit, Integer> {
        @Override
        public Integer snapshotState(long checkpoint) {
            return 0;
        }

        @Override public void start() {}
        @Override public void handleSplitRequest(int subtask, String host) {}
        @Override public void addSplitsBack(List<SourceSplit> splits, int subtask) {}
        @Override public void addReader(int subtask) {}
        @Override public void close() {}
    }

    private static final class Constant<T> implements SimpleVersionedSerializer<T> {
        private final T value;

        Constant(T value) {
            this.value = value;
        }

        @Override
        public int getVersion() {
            return 1;
        }

        @Override
        public byte[] serialize(T ignored) {
            return new byte[1];
        }

        @Override
        public T deserialize(int version, byte[] bytes) {
            return value;
        }
    }
}
