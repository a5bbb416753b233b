/**
 * The types of a directory's file lock and of its stamp, which identifies the holder, and the names
 * of their files. The real and the simulated disk add the stamp to the result of `Disk.lock`, for
 * `dir-lock.ts`.
 */
import type { Disk } from '../disk.ts'

/** A program's own disk may return a bare function. */
export type FileLock = ReturnType<Disk['lock']> & { readonly stamp?: Stamp }

/** Says who has last taken the lock of a directory. Where the disk cannot tell, it counts as ours. */
export interface Stamp {
  /**
   * Replaces any earlier stamp, and never throws. Returns the lease of the earlier holder, or 0 if
   * there was none, or its process is known to have ended.
   */
  write(leaseMs: number): number
  isOurs(): boolean
  /** The lock's `isHeld` and {@link isOurs}, off the event loop. Never rejects. */
  checkAsync(): Promise<{ readonly isHeld: boolean; readonly isOurs: boolean }>
  /** Never rejects. */
  remove(): Promise<void>
  /** Leases run on the machine's monotonic time, because a test may stop or replace the `Clock`. */
  nowMs(): number
  sleep(delayMs: number): Promise<void>
}

export const LOCK_FILE = '.lock'
/** The stamp. It is gone after a clean stop. */
export const HOLDER_FILE = 'highwater.holder'
