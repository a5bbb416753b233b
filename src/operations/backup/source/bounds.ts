/**
 * Reads the start and end offsets of all partitions, in an order that makes the result a state that
 * a crash of the cluster could have left. README.md explains why the order achieves that.
 */
import { partitionName, queueOfTopic, stateTopicOfQueue } from '#foundation/base'
import {
  OFFSETS_TOPIC,
  SCHEMAS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '#kafka/metadata'
import type { LogBounds } from '#storage/archive'
import type { Reason } from './brokers.ts'
import type { OffsetReader, Offsets } from './offsets.ts'
import type { LedPartition } from './view.ts'

/** No topic has this name. It stands for all that {@link STEPS} does not name. */
const OTHERS = ''
/** Nor this. It stands for the shared states of all job queues. */
const QUEUE_STATES = '*'
/** Nor this. It stands for partition 3 of each `NAME.meta`, where a replicated log has the data of its snapshots. */
const CHUNKS = '**'
/** Nor this. It stands for the other replicated logs, stores among them, without those data. */
const LOGS = '***'
/** A record may refer to records of later steps, which were committed before it. */
const STEPS = [OFFSETS_TOPIC, SHARE_STATE_TOPIC, QUEUE_STATES, LOGS, OTHERS, CHUNKS, SCHEMAS_TOPIC]
const HOLD_MS = 250
const REASONS_MAX = 5

export interface Bounds {
  readonly logs: Map<string, LogBounds | null>
  readonly doubts: string[]
}

interface Ends {
  readonly ends: Offsets
  /** True if `__transaction_state` ended at the same offsets before and after the other steps. */
  readonly isStill: boolean
}

export async function readBounds(
  reader: OffsetReader,
  partitions: readonly LedPartition[],
): Promise<Bounds> {
  // A start that is read after an end may have moved because of a record beyond that end.
  const starts = await reader.list(partitions, 'start')
  let { ends, isStill } = await readEnds(reader, partitions, 0)
  if (!isStill && isComplete(starts) && isComplete(ends)) {
    ;({ ends, isStill } = await readEnds(reader, partitions, HOLD_MS))
  }
  const bounds = boundsOf(partitions, starts, ends)
  if (!isStill && bounds.doubts.length === 0) {
    bounds.doubts.push('Transactions went on during the reading')
  }
  return bounds
}

async function readEnds(
  reader: OffsetReader,
  partitions: readonly LedPartition[],
  holdMs: number,
): Promise<Ends> {
  const topics = new Set(partitions.map(({ topic }) => topic))
  const steps = Map.groupBy(partitions, (one) => stepOf(one, topics))
  const transactions = steps.get(TRANSACTIONS_TOPIC) ?? []
  const ends = await reader.holdTransactions(transactions, holdMs)
  for (const step of STEPS) {
    for (const [one, end] of await reader.list(steps.get(step) ?? [], 'end')) ends.set(one, end)
  }
  let isStill = true
  for (const [one, end] of await reader.holdTransactions(transactions, 0)) {
    if (end !== ends.get(one)) isStill = false
    if (typeof end === 'string') ends.set(one, end)
  }
  return { ends, isStill }
}

function stepOf({ topic, partition }: LedPartition, topics: ReadonlySet<string>): string {
  if (topic === TRANSACTIONS_TOPIC || STEPS.includes(topic)) return topic
  if (partition === 3 && topic.endsWith('.meta')) return CHUNKS
  const log = topics.has(`${topic}.meta`) ? topic : topic.replace(/\.meta$/, '')
  const queue = queueOfTopic(log, (it) => topics.has(it))
  if (queue !== null) return topic === stateTopicOfQueue(queue) ? QUEUE_STATES : OTHERS
  return topics.has(log) && topics.has(`${log}.meta`) ? LOGS : OTHERS
}

function isComplete(offsets: Offsets): boolean {
  return [...offsets.values()].every((offset) => typeof offset === 'number')
}

function boundsOf(partitions: readonly LedPartition[], starts: Offsets, ends: Offsets): Bounds {
  const logs = new Map<string, LogBounds | null>()
  const unread: Array<{ readonly one: LedPartition; readonly reason: Reason }> = []
  for (const one of partitions) {
    const [start, end] = [starts.get(one), ends.get(one)]
    if (typeof start === 'number' && typeof end === 'number') {
      const { epoch: version, tombstoneMs, mayBeCut } = one
      logs.set(one.log, { start: Math.min(start, end), end, version, tombstoneMs, mayBeCut })
    } else {
      logs.set(one.log, null)
      unread.push({ one, reason: String(typeof start === 'string' ? start : end) })
    }
  }
  const byReason = [...Map.groupBy(unread, ({ reason }) => reason)].slice(0, REASONS_MAX)
  const doubts = byReason.map(([reason, alike]) => {
    const [first = ''] = alike.slice(0, 1).map(({ one }) => partitionName(one))
    const more = alike.length > 1 ? ` and ${alike.length - 1} more` : ''
    return `Cannot read partition ${first}${more}: ${reason}`
  })
  return { logs, doubts }
}
