/** What the embedded and the replicated log need to open a store. See README.md. */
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
export { missingStore, TransactionError } from './errors.ts'
export type { TransactionErrorCode } from './errors.ts'
export { refuseUnknown, settingsOf, STORE_OPTIONS } from './settings.ts'
export { OpenedStore } from './store.ts'
