import { indexesByTopic, partitionName, retryDelayMs } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { contain, inMicrotask, LogLimiter } from '#foundation/io'
import {
  errorCodes,
  errorName,
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from '#kafka/protocol'
import { without } from '#broker/coordinators/transactions'
import type { MarkerJob, PartitionErrors } from '#broker/coordinators/transactions'
import type { LeadingNode } from '../lookup.ts'
import { PEER_TIMEOUT_MS, PeerCalls } from '../peer-calls.ts'
import type { BatchedApi, ConnectTo } from '../peer-calls.ts'
import type { MarkerWriter } from './marker-writer.ts'

const RETRY_MS_FIRST = 10
const RETRY_MS_MAX = 500

/** The partition has seen a newer producer or coordinator, so it will never take this marker. */
const FENCED: ReadonlySet<number> = new Set([
  errorCodes.INVALID_PRODUCER_EPOCH,
  errorCodes.TRANSACTION_COORDINATOR_FENCED,
])

/**
 * Sends the coordinator's markers to the partition leaders. Unless a marker is fenced, it retries
 * at the current leader, because read_committed consumers cannot go on until the marker is there.
 */
export class MarkerSender {
  readonly #node: LeadingNode
  readonly #writer: MarkerWriter
  readonly #peers
  readonly #log: LogLimiter

  /** @param writer for the partitions that this node leads itself */
  constructor(node: LeadingNode, writer: MarkerWriter, connectTo: ConnectTo) {
    this.#node = node
    this.#writer = writer
    this.#log = new LogLimiter(node.io.telemetry, node.io.clock)
    this.#peers = new PeerCalls(writeMarkersApi, connectTo)
  }

  send(job: MarkerJob): void {
    // The coordinator calls this during a commit. Do not append or call back until that is over.
    inMicrotask(() => this.#route(job, job.partitions, 0))
  }

  close(): void {
    this.#peers.close()
  }

  #route(job: MarkerJob, partitions: readonly TopicPartition[], retryCount: number): void {
    if (!job.isWanted()) return
    const { topics } = this.#node.image()
    const byLeader = Map.groupBy(
      partitions,
      ({ topic, partition }) => topics.byName(topic)?.partitions[partition]?.leader ?? 'deleted',
    )
    for (const [leader, led] of byLeader) {
      if (leader === 'deleted') job.done(led)
      else if (leader < 0) this.#retry(job, led, retryCount)
      else {
        const what = `a transaction marker of producer ${job.marker.producerId}`
        const send = (): Promise<void> => this.#sendTo(leader, job, led, retryCount)
        // A job has no state that could be in doubt, and the next leader may take the marker.
        contain(this.#log, what, send, () => this.#retry(job, led, retryCount))
      }
    }
  }

  async #sendTo(
    leader: number,
    job: MarkerJob,
    partitions: readonly TopicPartition[],
    retryCount: number,
  ): Promise<void> {
    const { nodeId, io } = this.#node
    const { marker } = job
    const errors = await (leader === nodeId
      ? this.#writer.writeAll(marker, partitions)
      : this.#peers.ask(leader, { marker, partitions }))
    const done = partitions.filter((partition) => {
      const name = partitionName(partition)
      const errorCode = errors?.get(name) ?? errorCodes.NETWORK_EXCEPTION
      if (!FENCED.has(errorCode)) return errorCode === 0
      const { producerId } = marker
      const message = `${name} has refused the transaction marker of producer ${producerId}: ${errorName(errorCode)}`
      io.telemetry.log('warn', 'transaction.marker.fenced', message, { producerId })
      return true
    })
    if (done.length > 0) job.done(done)
    if (done.length < partitions.length) this.#retry(job, without(partitions, done), retryCount)
  }

  #retry(job: MarkerJob, partitions: readonly TopicPartition[], retryCount: number): void {
    if (!job.isWanted()) return
    const delayMs = retryDelayMs(retryCount, RETRY_MS_MAX, RETRY_MS_FIRST)
    this.#node.io.clock.after(delayMs, () => this.#route(job, partitions, retryCount + 1))
  }
}

type MarkerCall = Pick<MarkerJob, 'marker' | 'partitions'>

/** From a coordinator to partition leaders. */
const writeMarkersApi: BatchedApi<MarkerCall, number, PartitionErrors> = {
  keyOf: ({ marker }) => marker.producerId,
  async send(connection, calls) {
    const markers = calls.map(({ marker, partitions }) => ({
      ...marker,
      transactionResult: marker.commit,
      topics: indexesByTopic(partitions).map((one) => ({
        name: one.topic,
        partitionIndexes: one.partitions,
      })),
    }))
    const answer = await connection.send(
      WriteTxnMarkersRequest,
      WriteTxnMarkersResponse,
      { markers },
      { timeoutMs: PEER_TIMEOUT_MS },
    )
    return new Map(
      answer.markers.map(({ producerId, topics }) => {
        const errors = topics.flatMap(({ name, partitions }) =>
          partitions.map(
            (one) => [partitionName(name, one.partitionIndex), one.errorCode] as const,
          ),
        )
        return [producerId, new Map(errors)]
      }),
    )
  },
}
