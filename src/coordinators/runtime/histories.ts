/**
 * An offset alone does not name a record: a log that has lost its end, in a power cut or an unclean
 * election, gives the same offsets to new records. So a coordinator stores each position with its
 * *history epoch*, a leader epoch in which the partition's log reached that far. No record of a later
 * epoch can have been read by then. Where the later epochs begin, the position ends at the latest.
 */
import type { Uuid } from '../../base/index.ts'
import { field, int32 } from '../../wire/index.ts'

/** The history epoch of a position that is taken as it is. */
export const NO_HISTORY = -1

/** Highwater's own tag in the records of coordinators. Apache Kafka skips it, and counts from 0. */
export const OWN_TAG = 10_000

/** @param since the first flexible version of the record */
export function historyEpochField(since: number) {
  return field(int32, { since, tag: OWN_TAG, default: NO_HISTORY })
}

export interface PartitionId {
  readonly topicId: Uuid
  readonly partition: number
}

/** What the logs of partitions tell a coordinator. Null: no leader has answered in time. */
export interface Histories {
  /** The partition's leader epoch in this node's metadata; {@link NO_HISTORY} if it is unknown. */
  epochOf(id: PartitionId): number
  /**
   * The history epoch for a position that is about to be stored. {@link NO_HISTORY} if the log does
   * not reach it: then it counts no records that were read, and means what its author meant.
   */
  vouchFor(id: PartitionId, offset: number): number | null | Promise<number | null>
  /**
   * Where the records of epochs after `epoch` begin, or else the log end. Infinity if the metadata
   * does not know that epoch, and while the topic is being restored.
   *
   * @param leaderEpochMin the answer of a leader from before this epoch does not count
   */
  endOf(id: PartitionId, epoch: number, leaderEpochMin?: number): Promise<number | null>
  /**
   * What the leader that the metadata names has told {@link endOf} about an earlier epoch, if
   * anything. That leader may have lost records since, so no consumer may start from this.
   */
  recallEndOf(id: PartitionId, epoch: number): number | undefined
  /** True for a few seconds after a question in vain. {@link vouchFor} asks none then. */
  isSilent(id: PartitionId): boolean
  /** For how long the questions about the partition have gone unanswered, in its leader epoch. */
  silenceMsOf(id: PartitionId): number
}

/**
 * How long a request waits for a silent leader if only that can tell its epoch: enough for a stall to
 * end, or to cause an election. Each question takes half a second, and none if there is no leader.
 */
const DOUBT_WAIT_MS = 4_000
const DOUBT_QUESTIONS_MAX = 8

/** As {@link Histories.vouchFor}, for a leader that has been silent. */
export async function waitForLeader(
  histories: Histories,
  id: PartitionId,
  offset: number,
): Promise<number | null> {
  for (let count = 0; count < DOUBT_QUESTIONS_MAX; count++) {
    if (histories.isSilent(id) && histories.silenceMsOf(id) >= DOUBT_WAIT_MS) break
    const hasAnswered = (await histories.endOf(id, histories.epochOf(id))) !== null
    const epoch = hasAnswered ? await histories.vouchFor(id, offset) : null
    if (epoch !== null) return epoch
  }
  return null
}
