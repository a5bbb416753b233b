/** Reads a replica's log for a fetch, and detects where the fetcher's log diverges from it. */
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import type { CachedReadOptions, PartitionLog, ReadResult } from '#storage/log'
import type { LocalReplica } from '../local-replica.ts'
import { orderAbortedTransactions } from './aborted-list.ts'

type ReadOptionKeys =
  | 'maxBytes'
  | 'neededNowBytes'
  | 'minOneBatch'
  | 'firstBatchBytesMax'
  | 'buffers'
  | 'cache'

/**
 * The parameters for reading one partition. With `neededNowBytes`, the fetcher needs only that many
 * bytes, and the rest of `maxBytes` is read-ahead for the cache.
 */
export interface FetchSpec extends Pick<CachedReadOptions, ReadOptionKeys> {
  readonly offset: number
  readonly readCommitted: boolean
  /** The fetcher's leader epoch (KIP-320); -1 skips the check. */
  readonly currentLeaderEpoch: number
  /** The epoch of the fetcher's last batch, to detect divergence (KIP-595); -1 skips the check. */
  readonly lastFetchedEpoch: number
}

/** The result of reading one partition. */
export interface FetchOutcome {
  readonly errorCode: number
  readonly records: Buffer
  /** True if the byte limits ended the read before the last available record. */
  readonly hasMore: boolean
  /** The size of a first batch that was too large to be read. */
  readonly oversizedBatchBytes?: number | undefined
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStart: number
  readonly abortedTransactions: ReadonlyArray<{ producerId: number; firstOffset: number }> | null
  /** Where the fetcher's log diverges from this one (KIP-595); null if they agree. */
  readonly divergingEpoch: { readonly epoch: number; readonly endOffset: number } | null
}

const EMPTY = Buffer.alloc(0)

/**
 * Reads the records from `spec.offset` up to `offsetEndMax` (exclusive).
 *
 * @param isConsumer enables the cache's read-ahead and, for read_committed, the list of aborted
 *   transactions
 */
export function readReplica(
  replica: LocalReplica,
  spec: FetchSpec,
  offsetEndMax: number,
  isConsumer: boolean,
): FetchOutcome | Promise<FetchOutcome> {
  try {
    const { log } = replica
    const options = {
      maxBytes: spec.maxBytes,
      neededNowBytes: spec.neededNowBytes,
      offsetEndMax,
      minOneBatch: spec.minOneBatch,
      firstBatchBytesMax: spec.firstBatchBytesMax,
      abortedTransactions: isConsumer && spec.readCommitted,
      expectsRepair: replica.hasPeers,
      isConsumer,
      buffers: spec.buffers,
      cache: spec.cache,
    }
    const result = log.read(spec.offset, options)
    if (result instanceof Promise) {
      return result.then(
        (asyncResult) => finishAsyncRead(replica, asyncResult, offsetEndMax, isConsumer),
        storageErrorOutcome,
      )
    }
    return toFetchOutcome(replica, result, offsetEndMax)
  } catch (error) {
    return storageErrorOutcome(error)
  }
}

/**
 * Finds where the fetcher's log diverges, from the epoch of its last batch. Returns null if the
 * logs agree, and 'unknown' if this log has not reached that epoch or no longer has it.
 */
export function findDivergingEpoch(
  log: PartitionLog,
  { lastFetchedEpoch, offset }: Pick<FetchSpec, 'lastFetchedEpoch' | 'offset'>,
): FetchOutcome['divergingEpoch'] | 'unknown' {
  if (lastFetchedEpoch < 0) return null
  const { leaderEpoch, endOffset } = log.epochEndOffset(lastFetchedEpoch)
  if (leaderEpoch < 0 || endOffset < 0 || offset < log.logStart) return 'unknown'
  if (leaderEpoch === lastFetchedEpoch && endOffset >= offset) return null
  return { epoch: leaderEpoch, endOffset }
}

/** A successful outcome without records. */
export function emptyFetch(
  replica: LocalReplica,
  divergingEpoch: FetchOutcome['divergingEpoch'] = null,
): FetchOutcome {
  return successOutcome(replica, EMPTY, null, divergingEpoch)
}

/** The outcome for a partition that cannot be read. */
export function failedFetch(errorCode: number): FetchOutcome {
  return {
    errorCode,
    records: EMPTY,
    hasMore: false,
    oversizedBatchBytes: undefined,
    highWatermark: -1,
    lastStableOffset: -1,
    logStart: -1,
    abortedTransactions: null,
    divergingEpoch: null,
  }
}

/** Converts a LogError to KAFKA_STORAGE_ERROR. Any other error is a bug, and is rethrown. */
export function storageErrorOutcome(error: unknown): FetchOutcome {
  if (error instanceof LogError) return failedFetch(errorCodes.KAFKA_STORAGE_ERROR)
  throw error
}

/**
 * Checks the replica again after an asynchronous read. In the meantime its log dir may have failed,
 * or committed records may have been truncated after an unclean election.
 */
function finishAsyncRead(
  replica: LocalReplica,
  result: ReadResult,
  offsetEndMax: number,
  isConsumer: boolean,
): FetchOutcome {
  if (!replica.isUsable) return failedFetch(errorCodes.KAFKA_STORAGE_ERROR)
  if (isConsumer && replica.highWatermark < offsetEndMax) {
    return failedFetch(errorCodes.NOT_LEADER_OR_FOLLOWER)
  }
  return toFetchOutcome(replica, result, offsetEndMax)
}

function toFetchOutcome(
  replica: LocalReplica,
  result: ReadResult,
  offsetEndMax: number,
): FetchOutcome {
  switch (result.kind) {
    case 'batches': {
      const hasMore = result.buffer.length > 0 && result.offsetEnd < offsetEndMax
      const abortedInLog = result.abortedTransactions
      const needsNoReordering = abortedInLog === null || result.isNonTransactional === true
      const aborted = needsNoReordering
        ? abortedInLog
        : orderAbortedTransactions(abortedInLog, result.buffer)
      return successOutcome(
        replica,
        result.buffer,
        aborted,
        null,
        hasMore,
        result.oversizedBatchBytes,
      )
    }
    case 'outOfRange':
      return failedFetch(errorCodes.OFFSET_OUT_OF_RANGE)
    case 'corrupt':
      return failedFetch(errorCodes.CORRUPT_MESSAGE)
  }
}

function successOutcome(
  replica: LocalReplica,
  records: Buffer,
  abortedTransactions: FetchOutcome['abortedTransactions'],
  divergingEpoch: FetchOutcome['divergingEpoch'],
  hasMore = false,
  oversizedBatchBytes?: number,
): FetchOutcome {
  return {
    errorCode: 0,
    records,
    hasMore,
    oversizedBatchBytes,
    highWatermark: replica.highWatermark,
    lastStableOffset: replica.log.lastStableOffset,
    logStart: replica.log.logStart,
    abortedTransactions,
    divergingEpoch,
  }
}
