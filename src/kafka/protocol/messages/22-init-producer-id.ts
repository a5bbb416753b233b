/**
 * Request and response schemas of InitProducerId, which gives a producer its id and epoch. For a
 * transactional producer it also fences the predecessor.
 *
 * - Version 2 switches to the flexible encoding.
 * - Version 3 lets a producer send its current id and epoch, to continue with them (KIP-360).
 * - Version 4 may return PRODUCER_FENCED.
 * - Version 5 may return TRANSACTION_ABORTABLE (KIP-890).
 * - Version 6 adds two-phase commit (KIP-939). It is not stable yet, so it is neither advertised
 *   nor accepted.
 */
import { bool, field, int16, int32, int64, message, nullable, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const InitProducerIdRequest = message(
  { name: 'InitProducerIdRequest', key: 22, versions: [0, 6], flexibleSince: 2 },
  {
    /** Null: idempotent only. */
    transactionalId: nullable(string),
    transactionTimeoutMs: int32,
    producerId: field(int64, { since: 3, default: -1 }),
    producerEpoch: field(int16, { since: 3, default: -1 }),
    enable2Pc: field(bool, { since: 6 }),
    keepPreparedTxn: field(bool, { since: 6 }),
  },
)

export const InitProducerIdResponse = message(
  { name: 'InitProducerIdResponse', key: 22, versions: [0, 6], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    producerId: field(int64, { default: -1 }),
    producerEpoch: int16,
    ongoingTxnProducerId: field(int64, { since: 6, default: -1 }),
    ongoingTxnProducerEpoch: field(int16, { since: 6, default: -1 }),
  },
)

export const InitProducerIdApi = defineApi(InitProducerIdRequest, InitProducerIdResponse, {
  // Version 6, two-phase commit (KIP-939), is not stable yet.
  versions: [0, 5],
  refuse: (_request, errorCode) => ({ errorCode, producerEpoch: -1 }),
})
