/**
 * This broker's membership of the cluster: it registers with each start, catches up with the
 * metadata, is unfenced, sends heartbeats, and leaves by a controlled shutdown (KIP-631;
 * BrokerLifecycleManager in Apache Kafka).
 */
import { msUntilNextMultiple } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import { LOG_DIRECTORIES_SINCE } from '#kafka/metadata'
import { errorCodes, errorName, isRetriable } from '#kafka/protocol'
import type { BrokerHeartbeatResponse, BrokerRegistrationRequest } from '#kafka/protocol'
import type { ClusterController, RequestOf } from '#broker/controller'
import type { ResponseOf } from '#broker/controller'
import { QuorumError } from '#broker/quorum'
import { ConfigError } from '../config/server-properties.ts'
import type { MetadataFollower } from './metadata-follower.ts'

export interface LifecycleOptions {
  readonly clock: Clock
  readonly telemetry: Telemetry
  readonly nodeId: number
  readonly controller: Pick<ClusterController, 'registerBroker' | 'brokerHeartbeat'>
  readonly metadata: MetadataFollower
  /** Called for each attempt, because the feature ranges depend on the current metadata. */
  registration(): RequestOf<typeof BrokerRegistrationRequest>
  /** The offset of the last metadata record that this broker has acted on. */
  metadataOffset(): number
  /** Directories that have failed since the start. */
  offlineDirs(): Uuid[]
  /** Directories that take no new replicas; null: the metadata.version has no cordons. */
  cordonedDirs(): Uuid[] | null
  readonly heartbeatIntervalMs: number
  /** `initial.broker.registration.timeout.ms` */
  readonly registrationTimeoutMs: number
}

type HeartbeatResponse = ResponseOf<typeof BrokerHeartbeatResponse>

const RETRY_MS = 100
/** Heartbeat interval while the broker waits for a change, such as the end of its handover. */
const LEAVING_INTERVAL_MS = 50
/** A stopping broker gives up after this long without a successful heartbeat. */
const LEAVING_PATIENCE_MS = 2_000
const LEAVING_MS_MAX = 60_000
/** By default the controller waits a little longer, with Kafka's timeouts as with our own rules. */
const IN_TOUCH_HEARTBEATS = 4

/** A change of controller causes retriable errors for a moment. They are a warning only after this long. */
const RETRIABLE_MS_MAX = 10_000

/** Errors that no retry can fix. A duplicate id is retried, because the other broker may stop. */
const FINAL: ReadonlySet<number> = new Set([
  errorCodes.INCONSISTENT_CLUSTER_ID,
  errorCodes.INVALID_REGISTRATION,
  errorCodes.UNSUPPORTED_VERSION,
])

export class BrokerLifecycle {
  readonly #options: LifecycleOptions
  #epoch = -1
  #wantFence = true
  #wantShutDown = false
  #isAsking = false
  #isDue = false
  #isClosed = false
  #timer: Timer | null = null
  #onAnswer: (answer: HeartbeatResponse) => void = () => {}
  /** The last error code that was logged, and at which level. */
  #lastReport = ''
  /** Since when all answers have been errors; null after a success. */
  #failingSinceMs: number | null = null
  #unfencedMs = -Infinity

  constructor(options: LifecycleOptions) {
    this.#options = options
  }

  /** The broker epoch; -1 before the registration. */
  get epoch(): number {
    return this.#epoch
  }

  /**
   * When this broker sent the last heartbeat that the controller accepted (monotonic). -Infinity if
   * there was none, or if the answer was "fenced".
   */
  get unfencedMs(): number {
    return this.#unfencedMs
  }

  /** True once the broker has asked the controller for leave to stop. */
  get isLeaving(): boolean {
    return this.#wantShutDown
  }

  /** True if the controller has accepted a recent heartbeat, and said that the broker is unfenced. */
  get isInTouch(): boolean {
    const { clock, heartbeatIntervalMs } = this.#options
    return clock.monotonicMs() < this.#unfencedMs + IN_TOUCH_HEARTBEATS * heartbeatIntervalMs
  }

  /**
   * Registers; resolves when this node's metadata has the registration. Rejects with ConfigError
   * when the cluster will not have this broker.
   */
  async register(): Promise<void> {
    const { clock, controller, nodeId, metadata, registrationTimeoutMs } = this.#options
    const endMs = clock.monotonicMs() + registrationTimeoutMs
    for (;;) {
      const knewFeatures = metadata.image.features.levels.size > 0
      const { errorCode, brokerEpoch = -1 } = await controller.registerBroker(
        this.#options.registration(),
      )
      if (errorCode === errorCodes.NONE) {
        this.#epoch = brokerEpoch
        break
      }
      // Once the feature levels have arrived, `SupportCheck` names the one that this node lacks.
      const wasEarly = errorCode === errorCodes.UNSUPPORTED_VERSION && !knewFeatures
      if ((FINAL.has(errorCode) && !wasEarly) || clock.monotonicMs() > endMs) {
        throw new ConfigError(`Cannot register node ${nodeId}: ${errorName(errorCode)}`)
      }
      this.#report('Cannot register', errorCode)
      await this.#sleep(RETRY_MS)
    }
    // A later registration may have replaced this one. The first heartbeat detects that.
    await metadata.when(({ cluster }) => (cluster.broker(nodeId)?.epoch ?? -1) >= this.#epoch)
  }

  /**
   * Begins to send heartbeats; resolves when the broker is unfenced and its own metadata says so.
   */
  async join(): Promise<void> {
    const { metadata, nodeId } = this.#options
    this.#wantFence = false
    await this.#until(({ errorCode, isFenced = true }) => errorCode === 0 && !isFenced)
    await metadata.when(({ cluster }) => cluster.isAlive(nodeId))
  }

  /** Sends a heartbeat at once, for example after a log dir failure or a change of controller. */
  beat(): void {
    if (this.#epoch < 0 || this.#wantFence) return
    this.#isDue = true
    this.#timer?.cancel()
    void this.#ask()
  }

  /**
   * Controlled shutdown: resolves when other brokers lead what this one led, or when nobody answers
   * any more.
   */
  async leave(hasLivePeer: () => boolean = () => true): Promise<void> {
    if (this.#epoch < 0) return this.close()
    const { clock, telemetry } = this.#options
    await new Promise<void>((resolve) => {
      const end = (): void => {
        limit.cancel()
        patience.cancel()
        resolve()
      }
      const giveUp = (): void => {
        // When a whole cluster stops, the last broker finds no quorum. That is normal.
        if (hasLivePeer()) {
          telemetry.log('warn', 'broker.shutdown', 'Stops without the consent of the controller')
        } else {
          telemetry.log('info', 'broker.shutdown', 'Stops: no other broker is left to take over')
        }
        end()
      }
      const limit = clock.after(LEAVING_MS_MAX, giveUp)
      let patience = clock.after(LEAVING_PATIENCE_MS, giveUp)
      this.#wantShutDown = true
      void this.#until((answer) => {
        if (answer.errorCode === 0) {
          patience.cancel()
          patience = clock.after(LEAVING_PATIENCE_MS, giveUp)
        }
        return answer.shouldShutDown
      }).then(end)
    })
    this.close()
  }

  /** Sends no more heartbeats. */
  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #until(isEnough: (answer: HeartbeatResponse) => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#onAnswer = (answer) => {
        if (!isEnough(answer)) return
        this.#onAnswer = () => {}
        resolve()
      }
      this.#isDue = true
      this.#timer?.cancel()
      void this.#ask()
    })
  }

  async #ask(): Promise<void> {
    if (this.#isAsking || this.#isClosed) return
    this.#isAsking = true
    this.#isDue = false
    try {
      await this.#askOnce()
    } catch (error) {
      // A failed quorum stops the node through its own failure callback.
      if (!(error instanceof QuorumError)) throw error
      this.close()
    }
  }

  async #askOnce(): Promise<void> {
    const { clock, controller, nodeId, heartbeatIntervalMs } = this.#options
    if (this.#hasUnnamedDirectories() || this.#hasLostEndpoints()) await this.#registerAgain()
    const sentMs = clock.monotonicMs()
    const answer = await controller.brokerHeartbeat({
      brokerId: nodeId,
      brokerEpoch: this.#epoch,
      currentMetadataOffset: this.#options.metadataOffset(),
      wantFence: this.#wantFence,
      wantShutDown: this.#wantShutDown,
      offlineLogDirs: this.#options.offlineDirs(),
      cordonedLogDirs: this.#options.cordonedDirs(),
    })
    if (answer.errorCode === errorCodes.NONE) {
      this.#unfencedMs = answer.isFenced === false ? sentMs : -Infinity
    }
    if (answer.errorCode === errorCodes.STALE_BROKER_EPOCH && !this.#isClosed) {
      await this.#registerAgain()
    }
    this.#isAsking = false
    if (this.#isClosed) return
    this.#report('The controller refused a heartbeat', answer.errorCode)
    this.#onAnswer(answer)
    // Send heartbeats faster while stopping, while fenced and after an error.
    const isWaiting = this.#wantShutDown || answer.errorCode !== 0 || (answer.isFenced ?? true)
    const usualMs = msUntilNextMultiple(clock.monotonicMs(), heartbeatIntervalMs)
    const delayMs = this.#isDue ? 0 : isWaiting ? LEAVING_INTERVAL_MS : usualMs
    this.#timer = clock.after(delayMs, () => void this.#ask())
  }

  /**
   * True if the broker registered before metadata.version supported log dirs. It must register
   * again, or the controller cannot handle a failed one.
   */
  #hasUnnamedDirectories(): boolean {
    const { cluster, features } = this.#options.metadata.image
    const own = cluster.broker(this.#options.nodeId)
    const isUnnamed = own?.epoch === this.#epoch && own.directories.length === 0
    return isUnnamed && features.metadataVersion >= LOG_DIRECTORIES_SINCE
  }

  /** True if the controllers have moved, and have dropped the addresses of all brokers. */
  #hasLostEndpoints(): boolean {
    const own = this.#options.metadata.image.cluster.broker(this.#options.nodeId)
    const isEmpty = own?.epoch === this.#epoch && own.endpoints.length === 0
    return isEmpty && this.#options.registration().listeners.length > 0
  }

  /**
   * Registers again, mainly after STALE_BROKER_EPOCH: a delayed request of an earlier process has
   * replaced the registration. Heartbeats fail until this succeeds.
   */
  async #registerAgain(): Promise<void> {
    const { errorCode, brokerEpoch = -1 } = await this.#options.controller.registerBroker(
      this.#options.registration(),
    )
    if (errorCode === errorCodes.NONE) this.#epoch = brokerEpoch
    else this.#report('Cannot register again', errorCode)
  }

  /** Logs an error code unless it repeats the previous one. */
  #report(what: string, errorCode: number): void {
    const { clock, telemetry } = this.#options
    const nowMs = clock.monotonicMs()
    this.#failingSinceMs = errorCode === 0 ? null : (this.#failingSinceMs ?? nowMs)
    const isBrief = nowMs - (this.#failingSinceMs ?? nowMs) < RETRIABLE_MS_MAX
    const level = isBrief && isRetriable(errorCode) ? 'info' : 'warn'
    const isNew = this.#lastReport !== `${level} ${errorCode}`
    this.#lastReport = `${level} ${errorCode}`
    if (errorCode === 0 || !isNew) return
    telemetry.log(level, 'broker.lifecycle', `${what}: ${errorName(errorCode)}`, { errorCode })
  }

  #sleep(delayMs: number): Promise<void> {
    return sleep(this.#options.clock, delayMs)
  }
}
