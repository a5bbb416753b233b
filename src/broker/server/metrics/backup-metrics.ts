import type { Metrics } from '#foundation/io'
import { archiverCandidates } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'

/**
 * Backup metrics that every node exports, so that an alert can fire if backups are configured but
 * no broker runs the archiver, which copies the logs to the backup storage.
 */
export function registerBackupMetrics(
  metrics: Metrics,
  image: () => MetadataImage,
  isArchiver: () => boolean,
): void {
  metrics.register({
    name: 'highwater_backup_enabled',
    help: '1 if a registered broker has backup.url set',
    kind: 'gauge',
    collect: () => [{ value: Number(archiverCandidates(image().cluster).length > 0) }],
  })
  metrics.register({
    name: 'highwater_backup_archiver',
    help: '1 on the broker that copies the logs to the backup storage',
    kind: 'gauge',
    collect: () => [{ value: Number(isArchiver()) }],
  })
}
