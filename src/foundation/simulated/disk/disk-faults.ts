/** The types of injected disk faults, and the list of those that are armed on a simulated volume. */
import type { DiskErrorCode } from '#foundation/io'

/** The calls of the Disk seam that can be made to fail. */
export type DiskOperation =
  | 'open'
  | 'readFile'
  | 'writeFile'
  | 'stat'
  | 'list'
  | 'makeDirectory'
  | 'rename'
  | 'remove'
  | 'syncDirectory'
  | 'lock'
  | 'space'
  | 'read'
  | 'write'
  | 'sync'
  | 'truncate'

/**
 * What a fault does to a disk call.
 * - fail: the call throws. A write first stores `afterBytes` bytes (default: a random number). A
 *   sync fails as on ext4.
 * - kill, powerCut: the process or machine dies before the call, in the middle of a write, or after
 *   it.
 * - delay: an asynchronous call takes this much longer.
 */
export type DiskEffect =
  | { readonly kind: 'fail'; readonly code: DiskErrorCode; readonly afterBytes?: number }
  | { readonly kind: 'kill' | 'powerCut'; readonly when: 'before' | 'midway' | 'after' }
  | { readonly kind: 'delay'; readonly delayMs: number }

export interface DiskFault {
  /** The operations that match. Default: all. */
  readonly operations?: readonly DiskOperation[]
  /** The paths that match. Default: all. */
  readonly path?: RegExp
  /** The fault hits the n-th matching call. Default: 1, the next. */
  readonly nth?: number
  /** How many matching calls in a row it hits. Default: 1. */
  readonly times?: number
  readonly effect: DiskEffect
}

interface Armed {
  readonly fault: DiskFault
  seen: number
}

/** The faults that are armed on a volume. */
export class DiskFaults {
  readonly #armed = new Set<Armed>()

  /** Arms a fault. Returns the function that removes it. */
  inject(fault: DiskFault): () => void {
    const armed = { fault, seen: 0 }
    this.#armed.add(armed)
    return () => {
      this.#armed.delete(armed)
    }
  }

  /** Counts a call, and returns the effect of the fault that hits it, or null. */
  match(operation: DiskOperation, path: string): DiskEffect | null {
    let effect: DiskEffect | null = null
    for (const armed of this.#armed) {
      const { operations, path: pattern, nth = 1, times = 1 } = armed.fault
      if (operations !== undefined && !operations.includes(operation)) continue
      if (pattern !== undefined && !pattern.test(path)) continue
      armed.seen += 1
      if (armed.seen >= nth && effect === null) effect = armed.fault.effect
      if (armed.seen >= nth + times - 1) this.#armed.delete(armed)
    }
    return effect
  }
}
