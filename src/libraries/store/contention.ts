/**
 * Tracks from the log which instance has won each race to append, and which instances wait for a
 * turn.
 *
 * A busy instance would win every race. So an instance that has lost joins a queue (the "line"),
 * and the other instances let the first in line write. The line is only a hint: it is not part of
 * the state, and each instance drops from it any instance that takes too long.
 */
import type { StoreRecord } from './format.ts'

/** A record that this instance is storing. */
export interface Attempt {
  /** The first record that has counted on its revision. Null until this instance has applied that. */
  winner: Pick<StoreRecord, 'writer' | 'serial'> | null
  readonly revision: number
}

export class Contention {
  /** The writers that wait, the next one first. */
  readonly line: string[] = []
  readonly attempts = new Set<Attempt>()

  /** @param record null for a snapshot, which has no line and names no winner */
  onApplied(record: StoreRecord | null, isLost: boolean): void {
    const { line } = this
    if (record === null) return void (line.length = 0)
    const { writer, revision } = record
    if (record.waits || isLost) {
      if (!line.includes(writer)) line.push(writer)
      return
    }
    line.splice(0, line.indexOf(writer) + 1)
    if (record.rejoins) line.push(writer)
    for (const attempt of this.attempts) if (attempt.revision === revision) attempt.winner = record
  }
}
