/** One Java machine that runs Counter.java, with Kafka Streams of the newest Apache Kafka. */
import { join } from 'node:path'

import { expectEqual } from '../../clients/records.ts'
import { compiled, kafkaJars } from '../../harness/apache.ts'
import type { Settings } from '../../harness/broker.ts'
import type { Child } from '../../harness/processes.ts'
import { startProgram } from '../exactly-once/applications.ts'

export const PATIENCE_MS = 180_000

export class Instance {
  readonly name: string
  readonly threads: number
  readonly #child: Child
  #asked = 0

  private constructor(name: string, threads: number, child: Child) {
    this.name = name
    this.threads = threads
    this.#child = child
  }

  /** Its name is its client id and the host of its endpoint. Nobody connects to that. */
  static async start(name: string, threads: number, settings: Settings): Promise<Instance> {
    const jars = await kafkaJars('streams')
    const classes = await compiled(join(import.meta.dirname, 'Counter.java'), jars)
    const own = {
      'client.id': name,
      'application.server': `${name}:1`,
      'num.stream.threads': String(threads),
    }
    const child = startProgram('Counter', { ...settings, ...own }, [], { jars, classes })
    return new Instance(name, threads, child)
  }

  /** The lines in which its members say that the coordinator has disowned them. */
  get fencings(): string[] {
    return this.#child.stderr.match(/StreamsGroupHeartbeatRequest.* is (fenced|unknown).*/g) ?? []
  }

  /** Null while it is well. */
  get failure(): string | null {
    const isWell = this.#child.running && !/^failed /m.test(this.#child.stdout)
    return isWell ? null : this.lastWords()
  }

  /** Its state, and where it would send queries: sorted words `host/role/topic/partition`. */
  async look(): Promise<{ state: string; hosts: string[] }> {
    const question = `look-${(this.#asked += 1)}`
    const answer = RegExp(`^${question} (.*)\n`, 'm')
    this.#child.write(`${question}\n`)
    await this.#child.waitForOutput(answer, PATIENCE_MS)
    const [state = '', ...hosts] = (answer.exec(this.#child.stdout)?.[1] ?? '').trim().split(' ')
    return { state, hosts: hosts.toSorted() }
  }

  async leave(): Promise<void> {
    this.#child.endStdin()
    expectEqual(`the exit code of ${this.name}`, (await this.#child.ended).code, 0)
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#child.ended
  }

  pause(): void {
    this.#child.kill('SIGSTOP')
  }

  resume(): void {
    this.#child.kill('SIGCONT')
  }

  lastWords(): string {
    return `${this.name}: ${this.#child.lastWords()}`
  }
}
