/** EndTxn (26): commits or aborts a transaction. */
import { EndTxnRequest, EndTxnResponse } from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import { fencedSince } from '../transactions/old-clients.ts'

/** From this version on, the producer gets a new epoch after each transaction (TV2). */
const BUMPS_EPOCH_SINCE = 5

export const endTxn = defineHandler(EndTxnRequest, EndTxnResponse, {
  async handle(broker, request, { apiVersion }) {
    const { errorCode, producer } = await broker.transactions.end({
      ...request,
      isCommit: request.committed,
      bumpsEpoch: apiVersion >= BUMPS_EPOCH_SINCE,
    })
    return { errorCode: fencedSince(2, apiVersion, errorCode), ...producer }
  },
})
