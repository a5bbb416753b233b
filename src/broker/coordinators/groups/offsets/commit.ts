/**
 * OffsetCommit and TxnOffsetCommit. Rules: KIP-447; kafka.server.KafkaApis,
 * org.apache.kafka.coordinator.group.OffsetMetadataManager.
 */
import { INT64_MAX, partitionKey } from '#foundation/base'
import { Yielder } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import { offsetCommitRecord } from '#kafka/coordinator-records'
import { errorCodes, OffsetCommitApi } from '#kafka/protocol'
import type { OffsetCommitRequest, TxnOffsetCommitRequest } from '#kafka/protocol'
import { hasPartition } from '../../runtime/index.ts'
import type { RecordsProducer, RequestId, TopicsView } from '../../runtime/index.ts'
import { findGroup } from '../kind.ts'
import type { CallContext, GroupCoordinator, GroupStep } from '../kind.ts'
import { routed } from '../request.ts'
import { historyEpochOf, validateEpoch } from './history.ts'
import type { ValidatedEpoch } from './history.ts'
import { awaitsFetch, checkReplacedPositions } from './stale-members.ts'
import type { StoredOffset } from './stored.ts'

/** From this version on, a missing group is GROUP_ID_NOT_FOUND instead of ILLEGAL_GENERATION. */
const GROUP_ID_NOT_FOUND_SINCE = 9
/** From this version on, OffsetCommit names topics by id (KIP-848). */
const TOPIC_IDS_SINCE = 10
/** From this version on, TxnOffsetCommit does (KIP-1319). */
const TXN_TOPIC_IDS_SINCE = 6

export type OffsetCommit = Decoded<typeof OffsetCommitRequest>
type TxnOffsetCommit = Decoded<typeof TxnOffsetCommitRequest>
type Topic = OffsetCommit['topics'][number]

/** By {@link keyOf}. */
type ValidatedEpochs = ReadonlyMap<string, ValidatedEpoch>

/** `refusal` is the error from the topic lookup, or 0. */
type CommittingPartition = Topic['partitions'][number] & { readonly refusal: number }

/** Both name and id are filled in if this node knows the topic. */
interface CommittingTopic extends Omit<Topic, 'partitions'> {
  readonly partitions: readonly CommittingPartition[]
}

/** The response of both APIs. */
export type CommitAnswer = ReturnType<typeof failedCommit>

interface Committing {
  readonly call: Omit<OffsetCommit, 'topics'>
  readonly topics: readonly CommittingTopic[]
  /** Null unless the request is a TxnOffsetCommit. */
  readonly producer: RecordsProducer | null
  readonly apiVersion: number
  /** A non-member commits for topics that are being restored, which no member can be reading. */
  readonly isRestore?: boolean
  readonly validatedEpochs?: ValidatedEpochs | undefined
}

export const offsetCommit = routed(
  OffsetCommitApi,
  async (groups, call, { apiVersion, scheduler }) => {
    const isMember = call.generationIdOrMemberEpoch >= 0
    const validatedEpochs = prepare(groups, call, apiVersion >= TOPIC_IDS_SINCE, isMember)
    if (!(validatedEpochs instanceof Promise))
      return commit(groups, call, apiVersion, null, validatedEpochs)
    const known = await validatedEpochs
    const store = (): Promise<CommitAnswer> => commit(groups, call, apiVersion, null, known)
    // One response of a leader ends the wait of hundreds of commits. Together they would block the
    // event loop, and with it the replication that each of them then waits for.
    return scheduler === undefined ? store() : new Yielder(scheduler).runAfterYield(store)
  },
)

/** The part of a TxnOffsetCommit that may wait, and so comes before its verification. */
export function lookUpTxnOffsetEpochs(
  groups: GroupCoordinator,
  call: TxnOffsetCommit,
  { apiVersion }: CallContext,
): ValidatedEpochs | Promise<ValidatedEpochs> {
  return prepare(groups, call, apiVersion >= TXN_TOPIC_IDS_SINCE, true)
}

/** Appends the offsets before it returns, so the caller's verification is still valid then. */
export function txnOffsetCommit(
  groups: GroupCoordinator,
  call: TxnOffsetCommit,
  { apiVersion }: CallContext,
  validatedEpochs?: ValidatedEpochs,
): Promise<CommitAnswer> {
  const { producerId, producerEpoch } = call
  // The version of OffsetCommit that names topics in the same way and has the same errors.
  const likeVersion = apiVersion >= TXN_TOPIC_IDS_SINCE ? TOPIC_IDS_SINCE : 8
  const producer = { producerId, producerEpoch }
  return commit(groups, { ...call, retentionTimeMs: -1 }, likeVersion, producer, validatedEpochs)
}

/**
 * Asks the partitions' logs about the new offsets and, for a consumer, about those that they replace.
 * Returns a promise only if that takes time.
 */
function prepare(
  groups: GroupCoordinator,
  call: Pick<OffsetCommit, 'groupId' | 'topics'>,
  isById: boolean,
  isConsumer: boolean,
): ValidatedEpochs | Promise<ValidatedEpochs> {
  const known = groups.options.topics()
  const topics = call.topics.map((topic) => lookUp(known, topic, isById))
  const checking = isConsumer ? checkReplacedPositions(groups, call.groupId, topics) : null
  const validatedEpochs = validateEpochs(groups, call.groupId, topics, isConsumer)
  return checking === null
    ? validatedEpochs
    : Promise.all([validatedEpochs, checking]).then(([all]) => all)
}

function validateEpochs(
  groups: GroupCoordinator,
  groupId: string,
  topics: readonly CommittingTopic[],
  isConsumer: boolean,
): ValidatedEpochs | Promise<ValidatedEpochs> {
  const validatedEpochs = new Map<string, ValidatedEpoch>()
  const questions: Array<Promise<unknown>> = []
  const state = groups.shardStateIfConfirmedLeader(groupId)
  for (const { name, topicId, partitions } of topics) {
    for (const one of partitions) {
      if (one.refusal !== 0) continue
      const id = { topicId, partition: one.partitionIndex }
      const before = state && state.offsets.committed.get(groupId)?.get(name)?.get(id.partition)
      const validated = validateEpoch(
        groups.options.histories,
        id,
        positionOf(one),
        isConsumer,
        before,
      )
      const note = (known: ValidatedEpoch) => validatedEpochs.set(keyOf(topicId, one), known)
      if (validated instanceof Promise) questions.push(validated.then(note))
      else note(validated)
    }
  }
  return questions.length === 0
    ? validatedEpochs
    : Promise.all(questions).then(() => validatedEpochs)
}

/** A request may name a partition twice, with different offsets. */
function keyOf(topicId: string, one: CommittingPartition): string {
  return `${partitionKey(topicId, one.partitionIndex)}@${one.committedOffset}/${one.committedLeaderEpoch}`
}

function positionOf({ committedOffset, committedLeaderEpoch }: CommittingPartition) {
  return { offset: committedOffset, leaderEpoch: committedLeaderEpoch }
}

async function commit(
  groups: GroupCoordinator,
  call: OffsetCommit,
  apiVersion: number,
  producer: RecordsProducer | null,
  validatedEpochs: ValidatedEpochs | undefined,
): Promise<CommitAnswer> {
  const known = groups.options.topics()
  const topics = call.topics.map((topic) => lookUp(known, topic, apiVersion >= TOPIC_IDS_SINCE))
  const hasAny = topics.some(({ partitions }) => partitions.some(({ refusal }) => refusal === 0))
  if (!hasAny) return failedCommit(topics, 0)
  const isRestore =
    producer === null &&
    call.generationIdOrMemberEpoch < 0 &&
    topics.every(({ name }) => groups.options.isRestoring?.(name) === true)
  const outcome = await groups.handle<CommitAnswer>(
    call.groupId,
    (step, id) =>
      onCommit(step, id, { call, topics, producer, apiVersion, isRestore, validatedEpochs }),
    // A transaction could end while its offsets wait for the shard.
    producer === null ? undefined : 0,
  )
  return outcome.ok ? outcome.response : failedCommit(topics, outcome.errorCode)
}

function lookUp(topics: TopicsView, topic: Topic, isById: boolean): CommittingTopic {
  const known = isById ? topics.byId(topic.topicId) : topics.byName(topic.name)
  const { UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION } = errorCodes
  const unknown = isById && known === undefined ? UNKNOWN_TOPIC_ID : UNKNOWN_TOPIC_OR_PARTITION
  return {
    name: known?.name ?? topic.name,
    topicId: known?.id ?? topic.topicId,
    partitions: topic.partitions.map((partition) => ({
      ...partition,
      refusal: hasPartition(known, partition.partitionIndex) ? 0 : unknown,
    })),
  }
}

/** Unlike the API's refusal, this leaves each partition the error of its lookup. */
function failedCommit(topics: readonly CommittingTopic[], errorCode: number) {
  return {
    topics: topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map(({ partitionIndex, refusal }) => ({
        partitionIndex,
        errorCode: refusal || errorCode,
      })),
    })),
  }
}

export function onCommit(step: GroupStep, id: RequestId<CommitAnswer>, event: Committing): void {
  const errorCode = checkCommitter(step, event) || checkAnonymousProducer(step, event)
  step.producer = event.producer
  const isConsumer = event.call.generationIdOrMemberEpoch >= 0 || event.producer !== null
  const topics = event.topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map((partition) => {
      const { partitionIndex } = partition
      const refusal =
        partition.refusal || errorCode || checkOffset(partition) || checkMetadata(step, partition)
      if (refusal !== 0) return { partitionIndex, errorCode: refusal }
      const expireTimestampMs =
        event.call.retentionTimeMs === -1 ? -1 : step.nowMs + event.call.retentionTimeMs
      const position = positionOf(partition)
      const before = replacedBy(step, event, name, partitionIndex)
      const committed = {
        offset: position.offset,
        leaderEpoch: position.leaderEpoch,
        metadata: partition.committedMetadata ?? '',
        commitTimestampMs: step.nowMs,
        expireTimestampMs,
        topicId,
        historyEpoch: historyEpochOf(
          position,
          event.validatedEpochs?.get(keyOf(topicId, partition)),
          isConsumer,
          before?.topicId === topicId ? before : undefined,
        ),
      }
      step.append(offsetCommitRecord(event.call.groupId, name, partitionIndex, committed))
      step.count('offset commits')
      return { partitionIndex, errorCode: 0 }
    }),
  }))
  // If every partition was refused, nothing is written and there is no commit to wait for.
  if (step.records.length === 0) step.answer(id, { topics })
  else step.answerWhenCommitted(id, { topics })
}

/** The offset that a commit replaces: the earlier one of its transaction, or else the committed one. */
function replacedBy(
  { state }: GroupStep,
  { call, producer }: Committing,
  topic: string,
  partition: number,
): StoredOffset | undefined {
  const { committed, pending } = state.offsets
  const find = (groups: typeof committed | undefined) =>
    groups?.get(call.groupId)?.get(topic)?.get(partition)
  return (producer && find(pending.get(producer.producerId))) ?? find(committed)
}

/** An offset beyond ±2^53 was rounded when it was decoded, so OffsetFetch would return another one. Only the two ends of int64 stay exact. */
function checkOffset({ committedOffset }: CommittingPartition): number {
  const isExact = Number.isSafeInteger(committedOffset) || Math.abs(committedOffset) === INT64_MAX
  return isExact ? 0 : errorCodes.OFFSET_OUT_OF_RANGE
}

function checkMetadata(step: GroupStep, { committedMetadata }: CommittingPartition): number {
  const length = committedMetadata?.length ?? 0
  return length > step.config.offsetMetadataLengthMax ? errorCodes.OFFSET_METADATA_TOO_LARGE : 0
}

/** A producer need not name its consumer, so the removal of that member alone does not fence it. */
function checkAnonymousProducer(step: GroupStep, event: Committing): number {
  if (event.producer === null || event.call.generationIdOrMemberEpoch >= 0) return 0
  const offsets = step.state.offsets.committed.get(event.call.groupId)
  const isStale = event.topics.some(({ name, partitions }) =>
    partitions.some(({ partitionIndex }) => awaitsFetch(offsets?.get(name)?.get(partitionIndex))),
  )
  return isStale ? errorCodes.UNKNOWN_MEMBER_ID : 0
}

/** Returns 0 if the caller may commit, otherwise an error code. */
function checkCommitter(step: GroupStep, event: Committing): number {
  const { call, topics, apiVersion } = event
  const group = findGroup(step, call.groupId)
  if (group !== null) {
    const errorCode = group.checkCommit({
      ...call,
      topics,
      apiVersion,
      isTransactional: event.producer !== null,
    })
    return event.isRestore === true && errorCode === errorCodes.UNKNOWN_MEMBER_ID ? 0 : errorCode
  }
  // A client that only stores offsets creates the group with its first commit.
  if (call.generationIdOrMemberEpoch < 0) return 0
  return apiVersion >= GROUP_ID_NOT_FOUND_SINCE
    ? errorCodes.GROUP_ID_NOT_FOUND
    : errorCodes.ILLEGAL_GENERATION
}
