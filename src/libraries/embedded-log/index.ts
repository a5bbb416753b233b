/** `highwater/log`: a write-ahead log to embed in a program. See docs/guides/embedded-log.md. */
export type {
  Clock,
  DirectFile,
  DirectoryEntry,
  DiskSpace,
  Entropy,
  FileStat,
  LogLevel,
  OpenMode,
  Timer,
} from '#foundation/io'
export type { Codec as Compression, RecordHeader } from '#kafka/records'
export { LogError } from '#storage/log'
export type { LogErrorCode } from '#storage/log'
// `CutTail` describes the torn or corrupt end of the log that recovery truncated.
export type { CutTail } from '#storage/log'
export type { Bytes, RecordInput, RecordParts } from '#libraries/state-machine'
export type {
  Appended,
  IterateOptions,
  Log,
  LogStats,
  ReadOptions,
  Recovery,
  SaveSnapshotOptions,
  TailOptions,
} from '#libraries/state-machine'
export type {
  ChangeSchema,
  MachineCheck,
  MachineVersion,
  PreviousVersion,
  SchemaResult,
  Serializer,
  StateMachine,
  StateMachineOptions,
  StateOf,
} from '#libraries/state-machine'
export type {
  AnyStateMachine,
  CallOptions,
  CommitOptions,
  ReadableStateMachine,
} from '#libraries/state-machine'
export { checkStateMachine, openStateMachine } from './machine/open.ts'
export type {
  ChangeReader,
  ChangesOptions,
  ChangeWithResult,
  EraseOptions,
  FollowOptions,
  OpenReaderOptions,
  ReaderStatus,
  ResultReader,
  StoredChange,
} from '#libraries/state-machine'
// `machineIo` is the host's real file system, clock and random source.
export { machineIo } from './program-io.ts'
export type { Disk, DiskFile } from '#foundation/io'
export type { LogIo } from '#libraries/state-machine'
export { openLog } from './open-log.ts'
// `StateAt` is a snapshot: the application's serialized state, and the offset that it reflects.
export type { LogEvent, OpenLogOptions, SnapshotHook, StateAt } from '#libraries/state-machine'
export type {
  ReadOnlyLog,
  ReadOnlyMachineOptions,
  ReadOnlyOptions,
  ReadOnlyStateMachine,
} from './read-only/contracts.ts'
export type { DamagedRange, LogRecord } from '#libraries/state-machine'
export type {
  AnyStore,
  ClearOptions,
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
} from '#libraries/store'
export { TransactionError } from '#libraries/store'
export type { TransactionErrorCode } from '#libraries/store'
export { openStore } from './open-store.ts'
export type { Store, StoreOptions } from './open-store.ts'
