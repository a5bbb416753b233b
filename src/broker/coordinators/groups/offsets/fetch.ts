/**
 * OffsetFetch. Rules: kafka.server.KafkaApis;
 * org.apache.kafka.coordinator.group.OffsetMetadataManager (`fetchOffsets`, `fetchAllOffsets`).
 */
import { partitionName, ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Decoded, Draft } from '#kafka/codec'
import { errorCodes, OffsetFetchApi } from '#kafka/protocol'
import type { OffsetFetchRequest, OffsetFetchResponse } from '#kafka/protocol'
import type { TopicsView } from '../../runtime/index.ts'
import { findGroup } from '../kind.ts'
import type { GroupCoordinator, GroupStep } from '../kind.ts'
import { routed } from '../request.ts'
import { findCuts } from './history.ts'
import type { Claim } from './history.ts'
import { noteFetched } from './stale-members.ts'
import { isOffsetOf } from './stored.ts'
import type { StoredOffset } from './stored.ts'

/** From this version on, the response has a top-level error code. */
const TOP_ERROR_SINCE = 2
/** From this version on, clients know UNSTABLE_OFFSET_COMMIT (KIP-447). */
const UNSTABLE_SINCE = 7
/** From this version on a request may ask for several groups. */
const GROUPS_SINCE = 8
/** From this version on topics are named by id (KIP-848). */
const TOPIC_IDS_SINCE = 10
/**
 * librdkafka's "ask for the committed offset". It keeps the offset that comes with
 * UNSTABLE_OFFSET_COMMIT if its assignment has changed since it asked. Apache Kafka's -1 then makes
 * it start at `auto.offset.reset`, and so skip or repeat records.
 */
const ASK_AGAIN_OFFSET = -1000

export type OffsetFetch = Decoded<typeof OffsetFetchRequest>

/** One group of an OffsetFetch. Versions before 8 ask for one only. */
interface FetchedGroup {
  readonly groupId: string
  /** From version 9 on, a member of a consumer group says who it is. */
  readonly memberId?: string | null
  readonly memberEpoch?: number
  /** null: every topic that has an offset. */
  readonly topics: readonly FetchedTopic[] | null
}

interface FetchedTopic {
  readonly name: string
  /** All zero in versions before 10. */
  readonly topicId: Uuid
  readonly partitionIndexes: readonly number[]
  /** The error from the topic lookup, or 0. */
  readonly refusal: number
}

/** The result for one group, in the form of version 8 and later. */
export type FetchedGroupAnswer = NonNullable<Draft<typeof OffsetFetchResponse>['groups']>[number]
type FetchedTopicAnswer = FetchedGroupAnswer['topics'][number]
type FetchedPartitionAnswer = FetchedTopicAnswer['partitions'][number]

export const offsetFetch = routed(OffsetFetchApi, async (groups, call, { apiVersion }) => {
  const asked = fetchedGroups(call, apiVersion, groups.options.topics())
  const answers = await Promise.all(
    asked.map((group) => fetchGroup(groups, group, call.requireStable, apiVersion)),
  )
  if (apiVersion >= GROUPS_SINCE) return { groups: answers }
  const { errorCode = 0, topics = [] } = answers[0] ?? {}
  if (errorCode !== 0 && apiVersion < TOP_ERROR_SINCE) return OffsetFetchApi.refuse(call, errorCode)
  return { topics: topics.map(({ name = '', partitions }) => ({ name, partitions })), errorCode }
})

/**
 * Returns the groups of an OffsetFetch in the same form for all versions. An unknown topic id is an
 * error, but an unknown topic name is not.
 */
function fetchedGroups(call: OffsetFetch, apiVersion: number, lookup: TopicsView): FetchedGroup[] {
  if (apiVersion < GROUPS_SINCE) {
    const { groupId, topics } = call
    const byName = topics?.map((topic) => ({ ...topic, topicId: ZERO_UUID, refusal: 0 })) ?? null
    return [{ groupId, topics: byName }]
  }
  const isById = apiVersion >= TOPIC_IDS_SINCE
  return call.groups.map(({ topics, ...caller }) => ({
    ...caller,
    topics:
      topics?.map((topic) => {
        const known = isById ? lookup.byId(topic.topicId) : undefined
        const isUnknown = isById && known === undefined
        const refusal = isUnknown ? errorCodes.UNKNOWN_TOPIC_ID : 0
        return { ...topic, name: known?.name ?? topic.name, refusal }
      }) ?? null,
  }))
}

async function fetchGroup(
  groups: GroupCoordinator,
  group: FetchedGroup,
  requireStable: boolean,
  apiVersion: number,
): Promise<FetchedGroupAnswer> {
  const { groupId } = group
  const claims: Claim[] = []
  const outcome = await groups.handle<FetchedTopicAnswer[] | number>(groupId, (step, id) =>
    step.answerWhenCommitted(
      id,
      checkFetcher(step, group) || fetchOffsets(step, group, requireStable, claims),
    ),
  )
  if (!outcome.ok) {
    // Consumers before 3.9 do not retry after COORDINATOR_NOT_AVAILABLE
    // (org.apache.kafka.coordinator.group.GroupCoordinatorService, `handleOffsetFetchException`).
    const isUnknown = outcome.errorCode === errorCodes.COORDINATOR_NOT_AVAILABLE
    return unavailable(
      group,
      isUnknown ? errorCodes.NOT_COORDINATOR : outcome.errorCode,
      apiVersion,
    )
  }
  let topics = outcome.response
  if (typeof topics === 'number') return { groupId, topics: [], errorCode: topics }
  if (claims.length > 0) {
    // Consumers name their partitions. A tool that lists all offsets gets them during an outage too.
    const cuts = await findCuts(groups.options, groupId, claims, group.topics !== null)
    if (cuts === null)
      return unavailable(group, errorCodes.COORDINATOR_LOAD_IN_PROGRESS, apiVersion)
    if (group.topics !== null) noteFetched(claims)
    if (cuts.size > 0) topics = topics.map((topic) => rewound(topic, cuts))
  }
  if (group.topics !== null || apiVersion < TOPIC_IDS_SINCE) return { groupId, topics }
  const known = groups.options.topics()
  // A topic whose id is unknown cannot be named.
  const withIds = topics.flatMap((topic) => {
    const topicId = known.byName(topic.name ?? '')?.id
    return topicId === undefined ? [] : [{ ...topic, topicId }]
  })
  return { groupId, topics: withIds }
}

/**
 * The response while the coordinator is elsewhere or not ready. Apache Kafka lists no partitions in
 * it, after which a librdkafka consumer can stay in its group and never read
 * (confluentinc/librdkafka#5586). librdkafka does ask again for a partition with
 * UNSTABLE_OFFSET_COMMIT, and still looks for the new coordinator. Other clients go by the group's
 * error.
 */
function unavailable(
  { groupId, topics }: FetchedGroup,
  errorCode: number,
  apiVersion: number,
): FetchedGroupAnswer {
  const isRetriable =
    errorCode === errorCodes.NOT_COORDINATOR ||
    errorCode === errorCodes.COORDINATOR_LOAD_IN_PROGRESS
  const asked = isRetriable && apiVersion >= UNSTABLE_SINCE ? (topics ?? []) : []
  const listed = asked.map(({ name, topicId, partitionIndexes }) => ({
    name,
    topicId,
    partitions: partitionIndexes.map(unstable),
  }))
  return { groupId, topics: listed, errorCode }
}

/** The leader epoch is left out: it is that of a record which the log has lost. */
function rewound(topic: FetchedTopicAnswer, cuts: ReadonlyMap<string, number>): FetchedTopicAnswer {
  const partitions = topic.partitions.map((one) => {
    const cut = cuts.get(partitionName(topic.name ?? '', one.partitionIndex))
    return cut === undefined ? one : { ...one, committedOffset: cut, committedLeaderEpoch: -1 }
  })
  return { ...topic, partitions }
}

/** Returns 0 if the caller may fetch, otherwise an error code. */
function checkFetcher(
  step: GroupStep,
  { groupId, memberId, memberEpoch = -1 }: FetchedGroup,
): number {
  const isAnonymous = !memberId && memberEpoch < 0
  return isAnonymous
    ? 0
    : (findGroup(step, groupId)?.checkFetch?.(memberId ?? '', memberEpoch) ?? 0)
}

/**
 * A group or partition without an offset is no error: consumers then begin where
 * `auto.offset.reset` says. An offset of a deleted topic counts as none, because its tombstone may
 * have been lost or refused.
 *
 * @param claims gets the offsets of the answer that have a history epoch
 */
export function fetchOffsets(
  { state, topics: known }: GroupStep,
  { groupId, topics }: FetchedGroup,
  requireStable: boolean,
  claims: Claim[] = [],
): FetchedTopicAnswer[] {
  const offsets = state.offsets.committed.get(groupId)
  // With `requireStable`, an open transaction makes the client retry. Without it, the client gets
  // the last committed offset.
  const isUnstable = (topic: string, partition: number): boolean =>
    requireStable && state.offsets.isPending(groupId, topic, partition)
  const found = (topic: string, partition: number, stored: StoredOffset) => {
    if (stored.historyEpoch !== undefined) claims.push({ topic, partition, stored })
    return answerOf(partition, stored)
  }
  if (topics === null) {
    return [...(offsets ?? [])].flatMap(([name, all]) => {
      const topic = known.byName(name)
      const partitions = [...all]
        .filter(([, stored]) => isOffsetOf(topic, stored))
        .map(([partition, stored]) =>
          isUnstable(name, partition) ? unstable(partition) : found(name, partition, stored),
        )
      return partitions.length === 0 ? [] : [{ name, topicId: ZERO_UUID, partitions }]
    })
  }
  return topics.map(({ name, topicId, partitionIndexes, refusal }) => ({
    name,
    topicId,
    partitions: partitionIndexes.map((partition) => {
      if (refusal !== 0) return missing(partition, refusal)
      if (isUnstable(name, partition)) return unstable(partition)
      const stored = offsets?.get(name)?.get(partition)
      const isOfThisTopic = stored !== undefined && isOffsetOf(known.byName(name), stored)
      return isOfThisTopic ? found(name, partition, stored) : missing(partition, 0)
    }),
  }))
}

function answerOf(partitionIndex: number, stored: StoredOffset): FetchedPartitionAnswer {
  const { offset: committedOffset, leaderEpoch: committedLeaderEpoch, metadata } = stored
  return { partitionIndex, committedOffset, committedLeaderEpoch, metadata, errorCode: 0 }
}

function missing(partitionIndex: number, errorCode: number): FetchedPartitionAnswer {
  return { partitionIndex, committedOffset: -1, metadata: '', errorCode }
}

function unstable(partitionIndex: number): FetchedPartitionAnswer {
  const errorCode = errorCodes.UNSTABLE_OFFSET_COMMIT
  return { partitionIndex, committedOffset: ASK_AGAIN_OFFSET, metadata: '', errorCode }
}
