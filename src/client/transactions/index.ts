export { abortTransaction, describeTransaction, listTransactions } from './coordinator.ts'
export type { TransactionDescription } from './coordinator.ts'
export { abortHanging, findHanging } from './hanging.ts'
export type { HangingTransaction } from './hanging.ts'
