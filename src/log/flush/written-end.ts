/** The progress of a log dir's write queue, counted in jobs. */
export interface QueueProgress {
  readonly added: number
  readonly done: number
}

interface QueuedAppend {
  /** The append is in the page cache once the queue has done this many jobs. */
  readonly job: number
  readonly baseOffset: number
}

/**
 * Tracks up to which offset a log is in the page cache, and so survives the death of the process.
 */
export class WrittenEnd {
  readonly #queue: QueueProgress
  /** Oldest first. */
  #queued: QueuedAppend[] = []

  constructor(queue: QueueProgress) {
    this.#queue = queue
  }

  /** Records an append to a log that ended at `baseOffset`. Call it right after the write. */
  appended(baseOffset: number): void {
    const { added, done } = this.#queue
    if (added === done || this.#queued.at(-1)?.job === added) return
    this.#dropWritten()
    this.#queued.push({ job: added, baseOffset })
  }

  truncated(logEnd: number): void {
    this.#queued = this.#queued.filter(({ baseOffset }) => baseOffset < logEnd)
  }

  of(logEnd: number): number {
    this.#dropWritten()
    return this.#queued[0]?.baseOffset ?? logEnd
  }

  #dropWritten(): void {
    while ((this.#queued[0]?.job ?? Infinity) <= this.#queue.done) this.#queued.shift()
  }
}
