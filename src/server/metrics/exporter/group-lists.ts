/** Which groups a scrape shows if their coordinator has too many: those in use, and among them the ones most behind. */
import {
  consumedTopic,
  consumedTopics,
  countedGroup,
  groupCensus,
} from '../../../coordinators/groups/index.ts'
import type { ConsumedTopic, CountedGroup } from '../../../coordinators/groups/index.ts'
import { shareKeyOf } from '../../../coordinators/share-state/index.ts'
import type { StoredShare } from '../../../coordinators/share-state/index.ts'
import type { Broker } from '../../services.ts'
import { Shortlist } from '../shortlist.ts'
import { positionsIn, queuePosition, storedShares } from './positions.ts'
import type { Position } from './positions.ts'

/** A group whose consumers have just crashed is the one that alerts are for. */
const IN_USE_MS = 3_600_000
const HAS_MEMBERS = Number.MAX_SAFE_INTEGER

export interface GroupLists {
  readonly offsets: Shortlist<ConsumedTopic>
  readonly members: Shortlist<CountedGroup>
  readonly backlogs: Shortlist<StoredShare>
}

/** 0 if it is not known. */
type LagOf = (position: Position) => number

export function groupLists(broker: Broker, lagOf: LagOf): GroupLists {
  const { groups } = broker
  const members = new Shortlist<CountedGroup>(broker, 'members', {
    all: () => groupCensus(groups),
    again: ({ groupId }) => countedGroup(groups, groupId),
    seriesOf: () => 1,
    namesOf: ({ groupId }) => groupId,
    rankOf: ({ memberCount }) => [memberCount, 0],
  })
  return { offsets: offsetList(broker, lagOf), members, backlogs: backlogList(broker, lagOf) }
}

function offsetList(broker: Broker, lagOf: LagOf): GroupLists['offsets'] {
  const { groups } = broker
  return new Shortlist<ConsumedTopic>(broker, 'offsets', {
    all: () => consumedTopics(groups),
    again: ({ groupId, topic }) => consumedTopic(groups, groupId, topic),
    // An offset and a lag for each partition, and their sums.
    seriesOf: ({ offsets }) => 2 * offsets.size + 2,
    namesOf: ({ groupId, topic }) => groupId + topic,
    rankOf(consumed) {
      let [committedMs, lag] = [0, 0]
      for (const { commitTimestampMs } of consumed.offsets.values()) {
        committedMs = Math.max(committedMs, commitTimestampMs)
      }
      for (const position of positionsIn(consumed, broker.image())) lag += lagOf(position)
      const hasMembers = (countedGroup(groups, consumed.groupId)?.memberCount ?? 0) > 0
      return [hasMembers ? HAS_MEMBERS : rankOfUse(broker, committedMs), lag]
    },
  })
}

function backlogList(broker: Broker, lagOf: LagOf): GroupLists['backlogs'] {
  return new Shortlist<StoredShare>(broker, 'backlogs', {
    all: () => storedShares(broker),
    again({ key }) {
      const name = shareKeyOf(key)
      return broker.shareCoordinator.stateBeyondDoubt(name)?.stored.get(name)
    },
    seriesOf: () => 1,
    namesOf: ({ key }) => key.groupId + (broker.image().topics.byId(key.topicId)?.name ?? ''),
    rankOf(stored) {
      const position = queuePosition(stored, broker.image())
      const usedMs = Math.max(stored.usedMs, stored.value.createTimestamp)
      return [rankOfUse(broker, usedMs), position === null ? 0 : lagOf(position)]
    },
  })
}

/** Abandoned groups have the largest lag of all, so use counts first. Those in use are equal. */
function rankOfUse({ io }: Broker, usedMs: number): number {
  return io.clock.wallMs() - usedMs < IN_USE_MS ? HAS_MEMBERS - 1 : usedMs
}

/** The positions of the groups on the lists. Null for a step of work without one. */
export function* listedPositions(broker: Broker, lists: GroupLists): Generator<Position | null> {
  yield* lists.offsets.flatMap((consumed) => positionsIn(consumed, broker.image()))
  yield* lists.backlogs.flatMap((stored) => [queuePosition(stored, broker.image())])
}
