/**
 * Registers this controller's listeners and features with the active controller, at the start and
 * whenever its registration is removed (KIP-919; ControllerRegistrationManager in Apache Kafka).
 */
import type { Uuid } from '#foundation/base'
import type { Clock, Timer } from '#foundation/io'
import { securityProtocolIds } from '#kafka/metadata'
import type { ListenerPlan } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { controllerRequests } from '#broker/controller'
import type { ClusterController } from '#broker/controller'
import { QuorumError } from '#broker/quorum'
import type { VoterEndpoint } from '#broker/quorum'
import type { MetadataFollower } from './metadata-follower.ts'
import { featureRanges } from './registration.ts'

export interface ControllerRegistrationOptions {
  readonly clock: Clock
  readonly nodeId: number
  readonly incarnationId: Uuid
  readonly endpoints: readonly VoterEndpoint[]
  readonly protocols: ListenerPlan['protocols']
  readonly controller: Pick<ClusterController, 'submit'>
  readonly metadata: MetadataFollower
}

const RETRY_MS = 500
/** The first metadata.version with RegisterControllerRecord. */
const METADATA_VERSION_MIN = 15

export class ControllerRegistration {
  readonly #options: ControllerRegistrationOptions
  #timer: Timer | null = null
  #isClosed = false

  constructor(options: ControllerRegistrationOptions) {
    this.#options = options
  }

  /** Registers in the background, as soon as possible. */
  start(): void {
    this.#register().catch((error: unknown) => {
      // A failed quorum stops the node through its own failure callback.
      if (!(error instanceof QuorumError)) throw error
    })
  }

  async #register(): Promise<void> {
    const { metadata, controller, nodeId, incarnationId, endpoints, clock } = this.#options
    await metadata.when(({ features }) => features.metadataVersion >= METADATA_VERSION_MIN)
    if (this.#isClosed) return
    const { errorCode } = await controller.submit(controllerRequests.registerController, {
      controllerId: nodeId,
      incarnationId,
      zkMigrationReady: false,
      listeners: endpoints.map((endpoint) => ({
        ...endpoint,
        securityProtocol:
          securityProtocolIds[this.#options.protocols.get(endpoint.name) ?? 'PLAINTEXT'],
      })),
      features: featureRanges(),
    })
    if (errorCode === errorCodes.NONE) await this.#whenUnregistered()
    if (!this.#isClosed) this.#timer = clock.after(RETRY_MS, () => this.start())
  }

  async #whenUnregistered(): Promise<void> {
    const { metadata, nodeId, incarnationId } = this.#options
    await metadata.when(({ cluster }) => {
      return cluster.controllers.get(nodeId)?.incarnationId === incarnationId
    })
    await metadata.when(({ cluster }) => !cluster.controllers.has(nodeId))
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }
}
