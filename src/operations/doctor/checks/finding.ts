/** A finding of `highwater doctor`: a problem, with its evidence and advice. */

/** `critical`: records cannot be written or read, or are being lost. `warning`: one failure may bring that about. `note`: good to know. */
export type Severity = 'critical' | 'warning' | 'note'

export interface Finding {
  /** A short stable name: `one-replica`. */
  readonly check: string
  readonly severity: Severity
  /** The problem, in one sentence. */
  readonly problem: string
  /** The affected topics, partitions or brokers, each with the value that shows the problem. */
  readonly evidence: readonly string[]
  readonly advice: string
}

const ORDER: readonly Severity[] = ['critical', 'warning', 'note']

/** The worst first. */
export function bySeverity(a: Finding, b: Finding): number {
  return ORDER.indexOf(a.severity) - ORDER.indexOf(b.severity)
}

/** A finding, if there is evidence. */
export function findingOf(evidence: readonly string[], rest: Omit<Finding, 'evidence'>): Finding[] {
  return evidence.length === 0 ? [] : [{ ...rest, evidence }]
}
