/**
 * Power cuts of three nodes at once on real file systems, one for each, under load from librdkafka (idempotent, acks=all, replication factor 3, min.insync.replicas 2).
 *
 * `flush`: with default settings nothing acknowledged is missing, doubled or out of order. `page-cache`: with three racks a suffix of each partition may be gone, but not more
 * than what was committed and on no disk, as the leader had reported right before the cut (`highwater_exposure_records`). The cluster heals by itself, and then its
 * replicas hold the same bytes.
 *
 *     node test/soak/power-cut-cluster.ts [--mode flush|page-cache] [--rounds 50] [--seconds-max 1200] [--rate 1000] [--seed N]
 */
import { parseArgs } from 'node:util'

import type { HighwaterCluster } from '../harness/cluster.ts'
import { Metrics } from '../harness/metrics.ts'
import { freePorts } from '../harness/processes.ts'
import { expectSameBytes } from '../harness/replicas.ts'
import { eventually } from '../harness/eventually.ts'
import { choiceOf, roundsFlags, roundsOptions } from './flags.ts'
import { Load, summary } from './kill-load.ts'
import { powerModes, type PowerCutOptions } from './power-cut.ts'
import { NODE_IDS, PoweredCluster } from './powered-cluster.ts'
import { needPoweredDisks } from './needs.ts'
import { runRounds } from './rounds.ts'
import type { Note, Scene } from './rounds.ts'

export type PowerCutClusterOptions = Omit<PowerCutOptions, 'flushMs'>

const TOPIC = 'kill-nine'
const PARTITIONS = [0, 1, 2]
const EXPOSURE = 'highwater_exposure_records'
const HIGH_WATERMARK = 'kafka_topic_partition_current_offset'
const DURABLE_END = 'highwater_durability_durable_end'
const CALM_MS_MAX = 700
const HEALED_MS_MAX = 180_000

export async function powerCutCluster(options: PowerCutClusterOptions, note: Note): Promise<void> {
  await needPoweredDisks()
  await runRounds(
    options,
    (python, random) => ClusterPowerCuts.create(python, options, random),
    note,
  )
}

/** What the nodes said of a partition right before a cut. */
interface Report {
  readonly highWatermark: number
  /** Every committed record below is on some disk: the leader's high watermark without its exposure. */
  readonly someDurableEnd: number
  /** Every committed record below is on every replica's disk. */
  readonly everyDurableEnd: number
}

const NOTHING_DURABLE: Report = { highWatermark: 0, someDurableEnd: 0, everyDurableEnd: 0 }

class ClusterPowerCuts implements Scene {
  readonly load: Load
  readonly calmMsMax = CALM_MS_MAX
  readonly #cluster: HighwaterCluster
  readonly #httpPorts: readonly number[]
  readonly #power: PoweredCluster
  readonly #options: PowerCutClusterOptions
  /** What was said last, by partition. */
  #reports: readonly Report[] = PARTITIONS.map(() => NOTHING_DURABLE)
  readonly #recoveriesMs: number[] = []
  readonly #healingsMs: number[] = []
  #lost = 0
  /** Committed records on no disk right before the cuts, as the leaders said. */
  #exposed = 0
  /** Records that are lost though they had been reported as being on some disk. */
  #beyond = 0
  /** Records acknowledged in the moment between the report and the cut. */
  #later = 0

  private constructor(
    power: PoweredCluster,
    httpPorts: readonly number[],
    load: Load,
    options: PowerCutClusterOptions,
  ) {
    this.#power = power
    this.#cluster = power.cluster
    this.#httpPorts = httpPorts
    this.load = load
    this.#options = options
  }

  static async create(
    command: readonly string[],
    { mode, seed, rate, ...options }: PowerCutClusterOptions,
    random: () => number,
  ): Promise<ClusterPowerCuts> {
    const httpPorts = await freePorts(NODE_IDS.length)
    const power = await PoweredCluster.start(random, {
      hasDefaults: mode === 'flush',
      settingsOf: (id) => ({ 'http.listener': `127.0.0.1:${httpPorts[id - 1]}` }),
    })
    const load = new Load(command, power.cluster.bootstrap, {
      rate,
      seed,
      partitions: PARTITIONS.length,
      replication: NODE_IDS.length,
      lossy: mode === 'page-cache',
    })
    const all = { ...options, mode, seed, rate }
    return new ClusterPowerCuts(power, httpPorts, load, all)
  }

  prepare(): Promise<void> {
    return this.#healed()
  }

  async round(): Promise<void> {
    if (this.#options.mode === 'flush') await this.#flushRound()
    else await this.#pageCacheRound()
    await this.load.verify('verify')
    await this.#compare()
  }

  async stop(): Promise<void> {
    await this.#cluster.stop()
  }

  notes(rounds: number, acknowledged: number): string[] {
    const lost = `${this.#lost} lost; ${this.#exposed} were exposed when the leaders were asked, ${this.#later} acknowledged after that`
    return [
      `${rounds} rounds, ${acknowledged} acknowledged records at the end, in order`,
      ...(this.#options.mode === 'page-cache' ? [lost] : []),
      `start to first acknowledged record: ${summary(this.#recoveriesMs)}`,
      `start to three replicas in sync: ${summary(this.#healingsMs)}`,
    ]
  }

  judge(): void {
    if (this.#beyond === 0) return
    throw new Error(`${this.#beyond} more records were lost than were exposed`)
  }

  lastWords(): string {
    return this.#cluster.lastWords()
  }

  close(): Promise<void> {
    return this.#power.close()
  }

  async #flushRound(): Promise<void> {
    await this.#power.cut(() => this.#ask())
    await this.#power.maybeCutDuringStart()
    const acknowledged = this.load.nextAck()
    const startMs = Date.now()
    this.#power.launch()
    this.#recoveriesMs.push((await acknowledged) - startMs)
    await this.#healed()
    this.#healingsMs.push(Date.now() - startMs)
  }

  async #pageCacheRound(): Promise<void> {
    await this.#power.cut(() => this.#ask())
    // Give up before any start: see power-cut.ts.
    const acknowledgedEnds = await this.load.giveUp()
    await this.#power.maybeCutDuringStart()
    const startMs = Date.now()
    this.#power.launch()
    await this.#healed()
    this.#healingsMs.push(Date.now() - startMs)
    const bounds = this.#reports.map(({ everyDurableEnd }) => everyDurableEnd)
    const { lost, ends } = await this.load.comeBack(bounds)
    this.#lost += lost
    for (const [partition, { someDurableEnd, highWatermark }] of this.#reports.entries()) {
      this.#later += Math.max(0, (acknowledgedEnds[partition] ?? 0) - highWatermark)
      this.#beyond += Math.max(0, someDurableEnd - (ends[partition] ?? 0))
    }
    this.#recoveriesMs.push((await this.load.nextAck()) - startMs)
  }

  /** Remembers what the nodes say is durable. */
  async #ask(): Promise<void> {
    if (this.#options.mode === 'flush') return
    // A scrape takes several turns, and reads the high watermark after the exposure. What is
    // committed in between would count as flushed. So the high watermark comes from an earlier one.
    const earlier = await this.#scrape()
    const nodes = await this.#scrape()
    this.#reports = this.#reports.map((before, partition) => {
      const labels = { topic: TOPIC, partition: String(partition) }
      const onNoDisk = { ...labels, fewer_than_disks: '1' }
      const leader = nodes.find((node) => node.value(EXPOSURE, onNoDisk) !== undefined)
      if (leader === undefined) return before
      const exposed = leader.value(EXPOSURE, onNoDisk) ?? 0
      this.#exposed += exposed
      const highWatermark = earlier[nodes.indexOf(leader)]?.value(HIGH_WATERMARK, labels) ?? 0
      const durableEnds = nodes.map((node) => node.value(DURABLE_END, labels) ?? 0)
      return {
        highWatermark,
        someDurableEnd: highWatermark - exposed,
        everyDurableEnd: Math.min(highWatermark, ...durableEnds),
      }
    })
  }

  #scrape(): Promise<Metrics[]> {
    return Promise.all(this.#httpPorts.map((port) => Metrics.of(port)))
  }

  async #healed(): Promise<void> {
    await eventually(
      'three replicas of every partition in sync',
      async () => {
        for (const partition of PARTITIONS) {
          this.load.say(`state ${partition}`)
          const { leader, isr } = await this.load.answer()
          if (Number(leader) > 0 && (isr as readonly number[]).length === NODE_IDS.length) continue
          throw new Error(
            `partition ${partition}: leader ${String(leader)}, in sync ${String(isr)}`,
          )
        }
        return true
      },
      HEALED_MS_MAX,
    )
  }

  /** What is committed by now is on three nodes, the same bytes on each, as soon as the followers have it. */
  async #compare(): Promise<void> {
    const dirs = this.#cluster.nodes.map(({ logDir }) => logDir)
    const nodes = await eventually('the metrics of all nodes', () => this.#scrape())
    for (const partition of PARTITIONS) {
      const labels = { topic: TOPIC, partition: String(partition) }
      const ends = nodes.map((node) => node.value(HIGH_WATERMARK, labels))
      const highWatermark = Math.max(...ends.map((end) => end ?? 0))
      await eventually(`the same bytes of partition ${partition} on three nodes`, () => {
        expectSameBytes(dirs, `${TOPIC}-${partition}`, highWatermark)
        return true
      })
    }
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      mode: { type: 'string', default: 'flush' },
      ...roundsFlags({ rounds: 50, secondsMax: 1200, rate: 1000 }),
    },
  })
  const mode = choiceOf('mode', values.mode, powerModes)
  await powerCutCluster({ ...roundsOptions(values), mode }, console.log)
}
