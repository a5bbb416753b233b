/**
 * Runs decisions while this node is the active controller. Each decision sees all earlier ones,
 * committed or not, and its records are appended in the same turn of the event loop. The response
 * waits until those records and all earlier ones are committed and visible to the broker. Losing
 * leadership drops this object and its uncommitted state.
 *
 * Only a decision of several batches takes several turns, so that the quorum can answer its
 * followers in between. Later decisions wait until all its records are appended.
 */
import { randomUuid } from '#foundation/base'
import { nextTurn } from '#foundation/io'
import type { Clock, Entropy, Telemetry } from '#foundation/io'
import {
  decodeRecord,
  encodeRecord,
  ImageEditor,
  NEWEST_RECORD_VERSIONS_SINCE,
  metadataRecord,
} from '#kafka/metadata'
import type { BrokerSettings, MetadataDelta, MetadataImage, MetadataRecord } from '#kafka/metadata'
import { errorCodes, errorMessage } from '#kafka/protocol'
import type { FailureDetector } from '#broker/liveness'
import { QuorumError } from '#broker/quorum'
import type { Quorum } from '#broker/quorum'
import { dropEndpoints } from './brokers/register-broker.ts'
import { BrokerSessions } from './brokers/sessions.ts'
import { activationRecords } from './cluster/activation.ts'
import type { ApiError, ControllerContext, Decision } from './decision.ts'
import { checkBatch } from './invariants.ts'
import { isUncleanElection } from './partitions/elections.ts'
import { ReplicaRemovals } from './partitions/replica-removals.ts'

export interface ControllerOptions {
  readonly clusterId: string
  readonly nodeId: number
  /** This node's configuration file, checked. */
  readonly broker: BrokerSettings
  /** The first records of an empty metadata log, from `readBootstrapRecords`. */
  readonly bootstrap: readonly MetadataRecord[]
  /** This node's file system does not tell upper and lower case apart. Default: false. */
  readonly ignoresCase?: boolean
  /** True if the image's addresses are those of another place. Default: never. */
  readonly hasMoved?: (image: MetadataImage) => boolean
}

/** The committed metadata as this node has folded it; `MetadataLoader` is one. */
export interface CommittedMetadata {
  readonly image: MetadataImage
  /** Offset of the last loaded record. It is ahead of the image during a metadata transaction. */
  readonly offsetLast: number
}

export interface ControllerDeps {
  readonly clock: Clock
  readonly entropy: Entropy
  readonly telemetry: Telemetry
  readonly detector: FailureDetector
}

export type DecisionLog = Pick<
  Quorum,
  | 'nextOffset'
  | 'append'
  | 'whenCommitted'
  | 'whenCaughtUp'
  | 'voters'
  | 'heardMs'
  | 'kraftVersion'
  | 'upgradeProblem'
  | 'upgrade'
>

export interface Operation<T, D extends Decision<T> = Decision<T>> {
  /** Names the operation in the node's log; null logs nothing. */
  readonly name: string | null
  readonly principal: string
  /** The response must be current even if the decision has no records. */
  readonly needsProof?: boolean
  readonly decide: (image: MetadataImage, context: ControllerContext) => D
  /** Builds the response when the append fails: lost leadership, full disk or too many records. */
  readonly refuse: (error: ApiError) => T
  /** Called as soon as the records are in the log, committed or not. */
  readonly appended?: (decision: D, offsetLast: number) => void
}

/** Divisible decisions are written in batches of this many records. */
const RECORDS_PER_BATCH = 5000

export const notController: ApiError = {
  code: errorCodes.NOT_CONTROLLER,
  message: errorMessage(errorCodes.NOT_CONTROLLER),
}

export class ActiveController {
  readonly sessions: BrokerSessions
  readonly removals: ReplicaRemovals
  /** When the last record was appended. */
  lastWriteMs: number
  /** The leaders that this leadership has elected although they may lack committed records. */
  uncleanElectionCount = 0
  readonly #deps: ControllerDeps
  readonly #quorum: DecisionLog
  readonly #options: ControllerOptions
  readonly #onLost: () => void
  /** Includes uncommitted records. Only the leader writes, so this image is always current. */
  #image: MetadataImage
  /** Cache of {@link ControllerOptions.broker} combined with the values in `#dynamic`. */
  #broker: BrokerSettings
  #dynamic: readonly [own: ReadonlyMap<string, string>, ofAll: ReadonlyMap<string, string>] | null =
    null
  /** Set between two batches of one decision. */
  #pause: Promise<void> | null = null
  #isStopped = false

  /**
   * @param metadata complete up to the beginning of this leadership
   * @param onLost the quorum has refused a record because this node does not lead any more
   */
  constructor(
    deps: ControllerDeps,
    quorum: DecisionLog,
    { image }: CommittedMetadata,
    options: ControllerOptions,
    onLost: () => void,
  ) {
    this.#deps = deps
    this.#quorum = quorum
    this.#options = options
    this.#onLost = onLost
    this.#image = image
    this.#broker = options.broker
    const { clock, detector } = deps
    const fetchedMs = (id: number): number =>
      id === options.nodeId ? clock.monotonicMs() : (quorum.heardMs(id) ?? -Infinity)
    this.sessions = new BrokerSessions({ clock, detector, fetchedMs }, image.cluster)
    this.removals = new ReplicaRemovals(image)
    this.lastWriteMs = clock.monotonicMs()
  }

  /** Everything decided so far, committed or not. */
  get image(): MetadataImage {
    return this.#image
  }

  /** This node's configuration, with what has been set through the cluster. */
  get settings(): BrokerSettings {
    const own = this.#image.configs.ofBroker(this.#options.nodeId)
    const ofAll = this.#image.configs.ofDefaultBroker()
    if (this.#dynamic?.[0] !== own || this.#dynamic[1] !== ofAll) {
      this.#dynamic = [own, ofAll]
      this.#broker = this.#options.broker.withDynamic(own, ofAll)
    }
    return this.#broker
  }

  /** The first records of this leadership. @throws QuorumError */
  activate({ offsetLast }: CommittedMetadata): void {
    const image = this.#image
    const isTransactionOpen = offsetLast > image.provenance.offsetLast
    const { bootstrap, broker, hasMoved } = this.#options
    const records = [
      ...activationRecords(image, isTransactionOpen, bootstrap, broker),
      ...(hasMoved?.(image) ? dropEndpoints(image) : []),
    ]
    // The bootstrap records come from a file, so they must not be able to fail an assertion.
    // Those of a restore are many. They are one metadata transaction, which may span batches.
    for (let i = 0; i < records.length; i += RECORDS_PER_BATCH) {
      this.#write(records.slice(i, i + RECORDS_PER_BATCH), () => {})
    }
  }

  /** Refuses what has not been appended yet, because this node may soon lead another epoch. */
  stop(): void {
    this.#isStopped = true
  }

  async run<T, D extends Decision<T>>(operation: Operation<T, D>): Promise<T> {
    // The decision that pauses was the first to wait for this promise, so it goes on first.
    while (this.#pause !== null) await this.#pause
    if (this.#isStopped) return operation.refuse(notController)
    const decision = operation.decide(this.#image, this.#context())
    const { records, response, divisible = false } = decision
    try {
      const step = divisible ? RECORDS_PER_BATCH : Math.max(records.length, 1)
      for (let i = 0; i < records.length; i += step) {
        if (i > 0) {
          this.#pause = nextTurn(this.#deps.clock)
          await this.#pause
          this.#pause = null
          if (this.#isStopped) return operation.refuse(notController)
        }
        this.#write(records.slice(i, i + step))
      }
      if (records.length === 0 && operation.needsProof === true) this.#proveLeadership()
      if (decision.upgradesQuorum === true) this.#upgradeQuorum(operation.principal)
      operation.appended?.(decision, this.#quorum.nextOffset - 1)
      // Wait even without records: the response may depend on earlier, uncommitted decisions.
      await this.#quorum.whenCommitted()
    } catch (error) {
      return operation.refuse(this.#refusalOf(error))
    }
    if (records.length > 0) this.#report(operation, records.length)
    return response
  }

  /**
   * Another controller may have taken over unnoticed, and then "exists already" or "nothing to
   * change" may be false. The commit of any record rules that out.
   */
  #proveLeadership(): void {
    if (this.#quorum.voters.length > 1) this.#write([metadataRecord('noOp', {})])
  }

  #upgradeQuorum(principal: string): void {
    this.#quorum.upgrade()
    // As in Apache Kafka, a metadata record follows, so that every node publishes a new image.
    this.#write([metadataRecord('noOp', {})])
    const message = `Wrote kraft.version 1 for UpdateFeatures by ${principal}`
    this.#deps.telemetry.log('info', 'controller.wrote', message, { principal })
  }

  /** Appends one batch. It is applied and checked first, so that no bad record reaches the log. */
  #write(records: readonly MetadataRecord[], check = checkBatch): void {
    let delta = this.#deltaOf(records)
    const { metadataVersion } = delta.image.features
    const values = records.map((record) => encodeRecord(record, metadataVersion))
    // Older record versions drop fields. Apply exactly what other nodes will read from the log.
    if (metadataVersion < NEWEST_RECORD_VERSIONS_SINCE) {
      delta = this.#deltaOf(values.map(decodeRecord))
    }
    check(records, delta)
    this.#quorum.append(values)
    this.#image = delta.image
    this.removals.apply(delta, this.#quorum.nextOffset - 1)
    this.uncleanElectionCount += delta.topics.partitions.filter(isUncleanElection).length
    this.lastWriteMs = this.#deps.clock.monotonicMs()
  }

  #deltaOf(records: readonly MetadataRecord[]): MetadataDelta {
    const editor = new ImageEditor(this.#image)
    for (const record of records) editor.apply(record)
    return editor.finish(this.#image.provenance)
  }

  #context(): ControllerContext {
    const { entropy } = this.#deps
    return {
      clusterId: this.#options.clusterId,
      nodeId: this.#options.nodeId,
      voterIds: this.#quorum.voters.map(({ id }) => id),
      kraftVersion: this.#quorum.kraftVersion,
      quorumUpgradeProblem: () => this.#quorum.upgradeProblem(),
      isAlive: (id) => this.sessions.isAlive(id),
      broker: this.settings,
      ignoresCase: this.#options.ignoresCase ?? false,
      nextOffset: this.#quorum.nextOffset,
      random: () => entropy.random(),
      newUuid: () => randomUuid((size) => entropy.randomBytes(size)),
    }
  }

  /** Turns a recoverable quorum error into an API error, and rethrows all others. */
  #refusalOf(error: unknown): ApiError {
    if (!(error instanceof QuorumError)) throw error
    switch (error.code) {
      case 'NOT_LEADER':
        this.#onLost()
        return notController
      case 'TOO_LARGE':
        return { code: errorCodes.POLICY_VIOLATION, message: error.message }
      case 'NO_SPACE':
        return { code: errorCodes.KAFKA_STORAGE_ERROR, message: error.message }
      default:
        throw error
    }
  }

  #report({ name, principal }: Pick<Operation<never>, 'name' | 'principal'>, count: number): void {
    if (name === null) return
    const message = `Wrote ${count} metadata record(s) for ${name} by ${principal}`
    this.#deps.telemetry.log('info', 'controller.wrote', message, { name, principal, count })
  }
}
