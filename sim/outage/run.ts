/**
 * Runs one seed of the outage profile. After each power cut the clients wait until the cluster has
 * recovered.
 */
import { Trace } from '#foundation/simulated'
import { whatIsMissing, whoIsApart } from '../cluster/convergence.ts'
import { createTopic, initProducerId, metadata } from '../cluster/operations/admin.ts'
import { consume } from '../cluster/operations/consume.ts'
import { produce, produceIdempotent } from '../cluster/operations/produce.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import { checkReplicas, recoverableEnd } from '../cluster/replicas.ts'
import { Scenario } from '../cluster/scenario.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { ClusterShadow, TOPICS } from '../cluster/shadow.ts'
import { clientOf, workloadOf } from '../cluster/workload.ts'
import type { Outcome } from '../seeds.ts'
import type { Workload } from '../workload.ts'

/** Leaves out offset commits, because a power cut may lose them. */
const OPERATIONS = [produce, produceIdempotent, initProducerId, consume, metadata, createTopic]
/** Each node restarts within this time. */
const DARK_MS_MAX = 2_000
/** The chance of another power cut during recovery, and the longest time until it. */
const AGAIN_CHANCE = 0.4
const AGAIN_MS_MAX = 4_000

export interface RunOptions {
  /**
   * Called after a power cut, before the nodes start. Tests of the checkers use it to damage a
   * disk.
   */
  readonly whileDark?: (run: OutageScenario) => void
  readonly trace?: Trace
}

export function runOutage(profile: ClusterProfile, options: RunOptions = {}): Promise<Outcome> {
  return new OutageScenario(profile, options).run()
}

export class OutageScenario extends Scenario<ClusterScene<ClusterProfile>> {
  readonly shadow: ClusterShadow
  readonly #workload: Workload<ClusterShadow>
  readonly #options: RunOptions
  readonly #prng = this.world.prng('nemesis')
  #failure: unknown = null

  constructor(profile: ClusterProfile, options: RunOptions) {
    const scene = new ClusterScene(profile, options.trace ?? new Trace(0))
    const nodeIds = profile.nodes.map(({ id }) => id)
    const shadow = new ClusterShadow(TOPICS, nodeIds, { kind: 'pageCache' })
    const workload = workloadOf(scene.world, profile, shadow, OPERATIONS)
    const inspector = clientOf(scene.world.machine('inspector').process('inspector'))
    super(scene, { inspector, runMsMax: 60 * 60_000 })
    this.shadow = shadow
    this.#workload = workload
    this.#options = options
  }

  protected async setUp(): Promise<void> {
    await this.cluster.format()
    this.cluster.start()
    await this.#recover()
  }

  protected runWorkload(): Promise<void> {
    return this.#workload.run()
  }

  /** The workload's error fails the seed only when the next outage is due. */
  protected override spawn(loop: Promise<unknown>): void {
    loop.catch((error: unknown) => (this.#failure = error))
  }

  protected async injectFaults(): Promise<void> {
    const [gapMin, gapMax] = this.profile.faultGapMs
    for (let outages = 0; !this.#workload.isDone;) {
      await this.sleep(gapMin + this.#prng.float() * (gapMax - gapMin))
      if (this.#failure !== null) throw this.#failure
      if (outages++ < this.profile.faults) await this.#outage()
    }
  }

  protected async check(): Promise<void> {
    await this.#recover()
    this.cluster.kill()
    const partitions = this.shadow.targets().map(({ partition, leadership }) => ({
      name: partition.name,
      nodeIds: leadership.replicas,
      committedEnd: partition.knownEnd,
    }))
    checkReplicas(this.cluster, partitions)
  }

  async #outage(): Promise<void> {
    // Refresh the shadow's leaders.
    await whoIsApart(this.inspector, this.shadow)
    const isQuiet = this.#workload.pause(this.inspector)
    this.#cut()
    this.#noteLosses()
    this.#options.whileDark?.(this)
    await isQuiet
    await this.#start()
    while (this.#prng.chance(AGAIN_CHANCE)) {
      await this.sleep(this.#prng.float() * AGAIN_MS_MAX)
      this.#cut()
      await this.#start()
    }
    await this.#recover()
    this.#workload.resume()
  }

  #cut(): void {
    this.world.note('nemesis: the power goes for all')
    this.cluster.powerCut()
  }

  /**
   * Notes what each leader's disk has kept. Producers start over, because their batches may be
   * lost.
   */
  #noteLosses(): void {
    for (const { machine } of this.cluster.nodes) machine.powerOn()
    for (const { partition, leadership } of this.shadow.targets()) {
      const leader = this.cluster.node(leadership.leaderId)
      const disk = leader?.machine.process('reader').io.disk
      const end = disk === undefined ? 0 : recoverableEnd(disk, partition.name)
      partition.mayHaveLostTail = true
      partition.floor = Math.min(partition.knownEnd, end)
    }
    for (const producer of this.shadow.producers) producer.reset()
  }

  /** Starts each node after a random delay. */
  async #start(): Promise<void> {
    const delays = this.cluster.nodes.map(async (node) => {
      await this.sleep(this.#prng.float() * DARK_MS_MAX)
      node.start()
    })
    await Promise.all(delays)
  }

  #recover(): Promise<void> {
    const look = (): Promise<string | null> => whatIsMissing(this.inspector, this.shadow)
    return this.poller.untilNothingIsMissing('not whole', look, 500)
  }
}
