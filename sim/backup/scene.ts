/** What all parts of a run of the backup profile share. */
import type { Prng } from '../../src/base/index.ts'
import type { SimClient } from '../client.ts'
import { Cluster } from '../cluster/cluster.ts'
import type { ClusterNode } from '../cluster/cluster.ts'
import type { NodePlan } from '../cluster/profile.ts'
import { Router } from '../cluster/transactions/router.ts'
import { clientOf } from '../cluster/workload.ts'
import type { Machine, World } from '../index.ts'
import { Violation } from '../violation.ts'
import type { BackupProfile } from './profile.ts'
import { BackupShadow } from './shadow.ts'
import type { Act } from './shadow.ts'

const REQUEST_MS = 6_000
/** After the last fault, a cluster must recover and write an exact point within this time. */
const RECOVERY_MS_MAX = 60_000

export class Scene {
  readonly world: World
  readonly profile: BackupProfile
  /** The original cluster. */
  readonly cluster: Cluster
  readonly shadow = new BackupShadow()
  readonly counts: Record<string, number> = {}
  /** The machine of all clients. Its clock is true. */
  readonly users: Machine
  /** The clients finish what they are doing, and begin nothing new. */
  isOver = false
  /** When a fault first struck that can hold up a reading. */
  firstDelayMs = Infinity
  /** Called whenever a client of the original cluster gets an answer. */
  onAnswered: (nodeId: number) => void = () => {}

  constructor(world: World, profile: BackupProfile) {
    this.world = world
    this.profile = profile
    this.cluster = new Cluster(world, profile)
    this.users = world.machine('users')
  }

  get wallMs(): number {
    return this.users.wallMs
  }

  /** A new client of the original cluster. */
  user(name: string): User {
    const client = clientOf(this.users.process(name), REQUEST_MS)
    client.onAnswered = (nodeId) => this.onAnswered(nodeId)
    return new User(this, client, this.cluster)
  }

  count(what: string, times = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + times
  }

  /** Lets a loop run beside the others. If it throws, the seed fails. */
  spawn(loop: Promise<unknown>): void {
    loop.catch((error: unknown) => this.world.fail(error))
  }
}

/** A client that notes when it has done what. */
export class User extends Router {
  readonly scene: Scene
  readonly prng: Prng

  constructor(scene: Scene, client: SimClient, { nodes }: Cluster) {
    super(
      client,
      nodes.map(({ id }) => id),
    )
    this.scene = scene
    this.prng = scene.world.prng(client.process.name)
  }

  /** An act that begins now. */
  begin(): Act {
    return { sentMs: this.scene.wallMs, ackedMs: Infinity, isRepeated: false }
  }

  /** Sends the requests of an act, and notes its acknowledgement. */
  async perform<T>(act: Act, send: () => Promise<T>): Promise<T> {
    const { retryCount } = this
    const result = await send()
    act.ackedMs = this.scene.wallMs
    act.isRepeated = this.retryCount > retryCount
    return result
  }

  pause(fromMs: number, toMs = fromMs): Promise<void> {
    return this.client.sleep(this.prng.int(fromMs, toMs))
  }

  async until(what: string, condition: () => Promise<boolean> | boolean): Promise<void> {
    const { world } = this.scene
    const endMs = world.nowMs + RECOVERY_MS_MAX
    while (!(await condition())) {
      if (world.nowMs > endMs)
        throw new Violation('liveness', `a minute is too short until ${what}`)
      await this.pause(200)
    }
  }
}

/** The same nodes on other machines, whose names begin with `name`. */
export function plansOn(name: string, nodes: readonly NodePlan[]): NodePlan[] {
  const rename = (text: string): string => text.replaceAll(/node(?=\d)/g, name)
  return nodes.map((node) => ({
    ...node,
    host: rename(node.host),
    driftPpm: 0,
    properties: new Map([...node.properties].map(([key, value]) => [key, rename(value)])),
  }))
}

/** The checks after each step would take a fifth of the time, and the other profiles make them. */
export function skipInvariants({ process }: ClusterNode): void {
  if (process !== null) process.afterStep = null
}
