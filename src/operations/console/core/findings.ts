import { diagnose } from '#operations/doctor'
import type { ClusterFacts } from '#operations/doctor'
import type { Findings } from '../contract/index.ts'

const EVIDENCE_MAX = 4

/** What `highwater doctor` finds, with the evidence cut to what a page shows. Pure. */
export function findingsOf(facts: ClusterFacts): Findings {
  // An error's text may quote a change, and not every visitor may see those.
  const hidden = <T extends { message: string }>(error: T | null) =>
    error && { ...error, message: 'see the page Logs' }
  const logs = (facts.logs ?? []).map((it) =>
    it.readers === null
      ? it
      : { ...it, stop: hidden(it.stop), snapshotFailure: hidden(it.snapshotFailure) },
  )
  const stores = (facts.stores ?? []).map((store) => ({
    ...store,
    waits: store.waits.map((it) => ({ ...it, error: hidden(it.error) })),
  }))
  return {
    findings: diagnose({ ...facts, logs, stores }).map((it) => ({
      ...it,
      evidence: { rows: it.evidence.slice(0, EVIDENCE_MAX), total: it.evidence.length },
    })),
    unknown: facts.unknown,
  }
}
