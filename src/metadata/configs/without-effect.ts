import type { BrokerConfigName } from './broker/broker-configs.ts'
import { isPerListener, withoutListenerPrefix } from './broker/listener-keys.ts'

/**
 * Keys that are parsed and checked but have no effect in this version. A node warns when one is
 * set. Remove a key when you implement it; a test compares this list with the code.
 */
const withoutEffect: ReadonlySet<string> = new Set<BrokerConfigName>([
  // One event loop does the work of all of Kafka's threads and purgatories.
  'num.network.threads',
  'num.io.threads',
  'background.threads',
  'fetch.purgatory.purge.interval.requests',
  'producer.purgatory.purge.interval.requests',
  'delete.records.purgatory.purge.interval.requests',
  'num.recovery.threads.per.data.dir',
  'num.replica.fetchers',
  'num.replica.alter.log.dirs.threads',
  'group.coordinator.threads',
  'group.coordinator.background.threads',
  'group.coordinator.append.linger.ms',
  'group.coordinator.cached.buffer.max.bytes',
  // Node.js cannot set them.
  'socket.send.buffer.bytes',
  'socket.receive.buffer.bytes',
  'socket.listen.backlog.size',
  'replica.socket.receive.buffer.bytes',
  // Checkpoints are written at once or within a second.
  'log.flush.offset.checkpoint.interval.ms',
  'log.flush.start.offset.checkpoint.interval.ms',
  // Transactions: a coordinator loads its log in small pieces, and KIP-939 is not served.
  'transaction.state.log.load.buffer.size',
  'transaction.two.phase.commit.enable',
  // Groups of the consumer protocol (KIP-848).
  'group.coordinator.rebalance.protocols',
  'group.consumer.session.timeout.ms',
  'group.consumer.min.session.timeout.ms',
  'group.consumer.max.session.timeout.ms',
  'group.consumer.heartbeat.interval.ms',
  'group.consumer.min.heartbeat.interval.ms',
  'group.consumer.max.heartbeat.interval.ms',
  'group.consumer.max.size',
  'group.consumer.assignors',
  'group.consumer.migration.policy',
  // Quotas and throttles.
  'replica.alter.log.dirs.io.max.bytes.per.second',
  'replication.quota.window.num',
  'replication.quota.window.size.seconds',
  'alter.log.dirs.replication.quota.window.num',
  'alter.log.dirs.replication.quota.window.size.seconds',
  // Security: tokens are renewed on demand, and Node.js has no Java security providers.
  'sasl.login.refresh.buffer.seconds',
  'sasl.login.refresh.min.period.seconds',
  'ssl.secure.random.implementation',
  // Quorum and cluster.
  'cordoned.log.dirs',
  'log.dir.failure.timeout.ms',
  'socket.connection.setup.timeout.ms',
  'socket.connection.setup.timeout.max.ms',
  'request.timeout.ms',
  'controller.quorum.append.linger.ms',
  'controller.socket.timeout.ms',
  'metadata.log.max.snapshot.interval.ms',
  'metadata.max.retention.ms',
  'server.max.startup.time.ms',
  // Others.
  'queued.max.requests',
  'offsets.load.buffer.size',
  'producer.id.expiration.check.interval.ms',
  'compression.lz4.level',
  'log.local.retention.ms',
  'log.local.retention.bytes',
])

/** True for a key that can be set, but changes nothing. */
export function isWithoutEffect(key: string): boolean {
  const inner = withoutListenerPrefix(key)
  return withoutEffect.has(inner ?? key) || (inner !== undefined && !isPerListener(inner))
}
