/** AddOffsetsToTxn (25): adds a group's partition of `__consumer_offsets` to a transaction. */
import { OFFSETS_TOPIC } from '../../metadata/index.ts'
import {
  AddOffsetsToTxnRequest,
  AddOffsetsToTxnResponse,
  errorCodes,
} from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import { fencedSince } from '../transactions/old-clients.ts'

export const addOffsetsToTxn = defineHandler(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, {
  async handle(broker, request, { apiVersion }) {
    // A producer looks for the group's coordinator only after this request.
    if (broker.image().topics.byName(OFFSETS_TOPIC) === undefined) {
      await broker.controller.ensureTopic(OFFSETS_TOPIC)
    }
    const partition = broker.groups.shards.partitionFor(request.groupId)
    const errors = await broker.transactions.addPartitions({
      ...request,
      partitions: [{ topic: OFFSETS_TOPIC, partition }],
      verifyOnly: false,
      isFromLeader: false,
    })
    const [errorCode = errorCodes.UNKNOWN_SERVER_ERROR] = errors.values()
    return errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
      ? { errorCode: errorCodes.COORDINATOR_LOAD_IN_PROGRESS }
      : { errorCode: fencedSince(2, apiVersion, errorCode) }
  },
})
