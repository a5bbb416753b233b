/** Every call of `cancel`, and what its answer says about the jobs with that id. */
import type { World } from '#foundation/simulated'
import type { Emptyings } from './emptyings.ts'

/** The times of its `add`, as in the ledger. */
interface AddedJob {
  readonly id: string | null
  readonly hasCustomId: boolean
  readonly addedMs: number
  readonly confirmedMs: number
}

interface Call {
  readonly beganMs: number
  /** Infinity until it is answered. A call that has failed may take effect at any later time. */
  endedMs: number
  answer: boolean | null
}

export class Cancellations {
  readonly #world: World
  readonly #emptyings: Emptyings
  readonly #callsById = new Map<string | null, Call[]>()

  constructor(world: World, emptyings: Emptyings) {
    this.#emptyings = emptyings
    this.#world = world
  }

  /** Returns the function that takes the call's answer. */
  begin(id: string): (answer: boolean) => void {
    const call: Call = { beganMs: this.#world.nowMs, endedMs: Infinity, answer: null }
    this.#callsById.set(id, [...(this.#callsById.get(id) ?? []), call])
    return (answer) => {
      call.answer = answer
      call.endedMs = this.#world.nowMs
    }
  }

  /** How many calls may have cancelled a job with this id. */
  possibleCount(id: string): number {
    const calls = this.#callsById.get(id) ?? []
    return this.#emptyings.count + calls.filter(({ answer }) => answer !== false).length
  }

  mayBeCancelled(job: AddedJob): boolean {
    if (this.#emptyings.mayHaveCancelled(job)) return true
    const { id, addedMs } = job
    const calls = this.#callsById.get(id) ?? []
    return calls.some(({ answer, endedMs }) => answer !== false && endedMs >= addedMs)
  }

  /** When a call that came after the job's confirmation has said true. Infinity if none has. */
  cancelledMs({ id, confirmedMs }: AddedJob): number {
    const calls = this.#callsById.get(id) ?? []
    const later = calls.filter(({ answer, beganMs }) => answer === true && beganMs > confirmedMs)
    return Math.min(...later.map(({ endedMs }) => endedMs))
  }
}
