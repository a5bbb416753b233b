import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import java.util.stream.Collectors;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRecordSerde;
import org.apache.kafka.coordinator.common.runtime.KRaftCoordinatorMetadataImage;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;
import org.apache.kafka.coordinator.group.Utils;
import org.apache.kafka.coordinator.group.api.assignor.*;
import org.apache.kafka.coordinator.group.assignor.*;
import org.apache.kafka.coordinator.group.modern.Assignment;
import org.apache.kafka.coordinator.group.modern.GroupSpecImpl;
import org.apache.kafka.coordinator.group.modern.MemberSubscriptionAndAssignmentImpl;
import org.apache.kafka.coordinator.share.ShareCoordinatorRecordSerde;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.MetadataRecordSerde;

/**
 * Puts questions to the classes of Apache Kafka's coordinators. Each line of stdin names a file with one question on each line; the answers
 * replace them, and then a line is printed. classes.ts has the forms.
 */
public final class Classes {
    private static final HexFormat HEX = HexFormat.of();
    private static final Map<String, PartitionAssignor> ASSIGNORS =
        Map.of("uniform", new UniformAssignor(), "range", new RangeAssignor(), "simple", new SimpleAssignor());

    public static void main(String[] args) throws Exception {
        BufferedReader files = new BufferedReader(new InputStreamReader(System.in));
        for (String file = files.readLine(); file != null; file = files.readLine()) {
            Files.write(Path.of(file), Files.readAllLines(Path.of(file)).stream().map(Classes::answer).toList());
            System.out.println("answered " + file);
        }
    }

    private static String answer(String question) {
        String[] words = question.split(" ", -1);
        try {
            return switch (words[0]) {
                case "hash" -> hash(words);
                case "__consumer_offsets" -> rewrite(new GroupCoordinatorRecordSerde(), words);
                case "__share_group_state" -> rewrite(new ShareCoordinatorRecordSerde(), words);
                default -> assign(words);
            };
        } catch (RuntimeException error) {
            return "! " + error.toString().replace('\n', ' ');
        }
    }

    private static String hash(String[] words) {
        MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        for (String record : words[1].split(",")) {
            byte[] bytes = HEX.parseHex(record);
            delta.replay(MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(ByteBuffer.wrap(bytes)), bytes.length).message());
        }
        var image = new KRaftCoordinatorMetadataImage(delta.apply(MetadataProvenance.EMPTY));
        Map<String, Long> hashes = new HashMap<>();
        for (String name : image.topicNames()) hashes.put(name, Utils.computeTopicHash(name, image));
        return String.valueOf(Utils.computeGroupHash(hashes));
    }

    private static String rewrite(CoordinatorRecordSerde serde, String[] words) {
        ByteBuffer value = words[2].isEmpty() ? null : ByteBuffer.wrap(HEX.parseHex(words[2]));
        var record = serde.deserialize(ByteBuffer.wrap(HEX.parseHex(words[1])), value);
        byte[] again = serde.serializeValue(record);
        return words[0] + " " + HEX.formatHex(serde.serializeKey(record)) + " " + (again == null ? "" : HEX.formatHex(again));
    }

    private record Topics(Map<Uuid, Set<Integer>> counts) implements SubscribedTopicDescriber {
        public int numPartitions(Uuid id) {
            return counts.get(id).iterator().next();
        }

        public Set<String> racksForPartition(Uuid id, int partition) {
            return Set.of();
        }
    }

    private static String assign(String[] words) {
        List<String> ids = new ArrayList<>();
        Map<String, MemberSubscriptionAndAssignmentImpl> members = new HashMap<>();
        Map<Uuid, Map<Integer, String>> owners = new HashMap<>();
        for (int i = 3; i < words.length; i++) {
            String[] parts = words[i].split("/", -1);
            Set<Uuid> topics = new HashSet<>(parse(parts[2]).keySet());
            Map<Uuid, Set<Integer>> target = parse(parts[3]);
            Optional<String> instance = Optional.of(parts[1]).filter(id -> !id.isEmpty());
            ids.add(parts[0]);
            members.put(parts[0], new MemberSubscriptionAndAssignmentImpl(Optional.empty(), instance, topics, new Assignment(target)));
            target.forEach((topic, partitions) -> partitions.forEach(one -> owners.computeIfAbsent(topic, __ -> new HashMap<>()).put(one, parts[0])));
        }
        boolean isEqual = members.values().stream().map(MemberSubscription::subscribedTopicIds).distinct().count() == 1;
        SubscriptionType type = isEqual ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS;
        var assignable = Optional.of(words[2]).filter(text -> !text.isEmpty()).map(Classes::parse);
        var result = ASSIGNORS.get(words[0]).assign(new GroupSpecImpl(members, type, owners, assignable), new Topics(parse(words[1])));
        return ids.stream().map(id -> print(result.members().getOrDefault(id, Assignment.EMPTY))).collect(Collectors.joining(" "));
    }

    private static Map<Uuid, Set<Integer>> parse(String text) {
        Map<Uuid, Set<Integer>> topics = new HashMap<>();
        for (String topic : text.split(";")) {
            if (topic.isEmpty()) continue;
            String[] parts = topic.split(",");
            Set<Integer> numbers = new HashSet<>();
            for (int i = 1; i < parts.length; i++) numbers.add(Integer.valueOf(parts[i]));
            topics.put(new Uuid(1, Long.parseLong(parts[0])), numbers);
        }
        return topics;
    }

    private static String print(MemberAssignment assignment) {
        StringBuilder text = new StringBuilder();
        assignment.partitions().forEach((topic, partitions) -> {
            text.append(';').append(topic.getLeastSignificantBits());
            for (int partition : partitions) text.append(',').append(partition);
        });
        return text.toString();
    }
}
