/**
 * Helpers that the public functions of `highwater/log/backup` share: opening the object store,
 * parsing the encryption key, converting errors, and reporting events.
 */
import { inMicrotask, nodeOpenObjectStore, withProcessKeptAlive } from '#foundation/io'
import type { ObjectStore } from '#foundation/io'
import type { LogEvent } from '#libraries/embedded-log'
import { EMBEDDED_TOPIC } from '#libraries/embedded-log/directory'
import { parseArchiveKey } from '#storage/archive'
import type { Point } from '#storage/archive'
import type { BackupPoint, StoreOptions } from './contracts.ts'
import { asBackupError, invalid } from './errors.ts'

/** The log's name in the archive, and its directory's. */
export const LOG_NAME = `${EMBEDDED_TOPIC}-0`

/** The process lives as long as `work`, whose operating errors become BackupErrors. */
export async function call<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await withProcessKeptAlive(work)
  } catch (error) {
    throw asBackupError(error)
  }
}

export function openBackupStore(options: StoreOptions): Promise<ObjectStore> {
  const { url, s3 = {} } = options
  if (typeof url !== 'string') throw invalid('url', typeof url, 'text')
  return nodeOpenObjectStore({ url, s3 }, (message) => inMicrotask(() => warn(options, message)))
}

export function keyOf({ encryptionKey }: StoreOptions): Buffer | undefined {
  if (encryptionKey === undefined) return undefined
  if (typeof encryptionKey === 'string') return parseArchiveKey(encryptionKey)
  throw invalid('encryptionKey', typeof encryptionKey, 'text')
}

/** Without a listener, a backup must still not fail unnoticed. */
export function tell({ onEvent }: StoreOptions, event: LogEvent): void {
  if (onEvent !== undefined) onEvent(event)
  else if (event.level !== 'info') process.emitWarning(event.message, 'HighwaterWarning')
}

export function warn(options: StoreOptions, message: string): void {
  tell(options, { level: 'warn', event: 'backup.warning', message })
}

export function backupPointOf({ id, timeMs, isExact, logs }: Point): BackupPoint {
  const { start = 0, end = 0 } = logs.get(LOG_NAME) ?? {}
  return { id, timeMs, isExact, start, end }
}
