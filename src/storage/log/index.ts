/** The storage engine: partition logs in Apache Kafka's on-disk format. See README.md. */
export { syncAncestors } from './dirs/log-dir.ts'
export type { AppendOptions } from './write/append.ts'
export { cleanerWith } from './compaction/cleaner.ts'
export { LOG_CONFIG_DEFAULTS } from './config.ts'
export type { LogConfig } from './config.ts'
export { ignoreLogError, isDiskFull, LogError } from './errors.ts'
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
  checkClusterAndNodeId,
  readMetaProperties,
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
  CLEAN_SHUTDOWN_FILE,
  DURABLE_END_FILE,
  HIGH_WATERMARK_CHECKPOINT_FILE,
  INDEX_SUFFIX,
  JOURNAL_FILE,
  LEADER_EPOCH_CHECKPOINT_FILE,
  LOG_START_CHECKPOINT_FILE,
  LOG_SUFFIX,
  offsetFileName,
  offsetOfFileName,
  PARTITION_METADATA,
  RECOVERY_POINT_CHECKPOINT_FILE,
  RESERVE_FILE,
  SWAP_SUFFIX,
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
export {
  copyToQuarantineDir,
  applyRetention,
  checkpointRecoveryPoint,
  closeLog,
} from './maintenance.ts'
export { PartitionLog } from './partition-log.ts'
export { RetentionClock } from './retention-clock.ts'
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
export { NO_LOSS } from './loss/evidence.ts'
export { recoveryTable } from './loss/recovery-table.ts'
export { scanForDamage } from './damage/damage-scan.ts'
export {
  decodeEpochCheckpoint,
  decodeOffsetCheckpoint,
  encodeCheckpoint,
} from './dirs/checkpoint-text.ts'
export { readDurableEnd } from './dirs/durable-end-file.ts'
export { readDataLossMarker, removeCleanShutdown, writeDataLossMarker } from './dirs/markers.ts'
export { readPartitionMetadata } from './dirs/partition-metadata.ts'
export { diskWithReserve } from './disk/disk-with-reserve.ts'
export { runReadsAsync } from './disk/read-steps.ts'
export type { ReadableFile } from './disk/read-steps.ts'
export { removeDeletedFiles, rollPast } from './erasure/first-segment.ts'
export { retryWithoutDescriptors } from './flush/descriptor-retry.ts'
export { saveEpochs } from './flush/log-flush.ts'
export { journalPath } from './journal/file.ts'
export {
  decodeHeader,
  PAGE_BYTES,
  pagesOfNextChange,
  planReplay,
  readFrames,
} from './journal/format.ts'
export type { DataEntry } from './journal/format.ts'
export { checkUsable, closedError } from './log-state.ts'
export type { DurabilityWaiter, LogState } from './log-state.ts'
export { decodeOffsetEntries } from './segments/offset-index.ts'
export { scanBatches } from './segments/scan.ts'
export { CoalescingTask } from './tasks/coalescing-task.ts'
export { KeyedQueue } from './tasks/keyed-queue.ts'
