/**
 * Works out for `cluster grow` whether a cluster survives the loss of a node or a machine, what
 * prevents that, and which partitions will pause writes while they get more replicas. Pure.
 */
import { partitionName, someOf } from '#foundation/base'
import { isLoopback } from '#foundation/io'
import { formatAddress } from '#client'
import { effectiveMinIsr, guardOf, racksOf, survival } from '#operations/doctor'
import type { PartitionFacts, TopicFacts } from '#operations/doctor'
import type { ClusterState } from './cluster-state.ts'
import { REPLICAS, soundVoters } from './plan.ts'

export interface Outlook {
  /** If any one node is lost for good, no record with acks=all is lost, and writes go on. */
  readonly survivesNodeLoss: boolean
  /** The same for any one machine, as far as the nodes' addresses tell. */
  readonly survivesMachineLoss: boolean
  /** What keeps it from surviving. */
  readonly missing: readonly string[]
  /** Other failures that it may not survive. */
  readonly warnings: readonly string[]
  /** What clients should have as `bootstrap.servers`. */
  readonly bootstrap: string
}

export function outlookOf(found: ClusterState): Outlook {
  const racks = racksOf({ brokers: [...found.running, ...found.down] })
  const loses = (kind: 'disk' | 'power', hit: number) => (topic: TopicFacts, it: PartitionFacts) =>
    survival(guardOf(topic, it, 'all', racks), kind, Math.min(hit, it.replicas.length)).verdict !==
    'kept'
  const stalls = (topic: TopicFacts, it: PartitionFacts): boolean =>
    it.inSync.length <= effectiveMinIsr(topic, it)
  const ofNodes = [
    ...quorumProblem(found),
    ...naming(partitionsWhere(found, loses('disk', 1)), 'A lost disk can lose records of'),
    ...naming(
      partitionsWhere(found, stalls),
      'No more replicas than min.insync.replicas are in sync, so one failure stops writes to',
    ),
    ...naming(hiddenTopics(found), 'You need DESCRIBE on all topics. The brokers also hold'),
  ]
  const missing = [...ofNodes, ...sharedMachines(found)]
  const warnings = [
    ...rackWarning(found),
    ...naming(
      partitionsWhere(found, loses('power', Infinity)),
      'Without flush.before.ack=true, a power cut of all machines at once can lose records of',
    ),
  ]
  return {
    survivesNodeLoss: ofNodes.length === 0,
    survivesMachineLoss: missing.length === 0,
    missing,
    warnings,
    bootstrap: found.running.map(formatAddress).join(','),
  }
}

/** Partitions that refuse writes from the start of their move until a second replica is in sync. */
export function pauseWarning(found: ClusterState): string[] {
  const pauses = (topic: TopicFacts, { replicas }: PartitionFacts): boolean =>
    replicas.length < Math.min(Number(topic.minInsyncReplicas.value), REPLICAS)
  return naming(
    partitionsWhere(found, pauses),
    'Their min.insync.replicas is above their number of replicas, so writes with acks=all will wait for the copy of',
  )
}

function naming(names: readonly string[], sentence: string): string[] {
  return names.length === 0 ? [] : [`${sentence} ${someOf(names)}.`]
}

function partitionsWhere(
  { topics }: ClusterState,
  isSo: (topic: TopicFacts, partition: PartitionFacts) => boolean,
): string[] {
  return topics.flatMap((topic) =>
    topic.partitions
      .filter((it) => isSo(topic, it))
      .map(({ partition }) => partitionName(topic.topic, partition)),
  )
}

function quorumProblem({ quorum }: ClusterState): string[] {
  const { voters } = quorum
  const alive = soundVoters(quorum).length
  if (alive - 1 > voters.length / 2) return []
  return [`The quorum has ${alive} of ${voters.length} voters running, and can spare none.`]
}

/** The list of topics leaves out those that the user may not describe. The brokers' disks do not. */
function hiddenTopics({ topics, logDirs }: ClusterState): string[] {
  const listed = new Set(topics.map(({ topic }) => topic))
  const stored = [...logDirs.values()].flat().flatMap(({ replicas }) => replicas)
  return [...new Set(stored.map(({ topic }) => topic))].filter((topic) => !listed.has(topic))
}

function sharedMachines({ running }: ClusterState): string[] {
  const byMachine = Map.groupBy(running, ({ host }) => (isLoopback(host) ? 'localhost' : host))
  return [...byMachine]
    .filter(([, brokers]) => brokers.length > 1)
    .map(([host, brokers]) => `Nodes ${brokers.map(({ id }) => id).join(', ')} all run on ${host}.`)
}

function rackWarning({ running }: ClusterState): string[] {
  const racks = new Set(running.flatMap(({ rack }) => rack ?? []))
  if (racks.size >= REPLICAS) return []
  return [
    `The brokers name ${racks.size} of ${REPLICAS} racks or zones (broker.rack). If two machines fail together, the cluster stops.`,
  ]
}
