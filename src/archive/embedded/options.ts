/** The options that each call knows. All take those of `startBackup`, so that they can share them. */
import type { S3Settings } from '../../io/index.ts'
import { optionCheckFor } from '../../machine/index.ts'
import type { OptionNames } from '../../machine/index.ts'
import type {
  ArchiveOptions,
  Backup,
  BackupOptions,
  RestoreOptions,
  StoreOptions,
  VerifyOptions,
} from './contracts.ts'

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

/** Leaves it to the call to refuse missing options. */
export function warnOfUnknownOptions(
  call: keyof typeof KNOWN,
  options: Partial<StoreOptions> | undefined,
  onEvent = options?.onEvent,
): void {
  const check = optionCheckFor('the backup', onEvent)
  check(call, options, KNOWN[call])
  check('s3', options?.s3, S3)
}
