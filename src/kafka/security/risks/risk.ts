/** A weakness of a setup. `highwater doctor` reports it, and a node logs it at its start. */
export interface Risk {
  /** A short stable name. */
  readonly check: string
  readonly severity: 'critical' | 'warning' | 'note'
  readonly problem: string
  /** The listeners, certificates, topics or ACLs that have the problem. */
  readonly evidence: readonly string[]
  /** Together with the evidence, it names the key or the command that fixes the problem. */
  readonly advice: string
}

export function withEvidence(...risks: Risk[]): Risk[] {
  return risks.filter(({ evidence }) => evidence.length > 0)
}
