import { bool, int, list, short, text } from '../definition.ts'

/** Share groups (KIP-932): their members, their locks, their dead letters, and where their state is stored. */
export const shareConfigs = {
  'group.share.session.timeout.ms': int(45_000, {
    min: 1,
    doc: 'Time without a heartbeat after which a member is removed from its share group.',
  }),
  'group.share.min.session.timeout.ms': int(45_000, {
    min: 1,
    doc: 'Shortest session timeout that can be set for a share group.',
  }),
  'group.share.max.session.timeout.ms': int(60_000, {
    min: 1,
    doc: 'Longest session timeout that can be set for a share group.',
  }),
  'group.share.heartbeat.interval.ms': int(5000, {
    min: 1,
    doc: 'Heartbeat interval given to the members of share groups.',
  }),
  'group.share.min.heartbeat.interval.ms': int(5000, {
    min: 1,
    doc: 'Shortest heartbeat interval that can be set for a share group.',
  }),
  'group.share.max.heartbeat.interval.ms': int(15_000, {
    min: 1,
    doc: 'Longest heartbeat interval that can be set for a share group.',
  }),
  'group.share.assignment.interval.ms': int(1000, {
    min: 0,
    update: 'cluster-wide',
    doc: 'Shortest time between two assignments of a share group.',
  }),
  'group.share.min.assignment.interval.ms': int(0, {
    min: 0,
    doc: 'Shortest assignment interval that can be set for a share group.',
  }),
  'group.share.max.assignment.interval.ms': int(15_000, {
    min: 0,
    doc: 'Longest assignment interval that can be set for a share group.',
  }),
  'group.share.max.size': int(200, {
    min: 1,
    max: 1000,
    doc: 'Maximum number of members in a share group.',
  }),
  'max.broker.share.groups': int(100_000, {
    min: 1,
    update: 'cluster-wide',
    origin: 'Highwater',
    doc: 'A broker that coordinates this many share groups refuses new ones. Existing groups keep working, also those that it takes over from another broker.',
  }),
  'group.share.assignors': list(['simple'], {
    doc: 'The way of assigning partitions to members of share groups.',
  }),
  'group.share.record.lock.duration.ms': int(30_000, {
    min: 1000,
    max: 3_600_000,
    doc: 'How long a member of a share group may hold a record before another can get it.',
  }),
  'group.share.min.record.lock.duration.ms': int(15_000, {
    min: 1000,
    max: 30_000,
    doc: 'Shortest lock duration that can be set for a share group.',
  }),
  'group.share.max.record.lock.duration.ms': int(60_000, {
    min: 30_000,
    max: 3_600_000,
    doc: 'Longest lock duration that can be set for a share group.',
  }),
  'group.share.delivery.count.limit': int(5, {
    min: 2,
    max: 10,
    doc: 'How often a share group is given a record before it gives the record up.',
  }),
  'group.share.min.delivery.count.limit': int(2, {
    min: 2,
    max: 5,
    doc: 'Lowest delivery limit that can be set for a share group.',
  }),
  'group.share.max.delivery.count.limit': int(10, {
    min: 5,
    max: 25,
    doc: 'Highest delivery limit that can be set for a share group.',
  }),
  'group.share.partition.max.record.locks': int(2000, {
    min: 100,
    max: 10_000,
    doc: 'How many records of one partition a share group may have in flight.',
  }),
  'group.share.min.partition.max.record.locks': int(100, {
    min: 100,
    max: 2000,
    doc: 'Lowest limit of records in flight that can be set for a share group.',
  }),
  'group.share.max.partition.max.record.locks': int(4000, {
    min: 2000,
    max: 10_000,
    doc: 'Highest limit of records in flight that can be set for a share group.',
  }),
  'group.share.max.share.sessions': int(2000, {
    min: 1,
    doc: 'How many share consumers may fetch from a broker at a time.',
  }),
  'share.fetch.purgatory.purge.interval.requests': int(1000, {
    doc: 'Number of answered share fetches after which they are forgotten.',
  }),
  'errors.deadletterqueue.topic.name.prefix': text('dlq.', {
    update: 'cluster-wide',
    doc: 'The name of a dead-letter topic must begin with this. Empty: any name will do.',
  }),
  'errors.deadletterqueue.auto.create.topics.enable': bool(false, {
    update: 'cluster-wide',
    doc: "Creates a share group's dead-letter topic when the first record is given up.",
  }),
  'share.coordinator.state.topic.num.partitions': int(50, {
    min: 1,
    importance: 'HIGH',
    doc: 'Number of partitions with which __share_group_state is created. Once it exists, its own number counts.',
  }),
  'share.coordinator.state.topic.replication.factor': short(3, {
    min: 1,
    importance: 'HIGH',
    update: 'cluster-wide',
    doc: 'Number of replicas with which __share_group_state is created. If it is set, the topic is created only when that many brokers exist. Otherwise it follows offsets.topic.replication.factor, up to 3.',
  }),
  'share.coordinator.state.topic.min.isr': short(2, {
    min: 1,
    importance: 'HIGH',
    update: 'cluster-wide',
    doc: 'The min.insync.replicas with which __share_group_state is created. Its default follows the replicas as that of transaction.state.log.min.isr does.',
  }),
  'share.coordinator.state.topic.segment.bytes': int(104_857_600, {
    min: 1,
    importance: 'HIGH',
    doc: 'The segment.bytes with which __share_group_state is created. To free the disk soon, a node closes its segments at 4 MiB even if this is larger.',
  }),
  'share.coordinator.state.topic.compression.codec': int(0, {
    importance: 'HIGH',
    doc: 'Codec of the records in __share_group_state: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.',
  }),
  'share.coordinator.state.topic.prune.interval.ms': int(300_000, {
    min: 1,
    importance: 'LOW',
    internal: true,
    doc: 'How often to delete the records of __share_group_state that snapshots have replaced.',
  }),
  'share.coordinator.cold.partition.snapshot.interval.ms': int(300_000, {
    min: 1,
    importance: 'LOW',
    internal: true,
    doc: 'Age at which the snapshot of a share-partition is written again, so that older records can be deleted.',
  }),
  'share.coordinator.snapshot.update.records.per.snapshot': int(500, {
    min: 0,
    max: 500,
    doc: "Number of updates after which a share-partition's whole state is written again.",
  }),
  'share.coordinator.write.timeout.ms': int(5000, {
    min: 1,
    importance: 'HIGH',
    doc: 'How long a write to __share_group_state waits for its replicas.',
  }),
  'share.coordinator.load.buffer.size': int(5_242_880, {
    min: 1,
    importance: 'HIGH',
    doc: 'Bytes read at a time when the state of share groups is loaded.',
  }),
  'share.coordinator.threads': int(1, {
    min: 1,
    doc: 'Number of threads that store the state of share groups.',
  }),
  'share.coordinator.append.linger.ms': int(-1, {
    min: -1,
    doc: 'How long changes of share-partitions are gathered before they are written together; -1 decides by load.',
  }),
  'share.coordinator.cached.buffer.max.bytes': int(1_048_588, {
    min: 524_288,
    update: 'cluster-wide',
    doc: 'Size up to which a write buffer of the share coordinator is kept for the next write.',
  }),
}
