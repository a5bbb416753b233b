/** Applications that run while the nodes of a cluster are replaced, and that check what it has kept. */
import { setTimeout as sleep } from 'node:timers/promises'

import { byDepth } from '../harness/depth.ts'

/** It only ends a wait that hangs. */
export const PATIENCE_MS = 180_000
const PAUSE_MS = byDepth(1_000, 1_000, 100)

export interface Workload {
  /** Starts writing, and resolves when the first writes have succeeded. */
  resume(): Promise<void>
  /** All nodes run this version now, so programs that use its libraries may follow. */
  upgradePrograms?(): Promise<void>
  /** Stops writing, and throws unless the cluster has all that it has ever confirmed. */
  pauseAndCheck(): Promise<void>
  /** Disconnects, also after a failure. {@link resume} may follow. */
  close(): Promise<void>
  /** Its counts, for the test's report. */
  readonly summary: string
}

/** Repeats a step in the background, with a short pause in between. */
export class Repeater {
  readonly #step: () => Promise<unknown>
  #loop = Promise.resolve()
  #isRunning = false

  constructor(step: () => Promise<unknown>) {
    this.#step = step
  }

  /** After {@link start}: rejects as soon as a step fails. */
  get ended(): Promise<void> {
    return this.#loop
  }

  /** Resolves after the first step. */
  async start(): Promise<void> {
    await this.#step()
    this.#isRunning = true
    this.#loop = this.#repeat()
    // `stop` reports the error.
    this.#loop.catch(() => {})
  }

  /** Waits for the running step. Rejects if any step has failed. */
  stop(): Promise<void> {
    this.#isRunning = false
    return this.#loop
  }

  async #repeat(): Promise<void> {
    while (this.#isRunning) await Promise.all([this.#step(), sleep(PAUSE_MS)])
  }
}
