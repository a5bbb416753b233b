import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Consume-transform-produce with the Java client. test/clients/transactions/processor.ts drives it. */
public record Processor(KafkaProducer<String, String> producer, String bootstrap, String input, String output) {
    public static void main(String[] args) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", args[0], "transactional.id", args[1], "transaction.timeout.ms", args[2]);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        var processor = new Processor(producer, args[0], args[3], args[4]);
        producer.initTransactions();
        System.out.println("ok");
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            try {
                System.out.println("ok " + String.join(" ", processor.call(lines.nextLine().split(" "))));
            } catch (KafkaException error) {
                System.out.println("error " + error + " " + error.getCause());
            }
        }
        producer.close(Duration.ZERO);
    }

    private List<String> call(String[] words) {
        switch (words[0]) {
            case "transform" -> transform(words[1]);
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "read" -> {
                try (var consumer = memberOf(output)) {
                    return take(consumer, Integer.parseInt(words[1]));
                }
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return List.of();
    }

    private void transform(String tag) {
        try (var consumer = memberOf(input)) {
            var values = take(consumer, 2);
            producer.beginTransaction();
            for (int partition = 0; partition < values.size(); partition++) {
                producer.send(new ProducerRecord<>(output, partition, null, tag + "-" + values.get(partition)));
            }
            producer.flush();
            var source = new TopicPartition(input, 0);
            var offsets = Map.of(source, new OffsetAndMetadata(consumer.position(source)));
            producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
        }
    }

    private KafkaConsumer<String, String> memberOf(String topic) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap,
            "group.id", topic,
            "auto.offset.reset", "earliest",
            "enable.auto.commit", false,
            "isolation.level", "read_committed",
            "fetch.max.wait.ms", 100,
            "max.poll.records", 1);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    private static List<String> take(KafkaConsumer<String, String> consumer, int count) {
        List<String> values = new ArrayList<>();
        while (values.size() < count) {
            consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
        }
        return values;
    }
}
