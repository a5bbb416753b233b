/**
 * Stores the archiver's stamps in the cluster's metadata. A stamp is a token by which the cluster
 * later proves that it descends from an archived point. This file runs on the broker's event loop.
 */
import { LogLimiter } from '#foundation/io'
import type { Io } from '#foundation/io'
import { STAMPS_KEY, stampsIn } from '#kafka/metadata'
import type { SettingFailure } from '#kafka/metadata'
import { waitFor } from './views.ts'
import type { FollowedMetadata } from './views.ts'

const LOG_EVERY_MS = 10 * 60_000

export interface MarkingNode {
  readonly nodeId: number
  readonly io: Pick<Io, 'clock' | 'telemetry'>
  readonly metadata: FollowedMetadata
  /** Changes a dynamic setting of one broker, or of all if `broker` is empty. */
  storeSetting(broker: string, key: string, value: string): Promise<SettingFailure | null>
}

export class StampKeeper {
  readonly #node: MarkingNode
  readonly #limiter: LogLimiter

  constructor(node: MarkingNode) {
    this.#node = node
    this.#limiter = new LogLimiter(node.io.telemetry, node.io.clock, LOG_EVERY_MS)
  }

  get stamps(): string[] {
    return stampsIn(this.#node.metadata.image.configs, this.#node.nodeId)
  }

  /** Resolves when this broker's metadata shows them, or with false if the controller refuses them. */
  async keep(stamps: readonly string[]): Promise<boolean> {
    const { io, nodeId, metadata } = this.#node
    const value = stamps.join()
    const failure = await this.#node.storeSetting(String(nodeId), STAMPS_KEY, value)
    const isShown = () => metadata.image.configs.ofBroker(nodeId).get(STAMPS_KEY) === value
    if (failure === null && (await waitFor(io.clock, isShown))) return true
    const reason = failure?.reason ?? `the metadata of broker ${nodeId} is behind`
    if (failure?.isRetriable !== false) throw new Error(`Cannot set ${STAMPS_KEY}: ${reason}`)
    const message = `Cannot set ${STAMPS_KEY}, so the backup may not notice disks that are rolled back: ${reason}`
    this.#limiter.log('warn', 'backup.unmarked', message)
    return false
  }
}
