/** Invariants of the transactions of a shard. The simulator checks them after each step. */
import { assert } from '#foundation/base'
import { without } from './partitions.ts'
import type { TransactionsState } from './state.ts'
import { isPrepared } from './transaction.ts'

/** Checks that the maps which are not in the log agree with the stored transactions. */
export function checkTransactions(state: TransactionsState): void {
  const { metadataById, ongoing, partitionsAwaitingMarker, parked } = state
  for (const id of new Set([...metadataById.keys(), ...ongoing.keys()])) {
    const isOngoing = metadataById.get(id)?.state === 'Ongoing'
    assert(ongoing.has(id) === isOngoing, `Only an ongoing transaction can time out: '${id}'`)
  }
  assert(ongoing.size === 0 || state.isTimeoutCheckScheduled, 'No timer ends open transactions')
  for (const [id, partitions] of partitionsAwaitingMarker) {
    const txn = metadataById.get(id)
    assert(txn !== undefined && isPrepared(txn), `'${id}' awaits markers, but is not decided`)
    const strays = without(partitions, txn.partitions)
    assert(strays.length === 0, `'${id}' awaits a marker in a partition that it does not have`)
  }
  for (const [id, requests] of parked) {
    assert(requests.size > 0, `'${id}' is listed with waiting requests, but has none`)
  }
}
