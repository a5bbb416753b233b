import { message } from '../../wire/index.ts'

/** Commits the records of the open metadata transaction. */
export const EndTransactionRecord = message(
  { name: 'EndTransactionRecord', key: 24, versions: [0, 0], flexibleSince: 0 },
  {},
)
