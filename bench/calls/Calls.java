import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The loads of bench/cases/calls.ts: callers that wait for each answer. Each line on stdin is a
 * command for the load with this name, which is also that of its topic. Commands for different names
 * run side by side. The answer is `NAME ok` with any figures, or `NAME failed` with the reason.
 *
 * <pre>
 * NAME open KIND CALLERS BOOTSTRAP [producer.KEY=VALUE | consumer.KEY=VALUE]...
 * NAME run MILLISECONDS    answers with all calls, their seconds, the rate, and the p50 and p99 in ms
 * NAME check               compares what the server holds with what it has confirmed
 * </pre>
 */
public final class Calls {
    private static final int RECORD_BYTES = 200;
    private static final Duration PATIENCE = Duration.ofSeconds(90);
    private static final ExecutorService THREADS = Executors.newCachedThreadPool();
    private static final Map<String, List<Caller>> LOADS = new ConcurrentHashMap<>();

    public static void main(String[] args) {
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            var words = lines.nextLine().split(" ");
            THREADS.execute(() -> {
                try {
                    System.out.println(words[0] + " ok" + answer(words));
                } catch (Throwable error) {
                    System.out.println(words[0] + " failed " + error.toString().replace('\n', ' '));
                }
            });
        }
        System.exit(0);
    }

    private static String answer(String[] words) throws Exception {
        var callers = LOADS.computeIfAbsent(words[0], name -> new ArrayList<>());
        switch (words[1]) {
            case "open" -> {
                while (callers.size() < Integer.parseInt(words[3])) callers.add(caller(words, callers.size()));
                run(callers, 0);
            }
            case "run" -> {
                return run(callers, (long) (Double.parseDouble(words[2]) * 1e6));
            }
            case "check" -> callers.forEach(Caller::check);
            default -> throw new IllegalArgumentException("No such command: " + words[1]);
        }
        return "";
    }

    /** Each caller makes at least two calls. */
    private static String run(List<Caller> callers, long nanos) throws Exception {
        long start = System.nanoTime();
        var tasks = callers.stream().<Callable<LongStream>>map(caller -> () -> caller.callUntil(start + nanos)).toList();
        var results = THREADS.invokeAll(tasks);
        double seconds = (System.nanoTime() - start) / 1e9;
        var all = LongStream.builder();
        for (var result : results) result.get().forEach(all);
        long[] times = all.build().sorted().toArray();
        double rate = callers.size() * 1e9 / LongStream.of(times).average().orElseThrow();
        return " " + (times.length + callers.size()) + " " + seconds + " " + rate + " " + times[times.length / 2] / 1e6 + " " + times[(int) (times.length * 0.99)] / 1e6;
    }

    private static Caller caller(String[] words, int index) {
        var clients = new Clients(words[0], words[0] + "-" + index, words[4], Arrays.asList(words).subList(5, words.length));
        return switch (words[2]) {
            case "send" -> new Send(clients);
            case "write-read" -> new WriteRead(clients);
            case "commit" -> new Commit(clients);
            case "transaction" -> new Transaction(clients);
            case "transaction-offsets" -> new TransactionWithOffsets(clients);
            case "share" -> new Share(clients);
            default -> throw new IllegalArgumentException("No such kind of call: " + words[2]);
        };
    }

    /** Makes the clients of one caller. `id` names its group and its transactions. */
    private record Clients(String topic, String id, String bootstrap, List<String> given) {
        KafkaProducer<byte[], byte[]> producer(boolean isTransactional) {
            var settings = settings("producer.", isTransactional ? Map.of("transactional.id", id) : Map.of());
            var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
            if (isTransactional) producer.initTransactions();
            return producer;
        }

        /** It does not join its group: the heartbeats of a hundred idle members would disturb every turn. */
        KafkaConsumer<byte[], byte[]> consumer(String isolation) {
            var settings = settings("consumer.", Map.of("group.id", id, "enable.auto.commit", false, "isolation.level", isolation));
            var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            consumer.assign(List.of(partition()));
            consumer.seek(partition(), 0);
            return consumer;
        }

        /** It stays a member while other servers warm up. */
        KafkaShareConsumer<byte[], byte[]> shareConsumer() {
            var settings = settings("consumer.", Map.of("group.id", topic, "max.poll.interval.ms", 86_400_000));
            var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            consumer.subscribe(List.of(topic));
            return consumer;
        }

        TopicPartition partition() {
            return new TopicPartition(topic, 0);
        }

        private Map<String, Object> settings(String prefix, Map<String, Object> needed) {
            var all = new HashMap<>(needed);
            all.put("bootstrap.servers", bootstrap);
            for (var setting : given) {
                if (setting.startsWith(prefix)) all.put(setting.substring(prefix.length(), setting.indexOf('=')), setting.split("=")[1]);
            }
            return all;
        }
    }

    /** Its calls have numbers from 0 on, and a record begins with the number of its call. */
    private abstract static class Caller {
        final TopicPartition partition;
        /** The calls that are complete, and so the number of the one that runs. */
        long calls;
        private long read;

        Caller(Clients clients) {
            partition = clients.partition();
        }

        abstract void call() throws Exception;

        /** For what a call does not check itself. */
        void check() { }

        /** Returns the nanoseconds of each call but the first, which no earlier transaction holds up. */
        final LongStream callUntil(long endNanos) throws Exception {
            call();
            calls++;
            var times = LongStream.builder();
            long now = System.nanoTime();
            do {
                long before = now;
                call();
                calls++;
                now = System.nanoTime();
                times.add(now - before);
            } while (now < endNanos);
            return times.build();
        }

        final ProducerRecord<byte[], byte[]> record() {
            return new ProducerRecord<>(partition.topic(), ByteBuffer.allocate(RECORD_BYTES).putLong(calls).array());
        }

        /** Polls until `count` records have come in all: each once, and in order. */
        final void readUntil(long count, Function<Duration, ConsumerRecords<byte[], byte[]>> poll) {
            while (read < count) {
                var records = poll.apply(PATIENCE);
                if (records.isEmpty()) throw new IllegalStateException("Record " + read + " did not come");
                for (var record : records) expect("The number of a record", ByteBuffer.wrap(record.value()).getLong(), read++);
            }
            expect("The count of records", read, count);
        }

        final Map<TopicPartition, OffsetAndMetadata> offsets(long offset) {
            return Map.of(partition, new OffsetAndMetadata(offset));
        }

        final void checkCommitted(KafkaConsumer<byte[], byte[]> consumer, long offset) {
            expect("The committed offset", consumer.committed(Set.of(partition)).get(partition).offset(), offset);
        }

        static void expect(String what, long found, long wanted) {
            if (found != wanted) throw new IllegalStateException(what + " is " + found + ", but must be " + wanted);
        }
    }

    private static final class Send extends Caller {
        private final KafkaProducer<byte[], byte[]> producer;

        Send(Clients clients) {
            super(clients);
            producer = clients.producer(false);
        }

        void call() throws Exception {
            expect("The offset of a record", producer.send(record()).get().offset(), calls);
        }
    }

    private static final class WriteRead extends Caller {
        private final KafkaProducer<byte[], byte[]> producer;
        private final KafkaConsumer<byte[], byte[]> consumer;

        WriteRead(Clients clients) {
            super(clients);
            producer = clients.producer(false);
            consumer = clients.consumer("read_uncommitted");
        }

        void call() throws Exception {
            var sent = producer.send(record());
            readUntil(calls + 1, consumer::poll);
            sent.get();
        }
    }

    /** As a real consumer does, it commits offsets that the log has reached. */
    private static final class Commit extends Caller {
        private static final int RECORDS = 1000;
        private final KafkaConsumer<byte[], byte[]> consumer;

        Commit(Clients clients) {
            super(clients);
            try (var producer = clients.producer(false)) {
                for (int count = 0; count < RECORDS; count++) producer.send(record());
            }
            consumer = clients.consumer("read_uncommitted");
        }

        void call() {
            consumer.commitSync(offsets(calls % RECORDS + 1));
        }

        void check() {
            checkCommitted(consumer, (calls - 1) % RECORDS + 1);
        }
    }

    private static class Transaction extends Caller {
        final KafkaProducer<byte[], byte[]> producer;
        final KafkaConsumer<byte[], byte[]> consumer;

        Transaction(Clients clients) {
            super(clients);
            producer = clients.producer(true);
            consumer = clients.consumer("read_committed");
        }

        void call() {
            producer.beginTransaction();
            producer.send(record());
            commit();
            readUntil(calls + 1, consumer::poll);
        }

        /** Without the flush, the client sometimes sends EndTxn before the records, and gets INVALID_TXN_STATE. */
        final void commit() {
            producer.flush();
            producer.commitTransaction();
        }
    }

    private static final class TransactionWithOffsets extends Transaction {
        TransactionWithOffsets(Clients clients) {
            super(clients);
        }

        void call() {
            producer.beginTransaction();
            producer.send(record());
            producer.sendOffsetsToTransaction(offsets(calls + 1), consumer.groupMetadata());
            commit();
        }

        void check() {
            readUntil(calls, consumer::poll);
            checkCommitted(consumer, calls);
        }
    }

    private static final class Share extends Caller {
        private final KafkaProducer<byte[], byte[]> producer;
        private final KafkaShareConsumer<byte[], byte[]> consumer;

        Share(Clients clients) {
            super(clients);
            producer = clients.producer(false);
            consumer = clients.shareConsumer();
        }

        void call() throws Exception {
            var sent = producer.send(record());
            readUntil(calls + 1, consumer::poll);
            var results = consumer.commitSync();
            expect("The count of partitions with an acceptance", results.size(), 1);
            for (var error : results.values()) if (error.isPresent()) throw error.get();
            sent.get();
        }
    }
}
