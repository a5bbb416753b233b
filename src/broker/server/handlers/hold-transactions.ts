/**
 * HoldTransactions, a private API of Highwater: briefly pauses appends to `__transaction_state`,
 * and returns the high watermarks of its partitions. A backup uses it to read the end offsets of
 * all logs while no transaction changes its state. `holdMs` is the duration of the pause (the
 * "hold"), and 0 ends it.
 */
import { Yielder } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import { TRANSACTIONS_TOPIC } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { HoldTransactionsApi } from '#kafka/protocol/extensions'
import type { HoldTransactionsRequest } from '#kafka/protocol/extensions'
import { HOLD_MS_MAX } from '#broker/coordinators/transactions'
import { findPartition, findLeaderAwaitingHighWatermark } from '#broker/partition-leader'
import { PendingAcks } from '#broker/replication'
import { requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Broker } from '../services.ts'

type Request = Decoded<typeof HoldTransactionsRequest>

const TOPIC = { name: TRANSACTIONS_TOPIC }

export const holdTransactions = defineHandler(HoldTransactionsApi, {
  authorize: requireClusterAcl('CLUSTER_ACTION'),
  async handle(broker, request, { scheduler }) {
    const { hold: appendPause } = broker.transactions.options
    if (request.holdMs > 0) {
      appendPause.begin(request.holdMs)
      await awaitReplication(broker, request)
    }
    const partitions = await new Yielder(scheduler).map(request.partitions, (requested) =>
      highWatermarkOf(broker, requested),
    )
    if (request.holdMs <= 0) appendPause.end()
    return { partitions }
  },
})

/**
 * Waits until the records that were appended before the pause are replicated to the ISR, because
 * they would otherwise advance the high watermark during the pause.
 */
function awaitReplication(broker: Broker, { partitions, holdMs }: Request): Promise<void> {
  const pendingAcks = new PendingAcks()
  for (const { partitionIndex } of partitions) {
    const partition = findPartition(broker, TOPIC, partitionIndex)
    if (typeof partition === 'number' || partition instanceof Promise) continue
    const offsetEnd = partition.log.logEnd
    if (offsetEnd > partition.highWatermark) {
      pendingAcks.add({ partition, acks: -1, offsetEnd, done() {} })
    }
  }
  return pendingAcks.waitForAll(broker.io.clock, Math.min(holdMs, HOLD_MS_MAX))
}

async function highWatermarkOf(broker: Broker, requested: Request['partitions'][number]) {
  const { partitionIndex, currentLeaderEpoch } = requested
  const partitionOrError = await findLeaderAwaitingHighWatermark(
    broker,
    TOPIC,
    partitionIndex,
    undefined,
  )
  if (typeof partitionOrError === 'number') return { partitionIndex, errorCode: partitionOrError }
  // A new or possibly stale leader's high watermark may be too low, so the caller must retry.
  const errorCode =
    partitionOrError.checkLeaderEpoch(currentLeaderEpoch) ||
    (partitionOrError.isHighWatermarkUnconfirmed
      ? errorCodes.OFFSET_NOT_AVAILABLE
      : errorCodes.NONE)
  return {
    partitionIndex,
    errorCode,
    offset: errorCode === 0 ? partitionOrError.highWatermark : -1,
  }
}
