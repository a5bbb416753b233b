/** Many clients in a process of their own, so that they do not delay what this process measures. */
import { join } from 'node:path'
import { Child } from '../../test/harness/processes.ts'
import type { Outcome, Plan } from './crowd-program.ts'

const PROGRAM = join(import.meta.dirname, 'crowd-program.ts')

export class Crowd {
  readonly #child: Child
  #onOutcome: (line: string) => void = () => {}

  private constructor(child: Child) {
    this.#child = child
    child.onLine((line) => this.#onOutcome(line))
  }

  static async start(): Promise<Crowd> {
    const child = new Child(process.execPath, [PROGRAM])
    await child.waitForOutput(/^ready\n/, 60_000)
    return new Crowd(child)
  }

  /** One plan at a time. Throws if the program ends. */
  async carryOut(plan: Plan): Promise<Outcome> {
    const answer = new Promise<string>((resolve) => (this.#onOutcome = resolve))
    this.#child.write(`${JSON.stringify(plan)}\n`)
    const line = await Promise.race([answer, this.#child.ended])
    if (typeof line === 'string') return JSON.parse(line) as Outcome
    throw new Error(`The load of ${plan.kind} has ended: ${this.#child.lastWords()}`)
  }

  async stop(): Promise<void> {
    await this.#child.stop()
  }
}
