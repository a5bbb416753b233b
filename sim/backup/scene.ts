/** What all parts of a run of the backup profile share. */
import type { Prng } from '#foundation/base'
import type { SimClient } from '../client.ts'
import type { Cluster } from '../cluster/cluster.ts'
import type { NodePlan } from '../cluster/profile.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { Router } from '../cluster/transactions/router.ts'
import { clientOf } from '../cluster/workload.ts'
import { Poller } from '../poller.ts'
import type { BackupProfile } from './profile.ts'
import { BackupShadow } from './shadow.ts'
import type { Act } from './shadow.ts'

const REQUEST_MS = 6_000
/** After the last fault, a cluster must recover and write an exact point within this time. */
const RECOVERY_MS_MAX = 60_000

/** Its `cluster` is the original one. */
export class Scene extends ClusterScene<BackupProfile> {
  readonly shadow = new BackupShadow()
  /** The machine of all clients. Its clock is true. */
  readonly users = this.world.machine('users')
  /** The clients finish what they are doing, and begin nothing new. */
  isOver = false
  /** When a fault first struck that can hold up a reading. */
  firstDelayMs = Infinity
  /** Called whenever a client of the original cluster gets an answer. */
  onAnswered: (nodeId: number) => void = () => {}

  get wallMs(): number {
    return this.users.wallMs
  }

  /** A new client of the original cluster. */
  user(name: string): User {
    const client = clientOf(this.users.process(name), REQUEST_MS)
    client.onAnswered = (nodeId) => this.onAnswered(nodeId)
    return new User(this, client, this.cluster)
  }
}

/** A client that notes when it has done what. */
export class User extends Router {
  readonly scene: Scene
  readonly prng: Prng
  readonly poller: Poller

  constructor(scene: Scene, client: SimClient, { nodes }: Cluster) {
    super(
      client,
      nodes.map(({ id }) => id),
    )
    this.scene = scene
    this.prng = scene.world.prng(client.process.name)
    this.poller = new Poller(scene.world, {
      timeoutMs: RECOVERY_MS_MAX,
      intervalMs: 200,
      sleep: (delayMs) => this.pause(delayMs),
    })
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
