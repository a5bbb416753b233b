/**
 * Turns the `backup.*` settings into the object store's options, the encryption key and the
 * intervals, for a node and for the commands that read its archive.
 */
import type { S3Settings, StoreSettings } from '#foundation/io'
import type { BrokerSettings } from '#kafka/metadata'

export interface BackupSettings {
  readonly store: StoreSettings
  readonly key: Buffer | undefined
  readonly intervalMs: number
  /** -1 reads nothing back. */
  readonly checkIntervalMs: number
}

/**
 * Null if the backup is off.
 *
 * @param settings checked by `checkBrokerConfigs`, as for the other functions here: an invalid value
 *   counts as absent
 */
export function backupSettingsOf(settings: BrokerSettings): BackupSettings | null {
  const url = settings.get('backup.url')
  if (url === '') return null
  return {
    store: { url, s3: s3SettingsOf(settings) },
    key: backupKeyOf(settings),
    intervalMs: settings.get('backup.interval.ms'),
    checkIntervalMs: settings.get('backup.check.interval.ms'),
  }
}

/** An empty value counts as absent, so that the store takes it from the environment. */
export function s3SettingsOf(settings: BrokerSettings): S3Settings {
  const endpoint = settings.get('backup.s3.endpoint')
  const region = settings.get('backup.s3.region')
  const accessKeyId = settings.get('backup.s3.access.key.id')?.trim()
  const secretAccessKey = settings.get('backup.s3.secret.access.key')?.trim()
  const sessionToken = settings.get('backup.s3.session.token')?.trim()
  const addressing = settings.get('backup.s3.addressing')
  const credentialsFile = settings.get('backup.s3.credentials.file')
  const serverSideEncryption = settings.get('backup.s3.server.side.encryption')
  const kmsKeyId = settings.get('backup.s3.kms.key.id')
  return {
    ...(endpoint && { endpoint }),
    ...(region && { region }),
    ...(accessKeyId && { accessKeyId }),
    ...(secretAccessKey && { secretAccessKey }),
    ...(sessionToken && { sessionToken }),
    ...(addressing !== 'auto' && { addressing }),
    ...(credentialsFile && { credentialsFile }),
    ...(serverSideEncryption !== 'none' && { serverSideEncryption }),
    ...(kmsKeyId && { kmsKeyId }),
    credentials: settings.get('backup.s3.credentials'),
  }
}

/** The 32 bytes of `backup.encryption.key`. */
export function backupKeyOf(settings: BrokerSettings): Buffer | undefined {
  const text = settings.get('backup.encryption.key')?.trim()
  return text === undefined ? undefined : Buffer.from(text, text.length === 64 ? 'hex' : 'base64')
}
