import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Collection;
import java.util.Properties;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.core.config.Configurator;

/**
 * One instance of an application that counts the values of `words`, and writes "word count" to `counts` for each of them.
 * Its argument is a properties file. For each line of stdin it prints what it knows of all instances; at the end of stdin it leaves its group.
 */
public final class Counter {
    public static void main(String[] args) throws Exception {
        // Only this logger tells that a member was fenced.
        Configurator.setLevel("org.apache.kafka.clients.consumer.internals.StreamsGroupHeartbeatRequestManager", Level.INFO);
        Properties settings = Utils.loadProps(args[0]);
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("words", Consumed.with(Serdes.String(), Serdes.String()))
            .groupBy((key, word) -> word, Grouped.with("by-word", Serdes.String(), Serdes.String()))
            .count(Materialized.as("totals"))
            .toStream()
            .mapValues((word, count) -> word + " " + count)
            .to("counts", Produced.with(Serdes.String(), Serdes.String()));
        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            System.out.println("failed " + error);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
        BufferedReader questions = new BufferedReader(new InputStreamReader(System.in));
        for (String question = questions.readLine(); question != null; question = questions.readLine()) {
            System.out.println(question + " " + streams.state() + " " + hosts(streams));
        }
        streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
    }

    /** Where interactive queries would go: words of the form host/role/topic/partition. */
    private static String hosts(KafkaStreams streams) {
        if (!streams.state().isRunningOrRebalancing()) return "";
        return streams.metadataForAllStreamsClients().stream()
            .flatMap(host -> Stream.concat(
                named(host.host() + "/active", host.topicPartitions()),
                named(host.host() + "/standby", host.standbyTopicPartitions())))
            .collect(Collectors.joining(" "));
    }

    private static Stream<String> named(String prefix, Collection<TopicPartition> partitions) {
        return partitions.stream().map(one -> prefix + "/" + one.topic() + "/" + one.partition());
    }
}
