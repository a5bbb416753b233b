import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;

/**
 * Counts the records of `NAME-in` by key, and writes the counts to `NAME-out` as text, until stdin ends.
 * Arguments: bootstrap, NAME, a folder for RocksDB, and any further settings as key=value.
 */
public final class Counting {
    public static void main(String[] args) throws Exception {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        settings.put("application.id", args[1]);
        settings.put("state.dir", args[2]);
        settings.put("processing.guarantee", "exactly_once_v2");
        for (int i = 3; i < args.length; i++) settings.put(args[i].split("=")[0], args[i].split("=")[1]);
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(args[1] + "-in", Consumed.with(Serdes.String(), Serdes.ByteArray()))
            .groupByKey()
            .count()
            .toStream()
            .mapValues(count -> Long.toString(count))
            .to(args[1] + "-out", Produced.with(Serdes.String(), Serdes.String()));
        try (KafkaStreams streams = new KafkaStreams(builder.build(), settings)) {
            streams.start();
            System.in.readAllBytes();
        }
    }
}
