/**
 * The shadow of the queue's schedule. Programs give it a new value all the time, and all copies of one
 * job have the same value. So two values for one due time are two jobs, and not a repeat of one.
 */
import { Violation } from '../violation.ts'
import type { Scene } from './scene.ts'

export const SCHEDULE = 'tick'

export class DueTimes {
  /** A `cancelAll` may have cancelled the jobs up to this due time. */
  emptiedUntilMs = -Infinity
  readonly #scene: Scene
  /** By the id of a job that has started or is a dead letter. */
  readonly #values = new Map<string, number>()
  /** The due times of the jobs that the schedule has reported as added. */
  readonly #confirmed = new Set<number>()

  constructor(scene: Scene) {
    this.#scene = scene
  }

  /** Call it when the job starts, or is found as a dead letter. Returns true the first time. */
  found(id: string, value: number): boolean {
    const { cluster, driftMs } = this.#scene
    const dueMs = Date.parse(id.slice(SCHEDULE.length + 1))
    if (dueMs % 1_000 !== 0 || id !== idOf(dueMs)) {
      throw new Violation('id', `a scheduled job has the id ${id}`)
    }
    const earlyMs = dueMs - Math.max(...cluster.nodes.map(({ machine }) => machine.wallMs))
    if (earlyMs > driftMs) {
      throw new Violation('early', `${id} starts ${earlyMs} ms too soon by every node's clock`)
    }
    const known = this.#values.get(id)
    if (known !== undefined && known !== value) {
      throw new Violation('two jobs', `${id} has run with the values ${known} and ${value}`)
    }
    this.#values.set(id, value)
    if (known === undefined) this.#scene.count('due times')
    return known === undefined
  }

  confirmed(dueMs: number): void {
    this.#confirmed.add(dueMs)
  }

  /** Call it when the queue is empty. */
  checkEnd(): void {
    for (const dueMs of this.#confirmed) {
      if (dueMs <= this.emptiedUntilMs) continue
      if (this.emptiedUntilMs > -Infinity) this.#scene.count('due times after an emptying')
      const id = idOf(dueMs)
      if (!this.#values.has(id)) throw new Violation('lost job', `${id} has never started`)
    }
  }
}

function idOf(dueMs: number): string {
  return `${SCHEDULE}@${new Date(dueMs).toISOString()}`
}
