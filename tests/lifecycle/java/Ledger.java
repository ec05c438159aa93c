import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichFlatMapFunction;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.PrimitiveArrayTypeInfo;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.datastream.SingleOutputStreamOperator;
import org.apache.flink.util.Collector;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * A stateful operator that executes commands, and replies to each with the state that it then has. A value is determined by the operator,
 * the key and the round that wrote it. A write to key 0 is also appended to the operator's list state.
 */
class Ledger extends RichFlatMapFunction<int[], int[]> implements CheckpointedFunction {
    static final String STATE = "value";
    static final TypeInformation<byte[]> BYTES = PrimitiveArrayTypeInfo.BYTE_PRIMITIVE_ARRAY_TYPE_INFO;
    static final TypeInformation<int[]> COMMAND = PrimitiveArrayTypeInfo.INT_PRIMITIVE_ARRAY_TYPE_INFO;

    private static final long serialVersionUID = 1;

    final String uid;
    private final String job;
    private transient ValueState<byte[]> keyed;
    private transient ListState<byte[]> list;

    Ledger(String job, String uid) {
        this.job = job;
        this.uid = uid;
    }

    SingleOutputStreamOperator<int[]> applyTo(KeyedStream<int[], Integer> input) {
        return input.flatMap(this, COMMAND).uid(uid);
    }

    /** Random bytes, so that no backend compresses the value below the threshold for inline state. */
    static byte[] value(String uid, int key, int round, int bytes) {
        byte[] value = new byte[bytes];
        new Random(List.of(uid, key, round, bytes).hashCode()).nextBytes(value);
        ByteBuffer.wrap(value).putInt(round);
        return value;
    }

    private Object roundOf(int key, byte[] value) {
        if (value == null) {
            return "absent";
        }
        int round = ByteBuffer.wrap(value).getInt();
        return Arrays.equals(value, value(uid, key, round, value.length)) ? round : "corrupt";
    }

    @Override
    public void initializeState(FunctionInitializationContext context) throws Exception {
        list = context.getOperatorStateStore().getListState(new ListStateDescriptor<>("list", BYTES));
    }

    @Override
    public void snapshotState(FunctionSnapshotContext context) {}

    @Override
    public void open(OpenContext context) {
        keyed = getRuntimeContext().getState(new ValueStateDescriptor<>(STATE, BYTES));
    }

    @Override
    public void flatMap(int[] command, Collector<int[]> out) throws Exception {
        if (command[0] == Commands.WRITE) {
            keyed.update(value(uid, command[1], command[2], command[3]));
        }
        reply(command, keyed.value(), out);
    }

    final void reply(int[] command, byte[] value, Collector<int[]> out) throws Exception {
        if (command[0] == Commands.WRITE && command[1] == 0) {
            list.add(value);
        }
        List<Object> listed = new ArrayList<>();
        list.get().forEach(entry -> listed.add(roundOf(0, entry)));
        Commands.channel(job).replies.add(Map.of("operator", uid, "key", command[1], "round", roundOf(command[1], value), "list", listed));
        out.collect(command);
    }
}
