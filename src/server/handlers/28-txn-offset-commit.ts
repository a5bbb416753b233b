/** TxnOffsetCommit (28): stores a group's offsets, which take effect if the transaction commits. */
import { OFFSETS_TOPIC } from '../../metadata/index.ts'
import {
  errorCodes,
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from '../../protocol/index.ts'
import type { Decoded } from '../../wire/index.ts'
import { defineHandler } from '../handler.ts'
import { findPartition } from '../topic-lookup.ts'
import { abortableSince } from '../transactions/old-clients.ts'
import { UNVERIFIED } from '../transactions/verification.ts'

/** From this version on, the producer sends no AddOffsetsToTxn first (TV2). */
const ADDS_PARTITION_SINCE = 5
/** Clients of older versions may stop after COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296). */
const LOADING_SINCE = 2

export const txnOffsetCommit = defineHandler(TxnOffsetCommitRequest, TxnOffsetCommitResponse, {
  async handle(broker, request, context) {
    const { transactionalId, producerId, producerEpoch, groupId } = request
    const { apiVersion } = context
    if (!Number.isSafeInteger(producerId))
      return refusal(request, errorCodes.INVALID_PRODUCER_ID_MAPPING)
    const index = broker.groups.shards.partitionFor(groupId)
    const found = await findPartition(broker, { name: OFFSETS_TOPIC }, index)
    if (typeof found === 'number') return refusal(request, errorCodes.NOT_COORDINATOR)
    const write = {
      producer: { transactionalId, producerId, producerEpoch },
      partitions: [found],
      addsPartitions: apiVersion >= ADDS_PARTITION_SINCE,
      retries: false,
    }
    return broker.verifier.verify(write, async (verification) => {
      const verdict = verification.check(found, request)
      if (verdict !== 0) return refusal(request, errorOf(verdict, apiVersion))
      const { topics } = await broker.groups.commitInTransaction(request, context)
      return {
        topics: topics.map((topic) => ({
          ...topic,
          partitions: topic.partitions.map((one) => ({
            ...one,
            errorCode: errorOf(one.errorCode, apiVersion),
          })),
        })),
      }
    })
  },
})

/**
 * The code for a client of this version. After COORDINATOR_LOAD_IN_PROGRESS it retries at the same
 * node (CoordinatorOperationExceptionHelper and KafkaApis in Apache Kafka).
 */
function errorOf(errorCode: number, apiVersion: number): number {
  const { COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE } = errorCodes
  if (errorCode !== UNVERIFIED && errorCode !== COORDINATOR_LOAD_IN_PROGRESS) {
    return abortableSince(4, apiVersion, errorCode)
  }
  return apiVersion >= LOADING_SINCE ? COORDINATOR_LOAD_IN_PROGRESS : COORDINATOR_NOT_AVAILABLE
}

function refusal({ topics }: Decoded<typeof TxnOffsetCommitRequest>, errorCode: number) {
  return {
    topics: topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }
}
