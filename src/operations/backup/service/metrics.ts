import type { Io } from '#foundation/io'
import { isNewFork } from '#kafka/http-reports'
import type { ArchiverSupervisor } from './supervisor.ts'

/** Registers the backup's metrics. Returns a function that unregisters them. */
export function registerArchiverMetrics(
  { clock, telemetry }: Io,
  supervisor: ArchiverSupervisor,
): () => void {
  const { metrics } = telemetry
  const removals = [
    metrics.register({
      name: 'highwater_backup_age_seconds',
      help: 'Time since the cluster was last known to equal the newest exact point of its backup',
      kind: 'gauge',
      refresh: async () => {
        await supervisor.refresh(false)
      },
      collect: () => [{ value: supervisor.status.ageMs / 1000 }],
    }),
    metrics.register({
      name: 'highwater_backup_restorable',
      help: '1 while the backup has an exact point that the store confirms, and in which no damage is known',
      kind: 'gauge',
      collect() {
        const { point, condition } = supervisor.status
        return [{ value: Number(point !== null && condition === 'whole') }]
      },
    }),
    metrics.register({
      name: 'highwater_backup_check_age_seconds',
      help: 'All that the newest point needs was written or read within this time. Absent until the check has come round',
      kind: 'gauge',
      collect() {
        const { checkedAtMs } = supervisor.status
        return checkedAtMs === null ? [] : [{ value: (clock.wallMs() - checkedAtMs) / 1000 }]
      },
    }),
    metrics.register({
      name: 'highwater_backup_gaps',
      help: 'Ranges of records that were removed or damaged before they were archived',
      kind: 'gauge',
      collect: () => [{ value: supervisor.status.gaps.length }],
    }),
    metrics.register({
      name: 'highwater_backup_forked',
      help: '1 for a day after the backup began a new archive because disks were lost, rolled back or cloned',
      kind: 'gauge',
      collect() {
        const { line } = supervisor.status
        return [{ value: Number(line !== undefined && isNewFork(line, clock.wallMs())) }]
      },
    }),
    metrics.register({
      name: 'highwater_backup_uploaded_bytes_total',
      help: 'Bytes written to the store of the backup',
      kind: 'counter',
      collect: () => [{ value: supervisor.status.uploadedBytes }],
    }),
    metrics.register({
      name: 'highwater_backup_requests_total',
      help: 'Requests to the store of the backup',
      kind: 'counter',
      collect: () => [{ value: supervisor.status.requests }],
    }),
    metrics.register({
      name: 'highwater_backup_failures_total',
      help: 'Failures of the archiver and of its store',
      kind: 'counter',
      collect: () => [{ value: supervisor.status.failures }],
    }),
  ]
  return () => {
    for (const remove of removals) remove()
  }
}
