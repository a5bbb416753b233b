/**
 * Limits the cardinality of the group metrics. If a coordinator has too many groups, a scrape
 * reports the active ones first, and among those the ones with the highest lag.
 */
import { shareKeyOf } from '#kafka/coordinator-records/share-state'
import {
  consumedTopic,
  consumedTopics,
  groupSummaries,
  groupSummary,
} from '#broker/coordinators/groups'
import type { ConsumedTopic, GroupSummary } from '#broker/coordinators/groups'
import type { StoredShareState } from '#broker/coordinators/share-state'
import type { Broker } from '../../services.ts'
import { CardinalityLimiter } from '../cardinality-limiter.ts'
import { committedPositions, shareGroupPosition, storedShareStates } from './positions.ts'
import type { GroupPartitionOffset } from './positions.ts'

/**
 * A group without members counts as active for this long after its last commit, because lag alerts
 * matter most when the consumers have just crashed.
 */
const RECENTLY_ACTIVE_MS = 3_600_000
const RANK_WITH_MEMBERS = Number.MAX_SAFE_INTEGER

/**
 * One cardinality limiter for each family of group metrics. A limiter ranks its items, and reports
 * the series of only the highest-ranked ones.
 */
export interface GroupLimiters {
  /** For committed offsets and lag. An item is a group's offsets in one topic. */
  readonly offsets: CardinalityLimiter<ConsumedTopic>
  /** For member counts. An item is a group. */
  readonly members: CardinalityLimiter<GroupSummary>
  /** For the lag ("backlog") of share groups. An item is a share-partition. */
  readonly backlogs: CardinalityLimiter<StoredShareState>
}

/** Returns the lag, or 0 if it is unknown. */
type LagOf = (position: GroupPartitionOffset) => number

export function createGroupLimiters(broker: Broker, lagOf: LagOf): GroupLimiters {
  const { groups } = broker
  const members = new CardinalityLimiter<GroupSummary>(broker, 'members', {
    all: () => groupSummaries(groups),
    refresh: ({ groupId }) => groupSummary(groups, groupId),
    seriesCountOf: () => 1,
    labelTextOf: ({ groupId }) => groupId,
    rankOf: ({ memberCount }) => [memberCount, 0],
  })
  return {
    offsets: createOffsetLimiter(broker, lagOf),
    members,
    backlogs: createShareLagLimiter(broker, lagOf),
  }
}

function createOffsetLimiter(broker: Broker, lagOf: LagOf): GroupLimiters['offsets'] {
  const { groups } = broker
  return new CardinalityLimiter<ConsumedTopic>(broker, 'offsets', {
    all: () => consumedTopics(groups),
    refresh: ({ groupId, topic }) => consumedTopic(groups, groupId, topic),
    // An offset and a lag for each partition, and their sums.
    seriesCountOf: ({ offsets }) => 2 * offsets.size + 2,
    labelTextOf: ({ groupId, topic }) => groupId + topic,
    rankOf(groupTopic) {
      let [lastCommitMs, lag] = [0, 0]
      for (const { commitTimestampMs } of groupTopic.offsets.values()) {
        lastCommitMs = Math.max(lastCommitMs, commitTimestampMs)
      }
      for (const position of committedPositions(groupTopic, broker.image())) lag += lagOf(position)
      const hasMembers = (groupSummary(groups, groupTopic.groupId)?.memberCount ?? 0) > 0
      return [hasMembers ? RANK_WITH_MEMBERS : recencyRank(broker, lastCommitMs), lag]
    },
  })
}

function createShareLagLimiter(broker: Broker, lagOf: LagOf): GroupLimiters['backlogs'] {
  return new CardinalityLimiter<StoredShareState>(broker, 'backlogs', {
    all: () => storedShareStates(broker),
    refresh({ key }) {
      const shareKey = shareKeyOf(key)
      // Undefined if this node no longer leads the key's partition of `__share_group_state` (its
      // "shard"), or cannot confirm that it does.
      return broker.shareCoordinator.shardStateIfConfirmedLeader(shareKey)?.stored.get(shareKey)
    },
    seriesCountOf: () => 1,
    labelTextOf: ({ key }) => key.groupId + (broker.image().topics.byId(key.topicId)?.name ?? ''),
    rankOf(shareState) {
      const position = shareGroupPosition(shareState, broker.image())
      const lastActiveMs = Math.max(shareState.lastWriteMs, shareState.value.createTimestamp)
      return [recencyRank(broker, lastActiveMs), position === null ? 0 : lagOf(position)]
    },
  })
}

/**
 * Ranks by recent activity, which takes precedence over lag, because abandoned groups have the
 * highest lag. All recently active groups get the same rank.
 */
function recencyRank({ io }: Broker, lastActiveMs: number): number {
  return io.clock.wallMs() - lastActiveMs < RECENTLY_ACTIVE_MS
    ? RANK_WITH_MEMBERS - 1
    : lastActiveMs
}

/**
 * Yields the positions (committed offset per partition) of the groups that scrapes report. Null
 * values only let the caller yield to the event loop.
 */
export function* reportedGroupOffsets(
  broker: Broker,
  limiters: GroupLimiters,
): Generator<GroupPartitionOffset | null> {
  yield* limiters.offsets.flatMap((groupTopic) => committedPositions(groupTopic, broker.image()))
  yield* limiters.backlogs.flatMap((shareState) => [shareGroupPosition(shareState, broker.image())])
}
