/** Exports the code and types that the embedded and the replicated log share. See README.md. */
export { AppliedState, NOT_APPLIED } from './applied-state.ts'
export type {
  BuiltInMachine,
  FrozenState,
  StateDecoder,
  Upkeep,
  UpkeepHost,
  VersionCode,
} from './built-in.ts'
export {
  abortable,
  aborted,
  asNotStored,
  CALL_OPTIONS,
  checkCommitOptions,
  COMMIT_OPTIONS,
  disableWriteMethods,
  ERASE_OPTIONS,
  isMet,
  ofCommit,
} from './calls.ts'
export { checkOptions, TUNING_OPTIONS, withoutIndex } from './check-options.ts'
export { ChangeQueue } from './commit-queue.ts'
export type { Commit } from './commit-queue.ts'
export type {
  ChangeSchema,
  MachineCheck,
  MachineOptions,
  MachineVersion,
  PreviousVersion,
  SchemaResult,
  Serializer,
  StateMachine,
  StateMachineOptions,
  StateOf,
} from './contracts.ts'
export { defineMachine } from './define.ts'
export { defineBuiltIn } from './definition.ts'
export type { MachineDefinition } from './definition.ts'
export {
  dataOf,
  haveSameBytes,
  keepAll,
  keepHeader,
  keepNothing,
  readIfWhole,
  SNAPSHOT_CHUNK_BYTES,
} from './encoding/snapshot-data.ts'
export type { ReadSnapshot, SnapshotData, SnapshotReader } from './encoding/snapshot-data.ts'
export { decodeCopy, receiveSnapshot } from './encoding/snapshot-decoder.ts'
export { SnapshotEncoder } from './encoding/snapshot-encoder.ts'
export { FrozenSnapshot } from './encoding/taken-snapshot.ts'
export type { TakenSnapshot } from './encoding/taken-snapshot.ts'
export { decodeFingerprint, encodeFingerprint, missingFields, RUNNING } from './fingerprint.ts'
export type { Fingerprint } from './fingerprint.ts'
export { FingerprintTimer } from './fingerprint-timer.ts'
export {
  ANY_OFFSET,
  encodeUpgrade,
  parseObject,
  splitSnapshot,
  upgradeOf,
  versionAt,
  versionOf,
  voidRecord,
} from './format.ts'
export type { Upgrade } from './format.ts'
export { ChangeFeed } from './history/changes.ts'
export type {
  ChangeReader,
  ChangesOptions,
  ChangeWithResult,
  EraseOptions,
  FollowOptions,
  MachineHistory,
  OpenReaderOptions,
  ReaderStatus,
  ResultReader,
  StoredChange,
} from './history/contracts.ts'
export { History, READER_NAME } from './history/history.ts'
export type { ReplaySource } from './history/replay.ts'
export { DISPUTE, Retention } from './history/retention.ts'
export type { RetentionStorage } from './history/retention.ts'
export { listedResultsStart } from './history/snapshot-source.ts'
export { RetentionTable } from './history/table.ts'
export { isFurther } from './history/table.ts'
export type { Entry, Progress, ReaderPosition } from './history/table.ts'
export { countFailedSnapshot, instrumentCommits, measureSnapshot } from './instruments.ts'
export type {
  AnyStateMachine,
  CallOptions,
  CommitOptions,
  ReadableStateMachine,
} from './interface.ts'
export type {
  Appended,
  IterateOptions,
  Log,
  LogStats,
  ReadOptions,
  Recovery,
  SaveSnapshotOptions,
  TailOptions,
} from './log/contracts.ts'
export { buildOrThrow, encodeDrafts, encodeRecords, toRecordDrafts } from './log/encoding.ts'
export type { Bytes, RecordInput, RecordParts } from './log/encoding.ts'
export { DEFAULTS } from './log/options.ts'
export type { LogEvent, LogIo, OpenLogOptions, SnapshotHook, StateAt } from './log/options.ts'
export { outOfRangeError } from './log/records.ts'
export type { DamagedRange, LogRecord } from './log/records.ts'
export { nodeUtil } from './node-util.ts'
export { binds, differsFrom, fieldListOf, fingerprintOf, RuleCheck } from './rule-check.ts'
export type { ListedFingerprint } from './rule-check.ts'
export { copyOf } from './rules.ts'
export type { EncodedChange } from './rules.ts'
export { commitTo, MachineShell, ShellWithReaders } from './shell.ts'
export { shownStateOf } from './shown-state.ts'
export type { ShownState } from './shown-state.ts'
export { MachineStatus } from './status.ts'
export { emitOrWarn } from './warnings.ts'
export type { OptionNames } from '#foundation/base'
