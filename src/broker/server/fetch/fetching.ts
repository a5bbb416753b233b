/**
 * Runs a Fetch: reads its partitions in order, waits if they have fewer than `minBytes` (as a
 * delayed fetch does in Kafka's purgatory), and then rereads those that have changed. Usually only
 * that wait allocates a promise.
 */
import { Yielder } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { awaitMinBytes } from '#broker/replication'
import type { FetchWaiters, FetchOutcome } from '#broker/replication'
import { READ_COMMITTED } from './request.ts'
import { buildFetchResponse } from './response.ts'
import type { Response } from './response.ts'
import { PartitionRead } from './state.ts'
import type { FetchState } from './state.ts'

type FetchResult = Response | Promise<Response>

/**
 * An empty read costs about as much as reading the clock, so we check whether to yield to the event
 * loop only once per this many empty reads.
 */
const EMPTY_READS_PER_YIELD_CHECK = 16

/** Reads the partitions from `startIndex` on, and then responds or waits. */
export function readPartitionsFrom(fetch: FetchState, startIndex: number): FetchResult {
  const { reads, strategy, yielder } = fetch
  for (let index = startIndex, emptyCount = 0; index < reads.length; index++) {
    const read = reads[index] as PartitionRead
    if (fetch.context.memory.isConnectionClosed) return emptyResponse(fetch)
    // Skip a partition that was read before the wait and has not changed since.
    if (read.partition !== null) continue
    const shouldCheckYield = emptyCount % EMPTY_READS_PER_YIELD_CHECK === 0
    if (shouldCheckYield && !yielder.hasTimeLeft())
      return yielder.yield().then(() => readPartitionsFrom(fetch, index))
    const partitionOrError = strategy.findPartition(fetch, read.params)
    const outcome =
      partitionOrError instanceof Promise
        ? partitionOrError.then((opened) => strategy.read(fetch, read, opened))
        : strategy.read(fetch, read, partitionOrError)
    if (outcome instanceof Promise) {
      return outcome.then(
        (result) => storeOutcome(fetch, index, result) ?? readPartitionsFrom(fetch, index + 1),
      )
    }
    const retry = storeOutcome(fetch, index, outcome)
    if (retry !== null) return retry
    emptyCount = outcome.records.length > 0 ? 0 : emptyCount + 1
  }
  return fetch.hasWaited ? buildFetchResponse(fetch) : respondOrWait(fetch)
}

/**
 * Stores the outcome of a read and returns null. If the first batch did not fit in memory, waits
 * for the memory instead and resumes reading at this partition.
 */
function storeOutcome(
  fetch: FetchState,
  index: number,
  outcome: FetchOutcome,
): Promise<Response> | null {
  const { memory } = fetch.context
  const read = fetch.reads[index] as PartitionRead
  if (outcome.oversizedBatchBytes !== undefined) {
    fetch.reads[index] = new PartitionRead(read.params)
    return memory
      .reserveFirstBatch(outcome.oversizedBatchBytes)
      .then(() => readPartitionsFrom(fetch, index))
  }
  read.outcome = outcome
  memory.holdRecords(outcome.records)
  fetch.readBytes += outcome.records.length
  return null
}

function respondOrWait(fetch: FetchState): FetchResult {
  const { broker, request, context, reads, strategy, readBytes } = fetch
  // If this broker has just become the leader of a partition, its high watermark may not have
  // reached the start of the new epoch yet (KIP-207). `highWatermarkCatchUp` is the wait for that.
  if (reads.some(({ highWatermarkCatchUp }) => highWatermarkCatchUp !== null)) {
    // Wait for all such partitions concurrently, so that their fsyncs overlap.
    const highWatermarkWaits = reads.flatMap(
      ({ highWatermarkCatchUp }) => highWatermarkCatchUp ?? [],
    )
    dropRecords(fetch)
    return Promise.all(highWatermarkWaits).then(() => readAgain(fetch))
  }
  if (!shouldWait(fetch)) return buildFetchResponse(fetch)
  const { sessionPartitions } = fetch.fetchContext
  const waiterLists: FetchWaiters[] = sessionPartitions === null ? [] : [sessionPartitions.waiters]
  // Records may have been appended during the disk reads, before this fetch registered as a waiter.
  let hasNewData = sessionPartitions?.hasChanged === true
  for (const { partition, waiters, endOffsetAtRead } of reads) {
    hasNewData ||= partition?.isUsable === true && strategy.hasNewData(partition, endOffsetAtRead)
    if (waiters !== null) waiterLists.push(waiters)
  }
  dropRecords(fetch)
  fetch.hasWaited = true
  if (hasNewData) return readAgain(fetch)
  const isReadCommitted = request.isolationLevel === READ_COMMITTED
  const threshold = { minBytes: request.minBytes - readBytes, isReadCommitted }
  const delayedFetch = awaitMinBytes(
    broker.io.clock,
    waiterLists,
    threshold,
    strategy.waitMs(fetch),
    context.onDisconnect,
  )
  return delayedFetch.then((isStillConnected) =>
    isStillConnected ? readAgainWhenScheduled(fetch) : emptyResponse(fetch),
  )
}

/**
 * One append wakes all delayed fetches of a partition. They are spread over several event loop
 * iterations, so that the next append need not wait for all of them.
 */
function readAgainWhenScheduled(fetch: FetchState): FetchResult {
  const { scheduler } = fetch.context
  if (scheduler.hasTimeLeft()) return readAgain(fetch)
  // Read synchronously in the callback, so that the scheduler sees the time used before it resumes
  // the next fetch.
  const read = async (): Promise<Response> => readAgain(fetch)
  return new Promise((resolve) => scheduler.wait(() => resolve(read())))
}

/**
 * True if the fetch should be delayed. False if it has enough records, if a size or memory limit
 * allows no more, or if it must return an error, a diverging epoch or a preferred replica at once.
 */
function shouldWait({ request, fetchContext, reads, readBytes }: FetchState): boolean {
  if (request.maxWaitMs <= 0 || readBytes >= request.minBytes) return false
  let hasExistingPartition = (fetchContext.sessionPartitions?.caughtUpCount ?? 0) > 0
  for (const { outcome, preferredReplica, wasLimitedByMemory } of reads) {
    const { errorCode } = outcome
    // As in Kafka, an unknown partition does not end the wait: the client asks for it in every
    // fetch until it has newer metadata.
    if (errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) continue
    if (errorCode === errorCodes.UNKNOWN_TOPIC_ID) continue
    hasExistingPartition = true
    // A new leader's high watermark may catch up during the wait.
    if (errorCode === errorCodes.OFFSET_NOT_AVAILABLE) continue
    if (errorCode !== 0 || outcome.divergingEpoch !== null || preferredReplica >= 0) return false
    if (outcome.hasMore || (wasLimitedByMemory && readBytes > 0 && outcome.records.length === 0))
      return false
  }
  return hasExistingPartition
}

/**
 * Frees the records read so far, so that they hold no memory during the wait: `maxWaitMs` can be
 * weeks. They are read again after the wait.
 */
function dropRecords(fetch: FetchState): void {
  if (fetch.readBytes > 0) resetReads(fetch, ({ outcome }) => outcome.records.length > 0)
  fetch.readBytes = 0
  fetch.context.memory.releaseAndRecycle()
}

function readAgain(fetch: FetchState): FetchResult {
  const { broker, context, strategy } = fetch
  const { sessionPartitions } = fetch.fetchContext
  // A new metadata image may change leaders or ACLs, so all partitions must then be read again.
  const isNewImage = fetch.image !== broker.image()
  fetch.image = broker.image()
  fetch.yielder = new Yielder(context.scheduler)
  sessionPartitions?.recordDelayedFetchRead(context.session, broker.io.clock.monotonicMs())
  if (sessionPartitions === null)
    resetReads(fetch, (read) => isNewImage || !strategy.isUpToDate(fetch, read))
  else
    fetch.reads = sessionPartitions.takeDirtyPartitions().map((params) => new PartitionRead(params))
  return readPartitionsFrom(fetch, 0)
}

/** Discards the stale reads, so that their partitions are read again. */
function resetReads(fetch: FetchState, isStale: (read: PartitionRead) => boolean): void {
  fetch.reads = fetch.reads.map((read) => (isStale(read) ? new PartitionRead(read.params) : read))
}

/** The placeholder response for a client that has disconnected. */
function emptyResponse({ fetchContext }: FetchState): Response {
  return { sessionId: fetchContext.sessionId, responses: [] }
}
