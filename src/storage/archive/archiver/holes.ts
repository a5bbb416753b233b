/**
 * Tracks the holes in the archived copy of a log. A hole is a range of offsets between the log's
 * start and end that the copy lacks, because the range's pack was damaged or because the source
 * cannot read the range. A point lists the holes among its gaps, so the next writer knows them too.
 * The archiver requests each hole from the source until the hole is filled or the log has deleted
 * the range.
 */
import { readBatchHeader, verifyBatch } from '#kafka/records'
import type { ArchivedLog, Gap } from '../point.ts'
import type { Fetched, FetchRange } from '../source.ts'

/** A replica that has the range may come back. */
const RETRY_MS = 60_000

export interface Offsets {
  readonly offset: number
  readonly offsetEnd: number
}

export class Holes {
  readonly #log: string
  #open: readonly Gap[]
  /** What the log has dropped since the last point, and so stays a gap. */
  readonly #lost: Gap[] = []
  #triedMs = -Infinity

  constructor(log: string, open: readonly Gap[]) {
    this.#log = log
    this.#open = open
  }

  /** In the order of their offsets. */
  get open(): readonly Gap[] {
    return this.#open
  }

  isDue(nowMs: number): boolean {
    return this.#open.length > 0 && Math.abs(nowMs - this.#triedMs) >= RETRY_MS
  }

  /** The source has been asked for all of them. */
  noteTried(nowMs: number): void {
    this.#triedMs = nowMs
  }

  /** Adds a range for which the source has not been asked yet. */
  add({ offset, offsetEnd }: Offsets, nowMs: number): void {
    const joined = this.#open.find((hole) => hole.offsetEnd === offset)?.offset ?? offset
    const hole = { offset: joined, offsetEnd }
    this.replace(hole, [hole], nowMs)
    this.#triedMs = -Infinity
  }

  /** A copy of `range` has brought all of it but `found`. */
  replace(range: Offsets, found: readonly Offsets[], nowMs: number): void {
    if (this.#open.length + found.length === 0) return
    const fresh = found.map(
      ({ offset, offsetEnd }) =>
        this.#open.find((it) => it.offset === offset && it.offsetEnd === offsetEnd) ?? {
          log: this.#log,
          offset,
          offsetEnd,
          noticedMs: nowMs,
        },
    )
    const before = this.#within(0, range.offset)
    this.#open = [...before, ...fresh, ...this.#within(range.offsetEnd, Infinity)]
  }

  /** Call it when the copy's start has moved on, or its end has gone back. */
  fitTo({ start, end }: ArchivedLog): void {
    if (this.#open.length === 0) return
    this.#lost.push(...this.#within(0, start))
    this.#open = this.#within(start, end)
  }

  takeLost(): Gap[] {
    return this.#lost.splice(0)
  }

  #within(from: number, until: number): Gap[] {
    return this.#open.flatMap((hole) => {
      const [offset, offsetEnd] = [Math.max(hole.offset, from), Math.min(hole.offsetEnd, until)]
      if (offset >= offsetEnd) return []
      return offset === hole.offset && offsetEnd === hole.offsetEnd
        ? hole
        : { ...hole, offset, offsetEnd }
    })
  }
}

/**
 * Finds where a damaged range of the source ends, by asking for single batches: in steps that double
 * until one is sound, and then by halves. So it may take a few sound batches between two damaged
 * ranges for damage.
 */
export class DamageSearch {
  readonly #from: number
  readonly #until: number
  /** The last offset that is known to be damaged, and the first after it that is known not to be. */
  #damaged: number
  #sound: number

  /** @param from is damaged */
  constructor(from: number, until: number) {
    this.#from = this.#damaged = from
    this.#until = this.#sound = until
  }

  /** Null while it is not known. */
  get offsetEnd(): number | null {
    return this.#sound === this.#damaged + 1 ? this.#sound : null
  }

  want(log: string): FetchRange {
    return { log, offset: this.#next, offsetEnd: this.#until, previous: null, expectedBytes: 1 }
  }

  /** False if the source has been repaired meanwhile: the search might end within a batch. */
  take(answer: Extract<Fetched, { kind: 'batches' | 'damaged' }>): boolean {
    const { bytes = null } = answer.kind === 'batches' ? answer : {}
    const isSound = bytes !== null && (bytes.length === 0 || !verifyBatch(bytes, 0, bytes.length))
    if (isSound) this.#sound = this.#next
    else this.#damaged = this.#next
    return !isSound || bytes.length === 0 || readBatchHeader(bytes, 0).baseOffset > this.#damaged
  }

  get #next(): number {
    const middle = Math.floor((this.#damaged + this.#sound) / 2)
    return Math.min(middle, 2 * this.#damaged - this.#from + 1)
  }
}
