/**
 * Produce for a restore (`leading/restore/step.ts`): appends archived batches as they are, and
 * answers as for acks=all. A result's `baseOffset` is the end of the log.
 */
import { ZERO_UUID } from '../base/index.ts'
import { Pace } from '../io/index.ts'
import { decodeStep, findWritable, moveStart, RESTORE_VERSION, takeStep } from '../leading/index.ts'
import type { FoundPartition } from '../leading/index.ts'
import { errorCodes, ProduceApi } from '../protocol/index.ts'
import type { ProduceRequest, ProduceResponse } from '../protocol/index.ts'
import { PendingAcks } from '../replication/index.ts'
import type { Decoded, Draft } from '../wire/index.ts'
import { Staged } from './handler.ts'
import type { RequestContext } from './handler.ts'
import type { Broker } from './services.ts'

type Request = Decoded<typeof ProduceRequest>
type Response = Draft<typeof ProduceResponse>

interface Result {
  readonly index: number
  errorCode: number
  errorMessage: string | null
  baseOffset: number
}

export function appendForRestore(
  broker: Broker,
  request: Request,
  context: RequestContext,
): Response | Staged<Response> {
  if (context.apiVersion < RESTORE_VERSION) {
    return ProduceApi.refuse(request, errorCodes.INVALID_REQUIRED_ACKS)
  }
  const restoring = new Restoring(broker, request, context)
  const started = restoring.append()
  return new Staged(
    started,
    started.then(() => restoring.answer()),
  )
}

class Restoring {
  readonly #broker: Broker
  readonly #request: Request
  readonly #context: RequestContext
  readonly #pending = new PendingAcks()
  readonly #responses: Array<{ name: string; topicId: string; partitionResponses: Result[] }> = []
  /** What is left to do for the last steps, once they are committed. */
  readonly #endings: Array<() => Promise<void>> = []

  constructor(broker: Broker, request: Request, context: RequestContext) {
    this.#broker = broker
    this.#request = request
    this.#context = context
  }

  async append(): Promise<void> {
    const { turns, useGate } = this.#context
    const pace = new Pace(turns)
    for (const { name, topicId, partitionData } of this.#request.topicData) {
      const partitionResponses: Result[] = []
      this.#responses.push({ name, topicId, partitionResponses })
      for (const { index, records } of partitionData) {
        const result = { index, errorCode: 0, errorMessage: null, baseOffset: -1 }
        partitionResponses.push(result)
        // No topic has this id. With it a client asks whether this broker can restore.
        if (topicId === ZERO_UUID) continue
        while (!pace.mayGoOn()) await pace.rest()
        const found = findWritable(this.#broker, { topicId }, index, useGate)
        if (found instanceof Promise) await found.then((late) => this.#take(late, records, result))
        else this.#take(found, records, result)
      }
    }
  }

  async answer(): Promise<Response> {
    const stopWatching = this.#context.onceGone(() => this.#pending.giveUp())
    await this.#pending.settled(this.#broker.io.clock, this.#request.timeoutMs)
    stopWatching()
    await Promise.all(this.#endings.map((finish) => finish()))
    return { responses: this.#responses }
  }

  #take(partition: FoundPartition, records: Buffer | null, result: Result): void {
    const settle = (errorCode: number, errorMessage: string | null = null): void => {
      if (errorCode !== 0) Object.assign(result, { errorCode, errorMessage, baseOffset: -1 })
    }
    if (typeof partition === 'number') return settle(partition)
    if (!partition.isUsable) return settle(errorCodes.KAFKA_STORAGE_ERROR)
    const step = records && decodeStep(records)
    if (step === null) return settle(errorCodes.INVALID_REQUEST, 'Cannot read the restore step')
    const appended = takeStep(partition, step)
    if (!appended.ok) return settle(appended.errorCode, appended.message)
    const { offsetEnd } = appended
    result.baseOffset = offsetEnd
    if (!appended.isAcked) this.#pending.add({ partition, acks: -1, offsetEnd, done: settle })
    const { ending } = step
    if (ending === null) return
    this.#endings.push(async () => {
      if (result.errorCode !== 0) return
      const timeoutMs = Math.max(0, this.#request.timeoutMs)
      settle(await moveStart(partition, ending, this.#broker.io.clock, timeoutMs))
    })
  }
}
