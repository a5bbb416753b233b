import { INT32_MAX } from '#foundation/base'
import { int, list, long } from '../definition.ts'

/** Streams groups (KIP-1071). */
export const streamsConfigs = {
  'group.streams.session.timeout.ms': int(45_000, {
    min: 1,
    doc: 'Time without a heartbeat after which a member is removed from its streams group (KIP-1071).',
  }),
  'group.streams.min.session.timeout.ms': int(45_000, {
    min: 1,
    doc: 'Shortest session timeout that can be set for a streams group.',
  }),
  'group.streams.max.session.timeout.ms': int(60_000, {
    min: 1,
    doc: 'Longest session timeout that can be set for a streams group.',
  }),
  'group.streams.heartbeat.interval.ms': int(5000, {
    min: 1,
    doc: 'Heartbeat interval given to the members of streams groups.',
  }),
  'group.streams.min.heartbeat.interval.ms': int(5000, {
    min: 1,
    doc: 'Shortest heartbeat interval that can be set for a streams group.',
  }),
  'group.streams.max.heartbeat.interval.ms': int(15_000, {
    min: 1,
    doc: 'Longest heartbeat interval that can be set for a streams group.',
  }),
  'group.streams.assignment.interval.ms': int(1000, {
    min: 0,
    update: 'cluster-wide',
    doc: 'Shortest time between two assignments of a streams group.',
  }),
  'group.streams.min.assignment.interval.ms': int(0, {
    min: 0,
    doc: 'Shortest assignment interval that can be set for a streams group.',
  }),
  'group.streams.max.assignment.interval.ms': int(15_000, {
    min: 0,
    doc: 'Longest assignment interval that can be set for a streams group.',
  }),
  'group.streams.initial.rebalance.delay.ms': int(3000, {
    min: 0,
    doc: 'How long an empty streams group waits for more members before it assigns tasks.',
  }),
  'group.streams.max.size': int(INT32_MAX, {
    min: 1,
    doc: 'Maximum number of members in a streams group. Each stream thread is one.',
  }),
  'group.streams.num.standby.replicas': int(0, {
    min: 0,
    doc: 'How many other instances of a Kafka Streams application keep a copy of the state of each task.',
  }),
  'group.streams.max.standby.replicas': int(2, {
    min: 0,
    doc: 'Most standby replicas that can be set for a streams group.',
  }),
  'group.streams.assignors': list(['sticky'], {
    doc: 'Ways of assigning tasks to members of streams groups.',
  }),
  'group.streams.rack.aware.assignment.tags': list([] as readonly string[], {
    importance: 'LOW',
    doc: 'Client tags that each member of a streams group should have. One that lacks a tag is told so. As in Apache Kafka, the assignor does not place tasks by them.',
  }),
  'group.streams.task.offset.interval.ms': int(60_000, {
    min: 1,
    internal: true,
    doc: 'How often the members of streams groups are asked to report the offsets of their stores.',
  }),
  'group.streams.min.task.offset.interval.ms': int(15_000, {
    min: 1,
    internal: true,
    doc: 'Shortest such interval that can be set for a streams group.',
  }),
  'group.streams.acceptable.recovery.lag': long(10_000, {
    min: 0,
    internal: true,
    doc: 'The members of streams groups are told that a store has caught up if it lacks at most this many records.',
  }),
}
