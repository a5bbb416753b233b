/** Asks the leaders where their partitions start or end. */
import { PartitionMap } from '#foundation/base'
import { TRANSACTIONS_TOPIC } from '#kafka/metadata'
import { HoldTransactionsRequest, HoldTransactionsResponse } from '#kafka/protocol/extensions'
import { offsetTimestamps, sendListOffsets } from '#kafka/rpc'
import type { ListedOffset, NodeConnection } from '#kafka/rpc'
import { refusalBy } from './brokers.ts'
import type { Brokers, Reason } from './brokers.ts'
import type { ClusterView, LedPartition } from './view.ts'

const TIMESTAMPS = {
  start: offsetTimestamps.EARLIEST,
  end: offsetTimestamps.LATEST,
  expiredEnd: offsetTimestamps.RETENTION_DELETED_END,
} as const

export type Offsets = Map<LedPartition, number | Reason>

type OffsetResult = Omit<ListedOffset, 'timestampMs' | 'leaderEpoch'>
type Send = (connection: NodeConnection, led: readonly LedPartition[]) => Promise<OffsetResult[]>

/** Reads the offsets for one point. A broker that has not answered once is not asked again. */
export class OffsetReader {
  readonly #brokers: Brokers
  readonly #view: ClusterView
  readonly #silent = new Map<number, Reason>()

  constructor(brokers: Brokers, view: ClusterView) {
    this.#brokers = brokers
    this.#view = view
  }

  list(partitions: readonly LedPartition[], which: keyof typeof TIMESTAMPS): Promise<Offsets> {
    return this.#askLeaders(partitions, (connection, led) => listOffsets(connection, led, which))
  }

  /**
   * The ends of partitions of `__transaction_state`.
   *
   * @param holdMs how long to hold their coordinators; 0 releases them
   */
  holdTransactions(partitions: readonly LedPartition[], holdMs: number): Promise<Offsets> {
    return this.#askLeaders(partitions, async (connection, led) => {
      // Apache Kafka cannot hold its coordinators.
      if (connection.versionOf(HoldTransactionsRequest) === null) {
        return listOffsets(connection, led, 'end')
      }
      const answer = await connection.send(HoldTransactionsRequest, HoldTransactionsResponse, {
        holdMs,
        partitions: led.map((it) => ({
          partitionIndex: it.partition,
          currentLeaderEpoch: it.epoch,
        })),
      })
      const topic = TRANSACTIONS_TOPIC
      return answer.partitions.map((end) => ({ ...end, topic, partition: end.partitionIndex }))
    })
  }

  /** Sends one request to each leader, and resolves when all have answered or failed. */
  async #askLeaders(partitions: readonly LedPartition[], send: Send): Promise<Offsets> {
    const offsets: Offsets = new Map()
    const byLeader = Map.groupBy(partitions, ({ leader }) => leader)
    const asked = Array.from(byLeader, async ([leader, led]) => {
      const answer =
        this.#silent.get(leader) ??
        (await this.#brokers.ask(this.#view, leader, async (connection) =>
          PartitionMap.of(await send(connection, led)),
        ))
      if (typeof answer === 'string') this.#silent.set(leader, answer)
      for (const one of led) {
        if (typeof answer === 'string') offsets.set(one, answer)
        else offsets.set(one, offsetIn(answer.get(one), leader))
      }
    })
    await Promise.all(asked)
    return offsets
  }
}

function listOffsets(
  connection: NodeConnection,
  led: readonly LedPartition[],
  which: keyof typeof TIMESTAMPS,
): Promise<OffsetResult[]> {
  return sendListOffsets(connection, {
    partitions: led.map((one) => ({ ...one, leaderEpoch: one.epoch })),
    timestamp: TIMESTAMPS[which],
  })
}

function offsetIn(answer: OffsetResult | undefined, leader: number): number | Reason {
  if (answer?.errorCode) return refusalBy(leader, answer.errorCode)
  return answer === undefined || answer.offset < 0
    ? `broker ${leader} named no offset`
    : answer.offset
}
