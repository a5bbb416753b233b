/** Runs one seed of the replicated profile: programs work during faults, and a last copy checks the log. */
import type { Trace } from '#foundation/simulated'
import { partitionOf, strikeLeader } from '../cluster/leader-faults.ts'
import { Scenario } from '../cluster/scenario.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { clientOf } from '../cluster/workload.ts'
import { Releases } from '../releases.ts'
import { fillNodes } from './full-nodes.ts'
import { History } from './history.ts'
import { cutOffWithLeader, strikeProgram } from './mishaps.ts'
import { TICK_MS } from './profile.ts'
import type { ReplicatedProfile } from './profile.ts'
import { LOG_NAME, Program } from './program.ts'
import { ReadOnlyProgram } from './read-only-program.ts'

export class ReplicatedScenario extends Scenario<ClusterScene<ReplicatedProfile>> {
  readonly #prng = this.world.prng('replicated run')
  readonly #history = new History((what) => this.scene.count(what))
  readonly #releases = new Releases(this.world, 10, this.profile.log.bug)
  readonly #programs: Program[] = []
  readonly #surroundings = {
    world: this.world,
    profile: this.profile,
    history: this.#history,
    releases: this.#releases,
  }
  #readOnly: ReadOnlyProgram | null = null

  constructor(profile: ReplicatedProfile, trace: Trace) {
    const scene = new ClusterScene(profile, trace)
    super(scene, { inspector: clientOf(scene.world.machine('inspector').process('admin')) })
  }

  protected async setUp(): Promise<void> {
    await this.cluster.format()
    this.spawn(this.keepNodesRunning())
    await this.poller.until('the start', () => this.cluster.isUp)
  }

  /** The programs go on until {@link check} ends them. */
  protected async runWorkload(): Promise<void> {
    for (let index = 0; index < this.profile.log.programs; index++) {
      const program = new Program(
        this.world,
        this.profile,
        this.#history,
        this.#releases,
        `app${index}`,
      )
      program.onConfirmed = () => this.nemesis.answered(this.#prng.pick(this.cluster.nodes).id)
      this.#programs.push(program)
    }
    if (this.profile.log.hasReadOnly) this.#readOnly = new ReadOnlyProgram(this.#surroundings)
  }

  protected async injectFaults(): Promise<void> {
    const { cluster, nemesis, profile, world } = this
    const prng = this.#prng
    // In the other seeds, faults also strike while the log is created.
    if (prng.chance(0.8)) await this.poller.until('the first commit', () => this.#history.end > 0)
    const victims = [...this.#programs, ...(this.#readOnly ? [this.#readOnly] : [])]
    const endMs = world.nowMs + profile.operations * TICK_MS
    for (let faults = 0; faults < profile.faults && world.nowMs < endMs; faults++) {
      await this.sleep(nemesis.gapMs())
      const chance = prng.float()
      const topic = prng.pick([LOG_NAME, LOG_NAME, `${LOG_NAME}.meta`])
      if (chance < 0.5) strikeProgram(world, cluster, prng.pick(victims), prng)
      else if (chance < 0.75) nemesis.strike()
      else await strikeLeader(cluster, nemesis, this.inspector, prng, topic)
    }
    await this.sleep(Math.max(0, endMs - world.nowMs))
    nemesis.heal()
    if (profile.log.deposesLeader) await this.#deposeLeader()
  }

  /** All nodes lose power when the last program has its commit confirmed. */
  protected async check(): Promise<void> {
    const { cluster, poller } = this
    const programs = this.#programs
    let waitingCount = programs.length
    for (const program of programs) {
      program.onConfirmed = () => {
        program.onConfirmed = () => {}
        if (--waitingCount === 0) cluster.powerCut()
      }
      program.endAfterNextCommit()
    }
    await poller.until('a commit of each program', () => programs.every(({ hasEnded }) => hasEnded))
    const last = new Program(this.world, this.profile, this.#history, this.#releases, 'last')
    last.endAfterNextCommit()
    await poller.until('a commit after the power cut', () => last.hasEnded)
    this.#readOnly?.end()
    const { wayBack } = this.profile.log
    if (wayBack) await fillNodes({ ...this.#surroundings, cluster, poller }, wayBack)
    if (this.#releases.wasFixed) this.scene.count('fixed states')
    this.scene.count(`logs that end at version ${this.#releases.versionMin}`)
    cluster.kill()
  }

  /** Cuts a program off together with the leader, until its successor has confirmed a commit. */
  async #deposeLeader(): Promise<void> {
    const history = this.#history
    await this.#waitAtMost(5_000, () => partitionOf(this.cluster, LOG_NAME)?.isr.length === 3)
    cutOffWithLeader(this.world, this.cluster, this.#prng.pick(this.#programs))
    await this.sleep(500)
    const { end } = history
    await this.#waitAtMost(15_000, () => history.end > end)
    if (history.end > end) history.count('deposed leaders')
    await this.sleep(this.profile.thinkMs)
    this.nemesis.heal()
  }

  async #waitAtMost(forMs: number, isDone: () => boolean): Promise<void> {
    for (let waitedMs = 0; waitedMs < forMs && !isDone(); waitedMs += 50) await this.sleep(50)
  }
}
