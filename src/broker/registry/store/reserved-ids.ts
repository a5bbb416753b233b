/**
 * Reserves ids in the cluster's metadata before they are given out. If `_schemas` is deleted, or
 * restored from an earlier point, the next topic of that name continues above all reserved ids.
 */
import { INT32_MAX, retryDelayMs } from '#foundation/base'
import { contain, LogLimiter, sleep, within } from '#foundation/io'
import type { Io } from '#foundation/io'
import {
  formatIdReservation,
  idReservationsIn,
  RESERVED_IDS_KEY,
  SCHEMAS_TOPIC,
} from '#kafka/metadata'
import type { IdReservation, MetadataImage } from '#kafka/metadata'
import { nodeIsStopping, RegistryRefusal } from '../errors.ts'
import type { Cluster, Topic } from './topic.ts'

/** Every broker handles a change of a setting, so one registration in this many makes one. */
const BLOCK_IDS = 1_000
const RETRY_MS_MAX = 250
/** After the controller has refused the setting, ids are given out without it for this long. */
const REFUSED_MS = 10 * 60_000

export class ReservedIds {
  readonly #io: Pick<Io, 'clock' | 'telemetry'>
  readonly #cluster: Cluster
  readonly #stopping: AbortSignal
  readonly #log: LogLimiter
  #known: { configs: MetadataImage['configs']; reservations: IdReservation[] } | null = null
  /** One request at a time, and none for less than the one before: this broker's value never falls. */
  #storing: Promise<void> | null = null
  #sentIdLast = 0
  #refusedUntilMs = -Infinity

  constructor(io: Pick<Io, 'clock' | 'telemetry'>, cluster: Cluster, stopping: AbortSignal) {
    this.#io = io
    this.#cluster = cluster
    this.#stopping = stopping
    this.#log = new LogLimiter(io.telemetry, io.clock)
  }

  /** The highest id that earlier topics may have given out. 0 if there were none. */
  earlierIdLast(topic: Topic): number {
    const ids = this.#reservations().map((it) =>
      it.topicId === topic.id ? it.earlierIdLast : it.idLast,
    )
    return Math.max(0, ...ids)
  }

  /**
   * Resolves when this node's metadata shows that `id` is reserved. If it then still shows the topic,
   * every node that learns of the topic's deletion knows the reservation. Rejects with Refusal.
   */
  async reserve(topic: Topic, id: number, deadlineMs: number): Promise<void> {
    const { clock } = this.#io
    for (let count = 0; this.#isNeeded(id); count++) {
      if (this.#stopping.aborted) throw nodeIsStopping()
      const leftMs = deadlineMs - clock.monotonicMs()
      if (leftMs <= 0) {
        const message =
          "Cannot reserve a schema id: the cluster's controller does not answer. Try again"
        throw new RegistryRefusal('timedOut', message)
      }
      await within(clock, leftMs, this.#store(topic, id))
      if (this.#isNeeded(id)) await sleep(clock, retryDelayMs(count, RETRY_MS_MAX))
    }
  }

  /** For stored ids without a reservation, such as another registry's. No request waits for this. */
  reserveSoon(topic: Topic, id: number): void {
    if (!this.#isNeeded(id) || this.#storing !== null) return
    contain(this.#log, 'the reservation of schema ids', () => this.#store(topic, id))
  }

  /** Joins the request that is under way, if there is one. */
  #store(topic: Topic, id: number): Promise<void> {
    return (this.#storing ??= this.#send(topic, id).finally(() => (this.#storing = null)))
  }

  async #send(topic: Topic, id: number): Promise<void> {
    const blockLast = Math.min(INT32_MAX, Math.ceil(id / BLOCK_IDS) * BLOCK_IDS)
    const idLast = (this.#sentIdLast = Math.max(blockLast, this.#sentIdLast))
    const reservation = { topicId: topic.id, earlierIdLast: this.earlierIdLast(topic), idLast }
    const value = formatIdReservation(reservation)
    const failure = await this.#cluster.storeSetting(RESERVED_IDS_KEY, value)
    if (failure === null || failure.isRetriable) return
    this.#refusedUntilMs = this.#io.clock.monotonicMs() + REFUSED_MS
    const message = `Cannot set ${RESERVED_IDS_KEY}, so schema ids would begin anew if ${SCHEMAS_TOPIC} were deleted: ${failure.reason}`
    this.#log.log('warn', 'registry.ids.unreserved', message)
  }

  #isNeeded(id: number): boolean {
    return id > this.#idLast() && this.#io.clock.monotonicMs() >= this.#refusedUntilMs
  }

  #idLast(): number {
    return Math.max(0, ...this.#reservations().map(({ idLast }) => idLast))
  }

  #reservations(): readonly IdReservation[] {
    const { configs } = this.#cluster.image()
    if (this.#known?.configs !== configs) {
      this.#known = { configs, reservations: idReservationsIn(configs) }
    }
    return this.#known.reservations
  }
}
