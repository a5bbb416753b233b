/**
 * Works out how far an operator may trim an embedded or a replicated log, and what would be lost.
 */
import { counted, formatSize } from '#foundation/base'
import type { ReaderStatus } from '../history/contracts.ts'
import { DISPUTE } from '../history/retention.ts'
import { listedResultsStart } from '../history/snapshot-source.ts'

/**
 * A log as an operator's command opens it, without the program's rules. Only `trim` and
 * `removeReader` write. All reject with LogError.
 */
export interface OperatedLog {
  readonly start: number
  readonly end: number
  readonly readers: readonly ReaderStatus[]
  /**
   * Reads and verifies the newest snapshot, or the one before it, and resolves with its offset.
   * Null if there is none.
   */
  wholeSnapshot(which: 'newest' | 'older'): Promise<number | null>
  /** The offsets of all listed snapshots. Some may be damaged, or lie outside the log. */
  snapshotOffsets(): Promise<readonly number[]>
  /** How many bytes a trim to this offset frees on one disk. Null if unknown. */
  freedBytes(offset: number): Promise<number | null>
  trim(offset: number): Promise<unknown>
  removeReader(name: string): Promise<boolean>
}

export interface TrimPlan {
  readonly start: number
  readonly newStart: number
  readonly freedBytes: number | null
  /** The readers that lose changes, or the snapshot that their results need. */
  readonly cutReaders: readonly string[]
  /** Why the trim is refused; null if it is allowed. */
  readonly refusal: string | null
}

/**
 * Plans a trim, and changes nothing. By default the records after the second newest snapshot stay,
 * in case the newest is damaged. `force` gives them up, and also trims although instances have
 * diverged.
 *
 * @param before null: as far as allowed
 */
export async function planLogTrim(
  log: OperatedLog,
  before: number | null,
  force = false,
): Promise<TrimPlan> {
  const { start, end, readers } = log
  const snapshot = await log.wholeSnapshot(force ? 'newest' : 'older')
  const newStart = Math.max(start, before ?? snapshot ?? start)
  const findRefusal = (): string | null => {
    if (newStart > end) return `it ends at offset ${end}`
    if (before !== null && newStart === start) return null
    if (!force && readers.some(({ name }) => name === DISPUTE))
      return 'its instances have had different states, and only its changes can tell which is right'
    if (snapshot !== null) {
      const which = force ? 'newest' : 'older'
      return newStart > snapshot
        ? `its ${which} snapshot covers only the offsets before ${snapshot}`
        : null
    }
    if (!force) return `it has no older snapshot after its start, offset ${start}`
    return before === null ? 'it has no snapshot' : null
  }
  const resultsStart = listedResultsStart(await log.snapshotOffsets(), newStart)
  const cut = readers.filter(
    (it) =>
      it.name !== DISPUTE && newStart > start && it.offset < (it.results ? resultsStart : newStart),
  )
  return {
    start,
    newStart,
    freedBytes: await log.freedBytes(Math.min(newStart, end)),
    cutReaders: cut.map(({ name }) => name),
    refusal: findRefusal(),
  }
}

export function effectsOf({ freedBytes, cutReaders }: TrimPlan): string[] {
  const step = freedBytes === 0 ? '. If it is full, remove other files or enlarge the disk' : ''
  const freed =
    freedBytes === null
      ? 'To learn how many bytes that frees, you need DESCRIBE on the cluster'
      : `That frees about ${formatSize(freedBytes)}: only whole segments leave the disk${step}`
  if (cutReaders.length === 0) return [freed]
  const names = cutReaders.map((name) => `'${name}'`).join(', ')
  return [
    freed,
    `It cuts off ${counted(cutReaders.length, 'reader')}: ${names}. Each holds back later changes until you remove it, or open it with after`,
  ]
}
