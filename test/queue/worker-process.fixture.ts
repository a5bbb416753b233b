/** Starts worker-program.ts, and reads what it prints. */
import { join } from 'node:path'

import type { WorkOptions } from '#libraries/queue/package'
import { Child } from '../harness/processes.ts'
import type { Ended } from '../harness/processes.ts'

/** A job's value, which tells the handler what to do. */
export interface Order {
  /**
   * `crash` ends the process at once. `compute` stops its event loop for `ms`, and `block` then also
   * waits for the signal. The others take so long.
   */
  readonly to: 'succeed' | 'fail once' | 'fail' | 'crash' | 'compute' | 'block'
  readonly ms?: number
}

export class WorkerProcess {
  readonly #child: Child

  constructor(bootstrap: string, name: string, options: WorkOptions) {
    const program = join(import.meta.dirname, 'worker-program.ts')
    this.#child = new Child(process.execPath, [program, bootstrap, name, JSON.stringify(options)])
  }

  get isRunning(): boolean {
    return this.#child.running
  }

  /** The jobs of which it has printed this event. */
  ids(event: 'started' | 'done' | 'failed' | 'LOCK_LOST'): string[] {
    const lines = this.#child.stdout.matchAll(RegExp(`^${event} (.*)\n`, 'gm'))
    return Array.from(lines, ([, id = '']) => id)
  }

  /** Lets it close its queue, after which it must end by itself. */
  async stop(): Promise<void> {
    const { code } = await this.#child.stop(240_000)
    if (code !== 0) throw new Error(`stop a worker: ${this.#child.lastWords()}`)
  }

  /** kill -9, and waits until all its output is read. */
  kill(): Promise<Ended> {
    this.#child.kill('SIGKILL')
    return this.#child.ended
  }
}
