/**
 * One node's controller. It is active while the node leads the metadata quorum, and otherwise
 * answers NOT_CONTROLLER. The decisions themselves are in the sub-folders.
 */
import type { Timer } from '#foundation/io'
import type { MetadataImage } from '#kafka/metadata'
import { BrokerHeartbeatApi, BrokerRegistrationApi, errorCodes } from '#kafka/protocol'
import type { BrokerHeartbeatResponse, BrokerRegistrationRequest } from '#kafka/protocol'
import type { BrokerProcess } from '#broker/liveness'
import { QuorumError } from '#broker/quorum'
import { ActiveController, notController } from './active-controller-driver.ts'
import type {
  CommittedMetadata,
  ControllerDeps,
  ControllerOptions,
  DecisionLog,
  Operation,
} from './active-controller-driver.ts'
import { heartbeat } from './brokers/heartbeat.ts'
import type { HeartbeatDecision } from './brokers/heartbeat.ts'
import { missesLastLeader } from './brokers/leaderships.ts'
import {
  brokerEpochError,
  holdsDirectories,
  isRestart,
  registerBroker,
} from './brokers/register-broker.ts'
import { errorResponse } from './decision.ts'
import type { Decision, RequestInfo, RequestOf, ResponseOf } from './decision.ts'
import { checkImage } from './invariants.ts'
import { PeriodicTasks } from './periodic-tasks-driver.ts'
import type { ClusterController, ControllerRequest } from './requests.ts'

/** The principal logged for requests that come from no client. */
const BROKER = 'broker'

/** Delay between attempts to become active while the disk is full. */
const RETRY_MS = 1_000

const ITSELF: RequestInfo = { apiVersion: 7, session: { principal: BROKER } }

/** State that exists only while this node leads. */
interface Leadership {
  readonly epoch: number
  readonly active: ActiveController
  readonly tasks: PeriodicTasks
  /**
   * Offset of each broker's newest registration record in this leadership. For earlier
   * registrations the broker epoch is the offset.
   */
  readonly registeredOffsets: Map<number, number>
}

export class Controller implements ClusterController {
  readonly #deps: ControllerDeps
  readonly #quorum: DecisionLog
  readonly #metadata: CommittedMetadata
  readonly #options: ControllerOptions
  /** Where the metadata ended when this process began. */
  readonly #offsetAtStartup: number
  /** When this process first saw an active controller, which may be itself. */
  #hasControllerSinceMs = Infinity
  #leadership: Leadership | null = null
  /** Set while the first records of a leadership wait for room on the disk. */
  #again: Timer | null = null
  /** The last image that {@link checkInvariants} has seen. */
  #checked: MetadataImage | null = null
  /** Of the leaderships that have ended. */
  #pastUncleanElections = 0

  /**
   * @param metadata what the quorum's listener has folded so far; read anew with each leadership
   */
  constructor(
    deps: ControllerDeps,
    quorum: DecisionLog,
    metadata: CommittedMetadata,
    options: ControllerOptions,
  ) {
    this.#deps = deps
    this.#quorum = quorum
    this.#metadata = metadata
    this.#options = options
    this.#offsetAtStartup = quorum.nextOffset
    const onController = (): void => {
      this.#hasControllerSinceMs = deps.clock.monotonicMs()
    }
    // It rejects when the node stops.
    quorum.whenCaughtUp().then(onController, () => {})
  }

  get isActive(): boolean {
    return this.#leadership !== null
  }

  /** The unclean leader elections that this process has made. */
  get uncleanElectionCount(): number {
    return this.#pastUncleanElections + (this.#leadership?.active.uncleanElectionCount ?? 0)
  }

  /** The costly checks, for the simulator. Throws AssertionError. */
  checkInvariants(): void {
    const image = this.#leadership?.active.image
    if (image === undefined || image === this.#checked) return
    this.#checked = image
    checkImage(image)
  }

  /**
   * Activates the controller. Call it when this node leads the quorum, and its metadata is complete
   * up to the beginning of the epoch. Every broker that is not fenced has a full session from now
   * on. If the disk is full, the controller stays inactive and retries.
   *
   * @throws QuorumError other than `NOT_LEADER` and `NO_SPACE`
   */
  lead(epoch: number): void {
    this.resign()
    const { clock, telemetry } = this.#deps
    const onLost = (): void => {
      if (this.#leadership?.active === active) this.resign()
    }
    const active = new ActiveController(
      this.#deps,
      this.#quorum,
      this.#metadata,
      this.#options,
      onLost,
    )
    const hasOthers = (): boolean => this.#quorum.voters.length > 1
    const { broker } = this.#options
    if (this.#mayAllHaveDied(active)) {
      active.sessions.startRollCall((dead, returned) =>
        missesLastLeader(active.image, dead, returned),
      )
    }
    const tasks = new PeriodicTasks(this.#deps, active, broker, hasOthers)
    this.#leadership = { epoch, active, tasks, registeredOffsets: new Map() }
    telemetry.log('info', 'controller.active', `Became the active controller in epoch ${epoch}`)
    try {
      active.activate(this.#metadata)
      tasks.begin()
    } catch (error) {
      const code = error instanceof QuorumError ? error.code : null
      if (code !== 'NOT_LEADER' && code !== 'NO_SPACE') throw error
      onLost()
      if (code === 'NO_SPACE') this.#again = clock.after(RETRY_MS, () => this.lead(epoch))
    }
  }

  /**
   * Deactivates the controller. The quorum rejects pending commits, so waiting requests get
   * NOT_CONTROLLER.
   */
  resign(): void {
    const { telemetry } = this.#deps
    this.#again?.cancel()
    this.#again = null
    if (this.#leadership === null) return
    const { epoch, active, tasks } = this.#leadership
    this.#leadership = null
    this.#pastUncleanElections += active.uncleanElectionCount
    active.stop()
    tasks.stop()
    telemetry.log(
      'info',
      'controller.resigned',
      `Resigned as the active controller of epoch ${epoch}`,
    )
  }

  /**
   * The port of the broker refuses connections. Where that means that its process is dead, its
   * partitions get other leaders at once.
   *
   * @param hasWorked a connection to this process was seen to work before
   */
  onConnectionRefused(process: BrokerProcess, hasWorked: boolean): void {
    const { active, tasks } = this.#leadership ?? {}
    tasks?.fence(active?.sessions.onConnectionRefused(process, hasWorked) ?? null)
  }

  /**
   * True if the whole cluster may have been down. With a local broker, that is so if its
   * registration is older than this process. A controller-only node checks whether it has seen an
   * active controller for a full session, which is enough for that one to finish a roll call.
   */
  #mayAllHaveDied({ image }: ActiveController): boolean {
    if (image.cluster.brokers.size <= 1) return false
    const own = image.cluster.broker(this.#options.nodeId)
    if (own !== undefined) return own.epoch < this.#offsetAtStartup
    const { clock, detector } = this.#deps
    return clock.monotonicMs() - this.#hasControllerSinceMs < detector.timing.sessionMs
  }

  submit<Request, Response>(
    what: ControllerRequest<Request, Response>,
    request: Request,
    info = ITSELF,
  ): Promise<Response> {
    return this.#run({
      name: what.name,
      principal: what.asker === 'client' ? info.session.principal : what.asker,
      needsProof: what.asker === 'client',
      decide: (image, context) => what.decide(image, request, context, info),
      refuse: (error) => errorResponse(what, request, error),
    })
  }

  readonly registerBroker: ClusterController['registerBroker'] = async (request) => {
    await this.#answerRollCall(request)
    const leadership = this.#leadership
    return this.#run({
      name: `registering broker ${request.brokerId}`,
      principal: BROKER,
      decide: (image, context) =>
        registerBroker(
          image,
          request,
          context,
          (id, epoch) => leadership?.active.sessions.isInSession(id, epoch) === true,
          (known) => leadership?.active.sessions.isBeating(known) === true,
        ),
      refuse: ({ code }) => BrokerRegistrationApi.refuse(request, code),
      appended: ({ records }, offsetLast) => {
        if (records.length > 0) leadership?.registeredOffsets.set(request.brokerId, offsetLast)
      },
    })
  }

  /**
   * During a roll call, a registration with the old process's directories shows that they are back.
   * The registration then waits for the roll call to end.
   */
  async #answerRollCall(request: RequestOf<typeof BrokerRegistrationRequest>): Promise<void> {
    const { active, tasks } = this.#leadership ?? {}
    const known = active?.image.cluster.broker(request.brokerId)
    if (known === undefined || active?.sessions.isInRollCall(known) !== true) return
    if (known.incarnationId === request.incarnationId || !holdsDirectories(known, request)) return
    // A heartbeat would have taken the old process out of the roll call.
    const hasEnded = isRestart(known, request, this.#options.nodeId, false)
    tasks?.fence(active.sessions.onRestarted(known, request.logDirs, hasEnded))
    await tasks?.rollCallEnded
  }

  readonly brokerHeartbeat: ClusterController['brokerHeartbeat'] = (request) => {
    const leadership = this.#leadership
    const { brokerId, brokerEpoch, currentMetadataOffset } = request
    if (leadership === null) {
      return Promise.resolve(BrokerHeartbeatApi.refuse(request, notController.code))
    }
    const { active, tasks, registeredOffsets } = leadership
    const { sessions, image } = active
    const process = { id: brokerId, epoch: brokerEpoch }
    const voterIds = this.#quorum.voters.map(({ id }) => id)
    // The heartbeat renews the session even if the decision below fails.
    if (brokerEpochError(image.cluster, brokerId, brokerEpoch) === errorCodes.NONE) {
      tasks.fence(sessions.onHeartbeat(process, currentMetadataOffset))
    }
    const registeredOffset = registeredOffsets.get(brokerId) ?? brokerEpoch
    const answer = active.run<ResponseOf<typeof BrokerHeartbeatResponse>, HeartbeatDecision>({
      name: `a heartbeat of broker ${brokerId}`,
      principal: BROKER,
      // The broker takes "not fenced" as a sign that it still leads its partitions.
      needsProof: !sessions.hearsMajority(voterIds),
      decide: (now, context) => heartbeat(now, request, context, sessions, registeredOffset),
      refuse: ({ code }) => BrokerHeartbeatApi.refuse(request, code),
      appended: ({ state }, offsetLast) => {
        if (state === 'leaving') sessions.beginShutdown(brokerId, brokerEpoch, offsetLast)
        if (state === 'gone') sessions.end(brokerId)
      },
    })
    tasks.completeRemovals()
    return answer.finally(() => sessions.onHeartbeatAnswered(process))
  }

  #run<T, D extends Decision<T>>(operation: Operation<T, D>): Promise<T> {
    const active = this.#leadership?.active
    return active === undefined
      ? Promise.resolve(operation.refuse(notController))
      : active.run(operation)
  }
}
