import { INT64_MAX } from '#foundation/base'
import { bool, int, list, long, text } from '../definition.ts'

const CLUSTER = 'cluster-wide'

/** Followers, the in-sync set and leadership. */
export const brokerReplicationConfigs = {
  'num.replica.fetchers': int(1, {
    min: 1,
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Number of connections over which this broker fetches from each leader.',
  }),
  'num.replica.alter.log.dirs.threads': int(null, {
    importance: 'HIGH',
    doc: 'Replicas that move between log directories of this broker at the same time. By default as many as it has log directories.',
  }),
  'replica.lag.time.max.ms': long(30_000, {
    importance: 'HIGH',
    doc: 'Time after which a follower that has not caught up leaves the in-sync set. With the default, a silent follower that holds up commits leaves it sooner: see failure.detector.timeout.ms.',
  }),
  'replica.fetch.wait.max.ms': int(500, {
    importance: 'HIGH',
    doc: 'How long the leader holds the fetch of a follower when there is nothing new. Must not exceed replica.lag.time.max.ms.',
  }),
  'replica.fetch.min.bytes': int(1, {
    importance: 'HIGH',
    doc: 'Bytes that the leader gathers before it answers a follower, within the waiting time.',
  }),
  'replica.fetch.max.bytes': int(1_048_576, {
    min: 0,
    doc: 'Maximum bytes per partition in one fetch of a follower. A single larger batch is still returned.',
  }),
  'replica.fetch.response.max.bytes': int(10_485_760, {
    min: 0,
    doc: 'Maximum bytes in one fetch of a follower. A single larger batch is still returned.',
  }),
  'replica.fetch.backoff.ms': int(1000, {
    min: 0,
    doc: 'Wait before a follower fetches again from a partition that answered with an error.',
  }),
  'replica.socket.timeout.ms': int(30_000, {
    importance: 'HIGH',
    doc: 'How long a follower waits for its leader, and a repair for another replica. Must not be less than replica.fetch.wait.max.ms.',
  }),
  'replica.socket.receive.buffer.bytes': int(65_536, {
    importance: 'HIGH',
    doc: 'Receive buffer of the connection of a follower; -1 leaves it to the operating system.',
  }),
  'replica.high.watermark.checkpoint.interval.ms': long(5000, {
    importance: 'HIGH',
    doc: 'How often the high watermarks are written to their checkpoint file.',
  }),
  'replica.selector.class': text(null, {
    doc: 'Chooses the replica that a consumer reads from. A name ending in RackAwareReplicaSelector picks one in the same rack as the consumer. If unset, consumers read from the leader.',
  }),
  'auto.leader.rebalance.enable': bool(true, {
    importance: 'HIGH',
    doc: 'Gives leadership back to preferred replicas from time to time.',
  }),
  'leader.imbalance.check.interval.seconds': long(300, {
    min: 1,
    importance: 'HIGH',
    doc: 'How often leadership is given back to preferred replicas.',
  }),
  'leader.replication.throttled.rate': long(INT64_MAX, {
    min: 0,
    update: CLUSTER,
    doc: 'Maximum bytes per second that leaders send to throttled replicas.',
  }),
  'follower.replication.throttled.rate': long(INT64_MAX, {
    min: 0,
    update: CLUSTER,
    doc: 'Maximum bytes per second that throttled replicas fetch.',
  }),
  'internal.topics.adding.replicas': list([], {
    origin: 'Highwater',
    update: CLUSTER,
    importance: 'LOW',
    doc: 'The controller lists here the internal topics to which it is adding replicas. Do not change it.',
  }),
  'internal.topics.reduced.replicas': list([], {
    origin: 'Highwater',
    update: CLUSTER,
    importance: 'LOW',
    doc: 'The controller lists here the internal topics from which a reassignment or its cancellation has taken replicas, and adds none to them. It clears the list when a new broker registers. Delete the value to have the replicas added sooner.',
  }),
  'replica.alter.log.dirs.io.max.bytes.per.second': long(INT64_MAX, {
    min: 0,
    update: CLUSTER,
    doc: 'Maximum bytes per second that replicas moving between log directories may copy, all together.',
  }),
}
