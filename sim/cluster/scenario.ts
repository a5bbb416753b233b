import { sleep } from '#foundation/io'
import type { SimProcess, World } from '#foundation/simulated'
import type { SimClient } from '../client.ts'
import { Poller } from '../poller.ts'
import type { PollerOptions } from '../poller.ts'
import { runToEnd } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import type { Cluster } from './cluster.ts'
import { Nemesis } from './nemesis.ts'
import type { ClusterProfile } from './profile.ts'
import type { ClusterScene } from './scene.ts'
import { keepRunning } from './service-manager.ts'

interface ScenarioOptions {
  /** The client with which the nemesis and the checkers ask the nodes. */
  readonly inspector: SimClient
  /** The process on whose clock the scenario waits. Default: the inspector's. */
  readonly process?: SimProcess
  /** Default: look every 50 ms, for two minutes. */
  readonly polling?: Partial<PollerOptions>
  /** The most simulated time that a seed may take. Default: 15 minutes. */
  readonly runMsMax?: number
}

/**
 * The course of a seed: start the nodes, run a workload while faults strike, heal, and check. A
 * profile extends this class with its workload, its faults and its checkers.
 */
export abstract class Scenario<Scene extends ClusterScene<ClusterProfile>> {
  readonly scene: Scene
  readonly world: World
  readonly cluster: Cluster
  protected readonly profile: Scene['profile']
  protected readonly inspector: SimClient
  protected readonly nemesis: Nemesis
  protected readonly poller: Poller
  readonly #process: SimProcess
  readonly #runMsMax: number
  #restartsNodes = true

  constructor(scene: Scene, options: ScenarioOptions) {
    const { inspector, process = inspector.process, polling, runMsMax = 15 * 60_000 } = options
    this.scene = scene
    this.world = scene.world
    this.cluster = scene.cluster
    this.profile = scene.profile
    this.inspector = inspector
    this.nemesis = new Nemesis(scene.world, scene.cluster, inspector, scene.profile)
    this.poller = new Poller(scene.world, {
      timeoutMs: 120_000,
      intervalMs: 50,
      sleep: (delayMs) => this.sleep(delayMs),
      ...polling,
    })
    this.#process = process
    this.#runMsMax = runMsMax
  }

  run(): Promise<Outcome> {
    return runToEnd(this.scene, () => this.#play(), { forMs: this.#runMsMax })
  }

  async #play(): Promise<void> {
    await this.setUp()
    const workload = this.runWorkload()
    this.spawn(workload)
    await this.injectFaults(workload)
    await workload
    await this.check()
  }

  /** Starts the nodes, and creates what the clients need. */
  protected abstract setUp(): Promise<void>

  /** Starts the clients. Resolves when they have finished. */
  protected abstract runWorkload(): Promise<unknown>

  /** Injects faults while the clients work, and heals all of them in the end. */
  protected abstract injectFaults(workload: Promise<unknown>): Promise<void>

  /** Runs the last checkers, which throw a `Violation`. */
  protected abstract check(): Promise<void> | void

  /** Lets a loop run beside the scenario. If it throws, the seed fails. */
  protected spawn(loop: Promise<unknown>): void {
    this.scene.spawn(loop)
  }

  /** Starts the nodes, and restarts each one that dies. Resolves soon after {@link stopRestarts}. */
  protected keepNodesRunning(): Promise<void> {
    this.cluster.start()
    return keepRunning(this.cluster, this.#process, () => !this.#restartsNodes)
  }

  protected stopRestarts(): void {
    this.#restartsNodes = false
  }

  /** Strikes after random gaps, at most as often as the profile says. Resolves at `endMs`. */
  protected async strikeUntil(endMs: number, strike: () => void): Promise<void> {
    for (let faults = 0; faults < this.profile.faults; faults++) {
      const gapMs = this.nemesis.gapMs()
      if (this.world.nowMs + gapMs > endMs) break
      await this.sleep(gapMs)
      strike()
    }
    await this.sleep(Math.max(0, endMs - this.world.nowMs))
  }

  protected sleep(delayMs: number): Promise<void> {
    return sleep(this.#process.io.clock, delayMs)
  }
}
