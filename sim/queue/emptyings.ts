/** Every call of `cancelAll`, and what it says about the jobs. */
import { Violation } from '../violation.ts'
import type { Scene } from './scene.ts'

/** As in the ledger. */
interface Entry {
  readonly addedMs: number
  readonly hasCustomId: boolean
}

interface Call {
  /** Infinity until it is answered, or has failed. */
  endedMs: number
  hasSucceeded: boolean
  /** They were stored before the call, and no worker can have taken them before its end. */
  readonly cancelled: Set<Entry>
  /** The others that were stored before it, and had not started at its end. */
  readonly unstarted: Set<Entry>
  /** How many of those may still start, because workers had taken them. */
  takenMax: number
}

export class Emptyings {
  readonly #scene: Scene
  readonly #calls: Call[] = []

  constructor(scene: Scene) {
    this.#scene = scene
  }

  get count(): number {
    return this.#calls.length
  }

  get haveEnded(): boolean {
    return this.#calls.every((it) => it.endedMs < Infinity)
  }

  /** Returns the function that takes the call's end: null for a failure, or what is known then. */
  begin(): (end: Pick<Call, 'cancelled' | 'unstarted' | 'takenMax'> | null) => void {
    const call: Call = {
      endedMs: Infinity,
      hasSucceeded: false,
      cancelled: new Set(),
      unstarted: new Set(),
      takenMax: 0,
    }
    this.#calls.push(call)
    return (end) => {
      Object.assign(call, end, { endedMs: this.#scene.world.nowMs, hasSucceeded: end !== null })
    }
  }

  /** After a call that has failed, an id may still belong to a job that is about to be cancelled. */
  mayHaveCancelled({ addedMs, hasCustomId }: Entry): boolean {
    return this.#calls.some((it) => it.endedMs >= addedMs || (hasCustomId && !it.hasSucceeded))
  }

  checkStart(entry: Entry, what: string): void {
    for (const call of this.#calls) {
      if (call.cancelled.has(entry) || (call.unstarted.delete(entry) && --call.takenMax < 0))
        throw new Violation('cancel', `${what} starts, although cancelAll has cancelled it`)
    }
  }
}
