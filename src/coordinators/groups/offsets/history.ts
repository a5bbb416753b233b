/**
 * Keeps a committed offset from hiding the records that a partition gets after it has lost others:
 * see `../../runtime/histories.ts`.
 *
 * The leader epoch that a client commits cannot serve for this. Many clients send none, and nobody
 * checks that it belongs to the offset.
 */
import { partitionName } from '../../../base/index.ts'
import type { TopicPartition } from '../../../base/index.ts'
import { NO_HISTORY } from '../../runtime/index.ts'
import type { Histories, PartitionId } from '../../runtime/index.ts'
import type { GroupOptions } from '../kind.ts'
import type { StoredOffset } from './stored.ts'

/** The history epoch of an offset that is about to be committed. */
export interface Vouched {
  readonly epoch: number
  /** No leader has answered, so `epoch` is only the one that the metadata names. */
  readonly isGuess: boolean
}

export function vouchFor(
  histories: Histories,
  id: PartitionId,
  offset: number,
): Vouched | Promise<Vouched> {
  const of = (epoch: number | null): Vouched => ({
    epoch: epoch ?? histories.epochOf(id),
    isGuess: epoch === null,
  })
  const told = histories.vouchFor(id, offset)
  return told instanceof Promise ? told.then(of) : of(told)
}

/**
 * A leader is often silent just before its partition loses records. A member that has been reading
 * the log is believed then. Anybody else may have set the offset beyond the end on purpose.
 */
export function historyEpochOf(
  vouched: Vouched | undefined,
  isMember: boolean,
  before: StoredOffset | undefined,
): number {
  if (vouched === undefined) return NO_HISTORY
  const isBelieved = !vouched.isGuess || (isMember && before?.historyEpoch !== undefined)
  return isBelieved ? vouched.epoch : NO_HISTORY
}

/** A stored offset that an OffsetFetch is about to return. */
export interface Claim extends TopicPartition {
  readonly stored: StoredOffset
}

/** The log tells of each once, however often it is fetched. */
const reported = new WeakSet<StoredOffset>()

/**
 * Finds the offsets that lie beyond the end of their history, and resolves with those ends by
 * `partitionName`. The stored offsets stay until the group commits again.
 *
 * @param mayConsume the caller may go on to read from these offsets. It gets null, and must ask again,
 *   if no leader tells about an offset that it cannot check by its own leader epoch (KIP-320).
 */
export async function findCuts(
  { histories, telemetry }: GroupOptions,
  groupId: string,
  claims: readonly Claim[],
  mayConsume: boolean,
): Promise<Map<string, number> | null> {
  const cuts = new Map<string, number>()
  const news: string[] = []
  const verdicts = claims.map(async ({ stored, ...place }) => {
    const { topicId, offset, leaderEpoch, historyEpoch = NO_HISTORY } = stored
    const id = { topicId, partition: place.partition }
    // A leader that has lost power stays in the metadata for a while, so a consumer needs its word.
    if (!mayConsume && histories.epochOf(id) <= historyEpoch) return true
    const end = await histories.endOf(id, historyEpoch)
    if (end === null) return !mayConsume || leaderEpoch >= 0
    if (end >= offset) return true
    cuts.set(partitionName(place), end)
    if (!reported.has(stored)) news.push(`${partitionName(place)} from ${offset} to ${end}`)
    reported.add(stored)
    return true
  })
  const isJudged = (await Promise.all(verdicts)).every(Boolean)
  if (news.length > 0) {
    const message = `The group '${groupId}' has read records that ${news.length} partitions have lost since. It goes back to where their logs were cut: ${news.slice(0, 10).join(', ')}`
    telemetry.log('warn', 'group.offset_rewound', message, { group: groupId })
  }
  return isJudged ? cuts : null
}
