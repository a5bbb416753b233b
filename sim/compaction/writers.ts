import type { Prng } from '#foundation/base'
import { buildBatch, buildEndTransactionMarker } from '#kafka/records'
import type { BatchOptions } from '#kafka/records'

const CODECS = ['uncompressed', 'uncompressed', 'uncompressed', 'gzip', 'lz4'] as const

/** Makes the batches of a plain producer, an idempotent one and two transactional ones. */
export class Writers {
  readonly producers = [1, 2, 3].map((producerId) => ({ producerId, sequence: 0, isOpen: false }))
  readonly #prng: Prng
  readonly #keys: number
  #count = 0

  constructor(prng: Prng, keys: number) {
    this.#prng = prng
    this.#keys = keys
  }

  /** The caller must append it. */
  next(): Buffer {
    const prng = this.#prng
    if (prng.chance(0.2)) return this.plain()
    const producer = prng.pick(this.producers)
    if (producer.isOpen && prng.chance(0.5)) return this.#end(producer)
    const { producerId, sequence: baseSequence } = producer
    const count = prng.pick([1, 1, 3, 12])
    producer.sequence += count
    producer.isOpen = producerId > 1
    return this.plain(count, {
      producerId,
      producerEpoch: 0,
      baseSequence,
      transactional: producer.isOpen,
    })
  }

  /**
   * Batches that will be truncated, so no producer counts them. They may push all committed batches
   * out of a producer's state, which has five of one epoch.
   */
  uncommitted(): Buffer[] {
    const prng = this.#prng
    // An open transaction would keep the cleaner away from these by itself.
    if (prng.chance(0.5)) return Array.from({ length: 5 }, () => this.plain())
    const numbered = this.producers.flatMap(({ producerId, sequence, isOpen }) => {
      const producerEpoch = !isOpen && prng.chance(0.3) ? 1 : 0
      const first = producerEpoch === 0 ? sequence : 0
      const options = { producerId, producerEpoch, transactional: producerId > 1 }
      return Array.from({ length: prng.pick([0, 1, 5]) }, (_, index) =>
        this.plain(1, { ...options, baseSequence: first + index }),
      )
    })
    return [this.plain(), ...numbered]
  }

  plain(count = 2, options: BatchOptions = {}): Buffer {
    const prng = this.#prng
    const records = Array.from({ length: count }, () => ({
      // The keys 0 and 1 are those of the abort and commit markers.
      key: Buffer.of(0, 0, 0, prng.int(0, this.#keys - 1)),
      value: prng.chance(0.25) ? null : Buffer.from(`v${this.#count++}`),
      timestampMs: 1_000 + this.#count + prng.int(0, 20),
    }))
    return buildBatch(records, { ...options, codec: prng.pick(CODECS) })
  }

  /** The markers that end all open transactions, and then a batch of which nothing will be left. */
  endAll(): Buffer[] {
    const markers = this.producers.filter(({ isOpen }) => isOpen).map((one) => this.#end(one))
    return [...markers, buildBatch([{ key: Buffer.of(9), value: null }], { timestampMs: 1_000 })]
  }

  #end(producer: Writers['producers'][number]): Buffer {
    producer.isOpen = false
    const marker = {
      ...producer,
      producerEpoch: 0,
      coordinatorEpoch: 0,
      commit: this.#prng.chance(0.6),
    }
    return buildEndTransactionMarker(marker, { timestampMs: 1_000 + this.#count })
  }
}
