/** Warns about a named reader that keeps many bytes from being trimmed, before the disk fills. */
import { formatSize } from '#foundation/base'
import { countLaggingReader } from '../instruments.ts'
import type { LogEvent } from '../log/options.ts'
import type { RetentionTable } from './table.ts'

/**
 * The first warning comes when a reader holds back this much, which is one segment of the default
 * size.
 */
const WARN_BYTES = 64 * 1024 * 1024
/**
 * The same for a job queue that reads the log (its reader has a colon in its name). It stores its
 * position only every few minutes, so it always lags more.
 */
const QUEUE_WARN_BYTES = 1024 * 1024 * 1024

interface Storage {
  readonly label: string
  readonly table: RetentionTable
  report(event: LogEvent): void
}

interface LogUsage {
  /** The log's name or directory. */
  readonly log: string
  /** Without readers, the log could lose the records from `start` to `snapshotOffset`. */
  readonly start: number
  readonly snapshotOffset: number
  /** The average size of a record. */
  readonly recordBytes: number
  /** Infinity if unknown. */
  readonly freeBytes: number
}

export class HeldBytes {
  readonly #storage: Storage
  /** The last warning about each reader that still lags, by its id. */
  #warned = new Map<string, { heldBytes: number; isTight: boolean }>()

  constructor(storage: Storage) {
    this.#storage = storage
  }

  /**
   * Warns each time the bytes that a reader holds back have doubled, and when they first exceed the
   * disk's free space.
   */
  check({ log, start, snapshotOffset, recordBytes, freeBytes }: LogUsage): void {
    const { label, table } = this.#storage
    const before = this.#warned
    this.#warned = new Map()
    for (const { name, id, offset } of table.readers.values()) {
      // The reader that stops all trimming after instances have diverged is reported by its own
      // event.
      if (name.startsWith('highwater.')) continue
      const heldBytes = Math.round((snapshotOffset - Math.max(start, offset)) * recordBytes)
      const isTight = heldBytes > freeBytes
      if (!isTight && heldBytes < (name.includes(':') ? QUEUE_WARN_BYTES : WARN_BYTES)) continue
      countLaggingReader(log, name)
      const last = before.get(id)
      const isKnown = last && heldBytes < 2 * last.heldBytes && (last.isTight || !isTight)
      this.#warned.set(id, isKnown ? last : { heldBytes, isTight })
      if (isKnown) continue
      const free = freeBytes === Infinity ? '' : `, and the disk has ${formatSize(freeBytes)} free`
      const message = `The reader '${name}' of ${label} keeps about ${formatSize(heldBytes)} of changes from being deleted${free}. Run it, or call removeReader`
      this.#storage.report({ level: 'warn', event: 'log.reader.lagging', message })
    }
  }
}
