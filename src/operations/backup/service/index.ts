/**
 * Starts the backup service on a broker with `backup.url`. The archiver's own code is loaded only
 * where the archiver runs.
 */
import { BackupService } from './backup-service.ts'
import type { BackupNode } from './backup-service.ts'
import { loadLaunch } from './launch.ts'

export type { BrokerAccess } from '../source/local-broker.ts'
export type { BackupService }

/** Call it when the broker serves. */
export async function startBackupService(node: BackupNode): Promise<BackupService> {
  return new BackupService(node, await loadLaunch(node.io))
}
