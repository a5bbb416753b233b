/**
 * Estimates, from the fsyncs of segments, how many bytes a device writes in a few milliseconds. A
 * commit has to wait for everything that a running fsync writes, so the commit journal uses this
 * estimate to limit the size of its fsyncs. No record's durability depends on the estimate. Does no
 * I/O.
 */

/** A cloud's volume takes about this long for the least size. */
const TARGET_MS = 7
/** For a cloud's volume of 125 MB a second, and all slower devices. */
export const FSYNC_BYTES_MIN = 512 * 1024
/** Larger fsyncs gain nothing. */
const FSYNC_BYTES_MAX = 8 * FSYNC_BYTES_MIN
/** The time of a smaller fsync says nothing about the device's speed. */
const SAMPLE_BYTES_MIN = FSYNC_BYTES_MIN / 8
/**
 * Commits that bypass the journal are too small to show how fast a device is. So one that ends
 * within this time lets the journal try twice the least size.
 */
const QUICK_MS = 2
/** For each fsync. A throttled volume allows short bursts, which must not pass for its speed. */
const GROWTH_MAX = 1.125

/** The appends that one fsync of a segment covers. */
export interface UnsyncedAppends {
  readonly sizeBytes: number
  /** The commit journal holds them. Others may be so old that the kernel has written them already. */
  readonly isJournaled: boolean
}

export class FsyncSize {
  #bytes = FSYNC_BYTES_MIN

  /** From 512 KiB to 4 MiB. */
  get bytes(): number {
    return this.#bytes
  }

  record({ sizeBytes, isJournaled }: UnsyncedAppends, durationMs: number): void {
    if (sizeBytes < SAMPLE_BYTES_MIN) return
    const before = this.#bytes
    const fittingBytes = (sizeBytes * TARGET_MS) / durationMs
    // An fsync also has a fixed cost, so one that was in time shows only what the device does at least.
    const least = durationMs <= TARGET_MS ? before : before / 2
    const most = isJournaled ? before * GROWTH_MAX : before
    const bytes = Math.floor(clamp(fittingBytes, least, most))
    const bytesMin = durationMs <= QUICK_MS ? 2 * FSYNC_BYTES_MIN : FSYNC_BYTES_MIN
    this.#bytes = clamp(bytes, bytesMin, FSYNC_BYTES_MAX)
  }
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(Math.max(value, least), most)
}
