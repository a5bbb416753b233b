/**
 * Request coalescing: identical requests share one response, for example when all clients ask for
 * metadata after a restart.
 *
 * A request may use a response only if the handler began to build it after the request arrived. The
 * request therefore never sees older state than it would have seen alone, and the cache needs no
 * invalidation.
 */
import { present } from '../../base/index.ts'
import type { RequestFrame } from '../../protocol/index.ts'
import type { Session } from '../../security/index.ts'

/** A lookup compares the request with every entry, so there are only a few. */
const ENTRIES_MAX = 16
/** Every response begins with its length and its correlation id. */
const LENGTH_BYTES = 4
const PREFIX_BYTES = 8

/** All that a response depends on, besides the state of the node. */
export interface RequestKey {
  /** The API, its version, and whatever of the session can change the response. */
  readonly key: string
  readonly body: Buffer
}

/** @param bodyPosition where the body begins in the frame */
export function requestKeyOf(
  { api, version, body }: RequestFrame,
  bodyPosition: number,
  { listenerName, principal, clientHost }: Session,
  hasAuthorizer: boolean,
): RequestKey {
  const identity = hasAuthorizer ? [principal, clientHost] : []
  return {
    key: JSON.stringify([api.key, version, listenerName, ...identity]),
    body: body.buffer.subarray(bodyPosition, body.end),
  }
}

export interface BuiltResponse {
  readonly message: unknown
  /** The encoded response. Nobody may write to it. */
  readonly frame: readonly Buffer[]
}

/** The same response for another request. Only its length and correlation id are new bytes. */
export function withCorrelationId(frame: readonly Buffer[], correlationId: number): Buffer[] {
  const first = present(frame[0], 'A frame has bytes')
  const prefix = Buffer.from(first.subarray(0, PREFIX_BYTES))
  prefix.writeInt32BE(correlationId, LENGTH_BYTES)
  return [prefix, first.subarray(PREFIX_BYTES), ...frame.slice(1)]
}

interface CacheEntry {
  readonly requestKey: RequestKey
  /** The number of the last request that had arrived when the building began. */
  readonly lastSequence: number
  readonly sizeBytes: number
  readonly response: Promise<BuiltResponse>
}

export class SharedResponses {
  readonly #sizeBytesMax: number
  /** Oldest first. */
  #entries: CacheEntry[] = []
  #lastSequence = 0
  #inFlightCount = 0

  /** @param sizeBytesMax for the responses that are kept. The newest is kept at any size. */
  constructor(sizeBytesMax: number) {
    this.#sizeBytesMax = sizeBytesMax
  }

  /** Returns the number of a request that has arrived. Call {@link endRequest} when it has ended. */
  beginRequest(): number {
    this.#inFlightCount += 1
    return ++this.#lastSequence
  }

  /** Clears the cache when the last request that could use it has ended. */
  endRequest(): void {
    if (--this.#inFlightCount === 0) this.#entries = []
  }

  /** A response that the request may use. It may still be being built. */
  find(sequence: number, { key, body }: RequestKey): Promise<BuiltResponse> | undefined {
    return this.#entries.findLast(
      ({ lastSequence, requestKey }) =>
        sequence <= lastSequence && requestKey.key === key && requestKey.body.equals(body),
    )?.response
  }

  /** Calls `build`, and offers its response to the requests that have arrived so far. */
  build(
    requestKey: RequestKey,
    sizeBytes: number,
    build: () => Promise<BuiltResponse>,
  ): Promise<BuiltResponse> {
    const newest = { requestKey, sizeBytes, lastSequence: this.#lastSequence, response: build() }
    let totalBytes = sizeBytes
    const older = this.#entries.slice(1 - ENTRIES_MAX).toReversed()
    const retained = older.filter((entry) => (totalBytes += entry.sizeBytes) <= this.#sizeBytesMax)
    this.#entries = [...retained.toReversed(), newest]
    return newest.response
  }
}
