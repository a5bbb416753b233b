import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The load of bench/cases/transactions.ts. Arguments: bootstrap, milliseconds per load, and a prefix
 * for the topics `-sink`, `-in` and `-out`. Prints the transactions a second with 1 and with 100
 * records, then the p50 and p99 of read-process-write in milliseconds.
 */
public final class Transactions {
    private static final String VALUE = "x".repeat(100);

    public static void main(String[] args) {
        String bootstrap = args[0], prefix = args[2];
        long nanos = Long.parseLong(args[1]) * 1_000_000;
        try (var producer = producer(Map.of("bootstrap.servers", bootstrap, "linger.ms", 0, "transactional.id", prefix));
             var source = producer(Map.of("bootstrap.servers", bootstrap, "linger.ms", 0));
             var input = consumer(bootstrap, prefix + "-in");
             var output = consumer(bootstrap, prefix + "-out")) {
            producer.initTransactions();
            for (int records : List.of(1, 100)) {
                var timesMs = measure(nanos, () -> {
                    producer.beginTransaction();
                    for (int i = 0; i < records; i++) producer.send(new ProducerRecord<>(prefix + "-sink", VALUE));
                    commit(producer);
                });
                System.out.println(1000 * timesMs.size() / timesMs.stream().reduce(0.0, Double::sum));
            }
            var timesMs = measure(nanos, () -> {
                source.send(new ProducerRecord<>(prefix + "-in", VALUE));
                var read = next(input);
                producer.beginTransaction();
                read.forEach(record -> producer.send(new ProducerRecord<>(prefix + "-out", record.value())));
                producer.sendOffsetsToTransaction(read.nextOffsets(), input.groupMetadata());
                commit(producer);
                next(output);
            });
            for (int percent : List.of(50, 99)) System.out.println(timesMs.get(timesMs.size() * percent / 100));
        }
    }

    /** Without the flush, the client sometimes sends EndTxn before the records, and gets INVALID_TXN_STATE. */
    private static void commit(KafkaProducer<String, String> producer) {
        producer.flush();
        producer.commitTransaction();
    }

    /** Warms up for half the time, then returns the sorted durations of `step` in milliseconds. */
    private static List<Double> measure(long nanos, Runnable step) {
        for (long end = System.nanoTime() + nanos / 2; System.nanoTime() < end; ) step.run();
        List<Double> timesMs = new ArrayList<>();
        for (long end = System.nanoTime() + nanos; System.nanoTime() < end; ) {
            long start = System.nanoTime();
            step.run();
            timesMs.add((System.nanoTime() - start) / 1e6);
        }
        Collections.sort(timesMs);
        return timesMs;
    }

    private static ConsumerRecords<String, String> next(KafkaConsumer<String, String> consumer) {
        while (true) {
            var records = consumer.poll(Duration.ofSeconds(1));
            if (!records.isEmpty()) return records;
        }
    }

    private static KafkaProducer<String, String> producer(Map<String, Object> settings) {
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    private static KafkaConsumer<String, String> consumer(String bootstrap, String topic) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap,
            "group.id", topic,
            "auto.offset.reset", "earliest",
            "enable.auto.commit", false,
            "isolation.level", "read_committed");
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }
}
