/**
 * The follower's side of an incremental fetch session (KIP-227; FetchSessionHandler in Apache
 * Kafka). Tracks each partition's fetch parameters as last sent to the leader, so that requests
 * carry only changes. Does no I/O.
 */
import { errorCodes } from '#kafka/protocol'
import type { PartitionFetchParams } from '../requests/session-partitions.ts'

export interface SessionRequest {
  readonly sessionId: number
  readonly sessionEpoch: number
  /** Partitions that are new or have changed since the last request. */
  readonly toSend: readonly PartitionFetchParams[]
  readonly forgotten: readonly PartitionFetchParams[]
}

export class FetchSessionHandler {
  #id = 0
  /** Session epoch of the next request; 0 starts a new session. */
  #epoch = 0
  readonly #sentParams = new Map<string, PartitionFetchParams>()

  /** True if the next request is a full fetch, so `buildRequest` must be given all partitions. */
  get needsFullFetch(): boolean {
    return this.#epoch === 0
  }

  /** The fetch parameters that were last sent for this partition. */
  lastSentParams(key: string): PartitionFetchParams | undefined {
    return this.#sentParams.get(key)
  }

  /**
   * @param changes the partitions that may have changed since the last request, under keys that the
   *   caller chooses. A null value removes the partition from the session.
   */
  buildRequest(changes: ReadonlyMap<string, PartitionFetchParams | null>): SessionRequest {
    if (this.needsFullFetch) this.#sentParams.clear()
    const toSend: PartitionFetchParams[] = []
    const forgotten: PartitionFetchParams[] = []
    for (const [key, params] of changes) {
      const lastSent = this.#sentParams.get(key)
      if (params === null) {
        if (lastSent !== undefined) forgotten.push(lastSent)
        this.#sentParams.delete(key)
      } else if (lastSent === undefined || !areParamsEqual(lastSent, params)) {
        toSend.push(params)
        this.#sentParams.set(key, params)
      }
    }
    return { sessionId: this.#id, sessionEpoch: this.#epoch, toSend, forgotten }
  }

  /** Handles the response. Returns false if it has a top-level error, so the caller must retry. */
  handleResponse(errorCode: number, sessionId: number): boolean {
    if (errorCode !== 0) {
      if (errorCode === errorCodes.FETCH_SESSION_ID_NOT_FOUND) this.#id = 0
      this.#epoch = 0
      return false
    }
    if (sessionId === 0) {
      this.#id = 0
      this.#epoch = 0
    } else {
      this.#id = sessionId
      this.#epoch = this.#epoch === 0x7fff_ffff ? 1 : this.#epoch + 1
    }
    return true
  }

  /**
   * Call this when a response was lost, which leaves the leader's session state unknown. The next
   * request closes the session and starts a new one.
   */
  reset(): void {
    this.#epoch = 0
  }
}

function areParamsEqual(a: PartitionFetchParams, b: PartitionFetchParams): boolean {
  return (
    a.fetchOffset === b.fetchOffset &&
    a.currentLeaderEpoch === b.currentLeaderEpoch &&
    a.lastFetchedEpoch === b.lastFetchedEpoch &&
    a.logStartOffset === b.logStartOffset &&
    a.partitionMaxBytes === b.partitionMaxBytes
  )
}
