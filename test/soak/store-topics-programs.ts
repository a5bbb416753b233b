/** The processes of `store-topics.ts` on one cluster: a producer, three instances, and the consumers. */
import { EventEmitter, once } from 'node:events'
import { join } from 'node:path'

import { present } from '#foundation/base'
import { installConfluentKafka, installJava } from '../clients/install.ts'
import { compiled, kafkaJars, startJavaTool } from '../harness/apache.ts'
import { eventually } from '../harness/eventually.ts'
import { required } from '../harness/install.ts'
import { Child, runOk } from '../harness/processes.ts'
import { INPUT, OUTPUT, PARTITIONS, PATIENCE_MS, Reading } from './store-topics-judge.ts'
import type { Found } from './store-topics-judge.ts'

const INSTANCE = join(import.meta.dirname, 'store-topics-instance.ts')
const LOAD = join(import.meta.dirname, 'store-topics-load.py')
const INSTANCES = [0, 1, 2]
/** Enough to meet each partition. */
const NEW_INPUTS = 40

export const CONSUMERS = {
  async librdkafka(args: readonly string[]): Promise<Child> {
    return new Child(await python(), [LOAD, 'read', ...args])
  },
  async java(args: readonly string[]): Promise<Child> {
    await required(installJava())
    const source = join(import.meta.dirname, 'CommittedReader.java')
    const classes = await compiled(source, await kafkaJars())
    return startJavaTool('CommittedReader', args, { classes })
  },
}

export interface Load {
  /** Records a second. */
  readonly rate: number
  readonly consumers: readonly (keyof typeof CONSUMERS)[]
}

async function python(): Promise<string> {
  const [program = ''] = await required(installConfluentKafka())
  return program
}

export class Programs {
  readonly readings = new Map<string, Reading>()
  /** How often the instances have reported each event. */
  readonly events = new Map<string, number>()
  readonly instances: Child[] = []
  readonly #brokers: string
  readonly #feeder: Child
  readonly #consumers: Child[] = []
  readonly #work = new EventEmitter()
  #isClosed = false

  private constructor(brokers: string, feeder: Child) {
    this.#brokers = brokers
    this.#feeder = feeder
  }

  static async start(brokers: string, { rate, consumers }: Load): Promise<Programs> {
    const feeder = new Child(await python(), [LOAD, 'feed', brokers, INPUT, String(rate)])
    const programs = new Programs(brokers, feeder)
    programs.startInstances()
    for (const name of consumers)
      programs.readings.set(name, await programs.#consume(name, INPUT, OUTPUT))
    return programs
  }

  startInstances(indexes = INSTANCES): void {
    for (const index of indexes) {
      const child = new Child(process.execPath, [INSTANCE, this.#brokers])
      child.onLine((line) => {
        const [, event] = /^(?:warn|error) (\S+):/.exec(line) ?? []
        if (event === undefined) this.#work.emit(line, index)
        else this.events.set(event, (this.events.get(event) ?? 0) + 1)
      })
      this.instances[index] = child
    }
  }

  async killInstances(indexes = INSTANCES): Promise<void> {
    const victims = this.instances.filter((_, index) => indexes.includes(index))
    for (const child of victims) child.kill('SIGKILL')
    await Promise.all(victims.map(({ ended }) => ended))
  }

  /** Resolves with the index of the next instance that begins this work. */
  async whoNext(work: 'counts' | 'publishes'): Promise<number> {
    const [index] = await once(this.#work, work, { signal: AbortSignal.timeout(PATIENCE_MS) })
    return index as number
  }

  /** Waits for new inputs, and until each consumer has their results. */
  async catchUp(): Promise<void> {
    const { inputs } = present([...this.readings.values()][0], 'There is a consumer')
    const before = inputs.length
    await this.#until('new inputs', () => inputs.length > before + NEW_INPUTS)
    const newest = inputs.slice(-NEW_INPUTS)
    await this.#until('their results', (reading) => reading.hasResultsOf(newest))
  }

  /**
   * Ends the writers one after the other, and lets the consumers read all results.
   *
   * @returns the inputs that the topic has now, since a power cut may have taken some that were read
   */
  async finish(): Promise<readonly Found[]> {
    this.#feeder.endStdin()
    await eventually('the producer to end', () => !this.#feeder.running || undefined, PATIENCE_MS)
    if ((await this.#feeder.ended).code !== 0) throw new Error('The producer has failed')
    await this.#mark(INPUT)
    const kept = await this.#consume('librdkafka', INPUT)
    await this.#until('the last input', () => kept.hasEndOf(INPUT))
    await this.#until('the last results', (reading) => reading.hasResultsOf(kept.inputs))
    for (const child of this.instances) await child.waitForOutput(/^open$/m, PATIENCE_MS)
    const ends = await Promise.all(this.instances.splice(0).map((child) => child.stop(PATIENCE_MS)))
    if (ends.some(({ code }) => code !== 0)) throw new Error('An instance has not closed in order')
    await this.#mark(OUTPUT)
    await this.#until('the end of the results', (reading) => reading.hasEndOf(OUTPUT))
    return kept.inputs
  }

  lastWords(): string {
    const read = Array.from(
      this.readings,
      ([name, { inputs, results }]) => `${name}: ${inputs.length} inputs, ${results.size} results`,
    )
    const instances = this.instances.map(({ stdout, stderr }, index) => {
      const reports = stdout.replaceAll(/^(counts|publishes)\n/gm, '')
      return `instance ${index}: ${(reports + stderr).slice(-2500)}`
    })
    const clients = [this.#feeder, ...this.#consumers].map(({ stderr }) => stderr.slice(-1000))
    return [...read, ...instances, ...clients].join('\n')
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const all = [this.#feeder, ...this.instances, ...this.#consumers]
    await Promise.all(all.map((child) => child.stop(0)))
  }

  async #consume(name: keyof typeof CONSUMERS, ...topics: string[]): Promise<Reading> {
    const child = await CONSUMERS[name]([this.#brokers, String(PARTITIONS), ...topics])
    const reading = new Reading()
    // A kill may cut its last line short.
    child.onLine((line) => this.#isClosed || reading.add(line))
    this.#consumers.push(child)
    return reading
  }

  async #mark(topic: string): Promise<void> {
    await runOk(await python(), [LOAD, 'mark', this.#brokers, String(PARTITIONS), topic])
  }

  async #until(what: string, holds: (reading: Reading) => boolean): Promise<void> {
    const ended = () => [...this.instances, ...this.#consumers].find(({ running }) => !running)
    const probe = () => [...this.readings.values()].every(holds) || ended()
    await eventually(what, probe, PATIENCE_MS)
    const child = ended()
    if (child !== undefined)
      throw new Error(`${child.command} has ended by itself: ${child.stderr}`)
  }
}
