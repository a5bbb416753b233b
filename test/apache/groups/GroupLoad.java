import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A producer, members of the consumer group `readers` and members of the share group `workers`, all on the topic `load`. A line `start NAME`
 * or `stop NAME` on stdin starts or stops one; its name says what it is. Each prints lines `NAME EVENT DETAIL`. Values count from 0.
 */
public final class GroupLoad {
    private static final String TOPIC = "load";
    private static final Duration POLL = Duration.ofMillis(100);
    private static final Set<String> running = ConcurrentHashMap.newKeySet();
    /** The values whose acknowledgement a broker has confirmed, and when. */
    private static final Map<String, Long> doneAt = new ConcurrentHashMap<>();

    public static void main(String[] args) throws Exception {
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            String name = line.split(" ")[1];
            if (line.startsWith("stop")) running.remove(name);
            else if (running.add(name)) new Thread(() -> run(name, args[0])).start();
        }
        System.exit(0);
    }

    private static void run(String name, String bootstrap) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "client.id", name, "retry.backoff.max.ms", "200"));
        try {
            if (name.equals("producer")) produce(name, config);
            else if (name.startsWith("worker")) work(name, config);
            else read(name, config);
        } catch (Exception error) {
            error.printStackTrace();
            say(name, "failed", error);
        }
        say(name, "stopped", "");
    }

    private static void say(String name, String event, Object detail) {
        System.out.println(name + " " + event + " " + detail);
    }

    private static void produce(String name, Map<String, Object> config) throws Exception {
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            int partitionCount = producer.partitionsFor(TOPIC).size();
            for (int next = 0; running.contains(name); next++) {
                String value = String.valueOf(next);
                producer.send(new ProducerRecord<>(TOPIC, next % partitionCount, null, value), (metadata, error) -> {
                    say(name, error == null ? "wrote" : "failed", error == null ? value : error);
                });
                if (next % 4 == 3) Thread.sleep(40);
            }
        }
    }

    private static void read(String name, Map<String, Object> config) {
        config.putAll(Map.of("group.id", "readers", "auto.offset.reset", "earliest", "enable.auto.commit", "false"));
        if (name.equals("classic")) config.put("heartbeat.interval.ms", "200");
        else config.put("group.protocol", "consumer");
        if (name.equals("static")) config.put("group.instance.id", name);
        ConsumerRebalanceListener listener = new ConsumerRebalanceListener() {
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                if (!partitions.isEmpty()) say(name, "assigned", partitions);
            }

            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                say(name, "revoked", partitions);
            }

            public void onPartitionsLost(Collection<TopicPartition> partitions) {
                say(name, "failed", "it was fenced, and lost " + partitions);
            }
        };
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            if (name.equals("pattern")) consumer.subscribe(new SubscriptionPattern("lo.d"), listener);
            else consumer.subscribe(List.of(TOPIC), listener);
            while (running.contains(name)) {
                var records = consumer.poll(POLL);
                for (var record : records) say(name, "read", record.value());
                if (records.isEmpty()) continue;
                try {
                    consumer.commitSync();
                    say(name, "committed", "");
                } catch (CommitFailedException | org.apache.kafka.common.errors.RebalanceInProgressException refused) {
                    say(name, "refused", refused);
                }
            }
        }
    }

    /** Rejects the values that end in 00, and releases those that end in 5 once. */
    private static void work(String name, Map<String, Object> config) {
        config.putAll(Map.of("group.id", "workers", "share.acknowledgement.mode", "explicit"));
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(TOPIC));
            while (running.contains(name)) {
                long polledAt = System.nanoTime();
                List<ConsumerRecord<String, String>> finished = new ArrayList<>();
                for (var record : consumer.poll(POLL)) {
                    String value = record.value();
                    Long done = doneAt.get(value);
                    if (done != null && done - polledAt < 0) say(name, "failed", value + " was done, and came again");
                    boolean releases = value.endsWith("5") && record.deliveryCount().orElseThrow() == 1;
                    consumer.acknowledge(record, releases ? AcknowledgeType.RELEASE : value.endsWith("00") ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT);
                    if (releases) continue;
                    finished.add(record);
                    say(name, "worked", value);
                }
                if (finished.isEmpty()) continue;
                consumer.commitSync().forEach((partition, error) -> {
                    if (error.isPresent()) return;
                    for (var record : finished) if (record.partition() == partition.partition()) doneAt.putIfAbsent(record.value(), System.nanoTime());
                    say(name, "committed", "");
                });
            }
        }
    }
}
