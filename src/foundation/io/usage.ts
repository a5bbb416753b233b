import type { HistogramStats } from './histogram.ts'

/**
 * What the process uses of its machine, for metrics. Totals count from the start of the process.
 * Null means that the system does not tell. No call throws, rejects or waits for a device.
 */
export interface Usage {
  /** The wall time at which the process started. */
  readonly startedMs: number
  /**
   * How late the timers of the `Clock` have run, in the buckets of `LATENCY_BUCKETS_MS`. This shows
   * the delay of the event loop without a timer of its own, which would wake an idle node.
   */
  readonly timerDelays: HistogramStats
  /** How long the event loop has worked, and how long it has waited for events. */
  loopTimes(): { readonly busyMs: number; readonly idleMs: number } | null
  /** User and system time of all threads. */
  cpuMs(): number
  residentBytes(): number | null
  heapUsedBytes(): number
  /** Bytes that came from storage devices or went to them. Reads of the page cache do not count. */
  deviceBytes(): { readonly read: number; readonly written: number } | null
  /** Counts the open files and sockets off the event loop. */
  countOpenFiles(): Promise<number | null>
  openFilesMax(): number | null
}
