import { Violation } from '../violation.ts'

/** The model that the log is checked against: all that the program has written. */
export class LogShadow {
  /**
   * The unique number in the record at each offset. Includes deleted records and pending appends.
   */
  readonly #numbers: number[] = []
  /** The end offset of each append. */
  readonly #ends = new Set([0])
  /** Records below this offset must survive a power cut. */
  durableEnd = 0
  /** The highest offset for which `truncateBefore` has resolved. */
  startMin = 0
  /** The highest offset with which `truncateBefore` was called. */
  startMax = 0
  /** The offset of a pending `truncateFrom`. After a crash it may have taken effect or not. */
  cutting: number | null = null
  /** The offset of a pending restart of the log. After a crash it is complete or has not begun. */
  restarting: number | null = null
  #restartedAt: number | null = null
  /** A power cut or a disk error may have lost the records that were not durable. */
  mayHaveLostTail = false
  #nextNumber = 0

  end = 0

  /** Makes unique values for one append. From now on they may appear in the log. */
  trying(count: number, sizeBytes: number): string[] {
    this.#forget(this.end)
    return this.tryingMore(count, sizeBytes)
  }

  /** Like {@link trying}, but behind appends that are still pending. */
  tryingMore(count: number, sizeBytes: number): string[] {
    const numbers = Array.from({ length: count }, () => this.#nextNumber++)
    this.#numbers.push(...numbers)
    this.#ends.add(this.#numbers.length)
    return numbers.map((number) => valueOf(number, sizeBytes))
  }

  /** Picks an offset between two appends, where the log can be truncated. */
  boundary(pick: (ends: readonly number[]) => number): number {
    return pick([...this.#ends].filter((end) => end <= this.end))
  }

  /** The pending append has returned this offset. */
  appended(offset: number): void {
    if (offset !== this.end) fail('offset', `appended at ${offset}, the end was ${this.end}`)
    this.end = this.#numbers.length
  }

  /** The pending commits below this offset have resolved. */
  committed(offsetEnd: number): void {
    this.end = Math.max(this.end, offsetEnd)
    this.durable(offsetEnd)
  }

  durable(offsetEnd: number): void {
    this.durableEnd = Math.max(this.durableEnd, offsetEnd)
  }

  cut(offset: number): void {
    this.#forget(offset)
    this.#ends.add(offset)
    this.end = offset
    this.durableEnd = Math.min(this.durableEnd, offset)
    this.cutting = null
  }

  /** The log has restarted at this offset. The offsets that it skipped have no records. */
  restarted(offset: number): void {
    this.#forget(this.end)
    this.#numbers.length = offset
    this.#ends.add(offset)
    this.restarting = null
    this.end = this.durableEnd = this.startMin = this.startMax = this.#restartedAt = offset
  }

  #forget(offset: number): void {
    this.#numbers.length = offset
    for (const end of this.#ends) if (end > offset) this.#ends.delete(end)
  }

  /** Checks the start and end of a log that was just opened, and adopts them. */
  opened(start: number, end: number): void {
    if (start === this.restarting) this.restarted(start)
    this.restarting = null
    const least = Math.min(
      this.mayHaveLostTail ? this.durableEnd : this.end,
      this.cutting ?? Infinity,
    )
    if (end < least) fail('lost', `the log ends at ${end}, at least ${least} must be there`)
    if (end > this.#numbers.length) {
      fail('phantom', `the log ends at ${end}, appended was up to ${this.#numbers.length}`)
    }
    if (start < this.startMin) {
      fail('undeleted', `the log begins at ${start}, truncated was up to ${this.startMin}`)
    }
    if (start > this.startMax) {
      fail('lost', `the log begins at ${start}, truncated was at most up to ${this.startMax}`)
    }
    // An empty log may start at the offset of `truncateBefore`, even in the middle of an append.
    if (end !== start && !this.#ends.has(end)) {
      fail('torn', `the log ends at ${end}, inside of what belongs together`)
    }
    this.cut(end)
    this.startMin = start
    this.startMax = Math.max(this.startMax, start)
    this.mayHaveLostTail = false
  }

  /** The program's state after it has applied all records below `offset`. */
  stateAt(offset: number): Buffer {
    if (offset === this.#restartedAt) return stateFromElsewhere(offset)
    return Buffer.from(`state at ${offset}, after number ${this.#numbers[offset - 1] ?? 'none'}`)
  }

  /** Checks a snapshot that the log has loaded. */
  loaded(offset: number, data: Uint8Array): void {
    if (this.stateAt(offset).equals(data)) return
    fail(
      'snapshot',
      `found ${Buffer.from(data).toString()}, that is ${String(this.stateAt(offset))}`,
    )
  }

  /** Checks that a log that starts at `start` may be without a snapshot. */
  loadedNone(start: number): void {
    if (start === this.#restartedAt) fail('snapshot', `the log began anew at ${start} without one`)
  }

  read(offset: number, value: Uint8Array | null): void {
    const found = Buffer.from(value ?? []).toString('latin1')
    const number = this.#numbers[offset]
    if (number === undefined) fail('phantom', `offset ${offset} holds ${found.slice(0, 40)}`)
    if (found !== valueOf(number, found.length)) {
      fail(
        'two values',
        `offset ${offset} holds ${found.slice(0, 40)}, written was number ${number}`,
      )
    }
  }
}

/** The content of a snapshot beyond the log end. */
export function stateFromElsewhere(offset: number): Buffer {
  return Buffer.from(`state at ${offset}, from elsewhere`)
}

function valueOf(number: number, sizeBytes: number): string {
  return `number ${number} `.padEnd(sizeBytes, String(number % 977))
}

export function fail(checker: string, message: string): never {
  throw new Violation(checker, message)
}
