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
} from '../io/index.ts'
export type { Codec as Compression, RecordHeader } from '../records/index.ts'
export { LogError } from '../log/index.ts'
export type { LogErrorCode } from '../log/index.ts'
// `CutTail` describes the torn or corrupt end of the log that recovery truncated.
export type { CutTail } from '../log/index.ts'
export type { Bytes, RecordInput, RecordParts } from '../machine/index.ts'
export type {
  Appended,
  IterateOptions,
  Log,
  LogStats,
  ReadOptions,
  Recovery,
  SaveSnapshotOptions,
  TailOptions,
} from '../machine/index.ts'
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
} from '../machine/index.ts'
export type {
  AnyStateMachine,
  CallOptions,
  CommitOptions,
  ReadableStateMachine,
} from '../machine/index.ts'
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
} from '../machine/index.ts'
// `machineIo` is the host's real file system, clock and random source.
export { machineIo } from './program-io.ts'
export type { Disk, DiskFile } from '../io/index.ts'
export type { LogIo } from '../machine/index.ts'
export { openLog } from './open-log.ts'
// `StateAt` is a snapshot: the application's serialized state, and the offset that it reflects.
export type { LogEvent, OpenLogOptions, SnapshotHook, StateAt } from '../machine/index.ts'
export type {
  ReadOnlyLog,
  ReadOnlyMachineOptions,
  ReadOnlyOptions,
  ReadOnlyStateMachine,
} from './read-only/contracts.ts'
export type { DamagedRange, LogRecord } from '../machine/index.ts'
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
} from '../store/index.ts'
export { TransactionError } from '../store/index.ts'
export type { TransactionErrorCode } from '../store/index.ts'
export { openStore } from './open-store.ts'
export type { Store, StoreOptions } from './open-store.ts'
