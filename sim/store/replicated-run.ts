/** Runs one seed in which several programs share a store in a cluster. */
import type { SimProcess, Trace } from '#foundation/simulated'
import { openReplicatedStore, ReplicatedMachine } from '#libraries/replicated-log'
import { storeEarlierRecord } from '../../src/libraries/store/earlier-records.fixture.ts'
import { strikeLeader } from '../cluster/leader-faults.ts'
import { Scenario } from '../cluster/scenario.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { clientOf } from '../cluster/workload.ts'
import { isRefusedByFault } from '../erasing.ts'
import { clientOn } from '../replicated/clients.ts'
import { cutOffWithLeader, strikeProgram } from '../replicated/mishaps.ts'
import { TICK_MS } from '../replicated/profile.ts'
import { LOG_NAME } from '../replicated/program.ts'
import { checkEnding } from './ending.ts'
import type { ReplicatedStoreProfile } from './profile.ts'
import { Program } from './program.ts'
import { StoreScene } from './scene.ts'
import type { Host } from './scene.ts'

/** The other nodes have chosen a new leader by then. */
const DEPOSED_MS = 6_000

/** The cluster and the store's host, for either kind of program. */
export abstract class StoreClusterScenario extends Scenario<ClusterScene<ReplicatedStoreProfile>> {
  /** Its mode changes when the cluster becomes Apache Kafka. */
  readonly #log = { ...this.profile.log }
  protected readonly prng = this.world.prng('store run')
  protected readonly host: Host = {
    isShared: true,
    open: (process, settings) => {
      const profile = { ...this.profile, log: this.#log }
      const client = clientOn(process, profile, (name) => this.onRequest?.(process, name))
      return openReplicatedStore(client, LOG_NAME, { ...settings, timeoutMs: this.#log.timeoutMs })
    },
    explains: (error) =>
      ['UNAVAILABLE', 'SNAPSHOT_FAILED'].includes(error.code) || isRefusedByFault(error),
    onConfirmed: () => this.afterAnswer(),
    limitDisks: (freeBytes) => {
      for (const { machine } of this.cluster.nodes)
        machine.volume.capacityBytes = machine.volume.usedBytes + freeBytes
    },
    count: (what) => this.scene.count(what),
  }

  constructor(profile: ReplicatedStoreProfile, trace: Trace) {
    const scene = new ClusterScene(profile, trace)
    super(scene, { inspector: clientOf(scene.world.machine('inspector').process('admin')) })
    if (profile.kafkaFrom === 0) this.#log.mode = 'kafka'
  }

  protected async setUp(): Promise<void> {
    await this.cluster.format()
    this.spawn(this.keepNodesRunning())
    await this.poller.until('the start', () => this.cluster.isUp)
  }

  /** @param endMs of the faults, which begin now */
  protected planKafka(endMs: number): void {
    const { profile, world } = this
    if (!profile.kafkaFrom) return
    const waitMs = Math.ceil(profile.kafkaFrom * (endMs - world.nowMs))
    world.schedule(waitMs, 'nemesis: Apache Kafka', () => void (this.#log.mode = 'kafka'))
  }

  protected afterAnswer(): void {
    this.nemesis.answered(this.prng.pick(this.cluster.nodes).id)
  }

  /** Called before a program sends a request. */
  protected onRequest?(process: SimProcess, name: string): void
}

export class ReplicatedStoreScenario extends StoreClusterScenario {
  readonly #programs: Program[] = []
  readonly #store = new StoreScene(this.world, this.profile.store, this.host)

  protected async runWorkload(): Promise<void> {
    if (this.profile.store.needsMigration) {
      const client = clientOn(this.world.machine('earlier').process('app'), this.profile)
      await storeEarlierRecord(
        (rules) => ReplicatedMachine.openBuiltIn(client, LOG_NAME, {}, rules),
        { version: 'first' },
      )
      this.scene.count('stores of version 1')
    }
    for (let index = 0; index < this.profile.log.programs; index++) {
      const shared = this.profile.store.sharesProjection ? this.#programs[0]?.projection : undefined
      const program = new Program(this.#store, this.world.machine(`app${index}`), shared)
      program.hasWrongClock = index === 0 && this.profile.store.hasWrongClock
      this.#programs.push(program)
    }
  }

  protected async injectFaults(): Promise<void> {
    const { cluster, nemesis, prng, profile, world } = this
    // In the other seeds, faults also strike while the store is created or migrated.
    if (prng.chance(profile.store.needsMigration ? 0.3 : 0.8))
      await this.poller.until('the first transaction', () => this.#store.model.depth > 0)
    const endMs = world.nowMs + profile.operations * TICK_MS
    this.planKafka(endMs)
    for (let faults = 0; faults < profile.faults && world.nowMs < endMs; faults++) {
      await this.sleep(nemesis.gapMs())
      const dice = prng.float()
      const topic = prng.pick([LOG_NAME, LOG_NAME, `${LOG_NAME}.meta`])
      // The programs start only when the store of version 1 is written.
      if (dice < 0.5 && this.#programs.length > 0)
        strikeProgram(world, cluster, prng.pick(this.#programs), prng)
      else if (dice < 0.8) nemesis.strike()
      else await strikeLeader(cluster, nemesis, this.inspector, prng, topic)
    }
    await this.sleep(Math.max(0, endMs - world.nowMs))
    nemesis.heal()
    // The callers repeat what has failed.
    await this.sleep(2_000)
    if (!profile.log.deposesLeader || this.#programs.length === 0) return
    cutOffWithLeader(world, cluster, prng.pick(this.#programs))
    await this.sleep(DEPOSED_MS)
    nemesis.heal()
  }

  protected async check(): Promise<void> {
    await checkEnding(this.#store, this.#programs, this.poller, () => this.cluster.powerCut())
    this.cluster.kill()
  }

  /** The client's next request may reach an instance that has not heard of this transaction. */
  protected override afterAnswer(): void {
    const { prng } = this
    super.afterAnswer()
    if (prng.chance(0.3)) this.spawn(prng.pick(this.#programs).attempt({ ending: 'look' }))
  }
}
