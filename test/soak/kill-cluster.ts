/**
 * Misfortunes of one node of three under load from librdkafka (idempotent, acks=all, replication factor 3, min.insync.replicas 2): nothing
 * acknowledged is missing, doubled or out of order, afterwards the replicas hold the same bytes, and how long it takes until the next record is
 * acknowledged.
 *
 *     node test/soak/kill-cluster.ts --what leader|follower|controller|any [--how kill|pause|cut|half] [--rounds 100] [--seconds-max 1200] [--rate 1000] [--seed N]
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { HighwaterCluster } from '../harness/cluster.ts'
import type { ClusterNode } from '../harness/cluster.ts'
import { HostNetwork } from '../harness/network.ts'
import { expectSameBytes } from '../harness/replicas.ts'
import { eventually } from '../harness/eventually.ts'
import { choiceOf, roundsFlags, roundsOptions } from './flags.ts'
import { Load, summary } from './kill-load.ts'
import { needNetwork } from './needs.ts'
import { runRounds } from './rounds.ts'
import type { Note, RoundsOptions, Scene } from './rounds.ts'

const TOPIC = 'kill-nine'
const PARTITION = `${TOPIC}-0`
const CALM_MS_MAX = 400
const PAUSE_MS = 15_000
const CUT_MS_MAX = 15_000
/** A node that has failed several times has to wait a minute before it is in sync again. */
const HEALED_MS_MAX = 180_000

const victims = ['leader', 'follower', 'controller', 'any'] as const
type Victim = (typeof victims)[number]

/** `cut`: the host is cut off from everything. `half`: what it sends to the other nodes is lost, what they send arrives. */
const ways = ['kill', 'pause', 'cut', 'half'] as const
type How = (typeof ways)[number]

export interface KillClusterOptions extends RoundsOptions {
  readonly what: Victim
  readonly how: How
}

export async function killCluster(options: KillClusterOptions, note: Note): Promise<void> {
  if (isOfNetwork(options.how)) await needNetwork()
  await runRounds(options, (python, random) => Misfortunes.create(python, options, random), note)
}

function isOfNetwork(how: How): boolean {
  return how === 'cut' || how === 'half'
}

class Misfortunes implements Scene {
  readonly load: Load
  readonly calmMsMax = CALM_MS_MAX
  readonly #cluster: HighwaterCluster
  readonly #network: HostNetwork | null
  readonly #options: KillClusterOptions
  readonly #random: () => number
  readonly #stallsMs: number[] = []
  /** What the nodes said during the longest of them. */
  #slowest: readonly string[] = []

  private constructor(
    cluster: HighwaterCluster,
    network: HostNetwork | null,
    load: Load,
    options: KillClusterOptions,
    random: () => number,
  ) {
    this.#cluster = cluster
    this.#network = network
    this.load = load
    this.#options = options
    this.#random = random
  }

  static async create(
    command: readonly string[],
    options: KillClusterOptions,
    random: () => number,
  ): Promise<Misfortunes> {
    const { rate, seed, how } = options
    const network = isOfNetwork(how) ? await HostNetwork.create(3) : null
    const cluster = await HighwaterCluster.create(
      network === null ? {} : { placeOf: (id) => network.placeOf(id) },
    )
    await cluster.start()
    const load = new Load([...(network?.clients ?? []), ...command], cluster.bootstrap, {
      rate,
      seed,
      partitions: 1,
      replication: 3,
    })
    return new Misfortunes(cluster, network, load, options, random)
  }

  prepare(): Promise<void> {
    return this.#healed()
  }

  async round(): Promise<void> {
    const victim = await this.#choose()
    const strikeMs = Date.now()
    await this.#strike(victim)
    const acknowledged = this.load.nextAck()
    // A node that clients still reach serves its last metadata, so they may stay with it until the cut heals.
    if (this.#options.how !== 'half') await acknowledged
    await this.#recover(victim, strikeMs)
    const ackMs = await acknowledged
    if (ackMs - strikeMs > Math.max(0, ...this.#stallsMs)) {
      this.#slowest = this.#cluster.eventsBetween(strikeMs, ackMs)
    }
    this.#stallsMs.push(ackMs - strikeMs)
    await this.#healed()
    await this.#compare()
  }

  async stop(): Promise<void> {
    await this.#cluster.stop()
  }

  notes(rounds: number, acknowledged: number): string[] {
    return [
      `${rounds} rounds, ${acknowledged} records acknowledged, all there once and in order`,
      `misfortune to next acknowledged record: ${summary(this.#stallsMs)}`,
      ...this.#slowest.map((event) => `slowest: ${event}`),
    ]
  }

  lastWords(): string {
    return this.#cluster.lastWords()
  }

  async close(): Promise<void> {
    await Promise.all(this.#cluster.nodes.map(({ child }) => child.stop(5_000)))
    await this.#network?.close()
  }

  async #choose(): Promise<ClusterNode> {
    const { leader } = await this.#state()
    const others = this.#cluster.nodes.filter(({ id }) => id !== leader)
    const some = (nodes: readonly ClusterNode[]): ClusterNode =>
      nodes[Math.floor(this.#random() * nodes.length)] as ClusterNode
    switch (this.#options.what) {
      case 'leader':
        return this.#cluster.node(leader)
      case 'follower':
        return some(others)
      case 'controller':
        return this.#activeController()
      case 'any':
        return some(this.#cluster.nodes)
    }
  }

  /** The node that was the last to say that it leads the quorum. */
  #activeController(): ClusterNode {
    const epochs = this.#cluster.nodes.map((node) => {
      const lines = node.child.stderr.split('\n').filter((line) => line.includes('quorum.leader'))
      const epoch = Number(/"epoch":(\d+)/.exec(lines.at(-1) ?? '')?.[1] ?? -1)
      return { node, epoch }
    })
    const [latest] = epochs.toSorted((a, b) => b.epoch - a.epoch)
    if (latest === undefined || latest.epoch < 0) throw new Error('no node leads the quorum')
    return latest.node
  }

  async #strike(victim: ClusterNode): Promise<void> {
    const { how } = this.#options
    if (how === 'pause') victim.child.kill('SIGSTOP')
    else if (how === 'kill') await victim.kill()
    else if (how === 'cut') await this.#network?.isolate(victim.id)
    else for (const { id } of this.#others(victim)) await this.#network?.block(victim.id, id)
    // What the victim had answered is delivered by now, so the next acknowledgement is another's.
    await sleep(20)
  }

  async #recover(victim: ClusterNode, strikeMs: number): Promise<void> {
    const { how } = this.#options
    if (how === 'kill') {
      victim.launch()
      return victim.ready()
    }
    const lastsMs = how === 'pause' ? PAUSE_MS : this.#random() * CUT_MS_MAX
    await sleep(Math.max(0, strikeMs + lastsMs - Date.now()))
    if (how === 'pause') victim.child.kill('SIGCONT')
    else await this.#network?.heal()
  }

  #others(victim: ClusterNode): ClusterNode[] {
    return this.#cluster.nodes.filter((node) => node !== victim)
  }

  async #state(): Promise<{ leader: number; isr: readonly number[] }> {
    this.load.say('state 0')
    const { leader, isr } = await this.load.answer()
    return { leader: Number(leader), isr: isr as readonly number[] }
  }

  async #healed(): Promise<void> {
    await eventually(
      'three replicas in sync',
      async () => {
        const { leader, isr } = await this.#state()
        if (leader > 0 && isr.length === 3) return true
        throw new Error(`leader ${leader}, in sync ${isr.join()}`)
      },
      HEALED_MS_MAX,
    )
  }

  /** Everything that was acknowledged by now is on three nodes, the same bytes on each, as soon as the followers have it. */
  async #compare(): Promise<void> {
    const { acknowledged } = await this.load.verify('verify')
    const dirs = this.#cluster.nodes.map(({ logDir }) => logDir)
    await eventually('the same bytes on three nodes', () => {
      expectSameBytes(dirs, PARTITION, acknowledged)
      return true
    })
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      what: { type: 'string', default: 'leader' },
      how: { type: 'string', default: 'kill' },
      ...roundsFlags({ rounds: 100, secondsMax: 1200, rate: 1000 }),
    },
  })
  const what = choiceOf('what', values.what, victims)
  const how = choiceOf('how', values.how, ways)
  await killCluster({ ...roundsOptions(values), what, how }, console.log)
}
