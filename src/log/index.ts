export { syncAncestors } from './dirs/log-dir.ts'
export type { AppendOptions } from './write/append.ts'
export { LOG_CONFIG_DEFAULTS } from './config.ts'
export type { LogConfig } from './config.ts'
export {
  EMBEDDED_IDENTITY,
  EMBEDDED_TOPIC,
  BACKUP_STATE_FILE,
  LOG_INTERNALS,
  BACKUP_TRUNCATION_MARKER_FILE,
  READERS_FILE,
} from './embedded/internals.ts'
export type { LogInternals } from './embedded/internals.ts'
export { DEFAULTS as EMBEDDED_DEFAULTS } from './embedded/options.ts'
export {
  decodeSnapshot,
  SNAPSHOT_HEADER_BYTES,
  snapshotOffsetOf,
} from './embedded/snapshot-store.ts'
export { isDiskFull, LogError } from './errors.ts'
export { readJournal } from './journal/replay.ts'
export type { JournalFrame } from './journal/replay.ts'
export type { LogErrorCode } from './errors.ts'
export { FLUSH_BUCKETS_MS } from './flush/flush-times.ts'
export type { FlushStats } from './flush/flush-times.ts'
export { LogManager } from './log-manager.ts'
export { ReadCache } from './read/read-cache.ts'
export type { CachedReadOptions, CacheMemory } from './read/read-cache.ts'
export type {
  CleanerSettings,
  FutureLog,
  JournalStats,
  LogDeps,
  LogDirStatus,
  LogManagerOptions,
} from './manager-options.ts'
export { withLockedDirs } from './dirs/dir-lock.ts'
export {
  encodeMetaProperties,
  ZOOKEEPER_LOG_DIR_MESSAGE,
  parseMetaProperties,
} from './dirs/meta-properties.ts'
export type { MetaProperties } from './dirs/meta-properties.ts'
export { listPartitionDirs, removePartitionDir, inspectLogDir } from './dirs/partition-dirs.ts'
export type { LogDirContents, PartitionDir } from './dirs/partition-dirs.ts'
export {
  BEFORE_RESTORE_PREFIX,
  canMoveBetweenLogDirs,
  LOCK_FILE,
  META_PROPERTIES,
  parseSuffixedDirName,
  parsePartitionDirName,
  RESTORED_MARKER_FILE,
  RESTORING_MARKER_FILE,
} from './names.ts'
export { LogBuilder } from './restore/log-builder.ts'
export type { LogSpec } from './restore/log-builder.ts'
export {
  RESTORED_LOG_DIR_FILES,
  finishLogDir,
  checkAllRestoredDirsPresent,
  checkNoUnfinishedRestore,
} from './restore/log-dir.ts'
export type { DirSuffix } from './names.ts'
export { Throttler } from './tasks/throttler.ts'
export { copyToQuarantineDir } from './maintenance.ts'
export { PartitionLog } from './partition-log.ts'
export type { FetchBatches } from './damage/replacement.ts'
// `CutTail` describes the torn or corrupt end of a log that recovery truncated.
export type {
  AbortedTransaction,
  ActiveProducer,
  Appended,
  AppendRefusal,
  AppendResult,
  CutTail,
  DuplicateAppend,
  EpochEnd,
  FollowerAppendResult,
  LogDamage,
  ReadBatches,
  ReadCorrupt,
  ReadOptions,
  ReadOutOfRange,
  ReadResult,
  RecoveryOutcome,
  RefusedAppend,
  TimestampedOffset,
} from './results.ts'
export type { LogOffsetsAndSize, StoredLog } from './dirs/stored-log.ts'
export type { VerifyFinding } from './verify/verify-segment.ts'
export { verifyLogDir } from './verify/verify-log-dir.ts'
export type { Erasure } from './erasure/eraser.ts'
