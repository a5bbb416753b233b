/**
 * Hashes the events of a simulation, to check that a seed repeats exactly, and derives seeds for
 * its components.
 */

/** Two views of the same memory, to hash the bits of a time. */
const TIME = new Float64Array(1)
const WORDS = new Int32Array(TIME.buffer)

interface Entry {
  atMs: number
  text: string
  detail: string
}

/**
 * Hashes everything that happens in a world. Two runs of one seed must give the same hash. It also
 * keeps the last lines, for debugging.
 */
export class Trace {
  /** Records nothing, which saves hashing every event. Its hash is the same for all runs. */
  static readonly none = new Trace(0)

  #high = 0x9747_b28c
  #low = 0x3c6e_f372
  readonly linesMax: number
  /** A ring of the last entries. They are formatted only when they are read. */
  readonly #entries: Entry[] = []
  /** Entries so far. */
  count = 0

  constructor(linesMax: number) {
    this.linesMax = linesMax
  }

  /** False for {@link Trace.none}: a caller need not build an expensive text. */
  get isRecording(): boolean {
    return this !== Trace.none
  }

  /** `detail` appears in the lines, but is not hashed. */
  record(atMs: number, text: string, detail = ''): void {
    if (!this.isRecording) return
    this.count += 1
    TIME[0] = atMs
    this.#word(WORDS[0] as number)
    this.#word(WORDS[1] as number)
    this.#fold(text)
    if (this.linesMax === 0) return
    const place = (this.count - 1) % this.linesMax
    const entry = this.#entries[place]
    if (entry === undefined) {
      this.#entries.push({ atMs, text, detail })
      return
    }
    entry.atMs = atMs
    entry.text = text
    entry.detail = detail
  }

  /** 16 hexadecimal digits. */
  get hash(): string {
    const hex = (word: number): string => (word >>> 0).toString(16).padStart(8, '0')
    return hex(this.#high) + hex(this.#low)
  }

  /** The last entries, oldest first. */
  get lines(): readonly string[] {
    const oldest = this.count % Math.max(1, this.#entries.length)
    const inOrder = [...this.#entries.slice(oldest), ...this.#entries.slice(0, oldest)]
    return inOrder.map(({ atMs, text, detail }) => `${atMs.toFixed(4)} ${text}${detail}`)
  }

  #word(word: number): void {
    this.#high = Math.imul(this.#high ^ word, 0x9e37_79b1)
    this.#low = Math.imul(this.#low ^ word, 0x5f35_6495)
  }

  /** Two multiplicative hashes: fast, and not cryptographic. */
  #fold(text: string): void {
    let high = this.#high
    let low = this.#low
    for (let i = 0; i < text.length; i++) {
      const char = text.charCodeAt(i)
      high = Math.imul(high ^ char, 0x9e37_79b1)
      low = Math.imul(low ^ char, 0x5f35_6495)
    }
    this.#high = high ^ (low >>> 15)
    this.#low = low ^ (high >>> 13)
  }
}

/** Derives a seed for one part of the world, so that the parts draw independent random numbers. */
export function seedFor(seed: number, part: string): number {
  let hash = seed >>> 0
  for (let i = 0; i < part.length; i++) {
    hash = Math.imul(hash ^ part.charCodeAt(i), 0x0100_0193)
    hash ^= hash >>> 15
  }
  return hash >>> 0
}
