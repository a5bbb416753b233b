/**
 * RestoreAppend, a private API of Highwater for restoring a topic from a backup: appends batches
 * with their original offsets and producer ids, and responds like a Produce with acks=all.
 */
import { Yielder } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import { RestoreAppendApi } from '#kafka/protocol/extensions'
import type { RestoreAppendRequest, RestoreAppendResponse } from '#kafka/protocol/extensions'
import { LogError } from '#storage/log'
import { findWritableLeader } from '#broker/partition-leader'
import type { PartitionOrError } from '#broker/partition-leader'
import { awaitLowWatermark, PendingAcks } from '#broker/replication'
import type { Partition } from '#broker/replication'
import { topicAuthorizerFor } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'

type Request = Decoded<typeof RestoreAppendRequest>
type PartitionData = Request['partitions'][number]

interface PartitionResult {
  readonly partitionIndex: number
  errorCode: number
  errorMessage: string | null
  logEnd: number
}

export const restoreAppend = defineHandler(RestoreAppendApi, {
  canRecycleFrame: true,
  authorize(request, authContext) {
    // A restore sets offsets and producer ids and writes transaction markers, which WRITE on a
    // topic must not allow. So it also requires ALTER on the cluster.
    const errorCode = authContext.access.check('ALTER', 'CLUSTER')
    if (errorCode !== 0) return authContext.refuse(request, errorCode)
    return authContext.runHandler(request, {
      authorizeTopic: topicAuthorizerFor(authContext, 'WRITE'),
    })
  },
  async handle(broker, request, context) {
    const restore = new InFlightRestoreAppend(broker, request, context)
    if (!context.order.isHeadOfLine) await context.order.waitUntilHeadOfLine()
    await restore.append()
    context.order.allowNextRequest()
    return restore.respond()
  },
})

/** One RestoreAppend request in flight. */
class InFlightRestoreAppend {
  readonly #broker: Broker
  readonly #request: Request
  readonly #context: RequestContext
  readonly #pendingAcks = new PendingAcks()
  readonly #results: PartitionResult[] = []
  /**
   * The log start offsets to set once the appends are committed. Only the last request for a
   * partition carries one, as `start` in its field `ending`, which describes the final state of the
   * restored partition.
   */
  readonly #pendingLogStarts: Array<{
    partition: Partition
    start: number
    result: PartitionResult
  }> = []

  constructor(broker: Broker, request: Request, context: RequestContext) {
    this.#broker = broker
    this.#request = request
    this.#context = context
  }

  async append(): Promise<void> {
    const { scheduler, authorizeTopic } = this.#context
    const { topicId, partitions } = this.#request
    const yielder = new Yielder(scheduler)
    for (const data of partitions) {
      while (!yielder.hasTimeLeft()) await yielder.yield()
      const partitionOrError = findWritableLeader(
        this.#broker,
        { topicId },
        data.partitionIndex,
        authorizeTopic,
      )
      if (partitionOrError instanceof Promise)
        await partitionOrError.then((opened) => this.#appendToPartition(opened, data))
      else this.#appendToPartition(partitionOrError, data)
    }
  }

  async respond(): Promise<Draft<typeof RestoreAppendResponse>> {
    const removeCloseListener = this.#context.onDisconnect(() => this.#pendingAcks.cancel())
    await this.#pendingAcks.waitForAll(this.#broker.io.clock, this.#request.timeoutMs)
    removeCloseListener()
    const logStartUpdates = this.#pendingLogStarts.map(async ({ partition, start, result }) => {
      if (result.errorCode === 0) setError(result, await this.#advanceLogStart(partition, start))
    })
    await Promise.all(logStartUpdates)
    return { errorCode: errorCodes.NONE, partitions: this.#results }
  }

  #appendToPartition(partition: PartitionOrError, data: PartitionData): void {
    const { partitionIndex, ending: finalState } = data
    const result = { partitionIndex, errorCode: 0, errorMessage: null, logEnd: -1 }
    this.#results.push(result)
    if (typeof partition === 'number') return setError(result, partition)
    if (!partition.isUsable) return setError(result, errorCodes.KAFKA_STORAGE_ERROR)
    const appended = partition.appendFromBackup(data)
    if (!appended.ok) return setError(result, appended.errorCode, appended.message)
    const { offsetEnd } = appended
    result.logEnd = offsetEnd
    if (!appended.isAcked) {
      this.#pendingAcks.add({
        partition,
        acks: -1,
        offsetEnd,
        done: (code) => setError(result, code),
      })
    }
    if (finalState !== null && finalState.start > 0) {
      this.#pendingLogStarts.push({ partition, start: finalState.start, result })
    }
  }

  /**
   * Advances the log start offset. Resolves with 0 when all live replicas have done so, or with an
   * error code.
   */
  async #advanceLogStart(partition: Partition, logStart: number): Promise<number> {
    if (partition.leader === null) return errorCodes.NOT_LEADER_OR_FOLLOWER
    try {
      await partition.log.deleteRecordsBefore(logStart)
    } catch (error) {
      if (error instanceof LogError) return errorCodes.KAFKA_STORAGE_ERROR
      throw error
    }
    const timeoutMs = Math.max(0, this.#request.timeoutMs)
    return awaitLowWatermark(partition, logStart, this.#broker.io.clock, timeoutMs)
  }
}

function setError(
  result: PartitionResult,
  errorCode: number,
  errorMessage: string | null = null,
): void {
  if (errorCode !== 0) Object.assign(result, { errorCode, errorMessage, logEnd: -1 })
}
