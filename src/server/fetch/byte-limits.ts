import type { FetchOutcome, FetchSpec, FetchTarget } from '../../replication/index.ts'
import type { ResponseMemory } from '../admission/response-memory.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { READ_COMMITTED } from './request.ts'
import type { Request } from './request.ts'

/** Read limit per partition. Even cached bytes must be copied, which blocks the event loop. */
const PARTITION_BYTES_MAX = 8 * 1024 * 1024

/** Shares the bytes that a request, its quota and the node's memory allow among its partitions. */
export class ByteLimits {
  /** A partition with records has given none, because memory was short. */
  isCutShort = false
  readBytes = 0
  readonly #broker: Broker
  readonly #memory: ResponseMemory
  readonly #bytesMax: number
  readonly #isReadCommitted: boolean
  /** The last read got less memory than it wanted. */
  #lacksRoom = false

  constructor(broker: Broker, request: Request, { memory, quotaBytesMax }: RequestContext) {
    const { fetchBytesMax } = broker.settings
    this.#broker = broker
    this.#memory = memory
    this.#bytesMax = Math.min(request.maxBytes, fetchBytesMax, quotaBytesMax ?? Infinity)
    this.#isReadCommitted = request.isolationLevel === READ_COMMITTED
  }

  /** Says how to read the next partition, and reserves memory for that if it may have records. */
  specFor(target: FetchTarget, mayHaveRecords: boolean): FetchSpec {
    const leftBytes = mayHaveRecords ? this.#bytesMax - this.readBytes : 0
    const wantedBytes = Math.max(
      0,
      Math.min(target.partitionMaxBytes, leftBytes, PARTITION_BYTES_MAX),
    )
    const roomBytes = mayHaveRecords ? this.#memory.reserve(wantedBytes) : 0
    this.#lacksRoom = roomBytes < wantedBytes
    return {
      offset: target.fetchOffset,
      maxBytes: Math.min(wantedBytes, roomBytes),
      // KIP-74: the first partition that has records gives at least one batch, whatever its size.
      minOneBatch: this.readBytes === 0,
      firstBatchBytesMax: roomBytes,
      readCommitted: this.#isReadCommitted,
      currentLeaderEpoch: target.currentLeaderEpoch,
      lastFetchedEpoch: target.lastFetchedEpoch,
      buffers: this.#broker.buffers,
      cache: this.#broker.readCache,
    }
  }

  /** Counts what the read has brought, and gives its records to the response's memory. */
  take({ records }: FetchOutcome, hadRecords: boolean): void {
    this.#memory.hold(records)
    this.readBytes += records.length
    this.isCutShort ||= this.#lacksRoom && hadRecords && records.length === 0
  }

  /** Frees the records, and begins again. */
  reset(): void {
    this.#memory.drop()
    this.readBytes = 0
    this.isCutShort = false
  }
}
