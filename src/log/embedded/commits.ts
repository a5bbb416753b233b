import type { PartitionLog } from '../partition-log.ts'

/** Limit for one combined write. Combining copies the batches, which pays only for small ones. */
const BYTES_MAX = 256 * 1024

interface Commit {
  readonly batch: Buffer
  readonly records: number
  readonly resolve: (offset: number) => void
  readonly reject: (error: unknown) => void
}

/**
 * Collects commits until the pending microtasks have run, so that they share one write as well as
 * one flush. The delay is safe because a commit promises nothing until it resolves. For a small
 * record, the write costs more than all other work.
 */
export class Commits {
  readonly #partition: PartitionLog
  readonly #append: (batches: readonly Buffer[]) => number
  #waiting: Commit[] = []

  /**
   * @param append writes as many batches as fit one write (at least one) and returns their count
   */
  constructor(partition: PartitionLog, append: (batches: readonly Buffer[]) => number) {
    this.#partition = partition
    this.#append = append
  }

  /**
   * Resolves with the offset of the first record, when all of them survive a power cut. Rejects
   * with LogError.
   */
  add(batch: Buffer, records: number): Promise<number> {
    // Write after the pending microtasks, in which the callers of the last flush commit again.
    if (this.#waiting.length === 0) void Promise.resolve().then(() => this.write())
    return new Promise((resolve, reject) => {
      this.#waiting.push({ batch, records, resolve, reject })
    })
  }

  /** Writes the waiting commits in order. Call it before any other operation on the log. */
  write(): void {
    let rest = this.#waiting
    if (rest.length === 0) return
    this.#waiting = []
    try {
      while (rest.length > 0) {
        let offset = this.#partition.logEnd
        const count = this.#append(firstOf(rest))
        for (const commit of rest.slice(0, count)) {
          this.#whenDurable(commit, offset)
          offset += commit.records
        }
        rest = rest.slice(count)
      }
    } catch (error) {
      for (const { reject } of rest) reject(error)
    }
  }

  #whenDurable({ records, resolve, reject }: Commit, offset: number): void {
    this.#partition.whenDurable(offset + records).then(() => resolve(offset), reject)
  }
}

/** The first batches, up to {@link BYTES_MAX} of them, but at least one. */
function firstOf(commits: readonly Commit[]): Buffer[] {
  const batches: Buffer[] = []
  let sizeBytes = 0
  for (const { batch } of commits) {
    sizeBytes += batch.length
    if (sizeBytes > BYTES_MAX && batches.length > 0) break
    batches.push(batch)
  }
  return batches
}
