/**
 * Runs one seed of the cluster profile: clients work during faults, then the cluster must recover.
 */
import { Trace } from '#foundation/simulated'
import { spoilIndexes } from '../bad-indexes.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import type { Workload } from '../workload.ts'
import { whatIsMissing } from './convergence.ts'
import { DiskLosses } from './disks/losses.ts'
import { moveBetween } from './disks/move.ts'
import { loseAllSegments } from './lost-segments.ts'
import { operations as usualOperations } from './operations/index.ts'
import type { ClusterProfile } from './profile.ts'
import { checkReplicas } from './replicas.ts'
import { Scenario } from './scenario.ts'
import { ClusterScene } from './scene.ts'
import { ClusterShadow, TOPICS } from './shadow.ts'
import { TransactionWorkload } from './transactions/workload.ts'
import { clientOf, workloadOf } from './workload.ts'

const WORK_MS_MAX = 30 * 60_000

export interface RunOptions {
  /** Tests of the checkers use this to break the run. */
  readonly sabotage?: (run: ClusterScenario) => void
  readonly trace?: Trace
}

export function runCluster(profile: ClusterProfile, options: RunOptions = {}): Promise<Outcome> {
  const scenario = new ClusterScenario(profile, options.trace ?? new Trace(0))
  options.sabotage?.(scenario)
  return scenario.run()
}

export class ClusterScenario extends Scenario<ClusterScene<ClusterProfile>> {
  readonly shadow: ClusterShadow
  readonly workload: Workload<ClusterShadow>
  readonly transactions: TransactionWorkload | null
  /** Called before the replicas are compared. Tests of the checkers use it to damage one. */
  beforeComparison: () => void = () => {}
  #serviceManager: Promise<void> | null = null
  #failure: unknown = null

  constructor(profile: ClusterProfile, trace: Trace, operations = usualOperations) {
    const scene = new ClusterScene(profile, trace)
    const { world, cluster } = scene
    const nodeIds = profile.nodes.map(({ id }) => id)
    const shadow = new ClusterShadow(TOPICS, nodeIds)
    shadow.mayDelete = profile.deletesTopics
    shadow.preallocates = profile.preallocates
    shadow.mayRot = profile.rottingNode !== null || profile.diskLosses !== undefined
    const logDirs = cluster.nodes[0]?.logDirs ?? []
    const moves = logDirs.length > 1 ? [moveBetween(logDirs)] : []
    const workload = workloadOf(world, profile, shadow, [...operations, ...moves])
    const machine = world.machine('inspector')
    const inspector = clientOf(machine.process('inspector'))
    super(scene, { inspector, process: machine.process('clerk'), runMsMax: 60 * 60_000 })
    this.shadow = shadow
    this.workload = workload
    this.transactions =
      profile.transactions && new TransactionWorkload(world, profile, profile.transactions)
    for (const client of [...workload.clients, ...(this.transactions?.clients ?? [])]) {
      client.onAnswered = (nodeId) => this.nemesis.answered(nodeId)
    }
    if (profile.spoilsIndexes === true) this.#spoilIndexesAtRestarts()
  }

  #spoilIndexesAtRestarts(): void {
    const prng = this.world.prng('bad indexes')
    for (const node of this.cluster.nodes) {
      node.beforeStart = () => {
        if (node.starts === 0 || prng.chance(0.3)) return
        spoilIndexes(node.machine, node.logDirs, prng)
        this.scene.count('starts with bad indexes')
      }
    }
  }

  protected async setUp(): Promise<void> {
    await this.cluster.format()
    this.#serviceManager = this.keepNodesRunning()
  }

  protected runWorkload(): Promise<void> {
    return this.workload.run()
  }

  /** The error of a loop fails the seed only when the next fault is due. */
  protected override spawn(loop: Promise<unknown> | undefined): void {
    loop?.catch((error: unknown) => (this.#failure = error))
  }

  protected async injectFaults(workload: Promise<unknown>): Promise<void> {
    const { cluster, nemesis, poller, shadow, transactions, world } = this
    const transacting = transactions?.run()
    this.spawn(transacting)
    await poller.until('a topic', () => shadow.targets().length > 0 || this.#failure !== null)
    await this.#deposeCoordinator()
    const losses = new DiskLosses(this.scene, nemesis, this.inspector)
    const losing = losses.run(() => this.#whatIsRotten())
    this.spawn(losing)
    const startMs = world.nowMs
    for (let faults = 0; !this.workload.isDone;) {
      await this.sleep(nemesis.gapMs())
      if (transactions !== null && faults % 2 === 0) await transactions.criticalMoment()
      if (this.#failure !== null) throw this.#failure
      if (world.nowMs > startMs + WORK_MS_MAX) break
      if (!nemesis.isResting && faults++ < this.profile.faults) nemesis.strike()
      nemesis.rethrow()
    }
    await workload
    transactions?.stop()
    nemesis.heal()
    await losing
    await poller.until('the end of a wipe', () => cluster.nodes.every(({ isHeld }) => !isHeld))
    nemesis.rethrow()
    await transacting
    await this.#recover()
  }

  protected async check(): Promise<void> {
    if (this.profile.transactions?.checksReplay === true) await this.#checkReplay()
    if (this.profile.losesSegments === true) {
      await loseAllSegments(this.scene, this.shadow, this.poller)
      await this.#recover()
    }
    this.stopRestarts()
    await this.#serviceManager
    this.cluster.kill()
    this.beforeComparison()
    this.#checkReplicas()
  }

  async #deposeCoordinator(): Promise<void> {
    const { faults, transactions: plan } = this.profile
    const witness = this.transactions?.witness
    if (witness === undefined || faults === 0 || plan?.deposesCoordinator !== true) return
    await this.poller.until('a coordinator', () => witness.coordinatorId >= 0)
    this.nemesis.depose(witness.coordinatorId)
  }

  #recover(): Promise<void> {
    const look = async (): Promise<string | null> =>
      (await whatIsMissing(this.inspector, this.shadow)) ??
      (await this.transactions?.whatIsMissing()) ??
      this.#whatIsRotten()
    return this.poller.untilNothingIsMissing('not whole', look, 500)
  }

  /** After a restart of all nodes, the coordinators must have the state that they had before. */
  async #checkReplay(): Promise<void> {
    const live = JSON.stringify(await this.transactions?.coordinatorState())
    this.cluster.kill()
    await this.#recover()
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

  #checkReplicas(): void {
    const targets = this.shadow.targets().filter(({ topic }) => !topic.mayBeGone)
    const partitions = targets.map(({ topic, index, leadership, partition }) => {
      const name = `${topic.name}-${index}`
      return { name, nodeIds: leadership.replicas, committedEnd: partition.knownEnd }
    })
    checkReplicas(this.cluster, partitions)
  }
}
