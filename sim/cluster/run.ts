/**
 * Runs one seed of the cluster profile: clients work during faults, then the cluster must recover.
 */
import { Trace, World } from '../index.ts'
import { poisonReturnedMemory } from '../poison.ts'
import type { SimProcess } from '../index.ts'
import { failureOf } from '../../src/world/index.ts'
import { outcomeOf } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import type { SimClient } from '../client.ts'
import type { Workload } from '../workload.ts'
import { Cluster } from './cluster.ts'
import { whatIsMissing } from './convergence.ts'
import { DiskLosses } from './disks/losses.ts'
import { moveBetween } from './disks/move.ts'
import { Nemesis } from './nemesis.ts'
import type { ClusterOperation } from './operation.ts'
import { operations as usualOperations } from './operations/index.ts'
import type { ClusterProfile } from './profile.ts'
import { checkReplicas } from './replicas.ts'
import { keepRunning } from './service-manager.ts'
import { ClusterShadow, TOPICS } from './shadow.ts'
import { TransactionWorkload } from './transactions/workload.ts'
import { clientOf, workloadOf } from './workload.ts'

const RUN_MS_MAX = 60 * 60_000
/** The time that the cluster gets to recover after the last fault. */
const WHOLE_MS_MAX = 120_000
const WORK_MS_MAX = 30 * 60_000

export interface RunOptions {
  /** Tests of the checkers use this to break the run. */
  readonly sabotage?: (run: ClusterRun) => void
  readonly trace?: Trace
}

export async function runCluster(
  profile: ClusterProfile,
  options: RunOptions = {},
): Promise<Outcome> {
  const run = new ClusterRun(profile, options.trace ?? new Trace(0))
  options.sabotage?.(run)
  const failure = await run.toEnd()
  return { ...outcomeOf(run.world, run.cluster.starts, failure), counts: run.losses.counts }
}

export class ClusterRun {
  readonly world: World
  readonly cluster: Cluster
  readonly shadow: ClusterShadow
  readonly workload: Workload<ClusterShadow>
  readonly transactions: TransactionWorkload | null
  readonly inspector: SimClient
  readonly losses: DiskLosses
  /** Called before the replicas are compared. Tests of the checkers use it to damage one. */
  beforeComparison: () => void = () => {}
  readonly #profile: ClusterProfile
  readonly #nemesis: Nemesis
  readonly #clerk: SimProcess
  #isOver = false

  constructor(profile: ClusterProfile, trace: Trace, operations?: readonly ClusterOperation[]) {
    poisonReturnedMemory()
    this.#profile = profile
    this.world = new World({ seed: profile.seed, network: profile.network, trace })
    this.cluster = new Cluster(this.world, profile)
    this.shadow = new ClusterShadow(
      TOPICS,
      profile.nodes.map(({ id }) => id),
    )
    this.shadow.mayDelete = profile.deletesTopics
    this.shadow.preallocates = profile.preallocates
    this.shadow.mayRot = profile.rottingNode !== null || profile.diskLosses !== undefined
    const logDirs = this.cluster.nodes[0]?.logDirs ?? []
    const moves = logDirs.length > 1 ? [moveBetween(logDirs)] : []
    const all = [...(operations ?? usualOperations), ...moves]
    this.workload = workloadOf(this.world, profile, this.shadow, all)
    const machine = this.world.machine('inspector')
    this.inspector = clientOf(machine.process('inspector'))
    this.#clerk = machine.process('clerk')
    this.#nemesis = new Nemesis(this.world, this.cluster, this.inspector, profile)
    this.losses = new DiskLosses(this.cluster, this.#nemesis, this.inspector, profile)
    this.transactions =
      profile.transactions && new TransactionWorkload(this.world, profile, profile.transactions)
    for (const client of [...this.workload.clients, ...(this.transactions?.clients ?? [])]) {
      client.onAnswered = (nodeId) => this.#nemesis.answered(nodeId)
    }
  }

  /** Runs the seed. Resolves with its failure, or null. */
  toEnd(): Promise<Error | null> {
    return failureOf(() => this.world.settle(this.#scenario(), { forMs: RUN_MS_MAX }))
  }

  async #scenario(): Promise<void> {
    for (const node of this.cluster.nodes) await node.format()
    for (const node of this.cluster.nodes) node.start()
    const isWatching = keepRunning(this.cluster, this.#clerk, () => this.#isOver)
    const isWorking = this.workload.run()
    let failure: unknown = null
    isWorking.catch((error: unknown) => (failure = error))
    const isTransacting = this.transactions?.run()
    isTransacting?.catch((error: unknown) => (failure = error))
    // Start the faults only when a topic exists.
    await this.#until(() => this.shadow.targets().length > 0 || failure !== null, WHOLE_MS_MAX)
    await this.#deposeCoordinator()
    const isLosing = this.losses.run(() => this.#whatIsRotten())
    isLosing.catch((error: unknown) => (failure = error))
    const startMs = this.world.nowMs
    for (let faults = 0; !this.workload.isDone;) {
      await this.#sleep(this.#nemesis.gapMs())
      if (this.transactions !== null && faults % 2 === 0) await this.transactions.criticalMoment()
      if (failure !== null) throw failure
      if (this.world.nowMs > startMs + WORK_MS_MAX) break
      if (!this.#nemesis.isResting && faults++ < this.#profile.faults) this.#nemesis.strike()
      this.#nemesis.rethrow()
    }
    await isWorking
    this.transactions?.stop()
    this.#nemesis.heal()
    await isLosing
    await this.#until(() => this.cluster.nodes.every(({ isHeld }) => !isHeld), WHOLE_MS_MAX)
    this.#nemesis.rethrow()
    await isTransacting
    await this.#becomeWhole()
    if (this.#profile.transactions?.checksReplay === true) await this.#checkReplay()
    this.#isOver = true
    await isWatching
    this.#compare()
  }

  async #deposeCoordinator(): Promise<void> {
    const { faults, transactions: plan } = this.#profile
    const witness = this.transactions?.witness
    if (witness === undefined || faults === 0 || plan?.deposesCoordinator !== true) return
    await this.#until(() => witness.coordinatorId >= 0, WHOLE_MS_MAX)
    this.#nemesis.depose(witness.coordinatorId)
  }

  async #becomeWhole(): Promise<void> {
    const endMs = this.world.nowMs + WHOLE_MS_MAX
    for (;;) {
      const missing =
        (await whatIsMissing(this.inspector, this.shadow)) ??
        (await this.transactions?.whatIsMissing()) ??
        this.#whatIsRotten()
      if (missing === null) return
      this.world.note(`not whole: ${missing}`)
      if (this.world.nowMs > endMs) throw new Violation('liveness', missing)
      await this.#sleep(500)
    }
  }

  /** After a restart of all nodes, the coordinators must have the state that they had before. */
  async #checkReplay(): Promise<void> {
    const live = JSON.stringify(await this.transactions?.coordinatorState())
    for (const node of this.cluster.nodes) node.kill()
    await this.#becomeWhole()
    const replayed = JSON.stringify(await this.transactions?.coordinatorState())
    if (live !== replayed) throw new Violation('replay', `${live} has become ${replayed}`)
  }

  /** Bit rot must be repaired in followers too, although no client reads from them. */
  #whatIsRotten(): string | null {
    if (!this.shadow.mayRot) return null
    try {
      this.#checkReplicas()
      return null
    } catch (error) {
      if (error instanceof Violation) return error.message
      throw error
    }
  }

  #compare(): void {
    for (const node of this.cluster.nodes) node.kill()
    this.beforeComparison()
    this.#checkReplicas()
  }

  #checkReplicas(): void {
    const targets = this.shadow.targets().filter(({ topic }) => !topic.mayBeGone)
    const partitions = targets.map(({ topic, index, leadership, partition }) => {
      const name = `${topic.name}-${index}`
      return { name, nodeIds: leadership.replicas, committedEnd: partition.knownEnd }
    })
    checkReplicas(this.cluster, partitions)
  }

  async #until(condition: () => boolean, forMs: number): Promise<void> {
    const endMs = this.world.nowMs + forMs
    while (!condition()) {
      if (this.world.nowMs > endMs) throw new Violation('liveness', 'the cluster does not come up')
      await this.#sleep(50)
    }
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#clerk.io.clock.after(delayMs, resolve))
  }
}
