/**
 * The table of a log's named readers and retention settings, which is rebuilt by applying the
 * stored entries in order.
 */
import type { ReaderStatus } from './contracts.ts'

export interface Settings {
  readonly keepChangesMs: number
  readonly readerLagMax: number
}

export interface ReaderPosition {
  readonly name: string
  /** Random, and new whenever the reader is created or moved back. */
  readonly id: string
  readonly offset: number
  /**
   * The last range of records that the reader has skipped, because they are no changes. A program
   * that stores its own position knows only its last change, and so asks for these records again,
   * perhaps after they were deleted.
   */
  readonly passed?: { readonly start: number; readonly end: number }
  /** It gets results, so it needs a snapshot at or before `offset`. Only a `reader` entry changes this. */
  readonly results?: true
  /**
   * Only for a store's subscriber, which may stop between two transactions of one record: the position
   * of the last one that it has handled in the record at `offset`.
   */
  readonly handledLast?: string
}

export type Progress = Pick<ReaderPosition, 'offset' | 'handledLast'>

export function isFurther(a: Progress, b: Progress): boolean {
  return a.offset === b.offset ? (a.handledLast ?? '') > (b.handledLast ?? '') : a.offset > b.offset
}

/**
 * Stored as JSON, so this is a public promise. A `reader` or `removal` counts only while the reader
 * has the id in `replaces`, so a delayed request cannot undo a later one. The highest `progress` of
 * an id counts, so these entries may be repeated, and come in any order.
 */
export type Entry =
  | ({ readonly type: 'settings'; readonly isChosen?: true } & Partial<Settings>)
  | ({ readonly type: 'reader'; readonly replaces: string | null } & ReaderPosition)
  | ({ readonly type: 'progress' } & ReaderPosition)
  | { readonly type: 'removal'; readonly name: string; readonly replaces: string }

export const SETTING_NAMES = ['keepChangesMs', 'readerLagMax'] as const

/** JSON has no Infinity. */
export const UNLIMITED = Number.MAX_SAFE_INTEGER
/**
 * Up to Highwater 0.7 this was the default of `readerLagMax`, and was stored like a program's choice.
 * So it counts as no limit, unless its entry has `isChosen`.
 */
const STORED_DEFAULT_LAG = 10_000_000

export function settingsEntry(settings: Partial<Settings>): Entry {
  const isChosen = settings.readerLagMax === STORED_DEFAULT_LAG
  return { type: 'settings', ...settings, ...(isChosen && { isChosen }) }
}

export class RetentionTable {
  readonly settings = { keepChangesMs: 0, readerLagMax: UNLIMITED }
  readonly readers = new Map<string, ReaderPosition>()

  constructor(entries: readonly Entry[] = []) {
    for (const entry of entries) this.apply(entry)
  }

  /** The shortest list of entries from which this table can be rebuilt. */
  get entries(): Entry[] {
    const readers = Array.from(this.readers.values(), (reader): Entry => ({
      type: 'reader',
      replaces: null,
      ...reader,
    }))
    return [settingsEntry(this.settings), ...readers]
  }

  /** The readers of a log with these ends, sorted by name. */
  statuses(start: number, end: number, resultsStart = start): ReaderStatus[] {
    return Array.from(this.readers.values(), ({ name, offset, results }) => {
      const isLost = offset < (results ? resultsStart : start)
      return { name, offset, lag: Math.max(0, end - offset), isLost, ...(results && { results }) }
    }).sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** Ignores an object that is no entry. */
  apply(entry: Entry): void {
    if (entry.type === 'settings') {
      for (const name of SETTING_NAMES) {
        const value = entry[name]
        if (typeof value === 'number' && value >= 0) this.settings[name] = value
      }
      if (entry.readerLagMax === STORED_DEFAULT_LAG && !entry.isChosen)
        this.settings.readerLagMax = UNLIMITED
      return
    }
    const known = this.readers.get(entry.name)
    if (entry.type === 'removal') {
      if (known?.id === entry.replaces) this.readers.delete(entry.name)
      return
    }
    const { name, id, offset, passed, handledLast } = entry
    if (typeof name !== 'string' || typeof id !== 'string' || !Number.isSafeInteger(offset)) return
    const progress = { offset, ...(typeof handledLast === 'string' && { handledLast }) }
    const counts =
      entry.type === 'reader'
        ? entry.replaces === (known?.id ?? null)
        : entry.type === 'progress' && known?.id === id && isFurther(progress, known)
    const hasPassed = passed && Number.isSafeInteger(passed.end) && passed.end <= offset
    if (!counts) return
    // An entry that only changes `results` keeps the id, and undoes no progress.
    const { results: _, ...position }: ReaderPosition =
      known?.id === id && !isFurther(progress, known)
        ? known
        : { name, id, ...progress, ...(hasPassed && { passed }) }
    const results = (entry.type === 'reader' ? entry : known)?.results === true
    this.readers.set(name, { ...position, ...(results && { results }) })
  }
}
