/** Reads for a consumer: up to the high watermark or the last stable offset, on any replica. */
import { findPartition, forClients } from '../../leading/index.ts'
import type { FoundPartition } from '../../leading/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { emptyFetch, failedFetch, storageError } from '../../replication/index.ts'
import type {
  FetchOutcome,
  FetchTarget,
  Partition,
  SessionPartitions,
} from '../../replication/index.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import type { ByteLimits } from './byte-limits.ts'
import type { Read, Reader } from './reader.ts'
import { READ_COMMITTED, topicRefOf } from './request.ts'
import type { Request } from './request.ts'

type Outcome = FetchOutcome | Promise<FetchOutcome>

/** From this version on, consumers may read from followers (KIP-392). */
const ANY_REPLICA_SINCE = 11
/** How long a fetch beyond the log end waits for the proof that this node still leads. */
const CONFIRM_MS_MAX = 1_000
const RACK_AWARE = /(^|\.)RackAwareReplicaSelector$/
/** The nodes and their consoles also fetch as consumers do. This name only chooses a counter, and gives no right. */
const INTERNAL_CLIENT_ID = /^(broker-\d+-(backup|fetcher)|highwater-console)$/

export class ConsumerReader implements Reader {
  protected readonly broker: Broker
  readonly #context: RequestContext
  readonly #isReadCommitted: boolean
  /** The consumer's rack, if the leader may send it to a follower there. */
  readonly #rack: string | null
  /** All partitions share one time limit for proofs, because they are read one after another. */
  #confirmEndMs: number | null = null

  constructor(broker: Broker, { isolationLevel, rackId }: Request, context: RequestContext) {
    this.broker = broker
    this.#context = context
    this.#isReadCommitted = isolationLevel === READ_COMMITTED
    const choosesReplica =
      rackId !== '' && RACK_AWARE.test(broker.brokerSettings().get('replica.selector.class') ?? '')
    this.#rack = choosesReplica ? rackId : null
  }

  read(read: Read, limits: ByteLimits, hasWaited: boolean): Outcome {
    const { apiVersion, useGate } = this.#context
    const { target } = read
    const led = findPartition(
      this.broker,
      topicRefOf(target, apiVersion),
      target.partition,
      useGate,
    )
    if (!(led instanceof Promise)) return this.readFrom(led, read, limits, hasWaited)
    return led.then((opened) => this.readFrom(opened, read, limits, hasWaited))
  }

  isDue({ partition, seenEnd }: Read): boolean {
    return partition !== null && partition.isUsable && partition.highWatermark > seenEnd
  }

  isSettled(read: Read): boolean {
    // Without the lease the leader may come to doubt at any moment, and has to say so.
    return (
      read.isQuiet &&
      this.#isAtEnd(read.target, read.outcome) &&
      this.broker.partitions.hasControllerLease
    )
  }

  answered(read: Read, session: SessionPartitions | null): void {
    const { partition, waiters, outcome, target } = read
    const sizeBytes = outcome.records.length
    if (partition !== null && sizeBytes > 0) {
      const isInternal = INTERNAL_CLIENT_ID.test(this.#context.clientId)
      if (isInternal) partition.traffic.internalBytesOut += sizeBytes
      else partition.traffic.bytesOut += sizeBytes
    } else if (session !== null && waiters !== null && this.isSettled(read)) {
      session.beginIdle(target, (listener) => waiters.add(listener))
    }
  }

  waitMs(maxWaitMs: number): number {
    return maxWaitMs
  }

  /** @param led the partition if this node leads it, or the error code */
  protected readFrom(
    led: FoundPartition,
    read: Read,
    limits: ByteLimits,
    hasWaited: boolean,
  ): Outcome {
    const { target } = read
    const found = led === errorCodes.NOT_LEADER_OR_FOLLOWER ? this.#followed(target) : led
    if (typeof found === 'number') return read.refuse(found)
    read.recovery = hasWaited ? null : found.awaitRecovery(this.broker.io.clock)
    if (read.recovery !== null) return read.refuse(errorCodes.OFFSET_NOT_AVAILABLE)
    try {
      read.begin(found, found.replica.consumerFetches, found.highWatermark)
      read.preferredReplica = this.#preferredReplica(found, target)
      if (read.preferredReplica >= 0) return emptyFetch(found.replica)
      const outcome = found.fetch(limits.specFor(target, target.fetchOffset < read.seenEnd))
      if (!(outcome instanceof Promise)) return this.#checkEnd(read, found, outcome)
      return outcome.then((late) => this.#checkEnd(read, found, late))
    } catch (error) {
      return read.refuse(storageError(error).errorCode)
    }
  }

  /** The local follower replica, if the consumer's version may read from one. */
  #followed({ topicId, topic, partition }: FetchTarget): FoundPartition {
    const mayRead = this.#context.apiVersion >= ANY_REPLICA_SINCE
    const followed = mayRead ? this.broker.partitions.followed(topicId, topic, partition) : null
    return forClients(followed ?? errorCodes.NOT_LEADER_OR_FOLLOWER)
  }

  #preferredReplica(partition: Partition, { fetchOffset }: FetchTarget): number {
    const { leader } = partition
    // Followers take their high watermark from the leader, and would call it the end.
    if (this.#rack === null || leader === null || partition.isRecovering) return -1
    const { cluster } = this.broker.image()
    const rackOf = (id: number): string | null => {
      return cluster.isAlive(id) ? (cluster.broker(id)?.rack ?? null) : null
    }
    return leader.nearestFollower(this.#rack, fetchOffset, rackOf) ?? -1
  }

  /**
   * Any replica may serve its committed records. But consumers stop when they hear that there are
   * no more, and jump after OFFSET_OUT_OF_RANGE, so only a replica that knows may say either.
   */
  #checkEnd(read: Read, partition: Partition, outcome: FetchOutcome): Outcome {
    if (outcome.records.length > 0) return outcome
    const { target } = read
    const isAtEnd = this.#isAtEnd(target, outcome)
    if (isAtEnd && partition.isEndUnknown) return failedFetch(errorCodes.OFFSET_NOT_AVAILABLE)
    const { leader } = partition
    const makesJump =
      outcome.errorCode === errorCodes.OFFSET_OUT_OF_RANGE || outcome.divergingEpoch !== null
    if (!makesJump && (!isAtEnd || leader !== null)) return outcome
    const outcomeIf = (knows: boolean): FetchOutcome =>
      knows ? outcome : read.refuse(errorCodes.NOT_LEADER_OR_FOLLOWER)
    if (leader === null) {
      // A consumer that names no epoch may take a follower for the leader, and believe it.
      return outcomeIf(this.#isInSync(partition) && (isAtEnd || target.currentLeaderEpoch !== -1))
    }
    if (target.fetchOffset < partition.log.logStart) return outcome
    // The consumer may have its position from a newer leader, of which this one has not heard.
    const nowMs = this.broker.io.clock.monotonicMs()
    this.#confirmEndMs ??= nowMs + CONFIRM_MS_MAX
    const isConfirmed = leader.lease.confirm(Math.max(0, this.#confirmEndMs - nowMs))
    return isConfirmed instanceof Promise ? isConfirmed.then(outcomeIf) : outcomeIf(isConfirmed)
  }

  /** True if the consumer has all that it may read. */
  #isAtEnd({ fetchOffset }: FetchTarget, outcome: FetchOutcome): boolean {
    const end = this.#isReadCommitted ? outcome.lastStableOffset : outcome.highWatermark
    return outcome.errorCode === 0 && outcome.divergingEpoch === null && fetchOffset >= end
  }

  #isInSync({ topicId, index }: Partition): boolean {
    const image = this.broker.image().topics.byId(topicId)?.partitions[index]
    return image?.isr.includes(this.broker.nodeId) === true
  }
}
