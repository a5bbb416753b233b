/**
 * The read cursor behind `Log.iterate` and `Log.tail`, and the waiters with which `tail` blocks
 * until there are new records.
 */
import { LogError } from '#storage/log'
import type { PartitionLog } from '#storage/log'
import type { DamagedRange, LogRecord } from '#libraries/state-machine'
import { corruptError, readChunk } from './reading.ts'
import type { Truncations } from './truncations.ts'

export interface ReaderOptions {
  readonly path: string
  readonly partition: PartitionLog
  readonly truncations: Truncations
  readonly maxBytes: number
  /**
   * Called for corrupt records, which are then skipped. If undefined, they cause LogError CORRUPT.
   */
  readonly onDamage: ((range: DamagedRange) => void) | undefined
}

/**
 * A cursor in the log. Between reads the log may be truncated and grow again. The reader never
 * returns a removed record and never skips one.
 */
export class Reader {
  /** The offset that is read next. */
  nextOffset: number
  readonly #options: ReaderOptions
  /** The number of truncations when `nextOffset` was last known to be valid. */
  #truncationsSeen: number

  constructor(offset: number, options: ReaderOptions) {
    this.nextOffset = offset
    this.#options = options
    // A running truncation may still remove the records below `offset`.
    this.#truncationsSeen = options.truncations.completedCount
  }

  /**
   * Call before each {@link read}. Throws LogError OUT_OF_RANGE if the log was truncated below the
   * cursor, even if it has grown again.
   */
  throwIfTruncated(): void {
    const { truncations, path } = this.#options
    // `tookBelow` is true if the log was truncated to below the cursor since the last call.
    if (truncations.tookBelow(this.nextOffset, this.#truncationsSeen)) {
      const message = `Cannot continue reading at offset ${this.nextOffset} of ${path}: the log was truncated below it`
      throw new LogError('OUT_OF_RANGE', message)
    }
    this.#truncationsSeen = truncations.count
  }

  /**
   * The next records, up to `offsetEnd` (exclusive); none when they are corrupt, or if the log was
   * truncated since the last call of {@link throwIfTruncated}. Rejects with LogError.
   *
   * Do not call it at the end of the log, or while a truncation runs: `truncations` counts a
   * truncation before its records are removed, so `throwIfTruncated` may have counted it already.
   */
  async read(offsetEnd: number): Promise<readonly LogRecord[]> {
    const { path, partition, maxBytes, onDamage } = this.#options
    const chunk = await readChunk(partition, this.nextOffset, offsetEnd, maxBytes).catch(
      (error: unknown) => {
        if (!this.#wasTruncated) throw error
      },
    )
    // After a truncation, the chunk may be incomplete or hold removed records.
    if (chunk === undefined || this.#wasTruncated) return []
    if (chunk.kind === 'damaged') {
      if (onDamage === undefined) throw corruptError(path, chunk.range)
      this.nextOffset = chunk.range.offsetEnd
      onDamage(chunk.range)
      return []
    }
    if (chunk.offsetEnd <= this.nextOffset) {
      // The read made no progress, so the log has an offset gap. That need not be a bug: recovery
      // accepts a missing segment if the checkpoint was lost too.
      throw corruptError(path, {
        offset: this.nextOffset,
        offsetEnd,
        reason: 'their segment is missing',
      })
    }
    this.nextOffset = chunk.offsetEnd
    return chunk.records
  }

  /**
   * Call before yielding each record. If the log was truncated since the read, this rewinds the
   * cursor to the record and returns false, and the caller must read again.
   */
  validateOrRewind({ offset }: LogRecord): boolean {
    if (this.#wasTruncated) this.nextOffset = offset
    return !this.#wasTruncated
  }

  get #wasTruncated(): boolean {
    return this.#options.truncations.count > this.#truncationsSeen
  }
}

/** Lets callers wait for the next append, truncation or close of a log. */
export class ChangeWaiters {
  readonly #waiting = new Set<() => void>()

  /** Resolves at the next {@link wake}, or when the signal fires. */
  wait(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        this.#waiting.delete(done)
        signal?.removeEventListener('abort', done)
        resolve()
      }
      this.#waiting.add(done)
      signal?.addEventListener('abort', done)
    })
  }

  wake(): void {
    if (this.#waiting.size === 0) return
    for (const done of this.#waiting) done()
  }
}
