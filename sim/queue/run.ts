/** Runs one seed of the queue profile: programs add and work during faults, then the queue must drain. */
import type { Prng } from '../../src/base/index.ts'
import { createTopic } from '../../src/client/admin/index.ts'
import { KafkaError, mayPass } from '../../src/client/index.ts'
import type { ClusterClient } from '../../src/client/index.ts'
import { Producer } from '../../src/client/producer/index.ts'
import { GROUP_VERSION, metadataRecord, SHARE_VERSION } from '../../src/metadata/index.ts'
import { failureOf } from '../../src/world/index.ts'
import { Nemesis } from '../cluster/nemesis.ts'
import { keepRunning } from '../cluster/service-manager.ts'
import { clientOf } from '../cluster/workload.ts'
import { World } from '../index.ts'
import type { SimProcess, Trace } from '../index.ts'
import { poisonReturnedMemory } from '../poison.ts'
import { outcomeOf } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { endsOf, lettersOf, whatWaits } from './inspector.ts'
import { Ledger } from './ledger.ts'
import { Mishaps } from './mishaps.ts'
import { TICK_MS } from './profile.ts'
import type { QueueProfile } from './profile.ts'
import { Program } from './program.ts'
import { LAYOUT, ORDERS, Scene } from './scene.ts'

const RUN_MS_MAX = 15 * 60_000
/** The time that the queue gets to drain after the last fault. */
const REST_MS_MAX = 120_000
/** The inspector soon asks another node. */
const INSPECTING_MS = 3_000

export async function runQueue(
  profile: QueueProfile,
  { trace }: { trace: Trace },
): Promise<Outcome> {
  poisonReturnedMemory()
  const { seed, network } = profile
  const world = new World({ seed, network, trace })
  const scene = new Scene(world, profile)
  const run = new QueueRun(scene)
  const failure = await failureOf(() => world.settle(run.scenario(), { forMs: RUN_MS_MAX }))
  return { ...outcomeOf(world, scene.cluster.starts, failure), counts: scene.counts }
}

class QueueRun {
  readonly #scene: Scene
  readonly #ledger: Ledger
  readonly #process: SimProcess
  readonly #client: ClusterClient
  readonly #nemesis: Nemesis
  readonly #prng: Prng
  /** The first one only adds, and retries dead letters. */
  readonly #programs: Program[] = []

  constructor(scene: Scene) {
    const { world, cluster, profile } = scene
    this.#scene = scene
    this.#ledger = new Ledger(scene)
    this.#process = world.machine('inspector').process('inspector')
    this.#client = scene.clientOn(this.#process, this.#process.io.clock, INSPECTING_MS)
    this.#nemesis = new Nemesis(world, cluster, clientOf(this.#process), profile)
    this.#prng = world.prng('queue run')
    scene.onConfirmed = () => this.#nemesis.answered(this.#prng.pick(cluster.nodes).id)
  }

  async scenario(): Promise<void> {
    const scene = this.#scene
    const { workers, hasTopic, retriesLetters } = scene.profile.queue
    await this.#startNodes()
    if (hasTopic) await this.#createTopic()
    for (const [index, concurrency] of [0, ...workers].entries()) {
      this.#programs.push(new Program(scene, this.#ledger, `app${index}`, concurrency))
    }
    const loops = Promise.all([hasTopic && this.#produce(), retriesLetters && this.#keepRetrying()])
    scene.spawn(loops)
    await this.#storm()
    scene.isCalm = true
    this.#nemesis.heal()
    await loops
    await this.#drain()
    if (retriesLetters) {
      await this.#retryLetters()
      await this.#drain()
    }
    await this.#judge()
    for (const node of scene.cluster.nodes) node.kill()
  }

  async #startNodes(): Promise<void> {
    const { cluster, profile } = this.#scene
    const records = [
      metadataRecord('featureLevel', { name: GROUP_VERSION, featureLevel: 1 }),
      metadataRecord('featureLevel', {
        name: SHARE_VERSION,
        featureLevel: profile.queue.shareVersion,
      }),
    ]
    for (const node of cluster.nodes) await node.format(records)
    for (const node of cluster.nodes) {
      // Checking the nodes' invariants after each step would take a quarter of the time.
      node.onServing = () => {
        if (node.process !== null) node.process.afterStep = null
      }
      node.start()
    }
    this.#scene.spawn(keepRunning(cluster, this.#process, () => false))
    await this.#until(() => (cluster.nodes.every(({ isUp }) => isUp) ? null : 'a node is down'), 50)
  }

  async #createTopic(): Promise<void> {
    const topic = { name: ORDERS, partitions: 2, configs: { 'retention.ms': '-1' } }
    await this.#until(async () => {
      await createTopic(this.#client, topic).catch((error: unknown) => {
        if (!(error instanceof KafkaError) || error.code !== 'TOPIC_ALREADY_EXISTS') throw error
      })
      await endsOf(this.#client, [ORDERS])
      return null
    }, 50)
  }

  /** Another producer writes to the existing topic. */
  async #produce(): Promise<void> {
    const client = this.#scene.clientOn(this.#process)
    const options = { acks: -1, codec: 'uncompressed', compressionLevel: null } as const
    let producer: Producer | null = null
    while (!this.#scene.isCalm) {
      try {
        producer ??= await Producer.open(client, ORDERS, { ...options, idempotence: 'required' })
        const entries = Array.from({ length: this.#prng.int(1, 4) }, () => this.#ledger.draw(false))
        for (const { number } of entries) {
          producer.add({ key: null, value: Buffer.from(String(number)), headers: [] })
        }
        await producer.flush()
        for (const entry of entries) this.#ledger.confirmed(entry, null)
      } catch (error) {
        if (!mayPass(error)) throw error
        producer = null
      }
      await client.pause(this.#prng.int(1, 2_000))
    }
  }

  async #keepRetrying(): Promise<void> {
    while (!this.#scene.isCalm) {
      await this.#client.pause(this.#prng.int(500, 3_000))
      await this.#retryLetters()
    }
  }

  /** Runs some dead letters again, most of them with their cause mended. */
  async #retryLetters(): Promise<void> {
    const letters = await lettersOf(this.#client).catch((error: unknown) => {
      if (mayPass(error)) return []
      throw error
    })
    const [program] = this.#programs
    const { queue = null, process = null } = program ?? {}
    const chosen = letters.filter(() => this.#prng.chance(0.6))
    if (queue === null || process === null || process.isFrozen || chosen.length === 0) return
    for (const entry of chosen.map((letter) => this.#ledger.checkLetter(letter))) {
      entry.retries += 1
      entry.isMended ||= ['hanging', 'crashing'].includes(entry.kind) || this.#prng.chance(0.7)
    }
    const died = new Promise<void>((resolve) => process.own({ die: () => resolve() }))
    const retried = queue
      .retryDeadLetters(chosen.map(({ job }) => job.id))
      .then((count) => this.#scene.count('retried letters', count), program?.check)
    await Promise.race([retried, died])
  }

  async #storm(): Promise<void> {
    const { world, profile } = this.#scene
    const prng = this.#prng
    const mishaps = new Mishaps(this.#scene, this.#client)
    const forMs = profile.operations * TICK_MS
    const endMs = world.nowMs + forMs
    for (let restarts = 0; restarts < profile.queue.restarts; restarts++) {
      const restart = (): void => prng.pick(this.#programs).restart()
      world.schedule(prng.float() * forMs, 'nemesis: restart a program', restart)
    }
    for (let faults = 0; faults < profile.faults; faults++) {
      const gapMs = this.#nemesis.gapMs()
      if (world.nowMs + gapMs > endMs) break
      await this.#client.pause(gapMs)
      if (prng.chance(0.5)) mishaps.strike(prng.pick(this.#programs))
      else this.#nemesis.strike()
    }
    await this.#client.pause(Math.max(0, endMs - world.nowMs))
  }

  get #topics(): string[] {
    return [LAYOUT.name, LAYOUT.delayed, ...(this.#scene.profile.queue.hasTopic ? [ORDERS] : [])]
  }

  #drain(): Promise<void> {
    return this.#until(async () => {
      const isOpen = this.#programs.every(({ queue }) => queue !== null)
      if (!isOpen) return 'a program has no open queue'
      if (this.#programs.some(({ isAdding }) => isAdding)) return 'an add is not answered'
      return whatWaits(this.#client, this.#topics)
    }, 700)
  }

  async #judge(): Promise<void> {
    const client = this.#client
    await this.#until(async () => {
      const letters = await lettersOf(client)
      const ends = await endsOf(client, this.#topics)
      this.#ledger.checkEnd(letters)
      for (const [name, { start }] of ends) {
        if (!name.startsWith(ORDERS)) this.#scene.count('trimmed records', start)
        else if (start > 0) throw new Violation('trimmed', `${name} is not the queue's to trim`)
      }
      return null
    }, 700)
    for (const program of this.#programs) program.end()
    const haveEnded = (): boolean => this.#programs.every(({ hasEnded }) => hasEnded)
    await this.#until(() => (haveEnded() ? null : 'a program has not ended'), 200)
  }

  /** Waits until nothing is missing, and the cluster has said so. */
  async #until(look: () => Promise<string | null> | string | null, everyMs: number): Promise<void> {
    const { world } = this.#scene
    const endMs = world.nowMs + REST_MS_MAX
    for (;;) {
      let missing: string | null
      try {
        missing = await look()
      } catch (error) {
        if (!(error instanceof KafkaError) && !mayPass(error)) throw error
        missing = (error as Error).message
      }
      if (missing === null) return
      world.note(`not at rest: ${missing}`)
      if (world.nowMs > endMs) throw new Violation('liveness', missing)
      await this.#client.pause(everyMs)
    }
  }
}
