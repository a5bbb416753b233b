export { abortCosts, hangingAbortCosts } from './costs.ts'
export {
  abortable,
  abortTransaction,
  describeListed,
  describeTransaction,
  listTransactions,
} from './coordinator.ts'
export type { TransactionDescription, TransactionSummary } from './coordinator.ts'
export { abortHanging, findHanging, hangingAt } from './hanging.ts'
export type { HangingTransaction } from './hanging.ts'
export { findHolders } from './holders.ts'
export type { Holder } from './holders.ts'
