/**
 * Damps flapping: a broker that has left an in-sync set must fetch steadily for a while before it
 * joins an in-sync set again. That time doubles whenever the broker drops out again soon after.
 * Does no I/O.
 */
import { diskFaultOf } from '#kafka/metadata'
import type { MetadataDelta } from '#kafka/metadata'

const PROBATION_MS = 5_000
const PROBATION_MS_MAX = 60_000
/** A broker that has stayed for this long starts with the shortest probation again. */
const FORGIVEN_MS = 300_000

interface Penalty {
  /** The broker epoch. A new process is not suspected of what the old one did. */
  readonly epoch: number
  readonly lengthMs: number
  readonly leftMs: number
  /** For how long the broker has fetched without falling silent. */
  servedMs: number
  hasRejoined: boolean
}

export class Probation {
  readonly #penalties = new Map<number, Penalty>()

  /** @param steadyMs the time since the broker's previous fetch; null if it fell silent in between */
  recordFetch(brokerId: number, steadyMs: number | null): void {
    const penalty = this.#penalties.get(brokerId)
    if (penalty === undefined || penalty.servedMs >= penalty.lengthMs) return
    penalty.servedMs = steadyMs === null ? 0 : penalty.servedMs + steadyMs
  }

  /** Follows the replicas that leave and join in-sync sets. */
  apply({ before: { cluster }, topics }: MetadataDelta, nowMs: number): void {
    for (const { partition, before } of topics.partitions) {
      if (before === undefined) continue
      for (const id of partition.replicas) {
        const [was, is] = [before.isr.includes(id), partition.isr.includes(id)]
        const penalty = this.#penalties.get(id)
        if (is && !was && penalty !== undefined) penalty.hasRejoined = true
        if (!was || is) continue
        // A replica that has left for a hanging or slow disk decides itself when it comes back.
        const cause = diskFaultOf(partition, id)
        if (cause !== 'hanging' && cause !== 'slow')
          this.#begin(id, cluster.broker(id)?.epoch ?? -1, nowMs)
      }
    }
  }

  isOver(brokerId: number, epoch: number): boolean {
    const penalty = this.#penalties.get(brokerId)
    return penalty?.epoch !== epoch || penalty.servedMs >= penalty.lengthMs
  }

  /** One fault takes a broker out of many in-sync sets, and that is no relapse. */
  #begin(brokerId: number, epoch: number, nowMs: number): void {
    const last = this.#penalties.get(brokerId)
    const isKnown = last?.epoch === epoch && nowMs - last.leftMs < FORGIVEN_MS
    const wantedMs = isKnown ? last.lengthMs * (last.hasRejoined ? 2 : 1) : PROBATION_MS
    const lengthMs = Math.min(wantedMs, PROBATION_MS_MAX)
    this.#penalties.set(brokerId, {
      epoch,
      lengthMs,
      leftMs: nowMs,
      servedMs: 0,
      hasRejoined: false,
    })
  }
}
