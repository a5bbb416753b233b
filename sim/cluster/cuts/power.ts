/** Cuts the power of all nodes soon after a step of an operation. */
import type { Prng } from '#foundation/base'
import type { ClusterProfile } from '../profile.ts'
import type { ClusterScene } from '../scene.ts'

const POLL_MS = 2

export class Power {
  readonly #scene: ClusterScene<ClusterProfile>
  readonly #prng: Prng

  constructor(scene: ClusterScene<ClusterProfile>) {
    this.#scene = scene
    this.#prng = scene.world.prng('power')
  }

  /** Until the next cut, some disks flush slowly. That widens the gap between a copy and its flush. */
  slowSomeDisks(): void {
    const share = this.#prng.pick([0, 0.3, 0.6])
    for (const { id, machine } of this.#scene.cluster.nodes) {
      if (!this.#prng.chance(share)) continue
      machine.volume.extraSyncMs = this.#prng.int(50, 300)
      this.#scene.world.note(`nemesis: slowFlushes ${id}`)
    }
  }

  /** Resolves at once or soon after `progress` has changed `steps` times, or `isOver` is true. */
  async aim(steps: number, progress: () => number, isOver: () => boolean): Promise<void> {
    for (let left = steps, last = progress(); left > 0 && !isOver();) {
      await this.#sleep(POLL_MS)
      const now = progress()
      if (now !== last) left -= 1
      last = now
    }
    await this.#sleep(this.#prng.float() * this.#prng.pick([0, 10, 200, 1_500]))
  }

  /** In half of the cuts, no disk keeps anything that was not flushed. */
  cut(): void {
    const keepChance = this.#prng.pick([0, undefined])
    this.#scene.world.note('nemesis: powerCutAll')
    for (const { machine } of this.#scene.cluster.nodes) {
      machine.powerCut(keepChance)
      machine.volume.extraSyncMs = 0
    }
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#scene.world.schedule(delayMs, 'aim', resolve))
  }
}
