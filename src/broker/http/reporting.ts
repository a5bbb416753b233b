/**
 * Builds the responses of `kafka/http-reports` from the node's state, and omits what the caller is not
 * authorized to see.
 */
import manifest from '../../../package.json' with { type: 'json' }
import { openFilesMax, TimeSlice } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type {
  BriefReplica,
  LeaderKnowledge,
  LogDirDurability,
  NodeEvent,
  NodeReport,
  ReplicaDurability,
} from '#kafka/http-reports'
import type { Permission } from '#kafka/security/acls'
import type { LogDirStatus } from '#storage/log'
import type { Partition } from '#broker/replication'
import { seesTopic } from './access.ts'
import type { HttpCaller } from './access.ts'
import type { ServedNode } from './route.ts'

export function nodeReport(node: ServedNode, visitor: HttpCaller | null): NodeReport {
  const { clusterId, nodeId, logs } = node
  return {
    clusterId,
    nodeId,
    advertised: node.advertised,
    version: manifest.version,
    nodeVersion: process.version,
    nowMs: node.clock.wallMs(),
    openFilesMax: openFilesMax(),
    logDirs: logs.dirs.map(logDirDurability),
    uncleanable: logs.uncleanableLogs(),
    unopened: node.partitions()?.openFailures() ?? [],
    certificates: node.certificates(),
    saturation: node.saturation().filter(({ ratio }) => ratio > 0),
    refusedWrites: node
      .refusedWrites()
      .filter(({ topic }) => topic === null || seesTopic(visitor, topic)),
  }
}

function logDirDurability(dir: LogDirStatus): LogDirDurability {
  const { path, failure, flushTimes, strays, diskReading: disk } = dir
  const { count, sumMs, lastAtMs } = flushTimes
  return {
    path,
    failure: failure?.message ?? null,
    disk,
    flushes: { count, sumMs, lastAtMs },
    strays,
  }
}

/**
 * The text of a `DurabilityReport`, in pieces.
 *
 * @param topics null for all
 * @param isBrief each replica is a {@link BriefReplica}
 */
export function durabilityJson(
  node: ServedNode,
  topics: readonly string[] | null,
  visitor: HttpCaller | null,
  isBrief: boolean,
): Iterable<string> {
  const { clusterId, nodeId } = node
  const wanted = topics && new Set(topics)
  function* replicas(): Generator<BriefReplica | ReplicaDurability> {
    for (const partition of node.partitions()?.openPartitions() ?? []) {
      const { topic } = partition
      if (wanted?.has(topic) === false || !partition.isUsable || !seesTopic(visitor, topic))
        continue
      yield isBrief ? briefOf(partition) : durabilityOf(partition)
    }
  }
  return objectJson({ clusterId, nodeId }, 'replicas', replicas())
}

function durabilityOf(partition: Partition): ReplicaDurability {
  const { topic, index, log, leaderEpoch, highWatermark, policy } = partition
  const { compaction } = log
  return {
    topic,
    partition: index,
    logDir: log.logDir,
    leaderEpoch,
    logStart: log.logStart,
    highWatermark,
    logEnd: log.logEnd,
    durableEnd: log.durableEnd,
    dirtyBytes: log.unflushedBytes,
    flushedAtMs: log.flushedAtMs,
    flushBeforeAck: policy.log.flushBeforeAck,
    leader: knowledgeOf(partition),
    ...(compaction === null ? {} : { compaction }),
  }
}

function briefOf(partition: Partition): BriefReplica {
  const { topic, index, log, leaderEpoch, highWatermark, policy } = partition
  return [
    topic,
    index,
    leaderEpoch,
    log.logStart,
    highWatermark,
    log.logEnd,
    log.durableEnd,
    policy.log.flushBeforeAck,
    knowledgeOf(partition),
  ]
}

function knowledgeOf({ leader, log }: Partition): LeaderKnowledge | null {
  if (leader === null) return null
  const { isr, minIsr } = leader.state
  return { isr: isr.committed, minIsr, hasOpenTransaction: log.firstUnstableOffset !== null }
}

/** The text of a `ShareGroupReport`, in pieces. */
export function* shareGroupJson(
  node: ServedNode,
  groupId: string,
  visitor: HttpCaller | null,
): Generator<string> {
  const { clusterId, nodeId } = node
  function* partitions(): Generator {
    for (const it of node.sharePartitions(groupId)) if (seesTopic(visitor, it.topic)) yield it
  }
  yield* objectJson({ clusterId, nodeId }, 'partitions', partitions())
}

/** Each piece costs a call of `JSON.stringify` and a look at the clock. */
const ITEMS_PER_PIECE = 20

/** The text of an object, in pieces: at least one of `fields`, and then a long list under `name`. */
export function* objectJson(
  fields: object,
  name: string,
  items: Iterable<unknown>,
): Generator<string> {
  yield `${JSON.stringify(fields).slice(0, -1)},"${name}":`
  yield* listJson(items)
  yield '}'
}

/** The text of a long list, in pieces. */
export function* listJson(items: Iterable<unknown>): Generator<string> {
  yield '['
  const some: unknown[] = []
  let separator = ''
  const piece = (): string => separator + JSON.stringify(some.splice(0)).slice(1, -1)
  for (const item of items) {
    if (some.push(item) < ITEMS_PER_PIECE) continue
    yield piece()
    separator = ','
  }
  if (some.length > 0) yield piece()
  yield ']'
}

/** These events name no topic and no group. */
const ABOUT_NODES = /^(broker|controller|quorum)\./
/** These say who has asked for something, so they need a login on loopback too. */
const NAME_PRINCIPALS = /^(change|topic)\./

/** Other events may name anything in their text, so only those who administer the cluster see them. */
export function seesEvent(visitor: HttpCaller | null, { event, fields }: NodeEvent): boolean {
  if (NAME_PRINCIPALS.test(event)) {
    const permission = permissionToSee(event, fields)
    return (
      visitor?.login !== 'missing' &&
      visitor?.access?.isAuthorizedUnaudited(...permission) !== false
    )
  }
  if (ABOUT_NODES.test(event) || visitor?.login !== undefined) return true
  const { partition } = fields
  if (typeof partition === 'string') return seesTopic(visitor, partition.replace(/-\d+$/, ''))
  return visitor?.access?.isAuthorizedUnaudited('ALTER', 'CLUSTER') !== false
}

/** The permission with which Kafka's protocol describes what a change is about. */
function permissionToSee(
  event: string,
  { resourceType, resource }: NodeEvent['fields'],
): Permission {
  const hasValues = event === 'change.config' || event === 'change.quota'
  const operation = hasValues ? 'DESCRIBE_CONFIGS' : 'DESCRIBE'
  if (resourceType !== 'topic' && resourceType !== 'group') return [operation, 'CLUSTER']
  if (typeof resource !== 'string') return ['ALTER', 'CLUSTER']
  return [operation, resourceType === 'topic' ? 'TOPIC' : 'GROUP', resource]
}

/** Encodes the items into chunks, one for each turn of the event loop. */
export async function* inTurns(items: Iterable<string>, clock: Clock): AsyncGenerator<Buffer> {
  const budget = new TimeSlice(clock, 'background')
  let text = ''
  for (const item of items) {
    text += item
    if (!budget.isSpent()) continue
    yield Buffer.from(text)
    text = ''
    await budget.yield()
  }
  yield Buffer.from(text)
}
