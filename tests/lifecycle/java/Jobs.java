import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.apache.flink.state.api.OperatorIdentifier;
import org.apache.flink.state.api.OperatorTransformation;
import org.apache.flink.state.api.SavepointWriter;
import org.apache.flink.state.api.functions.KeyedStateBootstrapFunction;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.graph.StreamGraph;

import java.util.List;

/** The job graphs of the life-cycle suite. */
final class Jobs {
    static final int MAX_PARALLELISM = 12;

    private Jobs() {}

    /** Commands, followed by the operators. The operator "stateless" is a filter, and each other operator is a Ledger. */
    static StreamGraph ledgers(String job, List<String> operators, Configuration options) throws Exception {
        StreamExecutionEnvironment env = new StreamExecutionEnvironment(options).setMaxParallelism(MAX_PARALLELISM);
        boolean async = options.getString("state.backend.type", "").equals("forst");
        DataStream<int[]> stream = env.fromSource(new Commands(job, 0), WatermarkStrategy.noWatermarks(), "commands", Ledger.COMMAND)
                .uid("commands").setParallelism(1);
        for (String uid : operators) {
            if (uid.equals("stateless")) {
                stream = stream.filter(command -> true).uid(uid);
            } else {
                Ledger ledger = (Ledger) Class.forName(async ? "AsyncLedger" : "Ledger").getDeclaredConstructor(String.class, String.class)
                        .newInstance(job, uid);
                stream = ledger.applyTo(stream.keyBy(command -> command[1], Types.INT));
            }
        }
        StreamGraph graph = env.getStreamGraph();
        graph.setSavepointRestoreSettings(SavepointRestoreSettings.fromConfiguration(options));
        return graph;
    }

    /** A batch job that writes a new savepoint, in which the writes have been applied to each Ledger. */
    static StreamGraph bootstrap(List<String> ledgers, List<int[]> writes, String path, Configuration options) {
        options.setString("execution.runtime-mode", "BATCH");
        StreamExecutionEnvironment env = new StreamExecutionEnvironment(options);
        SavepointWriter writer = SavepointWriter.newSavepoint(env, MAX_PARALLELISM);
        for (String uid : ledgers) {
            writer.withOperator(OperatorIdentifier.forUid(uid), OperatorTransformation.bootstrapWith(env.fromData(writes, Ledger.COMMAND))
                    .keyBy(command -> command[1], Types.INT).transform(new Bootstrap(uid)));
        }
        writer.write(path);
        return env.getStreamGraph();
    }

    private static final class Bootstrap extends KeyedStateBootstrapFunction<Integer, int[]> {
        private static final long serialVersionUID = 1;

        private final String uid;

        Bootstrap(String uid) {
            this.uid = uid;
        }

        @Override
        public void processElement(int[] command, Context context) throws Exception {
            getRuntimeContext().getState(new ValueStateDescriptor<>(Ledger.STATE, Ledger.BYTES))
                    .update(Ledger.value(uid, command[1], command[2], command[3]));
        }
    }
}
