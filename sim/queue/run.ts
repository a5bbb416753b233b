/** Runs one seed of the queue profile: programs add and work during faults, then the queue must drain. */
import type { Trace } from '#foundation/simulated'
import { GROUP_VERSION, OFFSETS_TOPIC, SHARE_STATE_TOPIC, SHARE_VERSION } from '#kafka/metadata'
import { LogError } from '#storage/log'
import { KafkaError, isRetriable } from '#client'
import type { ClusterClient } from '#client'
import { createTopic } from '#client/admin'
import { Producer } from '#client/producer'
import { ReplicatedLog } from '#libraries/replicated-log'
import { featureRecords } from '../cluster/cluster.ts'
import { Scenario } from '../cluster/scenario.ts'
import { clientOf } from '../cluster/workload.ts'
import { Violation } from '../violation.ts'
import { Backup } from './backup.ts'
import { cutAtSteps } from './cuts.ts'
import { endsOf, lettersOf, whatWaits } from './inspector.ts'
import { Ledger } from './ledger.ts'
import { checkBesideLongJob } from './long-job.ts'
import { Mishaps } from './mishaps.ts'
import { Operator } from './operator.ts'
import { TICK_MS } from './profile.ts'
import type { QueueProfile } from './profile.ts'
import { Program } from './program.ts'
import { checkRestored } from './restored.ts'
import { Results } from './results.ts'
import { LAYOUT, ORDERS, Scene } from './scene.ts'
import { restartWhileUnwritable } from './unwritable.ts'

/** The inspector soon asks another node. */
const INSPECTING_MS = 3_000
/** The background flush takes about 5 s. */
const FLUSHED_MS = 8_000

export class QueueScenario extends Scenario<Scene> {
  readonly #prng = this.world.prng('queue run')
  readonly #ledger = new Ledger(this.scene)
  readonly #client: ClusterClient
  /** The first one runs no jobs. */
  readonly #programs: Program[] = []
  readonly #operator: Operator
  readonly #mishaps: Mishaps
  #backup: Backup | null = null
  #askForResults: (() => Promise<void>) | null = null

  constructor(profile: QueueProfile, trace: Trace) {
    const scene = new Scene(profile, trace)
    const process = scene.world.machine('inspector').process('inspector')
    super(scene, { inspector: clientOf(process) })
    this.#client = scene.clientOn(process, process.io.clock, INSPECTING_MS)
    this.#operator = new Operator(scene, this.#ledger, this.#client, this.#programs)
    this.#mishaps = new Mishaps(scene, this.#client)
    scene.onConfirmed = () => this.nemesis.answered(this.#prng.pick(this.cluster.nodes).id)
  }

  protected async setUp(): Promise<void> {
    const { cluster, scene } = this
    const { shareVersion, hasBackup, hasTopic, nodeSkewMs, cuts } = this.profile.queue
    await cluster.format(featureRecords({ [GROUP_VERSION]: 1, [SHARE_VERSION]: shareVersion }))
    if (hasBackup) this.#backup = new Backup(scene, this.#ledger)
    for (const node of cluster.nodes) node.machine.jumpWall(this.#prng.int(-nodeSkewMs, nodeSkewMs))
    this.spawn(this.keepNodesRunning())
    await scene.until(() => (cluster.isUp ? null : 'a node is down'))
    if (hasTopic) await this.#createTopic(ORDERS, 2)
    if (this.profile.queue.isOld) await this.#beginAtVersion1()
    for (const topic of cuts?.flushesProgress ? [OFFSETS_TOPIC, SHARE_STATE_TOPIC] : [])
      await this.#createTopic(topic, 2, { 'flush.before.ack': 'true' })
    if (cuts?.hasBacklog) await this.#fillBacklog()
    if (this.profile.queue.asksForResults) this.#askForResults = await new Results(scene).setUp()
  }

  /** The first program only adds jobs, which migrates nothing, unless it has a schedule to set. */
  async #beginAtVersion1(): Promise<void> {
    await this.scene.until(async () => {
      const client = this.scene.clientOn(this.inspector.process)
      try {
        await using log = await ReplicatedLog.open(client, LAYOUT.state, {})
        await log.commit('{"type":"claim","jobs":[]}')
        return null
      } catch (error) {
        if (!(error instanceof LogError)) throw error
        return error.message
      }
    })
    if (this.profile.queue.cuts?.hasBacklog) return
    const program = this.#startProgram(0)
    await this.poller.until('an open queue', () => program.isReady)
    await this.sleep(1_000)
    this.scene.count('queues to migrate')
  }

  async #fillBacklog(): Promise<void> {
    const program = this.#startProgram(0)
    await this.poller.until('an open queue', () => program.isReady)
    await this.sleep(2_000)
    this.scene.isFilled = true
    await this.poller.until('the last add', () => !program.isAdding)
    await this.sleep(FLUSHED_MS)
    this.scene.count('backlogs on disk')
  }

  #startProgram(concurrency: number): Program {
    const name = `app${this.#programs.length}`
    const program = new Program(this.scene, this.#ledger, name, concurrency)
    this.#programs.push(program)
    return program
  }

  #startWorkers(): void {
    if (this.#programs.length > 1) return
    for (const concurrency of this.profile.queue.workers) this.#startProgram(concurrency)
  }

  protected runWorkload(): Promise<unknown> {
    const { hasTopic, cuts } = this.profile.queue
    if (this.#programs.length === 0) this.#startProgram(0)
    // An erasure copies only the jobs that still wait.
    if (!(cuts?.hasBacklog && cuts.erases)) this.#startWorkers()
    return Promise.all([hasTopic && this.#produce(), this.#operator.run(), this.#askForResults?.()])
  }

  protected injectFaults(): Promise<void> {
    return this.profile.aimsCuts === true ? this.#cutPower() : this.#strikeAtRandom()
  }

  async #cutPower(): Promise<void> {
    await cutAtSteps(this.scene)
    this.#startWorkers()
    this.scene.isCalm = true
  }

  async #strikeAtRandom(): Promise<void> {
    const { nemesis, profile, scene, world } = this
    const prng = this.#prng
    const forMs = profile.operations * TICK_MS
    for (let restarts = 0; restarts < profile.queue.restarts; restarts++) {
      const restart = (): void => prng.pick(this.#programs).restart()
      world.schedule(prng.float() * forMs, 'nemesis: restart a program', restart)
    }
    await this.strikeUntil(world.nowMs + forMs, () => {
      if (prng.chance(0.5)) this.#mishaps.strike(prng.pick(this.#programs))
      else nemesis.strike()
    })
    nemesis.heal()
    if (profile.queue.hasUnwritableTopics) {
      await restartWhileUnwritable(scene, this.#ledger, this.#client, this.#programs)
    }
    scene.isCalm = true
  }

  protected async check(): Promise<void> {
    await this.#drain()
    if (this.profile.queue.retriesLetters) {
      await this.#operator.retryLetters()
      await this.#drain()
    }
    await this.#judge()
    await this.#operator.checkWithoutWorkers()
    if (this.profile.queue.hasLongJob) await checkBesideLongJob(this.scene)
    this.cluster.kill()
    if (this.#backup === null || !this.profile.queue.restores) return
    this.stopRestarts()
    await checkRestored(this.scene, this.#ledger, this.#backup)
  }

  async #createTopic(name: string, partitions: number, configs = {}): Promise<void> {
    const topic = { name, partitions, configs: { 'retention.ms': '-1', ...configs } }
    await this.scene.until(async () => {
      await createTopic(this.#client, topic).catch((error: unknown) => {
        if (!(error instanceof KafkaError) || error.code !== 'TOPIC_ALREADY_EXISTS') throw error
      })
      await endsOf(this.#client, [name])
      return null
    })
  }

  /** Another producer writes to the existing topic. */
  async #produce(): Promise<void> {
    const client = this.scene.clientOn(this.inspector.process)
    const options = { acks: -1, codec: 'uncompressed', compressionLevel: null } as const
    let producer: Producer | null = null
    while (!this.scene.isCalm) {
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
      await client.sleep(this.#prng.int(1, 2_000))
    }
  }

  get #topics(): string[] {
    return [LAYOUT.name, LAYOUT.delayed, ...(this.profile.queue.hasTopic ? [ORDERS] : [])]
  }

  #drain(): Promise<void> {
    return this.scene.until(async () => {
      const isOpen = this.#programs.every(({ queue }) => queue !== null)
      if (!isOpen) return 'a program has no open queue'
      if (this.#programs.some(({ isAdding }) => isAdding)) return 'an add is not answered'
      // A call that has failed may still take effect, so each look repeats these.
      const obstacle = (await this.#operator.resume()) ?? (await this.#operator.endSchedule())
      if (!this.#mishaps.areOver) return 'a program is paused or cut off'
      return obstacle ?? whatWaits(this.#client, this.#topics)
    }, 700)
  }

  async #judge(): Promise<void> {
    const client = this.#client
    await this.scene.until(async () => {
      const letters = await lettersOf(client)
      const ends = await endsOf(client, this.#topics)
      this.#ledger.checkEnd(letters)
      for (const [name, { start }] of ends) {
        if (!name.startsWith(ORDERS)) this.scene.count('trimmed records', start)
        else if (start > 0) throw new Violation('trimmed', `${name} is not the queue's to trim`)
      }
      return null
    }, 700)
    await this.scene.until(() => this.#operator.checkAtRest(), 700)
    for (const program of this.#programs) program.end()
    const haveEnded = (): boolean => this.#programs.every(({ hasEnded }) => hasEnded)
    await this.scene.until(() => (haveEnded() ? null : 'a program has not ended'), 200)
  }
}
