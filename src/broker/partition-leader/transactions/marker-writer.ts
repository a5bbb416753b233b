import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { TV2 } from '#kafka/coordinator-records/transactions'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { buildEndTransactionMarker, readBatchHeader } from '#kafka/records'
import type { GroupCoordinator } from '#broker/coordinators/groups'
import { EPOCH_LAST } from '#broker/coordinators/transactions'
import type { Marker, PartitionErrors } from '#broker/coordinators/transactions'
import { PendingAcks } from '#broker/replication'
import type { Partition } from '#broker/replication'
import { findWritableLeader } from '../lookup.ts'
import type { LeadingNode, PartitionOrError } from '../lookup.ts'
import { hasOpenTransaction } from './verifier.ts'
import type { TransactionVerifier } from './verifier.ts'

const COMMIT_TIMEOUT_MS = 5_000

/** Apache Kafka's transaction coordinator would not retry a marker after these errors. */
const GROUP_COORDINATOR_ERRORS: ReadonlySet<number> = new Set([
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  errorCodes.NOT_COORDINATOR,
])

/** Appends transaction markers to the partitions that this node leads. */
export class MarkerWriter {
  readonly #node: LeadingNode
  readonly #verifier: TransactionVerifier
  readonly #groups: GroupCoordinator

  constructor(node: LeadingNode, verifier: TransactionVerifier, groups: GroupCoordinator) {
    this.#node = node
    this.#verifier = verifier
    this.#groups = groups
  }

  /** Resolves when the marker is committed or has failed in each partition. */
  async writeAll(marker: Marker, partitions: readonly TopicPartition[]): Promise<PartitionErrors> {
    const writes = partitions.map(
      async (one) => [partitionName(one), await this.write(marker, one)] as const,
    )
    return new Map(await Promise.all(writes))
  }

  /** Resolves with 0 when the marker is committed, or with an error code. */
  async write(marker: Marker, { topic, partition }: TopicPartition): Promise<number> {
    const { producerId, producerEpoch } = marker
    if (producerId < 0 || !Number.isSafeInteger(producerId)) return errorCodes.INVALID_REQUEST
    if (producerEpoch < 0) return errorCodes.INVALID_PRODUCER_EPOCH
    const append = (found: PartitionOrError): number | Promise<number> => {
      if (typeof found === 'number') return found
      // The transaction wrote to the deleted topic. The restore ends what the backup has of it.
      if (found.isRestoring) return 0
      if (isLateCopy(found, marker)) return errorCodes.INVALID_PRODUCER_EPOCH
      // A TV2 marker needs no help: its higher epoch makes the log refuse late batches.
      if (marker.transactionVersion < TV2) this.#verifier.revoke(found, producerId)
      const batch = buildEndTransactionMarker(marker, { timestampMs: this.#node.io.clock.wallMs() })
      return topic === OFFSETS_TOPIC
        ? this.#appendToOffsets(found, batch)
        : this.#append(found, batch)
    }
    const found = findWritableLeader(this.#node, { name: topic }, partition)
    return found instanceof Promise ? found.then(append) : append(found)
  }

  /** The group coordinator appends the marker, because it must also apply it to its offsets. */
  async #appendToOffsets({ index }: Partition, batch: Buffer): Promise<number> {
    const errorCode = await this.#groups.appendMarker(index, batch)
    return GROUP_COORDINATOR_ERRORS.has(errorCode) ? errorCodes.NOT_LEADER_OR_FOLLOWER : errorCode
  }

  async #append(partition: Partition, buffer: Buffer): Promise<number> {
    const appended = partition.append(
      { buffer, header: readBatchHeader(buffer, 0) },
      -1,
      'coordinator',
    )
    if (!appended.ok) return appended.errorCode
    if (appended.isAcked) return 0
    let errorCode = 0
    const pending = new PendingAcks()
    pending.add({
      partition,
      acks: -1,
      offsetEnd: appended.offsetEnd,
      done: (code) => (errorCode = code),
    })
    await pending.waitForAll(this.#node.io.clock, COMMIT_TIMEOUT_MS)
    return errorCode
  }
}

/**
 * A TV2 marker has the epoch of the next transaction. If that one is open already, the marker is a
 * delayed copy and must not end it (KIP-1228). A copy that finds nothing open does no harm.
 */
function isLateCopy(partition: Partition, marker: Marker): boolean {
  if (marker.transactionVersion < TV2 || marker.producerEpoch > EPOCH_LAST) return false
  return hasOpenTransaction(partition, marker)
}
