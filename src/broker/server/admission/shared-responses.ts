/**
 * Request coalescing: identical requests share one response, for example when all clients ask for
 * metadata after a restart.
 *
 * A request may use a response only if the handler began to build it after the request arrived. The
 * request therefore never sees older state than it would have seen alone, and the cache needs no
 * invalidation.
 */
import { present } from '#foundation/base'
import type { RequestFrame } from '#kafka/protocol'
import type { Session } from '#kafka/security'

/** Kept small, because a lookup compares the request with every entry. */
const ENTRIES_MAX = 16
/** Every response frame begins with a prefix: its length, followed by its correlation id. */
const LENGTH_BYTES = 4
const PREFIX_BYTES = 8

/** All that a response depends on, besides the state of the node. */
export interface RequestKey {
  /** The API key, the API version, and the session attributes that can affect the response. */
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
  /** The encoded response. Its buffers are shared, and must not be modified. */
  readonly frame: readonly Buffer[]
}

/**
 * Returns the same response for another request. Only the length and the correlation id are copied;
 * all other bytes are shared.
 */
export function withCorrelationId(frame: readonly Buffer[], correlationId: number): Buffer[] {
  const first = present(frame[0], 'A response frame has at least one buffer')
  const prefix = Buffer.from(first.subarray(0, PREFIX_BYTES))
  prefix.writeInt32BE(correlationId, LENGTH_BYTES)
  return [prefix, first.subarray(PREFIX_BYTES), ...frame.slice(1)]
}

interface CacheEntry {
  readonly requestKey: RequestKey
  /**
   * The sequence number of the last request that had arrived when the handler began to build the
   * response.
   */
  readonly lastSequence: number
  readonly sizeBytes: number
  readonly response: Promise<BuiltResponse>
}

export class RequestCoalescer {
  readonly #sizeBytesMax: number
  /** Oldest first. */
  #entries: CacheEntry[] = []
  #lastSequence = 0
  #inFlightCount = 0

  /**
   * @param sizeBytesMax limits the cached responses. The newest response is cached whatever its
   *   size.
   */
  constructor(sizeBytesMax: number) {
    this.#sizeBytesMax = sizeBytesMax
  }

  /**
   * Assigns a sequence number to a new request. Call {@link endRequest} when the request completes.
   */
  beginRequest(): number {
    this.#inFlightCount += 1
    return ++this.#lastSequence
  }

  /** Clears the cache when the last request that could use it has ended. */
  endRequest(): void {
    if (--this.#inFlightCount === 0) this.#entries = []
  }

  /** Returns a cached or in-progress response that is recent enough for the request. */
  find(sequence: number, { key, body }: RequestKey): Promise<BuiltResponse> | undefined {
    return this.#entries.findLast(
      ({ lastSequence, requestKey }) =>
        sequence <= lastSequence && requestKey.key === key && requestKey.body.equals(body),
    )?.response
  }

  /** Calls `build`, and caches its response for the identical requests that have arrived so far. */
  build(
    requestKey: RequestKey,
    sizeBytes: number,
    build: () => Promise<BuiltResponse>,
  ): Promise<BuiltResponse> {
    const newest = { requestKey, sizeBytes, lastSequence: this.#lastSequence, response: build() }
    let totalBytes = sizeBytes
    const newestFirst = this.#entries.slice(1 - ENTRIES_MAX).toReversed()
    const retained = newestFirst.filter(
      (entry) => (totalBytes += entry.sizeBytes) <= this.#sizeBytesMax,
    )
    this.#entries = [...retained.toReversed(), newest]
    return newest.response
  }
}
