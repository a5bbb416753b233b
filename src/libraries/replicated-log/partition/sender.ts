/**
 * Sends one batch at a time to a partition's leader, and retries so that the batch is stored
 * exactly once despite lost responses and leader changes.
 *
 * - A plain batch comes from an idempotent producer: the leader knows a retry by its sequence number,
 *   and answers with the first offset. That holds only while the first copy is not trimmed.
 * - A conditional or fenced batch can be appended at one offset only. After a lost answer, the batch
 *   at that offset tells who has won.
 */
import { assert, INT32_MAX, present } from '#foundation/base'
import { errorCodes, InitProducerIdRequest, InitProducerIdResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { BatchHeader, Codec, RecordDraft } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { LogError } from '#storage/log'
import { checkError, KafkaError } from '#client'
import { sendBatches } from '#client/producer'
import { hasCode } from '../errors.ts'
import type { Fence } from './fence.ts'
import type { Partition } from './partition.ts'
import { Reader } from './reader.ts'
import type { OwnBatch } from './reader.ts'
import { sendAppendAtEnd, servesAppendAtEnd, syncOnce } from './sync.ts'

/** A leader gives these answers before it appends. It may give any other one afterwards. */
const REFUSALS = new Set<number>([
  errorCodes.NOT_ENOUGH_REPLICAS,
  errorCodes.MESSAGE_TOO_LARGE,
  errorCodes.RECORD_LIST_TOO_LARGE,
  errorCodes.INVALID_RECORD,
  errorCodes.INVALID_TIMESTAMP,
  errorCodes.TOPIC_AUTHORIZATION_FAILED,
  errorCodes.PRODUCER_FENCED,
  errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER,
  errorCodes.UNKNOWN_PRODUCER_ID,
])

interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
}

/** A batch on its way. */
export interface Delivery {
  readonly records: readonly RecordDraft[]
  readonly ifEnd: number | undefined
  readonly deadlineMs: number
  /** Called at most once, as soon as the batch is known to be committed. */
  readonly onStored: (offset: number) => void
  /** True while a request that was sent may have stored it, or may still do so. */
  mayBeStored: boolean
  /** Set if the leader's answer has told all that a fetch of it would. */
  appended?: OwnBatch
}

interface Flight {
  readonly delivery: Delivery
  readonly producer: Producer
  readonly batch: Buffer
  /** The partition's known end at the first request that may have stored it. */
  offsetMin: number
  isStored: boolean
}

/** Any broker answers. Rejects with the client's errors. */
export async function initProducer(node: NodeConnection): Promise<Producer> {
  const request = { transactionalId: null, transactionTimeoutMs: 0 }
  const answer = await node.send(InitProducerIdRequest, InitProducerIdResponse, request)
  checkError(answer.errorCode, 'get a producer id')
  return { producerId: answer.producerId, producerEpoch: answer.producerEpoch, baseSequence: 0 }
}

export class Sender {
  readonly #partition: Partition
  readonly #codec: Codec
  #fence: Fence | null = null
  /** Null at first and after a failure, which may leave a sequence number used or unused. */
  #producer: Producer | null = null
  #spareProducer: Producer | null = null
  #flight: Flight | null = null

  constructor(partition: Partition, codec: Codec) {
    this.#partition = partition
    this.#codec = codec
  }

  /** Saves the first batch a request. Nobody else may use that producer. */
  offer(producer: Producer | null): void {
    this.#spareProducer = producer
  }

  /** Resolves when the log has all that earlier writers will ever store. Rejects with LogError. */
  async fenceOthers(newFence: () => Promise<Fence>): Promise<void> {
    const partition = this.#partition
    const ask = (writerEpoch: number) =>
      partition.atLeader((node) => sendAppendAtEnd(partition, this.#checked(node), { writerEpoch }))
    // First, because a new epoch would stop a writer that we cannot replace.
    await partition.retry('open', () => ask(-1))
    assert(this.#flight === null, 'No batch without an epoch is on its way when a writer gets one')
    const fence = (this.#fence = await newFence())
    await this.#retry('open', async () => fence.adopt((await ask(fence.writerEpoch)).fenceId))
  }

  /** Resolves after `onStored`. Rejects with LogError. Call it again only after that. */
  async deliver(delivery: Delivery): Promise<void> {
    assert(this.#flight === null, 'A log has one batch on its way, so the leader knows a retry')
    const isPlain = delivery.ifEnd === undefined && this.#fence === null
    const attempt = async (): Promise<void> => {
      const flight = (this.#flight ??= await this.#prepare(delivery))
      if (flight.isStored) return
      await (isPlain ? this.#appendAnywhere(flight) : this.#appendAtEnd(flight))
    }
    try {
      await this.#retry('commit to', attempt, delivery.deadlineMs)
    } catch (error) {
      if (hasCode(error, 'CONFLICT'))
        assert(
          !delivery.mayBeStored,
          'A sequence number is used again only if its batch is not stored',
        )
      else this.#producer = null
      throw error
    } finally {
      this.#flight = null
    }
  }

  /** Call it for each committed batch that is read. Ours may arrive before the leader's answer. */
  recognize(header: BatchHeader): void {
    const flight = this.#flight
    if (flight === null || header.producerId !== flight.producer.producerId) return
    if (header.baseSequence === flight.producer.baseSequence)
      this.#stored(flight, header.baseOffset)
  }

  async #retry(action: string, attempt: () => Promise<void>, deadlineMs?: number): Promise<void> {
    try {
      await this.#partition.retry(action, attempt, deadlineMs)
    } catch (error) {
      if (!hasCode(error, 'FENCED')) throw error
      const message = `Cannot ${action} '${this.#partition.topic.name}': another writer has opened it with the option exclusive`
      throw new LogError('FENCED', message)
    }
  }

  async #prepare(delivery: Delivery): Promise<Flight> {
    const producer = (this.#producer ??= await this.#newProducer())
    const batch = buildBatch(delivery.records, { ...producer, codec: this.#codec })
    return { delivery, producer, batch, offsetMin: -1, isStored: false }
  }

  async #newProducer(): Promise<Producer> {
    const spare = this.#spareProducer
    this.#spareProducer = null
    return spare ?? this.#partition.atLeader(initProducer)
  }

  async #appendAnywhere(flight: Flight): Promise<void> {
    const partition = this.#partition
    const { delivery, batch } = flight
    const wasInDoubt = delivery.mayBeStored
    if (wasInDoubt) {
      // A replica that was rebuilt after the first copy was trimmed would not know the retry.
      await syncOnce(partition)
      if (flight.isStored) return
      if (partition.start > flight.offsetMin) throw this.#trimmedTooEarly()
    }
    const { baseOffset, leaderEpoch } = await this.#sendBatch(flight, async (node) => {
      if (!servesAppendAtEnd(node))
        return { baseOffset: await this.#produce(node, batch), leaderEpoch: -1 }
      // The leader repeats that check, because any request may be delayed for long, even the first.
      const logStartMax = flight.offsetMin - partition.base
      return sendAppendAtEnd(partition, node, { batch, logStartMax })
    })
    if (baseOffset >= 0) return this.#stored(flight, partition.base + baseOffset, leaderEpoch)
    delivery.mayBeStored = wasInDoubt
    throw new KafkaError(errorCodes.OFFSET_NOT_AVAILABLE, 'append', 'it has just been trimmed')
  }

  async #produce(node: NodeConnection, batch: Buffer): Promise<number> {
    const { client, topic, index } = this.#partition
    const batches = [{ partition: index, batch }]
    const [result] = await sendBatches(node, topic.metadata, batches, -1, client.timeoutMs / 2)
    checkError(result?.errorCode ?? -1, 'produce', result?.message)
    return present(result, 'A result without an error exists').baseOffset
  }

  async #appendAtEnd(flight: Flight): Promise<void> {
    const partition = this.#partition
    const { delivery, batch } = flight
    const { ifEnd } = delivery
    await partition.atLeader(async (node) => this.#checked(node))
    if (ifEnd !== undefined && ifEnd > partition.end) await syncOnce(partition)
    do {
      if (delivery.mayBeStored && partition.end > flight.offsetMin) await this.#findWinner(flight)
      if (flight.isStored) return
      const offset = delivery.mayBeStored ? flight.offsetMin : partition.end
      if (ifEnd !== undefined && ifEnd !== offset) {
        const message = `Cannot commit to '${partition.topic.name}' at offset ${ifEnd}: it ends at ${offset}`
        throw new LogError('CONFLICT', message)
      }
      const { writerEpoch = -1, fenceId } = this.#fence ?? {}
      const request = { offset: offset - partition.base, batch, writerEpoch, fenceId }
      const wasInDoubt = delivery.mayBeStored
      assert(
        !wasInDoubt || offset === flight.offsetMin,
        'A batch in doubt is sent for one offset only',
      )
      const send = (node: NodeConnection) => sendAppendAtEnd(partition, node, request)
      const answer = await this.#sendBatch(flight, send, offset)
      if (answer.baseOffset >= 0) return this.#stored(flight, offset, answer.leaderEpoch)
      delivery.mayBeStored = wasInDoubt
      await this.#fence?.adopt(answer.fenceId)
    } while (partition.client.nowMs() < delivery.deadlineMs)
    throw new KafkaError(errorCodes.REQUEST_TIMED_OUT, 'append at its end')
  }

  /** The offset that the batch was sent for is taken, so no request for it can succeed any more. */
  async #findWinner(flight: Flight): Promise<void> {
    const from = { offset: flight.offsetMin, lastEpoch: -1 }
    try {
      const [winner] = await new Reader(this.#partition, from, { maxBytes: 1 }).read()
      if (winner !== undefined) this.recognize(winner.header)
      flight.delivery.mayBeStored = flight.isStored
    } catch (error) {
      throw hasCode(error, 'OUT_OF_RANGE') ? this.#trimmedTooEarly() : error
    }
  }

  /** Sends the batch once, and keeps track of whether it may be stored. */
  async #sendBatch<T>(
    flight: Flight,
    send: (node: NodeConnection) => Promise<T>,
    offsetMin = this.#partition.end,
  ): Promise<T> {
    const { delivery } = flight
    const wasInDoubt = delivery.mayBeStored
    try {
      return await this.#partition.atLeader((node) => {
        if (!wasInDoubt) flight.offsetMin = offsetMin
        delivery.mayBeStored = true
        return send(node)
      })
    } catch (error) {
      // Not inside `atLeader`: the refusal of a request that was given up may come after the next.
      const isRefused = error instanceof KafkaError && REFUSALS.has(error.errorCode)
      if (isRefused) delivery.mayBeStored = wasInDoubt
      throw error
    }
  }

  #stored(flight: Flight, offset: number, leaderEpoch = -1): void {
    if (leaderEpoch >= 0) flight.delivery.appended = { batch: flight.batch, offset, leaderEpoch }
    if (flight.isStored) return
    assert(this.#producer === flight.producer, 'Each sequence number belongs to one batch')
    flight.isStored = true
    const { producer, delivery } = flight
    const { length } = delivery.records
    const baseSequence = (producer.baseSequence + length) % (INT32_MAX + 1)
    this.#producer = { ...producer, baseSequence }
    this.#partition.noteEnds(0, offset + length)
    delivery.onStored(offset)
  }

  #checked(node: NodeConnection): NodeConnection {
    if (servesAppendAtEnd(node)) return node
    const message = `Cannot use the options ifEnd and exclusive on '${this.#partition.topic.name}': they need Highwater, and its leader ${node.host}:${node.port} is Apache Kafka`
    throw new LogError('UNSUITABLE', message)
  }

  #trimmedTooEarly(): LogError {
    const message = `Cannot commit to '${this.#partition.topic.name}': the leader's answer was lost, and the log was trimmed before a retry`
    return new LogError('UNAVAILABLE', message)
  }
}
