/**
 * Runs one seed of the storage profile: clients work during faults, and each restart is checked.
 */
import { Trace, World } from '#foundation/simulated'
import type { SimProcess } from '#foundation/simulated'
import type { SimClient } from '../client.ts'
import { poisonReturnedMemory } from '../poison.ts'
import { runToEnd } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import type { Workload } from '../workload.ts'
import { ClusterOfOne } from './cluster-of-one.ts'
import { checkLogDirectory } from './log-directory.ts'
import { Mover } from './mover.ts'
import { Nemesis } from './nemesis.ts'
import { describeProducers } from './producer-state.ts'
import type { Profile } from './profile.ts'
import { readBack } from './read-back.ts'
import { Shadow } from './shadow.ts'
import { clientOf, topicNamesOf, workloadOf } from './workload.ts'

export interface RunOptions {
  /** Tests of the checkers use this to break the run. */
  readonly sabotage?: (run: StorageRun) => void
  readonly trace?: Trace
}

const RUN_MS_MAX = 30 * 60_000
const HEALED_MS_MAX = 120_000

export function runProfile(profile: Profile, options: RunOptions = {}): Promise<Outcome> {
  const run = new StorageRun(profile, options.trace ?? new Trace(0))
  options.sabotage?.(run)
  return runToEnd(run, () => run.play(), { forMs: RUN_MS_MAX })
}

export class StorageRun {
  readonly world: World
  readonly cluster: ClusterOfOne
  readonly shadow: Shadow
  readonly workload: Workload<Shadow>
  /** Called before each start of the node. Tests of the checkers use it to damage the disk. */
  onStart: () => void = () => {}
  /** Called after the clean stop, before the layout of the log dirs is checked. */
  afterCleanStop: () => void = () => {}
  readonly #profile: Profile
  readonly #nemesis: Nemesis
  readonly #mover: Mover | null
  readonly inspector: SimClient
  readonly #clerk: SimProcess

  constructor(profile: Profile, trace: Trace) {
    poisonReturnedMemory()
    this.#profile = profile
    this.world = new World({ seed: profile.seed, network: profile.network, trace })
    this.cluster = new ClusterOfOne(this.world, profile)
    this.shadow = new Shadow(profile.flush, topicNamesOf(profile))
    this.shadow.compacts = profile.compacts
    this.shadow.preallocates = profile.preallocates
    this.shadow.hasLargeCommits = profile.hasLargeCommits
    this.shadow.hasOldTimestamps = profile.hasOldTimestamps
    this.shadow.nowMs = () => this.world.nowMs
    this.workload = workloadOf(this.world, profile, this.shadow)
    this.#nemesis = new Nemesis(this.world, this.cluster, this.shadow, profile)
    for (const client of this.workload.clients) client.onAnswered = () => this.#nemesis.answered()
    this.cluster.onGiveUp = ({ message }) => {
      if (!this.shadow.mayFailStorage) this.world.fail(new Violation('needless end', message))
    }
    const machine = this.world.machine('inspector')
    this.inspector = clientOf(machine.process('inspector'))
    this.#clerk = machine.process('clerk')
    this.#mover = this.shadow.movesReplicas
      ? new Mover(this.world, this.cluster, this.shadow, this.#nemesis)
      : null
  }

  get starts(): number {
    return this.cluster.starts
  }

  get counts(): Record<string, number> {
    return this.cluster.counts
  }

  async play(): Promise<void> {
    await this.#restart()
    const isWorking = this.workload.run()
    let failure: unknown = null
    isWorking.catch((error: unknown) => (failure = error))
    const isMoving = this.#mover?.run(this.#profile.moveGapMs ?? 0, this.workload)
    isMoving?.catch((error: unknown) => (failure = error))
    for (let faults = 0; !this.workload.isDone;) {
      await this.#sleep(this.#nemesis.gapMs())
      if (failure !== null) throw failure
      if (faults++ < this.#profile.faults) await this.#nemesis.strike()
      await this.#watch()
    }
    await isWorking
    await isMoving
    await this.#epilogue()
  }

  /** Restarts the node if it is dead, as a service manager does. */
  async #watch(): Promise<void> {
    if (this.cluster.isUp) return
    await this.#sleep(this.world.prng(`pause ${this.cluster.starts}`).float() * 500)
    if (!this.cluster.isUp) await this.#restart()
  }

  /** Starts the node, again if necessary, until all its data has been read back and checked. */
  async #restart(): Promise<void> {
    await this.workload.pause(this.inspector)
    this.shadow.isStopping = false
    for (let tries = 0; ; tries++) {
      if (tries === MAX_TRIES) this.#nemesis.heal()
      if (tries === 2 * MAX_TRIES) throw new Violation('recovery', 'the node does not come back')
      if (!this.cluster.isUp && !(await this.#startOnce())) continue
      if (await readBack(this.inspector, this.shadow, true)) break
      await this.#sleep(100)
      // One of two log dirs may be offline, and only a restart brings it back.
      if (tries % READ_BACKS_PER_START === READ_BACKS_PER_START - 1) this.cluster.kill()
    }
    this.workload.resume()
  }

  async #startOnce(): Promise<boolean> {
    if (!this.cluster.machine.isOn) this.shadow.mayHaveLostTails()
    if (this.cluster.isClean) this.shadow.settled()
    this.onStart()
    const problem = await this.cluster.start()
    if (problem === null) return true
    this.world.note(`start failed: ${problem.message}`)
    if (!this.#nemesis.excusesFailedStart) throw problem
    this.cluster.kill()
    await this.#sleep(100)
    return false
  }

  /** Ends all faults. The node must recover, survive another crash, and stop cleanly. */
  async #epilogue(): Promise<void> {
    this.#nemesis.heal()
    const startedMs = this.world.nowMs
    for (let tries = 1; ; tries++) {
      await this.#watch()
      if (this.cluster.isUp && (await readBack(this.inspector, this.shadow, false))) break
      if (this.world.nowMs > startedMs + HEALED_MS_MAX) {
        throw new Violation('liveness', 'the node is not whole again')
      }
      // An offline log dir comes back only with a restart.
      if (tries % READ_BACKS_PER_START === 0) this.cluster.kill()
    }
    await this.#checkReplay()
    // The node recovers idle partitions in the background. Until then it cannot write the clean
    // shutdown file.
    await this.#sleep(RECOVERED_MS)
    await this.#mover?.checkAllEnd()
    const problem = await this.cluster.stop()
    if (problem !== null) throw problem
    if (!this.cluster.isClean) throw new Violation('clean stop', 'a log dir bears no mark of it')
    this.afterCleanStop()
    const { disk } = this.cluster.machine.process('reader').io
    for (const dir of this.cluster.logDirs) {
      checkLogDirectory(disk, dir, !this.shadow.hasBadIndexes, (name) =>
        this.shadow.isDeleted(name),
      )
    }
    await this.#restart()
    await this.cluster.stop()
  }

  /** After a crash the node must rebuild the same producer state. */
  async #checkReplay(): Promise<void> {
    const before = await describeProducers(this.inspector, this.shadow)
    this.cluster.kill()
    await this.#restart()
    const after = await describeProducers(this.inspector, this.shadow)
    for (const [partition, producers] of before ?? []) {
      const replayed = after?.get(partition)
      if (replayed !== undefined && replayed !== producers) {
        throw new Violation(
          'producer state',
          `${partition}: live [${producers}], replayed [${replayed}]`,
        )
      }
    }
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#clerk.io.clock.after(delayMs, resolve))
  }
}

const MAX_TRIES = 20
const READ_BACKS_PER_START = 5
const RECOVERED_MS = 10_000
