/**
 * Makes running consumers fetch their offsets again after a partition has lost records. Consumers
 * keep their positions in memory, so they never ask for the offsets that `history.ts` rewinds,
 * and their next commit would overwrite the stored offset that reveals the loss.
 *
 * When a committed offset turns out to lie beyond the point where the log was truncated (the
 * "cut"), the coordinator removes the group's members, as if their sessions had expired. A
 * rebalance would not be enough: members commit during a rebalance, and keep their positions in the
 * partitions that stay with them. After UNKNOWN_MEMBER_ID every client drops its positions, joins
 * again and fetches the offsets.
 */
import { partitionName } from '#foundation/base'
import { NO_HISTORY } from '#kafka/coordinator-records'
import type { Histories, TopicsView } from '../../runtime/index.ts'
import { findGroup } from '../kind.ts'
import type { GroupCoordinator, GroupStep } from '../kind.ts'
import type { Claim } from './history.ts'
import type { StoredOffset } from './stored.ts'

/**
 * The offsets beyond a cut that have been dealt with. `awaited`: members were removed, and nobody has
 * fetched the offset since.
 */
const handled = new WeakMap<StoredOffset, 'awaited' | 'done'>()

/** By a group's offsets: the metadata for which all were checked. Each cut comes with new metadata. */
const checkedFor = new WeakMap<object, TopicsView>()

/**
 * Call it before a member joins or sends a heartbeat. Returns a promise only if there is something to
 * wait for.
 */
export function checkAllPositions(groups: GroupCoordinator, groupId: string): Promise<void> | null {
  const offsets = groups.shardStateIfConfirmedLeader(groupId)?.offsets.committed.get(groupId)
  const topics = groups.options.topics()
  if (offsets === undefined || checkedFor.get(offsets) === topics) return null
  // The group's other members need not wait for the same answers.
  checkedFor.set(offsets, topics)
  const claims = [...offsets].flatMap(([topic, partitions]) =>
    Array.from(partitions, ([partition, stored]) => ({ topic, partition, stored })),
  )
  const checking = check(groups, groupId, claims)
  return (
    checking &&
    checking.then((isComplete) => {
      if (!isComplete) checkedFor.delete(offsets)
    })
  )
}

interface CommittedTopic {
  readonly name: string
  readonly partitions: ReadonlyArray<{ readonly partitionIndex: number }>
}

/** Like {@link checkAllPositions}, for the offsets that a consumer is about to replace. */
export function checkReplacedPositions(
  groups: GroupCoordinator,
  groupId: string,
  topics: readonly CommittedTopic[],
): Promise<unknown> | null {
  const checkIn = (state: GroupStep['state']): Promise<boolean> | null => {
    const offsets = state.offsets.committed.get(groupId)
    const claims: Claim[] = []
    for (const { name: topic, partitions } of topics) {
      for (const { partitionIndex: partition } of partitions) {
        const stored = offsets?.get(topic)?.get(partition)
        if (stored !== undefined) claims.push({ topic, partition, stored })
      }
    }
    return check(groups, groupId, claims)
  }
  const state = groups.shardStateIfConfirmedLeader(groupId)
  if (state !== null) return checkIn(state)
  // The shard may be loading, as after a power cut.
  return groups
    .handle<GroupStep['state']>(groupId, (step, id) => step.answer(id, step.state))
    .then((outcome) => (outcome.ok ? checkIn(outcome.response) : null))
}

/** True if only a member from before the cut can be committing in place of this offset. */
export function awaitsFetch(stored: StoredOffset | undefined): boolean {
  return stored !== undefined && handled.get(stored) === 'awaited'
}

/** A consumer has been given these offsets, or the cuts in their place. */
export function noteFetched(claims: readonly Claim[]): void {
  for (const { stored } of claims) if (awaitsFetch(stored)) handled.set(stored, 'done')
}

/** Resolves with false if a leader has not answered, or the members could not be removed. */
function check(
  groups: GroupCoordinator,
  groupId: string,
  claims: readonly Claim[],
): Promise<boolean> | null {
  const { histories } = groups.options
  const doubtful = claims.filter(
    (claim) => !handled.has(claim.stored) && mayBeCut(histories, claim),
  )
  if (doubtful.length === 0) return null
  const ends = doubtful.map(({ partition, stored: { topicId, historyEpoch = NO_HISTORY } }) =>
    histories.endOf({ topicId, partition }, historyEpoch),
  )
  return Promise.all(ends).then(async (found) => {
    const cut = doubtful.filter(({ stored }, index) => (found[index] ?? Infinity) < stored.offset)
    if (cut.length > 0) {
      await groups.handle<null>(groupId, (step, id) => {
        removeStaleMembers(step, groupId, cut)
        step.answer(id, null)
      })
    }
    return !found.includes(null) && cut.every(({ stored }) => handled.has(stored))
  })
}

/** False if no election has happened since the commit, or the leader has said that none did harm. */
function mayBeCut(histories: Histories, { partition, stored }: Claim): boolean {
  const { topicId, historyEpoch, offset } = stored
  const id = { topicId, partition }
  if (historyEpoch === undefined || histories.epochOf(id) <= historyEpoch) return false
  return (histories.recallEndOf(id, historyEpoch) ?? -1) < offset
}

function removeStaleMembers(step: GroupStep, groupId: string, cut: readonly Claim[]): void {
  const group = findGroup(step, groupId)
  const fresh = cut.filter(({ stored }) => !handled.has(stored))
  const read = group?.isEmpty === false ? fresh.filter((it) => group.isSubscribedTo(it.topic)) : []
  const [first] = read
  if (first !== undefined) {
    group?.removeMembers?.(`${partitionName(first)} has lost records that the group has read`)
  }
  step.afterAppend((_next, errorCode) => {
    if (errorCode !== 0) return
    for (const { stored } of fresh) handled.set(stored, 'done')
    for (const { stored } of read) handled.set(stored, 'awaited')
  })
}
