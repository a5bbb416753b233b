/**
 * Types and counter helpers for share-partition statistics, which metrics, the console and the test
 * library read.
 */
import type { Uuid } from '#foundation/base'

/** In records, unless the name says otherwise. */
export interface ShareCounts {
  /** Includes the redeliveries. */
  deliveries: number
  redeliveries: number
  accepted: number
  released: number
  rejected: number
  renewed: number
  /** Rejected, or out of deliveries. */
  dead: number
  lockTimeouts: number
  deadLettersWritten: number
  /** Failed attempts. */
  deadLetterFailures: number
}

export interface WindowCensus {
  /** All records below are done. The share coordinator learns it with the next write. */
  readonly startOffset: number
  /** Exclusive: no record from here on was delivered. */
  readonly endOffset: number
  /** Records that are locked right now. */
  readonly acquired: number
  readonly members: ReadonlyArray<{ readonly memberId: string; readonly acquired: number }>
  /** Released or timed out, and to be delivered again. */
  readonly waiting: number
  /** On their way to the dead-letter topic. */
  readonly archiving: number
  /** Accepted or archived, from the start on: Kafka's `deliveryCompleteCount`. */
  readonly done: number
}

export interface SharePartitionStats extends WindowCensus {
  readonly groupId: string
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly leaderEpoch: number
  readonly stateEpoch: number
  /** Why the last dead letter could not be written; null if all is well. */
  readonly deadLetterProblem: string | null
  /** When this node loaded the share-partition, on the wall clock. */
  readonly loadedAtMs: number
  /** Since then. */
  readonly counts: Readonly<ShareCounts>
}

export function noCounts(): ShareCounts {
  return {
    deliveries: 0,
    redeliveries: 0,
    accepted: 0,
    released: 0,
    rejected: 0,
    renewed: 0,
    dead: 0,
    lockTimeouts: 0,
    deadLettersWritten: 0,
    deadLetterFailures: 0,
  }
}

export function addCounts(sum: ShareCounts, counts: Readonly<ShareCounts>): void {
  for (const name of Object.keys(sum) as Array<keyof ShareCounts>) sum[name] += counts[name]
}
