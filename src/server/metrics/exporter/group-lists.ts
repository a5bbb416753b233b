/**
 * Limits the cardinality of the group metrics. If a coordinator has too many groups, a scrape
 * reports the active ones first, and among those the ones with the highest lag.
 */
import {
  consumedTopic,
  consumedTopics,
  groupSummary,
  groupSummaries,
} from '../../../coordinators/groups/index.ts'
import type { ConsumedTopic, GroupSummary } from '../../../coordinators/groups/index.ts'
import { shareKeyOf } from '../../../coordinators/share-state/index.ts'
import type { StoredShareState } from '../../../coordinators/share-state/index.ts'
import type { Broker } from '../../services.ts'
import { CardinalityLimiter } from '../cardinality-limiter.ts'
import { committedPositions, shareGroupPosition, storedShareStates } from './positions.ts'
import type { GroupPosition } from './positions.ts'

/**
 * A group without members counts as active for this long after its last commit, because lag alerts
 * matter most when the consumers have just crashed.
 */
const RECENTLY_ACTIVE_MS = 3_600_000
const RANK_WITH_MEMBERS = Number.MAX_SAFE_INTEGER

export interface GroupLists {
  readonly offsets: CardinalityLimiter<ConsumedTopic>
  readonly members: CardinalityLimiter<GroupSummary>
  readonly backlogs: CardinalityLimiter<StoredShareState>
}

/** Returns the lag, or 0 if it is unknown. */
type LagOf = (position: GroupPosition) => number

export function createGroupLists(broker: Broker, lagOf: LagOf): GroupLists {
  const { groups } = broker
  const members = new CardinalityLimiter<GroupSummary>(broker, 'members', {
    all: () => groupSummaries(groups),
    refresh: ({ groupId }) => groupSummary(groups, groupId),
    seriesCountOf: () => 1,
    labelTextOf: ({ groupId }) => groupId,
    rankOf: ({ memberCount }) => [memberCount, 0],
  })
  return { offsets: offsetList(broker, lagOf), members, backlogs: backlogList(broker, lagOf) }
}

function offsetList(broker: Broker, lagOf: LagOf): GroupLists['offsets'] {
  const { groups } = broker
  return new CardinalityLimiter<ConsumedTopic>(broker, 'offsets', {
    all: () => consumedTopics(groups),
    refresh: ({ groupId, topic }) => consumedTopic(groups, groupId, topic),
    // An offset and a lag for each partition, and their sums.
    seriesCountOf: ({ offsets }) => 2 * offsets.size + 2,
    labelTextOf: ({ groupId, topic }) => groupId + topic,
    rankOf(consumed) {
      let [committedMs, lag] = [0, 0]
      for (const { commitTimestampMs } of consumed.offsets.values()) {
        committedMs = Math.max(committedMs, commitTimestampMs)
      }
      for (const position of committedPositions(consumed, broker.image())) lag += lagOf(position)
      const hasMembers = (groupSummary(groups, consumed.groupId)?.memberCount ?? 0) > 0
      return [hasMembers ? RANK_WITH_MEMBERS : recencyRank(broker, committedMs), lag]
    },
  })
}

function backlogList(broker: Broker, lagOf: LagOf): GroupLists['backlogs'] {
  return new CardinalityLimiter<StoredShareState>(broker, 'backlogs', {
    all: () => storedShareStates(broker),
    refresh({ key }) {
      const name = shareKeyOf(key)
      return broker.shareCoordinator.confirmedShardStateOf(name)?.stored.get(name)
    },
    seriesCountOf: () => 1,
    labelTextOf: ({ key }) => key.groupId + (broker.image().topics.byId(key.topicId)?.name ?? ''),
    rankOf(stored) {
      const position = shareGroupPosition(stored, broker.image())
      const usedMs = Math.max(stored.usedMs, stored.value.createTimestamp)
      return [recencyRank(broker, usedMs), position === null ? 0 : lagOf(position)]
    },
  })
}

/**
 * Ranks by recent activity, which takes precedence over lag, because abandoned groups have the
 * highest lag. All recently active groups get the same rank.
 */
function recencyRank({ io }: Broker, usedMs: number): number {
  return io.clock.wallMs() - usedMs < RECENTLY_ACTIVE_MS ? RANK_WITH_MEMBERS - 1 : usedMs
}

/**
 * Yields the positions of the groups that scrapes report. Null values only let the caller yield to
 * the event loop.
 */
export function* reportedPositions(
  broker: Broker,
  lists: GroupLists,
): Generator<GroupPosition | null> {
  yield* lists.offsets.flatMap((consumed) => committedPositions(consumed, broker.image()))
  yield* lists.backlogs.flatMap((stored) => [shareGroupPosition(stored, broker.image())])
}
