/**
 * Access to a log's snapshots for the readers that ask for the results of `apply`. Such a reader
 * replays the log from a snapshot, or from offset 0.
 */
import { LogError } from '#storage/log'
import { keepNothing } from '../encoding/snapshot-data.ts'
import type { ReadSnapshot, SnapshotReader } from '../encoding/snapshot-data.ts'

/** Its calls reject with LogError. */
export interface SnapshotSource {
  /** In any order. Some may be damaged, or lie outside the log. */
  offsets(): Promise<readonly number[]>
  /** The newest undamaged one in this range from which the log continues; null if there is none. */
  read<T>(
    offsetMin: number,
    offsetMax: number,
    reader: SnapshotReader<T>,
  ): Promise<ReadSnapshot<T> | null>
}

/** The first offset from which a log with this start can be replayed; Infinity if there is none. */
export async function resultsStartOf(snapshots: SnapshotSource, start: number): Promise<number> {
  if (start === 0) return 0
  for (const offset of (await snapshots.offsets()).toSorted((a, b) => a - b))
    if (offset >= start && (await snapshots.read(offset, offset, keepNothing)) !== null)
      return offset
  // Another program may have replaced them all meanwhile.
  return (await snapshots.read(start, Infinity, keepNothing))?.offset ?? Infinity
}

/**
 * Like {@link resultsStartOf}, for commands. It reads no snapshot, and assumes that none is
 * damaged.
 */
export function listedResultsStart(offsets: readonly number[], start: number): number {
  return start === 0 ? 0 : Math.min(...offsets.filter((offset) => offset >= start))
}

export function noResultsError(label: string, offset: number, resultsStart: number): LogError {
  if (resultsStart === Infinity) {
    const message = `Cannot read the results of ${label}: no snapshot is whole. Call snapshot(), after which new changes have results`
    return new LogError('CORRUPT', message)
  }
  const message = `Cannot read the results of ${label} from offset ${offset}: they begin at offset ${resultsStart}, because no earlier snapshot is left. ${stepToSkip(resultsStart)}. Only keepChangesMs: Infinity keeps all results`
  return new LogError('OUT_OF_RANGE', message)
}

export function stepToSkip(offset: number): string {
  return `To go on there, pass from: ${offset} to changes, or after: { offset: ${offset - 1} } to openReader`
}
