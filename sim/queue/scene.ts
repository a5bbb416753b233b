/** What all parts of a run of the queue profile share. */
import { ClusterClient, KafkaError, isRetriable } from '../../src/client/index.ts'
import type { Clock } from '../../src/io/index.ts'
import { layoutOf } from '../../src/queue/index.ts'
import { Cluster } from '../cluster/cluster.ts'
import { KAFKA_PORT } from '../cluster/profile.ts'
import type { SimProcess, World } from '../index.ts'
import { Violation } from '../violation.ts'
import { mayJumpNodeClocks } from './profile.ts'
import type { QueueProfile } from './profile.ts'

export const LAYOUT = layoutOf('mails')
/** The existing topic, in the runs that have one. */
export const ORDERS = 'orders'
/** That of `openQueue`. */
const TIMEOUT_MS = 30_000
/** The time that the queue gets to drain after the last fault. */
const REST_MS_MAX = 120_000

export class Scene {
  readonly world: World
  readonly profile: QueueProfile
  readonly cluster: Cluster
  readonly counts: Record<string, number> = {}
  /** The faults have ended, and nobody adds jobs any more. */
  isCalm = false
  /** Called when the cluster has confirmed a job. */
  onConfirmed: () => void = () => {}
  /** Called when a handler is about to return or throw. */
  onAnswer: (process: SimProcess) => void = () => {}

  constructor(world: World, profile: QueueProfile) {
    this.world = world
    this.profile = profile
    this.cluster = new Cluster(world, profile)
  }

  /** How far two clocks may have moved apart since the start. */
  get driftMs(): number {
    const { world, profile } = this
    if (mayJumpNodeClocks(profile)) return Infinity
    const driftPpm = Math.max(...profile.nodes.map((node) => Math.abs(node.driftPpm)))
    return (2 * world.nowMs * driftPpm) / 1e6
  }

  clientOn({ io }: SimProcess, clock: Clock = io.clock, timeoutMs = TIMEOUT_MS): ClusterClient {
    const addresses = this.profile.nodes.map(({ host }) => ({ host, port: KAFKA_PORT }))
    const fetchJson = () => Promise.reject(new Error('There is no HTTP'))
    return new ClusterClient({ ...io, clock, fetchJson }, addresses, timeoutMs, 'queue')
  }

  count(what: string, times = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + times
  }

  /** Lets a loop run beside the others. If it throws, the seed fails. */
  spawn(loop: Promise<unknown>): void {
    loop.catch((error: unknown) => this.world.fail(error))
  }

  /** Waits until nothing is missing, and the cluster has said so. */
  async until(look: () => Promise<string | null> | string | null, everyMs: number): Promise<void> {
    const { world } = this
    const endMs = world.nowMs + REST_MS_MAX
    for (;;) {
      let missing: string | null
      try {
        missing = await look()
      } catch (error) {
        if (!(error instanceof KafkaError) && !isRetriable(error)) throw error
        missing = (error as Error).message
      }
      if (missing === null) return
      world.note(`not at rest: ${missing}`)
      if (world.nowMs > endMs) throw new Violation('liveness', missing)
      await new Promise<void>((resolve) => world.schedule(everyMs, 'look again', resolve))
    }
  }
}
