/** The faults that strike a program, or a node because the queue depends on it. */
import type { Prng } from '#foundation/base'
import { findLeaders, isRetriable } from '#client'
import type { ClusterClient } from '#client'
import type { MishapKind } from './profile.ts'
import type { Program } from './program.ts'
import { LAYOUT } from './scene.ts'
import type { Scene } from './scene.ts'

/** A program takes this long to act on the answers that have waited for it. */
const CATCHING_UP_MS = 1_000

export class Mishaps {
  readonly #scene: Scene
  readonly #client: ClusterClient
  readonly #prng: Prng
  #lastEndMs = -Infinity

  constructor(scene: Scene, client: ClusterClient) {
    this.#scene = scene
    this.#client = client
    this.#prng = scene.world.prng('mishaps')
  }

  /**
   * False while a program may hold a job whose lock has expired. It runs or copies that job when it
   * returns, so an empty queue need not stay empty.
   */
  get areOver(): boolean {
    return this.#scene.world.nowMs >= this.#lastEndMs + CATCHING_UP_MS
  }

  /** Each fault ends by itself. */
  strike(program: Program): void {
    const kind = this.#prng.pick(this.#scene.profile.queue.mishapKinds)
    this.#scene.world.note(`nemesis: ${kind} ${program.machine.name}`)
    this.#scene.count(`faults ${kind}`)
    this.#do(kind, program)
  }

  #do(kind: MishapKind, { machine, process }: Program): void {
    const scene = this.#scene
    const { world } = scene
    const prng = this.#prng
    const later = (undo: () => void): void => {
      const forMs = prng.int(50, prng.pick([2_000, 8_000]))
      this.#lastEndMs = Math.max(this.#lastEndMs, world.nowMs + forMs)
      world.schedule(forMs, 'nemesis: enough', undo)
    }
    switch (kind) {
      case 'kill':
        return process?.kill()
      case 'killAtAnswer':
        // Between a handler's end, the job's copy and its acceptance.
        scene.onAnswer = (answering) => {
          scene.onAnswer = () => {}
          world.schedule(prng.float() * prng.pick([1, 10]), 'nemesis: kill', () => answering.kill())
        }
        return
      case 'powerCut':
        return machine.powerCut()
      case 'pause':
        process?.freeze()
        return later(() => process?.thaw())
      case 'isolate': {
        const all = scene.cluster.nodes.map((node) => node.machine)
        const nodes = prng.pick([all, [prng.pick(all)]])
        world.network.partition([machine], nodes)
        return later(() => {
          for (const node of nodes) {
            world.network.unblock(machine, node)
            world.network.unblock(node, machine)
          }
        })
      }
      case 'cutConnections':
        return world.network.cut((link) => link.touches(machine) && prng.chance(0.7))
      case 'clockJump':
        return machine.jumpWall(prng.pick([-8_000, -500, 500, 8_000]))
      case 'killLeader':
        return scene.spawn(this.#killLeaderOf(prng.pick([LAYOUT.name, LAYOUT.name, LAYOUT.dead])))
      case 'killCoordinator':
        return scene.spawn(
          this.#killLeaderOf(prng.pick(['__consumer_offsets', '__share_group_state'])),
        )
    }
  }

  async #killLeaderOf(topic: string): Promise<void> {
    try {
      const leaders = [...(await findLeaders(this.#client, [topic])).values()]
      if (leaders.length > 0) this.#scene.cluster.node(this.#prng.pick(leaders))?.kill()
    } catch (error) {
      if (!isRetriable(error)) throw error
    }
  }
}
