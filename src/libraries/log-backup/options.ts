/**
 * Rejects unknown options in calls of the functions of `highwater/log/backup`. The functions that
 * read an archive also accept the options of `startBackup`, so that a program can pass one object
 * to all.
 */
import { optionsProblem } from '#foundation/base'
import type { OptionNames } from '#foundation/base'
import type { S3Settings } from '#foundation/io'
import type {
  ArchiveOptions,
  Backup,
  BackupOptions,
  RestoreOptions,
  VerifyOptions,
} from './contracts.ts'
import { BackupError } from './errors.ts'

const S3: OptionNames<S3Settings> = {
  endpoint: true,
  region: true,
  accessKeyId: true,
  secretAccessKey: true,
  sessionToken: true,
  addressing: true,
  credentials: true,
  credentialsFile: true,
  serverSideEncryption: true,
  kmsKeyId: true,
}
const BACKUP: OptionNames<BackupOptions> = {
  url: true,
  s3: true,
  encryptionKey: true,
  onEvent: true,
  intervalMs: true,
  retentionMs: true,
  checkIntervalMs: true,
}
const ARCHIVE: OptionNames<ArchiveOptions> = { ...BACKUP, archive: true, waitMs: true }
const VERIFY: OptionNames<VerifyOptions> = { ...ARCHIVE, point: true, onProgress: true }
const RESTORE: OptionNames<RestoreOptions> = {
  ...VERIFY,
  time: true,
  allowInexact: true,
  skipDamaged: true,
  io: true,
}
const CLOSE: OptionNames<NonNullable<Parameters<Backup['close']>[0]>> = { timeoutMs: true }

const KNOWN = {
  startBackup: BACKUP,
  listArchives: BACKUP,
  listPoints: ARCHIVE,
  verifyArchive: VERIFY,
  restoreLog: RESTORE,
  close: CLOSE,
}

/** Throws BackupError INVALID. Leaves it to the call to refuse missing options. */
export function checkOptionsOf(call: keyof typeof KNOWN, options: object | undefined): void {
  const problem = optionsProblem(options, KNOWN[call])
  if (problem !== null) throw new BackupError('INVALID', `Cannot call ${call}: ${problem}`)
  const ofS3 = optionsProblem(Reflect.get(options ?? {}, 's3'), S3)
  if (ofS3 !== null) throw new BackupError('INVALID', `Cannot use the option s3: ${ofS3}`)
}
