/** InitProducerId (22): an id and epoch for an idempotent or transactional producer (KIP-98). */
import { errorCodes, InitProducerIdRequest, InitProducerIdResponse } from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import { fencedSince } from '../transactions/old-clients.ts'

export const initProducerId = defineHandler(InitProducerIdRequest, InitProducerIdResponse, {
  async handle(broker, request, { apiVersion }) {
    const { transactionalId, producerId, producerEpoch, transactionTimeoutMs: timeoutMs } = request
    if ((producerId === -1) !== (producerEpoch === -1)) {
      return { errorCode: errorCodes.INVALID_REQUEST, producerEpoch: -1 }
    }
    if (transactionalId !== null) {
      const call = { transactionalId, producerId, producerEpoch, timeoutMs }
      const { errorCode, producer } = await broker.transactions.initProducer(call)
      return { errorCode: fencedSince(4, apiVersion, errorCode), producerEpoch: -1, ...producer }
    }
    const next = await broker.producerIds.next()
    if (next === null)
      return { errorCode: errorCodes.COORDINATOR_LOAD_IN_PROGRESS, producerEpoch: -1 }
    return { errorCode: 0, producerId: next, producerEpoch: 0 }
  },
})
