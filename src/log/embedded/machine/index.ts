/**
 * The parts of the embedded log that the replicated log (`highwater/log/replicated`) reuses, or
 * needs to move a log between a directory and a cluster.
 */
export { LogError } from '../../errors.ts'
export type { LogErrorCode } from '../../errors.ts'
export { CoalescingTask } from '../../tasks/coalescing-task.ts'
export type { ReadOptions, SaveSnapshotOptions } from '../contracts.ts'
export { encodeRecords } from '../encoding.ts'
export type { Bytes, RecordInput, RecordParts } from '../encoding.ts'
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
} from '../history/contracts.ts'
export { History } from '../history/history.ts'
export { DISPUTE, Retention } from '../history/retention.ts'
export type { RetentionStorage } from '../history/retention.ts'
export { RetentionTable } from '../history/table.ts'
export type { Entry, ReaderPosition } from '../history/table.ts'
export { hasEmbeddedLog } from '../internals.ts'
export type { OpenedLog as EmbeddedLog } from '../log.ts'
export { describeMove, readMoveMarker, writeMoveMarker } from '../move-marker.ts'
export type { MoveMarker } from '../move-marker.ts'
export { ioOf, openIgnoringMoveMarker } from '../open-log.ts'
export { DEFAULTS } from '../options.ts'
// `StateAt` is a snapshot: the application's serialized state, and the offset that it reflects.
export type { LogEvent, LogIo, StateAt } from '../options.ts'
export { shownStateOf } from '../read-only/shown-state.ts'
export type { ShownState } from '../read-only/shown-state.ts'
export { outOfRangeError } from '../reading.ts'
export type { LogRecord } from '../reading.ts'
export { SnapshotStore } from '../snapshot-store.ts'
export { emitOrWarn, optionCheckFor } from '../warnings.ts'
export type { OptionCheck, OptionNames } from '../warnings.ts'
export { countFailedSnapshot, instrumentCommits, measureSnapshot } from '../instruments.ts'
export { AppliedState, NOT_APPLIED } from './applied-state.ts'
export {
  abortable,
  aborted,
  CALL_OPTIONS,
  checkCommitOptions,
  COMMIT_OPTIONS,
  disableWriteMethods,
  ERASE_OPTIONS,
  ofCommit,
  UPGRADE_OPTIONS,
} from './calls.ts'
export { CommitQueue } from './commit-queue.ts'
export type { Commit } from './commit-queue.ts'
export type {
  MachineCheck,
  MachineOptions,
  MachineVersion,
  Serializer,
  StateOf,
} from './contracts.ts'
export type {
  AnyStateMachine,
  CallOptions,
  CommitOptions,
  ReadableStateMachine,
  UpgradeOptions,
} from './interface.ts'
export { MachineDefinition } from './definition.ts'
export { SnapshotEncoder } from './encoding/snapshot-encoder.ts'
export { checksumInSteps, decodeFingerprint, encodeFingerprint, RUNNING } from './fingerprint.ts'
export type { Fingerprint } from './fingerprint.ts'
export { isMachineDirectory } from './fingerprint-file.ts'
export { checkMachineTruncation } from './plain-access.ts'
export {
  ANY_OFFSET,
  encodeUpgrade,
  splitSnapshot,
  upgradeOf,
  versionAt,
  versionOf,
} from './format.ts'
export type { Upgrade } from './format.ts'
export { differsFrom, RuleCheck } from './rule-check.ts'
export type { ListedFingerprint } from './rule-check.ts'
export type { EncodedChange } from './rules.ts'
export { ENCODE_IN_PARTS, TAKES_EARLIER_CHANGE } from './rules.ts'
export { MachineStatus } from './status.ts'
