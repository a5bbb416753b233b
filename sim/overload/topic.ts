/** The one topic of the profile, and a model of what has been acknowledged in it. */
import { CreateTopicsRequest, CreateTopicsResponse, errorCodes } from '#kafka/protocol'
import { expectOneOf } from '../cluster/transactions/requests.ts'
import type { Router } from '../cluster/transactions/router.ts'
import type { ScannedBatch } from '../storage/partition-shadow.ts'
import { Violation } from '../violation.ts'

export const TOPIC = 'load'
export const NODE_IDS = [1, 2, 3]

/** Each batch has one record, so a batch's index is its offset. */
export class LoadPartition {
  readonly index: number
  readonly name: string
  readonly leaderId: number
  /** The ids of the acknowledged batches, by offset. */
  readonly #batchIds = new Map<number, number>()

  constructor(index: number, leaderId: number) {
    this.index = index
    this.name = `${TOPIC}-${index}`
    this.leaderId = leaderId
  }

  get ackedCount(): number {
    return this.#batchIds.size
  }

  acked(batchId: number, offset: number): void {
    if (this.#batchIds.has(offset)) {
      throw new Violation('acknowledged', `${this.name} has given out offset ${offset} twice`)
    }
    this.#batchIds.set(offset, batchId)
  }

  /** Nobody sends a batch twice, and all are acknowledged. So any other record is a wrong one. */
  check(batches: readonly ScannedBatch[]): void {
    for (const { offset, batchId } of batches.flatMap(({ records }) => records)) {
      const ackedId = this.#batchIds.get(offset)
      if (ackedId === batchId) continue
      const message = `${this.name} has batch ${batchId} at offset ${offset}, acknowledged is ${ackedId}`
      throw new Violation('acknowledged', message)
    }
  }
}

export class LoadTopic {
  readonly partitions: LoadPartition[] = []
  /** For the producers with acks=all, and those with acks=1. */
  readonly replicated: readonly LoadPartition[]
  readonly leaderAcked: readonly LoadPartition[]
  /** For the small client. */
  readonly small = this.#add(1)
  /** Filled before the load begins: with ordinary records, and with a large one. */
  readonly backlog = this.#add(1)
  readonly largeBacklog = this.#add(1)
  /** For the large records that are written under load. */
  readonly large = this.#add(1)

  constructor(isSpread: boolean) {
    this.replicated = NODE_IDS.map((id) => this.#add(isSpread ? id : 1))
    this.leaderAcked = NODE_IDS.map((id) => this.#add(isSpread ? id : 1))
  }

  async create(router: Router): Promise<void> {
    const assignments = this.partitions.map(({ index, leaderId }) => ({
      partitionIndex: index,
      brokerIds: [leaderId, ...NODE_IDS.filter((id) => id !== leaderId)],
    }))
    const topic = {
      name: TOPIC,
      numPartitions: -1,
      replicationFactor: -1,
      assignments,
      configs: [],
    }
    const { errorCode } = await router.send({
      to: null,
      api: [CreateTopicsRequest, CreateTopicsResponse],
      version: 7,
      request: { topics: [topic], timeoutMs: 5_000 },
      pick: ({ topics }) => topics[0],
    })
    expectOneOf('CreateTopics', errorCode, errorCodes.TOPIC_ALREADY_EXISTS)
  }

  #add(leaderId: number): LoadPartition {
    const partition = new LoadPartition(this.partitions.length, leaderId)
    this.partitions.push(partition)
    return partition
  }
}
