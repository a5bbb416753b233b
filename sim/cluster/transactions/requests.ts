/** What consumers and administrators ask about transactions. */
import { UNREGISTERED_CONTROLLER_TEXT } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { TRANSACTION_VERSION } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import { offsetEndOf, readRecords, wholeBatches } from '#kafka/records'
import type { RecordView } from '#kafka/records'
import { AbortedFilter } from '../../../src/client/consumer/aborted-filter.ts'
import { Violation } from '../../violation.ts'
import { groupShard, transactionShard } from './router.ts'
import type { Router } from './router.ts'

const READ_COMMITTED = 1
const LATEST = -1
const EARLIEST = -2

type Isolation = 'committed' | 'uncommitted'

export interface CommittedRead {
  /** What a read_committed consumer passes to its application. */
  readonly values: readonly string[]
  /** The consumer's next position. */
  readonly offsetEnd: number
}

/** One fetch. */
export async function fetchCommitted(
  router: Router,
  to: TopicPartition,
  fetchOffset: number,
  limits: { maxBytes?: number; minBytes?: number; maxWaitMs?: number } = {},
): Promise<CommittedRead> {
  const { records, offsetEnd } = await fetchRecords(router, to, fetchOffset, limits)
  return { values: records.map(({ value }) => String(value)), offsetEnd }
}

/** One fetch: the records that a consumer passes to its application, and its next position. */
export async function fetchRecords(
  router: Router,
  to: TopicPartition,
  fetchOffset: number,
  { maxBytes = 1_000_000, minBytes = 1, maxWaitMs = 0, isolationLevel = READ_COMMITTED } = {},
): Promise<{ records: RecordView[]; offsetEnd: number }> {
  const partitions = [{ partition: to.partition, fetchOffset, partitionMaxBytes: maxBytes }]
  const topics = [{ topic: to.topic, partitions }]
  const fetched = await router.send({
    to,
    api: [kafka.FetchRequest, kafka.FetchResponse],
    version: 12,
    request: { maxWaitMs, minBytes, isolationLevel, topics },
    pick: ({ responses }) => responses[0]?.partitions[0],
  })
  expectOneOf('Fetch', fetched.errorCode)
  const bytes = fetched.records ?? Buffer.alloc(0)
  const filter = new AbortedFilter(fetched.abortedTransactions)
  const records: RecordView[] = []
  let offsetEnd = fetchOffset
  for (const header of wholeBatches(bytes)) {
    offsetEnd = offsetEndOf(header)
    if (filter.passes(bytes, header)) records.push(...readRecords(bytes, header))
  }
  return { records, offsetEnd }
}

/** Fetches until nothing more comes. */
export async function readCommitted(
  router: Router,
  from: TopicPartition,
  offset = 0,
): Promise<CommittedRead> {
  const first = await fetchCommitted(router, from, offset)
  if (first.offsetEnd === offset) return first
  const rest = await readCommitted(router, from, first.offsetEnd)
  return { ...rest, values: [...first.values, ...rest.values] }
}

export function startOffset(router: Router, to: TopicPartition): Promise<number> {
  return listOffset(router, to, EARLIEST, 'uncommitted')
}

export function endOffset(
  router: Router,
  to: TopicPartition,
  isolation: Isolation,
): Promise<number> {
  return listOffset(router, to, LATEST, isolation)
}

async function listOffset(
  router: Router,
  to: TopicPartition,
  timestamp: number,
  isolation: Isolation,
): Promise<number> {
  const topics = [{ name: to.topic, partitions: [{ partitionIndex: to.partition, timestamp }] }]
  const { offset } = await router.send({
    to,
    api: [kafka.ListOffsetsRequest, kafka.ListOffsetsResponse],
    version: 7,
    request: {
      replicaId: -1,
      isolationLevel: isolation === 'committed' ? READ_COMMITTED : 0,
      topics,
    },
    pick: (answer) => answer.topics[0]?.partitions[0],
  })
  return offset
}

/** The group's offset; -1 if it has none, 'unstable' while a transaction has a newer one. */
export async function stableOffset(
  router: Router,
  groupId: string,
  of: TopicPartition,
): Promise<number | 'unstable'> {
  const { errorCode, committedOffset } = await router.send({
    to: groupShard(groupId),
    api: [kafka.OffsetFetchRequest, kafka.OffsetFetchResponse],
    version: 7,
    request: {
      groupId,
      topics: [{ name: of.topic, partitionIndexes: [of.partition] }],
      requireStable: true,
    },
    pick: (answer) => (answer.errorCode === 0 ? answer.topics[0]?.partitions[0] : undefined),
  })
  expectOneOf('OffsetFetch', errorCode, kafka.errorCodes.UNSTABLE_OFFSET_COMMIT)
  return errorCode === 0 ? committedOffset : 'unstable'
}

export function describeTransaction(router: Router, transactionalId: string) {
  return router.send({
    to: transactionShard(transactionalId),
    api: [kafka.DescribeTransactionsRequest, kafka.DescribeTransactionsResponse],
    version: 0,
    request: { transactionalIds: [transactionalId] },
    pick: ({ transactionStates }) => transactionStates[0],
  })
}

export async function createTopic(
  router: Router,
  name: string,
  numPartitions: number,
  settings: Readonly<Record<string, string>>,
  replicationFactor = -1,
): Promise<void> {
  const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value }))
  const { errorCode } = await router.send({
    to: null,
    api: [kafka.CreateTopicsRequest, kafka.CreateTopicsResponse],
    version: 7,
    request: {
      topics: [{ name, numPartitions, replicationFactor, assignments: [], configs }],
      timeoutMs: 5_000,
    },
    pick: ({ topics }) => topics[0],
  })
  expectOneOf('CreateTopics', errorCode, kafka.errorCodes.TOPIC_ALREADY_EXISTS)
}

/** Raises `transaction.version` to 2. */
export async function upgradeToTv2(router: Router): Promise<void> {
  const { errorCode } = await router.send({
    to: null,
    api: [kafka.UpdateFeaturesRequest, kafka.UpdateFeaturesResponse],
    version: 2,
    request: {
      timeoutMs: 5_000,
      featureUpdates: [{ feature: TRANSACTION_VERSION, maxVersionLevel: 2 }],
    },
    pick: (answer) =>
      answer.errorMessage?.includes(UNREGISTERED_CONTROLLER_TEXT) === true ? undefined : answer,
  })
  expectOneOf('UpdateFeatures', errorCode)
}

/** Throws {@link Violation} unless the code is 0 or one of `allowed`. */
export function expectOneOf(request: string, errorCode: number, ...allowed: number[]): void {
  if (errorCode === 0 || allowed.includes(errorCode)) return
  throw new Violation('unclear error', `${request} was answered with ${kafka.errorName(errorCode)}`)
}
