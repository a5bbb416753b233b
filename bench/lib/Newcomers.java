import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * The load of bench/cases/join.ts. Arguments: bootstrap, topic, its partitions, groups, members of
 * each, and joins to each. For each join it prints the milliseconds from `subscribe` until the new
 * member has its part of the partitions.
 */
public record Newcomers(String bootstrap, String topic, int partitions, String group) {
    /** The default heartbeat interval. A join comes between one and two of them after the last change. */
    private static final int INTERVAL_MS = 5_000;

    public static void main(String[] args) {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        for (int index = 0; index < Integer.parseInt(args[3]); index++) {
            var group = new Newcomers(args[0], args[1], Integer.parseInt(args[2]), "join-" + index);
            new Thread(() -> group.run(Integer.parseInt(args[4]), Integer.parseInt(args[5]))).start();
        }
    }

    private void run(int size, int joins) {
        var members = new ArrayDeque<Member>();
        while (members.size() < size) {
            members.add(new Member(this));
            pause(ThreadLocalRandom.current().nextInt(2 * INTERVAL_MS / size));
        }
        for (int join = 0; join < joins; join++) {
            awaitBalance(members);
            pause(INTERVAL_MS + ThreadLocalRandom.current().nextInt(INTERVAL_MS));
            var newcomer = new Member(this);
            members.add(newcomer);
            awaitBalance(members);
            System.out.println((newcomer.assignedNanos - newcomer.subscribedNanos) / 1e6);
            members.remove().consumer.wakeup();
        }
        members.forEach(member -> member.consumer.wakeup());
    }

    private void awaitBalance(Collection<Member> members) {
        while (true) {
            var counts = members.stream().mapToInt(member -> member.owned).summaryStatistics();
            if (counts.getSum() == partitions && counts.getMax() - counts.getMin() <= 1) return;
            pause(50);
        }
    }

    private static void pause(int ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }

    /** A consumer with default settings, which polls in a thread of its own until it is woken. */
    private static final class Member implements ConsumerRebalanceListener {
        final KafkaConsumer<byte[], byte[]> consumer;
        final long subscribedNanos;
        volatile long assignedNanos;
        volatile int owned;

        Member(Newcomers of) {
            Map<String, Object> settings = Map.of(
                "bootstrap.servers", of.bootstrap, "group.id", of.group, "group.protocol", "consumer");
            consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            subscribedNanos = System.nanoTime();
            consumer.subscribe(List.of(of.topic), this);
            new Thread(this::poll).start();
        }

        private void poll() {
            try (consumer) {
                while (true) consumer.poll(Duration.ofMillis(100));
            } catch (WakeupException ended) {
                // It has left the group.
            }
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
            if (!assigned.isEmpty()) assignedNanos = System.nanoTime();
            owned += assigned.size();
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
            owned -= revoked.size();
        }
    }
}
