import type { Metrics } from '../../io/index.ts'
import type { Term } from './term.ts'

/** Returns a function that removes them. */
export function registerArchiverMetrics(metrics: Metrics, term: Term): () => void {
  const removals = [
    metrics.register({
      name: 'highwater_backup_age_seconds',
      help: 'Time since the cluster was last known to equal the newest exact point of its backup',
      kind: 'gauge',
      refresh: async () => void (await term.refresh(false)),
      collect: () => [{ value: term.standing.ageMs / 1000 }],
    }),
    metrics.register({
      name: 'highwater_backup_gaps',
      help: 'Ranges of records that were removed before they were archived',
      kind: 'gauge',
      collect: () => [{ value: term.standing.gaps.length }],
    }),
    metrics.register({
      name: 'highwater_backup_uploaded_bytes_total',
      help: 'Bytes written to the store of the backup',
      kind: 'counter',
      collect: () => [{ value: term.standing.uploadedBytes }],
    }),
    metrics.register({
      name: 'highwater_backup_requests_total',
      help: 'Requests to the store of the backup',
      kind: 'counter',
      collect: () => [{ value: term.standing.requests }],
    }),
    metrics.register({
      name: 'highwater_backup_failures_total',
      help: 'Failures of the archiver and of its store',
      kind: 'counter',
      collect: () => [{ value: term.standing.failures }],
    }),
  ]
  return () => {
    for (const remove of removals) remove()
  }
}
