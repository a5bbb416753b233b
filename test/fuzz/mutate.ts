/** Makes a hostile frame of a sound one, cheaply: bytes are copied into place and changed there. */
import type { Prng } from '#foundation/base'
import { mutateBatch } from './batches.ts'
import { changeBytes } from './change.ts'
import type { Corpus, SeedFrame } from './corpus.ts'

const LENGTH_BYTES = 4
/** Room that a mutant needs beside the largest frame. */
export const MUTANT_GROWTH_MAX = 70_000

export class Mutator {
  readonly #prng: Prng
  readonly #corpus: Corpus
  /** One mutant in so many is a heavy one. */
  heavyEvery: number
  #count = 0
  readonly #heavy: Iterator<SeedFrame, never>
  /** The next heavy frame, if it did not fit the last round. */
  #nextHeavy: SeedFrame | null = null

  constructor(prng: Prng, corpus: Corpus, heavyEvery: number) {
    this.#prng = prng
    this.#corpus = corpus
    this.#heavy = heavyForEver(corpus)
    this.heavyEvery = heavyEvery
  }

  /** Writes one mutant with its length to `out` at `position`; where it ends, or -1 when it does not fit. */
  next(out: Buffer, position: number): number {
    const isHeavy = this.#count % this.heavyEvery === this.heavyEvery - 1
    const seed = isHeavy
      ? (this.#nextHeavy ??= this.#heavy.next().value)
      : this.#prng.pick(this.#corpus.frames)
    if (position + seed.bytes.length + MUTANT_GROWTH_MAX > out.length) return -1
    this.#count += 1
    seed.bytes.copy(out, position)
    let end = position + seed.bytes.length
    if (isHeavy) this.#nextHeavy = null
    else end = this.#mutate(seed, out, position, end)
    out.writeInt32BE(end - position - LENGTH_BYTES, position)
    return end
  }

  #mutate(seed: SeedFrame, out: Buffer, start: number, end: number): number {
    const prng = this.#prng
    const { batch } = seed
    if (batch !== null && prng.chance(0.7)) {
      mutateBatch(prng, out, start + batch.start, start + batch.end)
      return end
    }
    let newEnd = end
    const from = start + LENGTH_BYTES
    for (let n = prng.pick([1, 1, 1, 2, 4]); n > 0; n--) {
      // Behind the header mostly, which is eight bytes and the client id.
      const first = newEnd - from > 20 && prng.chance(0.9) ? from + 14 : from
      const other = prng.pick(this.#corpus.frames).bytes
      newEnd = changeBytes(prng, out, first, newEnd, LENGTH_BYTES, other)
    }
    return newEnd
  }
}

function* heavyForEver(corpus: Corpus): Generator<SeedFrame, never> {
  for (;;) yield* corpus.heavy(true)
}
