/**
 * Ties a stored position, such as a committed offset, to the history of its partition's log.
 *
 * An offset alone does not identify a record: a log that has lost its end, in a power cut or an
 * unclean election, gives the same offsets to new records. So a coordinator stores each position
 * with its *history epoch*, a leader epoch in which the partition's log reached that position. No
 * record of a later epoch can have been read when the position was stored. So the position is
 * capped at the offset where the later epochs begin.
 */
import type { Uuid } from '#foundation/base'

export interface PartitionId {
  readonly topicId: Uuid
  readonly partition: number
}

/** What the logs of partitions tell a coordinator. Null: no leader has answered in time. */
export interface Histories {
  /** The partition's leader epoch in this node's metadata; {@link NO_HISTORY} if it is unknown. */
  epochOf(id: PartitionId): number
  /**
   * Checks that the partition's log reaches a position that is about to be stored, and returns the
   * leader epoch in which it does: the position's history epoch. Returns {@link NO_HISTORY} if the log
   * does not reach the position. Somebody has then set it on purpose, and it is stored as it is.
   */
  validateEpoch(id: PartitionId, offset: number): number | null | Promise<number | null>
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
  /**
   * True for a few seconds after a request to the partition's leader has timed out.
   * {@link validateEpoch} sends no request during that time.
   */
  isSilent(id: PartitionId): boolean
  /** For how long all requests to the partition's leader have timed out, in its leader epoch. */
  silenceMsOf(id: PartitionId): number
}

/**
 * How long a request waits for a silent leader if only that can tell its epoch: enough for a stall to
 * end, or to cause an election. Each request times out after half a second, or at once if there is no
 * leader.
 */
const DOUBT_WAIT_MS = 4_000
const DOUBT_REQUESTS_MAX = 8

/** As {@link Histories.validateEpoch}, for a leader that has been silent. */
export async function waitForLeader(
  histories: Histories,
  id: PartitionId,
  offset: number,
): Promise<number | null> {
  for (let count = 0; count < DOUBT_REQUESTS_MAX; count++) {
    if (histories.isSilent(id) && histories.silenceMsOf(id) >= DOUBT_WAIT_MS) break
    const hasAnswered = (await histories.endOf(id, histories.epochOf(id))) !== null
    const epoch = hasAnswered ? await histories.validateEpoch(id, offset) : null
    if (epoch !== null) return epoch
  }
  return null
}
