/**
 * Checks that the calls of all programs are linearizable. The state is the list of all changes, and
 * `apply` tells each one's place. So the order is known, and needs no search.
 */
import { present } from '#foundation/base'
import type { Result, State } from '../releases.ts'
import { Violation } from '../violation.ts'

/** One opening of the log. */
export interface Writer {
  readonly name: string
  /** A later exclusive writer has found the log's end here. */
  fencedAt: number
}

export interface Change {
  readonly id: number
  readonly writer: Writer
  readonly ifEnd: number | undefined
  /** The history's end when the commit was called. */
  readonly indexMin: number
  offset: number | null
  /** Whether the commit's error said that it may be stored. Null without an error. */
  mayBeStored: boolean | null
}

export class History {
  /** Counts an event for the report. */
  readonly count: (what: string) => void
  readonly #changes: Change[] = []
  /** In the order of the log, which also has records that are no changes. */
  readonly #ids: number[] = []
  readonly #exclusiveWriters: Writer[] = []

  constructor(count: (what: string) => void) {
    this.count = count
  }

  /** Some copy has applied so many changes. */
  get end(): number {
    return this.#ids.length
  }

  newChange(writer: Writer, ifEnd: number | undefined): Change {
    const id = this.#changes.length
    const change = { id, writer, ifEnd, indexMin: this.end, offset: null, mayBeStored: null }
    this.#changes.push(change)
    return change
  }

  applied(id: number, { index, offset }: Result): void {
    const change = present(this.#changes[id], 'Only the programs write to the log')
    const what = `change ${id} of ${change.writer.name} is at offset ${offset}`
    if (change.offset === offset) return
    if (change.offset !== null) {
      throw new Violation('applied twice', `${what}, and at ${change.offset}`)
    }
    if (index !== this.end) {
      throw new Violation('disagreement', `${what}, where another copy has ${this.#ids[index]}`)
    }
    if (change.mayBeStored === false) throw new Violation('refused change', what)
    if (offset !== (change.ifEnd ?? offset)) {
      throw new Violation('condition', `${what}, but has ifEnd ${change.ifEnd}`)
    }
    if (offset >= change.writer.fencedAt) {
      throw new Violation('fenced writer', `${what}, but was fenced at ${change.writer.fencedAt}`)
    }
    if (change.mayBeStored) this.count('changes stored after an error')
    change.offset = offset
    this.#ids.push(id)
  }

  confirmed({ id, offset, indexMin }: Change, result: Result): void {
    if (result.offset === offset && result.index >= indexMin) return
    throw new Violation(
      'wrong result',
      `change ${id} is at offset ${offset}, not at ${result.offset}`,
    )
  }

  failed(change: Change, mayBeStored: boolean): void {
    change.mayBeStored = mayBeStored
    if (mayBeStored || change.offset === null) return
    throw new Violation('refused change', `change ${change.id} is at offset ${change.offset}`)
  }

  /** @param endMin the history's end before the call */
  read(reader: string, { ids }: State, endMin: number): void {
    if (ids.length < endMin) {
      throw new Violation('stale read', `${reader} has ${ids.length} of ${endMin} changes`)
    }
    const index = ids.findIndex((id, at) => id !== this.#ids[at])
    if (index < 0) return
    throw new Violation('disagreement', `${reader} has change ${ids[index]} in place ${index}`)
  }

  /** Call it before an exclusive writer opens the log, and its result with the end that it has found. */
  beginFencing(writer: Writer): (end: number) => void {
    const earlier = [...this.#exclusiveWriters]
    return (end) => {
      for (const other of earlier) other.fencedAt = Math.min(other.fencedAt, end)
      this.#exclusiveWriters.push(writer)
      const late = this.#changes.find((it) => (it.offset ?? -1) >= it.writer.fencedAt)
      if (late === undefined) return
      throw new Violation('fenced writer', `change ${late.id} is at offset ${late.offset}`)
    }
  }
}
