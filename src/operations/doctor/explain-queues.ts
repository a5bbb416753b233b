/**
 * Explains after which failures a share group can be given a record again that the group has
 * already accepted. Pure.
 *
 * Accepting a record is an acknowledged write to `__share_group_state`. `__consumer_offsets` lists
 * the partitions in which the group has share state. If that list is lost, the group starts those
 * partitions anew. So an accept is as durable as a record in the less durable of the two topics.
 */
import { explainDurability, isWorse } from './explain.ts'
import type { Statement } from './explain.ts'
import { guardOf, QUEUE_TOPICS } from './facts/topic-facts.ts'
import type { Racks, TopicFacts } from './facts/topic-facts.ts'

export interface QueueStatement extends Pick<Statement, 'failure' | 'title' | 'because'> {
  readonly verdict: 'never again' | 'may come again' | 'unknown'
  /** The internal topic with the worst verdict. `because` has its settings. */
  readonly topic: string
}

export interface QueueExplanation {
  readonly statements: readonly QueueStatement[]
  /** What to set, so that more of the verdicts are `never again`. */
  readonly advice: readonly string[]
}

const VERDICTS = {
  kept: 'never again',
  unknown: 'unknown',
  'may lose': 'may come again',
  lost: 'may come again',
} as const

/** Null unless `topics` has all {@link QUEUE_TOPICS} with their settings. The first queue creates them. */
export function explainQueues(
  topics: readonly TopicFacts[],
  racks: Racks,
): QueueExplanation | null {
  const stores = QUEUE_TOPICS.flatMap((name) =>
    topics.filter(({ topic, areSettingsHidden }) => topic === name && !areSettingsHidden),
  )
  if (stores.length < QUEUE_TOPICS.length) return null
  const all = stores.flatMap((store) =>
    explainDurability(store, racks, 'all').statements.map((it) => ({ ...it, store })),
  )
  const statements = Array.from(Map.groupBy(all, ({ failure }) => failure).values(), (same) => {
    const worst = same.reduce((one, other) => (isWorse(other, one) ? other : one))
    const { failure, title, verdict, because, store } = worst
    return { failure, title, verdict: VERDICTS[verdict], topic: store.topic, because }
  })
  const weak = new Set(all.filter(({ verdict }) => verdict !== 'kept').map(({ store }) => store))
  return { statements, advice: [...new Set([...weak].flatMap((store) => adviceFor(store, racks)))] }
}

function adviceFor(store: TopicFacts, racks: Racks): string[] {
  const { topic, partitions, flushBeforeAck, minInsyncReplicas, uncleanElection } = store
  const guards = partitions.map((partition) => guardOf(store, partition, 'all', racks))
  const set = (setting: string): string => `highwater config set topic ${topic} ${setting}`
  const advice: string[] = []
  if (guards.some(({ flushedBy }) => flushedBy === 'nobody')) {
    // All topics, because an accept must outlive neither its record nor what the worker has written.
    const flush =
      flushBeforeAck === null ? 'log.flush.interval.messages=1' : 'log.flush.before.ack=true'
    advice.push(`highwater config set broker default ${flush}`)
    if (flushBeforeAck?.origin === 'topic') advice.push(set('flush.before.ack=true'))
  }
  if (guards.some(({ replicas }) => replicas === 1)) {
    if (racks.size >= 3) advice.push(`highwater reassign plan ${topic} --replicas 3`)
  } else if (Number(minInsyncReplicas.value) < 2) advice.push(set('min.insync.replicas=2'))
  if (uncleanElection.value === 'true') advice.push(set('unclean.leader.election.enable=false'))
  return advice
}
