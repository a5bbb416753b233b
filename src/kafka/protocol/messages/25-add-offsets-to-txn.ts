/**
 * Request and response schemas of AddOffsetsToTxn, which adds the offsets of a group to a
 * transaction.
 *
 * - Version 2 may return PRODUCER_FENCED.
 * - Version 3 switches to the flexible encoding.
 * - Version 4 may return TRANSACTION_ABORTABLE (KIP-890).
 */
import { field, int16, int32, int64, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const AddOffsetsToTxnRequest = message(
  { name: 'AddOffsetsToTxnRequest', key: 25, versions: [0, 4], flexibleSince: 3 },
  {
    transactionalId: string,
    producerId: int64,
    producerEpoch: int16,
    groupId: string,
  },
)

export const AddOffsetsToTxnResponse = message(
  { name: 'AddOffsetsToTxnResponse', key: 25, versions: [0, 4], flexibleSince: 3 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
  },
)

export const AddOffsetsToTxnApi = defineApi(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, {
  refuse: (_request, errorCode) => ({ errorCode }),
})
