/** Exports what the embedded and the replicated log need to open a store. See README.md. */
export type {
  AnyStore,
  CountOptions,
  EmittedEvent,
  Frozen,
  ClearOptions,
  InboxFunction,
  InboxOptions,
  InboxPosition,
  InboxRecord,
  SeekOptions,
  ListOptions,
  MessageOf,
  Outbox,
  OutboxMessage,
  OutboxName,
  OutboxOptions,
  ReadableStore,
  Row,
  RowKey,
  RowWrite,
  SendOptions,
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
  WaitingMessage,
  StoreSettings,
} from './contracts.ts'
export { missingStore, TransactionError } from './errors.ts'
export type { TransactionErrorCode } from './errors.ts'
export { settingsOf, STORE_OPTIONS } from './settings.ts'
export { OpenedStore } from './store.ts'
export type { Chunk, Fetched, TopicPosition, Slice, TopicLayout, Topics, Wanted } from './topics.ts'
