import type { Prng, TopicPartition } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { checkTrouble } from '../operation.ts'
import type { Entry, Ledger } from './ledger.ts'
import { expectOneOf } from './requests.ts'
import type { Router } from './router.ts'

/** As many as real clients have in flight. */
const IN_FLIGHT_MAX = 5

interface Batch {
  readonly entry: Entry
  readonly records: Buffer
}

/**
 * An idempotent producer that sends several batches without waiting for their answers. It never
 * skips a sequence number, so each error must be one that clients simply retry. After
 * OUT_OF_ORDER_SEQUENCE_NUMBER a real client would take a new epoch and write records twice.
 */
export class Pipeline {
  readonly #router: Router
  readonly #ledger: Ledger
  readonly #prng: Prng
  readonly #to: TopicPartition
  #identity: { readonly producerId: number; readonly producerEpoch: number } | null = null
  #nextSequence = 0
  /** Not acknowledged yet, oldest first. */
  readonly #open: Batch[] = []

  constructor(router: Router, ledger: Ledger, prng: Prng, to: TopicPartition) {
    this.#router = router
    this.#ledger = ledger
    this.#prng = prng
    this.#to = to
  }

  get hasOpenBatches(): boolean {
    return this.#open.length > 0
  }

  /** Sends the open batches, or new ones if there are none, once. */
  async send(): Promise<void> {
    const router = this.#router
    this.#identity ??= await this.#init()
    if (!this.hasOpenBatches) {
      for (let left = this.#prng.int(2, IN_FLIGHT_MAX); left > 0; left--) this.#add()
    }
    const { leaderId } = router.leaderOf(this.#to)
    // Connect first, so that all batches share one connection.
    if (leaderId >= 0 && (await router.client.connect(leaderId))) {
      const acks = await Promise.all(this.#open.map((batch) => this.#produce(leaderId, batch)))
      const ackedCount = acks.includes(false) ? acks.indexOf(false) : acks.length
      for (const { entry } of this.#open.splice(0, ackedCount)) entry.status = 'committed'
    }
    if (this.hasOpenBatches) await router.refresh()
  }

  async #init(): Promise<{ producerId: number; producerEpoch: number }> {
    const { errorCode, producerId, producerEpoch } = await this.#router.send({
      to: null,
      api: [kafka.InitProducerIdRequest, kafka.InitProducerIdResponse],
      version: 5,
      request: { transactionalId: null, transactionTimeoutMs: 0 },
      pick: (whole) => whole,
    })
    expectOneOf('InitProducerId', errorCode)
    return { producerId, producerEpoch }
  }

  #add(): void {
    const entry = this.#ledger.begin()
    entry.status = 'unsure'
    const value = Buffer.from(this.#ledger.newValue(entry))
    // The header varies the size, so that a nearly full disk takes some batches and not others.
    const headers = [{ key: 'padding', value: Buffer.alloc(this.#prng.pick([0, 0, 700])) }]
    const records = buildBatch([{ key: value, value, headers }], {
      ...this.#identity,
      baseSequence: this.#nextSequence++,
      timestampMs: this.#router.client.process.io.clock.wallMs(),
    })
    this.#open.push({ entry, records })
  }

  /** Resolves with true if the batch was acknowledged. */
  async #produce(nodeId: number, { records }: Batch): Promise<boolean> {
    const { topic, partition } = this.#to
    const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }]
    const reply = await this.#router.client.send(
      nodeId,
      kafka.ProduceRequest,
      kafka.ProduceResponse,
      { acks: -1, timeoutMs: 3_000, topicData },
      { version: 11 },
    )
    if (reply.kind !== 'answer') return false
    const { errorCode = -1 } = reply.answer.responses[0]?.partitionResponses[0] ?? {}
    if (errorCode !== 0) checkTrouble('Produce with several batches in flight', errorCode)
    return errorCode === 0
  }
}
