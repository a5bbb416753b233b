/**
 * Checks committed offsets against their partitions' logs. After a partition has lost records, new
 * records reuse their offsets, and an old committed offset would make the group skip the new
 * records. See `../../runtime/histories.ts`.
 *
 * The leader epoch that a client commits is only a hint for this check. Many clients send no epoch,
 * and nothing verifies that the epoch belongs to the offset.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { NO_HISTORY } from '#kafka/coordinator-records'
import { waitForLeader } from '../../runtime/index.ts'
import type { Histories, PartitionId } from '../../runtime/index.ts'
import type { GroupOptions } from '../kind.ts'
import type { StoredOffset } from './stored.ts'

/**
 * How long consumers wait for a leader: enough for an election or a restart. Clients retry an
 * OffsetFetch as a whole, also after the error of one partition, so the wait holds up all the others.
 */
const LEADER_WAIT_MS = 20_000

/** Who has been given the cut in place of a stored offset. A consumer outranks a tool. */
const rewoundFor = new WeakMap<StoredOffset, 'consumer' | 'tool'>()

/** Offsets that a consumer got without a leader's confirmation. Each offset is logged only once. */
const unchecked = new WeakSet<StoredOffset>()

/** An offset as a client commits it. `leaderEpoch` is that of the record before it, or -1. */
interface Position {
  readonly offset: number
  readonly leaderEpoch: number
}

/** What a partition's log says about an offset that is about to be committed. */
export interface ValidatedEpoch {
  /** The partition's leader epoch. */
  readonly epoch: number
  /** Whether the log reaches the offset. Null: no leader has answered. */
  readonly isReached: boolean | null
  /** Where the client's leader epoch ends, if a later one has begun and the leader tells. */
  readonly clientEpochEnd?: number
}

/**
 * Returns a promise only if a leader must be asked.
 *
 * @param isConsumer the commit comes from a member or a transaction
 * @param before the offset that the commit will replace; null if that is not known yet
 */
export function validateEpoch(
  histories: Histories,
  id: PartitionId,
  position: Position,
  isConsumer: boolean,
  before: StoredOffset | undefined | null,
): ValidatedEpoch | Promise<ValidatedEpoch> {
  const { offset, leaderEpoch } = position
  const of = (epoch: number | null): ValidatedEpoch | Promise<ValidatedEpoch> => {
    if (epoch === null) return { epoch: histories.epochOf(id), isReached: null }
    if (epoch === NO_HISTORY) return { epoch: histories.epochOf(id), isReached: false }
    const validated = { epoch, isReached: true }
    if (leaderEpoch < 0 || leaderEpoch >= epoch) return validated
    const withEnd = (end: number | null): ValidatedEpoch => ({
      ...validated,
      clientEpochEnd: end ?? Infinity,
    })
    const known = histories.recallEndOf(id, leaderEpoch)
    if (known !== undefined) return withEnd(known)
    return histories.isSilent(id) ? validated : histories.endOf(id, leaderEpoch).then(withEnd)
  }
  const orAskAgain = (epoch: number | null): ValidatedEpoch | Promise<ValidatedEpoch> =>
    epoch === null &&
    (lacksEpoch(position, isConsumer, before) ||
      isEpochInDoubt(position, before, histories.epochOf(id)))
      ? waitForLeader(histories, id, offset).then(of)
      : of(epoch)
  const told = histories.validateEpoch(id, offset)
  return told instanceof Promise ? told.then(orAskAgain) : orAskAgain(told)
}

/**
 * A new offset with an earlier epoch may have been read before a cut, or its client may repeat a stale
 * epoch, as @platformatic/kafka does. One with a later epoch shows that this node's metadata is behind.
 * To guess would rewind a group that has lost nothing.
 */
function isEpochInDoubt(
  { offset, leaderEpoch }: Position,
  before: StoredOffset | undefined | null,
  currentEpoch: number,
): boolean {
  if (leaderEpoch < 0 || offset === before?.offset) return false
  const epochBefore = before === null ? NO_HISTORY : before?.historyEpoch
  return epochBefore !== undefined && Math.max(leaderEpoch, epochBefore) !== currentEpoch
}

/** True if {@link historyEpochOf} has no epoch to go by unless a leader answers. */
function lacksEpoch(
  { offset, leaderEpoch }: Position,
  isConsumer: boolean,
  before: StoredOffset | undefined | null,
): boolean {
  if (leaderEpoch >= 0) return false
  return before?.historyEpoch === undefined || (!isConsumer && offset !== before.offset)
}

/**
 * Chooses the history epoch of a commit. Too early an epoch may repeat records, but too late a one
 * hides them. So an offset that may have been read before a cut gets an epoch from that time.
 *
 * @param isConsumer the commit comes from a member or a transaction
 * @param before the offset that the commit replaces
 */
export function historyEpochOf(
  position: Position,
  validated: ValidatedEpoch | undefined,
  isConsumer: boolean,
  before: StoredOffset | undefined,
): number {
  if (validated === undefined || position.offset <= 0) return NO_HISTORY
  const epochBefore = before?.historyEpoch ?? NO_HISTORY
  // Anybody else may have set the offset beyond the end on purpose.
  const hasRead = isConsumer || position.leaderEpoch >= 0
  if (before !== undefined && isOfSameHistory(position, validated, hasRead, before))
    return epochBefore
  if (validated.isReached === true) return validated.epoch
  if (!hasRead) return NO_HISTORY
  if (validated.isReached === null) {
    // A leader is often silent just before its partition loses records, and just after.
    // Only a client that has read the record before its offset knows an epoch.
    if (epochBefore === NO_HISTORY)
      return position.leaderEpoch < 0 ? NO_HISTORY : Math.max(position.leaderEpoch, validated.epoch)
    const claimed =
      position.leaderEpoch < 0 ? Infinity : Math.max(position.leaderEpoch, epochBefore)
    return Math.min(claimed, validated.epoch)
  }
  // The client has read what the log lacks. Only a change of the leader epoch can explain that.
  const readIn = epochBefore === NO_HISTORY ? position.leaderEpoch : epochBefore
  return readIn < validated.epoch ? Math.max(readIn, NO_HISTORY) : NO_HISTORY
}

/** True if nothing shows that the client has read a record of a later epoch than `before` has. */
function isOfSameHistory(
  { offset, leaderEpoch }: Position,
  { isReached, clientEpochEnd = Infinity }: ValidatedEpoch,
  hasRead: boolean,
  before: StoredOffset,
): boolean {
  if (before.historyEpoch === undefined || leaderEpoch > before.historyEpoch) return false
  const told = rewoundFor.get(before)
  const mayHaveReadAgain =
    isReached !== false && (hasRead ? told === 'consumer' : told !== undefined)
  if (offset === before.offset) return leaderEpoch >= 0 || !mayHaveReadAgain
  // Some clients repeat one epoch with all later offsets, so it counts only if `before` is cut.
  return !mayHaveReadAgain && leaderEpoch === before.historyEpoch && clientEpochEnd < before.offset
}

/** A stored offset that an OffsetFetch is about to return. */
export interface Claim extends TopicPartition {
  readonly stored: StoredOffset
}

/**
 * Finds the offsets that lie beyond the end of their history, and resolves with those ends by
 * `partitionName`. The stored offsets stay until the group commits again.
 *
 * @param mayConsume the caller may go on to read from these offsets. It gets null, and must ask again,
 *   if no leader tells about an offset that it cannot check by its own leader epoch (KIP-320), for up
 *   to {@link LEADER_WAIT_MS}.
 */
export async function findCuts(
  { histories, telemetry }: GroupOptions,
  groupId: string,
  claims: readonly Claim[],
  mayConsume: boolean,
): Promise<Map<string, number> | null> {
  const cuts = new Map<string, number>()
  const lost: Claim[] = []
  const overdue: Claim[] = []
  const verdicts = claims.map(async (claim) => {
    const { topicId, offset, leaderEpoch, historyEpoch = NO_HISTORY } = claim.stored
    const id = { topicId, partition: claim.partition }
    // A leader that has lost power stays in the metadata for a while, so for a consumer, always ask it.
    if (!mayConsume && histories.epochOf(id) <= historyEpoch) return true
    const known = mayConsume ? undefined : histories.recallEndOf(id, historyEpoch)
    const end = known ?? (await histories.endOf(id, historyEpoch))
    if (end === null) {
      if (!mayConsume || leaderEpoch >= 0) return true
      if (histories.silenceMsOf(id) < LEADER_WAIT_MS) return false
      overdue.push(claim)
      return true
    }
    if (end >= offset) return true
    cuts.set(partitionName(claim), end)
    lost.push(claim)
    return true
  })
  if (!(await Promise.all(verdicts)).every(Boolean)) return null

  const news = lost
    .filter(({ stored }) => !rewoundFor.has(stored))
    .map(
      (one) => `${partitionName(one)} from ${one.stored.offset} to ${cuts.get(partitionName(one))}`,
    )
  for (const { stored } of lost) {
    if (mayConsume || !rewoundFor.has(stored))
      rewoundFor.set(stored, mayConsume ? 'consumer' : 'tool')
  }
  if (news.length > 0) {
    const message = `The group '${groupId}' has read records that ${news.length} partitions have lost since. It goes back to where their logs were cut: ${news.slice(0, 10).join(', ')}`
    telemetry.log('warn', 'group.offset_rewound', message, { group: groupId })
  }
  const names = overdue
    .filter(({ stored }) => !unchecked.has(stored))
    .map((one) => partitionName(one))
  for (const { stored } of overdue) unchecked.add(stored)
  if (names.length > 0) {
    const message = `The group '${groupId}' gets its stored offsets of ${names.length} partitions unchecked, because no leader has answered for ${LEADER_WAIT_MS} ms: ${names.slice(0, 10).join(', ')}`
    telemetry.log('warn', 'group.offset_unchecked', message, { group: groupId })
  }
  return cuts
}
