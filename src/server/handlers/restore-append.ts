/** RestoreAppend: appends archived batches as they are, and answers as for acks=all. */
import { Yielder } from '../../io/index.ts'
import { findWritableLeader } from '../../leading/index.ts'
import type { FoundPartition } from '../../leading/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { RestoreAppendApi } from '../../protocol/own/index.ts'
import type { RestoreAppendRequest, RestoreAppendResponse } from '../../protocol/own/index.ts'
import { awaitLogStart, PendingAcks } from '../../replication/index.ts'
import type { Partition } from '../../replication/index.ts'
import { LogError } from '../../log/index.ts'
import type { Decoded, Draft } from '../../wire/index.ts'
import { defineHandler } from '../handler.ts'
import type { RequestContext } from '../handler.ts'
import { topicGate } from '../rights.ts'
import type { Broker } from '../services.ts'

type Request = Decoded<typeof RestoreAppendRequest>
type Step = Request['partitions'][number]

interface Result {
  readonly partitionIndex: number
  errorCode: number
  errorMessage: string | null
  logEnd: number
}

export const restoreAppend = defineHandler(RestoreAppendApi, {
  keepsNoBytes: true,
  rights(request, guard) {
    // A restore chooses offsets, producer ids and markers, which no writer of a topic may.
    const errorCode = guard.access.check('ALTER', 'CLUSTER')
    if (errorCode !== 0) return guard.refuse(request, errorCode)
    return guard.serve(request, { useGate: topicGate(guard, 'WRITE') })
  },
  async handle(broker, request, context) {
    const restoring = new RestoreCall(broker, request, context)
    if (!context.order.isFirst) await context.order.whenFirst()
    await restoring.append()
    context.order.tookEffect()
    return restoring.respond()
  },
})

/** One request in flight. */
class RestoreCall {
  readonly #broker: Broker
  readonly #request: Request
  readonly #context: RequestContext
  readonly #pending = new PendingAcks()
  readonly #results: Result[] = []
  /** The log starts that move once the last steps are committed. */
  readonly #newStarts: Array<{ partition: Partition; start: number; result: Result }> = []

  constructor(broker: Broker, request: Request, context: RequestContext) {
    this.#broker = broker
    this.#request = request
    this.#context = context
  }

  async append(): Promise<void> {
    const { turns, useGate } = this.#context
    const { topicId, partitions } = this.#request
    const yielder = new Yielder(turns)
    for (const step of partitions) {
      while (!yielder.hasTimeLeft()) await yielder.yield()
      const found = findWritableLeader(this.#broker, { topicId }, step.partitionIndex, useGate)
      if (found instanceof Promise) await found.then((late) => this.#appendStep(late, step))
      else this.#appendStep(found, step)
    }
  }

  async respond(): Promise<Draft<typeof RestoreAppendResponse>> {
    const stopWatching = this.#context.onDisconnect(() => this.#pending.giveUp())
    await this.#pending.settled(this.#broker.io.clock, this.#request.timeoutMs)
    stopWatching()
    const moves = this.#newStarts.map(async ({ partition, start, result }) => {
      if (result.errorCode === 0) setError(result, await this.#moveLogStart(partition, start))
    })
    await Promise.all(moves)
    return { errorCode: errorCodes.NONE, partitions: this.#results }
  }

  #appendStep(partition: FoundPartition, step: Step): void {
    const { partitionIndex, ending } = step
    const result = { partitionIndex, errorCode: 0, errorMessage: null, logEnd: -1 }
    this.#results.push(result)
    if (typeof partition === 'number') return setError(result, partition)
    if (!partition.isUsable) return setError(result, errorCodes.KAFKA_STORAGE_ERROR)
    const appended = partition.restore(step)
    if (!appended.ok) return setError(result, appended.errorCode, appended.message)
    const { offsetEnd } = appended
    result.logEnd = offsetEnd
    if (!appended.isAcked) {
      this.#pending.add({ partition, acks: -1, offsetEnd, done: (code) => setError(result, code) })
    }
    if (ending !== null && ending.start > 0) {
      this.#newStarts.push({ partition, start: ending.start, result })
    }
  }

  /** Resolves with 0 when all live replicas have moved it, or with an error code. */
  async #moveLogStart(partition: Partition, start: number): Promise<number> {
    if (partition.leader === null) return errorCodes.NOT_LEADER_OR_FOLLOWER
    try {
      await partition.log.deleteRecordsBefore(start)
    } catch (error) {
      if (error instanceof LogError) return errorCodes.KAFKA_STORAGE_ERROR
      throw error
    }
    const timeoutMs = Math.max(0, this.#request.timeoutMs)
    return awaitLogStart(partition, start, this.#broker.io.clock, timeoutMs)
  }
}

function setError(result: Result, errorCode: number, errorMessage: string | null = null): void {
  if (errorCode !== 0) Object.assign(result, { errorCode, errorMessage, logEnd: -1 })
}
