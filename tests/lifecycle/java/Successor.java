import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.FilterFunction;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;

/** The program for `flink run`: a job with the Ledger "main", which reads its keys and writes the replies to a file. Arguments: KEYS FILE. */
public final class Successor {
    private Successor() {}

    public static void main(String[] args) throws Exception {
        int keys = Integer.parseInt(args[0]);
        String file = args[1];
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment().setMaxParallelism(Jobs.MAX_PARALLELISM);
        DataStream<int[]> commands = env.fromSource(new Commands(file, keys), WatermarkStrategy.noWatermarks(), "commands", Ledger.COMMAND).uid("commands");
        new Ledger(file, "main").applyTo(commands.keyBy(command -> command[1], Types.INT)).filter(new Report(keys, file));
        env.execute();
    }

    private static final class Report implements FilterFunction<int[]> {
        private static final long serialVersionUID = 1;

        private final int keys;
        private final String file;

        Report(int keys, String file) {
            this.keys = keys;
            this.file = file;
        }

        @Override
        public boolean filter(int[] command) throws Exception {
            if (command[1] == keys - 1) {
                new ObjectMapper().writeValue(new File(file + ".part"), Commands.channel(file).replies);
                Files.move(Path.of(file + ".part"), Path.of(file));
            }
            return false;
        }
    }
}
