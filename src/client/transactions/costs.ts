/** Describes what aborting a transaction would lose, in sentences without a full stop. */
import { partitionName, someOf } from '#foundation/base'
import type { TransactionDescription } from './coordinator.ts'
import type { HangingTransaction } from './hanging.ts'

export function abortCosts(open: TransactionDescription): string[] {
  const where = someOf(open.partitions.map((it) => partitionName(it))) || 'its partitions'
  return [
    `Would abort the transaction of '${open.transactionalId}'. No read_committed consumer will see what it wrote to ${where}`,
    `Producer ${open.producerId} would be fenced: it gets a fatal error, and has to start again`,
  ]
}

export function hangingAbortCosts(hanging: HangingTransaction): string[] {
  const { producerId, startOffset } = hanging
  return [
    `Would abort the transaction of producer ${producerId} in ${partitionName(hanging)}. No read_committed consumer will see what it wrote there from offset ${startOffset} on`,
    'The producer is not fenced. Stop it first if it still writes to this partition',
  ]
}
