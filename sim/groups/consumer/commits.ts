/** All offset commits of a run, and the check that the group's offsets come from those that count. */
import { Violation } from '../../violation.ts'

export interface Commit {
  readonly key: string
  /** No two commits have the same. */
  readonly offset: number
  readonly sentMs: number
  /** `open`: its transaction has not ended. `unsure`: it may take effect at any time. */
  outcome: 'open' | 'unsure' | 'stored' | 'refused'
  /** When it was acknowledged. */
  storedMs: number
  wasSeen: boolean
}

export class Commits {
  readonly #all: Commit[] = []

  begin(key: string, outcome: 'open' | 'unsure', sentMs: number): Commit {
    const offset = this.#all.length
    const commit = { key, offset, sentMs, outcome, storedMs: Infinity, wasSeen: false }
    this.#all.push(commit)
    return commit
  }

  stored(commit: Commit, nowMs: number): void {
    commit.outcome = 'stored'
    commit.storedMs = nowMs
  }

  refused(commit: Commit): void {
    commit.outcome = 'refused'
    if (commit.wasSeen) throw doesNotCount(commit)
  }

  /** An OffsetFetch that was sent at `askedMs` has returned this offset; -1 for none. */
  saw(key: string, offset: number, askedMs: number): void {
    const commit = this.#all[offset]
    if (offset !== -1 && commit?.key !== key) {
      throw new Violation('offsets', `${key} is at ${offset}, which nobody has committed`)
    }
    if (commit?.outcome === 'open' || commit?.outcome === 'refused') throw doesNotCount(commit)
    if (commit !== undefined) commit.wasSeen = true
    const newer = this.#all.findLast(
      (one) => one.key === key && one.storedMs < askedMs && one.sentMs > (commit?.storedMs ?? -1),
    )
    if (newer === undefined) return
    throw new Violation('commit lost', `${key} is at ${offset}, after ${newer.offset} was stored`)
  }
}

function doesNotCount({ key, offset, outcome }: Commit): Violation {
  return new Violation('offsets', `${key} is at ${offset}, though that commit is ${outcome}`)
}
