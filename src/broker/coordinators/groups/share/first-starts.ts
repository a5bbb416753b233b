/**
 * Chooses a share group's start offset in each partition that is new to the group. The start is
 * chosen when a member subscribes, and is stored in one batch with the subscription, so a failover
 * cannot move it forward. Apache Kafka chooses the start at the first fetch, and with `latest`
 * skips the records that are produced until then.
 */
import { INT64_MAX } from '#foundation/base'
import { NO_HISTORY } from '#kafka/coordinator-records'
import { shareOffsetReset } from '#kafka/metadata'
import type { GroupCoordinator, GroupOptions } from '../kind.ts'
import type { FirstStart } from './records.ts'
import { nameOf, unlisted } from './state-partitions.ts'
import type { SharePartition } from './state-partitions.ts'
import { findShareGroup, ShareGroup } from './stored.ts'
import { GroupTask } from './task-driver.ts'

/** By `nameOf`. */
export type Ends = ReadonlyMap<string, FirstStart>

const AT_ZERO: FirstStart = { offset: 0, leaderEpoch: NO_HISTORY }
const AS_THE_LEADER_FINDS: FirstStart = { offset: -1, leaderEpoch: NO_HISTORY }

export function startsAtLatest({ config }: Pick<GroupOptions, 'config'>, groupId: string): boolean {
  return shareOffsetReset(config.settingsOf(groupId)).to === 'latest'
}

/** Before a subscription of a group at `latest`: where the partitions end that are new to it. */
export async function endsOfNew(
  groups: GroupCoordinator,
  groupId: string,
  topics: readonly string[],
): Promise<Ends> {
  const outcome = await groups.handle<SharePartition[]>(groupId, (step, request) => {
    const { statePartitions, subscribed } =
      findShareGroup(step.state, groupId) ?? new ShareGroup(groupId)
    const added = new Set(topics.filter((name) => !subscribed.has(name)))
    step.answer(request, unlisted(step, statePartitions, added))
  })
  const ends = await new GroupTask(groups, groupId).callEach(
    outcome.ok ? outcome.response : [],
    async (place) => [nameOf(place), await endOf(groups.options, place)] as const,
  )
  return new Map(ends)
}

/** If the leader does not answer, its successor can tell where the log ended when it took over. */
async function endOf(options: GroupOptions, place: SharePartition): Promise<FirstStart> {
  const leaderEpoch = options.histories.epochOf(place)
  const end = await options.endOffsetOf(place.topic, place.partition)
  return { offset: end < 0 ? INT64_MAX : end, leaderEpoch }
}

/**
 * @param ends null unless the group starts at `latest`
 * @returns undefined if a state sync must find the end
 */
export function firstStartOf(group: ShareGroup, place: SharePartition, ends: Ends | null) {
  // A partition that appears under a running subscription has only records that came after it.
  if (group.subscribed.has(place.topic)) return AT_ZERO
  return ends === null ? AS_THE_LEADER_FINDS : ends.get(nameOf(place))
}

/**
 * The offset that a first start has come to. Null while no leader tells: a member that got the
 * partition before then could miss records.
 */
export async function offsetOf(
  options: GroupOptions,
  groupId: string,
  place: SharePartition,
  stored: FirstStart | undefined,
): Promise<number | null> {
  if (stored === undefined && !startsAtLatest(options, groupId)) return -1
  const { offset, leaderEpoch } = stored ?? (await endOf(options, place))
  if (offset <= 0) return offset
  const end = leaderEpoch < 0 ? Infinity : await options.histories.endOf(place, leaderEpoch)
  if (end === null) return null
  if (Math.min(offset, end) < INT64_MAX) return Math.min(offset, end)
  // The topic was being restored, which no epoch marks.
  const now = await options.endOffsetOf(place.topic, place.partition)
  return now < 0 ? null : now
}
