/**
 * Reads the log up to the high watermark and passes the batches to the listener. Proposed, fetched
 * and recovered records all take this path. Only `bypass-driver.ts` may deliver batches before the
 * local log has them.
 */
import type { CommittedBatch, MetadataImage, MetadataRecord, Provenance } from '#kafka/metadata'
import type { QuorumError } from './error.ts'
import type { FoundSnapshot } from './snapshots/snapshots-driver.ts'
import { committedBatches, readChunk } from './storage/log-driver.ts'
import type { MetadataLog } from './storage/log-driver.ts'

/**
 * Consumes the committed log; {@link MetadataLoader} is one. An exception from it stops the node.
 */
export interface MetadataListener {
  /** The newest published image, from which snapshots are written. */
  readonly image: MetadataImage
  /** Committed batches in the order of the log. */
  load(batches: readonly CommittedBatch[]): unknown
  /** Replaces all state with a snapshot: at startup, or after fetching one from the leader. */
  loadSnapshot(records: Iterable<MetadataRecord>, provenance: Provenance): unknown
}

interface Waiter {
  readonly offsetEnd: number
  resolve(): void
  reject(error: QuorumError): void
}

export interface DeliveryEvents {
  /** Called after the listener has received batches or a snapshot. */
  onDelivered(sizeBytes: number): void
  onFailure(error: unknown): void
}

export class Delivery {
  readonly #log: MetadataLog
  readonly #listener: MetadataListener
  readonly #events: DeliveryEvents
  #offset: number
  #loaded = { offsetEnd: 0, epoch: 0 }
  #highWatermark = 0
  #running: Promise<void> | null = null
  #waiters: Waiter[] = []
  #isStopped = false

  constructor(log: MetadataLog, listener: MetadataListener, events: DeliveryEvents) {
    this.#log = log
    this.#listener = listener
    this.#events = events
    this.#offset = log.logStart
  }

  /** The log and the listener both have all committed records below this offset. */
  get offset(): number {
    return this.#offset
  }

  /** The end of what the listener has. It may lie beyond {@link offset}, and beyond the log. */
  get loaded(): { readonly offsetEnd: number; readonly epoch: number } {
    return this.#loaded
  }

  /** Gives the listener those of these committed batches that it lacks. They must leave no gap. */
  load(batches: readonly CommittedBatch[]): void {
    const missing = batches.filter(({ offsetLast }) => offsetLast >= this.#loaded.offsetEnd)
    const last = missing.at(-1)
    if (last === undefined || this.#isStopped) return
    this.#listener.load(missing)
    this.#loaded = { offsetEnd: last.offsetLast + 1, epoch: last.epoch }
  }

  /** Delivers all records below `highWatermark` asynchronously. */
  upTo(highWatermark: number): void {
    this.#highWatermark = Math.max(this.#highWatermark, highWatermark)
    this.#start()
  }

  /** Waits for the running delivery, then gives the snapshot to the listener. */
  async loadSnapshot({ id, snapshot }: FoundSnapshot): Promise<void> {
    await this.idle()
    if (this.#isStopped) return
    if (id.offsetEnd >= this.#loaded.offsetEnd) {
      this.#listener.loadSnapshot(snapshot.records(), {
        offsetLast: id.offsetEnd - 1,
        epoch: id.epoch,
        timestampMs: snapshot.lastContainedLogTimestampMs,
      })
      this.#loaded = id
    }
    this.#offset = id.offsetEnd
    this.#wake()
    this.#events.onDelivered(0)
  }

  /**
   * Resolves when the listener has everything below `offsetEnd`; rejects with the error passed to
   * {@link refuse} or {@link stop}.
   */
  whenDelivered(offsetEnd: number): Promise<void> {
    if (offsetEnd <= this.#offset) return Promise.resolve()
    return new Promise((resolve, reject) => this.#waiters.push({ offsetEnd, resolve, reject }))
  }

  /** Rejects all pending {@link whenDelivered} calls. */
  refuse(error: QuorumError): void {
    for (const waiter of this.#waiters.splice(0)) waiter.reject(error)
  }

  /** Stops the delivery, and rejects all waiters with `error`. */
  stop(error: QuorumError): void {
    this.#isStopped = true
    this.refuse(error)
  }

  /** Resolves when no delivery is running. */
  async idle(): Promise<void> {
    while (this.#running !== null) await this.#running
  }

  #start(): void {
    if (this.#running !== null || this.#isStopped || this.#offset >= this.#highWatermark) return
    this.#running = this.#run()
      .catch((error: unknown) => this.#events.onFailure(error))
      .finally(() => {
        this.#running = null
        // The high watermark may have moved after the loop ended but before this callback.
        this.#start()
      })
  }

  async #run(): Promise<void> {
    while (!this.#isStopped && this.#offset < this.#highWatermark) {
      const { buffer, offsetEnd } = await readChunk(this.#log, this.#offset, this.#highWatermark)
      if (this.#isStopped) return
      this.load(committedBatches(buffer))
      this.#offset = offsetEnd
      this.#wake()
      this.#events.onDelivered(buffer.length)
    }
  }

  #wake(): void {
    const waiters = this.#waiters
    this.#waiters = waiters.filter((waiter) => waiter.offsetEnd > this.#offset)
    for (const waiter of waiters) if (waiter.offsetEnd <= this.#offset) waiter.resolve()
  }
}
