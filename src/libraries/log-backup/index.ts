/** `highwater/log/backup`: backup and restore of an embedded log. See docs/guides/embedded-log.md. */
export type { S3Settings, StoreErrorCode } from '#foundation/io'
export type { ArchiveErrorCode, Gap, PointSummary, Problem, Verdict } from '#storage/archive'
export { startBackup } from './backup.ts'
export type {
  ArchiveInfo,
  ArchiveOptions,
  Backup,
  BackupGap,
  BackupOptions,
  BackupPoint,
  BackupStatus,
  RestoredLog,
  RestoreOptions,
  StoreOptions,
  VerifyOptions,
} from './contracts.ts'
export { BackupError } from './errors.ts'
export type { BackupErrorCode } from './errors.ts'
export { listArchives, listPoints, verifyArchive } from './reading.ts'
export { restoreLog } from './restore.ts'
