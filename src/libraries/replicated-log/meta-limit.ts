/**
 * Makes a snapshot due when many readers' positions and fingerprints have accumulated in the
 * manifests' partition of `NAME.meta`. Only a snapshot trims those records, and opening a log reads
 * them all. The decision uses the changes' timestamps, so that all instances choose the same
 * offset, and compare their states there.
 */
import type { Partition } from './partition/partition.ts'

/** Each instance learns the partition's ends within half of this, when it looks for stops. */
const PERIOD_MS = 60_000
/** So much of the interval between snapshots allows one record. A large state is rarely written. */
const INTERVAL_BYTES_PER_RECORD = 1024
const RECORDS_MIN = 64
/** The second trims up to the first. If it cannot, as in a dispute, a third would not either. */
const SNAPSHOTS_MAX = 2

export class MetaLimit {
  readonly #manifests: Partition
  #period = 0
  /** The snapshots that were due at this start of the partition, and this multiple of the limit. */
  #due = { start: -1, multiple: 0, count: 0 }

  constructor(manifests: Partition) {
    this.#manifests = manifests
  }

  /** Call it for each record. True for the first of a period, at which {@link isDue} may be asked. */
  beginsPeriod(timestampMs: number): boolean {
    const period = Math.floor(timestampMs / PERIOD_MS)
    if (period <= this.#period) return false
    this.#period = period
    return true
  }

  isDue(intervalBytes: number): boolean {
    const { start, end } = this.#manifests
    const limit = Math.max(RECORDS_MIN, intervalBytes / INTERVAL_BYTES_PER_RECORD)
    const multiple = Math.floor((end - start) / limit)
    if (start !== this.#due.start || multiple !== this.#due.multiple)
      this.#due = { start, multiple, count: 0 }
    return multiple > 0 && this.#due.count++ < SNAPSHOTS_MAX
  }
}
