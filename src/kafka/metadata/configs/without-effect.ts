/**
 * The keys that are parsed and checked but change nothing, each with the reason. Descriptions,
 * responses, the log and `doctor` all take their messages from here. Remove a key when you implement
 * it; a test compares this list with the code.
 */
import { brokerConfig } from './broker/broker-configs.ts'
import type { BrokerConfigName } from './broker/broker-configs.ts'
import { isPerListener, withoutListenerPrefix } from './broker/listener-keys.ts'
import type { TopicConfigName } from './topic/topic-configs.ts'

const KEYS_BY_REASON: Readonly<Record<string, readonly (BrokerConfigName | TopicConfigName)[]>> = {
  "one event loop does the work of Kafka's threads": [
    'num.network.threads',
    'num.io.threads',
    'background.threads',
    'num.recovery.threads.per.data.dir',
    'group.coordinator.threads',
    'group.coordinator.background.threads',
    'share.coordinator.threads',
  ],
  'a follower fetches from each leader over one or two connections': ['num.replica.fetchers'],
  'a node forgets a request as soon as it has answered it': [
    'fetch.purgatory.purge.interval.requests',
    'producer.purgatory.purge.interval.requests',
    'delete.records.purgatory.purge.interval.requests',
    'share.fetch.purgatory.purge.interval.requests',
  ],
  'a node sizes these buffers and queues itself': [
    'queued.max.requests',
    'offsets.load.buffer.size',
    'transaction.state.log.load.buffer.size',
    'group.coordinator.cached.buffer.max.bytes',
    'share.coordinator.load.buffer.size',
    'share.coordinator.cached.buffer.max.bytes',
  ],
  'sockets keep the defaults of Node.js and the operating system': [
    'socket.send.buffer.bytes',
    'socket.receive.buffer.bytes',
    'socket.listen.backlog.size',
    'replica.socket.receive.buffer.bytes',
  ],
  'a node chooses these times itself': [
    'group.coordinator.append.linger.ms',
    'share.coordinator.append.linger.ms',
    'controller.quorum.append.linger.ms',
    'log.flush.offset.checkpoint.interval.ms',
    'log.flush.start.offset.checkpoint.interval.ms',
    'producer.id.expiration.check.interval.ms',
    'socket.connection.setup.timeout.ms',
    'socket.connection.setup.timeout.max.ms',
    'request.timeout.ms',
    'controller.socket.timeout.ms',
    'sasl.login.refresh.buffer.seconds',
    'sasl.login.refresh.min.period.seconds',
  ],
  'a node has no such time limit': ['log.dir.failure.timeout.ms', 'server.max.startup.time.ms'],
  'only sizes decide when metadata snapshots are written and deleted': [
    'metadata.log.max.snapshot.interval.ms',
    'metadata.max.retention.ms',
  ],
  'replication throttles have a fixed window': [
    'replication.quota.window.num',
    'replication.quota.window.size.seconds',
    'alter.log.dirs.replication.quota.window.num',
    'alter.log.dirs.replication.quota.window.size.seconds',
  ],
  'share groups always use the assignor named simple': ['group.share.assignors'],
  'streams groups always use the assignor named sticky': ['group.streams.assignors'],
  'two-phase commit is not served': ['transaction.two.phase.commit.enable'],
  'there is no remote storage': [
    'remote.log.copy.disable',
    'remote.log.delete.on.disable',
    'local.retention.ms',
    'local.retention.bytes',
    'remote.copy.lag.ms',
    'remote.copy.lag.bytes',
    'log.local.retention.ms',
    'log.local.retention.bytes',
    'log.remote.copy.lag.ms',
    'log.remote.copy.lag.bytes',
  ],
  'the lz4 codec has one level': ['compression.lz4.level'],
  'Node.js supplies the random numbers': ['ssl.secure.random.implementation'],
}

const reasons: ReadonlyMap<string, string> = new Map(
  Object.entries(KEYS_BY_REASON).flatMap(([reason, keys]) => keys.map((key) => [key, reason])),
)

/** Why a declared key of a topic or a broker changes nothing; undefined if it has an effect. */
export function whyWithoutEffect(key: string): string | undefined {
  const inner = withoutListenerPrefix(key)
  if (inner === undefined) return reasons.get(key)
  if (!isPerListener(inner)) return 'a listener cannot have its own value of this key'
  if (/^listener\.name\.[^.]*[A-Z]/.test(key)) return "the listener's name must be in lower case"
  return reasons.get(inner)
}

/** True for a key that can be set, but changes nothing. */
export function isWithoutEffect(key: string): boolean {
  return whyWithoutEffect(key) !== undefined
}

/** Apache Kafka lets these change at run time, so the cluster stores them. */
const READ_ONLY_FROM_FILE: ReadonlySet<string> = new Set<BrokerConfigName>([
  'principal.builder.class',
  'sasl.mechanism.inter.broker.protocol',
])

/** True if a node takes this broker key only from the configuration with which it starts. */
export function isReadOnlyFromFile(key: string): boolean {
  const inner = withoutListenerPrefix(key) ?? key
  // Users change at run time only under the name that has both the listener and the mechanism.
  if (inner === 'sasl.jaas.config') return !/^listener\.name\.[^.]+\.[^.]+\.sasl\./.test(key)
  return READ_ONLY_FROM_FILE.has(inner) || brokerConfig(inner)?.update === 'read-only'
}
