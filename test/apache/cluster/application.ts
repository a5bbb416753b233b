/** An application on Apache Kafka's Java client, which writes and reads while the cluster under it changes (ClusterClient.java). */
import { join } from 'node:path'

import { expectEqual } from '../../clients/records.ts'
import { startJavaTool } from '../../harness/apache.ts'
import type { Child } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'
import { lines, type Tools } from '../tools/tools.ts'

const program = join(import.meta.dirname, 'ClusterClient.java')

export interface ApplicationOptions {
  /** It exists, and is empty. */
  readonly topic: string
  readonly partitions: number
  readonly recordsPerSecond: number
  /** 8 or more. */
  readonly valueBytes: number
}

interface Progress {
  readonly acknowledged: number
  readonly consumed: number
  readonly problems: number
}

export class Application {
  readonly #tools: Tools
  readonly #options: ApplicationOptions
  readonly #child: Child

  constructor(tools: Tools, options: ApplicationOptions) {
    const { topic, partitions, recordsPerSecond, valueBytes } = options
    const numbers = [recordsPerSecond, valueBytes].map(String)
    const args = [tools.bootstrap, topic, String(partitions), groupOf(topic), ...numbers]
    this.#tools = tools
    this.#options = options
    this.#child = startJavaTool(program, args)
  }

  /** Waits until it has written and read on: what it wrote before this moment, and some more. */
  async flows(): Promise<void> {
    const { recordsPerSecond } = this.#options
    const before = this.#progress()
    await this.#until('records that are acknowledged and read', (now) => {
      const isWriting = now.acknowledged > before.acknowledged + recordsPerSecond
      return isWriting && now.consumed > before.acknowledged
    })
  }

  /** Lets it write so many more records to every partition, at once, and waits for their acknowledgements. */
  async writeBacklog(records: number): Promise<void> {
    const before = this.#progress()
    this.#child.write(`backlog ${records}\n`)
    const wanted = before.acknowledged + records * this.#options.partitions
    await this.#until(`${wanted} records`, (now) => now.acknowledged >= wanted)
  }

  /** One of its consumers leaves the group and joins it anew: both go on from the offsets that the group has committed. */
  rejoin(): void {
    this.#child.write('rejoin\n')
  }

  /**
   * Lets it come to its end. Throws with the first problems: errors that reached it, and records that are missing, doubled, changed or out of order. Returns
   * what to say of it.
   */
  async finish(): Promise<string> {
    this.#child.write('finish\n')
    await this.#child.waitForOutput(/^finished$/m, 240_000)
    const problems = lines(this.#child.stdout).filter((line) => line.startsWith('problem: '))
    expectEqual('problems', problems.slice(0, 20), [])
    const { acknowledged } = this.#progress()
    const ends = lines(await this.#tools.run('offsets', ['--topic', this.#options.topic]))
    const sum = ends.reduce((total, line) => total + Number(line.split(':')[2]), 0)
    expectEqual('records in the logs', sum, acknowledged)
    const gap = /longest gap ms: (\d+)/.exec(this.#child.stdout)?.[1]
    return `${acknowledged} records, at most ${gap} ms without an acknowledgement`
  }

  async stop(): Promise<void> {
    await this.#child.stop()
  }

  /** Returns early when it has a problem, which {@link finish} reports. */
  async #until(what: string, isThere: (now: Progress) => boolean): Promise<void> {
    await eventually(
      what,
      () => {
        if (!this.#child.running) throw new Error(this.#child.lastWords())
        const now = this.#progress()
        return now.problems > 0 || isThere(now) ? true : undefined
      },
      180_000,
    )
  }

  #progress(): Progress {
    const pattern = /^acknowledged (\d+) consumed (\d+) problems (\d+)$/gm
    const found = [...this.#child.stdout.matchAll(pattern)].at(-1) ?? []
    const [acknowledged = 0, consumed = 0, problems = 0] = found.slice(1).map(Number)
    return { acknowledged, consumed, problems }
  }
}

/** Its consumer group. */
export function groupOf(topic: string): string {
  return `${topic}-group`
}
