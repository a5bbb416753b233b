/**
 * Predicts what a failure of some nodes would cost right now, and names the cheapest remedy. Pure.
 */
import type { RestoreAfterLoss } from './backup.ts'
import { EVERYTHING, NO_LOSS } from './exposure.ts'
import type { RecordLoss, PartitionExposure } from './exposure.ts'
import type { FailureKind } from './survival.ts'
import { effectiveMinIsr, isFlushedBeforeAck } from './facts/topic-facts.ts'
import type { PartitionFacts, Racks, TopicFacts } from './facts/topic-facts.ts'

export interface ClusterNow {
  readonly topics: readonly TopicFacts[]
  readonly racks: Racks
  readonly exposure: readonly PartitionExposure[]
  /** Nodes that are down already. */
  readonly down: ReadonlySet<number>
  /** Nodes that did not report their replicas. */
  readonly silent: ReadonlySet<number>
  /** The controllers; null if the quorum does not answer. */
  readonly voters: readonly number[] | null
}

/** Lost records, and counts of partitions. */
export interface Outcome extends RecordLoss {
  /** Without a leader: no reads and no writes. */
  readonly offline: number
  /** With a leader, but acks=all fails. */
  readonly readOnly: number
  /** May lose records whose number is not known. */
  readonly uncounted: number
}

export interface Forecast {
  readonly total: Outcome
  /** Whether most controllers are left. Null: the quorum does not answer even now. */
  readonly hasQuorum: boolean | null
  /** The affected topics, the worst first. */
  readonly topics: ReadonlyArray<Outcome & { readonly topic: string }>
  /** `flushTopics` are the topics that `flush.before.ack=true` would protect. */
  readonly cure: { readonly text: string; readonly flushTopics: readonly string[] } | null
}

interface Scenario {
  readonly now: ClusterNow
  readonly kind: FailureKind
  readonly lacking: RestoreAfterLoss['lacking'] | undefined
  readonly hasQuorum: boolean | null
  readonly fails: (node: number) => boolean
  readonly survives: (node: number) => boolean
}

/** @param lacking if disks are lost, the records that a restore from the backup would not bring back */
export function forecast(
  now: ClusterNow,
  kind: FailureKind,
  failed: ReadonlySet<number>,
  lacking?: RestoreAfterLoss['lacking'],
): Forecast {
  const fails = (node: number): boolean => failed.has(node)
  const survives = (node: number): boolean => !failed.has(node) && !now.down.has(node)
  const hasQuorum = now.voters && now.voters.filter(survives).length * 2 > now.voters.length
  const scenario = { now, kind, lacking, hasQuorum, fails, survives }
  const byTopic = Map.groupBy(now.exposure, ({ topic }) => topic)
  const topics = now.topics
    .map((facts) => {
      const { topic } = facts
      const exposure = new Map(byTopic.get(topic)?.map((it) => [it.partition, it]))
      const outcomes = facts.partitions.map((it) => {
        const loss = lossOf(scenario, facts, it, exposure.get(it.partition))
        const { records, atWorst } = loss ?? NO_LOSS
        const { offline, readOnly } = outageOf(scenario, facts, it)
        return { records, atWorst, uncounted: Number(loss === null), offline, readOnly }
      })
      return { topic, ...sum(outcomes) }
    })
    .filter((it) => it.atWorst + it.offline + it.readOnly + it.uncounted > 0)
    .sort((a, b) => b.atWorst - a.atWorst || b.offline - a.offline || b.readOnly - a.readOnly)
  const total = sum(topics)
  return { total, hasQuorum, topics, cure: cureOf(scenario, total) }
}

/** What a partition cannot do at this moment. A node that is down holds it up until the controller has acted. */
export function outageNow(
  topic: TopicFacts,
  partition: PartitionFacts,
  down: ReadonlySet<number>,
): Pick<Outcome, 'offline' | 'readOnly'> {
  return outageOf({ survives: (node) => !down.has(node), hasQuorum: false }, topic, partition)
}

/** Without a quorum nobody elects a new leader, or takes a dead follower out of the in-sync set. */
function outageOf(
  { survives, hasQuorum }: Pick<Scenario, 'survives' | 'hasQuorum'>,
  topic: TopicFacts,
  partition: PartitionFacts,
): Pick<Outcome, 'offline' | 'readOnly'> {
  const { leader, inSync, replicas } = partition
  const left = inSync.filter(survives).length
  const hasCandidate = topic.uncleanElection.value === 'true' ? replicas.some(survives) : left > 0
  const isLed = leader >= 0 && (hasQuorum ? hasCandidate : survives(leader))
  const needed = Math.max(effectiveMinIsr(topic, partition), hasQuorum ? 0 : inSync.length)
  return { offline: Number(!isLed), readOnly: Number(isLed && Math.max(left, 1) < needed) }
}

/** Null if records may be lost but cannot be counted. */
function lossOf(
  { now, kind, lacking, fails, survives }: Scenario,
  topic: TopicFacts,
  { partition, leader, inSync, replicas }: PartitionFacts,
  exposure: PartitionExposure | undefined,
): RecordLoss | null {
  if (!replicas.some(fails) || inSync.some(survives)) return NO_LOSS
  // A replica that is out of sync takes over, and what it lacks is lost.
  if (topic.uncleanElection.value === 'true' && replicas.some(survives)) return null
  if (kind === 'process') return NO_LOSS
  const losing = (all: number): RecordLoss => ({
    records: replicas.every(fails) ? all : 0,
    atWorst: all,
  })
  const unarchived = kind === 'disk' ? lacking?.get(topic.topic)?.[partition] : undefined
  if (unarchived !== undefined) return unarchived === null ? null : losing(unarchived)
  if (exposure === undefined) {
    // A leader does not report a log that it has not opened, and has written nothing to it.
    const isUnopened = leader >= 0 && !now.silent.has(leader)
    return isUnopened && kind === 'power' ? NO_LOSS : null
  }
  if (kind === 'power') return exposure.lostWith.get(EVERYTHING) ?? null
  return losing(Math.max(0, exposure.highWatermark - exposure.logStart))
}

/** Loss comes before outage, and a setting before more hardware. */
function cureOf(
  { now, kind, hasQuorum, fails, survives }: Scenario,
  total: Outcome,
): Forecast['cure'] {
  const topicsWith = (test: (topic: TopicFacts, partition: PartitionFacts) => boolean): string[] =>
    now.topics
      .filter((topic) =>
        topic.partitions.some(
          (it) => it.replicas.some(fails) && !it.inSync.some(survives) && test(topic, it),
        ),
      )
      .map(({ topic }) => topic)
  const advise = (text: string): Forecast['cure'] => ({ text, flushTopics: [] })
  const unclean = topicsWith(
    (topic, it) => topic.uncleanElection.value === 'true' && it.replicas.some(survives),
  )
  if (unclean.length > 0)
    return advise(`Set unclean.leader.election.enable=false on ${some(unclean)}.`)
  const flushTopics = topicsWith((topic, it) => !isFlushedBeforeAck(topic, it, now.racks))
  if (kind === 'power' && flushTopics.length > 0) {
    const text = `Set flush.before.ack=true on ${some(flushTopics)}. Each acknowledgement then waits for a flush, and a power cut loses no committed record.`
    return { text, flushTopics }
  }
  if (total.offline + total.readOnly === 0 && hasQuorum) return null
  if (now.down.size > 0) return advise(`Start node ${[...now.down].join(' and node ')}.`)
  if (![...now.racks.keys()].some(survives)) {
    return advise('Add nodes that do not fail together with these, and give them replicas.')
  }
  const stranded = topicsWith(() => true)
  if (stranded.length > 0)
    return advise(`Give ${some(stranded)} a replica on another node: 'highwater reassign plan'.`)
  return advise(
    hasQuorum
      ? "Add replicas on other nodes, so that min.insync.replicas of them are left: 'highwater reassign plan'."
      : "Add controllers elsewhere, so that a majority is left: 'highwater quorum add-voter'.",
  )
}

function some(topics: readonly string[]): string {
  const more = topics.length - 3
  return topics.slice(0, 3).join(', ') + (more > 0 ? ` and ${more} more` : '')
}

function sum(outcomes: readonly Outcome[]): Outcome {
  const add = (key: keyof Outcome): number => outcomes.reduce((total, it) => total + it[key], 0)
  return {
    records: add('records'),
    atWorst: add('atWorst'),
    offline: add('offline'),
    readOnly: add('readOnly'),
    uncounted: add('uncounted'),
  }
}
