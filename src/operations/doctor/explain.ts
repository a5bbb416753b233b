/** Explains which failures an acknowledged record survives, and which settings decide that. Pure. */
import type { Setting } from '#client/admin'
import {
  effectiveMinIsr,
  flushOfPartition,
  guardOf,
  replicasInOneRack,
} from './facts/topic-facts.ts'
import type { PartitionFacts, Racks, TopicFacts } from './facts/topic-facts.ts'
import { survival } from './survival.ts'
import type { Acks, FailureKind, Ground, Guard, Survival } from './survival.ts'

export type FailureName =
  | 'processOfOneNode'
  | 'processOfAllNodes'
  | 'powerOfOneNode'
  | 'powerOfOneRack'
  | 'powerOfAllNodes'
  | 'diskOfOneNode'

export interface Statement {
  readonly failure: FailureName
  readonly title: string
  /** `unknown`: the answer depends on the location of brokers that have no `broker.rack`. */
  readonly verdict: Survival['verdict'] | 'unknown'
  readonly sentence: string
  readonly because: readonly Setting[]
  /** The partition with the worst verdict. The statement describes this one. */
  readonly partition: number
}

export interface Explanation {
  readonly topic: string
  readonly acks: Acks
  readonly statements: readonly Statement[]
  /** What else a reader should know. */
  readonly notes: readonly string[]
}

interface Failure {
  readonly name: FailureName
  readonly title: string
  readonly kind: FailureKind
  /** The least and the most replicas that the failure can hit. They differ if racks are unknown. */
  hits(partition: PartitionFacts, racks: Racks): readonly [number, number]
}

const one = (): readonly [number, number] => [1, 1]
const all = ({ replicas }: PartitionFacts): readonly [number, number] => [
  replicas.length,
  replicas.length,
]

const FAILURES: readonly Failure[] = [
  { name: 'processOfOneNode', title: 'kill -9 of one node', kind: 'process', hits: one },
  { name: 'processOfAllNodes', title: 'kill -9 of all nodes', kind: 'process', hits: all },
  { name: 'powerOfOneNode', title: 'power cut of one node', kind: 'power', hits: one },
  {
    name: 'powerOfOneRack',
    title: 'power cut of one rack',
    kind: 'power',
    hits: (partition, racks) => {
      const { known, possible } = replicasInOneRack(partition, racks)
      return [known, possible]
    },
  },
  { name: 'powerOfAllNodes', title: 'power cut of all nodes', kind: 'power', hits: all },
  { name: 'diskOfOneNode', title: 'loss of one disk', kind: 'disk', hits: one },
]

/** From the best verdict to the worst. */
const ORDER: readonly Statement['verdict'][] = ['kept', 'unknown', 'may lose', 'lost']

export function isWorse(one: Statement, other: Statement): boolean {
  return ORDER.indexOf(one.verdict) > ORDER.indexOf(other.verdict)
}

/** @param topic with at least one partition */
export function explainDurability(topic: TopicFacts, racks: Racks, acks: Acks): Explanation {
  const statements = FAILURES.map((failure) => {
    const [first, ...others] = topic.partitions
    let worst = statementOf(topic, first as PartitionFacts, racks, acks, failure)
    for (const partition of others) {
      const next = statementOf(topic, partition, racks, acks, failure)
      if (isWorse(next, worst)) worst = next
    }
    return worst
  })
  return { topic: topic.topic, acks, statements, notes: notesOn(topic, racks, acks) }
}

function statementOf(
  topic: TopicFacts,
  partition: PartitionFacts,
  racks: Racks,
  acks: Acks,
  failure: Failure,
): Statement {
  const guard = guardOf(topic, partition, acks, racks)
  const [least, most] = failure.hits(partition, racks)
  const atMost = survival(guard, failure.kind, most)
  const isKnown = survival(guard, failure.kind, least).verdict === atMost.verdict
  return {
    failure: failure.name,
    title: failure.title,
    verdict: isKnown ? atMost.verdict : 'unknown',
    sentence: isKnown ? sentenceOf(atMost, guard, failure, most) : UNKNOWN,
    because: atMost.grounds.flatMap((ground) =>
      settingsOf(ground, topic, partition, racks, { guard, failure }),
    ),
    partition: partition.partition,
  }
}

const UNKNOWN =
  'Not every broker names its rack (broker.rack): where all replicas may stand in one, it is as with all nodes.'

function sentenceOf(found: Survival, guard: Guard, failure: Failure, hit: number): string {
  if (found.verdict === 'lost') return 'Every copy is on that disk.'
  if (found.verdict === 'may lose') return lossOf(found, guard, failure.kind)
  if (found.grounds.includes('copies') && hit < guard.copies) {
    return `${guard.copies} replicas in sync have the record before it is acknowledged, and no more than ${hit} of them ${failure.kind === 'process' ? 'die' : 'go dark'}: another leads.`
  }
  if (failure.kind === 'process') {
    return guard.replicas === 1
      ? 'It is in the page cache of the kernel, which outlives the process.'
      : 'It is in the page cache of the kernel, which outlives the process; only a replica in sync leads afterwards.'
  }
  return guard.replicas === 1
    ? 'It is on the disk of the leader before it is acknowledged.'
    : 'It is on the disk of every replica in sync before it is acknowledged, and only one of those leads afterwards.'
}

function lossOf({ grounds }: Survival, guard: Guard, kind: FailureKind): string {
  if (guard.acks === '0') {
    return 'The producer waits for no answer: it does not know whether the record was ever appended.'
  }
  if (guard.acks === '1' && guard.replicas > 1) {
    return 'Only the leader is sure to have it: another replica may be elected that has not fetched it, and the old leader then cuts it off.'
  }
  if (grounds.includes('unclean')) {
    return 'A replica that is not in sync may be elected, and does not have it.'
  }
  if (kind === 'disk') {
    return `It may be on ${guard.copies === 1 ? 'the leader' : `${guard.copies} nodes`} alone when it is acknowledged: the in-sync set may be as small as that.`
  }
  return 'It is acknowledged from the page cache: whatever was not flushed yet on a node that leads afterwards is gone, the last records first.'
}

function settingsOf(
  ground: Ground,
  topic: TopicFacts,
  partition: PartitionFacts,
  racks: Racks,
  { guard, failure }: { readonly guard: Guard; readonly failure: Failure },
): Setting[] {
  const of = `partition ${partition.partition}`
  switch (ground) {
    case 'acks':
      return [{ key: 'acks', value: guard.acks, origin: 'producer' }]
    case 'replicas':
      return [{ key: 'replication factor', value: String(guard.replicas), origin: of }]
    case 'copies':
      return [topic.minInsyncReplicas, ...inSyncOf(topic, partition)]
    case 'placement':
      if (failure.name !== 'powerOfOneRack') {
        return [{ key: 'on brokers', value: partition.replicas.join(', '), origin: of }]
      }
      return [{ key: 'broker.rack', value: placementOf(partition, racks), origin: of }]
    case 'unclean':
      return [topic.uncleanElection]
    case 'flush':
      return flushSettings(topic, partition, racks)
  }
}

/** Mentions the in-sync set only if it is smaller than `min.insync.replicas`. */
function inSyncOf(topic: TopicFacts, partition: PartitionFacts): Setting[] {
  const { inSync, replicas } = partition
  if (inSync.length >= effectiveMinIsr(topic, partition)) return []
  const value = `${inSync.length} of ${replicas.length}`
  return [{ key: 'in sync', value, origin: `partition ${partition.partition}, now` }]
}

function placementOf({ replicas }: PartitionFacts, racks: Racks): string {
  return replicas.map((id) => `${racks.get(id) ?? 'none'} (broker ${id})`).join(', ')
}

function flushSettings(topic: TopicFacts, partition: PartitionFacts, racks: Racks): Setting[] {
  const { flushBeforeAck, flushMessages, flushPurpose } = topic
  if (flushBeforeAck === null) return [flushMessages]
  const { isFlushed, reason } = flushOfPartition(topic, partition, racks)
  const cause = flushPurpose?.cause
  const shown: Record<typeof reason, Partial<Setting>> = {
    setting: {},
    flushMessages,
    oneReplica: { value: 'auto, so true: one replica' },
    fewRacks: { value: 'auto, so true: the brokers do not all name a rack, three or more in all' },
    oneRack: { value: 'auto, so true: one rack has min.insync.replicas of the replicas' },
    severalRacks: { value: 'auto, so false: the brokers name three racks or more' },
    jobQueue: { value: 'true', origin: `for the job queue ${cause}` },
    deadLetters: { value: 'true', origin: 'for the dead letters of share groups' },
    reassignment: { value: 'true', origin: 'until its reassignment ends' },
    restore: { value: 'true', origin: 'until the restore ends' },
    transactionState: { value: 'true', origin: 'for transactions' },
  }
  return [{ ...flushBeforeAck, ...shown[reason] }, ...(isFlushed ? [] : [flushMessages])]
}

function notesOn(topic: TopicFacts, racks: Racks, acks: Acks): string[] {
  const notes: string[] = []
  const guards = topic.partitions.map((partition) => guardOf(topic, partition, acks, racks))
  if (guards.some(({ flushedBy }) => flushedBy === 'nobody')) notes.push(howLongUnflushed(topic))
  notes.push(...otherWay(topic, racks))
  const refused = topic.partitions.filter(
    (partition) => partition.inSync.length < effectiveMinIsr(topic, partition),
  )
  if (acks === 'all' && refused.length > 0) {
    const numbers = refused.map(({ partition }) => partition).join(', ')
    notes.push(
      `acks=all is refused now: fewer in sync than min.insync.replicas in partition ${numbers}.`,
    )
  }
  if (topic.flushBeforeAck === null && Number(topic.flushMs.value) < UNLIMITED) {
    notes.push(
      'Apache Kafka heeds flush.ms only as often as log.flush.scheduler.interval.ms says, which is never by default.',
    )
  }
  return notes
}

/** Where the racks have decided, says how to get the other kind of acknowledgement. */
function otherWay(topic: TopicFacts, racks: Racks): string[] {
  if (topic.isInternal || topic.flushPurpose !== undefined) return []
  const reasons = new Set(topic.partitions.map((it) => flushOfPartition(topic, it, racks).reason))
  const set = `highwater config set topic ${topic.topic} flush.before.ack`
  if (reasons.has('severalRacks')) return [`To wait for the disks in any racks: '${set}=true'.`]
  if (!reasons.has('fewRacks') && !reasons.has('oneRack')) return []
  return [
    `Kafka acknowledges from the page cache, and relies on racks that do not lose power together. So does Highwater once every broker has a broker.rack, three or more in all, and no rack has min.insync.replicas of a partition's replicas. To take that risk without them: '${set}=false'.`,
  ]
}

/** Values above this stand for Kafka's Long.MAX_VALUE, which means "no limit". */
const UNLIMITED = 2 ** 62

function howLongUnflushed({ flushBeforeAck, flushMs, flushMessages }: TopicFacts): string {
  const limits = [flushMs, flushMessages].filter(({ value }) => Number(value) < UNLIMITED)
  const set = limits.map(({ key, value, origin }) => `${key}=${value} (${origin})`).join(', ')
  const by = limits.length > 0 ? `flushed by ${set} at the latest` : null
  if (flushBeforeAck === null) {
    return `In the page cache until then, records are ${by ?? 'written to the disk when the kernel likes, usually within 30 s'}.`
  }
  return `In the page cache, records are ${by ?? 'flushed in the background after about 5 s, or later if the disk cannot keep up'}; 'highwater cluster exposure' counts those that are not on any disk now. Transactions flush at once, unless both of their internal topics set flush.before.ack=false.`
}
