/**
 * The fetching half of one ShareFetch: looks at the session's partitions, acquires the available
 * records, and otherwise waits until one of the partitions wakes it.
 *
 * Partitions are served strictly in turn, and so are the fetches that wait for one partition. A
 * partition that is loading, failing or stalled does not delay the other partitions.
 */
import { Wakeup, Yielder } from '#foundation/io'
import type { TimeSliceSource } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import type { ShareFetchRequest } from '#kafka/protocol'
import { findPartition } from '../lookup.ts'
import type { LeadingNode, TopicAuthorizer } from '../lookup.ts'
import { refusal } from './acknowledgements.ts'
import type { ShareRequestRefusal } from './acknowledgements.ts'
import { NOT_LEADER } from './environment.ts'
import { READ_BYTES_MAX } from './log-reader.ts'
import type { AcquiredRange, AcquireRequest } from './selection.ts'
import type { PartitionRef, SessionPartition, ShareSession } from './sessions.ts'
import type { SharePartitionDriver } from './share-partition-driver.ts'
import type { SharePartition, SharePartitions } from './share-partitions.ts'

/** The acquire mode that obeys `MaxRecords` exactly (KIP-1206). */
export const RECORD_LIMIT = 1
/** Even a fetch that wants no wait gives a partition this long to load, or to prove its leader. */
const PATIENCE_MS = 500
const NO_RECORDS = Buffer.alloc(0)
/**
 * An answer takes no further batch once it has so many records. A member may acknowledge each of
 * them on its own, and a request with more than 50,000 elements closes its connection.
 */
const RECORDS_MAX = 10_000

/** Who sent a request. */
export interface Caller {
  readonly authorizeTopic?: TopicAuthorizer | undefined
  readonly onDisconnect: (handler: () => void) => () => void
  readonly scheduler: TimeSliceSource
  /** The most bytes that a quota allows now. */
  readonly quotaBytesMax?: number | undefined
  readonly memory: {
    /** Reserves memory for a read. Returns the most bytes that it may bring. */
    reserveForRead(wantedBytes: number): number
    /** Waits for the memory of a first batch that had no room. */
    reserveFirstBatch(sizeBytes: number): Promise<void>
    /** Takes over pooled memory that the answer refers to, and ends the reservation. */
    holdRecords(buffer: Buffer): void
  }
}

export interface Fetched extends PartitionRef {
  readonly fetchError?: ShareRequestRefusal
  readonly records?: Buffer
  readonly ranges?: readonly AcquiredRange[]
}

interface Candidate {
  readonly place: SessionPartition
  readonly share: SharePartition
  readonly driver: SharePartitionDriver
}

export class Fetching {
  readonly #node: LeadingNode
  readonly #shares: SharePartitions
  readonly #session: ShareSession
  readonly #request: Decoded<typeof ShareFetchRequest>
  readonly #caller: Caller
  readonly #arrivedMs: number
  readonly #recordsMax: number
  readonly #bytesMax: number
  readonly #yielder: Yielder
  readonly #results = new Map<string, Fetched>()
  /** By key, because a partition that fails to load is replaced again and again. */
  readonly #watched = new Map<string, SharePartition>()
  /** Describes records that were deleted unfinished. Any entry ends the fetch. */
  readonly #deleted = new Map<SessionPartition, string[]>()
  #recordCount = 0
  #sizeBytes = 0
  /** Something that was asked for will soon be known. */
  #isPreparing = false
  /** The partition whose turn it is, and which has not been able to serve. */
  #blocking: SessionPartition | null = null
  /** The client should hear of an error at once. */
  #isUrgent = false
  #isInterrupted = false
  readonly #wakeup: Wakeup

  constructor(
    node: LeadingNode,
    shares: SharePartitions,
    session: ShareSession,
    request: Decoded<typeof ShareFetchRequest>,
    caller: Caller,
  ) {
    this.#node = node
    this.#shares = shares
    this.#session = session
    this.#request = request
    this.#caller = caller
    this.#arrivedMs = node.io.clock.monotonicMs()
    this.#wakeup = new Wakeup(node.io.clock)
    this.#yielder = new Yielder(caller.scheduler)
    this.#recordsMax = Math.min(request.maxRecords, RECORDS_MAX)
    const brokerBytesMax = node.brokerSettings().get('fetch.max.bytes')
    this.#bytesMax = Math.max(
      0,
      Math.min(request.maxBytes, brokerBytesMax, caller.quotaBytesMax ?? Infinity),
    )
  }

  /**
   * Resolves with the partitions that have records or an error.
   *
   * @param acknowledged no record is locked before this resolves, so a slow write wastes no lock
   */
  async run(acknowledged: Promise<unknown> | null): Promise<Map<string, Fetched>> {
    const interrupt = (): void => {
      this.#isInterrupted = true
      this.#wakeup.wake()
    }
    this.#session.interrupt = interrupt
    const stopWatching = this.#caller.onDisconnect(interrupt)
    try {
      if (acknowledged !== null) {
        // The proofs for the next records need not wait for that write.
        this.#look()
        await acknowledged
      }
      await this.#fetch()
    } finally {
      stopWatching()
      if (this.#session.interrupt === interrupt) this.#session.interrupt = null
      for (const { watchers } of this.#watched.values()) watchers.delete(this.#wakeup.wake)
    }
    if (this.#blocking !== null) this.#sendToBack(this.#blocking)
    for (const [place, details] of this.#deleted) {
      // A message without an error code. The next fetch would meet an error that this one replaces.
      const fetchError = { errorCode: 0, errorMessage: details.join('. ') }
      this.#results.set(place.key, { ...place, ...this.#results.get(place.key), fetchError })
    }
    return this.#results
  }

  async #fetch(): Promise<void> {
    const { clock } = this.#node.io
    const { maxWaitMs, minBytes } = this.#request
    // An empty response satisfies a MinBytes of 0, as in DelayedShareFetch.isMinBytesSatisfied.
    const dueMs = this.#arrivedMs + (minBytes > 0 ? maxWaitMs : 0)
    while (!this.#isInterrupted) {
      this.#wakeup.clear()
      const isDue = clock.monotonicMs() >= dueMs
      const { candidates, readyBytes } = this.#look()
      const mayServe = isDue || this.#isUrgent || readyBytes >= minBytes
      const neededBytes = mayServe ? await this.#serve(candidates) : null
      if (this.#recordCount > 0 || this.#isUrgent) return
      if (neededBytes !== null) {
        await this.#caller.memory.reserveFirstBatch(neededBytes)
        continue
      }
      const endMs = this.#isPreparing ? Math.max(dueMs, this.#arrivedMs + PATIENCE_MS) : dueMs
      const nowMs = clock.monotonicMs()
      if (isDue && nowMs >= endMs) return
      if (!this.#wakeup.isPending) {
        // Another member may have taken the batch for which this fetch has reserved memory.
        this.#caller.memory.holdRecords(NO_RECORDS)
        await this.#sleep((isDue ? endMs : dueMs) - nowMs)
      }
      while (!this.#yielder.hasTimeLeft()) await this.#yielder.yield()
    }
  }

  /** Finds the next partitions that have records, until those would fill the answer. */
  #look(): { candidates: Candidate[]; readyBytes: number } {
    const candidates: Candidate[] = []
    let [readyRecords, readyBytes] = [0, 0]
    this.#isPreparing = false
    for (const place of this.#session.partitions.values()) {
      const share = this.#find(place)
      const driver = share?.driver ?? null
      if (share === null || driver === null) continue
      if (!driver.isCurrent(place.addedMs)) {
        this.#isPreparing = true
        continue
      }
      const deleted = driver.takeDeleted()
      if (deleted !== null) {
        this.#deleted.set(place, [...(this.#deleted.get(place) ?? []), deleted])
        this.#isUrgent = true
      }
      const { backlog } = driver
      if (backlog === 0) continue
      // Begins the proof, so that those of all candidates overlap.
      if (!driver.mayAcquire(this.#arrivedMs) && driver.isStalled) continue
      candidates.push({ place, share, driver })
      readyRecords += backlog
      readyBytes += backlog * driver.bytesPerRecord
      if (readyRecords >= this.#recordsMax) return { candidates, readyBytes: Infinity }
    }
    return { candidates, readyBytes: readyBytes >= this.#bytesMax ? Infinity : readyBytes }
  }

  /** Watches the partition. Returns null, and notes why, if it cannot serve. */
  #find(place: SessionPartition): SharePartition | null {
    const { groupId } = this.#session
    const found = findPartition(this.#node, place, place.index, this.#caller.authorizeTopic)
    if (found instanceof Promise) {
      this.#isPreparing = true
      void found.then((opened) => {
        if (typeof opened === 'number') this.#refuse(place, refusal(opened), true)
        this.#wakeup.wake()
      })
      return null
    }
    // A client asks for an unknown partition in every fetch until it has newer metadata.
    if (typeof found === 'number') return this.#refuse(place, refusal(found), !isUnknown(found))
    if (found.leader === null) return this.#refuse(place, NOT_LEADER, true)
    const share =
      this.#shares.find(groupId, place.key) ?? this.#shares.load(groupId, found, found.leader)
    this.#watched.set(place.key, share)
    share.watchers.add(this.#wakeup.wake)
    // The metadata names this node, so a client that heard of these at once would be back at once.
    if (found.isLeaseExpired) return this.#refuse(place, NOT_LEADER, false)
    if (share.failure !== null) return this.#refuse(place, share.failure, false)
    if (share.driver === null) this.#isPreparing = true
    else this.#results.delete(place.key)
    return share
  }

  /** Resolves with the size of a batch that lacks memory, if it has come to one. */
  async #serve(candidates: readonly Candidate[]): Promise<number | null> {
    const { memory } = this.#caller
    const isWanted = (): boolean => !this.#isInterrupted
    for (const { place, share, driver } of candidates) {
      while (!this.#yielder.hasTimeLeft()) await this.#yielder.yield()
      const wanted = this.#wanted()
      if (wanted === null) break
      // Another fetch has been quicker. Other partitions than the candidates may have records.
      if (driver.backlog === 0) this.#wakeup.wake()
      if (driver.backlog === 0) continue
      if (!driver.mayAcquire(this.#arrivedMs)) {
        this.#isPreparing = true
        this.#blocking = wanted.isFirst ? place : null
        break
      }
      const roomBytes = memory.reserveForRead(Math.min(wanted.bytesMax, READ_BYTES_MAX))
      const bytesMax = Math.min(wanted.bytesMax, roomBytes)
      const result = await driver.acquire({ ...wanted, bytesMax, roomBytes }, isWanted)
      this.#wakeup.wake()
      this.#blocking = null
      if (typeof result === 'number') return result
      memory.holdRecords(result !== null && 'records' in result ? result.records : NO_RECORDS)
      // What does not fit this answer comes first in the next.
      if (result === null && !wanted.isFirst) break
      this.#sendToBack(place)
      if (result === null) continue
      if ('errorCode' in result) {
        this.#refuse(place, result, true)
        continue
      }
      const { records, selection } = result
      share.led.partition.traffic.bytesOut += records.length
      this.#results.set(place.key, { ...place, records, ranges: selection.ranges })
      this.#recordCount += selection.recordCount
      this.#sizeBytes += records.length
      if (selection.isIsolated) break
    }
    return null
  }

  /** Null if the answer is full. */
  #wanted(): AcquireRequest | null {
    const { batchSize, shareAcquireMode } = this.#request
    const bytesMax = this.#bytesMax - this.#sizeBytes
    const recordsMax = this.#recordsMax - this.#recordCount
    const isFirst = this.#recordCount === 0
    if (this.#isInterrupted || recordsMax <= 0 || (bytesMax <= 0 && !isFirst)) return null
    const isExact = shareAcquireMode === RECORD_LIMIT
    const rangeRecords = isExact ? 0 : Math.max(0, batchSize)
    const { memberId } = this.#session
    return { memberId, recordsMax, isExact, rangeRecords, bytesMax, isFirst }
  }

  #refuse(place: SessionPartition, fetchError: ShareRequestRefusal, isUrgent: boolean): null {
    if (this.#results.get(place.key)?.records !== undefined) return null
    this.#results.set(place.key, { ...place, fetchError })
    this.#isUrgent ||= isUrgent
    return null
  }

  #sendToBack(place: SessionPartition): void {
    const { partitions } = this.#session
    if (partitions.get(place.key) !== place) return
    partitions.delete(place.key)
    partitions.set(place.key, place)
  }

  async #sleep(delayMs: number): Promise<void> {
    await this.#wakeup.sleep(Math.max(0, Math.ceil(delayMs)))
  }
}

function isUnknown(errorCode: number): boolean {
  return (
    errorCode === errorCodes.UNKNOWN_TOPIC_ID || errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  )
}
