import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Group members with the Java client, a thread each. test/clients/groups/program.ts drives it.
 *
 * With `transactional.id`, a consumer commits the offsets of each poll in a transaction. With
 * `share.acknowledgement.mode=explicit`, a record's value says what to answer: ACCEPT, RELEASE,
 * REJECT, or `RENEW MS`, which accepts after so long.
 */
public record Members(String name, String topic, Map<String, Object> settings) implements ConsumerRebalanceListener {
    private static final Duration POLL = Duration.ofMillis(200);
    private static final Set<String> leaving = ConcurrentHashMap.newKeySet();

    public static void main(String[] args) {
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            var words = lines.nextLine().split(" ");
            if (words[0].equals("leave")) {
                leaving.add(words[1]);
                continue;
            }
            var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", words[3], "group.id", words[4]));
            Stream.of(words).skip(6).map(pair -> pair.split("=")).forEach(pair -> settings.put(pair[0], pair[1]));
            new Thread(() -> new Members(words[1], words[5], settings).run(words[2])).start();
        }
        System.exit(0);
    }

    private void run(String kind) {
        try {
            if (kind.equals("share")) share();
            else consume();
            say("left", Stream.of());
        } catch (RuntimeException | InterruptedException error) {
            error.printStackTrace();
            say("failed", Stream.of(error.toString()));
        }
    }

    private void consume() {
        var isTransactional = settings.containsKey("transactional.id");
        settings.putIfAbsent("group.protocol", "consumer");
        settings.put("auto.offset.reset", "earliest");
        if (isTransactional) settings.put("enable.auto.commit", false);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
             var producer = isTransactional ? new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer()) : null) {
            if (isTransactional) producer.initTransactions();
            if (topic.startsWith("^")) consumer.subscribe(new SubscriptionPattern(topic), this);
            else consumer.subscribe(List.of(topic), this);
            while (!leaving.contains(name)) {
                var records = consumer.poll(POLL);
                say("read", streamOf(records).map(Members::nameOf));
                if (!isTransactional || records.isEmpty()) continue;
                producer.beginTransaction();
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                producer.commitTransaction();
                say("done", streamOf(records).map(Members::nameOf));
            }
        }
    }

    private void share() throws InterruptedException {
        var isExplicit = settings.containsKey("share.acknowledgement.mode");
        var firstSeenMs = new HashMap<String, Long>();
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!leaving.contains(name)) {
                var records = consumer.poll(POLL);
                say("read", streamOf(records).map(it -> nameOf(it) + "#" + it.deliveryCount().orElseThrow()));
                if (records.isEmpty()) continue;
                var answers = new HashMap<ConsumerRecord<String, String>, AcknowledgeType>();
                for (var record : records) {
                    answers.put(record, isExplicit ? answerTo(record, firstSeenMs) : AcknowledgeType.ACCEPT);
                }
                if (answers.containsValue(AcknowledgeType.RENEW)) Thread.sleep(POLL.toMillis());
                if (isExplicit) answers.forEach(consumer::acknowledge);
                consumer.commitSync().forEach((partition, error) -> {
                    if (error.isPresent()) return;
                    var confirmed = records.records(partition.topicPartition()).stream();
                    say("done", confirmed.filter(it -> answers.get(it) == AcknowledgeType.ACCEPT).map(Members::nameOf));
                });
            }
        }
    }

    private static AcknowledgeType answerTo(ConsumerRecord<String, String> record, Map<String, Long> firstSeenMs) {
        var words = record.value().split(" ");
        long nowMs = System.nanoTime() / 1_000_000;
        long heldMs = nowMs - firstSeenMs.computeIfAbsent(nameOf(record), key -> nowMs);
        var isOver = words.length > 1 && heldMs >= Long.parseLong(words[1]);
        return isOver ? AcknowledgeType.ACCEPT : AcknowledgeType.valueOf(words[0]);
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        say("assigned", partitions.stream().map(Members::nameOf));
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        say("revoked", partitions.stream().map(Members::nameOf));
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        say("lost", partitions.stream().map(Members::nameOf));
    }

    private void say(String event, Stream<String> items) {
        System.out.println(name + " " + event + " " + items.collect(Collectors.joining(" ")));
    }

    private static Stream<ConsumerRecord<String, String>> streamOf(ConsumerRecords<String, String> records) {
        return StreamSupport.stream(records.spliterator(), false);
    }

    private static String nameOf(TopicPartition partition) {
        return partition.topic() + ":" + partition.partition();
    }

    private static String nameOf(ConsumerRecord<String, String> record) {
        return record.topic() + ":" + record.partition() + "@" + record.offset();
    }
}
