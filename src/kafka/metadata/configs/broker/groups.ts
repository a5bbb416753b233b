/** Declares the broker keys for consumer groups and committed offsets. */
import { INT32_MAX } from '#foundation/base'
import { int, list, long, short, text } from '../definition.ts'

/** Apache Kafka also takes an assignor by the name of its class. */
const ASSIGNORS: ReadonlyMap<string, string> = new Map([
  ['uniform', 'uniform'],
  ['range', 'range'],
  ['org.apache.kafka.coordinator.group.assignor.UniformAssignor', 'uniform'],
  ['org.apache.kafka.coordinator.group.assignor.RangeAssignor', 'range'],
])

/** The assignor that an entry of `group.consumer.assignors` means; undefined: Highwater has none. */
export function consumerAssignorOf(entry: string): string | undefined {
  return ASSIGNORS.get(entry)
}

/** Consumer groups. */
export const groupCoordinatorConfigs = {
  'group.min.session.timeout.ms': int(6000, {
    doc: 'Shortest session timeout that a member of a classic group may ask for.',
  }),
  'group.max.session.timeout.ms': int(1_800_000, {
    doc: 'Longest session timeout that a member of a classic group may ask for.',
  }),
  'group.initial.rebalance.delay.ms': int(3000, {
    doc: 'How long an empty group waits for more members before its first rebalance.',
  }),
  'group.max.size': int(INT32_MAX, {
    min: 1,
    doc: 'Maximum number of members in a classic group.',
  }),
  'group.coordinator.rebalance.protocols': list(['classic', 'consumer', 'streams'], {
    each: ['consumer', 'classic', 'share', 'streams'],
    doc: 'Group protocols that may be used.',
  }),
  'group.coordinator.threads': int(4, {
    min: 1,
    importance: 'HIGH',
    doc: 'Number of threads that serve groups.',
  }),
  'group.coordinator.background.threads': int(2, {
    min: 1,
    importance: 'HIGH',
    doc: 'Number of threads for the background work of groups.',
  }),
  'group.coordinator.append.linger.ms': int(-1, {
    min: -1,
    doc: 'How long changes of groups are gathered before they are written together; -1 decides by load.',
  }),
  'group.coordinator.cached.buffer.max.bytes': int(1_048_588, {
    min: 524_288,
    update: 'cluster-wide',
    doc: 'Size up to which a write buffer of the group coordinator is kept for the next write.',
  }),
  'group.consumer.session.timeout.ms': int(45_000, {
    min: 1,
    doc: 'Time without a heartbeat after which a member is removed from its consumer group (KIP-848).',
  }),
  'group.consumer.min.session.timeout.ms': int(45_000, {
    min: 1,
    doc: 'Shortest session timeout that can be set for a consumer group.',
  }),
  'group.consumer.max.session.timeout.ms': int(60_000, {
    min: 1,
    doc: 'Longest session timeout that can be set for a consumer group.',
  }),
  'group.consumer.heartbeat.interval.ms': int(5000, {
    min: 1,
    doc: 'Heartbeat interval given to the members of consumer groups.',
  }),
  'group.consumer.min.heartbeat.interval.ms': int(5000, {
    min: 1,
    doc: 'Shortest heartbeat interval that can be set for a consumer group.',
  }),
  'group.consumer.max.heartbeat.interval.ms': int(15_000, {
    min: 1,
    doc: 'Longest heartbeat interval that can be set for a consumer group.',
  }),
  'group.consumer.assignment.interval.ms': int(1000, {
    min: 0,
    update: 'cluster-wide',
    doc: 'Shortest time between two assignments of a consumer group.',
  }),
  'group.consumer.min.assignment.interval.ms': int(0, {
    min: 0,
    doc: 'Shortest assignment interval that can be set for a consumer group.',
  }),
  'group.consumer.max.assignment.interval.ms': int(15_000, {
    min: 0,
    doc: 'Longest assignment interval that can be set for a consumer group.',
  }),
  'group.consumer.max.size': int(INT32_MAX, {
    min: 1,
    doc: 'Maximum number of members in a consumer group.',
  }),
  'group.consumer.assignors': list(['uniform', 'range'], {
    doc: 'Ways of assigning partitions to members of consumer groups; the first is the default.',
  }),
  'group.consumer.migration.policy': text('bidirectional', {
    oneOf: ['disabled', 'downgrade', 'upgrade', 'bidirectional'],
    ignoreCase: true,
    doc: 'Whether groups may turn from the classic protocol to the consumer protocol and back while they run.',
  }),
}

/** Committed offsets and the topic that holds them. */
export const offsetConfigs = {
  'offsets.topic.num.partitions': int(50, {
    min: 1,
    importance: 'HIGH',
    doc: 'Number of partitions with which __consumer_offsets is created. Once it exists, its own number counts.',
  }),
  'offsets.topic.replication.factor': short(3, {
    min: 1,
    importance: 'HIGH',
    update: 'cluster-wide',
    doc: 'Number of replicas with which __consumer_offsets is created. If it is set, the topic is created only when that many brokers exist. Otherwise it gets a replica on each registered broker, up to 3. No topic is created with a default number of replicas until there are as many brokers as voters, up to 3 or up to this value.',
  }),
  'offsets.topic.segment.bytes': int(104_857_600, {
    min: 1,
    importance: 'HIGH',
    doc: 'The segment.bytes with which __consumer_offsets is created. To keep loading quick, a node closes its segments at 4 MiB even if this is larger.',
  }),
  'offsets.topic.compression.codec': int(0, {
    min: 0,
    max: 4,
    importance: 'HIGH',
    doc: 'Codec of the offsets topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.',
  }),
  'offsets.load.buffer.size': int(5_242_880, {
    min: 1,
    importance: 'HIGH',
    doc: 'Bytes read at a time when groups are loaded.',
  }),
  'offsets.commit.timeout.ms': int(5000, {
    min: 1,
    importance: 'HIGH',
    doc: 'How long a commit waits for its replicas.',
  }),
  'offsets.retention.minutes': int(10_080, {
    min: 1,
    importance: 'HIGH',
    doc: 'How long the offsets of a group are kept after its last member left. For a group that never had members, or a topic that it does not read any more, the time counts from the commit. The offsets of a share group never expire; one that has neither offsets nor members is kept this long.',
  }),
  'offsets.retention.check.interval.ms': long(600_000, {
    min: 1,
    importance: 'HIGH',
    doc: 'How often to check for expired offsets.',
  }),
  'offset.metadata.max.bytes': int(4096, {
    importance: 'HIGH',
    doc: 'Maximum length, in characters, of the metadata that a client may commit with an offset.',
  }),
}
