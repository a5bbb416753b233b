/** What became of the transaction that a message was sent in. */
import { Mark } from '../parts/text.tsx'
import type { Message, Transaction } from '../state/contract.ts'

const MEANINGS: Record<Transaction, string> = {
  committed: 'Its transaction was committed.',
  aborted: 'Its transaction was aborted. Consumers with read_committed skip this record.',
  pending:
    'Its transaction, or an earlier one, was still open when this page read the record. Consumers with read_committed wait until it ends.',
}

export function TransactionMark({ transaction }: Pick<Message, 'transaction'>) {
  if (transaction === 'aborted') return <Mark tone="warn">aborted</Mark>
  return <>{transaction === 'pending' ? 'pending when read' : (transaction ?? '–')}</>
}

export function TransactionNote({ transaction }: Pick<Message, 'transaction'>) {
  return transaction && <p>{MEANINGS[transaction]}</p>
}
