/** Drives GroupLoad.java, with the clients of the newest Apache Kafka, and reads what it prints. */
import { join } from 'node:path'

import { expectEqual } from '../../clients/records.ts'
import { startJavaTool } from '../../harness/apache.ts'
import type { Child } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'

const PATIENCE_MS = 180_000

export class GroupLoad {
  readonly #child: Child
  readonly #members = new Set<string>()

  constructor(bootstrap: string, jars: string) {
    this.#child = startJavaTool(join(import.meta.dirname, 'GroupLoad.java'), [bootstrap], { jars })
  }

  start(...names: string[]): void {
    for (const name of names) {
      this.#child.write(`start ${name}\n`)
      if (name !== 'producer') this.#members.add(name)
    }
  }

  async stop(name: string): Promise<void> {
    this.#members.delete(name)
    this.#child.write(`stop ${name}\n`)
    await this.#child.waitForOutput(RegExp(`^${name} stopped`, 'm'), PATIENCE_MS)
  }

  /** The details of all events of one kind so far. `event` and `name` are patterns. */
  details(event: string, name = '\\S+'): string[] {
    const lines = this.#child.stdout.matchAll(RegExp(`^${name} (?:${event}) (.*)\n`, 'gm'))
    return Array.from(lines, ([, detail = '']) => detail)
  }

  /** Waits until each member has committed or acknowledged new records `count` times. */
  async progress(count: number): Promise<void> {
    const commits = (name: string): number => this.details('committed', name).length
    const goals = Array.from(this.#members, (name) => ({ name, goal: commits(name) + count }))
    await this.#until('members to go on', () =>
      goals.filter(({ name, goal }) => commits(name) < goal).map(({ name }) => name),
    )
  }

  /** Stops the producer, and waits until both groups have had all its records. Returns those. */
  async drain(): Promise<string[]> {
    await this.stop('producer')
    const written = this.details('wrote')
    for (const event of ['read', 'worked']) {
      await this.#until(`all values to be ${event}`, () => {
        const seen = new Set(this.details(event))
        return written.filter((value) => !seen.has(value))
      })
    }
    return written
  }

  async end(): Promise<void> {
    await this.#child.stop()
  }

  /** Waits until nothing is missing. A member's failure ends the wait. */
  async #until(what: string, missing: () => string[]): Promise<void> {
    await eventually(
      what,
      () => {
        if (this.details('failed').length > 0) return true
        const left = missing()
        if (left.length === 0) return true
        throw new Error(`missing: ${left.slice(0, 20).join()}; ${this.#child.stderr.slice(-3000)}`)
      },
      PATIENCE_MS,
    )
    expectEqual('failures of members', this.details('failed').slice(0, 10), [])
  }
}
