/** `highwater/log/replicated`: the embedded log's interface on a cluster. See docs/guides/replicated-log.md. */
export type { SaslOptions, TlsOptions } from '../../client/options/index.ts'
export type {
  ChangeSchema,
  Compression,
  LogLevel,
  PreviousVersion,
  RecordHeader,
  SchemaResult,
  StateOf,
} from '../../embedded/index.ts'
export { LogError } from '../../log/index.ts'
export type {
  AnyStateMachine,
  Bytes,
  ChangeReader,
  ChangesOptions,
  ChangeWithResult,
  FollowOptions,
  LogEvent,
  LogRecord,
  MachineCheck,
  MachineVersion,
  OpenReaderOptions,
  ReadableStateMachine,
  ReaderStatus,
  ResultReader,
  RecordInput,
  RecordParts,
  Serializer,
  StateAt,
  StoredChange,
} from '../../machine/index.ts'
export type { LogErrorCode } from '../../log/index.ts'
export type {
  CallOptions,
  CommitOptions,
  EraseOptions,
  IterateOptions,
  Log,
  OpenLogOptions,
  ReadOptions,
  SaveSnapshotOptions,
  StateMachine,
  StateMachineOptions,
  TailOptions,
} from '../api.ts'
export type {
  ReadOnlyHistory,
  ReadOnlyHistoryOptions,
  ReadOnlyLog,
  ReadOnlyMachineOptions,
  ReadOnlyOptions,
  ReadOnlyStateMachine,
} from '../read-only/api.ts'
export { checkStateMachine, openLog, openStateMachine, openStore } from './open.ts'
export { TransactionError } from '../../store/index.ts'
export type {
  AnyStore,
  CountOptions,
  EmittedEvent,
  Frozen,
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
  StoreSettings,
  StoreStats,
  StoreView,
  SubscribeOptions,
  Subscriber,
  Subscription,
  TableReader,
  Transaction,
  TransactOptions,
  WaitingMessage,
  TransactionErrorCode,
} from '../../store/index.ts'
export type { Store, StoreOptions } from '../open-store.ts'
