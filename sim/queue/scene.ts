/** What all parts of a run of the queue profile share. */
import type { Clock } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import { ClusterClient, KafkaError, isRetriable } from '#client'
import { layoutOf } from '#libraries/queue'
import { KAFKA_PORT } from '../cluster/profile.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { Poller } from '../poller.ts'
import type { WhatIsMissing } from '../poller.ts'
import { mayJumpNodeClocks } from './profile.ts'
import type { QueueProfile } from './profile.ts'

export const LAYOUT = layoutOf('mails')
/** The existing topic, in the runs that have one. */
export const ORDERS = 'orders'
/** That of `openQueue`. */
const TIMEOUT_MS = 30_000
/** The time that the queue gets to drain after the last fault. */
const REST_MS_MAX = 120_000

export class Scene extends ClusterScene<QueueProfile> {
  /** The faults have ended, and nobody adds jobs any more. */
  isCalm = false
  /** The backlog of a seed with aimed power cuts is complete, so nobody adds jobs. */
  isFilled = false
  /** The topic whose retention is so short that its records expire during the run. */
  expiringTopic: string | null = null
  /** Called when the cluster has confirmed a job. */
  onConfirmed: () => void = () => {}
  /** Called when a handler is about to return or throw. */
  onAnswer: (process: SimProcess) => void = () => {}
  readonly #poller = new Poller(this.world, {
    timeoutMs: REST_MS_MAX,
    intervalMs: 50,
    sleep: (delayMs) =>
      new Promise((resolve) => this.world.schedule(delayMs, 'look again', resolve)),
  })

  /** How far two clocks may have moved apart since the start. */
  get driftMs(): number {
    const { world, profile } = this
    if (mayJumpNodeClocks(profile)) return Infinity
    const driftPpm = Math.max(...profile.nodes.map((node) => Math.abs(node.driftPpm)))
    return (2 * world.nowMs * driftPpm) / 1e6
  }

  clientOn(
    { io }: SimProcess,
    clock: Clock = io.clock,
    timeoutMs = TIMEOUT_MS,
    nodes = this.profile.nodes,
  ): ClusterClient {
    const addresses = nodes.map(({ host }) => ({ host, port: KAFKA_PORT }))
    const fetchJson = () => Promise.reject(new Error('There is no HTTP'))
    return new ClusterClient({ ...io, clock, fetchJson }, addresses, timeoutMs, 'queue')
  }

  /** Waits until nothing is missing. A request that fails counts as something missing. */
  until(whatIsMissing: WhatIsMissing, intervalMs?: number): Promise<void> {
    const look = async (): Promise<string | null> => {
      try {
        return await whatIsMissing()
      } catch (error) {
        if (!(error instanceof KafkaError) && !isRetriable(error)) throw error
        return (error as Error).message
      }
    }
    return this.#poller.untilNothingIsMissing('not at rest', look, intervalMs)
  }
}
