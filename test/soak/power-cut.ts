/**
 * Power cuts of a node on a real file system, at random moments under load from librdkafka (idempotent, acks=all, several partitions).
 *
 * `flush`: with `flush.before.ack` nothing acknowledged is missing, doubled or out of order. `page-cache`: without it a suffix of each partition may be gone, but nothing
 * below the durable end that the node had reported right before the cut, and what is left has the values that were produced.
 *
 *     node test/soak/power-cut.ts [--mode flush|page-cache] [--rounds 500] [--seconds-max 1800] [--rate 1500] [--flush-ms 0] [--seed N]
 *
 * `--flush-ms` makes the disk slower (needs gcc): a flush of a file system in memory leaves little time for a cut in its middle.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { FaultyDisk } from '../harness/faulty-disk.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { Metrics } from '../harness/metrics.ts'
import { PoweredDisks } from '../harness/powered-disks.ts'
import { freePorts } from '../harness/processes.ts'
import { choiceOf, countOf, numberFlag, roundsFlags, roundsOptions } from './flags.ts'
import { Load, summary } from './kill-load.ts'
import { needFaultyDisk, needPoweredDisks } from './needs.ts'
import { runRounds } from './rounds.ts'
import type { Note, RoundsOptions, Scene } from './rounds.ts'

export const powerModes = ['flush', 'page-cache'] as const
export type PowerMode = (typeof powerModes)[number]

export interface PowerCutOptions extends RoundsOptions {
  readonly mode: PowerMode
  /** so long a flush takes besides */
  readonly flushMs: number
}

const TOPIC = 'kill-nine'
const PARTITIONS = 4
/** A round appends about one more. */
const DISK_MIB = 512
/** How long the node lives after its first acknowledgement, and how many rounds are cut again before there is one. */
const LIFE_MS_MAX = 700
const EARLY_CUTS = 0.15
const EARLY_CUT_MS_MAX = 300
/** In so many rounds of page-cache mode something must have been lost: else the power was not cut. */
const ROUNDS_WITHOUT_LOSS_MAX = 20

export async function powerCut(options: PowerCutOptions, note: Note): Promise<void> {
  if (options.flushMs > 0) await needFaultyDisk()
  await needPoweredDisks()
  await runRounds(options, (python, random) => PowerCuts.create(python, options, random), note)
}

class PowerCuts implements Scene {
  readonly load: Load
  readonly calmMsMax = LIFE_MS_MAX
  readonly #node: HighwaterNode
  readonly #httpPort: number
  readonly #disks: PoweredDisks
  readonly #options: PowerCutOptions
  readonly #random: () => number
  /** Below these offsets everything was on the disk, by partition: what the node said last. */
  #durableEnds: number[] = Array.from({ length: PARTITIONS }, () => 0)
  #logEnds: readonly number[] = []
  readonly #recoveriesMs: number[] = []
  #lost = 0
  /** Records above the durable ends right before the cuts. */
  #dirty = 0
  /** Records acknowledged in the moment between the report and the cut. */
  #later = 0

  private constructor(
    node: HighwaterNode,
    httpPort: number,
    disks: PoweredDisks,
    load: Load,
    options: PowerCutOptions,
    random: () => number,
  ) {
    this.#node = node
    this.#httpPort = httpPort
    this.#disks = disks
    this.load = load
    this.#options = options
    this.#random = random
  }

  static async create(
    command: readonly string[],
    options: PowerCutOptions,
    random: () => number,
  ): Promise<PowerCuts> {
    const { mode, seed, rate, flushMs, rounds } = options
    const disks = await PoweredDisks.create(['data'], { sizeMib: DISK_MIB + rounds, random })
    const [httpPort] = await freePorts(1)
    const [folder = ''] = disks.folders
    const slow = flushMs > 0 ? await FaultyDisk.create(folder, { syncUs: flushMs * 1000 }) : null
    const node = await HighwaterNode.create({
      logDir: folder,
      settings: {
        'http.listener': `127.0.0.1:${httpPort}`,
        'log.flush.before.ack': String(mode === 'flush'),
      },
      ...(slow === null ? {} : { env: slow.env }),
    })
    await node.start()
    const lossy = mode === 'page-cache'
    const load = new Load(command, node.bootstrap, { rate, seed, partitions: PARTITIONS, lossy })
    return new PowerCuts(node, Number(httpPort), disks, load, options, random)
  }

  round(): Promise<void> {
    return this.#options.mode === 'flush' ? this.#flushRound() : this.#pageCacheRound()
  }

  async stop(): Promise<void> {
    await this.#node.stop()
  }

  notes(rounds: number, acknowledged: number): string[] {
    const lost = `${this.#lost} lost; ${this.#dirty} were dirty when the node was asked, ${this.#later} acknowledged after that`
    return [
      `${rounds} rounds, ${acknowledged} acknowledged records at the end, in order`,
      ...(this.#options.mode === 'page-cache' ? [lost] : []),
      `start to first acknowledged produce: ${summary(this.#recoveriesMs)}`,
    ]
  }

  judge(): void {
    const { mode, rounds } = this.#options
    if (mode === 'page-cache' && this.#lost === 0 && rounds >= ROUNDS_WITHOUT_LOSS_MAX) {
      throw new Error(`nothing was lost in ${rounds} rounds: the power was not cut`)
    }
  }

  lastWords(): string {
    return `node: ${this.#node.child.lastWords()}`
  }

  async close(): Promise<void> {
    await this.#node.child.stop(5_000)
    await this.#disks.close()
  }

  async #flushRound(): Promise<void> {
    await this.#cut()
    await this.#maybeCutDuringStart()
    // What the dead node had answered is delivered by now, so the next acknowledgement is the new one's.
    const acknowledged = this.load.nextAck()
    const startMs = Date.now()
    this.#node.launch()
    this.#recoveriesMs.push((await acknowledged) - startMs)
    await this.load.verify('verify')
  }

  async #pageCacheRound(): Promise<void> {
    await this.#cut()
    // Give up before any start. A node that has lost all of a producer's records accepts its next
    // retry, as Kafka does, and the check would find a gap that is no suffix.
    const ends = await this.load.giveUp()
    await this.#maybeCutDuringStart()
    for (const [partition, end] of ends.entries()) {
      this.#later += Math.max(0, end - (this.#logEnds[partition] ?? 0))
    }
    const startMs = Date.now()
    await this.#node.start()
    const { lost } = await this.load.comeBack(this.#durableEnds)
    this.#lost += lost
    this.#recoveriesMs.push((await this.load.nextAck()) - startMs)
    await this.load.verify('verify')
  }

  /** Remembers what the node says is durable. */
  async #ask(): Promise<void> {
    if (this.#options.mode === 'flush') return
    const metrics = await Metrics.of(this.#httpPort)
    const ends = (name: string): number[] =>
      this.#durableEnds.map((before, partition) => {
        const labels = { topic: TOPIC, partition: String(partition) }
        return metrics.value(name, labels) ?? before
      })
    this.#logEnds = ends('kafka_log_log_logendoffset')
    this.#durableEnds = ends('highwater_durability_durable_end')
    this.#dirty += sum(this.#logEnds) - sum(this.#durableEnds)
  }

  /** The power goes and comes back. */
  async #cut(): Promise<void> {
    await this.#disks.cut(() => this.#ask())
    await this.#restore()
  }

  async #maybeCutDuringStart(): Promise<void> {
    if (this.#random() >= EARLY_CUTS) return
    this.#node.launch()
    await sleep(this.#random() * EARLY_CUT_MS_MAX)
    await this.#disks.cut()
    await this.#restore()
  }

  async #restore(): Promise<void> {
    await this.#node.kill()
    await this.#disks.restore()
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0)
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      mode: { type: 'string', default: 'flush' },
      ...roundsFlags({ rounds: 500, secondsMax: 1800, rate: 1500 }),
      'flush-ms': numberFlag(0),
    },
  })
  const mode = choiceOf('mode', values.mode, powerModes)
  const flushMs = countOf(values, 'flush-ms', 0)
  await powerCut({ ...roundsOptions(values), mode, flushMs }, console.log)
}
