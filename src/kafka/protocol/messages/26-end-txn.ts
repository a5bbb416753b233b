/**
 * Request and response schemas of EndTxn, which commits or aborts a transaction.
 *
 * - Version 2 may return PRODUCER_FENCED.
 * - Version 3 switches to the flexible encoding.
 * - Version 4 may return TRANSACTION_ABORTABLE (KIP-890).
 * - Version 5 raises the producer epoch with every transaction, and returns the new epoch
 *   (KIP-890).
 */
import { bool, field, int16, int32, int64, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const EndTxnRequest = message(
  { name: 'EndTxnRequest', key: 26, versions: [0, 5], flexibleSince: 3 },
  {
    transactionalId: string,
    producerId: int64,
    producerEpoch: int16,
    committed: bool,
  },
)

export const EndTxnResponse = message(
  { name: 'EndTxnResponse', key: 26, versions: [0, 5], flexibleSince: 3 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    producerId: field(int64, { since: 5, default: -1 }),
    producerEpoch: field(int16, { since: 5, default: -1 }),
  },
)

export const EndTxnApi = defineApi(EndTxnRequest, EndTxnResponse, {
  refuse: (_request, errorCode) => ({ errorCode }),
})
