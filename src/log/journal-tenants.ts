/** The segments of which a journal holds what they may not have by themselves yet, and how they come to have it. */
import type { LogState } from './log-state.ts'
import type { Segment } from './segment.ts'

interface Tenant {
  readonly log: LogState
  readonly segment: Segment
  /** Number of the first frame with bytes that only the journal has for sure. */
  readonly first: number
  /** The frames hold the segment's bytes up to here. */
  end: number
}

export class JournalTenants {
  /** In the order of their first frames. */
  #tenants = new Map<Segment, Tenant>()
  /** Taken out of the map while their segments are flushed: what comes meanwhile begins anew. */
  readonly #flushing = new Set<Tenant>()

  /** Frame `number` holds the segment's bytes up to `end`. */
  add(log: LogState, segment: Segment, end: number, number: number): void {
    const tenant = this.#tenants.get(segment)
    if (tenant !== undefined && !isFree(tenant)) {
      tenant.end = end
      return
    }
    this.#tenants.delete(segment)
    this.#tenants.set(segment, { log, segment, first: number, end })
  }

  /** Number of the oldest frame that is needed; null when none is. */
  oldest(): number | null {
    let oldest = Infinity
    for (const tenant of this.#flushing) oldest = Math.min(oldest, tenant.first)
    for (const [segment, tenant] of this.#tenants) {
      if (!isFree(tenant)) {
        oldest = Math.min(oldest, tenant.first)
        break
      }
      this.#tenants.delete(segment)
    }
    return oldest === Infinity ? null : oldest
  }

  async flushOldest(): Promise<boolean> {
    if (this.oldest() === null) return false
    const next = this.#tenants.values().next().value
    if (next === undefined) return false
    this.#tenants.delete(next.segment)
    this.#flushing.add(next)
    try {
      await next.segment.syncAppends()
    } catch (error) {
      // Deleted meanwhile: nobody needs it.
      if (!next.segment.retired && this.#flushing.has(next)) {
        this.#putBack(next)
        throw error
      }
    } finally {
      this.#flushing.delete(next)
    }
    return true
  }

  /** To the front: its frames are still needed. */
  #putBack(tenant: Tenant): void {
    const { segment } = tenant
    const end = this.#tenants.get(segment)?.end ?? tenant.end
    this.#tenants.delete(segment)
    this.#tenants = new Map([[segment, { ...tenant, end }], ...this.#tenants])
  }

  /** The log no longer needs its frames: its segments were synced, or it is being deleted. */
  forget(log: LogState): void {
    for (const segment of log.segments) this.#tenants.delete(segment)
    for (const tenant of this.#flushing) if (tenant.log === log) this.#flushing.delete(tenant)
  }
}

/** The segment has all by itself, or is part of no log any more. */
function isFree({ segment, end }: Tenant): boolean {
  return segment.retired || segment.durability.syncedBytes >= end
}
