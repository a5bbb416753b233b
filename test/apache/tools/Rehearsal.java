import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Loads the classes that most tests need, so that Java can archive them: those of a broker, of the three clients and, because Java runs this file
 * from its source, of the compiler. Arguments: the server.properties of a formatted node, and its address.
 */
public final class Rehearsal {
    public static void main(String[] args) throws Exception {
        new Thread(() -> kafka.Kafka.main(new String[] {args[0]})).start();
        Map<String, Object> config = Map.of(
            "bootstrap.servers", args[1], "default.api.timeout.ms", 240_000, "group.id", "group", "auto.offset.reset", "earliest");
        try (var admin = Admin.create(config);
                var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            admin.createTopics(List.of(new NewTopic("topic", 1, (short) 1))).all().get();
            producer.send(new ProducerRecord<>("topic", "value")).get();
            consumer.subscribe(List.of("topic"));
            consumer.poll(Duration.ofMinutes(4));
        }
        System.exit(0);
    }
}
