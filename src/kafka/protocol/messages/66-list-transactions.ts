/**
 * Request and response schemas of ListTransactions, which lists the transactions that this broker
 * coordinates (KIP-664).
 *
 * - Version 1 can filter for transactions that have run longer than a given time (KIP-994).
 * - Version 2 can filter transactional ids by a regular expression (KIP-1152).
 */
import { array, field, int16, int32, int64, message, nullable, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const ListTransactionsRequest = message(
  { name: 'ListTransactionsRequest', key: 66, versions: [0, 2], flexibleSince: 0 },
  {
    stateFilters: array(string),
    producerIdFilters: array(int64),
    durationFilter: field(int64, { since: 1, default: -1 }),
    transactionalIdPattern: field(nullable(string), { since: 2, default: null }),
  },
)

export const ListTransactionsResponse = message(
  { name: 'ListTransactionsResponse', key: 66, versions: [0, 2], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    unknownStateFilters: array(string),
    transactionStates: array({
      transactionalId: string,
      producerId: int64,
      transactionState: string,
    }),
  },
)

export const ListTransactionsApi = defineApi(ListTransactionsRequest, ListTransactionsResponse, {
  refuse: (_request, errorCode) => ({ errorCode, unknownStateFilters: [], transactionStates: [] }),
})
