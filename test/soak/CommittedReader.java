import java.time.Duration;
import java.util.ArrayList;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Prints each committed record, for store-topics.ts. Arguments: BROKERS PARTITIONS TOPIC... */
public class CommittedReader {
  public static void main(String[] args) {
    Map<String, Object> config =
        Map.of("bootstrap.servers", args[0], "isolation.level", "read_committed", "auto.offset.reset", "earliest");
    var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    var partitions = new ArrayList<TopicPartition>();
    for (int topic = 2; topic < args.length; topic++) {
      for (int index = 0; index < Integer.parseInt(args[1]); index++) {
        partitions.add(new TopicPartition(args[topic], index));
      }
    }
    consumer.assign(partitions);
    while (true) {
      var lines = new StringBuilder();
      for (var record : consumer.poll(Duration.ofSeconds(1))) {
        var header = record.headers().lastHeader("hw.id");
        String id = header == null ? "-" : new String(header.value());
        String key = record.key() == null ? "-" : record.key();
        lines.append(record.topic() + " " + record.partition() + " " + key + " " + id + " " + record.value() + "\n");
      }
      System.out.print(lines);
    }
  }
}
