import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.state.v2.ValueState;
import org.apache.flink.api.common.state.v2.ValueStateDescriptor;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.datastream.SingleOutputStreamOperator;
import org.apache.flink.util.Collector;

/** Ledger on the asynchronous state API of Flink 2, with which ForSt keeps its database in the checkpoint directory. */
final class AsyncLedger extends Ledger {
    private static final long serialVersionUID = 1;

    private transient ValueState<byte[]> keyed;

    AsyncLedger(String job, String uid) {
        super(job, uid);
    }

    @Override
    SingleOutputStreamOperator<int[]> applyTo(KeyedStream<int[], Integer> input) {
        return super.applyTo(input.enableAsyncState());
    }

    @Override
    public void open(OpenContext context) {
        keyed = getRuntimeContext().getState(new ValueStateDescriptor<>(STATE, BYTES));
    }

    @Override
    public void flatMap(int[] command, Collector<int[]> out) {
        if (command[0] == Commands.WRITE) {
            byte[] value = value(uid, command[1], command[2], command[3]);
            keyed.asyncUpdate(value).thenAccept(done -> reply(command, value, out));
        } else {
            keyed.asyncValue().thenAccept(value -> reply(command, value, out));
        }
    }
}
