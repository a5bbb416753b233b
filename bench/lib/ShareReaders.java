import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * The load of bench/cases/share.ts. Each line on stdin is one run: bootstrap, group, topic, its
 * records, and the number of members. They have default settings, and so accept a poll's records
 * with the next poll. The answer is `GROUP RECORDS SECONDS`. The clock starts when every member has
 * had its first records, which do not count, and stops when the last acceptance is confirmed.
 */
public final class ShareReaders {
    private final AtomicLong read = new AtomicLong();
    private final AtomicLong endNanos = new AtomicLong();
    private final Map<Integer, BitSet> seen = new ConcurrentHashMap<>();
    private final Map<String, Object> settings;
    private final String topic;
    private final long records;
    private final CyclicBarrier ready;
    private long startNanos, readAtStart;

    public static void main(String[] args) throws Exception {
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            var words = lines.nextLine().split(" ");
            System.out.println(words[1] + " " + new ShareReaders(words).run());
        }
    }

    private ShareReaders(String[] words) {
        settings = Map.of("bootstrap.servers", words[0], "group.id", words[1]);
        topic = words[2];
        records = Long.parseLong(words[3]);
        ready = new CyclicBarrier(Integer.parseInt(words[4]), () -> {
            readAtStart = read.get();
            startNanos = System.nanoTime();
        });
    }

    private String run() throws Exception {
        var threads = Executors.newCachedThreadPool();
        var members = new ArrayList<Callable<Void>>();
        while (members.size() < ready.getParties()) members.add(this::consume);
        var results = threads.invokeAll(members);
        threads.shutdown();
        for (var result : results) result.get();
        return (records - readAtStart) + " " + (endNanos.get() - startNanos) / 1e9;
    }

    private Void consume() throws Exception {
        try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.setAcknowledgementCommitCallback((offsets, error) -> {
                if (error != null) fail("An acceptance failed: " + error);
                endNanos.accumulateAndGet(System.nanoTime(), Math::max);
            });
            consumer.subscribe(List.of(topic));
            while (poll(consumer) == 0) { }
            ready.await();
            while (read.get() < records) poll(consumer);
            consumer.commitSync();
        }
        return null;
    }

    private int poll(KafkaShareConsumer<byte[], byte[]> consumer) {
        var polled = consumer.poll(Duration.ofMillis(100));
        for (var partition : polled.partitions()) {
            var offsets = seen.computeIfAbsent(partition.partition(), key -> new BitSet());
            synchronized (offsets) {
                for (var record : polled.records(partition)) {
                    if (offsets.get((int) record.offset())) fail("It came twice: " + partition + "@" + record.offset());
                    offsets.set((int) record.offset());
                }
            }
        }
        read.addAndGet(polled.count());
        return polled.count();
    }

    private static void fail(String reason) {
        System.err.println(reason);
        Runtime.getRuntime().halt(1);
    }
}
