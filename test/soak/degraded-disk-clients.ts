/**
 * The clients of `degraded-disk.ts`, which run side by side. Each writer waits for one write, pauses for
 * 50 ms, and goes on with the next number. For each that has succeeded it prints `CLIENT NUMBER
 * START_MS END_MS`. So do the queue's worker, and the consumer group once it has committed.
 */
import { join } from 'node:path'
import { installConfluentKafka } from '../clients/install.ts'
import { startJava } from '../clients/java/start.ts'
import type { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { required } from '../harness/install.ts'
import { Child } from '../harness/processes.ts'
import { openNumbers } from './degraded-disk-load.ts'

/** Each writes to a topic of its name. */
const PRODUCERS = ['librdkafka', 'kafkajs', 'java'].flatMap((it) => [it, `${it}-flushed`])
/** Each reader, and whose writes it reads. */
const READERS = { group: 'librdkafka-flushed', worker: 'queue' }
const CLIENTS = [...PRODUCERS, 'group', 'queue', 'worker', 'machine']
const SECONDS_MAX = 600
const PATIENCE_MS = 120_000

export interface Write {
  readonly number: number
  readonly startMs: number
  readonly endMs: number
}

export class Clients {
  readonly writes: ReadonlyMap<string, Write[]> = new Map(CLIENTS.map((name) => [name, []]))
  readonly #children: Child[] = []
  readonly #admin: TestClient
  readonly #bootstrap: string

  constructor(admin: TestClient, bootstrap: string) {
    this.#admin = admin
    this.#bootstrap = bootstrap
  }

  async start(): Promise<void> {
    for (const topic of PRODUCERS) {
      const configs = { 'flush.before.ack': String(topic.endsWith('-flushed')) }
      await this.#admin.createTopic(topic, { assignments: [[1, 2, 3]], configs })
    }
    const [python = ''] = await required(installConfluentKafka())
    const args = [this.#bootstrap, String(SECONDS_MAX)]
    const load = join(import.meta.dirname, 'degraded-disk-load')
    this.#children.push(
      await startJava('SteadyWriter', args),
      new Child(python, [`${load}.py`, ...args]),
      new Child(process.execPath, [`${load}.ts`, ...args]),
    )
    for (const child of this.#children) {
      child.onLine((line) => {
        const [client = '', ...figures] = line.split(' ')
        const [number = NaN, startMs = NaN, endMs = NaN] = figures.map(Number)
        this.writes.get(client)?.push({ number, startMs, endMs })
      })
    }
    await this.whenAllWork()
  }

  async whenAllWork(): Promise<void> {
    const sinceMs = Date.now()
    const check = async (): Promise<true> => {
      const idle = CLIENTS.filter((it) => (this.writes.get(it)?.at(-1)?.startMs ?? 0) < sinceMs)
      if (idle.length > 0) throw new Error(`none of ${idle.join(', ')}\n${this.complaints()}`)
      return true
    }
    await eventually('a write of each client', check, PATIENCE_MS)
  }

  /** Throws unless all that was acknowledged so far is stored, and reaches its reader. */
  async checkNothingLost(): Promise<void> {
    const acknowledged = new Map(CLIENTS.map((name) => [name, this.#numbersOf(name)]))
    const check = (writer: string, found: readonly number[]): true => {
      const lost = acknowledged.get(writer)?.filter((number) => !found.includes(number)) ?? []
      if (lost.length > 0) throw new Error(`Writes of ${writer} are missing: ${lost.join()}`)
      // The others deliver at least once with their default settings.
      if (/^(java|machine)/.test(writer) && new Set(found).size < found.length)
        throw new Error(`A write of ${writer} is stored twice`)
      return true
    }
    for (const topic of PRODUCERS) check(topic, (await this.#admin.read(topic)).map(Number))
    const machine = await openNumbers(this.#bootstrap.split(','))
    const stored = [...machine.state.numbers]
    await machine.close()
    check('machine', stored)
    for (const [reader, writer] of Object.entries(READERS)) {
      const hasRead = async (): Promise<true> => check(writer, this.#numbersOf(reader))
      await eventually(`all writes at the ${reader}`, hasRead, PATIENCE_MS)
    }
  }

  complaints(): string {
    return this.#children.map(({ stderr }) => stderr.slice(-4_000)).join('\n')
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop(2_000)))
  }

  #numbersOf(client: string): number[] {
    return (this.writes.get(client) ?? []).map(({ number }) => number)
  }
}
