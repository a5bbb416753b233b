/** AddOffsetsToTxn (25): adds a group's partition of `__consumer_offsets` to a transaction. */
import { sleep } from '../../io/index.ts'
import { OFFSETS_TOPIC } from '../../metadata/index.ts'
import {
  AddOffsetsToTxnRequest,
  AddOffsetsToTxnResponse,
  errorCodes,
} from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import type { Broker } from '../services.ts'
import { fencedSince } from '../transactions/old-clients.ts'

const POLL_MS = 20
const POLLS_MAX = 100

export const addOffsetsToTxn = defineHandler(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, {
  async handle(broker, request, { apiVersion }) {
    await ensureOffsetsTopic(broker)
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

/**
 * A producer looks for the group's coordinator only after this request, so the topic may not exist
 * yet. Wait until this node sees it, because kafkajs does not retry.
 */
async function ensureOffsetsTopic(broker: Broker): Promise<void> {
  const exists = (): boolean => broker.image().topics.byName(OFFSETS_TOPIC) !== undefined
  if (exists() || (await broker.controller.ensureTopic(OFFSETS_TOPIC)) !== 0) return
  for (let polls = 0; polls < POLLS_MAX && !exists(); polls++) {
    await sleep(broker.io.clock, POLL_MS)
  }
}
