/** The parts of the store that `highwater/log/replicated` needs. */
export type {
  AnyStore,
  EmittedEvent,
  Frozen,
  ListOptions,
  ReadableStore,
  Row,
  RowWrite,
  StoredTransaction,
  StoreEraseOptions,
  StoreStats,
  StoreView,
  SubscribeOptions,
  Subscriber,
  Subscription,
  TableReader,
  Transaction,
  TransactOptions,
  StoreSettings,
} from './contracts.ts'
export { TransactionError } from './errors.ts'
export type { TransactionErrorCode } from './errors.ts'
export type { StoreMachineOptions } from './host.ts'
export { refuseUnknown, settingsOf } from './settings.ts'
export { OpenedStore } from './store.ts'
