/** Runs one seed of the queue profile: programs add and work during faults, then the queue must drain. */
import type { Prng } from '../../src/base/index.ts'
import { createTopic } from '../../src/client/admin/index.ts'
import { KafkaError, isRetriable } from '../../src/client/index.ts'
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
import { watchBackup } from './backup.ts'
import { endsOf, lettersOf, whatWaits } from './inspector.ts'
import { Ledger } from './ledger.ts'
import { Mishaps } from './mishaps.ts'
import { Operator } from './operator.ts'
import { TICK_MS } from './profile.ts'
import type { QueueProfile } from './profile.ts'
import { Program } from './program.ts'
import { LAYOUT, ORDERS, Scene } from './scene.ts'
import { restartWhileUnwritable } from './unwritable.ts'

const RUN_MS_MAX = 15 * 60_000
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
  /** The first one runs no jobs. */
  readonly #programs: Program[] = []
  readonly #operator: Operator

  constructor(scene: Scene) {
    const { world, cluster, profile } = scene
    this.#scene = scene
    this.#ledger = new Ledger(scene)
    this.#process = world.machine('inspector').process('inspector')
    this.#client = scene.clientOn(this.#process, this.#process.io.clock, INSPECTING_MS)
    this.#nemesis = new Nemesis(world, cluster, clientOf(this.#process), profile)
    this.#operator = new Operator(scene, this.#ledger, this.#client, this.#programs)
    this.#prng = world.prng('queue run')
    scene.onConfirmed = () => this.#nemesis.answered(this.#prng.pick(cluster.nodes).id)
  }

  async scenario(): Promise<void> {
    const scene = this.#scene
    const { workers, hasTopic, retriesLetters, hasUnwritableTopics } = scene.profile.queue
    await this.#startNodes()
    if (hasTopic) await this.#createTopic()
    for (const [index, concurrency] of [0, ...workers].entries()) {
      this.#programs.push(new Program(scene, this.#ledger, `app${index}`, concurrency))
    }
    const loops = Promise.all([hasTopic && this.#produce(), this.#operator.run()])
    scene.spawn(loops)
    await this.#storm()
    this.#nemesis.heal()
    if (hasUnwritableTopics) {
      await restartWhileUnwritable(scene, this.#ledger, this.#client, this.#programs)
    }
    scene.isCalm = true
    await loops
    await this.#drain()
    if (retriesLetters) {
      await this.#operator.retryLetters()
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
    const { hasBackup, nodeSkewMs } = profile.queue
    if (hasBackup) watchBackup(this.#scene)
    for (const node of cluster.nodes) {
      node.machine.jumpWall(this.#prng.int(-nodeSkewMs, nodeSkewMs))
      node.start()
    }
    this.#scene.spawn(keepRunning(cluster, this.#process, () => false))
    await this.#scene.until(
      () => (cluster.nodes.every(({ isUp }) => isUp) ? null : 'a node is down'),
      50,
    )
  }

  async #createTopic(): Promise<void> {
    const topic = { name: ORDERS, partitions: 2, configs: { 'retention.ms': '-1' } }
    await this.#scene.until(async () => {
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
        const entries = Array.from({ length: this.#prng.int(1, 4) }, () =>
          this.#ledger.drawRecord(),
        )
        for (const { number } of entries) {
          producer.add({ key: null, value: Buffer.from(String(number)), headers: [] })
        }
        await producer.flush()
        for (const entry of entries) this.#ledger.confirmed(entry, null)
      } catch (error) {
        if (!isRetriable(error)) throw error
        producer = null
      }
      await client.pause(this.#prng.int(1, 2_000))
    }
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
    return this.#scene.until(async () => {
      const isOpen = this.#programs.every(({ queue }) => queue !== null)
      if (!isOpen) return 'a program has no open queue'
      if (this.#programs.some(({ isAdding }) => isAdding)) return 'an add is not answered'
      // A call that has failed may still take effect, so each look repeats these.
      const obstacle = (await this.#operator.resume()) ?? (await this.#operator.endSchedule())
      return obstacle ?? whatWaits(this.#client, this.#topics)
    }, 700)
  }

  async #judge(): Promise<void> {
    const client = this.#client
    await this.#scene.until(async () => {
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
    await this.#scene.until(() => (haveEnded() ? null : 'a program has not ended'), 200)
  }
}
